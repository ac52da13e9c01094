#include "operator/controller/missing_secret.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/tls/pem.h"
#include "common/users/users.h"
#include "operator/certificates/authority.h"
#include "operator/cluster/objects/objects.h"
#include "operator/controller/certificate_secrets.h"

namespace dynamo::op {
namespace {

using kube::Answer;
using kube::Object;
using Missing = std::optional<MissingSecret>;

constexpr std::string_view kUsersFile = "users.yaml";

// Parsing takes about a hundred times as much memory, in each pass.
constexpr size_t kCheckedUsersBytesMax = size_t{128} << 10;

// As a node reads that file.
Status CheckContent(const Object& secret, std::string_view file) {
  if (file == "tls.key") return CheckKeyPair({Held(secret, "tls.crt"), Held(secret, "tls.key")});
  if (file == "ca.crt") {
    const auto authorities = dynamo::ReadCertificates(Held(secret, "ca.crt"));
    return authorities ? Status() : Fail(Errc::kInvalidArgument, "ca.crt: " + authorities.error().message);
  }
  const std::string users = file == kUsersFile ? Held(secret, "users.yaml") : "";
  if (users.empty() || users.size() > kCheckedUsersBytesMax) return {};
  const auto parsed = Users::Parse(users, "users.yaml");
  return parsed ? Status() : Fail(parsed.error());
}

// `files`: those that it must have.
Answer<Missing> CheckProvidedSecret(const kube::LiveReader& reader, const ClusterSpec& spec, const std::string& name,
                                    std::initializer_list<const char*> files) {
  const bool of_users = *files.begin() == kUsersFile;
  const auto found = reader.Get(kube::Secrets(), spec.namespace_, name);
  if (!found) return tl::unexpected(found.error());
  if (const std::optional<Object>& secret = *found) {
    for (const char* file : files) {
      if (!Held(*secret, file).empty()) continue;
      return Missing({"SecretMissing", fmt::format("the Secret {} has no {}; nodes cannot start with it", name, file),
                      /*degraded=*/true, of_users});
    }
    for (const char* file : files) {
      const Status valid = of_users && spec.auth_by_resources ? Status() : CheckContent(*secret, file);
      if (valid) continue;
      return Missing(
          {"SecretInvalid",
           fmt::format("the Secret {} is invalid: {}; running nodes keep what they had, and no node can start with it",
                       name, valid.error().message),
           /*degraded=*/true, of_users});
    }
    return Missing();
  }
  const std::string message =
      fmt::format("the Secret {} with the {} does not exist", name, of_users ? "users" : "certificates");
  return Missing({"SecretMissing", message, /*degraded=*/!(of_users && spec.auth_by_resources), of_users});
}

// cert-manager's message about a Certificate that is not ready; empty: none.
Answer<std::string> CertManagerMessage(const kube::LiveReader& reader, const ClusterSpec& spec,
                                       const std::string& name) {
  const auto found = reader.Get(Certificates(), spec.namespace_, name);
  if (!found) return tl::unexpected(found.error());
  const Object certificate = found->value_or(Object{});
  for (const kube::json::value& item : kube::ArrayAt(certificate, "status.conditions")) {
    if (!item.is_object() || kube::StringAt(item.get_object(), "type") != "Ready") continue;
    return ": " + kube::StringAt(item.get_object(), "message");
  }
  return std::string();
}

Answer<Missing> NotIssued(const kube::LiveReader& reader, const ClusterSpec& spec, const std::string& name,
                          bool cert_manager) {
  if (!cert_manager) return Missing({"CertManagerUnknown", kCertManagerUnknown});
  const auto words = CertManagerMessage(reader, spec, name);
  if (!words) return tl::unexpected(words.error());
  return Missing({"CertificatesPending",
                  fmt::format("cert-manager has not written the Secret {} for the Certificate of the same name yet{}",
                              name, *words),
                  /*degraded=*/false});
}

// `names`: the certificate must have all of them. `trusts`: nodes also need the CA certificate.
Answer<Missing> CheckIssuedSecret(const kube::LiveReader& reader, const ClusterSpec& spec, const std::string& name,
                                  const std::vector<std::string>& names, bool trusts, bool cert_manager) {
  const auto found = reader.Get(kube::Secrets(), spec.namespace_, name);
  if (!found) return tl::unexpected(found.error());
  const Object secret = found->value_or(Object{});
  if (!Held(secret, "tls.key").empty() && HasNames(Held(secret, "tls.crt"), names)) {
    if (!trusts || !Held(secret, "ca.crt").empty()) return Missing();
    return Missing(
        {"AuthorityMissing", fmt::format("the Secret {} has no ca.crt, which nodes need to trust each other: "
                                         "spec.tls.issuerRef must name an issuer that provides its CA certificate",
                                         name)});
  }
  return NotIssued(reader, spec, name, cert_manager);
}

}  // namespace

bool HasNames(const std::string& certificate, const std::vector<std::string>& names) {
  const auto facts = Inspect(certificate);
  if (!facts || facts->empty()) return false;
  return std::ranges::all_of(names, [&](const std::string& name) {
    return std::ranges::find(facts->front().names, name) != facts->front().names.end();
  });
}

Answer<Missing> FindMissingSecret(const kube::LiveReader& reader, const ClusterSpec& spec,
                                  const std::string& cluster_id, bool cert_manager, bool moves_to_cert_manager) {
  if (!spec.auth_users_secret.empty()) {
    auto missing = CheckProvidedSecret(reader, spec, spec.auth_users_secret, {"users.yaml"});
    if (!missing || *missing) return missing;
  }
  if (moves_to_cert_manager) return NotIssued(reader, spec, spec.PeerSecretName(), cert_manager);
  if (spec.AsksForPeerCertificate()) {
    auto missing = CheckIssuedSecret(reader, spec, spec.PeerSecretName(), {PeerUri(cluster_id)}, true, cert_manager);
    if (!missing || *missing) return missing;
  } else if (!spec.OwnsPeerSecret() && spec.UsesPeerTls()) {
    const auto checked = CheckProvidedSecret(reader, spec, spec.PeerSecretName(), {"tls.crt", "tls.key", "ca.crt"});
    if (!checked) return tl::unexpected(checked.error());
    if (Missing missing = *checked) {
      if (spec.tls_peers_secret.empty())
        missing->message +=
            "; nodes need it until status.tls.peers is off: set tls.peers back to have it written again";
      return missing;
    }
  }
  if (spec.AsksForClientCertificate())
    return CheckIssuedSecret(reader, spec, spec.ClientSecretName(), ApiNames(spec), false, cert_manager);
  if (spec.tls_clients == ClusterSpec::ClientTls::kDisabled || spec.OwnsClientSecret()) return Missing();
  return CheckProvidedSecret(reader, spec, spec.ClientSecretName(), {"tls.crt", "tls.key"});
}

}  // namespace dynamo::op
