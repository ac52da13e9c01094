// The state of a cluster as observed in one reconciliation. Values that could not be read are
// unknown.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/admin/sites.h"
#include "common/admin/types.h"
#include "common/admin/unsecured_clients.h"
#include "common/base/time.h"
#include "operator/certificates/rotation.h"
#include "operator/cluster/spec/spec.h"

namespace dynamo::op {

// The Kubernetes node of a Dynamo node. If the Dynamo node does not respond: the one that its
// volume is bound to, if no other can mount the volume. If it responds: the one that it runs on,
// with `id` and `zone` alone.
struct KubeNodeView {
  enum class State { kUnknown, kReady, kNotReady, kGone };  // kGone: there is no such Node object.
  std::string name;  // Empty: the volume is not bound to one Kubernetes node, or was not checked.
  State state = State::kUnknown;
  WallMicros unavailable_since = 0;  // 0: unknown.
  std::string id = {};    // /etc/machine-id, which changes when a machine is reinstalled under the same name.
  std::string zone = {};  // Its label; known only if the Dynamo node responds.
};

// What a pod, or the template of a StatefulSet, offers to clients and demands of them.
struct ClientAccess {
  std::string tls_secret;    // Empty: plaintext only.
  std::string users_secret;  // Empty: no login.
  bool needs_tls = false;
  OptionalPorts ports = {};
  bool refuses_plaintext = false;  // Also from clients that send no password.
  bool closing = false;            // Clients without a login are served, too.

  bool DemandsLogin() const { return !users_secret.empty() && !closing; }
};

// How clients reach the nodes as they run. The spec may be far ahead: it can be refused, paused, or half rolled out.
struct ClientsView {
  bool known = false;  // There is a pod or a StatefulSet. Otherwise the spec says what the first ones will be.
  bool encrypted = false;
  bool refuses_plaintext = false;     // Some pod does, or all have a certificate and will.
  bool has_users = false;             // All pods take a login, or some pod demands one or will when it starts again.
  OptionalPorts ports;                // That all pods agree on; 0: none. Absent: that of the spec.
  std::set<std::string> tls_secrets;  // That pods mount, or will when they start again.
  std::string authorities;            // CA certificates (PEM) of those.
  std::map<std::string, std::string> login;  // The fields of a login that the Secret of users has.
};

// The number that ends the name of a StatefulSet's pod or claim; a copy of a claim usually has none.
std::optional<int> OrdinalIn(std::string_view name);

// One ordinal of a StatefulSet with its pod, its volume and the Dynamo node that runs there.
struct NodeView {
  std::string name, rack;
  int ordinal = 0;
  bool expected = false;  // Below the replicas of the StatefulSet. Otherwise the pod or volume is left over.
  bool pod_exists = false, pod_ready = false, pod_deleting = false;
  bool pod_node_ready = false;  // The container of the node is ready, even if the pod is not.
  bool pod_pending = false;     // The pod has not started yet.
  std::string pod_uid, pod_address;
  bool asks_for_token = false;   // The node refuses administrators without `admin_token`.
  std::string admin_token = {};  // Empty: unknown, or there is none.
  std::string pod_kube_node;     // Name of the Kubernetes node that the pod is scheduled to; empty: none yet.
  std::string pod_template;      // Hash in the pod's annotation; see template_hash.h.
  int64_t pod_capacity = 0;      // Capacity that the pod was created with; 0: unknown.
  // Its limits for transfers: how many, and how many bytes in a second; nullopt: unknown.
  std::optional<std::pair<std::optional<int64_t>, std::optional<int64_t>>> pod_transfer_limits;
  std::string misplaced;     // Says that its volume is bound to a machine outside its rack's zone; empty: it is not.
  bool pod_crashes = false;  // A container has failed several times, the last time soon after its start.
  std::string peer_mode;     // The setting tls-peer of the pod; empty: it has none.
  WallMicros pod_ready_since = 0;  // 0: not ready, or unknown.
  WallMicros pod_stops_until = 0;  // End of the grace period; 0: the pod is not being deleted.
  std::string trouble;             // Why the pod does not start or is not created, such as "ImagePullBackOff: ...".
  std::string pod_awaits = {};     // Beside its node, such as "its container proxy"; empty: nothing.
  std::string volume_uid, volume_cluster_id;  // Empty: there is no claim, or it has no such label.
  bool volume_bound = false, volume_deleting = false;
  std::string volume_name;  // Persistent volume that the claim is bound to.
  // Requested and actual size of the claim, its storage class, and whether the class allows
  // expansion. Empty or nullopt: unknown, or not checked.
  std::string volume_requested, volume_size, volume_class;
  std::string volume_asked = {};     // Size that the operator requested for the last expansion; empty: none.
  std::string volume_unfilled = {};  // The value of kUnfilledAnnotation.
  std::optional<bool> volume_can_grow;
  std::string volume_trouble;           // Why the volume does not grow, as reported by Kubernetes.
  WallMicros volume_pending_since = 0;  // Start of the pending expansion of the file system.
  bool volume_owned = false;            // The claim is deleted with the DynamoCluster.
  bool volume_prunable = false;         // The claim lacks the annotations of KeepFromPruning.
  bool pod_needs_own_machine = false;   // See placement.h.
  KubeNodeView kube_node;
  std::optional<admin::Identity> identity;    // nullopt: the node did not respond.
  std::optional<admin::Topology> topology;    // nullopt: no response, or no ring. Whole only in Observed::NewestRing.
  std::optional<uint64_t> hints;              // Number of hints that it stores for other nodes; nullopt: unknown.
  std::map<std::string, uint64_t> hints_for;  // The same by target node, for those that have responded.
  std::optional<admin::Disk> disk;            // nullopt: unknown.
  ClientAccess clients = {};                  // Of its pod.
  // These two are asked for only while the cluster lacks some of the security that its spec wants.
  std::optional<admin::UnsecuredClients> unsecured = {};  // nullopt: unknown.
  bool cannot_close = false;  // Its release cannot serve users and anonymous clients together.

  // It gossips, so the members count it as a ready owner.
  bool IsBroken() const { return HasLostWrites() || (identity && identity->state == "storage failed"); }
  // The node rebuilds itself, once the other owners serve.
  bool HasLostWrites() const { return identity && (identity->state == "rolled back" || identity->state == "damaged"); }
  bool Serves() const { return identity && pod_ready && !pod_deleting; }
};

struct RackView {
  std::string name;
  std::optional<int> replicas;  // nullopt: the StatefulSet does not exist.
  std::string uid;
  int ready = 0, updated = 0;
  bool template_current = false;  // The StatefulSet controller has observed the current pod template.
  bool deleting = false;
  std::string volume_size = {};     // Size that new claims request.
  std::string peer_secret = {};     // Secret with the nodes' certificates that the pods mount; empty: none.
  int created = 0;                  // Number of pods that exist.
  ClientAccess clients = {};        // Of its template.
  bool needs_own_machines = false;  // Likewise; see placement.h.
};

// A Secret of the operator without which the data on the volumes is of no use to the clients that have it now.
struct GuardSecret {
  std::string name;
  bool owned = false;  // It is deleted with the DynamoCluster.
};

struct Observed {
  std::vector<RackView> racks;                     // In the order of the spec.
  std::vector<NodeView> nodes;                     // Sorted by name.
  bool objects_current = false;                    // All rendered objects were applied in their current form.
  bool objects_changed = false;                    // One of them was modified by another client since.
  std::vector<std::string> extended_objects = {};  // Kind and name of those to which another client has added items.
  bool binding_outdated = false;                   // The binding Secret exists, and differs from `clients`.
  bool budget_outdated = false;  // The disruption budget is missing, or does not fit the state of the nodes.
  ClientsView clients;
  std::vector<GuardSecret> guards = {};
  bool stays_internal = false;      // The client Service does not get its type yet, because the nodes are still open.
  std::string stray_volume;         // A claim with the cluster's labels in a rack that the spec lacks; empty: none.
  std::string admin_secret_fault;   // Why nodes refuse the token of NAME-admin; empty: they do not.
  std::string backup_secret_fault;  // Why spec.backup.credentialsSecret is of no use; empty: no reason is known.
  // Ready owners of each partition, with and without the nodes that are about to leave or restart.
  // nullopt: unknown.
  std::optional<admin::Safety> safety, safety_without;
  // What the other nodes would take over from the node that is about to leave. nullopt: unknown.
  std::optional<admin::Plan> plan_without;
  // All nodes that a member of the ring knows of, alive or not. nullopt: unknown.
  std::optional<admin::Members> members;
  std::optional<admin::Sites> sites;  // nullopt: unknown, or the spec names none.
  // Why the nodes have refused changes of the sites; empty: they have not. nullopt: they were not asked yet.
  std::optional<std::string> sites_refused;
  // The repair of the running operation. An empty state: the node does not know the repair.
  // nullopt: no response, or not requested.
  std::optional<admin::Repair> repair;
  std::optional<CertificatesView> certificates;  // nullopt: the spec requests none.
  // State and message of the DynamoRestore that a new cluster begins with. Empty: there is none, or it is new.
  std::string restore_state, restore_message;
  // What that DynamoRestore restores, or will restore when it is created. An empty url: none is pending.
  std::string restore_url, restore_backup, restore_time;
  std::string restore_ended_at;  // RFC 3339.
  bool closed = false;           // Clients are kept away until that restore has ended.
  bool still_closed = false;     // It has ended, and the Service has not been applied since.
  // Its name is held by a DynamoRestore that the operator has made for other data, or that is being deleted.
  bool restore_name_in_use = false;
  std::string stale_restore_uid;     // Of that one, until its deletion has begun.
  std::string admin_token;           // Of the cluster; empty: none was made yet, or nobody needs it.
  bool backup_authority = false;     // See RenderInput.
  std::string growth_refused;        // Why the API server has refused a larger claim; empty: it has not.
  bool pod_monitor_missing = false;  // The spec asks for one, and the cluster has none.
  bool pod_monitors = false;         // The API server supports PodMonitors.
  bool cert_manager = false;         // The API server supports cert-manager's Certificates.
  bool openshift = false;            // The API server is OpenShift's.
  std::string kube_nodes_forbidden;  // Error if the operator may not read Kubernetes nodes.
  std::string classes_forbidden;     // Error if the operator may not read storage classes.
  WallMicros now = 0;

  const NodeView* FindNode(const std::string& name) const;
  std::vector<const NodeView*> ExpectedNodes() const;
  // The first expected node that is not ready; null: all are.
  const NodeView* FirstUnreadyNode() const;
  const RackView* FindRack(const std::string& name) const;
  int Replicas() const;  // Sum of all racks.
  // No node can be administered without the token.
  bool AllAskForToken() const;

  // The ring that more than half of its members report, with the same epoch and hash; null: there
  // is none. `all_members`: all members that are not gone must report it.
  const admin::Topology* AgreedRing(bool all_members) const;

  // The newest ring that any node reports; null: no node reports one.
  const admin::Topology* NewestRing() const;

  // A ready member of the ring other than the nodes with these IDs; null: there is none.
  const NodeView* ReadyMemberExcept(const std::vector<std::string>& about) const;
};

// Why the node rejects writes. Empty: it accepts them, or its state is unknown.
std::string WhyFull(const NodeView& node);

// Null: no such member.
const admin::Member* FindMember(const admin::Topology& topology, const std::string& node_id);
// The member has a place in the ring. True also for one that was declared lost and not replaced
// yet.
bool HoldsPlace(const admin::Member& member);
// The ids of the members that a node has given up on.
std::vector<std::string> DeadAmong(const admin::Members& members);
// The pods that answer the operator, although the members do not hear them.
std::vector<std::string> CutOffNodes(const Observed& observed);
// The pods that are ready for Kubernetes, but do not answer the operator.
std::vector<std::string> SilentNodes(const Observed& observed);
// Of all bucket types, also during a change; nullopt: no node reports any.
std::optional<int> FewestReplicas(const Observed& observed);
// The zone that the members of the rack have in the ring; empty: it has none that answer.
std::string RingZoneOf(const std::string& rack, const Observed& observed, const admin::Topology& ring);
// No member is joining or leaving, and no ownership change is pending.
bool AllNormal(const admin::Topology& topology);

}  // namespace dynamo::op
