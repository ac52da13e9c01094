// Creates and reads X.509 certificates. Deterministic, except for GenerateP256Key.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/base/time.h"

namespace dynamo {

inline constexpr WallMicros kDay = WallMicros{24} * 3600 * 1'000'000;
inline constexpr WallMicros kAuthorityLife = 3650 * kDay, kLeafLife = 90 * kDay;

struct CertificateFacts {
  std::string id;  // SHA-256 of the certificate.
  WallMicros not_before = 0, not_after = 0;
  std::vector<std::string> names;  // URIs and host names.

  friend bool operator==(const CertificateFacts&, const CertificateFacts&) = default;
};

// A certificate and its private key, both in PEM.
struct KeyPair {
  std::string certificate, key;
};

// Generates a private key in PEM.
using GenerateKey = std::function<Result<std::string>()>;
Result<std::string> GenerateP256Key();

// Creates a certificate authority that is valid for kAuthorityLife from `now` on. kInvalidArgument:
// invalid key.
Result<KeyPair> MakeAuthority(const std::string& name, WallMicros now, const std::string& key);

// The subject of a certificate. `uris` and `hosts` are its subject alternative names. A host may be an IP address.
struct LeafRequest {
  std::string name;
  std::vector<std::string> uris, hosts;
  WallMicros life = kLeafLife;
};
// Issues a certificate that is valid for its life from `now` on, but no longer than its authority.
// It is a server certificate, and also a client certificate if it has a URI.
Result<KeyPair> Issue(const KeyPair& authority, const LeafRequest& request, WallMicros now, const std::string& key);

// Reads all certificates of a PEM text, in order. kCorrupt: one of them is invalid.
Result<std::vector<CertificateFacts>> Inspect(const std::string& certificates);
// Whether the first certificate of `leaf` is signed by the first one of `authority`.
bool IsSignedBy(const std::string& leaf, const std::string& authority);

}  // namespace dynamo
