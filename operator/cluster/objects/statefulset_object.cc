// Renders the StatefulSet of one rack.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <map>
#include <set>
#include <string>

#include "common/base/site_name.h"
#include "operator/cluster/objects/merge_template.h"
#include "operator/cluster/objects/objects.h"
#include "operator/cluster/objects/pod_parts.h"
#include "operator/cluster/objects/template_hash.h"
#include "operator/cluster/placement.h"
#include "operator/cluster/spec/memory_budget.h"
#include "operator/cluster/spec/offered.h"

namespace dynamo::op {
namespace {

using kube::Object;
namespace json = kube::json;

constexpr int kTokenSeconds = 3607;  // The kubelet renews it long before its expiration.

Object FromField(const std::string& name, const char* path) {
  return {{"name", name}, {"valueFrom", {{"fieldRef", {{"fieldPath", path}}}}}};
}

// "hint-retry-ms" -> "DYNAMO_HINT_RETRY_MS", as the node reads its settings.
std::string VariableName(const std::string& setting) {
  std::string name = "DYNAMO_" + setting;
  std::ranges::transform(name, name.begin(), [](char c) {
    return c == '-' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  });
  return name;
}

constexpr char kBackupCredentialsDirectory[] = "/etc/dynamo/backup";
constexpr char kLoginDirectory[] = "/etc/dynamo/login";
constexpr char kHostnameLabel[] = "kubernetes.io/hostname";
constexpr char kPodIndexLabel[] = "apps.kubernetes.io/pod-index";

// A certificate that the user provides may lack the name localhost, or ca.crt.
bool HasLogin(const ClusterSpec& spec) { return !spec.auth_users_secret.empty() && spec.ServesWithoutSecret(); }

// For dynamoctl in the pod. The binding Secret has the same, but only once the ring is formed.
Object LoginVolume(const ClusterSpec& spec) {
  const auto source = [](const std::string& secret, std::initializer_list<const char*> keys) {
    json::array items;
    for (const char* key : keys) items.push_back(Object{{"key", key}, {"path", key}});
    return Object{{"secret", {{"name", secret}, {"optional", true}, {"items", std::move(items)}}}};
  };
  json::array sources{source(spec.auth_users_secret, {"username", "password", kAwsKeyIdField, kAwsSecretField}),
                      source(spec.ClientSecretName(), {"ca.crt"})};
  return {{"name", kLoginVolume}, {"projected", {{"defaultMode", 0440}, {"sources", std::move(sources)}}}};
}

// A Secret that the nodes mount; see docs/security.md and docs/backup.md.
struct MountedSecret {
  const char* volume;
  std::string secret, directory;
  std::vector<std::pair<std::string, std::string>> variables;  // By which the node finds it.
  bool optional = false;                                       // Nodes start without it.
};

std::vector<MountedSecret> MountedSecrets(const ClusterSpec& spec) {
  std::vector<MountedSecret> out;
  const auto add_tls = [&out](const char* setting, const char* volume, const std::string& directory,
                              const std::string& mode, const std::string& secret) {
    const std::string variable = fmt::format("DYNAMO_TLS_{}", setting);
    out.push_back({volume, secret, directory, {{variable, mode}, {variable + "_FOLDER", directory}}});
  };
  if (spec.tls_peer_mode != "off")
    add_tls("PEER", kPeerTlsVolume, "/etc/dynamo/tls/peer", spec.tls_peer_mode, spec.PeerSecretName());
  if (spec.tls_clients != ClusterSpec::ClientTls::kDisabled) {
    const bool required = spec.tls_clients == ClusterSpec::ClientTls::kRequired;
    add_tls("CLIENT", kClientTlsVolume, "/etc/dynamo/tls/client", required ? "required" : "optional",
            spec.ClientSecretName());
  }
  if (const std::string& users = spec.auth_users_secret; !users.empty())
    out.push_back({kUsersVolume, users, "/etc/dynamo/users", {{kUsersFileVariable, "/etc/dynamo/users/users.yaml"}}});
  if (spec.admin_token)
    out.push_back({kAdminTokenVolume,
                   spec.AdminSecretName(),
                   "/etc/dynamo/admin",
                   {{kAdminTokenVariable, "/etc/dynamo/admin/token"}}});
  if (spec.IsSite()) {
    constexpr char kFolder[] = "/etc/dynamo/tls/site";
    out.push_back({kSiteTlsVolume,
                   spec.sites.tls_secret,
                   kFolder,
                   {{"DYNAMO_TLS_SITE_FOLDER", kFolder}, {"DYNAMO_SITE_PORT", std::to_string(kSitePort)}}});
  }
  if (const std::string& credentials = spec.backup_credentials_secret; !credentials.empty())
    out.push_back({"backup-credentials",
                   credentials,
                   kBackupCredentialsDirectory,
                   {{"DYNAMO_BACKUP_CREDENTIALS_FOLDER", kBackupCredentialsDirectory}},
                   /*optional=*/true});
  return out;
}

json::array Mounts(const ClusterSpec& spec) {
  json::array out{Object{{"name", "data"}, {"mountPath", kDataDirectory}},
                  Object{{"name", "api-access"}, {"mountPath", kTokenDirectory}, {"readOnly", true}}};
  for (const MountedSecret& each : MountedSecrets(spec))
    out.push_back(Object{{"name", each.volume}, {"mountPath", each.directory}, {"readOnly", true}});
  if (HasLogin(spec)) out.push_back(Object{{"name", kLoginVolume}, {"mountPath", kLoginDirectory}, {"readOnly", true}});
  if (!spec.backup_volume_claim.empty()) out.push_back(Object{{"name", "backups"}, {"mountPath", kBackupsDirectory}});
  return out;
}

// Listens on all addresses of both IP families. Only for kernels without IPv6, 0.0.0.0 is accepted
// from spec.config.
std::string ListenAddress(const ClusterSpec& spec) {
  const auto asked = spec.config.find("listen-address");
  return asked != spec.config.end() && asked->second == "0.0.0.0" ? asked->second : "::";
}

// Settings that the operator or other fields of the spec determine.
json::array DecidedEnvironment(const RenderInput& input, const RackSpec& rack) {
  const ClusterSpec& spec = *input.spec;
  json::array out;
  out.push_back(FromField("DYNAMO_NAME", "metadata.name"));
  out.push_back(FromField("DYNAMO_ADVERTISE_ADDRESS", "status.podIP"));
  out.push_back(Variable("DYNAMO_LISTEN_ADDRESS", ListenAddress(spec)));
  out.push_back(Variable("DYNAMO_DATA_DIR", kDataDirectory));
  out.push_back(Variable("DYNAMO_ZONE", rack.zone.empty() ? rack.name : rack.zone));
  out.push_back(Variable("DYNAMO_CAPACITY", std::to_string(rack.capacity)));
  out.push_back(Variable("DYNAMO_SEEDS_KUBERNETES", spec.HeadlessName()));
  if (const auto& most = spec.transfer_max_concurrent) {
    out.push_back(Variable("DYNAMO_TRANSFER_MAX_CONCURRENT", std::to_string(*most)));
  }
  if (const auto& most = spec.transfer_bytes_per_second) {
    out.push_back(Variable("DYNAMO_TRANSFER_BYTES_PER_SECOND", std::to_string(*most)));
  }
  out.push_back(Variable("DYNAMO_ANTI_ENTROPY_INTERVAL_MS", std::to_string(spec.anti_entropy_interval_ms)));
  for (const MountedSecret& each : MountedSecrets(spec)) {
    for (const auto& [name, value] : each.variables) out.push_back(Variable(name, value));
  }
  // Also on the way to logins and to TLS between the nodes, which a node does not count as secured.
  if (spec.auth_users_secret.empty() || spec.closing || spec.tls_peer_mode != "required")
    out.push_back(Variable("DYNAMO_INSECURE", "true"));
  if (spec.closing) out.push_back(Variable(kClosingVariable, "true"));
  if (HasLogin(spec)) {
    out.push_back(Variable("DYNAMO_LOGIN", kLoginDirectory));
    out.push_back(Variable("DYNAMO_HTTP", fmt::format("localhost:{}", kHttpPort)));
  }
  if (!spec.export_urls.empty()) out.push_back(Variable("DYNAMO_EXPORT_ALLOWED_URLS", spec.export_urls));
  if (input.backup_authority)
    out.push_back(Variable("DYNAMO_BACKUP_S3_CA_FILE", fmt::format("{}/ca.crt", kBackupCredentialsDirectory)));
  return out;
}

// All other settings of spec.config, as flags: the node rejects unknown flags, but not unknown
// variables.
json::array Arguments(const RenderInput& input, const RackSpec& rack) {
  std::set<std::string> decided;
  for (const json::value& variable : DecidedEnvironment(input, rack)) {
    decided.insert(std::string(variable.at("name").as_string()));
  }
  json::array out;
  for (const auto& [setting, value] : input.spec->config) {
    if (!IsDecidedSetting(setting) && !decided.contains(VariableName(setting)))
      out.emplace_back(fmt::format("--{}={}", setting, value));
  }
  if (input.spec->ClientPorts().contains("dynamodb") && !input.spec->config.contains("dynamodb-port"))
    out.emplace_back(fmt::format("--dynamodb-port={}", kDynamodbPort));
  if (const auto budget = BudgetFromRequest(*input.spec))
    out.emplace_back(fmt::format("--{}={}", kMemoryBudgetSetting, *budget));
  // Clients check the certificate against the host in the slot map, and no certificate has the address of a pod.
  const ClusterSpec& spec = *input.spec;
  if (spec.tls_clients != ClusterSpec::ClientTls::kDisabled && spec.config.contains("redis-cluster") &&
      !spec.config.contains("redis-cluster-host")) {
    out.emplace_back(
        fmt::format("--redis-cluster-host=$(DYNAMO_NAME).{}.{}.svc", spec.HeadlessName(), spec.namespace_));
  }
  return out;
}

Object Probe(const char* path, int period_seconds, int failures) {
  return {{"httpGet", {{"path", path}, {"port", "admin"}}},
          {"periodSeconds", period_seconds},
          {"timeoutSeconds", 3},
          {"failureThreshold", failures}};
}

// Endpoints are updated before the pod stops accepting connections. Takes at most half of the grace
// period.
Object BeforeItStops(const ClusterSpec& spec) {
  const int64_t grace =
      kube::IntAt(spec.pod_template, "spec.terminationGracePeriodSeconds", spec.termination_grace_seconds);
  const int64_t seconds = std::min<int64_t>(3, grace / 2);
  if (seconds <= 0) return {};
  return {{"preStop", {{"sleep", {{"seconds", seconds}}}}}};
}

Object Container(const RenderInput& input, const RackSpec& rack) {
  const ClusterSpec& spec = *input.spec;
  const auto port = [](const char* name, int number) { return Object{{"name", name}, {"containerPort", number}}; };
  json::array ports{port("http", kHttpPort), port("pb", kPbPort), port("peer", kPeerPort), port("admin", kAdminPort)};
  for (const auto& [api, number] : spec.ClientPorts()) ports.push_back(port(api.c_str(), number));
  if (spec.IsSite()) ports.push_back(port("sites", kSitePort));
  return {{"name", "node"},
          {"image", ImageOf(spec, input.default_image)},
          {"imagePullPolicy", "IfNotPresent"},
          // Reports in the pod's status why a node failed to start.
          {"terminationMessagePolicy", "FallbackToLogsOnError"},
          {"args", Arguments(input, rack)},
          {"env", DecidedEnvironment(input, rack)},
          {"ports", std::move(ports)},
          {"resources", spec.resources},
          // A node reads its memory limit only when it starts.
          {"resizePolicy", json::array{Object{{"resourceName", "memory"}, {"restartPolicy", "RestartContainer"}}}},
          {"lifecycle", BeforeItStops(spec)},
          // The node responds only after the recovery of its log, which may take long. The kubelet
          // waits up to an hour.
          {"startupProbe", Probe("/healthz", 1, 3600)},
          {"livenessProbe", Probe("/healthz", 10, 6)},
          {"readinessProbe", Probe("/readyz", 1, 2)},
          {"securityContext", ContainerSecurityContext()},
          {"volumeMounts", Mounts(spec)}};
}

// The member object `name` of `parent`; created if missing.
Object& Within(Object& parent, const char* name) {
  json::value& value = parent[name];
  if (!value.is_object()) value = Object{};
  return value.get_object();
}

// Kubernetes accepts a node that matches any one term, so each term must contain the zone.
void KeepInZone(const std::string& zone, Object* affinity) {
  const Object in_zone{{"key", kZoneLabel}, {"operator", "In"}, {"values", json::array{zone}}};
  Object& required = Within(Within(*affinity, "nodeAffinity"), "requiredDuringSchedulingIgnoredDuringExecution");
  json::value& terms = required["nodeSelectorTerms"];
  if (!terms.is_array() || terms.get_array().empty()) terms = json::array{Object{}};
  for (json::value& term : terms.get_array()) {
    if (!term.is_object()) continue;
    json::value& expressions = term.get_object()["matchExpressions"];
    if (!expressions.is_array()) expressions = json::array{};
    expressions.get_array().push_back(in_zone);
  }
}

// Spreads the pods over Kubernetes nodes, so that the failure of one affects a single Dynamo node.
Object AntiAffinity(const ClusterSpec& spec) {
  const Object term{{"labelSelector", {{"matchLabels", SelectorLabels(spec)}}}, {"topologyKey", kHostnameLabel}};
  Object out;
  if (spec.anti_affinity_required) {
    out["podAntiAffinity"] = Object{{"requiredDuringSchedulingIgnoredDuringExecution", json::array{term}}};
  } else {
    out["podAntiAffinity"] = Object{{"preferredDuringSchedulingIgnoredDuringExecution",
                                     json::array{Object{{"weight", 100}, {"podAffinityTerm", term}}}}};
  }
  return out;
}

// The service account token that a node needs to find the others, with the CA certificate and the
// namespace. It is mounted explicitly into this container alone.
Object ApiAccess() {
  const Object token{{"serviceAccountToken", {{"path", "token"}, {"expirationSeconds", kTokenSeconds}}}};
  const Object authority{
      {"configMap",
       {{"name", "kube-root-ca.crt"}, {"items", json::array{Object{{"key", "ca.crt"}, {"path", "ca.crt"}}}}}}};
  const Object name_space{
      {"downwardAPI",
       {{"items", json::array{Object{{"path", "namespace"}, {"fieldRef", {{"fieldPath", "metadata.namespace"}}}}}}}}};
  return {{"name", "api-access"}, {"projected", {{"sources", json::array{token, authority, name_space}}}}};
}

json::array Volumes(const ClusterSpec& spec) {
  json::array out{ApiAccess()};
  for (const MountedSecret& each : MountedSecrets(spec)) {
    Object secret{{"secretName", each.secret}, {"defaultMode", 0440}};
    if (each.optional) secret["optional"] = true;
    out.push_back(Object{{"name", each.volume}, {"secret", std::move(secret)}});
  }
  if (HasLogin(spec)) out.push_back(LoginVolume(spec));
  if (!spec.backup_volume_claim.empty()) {
    out.push_back(Object{{"name", "backups"}, {"persistentVolumeClaim", {{"claimName", spec.backup_volume_claim}}}});
  }
  return out;
}

Object PodSpec(const RenderInput& input, const RackSpec& rack) {
  const ClusterSpec& spec = *input.spec;
  return {{"serviceAccountName", spec.HeadlessName()},
          {"automountServiceAccountToken", false},
          // The variables of a Service named "dynamo" would be read as settings of the node.
          {"enableServiceLinks", false},
          {"terminationGracePeriodSeconds", spec.termination_grace_seconds},
          {"securityContext", PodSecurityContext(input.openshift)},
          {"imagePullSecrets", spec.image_pull_secrets},
          {"affinity", spec.affinity.empty() ? AntiAffinity(spec) : spec.affinity},
          {"tolerations", spec.tolerations},
          {"topologySpreadConstraints", TopologySpread(spec)},
          {"containers", json::array{Container(input, rack)}},
          {"volumes", Volumes(spec)}};
}

// The variables of envFrom and of Services are unknown here, and may be settings of the node. Those of `env` take
// precedence, so each setting that the operator decides gets one. The node takes an empty one as not set.
void KeepDecidedSettings(Object* pod) {
  Object& node = pod->at("containers").as_array().at(0).as_object();
  const bool links = kube::BoolAt(*pod, "enableServiceLinks");
  if (kube::ArrayAt(node, "envFrom").empty() && !links) return;
  json::array& variables = node.at("env").as_array();
  auto settings = DecidedSettings();
  // A Service named dynamo-redis would set it to a URL.
  if (links) settings.emplace_back("redis-port", "");
  if (links) settings.emplace_back("dynamodb-port", "");
  for (const auto& [setting, value] : settings) {
    // Without its file of settings a node might ask for no login. Variables override that file.
    if (setting == "config") continue;
    const std::string name = VariableName(setting);
    const auto is_it = [&name](const json::value& there) { return kube::StringAt(there.get_object(), "name") == name; };
    if (std::ranges::none_of(variables, is_it)) variables.push_back(Variable(name, value));
  }
}

// Unlike a required anti-affinity, it lets pods share machines once each machine has one, and leaves the other pods
// alone.
Object OwnMachineConstraint(const ClusterSpec& spec) {
  json::array first;
  for (int index = 0; index < FirstPodsOfARack(spec); ++index) first.emplace_back(std::to_string(index));
  const Object is_first{{"key", kPodIndexLabel}, {"operator", "In"}, {"values", std::move(first)}};
  return {{"maxSkew", 1},
          {"topologyKey", kHostnameLabel},
          {"whenUnsatisfiable", "DoNotSchedule"},
          {"nodeTaintsPolicy", "Honor"},
          {"labelSelector", {{"matchLabels", SelectorLabels(spec)}, {"matchExpressions", json::array{is_first}}}}};
}

Object ZoneConstraint(const ClusterSpec& spec) {
  return {{"maxSkew", 1},
          {"topologyKey", kZoneLabel},
          {"whenUnsatisfiable", "ScheduleAnyway"},
          {"labelSelector", {{"matchLabels", SelectorLabels(spec)}}}};
}

// After the template is merged, whose constraints go first. Kubernetes refuses two of the same key and kind.
void AddSpread(const RenderInput& input, Object* pod) {
  json::array& constraints = pod->at("topologySpreadConstraints").as_array();
  const auto add = [&constraints](Object constraint) {
    const auto is_same = [&constraint](const json::value& there) {
      return std::ranges::all_of(std::array{"topologyKey", "whenUnsatisfiable"}, [&](const char* field) {
        return there.is_object() && kube::StringAt(there.get_object(), field) == kube::StringAt(constraint, field);
      });
    };
    if (std::ranges::none_of(constraints, is_same)) constraints.push_back(std::move(constraint));
  };
  add(ZoneConstraint(*input.spec));
  if (input.needs_own_machines) add(OwnMachineConstraint(*input.spec));
}

// The label with the cluster ID identifies the owner of a volume when all other objects are
// deleted.
Object VolumeClaim(const RenderInput& input, size_t rack) {
  const ClusterSpec& spec = *input.spec;
  Object labels = SelectorLabels(spec);
  labels[kClusterIdLabel] = input.cluster_id;
  const bool stands = rack < input.volume_sizes.size() && !input.volume_sizes[rack].empty();
  Object body{{"accessModes", json::array{"ReadWriteOnce"}},
              {"resources", {{"requests", {{"storage", stands ? input.volume_sizes[rack] : spec.storage_size}}}}}};
  const auto& own_class = spec.racks[rack].storage_class;
  if (own_class || spec.has_storage_class) body["storageClassName"] = own_class.value_or(spec.storage_class);
  return {{"apiVersion", "v1"},
          {"kind", "PersistentVolumeClaim"},
          {"metadata", {{"name", "data"}, {"labels", std::move(labels)}}},
          {"spec", std::move(body)}};
}

}  // namespace

json::array TopologySpread(const ClusterSpec& spec) {
  if (!spec.topology_spread.empty()) return spec.topology_spread;
  return {Object{{"maxSkew", 1},
                 {"topologyKey", kHostnameLabel},
                 {"whenUnsatisfiable", "ScheduleAnyway"},
                 {"labelSelector", {{"matchLabels", SelectorLabels(spec)}}}}};
}

bool NeedsOwnMachine(const Object& pod) {
  return std::ranges::any_of(kube::ArrayAt(pod, "spec.topologySpreadConstraints"), [](const json::value& constraint) {
    const json::array& expressions = kube::ArrayAt(constraint.get_object(), "labelSelector.matchExpressions");
    return !expressions.empty() && kube::StringAt(expressions.front().get_object(), "key") == kPodIndexLabel;
  });
}

Object RenderStatefulSet(const RenderInput& input, size_t rack_index) {
  const ClusterSpec& spec = *input.spec;
  const RackSpec& rack = spec.racks[rack_index];
  Object selector = SelectorLabels(spec);
  selector[kRackLabel] = rack.name;
  Object metadata = Metadata(spec, spec.StatefulSetName(rack.name));
  metadata["labels"].get_object()[kRackLabel] = rack.name;
  Object pods{
      {"metadata", {{"labels", selector}, {"annotations", {{kTemplateAnnotation, TemplateHashOf(spec, rack)}}}}},
      {"spec", PodSpec(input, rack)}};
  MergeTemplate(spec.pod_template, &pods);
  Object& pod = Within(pods, "spec");
  if (!rack.zone.empty()) KeepInZone(rack.zone, &Within(pod, "affinity"));
  if (spec.topology_spread.empty()) AddSpread(input, &pod);
  KeepDecidedSettings(&pod);
  return {{"apiVersion", "apps/v1"},
          {"kind", "StatefulSet"},
          {"metadata", std::move(metadata)},
          {"spec",
           {{"serviceName", spec.HeadlessName()},
            {"replicas", input.replicas.at(rack_index)},
            {"podManagementPolicy", "Parallel"},
            {"updateStrategy", {{"type", "OnDelete"}}},
            // The operator deletes volumes after their node has left the ring, or lets them be deleted
            // with the DynamoCluster.
            {"persistentVolumeClaimRetentionPolicy", {{"whenDeleted", "Retain"}, {"whenScaled", "Retain"}}},
            {"selector", {{"matchLabels", selector}}},
            {"template", std::move(pods)},
            {"volumeClaimTemplates", json::array{VolumeClaim(input, rack_index)}}}}};
}

std::vector<std::string> OverriddenFields(const ClusterSpec& spec) {
  std::vector<std::string> out;
  if (spec.anti_affinity_required && !spec.affinity.empty()) {
    out.emplace_back(
        "spec.pod.antiAffinity: spec.pod.affinity replaces it; move that to spec.podTemplate.spec.affinity to have "
        "both");
  }
  if (spec.network_policy && kube::BoolAt(spec.pod_template, "spec.hostNetwork")) {
    out.emplace_back("spec.networkPolicy: it does not protect pods with spec.podTemplate.spec.hostNetwork");
  }
  if (!spec.tls_extra_names.empty() && !spec.ServesWithoutSecret())
    out.emplace_back("spec.tls.extraNames: it needs TLS for clients, and no spec.tls.clientsSecret");
  for (const std::string& name : spec.tls_extra_names) {
    if (name.find_first_not_of("0123456789.") == std::string::npos)
      out.push_back(fmt::format("spec.tls.extraNames: {} is an address; use a DNS name", name));
  }
  std::map<std::string, std::string> decided;
  for (const MountedSecret& each : MountedSecrets(spec)) decided.insert(each.variables.begin(), each.variables.end());
  for (const auto& [setting, value] : spec.config) {
    const auto found = decided.find(VariableName(setting));
    if (IsDecidedSetting(setting) || found == decided.end() || found->second == value) continue;
    out.push_back(
        fmt::format("spec.config.{}: {} sets it to {}", setting,
                    setting.find("site") == std::string::npos ? "spec.tls, spec.auth or spec.backup" : "spec.sites",
                    found->second));
  }
  return out;
}

}  // namespace dynamo::op
