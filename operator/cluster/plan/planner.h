// Decides the next step for a cluster: a pure function of the spec, the recorded status and the
// observed state.
//
// Each call returns one action. The caller carries it out and observes again before the next.
// Unknown values never count as done: where one is missing, the action is to wait.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "common/admin/sites.h"
#include "operator/cluster/observed.h"
#include "operator/cluster/spec/spec.h"
#include "operator/cluster/status.h"

namespace dynamo::op {

// Nothing can be done now. `reason` is the reason of a condition. `degraded`: manual intervention
// is needed.
struct Wait {
  std::string reason, message;
  bool degraded = false;
  friend bool operator==(const Wait&, const Wait&) = default;
};
// The cluster matches its spec.
struct Settled {
  friend bool operator==(const Settled&, const Settled&) = default;
};
// Records the cluster ID; empty: a new one is generated.
struct ChooseClusterId {
  std::string adopted;
  friend bool operator==(const ChooseClusterId&, const ChooseClusterId&) = default;
};
// Result of the comparison of a rebuilt node with the other owners.
struct RebuildRepair {
  int64_t keys_repaired = 0, comparisons_failed = 0;
  friend bool operator==(const RebuildRepair&, const RebuildRepair&) = default;
};
// Records an operation before its first change. An empty ID and start time are filled in.
struct Record {
  Operation operation;
  std::string event, message;                        // Reason and message of an event; empty: none.
  bool warning = false;                              // The event is a warning.
  std::optional<Hibernation> hibernation = {};       // Recorded together with the operation.
  std::optional<RebuildRepair> rebuild_repair = {};  // Recorded together with the operation.
  friend bool operator==(const Record&, const Record&) = default;
};
// The operation is complete and removed from the status.
struct Finish {
  int64_t ring_epoch = 0;
  std::string event, message;
  std::optional<int64_t> keys_repaired = {};  // All nodes have been compared; the result is recorded.
  bool awake = false;                         // The hibernation has ended.
  friend bool operator==(const Finish&, const Finish&) = default;
};
// Applies objects. `replicas` are those of the StatefulSets, in the order of the racks.
struct ApplyObjects {
  enum class Which : uint8_t { kAll, kBinding, kBudget };
  std::vector<int> replicas;
  Which which = Which::kAll;
  friend bool operator==(const ApplyObjects&, const ApplyObjects&) = default;
};
// Makes kUnfilledAnnotation of the volumes agree with the status. ApplyObjects does so too.
struct MarkVolumes {
  friend bool operator==(const MarkVolumes&, const MarkVolumes&) = default;
};
// Requests `node` to form the ring of `members`.
struct FormRing {
  std::string node;
  std::vector<std::string> members;  // Names, in order.
  friend bool operator==(const FormRing&, const FormRing&) = default;
};
// Requests a change of `node` from a member of the ring. kReplace: `node` replaces the lost node of
// the operation. kForget: the ring forgets `node_id`. kRepair is requested from `node` itself.
struct AskNode {
  enum class What { kJoin, kLeave, kCancelLeave, kReplace, kForget, kRepair, kCapacity };
  What what = What::kJoin;
  std::string node, node_id;
  int64_t capacity = 0;                            // kCapacity.
  std::vector<std::string> join = {}, leave = {};  // kJoin, kLeave: IDs of all nodes that join and leave in one change.
  friend bool operator==(const AskNode&, const AskNode&) = default;
};
struct ScaleRack {
  enum class Cause { kOperation, kScaledByOthers };
  std::string rack;
  int replicas = 0;
  Cause cause = Cause::kOperation;
  friend bool operator==(const ScaleRack&, const ScaleRack&) = default;
};
struct RemoveVolume {
  std::string node, volume_uid;
  friend bool operator==(const RemoveVolume&, const RemoveVolume&) = default;
};

// Records a volume that appears to be lost; nullopt: none does any more.
struct Suspect {
  std::optional<Suspicion> suspicion;
  friend bool operator==(const Suspect&, const Suspect&) = default;
};
// Deletes the claim of a volume that was lost with its Kubernetes node, and the pod that waits for
// it.
struct DropVolume {
  std::string node, volume_uid, kube_node;
  friend bool operator==(const DropVolume&, const DropVolume&) = default;
};

// Deletes one pod, which the StatefulSet then recreates.
struct RestartPod {
  std::string node, pod_uid;
  friend bool operator==(const RestartPod&, const RestartPod&) = default;
};

// Requests a new size for a claim and records it in an annotation. A request that has not been
// fulfilled can be reduced again.
struct GrowVolume {
  std::string node, volume_uid, size;
  friend bool operator==(const GrowVolume&, const GrowVolume&) = default;
};
// Sets whether the volumes and each GuardSecret are deleted with the DynamoCluster, and keeps them from being pruned.
struct OwnVolumes {
  bool owned = false;
  friend bool operator==(const OwnVolumes&, const OwnVolumes&) = default;
};
// Deletes a StatefulSet, but neither its pods nor its volumes.
struct OrphanPods {
  std::string rack, set_uid;
  friend bool operator==(const OrphanPods&, const OrphanPods&) = default;
};

// Sets the peer TLS mode that nodes start with.
struct SetPeerMode {
  std::string mode;
  friend bool operator==(const SetPeerMode&, const SetPeerMode&) = default;
};

// Records what the cluster has reached, and so what nodes start with.
struct SetSecurity {
  Security security;
  std::string peer_mode = {};  // As by SetPeerMode, which saves a rollout; empty: it stays.
  friend bool operator==(const SetSecurity&, const SetSecurity&) = default;
};

// Requests operations of the admin API from a member, by their types. One that is refused does not hold up the rest.
struct UpdateSites {
  std::vector<std::pair<std::string, admin::SiteOperation>> operations;
  friend bool operator==(const UpdateSites&, const UpdateSites&) = default;
};

using Action = std::variant<Wait, Settled, ChooseClusterId, Record, Finish, ApplyObjects, FormRing, AskNode, ScaleRack,
                            RemoveVolume, Suspect, DropVolume, RestartPod, GrowVolume, OwnVolumes, OrphanPods,
                            CertificateStep, SetPeerMode, MarkVolumes, UpdateSites, SetSecurity>;

// While a part of the spec is refused, the objects and the pods' template stay as they are. Nodes still join, leave and
// are replaced, and certificates are renewed.
Action Plan(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed);

// The operation's name in the admin API of the nodes.
std::string NameOf(AskNode::What what);
// For logs and tests: "Wait(PodsStarting: ...)".
std::string ToString(const Action& action);

// The operations behind Plan. -----------------------------------------------------------
Action ContinueCreate(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed);
Action ContinueScaleUp(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed);
Action ContinueScaleDown(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed);
Action ContinueReplace(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed);
// nullopt: no volume appears to be lost.
std::optional<Action> BeginReplacing(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed);
Action ContinueAntiEntropy(const ClusterStatus& status, const Observed& observed);
// nullopt: no comparison is due.
std::optional<Action> BeginAntiEntropy(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed);
Action ContinueRollout(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed);
// nullopt: no pod needs a restart. `broken`: only pods of nodes that are not ready.
std::optional<Action> BeginRollout(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed,
                                   bool broken);
Action ContinueGrowing(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed);
// nullopt: every volume has its size. A Wait explains why a volume cannot grow.
std::optional<Action> BeginGrowing(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed);
// nullopt: the API server has refused no larger claim.
std::optional<Wait> WaitForRefusedGrowth(const Observed& observed);
// Expands a full volume beside the running operation, which may wait for space on it.
std::optional<Action> GrowFullVolume(const ClusterSpec& spec, const Observed& observed);
// Gives up TLS between the nodes at once if it has not come to work: the pods that have it may never become ready.
std::optional<Action> TakeBackPeerTls(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed);
// nullopt: the nodes use the requested mode, or are changing to it.
std::optional<Action> BeginPeerMode(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed);
// A Wait if the running nodes would not trust the certificates that the spec requests.
std::optional<Wait> WhyNotOtherCertificates(const ClusterSpec& spec, const ClusterStatus& status,
                                            const Observed& observed);
// The cluster waits no longer for its first restore, which has this state. The user accepts a partial or failed one by
// removing spec.restoreFrom and spec.backup.log.whenFound.
bool EndsFirstRestore(const ClusterSpec& spec, const std::string& state);
// Whether kUnfilledAnnotation of the node's volume disagrees with the status.
bool HasWrongMark(const NodeView& node, const ClusterStatus& status);
// nullopt: no certificate that others provide has expired.
std::optional<Wait> WaitForExternalCertificate(const Observed& observed);
// nullopt: all Secrets that pods mount exist, and nodes can start with them.
std::optional<Wait> WaitForSecret(const Observed& observed);
// Restarts a pod of an older template that cannot start: the running operation waits for it, and it
// serves no data. nullopt: there is none.
std::optional<Action> RestartBroken(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed);
Action ContinueHibernate(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed);
Action ContinueWake(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed);
// nullopt: the cluster is awake, as requested.
std::optional<Action> BeginHibernateOrWake(const ClusterSpec& spec, const ClusterStatus& status,
                                           const Observed& observed);
// Restores the pod of a member whose StatefulSet was scaled down by another client. nullopt: all
// members have their pods.
std::optional<Action> RestorePlaces(const ClusterStatus& status, const Observed& observed);
// A pod that was added by another client joins the ring if spec.replicas allows it, and is removed
// otherwise.
std::optional<Action> HandleExtraPod(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed);
// Settled: the cluster has the requested size.
Action BeginScaling(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed);

}  // namespace dynamo::op
