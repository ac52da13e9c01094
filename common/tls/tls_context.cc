#include "common/tls/tls_context.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <ctime>
#include <utility>

#include "common/tls/openssl.h"
#include "common/tls/pem.h"
#include "common/tls/refusal.h"

namespace dynamo {
namespace {

using openssl::Certificate;
using openssl::UnixTime;

// Strings attached to an OpenSSL context (the expected cluster) or session (the verification error),
// which OpenSSL frees with it.
void FreeText(void*, void* text, CRYPTO_EX_DATA*, int, long, void*) { delete static_cast<std::string*>(text); }
int ExpectedIndex() {
  static const int index = SSL_CTX_get_ex_new_index(0, nullptr, nullptr, nullptr, FreeText);
  return index;
}
int UseIndex() {
  static const int index = SSL_CTX_get_ex_new_index(0, nullptr, nullptr, nullptr, nullptr);
  return index;
}
int DetailIndex() {
  static const int index = SSL_get_ex_new_index(0, nullptr, nullptr, nullptr, FreeText);
  return index;
}

// Contexts store their use as a pointer into this array, since they can hold only pointers.
constexpr TlsUse kUses[] = {TlsUse::kClient, TlsUse::kPeer, TlsUse::kAdmin, TlsUse::kSite};

bool IsBetweenNodes(TlsUse use) { return use == TlsUse::kPeer || use == TlsUse::kSite; }

TlsUse UseOf(const SSL* session) {
  return *static_cast<const TlsUse*>(SSL_CTX_get_ex_data(SSL_get_SSL_CTX(session), UseIndex()));
}
const std::string& ExpectedCluster(const SSL* session) {
  return *static_cast<const std::string*>(SSL_CTX_get_ex_data(SSL_get_SSL_CTX(session), ExpectedIndex()));
}

void SetDetail(SSL* session, std::string text) {
  delete static_cast<std::string*>(SSL_get_ex_data(session, DetailIndex()));
  SSL_set_ex_data(session, DetailIndex(), new std::string(std::move(text)));
}

// The name in `certificate` that is valid for `use` in `cluster`.
std::optional<ClusterName> NameFor(TlsUse use, const X509* certificate, const std::string& cluster) {
  for (ClusterName& name : ClusterNamesOf(certificate)) {
    if ((name.kind == ClusterName::Kind::kSite) != (use == TlsUse::kSite)) continue;
    const bool is_admin = name.kind == ClusterName::Kind::kAdmin;
    if (name.cluster == cluster && is_admin == (use == TlsUse::kAdmin)) return std::move(name);
  }
  return std::nullopt;
}

int Verify(int ok, X509_STORE_CTX* store) {
  auto* session = static_cast<SSL*>(X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
  const X509* certificate = X509_STORE_CTX_get_current_cert(store);
  const std::string names = certificate == nullptr ? "" : DescribeNames(certificate);
  if (ok == 0) {
    const int error = X509_STORE_CTX_get_error(store);
    SetDetail(session, fmt::format("certificate of {}: {}", names, X509_verify_cert_error_string(error)));
    return 0;
  }
  if (X509_STORE_CTX_get_error_depth(store) > 0) return 1;
  const TlsUse use = UseOf(session);
  const std::string& cluster = ExpectedCluster(session);
  if (NameFor(use, certificate, cluster)) return 1;
  SetDetail(session, fmt::format("certificate of {}: expected dynamo://{}{}", names, cluster,
                                 use == TlsUse::kAdmin  ? "/admin"
                                 : use == TlsUse::kSite ? "/site/NAME"
                                                        : ""));
  X509_STORE_CTX_set_error(store, X509_V_ERR_APPLICATION_VERIFICATION);
  return 0;
}

Error Wrong(const char* file, const std::string& how) {
  return {Errc::kInvalidArgument, fmt::format("{}: {}", file, how)};
}

Status CheckTimes(const X509* certificate, std::time_t now) {
  if (const std::time_t when = UnixTime(X509_get0_notAfter(certificate)); when <= now) {
    std::tm parts{};
    gmtime_r(&when, &parts);
    return Fail(
        Wrong("tls.crt", fmt::format("expired at {:04}-{:02}-{:02}T{:02}:{:02}:{:02}Z", parts.tm_year + 1900,
                                     parts.tm_mon + 1, parts.tm_mday, parts.tm_hour, parts.tm_min, parts.tm_sec)));
  }
  if (UnixTime(X509_get0_notBefore(certificate)) > now) return Fail(Wrong("tls.crt", "is not valid yet"));
  return {};
}

}  // namespace

std::string_view TlsUseName(TlsUse use) {
  switch (use) {
    case TlsUse::kClient: return "client";
    case TlsUse::kPeer: return "peer";
    case TlsUse::kSite: return "site";
    case TlsUse::kAdmin: break;
  }
  return "admin";
}

void FreeTlsSession::operator()(SSL* session) const { SSL_free(session); }

Result<std::shared_ptr<const TlsContext>> TlsContext::Make(TlsUse use, const TlsFiles& files, std::time_t now) {
  ERR_clear_error();
  SSL_CTX* made = SSL_CTX_new(TLS_method());
  if (made == nullptr) return Fail(Errc::kInternal, "cannot create an OpenSSL context: " + TakeOpensslError());
  std::shared_ptr<TlsContext> context(new TlsContext(use, made));
  if (Status loaded = context->LoadCertificate(files, now); !loaded) return Fail(std::move(loaded.error()));
  // An empty ca.crt is probably a failed copy, and must not turn authentication off.
  if (use != TlsUse::kClient && files.authorities_blank) return Fail(Wrong("ca.crt", "is empty"));
  const bool authorities = use != TlsUse::kClient && !files.authorities.empty();
  if (use == TlsUse::kSite && context->site_.empty())
    return Fail(Wrong("tls.crt",
                      "names no site: expected a URI dynamo://GROUP/site/NAME, with NAME of lower-case letters, digits "
                      "and dashes, among the "
                      "subject alternative names"));
  if (IsBetweenNodes(use) && !authorities)
    return Fail(Wrong("ca.crt", "is required: the authorities of the other nodes' certificates"));
  if (authorities) {
    if (Status loaded = context->LoadAuthorities(files.authorities); !loaded) return Fail(std::move(loaded.error()));
    if (context->cluster_.empty()) {
      return Fail(
          Wrong("tls.crt", "names no cluster: expected a URI dynamo://CLUSTER among the subject alternative names"));
    }
  }
  if (Status done = context->Configure(authorities); !done) return Fail(std::move(done.error()));
  return context;
}

TlsContext::~TlsContext() { SSL_CTX_free(context_); }

TlsSession TlsContext::NewSession() const { return TlsSession(SSL_new(context_)); }

Status TlsContext::LoadCertificate(const TlsFiles& files, std::time_t now) {
  const auto chain = ReadCertificates(files.certificate);
  if (!chain) return Fail(Wrong("tls.crt", chain.error().message));
  const Certificate& own = chain->front();
  if (Status valid = now == 0 ? Status() : CheckTimes(own.get(), now); !valid) return valid;
  constexpr uint32_t kBothEnds = XKU_SSL_CLIENT | XKU_SSL_SERVER;
  if (use_ == TlsUse::kSite && (X509_get_extended_key_usage(own.get()) & kBothEnds) != kBothEnds)
    return Fail(Wrong("tls.crt", "must be valid for clients and for servers: its extended key usage needs both"));
  if (SSL_CTX_use_certificate(context_, own.get()) != 1) return Fail(Wrong("tls.crt", TakeOpensslError()));
  for (size_t i = 1; i < chain->size(); ++i) {
    if (SSL_CTX_add1_chain_cert(context_, (*chain)[i].get()) != 1) return Fail(Wrong("tls.crt", TakeOpensslError()));
  }
  const auto key = ReadPrivateKey(files.key);
  if (!key) return Fail(Wrong("tls.key", key.error().message));
  if (SSL_CTX_use_PrivateKey(context_, key->get()) != 1 || SSL_CTX_check_private_key(context_) != 1) {
    return Fail(Wrong("tls.key", "is not the key of tls.crt: " + TakeOpensslError()));
  }
  expires_ = UnixTime(X509_get0_notAfter(own.get()));
  for (const ClusterName& name : ClusterNamesOf(own.get())) {
    if (name.kind == ClusterName::Kind::kAdmin) continue;  // Not a name of a node.
    if ((name.kind == ClusterName::Kind::kSite) != (use_ == TlsUse::kSite)) continue;
    site_ = name.site;
    cluster_ = name.cluster;
    break;
  }
  return {};
}

// All authorities in the file are trusted, so that an old and a new one can overlap.
Status TlsContext::LoadAuthorities(const std::string& pem) {
  const auto authorities = ReadCertificates(pem);
  if (!authorities) return Fail(Wrong("ca.crt", authorities.error().message));
  X509_STORE* store = SSL_CTX_get_cert_store(context_);
  // Accepts an intermediate authority without its root, as cert-manager writes it.
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
  for (const Certificate& next : *authorities) {
    if (X509_STORE_add_cert(store, next.get()) != 1) return Fail(Wrong("ca.crt", TakeOpensslError()));
    if (use_ == TlsUse::kAdmin) SSL_CTX_add_client_CA(context_, next.get());
    const int64_t ends = UnixTime(X509_get0_notAfter(next.get()));
    authorities_expire_ = std::min(ends, authorities_expire_.value_or(ends));
    last_authority_expires_ = std::max(ends, last_authority_expires_.value_or(ends));
  }
  return {};
}

Status TlsContext::Configure(bool authorities) {
  SSL_CTX_set_min_proto_version(context_, IsBetweenNodes(use_) ? TLS1_3_VERSION : TLS1_2_VERSION);
  // Sessions are never resumed, so that each connection is verified by the current authorities.
  SSL_CTX_set_session_cache_mode(context_, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_options(context_, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
  SSL_CTX_set_num_tickets(context_, 0);
  // OpenSSL's suites, but the fastest one first. It is as strong as the keys of the certificates.
  SSL_CTX_set_ciphersuites(context_, "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256");
  SSL_CTX_set_mode(context_,
                   SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_ex_data(context_, ExpectedIndex(), new std::string(cluster_));
  const TlsUse* use = std::ranges::find(kUses, use_);
  SSL_CTX_set_ex_data(context_, UseIndex(), const_cast<TlsUse*>(use));
  int verify = SSL_VERIFY_NONE;
  if (authorities) verify = SSL_VERIFY_PEER;
  if (IsBetweenNodes(use_)) verify |= SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
  SSL_CTX_set_verify(context_, verify, Verify);
  return {};
}

std::string TlsContext::VerificationDetail(const SSL* session) {
  const auto* detail = static_cast<const std::string*>(SSL_get_ex_data(session, DetailIndex()));
  return detail == nullptr ? "" : *detail;
}

std::optional<ClusterName> PeerName(const SSL* session, TlsUse use) {
  const X509* certificate = SSL_get0_peer_certificate(session);
  return certificate == nullptr ? std::nullopt : NameFor(use, certificate, ExpectedCluster(session));
}

}  // namespace dynamo
