#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <boost/json/serialize.hpp>
#include <map>
#include <memory>
#include <ostream>

#include "common/admin/client.h"
#include "common/admin/ranges.h"
#include "common/base/environment.h"
#include "tools/dynamoctl/commands.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

struct LossArguments {
  std::string type, operation_id, partitions;
  admin::LossOperation operation;
};

std::string NameOr(const std::map<std::string, std::string>& names, const std::string& id) {
  const auto found = names.find(id);
  return found == names.end() ? id : fmt::format("{} ({})", found->second, id);
}

Status Declare(const Settings& settings, const LossArguments& arguments) {
  admin::LossOperation operation = arguments.operation;
  if (!arguments.partitions.empty()) {
    auto partitions = admin::ParseRanges(arguments.partitions);
    if (!partitions) return Fail(std::move(partitions.error()));
    operation.partitions = std::move(*partitions);
  }
  admin::Client client(settings.admin);
  // The same arguments at the same epoch give the same id, so that a repeated command has no further effect.
  const auto topology = client.GetTopology();
  if (!topology) return Fail(topology.error());
  const std::string words = fmt::format("{} {}.{} {}", arguments.type, topology->generation, topology->epoch,
                                        json::serialize(ToJson(operation)));
  const auto done = client.Start(OperationId(arguments.operation_id, arguments.type, words), arguments.type, operation);
  if (!done) return Fail(done.error());
  if (settings.json()) return PrintJson(settings, ToJson(*done));
  *settings.out << fmt::format("{}: {}\n", done->id, done->message);
  if (arguments.type == "accept-volume") return {};
  const auto after = client.GetTopology();
  if (after) *settings.out << DescribeLosses(*after);
  return {};
}

CLI::App* AddLoss(CLI::App& cluster, const char* type, const char* help, const Settings* settings, Chosen* chosen,
                  const std::shared_ptr<LossArguments>& arguments) {
  arguments->type = type;
  if (const auto user = EnvironmentVariable("USER")) arguments->operation.by = *user;
  CLI::App* command = cluster.add_subcommand(type, help);
  command
      ->add_option("--cluster", arguments->operation.cluster_id,
                   "Id of the cluster, to guard against changing the wrong cluster; see dynamoctl status")
      ->required();
  command
      ->add_option("--lost", arguments->operation.nodes,
                   "Members whose disks are permanently lost, by name or id: NODE,...")
      ->required()
      ->delimiter(',');
  command->add_option("--by", arguments->operation.by,
                      "Name of the administrator, stored with the decision; default: $USER");
  command->add_option("--operation-id", arguments->operation_id,
                      "Id of the operation; repeating a command with the same id has no further effect");
  command->callback([=] { *chosen = [=] { return Declare(*settings, *arguments); }; });
  return command;
}

}  // namespace

std::string DescribeLosses(const admin::Topology& topology) {
  std::map<std::string, std::string> names;
  for (const admin::Member& member : topology.members) names[member.id] = member.name;
  std::string text;
  for (const admin::Loss& loss : topology.losses) {
    std::vector<std::string> nodes;
    nodes.reserve(loss.nodes.size());
    for (const std::string& id : loss.nodes) nodes.push_back(NameOr(names, id));
    const bool forced = loss.kind == "forced-topology";
    const std::string partitions = loss.partitions.empty() ? "no partition" : admin::FormatRanges(loss.partitions);
    const std::string what =
        forced ? fmt::format("continued without {}; all copies lost of: {}", fmt::join(nodes, ", "), partitions)
               : fmt::format("accepted the loss of data stored only on {} for: {}", fmt::join(nodes, ", "), partitions);
    text += fmt::format("Lost     {:%Y-%m-%d %H:%M:%S} UTC, epoch {}.{}, by '{}' ({}): {}\n",
                        fmt::gmtime(static_cast<std::time_t>(loss.at_ms / 1000)), loss.generation, loss.epoch, loss.by,
                        loss.operation_id, what);
  }
  return text;
}

void AddLossCommands(CLI::App& cluster, const Settings* settings, Chosen* chosen) {
  const auto forced = std::make_shared<LossArguments>();
  AddLoss(cluster, "force-topology",
          "DANGEROUS: continue without a majority of the voters; only if their disks are permanently lost", settings,
          chosen, forced);
  const auto volumes = std::make_shared<LossArguments>();
  AddLoss(cluster, "accept-volume",
          "DANGEROUS: let nodes serve again although their volumes have lost writes, if they cannot be rebuilt",
          settings, chosen, volumes)
      ->get_option("--lost")
      ->description("Members whose volumes are rolled back or damaged, by name or id: NODE,...");
  const auto accepted = std::make_shared<LossArguments>();
  AddLoss(cluster, "accept-loss",
          "DANGEROUS: serve partitions again although lost disks may have held the only copy of some data", settings,
          chosen, accepted)
      ->add_option("--partitions", accepted->partitions,
                   "Affected partitions, such as 0-3,7; see dynamoctl cluster progress")
      ->required();
}

}  // namespace dynamo::ctl
