// One group on this node: gives each message to the acceptor or the leader, and decides when this node should lead.
#pragma once

#include <chrono>
#include <map>

#include "node/env/async/job.h"
#include "node/service/consistent/sender.h"

namespace dynamo::consistent {

class Group {
 public:
  // A leader gives the group back to an earlier owner that is not behind, and for this time has been the best one
  // to lead (GroupContext::BestOwner).
  static constexpr Duration kGiveBackAfter = std::chrono::seconds(10);

  // The pointers outlive it.
  Group(GroupEnv* env, GroupId id, const StoredVotes& votes, Notices* notices, CatchUps* catch_ups);

  // This node's topology is not older than that of a call (rule 11).
  void OnRequest(NodeId from, peer::GroupRequest request, OnAnswer answer);
  void OnNotice(NodeId from, const peer::GroupNotices::Notice& notice);
  void OnDecided(const Slot& step) { shard_->env.scope->Spawn(Merge(step)); }
  // As Leader::OpenSnapshot. kNotOwner: another node leads, or should.
  Async<Result<std::unique_ptr<StorageScanner>>> OpenSnapshot();
  // Resumes when this owner's objects show the last step that it has accepted, or at once without a majority.
  Async<Status> AwaitMerge();
  // Reads this owner's slot, and has empty changes decided until they have replaced a damaged one. False: the slot
  // cannot be read.
  Async<bool> RepairSlot();
  // Opens a term, resigns, catches up, clears the receipt or repairs the slot, if that is due.
  void Review();

  GroupContext context;
  Acceptor acceptor;
  Leader leader;
  Sender sender;

 private:
  // As Leader::TryRead.
  std::optional<peer::GroupAnswer> TryRead(const peer::GroupCall& call);
  Async<Answer> Vote(peer::GroupRequest request);
  // None: this node leads, or should begin to.
  NodeId OtherLeader(peer::GroupCall::Route route);
  void OnCall(WaitingCall waiting);
  Async<Answer> ReadStale(peer::GroupCall call, TimePoint deadline);
  Async<> Merge(Slot decided);
  Async<Result<Duration>> RepairSlotInBackground();
  Async<Result<Duration>> CatchUp();
  Async<Result<Duration>> GiveBack();

  LocalShard* shard_;
  CatchUps* catch_ups_;
  KeyLocks stale_reads_;  // Those of a tenant take turns, since only the first read of an object may show its size.
  // The last change from each node. A change that was refused must not run when the network delivers it again.
  std::map<NodeId, ChangeNumber> last_calls_;
  TimePoint give_back_at_ = TimePoint::max();
  Job repairing_{shard_->env, [this] { return RepairSlotInBackground(); }};
  Job catching_up_{shard_->env, [this] { return CatchUp(); }};
  Job giving_back_{shard_->env, [this] { return GiveBack(); }};
};

}  // namespace dynamo::consistent
