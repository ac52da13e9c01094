// The spec of a DynamoCluster, with all defaults filled in.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/kube/kube_object.h"
#include "operator/cluster/spec/security.h"
#include "operator/cluster/spec/sites_spec.h"

namespace dynamo::op {

const kube::Resource& DynamoClusters();

inline constexpr char kAdoptAnnotation[] = "dynamo.internal/adopt-cluster-id";
inline constexpr char kAskedSizeAnnotation[] = "dynamo.internal/asked-size";  // Of claims; see GrowVolume.
inline constexpr char kClusterIdLabel[] = "dynamo.internal/cluster-id";
inline constexpr char kRackLabel[] = "dynamo.internal/rack";

struct RackSpec {
  std::string name, zone;  // An empty zone means any zone.
  int64_t capacity = 1;
  std::optional<int> replicas = {};               // nullopt: an equal share of what the other racks leave.
  std::optional<std::string> storage_class = {};  // nullopt: that of the cluster.
};

// The cert-manager issuer that signs the certificates.
struct IssuerRef {
  std::string name, kind = "Issuer", group = "cert-manager.io";
};

// Why something fails or is refused, as the reason and message of a condition.
struct Trouble {
  std::string reason, message;
  bool of_service = false;  // It concerns the client Service alone.
};

// The client APIs that a setting NAME-port switches on, with their usual ports. NAME also names the port in pods and in
// the Service. That of DynamoDB is on unless its setting is 0.
inline constexpr int kDynamodbPort = 8000;
inline constexpr std::pair<std::string_view, int> kOptionalApis[] = {{"redis", 6379}, {"dynamodb", kDynamodbPort}};
using OptionalPorts = std::map<std::string, int, std::less<>>;
inline bool IsOptionalApi(std::string_view name) {
  return std::ranges::count(kOptionalApis, name, &std::pair<std::string_view, int>::first) > 0;
}

// Fields of the binding Secrets, named as the variables that AWS's SDKs read.
inline constexpr char kAwsEndpointField[] = "AWS_ENDPOINT_URL_DYNAMODB";
inline constexpr char kAwsStreamsEndpointField[] = "AWS_ENDPOINT_URL_DYNAMODB_STREAMS";
inline constexpr char kAwsKeyIdField[] = "AWS_ACCESS_KEY_ID", kAwsSecretField[] = "AWS_SECRET_ACCESS_KEY";

struct ClusterSpec {
  std::string namespace_, name, uid;
  int64_t generation = 0;
  // Why objects that depend on refused fields stay as they are. The fields have their defaults here.
  std::optional<Trouble> refused;
  std::vector<std::string> ignored;  // Fields without an effect, each with what to use instead.
  std::string adopt_cluster_id;      // From the annotation: volumes of this cluster are accepted.

  int replicas = 3;
  std::string version, image;
  bool paused = false;
  bool hibernated = false;  // No pods run; the volumes are kept.
  int64_t partitions = 256;
  int factor = 3, read_quorum = 2, write_quorum = 2;
  std::vector<RackSpec> racks;  // Never empty.
  std::string storage_size = "10Gi", storage_class;
  bool has_storage_class = false;
  bool delete_volumes_with_cluster = false, delete_volumes_when_scaled = true;
  bool disruption_budget = true, network_policy = true;
  std::string service_type = "ClusterIP";
  kube::Object pod_template, service_template;  // Merged over the pods and the client Service; see merge_template.h.
  // Why the client Service stays as it is: without its template it might become a public one. It holds up nothing else
  // in a cluster that has a ring.
  std::optional<Trouble> service_refused;
  kube::Object service_account_annotations;
  std::map<std::string, std::string> config;                                  // Settings of the nodes, by name.
  std::optional<int64_t> transfer_max_concurrent, transfer_bytes_per_second;  // Per shard. nullopt: the nodes' default.
  int64_t anti_entropy_interval_ms = 300'000;                                 // 0: only on request.
  bool replace_lost_volumes = true;              // false: the status only reports what to do.
  int64_t failure_detection_delay_ms = 600'000;  // How long a Kubernetes node must be unavailable.
  bool repair_after_replacement = true;
  int64_t repair_every_ms = 0;  // Schedule of the operator; 0: none.
  std::string repair_token;     // A change requests a comparison.
  std::string restart_token;
  int update_partition = 0;  // Number of nodes that keep the old pod template.
  int max_unavailable = 1;   // Number of nodes of one rack that restart together.
  int64_t min_ready_seconds = 10, progress_deadline_ms = 1'800'000;
  bool gate_plus_one = true;  // QuorumPlusOne: a restart leaves one owner more than a quorum.
  enum class PeerTls { kDisabled, kOperatorManaged, kSecretRef, kCertManager };
  enum class ClientTls { kDisabled, kOptional, kRequired };
  // What the resource says of security. Unless it is `insecure`, these can only ask for more than the defaults.
  struct Named {
    PeerTls peers = PeerTls::kDisabled;
    ClientTls clients = ClientTls::kDisabled;
    bool logins = false, token = false;
    std::string peers_secret = {}, users_secret = {};
  };
  Named named;
  bool insecure = false;
  // For clients to take up a login, TLS or a new certificate authority before nodes demand it.
  int64_t client_grace_ms = 24 * 3600 * 1000;
  // ---- What new pods get; see Use.
  PeerTls tls_peers = PeerTls::kDisabled;
  ClientTls tls_clients = ClientTls::kDisabled;
  bool announces_tls = false;      // Nodes refuse plaintext, or will, so all addresses in the Secrets have https.
  std::string tls_peers_secret;    // Provided by the user; empty: the default name.
  std::string auth_users_secret;   // Holds users.yaml; empty: authentication is off.
  bool auth_by_resources = false;  // The operator writes it from the DynamoUsers.
  bool closing = false;            // Nodes also serve clients without a login.
  bool admin_token = false;        // Nodes refuse administrators without the token in AdminSecretName().
  // ----
  std::string tls_clients_secret;            // Provided by the user; empty: the default name.
  std::vector<std::string> tls_extra_names;  // DNS names besides those of the Service.
  IssuerRef tls_issuer;                      // For kCertManager.
  std::string tls_rotate_token;              // A change requests a new certificate authority.
  std::string backup_credentials_secret;     // Holds the keys for S3; empty: there is none.
  std::string backup_volume_claim;           // Shared by all nodes; empty: there is none.
  std::string export_urls;  // The nodes' setting export-allowed-urls; empty: spec.backup allows every URL.
  std::string restore_url, restore_backup;  // What a new cluster begins with; an empty backup: the latest.
  std::string restore_time;                 // Of its tables, which then come from the log.
  bool has_log = false;
  bool restores_found_log = false;               // spec.backup.log.whenFound is Restore.
  std::string cluster_domain = "cluster.local";  // DNS domain of the Kubernetes cluster, not from the resource.
  // From the status. Running nodes change between plaintext and TLS by way of "optional".
  std::string tls_peer_mode = "off";
  SitesSpec sites;

  bool pod_monitor = false;
  std::map<std::string, std::string> monitor_labels;  // For the podMonitorSelector of a Prometheus.
  kube::Object resources;
  kube::Object affinity;
  kube::json::array tolerations, topology_spread, image_pull_secrets;
  bool anti_affinity_required = false;
  int64_t termination_grace_seconds = 120;

  // Where the steps end.
  Security WantedSecurity() const;
  // Without the defaults.
  Security NamedSecurity() const;
  // Sets what new pods get in a cluster that has reached this. It depends on tls_peer_mode.
  void Use(const Security& reached);

  // Whether the image is known to have neither triggers nor exports.
  bool RunsEarlierRelease() const { return image.empty() && version.starts_with("0.3."); }

  std::string HeadlessName() const { return name + "-nodes"; }
  std::string AuthorityName() const { return name + "-ca"; }
  // Names of cert-manager's Certificates, and of the Secrets that cert-manager or the operator
  // writes.
  std::string PeerCertificateName() const { return name + "-peer-tls"; }
  std::string ClientCertificateName() const { return name + "-client-tls"; }
  std::string PeerSecretName() const { return tls_peers_secret.empty() ? PeerCertificateName() : tls_peers_secret; }
  std::string ClientSecretName() const {
    return tls_clients_secret.empty() ? ClientCertificateName() : tls_clients_secret;
  }
  // Peer TLS is requested or still in use.
  bool UsesPeerTls() const { return tls_peers != PeerTls::kDisabled || tls_peer_mode != "off"; }
  bool OwnsPeerSecret() const { return tls_peers == PeerTls::kOperatorManaged; }
  bool OwnsClientSecret() const { return ServesWithoutSecret() && !AsksForPeerCertificate(); }
  bool AsksForPeerCertificate() const { return tls_peers == PeerTls::kCertManager; }
  bool AsksForClientCertificate() const { return ServesWithoutSecret() && AsksForPeerCertificate(); }
  bool ServesWithoutSecret() const { return tls_clients != ClientTls::kDisabled && tls_clients_secret.empty(); }
  std::string AdminSecretName() const { return name + "-admin"; }
  bool IsSite() const { return !sites.name.empty(); }
  std::string SitesServiceName() const { return name + "-sites"; }
  std::string BindingName() const { return name + "-binding"; }
  std::string StatefulSetName(const std::string& rack) const { return name + "-" + rack; }
  std::string Endpoint() const { return name + "." + namespace_ + ".svc"; }
  // Those that the settings of the nodes switch on.
  OptionalPorts ClientPorts() const;
};

// The result uses WantedSecurity. A field with an invalid value is refused, and the rest is read. The CRD's rules
// reject the same, but a resource may be older than its rules. kInvalidArgument: without the field, which the message
// names, the nodes are unknown.
Result<ClusterSpec> ParseSpec(const kube::Object& object);

// The number of nodes that each rack should have, given what they have: nodes join the smallest rack, and leave the
// largest one, unless the racks have sizes of their own.
std::vector<int> SizesOf(const ClusterSpec& spec, std::vector<int> now);
// The same for a new cluster.
std::vector<int> SizesOf(const ClusterSpec& spec);

}  // namespace dynamo::op
