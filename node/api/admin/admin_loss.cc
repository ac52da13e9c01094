#include "node/api/admin/admin_loss.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "common/admin/ranges.h"

namespace dynamo {
namespace {

constexpr std::string_view kForce = "force-topology";
constexpr std::string_view kAccept = "accept-loss";

std::vector<std::string> Named(const std::set<NodeId>& nodes) {
  std::vector<std::string> out;
  out.reserve(nodes.size());
  for (const NodeId node : nodes) out.push_back(ToString(node));
  return out;
}

std::vector<std::string> WithNames(const std::vector<std::string>& ids, const Topology& topology) {
  std::vector<std::string> out;
  for (const std::string& id : ids) {
    const auto parsed = ParseNodeId(id);
    const Member* member = parsed ? topology.Find(*parsed) : nullptr;
    out.push_back(member == nullptr ? id : fmt::format("{} ({})", member->name, id));
  }
  return out;
}

}  // namespace

bool IsLossOperation(std::string_view type) { return type == kForce || type == kAccept; }

Result<DeclaredLoss> LossFromAdmin(const admin::LossOperation& operation, const KnownNodes& known) {
  DeclaredLoss loss;
  const auto cluster = ParseClusterId(operation.cluster_id);
  if (!cluster) {
    return Fail(Errc::kInvalidArgument, "\"clusterID\" must match this cluster; see dynamoctl status");
  }
  loss.cluster = *cluster;
  loss.by = operation.by;
  for (const std::string& text : operation.nodes) {
    const auto member = FindMember(text, known);
    if (!member) return Fail(member.error());
    loss.nodes.push_back(*member);
  }
  return loss;
}

Result<TopologyChange> FromAdmin(const admin::LossOperation& operation, const std::string& type, const std::string& id,
                                 const KnownNodes& known) {
  Result<DeclaredLoss> loss = LossFromAdmin(operation, known);
  if (!loss) return Fail(std::move(loss.error()));
  TopologyChange change;
  change.operation_id = id;
  if (type == kForce) {
    change.what = ForceTopology{*std::move(loss)};
  } else {
    change.what = AcceptLoss{*std::move(loss), operation.partitions};
  }
  return change;
}

std::vector<admin::Loss> LossesOf(const Topology& topology) {
  std::vector<admin::Loss> out;
  for (const LossRecord& loss : topology.losses) {
    const bool forced = loss.kind == LossRecord::Kind::kForcedTopology;
    admin::Loss entry;
    entry.kind = forced ? "forced-topology" : "accepted-loss";
    entry.generation = loss.version.generation;
    entry.epoch = loss.version.epoch;
    entry.operation_id = loss.operation_id;
    entry.by = loss.by;
    entry.at_ms = loss.at_ms;
    for (const NodeId node : loss.nodes) entry.nodes.push_back(ToString(node));
    entry.partitions = loss.partitions;
    out.push_back(std::move(entry));
  }
  return out;
}

std::vector<admin::Operation::Wait> WaitsIn(const KnownNodes& known) {
  const auto is_up = [&known](NodeId node) {
    if (known.topology->StatusOf(node) != MembershipStatus::kMember) return false;
    const auto info = std::ranges::find(known.nodes, node, &NodeInfo::id);
    return info != known.nodes.end() && info->liveness != Liveness::kDead;
  };
  std::map<std::pair<std::set<NodeId>, std::set<NodeId>>, std::vector<uint32_t>> causes;
  for (PartitionWait& wait : WaitsOf(*known.topology, is_up)) {
    causes[{std::move(wait.owners), std::move(wait.receivers)}].push_back(wait.partition);
  }
  std::vector<admin::Operation::Wait> out;
  out.reserve(causes.size());
  for (auto& [cause, partitions] : causes)
    out.push_back({std::move(partitions), Named(cause.first), Named(cause.second)});
  return out;
}

std::string DescribeWait(const admin::Operation::Wait& wait, const Topology& topology) {
  const std::string partitions = admin::FormatRanges(wait.partitions);
  std::string text;
  const auto describe = [&](const char* what, const std::vector<std::string>& nodes) {
    if (nodes.empty()) return;
    text += fmt::format(
        "\npartitions {} wait for {} {}, which is down; restart it, or, if its disk is permanently lost:\n"
        "  dynamoctl cluster accept-loss --cluster {} --lost {} --partitions {}",
        partitions, what, fmt::join(WithNames(nodes, topology), ", "), ToString(topology.cluster),
        fmt::join(nodes, ","), partitions);
  };
  describe("their new owner", wait.receivers);
  describe("data of", wait.owners);
  return text;
}

}  // namespace dynamo
