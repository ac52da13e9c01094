// Brings the calls of this node's clients to the leader of one group. It numbers the changes, so that it can repeat
// them at other owners: a change of the leader is a pause for the client, and no error (rule 9).
//
// A *group* is the owners of one partition. It stores its replies to this node in a *receipt*, so that a repeated
// change runs only once.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "node/core/fairness/tenant_usage.h"
#include "node/service/consistent/leader.h"

namespace dynamo::consistent {

class Sender {
 public:
  // After this time without an answer, the next owner is asked to take over, unless the leader says that it is busy.
  static constexpr Duration kSilenceMax = std::chrono::milliseconds(500);
  // A call that has had no effect is refused after it has found no majority for this time. For as long after
  // a refusal, the shard's calls do not wait for a majority, so that the waits of a pipeline do not add up. A
  // LEADER_READ, which any owner may answer instead, does not wait again until other members are up.
  static constexpr Duration kWithoutMajorityMax = std::chrono::seconds(1);

  // `group` outlives it. `here` takes the calls for this node.
  Sender(GroupContext* group, std::function<void(WaitingCall)> here)
      : group_(group), shard_(group->shard), here_(std::move(here)) {}

  // Errors as Groups::Run.
  Async<Reply> Run(peer::GroupCall call, TimePoint deadline);
  bool ReachesMajority();

  // The receipt keeps replies until this node's next change. So that it does not keep deleted values for good, Review
  // sends an empty change some seconds after the last call of OnValuesInReceipt.
  void OnValuesInReceipt() { clear_at_ = shard_->Now() + kClearAfter; }
  void Review();

  // The calls that had to ask more than one owner: when the last of them ended, and the longest wait among those
  // that ended with it.
  struct Pause {
    TimePoint ended;
    Duration length{0};
  };
  const Pause& last_pause() const { return last_pause_; }

 private:
  struct Attempts;
  static constexpr Duration kClearAfter = std::chrono::seconds(5);

  Async<> ClearReceipt();
  // The leader has refused the change for a full receipt. It waits for the end of earlier changes.
  void Defer(const peer::GroupCall& call, const std::shared_ptr<Attempts>& attempts);
  void ResumeDeferred();
  // `call` outlives the coroutine.
  Async<Reply> Deliver(peer::GroupCall* call, TimePoint deadline);
  bool GivesUpWithoutMajority(peer::GroupCall::Mode mode, TimePoint patient_until);
  void OnEnded(const Attempts& attempts, TimePoint began);
  // None: all owners that are up have been asked.
  NodeId NextOwner(const std::set<NodeId>& asked);
  void Attempt(NodeId owner, const peer::GroupCall& call, TimePoint deadline,
               const std::shared_ptr<Attempts>& attempts);

  GroupContext* group_;
  LocalShard* shard_;
  std::function<void(WaitingCall)> here_;
  Pause last_pause_;
  uint64_t changes_ = 0;
  std::set<uint64_t> waiting_;  // The counts of the changes that have not ended.
  std::set<uint64_t> kept_;     // Those above the lowest of these that have ended, and may have a reply in the receipt.
  TenantUsage waiting_of_tenants_;
  std::map<uint64_t, std::shared_ptr<Attempts>> deferred_;  // By count.
  TimePoint clear_at_ = TimePoint::max();
  NodeId answered_last_;  // It may reach a leader that this node does not reach.
};

}  // namespace dynamo::consistent
