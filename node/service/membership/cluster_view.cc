#include "node/service/membership/cluster_view.h"

#include <fmt/format.h>

#include <string>
#include <vector>

#include "node/protocol/protocol_versions.h"

namespace dynamo {

Status CheckMembersSupport(const ClusterView& view, uint32_t version, std::string_view feature) {
  std::string older;
  for (const Member& member : view.topology->members) {
    const auto known = view.nodes.find(member.id);
    if (known != view.nodes.end() && known->second.protocol_version >= version) continue;
    if (view.topology->StatusOf(member.id) == MembershipStatus::kRemoved) continue;
    const std::string release =
        known == view.nodes.end() ? "an unknown release" : "release " + known->second.software_version;
    older += fmt::format("{}{} ({})", older.empty() ? "" : ", ", member.name, release);
  }
  if (older.empty()) return {};
  return Fail(Errc::kConflict,
              fmt::format("{} needs members that speak version {} of the protocol between nodes; upgrade first: {}",
                          feature, version, older));
}

Status CheckMembersRead(const ClusterView& view, const Topology& next) {
  constexpr std::string_view kFeature = "this change of the topology";
  if (!next.NeedsFormat10()) return {};
  for (const NodeId member : next.MemberIds()) {
    const auto known = view.nodes.find(member);
    if (known == view.nodes.end() || known->second.protocol_version >= kRelease040Version) continue;
    return Fail(Errc::kConflict, fmt::format("{} needs release 0.4.0; upgrade first: {} (release {})", kFeature,
                                             known->second.name, known->second.software_version));
  }
  return view.topology->NeedsFormat10() ? Status() : CheckMembersSupport(view, kRelease040Version, kFeature);
}

Status CheckMayJoin(const ClusterView& view, const std::vector<Member>& newcomers) {
  for (const Member& newcomer : newcomers) {
    const auto known = view.nodes.find(newcomer.id);
    if (known == view.nodes.end() || known->second.protocol_version >= kProtocolVersions.oldest) continue;
    return Fail(Errc::kConflict, fmt::format("{} runs release {}, which is too old: {}", newcomer.name,
                                             known->second.software_version, kUpgradeStep));
  }
  return {};
}

}  // namespace dynamo
