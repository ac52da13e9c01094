// Has the cluster export a table from its log, and waits for that.
#pragma once

#include <chrono>
#include <string>

#include "tools/dynamoctl/settings.h"

namespace dynamo::ctl {

struct LogExport {
  std::string table, url;
  std::string at, since;  // As admin::ParseMoment reads them. Empty: now, and a full export.
};

// `retry`: for how long the node may give no answer.
Status ExportFromLog(const Settings& settings, const LogExport& wanted, std::chrono::seconds retry);

}  // namespace dynamo::ctl
