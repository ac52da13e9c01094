#include "node/api/dynamodb/dynamodb_api.h"

#include <zlib.h>

#include <boost/json/serialize.hpp>

#include "common/base/text.h"
#include "node/api/auth/client_auth.h"
#include "node/api/dynamodb/access/signatures.h"
#include "node/api/dynamodb/access/token_service.h"
#include "node/api/dynamodb/browser_origins.h"
#include "node/api/dynamodb/dispatcher.h"
#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/operations/other_services.h"
#include "node/api/dynamodb/table_description.h"

namespace dynamo {
namespace {

constexpr size_t kDynamodbRequestBytesMax = 16u << 20;
constexpr char kTargetHeader[] = "X-Amz-Target", kRequestIdHeader[] = "x-amzn-RequestId";
// Without a pause of the server's choice, an SDK makes all its attempts within 0.2 s, which no failover is done in. The
// range keeps clients from returning together.
constexpr int64_t kRetryAfterMsMin = 500, kRetryAfterMsMax = 1500;

HttpResponse RespondAsSts(Result<std::string> answer, uint64_t request_id) {
  HttpResponse response(answer ? HttpStatus::ok : HttpStatus::bad_request, kHttp11);
  response.body() = answer ? *std::move(answer) : dynamodb::ErrorXml(answer.error());
  response.insert(boost::beast::http::field::content_type, "text/xml");
  response.insert(kRequestIdHeader, fmt::format("{:016X}", request_id));
  return response;
}

}  // namespace

struct DynamodbApi::Parts {
  explicit Parts(const ApiEnv* env) : dispatcher(env), signatures(env) {}

  dynamodb::Dispatcher dispatcher;
  dynamodb::Signatures signatures;
};

DynamodbApi::DynamodbApi(const ApiEnv* env) : env_(env), parts_(std::make_unique<Parts>(env)) {}

DynamodbApi::~DynamodbApi() = default;

Async<> DynamodbApi::Serve(std::shared_ptr<Connection> connection) {
  ApiLimits limits = env_->limits;
  limits.object_bytes_max = limits.object_bytes_of_setting = kDynamodbRequestBytesMax;
  const auto client = std::make_shared<Client>(Client{connection, connection->stream().ClientAddress()});
  HttpAuthorizer authorize;
  if (env_->auth != nullptr || !env_->dynamodb_origins.empty())
    authorize = std::bind_front(&DynamodbApi::Authorize, this, client);
  return ServeHttp(std::move(connection), limits, std::bind_front(&DynamodbApi::Answer, this, client), env_->tls,
                   std::move(authorize), std::bind_front(&DynamodbApi::Reword, this, client));
}

// A client without the id of an access key that has grants gets no memory for a large body. The signature needs that
// body.
Async<std::optional<HttpResponse>> DynamodbApi::Authorize(std::shared_ptr<Client> client, const HttpRequest& head) {
  client->origin = dynamodb::AllowedOrigin(env_->dynamodb_origins, head);
  if (env_->auth == nullptr || !MayHaveLargeBody(head)) co_return std::nullopt;
  client->request_id = env_->random->rng().Next();
  const Result<dynamodb::Caller> caller = parts_->signatures.Verify(head, /*has_body=*/false, RequesterOf(*client));
  if (!caller) {
    OnFailedLogin(*client, head, caller.error());
    co_return Respond(Fail(caller.error()), *client);
  }
  if (caller->user == nullptr || ClientAuth::MayUseSharedMemory(*caller->user)) co_return std::nullopt;
  if (env_->audit != nullptr) env_->audit->RecordDenial(caller->requester, "LargeRequest", "");
  co_return Respond(dynamodb::Refuse(dynamodb::kAccessDenied, "A user without grants may send a body of 64 KiB"),
                    *client);
}

void DynamodbApi::OnFailedLogin(const Client& client, const HttpRequest& request, const Error& error) const {
  env_->auth->CountFailure(ClientAuth::Api::kDynamodb);
  if (env_->audit == nullptr) return;
  Requester requester = RequesterOf(client);
  const std::string_view key_id = dynamodb::Signatures::KeyIdOf(request);
  if (!key_id.empty()) requester.key = FingerprintOf(key_id);
  const auto users = env_->auth->users();
  if (const User* const user = users->FindByAccessKey(key_id)) requester.user = user->name;
  env_->audit->RecordFailedLogin(requester, AuditField("error", dynamodb::TypeOf(error)));
}

Async<HttpAnswer> DynamodbApi::Answer(std::shared_ptr<Client> client, HttpRequest request) {
  if (env_->handler->Leaving()) client->connection->EndSoon();
  const uint64_t request_id = client->request_id = env_->random->rng().Next();
  if (request.method() != boost::beast::http::verb::post) {
    client->connection->OnServed(Login::kNotAsked);
    co_return AnswerOtherMethod(*client, request);
  }
  const bool is_for_sts = dynamodb::ServiceOf(request) == "sts";
  const dynamodb::StsForm form(is_for_sts ? std::string_view(request.body()) : "");
  if (form.AsksForLogin()) {
    const bool has_tls = client->connection->stream().secured();
    co_return RespondAsSts(AssumeRoleWithWebIdentity(*env_, form, RequesterOf(*client), has_tls), request_id);
  }
  const Result<dynamodb::Caller> caller = parts_->signatures.Verify(request, /*has_body=*/true, RequesterOf(*client));
  if (!caller) {
    OnFailedLogin(*client, request, caller.error());
    co_return is_for_sts ? RespondAsSts(Fail(caller.error()), request_id) : Respond(Fail(caller.error()), *client);
  }
  if (caller->user != nullptr) {
    client->connection->OnServed(Login::kUser);
  } else if (const Status own = CheckHost(client.get(), request); !own) {
    co_return Respond(Fail(own.error()), request_id);
  } else {
    client->connection->OnServed(env_->auth == nullptr ? Login::kNotAsked : Login::kAnonymous);
  }
  if (is_for_sts) co_return RespondAsSts(GetCallerIdentity(form, *caller), request_id);
  const std::string_view target = request[kTargetHeader];
  // A large answer has waited for its memory, so the server sends it in any case, as after any POST.
  co_return Respond(co_await parts_->dispatcher.Serve(target, std::move(request.body()), &*caller), *client);
}

Status DynamodbApi::CheckHost(Client* client, const HttpRequest& request) const {
  if (!client->origin.empty()) return {};
  if (!client->host_check.Refuse(client->connection->stream(), request, env_->allowed_hosts)) return {};
  return dynamodb::Refuse(dynamodb::kAccessDenied, kForeignHost);
}

HttpResponse DynamodbApi::AnswerOtherMethod(const Client& client, const HttpRequest& request) {
  using boost::beast::http::verb;
  const auto refuse = [&](const char* why) {
    return Respond(dynamodb::Refuse("UnknownOperationException", why), client);
  };
  if (request.method() == verb::options) {
    if (client.origin.empty()) return refuse("The node setting dynamodb-allowed-origins does not list this origin");
    HttpResponse response = dynamodb::AnswerPreflight(request);
    dynamodb::ShareWithOrigin(client.origin, &response);
    return response;
  }
  if (request.method() != verb::get && request.method() != verb::head) return refuse("The method must be POST");
  if (const std::string_view path = request.target(); path.starts_with("/buckets") || path.starts_with("/types"))
    return refuse("This is the port for DynamoDB clients; dynamoctl names a table here as dynamodb://HOST:PORT/TABLE");
  const boost::json::object health{{"healthy", true},
                                   {"node", env_->node_name},
                                   {"nodeID", ToString(env_->handler->node_id())},
                                   {"region", dynamodb::Regions(env_).Own()}};
  return Respond(env_->tables->CheckServing().map([&health] { return serialize(health); }), client);
}

HttpResponse DynamodbApi::Respond(Result<std::string> answer, uint64_t request_id, std::string_view origin) {
  HttpResponse response(static_cast<HttpStatus>(answer ? 200 : dynamodb::HttpStatusOf(answer.error())), kHttp11);
  const std::string& body = response.body() = answer ? *std::move(answer) : dynamodb::ErrorJson(answer.error());
  response.insert(boost::beast::http::field::content_type, "application/x-amz-json-1.0");
  response.insert(kRequestIdHeader, fmt::format("{:016X}", request_id));
  response.insert("x-amz-crc32", std::to_string(crc32_z(0, reinterpret_cast<const Bytef*>(body.data()), body.size())));
  if (response.result() == HttpStatus::service_unavailable)
    response.insert("x-amz-retry-after",
                    std::to_string(env_->random->rng().Between(kRetryAfterMsMin, kRetryAfterMsMax)));
  dynamodb::ShareWithOrigin(origin, &response);
  return response;
}

HttpResponse DynamodbApi::Reword(const std::shared_ptr<Client>& client, const HttpResponse& refusal) {
  const std::string text(TrimAscii(refusal.body()));
  client->request_id = env_->random->rng().Next();
  if (refusal.result() == HttpStatus::service_unavailable) return Respond(Fail(Errc::kOverloaded, text), *client);
  const bool too_large = refusal.result() == HttpStatus::payload_too_large;
  HttpResponse response =
      Respond(Fail(Errc::kInvalidArgument, too_large ? "The request has more than 16 MB" : text), *client);
  response.result(refusal.result());
  return response;
}

Async<HttpResponse> DynamodbApi::AnswerConsole(HttpRequest request, std::shared_ptr<const User> user,
                                               std::string client_address) {
  const std::string_view target = request[kTargetHeader];
  const uint64_t request_id = env_->random->rng().Next();
  if (!dynamodb::Dispatcher::MayOnlyRead(target))
    co_return Respond(dynamodb::Refuse("UnknownOperationException", "The admin port serves only operations that read"),
                      request_id);
  const Requester requester{.api = "console",
                            .client = client_address,
                            .user = user != nullptr ? std::string_view(user->name) : "",
                            .request_id = request_id};
  const dynamodb::Caller caller{.user = std::move(user), .only_reads = true, .requester = requester};
  co_return Respond(co_await parts_->dispatcher.Serve(target, std::move(request.body()), &caller), request_id);
}

Async<Result<std::string>> DynamodbApi::Administer(std::string operation, std::string body, Requester requester) {
  const std::string target = "DynamoDB_20120810." + operation;
  if (!dynamodb::Dispatcher::ConcernsNoItems(target))
    co_return Fail(Errc::kInvalidArgument, "expected an operation on the definition of a table, such as DescribeTable");
  const dynamodb::Caller administrator{.requester = std::move(requester)};
  co_return co_await parts_->dispatcher.Serve(target, std::move(body), &administrator);
}

Async<Result<std::string>> DynamodbApi::Describe(std::string name) {
  const TimePoint deadline = env_->tables->NewDeadline();
  Result<std::vector<table::Task>> tasks = co_await env_->tables->Tasks(deadline);
  // The first CreateTable creates the bucket type.
  if (!tasks && tasks.error().code == Errc::kNotFound) tasks.emplace();
  if (!tasks) co_return Fail(tasks.error());
  boost::json::object out;
  if (name.empty()) {
    const auto names = co_await env_->tables->List("", table::CatalogHead::kTablesMax, deadline);
    if (!names) co_return Fail(names.error());
    out["tables"] = boost::json::array(names->begin(), names->end());
    boost::json::array& listed = out["tasks"].emplace_array();
    for (const table::Task& task : *tasks) {
      const table::TablePtr cached = env_->tables->Cached(task.table);
      listed.push_back(dynamodb::TaskDescriptionOf(task, cached != nullptr ? cached->schema() : table::Schema()));
    }
    co_return serialize(out);
  }
  const Result<table::TablePtr> found = co_await env_->tables->Load(name, deadline);
  if (!found)
    co_return found.error().code == Errc::kNotFound ? Fail(Errc::kNotFound, "there is no table " + name)
                                                    : Fail(found.error());
  const dynamodb::Caller administrator;
  out["table"] =
      DescriptionOf(dynamodb::Request(env_, env_->tables, &administrator, "", {}), (*found)->definition, *found);
  out["timeToLive"] = dynamodb::TtlDescriptionOf((*found)->definition);
  boost::json::array& listed = out["tasks"].emplace_array();
  for (const table::Task& task : *tasks) {
    if (task.table_id == (*found)->schema().id) listed.push_back(dynamodb::TaskDescriptionOf(task, (*found)->schema()));
  }
  co_return serialize(out);
}

}  // namespace dynamo
