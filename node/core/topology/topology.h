// The topology: members, ring and bucket types. Topology consensus changes it, gossip distributes it.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/ids.h"
#include "common/base/result.h"
#include "node/core/crdt/crdt_type.h"
#include "node/core/ring/member.h"
#include "node/core/ring/token_map.h"
#include "node/core/topology/sites.h"
#include "node/core/version/context.h"
#include "node/core/version/object.h"

namespace dynamo {

// Relation of a node to the cluster. A removed node is rejected for good. A non-member is unknown to this topology, but
// may be a member in a newer one.
enum class MembershipStatus : uint8_t { kMember, kNonMember, kRemoved };

// The properties that an administrator set for a bucket type. They are changed by topology consensus, never by a single
// node.
struct BucketType {
  ConflictPolicy policy = ConflictPolicy::kSiblings;
  uint32_t n_val = 3;
  enum class Durability : uint8_t { kSync = 1, kInterval = 2, kMemory = 3 };
  Durability durability = Durability::kSync;
  uint32_t n_next = 0;  // The new N while N changes; else 0.
  // The epoch that began or cancelled the latest change of N; 0: N never changed. A write from an older epoch may have
  // been counted by another N.
  uint64_t n_since = 0;
  // The type holds counters or sets instead of objects. Fixed when it is created.
  std::optional<CrdtType> datatype = {};
  // The epoch that deleted the type; 0: it exists. A deleted type is hidden from clients, but keeps its properties, so
  // that its tombstones are reaped as before.
  uint64_t deleted_at = 0;
  // The epoch that created the type again after a deletion; 0: this is its first life.
  uint64_t life_since = 0;
  // The N to which a consistent type grows as members join; 0: it has the N that was chosen for it.
  uint32_t n_wanted = 0;
  // The type is deleted, but returns if a member turns out to have a key of it.
  bool may_return = false;
  // Of a consistent type of Redis: its keys may be locked, or divided into parts. Release 0.3.0 would overlook both.
  bool has_transactions = false;

  bool deleted() const { return deleted_at != 0; }
  bool consistent() const { return policy == ConflictPolicy::kConsistent; }
  // The N of a partition that has or has not moved in the change in progress.
  uint32_t NWhere(bool moved) const { return moved && n_next != 0 ? n_next : n_val; }

  friend bool operator==(const BucketType&, const BucketType&) = default;
};

// The wanted N in the formats that do not store it. The first table of a small cluster has made `tables` with one copy.
uint32_t ImpliedWantedN(std::string_view name, const BucketType& type);

// The bucket type of requests that name none.
inline constexpr std::string_view kDefaultType = "default";
inline constexpr size_t kVotersMax = 7;
inline constexpr size_t kTypesMax = 256;

// An administrator's request that created an epoch. It is remembered with its result, because a repeated id refers to
// the same request, whichever node receives it.
struct TopologyOperation {
  static constexpr size_t kRemembered = 64;  // The latest ones.
  static constexpr size_t kIdBytesMax = 100;

  std::string id;
  uint64_t fingerprint = 0;  // Of the request: a different request with the same id is an error.
  uint64_t epoch = 0;        // The epoch that it created.
  bool cancelled = false;    // A change of members that was cancelled.

  friend bool operator==(const TopologyOperation&, const TopologyOperation&) = default;
};

// Ordered by generation, then epoch. An administrator starts a new topology generation when most voters are lost.
struct TopologyVersion {
  uint64_t generation = 0;
  uint64_t epoch = 0;

  friend auto operator<=>(const TopologyVersion&, const TopologyVersion&) = default;
};

// An administrator's statement that data, or the majority of the voters, is lost for good.
struct LossRecord {
  static constexpr size_t kRemembered = 64;  // The latest ones.
  static constexpr size_t kByBytesMax = 100;

  enum class Kind : uint8_t {
    kForcedTopology = 1,  // Started a topology generation without `nodes`.
    kAcceptedLoss = 2,    // The data of `partitions` that only `nodes` had is not waited for.
  };
  Kind kind = Kind::kForcedTopology;
  TopologyVersion version;  // The version that it created.
  uint64_t since = 0;       // Topology::change_since at that time: an acceptance applies to that change only.
  std::string operation_id;
  std::string by;      // The administrator's name as given.
  uint64_t at_ms = 0;  // Since 1970, by the clock of the node that received the request.
  std::vector<NodeId> nodes;
  // kForcedTopology: the partitions for which, with some N, all owners are lost.
  std::vector<uint32_t> partitions;

  friend bool operator==(const LossRecord&, const LossRecord&) = default;
};

struct Topology {
  ClusterId cluster;
  TopologyVersion version;
  uint32_t partitions = 0;
  uint64_t ring_seed = 0;
  std::vector<NodeId> voters;   // Members, sorted; an odd number, at most kVotersMax (2 members: 1).
  std::vector<Member> members;  // Sorted by id, distinct.
  TokenMap current;             // Refers to members, like `pending`.
  TokenMap pending;             // The target map of a committed change; else empty.
  // One bit per token of `pending`, not all true. A moved partition is owned by the preference list of `pending`, any
  // other by that of `current`. So there is no third list, and partitions can move in any order.
  std::vector<bool> moved;
  // The epoch that began or cancelled the change of members in progress; 0: none. The change ends when all partitions
  // have moved and all leaving members have left.
  uint64_t change_since = 0;
  bool cancelling = false;               // The change was cancelled: moved partitions move back.
  std::vector<ContextKey> context_keys;  // Sorted by id; at least one signs.
  std::map<std::string, BucketType> types;
  std::vector<TopologyOperation> operations;  // Oldest first, with ascending epochs; at most kRemembered.
  std::vector<LossRecord> losses;             // Oldest first, with ascending versions; at most kRemembered.
  Sites sites = {};

  // nullptr: not found.
  const Member* Find(NodeId id) const;
  // A replacement may have the same name as the replaced member, so members that have not been removed come first.
  const Member* FindByName(std::string_view name) const;
  MembershipStatus StatusOf(NodeId id) const;
  // nullptr: there is none, or it was deleted.
  const BucketType* FindType(const std::string& name) const;
  // The ids of all members that have not been removed, sorted.
  std::vector<NodeId> MemberIds() const;

  bool HasMoved(uint32_t partition) const { return !pending.empty() && moved[partition]; }
  // The map that determines the partition's owners now.
  const TokenMap& MapOf(uint32_t partition) const { return HasMoved(partition) ? pending : current; }
  // The largest N of any bucket type, now or after the change in progress. Placement and moves use it.
  uint32_t LargestN() const;
  bool HasConsistentTypes() const;
  // A type was ever deleted, or the sites have details that format 8 lacks.
  bool NeedsFormat9() const;
  // It has something that release 0.3.0 cannot read: a wanted N that is not implied, an unfinished deletion of a type,
  // or a refusal of the sites.
  bool NeedsFormat10() const;

  friend bool operator==(const Topology&, const Topology&) = default;
};

// The settings of a new cluster; see placement.h for the use of capacities and zones.
struct ClusterSpec {
  std::vector<Member> members;
  uint32_t partitions = kPartitionsDefault;
  uint64_t ring_seed = 0;
  ClusterId cluster;
  Bytes context_secret;
  uint32_t n_val = 3;  // Of the types created with the cluster: default, siblings, lww.
  Sites sites = {};
};

// Returns the first topology (generation 1, epoch 1) of a new cluster, with the bucket types `default` (see
// allow_mult.h), `siblings` and `lww`. kInvalidArgument: no cluster id, no context secret, no members,
// missing or duplicate ids or names, a member that is not kNormal, an invalid number of partitions, fewer partitions
// than members, capacity 0, or N 0.
Result<Topology> CreateTopology(const ClusterSpec& spec);

// Returns an odd number of kNormal members, at most kVotersMax, spread over as many zones as possible and sorted; empty
// if there are none. Independent of the order of `members`. While partitions are `moving`, leaving members count as
// well if fewer than three voters would be left, so that no decision depends on a single node.
std::vector<NodeId> ChooseVoters(const std::vector<Member>& members, bool moving = false);

// Returns the partitions that may have other owners in `after` than in `before`, for any N.
std::vector<uint32_t> PartitionsWithOtherOwners(const Topology& before, const Topology& after);

// The encoding is canonical: a version byte, 8 bytes XXH3-64 of everything after them, then the fields in order; a map
// is one member index per token. The version is 1, or 2 with operations, 3 while members change or after a cancelled
// operation, 4 after any loss, 5 once any N has changed, 6 with a type of counters or sets, 7 with a consistent type,
// 8 at a site, 9 if NeedsFormat9, 10 if NeedsFormat10.
Bytes EncodeTopology(const Topology& topology);
// kCorrupt: malformed, or a violated invariant.
Result<Topology> DecodeTopology(std::string_view encoded);

// Identifies a topology: equal hashes mean equal topologies.
Hash128 HashOf(const Topology& topology);

}  // namespace dynamo
