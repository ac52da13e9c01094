// Anti-entropy between the owners of a partition: decides when this node pulls the others' journals, walks, and reads
// its own objects again. Dynamo section 4.7; docs/dev/anti-entropy.md has the design.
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
#include "node/env/async/task_group.h"
#include "node/env/handler/admin_handler.h"
#include "node/service/antientropy/comparisons.h"

namespace dynamo {

// An administrator's request to repair, for one shard.
struct RepairRequest {
  std::string operation_id;
  std::optional<PartitionId> partition;  // nullopt: all partitions of this node.
};

// One for each shard. Pulls, the walks that cursors owe, and rescans have a job each, so that no long one delays a
// short one.
class AntiEntropy {
 public:
  // `shard` outlives it.
  explicit AntiEntropy(LocalShard* shard);

  // Call it once the shard serves. Needs a topology, as all below.
  void Start();
  // The stored object fails its checksum: it is soon repaired from the other owners.
  void OnCorrupt(const Bytes& storage_key) { comparisons_.corrupt_keys().Add(storage_key); }
  // That member, or this node, may have missed writes.
  void OnMemberUp();
  Comparisons& comparisons() { return comparisons_; }

  // Reads all objects again and compares them with every other owner.
  void StartRepair(RepairRequest request);
  // Called with the progress of each repair.
  void OnProgress(std::function<void(const RepairProgress&)> listener) { progress_ = std::move(listener); }

  // FetchAllOf for all other owners that are up. Returns with how many it worked.
  Async<uint32_t> CompareWithOwners(ReplicaRange range);
  // As in Comparisons.
  Async<bool> FetchAllOf(ReplicaRange range, NodeId owner) { return comparisons_.FetchAllOf(range, owner); }
  // Called before the other owners are asked for an object that is damaged here.
  void OnRepairing(std::function<void(const PlacedKey&)> listener) {
    comparisons_.corrupt_keys().OnRepairing(std::move(listener));
  }
  // Called when a repair or a rescan reads a range again, for what the range has beside its objects. False: some of
  // that stays unreadable.
  void OnRescan(std::function<Async<bool>(ReplicaRange)> check) { check_beside_objects_ = std::move(check); }

  // As ReadRoots.
  Async<Result<std::vector<TreeRoot>>> Roots(PartitionId partition);

 private:
  using PeerShard = std::pair<NodeId, ShardIndex>;
  struct Step {
    ReplicaRange range;
    NodeId peer;
  };

  bool IsScheduled() const { return shard_->config->anti_entropy_interval > Duration::zero(); }
  std::vector<NodeId> OtherOwnersOf(ReplicaRange range);
  std::map<PartitionId, std::vector<ReplicaRange>> OwnedByPartition();
  // One for each partition and other owner that is up.
  std::vector<Step> StepsOfCursors();
  // Counts and logs a comparison.
  void Record(Step step, const Result<Differences>& found);

  Async<Result<Duration>> PullAll();
  // All steps are for one shard of one peer.
  Async<> PollAndPull(PeerShard to, std::vector<Step> steps, peer::JournalPoll poll);
  Async<Result<Duration>> WalkAllOwed();

  Async<Result<Duration>> RepairOrRescan();
  Async<> Rescan(PartitionId partition, std::vector<ReplicaRange> ranges);
  Async<> RunRepair(RepairRequest request);
  Async<> RepairWith(Step step, RepairProgress* progress);

  // Fetches what dropped tables have held, also if no pulls are scheduled. Ends when nothing can be missing.
  Async<Result<Duration>> RefetchLost();
  // False: an owner may still have objects of the partition that this node lacks.
  Async<bool> Refetch(PartitionId partition);
  Async<bool> RefetchRange(ReplicaRange range);
  // Another owner has lost no objects of the range.
  Async<bool> HasIntactOwner(ReplicaRange range);

  LocalShard* shard_;
  Comparisons comparisons_;
  TaskGroup polls_{shard_->env.scope};
  std::set<PeerShard> polled_;  // Those of `polls_`.
  TimePoint next_walk_on_full_disk_{};
  Job pulling_, walking_, rescanning_, refetching_;
  std::deque<RepairRequest> requests_;
  std::function<void(const RepairProgress&)> progress_;
  std::function<Async<bool>(ReplicaRange)> check_beside_objects_;
};

// Whether `self` starts the comparisons with `peer` that repair both: each does for half of the partitions.
bool InitiatesExchange(NodeId self, NodeId peer, PartitionId partition);

}  // namespace dynamo
