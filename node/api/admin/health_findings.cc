#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "common/admin/log_window.h"
#include "common/admin/ranges.h"
#include "common/base/bytes_text.h"
#include "common/base/text.h"
#include "node/api/admin/findings.h"

namespace dynamo {
namespace {

using admin::kGrave, admin::kNote, admin::kWarning;

constexpr char kReplacePage[] = "docs/operations.md#replace-a-lost-node";
constexpr char kAlertsPage[] = "docs/monitoring.md#alerts";
constexpr char kLogPage[] = "docs/reference/backup.md#the-log-of-tables";

// People paste the commands of a remedy into a shell.
bool IsKubernetesName(std::string_view name) {
  return !name.empty() && name.front() != '-' &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-") == std::string_view::npos;
}

class HealthCheck {
 public:
  explicit HealthCheck(const ExaminedCluster* cluster) : cluster_(cluster) {}

  std::vector<admin::Finding> Run() && {
    for (const auto& [member, checkup] : cluster_->members) CheckMember(member, checkup);
    CheckMajorities();
    CheckRequests();
    CheckChange();
    CheckSites();
    CheckLog();
    return std::move(found_);
  }

 private:
  struct Remedy {
    std::string text, page;
  };

  void Add(const char* id, const char* level, std::string text, Remedy remedy) {
    found_.push_back({id, level, std::move(text), std::move(remedy.text), std::move(remedy.page)});
  }

  void Add(const admin::Member& member, const char* id, const char* level, std::string_view what, Remedy remedy) {
    const std::string zone = member.zone.empty() ? "" : fmt::format(" ({})", member.zone);
    Add(id, level, fmt::format("{}{} {}", member.name, zone, what), std::move(remedy));
    found_.back().member = member.id;
  }

  std::string Kubectl(std::string_view words) const {
    const std::string& name = *cluster_->pod_namespace;
    return fmt::format("`kubectl {}{}`", words, IsKubernetesName(name) ? " --namespace " + name : "");
  }

  // A pod has the name of its member.
  static std::string PodOf(const admin::Member& member) { return IsKubernetesName(member.name) ? member.name : "POD"; }

  std::string LogOf(const admin::Member& member) const {
    return cluster_->in_pods() ? Kubectl("logs " + PodOf(member)) : "Its log (`journalctl -u dynamo`)";
  }

  Remedy ForDownMember(const admin::Member& member) const {
    if (!cluster_->in_pods()) {
      return {fmt::format(
                  "Start it again, or check its network and its disk if it is running. {} says what happened. If its "
                  "disk is lost, replace the node.",
                  LogOf(member)),
              kReplacePage};
    }
    return {fmt::format("{} shows whether it is running, and if not, why. If it is running, check the network and its "
                        "policies for port 8099. The operator replaces a lost volume.",
                        Kubectl("describe pod " + PodOf(member))),
            "docs/kubernetes.md#lost-volumes"};
  }

  Remedy ForLostMember() const {
    if (!cluster_->in_pods()) return {"Start an empty node, and let it replace the member.", kReplacePage};
    return {Kubectl("describe dyn") + " shows what the replacement is waiting for.", "docs/kubernetes.md#lost-volumes"};
  }

  Remedy ForBrokenDisk(const admin::Member& member) const {
    if (!cluster_->in_pods()) return {LogOf(member) + " has the cause. Stop the node, and replace it.", kReplacePage};
    return {LogOf(member) + " has the cause. Delete its claim and its pod.",
            "docs/monitoring.md#replace-a-broken-disk"};
  }

  Remedy ForLostWrites(const admin::Member& member) const {
    return {fmt::format("It is rebuilt once the other owners serve and no partitions move. If no other owner has the "
                        "data, `dynamoctl cluster "
                        "accept-volume --cluster {} --lost {}` gives the lost writes up.",
                        cluster_->topology.cluster_id, member.name),
            "docs/operations.md#a-volume-that-has-lost-writes"};
  }

  Remedy ForFullDisk() const {
    if (cluster_->in_pods())
      return {"Raise `spec.storage.size`, or add nodes, which takes a while.", "docs/kubernetes.md#change-a-cluster"};
    return {"Free up space on the disk of its `data-dir`, delete data, or add nodes, which takes a while.",
            "docs/operations.md#grow"};
  }

  uint64_t HintsFor(const admin::Member& member) const {
    uint64_t hints = 0;
    for (const auto& [other, checkup] : cluster_->members) {
      if (!checkup) continue;
      for (const auto& owner : checkup->hints.owners) hints += owner.node_id == member.id ? owner.hints : 0;
    }
    return hints;
  }

  void CheckMember(const admin::Member& member, const Result<Checkup>& checkup) {
    if (member.state == "left" || ((member.state == "lost" || member.state == "replaced") && member.tokens == 0))
      return;
    if (member.state == "lost")
      return Add(member, "member-lost", kGrave, "is lost, and its keys lack a copy until it is replaced",
                 ForLostMember());
    if (member.state == "replaced") {
      return Add(member, "member-replaced", kWarning, "is being replaced, and its keys lack a copy until that ends",
                 {"Wait. `dynamoctl cluster progress` shows how long that takes.", kReplacePage});
    }
    if (member.liveness == "dead") {
      const uint64_t hints = HintsFor(member);
      const std::string waiting = CountText(hints, "write is waiting", "writes are waiting");
      return Add(member, "member-down", kGrave, hints == 0 ? "is down" : fmt::format("is down; {} for it", waiting),
                 ForDownMember(member));
    }
    if (checkup) return CheckNode(member, *checkup);
    Add(member, "member-silent", kWarning,
        member.liveness == "alive" ? "is not reporting: " + checkup.error().message : "is not responding",
        ForDownMember(member));
  }

  void CheckNode(const admin::Member& member, const Checkup& node) {
    if (node.state == "storage failed")
      Add(member, "storage-failed", kGrave, "cannot write to its disk, which has failed or stalled",
          ForBrokenDisk(member));
    if (node.state == "rolled back") {
      Add(member, "rolled-back", kGrave, "has lost acknowledged writes, and serves no requests until it is rebuilt",
          ForLostWrites(member));
    }
    if (node.state == "damaged") {
      Add(member, "damaged", kGrave, "has dropped damaged files, and has not yet fetched their objects",
          ForLostWrites(member));
    }
    if (node.state == "wrong clock") {
      Add(member, "wrong-clock", kGrave, "has a clock that differs from the others",
          {"Fix the time synchronization of its machine.", kAlertsPage});
    }
    if (node.state == "starting" && member.state != "joining") {
      Add(member, "member-starting", kWarning, "is starting and not serving requests yet",
          {fmt::format("Wait. {} says what it is doing.", LogOf(member)), "docs/monitoring.md#what-is-going-on"});
    }
    if (!node.unreached.empty()) {
      Add(member, "link-broken", kGrave,
          fmt::format("cannot reach {}, although other members can", admin::NamesText(node.unreached)),
          {"Check the network between them, and its policies for port 8099.", kAlertsPage});
    }
    const admin::Disk& disk = node.disk;
    if (disk.read_only) {
      Add(member, "disk-full", kGrave, fmt::format("rejects writes: only {} free", BytesText(disk.free_bytes)),
          ForFullDisk());
    } else if (disk.capacity_bytes > 0 &&
               disk.free_bytes < std::max(disk.capacity_bytes / 10, 3 * disk.reserve_bytes)) {
      Add(member, "disk-fills-up", kWarning,
          fmt::format("has a disk that is {} % full", 100 - disk.free_bytes * 100 / disk.capacity_bytes),
          ForFullDisk());
    }
  }

  void CheckMajorities() {
    const std::vector<uint32_t>& partitions = cluster_->without_majority;
    if (partitions.empty()) return;
    Add("majority-missing", kGrave,
        fmt::format("Consistent keys and items fail in {} without a majority of owners ({})",
                    CountText(partitions.size(), "partition"), admin::FormatRanges(partitions)),
        {"Bring back the members that are down. If their disks are lost for good, accept the loss.",
         "docs/operations.md#when-more-disks-are-lost-than-w---1"});
  }

  Checkup::Requests SumOf(std::string_view name) const {
    Checkup::Requests sum;
    for (const auto& [member, checkup] : cluster_->members) {
      if (!checkup) continue;
      const auto kind = std::ranges::find(checkup->requests, name, &Checkup::Requests::name);
      if (kind == checkup->requests.end()) continue;
      sum.all += kind->all;
      sum.failed += kind->failed;
      sum.percentile_99_us = std::max(sum.percentile_99_us, kind->percentile_99_us);
    }
    return sum;
  }

  // The thresholds are those of the alerts.
  void CheckRequests() {
    constexpr uint32_t kSlowMs = 300;
    constexpr std::array kKinds{std::pair{"get", "reads"}, std::pair{"put", "writes"}, std::pair{"delete", "deletes"}};
    for (const auto& [name, many] : kKinds) {
      const Checkup::Requests sum = SumOf(name);
      if (sum.failed * 100 > sum.all) {
        Add("requests-fail", kGrave,
            fmt::format("{} % of {} failed in the last five minutes", sum.failed * 100 / std::max(sum.all, sum.failed),
                        many),
            {"Bring back the members that are down. If all are up, check the disks and the network between zones.",
             kAlertsPage});
      }
      if (const uint32_t ms = sum.percentile_99_us / 1000; ms > kSlowMs) {
        Add("requests-slow", kWarning, fmt::format("The slowest 1 % of {} take {} ms or more", many, ms),
            {"Check the disks and the processors. `dynamoctl top` names the source of the load.", kAlertsPage});
      }
    }
    uint64_t shed = 0;
    bool hints_wait = false, all_are_up = true;
    for (const auto& [member, checkup] : cluster_->members) {
      shed += checkup ? checkup->shed : 0;
      hints_wait |= checkup && checkup->hints_wait;
      all_are_up &= member.liveness != "dead" || member.tokens == 0;
    }
    if (shed > 0) {
      Add("requests-shed", kWarning,
          CountText(shed, "request was", "requests were") + " refused in the last five minutes because of overload",
          {"Spread the clients over all nodes, or add nodes.", kAlertsPage});
    }
    if (hints_wait && all_are_up) {
      Add("hints-wait", kWarning, "Hints are not being delivered to members that are up",
          {"Check the disks of the members, and the network between them.", kAlertsPage});
    }
  }

  void CheckChange() {
    std::set<std::string> awaited;
    for (const admin::Operation::Wait& wait : cluster_->change.waits) {
      awaited.insert(wait.owners.begin(), wait.owners.end());
      awaited.insert(wait.receivers.begin(), wait.receivers.end());
    }
    std::vector<std::string> names;
    for (const auto& [member, checkup] : cluster_->members) {
      if (awaited.contains(member.id) || awaited.contains(member.name)) names.push_back(member.name);
    }
    if (names.empty()) return;
    Add("change-waits", kGrave, "The membership change is waiting for " + admin::NamesText(names),
        {"Bring those members back. `dynamoctl cluster progress` has the command to continue without a lost one.",
         "docs/operations.md#when-more-disks-are-lost-than-w---1"});
  }

  static Remedy ForSite(std::string_view state) {
    if (state == "unreachable") {
      return {
          "Check that the site runs, that its address and port are reachable from here, and its certificate. If the "
          "site is lost, remove it.",
          "docs/sites.md#a-lost-site"};
    }
    if (state == "refused") {
      return {"The other site does not know this one. Unless it has removed this site, run `dynamoctl site add` there.",
              "docs/sites.md#set-up-two-regions"};
    }
    if (state == "lists differ") {
      return {"Run the same `dynamoctl type share` at all sites, or the same `site remove` at each remaining one.",
              "docs/sites.md#set-up-two-regions"};
    }
    if (state == "stale") return {"The site has missed deletions. Set it up again.", "docs/sites.md#a-stale-site"};
    return {"`dynamoctl site status` shows the progress.", "docs/sites.md#the-lag"};
  }

  void CheckReplica(const std::string& site, const admin::Sites::Table& table, std::set<std::string>* stale_here) {
    const Remedy renew{"The replica has lost changes. Delete it, and add it again from another site.",
                       "docs/global-tables.md#a-stale-replica"};
    if (table.state == "stale here" && stale_here->insert(table.name).second)
      Add("replica-stale", kGrave, fmt::format("Table {} is stale here, and refuses all clients", table.name), renew);
    if (table.state == "stale")
      Add("replica-stale", kWarning, fmt::format("Table {} is stale at site {}", table.name, site), renew);
    if (table.state == "leaving") {
      Add("replica-leaves", kNote,
          fmt::format("Table {}: the replica here or at site {} is being deleted", table.name, site),
          {"A replica is deleted once all other replicas have its writes, so each of their sites must be reachable.",
           "docs/global-tables.md#delete-a-replica"});
    }
  }

  void CheckSites() {
    constexpr uint64_t kLateMs = 60'000;
    const admin::Sites& all = cluster_->sites;
    if (all.stale) {
      return Add("site-stale", kGrave,
                 fmt::format("This site, {}, is stale: shared types refuse all clients", all.name), ForSite("stale"));
    }
    if (all.drained) {
      Add("site-drained", kWarning, fmt::format("Site {} is drained: shared types refuse writes", all.name),
          {"`dynamoctl site resume` admits the writes again.", "docs/sites.md#a-planned-switch"});
    }
    std::set<std::string> stale_here;
    for (const admin::Sites::Site& site : all.sites) {
      for (const std::string& warning : site.warnings) {
        Add("site-differs", kWarning, fmt::format("Site {}: {}", site.name, warning),
            {"Compare `dynamoctl site status` at both sites.", "docs/sites.md#set-up-two-regions"});
      }
      for (const admin::Sites::Table& table : site.tables) CheckReplica(site.name, table, &stale_here);
      const bool flows = site.state == "replicating" || site.state == "comparing";
      if (flows && site.lag_ms <= kLateMs) continue;
      Add("site-lags", site.state == "seeding" ? kNote : kWarning,
          fmt::format("Site {}: {}, lag {}{}", site.name, site.state, admin::LagText(site.lag_ms),
                      site.message.empty() ? "" : "; " + site.message),
          ForSite(site.state));
    }
  }

  // The thresholds are those of the alerts.
  void CheckLog() {
    constexpr uint64_t kLateMs = 300'000, kAheadMs = 60'000;
    const admin::BackupLog& log = cluster_->log;
    if (!log.restore_error.empty()) {
      Add("restore-fails", kWarning, "The restore of a table fails: " + log.restore_error,
          {"The cluster repeats the restore. Remove the cause, or delete the new table to give up.", kLogPage});
    }
    if (log.url.empty()) return;
    const std::string why = log.error.empty() ? "" : ": " + log.error;
    const std::string check = "Check that the nodes can write to the log's destination, and that all members are up.";
    std::vector<admin::LogHole> holes = admin::HolesOf(log.window, log.current);
    if (!holes.empty() && !log.current) {
      Add("log-hole", kGrave, fmt::format("The log of tables has had a hole {}{}", admin::HoleText(holes.back()), why),
          {check + " The hole ends with the next base.", kLogPage});
      holes.pop_back();
    } else if (log.lag_ms > kLateMs) {
      Add("log-late", kWarning,
          fmt::format("The log of tables {} {}{}", log.window.empty() ? "has no base after" : "is late by",
                      admin::LagText(log.lag_ms), why),
          {check, kLogPage});
    } else if (!log.error.empty()) {
      Add("log-fails", kWarning, "The log of tables has an error" + why, {check, kLogPage});
    }
    if (!holes.empty()) {
      Add("log-had-hole", kNote, "Tables cannot be restored to the times " + admin::HoleText(holes.back()),
          {"The hole has ended. `dynamoctl backup log` shows all times that can be restored.", kLogPage});
    }
    if (log.ahead_ms > kAheadMs) {
      Add("log-ahead", kWarning,
          fmt::format("The stamps of the log of tables are {} ahead, so a restore may miss its time by 20 s",
                      admin::LagText(log.ahead_ms)),
          {"Most clocks were ahead. Check their synchronization, and wait until the time has caught up.", kLogPage});
    }
  }

  const ExaminedCluster* cluster_;
  std::vector<admin::Finding> found_;
};

}  // namespace

std::vector<admin::Finding> FindingsOfHealth(const ExaminedCluster& cluster) { return HealthCheck(&cluster).Run(); }

}  // namespace dynamo
