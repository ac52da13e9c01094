// The time to which a resource restores tables from the log, and what such a restore reads.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/admin/log_window.h"
#include "common/admin/types.h"
#include "common/base/result.h"

namespace dynamo::op {

inline constexpr char kLatestTime[] = "latest";

// As admin::ParseMoment. nullopt: it is no time, as kLatestTime is not.
std::optional<uint64_t> ParseRestoreTime(const std::string& text);
// One text for all spellings of a time. What is no time stays as it is.
std::string NormalRestoreTime(const std::string& text);

// What all attempts of one restore read.
struct RestorePoint {
  std::string backup;  // Empty: only tables are restored.
  std::string time;    // As admin::MomentText. Empty: the tables come from the backup.

  bool operator==(const RestorePoint&) const = default;
};

// `time`: kLatestTime, or valid. kNotFound: the log in the folder does not have that time. kUnavailable: the log cannot
// be read.
Result<uint64_t> TimeInLog(const admin::Backups& folder, const std::string& url, const std::string& time);
// The id of the last backup that had ended by that time; empty: there is none. kCorrupt: it may be one that cannot be
// read.
Result<std::string> LastBackupBefore(const admin::Backups& folder, uint64_t time_ms);
// As LastBackupBefore, but also one that has ended after the end of the log.
Result<std::string> LastBackup(const admin::Backups& folder, uint64_t log_end_ms);

}  // namespace dynamo::op
