#include "operator/cluster/report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/base/text.h"
#include "operator/cluster/objects/objects.h"
#include "operator/cluster/objects/template_hash.h"
#include "operator/cluster/placement.h"
#include "operator/cluster/plan/plan_security.h"
#include "operator/cluster/plan/plan_shared.h"
#include "operator/cluster/plan/plan_sites.h"
#include "operator/cluster/spec/quantity.h"
#include "operator/cluster/spec/user_spec.h"

namespace dynamo::op {
namespace {

using kube::Object;
namespace json = kube::json;

// Sets conditions with a common generation and time.
struct Setter {
  kube::Conditions& conditions;
  int64_t generation;
  const std::string& now;

  void operator()(const char* type, const char* status, const std::string& reason, const std::string& message) const {
    conditions.Set(type, status, reason, message, generation, now);
  }
};

// What the operator waits for; empty: nothing.
std::string MessageOf(const Action& action) {
  const Wait* wait = std::get_if<Wait>(&action);
  return wait == nullptr ? "" : wait->reason + ": " + wait->message;
}

// The template hash for pods without the annotation. It is recorded once and then kept.
std::string TemplateBefore(const ClusterSpec& spec, const ClusterStatus& status, const std::string& name) {
  const auto before = status.templates.find(name);
  if (before != status.templates.end()) return before->second;
  if (spec.refused) return "";
  const auto rack = std::ranges::find(spec.racks, name, &RackSpec::name);
  return rack == spec.racks.end() ? "" : TemplateHashOf(spec, *rack);
}

json::array Racks(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  json::array out;
  for (const RackView& rack : observed.racks) {
    out.push_back(Object{{"name", rack.name},
                         {"statefulSet", spec.StatefulSetName(rack.name)},
                         {"replicas", rack.replicas.value_or(0)},
                         {"readyReplicas", rack.ready},
                         {"updatedReplicas", rack.updated},
                         {"template", TemplateBefore(spec, status, rack.name)}});
  }
  return out;
}

// The recorded node of a pod, if it still has its place in the ring. The record is kept until
// another node has that place, because lost volumes are detected by it.
const KnownNode* StillKnown(const NodeView& node, const ClusterStatus& status, const admin::Topology* ring) {
  const KnownNode* known = status.FindNode(node.name);
  if (known == nullptr || known->node_id.empty()) return nullptr;
  if (ring == nullptr) return known;
  if (node.identity && FindMember(*ring, node.identity->node_id) != nullptr) return nullptr;
  const admin::Member* member = FindMember(*ring, known->node_id);
  return member != nullptr && HoldsPlace(*member) ? known : nullptr;
}

std::string StateOf(const NodeView& node, const KnownNode* known, const admin::Topology* ring) {
  if (!node.identity) return !node.expected && !node.pod_exists ? "Asleep" : "Unknown";
  const admin::Member* member = ring == nullptr ? nullptr : FindMember(*ring, node.identity->node_id);
  if (member == nullptr) return known != nullptr && known->node_id != node.identity->node_id ? "Lost" : "Empty";
  std::string state = member->state;
  if (!state.empty()) state[0] = static_cast<char>(std::toupper(static_cast<unsigned char>(state[0])));
  return state;
}

json::array Nodes(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed,
                  const admin::Topology* ring) {
  json::array out;
  for (const NodeView& node : observed.nodes) {
    const bool sleeps = status.hibernation && status.FindNode(node.name) != nullptr;
    const KnownNode* known = StillKnown(node, status, ring);
    if (!node.expected && !node.pod_exists && !sleeps && known == nullptr) continue;
    const std::string id = known != nullptr ? known->node_id : node.identity ? node.identity->node_id : "";
    const admin::Member* member = ring == nullptr ? nullptr : FindMember(*ring, id);
    const bool as_before = known != nullptr && !known->volume_uid.empty();
    const auto rack = std::ranges::find(spec.racks, node.rack, &RackSpec::name);
    const bool as_asked = member != nullptr && rack != spec.racks.end() && member->capacity == rack->capacity;
    out.push_back(Object{{"name", node.name},
                         {"nodeID", id},
                         {"rack", node.rack},
                         {"zone", member == nullptr ? "" : member->zone},
                         {"state", StateOf(node, known, ring)},
                         {"podUID", node.pod_uid},
                         {"volumeUID", as_before ? known->volume_uid : node.volume_uid},
                         {"machineID", as_before ? known->kube_node_id : node.kube_node.id},
                         {"machine", MachineOf(node, status)},
                         {"volumeSize", node.volume_size},
                         {"vnodes", member == nullptr ? 0 : member->tokens},
                         {"capacity", as_asked ? rack->capacity : AskedCapacity(node, status)},
                         {"ready", node.pod_ready}});
  }
  return out;
}

int NodesOf(const Hibernation& hibernation) {
  int nodes = 0;
  for (const auto& [rack, replicas] : hibernation.replicas) nodes += replicas;
  return nodes;
}

// Partitions with fewer ready owners than their quorum. Each counts once, although bucket types may differ in N.
std::set<uint32_t> PartitionsWithoutQuorum(const admin::Safety& safety) {
  std::set<uint32_t> out;
  for (const admin::Safety::Partition& partition : safety.partitions) {
    if (partition.owners > 0 && partition.ready < partition.owners / 2 + 1) out.insert(partition.partition);
  }
  return out;
}

// "; bring back A, B"; empty: all nodes are ready.
std::string BringBack(const Observed& observed) {
  std::vector<std::string> names = CutOffNodes(observed);
  for (const NodeView* node : observed.ExpectedNodes()) {
    if (!node->Serves() && std::ranges::count(names, node->name) == 0) names.push_back(node->name);
  }
  return names.empty() ? "" : fmt::format("; bring back {}", fmt::join(names, ", "));
}

// An adopted ring keeps its own number.
int64_t PartitionsOf(const ClusterSpec& spec, const Observed& observed) {
  const admin::Topology* ring = observed.NewestRing();
  return ring == nullptr || ring->partitions == 0 ? spec.partitions : ring->partitions;
}

// The smallest N of a consistent bucket type; nullopt: there is no such type.
std::optional<int> FewestConsistentReplicas(const Observed& observed) {
  const admin::Topology* ring = observed.NewestRing();
  if (ring == nullptr) return std::nullopt;
  std::optional<int> fewest;
  for (const admin::Topology::Type& type : ring->types) {
    const auto replicas = static_cast<int>(type.n_val);
    if (type.policy == "consistent") fewest = std::min(fewest.value_or(replicas), replicas);
  }
  return fewest;
}

// All owners of a key, or a majority in a consistent bucket type, which has no fallbacks. The owners are in different
// racks, as far as there are racks.
bool MayOwnersBeFullOrDown(const ClusterSpec& spec, const Observed& observed) {
  std::set<std::string> racks, with_full;
  int full = 0;
  for (const NodeView* node : observed.ExpectedNodes()) {
    racks.insert(node->rack);
    if (WhyFull(*node).empty() && node->pod_ready) continue;
    with_full.insert(node->rack);
    ++full;
  }
  if (const std::optional<int> replicas = FewestConsistentReplicas(observed)) {
    const int majority = *replicas / 2 + 1;
    const bool share_racks = std::cmp_less(racks.size(), *replicas);
    if (full >= majority && (share_racks || std::cmp_greater_equal(with_full.size(), majority))) return true;
  }
  const int owners = std::min(spec.factor, observed.Replicas());
  return full >= owners && with_full.size() >= std::min(racks.size(), static_cast<size_t>(owners));
}

// The largest write quorum of any bucket type.
int NodesThatAWriteNeeds(const ClusterSpec& spec, const Observed& observed) {
  int needed = spec.write_quorum;
  if (const admin::Topology* ring = observed.NewestRing()) {
    for (const admin::Topology::Type& type : ring->types) {
      const int owners = std::min(static_cast<int>(type.n_val), observed.Replicas());
      if (owners > spec.factor) needed = std::max(needed, owners / 2 + 1);
    }
  }
  return std::min(needed, observed.Replicas());
}

// Whether clients can be served. Unknown if too many nodes do not respond.
void SetAvailable(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed,
                  const admin::Topology* ring, const Setter& set) {
  if (status.ring_epoch == 0) return set("Available", "False", "NotFormed", "the ring has not been formed yet");
  int serving = 0, silent = 0;
  for (const NodeView* node : observed.ExpectedNodes()) {
    serving += node->identity && node->pod_ready;
    silent += !node->identity;
  }
  if (status.hibernation && serving == 0) return set("Available", "False", "Hibernated", "no node is running");
  const auto full = std::ranges::count_if(observed.nodes, [](const NodeView& node) { return !WhyFull(node).empty(); });
  // A write whose owners are full may fail, and needs nodes with space for its hints in any case.
  const auto with_space = std::ranges::count_if(
      observed.nodes, [](const NodeView& node) { return node.pod_ready && WhyFull(node).empty(); });
  if (full > 0 && (MayOwnersBeFullOrDown(spec, observed) || with_space < NodesThatAWriteNeeds(spec, observed))) {
    return set(
        "Available", "False", "VolumeFull",
        CountText(full, "node rejects writes: its volume is full", "nodes reject writes: their volumes are full") +
            BringBack(observed));
  }
  const std::string ready = CountText(serving, "node is ready", "nodes are ready");
  if (serving > 0 && observed.safety) {
    const size_t without = PartitionsWithoutQuorum(*observed.safety).size();
    const std::vector<std::string> unheard = SilentNodes(observed);
    std::string doubt =
        unheard.empty() ? "" : fmt::format("the operator gets no answer from {}", fmt::join(unheard, ", "));
    if (without == 0) {
      if (const std::optional<Wait> cut = WaitForCutOff(observed)) doubt = cut->message;
      return set("Available", "True", "QuorumServes",
                 ready + (doubt.empty() ? "" : ", but requests to some nodes can fail: " + doubt));
    }
    // The operator may be on the smaller side of a cut.
    if (std::cmp_greater(unheard.size(), serving)) return set("Available", "Unknown", "NodesUnreachable", doubt);
    return set("Available", "False", "QuorumAtRisk",
               fmt::format("{} of {} partitions have too few ready owners{}", without, PartitionsOf(spec, observed),
                           BringBack(observed)));
  }
  // Nodes that are still hibernated count as unavailable, and so do members whose pods were removed
  // by another client.
  const auto has_place = [&](const NodeView& node) {
    return node.expected || StillKnown(node, status, ring) != nullptr;
  };
  const int nodes = status.hibernation ? NodesOf(*status.hibernation)
                                       : static_cast<int>(std::ranges::count_if(observed.nodes, has_place));
  const int unavailable = nodes - serving;
  // With at most N - max(R, W) nodes unavailable every key has its quorum.
  int spare = spec.factor - std::max(spec.read_quorum, spec.write_quorum);
  if (const std::optional<int> replicas = FewestConsistentReplicas(observed)) spare = std::min(spare, *replicas / 2);
  if (unavailable <= spare) return set("Available", "True", "QuorumServes", ready);
  if (silent > 0)
    return set("Available", "Unknown", "NodesUnreachable",
               CountText(silent, "node does not respond", "nodes do not respond"));
  set("Available", "False", "QuorumAtRisk",
      fmt::format("{} not ready, but only {} may be{}", CountText(unavailable, "node is", "nodes are"), spare,
                  BringBack(observed)));
}

void SetVolumes(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed, const Action& action,
                const Setter& set) {
  for (const KnownNode& known : status.hibernation ? status.nodes : std::vector<KnownNode>()) {
    const NodeView* node = observed.FindNode(known.name);
    if (known.volume_uid.empty() || (node != nullptr && node->volume_uid == known.volume_uid)) continue;
    return set("VolumesReady", "False", "VolumeMissing",
               fmt::format("the volume data-{} of node {} no longer exists", known.name, known.node_id));
  }
  for (const NodeView* node : observed.ExpectedNodes()) {
    if (node->volume_bound) continue;
    return set(
        "VolumesReady", node->volume_uid.empty() ? "Unknown" : "False", "VolumePending",
        fmt::format("volume data-{} is not bound{}{}", node->name, node->trouble.empty() ? "" : ": ", node->trouble));
  }
  for (const NodeView* node : observed.ExpectedNodes()) {
    const bool ours = status.operation && status.operation->node == node->name && !node->identity;
    if (!node->volume_deleting || ours) continue;
    const char* first =
        FewestReplicas(observed).value_or(spec.factor) == 1
            ? "It has the only copy of some data: save that first, with dynamoctl export if spec.backup is not set. "
            : "";
    return set(
        "VolumesReady", "False", "VolumeBeingDeleted",
        fmt::format("volume data-{0} was deleted by another client, and is removed when its pod stops. {1}When all "
                    "other nodes are ready: kubectl delete pod {0} --namespace {2}; {3}",
                    node->name, first, spec.namespace_, WhoThenReplaces(spec)));
  }
  for (const NodeView* node : observed.ExpectedNodes()) {
    if (const std::string full = WhyFull(*node); !full.empty()) return set("VolumesReady", "False", "VolumeFull", full);
  }
  const Wait* wait = std::get_if<Wait>(&action);
  if (wait != nullptr && wait->reason == "ResizeRejected") {
    return set("VolumesReady", "False", wait->reason, wait->message);
  }
  for (const NodeView* node : observed.ExpectedNodes()) {
    if (ParseStoredBytes(node->volume_requested).value_or(0) <= ParseStoredBytes(node->volume_size).value_or(0))
      continue;
    return set("VolumesReady", "False", "VolumeResizing",
               fmt::format("volume data-{} has {} of {}{}{}", node->name, node->volume_size, node->volume_requested,
                           node->volume_trouble.empty() ? "" : ": ", node->volume_trouble));
  }
  if (status.ring_epoch == 0 && observed.ExpectedNodes().empty())
    return set("VolumesReady", "Unknown", "VolumePending", "the cluster has no volumes yet");
  set("VolumesReady", "True", "AllBound", "");
}

void SetClusterId(const Observed& observed, const ClusterStatus& status, const Setter& set) {
  for (const NodeView& node : observed.nodes) {
    if (!node.identity || node.identity->cluster_id.empty() || node.identity->cluster_id == status.cluster_id) continue;
    return set("ClusterIDMatched", "False", "ClusterIDMismatch",
               fmt::format("{} belongs to cluster {}", node.name, node.identity->cluster_id));
  }
  set("ClusterIDMatched", "True", "Matched", "");
}

std::string IgnoredFieldsOf(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  std::vector<std::string> ignored = OverriddenFields(spec);
  ignored.insert(ignored.begin(), spec.ignored.begin(), spec.ignored.end());
  if (observed.stays_internal)
    ignored.emplace_back(
        "spec.service.type: it waits until the nodes require logins and TLS; see the condition Secure");
  if (!spec.restore_url.empty() && status.restore.state.empty())
    ignored.emplace_back("spec.restoreFrom: only a cluster with new volumes is filled; create a DynamoRestore instead");
  if (const int64_t partitions = PartitionsOf(spec, observed); partitions != spec.partitions)
    ignored.push_back(
        fmt::format("spec.ring.partitions: the adopted ring has {}, which cannot be changed", partitions));
  const bool plaintext = spec.tls_peers == ClusterSpec::PeerTls::kDisabled;
  if (spec.update_partition > 0 && status.tls_peer_mode != (plaintext ? "off" : "required"))
    ignored.emplace_back("spec.tls.peers: the change must restart all nodes, and spec.update.partition keeps some");
  const admin::Topology* ring = observed.NewestRing();
  for (const RackSpec& rack : spec.racks) {
    for (const NodeView* node : observed.ExpectedNodes()) {
      const admin::Member* member =
          ring != nullptr && node->identity ? FindMember(*ring, node->identity->node_id) : nullptr;
      if (node->rack != rack.name || member == nullptr || member->capacity == rack.capacity) continue;
      ignored.push_back(
          fmt::format("the capacity {} of rack {}: {} has {} in the ring; dynamoctl cluster capacity changes that",
                      rack.capacity, rack.name, node->name, member->capacity));
      break;
    }
    const std::string zone = ring == nullptr ? "" : RingZoneOf(rack.name, observed, *ring);
    if (zone.empty() || rack.zone.empty() || zone == rack.zone) continue;
    ignored.push_back(fmt::format(
        "spec.racks[{}].zone: it places pods, but the ring keeps the zone {} that they joined with", rack.name, zone));
  }
  if (observed.backup_authority && spec.config.contains("backup-s3-ca-file"))
    ignored.emplace_back("spec.config.backup-s3-ca-file: ca.crt of spec.backup.credentialsSecret replaces it");
  return ignored.empty() ? "" : fmt::format("ignored: {}", fmt::join(ignored, "; "));
}

// The factor counts only when a ring is formed. Empty: all built-in bucket types have it.
std::string OtherReplicasOf(const ClusterSpec& spec, const Observed& observed) {
  const admin::Topology* ring = observed.NewestRing();
  if (ring == nullptr) return "";
  std::vector<std::string> types;
  for (const admin::Topology::Type& type : ring->types) {
    if (IsBuiltInType(type.name) && std::cmp_not_equal(type.n_val, spec.factor))
      types.push_back(fmt::format("the bucket type {} has replicas: {}", type.name, type.n_val));
  }
  if (types.empty()) return "";
  return fmt::format("spec.replication.factor is {}, but {}; a DynamoBucketType changes that", spec.factor,
                     fmt::join(types, ", "));
}

// What is wrong with a cluster that is Ready all the same.
std::string RemarksOf(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed) {
  std::vector<std::string> remarks = {observed.backup_secret_fault, OtherReplicasOf(spec, observed),
                                      IgnoredFieldsOf(spec, status, observed)};
  if (!observed.extended_objects.empty()) {
    remarks.push_back(fmt::format(
        "{} {} been edited by another client: the operator neither checks nor removes "
        "what was added, so remove it, and use the fields of the DynamoCluster",
        fmt::join(observed.extended_objects, ", "), observed.extended_objects.size() == 1 ? "has" : "have"));
  }
  std::erase(remarks, "");
  return fmt::format("{}", fmt::join(remarks, "; "));
}

// Of a cluster that is degraded. Flux and Helm wait for such a cluster, but not forever, and not for an invalid spec.
bool IsStalled(const kube::Conditions& conditions, int64_t progress_deadline_ms, const std::string& now) {
  const kube::Condition& degraded = *conditions.Get("Degraded");
  return degraded.reason == "SpecInvalid" ||
         MillisecondsSince(degraded.since, kube::ParseTime(now).value_or(0)) >= progress_deadline_ms;
}

void SetProgress(const ClusterSpec& spec, const ClusterStatus& status, const Action& action, const Setter& set) {
  const Wait* wait = std::get_if<Wait>(&action);
  const bool paused = spec.paused;
  const bool degraded = wait != nullptr && wait->degraded;
  set("Paused", paused ? "True" : "False", paused ? "Paused" : "Running", "");
  set("Degraded", degraded ? "True" : "False", degraded ? wait->reason : "AsExpected", degraded ? wait->message : "");
  const bool stalled = degraded && IsStalled(set.conditions, spec.progress_deadline_ms, set.now);
  set("Stalled", stalled ? "True" : "False", stalled ? wait->reason : "AsExpected", stalled ? wait->message : "");
  if (wait == nullptr) return set("Progressing", "False", "Settled", "");
  if (paused) return set("Progressing", "False", wait->reason, wait->message);
  const std::string reason = status.operation ? NameOf(status.operation->type) : wait->reason;
  set("Progressing", "True", reason, wait->reason + ": " + wait->message);
}

void SetUpdatePending(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed,
                      const Setter& set) {
  if (spec.refused) return set("UpdatePending", "True", spec.refused->reason, spec.refused->message);
  const auto nodes = observed.ExpectedNodes();
  const auto outdated =
      std::ranges::count_if(nodes, [&](const NodeView* node) { return IsOutdated(spec, status, *node); });
  if (outdated > 0) {
    return set("UpdatePending", "True", "RolloutPending",
               fmt::format("{} of {} pods have an outdated template{}", outdated, nodes.size(),
                           spec.update_partition > 0 ? "; spec.update.partition keeps some of them" : ""));
  }
  for (const RackView& rack : observed.racks) {
    if (rack.updated >= rack.created) continue;
    // The template loses that rule when pods come to share a machine, and a restart would change nothing.
    if (!rack.needs_own_machines && std::ranges::any_of(observed.nodes, &NodeView::pod_needs_own_machine)) continue;
    return set(
        "UpdatePending", "True", "PodsOfOlderTemplate",
        fmt::format(
            "rack {}: {} of {} pods have the template of their StatefulSet, which has changed without a change of the "
            "spec, for example through a Secret or an upgrade of the operator. The others get it with their next "
            "restart, which spec.restartToken triggers",
            rack.name, rack.updated, rack.created));
  }
  for (const RackView& rack : observed.racks) {
    const auto asked = std::ranges::find(spec.racks, rack.name, &RackSpec::name);
    const bool kept_empty = asked != spec.racks.end() && asked->replicas == 0;
    if (rack.replicas != 0 || kept_empty || status.hibernation || status.ring_epoch == 0) continue;
    return set(
        "UpdatePending", "True", "RackEmpty",
        fmt::format("rack {} has no nodes: the next ones join there, and the last ones of the largest rack leave. "
                    "To fill it, increase spec.replicas, and reduce it again once they have joined",
                    rack.name));
  }
  set("UpdatePending", "False", "UpToDate", "");
}

void SetMonitored(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed, const Setter& set) {
  if (!spec.pod_monitor) {
    if (status.conditions.Get("Monitored") != nullptr) set("Monitored", "False", "NotAskedFor", "");
    return;
  }
  if (observed.pod_monitor_missing)
    return set("Monitored", "False", "PodMonitorMissing",
               "the PodMonitor does not exist; the condition Ready says why");
  if (observed.pod_monitors) {
    return set("Monitored", "True", "PodMonitorApplied",
               spec.network_policy && !(spec.admin_token && observed.AllAskForToken())
                   ? "the network policy admits a Prometheus in the operator's namespace, and in the one "
                     "that monitoring.namespace of the operator's Helm chart names"
                   : "");
  }
  set("Monitored", "False", "PodMonitorUnknown",
      "the API server does not support PodMonitors of monitoring.coreos.com/v1: install the Prometheus Operator, or "
      "configure Prometheus to scrape /metrics on the pods' port admin");
}

void SetSpread(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed, const Setter& set) {
  if (observed.NewestRing() == nullptr) return set("Spread", "Unknown", "NodesUnreachable", "no node reports a ring");
  const std::vector<std::string> shared = SharedMachines(spec, status, observed);
  if (shared.empty()) return set("Spread", "True", "OwnMachines", "");
  set("Spread", "False", "MachineShared",
      fmt::format(
          "one machine can take several copies of a key with it: {}. When Kubernetes has a free machine, delete "
          "one of these pods; if its volume is local, replace the node by deleting its claim, too",
          fmt::join(shared, "; ")));
}

// By then cert-manager has tried to renew its certificates for two weeks.
constexpr WallMicros kEndsSoon = 14 * kDay;

// True if all nodes use certificates of one authority, and none has expired.
void SetCertificates(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed,
                     const Setter& set) {
  if (!observed.certificates) {
    if (status.conditions.Get("CertificatesReady") != nullptr) set("CertificatesReady", "False", "NotAskedFor", "");
    return;
  }
  const CertificatesView& view = *observed.certificates;
  if (spec.AsksForPeerCertificate() && !observed.cert_manager)
    return set("CertificatesReady", "False", "CertManagerUnknown", kCertManagerUnknown);
  if (view.missing && !view.missing->of_users)
    return set("CertificatesReady", "False", view.missing->reason, view.missing->message);
  if (const auto ended = WaitForExternalCertificate(observed))
    return set("CertificatesReady", "False", ended->reason, ended->message);
  if (auto next = NextCertificateStep(view, spec.tls_rotate_token, observed.now)) {
    return set("CertificatesReady", "False", "CertificatesPending", "next step: " + ToString(*next));
  }
  if (AwaitsNodes(view)) return set("CertificatesReady", "False", "AuthorityRotating", RotationWaitMessage(view));
  const bool off = spec.tls_peers == ClusterSpec::PeerTls::kDisabled;
  if (status.tls_peer_mode != (off ? "off" : "required")) {
    return set(
        "CertificatesReady", "False", "PeersChanging",
        fmt::format("the nodes use TLS mode {}; each change of the mode restarts all nodes", status.tls_peer_mode));
  }
  for (const ExternalCertificate& external : view.external) {
    if (external.not_after > observed.now + kEndsSoon) continue;
    return set(
        "CertificatesReady", "True", "CertificateEnding",
        fmt::format("the certificate in the Secret {} expires at {}", external.secret, kube::Time(external.not_after)));
  }
  set("CertificatesReady", "True", "Valid", "");
}

// Expiration of the certificates that the operator issues. It renews them long before.
Object Tls(const Observed& observed) {
  Object out{{"authorityEnds", nullptr}, {"certificatesEnd", nullptr}};
  if (!observed.certificates) return out;
  const CertificatesView& view = *observed.certificates;
  if (view.authority) out["authorityEnds"] = kube::Time(view.authority->not_after);
  WallMicros first = 0;
  for (const UseView& use : view.uses) {
    if (use.leaf) first = first == 0 ? use.leaf->not_after : std::min(first, use.leaf->not_after);
  }
  if (first != 0) out["certificatesEnd"] = kube::Time(first);
  return out;
}

// Must follow the condition Ready. Returns status.sites.
json::value SetSites(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed,
                     const Setter& set) {
  const kube::Condition replicating = ReplicatingOf(spec, status, observed);
  if (spec.IsSite() || status.conditions.Get("Replicating") != nullptr)
    set("Replicating", replicating.status.c_str(), replicating.reason, replicating.message);
  if (!spec.IsSite()) return nullptr;
  const bool seeded = IsSeeded(spec, status, observed);
  if (!seeded && set.conditions.IsTrue("Ready")) set("Ready", "False", "Seeding", replicating.message);
  return Object{{"lag", HighestLagText(observed)}, {"seeded", seeded && status.ring_epoch > 0}};
}

// Why the cluster is not hibernated, or not awake yet.
void SetHibernated(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed, const Action& action,
                   const Setter& set) {
  if (!spec.hibernated && !status.hibernation) return set("Hibernated", "False", "Awake", "");
  if (!spec.hibernated) return set("Hibernated", "False", "Waking", MessageOf(action));
  // The action may report something else, such as a refused field.
  const bool stopped =
      status.hibernation && !status.operation && std::ranges::none_of(observed.nodes, &NodeView::pod_exists);
  if (stopped || std::holds_alternative<Settled>(action)) {
    const auto has_volume = [](const NodeView& node) { return !node.volume_uid.empty(); };
    const auto nodes =
        status.hibernation ? NodesOf(*status.hibernation) : std::ranges::count_if(observed.nodes, has_volume);
    return set("Hibernated", "True", "Hibernated",
               fmt::format("no pod runs; the volumes of {} are kept", CountText(nodes, "node")));
  }
  const bool other = status.operation && status.operation->type != Operation::Type::kHibernate;
  const std::string first =
      other ? fmt::format("{} of {} is completed first: ", NameOf(status.operation->type), status.operation->node) : "";
  set("Hibernated", "False", spec.paused ? "Paused" : "Hibernating", first + MessageOf(action));
}

bool IsBackground(const ClusterStatus& status, const Action& action) {
  const Wait* wait = std::get_if<Wait>(&action);
  return wait != nullptr && !wait->degraded && status.operation && IsInBackground(*status.operation);
}

// The ring in numbers. Unknown values are omitted.
Object Ring(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed, const admin::Topology* ring,
            bool converged) {
  Object out{{"epoch", status.ring_epoch}, {"converged", converged}};
  // The last known number stays while no node answers.
  if (status.ring_epoch == 0 || observed.NewestRing() != nullptr) out["partitions"] = PartitionsOf(spec, observed);
  // The epoch stays 0 until the ring is formed, so that a restarted operator knows.
  if (ring != nullptr && status.ring_epoch > 0) out["epoch"] = ring->epoch;
  // A null in a merge patch removes the field.
  out["underReplicated"] = out["unavailable"] = out["pendingTransfers"] = out["pendingHints"] = nullptr;
  if (observed.safety) {
    std::set<uint32_t> under;
    for (const admin::Safety::Partition& partition : observed.safety->partitions) {
      if (partition.ready < partition.owners) under.insert(partition.partition);
    }
    out["underReplicated"] = under.size();
    out["unavailable"] = PartitionsWithoutQuorum(*observed.safety).size();
  }
  if (ring != nullptr) out["pendingTransfers"] = ring->to_move - std::min(ring->moved, ring->to_move);
  const auto nodes = observed.ExpectedNodes();
  if (std::ranges::all_of(nodes, [](const NodeView* node) { return node->hints.has_value(); })) {
    uint64_t hints = 0;
    for (const NodeView* node : nodes) hints += *node->hints;
    out["pendingHints"] = hints;
  }
  return out;
}

}  // namespace

Object Report(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed, const Action& action,
              const std::string& now) {
  kube::Conditions conditions = status.conditions;
  const Setter set{conditions, spec.generation, now};
  const admin::Topology* ring = observed.AgreedRing(/*all_members=*/false);
  const bool converged = observed.AgreedRing(/*all_members=*/true) != nullptr && AllNormal(*ring);

  SetProgress(spec, status, action, set);
  SetAvailable(spec, status, observed, ring, set);
  SetVolumes(spec, status, observed, action, set);
  SetClusterId(observed, status, set);
  SetUpdatePending(spec, status, observed, set);
  SetHibernated(spec, status, observed, action, set);
  SetMonitored(spec, status, observed, set);
  SetCertificates(spec, status, observed, set);
  SetSpread(spec, status, observed, set);
  const kube::Condition secure = SecureOf(spec, status, observed);
  set("Secure", secure.status.c_str(), secure.reason, secure.message);
  set("RingConverged",
      converged         ? "True"
      : ring == nullptr ? "Unknown"
                        : "False",
      converged ? "OneEpoch" : "NotConverged", "");

  int ready = 0, updated = 0;
  for (const RackView& rack : observed.racks) ready += rack.ready, updated += rack.updated;
  const bool settled =
      std::holds_alternative<Settled>(action) || (IsBackground(status, action) && !status.restore.IsPending() &&
                                                  !WaitForSecret(observed) && !WaitForCutOff(observed));
  const bool all_ready = settled && converged && ready >= spec.replicas && !spec.hibernated;
  set("Ready", all_ready ? "True" : "False",
      all_ready                    ? "Ready"
      : settled && spec.hibernated ? "Hibernated"
      : settled                    ? "NodesNotReady"
                                   : "Progressing",
      all_ready                    ? RemarksOf(spec, status, observed)
      : settled && spec.hibernated ? "the cluster is hibernated"
      : settled                    ? "not all nodes are ready and agree on one ring"
                                   : MessageOf(action));

  const json::value sites = SetSites(spec, status, observed, set);
  Object out{
      {"observedGeneration", spec.generation},
      {"clusterID", status.cluster_id},
      {"replicas", observed.Replicas()},
      {"readyReplicas", ready},
      {"updatedReplicas", updated},
      {"availableReplicas", ready},
      {"selector",
       fmt::format("app.kubernetes.io/name=dynamo,app.kubernetes.io/instance={},app.kubernetes.io/component=node",
                   spec.name)},
      {"ring", Ring(spec, status, observed, ring, converged)},
      {"racks", Racks(spec, status, observed)},
      {"nodes", Nodes(spec, status, observed, ring)},
      {"tls", Tls(observed)},
      {"sites", sites},
      {"endpoint", {{"host", spec.Endpoint()}, {"port", kHttpPort}}},
      {"binding", {{"name", spec.BindingName()}}},
      {"conditions", conditions.ToJson()}};
  FirstRestore restore{status.restore.state, observed.restore_url, observed.restore_backup, observed.restore_time};
  if (status.restore.IsPending() && EndsFirstRestore(spec, observed.restore_state)) {
    restore.state = observed.restore_state;
    out["restore"] = ToJson(restore);
    out["restore"].get_object()["endedAt"] = observed.restore_ended_at.empty() ? now : observed.restore_ended_at;
  } else if (status.restore.IsPending() && !observed.restore_url.empty()) {
    // spec.restoreFrom may have been corrected. The marks of the volumes follow the status.
    out["restore"] = ToJson(restore);
  }
  if (const auto last = kube::ParseTime(status.anti_entropy_completed); last && !spec.refused) {
    Object& compared = out["antiEntropy"].emplace_object();
    compared["nextScheduled"] = nullptr;
    if (spec.repair_every_ms > 0)
      compared["nextScheduled"] = kube::Time(*last + static_cast<WallMicros>(spec.repair_every_ms) * 1000);
  }
  out["progress"] = nullptr;
  if (const Wait* wait = std::get_if<Wait>(&action); wait != nullptr && !status.operation && !spec.paused) {
    const std::string progress = ProgressOf(wait->reason, observed);
    out["progress"] = Object{{"text", progress}, {"since", progress == status.progress ? status.progressed_at : now}};
  }
  if (status.operation) {
    const std::string progress = ProgressOf(*status.operation, observed);
    if (progress != status.operation->progress)
      out["operation"] = Object{{"progress", progress}, {"progressedAt", now}};
  }
  return out;
}

Object ReportNewGeneration(const ClusterStatus& status, int64_t generation, const std::string& now) {
  kube::Conditions conditions = status.conditions;
  conditions.Set("Progressing", "True", "NewGeneration", "the spec has changed", generation, now);
  conditions.Set("Ready", "False", "Progressing", "the resource has changed", generation, now);
  conditions.Set("Stalled", "False", "NewGeneration", "the resource has changed", generation, now);
  return {{"observedGeneration", generation}, {"conditions", conditions.ToJson()}};
}

Object ReportDeletion(kube::Conditions conditions, int64_t generation, const std::string& now) {
  for (const char* type : {"Ready", "Available"})
    conditions.Set(type, "False", "Deleting", "the resource is being deleted", generation, now);
  return {{"observedGeneration", generation}, {"conditions", conditions.ToJson()}};
}

Object ReportTrouble(const ClusterStatus& status, int64_t generation, int64_t progress_deadline_ms,
                     const std::string& reason, const std::string& message, const std::string& now) {
  kube::Conditions conditions = status.conditions;
  conditions.Set("Degraded", "True", reason, message, generation, now);
  conditions.Set("Ready", "Unknown", reason, message, generation, now);
  if (IsStalled(conditions, progress_deadline_ms, now))
    conditions.Set("Stalled", "True", reason, message, generation, now);
  if (conditions.IsTrue("Available")) conditions.Set("Available", "Unknown", reason, message, generation, now);
  return {{"observedGeneration", generation}, {"conditions", conditions.ToJson()}};
}

}  // namespace dynamo::op
