// The commands of dynamoctl.
#pragma once

#include <boost/json/value.hpp>
#include <functional>
#include <iosfwd>
#include <string>
#include <vector>

#include "common/admin/sites.h"
#include "common/admin/types.h"
#include "common/base/result.h"
#include "tools/dynamoctl/settings.h"

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace dynamo::ctl {

// Runs one command line. Returns the exit code: 0 success, 1 the command failed, 2 the
// command line is invalid, 3 a backup has gaps, `doctor` has a grave finding, or `compare` cannot tell.
int Run(const std::vector<std::string>& arguments, std::istream& in, std::ostream& out, std::ostream& err);

// Each adds its commands to `app`. Parsing the command line sets `chosen` to the command to run. `settings` and
// `chosen` must outlive the parsing.
using Chosen = std::function<Status()>;
void AddClusterCommands(CLI::App& app, const Settings* settings, Chosen* chosen);  // status, members, ring, cluster...
void AddBackupCommands(CLI::App& app, const Settings* settings, Chosen* chosen);
void AddObjectCommands(CLI::App& app, const Settings* settings, Chosen* chosen);    // get, put and delete
void AddDataTypeCommands(CLI::App& app, const Settings* settings, Chosen* chosen);  // counter and set
void AddListingCommands(CLI::App& app, const Settings* settings, Chosen* chosen);   // keys, buckets and count
void AddCompareCommand(CLI::App& app, const Settings* settings, Chosen* chosen);
void AddExportCommand(CLI::App& app, const Settings* settings, Chosen* chosen);
void AddImportCommand(CLI::App& app, const Settings* settings, Chosen* chosen);
void AddPasswordCommand(CLI::App& app, const Settings* settings, Chosen* chosen);  // hash-password
void AddSecretsCommand(CLI::App& app, const Settings* settings, Chosen* chosen);
void AddTableCommands(CLI::App& app, const Settings* settings, Chosen* chosen);  // table, access-key
void AddTriggerCommand(CLI::App& app, const Settings* settings, Chosen* chosen);
void AddDoctorCommand(CLI::App& app, const Settings* settings, Chosen* chosen);
void AddTopCommand(CLI::App& app, const Settings* settings, Chosen* chosen);
void AddRepairCommand(CLI::App& app, const Settings* settings, Chosen* chosen);
void AddTypeCommands(CLI::App& app, const Settings* settings, Chosen* chosen);
void AddSiteCommands(CLI::App& app, const Settings* settings, Chosen* chosen);  // After those of types.
// These add subcommands of `cluster`.
void AddMemberCommands(CLI::App& cluster, const Settings* settings, Chosen* chosen);  // join, leave, plan, ...
void AddLossCommands(CLI::App& cluster, const Settings* settings,
                     Chosen* chosen);  // force-topology, accept-loss and accept-volume

// For a name whose default is everything, or the latest: an empty one, as from a variable that is not set, is an error.
CLI::Option* RefuseEmpty(CLI::Option* option);
// The id of an operation: `given`, or if it is empty, one that the same `words` give again. A repeated command has no
// further effect then.
std::string OperationId(const std::string& given, const std::string& prefix, const std::string& words);
// Prints a document on a line.
Status PrintJson(const Settings& settings, const boost::json::value& value);
// Prints the state of a change of the members or a bucket type. `wait`: prints its progress until it ends.
Status PrintChange(const Settings& settings, const admin::Operation& operation, bool wait);
// One line.
std::string DescribeSites(const admin::Sites& all);
// One line per recorded loss; empty if there is none.
std::string DescribeLosses(const admin::Topology& topology);

}  // namespace dynamo::ctl
