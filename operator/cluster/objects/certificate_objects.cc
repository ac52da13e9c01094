// Certificates of cert-manager, and the names that all certificates of a cluster have.
#include <fmt/format.h>

#include <boost/json/array.hpp>

#include "operator/cluster/objects/objects.h"

namespace dynamo::op {
namespace {

using kube::Object;
namespace json = kube::json;

// The same lifetimes as certificates that the operator issues; see rotation.h.
constexpr char kDuration[] = "2160h", kRenewBefore[] = "720h";

// The Certificate has the name of the Secret that cert-manager writes for it.
Object Certificate(const ClusterSpec& spec, const std::string& name, json::array usages) {
  const IssuerRef& issuer = spec.tls_issuer;
  return {
      {"apiVersion", Certificates().api_version()},
      {"kind", Certificates().kind},
      {"metadata", Metadata(spec, name)},
      {"spec",
       {{"secretName", name},
        {"duration", kDuration},
        {"renewBefore", kRenewBefore},
        {"privateKey", {{"algorithm", "ECDSA"}, {"size", 256}, {"encoding", "PKCS8"}, {"rotationPolicy", "Always"}}},
        {"usages", std::move(usages)},
        {"issuerRef", {{"name", issuer.name}, {"kind", issuer.kind}, {"group", issuer.group}}}}}};
}

}  // namespace

const kube::Resource& Certificates() {
  static const kube::Resource resource{"cert-manager.io", "v1", "Certificate", "certificates"};
  return resource;
}

std::string PeerUri(const std::string& cluster_id) { return "dynamo://" + cluster_id; }

std::vector<std::string> ApiNames(const ClusterSpec& spec) {
  std::vector<std::string> names = {spec.name,
                                    fmt::format("{}.{}", spec.name, spec.namespace_),
                                    spec.Endpoint(),
                                    fmt::format("{}.{}", spec.Endpoint(), spec.cluster_domain),
                                    fmt::format("*.{}.{}.svc", spec.HeadlessName(), spec.namespace_),
                                    "localhost"};
  names.insert(names.end(), spec.tls_extra_names.begin(), spec.tls_extra_names.end());
  return names;
}

// Every node is both server and client of the other nodes.
Object RenderPeerCertificate(const ClusterSpec& spec, const std::string& cluster_id) {
  Object certificate =
      Certificate(spec, spec.PeerCertificateName(), {"digital signature", "server auth", "client auth"});
  certificate["spec"].get_object()["uris"] = json::array{PeerUri(cluster_id)};
  return certificate;
}

Object RenderClientCertificate(const ClusterSpec& spec) {
  Object certificate = Certificate(spec, spec.ClientCertificateName(), {"digital signature", "server auth"});
  json::array names;
  for (const std::string& name : ApiNames(spec)) names.push_back(json::value(name));
  certificate["spec"].get_object()["dnsNames"] = std::move(names);
  return certificate;
}

}  // namespace dynamo::op
