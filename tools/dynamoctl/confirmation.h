// The commands that cannot be undone ask first, if a person is at the terminal.
#pragma once

#include <iosfwd>

#include "common/base/result.h"
#include "tools/dynamoctl/settings.h"

namespace CLI {
class App;
}

namespace dynamo::ctl {

// Gives each of these commands the flag --yes. Follows the definition of all commands.
void AddConfirmations(CLI::App& app);
// After the parsing. kConflict: the command asks, and the answer is not yes.
Status Confirm(const CLI::App& app, const Settings& settings, std::istream& in, std::ostream& terminal);
// Confirm at the terminal, if a person has typed the command there.
Status ConfirmIfTyped(const CLI::App& app, const Settings& settings);

}  // namespace dynamo::ctl
