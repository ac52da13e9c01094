// Compares spec.backup.log of a DynamoCluster with the log of tables that its nodes report.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/admin/log_window.h"
#include "common/admin/types.h"
#include "common/kube/conditions.h"
#include "common/kube/kube_object.h"

namespace dynamo::op {

inline constexpr char kLogCurrent[] = "LogCurrent";

// status.log
struct LogRecord {
  std::string url;
  // The urls that the spec has named, as long as the log may be there. The operator stops no other log.
  std::vector<std::string> managed_urls;
  std::vector<admin::LogInterval> window;
  uint64_t last_hole_ms = 0;  // The beginning of the latest hole that an event has named.

  bool Manages(const std::string& log_url) const;
};

LogRecord ParseLogRecord(const kube::Object& cluster);
// As a merge patch.
kube::Object ToJson(const LogRecord& record);

// An empty url: the spec has no log.
admin::BackupLogSettings WantedLog(const kube::Object& cluster);

// What the nodes are to be told; nullopt: nothing.
std::optional<admin::BackupLogSettings> PlanLog(const admin::BackupLogSettings& wanted, const LogRecord& record,
                                                const admin::BackupLog& log);
// The condition of a DynamoCluster whose log must not be changed now; nullopt: it may be.
std::optional<kube::Condition> WhyNotChangeLog(const kube::Object& cluster);

// The condition of a log that is as the spec says.
kube::Condition StateOfLog(const admin::BackupLog& log);
// The condition after a node has refused a request, or has not answered.
kube::Condition StateAfterError(const Error& error);

// The record after the nodes have reported `log`. Unless `exact`, the ends of the window follow in steps of minutes.
LogRecord WithLog(LogRecord record, const admin::BackupLogSettings& wanted, const admin::BackupLog& log, bool exact);

std::optional<admin::LogHole> LatestHole(const admin::BackupLog& log);
std::string HoleMessage(const admin::LogHole& hole);

}  // namespace dynamo::op
