#include "operator/cluster/objects/objects.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <set>

#include "common/base/hash.h"
#include "common/base/site_name.h"
#include "common/base/text.h"
#include "operator/cluster/objects/merge_template.h"
#include "operator/cluster/spec/job.h"

namespace dynamo::op {
namespace {

using kube::Object;
namespace json = kube::json;

Object Service(const ClusterSpec& spec, const std::string& name, Object body) {
  return {{"apiVersion", "v1"}, {"kind", "Service"}, {"metadata", Metadata(spec, name)}, {"spec", std::move(body)}};
}

Object Port(const char* name, int port) {
  return {{"name", name}, {"port", port}, {"targetPort", name}, {"protocol", "TCP"}};
}

// A service mesh passes these bytes on as they are. Otherwise it takes the protocol from the name, or guesses it.
Object OpaquePort(const char* name, int port) {
  Object opaque = Port(name, port);
  opaque["appProtocol"] = "tcp";
  return opaque;
}

Object ClientPort(const ClusterSpec& spec, const std::string& name, int port) {
  const bool is_http = name == "http" || name == "dynamodb";
  const bool may_have_tls =
      spec.tls_clients != ClusterSpec::ClientTls::kDisabled || spec.config.contains("tls-client-folder");
  return is_http && !may_have_tls ? Port(name.c_str(), port) : OpaquePort(name.c_str(), port);
}

Object RenderSitesService(const ClusterSpec& spec) {
  Object service = Service(spec, spec.SitesServiceName(),
                           {{"type", spec.sites.service_type},
                            {"selector", SelectorLabels(spec)},
                            {"ports", json::array{OpaquePort("sites", kSitePort)}}});
  service["metadata"].get_object()["annotations"] = spec.sites.service_annotations;
  if (!spec.sites.source_ranges.empty())
    service["spec"].get_object()["loadBalancerSourceRanges"] = spec.sites.source_ranges;
  return service;
}

// Number of pods that may be evicted at a time.
int SpareNodesOf(const ClusterSpec& spec, std::optional<int> fewest_replicas) {
  return std::max(1, std::min(spec.factor - std::max(spec.read_quorum, spec.write_quorum),
                              (fewest_replicas.value_or(spec.factor) - 1) / 2));
}

// A field that is refused could change all other objects.
bool IsAlwaysKnown(const RenderInput& input, const RenderedObject& rendered) {
  if (input.encrypted && IsBinding(*input.spec, rendered)) return true;
  static const std::set<std::string> kinds = {
      "ServiceAccount", "Role", "RoleBinding", "Service", "NetworkPolicy", "PodDisruptionBudget", "DynamoRestore"};
  return kinds.contains(rendered.resource.kind);
}

// A port stays open as it is until a pod has another one.
ClusterSpec WithPortsInUse(const RenderInput& input) {
  ClusterSpec spec = *input.spec;
  for (const auto& [api, port] : input.ports_in_use) {
    if (port != 0) spec.config[api + "-port"] = std::to_string(port);
  }
  return spec;
}

// A signed request has no secret in it, so it needs TLS only if the nodes do.
void AddAwsFields(const RenderInput& input, int port, Object* data) {
  for (const char* field : {kAwsEndpointField, kAwsStreamsEndpointField})
    (*data)[field] =
        fmt::format("{}://{}:{}", input.refuses_plaintext ? "https" : "http", input.spec->Endpoint(), port);
  // A site passes some requests on to the site that their region names.
  const std::string region = input.spec->IsSite() ? input.spec->sites.name : "us-east-1";
  for (const char* field : {"AWS_REGION", "AWS_DEFAULT_REGION"}) (*data)[field] = region;
  for (const char* field : {kAwsKeyIdField, kAwsSecretField}) {
    if (const auto found = input.login.find(field); found != input.login.end()) (*data)[field] = found->second;
  }
  if (input.has_users) return;
  // Without any key, an SDK looks for credentials of AWS.
  for (const char* placeholder : {kAwsKeyIdField, kAwsSecretField}) (*data)[placeholder] = "none";
}

bool WantsDisruptionBudget(const ClusterSpec& spec) { return spec.disruption_budget && spec.replicas > 1; }

}  // namespace

Object SelectorLabels(const ClusterSpec& spec) {
  return {{"app.kubernetes.io/name", "dynamo"},
          {"app.kubernetes.io/instance", spec.name},
          {"app.kubernetes.io/component", "node"}};
}

Object OwnerReference(const ClusterSpec& spec) {
  return {{"apiVersion", DynamoClusters().api_version()},
          {"kind", DynamoClusters().kind},
          {"name", spec.name},
          {"uid", spec.uid}};
}

Object Metadata(const ClusterSpec& spec, const std::string& name) {
  Object labels = SelectorLabels(spec), owner = OwnerReference(spec);
  labels["app.kubernetes.io/managed-by"] = "dynamo-operator";
  owner["controller"] = owner["blockOwnerDeletion"] = true;
  return {{"name", name},
          {"namespace", spec.namespace_},
          {"labels", std::move(labels)},
          {"ownerReferences", json::array{std::move(owner)}}};
}

Object KeepFromPruning() {
  return {{kSyncOptionsAnnotation, "Prune=false,Delete=false"},
          {"argocd.argoproj.io/compare-options", "IgnoreExtraneous"}};
}

Object RetainedMetadata(const ClusterSpec& spec, const std::string& name) {
  Object metadata = Metadata(spec, name);
  metadata.erase("ownerReferences");
  metadata["annotations"] = KeepFromPruning();
  return metadata;
}

Object RenderClientService(const ClusterSpec& spec) {
  json::array ports{ClientPort(spec, "http", kHttpPort), ClientPort(spec, "pb", kPbPort)};
  for (const auto& [api, port] : spec.ClientPorts()) ports.push_back(ClientPort(spec, api, port));
  Object service = Service(
      spec, spec.name, {{"type", spec.service_type}, {"selector", SelectorLabels(spec)}, {"ports", std::move(ports)}});
  MergeTemplate(spec.service_template, &service);
  return service;
}

bool IsClientService(const ClusterSpec& spec, const Object& object) {
  return kube::StringAt(object, "kind") == "Service" && kube::NameOf(object) == spec.name;
}

// Includes nodes that are not ready, because they must find each other to become ready.
Object RenderHeadlessService(const ClusterSpec& spec) {
  return Service(spec, spec.HeadlessName(),
                 {{"type", "ClusterIP"},
                  {"clusterIP", "None"},
                  {"publishNotReadyAddresses", true},
                  {"selector", SelectorLabels(spec)},
                  {"ports", json::array{OpaquePort("peer", kPeerPort), Port("admin", kAdminPort)}}});
}

Object RenderDisruptionBudget(const RenderInput& input) {
  const ClusterSpec& spec = *input.spec;
  const int spare = input.allows_disruption ? SpareNodesOf(spec, input.fewest_replicas) : 0;
  // Kubernetes would count the new pod as an unavailable one.
  const bool one_more = input.allows_disruption && input.members;
  const int number = one_more ? std::max(0, *input.members - spare) : spare;
  return {{"apiVersion", "policy/v1"},
          {"kind", "PodDisruptionBudget"},
          {"metadata", Metadata(spec, spec.name)},
          {"spec",
           {{one_more ? "minAvailable" : "maxUnavailable", number},
            // The eviction of a node that does not serve costs no availability.
            {"unhealthyPodEvictionPolicy", input.unready_pods_serve ? "IfHealthyBudget" : "AlwaysAllow"},
            {"selector", {{"matchLabels", SelectorLabels(spec)}}}}}};
}

Object RenderConfigMap(const ClusterSpec& spec) {
  Object data;
  for (const auto& [name, value] : spec.config) data[name] = value;
  return {{"apiVersion", "v1"},
          {"kind", "ConfigMap"},
          {"metadata", Metadata(spec, spec.HeadlessName())},
          {"data", std::move(data)}};
}

std::string UnfilledMarkOf(const FirstRestore& restore) {
  if (!restore.IsPending()) return "";
  return restore.url + " " + restore.backup + (restore.time.empty() ? "" : "@" + restore.time);
}

FirstRestore ParseUnfilledMark(const std::string& mark) {
  const size_t blank = mark.rfind(' ');
  const std::string point = blank == std::string::npos ? "" : mark.substr(blank + 1);
  const size_t at = point.rfind('@');
  return {"Pending", mark.substr(0, blank), point.substr(0, at), at == std::string::npos ? "" : point.substr(at + 1)};
}

Object RenderFirstRestore(const RenderInput& input) {
  const ClusterSpec& spec = *input.spec;
  Object metadata = Metadata(spec, FirstRestoreName(spec.name));
  metadata["labels"].get_object()[kClusterIdLabel] = input.cluster_id;
  Object asks{{"cluster", spec.name}, {"url", input.restore.url}, {"backup", input.restore.backup}, {"all", true}};
  if (!input.restore.time.empty()) asks["time"] = input.restore.time;
  return {{"apiVersion", DynamoRestores().api_version()},
          {"kind", DynamoRestores().kind},
          {"metadata", std::move(metadata)},
          {"spec", std::move(asks)}};
}

Object RenderBinding(const RenderInput& input) {
  const ClusterSpec& spec = *input.spec;
  // Nodes take no password in plaintext.
  const bool encrypted = input.encrypted.value_or(spec.tls_clients == ClusterSpec::ClientTls::kRequired ||
                                                  !spec.auth_users_secret.empty());
  Object data{{"type", "dynamo"},
              {"host", spec.Endpoint()},
              {"port", std::to_string(kHttpPort)},
              {"pbPort", std::to_string(kPbPort)},
              {"uri", fmt::format("{}://{}:{}", encrypted ? "https" : "http", spec.Endpoint(), kHttpPort)}};
  OptionalPorts ports = input.ports_in_use;
  ports.merge(spec.ClientPorts());
  if (ports["redis"] != 0) data["redisPort"] = std::to_string(ports["redis"]);
  if (ports["dynamodb"] != 0) AddAwsFields(input, ports["dynamodb"], &data);
  if (!input.client_authorities.empty()) data["ca.crt"] = input.client_authorities;
  for (const char* field : {"username", "password"}) {
    if (const auto found = input.login.find(field); found != input.login.end()) data[field] = found->second;
  }
  for (auto& entry : data) entry.value() = Base64Encode(entry.value().get_string());
  return {{"apiVersion", "v1"},
          {"kind", "Secret"},
          {"metadata", Metadata(spec, spec.BindingName())},
          {"type", "servicebinding.io/dynamo"},
          {"data", std::move(data)}};
}

bool IsBinding(const ClusterSpec& spec, const RenderedObject& rendered) {
  return rendered.resource.kind == "Secret" && kube::NameOf(rendered.object) == spec.BindingName();
}

Object RenderAdminToken(const ClusterSpec& spec, const std::string& token) {
  return {{"apiVersion", "v1"},
          {"kind", "Secret"},
          {"metadata", RetainedMetadata(spec, spec.AdminSecretName())},
          {"type", "Opaque"},
          {"data", {{"token", Base64Encode(token)}}}};
}

std::string ObjectHash(const Object& object) {
  Object copy = object;
  if (json::value* spec = copy.if_contains("spec"); spec != nullptr && spec->is_object())
    spec->get_object().erase("replicas");
  return ToHex(HashOf(json::serialize(copy)));
}

std::vector<ObjectName> ObsoleteObjects(const ClusterSpec& spec, bool pod_monitors, bool cert_manager) {
  std::vector<ObjectName> all;
  if (!spec.network_policy) all.push_back({kube::NetworkPolicies(), spec.name});
  if (!WantsDisruptionBudget(spec)) all.push_back({kube::PodDisruptionBudgets(), spec.name});
  if (spec.refused) return all;
  if (!spec.IsSite()) all.push_back({kube::Services(), spec.SitesServiceName()});
  if (!spec.pod_monitor && pod_monitors) all.push_back({PodMonitors(), spec.name});
  if (!cert_manager) return all;
  // Nodes still use the certificate while the cluster changes back to plaintext, and its Secret may
  // be deleted with it.
  const bool still_used = spec.tls_peers == ClusterSpec::PeerTls::kDisabled && spec.tls_peer_mode != "off";
  if (!spec.AsksForPeerCertificate() && !still_used) all.push_back({Certificates(), spec.PeerCertificateName()});
  if (!spec.AsksForClientCertificate()) all.push_back({Certificates(), spec.ClientCertificateName()});
  return all;
}

std::vector<RenderedObject> RenderAll(const RenderInput& input) {
  const ClusterSpec& spec = *input.spec;
  ClusterSpec ports = WithPortsInUse(input);
  if (input.stays_internal) {
    ports.service_type = "ClusterIP";
    ports.service_template.erase("spec");  // Some of its fields need the other type.
  }
  Object client_service = RenderClientService(ports);
  if (input.closed) client_service["spec"].get_object()["selector"].get_object()[kClosedLabel] = "true";
  std::vector<RenderedObject> all = {
      {kube::ServiceAccounts(), RenderServiceAccount(spec)}, {kube::Roles(), RenderRole(spec)},
      {kube::RoleBindings(), RenderRoleBinding(spec)},       {kube::ConfigMaps(), RenderConfigMap(spec)},
      {kube::Services(), RenderHeadlessService(spec)},       {kube::Services(), std::move(client_service)}};
  if (spec.IsSite()) all.push_back({kube::Services(), RenderSitesService(spec)});
  if (spec.network_policy) all.push_back({kube::NetworkPolicies(), RenderNetworkPolicy(ports, input.admin_namespaces)});
  if (WantsDisruptionBudget(spec)) {
    all.push_back({kube::PodDisruptionBudgets(), RenderDisruptionBudget(input)});
  }
  if (spec.AsksForPeerCertificate() && input.cert_manager)
    all.push_back({Certificates(), RenderPeerCertificate(spec, input.cluster_id)});
  if (spec.AsksForClientCertificate() && input.cert_manager)
    all.push_back({Certificates(), RenderClientCertificate(spec)});
  if (spec.admin_token || input.token_in_use)
    all.push_back({kube::Secrets(), RenderAdminToken(spec, input.admin_token)});
  // A spec may be refused for the memory that these would take.
  for (size_t rack = 0; rack < spec.racks.size() && !spec.refused; ++rack) {
    all.push_back({kube::StatefulSets(), RenderStatefulSet(input, rack)});
  }
  if (spec.pod_monitor && input.pod_monitors) all.push_back({PodMonitors(), RenderPodMonitor(spec)});
  if (input.ring_formed) all.push_back({kube::Secrets(), RenderBinding(input)});
  if (input.ring_formed && input.restore.IsPending() && !input.restore.url.empty())
    all.push_back({DynamoRestores(), RenderFirstRestore(input)});
  if (spec.refused)
    std::erase_if(all, [&input](const RenderedObject& rendered) { return !IsAlwaysKnown(input, rendered); });
  if (spec.service_refused) {
    std::erase_if(all, [&spec](const RenderedObject& rendered) { return IsClientService(spec, rendered.object); });
  }
  for (RenderedObject& rendered : all) {
    const std::string hash = ObjectHash(rendered.object);
    json::value& annotations = rendered.object["metadata"].get_object()["annotations"];
    if (!annotations.is_object()) annotations = Object{};
    annotations.get_object()[kAppliedAnnotation] = hash;
  }
  return all;
}

}  // namespace dynamo::op
