#include "tools/bench/ring.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

namespace dynamo::bench {

Result<Ring> ReadRing(std::vector<admin::Client> nodes) {
  std::vector<std::string> ids;
  for (admin::Client& node : nodes) {
    const Result<admin::Identity> identity = node.GetIdentity();
    if (!identity) {
      return Fail(identity.error().code,
                  fmt::format("--route ring cannot read the admin port of endpoint {} (see --admin): {}",
                              ids.size() + 1, identity.error().message));
    }
    ids.push_back(identity->node_id);
  }
  const Result<admin::Topology> topology = nodes.front().GetTopology();
  if (!topology) return Fail(topology.error());
  for (size_t i = 0; i < ids.size(); ++i) {
    if (std::ranges::count(topology->members, ids[i], &admin::Member::id) == 0)
      return Fail(Errc::kInvalidArgument,
                  fmt::format("endpoint {} is no member of the first endpoint's cluster", i + 1));
  }
  Ring ring;
  for (const std::string& owner : topology->owners) {
    const auto found = std::ranges::find(ids, owner);
    if (found == ids.end()) {
      const auto member = std::ranges::find(topology->members, owner, &admin::Member::id);
      return Fail(Errc::kInvalidArgument, fmt::format("--route ring needs all members: add {} to --endpoints",
                                                      member == topology->members.end() ? owner : member->name));
    }
    ring.push_back(static_cast<uint16_t>(found - ids.begin()));
  }
  return ring;
}

Result<double> CountForwards(std::vector<admin::Client> nodes) {
  constexpr std::string_view kSample = "\ndynamo_forwards_total ";
  double forwards = 0;
  for (admin::Client& node : nodes) {
    const Result<std::string> metrics = node.GetMetrics();
    if (!metrics) return Fail(metrics.error());
    const size_t at = metrics->find(kSample);
    if (at != std::string::npos) forwards += std::strtod(metrics->c_str() + at + kSample.size(), nullptr);
  }
  return forwards;
}

}  // namespace dynamo::bench
