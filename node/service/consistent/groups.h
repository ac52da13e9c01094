// The groups of all consistent bucket types on one shard: linearizable calls by Paxos. docs/dev/consistent.md has the
// design. A shard without such a type does no work here.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "node/env/async/job.h"
#include "node/env/handler/admin_handler.h"
#include "node/service/consistent/catch_up.h"
#include "node/service/consistent/group_batches.h"
#include "node/service/consistent/group_context.h"
#include "node/service/consistent/notices.h"
#include "node/service/consistent/step_batcher.h"
#include "node/service/consistent/wide_reads.h"

namespace dynamo::consistent {

class Group;

inline constexpr TimePoint kNoDeadline = TimePoint::max();

struct Call {
  GroupId group;
  std::vector<KeyName> keys;  // All that the procedure reads, besides its range and its FurtherKeys.
  ProcedureId procedure = ProcedureId::kNothing;
  Bytes arguments = {};
  // A CHANGE takes effect at most once. A READ is linearizable. A STALE_READ shows decided values, but perhaps old
  // ones. A LEADER_READ is a READ that is not confirmed if the owners have just supported the leader, so only clocks
  // keep it from being stale.
  peer::GroupCall::Mode mode = peer::GroupCall::CHANGE;
  bool returns_values = false;       // The reply may have a value that the change deletes.
  std::optional<Range> range = {};   // The procedure gets the first page of its part in the group.
  TimePoint deadline = kNoDeadline;  // Groups::Run needs one.
  bool is_part = false;          // One of many reads that are begun and awaited together, and so may share messages.
  bool has_short_reply = false;  // The change does not wait for the long replies of others.
  bool is_lazy = false;  // No client waits for the change, so under load it waits a little for the step of another one.
};

inline Call Until(TimePoint deadline, Call call) {
  call.deadline = deadline;
  return call;
}

// All functions but the first four need a topology.
class Groups {
 public:
  // Both outlive it.
  Groups(LocalShard* shard, AntiEntropy* anti_entropy);
  ~Groups();
  void AddProcedure(ProcedureId id, TypedProcedure procedure, ReplyBySize by_size = nullptr);
  void AddFurtherKeys(ProcedureId id, FurtherKeys further) { env_.further_keys[id] = std::move(further); }
  void OnStepDecided(StepListener listener) { env_.on_step_decided = std::move(listener); }

  // Precedes all requests. May be called again after a failure.
  Async<Status> Load();
  void OnTopology();

  // Runs a call at the leader of its group, which must be of this shard. kTimeout: a change may still take effect.
  // After all other errors nothing was changed: kUnavailable (no majority), kOverloaded, kReadOnly, kTooLarge,
  // kInvalidArgument, kStorage, and those of the procedure.
  Async<Reply> Run(Call call);
  // The groups of all parts are of this shard.
  Async<WideReplies> ReadWide(WideRead read) { return wide_reads_.Run(std::move(read)); }

  // nullopt: this shard does not lead the group.
  std::optional<Ballot> TermLed(const GroupId& id) const;
  // Of the last step that this node has accepted.
  PartitionCounters CountersOf(const GroupId& id) const;
  // Finds the leader by a read. The group is of this shard.
  Async<GroupState> Describe(GroupId id);

  // ---- For backups, listings, transfers, reaping, repairs and the end of the process

  // As Group::OpenSnapshot. The group is of this shard.
  Async<Result<std::unique_ptr<StorageScanner>>> OpenSnapshot(const GroupId& id);
  // Group::AwaitMerge for this shard's groups of the type, if that is consistent.
  Async<Status> AwaitMerges(std::string type);
  bool Has(std::string_view type) const { return types_.contains(type); }
  bool HasGroupsIn(ReplicaRange range) const { return !GroupsIn(range).empty(); }
  // Has an empty change decided in each group of the range, at this node's topology or a later one. All earlier changes
  // are then in the stores of a majority (rule 11).
  Async<Status> Settle(ReplicaRange range);
  // As AskWhetherStoreCounts. Asks nothing if the range has no groups.
  Async<Result<uint64_t>> CheckDonor(ReplicaRange range, NodeId owner);
  // Whether the object is the receipt of a member, which must stay although it is a tombstone.
  bool IsNeededReceipt(const ObjectKey& key) const;

  // Whether this owner may agree to the removal of a tombstone in a consistent type (rule 13).
  Async<bool> MayReap(KeyPtr key);
  // Precedes the repair of a damaged object (rule 12).
  void OnDamaged(const PlacedKey& key);
  // Resigns everywhere and for good. Resumes when the other nodes know, or have not answered in time.
  Async<> HandOver();

  // For tests. The type is consistent, and the partition is of this shard.
  Group& Of(const GroupId& id);

 private:
  std::vector<GroupId> GroupsIn(ReplicaRange range) const;
  Async<bool> RepairSlots(ReplicaRange range);
  bool IsHere(const GroupId& id) const;
  void OnRequest(NodeId from, peer::GroupRequest request, PeerReply<peer::GroupAnswer> reply);
  void OnVotes(NodeId from, peer::GroupVotes votes, PeerReply<peer::GroupVoted> reply);
  void OnReads(NodeId from, peer::GroupReads reads, PeerReply<peer::GroupVoted> reply);
  void OnSteps(NodeId from, peer::GroupSteps steps, PeerReply<peer::GroupStepsVoted> reply);
  // nullptr: the group is not of this shard.
  Group* Find(std::string_view type, PartitionId partition);
  void Serve(NodeId from, peer::GroupRequest request, OnAnswer answer);
  Async<> ServeAtItsTopology(NodeId from, peer::GroupRequest request, OnAnswer answer);
  void OnNotices(NodeId from, peer::GroupNotices notices, PeerReply<peer::Done> reply);
  Async<Result<Duration>> ReviewAll();
  void OnSlowWork();
  Async<Result<Duration>> AnnounceBusyLeaders();

  LocalShard* shard_;
  GroupBatches batches_;
  WideReads wide_reads_;
  Notices notices_;
  StepBatcher step_batcher_;
  GroupEnv env_;
  CatchUps catch_ups_;
  std::set<std::string, std::less<>> types_;
  TimePoint announces_until_;
  int64_t led_ = 0;                                   // This shard's part of the metric.
  std::map<GroupId, std::unique_ptr<Group>> groups_;  // Those that were used. None is ever removed.
  std::vector<Group*> last_used_;                     // By partition.
  Job reviewing_{shard_->env, [this] { return ReviewAll(); }};
  Job announcing_{shard_->env, [this] { return AnnounceBusyLeaders(); }};
};

}  // namespace dynamo::consistent
