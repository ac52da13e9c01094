#include "node/service/recovery/log_keeper.h"

#include "node/service/values/table/backlog_limit.h"
#include "node/service/values/table/tables.h"

namespace dynamo {
namespace {

constexpr char kKeyOfLogSettings[] = "log/settings";

Bytes EncodeLogSettings(const peer::LogState& state) {
  peer::LogState settings;
  settings.set_url(state.url());
  settings.set_days(state.days());
  return settings.SerializeAsString();
}

}  // namespace

LogStatus StatusOfLog(const peer::LogState& state, WallMicros now) {
  LogStatus status;
  if (state.url().empty()) return status;
  status.url = state.url();
  status.days = state.days();
  status.window = IntervalsOf(state);
  const WallMicros latest = status.window.empty() ? state.started_us() : status.window.back().latest_us;
  // A cluster does not show times that are yet to come.
  std::erase_if(status.window, [latest](const LogInterval& interval) { return interval.earliest_us > latest; });
  status.is_current = IsCurrent(state) && !status.window.empty();
  status.lag = Duration(now - std::min(now, latest));
  status.ahead = Duration(state.ahead_us());
  status.backlog_bytes = state.backlog_bytes();
  status.error = state.round_error().empty() ? state.base_error() : state.round_error();
  status.restore_error = state.restore_error();
  return status;
}

LogKeeper::LogKeeper(const BackupNode* node, LogRecord* record, Backups::RunRestore restore,
                     std::function<void()> on_refresh)
    : shard_(node->shard),
      record_(record),
      rounds_(node, record, [this] { bases_.OnRound(); }),
      bases_(node, record, [this] { rounds_.Hurry(); }),
      restores_(node, record, std::move(restore)),
      on_refresh_(std::move(on_refresh)),
      lag_(shard_->env.metrics->gauge("dynamo_table_log_lag_seconds",
                                      "Age of the latest time to which the log can restore tables; 0 without a log.")),
      ahead_(shard_->env.metrics->gauge("dynamo_table_log_ahead_seconds",
                                        "Time by which the stamps of changes are ahead of the members' clocks.")),
      holes_(shard_->env.metrics->gauge("dynamo_table_log_holes",
                                        "Number of holes in the window of the log, with one that has not ended.")),
      current_(shard_->env.metrics->gauge("dynamo_table_log_current",
                                          "0 while the log waits for a base, as it does in a hole; otherwise 1.")) {
  current_.Set(1);
  node->tables->catalog()->WatchLog([this](const table::Record& read) { OnRecord(read); });
}

void LogKeeper::OnRecord(const table::Record& record) {
  if (!record_->OnRead(record)) return;
  if (stored_settings_ != EncodeLogSettings(record_->last_seen())) remembering_.Wake();
  if (record.value.empty()) return;
  rounds_.Wake();
  bases_.OnState();
  restores_.Wake();
  on_refresh_();
  if (!std::exchange(measures_, true))
    Job::Every(shard_->env.scope, shard_->env.clock, std::chrono::seconds(1), [this] {
      Measure();
      // After a failure, the rounds keep their pauses.
      if (record_->last_seen().round_error().empty() && table::BacklogNeedsRound(*shard_)) rounds_.Hurry();
    });
}

Async<Result<Duration>> LogKeeper::Remember() {
  Storage& storage = *shard_->env.storage;
  if (!stored_settings_) {
    const auto read = co_await storage.Get(ColumnFamily::kMeta, kKeyOfLogSettings);
    if (!read && read.error().code != Errc::kCorrupt) co_return Fail(read.error());
    stored_settings_ = read.value_or(std::nullopt).value_or(Bytes());
  }
  // A log that was stopped leaves its time in the state.
  if (record_->last_seen().started_us() == 0) co_return (co_await Resume()).map([] { return Job::kUntilWoken; });
  Bytes settings = EncodeLogSettings(record_->last_seen());
  if (settings == stored_settings_) co_return Job::kUntilWoken;
  WriteOps ops{{WriteOp::Kind::kPut, ColumnFamily::kMeta, kKeyOfLogSettings, settings}};
  if (auto written = co_await storage.Write(std::move(ops)); !written) co_return Fail(std::move(written.error()));
  stored_settings_ = std::move(settings);
  co_return Job::kUntilWoken;
}

Async<Status> LogKeeper::Resume() {
  peer::LogState settings;
  if (!settings.ParseFromString(stored_settings_.value_or(Bytes())) || settings.url().empty()) co_return Status{};
  const Result<peer::LogState> stored = co_await record_->Update([&](peer::LogState* state) {
    if (state->started_us() != 0) return false;
    *state = settings;
    state->set_started_us(TimeOfCuts(*shard_));
    return true;
  });
  co_return stored.map([](const peer::LogState&) {});
}

void LogKeeper::Measure() {
  const LogStatus status = StatusOfLog(record_->last_seen(), TimeOfCuts(*shard_));
  lag_.Set(std::chrono::duration_cast<std::chrono::seconds>(status.lag).count());
  ahead_.Set(std::chrono::duration_cast<std::chrono::seconds>(status.ahead).count());
  holes_.Set(std::ssize(status.window) - (status.is_current ? 1 : 0));
  current_.Set(status.url.empty() || status.is_current ? 1 : 0);
}

}  // namespace dynamo
