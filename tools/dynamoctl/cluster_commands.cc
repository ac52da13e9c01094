#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <boost/json/serialize.hpp>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <thread>
#include <vector>

#include "common/admin/client.h"
#include "common/admin/findings.h"
#include "common/admin/ranges.h"
#include "common/base/net.h"
#include "common/base/text.h"
#include "node/core/version/ordered_bucket.h"
#include "tools/dynamoctl/backups/backup_log_command.h"
#include "tools/dynamoctl/commands.h"
#include "tools/dynamoctl/object_client.h"
#include "tools/dynamoctl/output_text.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

std::vector<Row> MemberRows(const std::vector<admin::Member>& members) {
  std::vector<Row> rows;
  rows.reserve(members.size());
  for (const admin::Member& member : members) {
    rows.push_back({member.name, member.id, member.zone, std::to_string(member.capacity), std::to_string(member.tokens),
                    member.state.empty() ? "non-member" : member.state, member.liveness, member.peer_address});
  }
  std::ranges::sort(rows);  // By name.
  return rows;
}

std::string DescribeNode(const admin::Identity& node, const std::vector<admin::Member>& members, bool ready) {
  const auto member = std::ranges::find(members, node.node_id, &admin::Member::id);
  const std::string name = member == members.end() ? "" : member->name + " ";
  const std::string why = ready || node.state.empty() || node.state == "normal" ? "" : ": " + node.state;
  return fmt::format("Node     {}{} ({}{}, boot {})\n", name, node.node_id, ready ? "ready" : "not ready", why,
                     node.boot_number);
}

std::string DescribeDisk(const admin::Disk& disk) {
  return fmt::format("Disk     {} of {} free, {} of data{}\n", BytesText(disk.free_bytes),
                     BytesText(disk.capacity_bytes), BytesText(disk.data_bytes),
                     disk.read_only ? "; this node REJECTS WRITES until space is freed" : "");
}

// The partitions without one. nullopt: the node does not tell.
std::optional<std::vector<uint32_t>> AskForMajorities(admin::Client& client, const admin::Topology& topology) {
  const auto safety = client.GetSafety("", /*condensed=*/false);
  if (!safety) return std::nullopt;
  return admin::PartitionsWithoutMajority(*safety, topology);
}

std::string DescribeWithoutMajority(const std::vector<uint32_t>& partitions) {
  if (partitions.empty()) return "";
  return fmt::format(
      "Majority MISSING in {} ({}), where consistent keys and items fail; deletions of tables, new indexes and changes "
      "of streams wait\n",
      CountText(partitions.size(), "partition"), admin::FormatRanges(partitions));
}

const Row kMemberHeads{"NAME", "ID", "ZONE", "CAPACITY", "TOKENS", "STATE", "LIVENESS", "PEER ADDRESS"};

Status ShowMembers(const Settings& settings) {
  const auto members = admin::Client(settings.admin).GetMembers();
  if (!members) return Fail(members.error());
  if (settings.json()) return PrintJson(settings, ToJson(*members));
  PrintTable(*settings.out, kMemberHeads, MemberRows(members->members));
  return {};
}

Status ShowStatus(const Settings& settings) {
  admin::Client client(settings.admin);
  const auto identity = client.GetIdentity();
  if (!identity) return Fail(identity.error());
  const auto ready = client.IsReady();
  const auto members = client.GetMembers();
  if (!members) return Fail(members.error());
  const auto hints = client.GetHints();
  if (!hints) return Fail(hints.error());
  const auto disk = client.GetDisk();
  const auto topology = client.GetTopology();
  const admin::Sites sites = client.GetSites().value_or(admin::Sites());
  const admin::BackupLog log = client.GetBackupLog(/*last_seen=*/true).value_or(admin::BackupLog());
  const auto without_majority = topology ? AskForMajorities(client, *topology) : std::nullopt;
  if (settings.json()) {
    json::object out{{"identity", ToJson(*identity)}, {"members", ToJson(*members)}, {"hints", ToJson(*hints)}};
    out["ready"] = ready.has_value() && *ready;
    if (disk) out["disk"] = ToJson(*disk);
    if (topology) out["topology"] = ToJson(*topology);
    if (!sites.name.empty()) out["sites"] = ToJson(sites);
    if (!log.url.empty()) out["backupLog"] = ToJson(log);
    if (without_majority)
      out["partitionsWithoutMajority"] = json::array(without_majority->begin(), without_majority->end());
    return PrintJson(settings, out);
  }
  std::ostream& out = *settings.out;
  out << DescribeNode(*identity, members->members, ready && *ready);
  if (topology) {
    out << fmt::format("Cluster  {}, epoch {}.{}, {} partitions\n", topology->cluster_id, topology->generation,
                       topology->epoch, topology->partitions);
  } else {
    out << "Cluster  none; create one with dynamoctl cluster create --members HOST:PORT,...\n";
  }
  if (topology && !topology->change_id.empty()) {
    out << fmt::format("Change   {}: {} of {} partitions have moved; see dynamoctl cluster progress\n",
                       topology->change_id, topology->moved, topology->to_move);
  }
  if (topology) out << DescribeLosses(*topology);
  if (without_majority) out << DescribeWithoutMajority(*without_majority);
  if (!sites.name.empty()) out << DescribeSites(sites);
  if (!log.url.empty()) out << DescribeLog(log);
  if (disk) out << DescribeDisk(*disk);
  out << fmt::format("Hints    {} stored on this node for other nodes\n\n", hints->total);
  PrintTable(out, kMemberHeads, MemberRows(members->members));
  return {};
}

Status ShowRing(const Settings& settings) {
  const auto topology = admin::Client(settings.admin).GetTopology();
  if (!topology) return Fail(topology.error());
  if (settings.json()) return PrintJson(settings, ToJson(*topology));
  std::map<std::string, std::string> names;
  for (const admin::Member& member : topology->members) names[member.id] = member.name;
  std::ostream& out = *settings.out;
  out << fmt::format("Cluster {}, epoch {}.{}, {} partitions, hash {}\n\n", topology->cluster_id, topology->generation,
                     topology->epoch, topology->partitions, topology->hash);
  std::vector<Row> shares;
  for (const admin::Member& member : topology->members) {
    shares.push_back({member.name, member.zone, std::to_string(member.capacity), std::to_string(member.tokens),
                      fmt::format("{:.1f} %", 100.0 * member.tokens / topology->partitions)});
  }
  PrintTable(out, {"NAME", "ZONE", "CAPACITY", "TOKENS", "SHARE"}, shares);
  out << "\nOwners of the tokens, in ring order:\n";
  for (size_t i = 0; i < topology->owners.size(); ++i) {
    const std::string& owner = topology->owners[i];
    out << fmt::format("{:>5}  {}\n", i, names.contains(owner) ? names[owner] : owner);
  }
  return {};
}

std::string CopyOf(const admin::Location::Holder& holder) {
  if (!holder.reachable) return "unreachable";
  if (!holder.has_object) return "nothing";
  std::string text = fmt::format("{} sibling{}", holder.siblings, holder.siblings == 1 ? "" : "s");
  if (holder.tombstones > 0)
    text += fmt::format(" ({} tombstone{})", holder.tombstones, holder.tombstones == 1 ? "" : "s");
  return holder.hint ? text + ", as a hint" : text;
}

void PrintGroup(std::ostream& out, const admin::Location::Group& group) {
  if (group.leader_id.empty()) {
    out << fmt::format("Leader     none: {}\n", group.error);
  } else {
    out << fmt::format("Leader     {} ({})\nTerm       {}\n", group.leader, group.leader_id, group.term);
  }
  const std::string ago = SecondsText(static_cast<int64_t>(group.last_pause_ago_ms / 1000));
  out << fmt::format("Last pause {}\n", group.last_pause_ms == 0
                                            ? "none at this node"
                                            : fmt::format("{} ms at this node, {} ago", group.last_pause_ms, ago));
}

Status Locate(const Settings& settings, const std::string& object) {
  const auto name = ParseObjectName(object);
  if (!name) return Fail(name.error());
  const auto location = admin::Client(settings.admin).Locate(name->type, name->bucket, name->key);
  if (!location) return Fail(location.error());
  if (settings.json()) return PrintJson(settings, ToJson(*location));
  std::ostream& out = *settings.out;
  out << fmt::format("Position   {}\nPartition  {}\nN          {}\n", location->position, location->partition,
                     location->n_val);
  if (location->group) PrintGroup(out, *location->group);
  out << "\nNodes in ring order, from the partition of the key:\n";
  std::vector<Row> steps;
  for (const auto& step : location->walk) {
    steps.push_back({std::to_string(step.partition), step.name, step.node_id, step.zone, step.role});
  }
  PrintTable(out, {"TOKEN", "NAME", "ID", "ZONE", "ROLE"}, steps);
  out << "\nStored copies:\n";
  std::vector<Row> holders;
  for (const auto& holder : location->holders)
    holders.push_back({holder.name, holder.node_id, CopyOf(holder), holder.digest});
  PrintTable(out, {"NAME", "ID", "HOLDS", "DIGEST"}, holders);
  return {};
}

struct CreateArguments {
  std::string operation_id;
  std::string members;
  uint32_t partitions = 256;
  uint32_t n_val = 3;
  uint64_t seed = 0;
  std::optional<std::string> like;
};

// HOST:PORT[=ZONE[:CAPACITY]],...
Result<std::vector<admin::CreateOperation::Member>> ParseMembers(const std::string& text) {
  std::vector<admin::CreateOperation::Member> out;
  for (const std::string& item : CLI::detail::split(text, ',')) {
    admin::CreateOperation::Member member;
    const size_t equals = item.find('=');
    member.peer_address = Trimmed(std::string_view(item).substr(0, equals));
    if (equals != std::string::npos) {
      const std::string rest = item.substr(equals + 1);
      const size_t colon = rest.find(':');
      auto zone = ReadWord(std::string_view(rest).substr(0, colon));
      if (!zone) return Fail(Errc::kInvalidArgument, fmt::format("invalid zone of {}: {}", item, zone.error().message));
      member.zone = std::move(*zone);
      const std::string capacity(colon == std::string::npos ? "" : Trimmed(std::string_view(rest).substr(colon + 1)));
      if (colon != std::string::npos && !CLI::detail::lexical_cast(capacity, member.capacity)) {
        return Fail(Errc::kInvalidArgument, fmt::format("'{}': the capacity must be a whole number", item));
      }
    }
    if (const auto address = ParseHostPort(member.peer_address); !address) {
      return Fail(Errc::kInvalidArgument,
                  fmt::format("{}; expected HOST:PORT[=ZONE[:CAPACITY]] with the peer port", address.error().message));
    }
    out.push_back(std::move(member));
  }
  return out;
}

// Each member loads its partitions after it has stored the topology, and refuses requests until then.
Status AwaitMembers(admin::Client& client) {
  constexpr auto kAskEvery = std::chrono::milliseconds(20);
  constexpr auto kPatience = std::chrono::seconds(10);
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  while (true) {
    const auto safety = client.GetSafety("");
    if (!safety) return Fail(safety.error());
    if (safety->unanswered.empty()) return {};
    if (std::chrono::steady_clock::now() >= deadline)
      return Fail(Errc::kTimeout, fmt::format("no answer from {}", fmt::join(safety->unanswered, ", ")));
    std::this_thread::sleep_for(kAskEvery);
  }
}

Status Create(const Settings& settings, const CreateArguments& arguments) {
  auto members = ParseMembers(arguments.members);
  if (!members) return Fail(members.error());
  admin::CreateOperation operation;
  operation.partitions = arguments.partitions;
  operation.n_val = arguments.n_val;
  operation.ring_seed = arguments.seed;
  operation.like = arguments.like;
  operation.members = std::move(*members);
  // The same arguments give the same id, so that a repeated command creates the cluster only once.
  const std::string id = OperationId(arguments.operation_id, "create", json::serialize(ToJson(operation)));
  admin::Client client(settings.admin);
  const auto done = client.Start(id, "create", operation);
  if (!done) return Fail(done.error());
  // No failure, since the cluster exists, and a repeated command may find a member down.
  if (const Status serving = AwaitMembers(client); !serving)
    PrintMessage(*settings.err, "the cluster may not serve yet: " + serving.error().message);
  if (settings.json()) return PrintJson(settings, ToJson(*done));
  *settings.out << fmt::format("Created cluster {}: {}\n", done->cluster_id, done->message);
  return {};
}

}  // namespace

void AddClusterCommands(CLI::App& app, const Settings* settings, Chosen* chosen) {
  app.add_subcommand("status", "Show a node, its cluster and the members")->callback([=] {
    *chosen = [=] { return ShowStatus(*settings); };
  });
  app.add_subcommand("members", "List the members and their liveness, as seen by one node")->callback([=] {
    *chosen = [=] { return ShowMembers(*settings); };
  });
  app.add_subcommand("ring", "Show each member's share of the ring and the owner of each token")->callback([=] {
    *chosen = [=] { return ShowRing(*settings); };
  });
  const auto object = std::make_shared<std::string>();
  CLI::App* locate =
      app.add_subcommand("locate", "Show the preference list of an object and the nodes that store a copy");
  locate->add_option("object", *object, "Name of the object, TYPE/BUCKET/KEY")->required();
  locate->callback([=] { *chosen = [=] { return Locate(*settings, *object); }; });

  CLI::App* cluster = app.add_subcommand("cluster", "Create the cluster, and change its members");
  cluster->require_subcommand(1);
  const auto arguments = std::make_shared<CreateArguments>();
  CLI::App* create = cluster->add_subcommand("create", "Create a cluster of running, empty nodes");
  create
      ->add_option("--members", arguments->members,
                   "Members with their peer ports, HOST:PORT[=ZONE[:CAPACITY]],...; the list must include the node "
                   "given by --admin")
      ->required();
  create
      ->add_option("--partitions", arguments->partitions,
                   "Number of partitions, a power of two from 8 to 4096; it cannot be changed later")
      ->capture_default_str();
  create->add_option("--n-val", arguments->n_val, "Number of replicas of each object (N)")->capture_default_str();
  create->add_option("--seed", arguments->seed, "Seed for the placement of keys on the ring; 0: a random seed")
      ->capture_default_str();
  RefuseEmpty(
      create->add_option(
          "--like", arguments->like,
          "Create a further site with the partitions and the seed of the site at HOST:PORT, which has added this one"))
      ->excludes("--partitions", "--seed");
  create->add_option("--operation-id", arguments->operation_id,
                     "Id of the operation; repeating a command with the same id has no further effect");
  create->callback([=] { *chosen = [=] { return Create(*settings, *arguments); }; });
  AddMemberCommands(*cluster, settings, chosen);
  AddLossCommands(*cluster, settings, chosen);
  cluster->add_subcommand("status", "Same as dynamoctl status")->callback([=] {
    *chosen = [=] { return ShowStatus(*settings); };
  });
}

}  // namespace dynamo::ctl
