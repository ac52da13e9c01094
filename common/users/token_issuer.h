// Checks the tokens that Kubernetes gives to the pods of a service account; see docs/dev/service-accounts.md.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace dynamo {

struct TokenIssuer {
  static constexpr int64_t kSessionSecondsMax = 3600;

  std::string issuer, audience;
  std::vector<std::string> keys;                 // JSON Web Keys (RFC 7517), as JSON.
  int64_t session_seconds = kSessionSecondsMax;  // For which temporary credentials are valid.

  friend bool operator==(const TokenIssuer&, const TokenIssuer&) = default;
};

struct TokenHolder {
  std::string service_account;  // "NAMESPACE/NAME".
  std::string pod;              // Empty: the token is bound to none.
};

// kInvalidArgument: it is no public key of RSA or of an elliptic curve.
Status CheckTokenKey(std::string_view json_web_key);

// kTimeout: the token has expired. kInvalidArgument: anything else is wrong. No message contains the token.
Result<TokenHolder> VerifyToken(const TokenIssuer& issuer, std::string_view token, int64_t now_seconds);

}  // namespace dynamo
