#include "node/api/admin/admin_sites.h"

#include <algorithm>
#include <array>

#include "common/base/text.h"

namespace dynamo {
namespace {

std::optional<uint64_t> MillisecondsOfLag(std::optional<Duration> lag) {
  if (!lag) return std::nullopt;
  return std::chrono::ceil<std::chrono::milliseconds>(*lag).count();
}

admin::Sites::Table ToAdminTable(const SiteStatus::Table& table) {
  constexpr std::array kStates = {"stale here", "stale", "leaving", "seeding", "waiting", "comparing", "replicating"};
  return {table.name, kStates.at(static_cast<size_t>(table.state)), ReplaceInvalidUtf8(table.why),
          MillisecondsOfLag(table.lag)};
}

}  // namespace

std::optional<ChangeSites::Kind> KindOfSiteOperation(std::string_view type) {
  constexpr std::array<std::string_view, 5> kTypes = {"add-site", "share-bucket-type", "remove-site", "drain-site",
                                                      "resume-site"};
  const auto* const found = std::ranges::find(kTypes, type);
  return found == kTypes.end() ? std::nullopt : std::optional(static_cast<ChangeSites::Kind>(found - kTypes.begin()));
}

ChangeSites FromAdmin(const admin::SiteOperation& operation, ChangeSites::Kind kind) {
  ChangeSites change{kind, ToLower(Trimmed(operation.site)), operation.address, operation.bucket_type};
  for (const std::string& site : operation.sites) change.sites.insert(ToLower(Trimmed(site)));
  return change;
}

admin::Sites ToAdmin(const Topology& topology, const std::vector<SiteStatus>& statuses) {
  constexpr std::array kStates = {"stale",   "refused",   "unreachable", "lists differ",
                                  "seeding", "comparing", "replicating"};
  const Sites& sites = topology.sites;
  admin::Sites out{sites.name, sites.drained, sites.stale, topology.partitions, {}, {}};
  for (const auto& [name, other] : sites.others) {
    if (other.removed()) out.removed.push_back(name);
    const auto status = std::ranges::find(statuses, name, &SiteStatus::name);
    if (status == statuses.end()) continue;
    admin::Sites::Site& site = out.sites.emplace_back();
    site.name = name;
    site.address = other.address;
    site.cluster_id = other.cluster ? ToString(other.cluster) : "";
    site.state = kStates.at(static_cast<size_t>(status->state));
    site.message = ReplaceInvalidUtf8(status->why);
    site.lag_ms = MillisecondsOfLag(status->lag);
    site.partitions_to_compare = status->gaps;
    site.protocol_version = status->protocol_version;
    site.has_seeded_this = status->has_seeded_this;
    site.warnings = status->warnings;
    std::ranges::transform(status->tables, std::back_inserter(site.tables), ToAdminTable);
    for (const auto& [type, sharing] : sites.types) {
      if (sharing.listed.contains(name)) site.types.push_back(type);
      if (sharing.removed.contains(name)) out.removed.push_back(std::string(name).append("/").append(type));
    }
  }
  return out;
}

}  // namespace dynamo
