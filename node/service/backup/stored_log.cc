#include "node/service/backup/stored_log.h"

#include <fmt/format.h>

#include <span>

#include "node/core/table/definition.h"
#include "node/core/table/item/codec.h"
#include "node/env/async/task_group.h"
#include "node/service/backup/feed_reader.h"

namespace dynamo {
namespace {

constexpr size_t kLogFilesAtOnce = 16;
constexpr Duration kRoundAwaitedFor = std::chrono::minutes(1), kLookForRoundEvery = std::chrono::seconds(1);

// The first kLogFilesAtOnce of the names.
template <class Message>
Async<std::vector<Result<Message>>> ReadSomeFiles(const ShardContext& shard, const BackupStoragePtr& storage,
                                                  std::span<const std::string> names) {
  std::vector<Async<Result<Message>>> reads;
  for (const std::string& name : names.first(std::min(names.size(), kLogFilesAtOnce)))
    reads.push_back(ReadBackupFile<Message>(storage, name));
  return AwaitAll(shard.env.scope, std::move(reads));
}

bool IsGoneOrDamaged(const Error& error) { return error.code == Errc::kNotFound || error.code == Errc::kCorrupt; }

// The names of the last two folders that have rounds. The rounds since the last base are all there.
Async<Result<std::vector<std::string>>> ListLastRounds(BackupStoragePtr storage) {
  const auto bases = co_await ListFiles(storage, "manifests");
  if (!bases) co_return Fail(bases.error());
  uint64_t first_round = 0;
  for (const std::string& name : *bases) first_round = std::max(first_round, RoundInName(name).value_or(0));
  // The first round of that base may not be written yet.
  const uint64_t first = (std::max<uint64_t>(first_round, 1) - 1) / kRoundsPerFolder;
  std::vector<std::string> earlier, last;
  for (uint64_t folder = first;; ++folder) {
    auto names = co_await storage->List(LogFolderOf("rounds", folder));
    if (!names) co_return names;
    if (names->empty() && folder > first) break;
    earlier = std::exchange(last, *std::move(names));
  }
  earlier.insert(earlier.end(), last.begin(), last.end());
  co_return earlier;
}

Result<peer::LogPin> SummaryOfPin(peer::LogPin pin) {
  return table::Decode<table::Definition>(pin.definition()).map([&pin](const table::Definition& table) {
    pin.set_definition(table::Encode(table::Definition{table.name, {table.schema.id, {}}}));
    return peer::LogPin(pin);  // A copy frees the space of the definition.
  });
}

std::string DescribeWindow(const LogWindow& window) {
  constexpr size_t kNamedMax = 8;
  if (window.empty()) return "the log has no base yet";
  std::string text = window.size() > kNamedMax ? "the latest times in the log are" : "the log has the times";
  for (size_t i = window.size() - std::min(window.size(), kNamedMax); i < window.size(); ++i) {
    text += fmt::format(" from {} to {}{}", FormatLogTime(window[i].earliest_us), FormatLogTime(window[i].latest_us),
                        i + 1 < window.size() ? ", and after a hole" : "");
  }
  return text;
}

}  // namespace

Async<Result<StoredLog>> OpenLog(const ShardContext* shard, std::string url) {
  const Result<BackupStoragePtr> outer = shard->env.backups->Open(url);
  if (!outer) co_return Fail(outer.error());
  const auto folder = co_await ReadBackupFile<peer::BackupFolder>(*outer, kLogFolderFile);
  if (!folder && folder.error().code == Errc::kNotFound)
    co_return Fail(Errc::kNotFound, "there is no log of tables in " + url);
  if (!folder) co_return Fail(folder.error());
  const Result<BackupStoragePtr> storage = shard->env.backups->Open(LogUrlOf(url));
  if (!storage) co_return Fail(storage.error());
  const bool is_own = shard->has_topology() && folder->cluster() == ToBytes(shard->topology().cluster.value);
  co_return StoredLog{*storage, is_own, folder->cluster()};
}

Async<Result<std::vector<std::string>>> ListRoundsFrom(BackupStoragePtr storage, uint64_t first) {
  auto names = co_await ListLastRounds(std::move(storage));
  if (names) std::erase_if(*names, [first](const std::string& name) { return RoundInName(name) < first; });
  co_return names;
}

Async<Result<peer::LogState>> ReadLastState(BackupStoragePtr storage, std::string* damage) {
  const auto names = co_await ListLastRounds(storage);
  if (!names) co_return Fail(names.error());
  Result<peer::LogState> state;
  for (auto name = names->rbegin(); name != names->rend(); ++name) {
    if (!RoundInName(*name)) continue;
    state = (co_await ReadBackupFile<peer::LogRound>(storage, *name)).map([](const peer::LogRound& round) {
      return round.state();
    });
    if (state || !IsGoneOrDamaged(state.error())) break;
    if (damage != nullptr) *damage = "the latest changes are lost: " + state.error().message;
  }
  co_return state;
}

LogWindow IntervalsOf(const peer::LogState& state) {
  LogWindow window;
  for (const auto& [earliest, latest] : WindowOf(state)) window.push_back({earliest, latest});
  return window;
}

// ---- Pins

Async<Result<peer::LogPin>> ReadPin(BackupStoragePtr storage, std::string id) {
  Result<peer::LogPin> pin = Fail(Errc::kNotFound, "");
  if (IsPinId(id)) pin = co_await ReadBackupFile<peer::LogPin>(std::move(storage), PinFileOf(id));
  if (!pin && pin.error().code == Errc::kNotFound) pin.error().message = "the log has no pin " + id;
  co_return pin;
}

Async<Status> ReadPins(const ShardContext* shard, BackupStoragePtr storage, PinSummaries* known) {
  const size_t id_begins = PinFileOf("").size();
  auto names = co_await storage->List("pins");
  if (!names) co_return Fail(names.error());
  std::erase_if(*known, [&names](const auto& pin) {
    return !pin.second || !std::ranges::binary_search(*names, PinFileOf(pin.first));
  });
  std::erase_if(*names, [&](const std::string& name) {
    return !IsPinId(name.substr(id_begins)) || known->contains(name.substr(id_begins));
  });
  for (size_t next = 0; next < names->size();) {
    for (Result<peer::LogPin>& pin :
         co_await ReadSomeFiles<peer::LogPin>(*shard, storage, std::span(*names).subspan(next))) {
      const std::string& name = (*names)[next++];
      if (!pin) {
        if (!IsGoneOrDamaged(pin.error())) co_return Fail(std::move(pin.error()));
        if (pin.error().code != Errc::kCorrupt) continue;
      }
      (*known)[name.substr(id_begins)] = pin.and_then(SummaryOfPin);
    }
  }
  co_return Status{};
}

Async<> ListLog(const ShardContext* shard, std::string url, BackupListing* listing) {
  const Result<StoredLog> log = co_await OpenLog(shard, std::move(url));
  if (!log) {
    if (log.error().code != Errc::kNotFound) listing->log_error = log.error().message;
    co_return;
  }
  const Result<peer::LogState> state = co_await ReadLastState(log->storage, &listing->log_error);
  PinSummaries pins;
  const Status read = co_await ReadPins(shard, log->storage, &pins);
  if (!state || !read) listing->log_error = (state ? read.error() : state.error()).message;
  listing->log_cluster = ToString(ClusterId{ByteReader(log->owner).Hash()});
  if (state) {
    listing->log = IntervalsOf(*state);
    listing->log_rounds = state->next_round();
  }
  for (const auto& [id, pin] : pins) {
    const auto table = table::Decode<table::Definition>(pin ? pin->definition() : "");
    listing->pins.push_back(table ? PinSummary{id, pin->name(), table->name, pin->time_us()}
                                  : PinSummary{id, pin.error().message, ""});
  }
}

// ---- Cuts

Async<Result<PlaceInLog>> FindInLog(const ShardContext* shard, BackupJob job) {
  const Result<StoredLog> log = co_await OpenLog(shard, job.url);
  if (!log) co_return Fail(log.error());
  Result<peer::LogPin> pin;
  if (!job.pin.empty()) pin = co_await ReadPin(log->storage, job.pin);
  if (!pin) co_return Fail(pin.error());
  for (const TimePoint until = shard->Now() + kRoundAwaitedFor;;) {
    std::string damage;
    const Result<peer::LogState> state = co_await ReadLastState(log->storage, &damage);
    if (!state) co_return Fail(state.error());
    if (!damage.empty() && job.at_us == BackupJob::kLatest) co_return Fail(Errc::kCorrupt, damage);
    const std::vector<ServedTimes> served = ServedTimesOf(*state);
    const WallMicros latest = served.empty() ? 0 : served.back().latest_us;
    const WallMicros time = !job.pin.empty() ? pin->time_us() : job.at_us == BackupJob::kLatest ? latest : job.at_us;
    const bool may_come =
        log->is_own && IsCurrent(*state) && time > latest &&
        time <= TimeOfCuts(*shard) + static_cast<WallMicros>(shard->config->log_round_interval.count());
    if (!job.pin.empty()) {
      if (const peer::LogBase* const base = BaseFor(*state, *pin))
        co_return PlaceInLog{log->storage, *base, time, pin->cut()};
    } else if (!may_come && !served.empty()) {
      // Tools ask for the latest state by its time, in whole milliseconds.
      const bool is_latest = time >= served.back().earliest_us && time <= latest && latest - time < 1000;
      if (const std::optional<ServedTimes> found = is_latest ? served.back() : FindTime(*state, time))
        co_return PlaceInLog{log->storage, *found->base, time, found->StampAt(time)};
    }
    if (!may_come || shard->Now() >= until) {
      co_return Fail(Errc::kNotFound,
                     fmt::format("{} cannot be restored: {}", time == 0 ? "the latest time" : FormatLogTime(time),
                                 DescribeWindow(IntervalsOf(*state))));
    }
    co_await shard->env.Sleep(kLookForRoundEvery);
  }
}

Async<> AwaitTimeInLog(const ShardContext* shard, std::string url, WallMicros time) {
  const Duration patience = 3 * shard->config->log_round_interval;
  const Result<StoredLog> log = co_await OpenLog(shard, std::move(url));
  if (!log || !log->is_own) co_return;
  for (const TimePoint until = shard->Now() + patience; shard->Now() < until;) {
    const Result<peer::LogState> state = co_await ReadLastState(log->storage);
    const LogWindow window = state ? IntervalsOf(*state) : LogWindow();
    if (window.empty() || !IsCurrent(*state) || window.back().latest_us >= time) co_return;
    // A log that was stopped looks current in its folder.
    if (time - window.back().latest_us > static_cast<WallMicros>(patience.count())) co_return;
    co_await shard->env.Sleep(kLookForRoundEvery);
  }
}

Async<Status> ExtendCut(const ShardContext* shard, PlaceInLog place, peer::BackupManifest* manifest) {
  const peer::LogBase& base = place.base;
  CutExtension cut(base, manifest->cut(), place.stamp, place.time_us);
  for (uint64_t folder = base.first_round() / kRoundsPerFolder;
       !cut.is_whole() && folder <= base.last_round() / kRoundsPerFolder; ++folder) {
    auto names = co_await place.storage->List(LogFolderOf("rounds", folder));
    if (!names) co_return Fail(names.error());
    std::erase_if(*names, [&base](const std::string& name) {
      const std::optional<uint64_t> round = RoundInName(name);
      return !round || *round < base.first_round() || *round > base.last_round();
    });
    for (size_t next = 0; !cut.is_whole() && next < names->size(); next += kLogFilesAtOnce) {
      for (const auto& round :
           co_await ReadSomeFiles<peer::LogRound>(*shard, place.storage, std::span(*names).subspan(next))) {
        // The gap shows whether the cut needs it.
        if (!round) {
          if (IsGoneOrDamaged(round.error())) continue;
          co_return Fail(round.error());
        }
        if (!cut.is_whole()) cut.Add(*round);
      }
    }
  }
  co_return std::move(cut).Finish().map(
      [manifest](peer::TableCut whole) { *manifest->mutable_cut() = std::move(whole); });
}

}  // namespace dynamo
