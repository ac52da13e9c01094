// Temporary credentials. They are derived from their session token and the user's session secret, so no node stores
// them, and each can check them; see docs/dev/service-accounts.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/users/users.h"

namespace dynamo::dynamodb {

// What a session token says.
struct Session {
  std::string user, service_account;
  int64_t ends_at_seconds = 0;
  uint32_t nonce = 0;  // Tells the sessions of one second apart in the audit trail.
};

struct TemporaryCredentials {
  std::string id, secret, session_token;
};

TemporaryCredentials CredentialsOf(const Session& session, const User& user);
// nullopt: it is no session token. Only CredentialsOf shows whether a node has made it.
std::optional<Session> ParseSessionToken(std::string_view token);

}  // namespace dynamo::dynamodb
