#include "tools/dynamoctl/confirmation.h"

#include <fmt/format.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <fstream>
#include <iostream>

#include "common/base/text.h"
#include "tools/dynamoctl/backups/backup_log_command.h"
#include "tools/dynamoctl/output_text.h"

namespace dynamo::ctl {
namespace {

std::string TextOfOption(const CLI::App& command, const char* option) {
  const std::vector<std::string>& given = command.get_option(option)->results();
  return given.empty() ? "" : LineText(given.back());
}

std::string AskToRemoveSite(const CLI::App& command, const Settings& /*settings*/) {
  const std::string site = TextOfOption(command, "site"), type = TextOfOption(command, "--type");
  if (type.empty()) return fmt::format("Remove site {} from ALL bucket types? A removed site can never return.", site);
  return fmt::format("Remove site {} from bucket type {}? Once they have exchanged data, that is for good.", site,
                     type);
}

// `target`, `source`: the places of the two tables.
std::string AskToReplaceItems(const CLI::App& command, const std::string& target, const std::string& source) {
  const CLI::Option* const from = command.get_option_no_throw("--follow-from");
  const bool follows = command.count("--follow") > 0 || (from != nullptr && from->count() > 0);
  if (!follows || TextOfOption(command, "--existing") != "replace") return "";
  return fmt::format("Overwrite the items of {}, and delete those that {} lacks?", target, source);
}

struct Irreversible {
  const char *group, *name;                                   // The name is nullptr if the group is the command.
  std::string (*question)(const CLI::App&, const Settings&);  // Empty: these arguments need no answer.
};
constexpr Irreversible kIrreversible[] = {
    {"site", "remove", AskToRemoveSite},
    {"type", "delete",
     [](const CLI::App& command, const Settings&) {
       return fmt::format("Delete bucket type {} and the properties of its buckets?", TextOfOption(command, "name"));
     }},
    {"backup", "delete",
     [](const CLI::App&, const Settings&) { return std::string("Deleted backups cannot be restored. Delete?"); }},
    {"backup", "log", AskToChangeLog},
    {"cluster", "replace",
     [](const CLI::App&, const Settings&) {
       return std::string("A replaced member can never return with its data. Replace it?");
     }},
    {"import", nullptr,
     [](const CLI::App& command, const Settings&) {
       return AskToReplaceItems(command, "the store", TextOfOption(command, "source"));
     }},
    {"export", nullptr,
     [](const CLI::App& command, const Settings&) {
       return AskToReplaceItems(command, TextOfOption(command, "file"), "the store");
     }},
    {"compare", nullptr,
     [](const CLI::App& command, const Settings&) -> std::string {
       if (command.count("--repair") + command.count("--repair-remote") == 0) return "";
       return fmt::format("Overwrite or delete each differing item {}?",
                          command.count("--repair") > 0 ? "in the store" : "at the other server");
     }},
    {"trigger", nullptr,
     [](const CLI::App& command, const Settings&) {
       return std::string(command.count("--discard-failed") == 0 ? ""
                                                                 : "Discarded records are never delivered. Discard?");
     }},
};

CLI::App* CommandOf(const CLI::App& app, const Irreversible& irreversible) {
  CLI::App* const group = app.get_subcommand(irreversible.group);
  return irreversible.name == nullptr ? group : group->get_subcommand(irreversible.name);
}

}  // namespace

void AddConfirmations(CLI::App& app) {
  for (const Irreversible& each : kIrreversible)
    CommandOf(app, each)->add_flag("--yes")->description("Do not ask at a terminal");
}

Status Confirm(const CLI::App& app, const Settings& settings, std::istream& in, std::ostream& terminal) {
  for (const Irreversible& each : kIrreversible) {
    const CLI::App& command = *CommandOf(app, each);
    if (!command.parsed() || command.count("--yes") > 0) continue;
    const std::string question = each.question(command, settings);
    if (question.empty()) continue;
    terminal << question << " [y/N] " << std::flush;
    std::string line;
    std::getline(in, line);
    if (const std::string_view answer = Trimmed(line); !SameWord(answer, "y") && !SameWord(answer, "yes"))
      return Fail(Errc::kConflict, "nothing was changed");
  }
  return {};
}

Status ConfirmIfTyped(const CLI::App& app, const Settings& settings) {
  // A shell makes a typed command the leader of the terminal's process group. A script's commands share the script's.
  if (::tcgetpgrp(STDIN_FILENO) != ::getpid()) return {};
  std::ofstream terminal("/dev/tty");
  return Confirm(app, settings, std::cin, terminal ? terminal : std::cerr);
}

}  // namespace dynamo::ctl
