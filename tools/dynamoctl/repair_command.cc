#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <chrono>
#include <memory>
#include <ostream>
#include <random>
#include <string>
#include <thread>

#include "common/admin/client.h"
#include "common/base/text.h"
#include "tools/dynamoctl/commands.h"

namespace dynamo::ctl {
namespace {

constexpr std::chrono::milliseconds kAskEvery{250};

struct RepairArguments {
  int64_t partition = -1;
  bool wait = false;
  std::string operation_id;
};

// A random id, so that each command starts a new repair.
std::string DrawId() {
  std::random_device device;
  return fmt::format("repair-{:08x}{:08x}", device(), device());
}

std::string Describe(const admin::Repair& repair) {
  return fmt::format("{}: {} of {}, {} differed, {} repaired, {} failed, {} failed", repair.state,
                     repair.exchanges_done + repair.exchanges_failed, CountText(repair.exchanges, "exchange"),
                     CountText(repair.leaves_differing, "leaf", "leaves"), CountText(repair.keys_repaired, "key"),
                     CountText(repair.keys_failed, "key"), CountText(repair.exchanges_failed, "exchange"));
}

// Polls the repair until it ends, and prints its progress.
Result<admin::Repair> WaitFor(const Settings& settings, admin::Client& client, admin::Repair repair) {
  std::string printed;
  while (repair.state == "running") {
    const std::string now = Describe(repair);
    if (now != printed && !settings.json()) *settings.out << now << '\n' << std::flush;
    printed = now;
    std::this_thread::sleep_for(kAskEvery);
    auto next = client.GetOperation<admin::Repair>(repair.id);
    if (!next) return next;
    repair = std::move(*next);
  }
  return repair;
}

Status Repair(const Settings& settings, const RepairArguments& arguments) {
  admin::Client client(settings.admin);
  const std::string id = arguments.operation_id.empty() ? DrawId() : arguments.operation_id;
  auto repair = client.Start<admin::Repair>(id, "repair", admin::RepairOperation{arguments.partition});
  if (repair && arguments.wait) repair = WaitFor(settings, client, std::move(*repair));
  if (!repair) return Fail(repair.error());
  if (settings.json()) {
    *settings.out << ToJson(*repair) << '\n';
  } else {
    *settings.out << fmt::format("Repair {} {}\n", repair->id, Describe(*repair));
  }
  if (repair->state != "done" || (repair->exchanges_failed == 0 && repair->keys_failed == 0)) return {};
  return Fail(Errc::kUnavailable, fmt::format("the repair is incomplete: {}",
                                              repair->exchanges_failed > 0
                                                  ? "owners were down or did not respond; repeat it when dynamoctl "
                                                    "members shows all of them as alive"
                                                  : "see anti_entropy_repaired and storage_table_damaged in the log "
                                                    "of the node; its next start drops damaged SST files"));
}

}  // namespace

void AddRepairCommand(CLI::App& app, const Settings* settings, Chosen* chosen) {
  const auto arguments = std::make_shared<RepairArguments>();
  CLI::App* repair = app.add_subcommand(
      "repair", "Compare the data of a node with the other owners and repair differences (anti-entropy)");
  repair
      ->add_option("--partition", arguments->partition,
                   "Partition to repair; default: all partitions that the node owns")
      ->check(CLI::NonNegativeNumber);
  repair->add_flag("--wait", arguments->wait, "Show the progress until the repair ends");
  repair->add_option("--operation-id", arguments->operation_id,
                     "Id of the repair; repeating the command with the same id does not start another repair");
  repair->callback([=] { *chosen = [=] { return Repair(*settings, *arguments); }; });
}

}  // namespace dynamo::ctl
