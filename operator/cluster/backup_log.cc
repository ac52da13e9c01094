#include "operator/cluster/backup_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>

#include "common/base/error_phrases.h"
#include "operator/cluster/spec/job.h"
#include "operator/cluster/spec/restore_time.h"

namespace dynamo::op {
namespace {

using kube::Object;
using kube::StringAt;
namespace json = kube::json;

constexpr int64_t kDaysByDefault = 35;
constexpr uint64_t kLagMaxMs = 60'000;  // Six rounds.
// Each write of the status wakes all that watch the resource, and the window moves with every round.
constexpr uint64_t kWindowStepMs = 5 * uint64_t{60'000};
constexpr size_t kIntervalsReportedMax = 32;

kube::Condition NotCurrent(const char* reason, std::string message) {
  return {"False", reason, std::move(message), 0, ""};
}

bool IsNear(const admin::LogInterval& one, const admin::LogInterval& other) {
  const auto near = [](uint64_t a, uint64_t b) { return std::max(a, b) - std::min(a, b) < kWindowStepMs; };
  return near(one.earliest_ms, other.earliest_ms) && near(one.latest_ms, other.latest_ms);
}

uint64_t TimeAt(const Object& object, const char* path) { return ParseRestoreTime(StringAt(object, path)).value_or(0); }

}  // namespace

bool LogRecord::Manages(const std::string& log_url) const {
  return std::ranges::any_of(managed_urls, [&log_url](const std::string& own) { return IsSameFolder(own, log_url); });
}

LogRecord ParseLogRecord(const Object& cluster) {
  LogRecord record;
  record.url = StringAt(cluster, "status.log.url");
  record.last_hole_ms = TimeAt(cluster, "status.log.lastHole");
  for (const json::value& url : kube::ArrayAt(cluster, "status.log.managedUrls")) {
    if (url.is_string()) record.managed_urls.emplace_back(url.get_string());
  }
  for (const json::value& item : kube::ArrayAt(cluster, "status.log.window")) {
    if (const Object* interval = item.if_object())
      record.window.push_back({TimeAt(*interval, "earliest"), TimeAt(*interval, "latest")});
  }
  return record;
}

Object ToJson(const LogRecord& record) {
  json::array window, managed;
  for (const admin::LogInterval& interval : record.window) {
    window.push_back(Object{{"earliest", admin::MomentText(interval.earliest_ms)},
                            {"latest", admin::MomentText(interval.latest_ms)}});
  }
  for (const std::string& url : record.managed_urls) managed.emplace_back(url);
  Object out{{"url", record.url}, {"lastHole", nullptr}};
  out["window"] = std::move(window);
  out["managedUrls"] = std::move(managed);
  if (record.last_hole_ms != 0) out["lastHole"] = admin::MomentText(record.last_hole_ms);
  return out;
}

admin::BackupLogSettings WantedLog(const Object& cluster) {
  return {StringAt(cluster, "spec.backup.log.url"),
          static_cast<uint32_t>(kube::IntAt(cluster, "spec.backup.log.days", kDaysByDefault)),
          kube::BoolAt(cluster, "spec.backup.log.takeOver")};
}

std::optional<admin::BackupLogSettings> PlanLog(const admin::BackupLogSettings& wanted, const LogRecord& record,
                                                const admin::BackupLog& log) {
  if (wanted.url.empty()) return record.Manages(log.url) ? std::optional(admin::BackupLogSettings{}) : std::nullopt;
  if (!IsSameFolder(wanted.url, log.url)) return wanted;
  if (wanted.days == log.days) return std::nullopt;
  // The folder may have gone to a successor since, while takeOver has stayed in the manifest.
  return admin::BackupLogSettings{log.url, wanted.days, /*take_over=*/false};
}

std::optional<kube::Condition> WhyNotChangeLog(const Object& cluster) {
  if (kube::BoolAt(cluster, "spec.paused"))
    return NotCurrent("ClusterPaused", "the log does not follow spec.backup.log while spec.paused is true");
  // The folder may be the one that is being restored: a base of the half-filled cluster would become its latest time.
  if (StringAt(cluster, "status.restore.state") == "Pending")
    return NotCurrent(kClusterRestoring, "the log starts when the cluster has finished its initial restore");
  return std::nullopt;
}

kube::Condition StateOfLog(const admin::BackupLog& log) {
  const std::string error = log.error.empty() ? "" : "; the last error: " + InWordsOfResources(log.error);
  if (log.window.empty())
    return NotCurrent("LogStarting", "no time can be restored until the first base is written" + error);
  if (!log.current) return NotCurrent("LogHole", HoleMessage({log.window.back().latest_ms, 0}) + error);
  if (log.lag_ms > kLagMaxMs) {
    return NotCurrent("LogBehind", "the latest restorable time is more than a minute old" +
                                       (error.empty() ? "; check the destination, and that all nodes serve" : error));
  }
  return {"True", "Current", "tables can be restored to each time in status.log.window" + error, 0, ""};
}

kube::Condition StateAfterError(const Error& error) {
  const std::string message = InWordsOfResources(error.message);
  // The admin API has one status for all conflicts.
  if (!phrase::SuggestsTakeOver(error.message)) return NotCurrent("NodeRefused", message);
  return NotCurrent("FolderTaken",
                    "the folder has the log of another cluster. If that cluster is lost, first restore its tables "
                    "(a DynamoRestore with time: latest and all: true), and then set spec.backup.log.takeOver: true; "
                    "otherwise choose another url");
}

LogRecord WithLog(LogRecord record, const admin::BackupLogSettings& wanted, const admin::BackupLog& log, bool exact) {
  std::erase_if(record.managed_urls,
                [&](const std::string& url) { return !IsSameFolder(url, log.url) && !IsSameFolder(url, wanted.url); });
  const auto window = std::span(log.window).last(std::min(log.window.size(), kIntervalsReportedMax));
  if (record.url != log.url) record.last_hole_ms = 0;
  if (exact || record.url != log.url || !std::ranges::equal(record.window, window, IsNear))
    record.window.assign(window.begin(), window.end());
  record.url = log.url;
  if (const auto hole = LatestHole(log)) record.last_hole_ms = std::max(record.last_hole_ms, hole->after_ms);
  return record;
}

std::optional<admin::LogHole> LatestHole(const admin::BackupLog& log) {
  const std::vector<admin::LogHole> holes = admin::HolesOf(log.window, log.current);
  return holes.empty() ? std::nullopt : std::optional(holes.back());
}

std::string HoleMessage(const admin::LogHole& hole) {
  return fmt::format("tables cannot be restored to the times {}{}", admin::HoleText(hole),
                     hole.before_ms == 0 ? ", until the log has a new base" : "");
}

}  // namespace dynamo::op
