// What the operator stores in the status of a DynamoCluster.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/kube/conditions.h"
#include "common/kube/kube_object.h"
#include "operator/cluster/spec/security.h"

namespace dynamo::op {

// One change of the cluster, recorded before its first side effect. A restarted operator continues
// at `step`.
struct Operation {
  enum class Type { kCreate, kScaleUp, kScaleDown, kReplace, kRollout, kAntiEntropy, kHibernate, kWake, kGrowVolumes };
  enum class Step {
    kObjects,       // Create: create the objects and wait for the pods.
    kForm,          // Create: one node forms the ring.
    kAddPod,        // ScaleUp: the StatefulSet grows by one pod with an empty volume.
    kJoin,          // ScaleUp: the node joins and receives its partitions.
    kLeave,         // ScaleDown: the node leaves and transfers its partitions.
    kCancelLeave,   // ScaleDown, after spec.replicas was set back: the node stays.
    kRemovePod,     // ScaleDown, or cancelled ScaleUp: the StatefulSet shrinks by one pod.
    kRemoveVolume,  // The same: the volume is deleted, depending on the retention policy.
    kDropVolume,    // Replace, if a Kubernetes node was lost: the claim and the pod are deleted.
    kAwaitPod,      // Replace: wait for the new pod with a new, empty volume.
    kReplace,       // Replace: a member gives the lost node's place in the ring to the new node.
    kRebuild,       // Replace: the new node receives its data from the other owners.
    kRepair,        // Replace: the new node is compared with the other owners. AntiEntropy: each node is.
    kForget,        // Replace: the ring forgets the lost node.
    // Rollout, and GrowVolumes if the file system requires it: one pod is deleted when its node may
    // be unavailable.
    kRestart,
    kAwaitReady,  // The same: wait until the same node is ready again.
    kResize,      // GrowVolumes: one claim requests more and is expanded.
    kRecreate,    // GrowVolumes: one StatefulSet is recreated around its running pods, with a larger claim template.
    kStopPods,    // Hibernate: the StatefulSets are scaled to zero; the volumes are kept.
    kStartPods,   // Wake: the StatefulSets get their former size, and the same nodes start.
  };

  std::string id;  // Also used in the admin API of the nodes.
  Type type = Type::kCreate;
  Step step = Step::kObjects;
  std::string rack, node;  // Name of the pod, such as "demo-a-2". Create: the node that forms the ring.
  std::string node_id, pod_uid, volume_uid;
  int64_t ring_epoch = 0;  // Epoch at the start of the operation.
  std::string started_at;
  std::string message;
  // Replace: the lost node, its claim, and the Kubernetes node that was lost with the volume
  // (empty: only the volume was lost).
  struct Lost {
    std::string node_id, volume_uid, kube_node;
    friend bool operator==(const Lost&, const Lost&) = default;
  };
  Lost lost = {};
  int attempts = 0;           // Replace, AntiEntropy: number of repairs of this node that were started.
  std::string token = {};     // AntiEntropy: the requestToken.
  int64_t keys_repaired = 0;  // AntiEntropy: so far.
  int replicas = 0;           // GrowVolumes: size of the StatefulSet that is being recreated.
  // Last progress within the step, and its time (RFC 3339). Empty: none since the step began.
  std::string progress = {}, progressed_at = {};
  // Further pods that take the same steps at the same time. ScaleUp: those that leave in the same change of the ring.
  struct Pod {
    std::string rack, node, node_id, pod_uid, volume_uid;

    void Visit(auto& v) {
      v("rack", rack), v("node", node), v("nodeID", node_id), v("podUID", pod_uid), v("volumeUID", volume_uid);
    }
    friend bool operator==(const Pod&, const Pod&) = default;
  };
  std::vector<Pod> also = {};

  // As in the status; see common/admin/json.h.
  void Visit(auto& v) {
    v("id", id), v("rack", rack), v("node", node), v("nodeID", node_id), v("podUID", pod_uid);
    v("volumeUID", volume_uid), v("ringEpoch", ring_epoch), v("startedAt", started_at), v("message", message);
    v("lostNodeID", lost.node_id), v("lostVolumeUID", lost.volume_uid), v("machine", lost.kube_node);
    v("attempts", attempts), v("token", token), v("keysRepaired", keys_repaired), v("replicas", replicas);
    v("progress", progress), v("progressedAt", progressed_at), v("also", also);
  }

  friend bool operator==(const Operation&, const Operation&) = default;
};

std::string NameOf(Operation::Type type);
std::string NameOf(Operation::Step step);
// The step makes no node unavailable, however long it lasts. Kubernetes nodes may be drained as
// usual.
bool AllowsDisruption(const Operation& operation);
// Replicas are compared or a volume grows: that changes nothing for clients, and may take hours.
bool IsInBackground(const Operation& operation);
// The operation as it is for each of its pods alone.
std::vector<Operation> EachOf(const Operation& operation);
// The opposite. There is at least one.
Operation Together(const std::vector<Operation>& pods);
// Names of all its pods, as in "demo-a-0, demo-a-1".
std::string PodsOf(const Operation& operation);
// ID of the current repair in the admin API of the node.
std::string RepairIdOf(const Operation& operation);

// The node of a pod when it was last ready. The node ID and the volume identify a node; the pod's
// name does not.
struct KnownNode {
  std::string name, node_id, volume_uid;
  std::string kube_node_id = {};  // Machine ID of its Kubernetes node; see KubeNodeView.
  int64_t capacity = 0;           // See AskedCapacity.
  std::string kube_node = {};     // Name of its Kubernetes node; empty: unknown.

  void Visit(auto& v) {
    v("name", name), v("nodeID", node_id), v("volumeUID", volume_uid), v("machineID", kube_node_id);
    v("capacity", capacity), v("machine", kube_node);
  }
};

// A volume that appears to be lost, recorded with the time. The operator acts only when it observes
// the same again later.
struct Suspicion {
  std::string node, node_id, volume_uid;    // The pod, and the node and claim that it had.
  std::string new_node_id, new_volume_uid;  // The empty node and claim that it has now, if any.
  std::string kube_node;                    // The unavailable Kubernetes node; empty: only the volume was lost.
  std::string since;                        // RFC 3339.

  void Visit(auto& v) {
    v("node", node), v("nodeID", node_id), v("volumeUID", volume_uid), v("newNodeID", new_node_id);
    v("newVolumeUID", new_volume_uid), v("machine", kube_node), v("since", since);
  }
  friend bool operator==(const Suspicion&, const Suspicion&) = default;
};

// Number of nodes of each rack before hibernation. Kept, like the known nodes, until all nodes are
// ready again.
struct Hibernation {
  std::string since;  // RFC 3339.
  std::map<std::string, int> replicas;

  friend bool operator==(const Hibernation&, const Hibernation&) = default;
};

// The backup that a new cluster begins with, as the spec named it then. It is pending without a url until the cluster
// knows whether the destination of its log has anything to restore; see predecessor.h.
struct FirstRestore {
  std::string state, url, backup;  // "Pending", or as the DynamoRestore has ended.
  std::string time = {};

  bool IsPending() const { return state == "Pending"; }
};

struct ClusterStatus {
  int64_t observed_generation = 0;
  std::string cluster_id;
  bool adopted = false;    // The ID is that of earlier volumes.
  int64_t ring_epoch = 0;  // 0: no ring has been formed yet.
  std::optional<Operation> operation;
  kube::Conditions conditions;
  std::vector<KnownNode> nodes;
  std::optional<Suspicion> suspicion;
  std::optional<Hibernation> hibernation;
  FirstRestore restore;
  bool seeded = false;  // The cluster has once had all data of the other sites.
  // What a cluster without an operation waits for, and since when (RFC 3339). Empty: nothing.
  std::string progress, progressed_at;
  std::string tls_peer_mode = "off";  // Mode of the running nodes: "off", "optional" or "required".
  std::optional<Security> security;   // What the cluster has reached; nullopt: nothing is recorded yet.
  // By rack: the template hash that is assumed for pods without the annotation.
  std::map<std::string, std::string> templates;
  // Time of the last completion (RFC 3339), and its requestToken.
  std::string anti_entropy_completed, anti_entropy_token;

  const KnownNode* FindNode(const std::string& name) const;  // Null: no node was ever recorded for this pod.
};

// kCorrupt: the recorded operation is unknown to this version. A newer operator began it, so it
// must not be ignored.
Result<ClusterStatus> ParseStatus(const kube::Object& object);
kube::Object ToJson(const Operation& operation);
kube::Object ToJson(const Hibernation& hibernation);
// As a merge patch.
kube::Object ToJson(const FirstRestore& restore);

}  // namespace dynamo::op
