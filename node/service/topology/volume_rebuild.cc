#include "node/service/topology/volume_rebuild.h"

#include <utility>

#include "node/protocol/messages.h"
#include "node/service/membership/peer_call.h"

namespace dynamo {
namespace {

// More than a decision may take.
constexpr Duration kReplacementTimeout = std::chrono::seconds(15);

}  // namespace

VolumeRebuild::VolumeRebuild(ShardEnv env, NodeId self, Membership* membership, VolumeCheck* volume,
                             TopologyConsensus* consensus, std::function<void()> restart)
    : env_(std::move(env)),
      self_(self),
      membership_(membership),
      volume_(volume),
      consensus_(consensus),
      restart_(std::move(restart)) {}

// ---- The node whose volume has gone back

Async<Result<Duration>> VolumeRebuild::ReplaceSelf() {
  const TopologyPtr base = topology();
  if (base == nullptr) co_return kFirstPause;
  Result<NodeId> successor = co_await StoredSuccessor();
  if (!successor) co_return Fail(successor.error());
  peer::ReplaceSender request;
  // A removed node only finds out whether that was done for its successor.
  if (membership_->view()->removed) {
    if (!*successor) co_return Job::kUntilWoken;
  } else {
    successor = co_await PrepareSuccessor(base, *successor);
    if (!successor) co_return Fail(successor.error());
    request.set_epoch(base->version.epoch);
  }
  request.set_successor(successor->value);
  if (Status replaced = co_await AskForReplacement(request); !replaced) co_return Fail(replaced.error());
  if (Status erased = co_await EraseForSuccessor(env_); !erased) co_return Fail(erased.error());
  env_.log.Warn("volume_is_rebuilt node={} successor={}", ToString(self_), ToString(*successor));
  restart_();
  co_return Job::kUntilWoken;
}

Async<Result<NodeId>> VolumeRebuild::StoredSuccessor() {
  const auto stored = co_await LoadSuccession(env_);
  if (!stored) co_return Fail(stored.error());
  const bool is_own = *stored && (*stored)->predecessor == self_;
  co_return is_own ? (*stored)->successor : NodeId();
}

Async<Result<NodeId>> VolumeRebuild::PrepareSuccessor(TopologyPtr base, NodeId successor) {
  const std::set<NodeId> intact = co_await volume_->IntactMembers();
  if (Status safe = CheckOthersHaveAll(*base, self_, intact); !safe) co_return Fail(safe.error());
  if (successor) co_return successor;
  while (!successor) successor.value = env_.random->Secret();
  if (Status stored = co_await StoreSuccession(env_, {self_, successor}); !stored) co_return Fail(stored.error());
  co_return successor;
}

// This node proposes nothing itself, because it may have used its ballots before. It asks by address, since a removed
// node does not learn who is up.
Async<Status> VolumeRebuild::AskForReplacement(peer::ReplaceSender request) {
  std::vector<std::string> addresses = co_await LoadPeerAddresses(env_);
  for (const auto& [node, info] : membership_->view()->nodes) {
    if (node != self_) addresses.push_back(info.peer_address);
  }
  if (addresses.empty()) co_return Fail(Errc::kUnavailable, "no other member is known");
  const std::string address = addresses[env_.random->rng().Below(addresses.size())];
  peer::Request wrapped;
  *wrapped.mutable_replace_sender() = std::move(request);
  const auto answer = co_await Ask(env_, address, EncodeRequest(wrapped), env_.clock->Now() + kReplacementTimeout);
  if (!answer) co_return Fail(answer.error());
  co_return answer->has_done() ? Status() : Fail(Errc::kCorrupt, "unexpected response: expected done");
}

// ---- Another member

void VolumeRebuild::OnReplaceSender(NodeId from, peer::ReplaceSender request, Responder respond) {
  env_.scope->Spawn(ReplaceAndRespond(from, std::move(request), std::move(respond)));
}

Async<> VolumeRebuild::ReplaceAndRespond(NodeId member, peer::ReplaceSender request, Responder respond) {
  const Status replaced = co_await Replace(member, std::move(request));
  if (!replaced) co_return respond(EncodeFailure(replaced.error()));
  peer::Response response;
  response.mutable_done();
  respond(EncodeResponse(response));
}

Async<Status> VolumeRebuild::Replace(NodeId member, peer::ReplaceSender request) {
  const TopologyPtr base = topology();
  if (base == nullptr || membership_->view()->removed) co_return Fail(Errc::kUnavailable, "this node is no member");
  const NodeId successor{request.successor()};
  const Member* const old = base->Find(member);
  const Member* const taken = base->Find(successor);
  // Only while the successor has not received its data: a copy of the old volume must not become it a second time.
  const bool is_replaced = old != nullptr && old->state == MemberState::kReplaced;
  if (is_replaced && taken != nullptr && taken->state == MemberState::kJoining) co_return Status{};
  if (old == nullptr || base->StatusOf(member) != MembershipStatus::kMember)
    co_return Fail(Errc::kWrongCluster, "node " + ToString(member) + " is no member any more: empty its volume");
  ReplaceMember replace{member, *old};
  replace.with.id = successor;
  TopologyChange change{"rebuild-" + ToString(successor), request.epoch(), std::move(replace)};
  // A leaving node needs no successor. It cannot hand over what it still has, and the owners do not need that.
  if (old->state == MemberState::kLeaving) change.what = ForgetMember{member};
  const Result<uint64_t> decided = co_await consensus_->Change(std::move(change));
  co_return decided ? Status() : Fail(decided.error());
}

// ---- The successor

Async<Status> VolumeRebuild::ResumeAsSuccessor() {
  const auto stored = co_await LoadSuccession(env_);
  if (!stored) co_return Fail(stored.error());
  if (!*stored || (*stored)->successor != self_) co_return Status{};
  predecessor_ = (*stored)->predecessor;
  forgetting_.Wake();
  co_return Status{};
}

Async<Result<Duration>> VolumeRebuild::ForgetPredecessor() {
  const TopologyPtr base = topology();
  if (base == nullptr) co_return kFirstPause;
  if (base->Find(predecessor_) == nullptr || membership_->view()->removed) co_return Job::kUntilWoken;
  if (!base->pending.empty()) co_return kFirstPause;
  TopologyChange change{"forget-" + ToString(predecessor_), std::nullopt, ForgetMember{predecessor_}};
  const Result<uint64_t> decided = co_await consensus_->Change(std::move(change));
  if (!decided) co_return Fail(decided.error());
  co_return Job::kUntilWoken;
}

}  // namespace dynamo
