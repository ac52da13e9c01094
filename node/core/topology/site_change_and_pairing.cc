#include "node/core/topology/site_change_and_pairing.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/base/site_name.h"
#include "node/core/topology/type_change.h"
#include "node/core/version/ordered_bucket.h"

namespace dynamo {
namespace {

tl::unexpected<Error> NoSuchSite(const std::string& site) {
  return Fail(Errc::kNotFound,
              fmt::format("there is no other site '{}'; see dynamoctl site status and site add", site));
}

// Rule 11.
tl::unexpected<Error> RemovedForGood(const Sites& sites, const std::string& site) {
  return Fail(Errc::kConflict, fmt::format("site {} has removed site {} for good, because it may hold deleted data: "
                                           "create a new site under another name",
                                           sites.name, site));
}

// Rule 15.
Status CheckNotRestoredFrom(const Sites& sites, const std::string& type, const std::string& site) {
  const Sharing& sharing = sites.types.at(type);
  if (sharing.paired.contains(site) || !sharing.restored_from.contains(sites.others.at(site).cluster)) return {};
  return Fail(
      Errc::kConflict,
      fmt::format("bucket type {0} has copies here from a backup of site {1}, which would count as "
                  "new writes there: delete its keys and the type here, or create a new site, and let site {1} seed it",
                  type, site));
}

// Rule 15, for the data that the type would receive from `site`.
Status CheckNotRestoredThere(const Topology& topology, const std::string& type, const std::string& site,
                             const TypeThere& theirs) {
  const Sites& sites = topology.sites;
  const Sharing& sharing = sites.types.at(type);
  if (sharing.paired.contains(site)) return {};
  for (const std::string& origin : sites.ListOf(type)) {
    const ClusterId cluster = origin == sites.name ? topology.cluster : sites.others.at(origin).cluster;
    if (!theirs.restored_from.contains(cluster)) continue;
    return Fail(Errc::kConflict, fmt::format("bucket type {0} has copies at site {1} from a backup of site {2}, which "
                                             "would count as new writes there: share a new type, or create a new site",
                                             type, site, origin));
  }
  return {};
}

// Rule 12: a type without history pairs with one whole list.
void Relist(SiteNames listed, Sharing* sharing) {
  if (listed == sharing->listed) return;
  std::erase_if(sharing->paired,
                [&](const std::string& site) { return !sharing->has_history || !listed.contains(site); });
  std::erase_if(sharing->removed_by, [&](const std::string& site) { return !listed.contains(site); });
  sharing->listed = std::move(listed);
}

void BeginSeeding(Sites& sites, const ChangeSites& wanted) {
  Sharing& sharing = sites.types.at(wanted.type);
  const bool is_first_share = sharing.listed.empty();
  // The other sites are created like the first one, so they have no data before its first contact.
  const bool has_had_contact =
      std::ranges::any_of(sites.others, [](const auto& other) { return static_cast<bool>(other.second.cluster); });
  if (is_first_share) sharing.awaits_seed = !wanted.has_keys && has_had_contact;
  if (!sharing.has_history || sharing.awaits_seed) sites.unseeded.insert(wanted.type);
}

void EndSeeding(Sites& sites, const std::string& type) {
  if (sites.unseeded.erase(type) > 0) sites.types.at(type).awaits_seed = false;
}

Status AddSite(Topology& next, const ChangeSites& wanted) {
  Sites& sites = next.sites;
  if (Status valid = CheckSiteName(wanted.site); !valid) return valid;
  const auto addresses = ParseSiteAddresses(wanted.address);
  if (!addresses) return Fail(addresses.error());
  if (sites.name.empty()) {
    if (wanted.own_name.empty())
      return Fail(Errc::kInvalidArgument, "this node has no site port: start all nodes with tls-site-folder");
    sites.name = wanted.own_name;
    sites.context_secret = wanted.context_secret;
    // Earlier restores have left no trace.
    for (const auto& [name, type] : next.types) sites.types[name].has_history = true;
  }
  // The nodes may have had a wrong certificate at first.
  if (sites.others.empty() && !wanted.own_name.empty()) sites.name = wanted.own_name;
  if (wanted.site == sites.name)
    return Fail(Errc::kInvalidArgument, wanted.site + " is the name of this site, as its certificate says");
  const auto [other, is_new] = sites.others.try_emplace(wanted.site);
  if (!is_new && other->second.removed()) return RemovedForGood(sites, wanted.site);
  other->second.address = fmt::to_string(fmt::join(*addresses, ","));
  if (sites.Remaining().size() < kSitesMax) return {};
  return Fail(Errc::kInvalidArgument, fmt::format("there are already {} sites, the maximum", kSitesMax));
}

Status PrepareType(Topology& next, const std::string& name) {
  if (name == kTablesType && !next.types.contains(name)) return Apply(next, CreationOfTablesType()).map([](Applied) {});
  const BucketType* const type = next.FindType(name);
  if (type == nullptr) return Fail(Errc::kNotFound, fmt::format("there is no bucket type '{}': create it first", name));
  if (type->consistent() == (name == kTablesType)) return {};
  if (name == kRedisTypeName) {
    return Fail(Errc::kInvalidArgument,
                "bucket type redis cannot be shared: consistent types stay within one site; for sites, run dynamoctl "
                "type create redis --policy siblings before the first Redis command");
  }
  return Fail(Errc::kInvalidArgument,
              fmt::format("bucket type {} cannot be shared: {}", name,
                          type->consistent() ? "consistent types stay within one site"
                                             : "that name stands for the tables of the DynamoDB API"));
}

Status ShareType(Topology& next, const ChangeSites& wanted) {
  Sites& sites = next.sites;
  if (Status shareable = PrepareType(next, wanted.type); !shareable) return shareable;
  SiteNames listed = wanted.sites;
  if (listed.erase(sites.name) == 0 || listed.empty())
    return Fail(Errc::kInvalidArgument,
                fmt::format("the list must name this site, {}, and at least one other", sites.name));
  Sharing& sharing = sites.types[wanted.type];
  for (const std::string& site : sharing.listed) {
    if (!listed.contains(site))
      return Fail(
          Errc::kConflict,
          fmt::format(
              "the list lacks site {0}, which shares {1}; to end that for good: dynamoctl site remove {0} --type {1}",
              site, wanted.type));
  }
  for (const std::string& site : listed) {
    const auto other = sites.others.find(site);
    if (other == sites.others.end()) return NoSuchSite(site);
    if (other->second.removed()) return RemovedForGood(sites, site);
    if (sharing.removed.contains(site))
      return Fail(
          Errc::kConflict,
          fmt::format(
              "site {} was removed from bucket type {} for good, because it may hold deleted data: share a new type",
              site, wanted.type));
    if (sharing.listed.contains(site)) continue;
    if (sites.stale) return Fail(StaleSite(sites.name, sites.stale_for).WithCode(Errc::kConflict));
    if (wanted.type == kTablesType) continue;
    if (Status apart = CheckNotRestoredFrom(sites, wanted.type, site); !apart) return apart;
    other->second.since = next.version.epoch + 1;
  }
  if (wanted.type != kTablesType) BeginSeeding(sites, wanted);
  Relist(std::move(listed), &sharing);
  return {};
}

Status RemoveSite(Sites& sites, const ChangeSites& wanted) {
  const auto other = sites.others.find(wanted.site);
  if (other == sites.others.end()) return NoSuchSite(wanted.site);
  bool has_shared = false, was_listed = false;
  for (auto& [type, sharing] : sites.types) {
    if (!wanted.type.empty() && type != wanted.type) continue;
    SiteNames listed = sharing.listed;
    was_listed |= listed.contains(wanted.site);
    // If the type's only other site has never paired, no data has crossed, not even by way of a third one.
    // Tables need no pairing.
    const bool is_untouched =
        type != kTablesType && listed.size() == 1 && sharing.paired.empty() && sharing.removed.empty();
    if (listed.erase(wanted.site) > 0 && !is_untouched) sharing.removed.insert(wanted.site);
    has_shared |= sharing.removed.contains(wanted.site);
    if (listed.empty()) EndSeeding(sites, type);
    Relist(std::move(listed), &sharing);
  }
  if (sites.TypesWith(wanted.site).empty() && sites.stale_for.erase(wanted.site) > 0)
    sites.stale = !sites.stale_for.empty();
  sites.stale &= std::ranges::any_of(sites.types, [](const auto& type) { return !type.second.listed.empty(); });
  if (!wanted.type.empty())
    return has_shared || was_listed ? Status()
                                    : Fail(Errc::kNotFound, fmt::format("bucket type '{}' is not shared with site {}",
                                                                        wanted.type, wanted.site));
  other->second.address.clear();
  if (!has_shared) sites.others.erase(other);
  return {};
}

Status ApplyNote(Topology& next, const NoteOfSites& note) {
  Sites& sites = next.sites;
  for (const std::string& type : note.restored) {
    if (sites.name.empty() || !next.types.contains(type)) continue;
    Sharing& sharing = sites.types[type];
    if (sharing.paired != sharing.listed)
      return Fail(Errc::kConflict,
                  fmt::format("not all sites of bucket type {} share it yet; see dynamoctl site status", type));
    sharing.has_history = true;
    const auto is_origin = [&](const std::string& site) { return sites.others.at(site).cluster == note.restored_from; };
    if (note.restored_from && std::ranges::none_of(sharing.paired, is_origin))
      sharing.restored_from.insert(note.restored_from);
  }
  for (const std::string& type : note.seeded) EndSeeding(sites, type);
  if (note.replicas_marked) sites.replicas_lost = false;
  if (note.site.empty()) return {};
  if (Status known = CheckKnownSite(sites, note.site, note.cluster); !known) return known;
  for (const std::string& type : note.removed_from) {
    if (sites.Lists(type, note.site)) sites.types.at(type).removed_by.insert(note.site);
  }
  sites.others[note.site].cluster = note.cluster;
  for (const std::string& type : sites.TypesWith(note.site)) {
    if (note.stale && !sites.IsStaleFor(note.site)) {
      sites.stale = true;
      sites.stale_for.insert(note.site);
    }
    if (sites.stale || type == kTablesType || !note.types.contains(type)) continue;
    Sharing& sharing = sites.types[type];
    if (CheckPairing(next, type, note.site, note.types)) {
      sharing.paired.insert(note.site);
      sharing.has_history |= sharing.paired == sharing.listed;
    }
    if (!sharing.paired.contains(note.site)) continue;
    // Rule 15.
    const std::set<ClusterId>& origins = note.types.at(type).restored_from;
    sharing.restored_from.insert(origins.begin(), origins.end());
  }
  return {};
}

// Of KindOfValues.
std::string DescribeKind(uint32_t kind) {
  if (kind >> 8 != 0) return fmt::format("the datatype {}", CrdtTypeName(static_cast<CrdtType>(kind >> 8)));
  return kind == static_cast<uint32_t>(ConflictPolicy::kSiblings) ? "the policy siblings" : "the policy lww";
}

Status ApplyRequest(Topology& next, const ChangeSites& wanted) {
  using enum ChangeSites::Kind;
  if (wanted.kind == kAdd) return AddSite(next, wanted);
  if (next.sites.name.empty()) return Fail(Errc::kNotFound, "this cluster has no other sites; see dynamoctl site add");
  if (wanted.kind == kShare) return ShareType(next, wanted);
  if (wanted.kind == kRemove) return RemoveSite(next.sites, wanted);
  next.sites.drained = wanted.kind == kDrain;
  return {};
}

}  // namespace

// The voters decide also what seems to change nothing: this node may have missed the drain that a resume ends.
Result<Applied> Apply(Topology& next, const ChangeSites& wanted) {
  return ApplyRequest(next, wanted).map([] { return Applied::kChanged; });
}

Result<Applied> Apply(Topology& next, const NoteOfSites& note) {
  const Sites before = next.sites;
  return ApplyNote(next, note).map([&] { return next.sites == before ? Applied::kUnchanged : Applied::kChanged; });
}

uint64_t FingerprintOf(const ChangeSites& wanted) {
  return Checksum64(fmt::format("sites {} {} {} {} {}", static_cast<int>(wanted.kind), wanted.site, wanted.address,
                                wanted.type, fmt::join(wanted.sites, ",")));
}

uint32_t KindOfValues(const BucketType& type) {
  return static_cast<uint32_t>(type.policy) | (type.datatype ? static_cast<uint32_t>(*type.datatype) << 8 : 0);
}

Status CheckPairing(const Topology& topology, const std::string& type, const std::string& site,
                    const TypesThere& there) {
  const auto refuse = [&](const std::string& why) {
    return Fail(Errc::kConflict, fmt::format("bucket type {} {}", type, why));
  };
  const auto found = there.find(type);
  if (found == there.end())
    return refuse(
        fmt::format("is not shared with this site at site {0}: share it there, or end the sharing here with dynamoctl "
                    "site remove {0} --type {1}",
                    site, type));
  const TypeThere& theirs = found->second;
  if (const uint32_t kind = KindOfValues(topology.types.at(type)); kind != theirs.kind)
    return refuse(
        fmt::format("has {0} here, but {1} at site {2}: take the share back with dynamoctl site remove {2} --type {3}, "
                    "then delete the type at one site and create it again",
                    DescribeKind(kind), DescribeKind(theirs.kind), site, type));
  if (const SiteNames list = topology.sites.ListOf(type); list != theirs.sites)
    return refuse(fmt::format(
        "lists {} here, but {} at site {}: run the same type share at both, or remove a site at each of the others",
        fmt::join(list, ","), fmt::join(theirs.sites, ","), site));
  if (type == kTablesType) return {};
  const Sharing& sharing = topology.sites.types.at(type);
  if (sharing.has_history && !sharing.paired.contains(site) && !theirs.may_pair)
    return refuse(fmt::format(
        "was shared or restored before, both here and at site {}, so deleted data could return: create a new site",
        site));
  if (Status apart = CheckNotRestoredThere(topology, type, site, theirs); !apart) return apart;
  return CheckNotRestoredFrom(topology.sites, type, site);
}

Status CheckKnownSite(const Sites& sites, const std::string& site, ClusterId cluster) {
  const auto other = sites.others.find(site);
  if (other == sites.others.end())
    return Fail(Errc::kConflict,
                fmt::format("the other site has not added site {0}: run dynamoctl site add {0} there", site));
  if (other->second.removed()) return Fail(RemovedForGood(sites, site).value().WithCode(Errc::kWrongCluster));
  if (!other->second.cluster || other->second.cluster == cluster) return {};
  return Fail(Errc::kConflict,
              fmt::format("site {} knows site {} as cluster {}: a new cluster needs a certificate with a new name",
                          sites.name, site, ToString(other->second.cluster)));
}

}  // namespace dynamo
