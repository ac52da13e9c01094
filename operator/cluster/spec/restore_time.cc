#include "operator/cluster/spec/restore_time.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <vector>

namespace dynamo::op {
namespace {

using Summary = admin::Backups::Summary;

// Of a backup whose id begins with its time, as the ids that nodes and schedules choose do.
std::optional<uint64_t> BeginningInId(const std::string& id) {
  constexpr size_t kTimeLength = sizeof("20260114T101800") - 1;
  return ParseRestoreTime(id.substr(0, kTimeLength) + "Z");
}

}  // namespace

std::optional<uint64_t> ParseRestoreTime(const std::string& text) {
  const Result<uint64_t> time_ms = admin::ParseMoment(text);
  return time_ms ? std::optional(*time_ms) : std::nullopt;
}

std::string NormalRestoreTime(const std::string& text) {
  const std::optional<uint64_t> time_ms = ParseRestoreTime(text);
  return time_ms ? admin::MomentText(*time_ms) : text;
}

Result<uint64_t> TimeInLog(const admin::Backups& folder, const std::string& url, const std::string& time) {
  if (!folder.log_error.empty() && (folder.log.empty() || !ParseRestoreTime(time)))
    return Fail(Errc::kUnavailable, folder.log_error);
  if (folder.log.empty()) return Fail(Errc::kNotFound, "there is no log of tables in " + url);
  const uint64_t time_ms = ParseRestoreTime(time).value_or(folder.log.back().latest_ms);
  std::vector<std::string> intervals;
  for (const admin::LogInterval& interval : folder.log) {
    if (interval.earliest_ms <= time_ms && time_ms <= interval.latest_ms) return time_ms;
    intervals.push_back(admin::MomentText(interval.earliest_ms) + " to " + admin::MomentText(interval.latest_ms));
  }
  return Fail(Errc::kNotFound, fmt::format("the log in {} does not have {}; it has {}", url, admin::MomentText(time_ms),
                                           fmt::join(intervals, ", ")));
}

Result<std::string> LastBackupBefore(const admin::Backups& folder, uint64_t time_ms) {
  Summary last;
  for (const Summary& backup : folder.backups) {
    if (backup.unreadable.empty() && backup.ended_ms <= time_ms && backup.began_ms >= last.began_ms) last = backup;
  }
  for (const Summary& backup : folder.backups) {
    if (backup.unreadable.empty()) continue;
    // An id has whole seconds.
    const std::optional<uint64_t> began_ms = BeginningInId(backup.id);
    if (began_ms && (*began_ms > time_ms || *began_ms + 1000 <= last.began_ms)) continue;
    return Fail(Errc::kCorrupt,
                fmt::format("backup {} cannot be read, and may be the last one before {}: name another one in "
                            "spec.restoreFrom.backup, or delete it: {}",
                            backup.id, admin::MomentText(time_ms), backup.unreadable));
  }
  return last.id;
}

Result<std::string> LastBackup(const admin::Backups& folder, uint64_t log_end_ms) {
  uint64_t end_ms = log_end_ms;
  for (const Summary& backup : folder.backups) end_ms = std::max(end_ms, backup.ended_ms);
  return LastBackupBefore(folder, end_ms);
}

}  // namespace dynamo::op
