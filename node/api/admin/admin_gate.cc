#include "node/api/admin/admin_gate.h"

#include "node/api/audit/audit_trail.h"
#include "node/api/riak/http/http_auth.h"

namespace dynamo {
namespace {

HttpResponse NoAdministrator() {
  return JsonResponse(HttpStatus::unauthorized,
                      "{\"error\":\"this node has users and no admin-token-file, so the admin port needs the login of "
                      "a user that has each permission on any (dynamoctl --user and --password-file)\","
                      "\"code\":\"unauthorized\"}\n");
}

}  // namespace

void AskConsoleToSignIn(const char* role, HttpResponse* refusal) {
  if (refusal->result() != HttpStatus::unauthorized) return;
  refusal->result(HttpStatus::forbidden);
  refusal->erase(boost::beast::http::field::www_authenticate);
  refusal->set("Dynamo-Sign-In", role);
}

Async<std::optional<HttpResponse>> AdminGate::RefuseUser(const HttpRequest& head) {
  const std::string_view login =
      head.count(kUserHeader) > 0 ? head[kUserHeader] : head[boost::beast::http::field::authorization];
  if (!ParseBasic(login)) co_return NoAdministrator();
  const auto refusal = co_await RefuseLogin(env_, connection_.get(), login, HttpPort::kAdmin);
  if (refusal && refusal->result() != HttpStatus::unauthorized) co_return refusal;
  const auto user = refusal ? nullptr : UserOfLogin(*env_->auth, *connection_->http_login());
  if (user == nullptr) co_return NoAdministrator();
  administrator_ = user->name;
  if (user->MayAll()) co_return std::nullopt;
  if (env_->audit != nullptr)
    env_->audit->RecordFailedLogin({"admin", connection_->stream().ClientAddress(), user->name});
  co_return NoAdministrator();
}

std::optional<HttpResponse> AdminGate::RefuseWithoutToken(const HttpRequest& head) {
  const ClientStream& stream = connection_->stream();
  administrator_ = stream.administrator().value_or("token");
  std::optional<HttpResponse> refusal = auth_->Refuse(head, stream.administrator().has_value());
  if (refusal && env_->audit != nullptr) env_->audit->RecordFailedLogin({"admin", stream.ClientAddress()});
  return refusal;
}

Async<std::optional<HttpResponse>> AdminGate::Refuse(const HttpRequest& head) {
  if (auto refusal = RefuseAwsClient(head)) co_return refusal;
  administrator_.clear();
  if (NeedsNoCredentials(head)) co_return std::nullopt;
  std::optional<HttpResponse> refusal;
  const char* role = "administrator";
  if (!auth_->IsOpen()) {
    refusal = RefuseWithoutToken(head);
  } else if (env_->auth != nullptr) {
    refusal = co_await RefuseUser(head);
    role = "user with all grants";
  } else {
    refusal = host_check_.Refuse(connection_->stream(), head, env_->allowed_hosts);
  }
  if (!refusal) connection_->Trust();
  if (refusal && head.count(kConsoleHeader) > 0) AskConsoleToSignIn(role, &*refusal);
  co_return refusal;
}

}  // namespace dynamo
