#include "node/api/riak/http/http_auth.h"

#include <boost/beast/core/string.hpp>
#include <charconv>

#include "common/base/mac.h"
#include "common/base/text.h"
#include "node/api/auth/client_auth.h"
#include "node/api/http/csrf_check.h"
#include "node/api/net/body_budget.h"
#include "node/api/riak/http/http_api.h"

namespace dynamo {

// Spares further requests the check of the password, which takes a lock that all shards share.
struct HttpLogin {
  std::string authorization;
  UserIdentity user;
};

namespace {

namespace beast_http = boost::beast::http;
using beast_http::verb;

constexpr std::string_view kBasic = "Basic ";
constexpr auto kApi = ClientAuth::Api::kHttp;

HttpResponse Unauthorized() {
  HttpResponse response = TextResponse(HttpStatus::unauthorized, "Unauthorized: user name and password required");
  response.set(beast_http::field::www_authenticate, "Basic realm=\"Riak\"");
  return response;
}

HttpResponse UpgradeToTls(HttpPort port) {
  HttpResponse response = TextResponse(
      HttpStatus::upgrade_required,
      port == HttpPort::kClient
          ? "Security is enabled and this server does not accept credentials over HTTP. Try HTTPS instead."
          : "This request needs a user, and the admin port takes a password without TLS only from the node's "
            "own host or pod. "
            "Use kubectl port-forward, an SSH tunnel or a proxy beside the node. Outside Kubernetes, you "
            "can also set tls-admin.");
  response.set(beast_http::field::upgrade, "TLS/1.2, HTTP/1.1");
  return response;
}

}  // namespace

std::shared_ptr<const User> UserOfLogin(const ClientAuth& auth, const HttpLogin& login) {
  return auth.UserOf(login.user);
}

bool IsCrossSite(const HttpRequest& head, bool check_referer) {
  if (head[beast_http::field::origin] == "null") return true;  // Sent for pages without an origin of their own.
  const auto referer = head.find(beast_http::field::referer);
  if (!check_referer || referer == head.end()) return false;
  const std::string_view site = SiteOf(referer->value());
  return site.empty() || !boost::beast::iequals(site, head[beast_http::field::host]);
}

std::optional<std::pair<std::string, std::string>> ParseBasic(std::string_view authorization) {
  if (!boost::beast::iequals(authorization.substr(0, kBasic.size()), kBasic)) return std::nullopt;
  const auto text = Base64Decode(authorization.substr(kBasic.size()));
  if (!text) return std::nullopt;
  const size_t colon = text->find(':');
  if (colon == std::string::npos) return std::nullopt;
  return std::pair(text->substr(0, colon), text->substr(colon + 1));
}

std::optional<Permission> PermissionOf(HttpRoute::Kind kind, verb method) {
  const bool read = method == verb::get || method == verb::head;
  const bool write = method == verb::put || method == verb::post;
  switch (kind) {
    case HttpRoute::Kind::kObject:
    case HttpRoute::Kind::kDataType:
    case HttpRoute::Kind::kDataTypes:
    case HttpRoute::Kind::kCounter:
    case HttpRoute::Kind::kRedisKey:
      if (read) return Permission::kGet;
      if (write) return Permission::kPut;
      return method == verb::delete_ ? std::optional(Permission::kDelete) : std::nullopt;
    case HttpRoute::Kind::kKeys: return method == verb::post ? Permission::kPut : Permission::kListKeys;
    case HttpRoute::Kind::kRedisKeys: return Permission::kListKeys;
    case HttpRoute::Kind::kBuckets: return Permission::kListBuckets;
    case HttpRoute::Kind::kBucket:
      if (method == verb::post) return Permission::kPut;
      [[fallthrough]];
    case HttpRoute::Kind::kProperties: return read ? Permission::kGetBucket : Permission::kSetBucket;
    case HttpRoute::Kind::kTypeProperties: return read ? Permission::kGetBucketType : Permission::kSetBucketType;
    case HttpRoute::Kind::kPreferenceList: return Permission::kGetPreferenceList;
    case HttpRoute::Kind::kUnknown:
    case HttpRoute::Kind::kNotOffered:
    case HttpRoute::Kind::kResources:
    case HttpRoute::Kind::kPing:
    case HttpRoute::Kind::kStats: break;
  }
  return std::nullopt;
}

bool IsAnonymous(const ApiEnv& env, const ClientStream& stream, const HttpRequest& head) {
  if (env.auth == nullptr) return true;
  if (!env.auth->is_closing()) return false;
  if (!stream.secured() && !env.auth->allows_plaintext()) return true;
  const auto given = ParseBasic(head[beast_http::field::authorization]);
  return !given || env.auth->TakesAsAnonymous(given->first);
}

Async<std::optional<HttpResponse>> RefuseLogin(const ApiEnv* env, Connection* connection,
                                               std::string_view authorization, HttpPort port) {
  const ClientStream& stream = connection->stream();
  if (!stream.secured() && !env->auth->allows_plaintext() && !(port == HttpPort::kAdmin && stream.IsLoopback())) {
    if (env->tls != nullptr) env->tls->Refused({TlsReason::kPlaintext, "expected HTTPS"}, stream.Client());
    co_return UpgradeToTls(port);
  }
  std::shared_ptr<const HttpLogin>& login = connection->http_login();
  // A proxy may send the requests of several clients on one connection.
  if (login && SameSecret(login->authorization, authorization) && env->auth->IsValid(login->user))
    co_return std::nullopt;
  auto given = ParseBasic(authorization);
  if (!given) {
    env->auth->CountFailure(kApi);
    co_return Unauthorized();
  }
  const auto user = co_await env->auth->Authenticate(
      env->scope, {kApi, stream.ClientAddress(), std::move(given->first), std::move(given->second)});
  if (!user) co_return ErrorResponse(user.error());
  if (!*user) co_return Unauthorized();
  login = std::make_shared<HttpLogin>(HttpLogin{std::string(authorization), **user});
  co_return std::nullopt;
}

Async<std::optional<HttpResponse>> RefuseHttp(const ApiEnv* env, Connection* connection, const HttpRequest* head,
                                              HttpPort port) {
  if (auto refusal = co_await RefuseLogin(env, connection, (*head)[beast_http::field::authorization], port))
    co_return refusal;
  const std::shared_ptr<const HttpLogin>& login = connection->http_login();
  const HttpRoute route = ParseTarget(head->target());
  const auto permission = PermissionOf(route.kind, head->method());
  if (!permission) {
    if (!MayHaveLargeBody(*head) || env->auth->MayUseSharedMemory(login->user)) co_return std::nullopt;
    co_return TextResponse(HttpStatus::forbidden, "a user without grants may send a body of 64 KiB");
  }
  const auto address = [connection] { return connection->stream().ClientAddress(); };
  const auto denial = env->auth->Deny(kApi, address, login->user, *permission, {route.key.type, route.key.bucket});
  if (!denial) co_return std::nullopt;
  co_return TextResponse(HttpStatus::forbidden, *denial);
}

}  // namespace dynamo
