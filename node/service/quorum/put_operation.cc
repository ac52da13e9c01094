#include "node/service/quorum/put_operation.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>
#include <variant>

#include "node/env/space_need.h"
#include "node/service/quorum/quorum_errors.h"

namespace dynamo {
namespace {

Error BusyUntilDeadline() { return TimeoutBeforeWrite("the key was busy until the deadline"); }

// On the wire, WrongEpoch and StaleGeneration each stand for two outcomes.
ReplicaReply ReplyOf(const Result<peer::Response>& response, const ReplicaTarget& from, ReapGeneration sent_at) {
  using Kind = ReplicaReply::Kind;
  if (!response) return {response.error().code == Errc::kTimeout ? Kind::kTimedOut : Kind::kFailed};
  if (response->has_replica_stored()) return {response->replica_stored().durable() ? Kind::kDurable : Kind::kStored};
  if (response->has_wrong_epoch())
    return {from.fallback_for ? Kind::kLeaving : Kind::kOtherEpoch, response->wrong_epoch().epoch()};
  if (response->has_stale_generation()) {
    const ReapGeneration theirs = response->stale_generation().reap_generation();
    return {theirs > sent_at ? Kind::kNewerGeneration : Kind::kNeedsWhole, theirs};
  }
  return {Kind::kFailed};
}

// Whether the write needs space, and too few nodes have any for its quorum.
bool LacksSpace(ShardContext& shard, const WriteTask& task, const WriteOps& ops) {
  std::set<NodeId> without = shard.view()->full_disks;
  without.insert(task.full_disks.begin(), task.full_disks.end());
  if (shard.HasFullDisk(shard.self)) without.insert(shard.self);
  if (without.empty() || SpaceNeedOf(ops) != SpaceNeed::kNewData) return false;
  without.insert(task.unavailable.begin(), task.unavailable.end());
  return ShortfallOfPlan(ChooseReplicas(shard, shard.PreferenceListOf(*task.key), task.sloppy, without).plan,
                         task.quorum)
      .has_value();
}

// A large set or hash is stored as a *head*, which sums it up, and one *record* for each element, whose name is in the
// record's key. A compaction holds a key of each SST file, and each open SST file keeps its first and its last one.
Status CheckNamesOfRecords(const WriteOps& ops, size_t bytes_max) {
  constexpr size_t kBytesBeforeAName = kHash128Bytes + 1;
  for (const WriteOp& op : ops) {
    if (op.family != ColumnFamily::kElements || op.kind != WriteOp::Kind::kPut) continue;
    if (const size_t bytes = op.key.size() - kBytesBeforeAName; bytes > bytes_max) {
      return Fail(
          {Errc::kTooLarge,
           fmt::format("a member or the name of a field has {} bytes; the limit is {}, a 2048th of memory-budget-bytes",
                       bytes, bytes_max),
           Effect::kNone});
    }
  }
  return {};
}

}  // namespace

bool MayLackSpaceHere(LocalShard* shard, const WriteTask& task) {
  return shard->store.read_only() || (task.traits().needs_owner && shard->HasFullDisk(shard->self));
}

PutOperation::PutOperation(LocalShard* shard, WriteTask task)
    : shard_(shard), task_(std::move(task)), write_(shard->self, task_.quorum), decided_(*shard->env.scope) {}

Async<PutOperation::Outcome> PutOperation::Execute(LocalShard* shard, WriteTask task, WaitForRoom wait) {
  const auto await_room = [&](size_t bytes) {
    return wait ? wait(bytes) : shard->memory.values.Await(bytes, task.deadline);
  };
  Result<Outcome> done = co_await WithRoom(await_room, &task.mutation->room, [&] { return Attempt(shard, task); });
  co_return done ? *std::move(done) : Outcome{Fail(std::move(done.error())), {}};
}

Async<Result<PutOperation::Outcome>> PutOperation::Attempt(LocalShard* shard, WriteTask task) {
  const TimePoint began = shard->Now(), deadline = task.deadline;
  const auto op = std::make_shared<PutOperation>(shard, std::move(task));
  std::optional<ScopedCount> undecided;
  std::list<CrossSiteWrites::Unqueued>& unqueued = shard->cross_site_writes.unqueued;
  auto shared = unqueued.end();
  if (shard->sites().SharingOf(op->task_.key->key.type) != nullptr) {
    undecided.emplace(&shard->cross_site_writes.undecided);
    shared = unqueued.insert(shared, CrossSiteWrites::Unqueued{op->task_.key});
  }
  shard->env.scope->Spawn(Run(op));
  co_await WaitUntil(op->decided_, *shard->env.clock, deadline);
  if (op->task_.traits().by_client) shard->background_admission.RecordClientLatency(shard->Now() - began);
  op->QueueForSites(!undecided || shared->may_be_reaped);
  if (undecided) unqueued.erase(shared);
  if (op->refused_ && op->refused_->As<NeedsRoom>() != nullptr) co_return Fail(*op->refused_);
  co_return Outcome{op->Written(), {shard->self, op->stored_by_}, op->replan_};
}

Async<> PutOperation::Run(std::shared_ptr<PutOperation> op) {
  LocalShard* shard = op->shard_;
  const KeyPtr key = op->task_.key;
  Result<KeyLocks::Guard> guard = co_await shard->store.Lock(key);
  if (!guard) co_return op->Refuse(std::move(guard.error()));
  // Replicas reject the write if they remove tombstones of the partition after this moment.
  op->reap_generation_ = shard->generations.Of(key->partition);
  Status begun = co_await op->task_.mutation->Read(op->task_.deadline);
  if (begun) begun = op->Begin();
  if (begun && op->new_version_->needs_whole_value)
    begun = co_await op->task_.mutation->ReadWholeValue(&*op->new_version_);
  if (!begun) co_return op->Refuse(std::move(begun.error()));
  op->message_ = op->new_version_->state.message;
  if (op->message_ != nullptr && MergeMethodOf(*op->message_) != MergeMethod::kByVersionVector)
    op->delta_ = op->message_;
  if (op->task_.traits().at_first_owner) op->write_.PreferOwners();
  // A fallback would need the whole value for each change.
  if (op->StoresRecordsAsOwner()) {
    DeferUnneededFallbacks(op->task_.quorum, &op->replicas_.plan);
    op->write_.DeferUnneededFallbacks();
  }

  // A node with a full disk writes here first, so that it can reject the write without effect.
  const bool write_first = MayLackSpaceHere(op->shard_, op->task_);
  if (!write_first) op->Start();
  const auto written =
      co_await shard->replica.WriteLocked(key, LocalWriteOf(op->replicas_), std::move(op->new_version_->state));
  op->failed_here_ = !written;
  op->written_here_ = written.has_value();
  if (!written && !write_first) shard->cross_site_writes.open_gap(*key);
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
  if (stored && op->task_.sync) stored = co_await shard->env.storage->Sync(*written);
  op->OnReply({.to = {op->shard_->self, op->replicas_.self_is_fallback_for}},
              stored ? op->ReplyOfStored() : ReplicaReply{});
}

// Queues the write for the other sites that share its bucket type. An entry that cannot be queued becomes a *gap*: a
// note that those sites may lack writes, which a comparison then finds. So this follows the verdict, when the replicas
// have the write.
void PutOperation::QueueForSites(bool may_be_reaped) const {
  if (message_ == nullptr || refused_ || shard_->sites().SharingOf(task_.key->key.type) == nullptr) return;
  if (failed_here_) return shard_->cross_site_writes.open_gap(*task_.key);
  SiteQueue::Entry entry{task_.key->storage_key, shard_->Now(), {}, !written_here_};
  if (delta_ != nullptr && !may_be_reaped) entry.deltas.push_back({delta_, new_version_->dot, entry.since});
  shard_->cross_site_writes.queue(*task_.key, std::move(entry));
}

void PutOperation::Refuse(Error error) {
  refused_ = std::move(error);
  decided_.Set();
}

Status PutOperation::Begin() {
  if (shard_->Now() >= task_.deadline) return Fail(BusyUntilDeadline());
  if (!shard_->HasType(task_.key->key.type)) return Fail(shard_->WhyNoType(task_.key->key.type));
  if (Status open = shard_->CheckSiteTakesWrites(task_.key->key.type); !open) return open;
  const PreferenceList& list = shard_->PreferenceListOf(*task_.key);
  replicas_ = ChooseReplicas(*shard_, list, task_.sloppy, task_.unavailable);
  // W was computed for another number of owners.
  if (!MayCoordinate(replicas_, task_.traits().needs_owner) || list.owners.size() != task_.quorum.n) {
    replan_ = true;
    return Fail(Errc::kUnavailable, "this node can no longer coordinate requests for the key");
  }
  if (Status current = task_.mutation->CheckStillCurrent(); !current) {
    replan_ = true;
    return current;
  }
  // Rejects a write whose quorum cannot be reached, before it has any effect.
  if (const auto shortfall = ShortfallOfPlan(replicas_.plan, task_.quorum)) {
    Error error = QuorumOutOfReach(*shortfall, task_.quorum.n, task_.key->key);
    error.effect = Effect::kNone;
    return Fail(std::move(error));
  }
  Result<NewVersion> created = task_.mutation->Apply();
  if (!created) return Fail(std::move(created.error()));
  const size_t name_bytes_max = task_.traits().by_client ? shard_->config->element_name_bytes_max : SIZE_MAX;
  Status fits = CheckNamesOfRecords(created->state.ops, name_bytes_max);
  if (fits && created->state.records) fits = CheckNamesOfRecords(*created->state.records, name_bytes_max);
  if (!fits) return fits;
  if (task_.traits().at_first_owner && LacksSpace(*shard_, task_, created->state.ops)) {
    return Fail({Errc::kReadOnly, "cannot write: the disk is full at too many of the key's nodes", Effect::kNone});
  }
  new_version_ = std::move(*created);
  return {};
}

WriteOwners PutOperation::OwnersNow() const {
  WriteOwners now{
      shard_->epoch(), shard_->PreferenceListOf(*task_.key).owners, shard_->PendingOwnersOf(*task_.key), {}};
  for (const std::vector<NodeId>* owners : {&now.owners, &now.pending}) {
    std::ranges::copy_if(*owners, std::back_inserter(now.down),
                         [&](NodeId node) { return !shard_->IsUp(node) || task_.unavailable.contains(node); });
  }
  now.all_owners_satisfy_quorum = now.owners.size() < task_.quorum.n && now.owners.size() >= task_.owners_min;
  return now;
}

// ---- Events

void PutOperation::Update() {
  if (shard_->Now() >= task_.deadline) write_.OnDeadline();
  if (shard_->epoch() == write_.epoch()) return;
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
  OnReply(request, ReplyOf(response, request.to, reap_generation_));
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
  if (sends_unbatched_ || !request.counted || request.uses_client_deadline || request.to.fallback_for) return false;
  if (!shard_->write_batches.Takes(*message_, task_.deadline)) return false;
  auto done = [op = shared_from_this(), request](const Result<WriteBatches::Outcome>& stored) {
    if (!stored) return op->OnResponse(request, Fail(stored.error()));
    if (*stored == WriteBatches::Outcome::kStored) return op->OnReply(request, op->ReplyOfStored());
    op->sends_unbatched_ = true;
    op->OnReply(request, {ReplicaReply::Kind::kNotBatched});
  };
  shard_->write_batches.Add(request.to.node, {task_.key, message_, reap_generation_, task_.sync, std::move(done)});
  return true;
}

void PutOperation::SendPatch(const Send& request) {
  const auto op = shared_from_this();
  shard_->patch_queues.Add(
      task_.key, request.to,
      {.patch = message_,
       .dot = new_version_->dot,
       .reap_generation = reap_generation_,
       .sync = task_.sync,
       .deadline_min = request.uses_client_deadline ? task_.deadline : TimePoint(),
       // The topology may have changed while the write has waited, and name new pending owners.
       .sending = [op] { op->Update(); },
       .done = [op, request](const Result<peer::Response>& response) { op->OnResponse(request, response); }});
}

void PutOperation::Perform(const Send& request) {
  // Replicas take the epoch in a message as proof that the pending owners of that epoch were sent the write.
  DYNAMO_CHECK(write_.epoch() == shard_->epoch());
  // A patch is a change of some elements of a large value. It is sent in order with the other patches of its key.
  if (MergeMethodOf(*message_) == MergeMethod::kAsPatch) return SendPatch(request);
  if (SendInBatch(request)) return;
  const NodeId hint_for = request.to.fallback_for;
  SharedBytes body = hint_for ? nullptr : owners_body_;
  if (body == nullptr) {
    body = ReplicaPutBody(*shard_, *task_.key, {*message_, reap_generation_}, hint_for, task_.sync);
    if (!hint_for) owners_body_ = body;
  }
  const TimePoint usual = std::min(task_.deadline, shard_->ReplicaDeadline(message_->size()));
  shard_->peers.Call(request.to.node, std::move(body), request.uses_client_deadline ? task_.deadline : usual,
                     [op = shared_from_this(), request](const Result<peer::Response>& response) {
                       op->OnResponse(request, response);
                     });
}

Async<> PutOperation::Do(std::shared_ptr<PutOperation> op, ReplicatedWrite::SendAtEpoch action) {
  ShardContext& shard = *op->shard_;
  const TimePoint until = std::min(op->task_.deadline, shard.ReplicaDeadline());
  const bool adopted = co_await shard.WaitForEpoch(action.epoch, until);
  op->OnReady(action.request, adopted);
}

Async<> PutOperation::Do(std::shared_ptr<PutOperation> op, ReplicatedWrite::ResendCurrent action) {
  const PartitionId partition = op->task_.key->partition;
  const Status raised = co_await op->shard_->generations.Raise(partition, action.reap_generation);
  bool ready = raised.has_value();
  if (ready) ready = co_await RefreshMessage(op);
  op->OnReady(action.request, ready);
}

Async<> PutOperation::Do(std::shared_ptr<PutOperation> op, ReplicatedWrite::KeepHint action) {
  const KeyPtr key = op->task_.key;
  if (op->StoresRecordsAsOwner()) {
    const Status referred = co_await op->shard_->hint_writer.KeepReference(key, action.owner);
    if (!referred) op->shard_->hint_writer.LogHintNotKept(*key, action.owner, referred.error());
    co_return;
  }
  // The write has failed here, and a patch is no hint.
  if (MergeMethodOf(*op->message_) == MergeMethod::kAsPatch) co_return;
  // If this node no longer stores the object, all its owners have it.
  if (!co_await RefreshMessage(op)) co_return;
  const auto kept =
      co_await op->shard_->hint_writer.KeepHint(key, action.owner, *op->message_, op->reap_generation_, /*sync=*/false);
  if (!kept) op->shard_->hint_writer.LogHintNotKept(*key, action.owner, kept.error());
}

// Instead of a message to itself.
Async<> PutOperation::Do(std::shared_ptr<PutOperation> op, ReplicatedWrite::MergeHere /*action*/) {
  // Only an owner creates a patch, and stores it in its replica.
  if (MergeMethodOf(*op->message_) == MergeMethod::kAsPatch) co_return;
  const auto merged =
      co_await op->shard_->replica.Merge(op->task_.key, *op->message_, op->reap_generation_, /*sync=*/false);
  if (!merged) op->Perform(ReplicatedWrite::KeepHint{op->shard_->self});
}

Async<bool> PutOperation::RefreshMessage(std::shared_ptr<PutOperation> op) {
  LocalShard* shard = op->shard_;
  const KeyPtr key = op->task_.key;
  if (op->reap_generation_ == shard->generations.Of(key->partition)) co_return true;
  // Under the key's lock, so that the write on this node has ended.
  const Result<KeyLocks::Guard> guard = co_await shard->store.Lock(key);
  if (!guard) co_return false;
  const ReapGeneration reap_generation = shard->generations.Of(key->partition);
  Result<Bytes> state = co_await shard->replica.Read(key);
  const NewVersion& version = *op->new_version_;
  if (!state || !Includes(*state, version.dot, version.by_timestamp)) co_return false;
  op->message_ = std::make_shared<const Bytes>(std::move(*state));
  op->reap_generation_ = reap_generation;
  op->owners_body_ = nullptr;
  co_return true;
}

// ---- The result

Status PutOperation::Written() const {
  if (refused_) return Fail(*refused_);
  // It does not begin after its deadline.
  if (!new_version_ && shard_->Now() >= task_.deadline) return Fail(BusyUntilDeadline());
  const Verdict verdict = write_.verdict();
  if (!write_.shortfall()) return {};
  // At the deadline pending replicas count as failed: time is the cause, not their number.
  const bool late = verdict == Verdict::kUndecided || shard_->Now() >= task_.deadline;
  if (!late && no_space_) return Fail(QuorumRefused(write_.shortfall(), task_.key->key, *no_space_));
  return Fail((late ? QuorumTimeout : QuorumUnmet)(write_.shortfall(), task_.key->key, Effect::kPossible));
}

}  // namespace dynamo
