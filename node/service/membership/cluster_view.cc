#include "node/service/membership/cluster_view.h"

#include <fmt/format.h>

#include <string>
#include <vector>

#include "node/protocol/protocol_versions.h"

namespace dynamo {

Status CheckMembersSupport(const ClusterView& view, uint32_t version, std::string_view feature,
                           UnknownRelease unknown) {
  return CheckSupport(view, view.topology->members, version, feature, unknown);
}

Status CheckSupport(const ClusterView& view, const std::vector<Member>& nodes, uint32_t version,
                    std::string_view feature, UnknownRelease unknown) {
  std::string older;
  for (const Member& member : nodes) {
    const auto known = view.nodes.find(member.id);
    if (known == view.nodes.end() ? unknown == UnknownRelease::kIgnored : known->second.protocol_version >= version) {
      continue;
    }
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

Status CheckMembersCanRead(const ClusterView& view, const Topology& next) {
  std::vector<Member> newcomers = next.members;
  std::erase_if(newcomers, [&](const Member& member) { return view.topology->Find(member.id) != nullptr; });
  // Once all members can, they store in the fences of tables what release 0.2.0 cannot read.
  if (HasTables(next) && CheckMembersSupport(view, kRelease030Version, "", UnknownRelease::kIgnored)) {
    Status reads =
        CheckSupport(view, newcomers, kRelease030Version, "the bucket type tables", UnknownRelease::kIgnored);
    if (!reads) return reads;
  }
  if (HasSharedTables(next)) {
    Status exchanges = CheckSupport(view, HasSharedTables(*view.topology) ? newcomers : next.members,
                                    kRelease030Version, "the sharing of tables");
    if (!exchanges) return exchanges;
  }
  if (next.NeedsFormat9())
    return CheckSupport(view, view.topology->NeedsFormat9() ? newcomers : next.members, kRelease030Version,
                        "a deleted bucket type, or what the cluster knows of its sites,");
  // A member that is down may be of an unknown release.
  if (HasRedisKeys(next) && CheckMembersSupport(view, kRelease020Version, "", UnknownRelease::kIgnored)) {
    Status reads = CheckSupport(view, newcomers, kRelease020Version, "the bucket type redis", UnknownRelease::kIgnored);
    if (!reads) return reads;
  }
  if (!next.sites.name.empty())
    return CheckSupport(view, view.topology->sites.name.empty() ? next.members : newcomers, kRelease020Version,
                        "a site");
  if (next.HasConsistentTypes()) {
    Status votes = CheckSupport(view, view.topology->HasConsistentTypes() ? newcomers : next.members,
                                kRelease020Version, "a consistent bucket type");
    if (!votes) return votes;
  }
  if (!HasCrdts(next)) return {};
  return CheckSupport(view, HasCrdts(*view.topology) ? newcomers : next.members, kRelease011Version,
                      "a bucket type of counters or sets");
}

}  // namespace dynamo
