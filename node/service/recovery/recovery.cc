#include "node/service/recovery/recovery.h"

#include <fmt/format.h>

#include "common/base/error_phrases.h"
#include "common/base/text.h"
#include "node/env/async/awaited.h"
#include "node/service/backup/restored_tables.h"
#include "node/service/recovery/log_keeper.h"

namespace dynamo {
namespace {

constexpr Duration kPinRequestMax = std::chrono::seconds(15);
constexpr char kBackupsFolderFile[] = "folder";

Error DestinationIsLate() { return {Errc::kTimeout, "the destination of the log of tables does not answer"}; }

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

// The cluster takes its log back from a copy.
bool IsOriginalOf(const table::Definition& own, const table::Definition& logged) {
  return logged.restored_from != 0 && own.created_us < logged.created_us;
}

// Whether `own` has the history of `logged`, which has the same name in the log of another cluster. A table that an
// application has created anew does not. Which time of the log was restored is the administrator's choice.
bool Continues(const table::Definition& own, const table::Definition& logged) {
  if (own.state != table::State::kActive) return false;
  const bool is_restored = own.restored_from != 0;
  const bool is_seeded = own.replication && logged.replication;
  return is_restored || is_seeded || IsOriginalOf(own, logged);
}

Error RestoredFromOlderBackup(const std::string& table) {
  return {Errc::kConflict,
          fmt::format("the table {} was restored from a backup, and the log may go further. Delete the table and "
                      "restore it from the log before you take the log over; or use another folder",
                      table)};
}

// The ids of the backups in the folder whose tables are from the end of its log, or later.
Async<Result<std::vector<std::string>>> BackupsAfterEndOfLog(const ShardContext* shard, std::string url,
                                                             BackupStoragePtr log) {
  const Result<peer::LogState> state = co_await ReadLastState(std::move(log));
  if (!state) co_return Fail(state.error());
  const Result<BackupStoragePtr> folder = shard->env.backups->Open(url);
  if (!folder) co_return Fail(folder.error());
  const Result<std::vector<StoredBackup>> backups = co_await ReadBackups(*folder);
  if (!backups) co_return Fail(backups.error());
  const LogWindow window = IntervalsOf(*state);
  std::vector<std::string> ids;
  for (const auto& [id, manifest] : *backups) {
    if (manifest && (window.empty() || manifest->cut_us >= window.back().latest_us)) ids.push_back(id);
  }
  co_return ids;
}

Error NotRestored(const std::vector<std::string>& names) {
  const std::string others = names.size() == 1 ? "" : " and " + CountText(names.size() - 1, "other table");
  return {Errc::kConflict,
          fmt::format("the log has the table {}{}, which this cluster has not restored. Restore all tables of the log "
                      "before you take it over, and first delete those that were created anew under their names; or "
                      "use another folder",
                      names.front(), others)};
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

Async<Result<std::vector<table::Definition>>> Recovery::LastTablesOf(std::string url, BackupStoragePtr storage) {
  const Result<peer::LogState> state = co_await ReadLastState(storage);
  if (!state) co_return Fail(state.error());
  const std::vector<ServedTimes> served = ServedTimesOf(*state);
  if (served.empty()) co_return std::vector<table::Definition>();
  const ServedTimes& last = served.back();
  auto base = co_await ReadBackupFile<peer::BackupManifest>(storage, ManifestOf(last.base->id()));
  if (!base) co_return Fail(base.error());
  const PlaceInLog end{storage, *last.base, last.latest_us, last.StampAt(last.latest_us)};
  if (Status extended = co_await ExtendCut(shard_, end, &*base); !extended) co_return Fail(extended.error());
  co_return co_await ReadWholeTables(shard_, &*base, LogUrlOf(url));
}

// Otherwise the latest time of the log would lack the data of these tables.
Async<Status> Recovery::CheckHasTablesOf(std::string url, BackupStoragePtr storage) {
  const auto logged = co_await LastTablesOf(url, storage);
  if (!logged) co_return Fail(logged.error());
  const auto later_backups = co_await BackupsAfterEndOfLog(shard_, std::move(url), std::move(storage));
  if (!later_backups) co_return Fail(later_backups.error());
  std::vector<std::string> lacking;
  for (const table::Definition& table : *logged) {
    const Result<table::TablePtr> own = co_await tables_->Load(table.name, tables_->NewDeadline());
    if (!own && own.error().code != Errc::kNotFound) co_return Fail(own.error());
    if (!own || !Continues((*own)->definition, table)) lacking.push_back(table.name);
    if (!own || !IsRestoredFromABackup((*own)->definition) || IsOriginalOf((*own)->definition, table)) continue;
    const auto is_source = [&](const std::string& id) {
      return IsRestoredFrom((*own)->definition, id, table.schema.id);
    };
    if (std::ranges::none_of(*later_backups, is_source)) co_return Fail(RestoredFromOlderBackup(table.name));
  }
  if (lacking.empty()) co_return Status{};
  co_return Fail(NotRestored(lacking));
}

Async<Status> Recovery::PutOwner(BackupStoragePtr folder, std::string file) {
  peer::BackupFolder owner;
  owner.set_cluster(ToBytes(shard_->topology().cluster.value));
  co_return co_await folder->Put(file, EncodeBackupBlock(owner));
}

Async<Status> Recovery::InheritBackups(BackupStoragePtr folder, Bytes predecessor) {
  const auto owner = co_await ReadBackupFile<peer::BackupFolder>(folder, kBackupsFolderFile);
  if (!owner) {
    // The next backup writes a file that is missing, and reports one that is damaged.
    const Errc code = owner.error().code;
    if (code == Errc::kNotFound || code == Errc::kCorrupt) co_return Status{};
    co_return Fail(owner.error());
  }
  if (owner->cluster() != predecessor) co_return Status{};
  co_return co_await PutOwner(folder, kBackupsFolderFile);
}

Async<Status> Recovery::ClaimFolder(LogSettings settings) {
  const Result<StoredLog> there = co_await OpenLog(shard_, settings.url);
  if (there && there->is_own) co_return Status{};
  if (there && !settings.take_over) {
    co_return Fail(Errc::kWrongCluster,
                   fmt::format("{} has the log of another cluster: use another folder or, if that cluster is gone, "
                               "restore its tables and then take its log over ({})",
                               settings.url, phrase::kTakeOverOption));
  }
  if (!there && there.error().code != Errc::kNotFound) co_return Fail(there.error());
  if (there) {
    if (Status restored = co_await CheckHasTablesOf(settings.url, there->storage); !restored) co_return restored;
  }
  // What this cluster has logged there is gone, or another cluster has gone on from it.
  const Result<peer::LogState> stopped = co_await record_.Update([&settings](peer::LogState* state) {
    if (state->url().empty() || LogUrlOf(state->url()) != LogUrlOf(settings.url)) return false;
    ApplySettings({}, state->started_us(), state);
    return true;
  });
  if (!stopped) co_return Fail(stopped.error());
  const Result<BackupStoragePtr> storage = shard_->env.backups->Open(settings.url);
  if (!storage) co_return Fail(storage.error());
  // First, since a repeated request does nothing once the log is this cluster's.
  if (there) {
    if (Status inherited = co_await InheritBackups(*storage, there->owner); !inherited) co_return inherited;
  }
  co_return co_await PutOwner(*storage, kLogFolderFile);
}

Async<Result<uint32_t>> Recovery::LongestDays(std::string url) {
  const Result<peer::LogState> running = co_await record_.Read();
  if (!running) co_return Fail(running.error());
  const uint32_t days = running->url().empty() ? 0 : running->days();
  if (days != 0 && LogUrlOf(running->url()) == LogUrlOf(url)) co_return days;
  const Result<StoredLog> there = co_await OpenLog(shard_, std::move(url));
  if (!there && there.error().code != Errc::kNotFound) co_return Fail(there.error());
  const Result<peer::LogState> stored = there ? co_await ReadLastState(there->storage) : peer::LogState();
  if (!stored) co_return Fail(stored.error());
  const uint32_t longest = std::max(days, stored->days());
  co_return longest != 0 ? longest : LogSettings::kDaysByDefault;
}

Async<Result<LogStatus>> Recovery::SetLog(LogSettings settings) {
  const bool stops = settings.url.empty();
  if (Status serving = shard_->CheckServing(); !serving) co_return Fail(std::move(serving.error()));
  if (!stops && settings.days > LogSettings::kDaysMax)
    co_return Fail(Errc::kInvalidArgument, fmt::format("the log keeps 1 to {} days", LogSettings::kDaysMax));
  if (!stops) {
    const Result<uint32_t> days = settings.days != 0 ? settings.days : co_await LongestDays(settings.url);
    if (!days) co_return Fail(days.error());
    settings.days = *days;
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
  if (changes) tables_->catalog()->RefreshSoon();  // The jobs of the log learn of it from there.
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

template <class T>
Async<Result<T>> Recovery::AfterOthers(Async<Result<T>> work, TimePoint deadline) {
  const Result<KeyLocks::Guard> turn = co_await turns_.Lock();
  if (!turn) co_return Fail(Errc::kOverloaded, "overload: too many requests wait for the destination of the log");
  if (shard_->Now() >= deadline) co_return Fail(DestinationIsLate());
  co_return co_await std::move(work);
}

template <class T>
Async<Result<T>> Recovery::InTurn(Async<Result<T>> work) {
  const TimePoint deadline = shard_->Now() + kPinRequestMax;
  const Awaited<Result<T>> result(shard_->env.scope);
  shard_->env.scope->Spawn(PassResult(AfterOthers(std::move(work), deadline), result));
  if (!co_await result.WaitUntil(shard_->env.clock, deadline)) co_return Fail(DestinationIsLate());
  co_return result.Take();
}

Async<Result<Pin>> Recovery::CreatePin(std::string name, table::TablePtr table, table::TableSize size) {
  peer::LogPin pin;
  pin.set_name(std::move(name));
  pin.set_definition(table::Encode(table->definition));
  pin.set_items(size.items);
  pin.set_bytes(size.bytes);
  return InTurn(WritePin(std::move(pin), shard_->Now() + kPinRequestMax));
}

Async<Result<Pin>> Recovery::LoadPin(std::string id) { return InTurn(ReadOnePin(std::move(id))); }

Async<Result<std::vector<Pin>>> Recovery::ListPins() { return InTurn(ReadAllPins()); }

Async<Status> Recovery::DeletePin(std::string id) { return InTurn(RemovePin(std::move(id))); }

Async<Result<Pin>> Recovery::WritePin(peer::LogPin pin, TimePoint deadline) {
  const Result<RunningLog> log = co_await OpenRunningLog();
  if (!log) co_return Fail(log.error());
  if (!IsCurrent(log->state)) co_return Fail(Errc::kConflict, "the log of tables waits for a base");
  const auto others = co_await log->storage->List("pins");
  if (!others) co_return Fail(others.error());
  if (others->size() >= kPinsMax)
    co_return Fail(Errc::kTooLarge, fmt::format("there is a limit of {} backups of tables", kPinsMax));
  if (shard_->Now() >= deadline) co_return Fail(DestinationIsLate());
  pin.set_reader(log->state.reader());
  if (Status chosen = co_await ChooseCut(&pin); !chosen) co_return Fail(std::move(chosen.error()));
  const std::string id = NewPinId(pin.time_us(), shard_->env.random->Secret());
  if (Status put = co_await log->storage->Put(PinFileOf(id), EncodeBackupBlock(pin)); !put)
    co_return Fail(std::move(put.error()));
  co_return PinOf(id, pin, log->state);
}

Async<Result<Pin>> Recovery::ReadOnePin(std::string id) {
  const Result<RunningLog> log = co_await OpenRunningLog();
  if (!log) co_return Fail(log.error());
  Result<Pin> pin = (co_await ReadPin(log->storage, id)).and_then([&](const peer::LogPin& stored) {
    return PinOf(id, stored, log->state);
  });
  if (pin || pin.error().code != Errc::kCorrupt) co_return pin;
  co_return Pin{id, "damaged", {}, {}, 0, Pin::State::kLost};
}

Async<Result<std::vector<Pin>>> Recovery::ReadAllPins() {
  std::vector<Pin> pins;
  const Result<RunningLog> log = co_await OpenRunningLog();
  if (!log && log.error().code == NoLog().code && record_.last_seen().url().empty()) co_return pins;
  if (!log) co_return Fail(log.error());
  if (Status read = co_await ReadPins(shard_, log->storage, &pins_); !read) co_return Fail(std::move(read.error()));
  for (const auto& [id, summary] : pins_) {
    if (Result<Pin> pin = summary ? PinOf(id, *summary, log->state) : Fail(summary.error()))
      pins.push_back(*std::move(pin));
  }
  co_return pins;
}

Async<Status> Recovery::RemovePin(std::string id) {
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
  const Result<RunningLog> log = co_await InTurn(OpenRunningLog());
  if (!log) co_return Fail(log.error());
  table::Definition target = AsEmptyTable(std::move(restore.target));
  target.restored_by = shard_->env.random->Secret() | 1;
  target.restored_from = 0;
  target.restoring = {log->state.url(), restore.source_id, restore.pin.empty() ? restore.time_us : 0, restore.pin};
  co_return co_await tables_->Create(std::move(target), tables_->NewDeadline());
}

}  // namespace dynamo
