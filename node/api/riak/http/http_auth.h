// Authentication and authorization of HTTP requests.
#pragma once

#include <boost/beast/http/verb.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/users/users.h"
#include "node/api/api_env.h"
#include "node/api/http/http_server.h"
#include "node/api/riak/http/http_route.h"
#include "node/env/async/async.h"

namespace dynamo {

// The port that a request for objects has come to. On Kubernetes the admin port has no TLS, and is reached by
// `kubectl port-forward`. So it takes passwords in plaintext over loopback.
enum class HttpPort { kClient, kAdmin };

// Whether the request is served without a login, since the node has no users or is closing.
bool IsAnonymous(const ApiEnv& env, const ClientStream& stream, const HttpRequest& head);

// nullopt: `authorization` is the login of a user, which the connection then has. Otherwise as RefuseHttp.
Async<std::optional<HttpResponse>> RefuseLogin(const ApiEnv* env, Connection* connection,
                                               std::string_view authorization, HttpPort port);

// nullopt: the request is allowed. Otherwise a response 401, 403, 426, or 503 if too many passwords are being
// checked. `env->auth` must be set, and all arguments outlive the call.
Async<std::optional<HttpResponse>> RefuseHttp(const ApiEnv* env, Connection* connection, const HttpRequest* head,
                                              HttpPort port);

// Of a request that RefuseHttp has allowed. nullptr: the user was removed since.
std::shared_ptr<const User> UserOfLogin(const ClientAuth& auth, const HttpLogin& login);

// Whether a browser sends the request for a page of another site (cross-site request forgery), by the rules of
// Riak. `check_referer`: false if a proxy passes on Referer headers of another site.
bool IsCrossSite(const HttpRequest& head, bool check_referer);
// Name and password of an "Authorization: Basic" header; nullopt: another or no header.
std::optional<std::pair<std::string, std::string>> ParseBasic(std::string_view authorization);
// The permission that a request needs; nullopt: none.
std::optional<Permission> PermissionOf(HttpRoute::Kind kind, boost::beast::http::verb method);

}  // namespace dynamo
