// The TLS settings of new connections: certificate, private key and trusted authorities.
#pragma once

#include <openssl/types.h>

#include <cstdint>
#include <ctime>
#include <memory>
#include <optional>
#include <string>

#include "common/base/result.h"
#include "common/tls/certificate_names.h"
#include "common/tls/files.h"

namespace dynamo {

// kClient: the server has a certificate, clients need none. kPeer: both nodes have a certificate of
// their cluster, and use TLS 1.3. kAdmin: the client may have a certificate of an administrator.
// kSite: as kPeer, with certificates of sites.
enum class TlsUse { kClient, kPeer, kAdmin, kSite };
// "client", "peer", "admin" or "site", as in the labels of the metrics.
std::string_view TlsUseName(TlsUse use);

struct FreeTlsSession {
  void operator()(SSL* session) const;
};
using TlsSession = std::unique_ptr<SSL, FreeTlsSession>;

// Immutable and thread-safe.
class TlsContext {
 public:
  // kInvalidArgument: the message names the invalid file and the reason: not PEM, expired, the key
  // of another certificate, or a required authority or cluster name is missing. `now`: 0 accepts any dates.
  static Result<std::shared_ptr<const TlsContext>> Make(TlsUse use, const TlsFiles& files,
                                                        std::time_t now = std::time(nullptr));
  ~TlsContext();
  TlsContext(const TlsContext&) = delete;
  TlsContext& operator=(const TlsContext&) = delete;

  // Creates the session of one connection, which may outlive this context.
  TlsSession NewSession() const;

  // The cluster named in our certificate; empty if there is none.
  const std::string& cluster() const { return cluster_; }
  // For kSite; `cluster` is then the group.
  const std::string& site() const { return site_; }
  // Expiry as Unix time: of the certificate, and of the first and the last authority to expire
  // (nullopt: there are no authorities).
  int64_t expires() const { return expires_; }
  std::optional<int64_t> authorities_expire() const { return authorities_expire_; }
  std::optional<int64_t> last_authority_expires() const { return last_authority_expires_; }

  // The names in the certificate that failed verification, and the expected name; empty if unknown.
  static std::string VerificationDetail(const SSL* session);

 private:
  TlsContext(TlsUse use, SSL_CTX* context) : use_(use), context_(context) {}
  Status LoadCertificate(const TlsFiles& files, std::time_t now);
  Status LoadAuthorities(const std::string& pem);
  Status Configure(bool authorities);

  TlsUse use_;
  SSL_CTX* context_;  // Owned.
  std::string cluster_, site_;
  int64_t expires_ = 0;
  std::optional<int64_t> authorities_expire_, last_authority_expires_;
};

// After the handshake: the name in the peer's certificate that is valid for `use`; nullopt if it
// has no certificate.
std::optional<ClusterName> PeerName(const SSL* session, TlsUse use);

}  // namespace dynamo
