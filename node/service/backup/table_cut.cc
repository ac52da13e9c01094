#include "node/service/backup/table_cut.h"

#include <fmt/format.h>

#include "common/base/check.h"
#include "node/env/async/awaited.h"
#include "node/service/backup/stored_backups.h"

namespace dynamo {
namespace {

constexpr Duration kCutRoundEvery = std::chrono::seconds(30), kCutLease = std::chrono::minutes(20);
constexpr Duration kCutBeginsWithin = std::chrono::minutes(1), kCutEndsWithin = std::chrono::minutes(10);

}  // namespace

TableCut::TableCut(const BackupNode* node, BackupProgressPtr progress)
    : node_(node), progress_(std::move(progress)), reader_(node, node->shard->env.random->Secret() | 1, kCutLease) {}

Async<> TableCut::Repeat(Attempt attempt, Duration patience) {
  const ShardContext& shard = *node_->shard;
  Backoff backoff(std::chrono::milliseconds(20), std::chrono::seconds(2));
  for (TimePoint until = shard.Now() + patience; whole_;) {
    const int files = cut_.files_size();
    const table::Stamp closed = reader_.ClosedAfter({});
    const Status done = co_await (this->*attempt)();
    if (done) break;
    // A backlog is being copied, unless a partition stands still.
    if (cut_.files_size() > files && reader_.ClosedAfter({}) > closed) until = shard.Now() + patience;
    const bool gives_up = progress_->cancelled || shard.Now() >= until;
    if (gives_up && whole_) whole_ = done;  // The first error stays.
    progress_->error = done.error().message;
    co_await shard.env.Sleep(backoff.Next());
  }
  progress_->error.clear();
}

Async<Status> TableCut::During(Async<Status> snapshots) {
  const ShardEnv& env = node_->shard->env;
  co_await Repeat(&TableCut::Begin, kCutBeginsWithin);
  DYNAMO_CHECK(!whole_ || reader_.has_begun());  // Rule R10.
  const Awaited<Status> taken(env.scope);
  env.scope->Spawn(PassResult(std::move(snapshots), taken));
  for (TimePoint next = env.clock->Now() + kCutRoundEvery; whole_ && !co_await taken.WaitUntil(env.clock, next);) {
    next = env.clock->Now() + kCutRoundEvery;
    FeedReader::Seals seals;
    // The next round repeats what this one misses.
    static_cast<void>(co_await RunRound(&seals));
  }
  if (!whole_) co_await End();
  while (!co_await taken.WaitUntil(env.clock, env.clock->Now() + kCutRoundEvery)) {
  }
  co_return taken.Take();
}

Async<Status> TableCut::RunRound(FeedReader::Seals* seals) {
  *seals = co_await reader_.Seal(cut_.stamp());
  if (seals->dropped_by) {
    whole_ = Fail(Errc::kUnavailable,
                  fmt::format("partition {} has dropped changes, because they took too much of the disk, "
                              "or because its loss was accepted",
                              *seals->dropped_by));
    co_return whole_;
  }
  const BackupJob& job = progress_->job;
  peer::CopyChanges request;
  request.set_url(job.url);
  request.set_proof(RunningOf(job.backup));
  request.set_name(fmt::format("packs/{}/changes-{:016x}", job.backup, node_->shard->env.random->Secret()));
  const Status copied = co_await reader_.Copy(seals, std::move(request));
  // Without its manifest the backup does not exist, so the cursors need not wait for that.
  reader_.OnStored(seals->round);
  for (const peer::ChangesFile& file : seals->round.files()) {
    if (cut_.stamp() != 0 && file.lowest() > cut_.stamp()) continue;
    *cut_.add_files() = file;
    progress_->bytes_written += file.bytes();
  }
  co_return copied;
}

// No snapshot has a change above the highest clock that the partitions show afterwards.
Async<Status> TableCut::Choose() {
  constexpr table::Stamp kStampsOfMilli = 1000;
  FeedReader::Seals seals;
  const Status copied = co_await RunRound(&seals);
  cut_.mutable_versions()->Resize(static_cast<int>(seals.of_partitions.size()), 0);
  for (const auto& [partition, sealed] : seals.of_partitions) {
    if (sealed) cut_.set_versions(static_cast<int>(partition), sealed->end.version);
  }
  if (!whole_ || std::ranges::count(cut_.versions(), 0) > 0) co_return copied;
  // Tools name times in milliseconds.
  cut_.set_stamp((seals.round.clock() / kStampsOfMilli + 1) * kStampsOfMilli);
  cut_.set_time_us(seals.round.ahead_us() == 0 ? cut_.stamp()
                                               : TimeOfCuts(*node_->shard) / kStampsOfMilli * kStampsOfMilli);
  co_return Status{};
}

Async<Status> TableCut::Close() {
  FeedReader::Seals seals;
  const Status copied = co_await RunRound(&seals);
  if (reader_.ClosedAfter({}) >= cut_.stamp()) co_return Status{};
  co_return copied ? Fail(Errc::kUnavailable, "the last changes are being copied, or a transaction has not ended")
                   : copied;
}

Async<Result<peer::TableCut>> TableCut::Finish() {
  co_await Repeat(&TableCut::Choose, kCutEndsWithin);
  co_await Repeat(&TableCut::Close, kCutEndsWithin);
  co_return whole_.map([this] { return cut_; });
}

}  // namespace dynamo
