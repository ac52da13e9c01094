#include "node/service/membership/volume_check.h"

#include <algorithm>
#include <utility>

#include "common/base/prefix.h"
#include "node/env/async/task_group.h"
#include "node/protocol/messages.h"
#include "node/service/membership/peer_call.h"

namespace dynamo {
namespace {

// In a large cluster the members take turns. Each has a recent mark, and some have the latest.
constexpr size_t kMarksPerTurn = 3;

Bytes VolumeMarkKey(NodeId member) { return Bytes(kVolumeMarkPrefix) + ToString(member); }

}  // namespace

VolumeCheck::VolumeCheck(ShardEnv env, const MembershipConfig& config, StoredIdentity identity, Membership* membership,
                         Hooks hooks)
    : env_(std::move(env)),
      config_(config),
      identity_(std::move(identity)),
      membership_(membership),
      hooks_(std::move(hooks)) {}

Async<Status> VolumeCheck::Load() {
  const Bytes prefix(kVolumeMarkPrefix);
  const auto stored = co_await env_.storage->Scan(ColumnFamily::kMeta, prefix, EndOfPrefix(prefix), SIZE_MAX, SIZE_MAX);
  if (!stored) co_return Fail(stored.error());
  for (const auto& [key, value] : *stored) {
    if (const auto member = ParseNodeId(key.substr(prefix.size()))) marks_[*member] = DecodeVolumeMark(value);
  }
  co_return Status{};
}

bool VolumeCheck::IsOtherMember(NodeId node) const {
  const TopologyPtr& topology = membership_->view()->topology;
  return topology != nullptr && node != identity_.node && topology->StatusOf(node) == MembershipStatus::kMember;
}

// ---- This node's volume

void VolumeCheck::OnView() {
  if (membership_->view()->topology == nullptr) return;
  ForgetFormerMembers();
  // A member that was down may have lost the last mark.
  for (auto& [member, witness] : witnesses_) {
    if (!membership_->view()->IsUp(member)) witness.told = 0;
  }
  if (state_ == State::kConfirmed) return job_.Wake();
  job_.Hurry();
  ConfirmIfEnough();
}

Async<Result<Duration>> VolumeCheck::Turn() {
  if (state_ == State::kRolledBack || membership_->view()->removed) co_return Job::kUntilWoken;
  CompareWithNewWitnesses();
  ConfirmIfEnough();
  GiveMarks();
  co_return config_.volume_mark_interval;
}

// No member has a mark from before the first start.
bool VolumeCheck::HasCompared(NodeId member) const {
  const auto witness = witnesses_.find(member);
  return identity_.first_start || (witness != witnesses_.end() && witness->second.compared);
}

void VolumeCheck::CompareWithNewWitnesses() {
  const ClusterViewPtr view = membership_->view();
  for (const NodeId member : view->up) {
    if (HasCompared(member) || !IsOtherMember(member) || witnesses_[member].is_asked) continue;
    env_.scope->Spawn(AskWitness(member, std::nullopt));
  }
}

// A new mark replaces the one that could prove a loss, so only a member whose mark was compared gets one.
void VolumeCheck::GiveMarks() {
  const ClusterViewPtr view = membership_->view();
  const uint64_t position = env_.storage->synced_position();
  auto next = view->up.upper_bound(last_told_);
  size_t given = 0;
  for (size_t left = view->up.size(); left > 0 && given < kMarksPerTurn; --left) {
    if (next == view->up.end()) next = view->up.begin();
    const NodeId member = *next++;
    const Witness& witness = witnesses_[member];
    if (witness.told >= position || witness.is_asked || !HasCompared(member) || !IsOtherMember(member)) continue;
    last_told_ = member;
    ++given;
    env_.scope->Spawn(AskWitness(member, position));
  }
}

Async<Result<peer::VolumeMemory>> VolumeCheck::AskMemory(NodeId member, peer::VolumeQuestion question) {
  peer::Request request;
  *request.mutable_volume_question() = std::move(question);
  auto answer = co_await Ask(env_, member, EncodeRequest(request), env_.clock->Now() + config_.gossip_timeout);
  if (!answer) co_return Fail(std::move(answer.error()));
  if (!answer->has_volume_memory()) co_return Fail(Errc::kCorrupt, "unexpected response: expected a volume's mark");
  co_return answer->volume_memory();
}

Async<> VolumeCheck::AskWitness(NodeId member, std::optional<uint64_t> position) {
  peer::VolumeQuestion question;
  if (position) question.set_mark(EncodeVolumeMark(identity_.history.MarkAt(*position)));
  witnesses_[member].is_asked = true;
  const Result<peer::VolumeMemory> memory = co_await AskMemory(member, std::move(question));
  Witness& witness = witnesses_[member];
  witness.is_asked = false;
  // The member does not know this node. Its own volume may have gone back, which it finds out with the present
  // topology.
  if (!memory && memory.error().code == Errc::kWrongCluster) membership_->ExchangeWith(member);
  if (!memory || state_ == State::kRolledBack) co_return;
  if (ProvesLoss(member, *memory)) co_return OnRolledBack();
  // The first mark of this start follows at once: it proves a return to any earlier start.
  if (!std::exchange(witness.compared, true)) job_.Hurry();
  witness.told = position.value_or(witness.told);
  if (!first_compared_) first_compared_ = env_.clock->Now();
  ConfirmIfEnough();
}

bool VolumeCheck::ProvesLoss(NodeId member, const peer::VolumeMemory& memory) const {
  const VolumeMark mark = DecodeVolumeMark(memory.mark());
  const uint64_t own_incarnation = membership_->view()->nodes.at(identity_.node).incarnation;
  if (!identity_.history.Lacks(mark) && memory.incarnation() <= own_incarnation) return false;
  env_.log.Error("volume_rolled_back witness={} witness_knows_boot={} witness_knows_position={} found_position={}",
                 ToString(member), mark.boot, mark.sequence, env_.storage->position_at_start());
  return true;
}

// Every member is a witness, and no request reaches its quorum without another member. So one answer is needed, and the
// node waits for that of each member that is not known to be down, but not for long.
bool VolumeCheck::AwaitsWitnesses() const {
  if (identity_.first_start || config_.stays_alone) return false;
  const ClusterViewPtr view = membership_->view();
  const TimePoint now = env_.clock->Now();
  std::vector<NodeId> others = view->topology->MemberIds();
  std::erase(others, identity_.node);
  // The volume may be from before other members joined. They probe this node, and then bring their topology.
  if (others.empty()) return now < started_ + config_.failure_detector.probe_interval * 3 / 2;
  if (!first_compared_) return true;
  const auto is_awaited = [&](NodeId member) {
    return !HasCompared(member) && (view->IsUp(member) || !view->nodes.contains(member));
  };
  return now < *first_compared_ + config_.gossip_timeout && std::ranges::any_of(others, is_awaited);
}

void VolumeCheck::ConfirmIfEnough() {
  if (state_ != State::kUnconfirmed || AwaitsWitnesses()) return;
  state_ = State::kConfirmed;
  hooks_.on_change(state_);
}

bool VolumeCheck::IsConfirmedByMost(const std::vector<NodeId>& members) const {
  const auto confirms = [this](NodeId member) { return member == identity_.node || HasCompared(member); };
  return state_ != State::kRolledBack && 2 * std::ranges::count_if(members, confirms) > std::ssize(members);
}

void VolumeCheck::OnRolledBack() {
  if (std::exchange(state_, State::kRolledBack) == State::kRolledBack) return;
  hooks_.on_change(state_);
  if (!identity_.rolled_back) env_.scope->Spawn(StoreRolledBack());
}

// If that fails, the witness proves the loss again after a restart.
Async<> VolumeCheck::StoreRolledBack() {
  const Status stored = co_await MarkRolledBack(env_);
  if (!stored) env_.log.Error("rolled_back_not_stored error={}", stored.error().message);
}

Async<std::set<NodeId>> VolumeCheck::IntactMembers() {
  std::vector<NodeId> others = membership_->view()->topology->MemberIds();
  std::erase(others, identity_.node);
  std::vector<Async<Result<peer::VolumeMemory>>> calls;
  calls.reserve(others.size());
  for (const NodeId member : others) calls.push_back(AskMemory(member, {}));
  const std::vector<Result<peer::VolumeMemory>> answers = co_await AwaitAll(env_.scope, std::move(calls));
  std::set<NodeId> intact;
  for (size_t i = 0; i < others.size(); ++i) {
    if (answers[i] && answers[i]->intact()) intact.insert(others[i]);
  }
  co_return intact;
}

// ---- The volumes of other members

void VolumeCheck::OnQuestion(NodeId from, const peer::VolumeQuestion& question, const Responder& respond) {
  if (!IsOtherMember(from)) {
    return respond(EncodeFailure({Errc::kWrongCluster, "node " + ToString(from) + " is not a member of the cluster"}));
  }
  VolumeMark& remembered = marks_[from];
  peer::Response response;
  peer::VolumeMemory* const memory = response.mutable_volume_memory();
  memory->set_mark(EncodeVolumeMark(remembered));
  memory->set_intact(hooks_.is_intact());
  const ClusterViewPtr view = membership_->view();
  if (const auto known = view->nodes.find(from); known != view->nodes.end())
    memory->set_incarnation(known->second.incarnation);
  if (const VolumeMark given = DecodeVolumeMark(question.mark()); given.IsAfter(remembered)) {
    remembered = given;
    env_.scope->Spawn(StoreMarks({{WriteOp::Kind::kPut, ColumnFamily::kMeta, VolumeMarkKey(from), question.mark()}}));
  }
  respond(EncodeResponse(response));
}

// Without a sync of its own, which would move this node's mark, and so keep an idle cluster busy.
Async<> VolumeCheck::StoreMarks(WriteOps ops) {
  const Result<WriteSequence> written = co_await env_.storage->Write(std::move(ops));
  failures_.Record(env_.log, env_.clock->Now(), written ? Status() : Fail(written.error()));
}

void VolumeCheck::ForgetFormerMembers() {
  const TopologyPtr& topology = membership_->view()->topology;
  if (std::exchange(members_of_, topology) == topology) return;
  WriteOps ops;
  for (const auto& [member, mark] : marks_) {
    if (!IsOtherMember(member)) ops.push_back({WriteOp::Kind::kDelete, ColumnFamily::kMeta, VolumeMarkKey(member), {}});
  }
  std::erase_if(marks_, [this](const auto& entry) { return !IsOtherMember(entry.first); });
  if (!ops.empty()) env_.scope->Spawn(StoreMarks(std::move(ops)));
}

}  // namespace dynamo
