#include "operator/controller/certificate_secrets.h"

#include <fmt/format.h>

#include <cmath>
#include <cstdlib>
#include <map>
#include <utility>

#include "common/base/text.h"
#include "operator/cluster/objects/objects.h"
#include "operator/cluster/spec/job.h"
#include "operator/cluster/spec/user_spec.h"
#include "operator/controller/leftovers.h"
#include "operator/controller/missing_secret.h"

namespace dynamo::op {
namespace {

using kube::Answer;
using kube::ApiError;
using kube::Object;
namespace json = kube::json;
using What = CertificateStep::What;

constexpr char kRotated[] = "dynamo.internal/rotate-token";
// Of the Secret for the client ports: when its ca.crt has got the newest authority (RFC 3339).
constexpr char kAnnounced[] = "dynamo.internal/authority-announced";
// Set by cert-manager on each Secret that it writes.
constexpr char kOfCertManager[] = "cert-manager.io/certificate-name";

tl::unexpected<ApiError> InvalidError(const Error& error) {
  return tl::unexpected(ApiError{ApiError::Kind::kInvalid, 0, "", error.message});
}
tl::unexpected<ApiError> ConflictError(const std::string& message) {
  return tl::unexpected(ApiError{ApiError::Kind::kConflict, 409, "", message});
}

tl::unexpected<ApiError> SecretTaken(const std::string& name) {
  return tl::unexpected(ApiError{ApiError::Kind::kInvalid, 0, "",
                                 fmt::format("Secret {} already exists and does not belong to this cluster: rename the "
                                             "cluster, or provide your own Secrets in spec.tls",
                                             name)});
}

// nullopt if the certificate is missing or invalid. In both cases a new one is issued.
std::optional<CertificateFacts> FirstOf(const std::string& certificates) {
  const auto facts = Inspect(certificates);
  if (!facts || facts->empty()) return std::nullopt;
  return facts->front();
}

LeafRequest LeafRequestFor(const ClusterSpec& spec, const std::string& cluster_id, CertificateUse use) {
  if (use == CertificateUse::kPeer) return {"dynamo node of " + spec.name, {PeerUri(cluster_id)}, {}};
  return {"dynamo " + spec.name, {}, ApiNames(spec)};
}

std::vector<CertificateUse> OwnUses(const ClusterSpec& spec) {
  std::vector<CertificateUse> uses;
  if (spec.OwnsPeerSecret()) uses.push_back(CertificateUse::kPeer);
  if (spec.OwnsClientSecret()) uses.push_back(CertificateUse::kClient);
  return uses;
}
std::string SecretOf(const ClusterSpec& spec, CertificateUse use) {
  return use == CertificateUse::kPeer ? spec.PeerSecretName() : spec.ClientSecretName();
}

UseView ReadUse(const Object& secret, const Object& authority, const ClusterSpec& spec, const std::string& cluster_id,
                CertificateUse use) {
  UseView view;
  view.use = use;
  LeafRequest request = LeafRequestFor(spec, cluster_id, use);
  view.names = std::move(request.uris);
  view.names.insert(view.names.end(), request.hosts.begin(), request.hosts.end());
  const std::string leaf = Held(secret, "tls.crt");
  view.leaf = Held(secret, "tls.key").empty() ? std::nullopt : FirstOf(leaf);
  for (const char* name : {"next.crt", "tls.crt"}) {
    const std::string signer = Held(authority, name);
    if (view.leaf && !signer.empty() && IsSignedBy(leaf, signer)) view.signed_by = FirstOf(signer)->id;
  }
  const auto trusted = Inspect(Held(secret, "ca.crt"));
  if (!trusted) return view;
  for (const CertificateFacts& each : *trusted) view.trusted.push_back(each.id);
  return view;
}

// Value of a metric in Unix seconds; 0: there is none.
double MetricValue(const std::string& metrics, const char* name, CertificateUse use) {
  const std::string line = fmt::format("{}{{use=\"{}\"}} ", name, NameOf(use));
  const size_t at = metrics.find(line);
  return at == std::string::npos ? 0 : std::strtod(metrics.c_str() + at + line.size(), nullptr);
}
bool ExpiresAt(double seconds, WallMicros at) { return std::abs(seconds - static_cast<double>(at) / 1e6) < 2; }

// What a node reports of one use of certificates, as by MetricValue.
struct ReportedExpiry {
  double leaf = 0, first_authority = 0, last_authority = 0;
};

ReportedExpiry ExpiryIn(const std::string& metrics, CertificateUse use) {
  return {MetricValue(metrics, "dynamo_tls_certificate_expiry_timestamp_seconds", use),
          MetricValue(metrics, "dynamo_tls_authority_expiry_timestamp_seconds", use),
          MetricValue(metrics, "dynamo_tls_last_authority_expiry_timestamp_seconds", use)};
}

// Finds out which certificates the nodes use, by the expiry that their metrics report. Nodes that
// do not report it count as outdated.
void ReadCertificatesInUse(const NodeAdminOptions& options, const Observed& observed, CertificatesView* view) {
  std::vector<std::map<CertificateUse, ReportedExpiry>> samples(observed.nodes.size());
  FewAtATime(options, samples.size(), [&](size_t i) {
    // The node did not respond a moment ago.
    if (!observed.nodes[i].identity) return;
    const auto metrics = options.connect(observed.nodes[i], options.timeout).GetMetrics();
    if (!metrics) return;
    for (const UseView& use : view->uses) samples[i][use.use] = ExpiryIn(*metrics, use.use);
  });
  for (size_t i = 0; i < samples.size(); ++i) {
    const NodeView& node = observed.nodes[i];
    // A new pod starts with the current files.
    if (!node.pod_exists || node.pod_deleting) continue;
    for (UseView& use : view->uses) {
      const ReportedExpiry& reported = samples[i][use.use];
      // Client ports read no CA certificates.
      const bool reads = use.use == CertificateUse::kPeer;
      const auto& newest = view->next ? view->next : view->authority;
      // A node reports the first and the last expiry of its CA certificates, because an old one may
      // outlive the newest.
      if (newest && reads && !ExpiresAt(reported.last_authority, newest->not_after) &&
          !ExpiresAt(reported.first_authority, newest->not_after))
        use.behind_with_trust = node.name;
      if (use.leaf && !ExpiresAt(reported.leaf, use.leaf->not_after)) use.behind_with_leaf = node.name;
    }
  }
}

// The Secrets that applications take ca.crt from.
Answer<std::vector<std::string>> SecretsOfClients(const kube::LiveReader& reader, const ClusterSpec& spec) {
  std::vector<std::string> names = {spec.BindingName()};
  const auto users = reader.List(DynamoUsers(), spec.namespace_, "");
  if (!users) return tl::unexpected(users.error());
  for (const Object& user : users->items) {
    if (kube::StringAt(user, "spec.cluster") == spec.name && !kube::IsBeingDeleted(user))
      names.push_back(LoginSecretName(kube::NameOf(user)));
  }
  return names;
}

// For UseView::clients_behind. `secret`: that of the client ports. `authority`: the newest one, in PEM.
Answer<std::string> WhyClientsMayLack(const kube::LiveReader& reader, const ClusterSpec& spec, const Object& secret,
                                      const std::string& authority, WallMicros now) {
  const WallMicros announced = kube::ParseTime(kube::AnnotationOf(secret, kAnnounced)).value_or(0);
  const WallMicros ends = announced + static_cast<WallMicros>(spec.client_grace_ms) * 1000;
  if (now < ends) {
    return fmt::format("clients have until {} to load ca.crt of their Secret again; see spec.clientGracePeriod",
                       kube::Time(ends));
  }
  const auto names = SecretsOfClients(reader, spec);
  if (!names) return tl::unexpected(names.error());
  for (const std::string& name : *names) {
    const auto found = reader.Get(kube::Secrets(), spec.namespace_, name);
    if (!found) return tl::unexpected(found.error());
    const Object login = found->value_or(Object{});
    const std::string trusted = Held(login, "ca.crt");
    const bool is_ours = kube::LabelOf(login, kManagedByLabel) == kOperatorName;
    if (is_ours && !trusted.empty() && trusted.find(authority) == std::string::npos)
      return fmt::format("the Secret {} does not have the new certificate authority yet", name);
  }
  return std::string();
}

// Reads the certificates that nodes use and the operator does not write.
Answer<void> ReadExternalCertificates(const kube::LiveReader& reader, const ClusterSpec& spec, CertificatesView* view) {
  std::vector<ExternalCertificate> all;
  if (spec.UsesPeerTls() && !spec.OwnsPeerSecret())
    all.push_back({spec.PeerSecretName(), 0, spec.AsksForPeerCertificate()});
  if (spec.tls_clients != ClusterSpec::ClientTls::kDisabled && !spec.OwnsClientSecret())
    all.push_back({spec.ClientSecretName(), 0, spec.AsksForClientCertificate()});
  if (spec.IsSite() && !spec.refused) all.push_back({spec.sites.tls_secret, 0, false});
  for (ExternalCertificate& external : all) {
    const auto found = reader.Get(kube::Secrets(), spec.namespace_, external.secret);
    if (!found) return tl::unexpected(found.error());
    const auto facts = FirstOf(Held(found->value_or(Object{}), "tls.crt"));
    if (!facts) continue;
    external.not_after = facts->not_after;
    view->external.push_back(std::move(external));
  }
  return {};
}

Answer<bool> MovesToCertManager(const kube::LiveReader& reader, const ClusterSpec& spec,
                                const std::string& cluster_id) {
  if (!spec.AsksForPeerCertificate()) return false;
  const auto authority = reader.Get(kube::Secrets(), spec.namespace_, spec.AuthorityName());
  if (!authority) return tl::unexpected(authority.error());
  if (!*authority) return false;
  const auto peers = reader.Get(kube::Secrets(), spec.namespace_, spec.PeerSecretName());
  if (!peers) return tl::unexpected(peers.error());
  const Object secret = peers->value_or(Object{});
  // cert-manager's issuer may use the same certificate authority.
  const json::value* annotations = kube::Find(secret, "metadata.annotations");
  if (annotations != nullptr && annotations->get_object().contains(kOfCertManager)) return false;
  return !ReadUse(secret, **authority, spec, cluster_id, CertificateUse::kPeer).signed_by.empty();
}

// Joins PEM texts and removes duplicate certificates.
std::string Bundle(const std::vector<std::string>& texts) {
  constexpr std::string_view kBegin = "-----BEGIN CERTIFICATE-----";
  std::string out;
  for (const std::string& text : texts) {
    for (size_t at = text.find(kBegin); at != std::string::npos;) {
      const size_t next = text.find(kBegin, at + 1);
      const std::string one = text.substr(at, next == std::string::npos ? next : next - at);
      if (out.find(one) == std::string::npos) out += one;
      at = next;
    }
  }
  return out;
}

struct SecretWriter {
  kube::RestClient* client;
  const ClusterSpec& spec;
  const std::string& cluster_id;
  const CertificateStep& step;
  const GenerateKey& generate_key;
  Object authority;  // Empty: the Secret does not exist.

  WallMicros Now() const { return client->clock()->Wall(); }
  std::string SignerName() const { return fmt::format("dynamo {}/{}", spec.namespace_, spec.name); }

  Answer<void> Write(const Object& before, const std::string& name, const char* type, Object data,
                     Object annotations) const {
    for (auto& field : data) {
      if (field.value().is_string()) field.value() = Base64Encode(std::string(field.value().get_string()));
    }
    Object metadata;
    if (before.empty()) metadata = name == spec.AuthorityName() ? RetainedMetadata(spec, name) : Metadata(spec, name);
    for (const auto& [key, value] : annotations) {
      metadata.emplace("annotations", Object{}).first->value().get_object()[key] = value;
    }
    Object secret{{"metadata", std::move(metadata)}, {"data", std::move(data)}};
    if (before.empty()) {
      secret["apiVersion"] = "v1", secret["kind"] = "Secret", secret["type"] = type;
      const auto made = client->Create(kube::Secrets(), secret);
      return made ? Answer<void>() : tl::unexpected(made.error());
    }
    secret["metadata"].get_object()["resourceVersion"] = kube::ResourceVersionOf(before);
    const auto written = client->MergePatch(kube::Secrets(), spec.namespace_, name, secret);
    return written ? Answer<void>() : tl::unexpected(written.error());
  }
  Object Token() const { return {{kRotated, spec.tls_rotate_token}}; }

  Answer<void> MakeAuthorityAs(const char* certificate, const char* key) const {
    const auto new_key = generate_key();
    if (!new_key) return InvalidError(new_key.error());
    const auto made = MakeAuthority(SignerName(), Now(), *new_key);
    if (!made) return InvalidError(made.error());
    return Write(authority, spec.AuthorityName(), "Opaque", {{certificate, made->certificate}, {key, made->key}},
                 Token());
  }
  Answer<void> Promote() const {
    const std::string certificate = Held(authority, "next.crt"), key = Held(authority, "next.key");
    if (certificate.empty() || key.empty()) return ConflictError("there is no next certificate authority");
    return Write(authority, spec.AuthorityName(), "Opaque",
                 {{"tls.crt", certificate}, {"tls.key", key}, {"next.crt", nullptr}, {"next.key", nullptr}}, {});
  }
  Answer<void> WriteUse() const {
    const std::string name = SecretOf(spec, step.use);
    const auto before = kube::LiveReader(client).Get(kube::Secrets(), spec.namespace_, name);
    if (!before) return tl::unexpected(before.error());
    const Object there = before->value_or(Object{});
    // The Secret may be one that cert-manager wrote for this cluster, with other extra names.
    ClusterSpec plain = spec;
    plain.tls_extra_names.clear();
    const LeafRequest request = LeafRequestFor(plain, cluster_id, step.use);
    if (!there.empty() && !BelongsTo(there, spec) &&
        !HasNames(Held(there, "tls.crt"), request.uris.empty() ? request.hosts : request.uris)) {
      return SecretTaken(name);
    }
    const std::string now = Held(authority, "tls.crt"), next = Held(authority, "next.crt");
    Object data, annotations;
    if (step.what == What::kTrustNext) data["ca.crt"] = Bundle({next, now, Held(there, "ca.crt")});
    if (step.what == What::kTrustNext && step.use == CertificateUse::kClient)
      annotations[kAnnounced] = kube::Time(Now());
    if (step.what == What::kDropOld) data["ca.crt"] = now;
    if (step.what == What::kIssue) {
      // Keeps the CA certificates that are trusted already, because nodes still use certificates
      // signed by them.
      data["ca.crt"] = step.by_next ? Bundle({next, now, Held(there, "ca.crt")}) : Bundle({Held(there, "ca.crt"), now});
      const auto new_key = generate_key();
      if (!new_key) return InvalidError(new_key.error());
      const KeyPair signer{step.by_next ? next : now, Held(authority, step.by_next ? "next.key" : "tls.key")};
      const auto made = Issue(signer, LeafRequestFor(spec, cluster_id, step.use), Now(), *new_key);
      if (!made) return InvalidError(made.error());
      data["tls.crt"] = made->certificate;
      data["tls.key"] = made->key;
      if (!there.empty()) annotations[kOfCertManager] = nullptr;
    }
    return Write(there, name, "kubernetes.io/tls", std::move(data), std::move(annotations));
  }
};

}  // namespace

std::string Held(const Object& secret, const char* name) {
  const json::value* data = kube::Find(secret, "data");
  const json::value* value = data == nullptr || !data->is_object() ? nullptr : data->get_object().if_contains(name);
  if (value == nullptr || !value->is_string()) return "";
  return Base64Decode(std::string(value->get_string())).value_or("");
}

Answer<std::optional<CertificatesView>> ReadCertificates(const kube::LiveReader& reader, const ClusterSpec& spec,
                                                         const std::string& cluster_id, const NodeAdminOptions& nodes,
                                                         const Observed& observed) {
  const bool clients = spec.tls_clients != ClusterSpec::ClientTls::kDisabled;
  if (cluster_id.empty() || (!spec.UsesPeerTls() && !clients && !spec.IsSite()))
    return std::optional<CertificatesView>();
  CertificatesView view;
  const auto uses = OwnUses(spec);
  Object authority;
  if (!uses.empty()) {
    const auto found = reader.Get(kube::Secrets(), spec.namespace_, spec.AuthorityName());
    if (!found) return tl::unexpected(found.error());
    authority = found->value_or(Object{});
    if (!Held(authority, "tls.key").empty()) view.authority = FirstOf(Held(authority, "tls.crt"));
    if (!Held(authority, "next.key").empty()) view.next = FirstOf(Held(authority, "next.crt"));
    const json::value* annotations = kube::Find(authority, "metadata.annotations");
    const json::value* token = annotations == nullptr ? nullptr : annotations->get_object().if_contains(kRotated);
    if (token != nullptr && token->is_string()) view.token = std::string(token->get_string());
  }
  bool rotates = view.next.has_value();
  for (const CertificateUse use : uses) {
    const auto found = reader.Get(kube::Secrets(), spec.namespace_, SecretOf(spec, use));
    if (!found) return tl::unexpected(found.error());
    const Object secret = found->value_or(Object{});
    UseView& read = view.uses.emplace_back(ReadUse(secret, authority, spec, cluster_id, use));
    rotates = rotates || read.trusted.size() != 1 || read.signed_by.empty();
    const std::optional<CertificateFacts>& newest = view.next ? view.next : view.authority;
    if (use != CertificateUse::kClient || !read.leaf || !newest || read.signed_by == newest->id) continue;
    auto behind =
        WhyClientsMayLack(reader, spec, secret, Held(authority, view.next ? "next.crt" : "tls.crt"), observed.now);
    if (!behind) return tl::unexpected(behind.error());
    read.clients_behind = std::move(*behind);
  }
  if (rotates) ReadCertificatesInUse(nodes, observed, &view);
  if (const auto looked = ReadExternalCertificates(reader, spec, &view); !looked) return tl::unexpected(looked.error());
  const auto moves_to_cert_manager = MovesToCertManager(reader, spec, cluster_id);
  if (!moves_to_cert_manager) return tl::unexpected(moves_to_cert_manager.error());
  view.moves_to_cert_manager = *moves_to_cert_manager;
  auto missing =
      FindMissingSecret(reader, spec, cluster_id, observed.cert_manager, view.moves_to_cert_manager, observed.now);
  if (!missing) return tl::unexpected(missing.error());
  view.missing = std::move(*missing);
  return std::optional<CertificatesView>(std::move(view));
}

Answer<void> ApplyCertificateStep(kube::RestClient* client, const ClusterSpec& spec, const std::string& cluster_id,
                                  const CertificateStep& step, const GenerateKey& generate_key) {
  const auto found = kube::LiveReader(client).Get(kube::Secrets(), spec.namespace_, spec.AuthorityName());
  if (!found) return tl::unexpected(found.error());
  const SecretWriter writer{client, spec, cluster_id, step, generate_key, found->value_or(Object{})};
  if (!writer.authority.empty() && !BelongsTo(writer.authority, spec)) return SecretTaken(spec.AuthorityName());
  switch (step.what) {
    case What::kMakeAuthority: return writer.MakeAuthorityAs("tls.crt", "tls.key");
    case What::kMakeNext: return writer.MakeAuthorityAs("next.crt", "next.key");
    case What::kPromote: return writer.Promote();
    default: return writer.WriteUse();
  }
}

}  // namespace dynamo::op
