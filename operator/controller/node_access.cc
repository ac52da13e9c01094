#include "operator/controller/node_access.h"

#include <algorithm>
#include <map>
#include <vector>

#include "common/base/text.h"
#include "operator/cluster/objects/objects.h"
#include "operator/controller/certificate_secrets.h"

namespace dynamo::op {
namespace {

std::string SecretOfVolume(const kube::Object& pod, std::string_view name) {
  for (const kube::json::value& volume : kube::ArrayAt(pod, "spec.volumes")) {
    if (kube::StringAt(volume.get_object(), "name") == name)
      return kube::StringAt(volume.get_object(), "secret.secretName");
  }
  return "";
}

// Sidecars may have any variables and ports. Empty: there is no such container.
const kube::Object& NodeContainerOf(const kube::Object& pod) {
  static const kube::Object none;
  for (const kube::json::value& container : kube::ArrayAt(pod, "spec.containers")) {
    if (kube::StringAt(container.get_object(), "name") == "node") return container.get_object();
  }
  return none;
}

bool NeedsEncryption(const std::vector<ClientAccess>& pods, const std::vector<ClientAccess>& templates) {
  const auto plain = std::ranges::count(pods, "", &ClientAccess::tls_secret);
  const auto strict = std::ranges::count(pods, true, &ClientAccess::needs_tls);
  if (plain > 0) return strict >= plain;
  // Clients can go first if every pod has a certificate.
  return strict > 0 || std::ranges::any_of(templates, &ClientAccess::needs_tls);
}

// Empty: none has one.
std::string CommonUsersSecret(const std::vector<ClientAccess>& all) {
  std::map<std::string, int> counts;
  for (const ClientAccess& each : all) {
    if (!each.users_secret.empty()) ++counts[each.users_secret];
  }
  if (counts.empty()) return "";
  return std::ranges::max_element(counts, {}, [](const auto& count) { return count.second; })->first;
}

}  // namespace

std::string VariableOf(const kube::Object& pod, std::string_view name) {
  for (const kube::json::value& variable : kube::ArrayAt(NodeContainerOf(pod), "env")) {
    if (kube::StringAt(variable.get_object(), "name") == name) return kube::StringAt(variable.get_object(), "value");
  }
  return "";
}

ClientAccess ClientAccessOf(const kube::Object& pod) {
  ClientAccess out;
  const std::string tls = VariableOf(pod, "DYNAMO_TLS_CLIENT");
  if (tls == "optional" || tls == "required") out.tls_secret = SecretOfVolume(pod, kClientTlsVolume);
  if (!VariableOf(pod, kUsersFileVariable).empty()) out.users_secret = SecretOfVolume(pod, kUsersVolume);
  out.refuses_plaintext = tls == "required";
  out.needs_tls = out.refuses_plaintext || !out.users_secret.empty();  // Nodes take no password in plaintext.
  for (const kube::json::value& port : kube::ArrayAt(NodeContainerOf(pod), "ports")) {
    const std::string name = kube::StringAt(port.get_object(), "name");
    if (IsOptionalApi(name)) out.ports[name] = static_cast<int>(kube::IntAt(port.get_object(), "containerPort"));
  }
  return out;
}

ClientAccess ClientAccessOfTemplate(const kube::Object& stateful_set) {
  const kube::json::value* pod = kube::Find(stateful_set, "spec.template");
  return pod != nullptr && pod->is_object() ? ClientAccessOf(pod->get_object()) : ClientAccess{};
}

kube::Answer<ClientsView> ReadClients(const kube::LiveReader& reader, const ClusterSpec& spec,
                                      const Observed& observed) {
  std::vector<ClientAccess> pods, templates;
  for (const NodeView& node : observed.nodes) {
    if (node.pod_exists) pods.push_back(node.clients);
  }
  for (const RackView& rack : observed.racks) {
    if (rack.replicas) templates.push_back(rack.clients);
  }
  if (pods.empty()) pods = templates;
  ClientsView view;
  view.known = !pods.empty();
  if (!view.known) {
    const bool tls = spec.tls_clients != ClusterSpec::ClientTls::kDisabled;
    pods.push_back({tls ? spec.ClientSecretName() : "", spec.auth_users_secret, !spec.auth_users_secret.empty(),
                    spec.ClientPorts(), spec.tls_clients == ClusterSpec::ClientTls::kRequired});
  }
  view.encrypted = NeedsEncryption(pods, templates);
  view.refuses_plaintext = std::ranges::any_of(pods, &ClientAccess::refuses_plaintext);
  view.has_users = std::ranges::any_of(pods, [](const ClientAccess& pod) { return !pod.users_secret.empty(); });
  for (const auto& [api, usual] : kOptionalApis) {
    std::set<int> ports;
    for (ClientAccess& pod : pods) ports.insert(pod.ports[std::string(api)]);
    // Users get access keys once the binding has the endpoint, and a pod without the port may not know such keys.
    if (ports.size() == 1 || (api == "dynamodb" && ports.contains(0))) view.ports.emplace(api, *ports.begin());
  }
  for (const auto* all : {&pods, &templates}) {
    for (const ClientAccess& each : *all) view.tls_secrets.insert(each.tls_secret);
  }
  view.tls_secrets.erase("");
  for (const std::string& name : view.tls_secrets) {
    const auto secret = reader.Get(kube::Secrets(), spec.namespace_, name);
    if (!secret) return tl::unexpected(secret.error());
    const std::string more = Held(secret->value_or(kube::Object{}), "ca.crt");
    if (view.authorities.find(more) != std::string::npos) continue;
    if (!view.authorities.empty() && !view.authorities.ends_with('\n')) view.authorities += '\n';
    view.authorities += more;
  }
  std::string users = CommonUsersSecret(pods);
  if (users.empty()) users = CommonUsersSecret(templates);
  if (users.empty() || !view.encrypted) return view;
  const auto secret = reader.Get(kube::Secrets(), spec.namespace_, users);
  if (!secret) return tl::unexpected(secret.error());
  view.username = Held(secret->value_or(kube::Object{}), "username");
  view.password = Held(secret->value_or(kube::Object{}), "password");
  return view;
}

kube::Answer<std::string> ReadAdminToken(const kube::LiveReader& reader, const std::string& namespace_,
                                         const std::string& secret) {
  const auto found = reader.Get(kube::Secrets(), namespace_, secret);
  if (!found) return tl::unexpected(found.error());
  return std::string(Trimmed(Held(found->value_or(kube::Object{}), "token")));
}

}  // namespace dynamo::op
