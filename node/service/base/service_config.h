// Settings and limits of the service.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "common/base/headroom.h"
#include "common/base/time.h"
#include "node/core/membership/member_table.h"
#include "node/service/membership/membership_config.h"
#include "node/service/topology/consensus_config.h"

namespace dynamo {

struct ServiceConfig {
  // How this node describes itself to others. The id and incarnation are set at start.
  NodeInfo self;
  uint64_t boot_number = 0;
  uint64_t journal_life = 0;  // See RecoverJournals.
  MembershipConfig membership;
  ConsensusConfig topology_consensus;

  Duration request_timeout{5'000'000};  // Unless the client sets one.
  Duration request_timeout_max{60'000'000};
  // After this time without an answer a fallback replaces the replica for the operation.
  Duration replica_timeout{1'000'000};
  // A read is hedged (repeated at a second replica) after the recent 95th percentile of the
  // latency, but not earlier than this.
  Duration hedge_after_min{5'000};
  // From so many on, the writes of a wake-up travel to a node in one message; 0: never.
  size_t write_batch_min = 2;
  size_t read_batch_max = 64;           // Keys in one message of ReadBatches; 0: every read asks all N replicas.
  size_t object_bytes_max = 50u << 20;  // That clients may write.
  size_t object_bytes_of_setting = 0;   // Before the memory budget has lowered it. Stored objects may be that large.
  size_t stored_bytes_max() const { return std::max(object_bytes_max, object_bytes_of_setting); }
  uint64_t elements_max = UINT64_MAX;  // To which a hash or set may grow, since repairs and transfers hold all of them.
  size_t element_name_bytes_max = SIZE_MAX;  // Names are keys of the storage, which no blob file takes.
  Headroom headroom;
  uint32_t siblings_max = 100;
  size_t vclock_cache_entries = 1u << 16;       // Per shard.
  size_t object_cache_bytes = 8u << 20;         // Per shard; 0: every read of an object goes to the storage.
  size_t step_memory_bytes_max = 480u << 20;    // For the Redis commands of one key that run together.
  uint64_t hint_bytes_max = uint64_t{1} << 30;  // Per node; further hints are refused.
  size_t hinted_keys_max = 1u << 20;            // That a shard lists in memory.
  Duration hint_retry{1'000'000};               // While deliveries fail, doubles up to 16 times this value.
  size_t hint_batch = 512;                      // Hints that are delivered together.
  size_t hint_batch_bytes = 1u << 20;
  Duration stream_retention = std::chrono::hours(24);
  // A stream splits above this rate in one of its shards, or above this size on one node; 0: never.
  uint32_t stream_split_records_per_second = 500;
  uint64_t stream_split_bytes = uint64_t{1} << 30;
  uint32_t requests_in_flight_max = 4096;  // Per shard; further requests are shed.
  uint32_t key_waiters_max = 1024;         // Writers queued for one key; further writes are shed.
  // A coordinator remembers the ids of forwarded requests, so that a duplicated frame has
  // no effect: this many per shard, for this long.
  uint32_t request_ids_max = 1u << 16;
  Duration request_id_retention{10'000'000};
  // Whether a new leader of a consistent partition, and an owner that has missed steps, fetch what they lack at once.
  // Only tests switch it off, so that the rules for a leader that has not caught up are tried for long.
  bool catches_up = true;
  // While a shard decides at least so many steps a second, lazy changes wait for the next step of their group.
  uint32_t lazy_from_steps_per_second = 400;
  // Whether a node whose volume has gone back has itself replaced. Only tests whose ring must stay switch it off.
  bool rebuilds_volume = true;
  uint32_t buckets_max = 10'000;  // Buckets with properties of their own.

  // Whether background work is slowed down to protect client latency. Its own limits below
  // apply in any case.
  bool background_gives_way = true;
  uint64_t background_bytes_per_second_min = 20u << 20;  // Per node, of work that somebody waits for.
  // Bytes of objects that background work reads at a time, between client requests.
  size_t background_page_bytes = 256u << 10;
  size_t listing_page_names = 1000;  // That a node reads for one page of a listing.
  // Time between pulls from the journals of the other owners, with a jitter of one half; 0: on demand only.
  Duration anti_entropy_interval{10'000'000};
  // Time between full reads of all stored objects, which detect bit rot; 0: never.
  Duration anti_entropy_rescan{int64_t{7} * 24 * 3600 * 1'000'000};
  // Read from disk and sent, per shard; 0: unlimited.
  uint64_t anti_entropy_bytes_per_second = 16u << 20;
  uint64_t anti_entropy_bytes_max = 16u << 20;  // Of the objects that one step of a comparison covers.
  uint64_t journal_bytes_min = 256u << 10;    // Of chunks that a partition keeps for a late owner, however small it is.
  Duration anti_entropy_timeout{60'000'000};  // For one response about a tree.
  size_t corrupt_keys_max = 10'000;           // Keys of corrupt objects remembered for repair, per shard.

  uint32_t transfer_max_concurrent = 8;    // Partitions that a shard receives at a time; 0: none.
  uint64_t transfer_bytes_per_second = 0;  // Per shard and direction; 0: unlimited.
  size_t transfer_chunk_bytes = 1u << 20;  // Less if clients have to wait for the disk.
  size_t transfer_table_bytes = 4u << 20;  // From so much on, a partition is written as tables instead of to the log.
  Duration transfer_timeout{10'000'000};   // For one response of a peer.
  // How long a decommissioned node without data reports that it is not ready, but still serves
  // requests, before it leaves the cluster.
  Duration departure_grace{5'000'000};

  // Time between searches for tombstones and long version vectors; 0: never. Requires
  // anti-entropy.
  Duration reap_interval{600'000'000};
  // Minimum age of a tombstone before removal. Safety does not depend on it: it avoids attempts
  // that fail because writes are still in flight.
  Duration reap_age_min{3'600'000'000};
  uint32_t reap_vclock_entries_max = 50;      // Longer version vectors are pruned.
  uint64_t reap_bytes_per_second = 4u << 20;  // Read per shard; 0: unlimited.
  Duration reap_timeout{10'000'000};          // For one response of a member.
  // A read during a removal may restore the object at some owners. Without anti-entropy they would stay different.
  bool reaps() const { return reap_interval > Duration::zero() && anti_entropy_interval > Duration::zero(); }

  // How long all members must have run this release before a node converts the tables that an earlier one has stored.
  Duration upgrade_final_after = std::chrono::hours(1);

  std::string site_name;                      // From the certificate of the site port.
  uint64_t site_queue_bytes_max = 64u << 20;  // Per node and other site.
  Duration site_timeout{20'000'000};          // For one response of another site.
  Duration site_member_wait{60'000'000};      // For a silent member, before comparisons stand in for its queues.
  Duration site_compare_interval = std::chrono::hours(1);
  uint64_t outbox_bytes_max = 16u << 20;  // Per global table and partition.
  // Between a delete marker's arrival at all replicas and its purge. A shorter time than their round trip would bring
  // it back.
  Duration delete_markers_kept_for = std::chrono::seconds(30);

  size_t backup_index_objects = 1u << 16;  // That one index lists, or up to twice as many in an incremental backup.
  uint64_t backup_bytes_per_second = 0;    // Read by a backup, written by a restore, per shard; 0: unlimited.
  uint64_t log_backlog_bytes = 0;          // Of changes that wait for the log or a backup; 0: by the size of the disk.
  Duration log_round_interval = std::chrono::seconds(10), log_day = std::chrono::hours(24);  // Shorter in tests.
  std::vector<std::string> export_allowed_urls;  // Prefixes of the destinations of exports. Empty: all are allowed.
  size_t export_buffer_bytes = 4u << 20;         // Of each of an export's buffers. Smaller in tests.
};

}  // namespace dynamo
