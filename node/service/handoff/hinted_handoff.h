// Delivers hints to their owners once these are up again. Dynamo section 4.6.
#pragma once

#include <set>
#include <vector>

#include "common/base/failure_log.h"
#include "node/env/async/job.h"
#include "node/service/replica/replica_calls.h"

namespace dynamo {

// One loop for each shard, in ring order, one batch at a time. A hint is deleted only once every node that it goes to
// has it on stable storage, or another hint keeps it for that node. A crash in between sends it twice, which is
// harmless, because merging is idempotent.
//
// RouteHint (core/replication/hint.h) decides where a hint goes.
class HintedHandoff {
 public:
  explicit HintedHandoff(LocalShard* shard);

  // The shard has begun to serve, a node came up, or there is a new hint.
  void Wake(bool at_once);
  // Ownership may have changed: checks all hints again.
  void ReloadAll();

 private:
  struct Delivery;
  Async<Result<Duration>> Turn();
  HintRoute RouteOf(const PlacedKey& key, NodeId owner) const;
  bool MayDeliver(NodeId owner) const;
  bool IsTried(NodeId owner) const;
  bool AnyDeliverable() const;
  // False: something could not be delivered, or there are fewer hints than were counted. The caller waits then.
  Async<bool> DeliverAll();
  Async<bool> DeliverPartition(PartitionId partition);
  Async<bool> DeliverBatch(std::vector<Hint> hints, ReapGeneration reap_generation);
  // For a hint that fails its checksum.
  // Sends the replica that the hint refers to. Returns whether the hint is deleted.
  Async<bool> DeliverReference(KeyPtr key, NodeId owner, HintRoute route);
  Async<bool> DropCorrupt(KeyPtr key, const Hint* hint);
  // Both note the targets that do not have the objects on stable storage afterwards.
  Async<> SendToOwners(std::vector<Delivery>* deliveries, ReapGeneration reap_generation);
  Async<> SendToFallbacks(std::vector<Delivery>* deliveries, ReapGeneration reap_generation);
  // As a hint. True: the node has it on stable storage.
  Async<bool> Send(KeyPtr key, const Hint* hint, ReplicaTarget to, ReapGeneration reap_generation);
  void LookForRefusals(const std::vector<Delivery>& deliveries);
  Async<bool> Conclude(const Delivery* delivery, ReapGeneration reap_generation);

  LocalShard* shard_;
  Job job_;
  bool look_again_ = true;     // All hints must be checked: ownership may have changed.
  std::set<NodeId> refusing_;  // Nodes that rejected a whole batch in this pass.
  FailureLog failures_{LogLevel::kError, "hints_not_read"};
};

}  // namespace dynamo
