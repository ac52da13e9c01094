#include "operator/controller/observer.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <tuple>
#include <utility>

#include "common/base/small_file.h"
#include "operator/cluster/kubernetes_phrases.h"
#include "operator/cluster/objects/drift.h"
#include "operator/cluster/objects/template_hash.h"
#include "operator/cluster/placement.h"
#include "operator/cluster/plan/plan_security.h"
#include "operator/cluster/plan/plan_shared.h"
#include "operator/cluster/plan/planner.h"
#include "operator/cluster/spec/job.h"
#include "operator/cluster/spec/quantity.h"
#include "operator/controller/backup/restore_log.h"
#include "operator/controller/certificate_secrets.h"
#include "operator/controller/kube_nodes.h"
#include "operator/controller/leftovers.h"
#include "operator/controller/missing_secret.h"
#include "operator/controller/node_access.h"
#include "operator/controller/volumes.h"

namespace dynamo::op {
namespace {

using kube::Answer;
using kube::ArrayAt;
using kube::Object;
using kube::StringAt;
namespace json = kube::json;

std::string SelectorOf(const ClusterSpec& spec) {
  return "app.kubernetes.io/name=dynamo,app.kubernetes.io/instance=" + spec.name + ",app.kubernetes.io/component=node";
}

bool HasLabelsOfNode(const Object& pod, const ClusterSpec& spec) {
  return kube::LabelOf(pod, "app.kubernetes.io/name") == "dynamo" &&
         kube::LabelOf(pod, "app.kubernetes.io/instance") == spec.name &&
         kube::LabelOf(pod, "app.kubernetes.io/component") == "node";
}

// Why a pod does not run, as reported by Kubernetes; empty: unknown.
std::string TroubleOf(const Object& pod) {
  for (const json::value& item : ArrayAt(pod, "status.conditions")) {
    const Object& condition = item.get_object();
    if (StringAt(condition, "type") == "PodScheduled" && StringAt(condition, "status") == "False") {
      const std::string why = StringAt(condition, "reason") + ": " + StringAt(condition, "message");
      return IsAboutUnboundClaims(why) ? why + " (check spec.storage.storageClassName, and kubectl describe pvc)" : why;
    }
  }
  static const std::set<std::string> harmless = {"", "ContainerCreating", "PodInitializing"};
  for (const char* containers : {"status.initContainerStatuses", "status.containerStatuses"}) {
    for (const json::value& item : ArrayAt(pod, containers)) {
      const Object& container = item.get_object();
      const std::string reason = StringAt(container, "state.waiting.reason");
      if (harmless.contains(reason)) continue;
      // The last output of a terminated container says more than "CrashLoopBackOff".
      const std::string last_words = StringAt(container, "lastState.terminated.message");
      return reason + ": " + (last_words.empty() ? StringAt(container, "state.waiting.message") : last_words);
    }
  }
  return "";
}

bool ConditionIsTrue(const Object& object, const char* type) {
  for (const json::value& item : ArrayAt(object, "status.conditions")) {
    if (StringAt(item.get_object(), "type") == type) return StringAt(item.get_object(), "status") == "True";
  }
  return false;
}

// What Kubernetes waits for beside the node. It may pass by itself, so it is no trouble. Empty: nothing.
std::string AwaitedBy(const Object& pod) {
  if (const std::string scheduler = StringAt(pod, "spec.schedulerName");
      StringAt(pod, "spec.nodeName").empty() && !scheduler.empty() && scheduler != "default-scheduler")
    return "the scheduler " + scheduler;
  for (const char* containers : {"status.initContainerStatuses", "status.containerStatuses"}) {
    for (const json::value& item : ArrayAt(pod, containers)) {
      const Object& container = item.get_object();
      const std::string name = StringAt(container, "name");
      if (name != "node" && kube::Find(container, "state.running") != nullptr && !kube::BoolAt(container, "ready"))
        return "its container " + name;
    }
  }
  for (const json::value& gate : ArrayAt(pod, "spec.readinessGates")) {
    const std::string type = StringAt(gate.get_object(), "conditionType");
    if (!ConditionIsTrue(pod, type.c_str())) return "its readiness gate " + type;
  }
  return "";
}

// 0: unknown.
WallMicros TrueSince(const Object& object, const char* type) {
  for (const json::value& item : ArrayAt(object, "status.conditions")) {
    if (StringAt(item.get_object(), "type") != type) continue;
    return kube::ParseTime(StringAt(item.get_object(), "lastTransitionTime")).value_or(0);
  }
  return 0;
}

// The nodes of all racks by pod name.
class Places {
 public:
  explicit Places(const ClusterSpec& spec) : spec_(spec) {}

  // Null: not a pod name of this cluster.
  NodeView* At(const std::string& name) {
    const std::optional<int> ordinal = OrdinalIn(name);
    if (!ordinal) return nullptr;
    for (const RackSpec& rack : spec_.racks) {
      if (spec_.StatefulSetName(rack.name) != std::string_view(name).substr(0, name.rfind('-'))) continue;
      NodeView& node = nodes_[{rack.name, *ordinal}];
      node.name = name;
      node.rack = rack.name;
      node.ordinal = *ordinal;
      return &node;
    }
    return nullptr;
  }
  void Expect(const RackView& rack) {
    for (int i = 0; i < rack.replicas.value_or(0); ++i) {
      At(fmt::format("{}-{}", spec_.StatefulSetName(rack.name), i))->expected = true;
    }
  }
  std::vector<NodeView> Take() {
    std::vector<NodeView> out;
    out.reserve(nodes_.size());
    for (auto& [key, node] : nodes_) out.push_back(std::move(node));
    return out;
  }

 private:
  const ClusterSpec& spec_;
  std::map<std::pair<std::string, int>, NodeView> nodes_;
};

// Between two back-offs such a container is not waiting. The kubelet forgets them after a run of ten minutes.
bool Crashes(const json::value& status) {
  constexpr WallMicros kRunThatCounts = 600'000'000;
  const Object& container = status.get_object();
  const auto time = [&container](const char* path) { return kube::ParseTime(StringAt(container, path)).value_or(0); };
  return !kube::BoolAt(container, "ready") && kube::IntAt(container, "restartCount") >= 3 &&
         kube::IntAt(container, "lastState.terminated.exitCode") != 0 &&
         time("lastState.terminated.finishedAt") < time("lastState.terminated.startedAt") + kRunThatCounts;
}

// What keeps a node from serving although its pod runs.
void NoteTroubleOfRunningPods(const ClusterSpec& spec, Observed* observed) {
  for (NodeView& node : observed->nodes) {
    if (!node.trouble.empty() || node.pod_deleting) continue;
    if (!node.identity) {
      if (node.pod_crashes)
        node.trouble = "CrashLoopBackOff: it has failed again and again; see kubectl logs --previous";
    } else if (node.HasLostWrites()) {
      node.trouble = fmt::format(
          "reports \"{}\": its volume has lost writes. It is rebuilt once the other owners serve; if that lasts, see "
          "dynamoctl doctor",
          node.identity->state);
    } else if (node.IsBroken()) {
      node.trouble = fmt::format("reports \"{}\". To replace its disk, when all other nodes serve: {}; {}",
                                 node.identity->state, DeleteVolumeCommands(spec, node.name), WhoThenReplaces(spec));
    } else if (node.identity->state == "wrong clock") {
      node.trouble =
          "has a clock that differs from the others: correct the time of Kubernetes node " + node.pod_kube_node;
    }
  }
}

void ReadPod(const Object& pod, NodeView* node) {
  node->pod_exists = true;
  node->pod_uid = kube::UidOf(pod);
  node->pod_deleting = kube::IsBeingDeleted(pod);
  node->pod_stops_until = kube::ParseTime(StringAt(pod, "metadata.deletionTimestamp")).value_or(0);
  node->pod_ready = ConditionIsTrue(pod, "Ready");
  node->pod_ready_since = node->pod_ready ? TrueSince(pod, "Ready") : 0;
  const json::value* annotations = kube::Find(pod, "metadata.annotations");
  if (annotations != nullptr && annotations->is_object()) {
    // A path with dots cannot address this annotation.
    const json::value* hash = annotations->get_object().if_contains(kTemplateAnnotation);
    if (hash != nullptr && hash->is_string()) node->pod_template = std::string(hash->get_string());
  }
  node->pod_capacity = ParseBytes(VariableOf(pod, "DYNAMO_CAPACITY")).value_or(0);  // 0: unknown.
  node->pod_transfer_limits.emplace(ParseBytes(VariableOf(pod, "DYNAMO_TRANSFER_MAX_CONCURRENT")),
                                    ParseBytes(VariableOf(pod, "DYNAMO_TRANSFER_BYTES_PER_SECOND")));
  node->pod_crashes = std::ranges::any_of(kube::ArrayAt(pod, "status.containerStatuses"), Crashes);
  node->peer_mode = VariableOf(pod, "DYNAMO_TLS_PEER");
  node->asks_for_token = !VariableOf(pod, kAdminTokenVariable).empty();
  node->clients = ClientAccessOf(pod);
  node->pod_needs_own_machine = NeedsOwnMachine(pod);
  node->trouble = TroubleOf(pod);
  node->pod_awaits = AwaitedBy(pod);
  node->pod_node_ready = std::ranges::any_of(ArrayAt(pod, "status.containerStatuses"), [](const json::value& each) {
    return StringAt(each.get_object(), "name") == "node" && kube::BoolAt(each.get_object(), "ready");
  });
  node->pod_kube_node = StringAt(pod, "spec.nodeName");
  const std::string phase = StringAt(pod, "status.phase");
  node->pod_pending = phase == "Pending";
  if (phase == "Running") node->pod_address = StringAt(pod, "status.podIP");
}

RackView ReadRack(const std::string& name, const Object& set) {
  RackView rack;
  rack.name = name;
  rack.replicas = static_cast<int>(kube::IntAt(set, "spec.replicas", 1));
  rack.uid = kube::UidOf(set);
  rack.ready = static_cast<int>(kube::IntAt(set, "status.readyReplicas"));
  rack.created = static_cast<int>(kube::IntAt(set, "status.replicas"));
  rack.updated = static_cast<int>(kube::IntAt(set, "status.updatedReplicas"));
  rack.deleting = kube::IsBeingDeleted(set);
  const json::array& claims = ArrayAt(set, "spec.volumeClaimTemplates");
  if (!claims.empty()) rack.volume_size = StringAt(claims[0].get_object(), "spec.resources.requests.storage");
  for (const json::value& volume : ArrayAt(set, "spec.template.spec.volumes")) {
    if (StringAt(volume.get_object(), "name") == kPeerTlsVolume) {
      rack.peer_secret = StringAt(volume.get_object(), "secret.secretName");
    }
  }
  rack.clients = ClientAccessOfTemplate(set);
  const json::value* pod = kube::Find(set, "spec.template");
  rack.needs_own_machines = pod != nullptr && pod->is_object() && NeedsOwnMachine(pod->get_object());
  rack.template_current = kube::IntAt(set, "status.observedGeneration") >= kube::IntAt(set, "metadata.generation");
  return rack;
}

Answer<std::vector<RackView>> ReadRacks(const kube::LiveReader& reader, const ClusterSpec& spec) {
  std::vector<RackView> racks;
  for (const RackSpec& rack : spec.racks) {
    const auto set = reader.Get(kube::StatefulSets(), spec.namespace_, spec.StatefulSetName(rack.name));
    if (!set) return tl::unexpected(set.error());
    RackView missing;
    missing.name = rack.name;
    // That of something else is reported when the objects are applied.
    const std::optional<Object>& found = *set;
    racks.push_back(found && BelongsTo(*found, spec) ? ReadRack(rack.name, *found) : missing);
  }
  return racks;
}

// The last error of the StatefulSet with this UID about creating the pod, such as "FailedCreate:
// ..."; empty: none.
std::string CreateFailureOf(const std::string& pod, const std::string& set_uid, const std::vector<Object>& events) {
  std::string trouble;
  uint64_t newest = 0;
  for (const Object& event : events) {
    const std::string message = StringAt(event, "message"), reason = StringAt(event, "reason");
    if (StringAt(event, "involvedObject.uid") != set_uid) continue;
    if (!IsAboutPod(message, pod)) continue;
    const uint64_t at = kube::ParseTime(StringAt(event, "lastTimestamp")).value_or(0);
    if (at < newest) continue;
    newest = at;
    trouble = reason.starts_with("Failed") ? reason + ": " + message : "";
  }
  return trouble;
}

// In one pass, for the reason why they do not start. Many pods mostly have the same reason.
constexpr int kPodsLookedUpMax = 10;

// Kubernetes reports only in events why a pod is not created. Without permission to read them the
// reason stays unknown.
void ReadCreateFailures(const kube::LiveReader& reader, const ClusterSpec& spec, Observed* observed) {
  int lookups = 0;
  for (const RackView& rack : observed->racks) {
    std::vector<NodeView*> missing;
    for (NodeView& node : observed->nodes) {
      if (node.rack == rack.name && node.expected && !node.pod_exists) missing.push_back(&node);
    }
    if (missing.empty()) continue;
    const std::string set = spec.StatefulSetName(rack.name);
    const auto events =
        reader.List(kube::Events(), spec.namespace_, "", "involvedObject.kind=StatefulSet,involvedObject.name=" + set);
    for (NodeView* node : missing) {
      node->trouble = events ? CreateFailureOf(node->name, rack.uid, events->items) : "";
      if (++lookups > kPodsLookedUpMax) continue;
      const Object pod =
          reader.Get(kube::Pods(), spec.namespace_, node->name).value_or(std::nullopt).value_or(Object{});
      if (!pod.empty() && !HasLabelsOfNode(pod, spec))
        node->trouble = fmt::format("lacks one of the labels {}: put it back, or delete the pod", SelectorOf(spec));
    }
  }
}

// A Secret may have the CA certificate alone, for nodes that have a role of their cloud.
std::string FaultOfBackupSecret(const std::string& name, const Object& secret) {
  const bool id = !Held(secret, "access-key-id").empty(), key = !Held(secret, "secret-access-key").empty();
  if (id == key && (id || !Held(secret, "ca.crt").empty())) return "";
  const char* lacks = id ? "has no secret-access-key" : "has no access-key-id";
  return fmt::format("spec.backup.credentialsSecret: the Secret {} {}", name,
                     secret.empty() ? "does not exist" : lacks);
}

// The kubelet reports only in events why it creates no container. Failures that pass by themselves end within a minute.
void ReadStartFailures(const kube::LiveReader& reader, const ClusterSpec& spec, Observed* observed) {
  constexpr WallMicros kMayPassFor = 60'000'000;
  int lookups = 0;
  for (NodeView& node : observed->nodes) {
    if (!node.pod_pending || node.pod_deleting || node.pod_kube_node.empty() || !node.trouble.empty()) continue;
    if (++lookups > kPodsLookedUpMax) return;
    const auto events =
        reader.List(kube::Events(), spec.namespace_, "", "involvedObject.kind=Pod,involvedObject.name=" + node.name);
    if (!events) continue;
    const auto got_further = [&node](const Object& event) {
      const std::string reason = StringAt(event, "reason");
      return StringAt(event, "involvedObject.uid") == node.pod_uid && (reason == "Pulling" || reason == "Pulled");
    };
    if (std::ranges::any_of(events->items, got_further)) continue;
    for (const Object& event : events->items) {
      const std::string reason = StringAt(event, "reason");
      if (StringAt(event, "involvedObject.uid") != node.pod_uid) continue;
      if (reason != "FailedMount" && reason != "FailedCreatePodSandBox") continue;
      const auto first = kube::ParseTime(StringAt(event, "firstTimestamp")),
                 last = kube::ParseTime(StringAt(event, "lastTimestamp"));
      if (first && last && *last >= *first + kMayPassFor) node.trouble = reason + ": " + StringAt(event, "message");
    }
  }
}

// Detects optional resources of the API server.
Answer<void> DetectApiResources(const kube::LiveReader& reader, Observed* observed) {
  const auto monitors = reader.Serves(PodMonitors());
  if (!monitors) return tl::unexpected(monitors.error());
  const auto certificates = reader.Serves(Certificates());
  if (!certificates) return tl::unexpected(certificates.error());
  const auto openshift = reader.Serves(SecurityContextConstraints());
  if (!openshift) return tl::unexpected(openshift.error());
  observed->openshift = *openshift;
  observed->pod_monitors = *monitors;
  observed->cert_manager = *certificates;
  return {};
}

// Reads the members as a ready node sees them that is not in `except`, and returns that node; null: there is none. A
// node that is cut off takes all others for dead, so nodes on the other side of the cut are asked as well.
const NodeView* AskBestConnected(const NodeAdminOptions& options, std::vector<std::string> except, Observed* observed) {
  constexpr int kViewsComparedMax = 5;
  const NodeView* best = nullptr;
  for (int i = 0; i < kViewsComparedMax && (best == nullptr || !CutOffNodes(*observed).empty()); ++i) {
    const NodeView* node = observed->ReadyMemberExcept(except);
    if (node == nullptr || !node->identity) break;
    except.push_back(node->identity->node_id);
    auto members = AskForMembers(options, *node);
    for (const admin::Member& member : members ? std::span(members->members) : std::span<admin::Member>()) {
      if (member.liveness != "dead") except.push_back(member.id);
    }
    if (best == nullptr ||
        (members && observed->members && DeadAmong(*members).size() < DeadAmong(*observed->members).size())) {
      best = node;
      observed->members = std::move(members);
    }
  }
  return best;
}

// Asks one member for the members of the ring and the state of its partitions.
void AskForSafetyOf(const NodeAdminOptions& options, const ClusterSpec& spec, const ClusterStatus& status,
                    Observed* observed) {
  using Step = Operation::Step;
  const Operation operation = status.operation.value_or(Operation{});
  const bool restarting = operation.step == Step::kRestart;
  std::vector<std::string> about;
  for (const Operation& one : restarting ? EachOf(operation) : LeavingIn(operation)) {
    if (!one.node_id.empty()) about.push_back(one.node_id);
  }
  const NodeView* asked = AskBestConnected(options, about, observed);
  if (asked == nullptr) return;
  std::vector<std::string> broken;
  for (const NodeView& node : observed->nodes) {
    if (node.identity && node.IsBroken()) broken.push_back(node.identity->node_id);
  }
  observed->safety = AskForSafety(options, *asked, broken);
  if (observed->safety && !broken.empty()) {
    for (admin::Safety::Partition& partition : observed->safety->partitions) partition.ready = partition.ready_without;
  }
  if (about.empty()) return;
  std::set<std::string> without(broken.begin(), broken.end());
  without.insert(about.begin(), about.end());
  if (restarting) {
    // The restart of a broken node costs nothing.
    const bool all_broken = without.size() == broken.size();
    observed->safety_without =
        AskForSafety(options, *asked, all_broken ? about : std::vector(without.begin(), without.end()));
  }
  if (operation.step == Step::kLeave || operation.step == Step::kJoin)
    observed->plan_without = AskForPlan(options, *asked, JoiningNodes(spec, status, *observed), about);
}

// Asks for the progress of the repair that the operation waits for.
void AskForRepairOf(const NodeAdminOptions& options, const ClusterStatus& status, Observed* observed) {
  if (!status.operation || status.operation->step != Operation::Step::kRepair) return;
  const NodeView* node = observed->FindNode(status.operation->node);
  if (node == nullptr || !node->identity || node->identity->node_id != status.operation->node_id) return;
  observed->repair = AskForRepair(options, *node, RepairIdOf(*status.operation));
}

Answer<void> ReadFirstRestore(const kube::LiveReader& reader, const ClusterSpec& spec, const ClusterStatus& status,
                              Observed* observed) {
  const auto found = reader.Get(DynamoRestores(), spec.namespace_, FirstRestoreName(spec.name));
  if (!found) return tl::unexpected(found.error());
  const Object restore = found->value_or(Object{});
  const Job job = ParseJob(restore);
  observed->restore_message = "not begun yet";
  if (!job.being_deleted && IsFirstRestoreOf(restore, spec.uid, status.cluster_id)) {
    if (const kube::Condition* ready = job.conditions.Get("Ready")) observed->restore_message = ready->message;
    observed->restore_state = job.state;
    observed->restore_ended_at = job.ended_at;
    std::tie(observed->restore_url, observed->restore_backup) = std::pair(job.asks.url, job.asks.backup);
    observed->restore_time = job.time;
    return {};
  }
  // The spec of a DynamoRestore cannot change. The next one takes a corrected spec.restoreFrom.
  RestoreLog::Source source{spec.restore_url, spec.restore_backup, spec.restore_time};
  if (source.url.empty()) {
    // Any other than the backup that has been begun would fail, and the failure would count as accepted.
    const auto begun = ReadFirstSource(reader, spec.namespace_, spec.name, status.cluster_id);
    if (!begun) return tl::unexpected(begun.error());
    source = begun->value_or(RestoreLog::Source{status.restore.url, status.restore.backup, status.restore.time});
  }
  observed->restore_url = std::move(source.url);
  observed->restore_backup = std::move(source.backup);
  observed->restore_time = std::move(source.time);
  // What belongs to something else stays, and is reported when the objects are applied.
  observed->restore_name_in_use = BelongsTo(restore, spec);
  if (observed->restore_name_in_use && !job.being_deleted) observed->stale_restore_uid = job.id;
  return {};
}

Answer<void> ReadClosed(const kube::LiveReader& reader, const ClusterSpec& spec, const ClusterStatus& status,
                        Observed* observed) {
  const bool pending = status.restore.IsPending();
  observed->closed = pending;
  if (status.restore.state.empty() || status.ring_epoch == 0) return {};
  const auto found = reader.Get(kube::Services(), spec.namespace_, spec.name);
  if (!found) return tl::unexpected(found.error());
  const Object service = found->value_or(Object{});
  const json::value* selector = kube::Find(service, "spec.selector");
  const bool selects = selector != nullptr && selector->is_object();
  const bool has_label = selects && selector->get_object().contains(kClosedLabel);
  // A cluster that an earlier release has opened during its first restore keeps its clients.
  observed->closed = pending && (has_label || !selects);
  observed->still_closed = !pending && has_label;
  return {};
}

// A Service that is external already has clients there, and stays so while the cluster closes.
Answer<bool> StaysInternal(const kube::LiveReader& reader, const ClusterSpec& spec, const Observed& observed) {
  if (spec.insecure || spec.service_type == "ClusterIP") return false;
  const auto is_open = [](const NodeView& node) {
    return node.pod_exists && !(node.clients.DemandsLogin() && node.clients.refuses_plaintext);
  };
  const bool starts_open =
      spec.closing || spec.auth_users_secret.empty() || spec.tls_clients != ClusterSpec::ClientTls::kRequired;
  if (!starts_open && std::ranges::none_of(observed.nodes, is_open)) return false;
  const auto service = reader.Get(kube::Services(), spec.namespace_, spec.name);
  if (!service) return tl::unexpected(service.error());
  return !*service || kube::StringAt(**service, "spec.type") == "ClusterIP";
}

}  // namespace

RenderInput InputOf(const ClusterSpec& spec, const ClusterStatus& status, const OperatorOptions& options,
                    const Observed& observed, std::vector<int> replicas) {
  RenderInput input;
  input.spec = &spec;
  input.cluster_id = status.cluster_id;
  input.default_image = options.default_image;
  for (const std::string& namespace_ : {options.operator_namespace, options.monitoring_namespace}) {
    if (!options.operator_namespace.empty() && !namespace_.empty()) input.admin_namespaces.insert(namespace_);
  }
  // Prometheus may be anywhere.
  if (spec.admin_token && observed.AllAskForToken()) input.admin_namespaces.clear();
  input.admin_token = observed.admin_token;
  input.token_in_use = std::ranges::any_of(observed.nodes, &NodeView::asks_for_token);
  input.fewest_replicas = FewestReplicas(observed);
  // Kubernetes counts a pod that is cut off, silent or full as available.
  input.allows_disruption = (!status.operation || AllowsDisruption(*status.operation)) && !WaitForCutOff(observed) &&
                            !WaitForSpace(observed) && SilentNodes(observed).empty();
  input.unready_pods_serve = std::ranges::any_of(observed.nodes, [](const NodeView& node) {
    return !node.pod_ready && !node.pod_deleting && node.pod_node_ready && node.identity;
  });
  if (status.operation && status.operation->step == Operation::Step::kAddPod) {
    const auto nodes = observed.ExpectedNodes();
    input.members = static_cast<int>(
        std::ranges::count_if(nodes, [&](const NodeView* node) { return KeepsPlace(*node, status, observed); }));
  }
  input.ring_formed = status.ring_epoch > 0;
  input.replicas = std::move(replicas);
  if (!observed.restore_name_in_use)
    input.restore = {status.restore.state, observed.restore_url, observed.restore_backup, observed.restore_time};
  input.closed = observed.closed;
  input.stays_internal = observed.stays_internal;
  input.backup_authority = observed.backup_authority;
  input.pod_monitors = observed.pod_monitors;
  input.cert_manager = observed.cert_manager;
  input.openshift = observed.openshift;
  input.client_authorities = observed.clients.authorities;
  input.login = observed.clients.login;
  input.needs_own_machines = NeedsOwnMachines(spec, status, observed);
  if (observed.clients.known) input.encrypted = observed.clients.encrypted;
  input.ports_in_use = observed.clients.ports;
  input.refuses_plaintext = observed.clients.refuses_plaintext;
  input.has_users = observed.clients.has_users;
  for (const RackView& rack : observed.racks) {
    // An equal size in another notation is no change.
    const bool same = ParseBytes(rack.volume_size) == ParseBytes(spec.storage_size);
    input.volume_sizes.push_back(same ? spec.storage_size : rack.volume_size);
  }
  return input;
}

Answer<ObjectState> CompareObject(const kube::LiveReader& reader, const ClusterSpec& spec,
                                  const RenderedObject& rendered) {
  const auto there = reader.Get(rendered.resource, kube::NamespaceOf(rendered.object), kube::NameOf(rendered.object));
  if (!there) return tl::unexpected(there.error());
  if (!*there) return ObjectState::kMissing;
  if (!BelongsTo(**there, spec)) return ObjectState::kForeign;
  if (kube::AnnotationOf(**there, kAppliedAnnotation) != kube::AnnotationOf(rendered.object, kAppliedAnnotation))
    return ObjectState::kOutdated;
  Object desired = rendered.object;
  // The planner controls the replicas.
  if (json::value* body = desired.if_contains("spec"); body != nullptr) body->get_object().erase("replicas");
  if (HasAdditions(**there, desired)) return ObjectState::kExtended;
  return MatchesDesired(**there, desired) ? ObjectState::kCurrent : ObjectState::kChanged;
}

Answer<Observed> Observe(const kube::LiveReader& reader, const ClusterSpec& spec, const ClusterStatus& status,
                         const OperatorOptions& options, WallMicros now) {
  Observed observed;
  observed.now = now;
  auto racks = ReadRacks(reader, spec);
  if (!racks) return tl::unexpected(racks.error());
  observed.racks = std::move(*racks);
  if (const auto looked = DetectApiResources(reader, &observed); !looked) return tl::unexpected(looked.error());
  if (spec.pod_monitor && observed.pod_monitors) {
    const auto monitor = reader.Get(PodMonitors(), spec.namespace_, spec.name);
    if (!monitor) return tl::unexpected(monitor.error());
    observed.pod_monitor_missing = !BelongsTo(monitor->value_or(Object{}), spec);
  }

  // Pods are listed before claims, because a pod is scheduled after its claim is bound; see
  // IsStuck.
  const auto pods = reader.List(kube::Pods(), spec.namespace_, SelectorOf(spec));
  if (!pods) return tl::unexpected(pods.error());
  const auto volumes = reader.List(kube::PersistentVolumeClaims(), spec.namespace_, SelectorOf(spec));
  if (!volumes) return tl::unexpected(volumes.error());

  Places places(spec);
  for (const RackView& rack : observed.racks) places.Expect(rack);
  // Includes recorded nodes whose pod and volume are gone.
  for (const KnownNode& known : status.nodes) places.At(known.name);
  for (const Object& pod : pods->items) {
    if (NodeView* node = places.At(kube::NameOf(pod))) ReadPod(pod, node);
  }
  for (const Object& volume : volumes->items) {
    const std::string name = kube::NameOf(volume);
    if (!name.starts_with("data-" + spec.name + "-")) continue;
    if (NodeView* node = places.At(name.substr(5))) {
      ReadVolume(volume, spec.uid, node);
    } else if (!kube::IsBeingDeleted(volume) && OrdinalIn(name)) {
      observed.stray_volume = name;
    }
  }
  observed.nodes = places.Take();
  if (const auto looked = ReadStorageClasses(reader, spec, &observed); !looked) return tl::unexpected(looked.error());
  ReadCreateFailures(reader, spec, &observed);
  ReadStartFailures(reader, spec, &observed);
  if (spec.admin_token || std::ranges::any_of(observed.nodes, &NodeView::asks_for_token)) {
    auto token = ReadAdminToken(reader, spec.namespace_, spec.AdminSecretName());
    if (!token) return tl::unexpected(token.error());
    const auto valid = TokenIn(*token, "token");
    if (!valid && !token->empty())
      observed.admin_secret_fault = InvalidSecretText(spec.AdminSecretName(), valid.error());
    observed.admin_token = std::move(*token);
    for (NodeView& node : observed.nodes) node.admin_token = valid.value_or("");
  }
  AskNodesAbout(options.nodes, &observed.nodes);
  if (IsClosing(spec, status)) AskForUnsecuredClients(options.nodes, &observed.nodes);
  NoteTroubleOfRunningPods(spec, &observed);
  auto guards = ReadGuardSecrets(reader, spec);
  if (!guards) return tl::unexpected(guards.error());
  observed.guards = std::move(*guards);
  auto certificates = ReadCertificates(reader, spec, status.cluster_id, options.nodes, observed);
  if (!certificates) return tl::unexpected(certificates.error());
  observed.certificates = std::move(*certificates);
  auto clients = ReadClients(reader, spec, observed);
  if (!clients) return tl::unexpected(clients.error());
  observed.clients = std::move(*clients);
  if (!spec.backup_credentials_secret.empty()) {
    const auto secret = reader.Get(kube::Secrets(), spec.namespace_, spec.backup_credentials_secret);
    if (!secret) return tl::unexpected(secret.error());
    observed.backup_authority = !Held(secret->value_or(Object{}), "ca.crt").empty();
    observed.backup_secret_fault = FaultOfBackupSecret(spec.backup_credentials_secret, secret->value_or(Object{}));
  }
  if (status.ring_epoch > 0 && status.restore.IsPending()) {
    if (const auto looked = ReadFirstRestore(reader, spec, status, &observed); !looked)
      return tl::unexpected(looked.error());
  }
  if (const auto looked = ReadClosed(reader, spec, status, &observed); !looked) return tl::unexpected(looked.error());
  const auto stays_internal = StaysInternal(reader, spec, observed);
  if (!stays_internal) return tl::unexpected(stays_internal.error());
  observed.stays_internal = *stays_internal;
  AskForSafetyOf(options.nodes, spec, status, &observed);
  AskForRepairOf(options.nodes, status, &observed);
  if (spec.IsSite()) observed.sites = AskForSites(options.nodes, observed.ReadyMemberExcept({}));
  if (const auto looked = ReadKubeNodes(reader, spec, status, &observed); !looked)
    return tl::unexpected(looked.error());

  const auto leftovers = FindLeftovers(reader, spec, observed);
  if (!leftovers) return tl::unexpected(leftovers.error());
  observed.objects_current =
      leftovers->empty() && observed.stale_restore_uid.empty() &&
      std::ranges::none_of(observed.nodes, [&status](const NodeView& node) { return HasWrongMark(node, status); });
  const std::vector<int> replicas(spec.racks.size(), 0);  // Ignored by the comparison.
  for (const RenderedObject& rendered : RenderAll(InputOf(spec, status, options, observed, replicas))) {
    const auto state = CompareObject(reader, spec, rendered);
    if (!state) return tl::unexpected(state.error());
    if (IsBinding(spec, rendered)) observed.binding_outdated = *state == ObjectState::kOutdated;
    if (IsDisruptionBudget(rendered))
      observed.budget_outdated = *state != ObjectState::kCurrent && *state != ObjectState::kForeign;
    if (*state == ObjectState::kExtended)
      observed.extended_objects.push_back(rendered.resource.kind + " " + kube::NameOf(rendered.object));
    const bool changed = *state == ObjectState::kChanged || *state == ObjectState::kExtended;
    observed.objects_changed = observed.objects_changed || changed;
    observed.objects_current = observed.objects_current && (*state == ObjectState::kCurrent || changed);
  }
  return observed;
}

}  // namespace dynamo::op
