// The interface through which the admin API calls a node. Each node has one instance, on shard 0.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/ids.h"
#include "common/base/result.h"
#include "node/core/membership/member_table.h"
#include "node/core/topology/preference_list.h"
#include "node/core/topology/topology.h"
#include "node/core/topology/topology_change.h"
#include "node/core/transfer/copy_progress.h"
#include "node/core/version/object_key.h"
#include "node/env/async/async.h"

namespace dynamo {

struct CreateMember {
  std::string peer_address;  // Address of the node, which must be empty.
  std::string zone;          // Empty: the zone that the node reports.
  uint32_t capacity = 0;     // 0: the capacity that the node reports.
};

struct CreateCluster {
  std::string operation_id;  // A repeated id refers to the same operation.
  ClusterId cluster;         // None: drawn at random.
  uint32_t partitions = kPartitionsDefault;
  uint64_t ring_seed = 0;  // 0: drawn at random.
  uint32_t n_val = 3;
  std::vector<CreateMember> members;
  Sites sites = {};  // Set by SiteHandler::MakeLike.
};

struct NodeIdentity {
  NodeId node;
  ClusterId cluster;  // None before the node has joined a cluster.
  uint64_t boot_number = 0;
  // "empty", "starting", "normal", "storage failed", "damaged", "wrong clock", "leaving", "rolled back", "removed".
  std::string state;
  bool empty_volume = true;
  std::vector<std::string> unreached = {};  // Members that this node has not reached for a while, although others do.
};

struct HintCount {
  NodeId owner;
  uint64_t hints = 0;
  uint64_t bytes = 0;
};

// One partition of a consistent bucket type, as the responding node sees it.
struct GroupState {
  NodeId leader;  // None: no leader has answered, for the reason in `error`.
  uint64_t term = 0;
  std::string error = {};
  Duration last_pause{0}, since_last_pause{0};  // Of this node's calls; zero: none has waited for a leader.
};

struct KeyLocation {
  Hash128 position;
  PartitionId partition = 0;
  uint32_t n_val = 0;
  std::vector<WalkStep> walk;
  struct Holder {
    NodeId node;
    bool reachable = false;
    bool has_object = false;
    Hash128 digest;
    uint32_t siblings = 0;
    bool hint = false;
    uint32_t tombstones = 0;  // Among the siblings.
  };
  std::vector<Holder> holders;
  std::optional<GroupState> group = {};
};

// Progress of one node's repair by Merkle trees.
struct RepairProgress {
  std::string operation_id;
  enum class State : uint8_t { kRunning, kDone };
  State state = State::kRunning;
  uint64_t exchanges = 0;  // Trees to compare, one per other owner.
  uint64_t exchanges_done = 0;
  uint64_t exchanges_failed = 0;  // The other owner was unreachable or rejected the request.
  uint64_t leaves_differing = 0;
  uint64_t keys_repaired = 0;
  uint64_t keys_failed = 0;               // Keys that some owner could not read or write.
  WallMicros began_us = 0, ended_us = 0;  // 0: not yet.
};

// The Merkle tree over a partition for one value of N.
struct TreeRoot {
  uint32_t n_val = 0;
  Hash128 root;
};

// What a member reports about itself.
struct MemberReport {
  NodeId node;
  bool answered = false;              // False: the other fields are unknown.
  std::vector<HintCount> hints = {};  // Hints that it stores, by the node they are for.
  // Objects that it stores without owning them. None: not counted yet, or the member runs a version that
  // does not report them.
  std::optional<uint64_t> unowned = {};
  // Epoch of the topology change (Topology::change_since) that `copies` belong to.
  uint64_t change_since = 0;
  CopyShares copies = {};  // Since the start of the process.
  uint64_t bytes_per_second = 0;
  bool disk_full = false;       // As its last probe has said.
  bool refuses_writes = false;  // Likewise, also if it has not answered.
};

// A request for the admin API of one node, and the answer.
struct AdminCall {
  std::string method;  // GET or PUT.
  std::string target;  // Path and query.
  std::string body = {};
};
struct AdminReply {
  unsigned status = 0;  // Of HTTP.
  std::string body;
};

class AdminHandler {
 public:
  virtual ~AdminHandler() = default;

  virtual NodeIdentity Identity() const = 0;
  // True if the node serves requests: it is in a cluster, its storage is open and its clock agrees with the others'.
  virtual bool Ready() const = 0;
  // nullptr before the node has joined a cluster.
  virtual std::shared_ptr<const Topology> CurrentTopology() const = 0;
  virtual std::vector<NodeInfo> Members() const = 0;
  virtual std::vector<HintCount> Hints() const = 0;
  // Asks every member that may store the key.
  virtual Async<Result<KeyLocation>> Locate(ObjectKey key) = 0;
  // kInvalidArgument; kAlreadyExists: a node is not empty (the message names it), or another creation is
  // running; kUnavailable: a node is unreachable (the message names it). After an error nothing has changed.
  virtual Async<Result<std::shared_ptr<const Topology>>> Create(CreateCluster request) = 0;
  // Starts to re-read the partitions that this node owns, or a single one, and to compare them with the other
  // owners. A repeated id refers to the same repair. kUnavailable: the node is not serving; kInvalidArgument:
  // no such partition, or this node does not own it; kOverloaded: too many repairs are running.
  virtual Result<RepairProgress> StartRepair(std::string operation_id, std::optional<PartitionId> partition) = 0;
  // nullopt: unknown, or too old.
  virtual std::optional<RepairProgress> Repair(const std::string& operation_id) const = 0;
  // Those that are not too old, oldest first.
  virtual std::vector<RepairProgress> Repairs() const = 0;
  // Returns one root for each N with which this node owns the partition. Errors are those of StartRepair and
  // of the storage.
  virtual Async<Result<std::vector<TreeRoot>>> TreeRoots(PartitionId partition) = 0;
  // Queries all members of the topology and returns their reports in its order, within a time limit.
  virtual Async<std::vector<MemberReport>> Reports() = 0;
  // `answer` is this node's admin API, which gets the calls of other members.
  virtual void SetAdminApi(std::function<Async<AdminReply>(AdminCall)> answer) = 0;
  // Passes the call to the admin API of each of these members, this node included, and returns the answers in the same
  // order. Errors: kUnavailable, kTimeout.
  virtual Async<std::vector<Result<AdminReply>>> CallMembers(std::vector<NodeId> members, AdminCall call) = 0;
  // Returns the epoch that contains the change, decided by a majority of the voters. Idempotent by operation id.
  // Errors are those of ApplyChange, and kUnavailable; kOverloaded; kQuorumUnmet: too few voters answered and
  // nothing has changed; kTimeout: the change may still be decided.
  virtual Async<Result<uint64_t>> Change(TopologyChange change) = 0;
  // Lets a member that is "rolled back" or "damaged" go on with what its volume and the owners that are up have. It
  // starts again for that. kConflict: its volume has lost nothing; kUnavailable, kTimeout: it does not answer.
  virtual Async<Status> AcceptVolumeOf(NodeId member) = 0;
};

}  // namespace dynamo
