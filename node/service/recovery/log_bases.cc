#include "node/service/recovery/log_bases.h"

#include "node/service/backup/backup_creation.h"
#include "node/service/backup/backup_deletion.h"
#include "node/service/values/table/leader_job.h"
#include "node/service/values/table/tables.h"

namespace dynamo {
namespace {

constexpr int kTidiesPerDay = 144;
constexpr Duration kCatalogAwaitedFor = std::chrono::minutes(10);

BackupProgressPtr JobInLog(const peer::LogState& state, std::string base) {
  const auto progress = std::make_shared<BackupProgress>();
  progress->job.url = LogUrlOf(state.url());
  progress->job.backup = std::move(base);
  return progress;
}

}  // namespace

LogBases::LogBases(const BackupNode* node, LogRecord* record, std::function<void()> on_base)
    : node_(node),
      shard_(node->shard),
      record_(record),
      on_base_(std::move(on_base)),
      job_(shard_->env, {{shard_->config->log_round_interval / 2, 30 * shard_->config->log_round_interval}, &failures_},
           [this] { return Turn(); }) {}

void LogBases::OnRound() {
  const Duration day = shard_->config->log_day;
  if (NeedsBase(record_->last_seen(), TimeOfCuts(*shard_), day)) job_.Wake();
  if (std::exchange(tidies_, true)) return;
  shard_->env.scope->Spawn(table::KeepDeletingOld(node_->tables->calls()->shard(), day, day / kTidiesPerDay,
                                                  "table_log_retention_waits", [this] { return Tidy(); }));
}

void LogBases::OnState() {
  if (making_ != nullptr && record_->last_seen().reader() != making_for_) making_->cancelled = true;
}

// ---- Bases

Async<Result<Duration>> LogBases::Turn() {
  if (!co_await node_->tables->calls()->NodeLeads(table::kCatalogPartition)) co_return Job::kUntilWoken;
  const Result<peer::LogState> state = co_await record_->Read();
  if (!state) co_return Fail(state.error());
  if (!NeedsBase(*state, TimeOfCuts(*shard_), shard_->config->log_day)) co_return Job::kUntilWoken;
  const Status made = co_await record_->NoteOutcome(&peer::LogState::mutable_base_error, co_await MakeBase(*state));
  co_return made.map([] { return Job::kUntilWoken; });
}

Async<Status> LogBases::MakeBase(peer::LogState state) {
  const Result<BackupStoragePtr> storage = co_await OpenOwnLog(shard_, state.url());
  if (!storage) co_return Fail(storage.error());
  making_ = JobInLog(state, NewBaseId(state.next_round(), shard_->env.random->Secret()));
  making_->job.full = NeedsFullBase(state, TimeOfCuts(*shard_), shard_->config->log_day);
  making_for_ = state.reader();
  BackupCreation creation(node_, *storage, making_, BackupCreation::Purpose::kBase);
  const Status made = co_await creation.Run();
  if (std::exchange(making_, nullptr)->cancelled) co_return Status{};
  if (!made) co_return Fail(made.error().code, "cannot make a base: " + made.error().message);

  const peer::BackupManifest& manifest = creation.manifest();
  peer::LogBase base;
  base.set_id(manifest.id());
  base.set_reader(state.reader());
  base.set_first_round(state.next_round());
  base.set_cut(manifest.cut().stamp());
  base.set_closed(base.cut());
  base.set_time_us(manifest.cut().time_us());
  for (const peer::BackedUpPart& part : manifest.parts()) {
    for (const peer::BackupPack& pack : part.packs()) base.set_bytes(base.bytes() + pack.bytes_used());
  }
  co_return co_await AddBase(std::move(base));
}

// A base may have taken hours, so a catalog that is away for a moment does not lose it.
Async<Status> LogBases::AddBase(peer::LogBase base) {
  for (const TimePoint until = shard_->Now() + kCatalogAwaitedFor;;) {
    const Result<peer::LogState> stored = co_await record_->Update([&base](peer::LogState* state) {
      if (state->reader() != base.reader() || state->has_new_base()) return false;
      *state->mutable_new_base() = base;
      return true;
    });
    if (stored) break;
    if (shard_->Now() >= until) co_return Fail(stored.error());
    co_await shard_->env.Sleep(std::chrono::seconds(1));
  }
  shard_->env.log.Info("table_log_base_made base={} time={} bytes={}", base.id(), FormatLogTime(base.time_us()),
                       base.bytes());
  on_base_();
  co_return Status{};
}

// ---- Retention

Async<Status> LogBases::Tidy() {
  if (record_->last_seen().url().empty() || !co_await node_->tables->calls()->NodeLeads(table::kCatalogPartition))
    co_return Status{};
  Result<peer::LogState> state = co_await record_->Read();
  if (!state) co_return Fail(state.error());
  const WallMicros now = TimeOfCuts(*shard_), day = static_cast<WallMicros>(shard_->config->log_day.count());
  const auto expired = [now, day](const peer::LogState& of) {
    return ExpiredBases(of, now - std::min(now, of.days() * day), now);
  };
  // The window of a log that stands still stays as it is.
  if (!IsCurrent(*state) || (!state->untidy() && expired(*state) == 0)) co_return Status{};
  const Result<BackupStoragePtr> storage = co_await OpenOwnLog(shard_, state->url());
  if (!storage) co_return Fail(storage.error());
  const Result<std::set<std::string>> needed = co_await NeededBases(*storage, *state);
  if (!needed) co_return Fail(needed.error());
  const uint64_t reader = state->reader();
  state = co_await record_->Update(
      [&](peer::LogState* of) { return of->reader() == reader && Retain(expired(*of), *needed, of); });
  if (!state) co_return Fail(state.error());
  if (state->reader() != reader || !state->untidy()) co_return Status{};

  if (Status deleted = co_await DeleteBases(*storage, *state); !deleted) co_return deleted;
  const Result<uint64_t> first_folder = co_await DeleteRounds(*storage, *state);
  if (!first_folder) co_return Fail(first_folder.error());
  const Result<peer::LogState> stored = co_await record_->Update([&](peer::LogState* of) {
    if (of->reader() != reader) return false;
    of->set_first_folder(*first_folder);
    of->set_untidy(!std::ranges::equal(of->bases(), state->bases(), {}, &peer::LogBase::id, &peer::LogBase::id));
    return true;
  });
  co_return stored.map([](const peer::LogState&) {});
}

Async<Result<std::set<std::string>>> LogBases::NeededBases(BackupStoragePtr storage, peer::LogState state) {
  PinSummaries pins;
  if (Status read = co_await ReadPins(shard_, storage, &pins); !read) co_return Fail(std::move(read.error()));
  const Result<RunningBackups> running = co_await ReadRunning(storage, shard_->CorrectedWallTime());
  if (!running) co_return Fail(running.error());
  std::set<std::string> needed;
  for (const auto& [id, pin] : pins) {
    if (!pin) continue;
    if (const peer::LogBase* const base = BaseFor(state, *pin)) needed.insert(base->id());
  }
  for (const auto& [id, mark] : running->alive) {
    if (mark.reads()) needed.insert(mark.parent());
  }
  co_return needed;
}

// Also those that were never added. One that began after the last base may still be.
Async<Status> LogBases::DeleteBases(BackupStoragePtr storage, peer::LogState state) {
  const auto names = co_await ListFiles(storage, "manifests");
  if (!names) co_return Fail(names.error());
  for (const std::string& name : *names) {
    const std::optional<uint64_t> round = RoundInName(name);
    const auto is_it = [&name](const peer::LogBase& base) { return ManifestOf(base.id()) == name; };
    if (!round || *round >= state.bases().rbegin()->first_round() || std::ranges::any_of(state.bases(), is_it))
      continue;
    if (Status deleted = co_await storage->Delete(name); !deleted) co_return deleted;
  }
  co_return co_await DeleteUnused(shard_, storage, JobInLog(state, ""));
}

Async<Result<uint64_t>> LogBases::DeleteRounds(BackupStoragePtr storage, peer::LogState state) {
  uint64_t first_left = state.bases().rbegin()->first_round() / kRoundsPerFolder;
  for (uint64_t folder = first_left; folder-- > state.first_folder();) {
    if (IsFolderNeeded(state, folder)) {
      first_left = folder;
      continue;
    }
    for (const char* const kind : {"rounds", "changes"}) {
      const Status deleted = co_await DeleteFolder(shard_->env.scope, storage, LogFolderOf(kind, folder));
      if (!deleted) co_return Fail(deleted.error());
    }
  }
  co_return first_left;
}

}  // namespace dynamo
