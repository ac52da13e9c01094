#include "node/service/consistent/group.h"

#include <algorithm>
#include <utility>

#include "node/service/consistent/ranges.h"
#include "node/service/consistent/step_batcher.h"

namespace dynamo::consistent {
namespace {

Async<> AnswerWhenDone(OnAnswer answer, Async<Answer> work) {
  Answer done = co_await std::move(work);
  answer(std::move(done));
}

}  // namespace

Group::Group(GroupEnv* env, GroupId id, const StoredVotes& votes, Notices* notices, CatchUps* catch_ups)
    : context(env, std::move(id)),
      acceptor(&context, votes),
      leader(&context, &acceptor, notices, catch_ups),
      sender(&context, [this](WaitingCall waiting) { OnCall(std::move(waiting)); }),
      shard_(env->shard),
      catch_ups_(catch_ups),
      stale_reads_(shard_->env.scope, shard_->config->key_waiters_max) {}

void Group::OnRequest(NodeId from, peer::GroupRequest request, OnAnswer answer) {
  if (request.has_confirm())
    return answer(acceptor.Confirm(TermOf(request.confirm()), dynamo::VersionOf(request.range())));
  if (!request.has_call()) return shard_->env.scope->Spawn(AnswerWhenDone(std::move(answer), Vote(std::move(request))));
  peer::GroupCall& call = *request.mutable_call();
  if (call.mode() == peer::GroupCall::CHANGE) {
    // The node that has sent or forwarded the call numbers all its calls to this group.
    const ChangeNumber hop{call.hop_boot(), call.hop_count()};
    if (hop <= last_calls_[from]) return answer(Fail(Errc::kTimeout, "the request has arrived twice, or out of order"));
    last_calls_[from] = hop;
  }
  if (std::optional<peer::GroupAnswer> quick = TryRead(call)) return answer(*std::move(quick));
  const auto timeout_max = static_cast<uint64_t>(shard_->config->request_timeout_max.count());
  const TimePoint deadline = shard_->Now() + Duration(std::min(call.timeout_us(), timeout_max));
  OnCall({std::move(call), deadline, std::move(answer)});
}

std::optional<peer::GroupAnswer> Group::TryRead(const peer::GroupCall& call) {
  if (call.mode() != peer::GroupCall::LEADER_READ) return std::nullopt;
  const std::optional<Range> range = call.has_range() ? std::optional(RangeOf(call.range())) : std::nullopt;
  const auto procedure = static_cast<ProcedureId>(call.procedure());
  std::optional<Reply> reply = leader.TryRead({call.mode(), procedure, call.arguments(), KeysOf(call), range});
  if (!reply) return std::nullopt;
  peer::GroupAnswer answer = AnswerWith(*std::move(reply));
  SetTerm(acceptor.promise(), answer.mutable_term());
  return answer;
}

Async<Answer> Group::Vote(peer::GroupRequest request) {
  const TopologyVersion at = dynamo::VersionOf(request.range());
  if (request.has_prepare()) co_return co_await acceptor.Prepare(TermOf(request.prepare()), at);
  if (request.has_fetch()) co_return co_await acceptor.Fetch(std::move(*request.mutable_fetch()), at);
  if (!request.has_accept()) co_return Fail(Errc::kUnsupported, "unknown kind of request from a peer");
  Result<Proposal> proposal = ProposalOf(std::move(*request.mutable_accept()));
  if (!proposal) co_return Fail(std::move(proposal.error()));
  // The leader has admitted the step by the space of a majority, which need not include this node.
  const bool lacks_space = shard_->ReserveLevelOf(shard_->self) == ReserveLevel::kUsedUp ||
                           (shard_->HasFullDisk(shard_->self) && StoresValues(proposal->step));
  if (lacks_space && !request.needed()) co_return Fail(Errc::kReadOnly, "the disk is full");
  co_return co_await acceptor.Accept(*std::move(proposal), at);
}

NodeId Group::OtherLeader(peer::GroupCall::Route route) {
  NodeId other = leader.leads() ? shard_->self : context.ActiveLeader();
  // The owner that passes a call on to the last leader may not yet know that this leader has resigned.
  const bool may_have_resigned = route == peer::GroupCall::PASSED_ON && context.highest_term().node == shard_->self;
  if (!other && (route == peer::GroupCall::FIND_LEADER || may_have_resigned)) other = context.ExpectedLeader();
  return other == shard_->self ? NodeId{} : other;
}

Async<Result<std::unique_ptr<StorageScanner>>> Group::OpenSnapshot() {
  if (OtherLeader(peer::GroupCall::FIND_LEADER)) co_return Fail(Errc::kNotOwner, "another node leads the partition");
  co_return co_await leader.OpenSnapshot();
}

Async<Status> Group::AwaitMerge() {
  constexpr Duration kNoticeWithin = 5 * StepBatcher::kNoticeDelay;
  const TimePoint deadline = shard_->Now() + shard_->config->request_timeout;
  if (!context.majorities().IsPresentOwner(shard_->self) || !sender.ReachesMajority()) co_return Status{};
  if (co_await acceptor.AwaitMerge(shard_->Now() + kNoticeWithin)) co_return Status{};
  // The leader has failed, or its notice is lost. An empty change settles the step.
  if (const Reply settled = co_await sender.Run({}, deadline); !settled) co_return Fail(settled.error());
  if (co_await acceptor.AwaitMerge(shard_->ReplicaDeadline())) co_return Status{};
  // A former owner gets no more steps, and no longer answers for the partition.
  if (!context.majorities().IsPresentOwner(shard_->self)) co_return Status{};
  co_return Fail(Errc::kUnavailable, "the last writes of a consistent partition have not arrived");
}

void Group::OnCall(WaitingCall waiting) {
  peer::GroupCall& call = waiting.call;
  if (!context.majorities().IsPresentOwner(shard_->self))
    return waiting.answer(Fail(Errc::kUnavailable, "the owners of the key are changing"));
  if (call.mode() == peer::GroupCall::STALE_READ)
    return shard_->env.scope->Spawn(
        AnswerWhenDone(std::move(waiting.answer), ReadStale(std::move(call), waiting.deadline)));

  const NodeId other = OtherLeader(call.route());
  if (!other) return leader.Submit(std::move(waiting));
  if (call.route() == peer::GroupCall::PASSED_ON)
    return waiting.answer(Fail(Errc::kUnavailable, "the leader of the key's partition is changing"));
  call.set_route(peer::GroupCall::PASSED_ON);
  context.SendCall(other, std::move(call), waiting.deadline, std::move(waiting.answer));
}

Async<Answer> Group::ReadStale(peer::GroupCall call, TimePoint deadline) {
  shard_->env.scope->trace().tenant = Tenant{call.tenant()};
  const Result<KeyLocks::Guard> turn = co_await stale_reads_.Acquire({call.tenant(), 0});
  if (!turn || shard_->Now() >= deadline)
    co_return Fail(Errc::kOverloaded, "overload: too many requests wait for the key's partition");
  if (Status counts = CheckStoreCounts(&context); !counts) co_return Fail(std::move(counts.error()));
  if (std::optional<Bytes> reply = ReplyWithoutLoading(&context, call)) co_return AnswerWith(*std::move(reply));
  const std::vector<KeyName> names = KeysOf(call);
  LoadedObjects loaded;
  Result<Page> page;
  for (size_t bytes = 0;; bytes = RoomToLoad(std::exchange(loaded, {}))) {
    Result<MemoryQuota::Share> room = co_await shard_->memory.steps.Await(bytes, deadline);
    if (!room) co_return Fail(std::move(room.error()));
    loaded.room = *std::move(room);
    Status read = co_await LoadObjects(&context, names, &loaded);
    if (read && call.has_range()) page = co_await LoadPage(&context, RangeOf(call.range()), &loaded);
    if (read && !page) read = Fail(page.error());
    if (read) break;
    if (read.error().code != Errc::kOverloaded) co_return Fail(read.error());
  }
  if (!context.majorities().IsPresentOwner(shard_->self))
    co_return Fail(Errc::kUnavailable, "the owners of the key are changing");
  while (context.env->time_slice_is_used) co_await shard_->env.scope->Yield();
  const TimePoint began = shard_->Now();
  const StepBuilder state(std::move(loaded.objects), {.now = shard_->CorrectedWallTime()});
  peer::GroupAnswer answer =
      AnswerWith(state.Read(names, context.ProcedureOf(call), call.has_range() ? &*page : nullptr));
  context.env->OnCallsRan(began);
  SetTerm(context.highest_term(), answer.mutable_term());
  co_return answer;
}

void Group::OnNotice(NodeId from, const peer::GroupNotices::Notice& notice) {
  if (const Result<Slot> decided = DecodeSlot(notice.decided())) OnDecided(*decided);
  if (notice.busy()) context.OnBusy(from);
  if (notice.resigned()) context.OnResigned(from);
}

// After a failure the next step, or anti-entropy, brings the objects.
Async<> Group::Merge(Slot decided) { static_cast<void>(co_await acceptor.OnDecided(decided)); }

Async<bool> Group::RepairSlot() {
  // Two steps fill the slot. An owner that cannot merge its step misses one more.
  constexpr int kChangesMax = 4;
  for (int changes = 0;; ++changes) {
    if (co_await acceptor.Read()) co_return true;
    if (!acceptor.damaged() || changes == kChangesMax || !sender.ReachesMajority()) co_return false;
    if (!co_await sender.Run({}, shard_->Now() + shard_->config->request_timeout)) co_return false;
    static_cast<void>(co_await acceptor.AwaitMerge(shard_->Now() + Round::kRepeatAfter));
  }
}

Async<Result<Duration>> Group::RepairSlotInBackground() {
  static_cast<void>(co_await RepairSlot());
  co_return Job::kUntilWoken;
}

Async<Result<Duration>> Group::CatchUp() {
  if (!context.behind() || !context.majorities().IsPresentOwner(shard_->self) || !sender.ReachesMajority())
    co_return Job::kUntilWoken;
  // Each attempt would walk the keys that this node cannot store.
  if (shard_->HasFullDisk(shard_->self)) co_return Job::kUntilWoken;
  if (!co_await catch_ups_->Run(&context)) co_return Fail(context.NoMajority());
  co_return Job::kNoPause;
}

Async<Result<Duration>> Group::GiveBack() {
  const NodeId best = context.BestOwner();
  if (!best || best == shard_->self) co_return Job::kUntilWoken;
  const Result<OwnerStore> store = co_await AskWhetherStoreCounts(&context, best);
  if (store && !store->is_behind && leader.leads()) leader.Resign();
  co_return Job::kUntilWoken;
}

void Group::Review() {
  sender.Review();
  if (acceptor.damaged() && context.majorities().IsPresentOwner(shard_->self) && !repairing_.running())
    repairing_.Wake();
  if (context.behind() && !catching_up_.running()) catching_up_.Wake();
  const bool should_lead = context.BestOwner() == shard_->self;
  if (!leader.leads() || should_lead) give_back_at_ = TimePoint::max();
  if (!leader.leads()) {
    // The opening also brings the last step of a failed leader into the stores.
    const bool reached_by_others = shard_->view()->reached_by_others.contains(context.highest_term().node);
    if (acceptor.slot().head.number > 0 && context.ExpectedLeader() == shard_->self && !reached_by_others)
      leader.Start();
  } else if (!should_lead) {
    give_back_at_ = std::min(give_back_at_, shard_->Now() + kGiveBackAfter);
    const bool unfit = shard_->HasFullDisk(shard_->self) || shard_->HasWrongClock(shard_->self);
    if (unfit) leader.Resign();
    if (!unfit && shard_->Now() >= give_back_at_ && !giving_back_.running()) giving_back_.Wake();
  }
}

}  // namespace dynamo::consistent
