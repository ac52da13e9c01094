#include "node/service/values/table/transactions.h"

#include <map>
#include <numeric>

#include "common/base/check.h"
#include "node/core/table/expression/document.h"
#include "node/core/table/expression/evaluate.h"
#include "node/env/async/task_group.h"
#include "node/protocol/protocol_versions.h"
#include "node/service/values/table/items.h"
#include "node/service/values/table/lock_resolver.h"

namespace dynamo::table {
namespace {

// Also ends a deadlock of two waiting transactions.
constexpr Duration kLockAwaitedFor = std::chrono::milliseconds(200);
constexpr int kReadsPerItemMax = 4;
// A few bytes can name large items, so the size is checked after each so many.
constexpr size_t kItemsAtOnce = 16;

bool HasOutcome(const Result<Written>& written, Written::Outcome outcome) {
  return written && written->outcome == outcome;
}

// Before the commit, a call whose outcome is unknown changes no item.
tl::unexpected<Error> NotApplied(const Error& error) {
  return Fail(error.code == Errc::kTimeout ? Errc::kUnavailable : error.code, error.message);
}

tl::unexpected<Error> TooLarge(const std::string& which) {
  return Fail(Errc::kInvalidArgument, TransactionTooLarge().message + ", and the items " + which + " are larger");
}

Error NoRoomForItems() { return {Errc::kTooLarge, "the items are larger than the caller has room for"}; }

// nullopt: the items are of several tables or partitions.
template <class Part>
std::optional<PartitionId> OnlyPartitionOf(const std::vector<Part>& parts, const std::vector<KeyName>& names) {
  const PartitionId partition = PartitionIn(names.front().bucket, names.front().key);
  for (size_t i = 0; i < names.size(); ++i) {
    if (parts[i].table->schema().id != parts.front().table->schema().id ||
        PartitionIn(names[i].bucket, names[i].key) != partition)
      return std::nullopt;
  }
  return partition;
}

class Transaction {
 public:
  Transaction(Catalog* catalog, std::vector<TableWrite> writes, TimePoint deadline)
      : catalog_(catalog),
        calls_(catalog->calls()),
        env_(calls_->shard()->env),
        deadline_(deadline),
        prepared_by_(calls_->ShortlyBefore(deadline)),
        writes_(std::move(writes)) {}

  Async<Result<Transacted>> Run(Bytes token) {
    for (const auto& [table, write] : writes_) {
      std::optional<KeyName> name = table->layout.NameOf(table->schema(), nullptr, write.item);
      if (!name) co_return Fail(WrongKey());
      names_.push_back(*std::move(name));
      size_ += ItemSize(write.item);
      if (!token.empty()) hash_ = HashOf(Encode(table->definition.name, write), hash_).low | 1;
    }
    id_.attempt = env_.random->Secret() | 1;
    id_.token = token.empty() ? HashOf("", id_.attempt) : HashOf(token);
    const std::optional<PartitionId> only = OnlyPartitionOf(writes_, names_);
    if (token.empty() && only) co_return co_await RunTogether();
    if (token.empty()) co_return co_await RunWithLocks();
    if (!only) {
      if (Status turn = co_await AwaitTurn(); !turn) co_return Fail(std::move(turn.error()));
    }

    Result<TransactionStatus> status = co_await BeginAs(only);
    const bool is_claimed_by_other = status && status->home && status->request_hash != hash_;
    if (is_claimed_by_other && co_await ReleaseUnused(*status)) status = co_await BeginAs(only);
    if (!status || !status->home || status->attempt != id_.attempt) co_return co_await GoOnFrom(status);
    // Rule 22.
    const TransactionId claim = id_;
    id_.token = calls_->layout().TokenIn(*status->home, claim.token);
    turn_of_token_ = status->turn;
    auto run = only == status->home ? RunTogether() : RunWithLocks();
    Result<Transacted> done = co_await std::move(run);
    // Another request may then have the token.
    if (is_cancelled_) static_cast<void>(co_await DecideTransaction(calls_, claim, {Decision::kCancelled}, deadline_));
    co_return done;
  }

 private:
  // Rule 12.
  Async<Result<TransactionStatus>> BeginAs(std::optional<PartitionId> home) {
    Begin begin{{id_.attempt, hash_, /*committed=*/false, home, turn_of_token_}};
    if (OnlyDeletes() && CheckMembersSupport(*calls_->shard()->view(), kRelease040Version, "deletions on full disks"))
      begin.only_deletes = Done();
    return BeginAt(id_.token, begin);
  }

  bool OnlyDeletes() const {
    return std::ranges::all_of(writes_, [](const TableWrite& each) {
      return each.write.kind == WriteItem::Kind::kDelete || each.write.kind == WriteItem::Kind::kCheck;
    });
  }

  Async<Result<TransactionStatus>> BeginAt(Hash128 token, Begin begin) {
    consistent::Call call = CallOn({calls_->layout().StatusOf(token)}, begin);
    co_return (co_await calls_->Run(Until(prepared_by_, std::move(call)))).and_then(Decode<TransactionStatus>);
  }

  // Rule 24. False: the claim's transaction has committed or is running, or that is not known.
  Async<bool> ReleaseUnused(TransactionStatus claim) {
    const consistent::Version next_turn = claim.turn.value_or(0) + 1;
    const Begin cancelled{{/*attempt=*/0, claim.request_hash, /*committed=*/false, /*home=*/std::nullopt, next_turn}};
    const auto status = co_await BeginAt(calls_->layout().TokenIn(*claim.home, id_.token), cancelled);
    if (!status || status->attempt != 0) co_return false;
    TransactionId holder = id_;
    holder.attempt = claim.attempt;
    co_return (co_await DecideTransaction(calls_, holder, {Decision::kCancelled}, prepared_by_)).has_value();
  }

  Async<Result<Transacted>> GoOnFrom(Result<TransactionStatus> status) {
    using Outcome = Transacted::Outcome;
    if (!status) co_return NotApplied(status.error());
    if (status->attempt == id_.attempt) co_return co_await PrepareAndDecide();
    if (status->request_hash != hash_) co_return Transacted{Outcome::kOtherRequest};
    if (!status->committed) co_return Transacted{Outcome::kInProgress};
    id_.attempt = status->attempt;
    commit_ = DecisionIn(*status);
    co_return co_await ApplyAll(Outcome::kRepeated);
  }

  // Rule 21.
  Async<Result<Transacted>> RunTogether() {
    if (size_ > kTogetherBytesMax) co_return co_await RunWithLocks();
    const consistent::Call call = CallOfAll();
    const TimePoint patient_until = std::min(env_.clock->Now() + kLockAwaitedFor, prepared_by_);
    for (Backoff backoff = PausesForALock();;) {
      Result<WrittenTogether> written =
          (co_await catalog_->RunFenced(writes_.front().table, &call)).and_then(Decode<WrittenTogether>);
      if (!written && written.error().code == Errc::kTooLarge) co_return co_await RunWithLocks();
      if (!written) co_return Fail(std::move(written.error()));
      results_.clear();
      if (written->other) co_return co_await GoOnFrom(*written->other);
      if (written->writes.size() != writes_.size()) co_return Fail(MalformedRecord());
      for (WrittenTogether::One& one : written->writes)
        results_.push_back(one.invalid ? Result<Written>(Fail(Errc::kInvalidArgument, *one.invalid))
                                       : std::move(one.written));
      const size_t done = Count(Written::Outcome::kDone);
      if (done == results_.size()) co_return Transacted{Transacted::Outcome::kCommitted, std::move(results_)};
      const Duration pause = backoff.NextJittered(env_.random->rng());
      if (done + Count(Written::Outcome::kLocked) < results_.size() || env_.clock->Now() + pause >= patient_until) {
        is_cancelled_ = true;
        co_return Transacted{Transacted::Outcome::kCancelled, std::move(results_)};
      }
      results_.clear();
      co_await env_.Sleep(pause, Phase::kLock);
    }
  }

  consistent::Call CallOfAll() const {
    WriteTogether together;
    for (const TableWrite& each : writes_) together.writes.push_back(each.write);
    std::vector<KeyName> keys = names_;
    if (hash_ != 0) {
      together.status = {id_.attempt, hash_, /*committed=*/false, /*home=*/std::nullopt, turn_of_token_};
      keys.push_back(calls_->layout().StatusOf(id_.token));
    }
    consistent::Call call = Until(deadline_, CallOn(std::move(keys), together));
    call.returns_values = std::ranges::any_of(together.writes, &WriteItem::may_return);
    call.has_short_reply = !call.returns_values && writes_.size() <= kItemsAtOnce;
    return call;
  }

  Async<Result<Transacted>> RunWithLocks() {
    if (Status turn = co_await AwaitTurn(); !turn) co_return Fail(std::move(turn.error()));
    co_return co_await GoOnFrom(co_await BeginAs(/*home=*/std::nullopt));
  }

  Async<Status> AwaitTurn() {
    const std::optional<PartitionId> crowded = CrowdedPartition();
    if (!crowded || turn_in_partition_) co_return Status{};
    Result<KeyLocks::Guard> turn = co_await calls_->AwaitTurnIn(*crowded, prepared_by_);
    co_return std::move(turn).map([this](KeyLocks::Guard guard) { turn_in_partition_ = std::move(guard); });
  }

  // One with more items than are prepared at once.
  std::optional<PartitionId> CrowdedPartition() const {
    std::map<PartitionId, size_t> items;
    for (const KeyName& name : names_) {
      if (const PartitionId partition = PartitionIn(name.bucket, name.key); ++items[partition] > kItemsAtOnce)
        return partition;
    }
    return std::nullopt;
  }

  // A lock that stays would cancel the client's repetition.
  Async<consistent::Reply> RunDespiteOverload(consistent::Call call) {
    constexpr Duration kWaitMax = std::chrono::seconds(2);
    for (Backoff backoff(std::chrono::milliseconds(20), kWaitMax);;) {
      const Duration wait = backoff.Next();
      consistent::Reply reply = co_await calls_->Run(call);
      if (reply || reply.error().code != Errc::kOverloaded || wait == kWaitMax) co_return reply;
      co_await env_.Sleep(wait, Phase::kQueue);
    }
  }

  Async<Result<Transacted>> PrepareAndDecide() {
    co_await PrepareAll();
    Status usable = CheckResults();
    const bool prepared = usable && Count(Written::Outcome::kDone) == results_.size();
    if (prepared) {
      // Rules 13 and 14: each item has a lock of this attempt.
      DYNAMO_CHECK(std::ranges::all_of(writes_, [this](const TableWrite& each) {
        return each.write.part_of && each.write.part_of->transaction == id_;
      }));
      for (const Result<Written>& result : results_) {
        commit_.stamp = std::max(commit_.stamp, result->prepared.value_or(0));  // Rule R2.
        commit_.time = std::max(commit_.time, result->time.value_or(0));        // Rule G1.
      }
      const Result<Decision> decision =
          (co_await DecideTransaction(calls_, id_, commit_, deadline_)).map(&Decided::decision);
      if (decision == Decision::kCommitted) co_return co_await ApplyAll(Transacted::Outcome::kCommitted);
      // Rule 15: the transaction may have committed, so its locks are left to their leaders.
      if (!decision && decision.error().effect != Effect::kNone)
        co_return Fail(decision.error().WithCode(Errc::kTimeout));
      usable = Fail(decision ? Error{Errc::kOverloaded, "overload: the transaction took too long, and was cancelled"}
                             : decision.error());
    }
    is_cancelled_ = true;
    co_await DropAll();
    if (!usable) co_return NotApplied(usable.error());
    co_return Transacted{Transacted::Outcome::kCancelled, std::move(results_)};
  }

  // Transactions on the same items could cancel each other for good. So all take their locks in one order, and only the
  // one that holds the first changed item waits for the others.
  Async<> PrepareAll() {
    using enum Written::Outcome;
    std::vector<size_t> order(writes_.size());
    std::iota(order.begin(), order.end(), 0);
    std::ranges::sort(order, {}, [this](size_t i) {
      return std::pair<bool, const KeyName&>(writes_[i].write.kind == WriteItem::Kind::kCheck, names_[i]);
    });
    results_.resize(writes_.size());
    for (auto next = order.begin(); next != order.end() && CheckResults() && Count(kLocked) == 0;) {
      const size_t weight_max = next == order.begin() && order.size() > kItemsAtOnce ? 1 : kItemsAtOnce;
      std::vector<size_t> places;
      for (size_t weight = 0; next != order.end() && weight < weight_max; places.push_back(*next++))
        weight +=
            std::max<size_t>(1, SearchesIn(writes_[*next].write.condition) + SearchesIn(writes_[*next].write.update) +
                                    writes_[*next].write.update.paths.size() / 4);
      co_await Prepare(places, /*waits=*/false);
      std::erase_if(places, [this](size_t i) { return !HasOutcome(results_[i], kLocked); });
      if (!places.empty() && HasOutcome(results_[order.front()], kDone) &&
          places.size() + Count(kDone) == results_.size())
        co_await Prepare(std::move(places), /*waits=*/true);
    }
  }

  Async<> Prepare(std::vector<size_t> places, bool waits) {
    DYNAMO_CHECK(id_.attempt != 0);  // Rule 12: 0 is the attempt of an absent status.
    const TimePoint patient_until =
        waits ? std::min(env_.clock->Now() + kLockAwaitedFor, prepared_by_) : TimePoint::min();
    std::vector<Async<Result<Written>>> prepares;
    for (const size_t i : places) {
      writes_[i].write.part_of = {id_, waits};
      prepares.push_back(
          RunWrite(catalog_, writes_[i].table, CallOfWrite(names_[i], writes_[i].write, prepared_by_), patient_until));
    }
    std::vector<Result<Written>> answers = co_await AwaitAll(env_.scope, std::move(prepares));
    auto answer = answers.begin();
    for (const size_t i : places) {
      const Result<Written>& result = results_[i] = std::move(*answer++);
      if (!result) continue;
      // Only its leader knows the size of an updated or returned item.
      if (result->units > 0 && writes_[i].write.kind == WriteItem::Kind::kUpdate)
        size_ += size_t{result->units - 1} * 1024;
      returned_size_ += ItemSize(result->attributes);
    }
  }

  size_t Count(Written::Outcome outcome) const {
    return static_cast<size_t>(
        std::ranges::count_if(results_, [outcome](const auto& each) { return HasOutcome(each, outcome); }));
  }

  // Returns an error that is not the fault of one item.
  Status CheckResults() const {
    for (const Result<Written>& result : results_) {
      if (!result && result.error().code != Errc::kInvalidArgument) return Fail(result.error());
    }
    if (returned_size_ > kTransactionSizeMax) return TooLarge("that the failed conditions return");
    return size_ > kTransactionSizeMax ? TooLarge("that it puts or updates, before or after the change,") : Status();
  }

  // Rule 18.
  Async<Result<Transacted>> ApplyAll(Transacted::Outcome outcome) {
    std::vector<Lock> locks;
    for (size_t i = 0; i < names_.size(); ++i) {
      locks.push_back(LockOf(id_, names_[i]));
      if (const auto& replica = writes_[i].table->schema().replica) locks.back().replica = replica->id;
    }
    const Status applied = co_await FinishAll(calls_, std::move(locks), commit_, kNoDeadline);
    if (!applied)
      co_return Fail(Errc::kTimeout,
                     "the transaction has committed, but is not yet applied: " + applied.error().message);
    co_return Transacted{outcome, std::move(results_)};
  }

  // Only the coordinator commits, so it need not wait for the status. The leaders remove what this leaves.
  Async<> DropAll() {
    std::vector<Async<consistent::Reply>> drops;
    drops.push_back(
        RunDespiteOverload(CallOn({calls_->layout().StatusOf(id_.token)}, Decide{id_.attempt, Decision::kCancelled})));
    for (size_t i = 0; i < names_.size(); ++i) {
      const std::optional<PartOf>& asked = writes_[i].write.part_of;
      if (asked && results_[i] && (asked->waits || results_[i]->outcome == Written::Outcome::kDone))
        drops.push_back(
            RunDespiteOverload(CallOfFinish(calls_->layout(), LockOf(id_, names_[i]), {Decision::kCancelled})));
    }
    co_await AwaitAll(env_.scope, std::move(drops));
  }

  Catalog* catalog_;
  TableCalls* calls_;
  const ShardEnv& env_;
  const TimePoint deadline_, prepared_by_;  // A commit just before the deadline would have an unknown outcome.
  std::vector<TableWrite> writes_;
  std::vector<KeyName> names_;
  std::vector<Result<Written>> results_;  // kDone also for the writes that were not tried after a failure.
  TransactionId id_;
  Decided commit_{Decision::kCommitted};
  uint64_t hash_ = 0;  // Of the request. 0: it has no token.
  std::optional<consistent::Version> turn_of_token_;
  std::optional<KeyLocks::Guard> turn_in_partition_;
  bool is_cancelled_ = false;
  size_t size_ = 0, returned_size_ = 0;
};

using Items = std::vector<std::optional<Got>>;

// Rule 21. Returns no items if they need several calls, or if a transaction is changing one.
Async<Result<Items>> ReadWithOneCall(Catalog* catalog, const std::vector<TableGet>* gets, size_t bytes_max,
                                     TimePoint deadline) {
  std::vector<KeyName> names;
  ReadTogether together;
  for (const auto& [table, key, projection] : *gets) {
    std::optional<KeyName> name = table->layout.NameOf(table->schema(), nullptr, key);
    if (!name) co_return Fail(WrongKey());
    names.push_back(*std::move(name));
    together.gets.push_back({projection});
  }
  if (!OnlyPartitionOf(*gets, names)) co_return Items();
  together.bytes_max = bytes_max;
  const consistent::Call call = Until(deadline, CallOn(std::move(names), together, peer::GroupCall::READ));
  auto found = (co_await catalog->RunFenced(gets->front().table, &call)).and_then(Decode<std::vector<Got>>);
  if (!found) co_return found.error().code == Errc::kTooLarge ? Result<Items>() : Fail(std::move(found.error()));
  if (std::ranges::any_of(*found, [](const Got& got) { return !got.locks.empty(); })) co_return Items();
  co_return Items(std::make_move_iterator(found->begin()), std::make_move_iterator(found->end()));
}

// Rule 17: a transaction that only checks the items, and returns them. Returns no items if another transaction
// cancels it.
Async<Result<Items>> ReadUnderLocks(Catalog* catalog, const std::vector<TableGet>* gets, TimePoint deadline) {
  std::vector<TableWrite> checks;
  for (const TableGet& get : *gets)
    checks.push_back(
        {get.table, {.kind = WriteItem::Kind::kCheck, .item = get.key, .returns = WriteItem::Returns::kAllOld}});
  const Result<Transacted> checked = co_await RunTransaction(catalog, std::move(checks), /*token=*/"", deadline);
  Items items;
  if (!checked) co_return NotApplied(checked.error());
  if (checked->outcome != Transacted::Outcome::kCommitted) co_return items;
  for (size_t i = 0; i < gets->size(); ++i) {
    const Item& whole = checked->writes[i]->attributes;
    items.emplace_back(whole.empty() ? Got() : Got{ProjectOrAll(whole, (*gets)[i].projection), ItemSize(whole)});
  }
  co_return items;
}

}  // namespace

Async<Result<Transacted>> RunTransaction(Catalog* catalog, std::vector<TableWrite> writes, Bytes token,
                                         TimePoint deadline) {
  Transaction transaction(catalog, std::move(writes), deadline);
  co_return co_await transaction.Run(std::move(token));
}

// Rule 17. Each round asks for as many bytes as the round before has found, so the first brings no item. A single item
// needs one round.
Async<Result<std::vector<std::optional<Got>>>> ReadAtOneMoment(Catalog* catalog, std::vector<TableGet> gets,
                                                               size_t bytes_max, TimePoint deadline) {
  const bool is_single = gets.size() == 1;
  if (gets.size() > 1) {
    Result<Items> items = co_await ReadWithOneCall(catalog, &gets, bytes_max, deadline);
    if (!items || items->size() == gets.size()) co_return items;
  }
  std::vector<std::pair<uint64_t, size_t>> known(gets.size(),
                                                 {0, is_single ? bytes_max : 0});  // The version and the bytes.
  for (int round = 1;; ++round) {
    std::vector<Async<Result<GotVersion>>> reads;
    for (size_t i = 0; i < gets.size(); ++i)
      reads.push_back(
          GetOneVersion(catalog, gets[i].table, gets[i].key, {{gets[i].projection, known[i].second}}, deadline));
    std::vector<Result<GotVersion>> found = co_await AwaitAll(catalog->calls()->shard()->env.scope, std::move(reads));

    std::vector<std::optional<Got>> items(gets.size());
    size_t size = 0, bytes = 0, unchanged = 0;
    for (size_t i = 0; i < gets.size(); ++i) {
      if (!found[i]) co_return Fail(std::move(found[i].error()));
      GotVersion& got = *found[i];
      size += got.size;
      bytes += got.bytes;
      const uint64_t earlier = std::exchange(known[i], {got.version, got.bytes}).first;
      if (!is_single && (round == 1 || earlier != got.version)) continue;
      items[i] = Got{std::move(got.item), got.size};
      ++unchanged;
    }
    if (size > kTransactionSizeMax) co_return TooLarge("that it reads");
    if (bytes > bytes_max) co_return Fail(NoRoomForItems());
    if (unchanged == gets.size()) co_return items;
    if (round < kReadsPerItemMax) continue;
    if (size > bytes_max) co_return Fail(NoRoomForItems());
    Result<Items> locked = co_await ReadUnderLocks(catalog, &gets, deadline);
    if (locked && locked->empty()) co_return items;
    co_return locked;
  }
}

}  // namespace dynamo::table
