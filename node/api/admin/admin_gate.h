// Decides who may use the admin port.
#pragma once

#include <memory>
#include <optional>

#include "node/api/admin/admin_auth.h"
#include "node/api/api_env.h"
#include "node/api/http/csrf_check.h"

namespace dynamo {

// The login of a user at the admin port, where Authorization may be the token or belong to a proxy.
inline constexpr char kUserHeader[] = "Client-Authorization";

// Health checks, metrics and the console's files are open. For all else, the first of these that the node has decides:
// 1. The token, or the certificates of administrators.
// 2. Users. One with all grants is an administrator, because the port can copy and overwrite all data.
// 3. The HostCheck.
//
// One for each connection.
class AdminGate {
 public:
  // `auth` and `env` outlive it.
  AdminGate(std::shared_ptr<Connection> connection, AdminAuth* auth, const ApiEnv* env)
      : connection_(std::move(connection)), auth_(auth), env_(env) {}

  // Before the body is read. nullopt: the request may pass.
  Async<std::optional<HttpResponse>> Refuse(const HttpRequest& head);
  // Of the request that has passed: "token", the subject of a certificate, or a user. Empty: the port is open.
  const std::string& administrator() const { return administrator_; }

 private:
  std::optional<HttpResponse> RefuseWithoutToken(const HttpRequest& head);
  Async<std::optional<HttpResponse>> RefuseUser(const HttpRequest& head);

  const std::shared_ptr<Connection> connection_;
  AdminAuth* const auth_;
  const ApiEnv* const env_;
  HostCheck host_check_;
  std::string administrator_;
};

// After a 401, browsers forget the password that they have for a proxy. So the console gets a 403 that says whose
// credentials are wanted.
void AskConsoleToSignIn(const char* role, HttpResponse* refusal);

}  // namespace dynamo
