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

// `announced`: the pods will need TLS.
bool NeedsEncryption(const std::vector<ClientAccess>& pods, bool announced) {
  const auto plain = std::ranges::count(pods, "", &ClientAccess::tls_secret);
  const auto strict = std::ranges::count(pods, true, &ClientAccess::needs_tls);
  if (plain > 0) return strict >= plain;
  // Clients can go first if every pod has a certificate.
  return strict > 0 || announced;
}

// A pod without users refuses the login of a Redis client.
bool GivesLogin(const std::vector<ClientAccess>& pods, const std::vector<ClientAccess>& templates) {
  return std::ranges::count(pods, "", &ClientAccess::users_secret) == 0 ||
         std::ranges::any_of(pods, &ClientAccess::DemandsLogin) ||
         std::ranges::any_of(templates, &ClientAccess::DemandsLogin);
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
  out.closing = VariableOf(pod, kClosingVariable) == "true";
  out.needs_tls = out.refuses_plaintext || out.DemandsLogin();  // Nodes take no password in plaintext.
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
  const bool all_have_tls = std::ranges::count(pods, "", &ClientAccess::tls_secret) == 0;
  const bool gives_login = GivesLogin(pods, templates);
  const bool announces_tls = spec.announces_tls && !spec.refused;
  view.encrypted =
      NeedsEncryption(pods, announces_tls || gives_login || std::ranges::any_of(templates, &ClientAccess::needs_tls));
  view.refuses_plaintext =
      std::ranges::any_of(pods, &ClientAccess::refuses_plaintext) || (announces_tls && all_have_tls);
  view.has_users = gives_login;
  for (const auto& [api, usual] : kOptionalApis) {
    std::set<int> ports;
    for (ClientAccess& pod : pods) ports.insert(pod.ports[std::string(api)]);
    // Without the endpoint an SDK turns to AWS, so the Secrets have it only if every pod has the port.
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
  if (!gives_login) return view;
  const auto secret = reader.Get(kube::Secrets(), spec.namespace_, users);
  if (!secret) return tl::unexpected(secret.error());
  for (const char* field : {"username", "password", kAwsKeyIdField, kAwsSecretField}) {
    std::string value = Held(secret->value_or(kube::Object{}), field);
    if (!value.empty()) view.login[field] = std::move(value);
  }
  // Nodes take no password in plaintext.
  if (!view.encrypted) view.login.erase("username"), view.login.erase("password");
  return view;
}

kube::Answer<std::string> ReadAdminToken(const kube::LiveReader& reader, const std::string& namespace_,
                                         const std::string& secret) {
  const auto found = reader.Get(kube::Secrets(), namespace_, secret);
  if (!found) return tl::unexpected(found.error());
  return std::string(Trimmed(Held(found->value_or(kube::Object{}), "token")));
}

}  // namespace dynamo::op
