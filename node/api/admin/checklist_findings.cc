#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>

#include "common/base/text.h"
#include "node/api/admin/findings.h"

namespace dynamo {
namespace {

constexpr size_t kCopiesMin = 3, kPartitionsPerMember = 10;

// A line of the checklist that each node meets or misses alone.
struct NodeRule {
  const char *id, *level;
  bool (*is_broken)(const Checkup&);
  const char *text, *remedy_in_pods, *remedy, *page;  // The text ends before the names of the members.
};

constexpr std::array kNodeRules{
    NodeRule{"little-memory", admin::kWarning,
             [](const Checkup& node) { return node.setup.memory_budget_bytes < uint64_t{1} << 30; },
             "A memory budget below 1 GiB lowers the limits of values and connections at",
             "Raise `spec.pod.resources.limits.memory`.", "Raise `memory-budget-bytes`.", "docs/production.md#size"},
    NodeRule{"too-many-shards", admin::kWarning, [](const Checkup& node) { return node.setup.shards > node.cores; },
             "There are more shards than cores at", "Lower `spec.config.shards`.", "Lower `shards`.",
             "docs/production.md#size"},
    NodeRule{"little-free-space", admin::kWarning,
             [](const Checkup& node) { return node.disk.free_bytes < node.disk.data_bytes; },
             "The disk has less free space than data at", "Raise `spec.storage.size`, or add nodes.",
             "Enlarge the disk, or add nodes.", "docs/production.md#size"},
    NodeRule{"few-open-files", admin::kWarning,
             [](const Checkup& node) { return node.setup.descriptors_max < 10'000 + (node.disk.data_bytes >> 24); },
             "The limit of open files is too low for the connections and the data at",
             "Raise `LimitNOFILE` of the container runtime to 100,000.",
             "Raise `LimitNOFILE` or `ulimit -Hn` to 100,000.", "docs/production.md#size"},
    NodeRule{"no-anti-entropy", admin::kWarning, [](const Checkup& node) { return !node.setup.has_anti_entropy; },
             "Anti-entropy does not run by itself, so tombstones stay, at", "Set `spec.antiEntropy.mode: Continuous`.",
             "Remove the setting `anti-entropy-interval-ms`.", "docs/operations.md#repair"},
};

bool IsInRing(const admin::Member& member) { return member.state == "normal" || member.state == "joining"; }

// Empty: no member matches.
std::string NamesOfMembers(const ExaminedCluster& cluster, bool (*matches)(const Checkup&)) {
  std::vector<std::string> names;
  for (const auto& [member, checkup] : cluster.members) {
    if (checkup && matches(*checkup)) names.push_back(member.name);
  }
  return admin::NamesText(names);
}

// A sentence that names the clients of that list that were served in the last ten minutes; empty: there are none.
std::string RecentClients(const ExaminedCluster& cluster,
                          std::vector<admin::UnsecuredClients::Client> admin::UnsecuredClients::* list,
                          std::string_view lack) {
  constexpr uint64_t kRecentMs = 600'000;
  std::vector<admin::UnsecuredClients::Client> recent;
  for (const auto& [member, checkup] : cluster.members) {
    if (!checkup) continue;
    std::ranges::copy_if(checkup->clients.*list, std::back_inserter(recent),
                         [](const auto& client) { return client.absent_ms < kRecentMs; });
  }
  if (recent.empty()) return "";
  return fmt::format(". Clients without {} in the last ten minutes: {}", lack, admin::ClientsText(recent));
}

bool IsInsecure(const Checkup& node) {
  return !node.setup.peers_need_tls || !node.admins_need_credentials || !node.has_users || node.setup.is_closing;
}

void CheckSecurity(const ExaminedCluster& cluster, std::vector<admin::Finding>* found) {
  if (const std::string open = NamesOfMembers(cluster, IsInsecure); !open.empty()) {
    found->push_back(
        {"insecure", admin::kGrave,
         fmt::format("The cluster is insecure: whoever reaches {} can read and change all data{}", open,
                     RecentClients(cluster, &admin::UnsecuredClients::anonymous, "a login")),
         cluster.in_pods()
             ? "Follow the condition `Secure`. The cluster closes unless it has `spec.insecure`."
             : "Run the nodes with `secrets` and `closing` until all clients log in, and then without `closing`.",
         "docs/security.md#close-a-running-cluster"});
  }
  const auto takes_plaintext = [](const Checkup& node) { return !node.setup.clients_need_tls; };
  if (const std::string names = NamesOfMembers(cluster, takes_plaintext); !names.empty()) {
    found->push_back({"clients-without-tls", admin::kWarning,
                      fmt::format("Clients may connect without TLS at {}{}", names,
                                  RecentClients(cluster, &admin::UnsecuredClients::plaintext, "TLS")),
                      cluster.in_pods() ? "Set `spec.tls.clients: Required`, and follow the condition `Secure`."
                                        : "Switch the clients to TLS, and then set `tls-client: required`.",
                      "docs/security.md#close-a-running-cluster"});
  }
}

void CheckNodes(const ExaminedCluster& cluster, std::vector<admin::Finding>* found) {
  for (const NodeRule& rule : kNodeRules) {
    const std::string names = NamesOfMembers(cluster, rule.is_broken);
    if (names.empty()) continue;
    found->push_back({rule.id, rule.level, fmt::format("{} {}", rule.text, names),
                      cluster.in_pods() ? rule.remedy_in_pods : rule.remedy, rule.page});
  }
}

void CheckZones(const ExaminedCluster& cluster, std::vector<admin::Finding>* found) {
  std::map<std::string, uint64_t> capacities;
  for (const auto& [member, checkup] : cluster.members) {
    const bool has_zone = !member.zone.empty() && !member.zone.starts_with(admin::kMachineZonePrefix);
    if (IsInRing(member) && has_zone) capacities[member.zone] += member.capacity;
  }
  if (capacities.size() < kCopiesMin) {
    return found->push_back(
        {"few-zones", admin::kWarning, "The members are in fewer than three zones, so one zone's failure can stop keys",
         cluster.in_pods()
             ? "Add three racks with a `zone` to `spec.racks`, and set the `replicas` of the old rack to 0."
             : "Add nodes with the setting `zone` in three zones, and let the others leave.",
         "docs/production.md#nodes-and-zones"});
  }
  const auto [least, most] = std::ranges::minmax_element(capacities, {}, [](const auto& zone) { return zone.second; });
  if (capacities.size() > kCopiesMin || least->second == most->second) return;
  found->push_back(
      {"unequal-zones", admin::kWarning,
       fmt::format("Each zone holds a copy of all data, but {} has less capacity than {}", least->first, most->first),
       "Run equally many nodes in each zone.", "docs/production.md#nodes-and-zones"});
}

void CheckRing(const ExaminedCluster& cluster, std::vector<admin::Finding>* found) {
  const auto members =
      static_cast<size_t>(std::ranges::count_if(cluster.members, IsInRing, &ExaminedCluster::Member::member));
  if (members < kCopiesMin) {
    return found->push_back(
        {"few-nodes", admin::kGrave, fmt::format("With {}, no key has three copies", CountText(members, "member")),
         cluster.in_pods() ? "Set `spec.replicas` to 3 or more." : "Add nodes.", "docs/production.md#nodes-and-zones"});
  }
  CheckZones(cluster, found);
  if (cluster.topology.partitions < kPartitionsPerMember * members) {
    found->push_back(
        {"few-partitions", admin::kWarning,
         fmt::format("{} partitions spread the data unevenly over {} members", cluster.topology.partitions, members),
         "Restore a backup into a new cluster with ten partitions for each node that it may ever have.",
         "docs/production.md#partitions"});
  }
  for (const admin::Topology::Type& type : cluster.topology.types) {
    if (type.n_val >= kCopiesMin) continue;
    const bool lacks_members = type.n_wanted != 0 && members < kCopiesMin;
    const std::string remedy = lacks_members ? "Add nodes. The third member brings the further copies."
                                             : fmt::format("Run `dynamoctl type change {} --n 3`.", type.name);
    found->push_back({"few-copies", type.n_val == 1 ? admin::kGrave : admin::kWarning,
                      fmt::format("Bucket type {} has only {}", type.name, CountText(type.n_val, "copy", "copies")),
                      remedy, "docs/operations.md#change-n"});
  }
}

void CheckForLog(const ExaminedCluster& cluster, std::vector<admin::Finding>* found) {
  if (!cluster.has_tables_without_log) return;
  found->push_back({"no-log", admin::kGrave, "The tables have no log, so they cannot be restored to a point in time",
                    cluster.in_pods() ? "Set `spec.backup.log.url`." : "Run `dynamoctl backup log URL`.",
                    "docs/backup.md#point-in-time-recovery"});
}

}  // namespace

std::vector<admin::Finding> FindingsOfChecklist(const ExaminedCluster& cluster) {
  std::vector<admin::Finding> found;
  CheckRing(cluster, &found);
  CheckSecurity(cluster, &found);
  CheckNodes(cluster, &found);
  CheckForLog(cluster, &found);
  return found;
}

}  // namespace dynamo
