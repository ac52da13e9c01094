#include "node/api/dynamodb/recovery/recovery_window.h"

#include <algorithm>

#include "common/base/text.h"
#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/table_settings.h"

namespace dynamo::dynamodb {
namespace {

constexpr WallMicros kMicrosOfASecond = 1'000'000, kMicrosPerDay = 86'400 * kMicrosOfASecond;
// A log that is further behind may never reach a time that it still lacks.
constexpr Duration kUsualLagMax = std::chrono::minutes(1);

WallMicros SecondAtOrBefore(WallMicros time) { return time - time % kMicrosOfASecond; }
WallMicros SecondAtOrAfter(WallMicros time) { return SecondAtOrBefore(time + kMicrosOfASecond - 1); }

// By the clock of the log, from which the clock of this node may differ.
WallMicros PresentOf(const LogStatus& log) { return LatestTimeOf(log) + static_cast<WallMicros>(log.lag.count()); }

// Terraform repeats its request if the message has the first four words.
tl::unexpected<Error> NotYetAvailable(std::string_view why) {
  return Refuse("ContinuousBackupsUnavailableException",
                fmt::format("Backups are being enabled: {}. Please retry later; dynamoctl backup log shows more", why));
}

}  // namespace

WallMicros LatestTimeOf(const LogStatus& log) {
  const bool is_usable = !log.url.empty() && log.is_current && !log.window.empty() && log.lag <= kUsualLagMax;
  return is_usable ? log.window.back().latest_us : 0;
}

bool AsksForRecovery(uint64_t table_id, Parameter settings) {
  const Parameter id = settings["Recovery"]["TableId"];
  return id && id.number() == static_cast<int64_t>(table_id);
}

std::optional<RecoveryWindow> RecoveryWindowOf(uint64_t table_id, Parameter settings, const LogStatus& log) {
  if (!AsksForRecovery(table_id, settings) || LatestTimeOf(log) == 0) return std::nullopt;
  const Parameter recovery = settings["Recovery"];
  const uint32_t days = std::min(static_cast<uint32_t>(recovery["Days"].number()), log.days);
  const WallMicros present = PresentOf(log), latest = SecondAtOrBefore(LatestTimeOf(log));
  const WallMicros earliest =
      SecondAtOrAfter(std::max({log.window.back().earliest_us, static_cast<WallMicros>(recovery["Since"].number()),
                                present - std::min(present, days * kMicrosPerDay)}));
  return RecoveryWindow{days, earliest, std::max(earliest, latest)};
}

Result<RecoveryWindow> WindowForRequest(const table::Definition& table, const LogStatus& log) {
  const json::value settings = SettingsOf(table);
  if (const std::optional<RecoveryWindow> window = RecoveryWindowOf(table.schema.id, settings, log)) return *window;
  return Refuse(
      "PointInTimeRecoveryUnavailableException",
      fmt::format(
          "Point in time recovery is not enabled for table '{}'{}; dynamoctl backup restore --at{} any table at "
          "a time that the log of tables has",
          table.name, AsksForRecovery(table.schema.id, settings) ? ", because the log is stopped or not current" : "",
          log.url.empty() ? " takes" : " and dynamoctl export --at take"));
}

Status CheckLog(const LogStatus& log) {
  if (log.url.empty())
    return Invalid("Backups and point-in-time recovery need the log of tables: start it with dynamoctl backup log URL");
  if (LatestTimeOf(log) != 0) return {};
  if (!log.error.empty()) return NotYetAvailable("the log of tables fails");
  if (log.is_current) return NotYetAvailable("the log of tables is more than a minute behind");
  return NotYetAvailable(log.window.empty() ? "the log of tables waits for its first base"
                                            : "the log of tables has a hole, and waits for its next base");
}

Status EnableRecovery(uint64_t table_id, uint32_t days, const LogStatus& log, json::value* settings) {
  if (!log.url.empty() && days > log.days) {
    return Invalid(
        "The recovery period is {}, but the log of tables keeps {}: give a lower RecoveryPeriodInDays, or run "
        "dynamoctl backup log URL --days {}",
        CountText(days, "day"), CountText(log.days, "day"), days);
  }
  if (Status current = CheckLog(log); !current) return current;
  if (!AsksForRecovery(table_id, *settings)) {
    ObjectIn(settings, "Recovery") = {{"TableId", static_cast<int64_t>(table_id)},
                                      {"Since", static_cast<int64_t>(PresentOf(log))}};
  }
  ObjectIn(settings, "Recovery")["Days"] = static_cast<int64_t>(days);
  return {};
}

void DisableRecovery(json::value* settings) { settings->get_object().erase("Recovery"); }

}  // namespace dynamo::dynamodb
