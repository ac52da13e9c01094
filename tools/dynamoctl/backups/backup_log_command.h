// `dynamoctl backup log`, and the log of tables in the output of other commands.
#pragma once

#include <string>
#include <vector>

#include "common/admin/types.h"
#include "tools/dynamoctl/commands.h"

namespace dynamo::ctl {

void AddBackupLogCommand(CLI::App& backup, const Settings* settings, Chosen* chosen);
// What to ask before the parsed command runs; empty: nothing can be lost. Asks the node for the present state.
std::string AskToChangeLog(const CLI::App& command, const Settings& settings);

// Lines in the layout of `dynamoctl status`, for a cluster that has a log.
std::string DescribeLog(const admin::BackupLog& log);
// Likewise, a line for each interval and each hole. `current`: as in admin::BackupLog.
std::string DescribeWindow(const std::vector<admin::LogInterval>& window, bool current);

}  // namespace dynamo::ctl
