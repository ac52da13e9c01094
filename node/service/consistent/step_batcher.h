// Decides the ordinary steps of all leaders of a shard together. The steps of one wake-up travel to an owner in one
// message, which also has the notices of earlier steps, and each node handles them with one write and one sync.
//
// A message stands for requests to accept, so no rule changes. The leader sends before its own write is visible. That
// is safe because a term ends with a step that fails, and with the start of the node. A Round decides what the step
// batcher leaves.
//
// A *wake-up* is one iteration of the shard's event loop. A *notice* tells an owner that a step is decided.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "node/service/consistent/acceptor.h"

namespace dynamo::consistent {

class StepBatcher {
 public:
  static constexpr Duration kNoticeDelay = std::chrono::milliseconds(10);

  // `shard` and all groups outlive it.
  explicit StepBatcher(LocalShard* shard) : shard_(shard) {}

  struct NextStep {
    GroupContext* group = nullptr;
    Acceptor* acceptor = nullptr;
    Proposal proposal;
    // Called, also after the outcome, for an owner that lacks the previous step.
    std::function<void(NodeId owner)> on_lagging;
  };
  // kMerged: decided, and in this node's store. After the last two, any owner may have accepted the step.
  enum class Outcome : uint8_t { kMerged, kDecided, kUndecided, kLate };
  Async<Outcome> Decide(NextStep step);

  // Tells the other owners within kNoticeDelay, unless the group's next step does. A lost notice only delays the merge
  // of the step (rule 3).
  void OnDecided(GroupContext* group, const Slot& step);
  void SendNotices();

 private:
  struct Entry;
  struct InFlightBatch;
  // For one shard of another node.
  struct Outbox {
    PartitionId partition = 0;  // Of one of the groups.
    Bytes list = {};
    std::vector<size_t> places = {};  // In the batch, of the steps in the list.
    std::vector<std::pair<GroupContext*, Slot>> decided = {};
  };

  // The other owners that are up.
  void FindReceivers(GroupContext* group, std::vector<NodeId>* receivers) const;
  Outbox& OutboxOf(NodeId owner, PartitionId partition);
  Async<> Propose();
  void AddStep(NodeId owner, const std::shared_ptr<InFlightBatch>& batch, size_t place);
  // `batch`: nullptr if the outbox has no steps.
  void Send(NodeId owner, Outbox* outbox, std::shared_ptr<InFlightBatch> batch);
  static void Count(NodeId owner, const std::vector<size_t>& places, const Result<peer::GroupStepsVoted>& voted,
                    InFlightBatch* batch);
  // Ends the steps that are decided, or that the step batcher cannot decide.
  void Settle(const std::shared_ptr<InFlightBatch>& batch);
  Async<> Merge(std::shared_ptr<InFlightBatch> batch, std::vector<Entry*> entries, StagedSteps staged);
  void End(InFlightBatch* batch, Entry* entry, Outcome outcome);

  LocalShard* shard_;
  std::shared_ptr<InFlightBatch> next_;  // The steps of this wake-up.
  std::map<std::pair<NodeId, ShardIndex>, Outbox> outboxes_;
  std::vector<NodeId> receivers_;  // Only keeps its memory.
  bool sends_notices_soon_ = false;
};

}  // namespace dynamo::consistent
