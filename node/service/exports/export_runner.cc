#include "node/service/exports/export_runner.h"

#include <fmt/format.h>

#include "common/base/text.h"
#include "node/env/async/awaited.h"
#include "node/service/backup/running_mark.h"
#include "node/service/backup/stored_log.h"
#include "node/service/exports/export_attempt.h"
#include "node/service/recovery/log_rounds.h"

namespace dynamo {
namespace {

constexpr Duration kExportBeatsEvery = std::chrono::seconds(5), kExportTakenOverAfter = std::chrono::seconds(30);
constexpr int kExportAttemptsMax = 8;

bool MayPassLater(const Error& error) {
  return error.code == Errc::kUnavailable || error.code == Errc::kTimeout || error.code == Errc::kOverloaded;
}

Counter& CounterOfExports(const ShardContext& shard, const char* outcome) {
  return shard.env.metrics->counter("dynamo_table_exports_total", "Number of exports that this node has ended.",
                                    {{"outcome", outcome}});
}

Async<Result<PlaceInLog>> FindTimeInLog(const ShardContext* shard, std::string url, WallMicros time) {
  BackupJob job;
  job.url = std::move(url);
  job.at_us = time;
  return FindInLog(shard, std::move(job));
}

}  // namespace

ExportRunner::ExportRunner(table::TableCalls* calls, Exports* exports)
    : calls_(calls),
      shard_(calls->shard()),
      exports_(exports),
      completed_(CounterOfExports(*shard_, "completed")),
      failed_(CounterOfExports(*shard_, "failed")),
      job_(shard_->env, {{std::chrono::seconds(2), std::chrono::minutes(1)}, &failures_}, [this] { return Turn(); }) {}

Async<Result<Duration>> ExportRunner::Turn() {
  if (!co_await calls_->NodeLeads(table::kCatalogPartition)) co_return Job::kUntilWoken;
  Result<Exports::Running> running = co_await exports_->ReadRunning();
  if (!running) co_return Fail(std::move(running.error()));
  if (running->exports.empty()) {
    failed_attempts_.clear();
    beats_.clear();
    co_return Job::kUntilWoken;
  }
  if (self_ == 0) self_ = shard_->env.random->Secret() | 1;
  Status all;
  Duration pause = Job::kNoPause;
  for (const TableExport& state : running->exports) {
    if (!co_await calls_->NodeLeads(table::kCatalogPartition)) co_return Job::kUntilWoken;
    if (!MayTake(state)) {
      pause = kExportBeatsEvery;
      continue;
    }
    const Status advanced = co_await Advance(state);
    if (!advanced) all = Fail(advanced.error().code, fmt::format("export {}: {}", state.id, advanced.error().message));
  }
  co_return all.map([pause] { return pause; });
}

bool ExportRunner::MayTake(const TableExport& state) {
  if (state.maker == 0 || state.maker == self_) return true;
  SeenBeat& seen = beats_[state.id];
  if (seen.beat != state.beat) seen = {state.beat, shard_->Now()};
  return shard_->Now() >= seen.since + kExportTakenOverAfter;
}

Async<Status> ExportRunner::Advance(TableExport state) {
  // A former leader may have stored the end, and stopped before its last step.
  const Result<TableExport> stored = co_await exports_->Load(state.id);
  if (!stored) co_return Fail(stored.error());
  if (stored->state != TableExport::State::kRunning) co_return co_await exports_->End(*stored);

  if (const Result<bool> holds = co_await exports_->Hold(state.id, self_, state.beat); holds != true)
    co_return holds.map([](bool) {});
  if (state.maker != 0)
    shard_->env.log.Info("table_export_begins_again export={} table={}", state.id, state.order.table);

  const auto progress = std::make_shared<BackupProgress>();
  progress->operation_id = "export-" + state.id;
  const Status made = co_await AttemptWhileHolding(&state, progress);
  if (progress->cancelled) co_return Status{};
  if (!made && MayPassLater(made.error()) && ++failed_attempts_[state.id] < kExportAttemptsMax) co_return made;
  state.state = made ? TableExport::State::kCompleted : TableExport::State::kFailed;
  if (!made) {
    state.ended_us = shard_->CorrectedWallTime();
    state.failure = ReplaceInvalidUtf8(made.error().message);
  }
  if (Status ended = co_await exports_->End(state); !ended) co_return ended;
  failed_attempts_.erase(state.id);
  if (made) {
    completed_.Add();
    shard_->env.log.Info("table_export_completed export={} table={} items={}", state.id, state.order.table,
                         state.items);
  } else {
    failed_.Add();
    shard_->env.log.Warn("table_export_failed export={} table={} error={}", state.id, state.order.table,
                         Quoted(state.failure));
  }
  co_return Status{};
}

Async<Status> ExportRunner::AttemptWhileHolding(TableExport* state, BackupProgressPtr progress) {
  const Awaited<Status> ended(shard_->env.scope);
  shard_->env.scope->Spawn(PassResult(Attempt(state, progress), ended));
  while (!co_await ended.WaitUntil(shard_->env.clock, shard_->Now() + kExportBeatsEvery)) {
    if (co_await exports_->Hold(state->id, self_, std::nullopt) == false) progress->cancelled = true;
  }
  co_return ended.Take();
}

Async<Status> ExportRunner::Attempt(TableExport* state, BackupProgressPtr progress) {
  const Result<BackupStoragePtr> log = co_await OpenOwnLog(shard_, state->log_url);
  if (!log) co_return Fail(log.error());
  const Result<BackupStoragePtr> destination = shard_->env.backups->OpenOnTerms(state->order.url, state->order.terms);
  if (!destination) co_return Fail(destination.error());
  if (!state->place) {
    Result<PlaceOfExport> place = co_await FindPlace(state);
    if (place) place = co_await exports_->FixPlace(state->id, *place);
    if (!place) co_return Fail(std::move(place.error()));
    state->place = *std::move(place);
  }
  peer::LogBase base;
  if (!base.ParseFromString(state->place->base)) co_return Fail(table::MalformedRecord());
  progress->job.backup = base.id();

  co_await DeleteRuns(*log, state->id);
  ExportAttempt attempt(shard_, *log, *destination, state, progress);
  const Status made = co_await WhileReading(shard_, *log, progress, attempt.Run());
  // The runs may be those of the next maker.
  if (!progress->cancelled) co_await DeleteRuns(*log, state->id);
  co_return made;
}

// An incremental export begins with the base of its start, and follows the rounds beyond the later bases.
Async<Result<PlaceOfExport>> ExportRunner::FindPlace(const TableExport* state) {
  const ExportOrder& order = state->order;
  const Result<PlaceInLog> end = co_await FindTimeInLog(shard_, state->log_url, order.time_us);
  if (!end) co_return Fail(end.error());
  if (!order.is_incremental()) co_return PlaceOfExport{end->base.SerializeAsString(), end->stamp};
  Result<PlaceInLog> start = co_await FindTimeInLog(shard_, state->log_url, order.from_us);
  if (!start) co_return Fail(start.error());
  if (start->base.reader() != end->base.reader() || start->stamp > end->stamp)
    co_return Fail(Errc::kNotFound, "the log has a hole or a jump of the clocks between the two times: export in full");
  start->base.set_last_round(std::max(start->base.last_round(), end->base.last_round()));
  co_return PlaceOfExport{start->base.SerializeAsString(), end->stamp, start->stamp};
}

Async<> ExportRunner::DeleteRuns(BackupStoragePtr log, std::string id) {
  const Status deleted = co_await DeleteFolder(shard_->env.scope, std::move(log), FolderOfRuns(id));
  if (!deleted) shard_->env.log.Warn("table_export_files_not_deleted error={}", Quoted(deleted.error().message));
}

}  // namespace dynamo
