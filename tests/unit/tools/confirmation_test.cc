#include "tools/dynamoctl/confirmation.h"

#include <gmock/gmock.h>

#include <CLI/CLI.hpp>
#include <sstream>

#include "tools/dynamoctl/commands.h"

namespace dynamo::ctl {
namespace {

// What the terminal shows, and whether the command would run.
std::pair<std::string, bool> AtTerminal(const std::string& command, const std::string& typed) {
  CLI::App app;
  const Settings settings;
  Chosen chosen;
  for (const auto add : {AddClusterCommands, AddBackupCommands, AddTypeCommands, AddSiteCommands})
    add(app, &settings, &chosen);
  AddConfirmations(app);
  app.parse(command);
  std::istringstream in(typed);
  std::ostringstream terminal;
  const bool runs = Confirm(app, in, terminal).has_value();
  return {terminal.str(), runs};
}

TEST(Confirmation, ARemovalOfASiteNamesItsExtentAndNeedsAYes) {
  using ::testing::HasSubstr, ::testing::Pair;
  EXPECT_THAT(AtTerminal("site remove eu", "\n"), Pair(HasSubstr("eu from ALL bucket types"), false));
  EXPECT_THAT(AtTerminal("site remove eu", ""), Pair(HasSubstr("[y/N]"), false));
  EXPECT_THAT(AtTerminal("site remove eu --type carts", " Yes\r\n"),
              Pair(HasSubstr("eu from bucket type carts"), true));
  EXPECT_THAT(AtTerminal("type delete carts", "no\n"), Pair(HasSubstr("carts"), false));
  EXPECT_THAT(AtTerminal("site remove eu --yes", ""), Pair("", true));
  EXPECT_THAT(AtTerminal("site status", ""), Pair("", true));
}

}  // namespace
}  // namespace dynamo::ctl
