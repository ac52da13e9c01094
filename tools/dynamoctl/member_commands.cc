#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <boost/json/serialize.hpp>
#include <chrono>
#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/admin/client.h"
#include "common/base/text.h"
#include "tools/dynamoctl/commands.h"
#include "tools/dynamoctl/output_text.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

constexpr std::chrono::milliseconds kPollEvery{500};
constexpr int kPollsALine = 10;  // While no further partition has moved.
constexpr int kBarWidth = 30;

struct MemberArguments {
  std::string type;
  std::string operation_id;
  bool wait = false;
  admin::MemberOperation operation;
  std::vector<std::string> join, capacities;  // As typed.
};

// Parses NODE[=ZONE[:CAPACITY]], or NODE=CAPACITY if `capacity_only`.
Result<admin::MemberOperation::Staged> ParseStaged(const std::string& text, bool capacity_only) {
  admin::MemberOperation::Staged staged;
  const size_t equals = text.find('=');
  staged.node_id = text.substr(0, equals);
  std::string rest = equals == std::string::npos ? "" : text.substr(equals + 1);
  if (!capacity_only) {
    const size_t colon = rest.find(':');
    staged.zone = rest.substr(0, colon);
    rest = colon == std::string::npos ? "" : rest.substr(colon + 1);
  }
  const bool wanted = capacity_only || !rest.empty();
  if (wanted && !CLI::detail::lexical_cast(rest, staged.capacity)) {
    return Fail(Errc::kInvalidArgument, fmt::format("'{}': the capacity must be a whole number", text));
  }
  return staged;
}

Status ParseAll(const std::vector<std::string>& texts, bool capacity_only,
                std::vector<admin::MemberOperation::Staged>* out) {
  for (const std::string& text : texts) {
    auto staged = ParseStaged(text, capacity_only);
    if (!staged) return Fail(std::move(staged.error()));
    out->push_back(std::move(*staged));
  }
  return {};
}

Result<admin::MemberOperation> OperationOf(const MemberArguments& arguments) {
  admin::MemberOperation operation = arguments.operation;
  if (Status parsed = ParseAll(arguments.join, false, &operation.join); !parsed) return Fail(std::move(parsed.error()));
  if (Status parsed = ParseAll(arguments.capacities, true, &operation.capacities); !parsed) {
    return Fail(std::move(parsed.error()));
  }
  return operation;
}

Status PrintPlan(const Settings& settings, const admin::Plan& plan) {
  std::ostream& out = *settings.out;
  if (settings.json()) return PrintJson(settings, ToJson(plan));
  std::vector<Row> rows;
  rows.reserve(plan.members.size());
  for (const auto& member : plan.members) {
    rows.push_back({member.name, member.id, member.zone, member.change, std::to_string(member.capacity),
                    std::to_string(member.tokens_before), std::to_string(member.tokens_after),
                    fmt::format("{:.1f}", member.ideal_after)});
  }
  PrintTable(out, {"NAME", "ID", "ZONE", "CHANGE", "CAPACITY", "TOKENS", "AFTER", "IDEAL"}, rows);
  out << fmt::format("\n{} of {} tokens would change owners; {} would be copied (N = {}).\n", plan.moves,
                     plan.partitions, CountText(plan.replicas_to_copy, "partition replica"), plan.n_val);
  for (const std::string& what : plan.unsatisfied) out << "Cannot be satisfied: " << what << '\n';
  out << fmt::format(
      "Nothing has changed yet. To apply: run dynamoctl cluster commit --epoch {} with the same options.\n",
      plan.epoch);
  return {};
}

Status ShowPlan(const Settings& settings, const MemberArguments& arguments) {
  const auto staged = OperationOf(arguments);
  if (!staged) return Fail(staged.error());
  const auto plan = admin::Client(settings.admin).GetPlan(*staged);
  if (!plan) return Fail(plan.error());
  return PrintPlan(settings, *plan);
}

// Further lines of the message name members that delay the change, with commands to copy.
std::string Message(const admin::Operation& operation, const std::string& first_line) {
  const size_t further = std::min(operation.message.find('\n'), operation.message.size());
  return first_line + CopyText(operation) + operation.message.substr(further);
}

std::string Message(const admin::Operation& operation) {
  return Message(operation, operation.message.substr(0, operation.message.find('\n')));
}

std::string Bar(const admin::Operation& operation) {
  if (operation.to_move == 0) return Message(operation);
  const int filled = static_cast<int>(kBarWidth * operation.moved / operation.to_move);
  return Message(operation, fmt::format("[{}{}] {}/{} partitions", std::string(static_cast<size_t>(filled), '#'),
                                        std::string(static_cast<size_t>(kBarWidth - filled), '.'), operation.moved,
                                        operation.to_move));
}

void Print(const Settings& settings, const admin::Operation& operation) {
  if (settings.json()) {
    *settings.out << ToJson(operation) << '\n';
  } else {
    *settings.out << fmt::format("{} {}: {}\n", operation.id, operation.state, Message(operation));
  }
}

// An error unless the operation succeeded, so that scripts with --wait stop.
Status PrintEnd(const Settings& settings, const admin::Operation& operation) {
  Print(settings, operation);
  if (operation.state == "done") return {};
  return Fail(Errc::kConflict, fmt::format("{} did not succeed: its state is {}", operation.id, operation.state));
}

// Prints the progress until the operation ends: a line for each partition that has moved, and
// one every kPollsALine polls in between.
Status Follow(const Settings& settings, const std::string& id) {
  admin::Client client(settings.admin);
  std::string printed;
  std::optional<uint32_t> moved;
  for (int polls = 0;; ++polls) {
    const auto operation = client.GetOperation(id);
    if (!operation) return Fail(operation.error());
    if (operation->state != "running") return PrintEnd(settings, *operation);
    const std::string changed = Bar(*operation);
    if ((moved != operation->moved || polls % kPollsALine == 0) && changed != printed) {
      if (!settings.json()) *settings.out << changed << std::endl;
      printed = changed;
    }
    moved = operation->moved;
    std::this_thread::sleep_for(kPollEvery);
  }
}

Status Change(const Settings& settings, const MemberArguments& arguments) {
  auto operation = OperationOf(arguments);
  if (!operation) return Fail(std::move(operation.error()));
  admin::Client client(settings.admin);
  if (operation->epoch == 0) {
    // The operation fails if the cluster changes after this call.
    const auto topology = client.GetTopology();
    if (!topology) return Fail(topology.error());
    operation->epoch = topology->epoch;
  }
  // The same arguments at the same epoch give the same id, so that a repeated command changes
  // the cluster only once.
  const std::string id =
      OperationId(arguments.operation_id, arguments.type, arguments.type + json::serialize(ToJson(*operation)));
  const auto done = client.Start(id, arguments.type, *operation);
  if (!done && (done.error().code == Errc::kUnavailable || done.error().code == Errc::kTimeout)) {
    // The change may have been accepted. Then the epoch is higher, and a repeated command would get a new id.
    return Fail(done.error().code, fmt::format("{}; to retry safely, add --operation-id {}", done.error().message, id));
  }
  if (!done) return Fail(done.error());
  return PrintChange(settings, *done, arguments.wait);
}

Status ShowProgress(const Settings& settings, const MemberArguments& arguments) {
  admin::Client client(settings.admin);
  std::string id = arguments.operation_id;
  if (id.empty()) {
    const auto topology = client.GetTopology();
    if (!topology) return Fail(topology.error());
    id = topology->change_id;
    if (id.empty()) return Fail(Errc::kNotFound, "no change is in progress; to show an earlier one, give its id");
  }
  if (arguments.wait) return Follow(settings, id);
  const auto operation = client.GetOperation(id);
  if (!operation) return Fail(operation.error());
  Print(settings, *operation);
  return {};
}

// Adds a subcommand with the options that all changes have.
CLI::App* AddChange(CLI::App& cluster, const char* name, const char* help, const char* type, const Settings* settings,
                    Chosen* chosen, const std::shared_ptr<MemberArguments>& arguments) {
  arguments->type = type;
  CLI::App* command = cluster.add_subcommand(name, help);
  command->add_option("--operation-id", arguments->operation_id,
                      "Id of the operation; repeating a command with the same id has no further effect");
  command->add_option("--epoch", arguments->operation.epoch,
                      "Fail if the cluster is no longer at this epoch; default: the current epoch of the node");
  command->add_flag("--wait", arguments->wait, "Show the progress until the change ends");
  command->callback([=] { *chosen = [=] { return Change(*settings, *arguments); }; });
  return command;
}

void AddStaging(CLI::App* command, const std::shared_ptr<MemberArguments>& arguments) {
  command->add_option("--join", arguments->join, "Add a running, empty node, by name or id: NODE[=ZONE[:CAPACITY]]");
  command->add_option("--leave", arguments->operation.leave, "Remove a member, by name or id");
  command->add_option("--capacity", arguments->capacities, "Change the capacity of a member: NODE=CAPACITY");
}

}  // namespace

Status PrintChange(const Settings& settings, const admin::Operation& operation, bool wait) {
  if (wait) return operation.state == "running" ? Follow(settings, operation.id) : PrintEnd(settings, operation);
  Print(settings, operation);
  return {};
}

void AddMemberCommands(CLI::App& cluster, const Settings* settings, Chosen* chosen) {
  const auto add = [&](const char* name, const char* help, const char* type) {
    const auto arguments = std::make_shared<MemberArguments>();
    return std::pair(AddChange(cluster, name, help, type, settings, chosen, arguments), arguments);
  };
  const auto add_node = [](const auto& made, const char* help) {
    made.first->add_option("node", made.second->operation.node_id, help)->required();
  };
  const auto add_place = [](const auto& made) {
    made.first->add_option("--zone", made.second->operation.zone,
                           "Failure zone of the node; default: as reported by the node");
    made.first->add_option("--capacity", made.second->operation.capacity,
                           "Capacity of the node relative to the others; default: as reported by the node");
  };
  const auto join = add("join", "Add a running, empty node to the cluster", "join");
  add_node(join, "Node to add, by name or id");
  add_place(join);
  add_node(add("leave", "Move the partitions of a member to the others, then remove it from the cluster", "leave"),
           "Member to remove, by name or id");
  const auto replace = add("replace", "Replace a member that has lost its disk with an empty node", "replace");
  replace.first->add_option("old", replace.second->operation.old_id, "Member whose disk is lost, by name or id")
      ->required();
  add_node(replace, "Empty node that takes its place, by name or id");
  add_place(replace);
  const auto capacity =
      add("capacity", "Change the capacity of a member, and thereby its share of the data", "capacity");
  add_node(capacity, "Member to change, by name or id");
  capacity.first
      ->add_option("capacity", capacity.second->operation.capacity,
                   "New capacity relative to the other members, at least 1")
      ->required();
  add("rebalance", "Move partitions until each member's share matches its capacity", "rebalance");
  add("cancel", "Cancel the running change and move its data back", "cancel");
  add_node(add("forget", "Remove a member that has left or was replaced, or a leaving member that will not return",
               "forget"),
           "Id of the member");
  const auto commit = add("commit", "Apply several changes at once; see plan", "change");
  AddStaging(commit.first, commit.second);

  const auto planned = std::make_shared<MemberArguments>();
  CLI::App* plan = cluster.add_subcommand("plan", "Show what a change would move, without applying it");
  AddStaging(plan, planned);
  plan->callback([=] { *chosen = [=] { return ShowPlan(*settings, *planned); }; });
  const auto asked = std::make_shared<MemberArguments>();
  CLI::App* progress = cluster.add_subcommand("progress", "Show the progress of an operation");
  progress->add_option("id", asked->operation_id, "Id of the operation; default: the running change");
  progress->add_flag("--wait", asked->wait, "Show the progress until the change ends");
  progress->callback([=] { *chosen = [=] { return ShowProgress(*settings, *asked); }; });
}

}  // namespace dynamo::ctl
