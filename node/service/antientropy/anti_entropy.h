// Anti-entropy between the owners of a partition: compares Merkle trees, on schedule and on demand, and repairs objects
// that differ or fail their checksum. Dynamo section 4.7.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/env/async/job.h"
#include "node/env/handler/admin_handler.h"
#include "node/service/antientropy/merkle_trees.h"
#include "node/service/antientropy/tree_exchange.h"
#include "node/service/antientropy/tree_server.h"
#include "node/service/background/throttle.h"

namespace dynamo {

// An administrator's request to repair, for one shard.
struct RepairRequest {
  std::string operation_id;
  std::optional<PartitionId> partition;  // nullopt: all partitions of this node.
};

// One loop for each shard, one exchange at a time. InitiatesExchange decides which of two owners starts the scheduled
// ones. Differences are repaired at both.
class AntiEntropy {
 public:
  // Both outlive it.
  AntiEntropy(LocalShard* shard, PeerHandlers* handlers);

  // Call it once the shard serves. Needs a topology, as all below.
  void Start();
  void OnObjectWritten(const PlacedKey& key) { trees_.OnObjectWritten(key); }
  // The stored object fails its checksum: it is soon repaired from the other owners.
  void OnCorrupt(const Bytes& storage_key);
  void OnTopology() { trees_.OnTopology(); }
  MerkleTrees& trees() { return trees_; }

  // Reads all objects again and compares them with every other owner.
  void StartRepair(RepairRequest request);
  // Called with the progress of each repair.
  void OnProgress(std::function<void(const RepairProgress&)> listener) { progress_ = std::move(listener); }

  // Compares the tree with all other owners that are up, at once, and repairs differences. Returns with how many it
  // worked: this node now has all objects that they had when they were asked.
  Async<uint32_t> CompareWithOwners(ReplicaRange tree);
  // The same with one owner.
  Async<bool> FetchAllOf(ReplicaRange tree, NodeId owner) { return FetchAll({tree, owner}); }
  // Called before the other owners are asked for an object that is damaged here.
  void OnRepairing(std::function<void(const PlacedKey&)> listener) { repairing_ = std::move(listener); }
  // Called when a repair or a rescan reads a range again, for what the range has beside its objects. False: some of
  // that stays unreadable.
  void OnRescan(std::function<Async<bool>(ReplicaRange)> check) { check_beside_objects_ = std::move(check); }

  // The up-to-date roots of the partition's trees that this node owns.
  Async<Result<std::vector<TreeRoot>>> Roots(PartitionId partition);

 private:
  struct Step {
    ReplicaRange tree;
    NodeId peer;
  };

  TimePoint DrawNext(TimePoint now);
  std::vector<Step> StepsOf(ReplicaRange tree, bool all_owners);
  // `progress`: of a repair, which compares all leaves. A scheduled exchange ends at its byte limit, and the next one
  // continues there. False: the comparison did not finish.
  Async<bool> Exchange(Step step, RepairProgress* progress);
  Async<Result<ExchangeResult>> ExchangeFrom(Step step, LeafIndex first);
  // Until nothing is left. False: this node may still lack objects of the peer.
  Async<bool> FetchAll(Step step);
  // Fetches what dropped tables have held, also if no exchanges are scheduled. Ends when nothing can be missing.
  Async<Result<Duration>> RefetchLost();
  // False: an owner may still have objects of the partition that this node lacks.
  Async<bool> Refetch(PartitionId partition);
  Async<Result<Duration>> Turn();
  Async<> RunSchedule();
  Async<> RunRepair(RepairRequest request);
  // Reads all objects of the tree, and repairs those that this node cannot read. False: some cannot be read.
  Async<bool> RepairOwn(ReplicaRange tree, RepairProgress* progress);
  // Returns how many can be read again.
  Async<uint64_t> RepairCorrupt();
  // False: try again later.
  Async<bool> RepairCorruptKey(KeyPtr key);
  Async<std::optional<Bytes>> JoinOfOthers(KeyPtr key, ReapGeneration* reap_generation);

  LocalShard* shard_;
  Throttle throttle_;
  Throttle awaited_;  // Of comparisons that somebody waits for.
  MerkleTrees trees_;
  TreeServer server_;
  TimePoint next_schedule_;
  Job job_, refetching_;
  std::deque<RepairRequest> requests_;
  std::set<Bytes> corrupt_;  // Storage keys.
  std::map<std::pair<ReplicaRange, NodeId>, LeafIndex> continue_at_;
  TimePoint rescan_{};
  std::function<void(const RepairProgress&)> progress_;
  std::function<void(const PlacedKey&)> repairing_;
  std::function<Async<bool>(ReplicaRange)> check_beside_objects_;
};

// Whether `self` starts the scheduled exchanges with `peer`: each does for half of the partitions.
bool InitiatesExchange(NodeId self, NodeId peer, PartitionId partition);

}  // namespace dynamo
