#include "tools/dynamoctl/doctor/kubernetes_findings.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/stream_parser.hpp>
#include <boost/json/value.hpp>
#include <map>
#include <utility>

namespace dynamo::ctl {
namespace {

using admin::kGrave, admin::kWarning;
using Resource = boost::json::value;
using ResourcesByKind = std::map<std::string, std::vector<Resource>>;

// nullptr: there is no such field.
const Resource* FieldAt(const Resource& resource, std::string_view pointer) {
  boost::system::error_code ignored;
  return resource.find_pointer(pointer, ignored);
}

std::string StringAt(const Resource& resource, std::string_view pointer) {
  const Resource* const field = FieldAt(resource, pointer);
  return field != nullptr && field->is_string() ? std::string(field->get_string()) : "";
}

bool IsTrueAt(const Resource& resource, std::string_view pointer) {
  const Resource* const field = FieldAt(resource, pointer);
  return field != nullptr && *field == true;
}

boost::json::array ItemsAt(const Resource& resource, std::string_view pointer) {
  const Resource* const field = FieldAt(resource, pointer);
  return field != nullptr && field->is_array() ? field->get_array() : boost::json::array();
}

// Null if the resource lacks it.
Resource ConditionOf(const Resource& resource, std::string_view type) {
  for (const Resource& condition : ItemsAt(resource, "/status/conditions")) {
    if (StringAt(condition, "/type") == type) return condition;
  }
  return nullptr;
}

std::string WhyOf(const Resource& condition) {
  if (condition.is_null()) return "the operator has not looked at it";
  return fmt::format("{}: {}", StringAt(condition, "/reason"), StringAt(condition, "/message"));
}

Result<ResourcesByKind> ReadResources(std::string_view text) {
  ResourcesByKind resources;
  while (text.find_first_not_of(" \t\r\n") != std::string_view::npos) {
    boost::json::stream_parser parser;
    boost::system::error_code error;
    text.remove_prefix(parser.write_some(text, error));
    if (!error && !parser.done()) parser.finish(error);
    if (error) return Fail(Errc::kInvalidArgument, "the Kubernetes resources are not JSON: " + error.message());
    const Resource read = parser.release();
    const bool is_list = FieldAt(read, "/items") != nullptr;
    for (const Resource& one : is_list ? ItemsAt(read, "/items") : boost::json::array(1, read))
      resources[StringAt(one, "/kind")].push_back(one);
  }
  return resources;
}

void CheckConditions(const Resource& cluster, std::vector<admin::Finding>* found) {
  const Resource ready = ConditionOf(cluster, "Ready"), degraded = ConditionOf(cluster, "Degraded");
  if (StringAt(degraded, "/status") == "True") {
    found->push_back({"cluster-degraded", kGrave, "The DynamoCluster is Degraded: " + WhyOf(degraded),
                      "Follow the message, or look up its reason.", "docs/reference/kubernetes.md#reasons"});
  } else if (StringAt(ready, "/status") != "True") {
    found->push_back({"cluster-not-ready", kWarning, "The DynamoCluster is not Ready: " + WhyOf(ready),
                      "Wait. If the message stays for ten minutes, run `kubectl dynamo report`.",
                      "docs/kubernetes.md#change-a-cluster"});
  }
}

void CheckSpec(const Resource& cluster, std::vector<admin::Finding>* found) {
  const auto has = [&cluster](std::string_view pointer) { return FieldAt(cluster, pointer) != nullptr; };
  if (!IsTrueAt(cluster, "/spec/networkPolicy/enabled")) {
    found->push_back({"no-network-policy", kWarning, "Every pod reaches the peer port of the nodes",
                      "Set `spec.networkPolicy.enabled: true`.", "docs/production.md#security"});
  }
  if (!IsTrueAt(cluster, "/spec/disruptionBudget/enabled")) {
    found->push_back({"no-disruption-budget", kWarning, "`kubectl drain` can evict a majority of the nodes",
                      "Set `spec.disruptionBudget.enabled: true`.", "docs/production.md#nodes-and-zones"});
  }
  if (StringAt(cluster, "/spec/storage/retention/whenDeleted") == "Delete") {
    found->push_back({"volumes-not-retained", kWarning, "Deleting the DynamoCluster deletes all its data",
                      "Set `spec.storage.retention.whenDeleted: Retain`.", "docs/production.md#backups"});
  }
  if (!has("/spec/pod/resources/limits/memory") || !has("/spec/pod/resources/requests/cpu")) {
    found->push_back({"no-resources", kWarning, "The pods lack a request of processors or a limit of memory",
                      "Set both in `spec.pod.resources`.", "docs/production.md#size"});
  }
  if (!has("/spec/pod/resources/limits/cpu") && !has("/spec/config/shards")) {
    found->push_back({"shards-follow-machine", kWarning,
                      "A node runs as many shards as its machine has cores, whatever the pod requests",
                      "Set `spec.config.shards`.", "docs/production.md#size"});
  }
  if (ItemsAt(cluster, "/spec/backup/allowedUrls").empty()) {
    found->push_back({"any-backup-url", kWarning, "Whoever may create a DynamoBackup can send all data anywhere",
                      "Set `spec.backup.allowedUrls`.", "docs/production.md#backups"});
  }
  std::vector<std::string> without_zone;
  const boost::json::array racks = ItemsAt(cluster, "/spec/racks");
  for (const Resource& rack : racks) {
    const Resource* const replicas = FieldAt(rack, "/replicas");
    if (FieldAt(rack, "/zone") == nullptr && (replicas == nullptr || *replicas != 0))
      without_zone.push_back(StringAt(rack, "/name"));
  }
  // The nodes report a single rack.
  if (racks.size() < 2 || without_zone.empty()) return;
  found->push_back(
      {"racks-without-zone", kWarning, "The pods may run in any zone in rack " + admin::NamesText(without_zone),
       "Add racks with a `zone`, and set the `replicas` of these racks to 0.", "docs/production.md#nodes-and-zones"});
}

void CheckMachines(const std::vector<Resource>& pods, std::vector<admin::Finding>* found) {
  std::map<std::string, std::vector<std::string>> by_machine;
  for (const Resource& pod : pods)
    by_machine[StringAt(pod, "/spec/nodeName")].push_back(StringAt(pod, "/metadata/name"));
  for (const auto& [machine, names] : by_machine) {
    if (machine.empty() || names.size() < 2) continue;
    found->push_back(
        {"shared-machine", kWarning, fmt::format("{} fail together with {}", admin::NamesText(names), machine),
         "Add machines, and set `spec.pod.antiAffinity: Required`.", "docs/production.md#nodes-and-zones"});
  }
}

void CheckSchedules(const Resource& cluster, const std::vector<Resource>& schedules, KubernetesFindings* all) {
  for (const Resource& schedule : schedules) {
    if (StringAt(schedule, "/spec/cluster") != StringAt(cluster, "/metadata/name") ||
        IsTrueAt(schedule, "/spec/suspend"))
      continue;
    all->backup_urls.push_back(StringAt(schedule, "/spec/url"));
    const Resource ready = ConditionOf(schedule, "Ready");
    if (StringAt(ready, "/status") == "True") continue;
    all->findings.push_back(
        {"schedule-not-ready", kGrave,
         fmt::format("Schedule {} is not Ready: {}", StringAt(schedule, "/metadata/name"), WhyOf(ready)),
         "Follow the message, or look up its reason.", "docs/reference/backup.md#schedules"});
  }
  if (!all->backup_urls.empty()) return;
  all->findings.push_back({"no-schedule", kGrave, "No schedule backs the cluster up",
                           "Create a DynamoBackupSchedule, or end its suspension.", "docs/production.md#backups"});
}

bool IsMonitored(const Resource& cluster, const std::vector<Resource>& monitors) {
  return StringAt(ConditionOf(cluster, "Monitored"), "/status") == "True" ||
         std::ranges::any_of(monitors, [&cluster](const Resource& monitor) {
           return StringAt(monitor, "/spec/selector/matchLabels/app.kubernetes.io~1component") == "node" &&
                  (IsTrueAt(monitor, "/spec/namespaceSelector/any") ||
                   StringAt(monitor, "/metadata/namespace") == StringAt(cluster, "/metadata/namespace"));
         });
}

}  // namespace

Result<KubernetesFindings> ExamineResources(std::string_view json) {
  Result<ResourcesByKind> read = ReadResources(json);
  if (!read) return Fail(std::move(read.error()));
  ResourcesByKind& resources = *read;
  if (const size_t count = resources["DynamoCluster"].size(); count != 1)
    return Fail(Errc::kInvalidArgument, fmt::format("expected one DynamoCluster among the resources, not {}", count));
  const Resource& cluster = resources["DynamoCluster"].front();
  KubernetesFindings all;
  CheckConditions(cluster, &all.findings);
  CheckSchedules(cluster, resources["DynamoBackupSchedule"], &all);
  CheckSpec(cluster, &all.findings);
  CheckMachines(resources["Pod"], &all.findings);
  if (!IsMonitored(cluster, resources["PodMonitor"])) {
    all.findings.push_back({"not-monitored", kWarning, "No PodMonitor collects the metrics of the nodes",
                            "Install the operator with `monitoring.podMonitors=true` and `monitoring.rules=true`.",
                            "docs/production.md#monitoring"});
  }
  return all;
}

}  // namespace dynamo::ctl
