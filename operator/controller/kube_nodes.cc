#include "operator/controller/kube_nodes.h"

#include <set>

#include "operator/cluster/objects/objects.h"

namespace dynamo::op {
namespace {

using kube::Answer;
using kube::ArrayAt;
using kube::Object;
using kube::StringAt;
namespace json = kube::json;

constexpr char kHostname[] = "kubernetes.io/hostname";
constexpr char kKubeNodeId[] = "status.nodeInfo.machineID";

// Drivers of local volumes use their own labels for Kubernetes nodes, such as
// topology.topolvm.io/node or openebs.io/nodename. Labels for zones or regions do not count: such a
// volume survives the loss of a node.
bool IsOfKubeNodes(const std::string& key) {
  static const std::set<std::string> names = {"hostname", "node", "nodename", "node-name", "nodeid", "node-id"};
  return names.contains(key.substr(key.rfind('/') + 1));
}

// The Kubernetes nodes that match one term, in the form of KubeNodeOf; empty: the term does not
// select nodes by name.
std::set<std::string> KubeNodesOf(const Object& term) {
  std::set<std::string> names;
  for (const json::value& item : ArrayAt(term, "matchExpressions")) {
    const Object& expression = item.get_object();
    const std::string key = StringAt(expression, "key");
    if (!IsOfKubeNodes(key) || StringAt(expression, "operator") != "In") continue;
    std::set<std::string> asked;
    for (const json::value& value : ArrayAt(expression, "values")) {
      if (!value.is_string()) continue;
      const std::string name(value.get_string());
      asked.insert(key == kHostname ? name : key + "=" + name);
    }
    // All expressions of a term must match, so the most restrictive one counts.
    if (names.empty() || asked.size() < names.size()) names = std::move(asked);
  }
  return names;
}

// A node that has just come back may still lack the driver's label.
bool IsCalled(const Object& node, const std::string& name, const std::string& id) {
  const size_t equals = name.find('=');
  if (equals == std::string::npos) return true;  // Selected by its hostname already.
  const std::string value = name.substr(equals + 1);
  return kube::LabelOf(node, name.substr(0, equals)) == value || kube::LabelOf(node, kHostname) == value ||
         kube::NameOf(node) == value || (!id.empty() && StringAt(node, kKubeNodeId) == id);
}

// False if either ID is unknown: then the name decides.
bool IsAnother(const Object& node, const std::string& id) {
  const std::string found = StringAt(node, kKubeNodeId);
  return !id.empty() && !found.empty() && found != id;
}

void ReadState(const Object& node, KubeNodeView* kube_node) {
  kube_node->state = KubeNodeView::State::kNotReady;
  kube_node->id = StringAt(node, kKubeNodeId);
  for (const json::value& item : ArrayAt(node, "status.conditions")) {
    const Object& condition = item.get_object();
    if (StringAt(condition, "type") != "Ready") continue;
    if (StringAt(condition, "status") == "True") kube_node->state = KubeNodeView::State::kReady;
    kube_node->unavailable_since = kube::ParseTime(StringAt(condition, "lastTransitionTime")).value_or(0);
  }
}

Answer<KubeNodeView> KubeNodeOfVolume(const kube::LiveReader& reader, const std::string& volume_name,
                                      const std::string& id) {
  const auto volume = reader.Get(kube::PersistentVolumes(), "", volume_name);
  if (!volume) return tl::unexpected(volume.error());
  const std::string name = *volume ? KubeNodeOf(**volume) : "";
  return name.empty() ? KubeNodeView{} : FindKubeNode(reader, name, id);
}

// The volume is bound only to zones or regions, and that zone is not excluded.
bool AdmitsZone(const Object& volume, const std::string& zone) {
  const auto admits = [&zone](const json::value& item) {
    const Object& expression = item.get_object();
    const std::string key = StringAt(expression, "key");
    return key.ends_with("region") || (key.ends_with("zone") && StringAt(expression, "operator") == "In" &&
                                       std::ranges::count(ArrayAt(expression, "values"), json::value(zone)) > 0);
  };
  const json::array& terms = ArrayAt(volume, "spec.nodeAffinity.required.nodeSelectorTerms");
  return terms.empty() || std::ranges::any_of(terms, [&admits](const json::value& term) {
           const json::array& all = ArrayAt(term.get_object(), "matchExpressions");
           return !all.empty() && std::ranges::all_of(all, admits);
         });
}

// Also notes whether the pod is misplaced: it may be older than the zone of its rack, or of a release whose templates
// could override that zone.
Answer<KubeNodeView> KubeNodeOfPod(const kube::LiveReader& reader, const ClusterSpec& spec, NodeView* pod) {
  KubeNodeView kube_node;
  if (pod->pod_kube_node.empty()) return kube_node;
  const auto node = reader.Get(kube::Nodes(), "", pod->pod_kube_node);
  if (!node) return tl::unexpected(node.error());
  if (!*node) return kube_node;
  kube_node.id = StringAt(**node, kKubeNodeId);
  kube_node.zone = kube::LabelOf(**node, kZoneLabel);
  const auto rack = std::ranges::find(spec.racks, pod->rack, &RackSpec::name);
  if (rack == spec.racks.end() || rack->zone.empty() || kube::LabelOf(**node, kZoneLabel) == rack->zone)
    return kube_node;
  const auto volume = reader.Get(kube::PersistentVolumes(), "", pod->volume_name);
  if (!volume) return tl::unexpected(volume.error());
  if (*volume && !AdmitsZone(**volume, rack->zone)) {
    pod->misplaced = fmt::format("volume data-{} is at the Kubernetes node {}, which is not in the zone {}", pod->name,
                                 pod->pod_kube_node, rack->zone);
  }
  return kube_node;
}

}  // namespace

std::string KubeNodeOf(const Object& volume) {
  std::set<std::string> all;
  for (const json::value& term : ArrayAt(volume, "spec.nodeAffinity.required.nodeSelectorTerms")) {
    const auto names = KubeNodesOf(term.get_object());
    if (names.empty()) return "";
    all.insert(names.begin(), names.end());
  }
  return all.size() == 1 ? *all.begin() : "";
}

Answer<KubeNodeView> FindKubeNode(const kube::LiveReader& reader, const std::string& name, const std::string& id) {
  const bool by_hostname = name.find('=') == std::string::npos;
  auto nodes = reader.List(kube::Nodes(), "", by_hostname ? std::string(kHostname) + "=" + name : name);
  // All nodes are listed only if none has the driver's label: one that has just come back may still lack it.
  const auto is_it = [&id](const Object& node) { return !IsAnother(node, id); };
  if (!by_hostname && (!nodes || std::ranges::none_of(nodes->items, is_it))) nodes = reader.List(kube::Nodes(), "", "");
  if (!nodes) return tl::unexpected(nodes.error());
  KubeNodeView kube_node;
  kube_node.name = name;
  kube_node.id = id;  // Keeps the ID of a node that is gone.
  kube_node.state = KubeNodeView::State::kGone;
  for (const Object& node : nodes->items) {
    if (!IsCalled(node, name, id) || IsAnother(node, id)) continue;
    ReadState(node, &kube_node);
    if (kube_node.state == KubeNodeView::State::kReady) break;
  }
  return kube_node;
}

Answer<bool> RunsOnKubeNode(const kube::LiveReader& reader, const Object& pod, const std::string& id) {
  const std::string name = StringAt(pod, "spec.nodeName");
  if (name.empty()) return false;
  const auto node = reader.Get(kube::Nodes(), "", name);
  if (!node) return tl::unexpected(node.error());
  return node->has_value() && !IsAnother(**node, id);
}

std::string KubeNodeIdOf(const ClusterStatus& status, const std::string& node, const std::string& volume_uid) {
  const KnownNode* known = status.FindNode(node);
  return known != nullptr && known->volume_uid == volume_uid ? known->kube_node_id : "";
}

Answer<void> ReadKubeNodes(const kube::LiveReader& reader, const ClusterSpec& spec, const ClusterStatus& status,
                           Observed* observed) {
  for (NodeView& node : observed->nodes) {
    // A ring that is being formed needs only the zones, and no volume can be lost yet.
    if (!node.expected || node.volume_name.empty() || (status.ring_epoch == 0 && !node.identity)) continue;
    if (!node.identity && !node.pod_address.empty()) {
      const auto placed = KubeNodeOfPod(reader, spec, &node);
      if (!placed && placed.error().kind != kube::ApiError::Kind::kForbidden) return tl::unexpected(placed.error());
    }
    auto kube_node = node.identity
                         ? KubeNodeOfPod(reader, spec, &node)
                         : KubeNodeOfVolume(reader, node.volume_name, KubeNodeIdOf(status, node.name, node.volume_uid));
    if (kube_node) {
      node.kube_node = std::move(*kube_node);
    } else if (kube_node.error().kind == kube::ApiError::Kind::kForbidden) {
      if (!node.identity) observed->kube_nodes_forbidden = kube_node.error().message;
    } else {
      return tl::unexpected(kube_node.error());
    }
  }
  return {};
}

}  // namespace dynamo::op
