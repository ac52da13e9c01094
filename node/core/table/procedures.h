// The procedures of tables. Each runs at the leader of one partition, and all its writes take effect together.
//
// The *fence* is the partition's record of the oldest definition that it accepts for each table, and has the locks of
// transactions. The *feed* is the partition's ordered log of changes. The *reserve* is the disk space that a full disk
// keeps for deletions and bookkeeping.
#pragma once

#include <functional>
#include <map>
#include <string_view>

#include "node/core/consistent/view.h"
#include "node/core/table/calls.h"

namespace dynamo::table {

// By the stream's id and the prefix of the shard.
using RecordsOfShards = std::map<std::pair<uint64_t, uint32_t>, uint64_t>;

// What a procedure learns from the leader's node, and tells it.
struct ProcedureContext {
  Layout layout;
  // These three are of the partition of the call's first key.
  Duration feed_delay{0};
  uint64_t reap_generation = 0;
  LockWaiters* waiters = nullptr;                        // May be nullptr.
  std::function<bool(uint32_t partition)> is_full = {};  // No majority of its owners has space. May be empty.

  bool reserve_is_low = false;  // At too many owners of the partition. Deletions that no client awaits then wait.
  bool sweeps_wait = false;     // Tasks have used up their share of this node's time.

  ChangeConsumers* consumers = nullptr;  // nullptr: none is behind.
  TimePoint steady_now{};                // For them.

  RecordsOfShards* delivered = nullptr;  // Counts what arrives at the shards of streams. May be nullptr.

  uint64_t backlog_max = UINT64_MAX;  // For a reader of the feed (rule R9).

  // For global tables.
  uint64_t leader_epoch = 0;  // Random for each start of the node (rule G17).
  uint64_t outbox_bytes_max = UINT64_MAX;
  bool site_is_drained = false;
  bool site_is_removed = false;
  bool replicas_are_lost = false;  // See Sites::replicas_lost.

  // What the senders of a replica have to know.
  struct ReplicaNews {
    ReplicaId replica = 0;
    uint64_t outbox_end = 0;
    ReplicaId restarted = 0;  // A replica that has a new leader, and may have lost what it has answered for.
    bool is_stale = false;
  };
  std::optional<ReplicaNews> replica_news = {};
  std::optional<consistent::Version> passed_by_reader = {};  // As a seal says that has left the fence as it was.
  size_t swept_bytes = 0;
  bool added_tasks = false, added_lock = false, added_to_feed = false;
  std::optional<uint32_t> probed_prefix =
      {};  // A task has found an entry of the feed there, and may wait for the cursor.
};

// `arguments` and the reply: see calls.h. kCorrupt: the arguments or an object are malformed.
consistent::Reply RunProcedure(std::string_view arguments, consistent::View* view, ProcedureContext* context);

// Adds the item to the result if it passes the filter. Errors as Holds.
Status SelectItem(const SelectItems& select, std::string_view item, Selected* selected);

}  // namespace dynamo::table
