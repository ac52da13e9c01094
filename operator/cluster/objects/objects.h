// Renders the Kubernetes objects of a cluster. All functions are pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/kube/kube_object.h"
#include "operator/cluster/spec/spec.h"
#include "operator/cluster/status.h"

namespace dynamo::op {

inline constexpr int kHttpPort = 8098, kPbPort = 8087, kPeerPort = 8099, kAdminPort = 8091;
inline constexpr char kPeerTlsVolume[] = "peer-tls";  // The pods' volume with the nodes' certificates.
inline constexpr char kAdminTokenVariable[] = "DYNAMO_ADMIN_TOKEN_FILE";  // For the node and dynamoctl.
inline constexpr char kClientTlsVolume[] = "client-tls", kUsersVolume[] = "users";
inline constexpr char kUsersFileVariable[] = "DYNAMO_AUTH_USERS_FILE";
inline constexpr char kClosingVariable[] = "DYNAMO_AUTH_OPTIONAL";
inline constexpr char kLoginVolume[] = "dynamoctl-login";
inline constexpr char kAppliedAnnotation[] = "dynamo.internal/applied";

inline constexpr char kAdminTokenVolume[] = "admin-token", kSiteTlsVolume[] = "site-tls";
inline constexpr char kDataDirectory[] = "/var/lib/dynamo", kBackupsDirectory[] = "/backups";
// Standard path of service account tokens.
inline constexpr char kTokenDirectory[] = "/var/run/secrets/kubernetes.io/serviceaccount";

struct RenderInput {
  const ClusterSpec* spec = nullptr;
  std::string cluster_id;
  std::string default_image;               // Image repository of the operator's release, without the tag.
  std::set<std::string> admin_namespaces;  // Their pods may reach the admin port; empty: those of all namespaces may.
  bool allows_disruption = true;           // No pod is unavailable because of an operation; see AllowsDisruption.
  bool unready_pods_serve = false;  // A node serves although its pod is not ready, for example because of a sidecar.
  // Number of pods besides new ones that are no members yet and may never start. nullopt: there is no such pod.
  std::optional<int> members;
  std::optional<int> fewest_replicas;  // Of any bucket type; nullopt: unknown.
  bool token_in_use = false;           // A pod still asks for the admin token.
  bool ring_formed = false;            // The binding Secret is rendered.
  std::vector<int> replicas;           // Of each rack's StatefulSet.
  FirstRestore restore;                // Rendered as a DynamoRestore while it is pending.
  bool closed = false;                 // The client Service selects no pod.
  bool stays_internal = false;         // It has the type ClusterIP, whatever the spec says.
  // Size in each StatefulSet's claim template, which cannot be changed. Empty: as in the spec.
  std::vector<std::string> volume_sizes;
  std::string client_authorities;                     // CA certificates (PEM) that clients need; empty: unknown.
  std::map<std::string, std::string> login;           // For clients, by the fields of the binding Secret.
  std::optional<bool> encrypted;                      // Clients of the running nodes need TLS. nullopt: as in the spec.
  OptionalPorts ports_in_use;                         // Of the running nodes; 0: none. Absent: as in the spec.
  bool refuses_plaintext = false, has_users = false;  // As in ClientsView.
  bool needs_own_machines = false;                    // See placement.h.
  std::string admin_token;                            // For the Secret that has it.
  bool backup_authority = false;  // The Secret with the credentials for backups has the CA certificate of S3.
  bool pod_monitors = false;      // The API server supports PodMonitors.
  bool cert_manager = false;      // The API server supports cert-manager's Certificates.
  bool openshift = false;         // The API server is OpenShift's.
};

struct RenderedObject {
  kube::Resource resource;
  kube::Object object;
};

// Resource of the Prometheus Operator, which may not be installed.
const kube::Resource& PodMonitors();
// Resource of cert-manager, which may not be installed.
const kube::Resource& Certificates();
// Resource of OpenShift, by which OpenShift is detected.
const kube::Resource& SecurityContextConstraints();

struct ObjectName {
  kube::Resource resource;
  std::string name;
};
// Objects that another spec of this cluster would have and this one does not. The flags exclude
// kinds that the API server does not support.
std::vector<ObjectName> ObsoleteObjects(const ClusterSpec& spec, bool pod_monitors, bool cert_manager);

// In the order of application: the objects that a pod needs come first. While the spec is refused, only those that do
// not depend on it.
std::vector<RenderedObject> RenderAll(const RenderInput& input);

// Hash of an object without its replicas, stored in kAppliedAnnotation. An object with the same
// hash need not be applied again.
std::string ObjectHash(const kube::Object& object);

// The parts of RenderAll. ----------------------------------------------------------
kube::Object RenderStatefulSet(const RenderInput& input, size_t rack);
kube::Object RenderClientService(const ClusterSpec& spec);
bool IsClientService(const ClusterSpec& spec, const kube::Object& object);
kube::Object RenderHeadlessService(const ClusterSpec& spec);

kube::Object RenderDisruptionBudget(const RenderInput& input);
kube::Object RenderNetworkPolicy(const ClusterSpec& spec, const std::set<std::string>& admin_namespaces);
kube::Object RenderServiceAccount(const ClusterSpec& spec);
kube::Object RenderRole(const ClusterSpec& spec);
kube::Object RenderRoleBinding(const ClusterSpec& spec);
kube::Object RenderConfigMap(const ClusterSpec& spec);
kube::Object RenderPodMonitor(const ClusterSpec& spec);
// Certificates of cert-manager: one for all nodes, and one for the client ports.
kube::Object RenderPeerCertificate(const ClusterSpec& spec, const std::string& cluster_id);
kube::Object RenderClientCertificate(const ClusterSpec& spec);
// No pod has this label. The client Service selects it until the first restore has ended.
inline constexpr char kClosedLabel[] = "dynamo.internal/closed-for-restore";
// Of the volumes until the first restore has ended: its url, a blank, its backup, and "@" with its time if it has one.
// It outlives the DynamoCluster.
inline constexpr char kUnfilledAnnotation[] = "dynamo.internal/first-restore";
// Its value; empty: the volumes have none.
std::string UnfilledMarkOf(const FirstRestore& restore);
FirstRestore ParseUnfilledMark(const std::string& mark);
kube::Object RenderFirstRestore(const RenderInput& input);
kube::Object RenderAdminToken(const ClusterSpec& spec, const std::string& token);
// Secret with the client address, in the format of the Service Binding specification.
kube::Object RenderBinding(const RenderInput& input);
bool IsBinding(const ClusterSpec& spec, const RenderedObject& rendered);
inline bool IsDisruptionBudget(const RenderedObject& rendered) {
  return rendered.resource.kind == "PodDisruptionBudget";
}

// The pods' topologySpreadConstraints before the template is merged.
kube::json::array TopologySpread(const ClusterSpec& spec);
// Whether a pod, or the template of one, has the constraint of RenderInput::needs_own_machines.
bool NeedsOwnMachine(const kube::Object& pod);
inline constexpr char kZoneLabel[] = "topology.kubernetes.io/zone";  // Of Kubernetes nodes.
// Names each field of the spec that another one overrides in the pods.
std::vector<std::string> OverriddenFields(const ClusterSpec& spec);

// Names in the certificates: of all nodes, and of the client ports.
std::string PeerUri(const std::string& cluster_id);
std::vector<std::string> ApiNames(const ClusterSpec& spec);

// Name, namespace, labels and owner of every object of the cluster.
kube::Object Metadata(const ClusterSpec& spec, const std::string& name);
// The same for a GuardSecret, which gets its owner together with the volumes.
kube::Object RetainedMetadata(const ClusterSpec& spec, const std::string& name);
// Annotations for an object without an owner. Where Argo CD tracks by the label app.kubernetes.io/instance, it would
// take that object for one that was removed from Git.
kube::Object KeepFromPruning();
inline constexpr char kSyncOptionsAnnotation[] = "argocd.argoproj.io/sync-options";
kube::Object SelectorLabels(const ClusterSpec& spec);
// Kubernetes deletes an object with this reference when the DynamoCluster is deleted.
kube::Object OwnerReference(const ClusterSpec& spec);

}  // namespace dynamo::op
