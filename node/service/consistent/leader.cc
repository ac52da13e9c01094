#include "node/service/consistent/leader.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "common/base/check.h"
#include "node/core/antientropy/leaf_range.h"
#include "node/env/async/awaited.h"
#include "node/service/base/phase_messages.h"
#include "node/service/consistent/step_batcher.h"
#include "node/service/replica/replica_calls.h"

namespace dynamo::consistent {
namespace {

// Fetches for the calls of one step. More are needed only if objects are large, or tombstones are being removed.
constexpr int kFetchesMax = 16;

// A script can take long. After this time the shard serves other clients, while the step is decided.
constexpr Duration kTurnOfAStep = std::chrono::milliseconds(5);
constexpr Duration kLongRun = 4 * kTurnOfAStep;

// Most reads ask only a bare majority. The other owners must hear from their leader often enough to stay
// *loyal*: as with a lease, an owner that has just heard from its leader promises no other one.
constexpr Duration kAllConfirmEvery = GroupContext::kLoyalFor / 3;

// A call takes about as long as handling so many bytes, and so does a microsecond of its procedure.
constexpr int64_t kCallCost = 2048, kCostPerMicrosecond = 100;

int64_t CostOf(const WaitingCall& waiting) { return kCallCost + std::ssize(waiting.call.arguments()); }

bool IsEmptyChange(const peer::GroupCall& call) {
  return call.mode() == peer::GroupCall::CHANGE && static_cast<ProcedureId>(call.procedure()) == ProcedureId::kNothing;
}

Error Resigned() { return {Errc::kUnavailable, "the leader of the key's partition has resigned"}; }

Error CannotFetch() { return {Errc::kUnavailable, "the leader cannot bring its copies up to date"}; }

Async<Answer> AtOnce(Answer answer) { co_return answer; }

}  // namespace

void Leader::Submit(WaitingCall call) {
  if (MayWaitLazily(call.call)) {
    lazy_bytes_ += call.call.arguments().size();
    lazy_.push_back(std::move(call));
    if (!ending_laziness_.running()) ending_laziness_.Wake(kLazyFor);
    return;
  }
  const bool makes_step = call.call.mode() == peer::GroupCall::CHANGE;
  Enqueue(std::move(call));
  if (makes_step) EnqueueLazy();
  Start();
}

bool Leader::MayWaitLazily(const peer::GroupCall& call) const {
  if (!call.is_lazy() || !group_->env->is_under_load || !leads()) return false;
  return lazy_.size() < kLazyCallsMax && lazy_bytes_ + call.arguments().size() <= kLazyBytesMax;
}

void Leader::EnqueueLazy() {
  lazy_bytes_ = 0;
  for (WaitingCall& call : std::exchange(lazy_, {})) Enqueue(std::move(call));
}

Async<Result<Duration>> Leader::EnqueueLazyLate() {
  EnqueueLazy();
  if (HasCalls()) Start();
  co_return Job::kUntilWoken;
}

void Leader::Enqueue(WaitingCall call) {
  const Tenant tenant = call.tenant();
  call.arrived = shard_->Now();
  // A leader whose disk stands still drops no call, and the senders keep repeating theirs.
  const WaitingCall* const oldest = waiting_.FirstOf(tenant);
  const bool is_stuck =
      oldest != nullptr && oldest->deadline <= call.arrived && call.call.ByteSizeLong() > MemoryQuota::kUncountedBytes;
  if (is_stuck || queue_.size() + waiting_.size() + aside_.size() >= shard_->config->key_waiters_max) {
    shard_->metrics->shed.Add();
    const std::optional<WaitingCall> other = is_stuck ? std::nullopt : waiting_.ShedFor(tenant);
    (other ? *other : call).answer(Fail(Errc::kOverloaded, "overload: too many requests wait for the key's partition"));
    if (!other) return;
  }
  waiting_.Push(tenant, std::move(call));
}

std::optional<Reply> Leader::TryRead(const ReadAtOnce& read, EmptyNames* known_empty) {
  if (read.mode != peer::GroupCall::LEADER_READ || busy_ || !leads()) return std::nullopt;
  if (group_->env->time_slice_is_used || group_->env->further_keys.contains(read.procedure)) return std::nullopt;
  const TimePoint began = shard_->Now();
  const bool is_current = term_->caught_up() && began < supported_until_;
  if (!is_current || term_->ballot() < group_->highest_term() || !CheckMayLead()) return std::nullopt;
  Objects objects;
  for (const KeyName& name : read.keys) {
    std::optional<Object> object = TryLoadSmallObject(group_, name);
    if (!object) return std::nullopt;
    objects.emplace(name, *std::move(object));
  }
  const std::optional<Page> page = read.range ? TryLoadPage(group_, *read.range, known_empty) : std::nullopt;
  if (read.range && !page) return std::nullopt;
  const StepBuilder state(
      std::move(objects),
      {.last_version = term_->last_version(), .now = shard_->CorrectedWallTime(), .partition = group_->id.partition});
  const auto procedure = [this, &read](View* view) {
    return group_->RunProcedure(read.procedure, read.arguments, view);
  };
  Reply reply = state.Read(read.keys, procedure, page ? &*page : nullptr);
  group_->env->OnCallsRan(began);
  return reply;
}

void Leader::Start() {
  if (!std::exchange(busy_, true)) shard_->env.scope->Spawn(Run());
}

void Leader::Resign() {
  resigning_ = true;
  if (!busy_) End(Resigned());
}

Async<> Leader::Run() {
  Status served;
  do {
    // The calls of one wake-up share a step.
    shard_->env.scope->trace() = {};
    co_await shard_->env.scope->Yield();
    // An owner that has promised a higher term to a failed candidate votes again only in a new term.
    if (leads() && term_->ballot() < group_->highest_term()) term_.reset();
    served = CheckMayLead();
    if (served) {
      auto work = term_ ? ServeSome() : Open();
      served = co_await std::move(work);
    }
  } while (served && HasCalls());
  busy_ = false;
  if (!served || resigning_) End(served ? Resigned() : served.error());
  if (group_->env->on_leader_idle) group_->env->on_leader_idle();
}

void Leader::End(const Error& why) {
  if (term_) {
    shard_->env.log.Debug("term_ended type={} partition={} term={} reason=\"{}\"", group_->id.type,
                          group_->id.partition, term_->ballot().round, why.message);
  }
  term_.reset();
  group_->OnSilent(shard_->self);
  const bool own_failure = why.code != Errc::kUnavailable;
  if (std::exchange(resigning_, false) || own_failure) {
    group_->OnResigned(shard_->self);
    notices_->OnResigned(group_);
  }
  const Error refusal{why.code == Errc::kReadOnly ? Errc::kReadOnly : Errc::kUnavailable, why.message};
  TakeBack();
  EnqueueLazy();
  while (Stage()) {
  }
  for (const WaitingCall& waiting : std::exchange(queue_, {})) waiting.answer(Fail(refusal));
}

Status Leader::CheckMayLead() {
  const Majorities& majorities = group_->majorities();
  if (resigning_ || group_->env->stopping || !shard_->serving || !majorities.IsPresentOwner(shard_->self))
    return Fail(Resigned());
  if (term_ && !leads()) return Fail(Errc::kUnavailable, "another node has begun to lead the key's partition");
  // A call that is refused now is known to have no effect.
  if (!majorities.AreReached([this](NodeId owner) { return shard_->IsUp(owner); })) return Fail(group_->NoMajority());
  return {};
}

// Rule 5.
Async<Status> Leader::Open() {
  const Result<MemoryQuota::Share> room = co_await AwaitRoomForOpening();
  if (!room) co_return Fail(room.error());
  if (room->bytes() > MemoryQuota::kSmallBytes) group_->env->on_slow_work();
  const Ballot term{group_->highest_term().round + 1, group_->boot(), shard_->self};
  group_->OnTerm(term);
  Round::Question prepare{{}, [this, term](TopologyVersion at) { return acceptor_->Prepare(term, at); }};
  SetTerm(term, prepare.request.mutable_prepare());
  prepare.answer_bytes = room->bytes();
  const auto round = std::make_shared<Round>(group_, std::move(prepare));
  Result<Agreements> promises = co_await round->Run();
  if (!promises) co_return Fail(std::move(promises.error()));

  std::optional<Proposal> latest;
  for (auto& [owner, answer] : *promises) {
    Result<Proposal> held = ProposalOf(std::move(*answer.mutable_step()));
    if (!held) co_return Fail(std::move(held.error()));
    if (!latest || IsEarlier(latest->slot(), held->slot())) latest = *std::move(held);
  }
  // The change may end during the opening.
  const Topology& topology = shard_->topology();
  const uint64_t loss_epoch = topology.change_since != 0 ? topology.change_since : topology.version.epoch;
  const Proposal opening{term, latest->step};
  Result<CarriedReceipts> carried = CarriedReceipts::OfStep(*opening.step.writes);
  if (!carried) co_return Fail(std::move(carried.error()));
  carried_ = *std::move(carried);
  if (Status decided = co_await Decide(opening, /*needed=*/true); !decided) co_return decided;
  co_await OnDecided(opening.slot(), /*is_merged=*/false);
  term_.emplace(opening.slot(), round->majorities().after_loss ? loss_epoch : 0);
  if (shard_->config->catches_up) catching_up_.Hurry();
  shard_->metrics->terms_opened.Add();
  shard_->env.log.Debug("term_opened type={} partition={} term={} step={}", group_->id.type, group_->id.partition,
                        term.round, opening.step.head.number);
  co_return Status{};
}

// The slots of the other owners mostly equal this node's.
Async<Result<MemoryQuota::Share>> Leader::AwaitRoomForOpening() {
  const Result<size_t> bytes =
      (co_await acceptor_->Read()).map([](const Proposal& held) { return BytesOf(held.step); });
  if (!bytes) co_return Fail(bytes.error());
  Result<MemoryQuota::Share> room = co_await shard_->memory.steps.Await(*bytes, shard_->ReplicaDeadline(*bytes));
  co_return room ? std::move(room) : Fail(room.error().WithCode(Errc::kUnavailable));
}

// ---- Snapshots

Async<Status> Leader::Read(std::function<void()> before_run) {
  const Awaited<Answer> answer(shard_->env.scope);
  peer::GroupCall call;
  call.set_mode(peer::GroupCall::READ);
  call.set_sender(shard_->self.value);
  Submit({std::move(call), shard_->Now() + shard_->config->request_timeout, answer, std::move(before_run)});
  co_await answer.Wait();
  co_return answer.Take().map([](const auto&) {});
}

Async<Result<std::unique_ptr<StorageScanner>>> Leader::OpenSnapshot() {
  if (Status led = co_await Read(nullptr); !led) co_return Fail(std::move(led.error()));
  if (term_ && !term_->caught_up()) static_cast<void>(co_await CatchUp());
  // The confirmation of the read shows that the snapshot has nothing of a later leader (rule 7).
  const auto snapshot = std::make_shared<std::unique_ptr<StorageScanner>>();
  const Status confirmed = co_await Read([this, snapshot] {
    const KeyRange keys = LeafKeyRange(group_->id.partition, shard_->topology().partitions, 0, kTreeLeaves - 1);
    *snapshot =
        term_->caught_up() ? shard_->env.storage->OpenSnapshot(ColumnFamily::kObjects, keys.begin, keys.end) : nullptr;
  });
  if (!confirmed) co_return Fail(confirmed.error());
  if (*snapshot == nullptr)
    co_return Fail(Errc::kUnavailable, "the leader could not compare its objects with a majority of the owners");
  co_return std::move(*snapshot);
}

// ---- Running calls

Async<Status> Leader::ServeSome() {
  Unstage();
  if (queue_.empty() && !Stage()) co_return Status{};
  const TimePoint staged = shard_->Now();
  const Trace trace = shard_->env.scope->trace() = Trace::Measured(queue_.front().tenant());
  const auto explain = [&trace, staged](TimePoint arrived, peer::GroupAnswer* answer) {
    if (auto phases = PhasesOf(*trace.times, std::max(staged - arrived, Duration(0))))
      *answer->mutable_phases() = *std::move(phases);
  };
  Result<MemoryQuota::Share> room =
      co_await shard_->memory.steps.Await(std::exchange(room_wanted_, 0), queue_.front().deadline);
  if (!room) {
    Take(0).answer(Fail(std::move(room.error())));
    co_return Status{};
  }
  if (room->bytes() > MemoryQuota::kSmallBytes) group_->env->on_slow_work();
  LoadedObjects loaded{*std::move(room)};
  const Result<size_t> count = co_await LoadCurrent(&loaded);
  if (!count) co_return Fail(count.error());
  if (*count == 0) co_return Status{};
  while (group_->env->time_slice_is_used) co_await shard_->env.scope->Yield();
  if (Status may = CheckMayLead(); !may) co_return may;
  const bool is_full = shard_->HasFullDisk(shard_->self);
  // Another leader would not refuse the values.
  if (is_full && MajorityHasSpace() && group_->BestOwner() != shard_->self) {
    resigning_ = true;
    co_return Fail(Resigned());
  }

  DYNAMO_CHECK(term_ && term_->ballot().node == shard_->self);  // Rule 5: no call runs before the opening is decided.
  StepBuilder step(std::move(loaded.objects),
                   {term_->last_version(), shard_->CorrectedWallTime(), SpaceOfMajority(), group_->id.partition,
                    term_->decided().head.counters, shard_->MedianWallTime(), shard_->topology().partitions});
  const TimePoint began = shard_->Now();
  std::vector<Answer> results = RunCalls(*count, loaded.pages, &step);
  group_->env->OnCallsRan(began);
  trace.Add(Phase::kRun, shard_->Now() - began);
  loaded.pages.clear();
  // A few bytes can write a large value. Only the last run of a call counts.
  size_t bytes = loaded.bytes + step.bytes();
  for (const Answer& result : results) bytes += result && step.has_changes() ? result->reply().size() : 0;
  if (!loaded.room.Grow(bytes)) {
    room_wanted_ = bytes;
    co_return Status{};
  }
  if (bytes > MemoryQuota::kSmallBytes || shard_->Now() - began > kLongRun) group_->env->on_slow_work();
  std::vector<std::tuple<OnAnswer, TimePoint, peer::GroupAnswer>> answers;
  using enum StepBuilder::Receipts;
  StepBuilder::Receipts receipts = kCarried;
  bool wakes_others = false;
  for (Answer& result : results) {
    wakes_others |= queue_.front().turn.wakes_others;
    if (queue_.front().turn.waits) {
      PutAside(Take(0));
      continue;
    }
    // Its sender may be clearing a stored receipt.
    if (IsEmptyChange(queue_.front().call)) receipts = kStored;
    const bool is_final = queue_.front().call.mode() == peer::GroupCall::LEADER_READ && !step.has_changes() &&
                          shard_->Now() < supported_until_;
    WaitingCall ran = Take(0);
    if (result && !is_final) {
      answers.emplace_back(std::move(ran.answer), ran.arrived, *std::move(result));
      continue;
    }
    if (result) explain(ran.arrived, &*result);
    ran.answer(std::move(result));
  }
  Unstage();
  if (wakes_others) TakeBack();
  if (answers.empty()) co_return Status{};

  Bytes writes = step.Writes(receipts, &carried_);
  const bool changes = !writes.empty();
  auto round = changes ? DecideNext(term_->Next(step.last_version(), step.counters()), std::move(writes)) : Confirm();
  Status done = co_await std::move(round);
  if (done) supported_until_ = began + GroupContext::kLoyalFor;
  for (auto& [send, arrived, answer] : answers) {
    explain(arrived, &answer);
    send(done ? Answer(std::move(answer)) : Fail(changes ? Errc::kTimeout : Errc::kUnavailable, done.error().message));
  }
  co_return done;
}

WaitingCall Leader::Take(size_t place) {
  WaitingCall taken = std::move(queue_[place]);
  queue_.erase(queue_.begin() + static_cast<ptrdiff_t>(place));
  return taken;
}

bool Leader::Stage() {
  if (waiting_.empty()) return false;
  queue_.push_back(waiting_.Pop(CostOf(waiting_.front())));
  return true;
}

void Leader::Unstage() {
  for (; queue_.size() > (room_wanted_ > 0 ? 1 : 0); queue_.pop_back()) {
    const Tenant tenant = queue_.back().tenant();
    const int64_t cost = CostOf(queue_.back());
    waiting_.PutBack(tenant, std::move(queue_.back()), cost);
  }
}

void Leader::PutAside(WaitingCall call) {
  aside_.push_back(std::move(call));
  if (!taking_back_.running()) taking_back_.Wake(kAsideFor);
}

void Leader::TakeBack() {
  std::ranges::sort(aside_, {}, &WaitingCall::deadline);
  for (; !aside_.empty(); aside_.pop_back()) {
    const Tenant tenant = aside_.back().tenant();
    const int64_t cost = CostOf(aside_.back());
    waiting_.PutBack(tenant, std::move(aside_.back()), cost);
  }
}

Async<Result<Duration>> Leader::TakeBackLate() {
  TakeBack();
  if (HasCalls()) Start();
  co_return Job::kUntilWoken;
}

std::vector<Answer> Leader::RunCalls(size_t count, const std::map<size_t, Page>& pages, StepBuilder* step) {
  std::vector<Answer> answers;
  const TimePoint turn_ends = shard_->Now() + kTurnOfAStep;
  for (size_t bytes = 0; answers.size() < count && step->bytes() + bytes < kStepBytes;) {
    const TimePoint began = shard_->Now();
    if (!answers.empty() && began >= turn_ends) break;
    WaitingCall& waiting = queue_[answers.size()];
    waiting.turn = {.may_wait = began < waiting.arrived + kAsideFor && began + 2 * kAsideFor < waiting.deadline};
    if (Status wanted = CheckStillWanted(waiting); !wanted) {
      answers.emplace_back(Fail(std::move(wanted.error())));
      continue;
    }
    if (waiting.before_run) waiting.before_run();
    peer::GroupAnswer answer =
        RunCall(waiting.call, waiting.call.has_range() ? &pages.at(answers.size()) : nullptr, &waiting.turn, step);
    SetTerm(term_->ballot(), answer.mutable_term());
    bytes += answer.reply().size();
    // A longer time may be that of a paused thread, and ends the step anyway.
    const Duration ran = std::min<Duration>(shard_->Now() - began, kTurnOfAStep);
    waiting_.Charge(waiting.tenant(), std::ssize(answer.reply()) + kCostPerMicrosecond * ran.count());
    answers.emplace_back(std::move(answer));
  }
  return answers;
}

Status Leader::CheckStillWanted(const WaitingCall& waiting) const {
  if (shard_->Now() >= waiting.deadline)
    return Fail(Errc::kOverloaded, "overload: the request has waited too long for its turn");
  if (waiting.call.mode() == peer::GroupCall::CHANGE && waiting.call.procedure() != 0 &&
      !shard_->HasType(group_->id.type))
    return Fail(Errc::kUnavailable, "the leader does not know bucket type " + group_->id.type + ", or it is deleted");
  // The receipts of a removed node are reaped.
  if (shard_->topology().StatusOf(NodeId{waiting.call.sender()}) == MembershipStatus::kMember) return {};
  return Fail(Errc::kWrongCluster, "the node that has sent the request is not a member of the cluster");
}

peer::GroupAnswer Leader::RunCall(const peer::GroupCall& call, const Page* page, Turn* turn, StepBuilder* step) const {
  if (call.mode() != peer::GroupCall::CHANGE)
    return AnswerWith(step->Read(KeysOf(call), group_->ProcedureOf(call), page, turn));
  std::optional<Reply> reply =
      step->Change(ChangeIdOf(call), ReceiptOf(call), KeysOf(call), group_->ProcedureOf(call), page, turn);
  return reply ? AnswerWith(*std::move(reply)) : AnswerWith(peer::GroupAnswer::REFUSED);
}

KeyName Leader::ReceiptOf(const peer::GroupCall& call) const {
  return ReceiptName(NodeId{call.sender()}, group_->id.partition, shard_->topology().partitions);
}

bool Leader::MajorityHasSpace() {
  return group_->majorities().AreReached(
      [this](NodeId owner) { return shard_->IsUp(owner) && !shard_->HasFullDisk(owner); });
}

Space Leader::SpaceOfMajority() {
  if (!shard_->HasFullDisk(shard_->self) && MajorityHasSpace()) return Space::kForValues;
  const auto takes_deletions = [this](NodeId owner) {
    return shard_->IsUp(owner) && shard_->ReserveLevelOf(owner) != ReserveLevel::kUsedUp;
  };
  if (takes_deletions(shard_->self) && group_->majorities().AreReached(takes_deletions)) return Space::kForDeletions;
  return Space::kForBookkeeping;
}

// ---- Rule 6

Async<Result<size_t>> Leader::LoadOwn(LoadedObjects* loaded) {
  size_t count = 0;
  bool follows_change = false;
  while (count < kStepCallsMax && loaded->bytes < kStepBytes && (count < queue_.size() || Stage())) {
    const peer::GroupCall& call = queue_[count].call;
    if (std::optional<Bytes> reply = ReplyWithoutLoading(group_, call)) {
      Take(count).answer(AnswerWith(*std::move(reply)));
      continue;
    }
    if (Status wanted = CheckStillWanted(queue_[count]); !wanted) {
      Take(count).answer(Fail(std::move(wanted.error())));
      continue;
    }
    // A page has only what is in the store.
    if (call.has_range() && follows_change) break;
    follows_change |= call.mode() == peer::GroupCall::CHANGE;
    std::vector<KeyName> names = KeysOf(call);
    if (call.mode() == peer::GroupCall::CHANGE) {
      names.push_back(ReceiptOf(call));
      if (const Object* const carried = carried_.Find(names.back())) loaded->objects.emplace(names.back(), *carried);
    }
    const Tenant tenant = shard_->env.scope->trace().tenant = queue_[count].tenant();
    const size_t bytes_before = loaded->bytes;
    Status read = co_await LoadObjects(group_, std::move(names), loaded);
    std::vector<KeyName> further;
    if (read) further = group_->MissingKeysOf(queue_[count].call, loaded->objects);
    if (!further.empty()) read = co_await LoadObjects(group_, std::move(further), loaded);
    if (read && queue_[count].call.has_range()) read = co_await LoadRange(count, loaded);
    waiting_.Charge(tenant, static_cast<int64_t>(loaded->bytes - bytes_before));
    if (read) {
      ++count;
      continue;
    }
    if (read.error().code == Errc::kOverloaded) {
      if (count == 0) room_wanted_ = RoomToLoad(*loaded);
      break;
    }
    if (read.error().code == Errc::kUnavailable) co_return Fail(read.error());
    // Another owner may be able to read the key.
    if (read.error().code == Errc::kStorage && group_->majorities().present.size() > 1) co_return Fail(read.error());
    Take(count).answer(Fail(read.error()));
  }
  co_return count;
}

Async<Result<size_t>> Leader::LoadCurrent(LoadedObjects* loaded) {
  // Only a copy that is read after the fetch is current: an earlier one may have been deleted and reaped meanwhile.
  std::set<Hash128> fetched;
  for (int attempt = 0; attempt < kFetchesMax; ++attempt) {
    const bool caught_up = term_->caught_up();
    *loaded = {std::move(loaded->room)};
    Result<size_t> count = co_await LoadOwn(loaded);
    if (!count || *count == 0 || caught_up) co_return count;
    peer::GroupFetch fetch;
    std::vector<Hash128> doubtful;
    for (const KeyPtr& key : loaded->keys) {
      const KeyName name{key->key.bucket, key->key.key};
      const Version version = loaded->objects.at(name).timestamp;
      if (term_->Trusts(key->position, version) || fetched.contains(key->position)) continue;
      peer::GroupKey* const asked = fetch.add_keys();
      SetKey(name, asked);
      asked->set_version(version);
      doubtful.push_back(key->position);
    }
    if (doubtful.empty()) co_return count;
    const Result<Fetched> outcome = co_await Fetch(std::move(fetch));
    if (!outcome) co_return Fail(outcome.error());
    if (*outcome == Fetched::kPartly) continue;
    for (const Hash128& position : doubtful) term_->OnFetched(position);
    fetched.insert(doubtful.begin(), doubtful.end());
  }
  co_return Fail(CannotFetch());
}

Async<Status> Leader::LoadRange(size_t place, LoadedObjects* loaded) {
  Range range = RangeOf(queue_[place].call.range());
  Result<std::optional<Bytes>> current_through;
  if (!term_->caught_up()) current_through = co_await FetchRange(range);
  if (!current_through) co_return Fail(std::move(current_through.error()));
  if (*current_through) range.KeepThrough(**current_through);
  Result<Page> page = co_await LoadPage(group_, std::move(range), loaded);
  if (!page) co_return Fail(std::move(page.error()));
  if (!page->through) page->through = *std::move(current_through);
  loaded->pages[place] = *std::move(page);
  co_return Status{};
}

// Rule 14.
Async<Result<std::optional<Bytes>>> Leader::FetchRange(Range range) {
  peer::GroupFetch list;
  SetRange(range, list.mutable_range());
  Result<Agreements> answers = co_await AskStores(std::move(list));
  if (!answers) co_return Fail(std::move(answers.error()));
  std::vector<peer::GroupListing> listings;
  for (auto& [owner, answer] : *answers) listings.push_back(std::move(*answer.mutable_listing()));
  if (!answers->contains(shard_->self)) {
    Result<peer::GroupListing> own = co_await ListVersions(group_, range);
    if (!own) co_return Fail(std::move(own.error()));
    listings.push_back(*std::move(own));
  }
  ComparedListings compared = Compare(range, listings);
  if (compared.differing.empty()) co_return compared.through;
  if (range.backward) std::ranges::reverse(compared.differing);
  for (int attempt = 0; attempt < kFetchesMax; ++attempt) {
    peer::GroupFetch fetch;
    for (const Bytes& key : compared.differing) SetKey({range.bucket, key}, fetch.add_keys());
    const Result<Fetched> merged = co_await Fetch(std::move(fetch));
    if (!merged) co_return Fail(merged.error());
    if (*merged == Fetched::kAll) co_return compared.through;
    // The objects did not fit into one answer.
    compared.differing.resize(1 + compared.differing.size() / 8);
    compared.through = compared.differing.back();
  }
  co_return Fail(CannotFetch());
}

Async<Result<Agreements>> Leader::AskStores(peer::GroupFetch fetch) {
  Round::Question question{{}, [this, fetch](TopologyVersion at) { return acceptor_->Fetch(fetch, at); }};
  *question.request.mutable_fetch() = std::move(fetch);
  const auto round = std::make_shared<Round>(group_, std::move(question));
  co_return co_await round->Run();
}

Async<Result<Leader::Fetched>> Leader::Fetch(peer::GroupFetch fetch) {
  Result<Agreements> answers = co_await AskStores(std::move(fetch));
  if (!answers) co_return Fail(std::move(answers.error()));

  Fetched outcome = Fetched::kAll;
  for (auto& [owner, answer] : *answers) {
    if (answer.objects().empty()) continue;
    auto objects = std::make_shared<const Bytes>(std::move(*answer.mutable_objects()));
    const Status merged = co_await MergeDecided(group_, std::move(objects), answer.reap_generation(), {});
    if (!merged && merged.error().code != Errc::kConflict) co_return Fail(merged.error());
    if (!merged && owner != shard_->self) co_await AskToRaise(shard_, owner, group_->range());
    if (!merged || answer.more()) outcome = Fetched::kPartly;
  }
  co_return outcome;
}

Async<Result<Duration>> Leader::CatchUp() {
  if (!term_ || term_->caught_up()) co_return Job::kUntilWoken;
  const Ballot term = term_->ballot();
  if (!co_await catch_ups_->Run(group_)) co_return Fail(CannotFetch());
  if (term_ && term_->ballot() == term) term_->OnCaughtUp();
  co_return Job::kUntilWoken;
}

// ---- Asking the owners

// Rule 7.
Async<Status> Leader::Confirm() {
  const Ballot term = term_->ballot();
  Round::Question confirm{{}, [this, term](TopologyVersion at) { return AtOnce(acceptor_->Confirm(term, at)); }};
  SetTerm(term, confirm.request.mutable_confirm());
  if (shard_->Now() < all_confirm_at_) {
    confirm.preferred = confirmers_;
  } else {
    all_confirm_at_ = shard_->Now() + kAllConfirmEvery;
  }
  const auto round = std::make_shared<Round>(group_, std::move(confirm));
  const Result<Agreements> confirmed = co_await round->Run();
  if (!confirmed) co_return Fail(confirmed.error());
  confirmers_ = {shard_->self};
  for (const auto& [owner, answer] : *confirmed) {
    if (owner != shard_->self) confirmers_.push_back(owner);
  }
  co_return Status{};
}

Async<Status> Leader::DecideNext(Slot next, Bytes writes) {
  const Proposal proposal{next.term, {next.head, std::make_shared<const Bytes>(std::move(writes)), nullptr}};
  const auto on_lagging = [this](NodeId owner) { shard_->env.scope->Spawn(SendSlot(owner, /*needed=*/false)); };
  using enum StepBatcher::Outcome;
  const StepBatcher::Outcome outcome =
      co_await group_->env->step_batcher->Decide({group_, acceptor_, proposal, on_lagging});
  if (outcome == kUndecided || outcome == kLate) {
    if (Status decided = co_await Decide(proposal, /*needed=*/outcome == kLate); !decided) co_return decided;
  }
  co_await OnDecided(next, outcome == kMerged);
  term_->OnDecided(next);
  if (group_->env->on_step_decided) group_->env->on_step_decided(group_->id, *proposal.step.writes);
  co_return Status{};
}

// Rule 2.
Async<Status> Leader::Decide(Proposal proposal, bool needed) {
  Answer own;
  do {
    own = co_await acceptor_->Store(proposal, shard_->topology().version);
  } while (own && own->verdict() == peer::GroupAnswer::OTHER_TOPOLOGY);
  if (!own) co_return Fail(std::move(own.error()));
  if (own->verdict() != peer::GroupAnswer::AGREED) co_return Fail(group_->NoMajority());

  Round::Question accept{{},
                         [this, proposal](TopologyVersion at) { return acceptor_->Accept(proposal, at); },
                         [this](NodeId owner, bool needed) { shard_->env.scope->Spawn(SendSlot(owner, needed)); }};
  SetProposal(proposal, accept.request.mutable_accept());
  accept.request.set_needed(needed);
  deciding_ = std::make_shared<Round>(group_, std::move(accept));
  const Result<Agreements> accepted = co_await deciding_->Run();
  deciding_ = nullptr;
  co_return accepted.map([](const Agreements&) {});
}

Async<> Leader::OnDecided(Slot step, bool is_merged) {
  shard_->metrics->steps_decided.Add();
  ++group_->env->steps;
  group_->env->step_batcher->OnDecided(group_, step);
  // The step is decided, but a leader without its objects cannot go on.
  if (!is_merged && !co_await acceptor_->OnDecided(step)) resigning_ = true;
}

Async<> Leader::SendSlot(NodeId owner, bool needed) {
  if (!getting_slot_.insert(owner).second) co_return;
  const Result<Proposal> slot = co_await acceptor_->Read();
  Answer answer = Fail(Resigned());
  if (slot && leads()) {
    peer::GroupRequest request;
    request.set_needed(needed);
    SetProposal(*slot, request.mutable_accept());
    const TimePoint deadline = shard_->ReplicaDeadline(request.ByteSizeLong());
    answer = co_await shard_->peers.Call<peer::GroupAnswer>(owner, group_->Encode(&request), deadline);
  }
  getting_slot_.erase(owner);
  if (!answer || answer->verdict() != peer::GroupAnswer::AGREED) co_return;
  if (deciding_ != nullptr) {
    deciding_->Ask(owner);
  } else if (term_) {
    group_->env->step_batcher->OnDecided(group_, term_->decided());
  }
}

}  // namespace dynamo::consistent
