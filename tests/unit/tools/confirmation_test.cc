#include "tools/dynamoctl/confirmation.h"

#include <gmock/gmock.h>

#include <CLI/CLI.hpp>
#include <sstream>

#include "tests/unit/tools/scripted_node.h"
#include "tools/dynamoctl/commands.h"

namespace dynamo::ctl {
namespace {

// What the terminal shows, and whether the command would run.
std::pair<std::string, bool> AtTerminal(const std::string& command, const std::string& typed,
                                        const Settings& settings = {}) {
  CLI::App app;
  Chosen chosen;
  for (const auto add : {AddClusterCommands, AddBackupCommands, AddTypeCommands, AddSiteCommands, AddTriggerCommand,
                         AddImportCommand, AddExportCommand, AddCompareCommand})
    add(app, &settings, &chosen);
  AddConfirmations(app);
  app.parse(command);
  std::istringstream in(typed);
  std::ostringstream terminal;
  const bool runs = Confirm(app, settings, in, terminal).has_value();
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

TEST(Confirmation, ATriggerAsksOnlyBeforeItDiscardsRecords) {
  using ::testing::HasSubstr, ::testing::Pair;
  EXPECT_THAT(AtTerminal("trigger orders --name mail --discard-failed", "\n"), Pair(HasSubstr("Discard?"), false));
  EXPECT_THAT(AtTerminal("trigger orders --name mail --redrive", ""), Pair("", true));
}

TEST(Confirmation, AMoveAsksOnlyBeforeItReplacesItems) {
  using ::testing::HasSubstr, ::testing::Pair;
  EXPECT_THAT(AtTerminal("export dynamodb://aws/orders --follow --existing replace", "\n"),
              Pair(HasSubstr("items of dynamodb://aws/orders"), false));
  EXPECT_THAT(AtTerminal("import exports --follow-from dynamodb://aws/orders --existing replace", "\n"),
              Pair(HasSubstr("items of the store"), false));
  EXPECT_THAT(AtTerminal("compare dynamodb://aws/orders --repair", "\n"), Pair(HasSubstr("in the store"), false));
  EXPECT_THAT(AtTerminal("import dynamodb://aws/orders --follow", ""), Pair("", true));
}

TEST(Confirmation, TheLogAsksOnlyIfTimesCanBeLost) {
  using ::testing::HasSubstr, ::testing::Pair;
  ScriptedNode node;
  std::string running = R"({"url":"s3://b","days":90})";
  node.server.Get("/backup-log", [&running](const httplib::Request&, httplib::Response& response) {
    response.set_content(running, "application/json");
  });
  node.server.Get("/backups", [](const httplib::Request& request, httplib::Response& response) {
    const bool is_old = request.get_param_value("url") == "s3://old";
    response.set_content(is_old ? R"({"log":[{"earliestMs":1,"latestMs":2}]})" : "{}", "application/json");
  });
  Settings settings;
  settings.admin.url = node.endpoint();
  const auto refused = [&settings](const std::string& rest) {
    return AtTerminal("backup log" + rest, "n\n", settings);
  };
  for (const char* harmless : {"", " s3://b/", " s3://b --days 90", " s3://b --days 91", " --stop --yes"})
    EXPECT_THAT(refused(harmless), Pair("", true)) << harmless;
  EXPECT_THAT(refused(" --stop"), Pair(HasSubstr("Stop the log?"), false));
  EXPECT_THAT(refused(" s3://b --days 89"), Pair(HasSubstr("older than 89 days"), false));
  EXPECT_THAT(refused(" s3://new"), Pair(HasSubstr("The log in s3://b stops"), false));
  running = "{}";
  EXPECT_THAT(refused(" s3://new --days 1"), Pair("", true));
  EXPECT_THAT(refused(" s3://new --take-over"), Pair(HasSubstr("Another cluster"), false));
  EXPECT_THAT(refused(" s3://old"), Pair(HasSubstr("older than 35 days"), false));
  running = "damaged";
  EXPECT_THAT(refused(" s3://b --days 1"), Pair(HasSubstr("not known"), false));
}

}  // namespace
}  // namespace dynamo::ctl
