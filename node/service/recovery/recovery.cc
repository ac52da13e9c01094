#include "node/service/recovery/recovery.h"

#include <fmt/format.h>

#include "common/base/text.h"
#include "node/service/backup/restored_tables.h"
#include "node/service/recovery/log_keeper.h"

namespace dynamo {
namespace {

Error NoLog() {
  return {Errc::kUnsupported, "the cluster has no log of tables; start one with dynamoctl backup log URL"};
}

Result<Pin> PinOf(const std::string& id, const peer::LogPin& stored, const peer::LogState& state) {
  Result<table::Definition> table = table::Decode<table::Definition>(stored.definition());
  if (!table) return Fail(table.error().code, PinFileOf(id) + ": " + table.error().message);
  const Pin::State reached = BaseFor(state, stored) != nullptr   ? Pin::State::kAvailable
                             : stored.reader() == state.reader() ? Pin::State::kCreating
                                                                 : Pin::State::kLost;
  return Pin{id, stored.name(), *std::move(table), {stored.items(), stored.bytes()}, stored.time_us(), reached};
}

// Another folder has nothing of the present one.
void ApplySettings(const LogSettings& settings, WallMicros now, peer::LogState* state) {
  if (state->url().empty() || settings.url.empty() || LogUrlOf(state->url()) != LogUrlOf(settings.url)) {
    EndReader(state);
    peer::LogState fresh;
    *fresh.mutable_old_readers() = state->old_readers();
    fresh.set_started_us(now);
    *state = std::move(fresh);
  }
  state->set_url(settings.url);
  state->set_days(settings.days);
}

}  // namespace

// ---- The log

LogStatus Recovery::LastSeenLog() const {
  return shard_->has_topology() ? StatusOfLog(record_.last_seen(), TimeOfCuts(*shard_)) : LogStatus();
}

Async<Result<LogStatus>> Recovery::ReadLog() {
  co_return (co_await record_.Read()).map([this](const peer::LogState& state) {
    return StatusOfLog(state, TimeOfCuts(*shard_));
  });
}

Async<Status> Recovery::ClaimFolder(LogSettings settings) {
  const Result<StoredLog> there = co_await OpenLog(shard_, settings.url);
  if (there && there->is_own) co_return Status{};
  if (there && !settings.take_over) {
    co_return Fail(Errc::kWrongCluster, settings.url +
                                            " has the log of another cluster: use another folder or, if that "
                                            "cluster is gone, take its log over (--take-over)");
  }
  if (!there && there.error().code != Errc::kNotFound) co_return Fail(there.error());
  // What this cluster has logged there is gone, or another cluster has gone on from it.
  const Result<peer::LogState> stopped = co_await record_.Update([&settings](peer::LogState* state) {
    if (state->url().empty() || LogUrlOf(state->url()) != LogUrlOf(settings.url)) return false;
    ApplySettings({}, state->started_us(), state);
    return true;
  });
  if (!stopped) co_return Fail(stopped.error());
  const Result<BackupStoragePtr> storage = shard_->env.backups->Open(settings.url);
  if (!storage) co_return Fail(storage.error());
  peer::BackupFolder folder;
  folder.set_cluster(ToBytes(shard_->topology().cluster.value));
  co_return co_await (*storage)->Put(kLogFolderFile, EncodeBackupBlock(folder));
}

Async<Result<LogStatus>> Recovery::SetLog(LogSettings settings) {
  const bool stops = settings.url.empty();
  if (Status serving = shard_->CheckServing(); !serving) co_return Fail(std::move(serving.error()));
  if (!stops && (settings.days == 0 || settings.days > LogSettings::kDaysMax))
    co_return Fail(Errc::kInvalidArgument, fmt::format("the log keeps 1 to {} days", LogSettings::kDaysMax));
  if (!stops) {
    const Status upgraded = CheckMembersSupport(*shard_->view(), kRelease030Version, "the log of tables");
    if (!upgraded) co_return Fail(Errc::kUnsupported, upgraded.error().message);
    Status ready = co_await ClaimFolder(settings);
    if (ready) ready = co_await tables_->EnsureType();
    if (!ready) co_return Fail(std::move(ready.error()));
  }
  bool changes = false;
  const Result<peer::LogState> state = co_await record_.Update([&](peer::LogState* now) {
    changes = now->url() != settings.url || (!stops && now->days() != settings.days);
    if (changes) ApplySettings(settings, TimeOfCuts(*shard_), now);
    return changes;
  });
  if (!state) co_return Fail(state.error());
  if (changes && stops) shard_->env.log.Info("table_log_stopped");
  if (changes && !stops) shard_->env.log.Info("table_log_started url={} days={}", Quoted(settings.url), settings.days);
  co_return StatusOfLog(*state, TimeOfCuts(*shard_));
}

Async<Result<Recovery::RunningLog>> Recovery::OpenRunningLog() {
  Result<peer::LogState> state = co_await record_.Read();
  if (!state) co_return Fail(std::move(state.error()));
  if (state->url().empty()) co_return Fail(NoLog());
  const Result<BackupStoragePtr> storage = co_await OpenOwnLog(shard_, state->url());
  if (storage) co_return RunningLog{*std::move(state), *storage};
  // A folder that is missing says nothing about a pin.
  const Errc code = storage.error().code;
  co_return Fail(
      storage.error().WithCode(code == Errc::kNotFound || code == Errc::kWrongCluster ? Errc::kStorage : code));
}

// ---- Pins

Async<Status> Recovery::ChooseCut(peer::LogPin* pin) {
  table::TableCalls& calls = *tables_->calls();
  const table::TableCalls::Seals clocks = co_await calls.SealAll({});
  if (Status all = table::CheckAllSealed(clocks); !all) co_return all;
  pin->set_cut(table::HighestClock(clocks));
  pin->set_time_us(std::min(pin->cut(), TimeOfCuts(*shard_)));
  co_return table::CheckAllSealed(co_await calls.SealAll({pin->cut()}));
}

Async<Result<Pin>> Recovery::CreatePin(std::string name, table::TablePtr table, table::TableSize size) {
  const Result<RunningLog> log = co_await OpenRunningLog();
  if (!log) co_return Fail(log.error());
  if (!IsCurrent(log->state)) co_return Fail(Errc::kConflict, "the log of tables waits for a base");
  const auto others = co_await log->storage->List("pins");
  if (!others) co_return Fail(others.error());
  if (others->size() >= kPinsMax)
    co_return Fail(Errc::kTooLarge, fmt::format("there is a limit of {} backups of tables", kPinsMax));
  peer::LogPin pin;
  pin.set_name(std::move(name));
  pin.set_reader(log->state.reader());
  pin.set_definition(table::Encode(table->definition));
  pin.set_items(size.items);
  pin.set_bytes(size.bytes);
  if (Status chosen = co_await ChooseCut(&pin); !chosen) co_return Fail(std::move(chosen.error()));
  const std::string id = NewPinId(pin.time_us(), shard_->env.random->Secret());
  if (Status put = co_await log->storage->Put(PinFileOf(id), EncodeBackupBlock(pin)); !put)
    co_return Fail(std::move(put.error()));
  co_return PinOf(id, pin, log->state);
}

Async<Result<Pin>> Recovery::LoadPin(std::string id) {
  const Result<RunningLog> log = co_await OpenRunningLog();
  if (!log) co_return Fail(log.error());
  co_return (co_await ReadPin(log->storage, id)).and_then([&](const peer::LogPin& pin) {
    return PinOf(id, pin, log->state);
  });
}

Async<Result<std::vector<Pin>>> Recovery::ListPins() {
  std::vector<Pin> pins;
  const Result<RunningLog> log = co_await OpenRunningLog();
  if (!log && log.error().code == NoLog().code && record_.last_seen().url().empty()) co_return pins;
  if (!log) co_return Fail(log.error());
  const auto stored = co_await ReadPins(shard_, log->storage);
  if (!stored) co_return Fail(stored.error());
  for (const auto& [id, one] : *stored) {
    Result<Pin> pin = PinOf(id, one, log->state);
    if (!pin) co_return Fail(std::move(pin.error()));
    pins.push_back(*std::move(pin));
  }
  co_return pins;
}

Async<Status> Recovery::DeletePin(std::string id) {
  const Result<RunningLog> log = co_await OpenRunningLog();
  if (!log) co_return Fail(log.error());
  // A damaged pin can be deleted, too.
  if (const auto pin = co_await ReadPin(log->storage, id); !pin && pin.error().code != Errc::kCorrupt)
    co_return Fail(pin.error());
  const auto waiting = co_await ReadWaitingRestores(tables_);
  if (!waiting) co_return Fail(waiting.error());
  for (const table::TablePtr& table : *waiting) {
    if (table->definition.restoring->pin == id)
      co_return Fail(Errc::kConflict, "table " + table->definition.name + " is being restored from this backup");
  }
  co_return co_await log->storage->Delete(PinFileOf(id));
}

// ---- Restores

Async<Result<table::Definition>> Recovery::StartRestore(TableRestore restore) {
  const Result<peer::LogState> state = co_await record_.Read();
  if (!state) co_return Fail(state.error());
  if (state->url().empty()) co_return Fail(NoLog());
  table::Definition target = AsEmptyTable(std::move(restore.target));
  target.restored_by = shard_->env.random->Secret() | 1;
  target.restored_from = 0;
  target.restoring = {state->url(), restore.source_id, restore.pin.empty() ? restore.time_us : 0, restore.pin};
  co_return co_await tables_->Create(std::move(target), tables_->NewDeadline());
}

}  // namespace dynamo
