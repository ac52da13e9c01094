// What the parts of one group share on this node: the group's owners, and which of them leads as far as this node
// knows. The choice of the leader is no part of safety.
#pragma once

#include <chrono>
#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "node/core/consistent/slot.h"
#include "node/core/consistent/view.h"
#include "node/core/topology/majorities.h"
#include "node/protocol/peer.pb.h"
#include "node/service/base/memory_quota.h"
#include "node/service/base/replica_range.h"
#include "node/service/replica/local_shard.h"

namespace dynamo::consistent {

struct GroupId {
  std::string type;
  PartitionId partition = 0;

  // Numbers are compared faster than names.
  friend auto operator<=>(const GroupId& a, const GroupId& b) {
    return std::tie(a.partition, a.type) <=> std::tie(b.partition, b.type);
  }
};

// Nodes send these as numbers.
enum class ProcedureId : uint8_t {
  kNothing = 0,
  kObject = 1,
  kRedis = 2,
  kRestore = 3,
  kTable = 4,
  kTableSize = 5,
  kSurvey = 6
};
using TypedProcedure = std::function<Reply(const std::string& type, std::string_view arguments, View* view)>;
// Returns the reply to a read of one key if the size of the stored object is enough for it. The size may be outdated.
using ReplyBySize = std::optional<Bytes> (*)(std::string_view arguments, size_t bytes);

// The keys that a call needs beyond those that it names, as the stored objects of those tell. The leader reads them,
// too. An earlier call of the same step may change what is needed, so the procedure checks that with View::Find.
using FurtherKeys =
    std::function<std::vector<KeyName>(const GroupId& group, const peer::GroupCall& call, const Objects& objects)>;

// Gets the writes of each step that a leader of the shard has decided, in their order, except the opening of a term.
using StepListener = std::function<void(const GroupId& group, std::string_view writes)>;

class GroupBatches;
class StepBatcher;

// What all groups of one shard share.
struct GroupEnv {
  LocalShard* shard = nullptr;
  GroupBatches* batches = nullptr;
  StepBatcher* step_batcher = nullptr;

  std::map<ProcedureId, TypedProcedure> procedures = {};
  std::map<ProcedureId, ReplyBySize> replies_by_size = {};
  std::map<ProcedureId, FurtherKeys> further_keys = {};
  std::optional<PreferenceLists> future = {};  // The owners after the change in progress.
  bool stopping = false;                       // This node begins no more terms.
  ObjectList no_objects = std::make_shared<const Bytes>();
  StepListener on_step_decided = nullptr;
  std::function<void()> on_leader_idle = nullptr;
  std::function<void()> on_slow_work = nullptr;  // A leader has got its turn for large values, or has run long calls.
  TimePoint refuses_at_once_until = TimePoint::min();  // See Sender::kWithoutMajorityMax.
  // The view with which a call has last waited in vain for a majority, while the same members are up. Otherwise
  // nullptr.
  ClusterViewPtr view_without_majority = nullptr;

  uint64_t steps = 0;          // That the leaders have decided since the last review.
  bool is_under_load = false;  // Lazy changes wait, since other changes will come soon.

  // Calls have run long in this wake-up, so those of other groups wait for the next.
  bool time_slice_is_used = false;

  void OnCallsRan(TimePoint began);
  bool HasWaitedForTheseMembers() const {
    return view_without_majority != nullptr && view_without_majority->up == shard->view()->up;
  }
};

using Answer = Result<peer::GroupAnswer>;
using OnAnswer = std::function<void(Answer)>;

class GroupContext {
 public:
  // An owner that has heard from its leader within this time supports no other leader.
  static constexpr Duration kLoyalFor = std::chrono::milliseconds(300);
  static constexpr Duration kResignedFor = std::chrono::seconds(5);
  static constexpr Duration kBusyFor = std::chrono::seconds(1);

  // `env` outlives the group.
  GroupContext(GroupEnv* env, GroupId id) : env(env), shard(env->shard), id(std::move(id)) {}

  GroupEnv* const env;
  LocalShard* const shard;
  const GroupId id;
  // The position and size of the last large object that was read since the last merge.
  std::pair<Hash128, size_t> last_large_read = {};

  // Differs in each start of this node, and rises.
  uint64_t boot() const { return shard->config->self.incarnation; }
  ReplicaRange range() const { return {id.partition, shard->NOf({id.type, {}, {}})}; }
  // At the current topology.
  const Majorities& majorities();
  // kInvalidArgument: the key belongs to another partition.
  Result<KeyPtr> Place(const KeyName& name) const;
  // An unknown procedure fails with kUnsupported.
  Reply RunProcedure(ProcedureId procedure, std::string_view arguments, View* view) const;
  // Valid as long as `call` is.
  Procedure ProcedureOf(const peer::GroupCall& call) const;
  // Those of its FurtherKeys that `objects` lacks.
  std::vector<KeyName> MissingKeysOf(const peer::GroupCall& call, const Objects& objects) const;
  // kUnavailable.
  Error NoMajority() const;

  // ---- Messages
  // Adds the group and the current topology version to the request.
  SharedBytes Encode(peer::GroupRequest* request) const;
  void Send(NodeId to, SharedBytes body, TimePoint deadline, OnAnswer on_answer);
  // Sets the call's hop number and timeout, and sends the call to another node.
  void SendCall(NodeId to, peer::GroupCall call, TimePoint deadline, OnAnswer on_answer);

  // ---- This owner's store
  // It may lack many decided steps, so this node leaves the lead to another owner.
  bool behind() const { return misses_ != misses_fetched_; }
  // After a start, and when this owner passes over steps.
  void OnMissedSteps() { misses_ += shard->config->catches_up ? 1 : 0; }
  uint64_t misses() const { return misses_; }
  // `misses`: as before the catch-up.
  void OnCaughtUp(uint64_t misses, Duration took);

  // ---- The leader
  const Ballot& highest_term() const { return highest_term_; }
  void OnTerm(const Ballot& term);
  // This owner has agreed to a message of the node. The loyalty lasts longer while the node handles so many bytes.
  void OnHeardFrom(NodeId leader, size_t bytes = 0);
  void OnSilent(NodeId leader);
  void OnResigned(NodeId owner);
  void OnBusy(NodeId leader);
  // Until then, a missing answer is no sign that the node has failed.
  TimePoint BusyUntil(NodeId node) const { return node == busy_ ? busy_until_ : TimePoint::min(); }
  // The leader that this owner has heard from within kLoyalFor; none: there is none that is still up and an owner.
  NodeId ActiveLeader();
  // The first owner that is up. Owners that have resigned, or have a full disk or a wrong clock, come last, and so does
  // this one while it is behind.
  NodeId BestOwner();
  // The owner of the highest term if it is up and has not resigned, else BestOwner.
  NodeId ExpectedLeader();

 private:
  bool HasResigned(NodeId owner) const;

  Majorities majorities_;
  TopologyVersion majorities_at_;
  uint64_t calls_sent_ = 0;
  uint64_t misses_ = 0, misses_fetched_ = 0;
  int slow_catch_ups_ = 0;
  Ballot highest_term_;
  NodeId heard_from_, resigned_, busy_;
  TimePoint loyal_until_, resigned_at_, busy_until_;
};

}  // namespace dynamo::consistent
