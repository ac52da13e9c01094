#include "node/service/values/redis/transaction.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <numeric>
#include <optional>
#include <ranges>
#include <utility>
#include <vector>

#include "node/core/redis/consistent/transaction_plan.h"
#include "node/core/redis/key_name.h"
#include "node/core/table/locked_keys.h"
#include "node/env/async/task_group.h"
#include "node/service/consistent/admission.h"
#include "node/service/values/redis/commands_procedure.h"
#include "node/service/values/table/lock_resolver.h"

namespace dynamo {
namespace {

constexpr size_t kKeysPerPieceMax = 1024;
// Keys that change between so many reads are locked instead.
constexpr int kReadsPerPieceMax = 3;
// The values of a gathered transaction need room above this size.
constexpr size_t kGatheredWithoutRoom = MemoryQuota::kSmallBytes;

using Places = std::vector<size_t>;

Places PlacesBetween(size_t begin, size_t end) {
  Places places(end - begin);
  std::iota(places.begin(), places.end(), begin);
  return places;
}

// Before the commit, a call whose outcome is unknown changes no key.
Error WithoutEffect(const Error& error) {
  return {error.code == Errc::kTimeout ? Errc::kUnavailable : error.code, error.message, Effect::kNone};
}

// One attempt of a transaction, with one division into pieces.
class RedisAttempt {
 public:
  RedisAttempt(RedisKeys* shared, table::TableCalls* calls, const CommandsRequest* request, size_t piece_keys_max,
               TimePoint deadline)
      : shared_(shared),
        shard_(shared->shard),
        calls_(calls),
        request_(request),
        deadline_(deadline),
        prepared_by_(calls->ShortlyBefore(deadline)),
        plan_(&request->commands, redis::DatabaseIn(request->key.type, request->key.bucket).value_or(0),
              calls->layout().partitions(), piece_keys_max),
        pieces_(plan_.pieces().size()),
        reply_bytes_max_(plan_.is_gathered() ? kGatheredWithoutRoom : request->reply_bytes_max) {}

  // nullopt: a leader has cancelled the attempt because it took long.
  using Outcome = Result<std::optional<CommandsReply>>;
  Async<Outcome> Run() {
    if (Status fits = CheckSize(); !fits) co_return Fail(std::move(fits.error()));
    if (OnlyReads()) {
      Outcome read = co_await ReadAtOneMoment();
      if (!read || *read) co_return read;
      if (gives_way()) co_return Fail(NeverAdmitted());
      pieces_.assign(pieces_.size(), {});
      time_ = 0;
    }
    co_return co_await RunWithLocks();
  }

  // Of the piece that has made the attempt fail with kTooLarge; 0: none has.
  size_t keys_of_too_large_piece() const { return keys_of_too_large_piece_; }

 private:
  enum class Ask : uint8_t { kRead, kVersions, kLockOrGiveUp, kLockOrWait };
  enum class Lock : uint8_t { kNone, kBlocked, kHeld };
  struct PieceState {
    CommandsOutcome outcome;
    size_t reply_bytes = 0;    // Also if they are withheld.
    size_t allowed_bytes = 0;  // For the next replies. 0: a share of the whole.
    bool passes_guards = true;
    bool has_changed = false;  // Since it was read.
    Lock lock = Lock::kNone;

    bool is_withheld() const { return outcome.reply.withheld_bytes != 0; }
    bool HasExpiryBy(WallMicros time) const {
      return outcome.first_expiry_ms != 0 && outcome.first_expiry_ms <= time / 1000;
    }
  };

  bool gives_way() const { return request_->on_conflict == CommandsRequest::OnConflict::kGivesWay; }

  bool OnlyReads() const {
    return !plan_.is_gathered() && std::ranges::all_of(plan_.pieces(), [](const redis::Piece& piece) {
      return std::ranges::all_of(piece.commands, redis::IsRead);
    });
  }

  Status CheckSize() const {
    std::map<PartitionId, std::pair<size_t, size_t>> of_partition;
    for (const redis::Piece& piece : plan_.pieces()) {
      auto& [locks, keys] = of_partition[piece.partition];
      keys += piece.keys.size();
      if (++locks <= table::Fence::kLocksMax && keys <= table::LockedKeys::kKeysMax) continue;
      return Fail({Errc::kTooLarge,
                   fmt::format("a request can have at most {} keys of one partition or hash tag, and fewer with large "
                               "values: name fewer at a time",
                               table::LockedKeys::kKeysMax),
                   Effect::kNone});
    }
    return {};
  }

  // No piece has seen an expiry after this time.
  WallMicros LatestTime() const {
    const auto time_of = [](const PieceState& piece) { return piece.outcome.leader_time; };
    return std::max(time_, std::ranges::max(pieces_ | std::views::transform(time_of)));
  }

  // ---- Without locks

  // Rule 17. nullopt: the keys keep changing.
  Async<Outcome> ReadAtOneMoment() {
    Places changed = PlacesBetween(0, pieces_.size());
    for (int reads = 0; reads < kReadsPerPieceMax && !changed.empty(); ++reads) {
      co_await AskAll(changed, Ask::kRead);
      const bool was_read_last = changed.size() == 1 && !IsWithheld();
      co_await AskForWithheld(Ask::kRead);
      if (const std::optional<Outcome> ended = EarlyEnd()) co_return *ended;
      // The moment is that of the only piece that was read.
      Places others = PlacesBetween(0, pieces_.size());
      if (was_read_last) std::erase(others, changed.front());
      co_await AskAll(others, Ask::kVersions);
      if (failure_) co_return Fail(*failure_);
      time_ = LatestTime();
      changed.clear();
      for (size_t place = 0; place < pieces_.size(); ++place) {
        PieceState& piece = pieces_[place];
        if (std::exchange(piece.has_changed, false) || piece.HasExpiryBy(time_)) changed.push_back(place);
      }
    }
    if (!changed.empty()) co_return std::nullopt;
    co_return JoinedReply();
  }

  // ---- With locks

  Async<Outcome> RunWithLocks() {
    const table::Layout layout = calls_->layout();
    id_.attempt = shard_->env.random->Secret() | 1;
    id_.token = layout.TokenIn(plan_.pieces().front().partition, HashOf("", id_.attempt));
    patience_ = std::max(deadline_ - calls_->NewDeadline(), Duration(0));

    Outcome prepared = co_await Prepare();
    if (!prepared || !is_prepared_) {
      co_await Cancel();
      co_return prepared;
    }
    const Result<table::Decided> decided =
        co_await table::DecideTransaction(calls_, id_, {table::Decision::kCommitted}, deadline_);
    // Rule 15: the transaction may have committed, so its locks are left to their leaders.
    if (!decided && decided.error().effect != Effect::kNone) co_return Fail(decided.error().WithCode(Errc::kTimeout));
    if (!decided || decided->decision != table::Decision::kCommitted) {
      co_await Cancel();
      co_return decided ? Outcome(std::nullopt) : Fail(WithoutEffect(decided.error()));
    }
    // Rule 18.
    const Status applied = co_await table::FinishAll(calls_, HeldLocks(0), *decided, table::kNoDeadline);
    if (applied) co_return prepared;
    co_return Fail(Errc::kTimeout, "the transaction has committed, but is not yet applied: " + applied.error().message);
  }

  // Returns the reply that holds if the transaction commits or, unless `is_prepared_`, without that.
  Async<Outcome> Prepare() {
    co_await LockAll();
    co_await CatchUpWithExpiries();
    if (plan_.is_gathered()) co_await MakeRoomForValues();
    co_await AskForWithheld(Ask::kLockOrWait);
    if (const std::optional<Outcome> ended = EarlyEnd()) co_return *ended;
    if (plan_.is_gathered()) co_return co_await PrepareGathered();
    is_prepared_ = true;
    co_return JoinedReply();
  }

  // All transactions take their locks in one order, and wait for a lock only while they hold no later one. So none
  // waits for another in a circle. Without conflicts, all pieces after the first are locked at once.
  Async<> LockAll() {
    for (size_t next = 0, width = 1; next < pieces_.size() && !MustEnd();) {
      const Places wave = PlacesBetween(next, std::min(pieces_.size(), next + width));
      co_await AskAll(wave, wave.size() == 1 && !gives_way() ? Ask::kLockOrWait : Ask::kLockOrGiveUp);
      const auto blocked =
          std::ranges::find(wave, Lock::kBlocked, [this](size_t place) { return pieces_[place].lock; });
      if (blocked == wave.end()) {
        width = next == 0 ? pieces_.size() : 2 * width;
        next += wave.size();
        continue;
      }
      if (gives_way()) OnFailure(NeverAdmitted());
      if (!MustEnd()) co_await ReleaseFrom(*blocked);
      next = *blocked;
      width = 1;
    }
  }

  // All pieces have run at the time of the first one. Until a later one was locked, one of its values may have expired,
  // and then those of the other pieces with that expiry must be gone, too. Or another client may have written it, whose
  // expiry must not be replaced by one that counts from an earlier time.
  Async<> CatchUpWithExpiries() {
    if (MustEnd()) co_return;
    const WallMicros latest = LatestTime();
    const auto has_expiry = [](const PieceState& piece) { return piece.outcome.first_expiry_ms != 0; };
    const bool counts_time = !plan_.is_gathered() && std::ranges::any_of(pieces_, has_expiry);
    const bool is_outdated = std::ranges::any_of(pieces_, [&](const PieceState& piece) {
      return piece.HasExpiryBy(latest) || (counts_time && piece.outcome.last_write_time > time_);
    });
    // The commands of a gathered transaction are still to run.
    if (is_outdated || plan_.is_gathered()) time_ = latest;
    if (is_outdated) co_await AskAll(PlacesBetween(0, pieces_.size()), Ask::kLockOrWait);
  }

  Async<> ReleaseFrom(size_t first) {
    const Status released =
        co_await table::FinishAll(calls_, HeldLocks(first), {table::Decision::kCancelled}, prepared_by_);
    // A release that arrives late would end a lock that the transaction has taken again.
    if (!released) co_return OnFailure(released.error());
    std::fill(pieces_.begin() + static_cast<ptrdiff_t>(first), pieces_.end(), PieceState());
  }

  Async<> MakeRoomForValues() {
    const size_t bytes = ReplyBytes(), bytes_max = redis::ReplyBytesMax(consistent::kValueBytesMax);
    if (MustEnd() || !IsWithheld()) co_return;
    if (bytes > bytes_max) {
      co_return OnFailure({Errc::kTooLarge, fmt::format("the keys of a request with a script, RENAME or COPY can have "
                                                        "at most {} bytes together",
                                                        bytes_max)});
    }
    Result<MemoryQuota::Share> room = co_await shard_->memory.values.Await(bytes, prepared_by_);
    if (!room) co_return OnFailure(room.error());
    room_ = *std::move(room);
    // The keys are locked, so their values cannot grow.
    reply_bytes_max_ = 0;
  }

  Async<Outcome> PrepareGathered() {
    const redis::ExecContext context = ContextOfConsistent(shared_, *request_, time_);
    const auto run = [&](const std::vector<redis::Command>& commands, redis::NamedKeys* keys) {
      return RunOnNamedKeys(shared_, commands, context, keys);
    };
    Result<redis::Results> ran = plan_.RunGathered(TakeReplies(), context, run);
    if (!ran) co_return Fail(WithoutEffect(ran.error()));
    if (request_->reply_bytes_max != 0 && ran->bytes > request_->reply_bytes_max)
      co_return CommandsReply{.replies = {}, .withheld_bytes = ran->bytes};

    Places written = PlacesBetween(0, pieces_.size());
    std::erase_if(written, [this](size_t place) { return plan_.pieces()[place].commands.empty(); });
    reply_bytes_max_ = 0;
    for (PieceState& piece : pieces_) piece.allowed_bytes = 0;
    co_await AskAll(written, Ask::kLockOrWait);
    if (failure_) co_return Fail(*failure_);
    for (const std::vector<redis::Reply>& replies : TakeReplies()) {
      const auto error = std::ranges::find_if(replies, &redis::Reply::is_error);
      if (error != replies.end()) co_return Fail({Errc::kInternal, error->text(), Effect::kNone});
    }
    is_prepared_ = true;
    co_return CommandsReply{.replies = std::move(ran->replies),
                            .copies = written.empty() ? 0u : 1u,
                            .unknown = std::move(ran->unknown),
                            .protocol = request_->protocol,
                            .value_bytes = ran->value_bytes};
  }

  // Only the coordinator commits, so it need not wait for the status. The leaders remove what this leaves.
  Async<> Cancel() {
    const table::Layout layout = calls_->layout();
    std::vector<consistent::Call> drops;
    if (has_begun_)
      drops.push_back(
          table::CallOn({layout.StatusOf(id_.token)}, table::Decide{id_.attempt, table::Decision::kCancelled}));
    for (const table::Lock& lock : HeldLocks(0))
      drops.push_back(table::CallOfFinish(layout, lock, {table::Decision::kCancelled}));
    co_await calls_->RunEach(std::move(drops));
  }

  table::Lock LockOf(size_t place) const {
    table::Lock lock{.transaction = id_, .item = place, .prefix = PrefixOfKey(plan_.pieces()[place].keys.front())};
    if (patience_ > Duration(0)) lock.patience_us = patience_.count();
    return lock;
  }

  std::vector<table::Lock> HeldLocks(size_t first) const {
    std::vector<table::Lock> locks;
    for (size_t place = first; place < pieces_.size(); ++place) {
      if (pieces_[place].lock == Lock::kHeld) locks.push_back(LockOf(place));
    }
    return locks;
  }

  // ---- The calls of the pieces

  // `places` are asked some at a time, and none after a failure.
  Async<> AskAll(Places places, Ask ask) {
    TaskGroup running(shard_->env.scope);
    for (auto place = places.begin(); place != places.end() && !failure_; ++place) {
      running.Spawn(AskPiece(*place, ask));
      co_await running.WaitBelow(kPiecesAtOnce);
    }
    co_await running.WaitAll();
  }

  Async<> AskPiece(size_t place, Ask ask) {
    const CommandsRequest request = RequestOf(place, ask);
    Result<consistent::Call> call = CallOf(place, ask, request);
    if (!call) co_return OnFailureOf(place, call.error());
    for (;; call->mode = peer::GroupCall::CHANGE) {
      auto sent = ask == Ask::kLockOrGiveUp ? calls_->Run(*call)
                                            : consistent::RunWhenAdmitted(&shard_->env, calls_, &*call, kNotAdmitted);
      const consistent::Reply encoded = co_await std::move(sent);
      if (!encoded) co_return OnFailureOf(place, encoded.error());
      if (*encoded == kNotAdmitted) {
        if (ask != Ask::kLockOrGiveUp) co_return OnFailure(NeverAdmitted());
        pieces_[place].lock = Lock::kBlocked;
        co_return;
      }
      Result<CommandsOutcome> outcome = OutcomeOfCommands(request, *encoded);
      if (!outcome) co_return OnFailureOf(place, outcome.error());
      if (!outcome->has_written || call->mode == peer::GroupCall::CHANGE)
        co_return Take(place, ask, *std::move(outcome));
    }
  }

  CommandsRequest RequestOf(size_t place, Ask ask) const {
    const redis::Piece& piece = plan_.pieces()[place];
    CommandsRequest request;
    request.key = {request_->key.type, redis::BucketOf(piece.database), {}};
    request.named_keys = piece.keys;
    if (ask == Ask::kVersions) return request;
    request.commands = piece.commands;
    request.protocol = request_->protocol;
    request.seed = request_->seed + place;
    const size_t share = std::max(reply_bytes_max_ / pieces_.size(), MemoryQuota::kUncountedBytes);
    if (reply_bytes_max_ != 0) request.reply_bytes_max = std::max(share, pieces_[place].allowed_bytes);
    return request;
  }

  Result<consistent::Call> CallOf(size_t place, Ask ask, const CommandsRequest& request) const {
    const bool locks = ask == Ask::kLockOrGiveUp || ask == Ask::kLockOrWait;
    PieceTerms terms{.waits = ask != Ask::kLockOrGiveUp, .now = time_};
    if (locks) {
      terms.lock = LockOf(place);
      terms.begins = !has_begun_;
    }
    Result<consistent::Call> call = CallOfCommands(*shard_, plan_.pieces()[place].partition, request, &terms);
    if (!call) return call;
    call->deadline = prepared_by_;
    call->mode = locks ? peer::GroupCall::CHANGE : peer::GroupCall::READ;
    call->is_part = !locks;
    return call;
  }

  void Take(size_t place, Ask ask, CommandsOutcome outcome) {
    PieceState& piece = pieces_[place];
    if (ask == Ask::kVersions) {
      piece.has_changed = outcome.versions != piece.outcome.versions;
      return;
    }
    if (ask != Ask::kRead) {
      piece.lock = Lock::kHeld;
      if (!std::exchange(has_begun_, true)) time_ = outcome.leader_time;
    }
    std::vector<redis::Reply>& replies = outcome.reply.replies;
    const size_t guards = plan_.pieces()[place].guards;
    piece.passes_guards = guards == 0 || replies.empty() || replies[guards - 1] == redis::Reply::Ok();
    piece.reply_bytes = outcome.reply.withheld_bytes;
    for (const redis::Reply& reply : replies) piece.reply_bytes += reply.bytes();
    // The shares of many pieces add up to more than the limit.
    if (reply_bytes_max_ != 0 && piece.reply_bytes > 0 && ReplyBytes() > reply_bytes_max_)
      outcome.reply = {.replies = {}, .withheld_bytes = piece.reply_bytes};
    piece.outcome = std::move(outcome);
  }

  // Asks again for the replies that were too long for their shares, if all fit together.
  Async<> AskForWithheld(Ask ask) {
    if (MustEnd() || (reply_bytes_max_ != 0 && ReplyBytes() > reply_bytes_max_)) co_return;
    Places places;
    for (size_t place = 0; place < pieces_.size(); ++place) {
      if (!pieces_[place].is_withheld()) continue;
      pieces_[place].allowed_bytes = 2 * pieces_[place].reply_bytes;
      places.push_back(place);
    }
    if (!places.empty()) co_await AskAll(std::move(places), ask);
  }

  void OnFailure(const Error& error) {
    if (!failure_) failure_ = WithoutEffect(error);
  }

  void OnFailureOf(size_t place, const Error& error) {
    if (!failure_ && error.code == Errc::kTooLarge) keys_of_too_large_piece_ = plan_.pieces()[place].keys.size();
    OnFailure(error);
  }

  // ---- The replies

  bool MustEnd() const { return failure_ || !std::ranges::all_of(pieces_, &PieceState::passes_guards); }
  bool IsWithheld() const { return std::ranges::any_of(pieces_, &PieceState::is_withheld); }

  size_t ReplyBytes() const {
    size_t bytes = 0;
    for (const PieceState& piece : pieces_) bytes += piece.reply_bytes;
    return bytes;
  }

  // The outcome if the commands must not take effect; nullopt: all pieces have their replies.
  std::optional<Outcome> EarlyEnd() const {
    if (failure_) return Outcome(Fail(*failure_));
    if (MustEnd()) return Outcome(CommandsReply{.replies = std::vector<redis::Reply>(request_->commands.size())});
    if (!IsWithheld()) return std::nullopt;
    return Outcome(
        CommandsReply{.replies = {}, .withheld_bytes = std::max(ReplyBytes(), request_->reply_bytes_max + 1)});
  }

  redis::TransactionPlan::Replies TakeReplies() {
    redis::TransactionPlan::Replies replies;
    for (PieceState& piece : pieces_) replies.push_back(std::exchange(piece.outcome.reply.replies, {}));
    return replies;
  }

  CommandsReply JoinedReply() {
    CommandsReply reply{.replies = plan_.Join(TakeReplies()), .protocol = request_->protocol};
    for (const PieceState& piece : pieces_) {
      reply.value_bytes += piece.outcome.reply.value_bytes;
      if (piece.outcome.has_written) reply.copies = 1;
    }
    return reply;
  }

  static constexpr size_t kPiecesAtOnce = 128;

  RedisKeys* shared_;
  LocalShard* shard_;
  table::TableCalls* calls_;
  const CommandsRequest* request_;
  const TimePoint deadline_, prepared_by_;  // A commit just before the deadline would have an unknown outcome.
  redis::TransactionPlan plan_;
  std::vector<PieceState> pieces_;
  size_t reply_bytes_max_;  // Of all pieces together. 0: no limit.
  MemoryQuota::Share room_;
  table::TransactionId id_;
  Duration patience_{0};
  WallMicros time_ = 0;     // Of the commands. 0: that of each piece's leader.
  bool has_begun_ = false;  // The status is stored.
  bool is_prepared_ = false;
  std::optional<Error> failure_;  // The first.
  size_t keys_of_too_large_piece_ = 0;
};

}  // namespace

Async<Result<CommandsReply>> RunRedisTransaction(RedisKeys* shared, table::TableCalls* calls, CommandsRequest request,
                                                 TimePoint deadline) {
  // A script rests before it has locks.
  if (shared->MustRest(request.commands)) {
    if (Status turn = co_await shared->AwaitEndOfRest(&request.commands, deadline); !turn) co_return Fail(turn.error());
  }
  for (size_t piece_keys_max = kKeysPerPieceMax;;) {
    RedisAttempt attempt(shared, calls, &request, piece_keys_max, deadline);
    RedisAttempt::Outcome outcome = co_await attempt.Run();
    if (outcome && *outcome) co_return **std::move(outcome);
    if (outcome) continue;
    if (attempt.keys_of_too_large_piece() <= 1) co_return Fail(std::move(outcome.error()));
    piece_keys_max = (attempt.keys_of_too_large_piece() + 3) / 4;
  }
}

}  // namespace dynamo
