#include "node/service/quorum/put_operation.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>
#include <variant>

#include "node/core/redis/large_key.h"
#include "node/env/space_need.h"
#include "node/service/quorum/quorum_errors.h"

namespace dynamo {
namespace {

Error BusyUntilDeadline() { return TimeoutBeforeWrite("the key was busy until the deadline"); }

ReplicaReply ReplyOf(const Result<peer::Response>& response) {
  using Kind = ReplicaReply::Kind;
  if (!response) return {response.error().code == Errc::kTimeout ? Kind::kTimedOut : Kind::kFailed};
  if (response->has_replica_stored()) return {response->replica_stored().durable() ? Kind::kDurable : Kind::kStored};
  if (response->has_wrong_epoch()) return {Kind::kWrongEpoch, response->wrong_epoch().epoch()};
  if (response->has_stale_generation()) {
    return {Kind::kStaleGeneration, response->stale_generation().reap_generation()};
  }
  return {Kind::kFailed};
}

// Whether the write needs space, and too few nodes have any for its quorum.
bool LacksSpace(ShardContext& shard, const WriteTask& plan, const WriteOps& ops) {
  std::set<NodeId> without = shard.view()->full_disks;
  without.insert(plan.full_disks.begin(), plan.full_disks.end());
  if (shard.HasFullDisk(shard.self)) without.insert(shard.self);
  if (without.empty() || SpaceNeedOf(ops) != SpaceNeed::kMore) return false;
  without.insert(plan.unavailable.begin(), plan.unavailable.end());
  return OutOfReach(ChooseReplicas(shard, shard.ListOf(*plan.key), plan.sloppy, without).plan, plan.quorum).has_value();
}

// Another owner may then have run commands of the key since this node has compared its state.
bool WasPausedSinceRead(ShardContext& shard, const WriteTask& plan) {
  const auto* run = std::get_if<CommandsWrite>(&plan.value);
  if (run == nullptr) return false;
  const std::optional<TimePoint> compared_at = (*run)->compared_at;
  return compared_at && *compared_at < shard.pauses.LastEnd(shard.Now());
}

}  // namespace

bool MayLackSpaceHere(const DataPath& parts, const WriteTask& plan) {
  return parts.replica->read_only() || (plan.needs_owner() && parts.shard->HasFullDisk(parts.shard->self));
}

PutOperation::PutOperation(DataPath parts, WriteTask plan)
    : parts_(parts),
      plan_(std::move(plan)),
      write_(parts.shard->self, plan_.quorum),
      decided_(*parts.shard->env.scope) {}

Async<PutOperation::Outcome> PutOperation::Execute(DataPath parts, WriteTask plan) {
  ShardContext& shard = *parts.shard;
  const TimePoint began = shard.Now(), deadline = plan.deadline;
  const auto op = std::make_shared<PutOperation>(parts, std::move(plan));
  shard.env.scope->Spawn(Run(op));
  co_await WaitUntil(op->decided_, *shard.env.clock, deadline);
  if (op->plan_.by_client()) shard.admission.OnForeground(shard.Now() - began);
  Outcome outcome{op->Written(), {shard.self, op->stored_by_}, std::nullopt};
  if (op->replan_) outcome.replan = std::move(op->plan_);
  co_return outcome;
}

Async<> PutOperation::Run(std::shared_ptr<PutOperation> op) {
  Replica* replica = op->parts_.replica;
  const KeyPtr key = op->plan_.key;
  Result<KeyLocks::Guard> guard = co_await replica->Lock(key);
  if (!guard) co_return op->Refuse(std::move(guard.error()));
  op->reap_generation_ = replica->generations().Of(key->partition);
  Result<StateBefore> before = co_await ReadBefore(op->parts_, &op->plan_);
  if (!before) co_return op->Refuse(std::move(before.error()));
  ShardContext& shard = *op->parts_.shard;
  const auto* run = std::get_if<CommandsWrite>(&op->plan_.value);
  if (run != nullptr && shard.MustRest((*run)->commands)) {
    Status turn = co_await shard.AwaitEndOfRest(&(*run)->commands, op->plan_.deadline);
    if (!turn) co_return op->Refuse(std::move(turn.error()));
  }
  if (Status begun = op->Begin(*before); !begun) co_return op->Refuse(std::move(begun.error()));
  const bool had_value = std::exchange(*before, {}).replica_has_value;
  if (Status whole = co_await op->SendWholeIfNeeded(); !whole) co_return op->Refuse(std::move(whole.error()));
  if (op->plan_.of_commands()) op->write_.PreferOwners();
  // A fallback would need all fields for each change.
  if (op->OwnsLarge()) {
    SpareFallbacks(op->plan_.quorum, &op->replicas_.plan);
    op->write_.SpareFallbacks();
  }

  // A node with a full disk writes here first, so that it can reject the write without effect.
  const bool write_first = MayLackSpaceHere(op->parts_, op->plan_);
  if (!write_first) op->Start();
  NewVersion& version = *op->new_version_;
  const auto written =
      co_await replica->WriteLocked(key, LocalWriteOf(op->replicas_),
                                    {version.message, std::move(version.replica_ops), std::move(version.replica),
                                     had_value, std::move(version.stored), std::move(version.records)});
  op->failed_here_ = !written;
  if (!written && written.error().code == Errc::kReadOnly) op->no_space_ = written.error();
  guard->Release();
  if (write_first && !written) co_return op->Refuse(written.error());
  if (write_first) {
    op->Start();
  } else {
    // The topology may have changed meanwhile and name new pending owners.
    op->Update();
  }
  Status stored = written ? Status{} : Fail(written.error());
  if (stored && op->plan_.sync) stored = co_await replica->Sync(*written);
  op->OnReply({.to = {op->parts_.shard->self, op->replicas_.self_for}}, stored ? op->ReplyOfStored() : ReplicaReply{});
}

Async<Status> PutOperation::SendWholeIfNeeded() {
  if (!IsPatchOfSmall(*new_version_)) co_return Status{};
  const Status whole = co_await MakeWhole(parts_, plan_.key, new_version_.get());
  message_ = new_version_->message;
  co_return whole;
}

void PutOperation::Refuse(Error error) {
  refused_ = std::move(error);
  decided_.Set();
}

Status PutOperation::Begin(const StateBefore& before) {
  ShardContext& shard = *parts_.shard;
  if (shard.Now() >= plan_.deadline) return Fail(BusyUntilDeadline());
  const PreferenceList& list = shard.ListOf(*plan_.key);
  replicas_ = ChooseReplicas(shard, list, plan_.sloppy, plan_.unavailable);
  // W was computed for another number of owners.
  if (!MayCoordinate(replicas_, plan_.needs_owner()) || list.owners.size() != plan_.quorum.n) {
    replan_ = true;
    return Fail(Errc::kUnavailable, "this node can no longer coordinate requests for the key");
  }
  if (WasPausedSinceRead(shard, plan_)) {
    replan_ = true;
    return Fail(Errc::kUnavailable, "this node was paused after it has read the key");
  }
  const auto* run = std::get_if<CommandsWrite>(&plan_.value);
  if (run != nullptr && !(*run)->holds->Admits(plan_.key->position, (*run)->commands)) {
    replan_ = true;
    return Fail(Errc::kUnavailable, "the key is being renamed");
  }
  // Rejects a write whose quorum cannot be reached, before it has any effect.
  if (const auto shortfall = OutOfReach(replicas_.plan, plan_.quorum)) {
    return Fail(QuorumOutOfReach(*shortfall, plan_.quorum.n, plan_.key->key));
  }
  Result<std::shared_ptr<NewVersion>> created = CreateVersion(parts_, &plan_, before);
  // A step that needs more room runs again.
  if (run != nullptr && (*run)->room_needed == 0) (*run)->holds->OnStep(plan_.key->position, (*run)->commands);
  if (!created) return Fail(std::move(created.error()));
  if (plan_.of_commands() && LacksSpace(shard, plan_, (*created)->replica_ops)) {
    return Fail(Errc::kReadOnly, "cannot write: the disk is full at too many of the key's nodes; nothing was written");
  }
  new_version_ = std::move(*created);
  message_ = new_version_->message;
  return {};
}

WriteOwners PutOperation::OwnersNow() const {
  ShardContext& shard = *parts_.shard;
  WriteOwners now{shard.epoch(), shard.ListOf(*plan_.key).owners, shard.PendingOwnersOf(*plan_.key), {}};
  for (const std::vector<NodeId>* owners : {&now.owners, &now.pending}) {
    std::ranges::copy_if(*owners, std::back_inserter(now.down),
                         [&](NodeId node) { return !shard.IsUp(node) || plan_.unavailable.contains(node); });
  }
  now.all_suffice = now.owners.size() < plan_.quorum.n && now.owners.size() >= plan_.n_min;
  return now;
}

// ---- Events

void PutOperation::Update() {
  const ShardContext& shard = *parts_.shard;
  if (shard.Now() >= plan_.deadline) write_.OnDeadline();
  if (shard.epoch() == write_.epoch()) return;
  owners_body_ = nullptr;
  PerformAll(write_.OnTopology(OwnersNow()));
}

void PutOperation::OnReply(const Send& request, const ReplicaReply& reply) {
  if (reply.stored() && request.counted && !decided_.is_set()) stored_by_.push_back(request.to.node);
  Update();
  PerformAll(write_.OnReply(request, reply));
}

void PutOperation::OnResponse(const Send& request, const Result<peer::Response>& response) {
  if (!response && response.error().code == Errc::kReadOnly) no_space_ = response.error();
  OnReply(request, ReplyOf(response));
}

void PutOperation::OnReady(const Send& request, bool ready) {
  Update();
  PerformAll(write_.OnReady(request, ready));
}

// ---- Actions

void PutOperation::PerformAll(const ReplicatedWrite::Actions& actions) {
  for (const ReplicatedWrite::Action& action : actions) {
    std::visit([this](const auto& one) { Perform(one); }, action);
  }
}

bool PutOperation::SendInBatch(const Send& request) {
  // Pending owners, which are not counted, must be sent the write first.
  if (alone_ || !request.counted || request.until_deadline || request.to.fallback_for) return false;
  if (!parts_.write_batches->Takes(request.to.node, *message_, plan_.deadline)) return false;
  auto done = [op = shared_from_this(), request](const Result<bool>& stored) {
    if (!stored) return op->OnResponse(request, Fail(stored.error()));
    if (*stored) return op->OnReply(request, op->ReplyOfStored());
    op->alone_ = true;
    op->OnReady(request, /*ready=*/true);
  };
  parts_.write_batches->Add(request.to.node, {plan_.key, message_, reap_generation_, plan_.sync, std::move(done)});
  return true;
}

void PutOperation::SendPatch(const Send& request) {
  const auto op = shared_from_this();
  parts_.patch_queues->Add(
      plan_.key, request.to,
      {.patch = message_,
       .dot = new_version_->dot,
       .reap_generation = reap_generation_,
       .sync = plan_.sync,
       .deadline_min = request.until_deadline ? plan_.deadline : TimePoint(),
       // The topology may have changed while the write has waited, and name new pending owners.
       .sending = [op] { op->Update(); },
       .done = [op, request](const Result<peer::Response>& response) { op->OnResponse(request, response); }});
}

void PutOperation::Perform(const Send& request) {
  if (redis::IsPatch(*message_)) return SendPatch(request);
  if (SendInBatch(request)) return;
  const ShardContext& shard = *parts_.shard;
  const NodeId hint_for = request.to.fallback_for;
  SharedBytes body = hint_for ? nullptr : owners_body_;
  if (body == nullptr) {
    body = ReplicaPutBody(shard, *plan_.key, {*message_, reap_generation_}, hint_for, plan_.sync);
    if (!hint_for) owners_body_ = body;
  }
  const TimePoint usual = std::min(plan_.deadline, shard.ReplicaDeadline(message_->size()));
  parts_.peers->Call(request.to.node, std::move(body), request.until_deadline ? plan_.deadline : usual,
                     [op = shared_from_this(), request](const Result<peer::Response>& response) {
                       op->OnResponse(request, response);
                     });
}

Async<> PutOperation::Do(std::shared_ptr<PutOperation> op, ReplicatedWrite::SendAtEpoch action) {
  ShardContext& shard = *op->parts_.shard;
  const TimePoint until = std::min(op->plan_.deadline, shard.ReplicaDeadline());
  const bool adopted = co_await shard.WaitForEpoch(action.epoch, until);
  op->OnReady(action.request, adopted);
}

Async<> PutOperation::Do(std::shared_ptr<PutOperation> op, ReplicatedWrite::ResendCurrent action) {
  const PartitionId partition = op->plan_.key->partition;
  const Status raised = co_await op->parts_.replica->generations().Raise(partition, action.reap_generation);
  bool ready = raised.has_value();
  if (ready) ready = co_await RefreshMessage(op);
  op->OnReady(action.request, ready);
}

Async<> PutOperation::Do(std::shared_ptr<PutOperation> op, ReplicatedWrite::KeepHint action) {
  const KeyPtr key = op->plan_.key;
  if (op->OwnsLarge()) {
    const Status referred = co_await op->parts_.replica->KeepReference(key, action.owner);
    if (!referred) op->parts_.replica->LogHintNotKept(*key, action.owner, referred.error());
    co_return;
  }
  // The write has failed here, and a patch is no hint.
  if (redis::IsPatch(*op->message_)) co_return;
  // If this node no longer stores the object, all its owners have it.
  if (!co_await RefreshMessage(op)) co_return;
  const auto kept =
      co_await op->parts_.replica->KeepHint(key, action.owner, *op->message_, op->reap_generation_, /*sync=*/false);
  if (!kept) op->parts_.replica->LogHintNotKept(*key, action.owner, kept.error());
}

// Instead of a message to itself.
Async<> PutOperation::Do(std::shared_ptr<PutOperation> op, ReplicatedWrite::MergeHere /*action*/) {
  // Only an owner creates a patch, and stores it in its replica.
  if (redis::IsPatch(*op->message_)) co_return;
  const auto merged =
      co_await op->parts_.replica->Merge(op->plan_.key, *op->message_, op->reap_generation_, /*sync=*/false);
  if (!merged) op->Perform(ReplicatedWrite::KeepHint{op->parts_.shard->self});
}

Async<bool> PutOperation::RefreshMessage(std::shared_ptr<PutOperation> op) {
  Replica* replica = op->parts_.replica;
  const KeyPtr key = op->plan_.key;
  if (op->reap_generation_ == replica->generations().Of(key->partition)) co_return true;
  // Under the key's lock, so that the write on this node has ended.
  const Result<KeyLocks::Guard> guard = co_await replica->Lock(key);
  if (!guard) co_return false;
  const ReapGeneration reap_generation = replica->generations().Of(key->partition);
  Result<Bytes> state = co_await replica->Read(key);
  const NewVersion& version = *op->new_version_;
  if (!state || !Includes(*state, version.dot, version.by_timestamp)) co_return false;
  op->message_ = std::make_shared<const Bytes>(std::move(*state));
  op->reap_generation_ = reap_generation;
  op->owners_body_ = nullptr;
  co_return true;
}

// ---- The result

Result<std::shared_ptr<const NewVersion>> PutOperation::Written() const {
  if (refused_) return Fail(*refused_);
  // It does not begin after its deadline.
  if (new_version_ == nullptr && parts_.shard->Now() >= plan_.deadline) return Fail(BusyUntilDeadline());
  const Verdict verdict = write_.verdict();
  if (!write_.shortfall()) return new_version_;
  // At the deadline pending replicas count as failed: time is the cause, not their number.
  const bool late = verdict == Verdict::kUndecided || parts_.shard->Now() >= plan_.deadline;
  if (!late && no_space_) return Fail(QuorumRefused(write_.shortfall(), plan_.key->key, *no_space_));
  return Fail((late ? QuorumTimeout : QuorumUnmet)(write_.shortfall(), plan_.key->key, Effect::kPossible));
}

}  // namespace dynamo
