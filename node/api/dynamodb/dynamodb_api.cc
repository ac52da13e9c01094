#include "node/api/dynamodb/dynamodb_api.h"

#include <zlib.h>

#include <boost/json/serialize.hpp>

#include "common/base/text.h"
#include "node/api/auth/client_auth.h"
#include "node/api/dynamodb/dispatcher.h"
#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/signatures.h"
#include "node/api/dynamodb/table_description.h"

namespace dynamo {
namespace {

constexpr size_t kDynamodbRequestBytesMax = 16u << 20;
constexpr char kTargetHeader[] = "X-Amz-Target";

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
  HttpAuthorizer authorize;
  if (env_->auth != nullptr) authorize = std::bind_front(&DynamodbApi::Authorize, this, connection);
  return ServeHttp(connection, limits, std::bind_front(&DynamodbApi::Answer, this, connection), env_->tls,
                   std::move(authorize), std::bind_front(&DynamodbApi::Reword, this));
}

// A client without the id of an access key that has grants gets no memory for a large body. The signature needs that
// body.
Async<std::optional<HttpResponse>> DynamodbApi::Authorize(std::shared_ptr<Connection> connection,
                                                          const HttpRequest& head) {
  if (!MayHaveLargeBody(head)) co_return std::nullopt;
  const Result<dynamodb::Caller> caller = parts_->signatures.Verify(head, /*has_body=*/false);
  if (caller && ClientAuth::MayUseSharedMemory(*caller->user)) co_return std::nullopt;
  if (caller)
    co_return Respond(dynamodb::Refuse("AccessDeniedException", "A user without grants may send a body of 64 KiB"));
  env_->auth->OnFailure(ClientAuth::Api::kDynamodb, connection->stream().Client());
  co_return Respond(Fail(caller.error()));
}

Async<HttpAnswer> DynamodbApi::Answer(std::shared_ptr<Connection> connection, HttpRequest request) {
  using boost::beast::http::verb;
  if (env_->handler->Leaving()) connection->EndSoon();
  if (request.method() == verb::get || request.method() == verb::head)
    co_return Respond(env_->tables->CheckServing().map([] { return std::string(R"({"healthy":true})"); }));
  if (request.method() != verb::post)
    co_return Respond(dynamodb::Refuse("UnknownOperationException", "The method must be POST"));
  const Result<dynamodb::Caller> caller = parts_->signatures.Verify(request, /*has_body=*/true);
  if (!caller) {
    env_->auth->OnFailure(ClientAuth::Api::kDynamodb, connection->stream().Client());
    co_return Respond(Fail(caller.error()));
  }
  const std::string_view target = request[kTargetHeader];
  // A large answer has waited for its memory, so the server sends it in any case, as after any POST.
  co_return Respond(co_await parts_->dispatcher.Serve(target, std::move(request.body()), &*caller));
}

HttpResponse DynamodbApi::Respond(Result<std::string> answer) {
  HttpResponse response(static_cast<HttpStatus>(answer ? 200 : dynamodb::HttpStatusOf(answer.error())), kHttp11);
  const std::string& body = response.body() = answer ? *std::move(answer) : dynamodb::ErrorJson(answer.error());
  response.insert(boost::beast::http::field::content_type, "application/x-amz-json-1.0");
  response.insert("x-amzn-RequestId", fmt::format("{:016X}", env_->random->rng().Next()));
  response.insert("x-amz-crc32", std::to_string(crc32_z(0, reinterpret_cast<const Bytef*>(body.data()), body.size())));
  return response;
}

HttpResponse DynamodbApi::Reword(const HttpResponse& refusal) {
  const std::string text(TrimAscii(refusal.body()));
  if (refusal.result() == HttpStatus::service_unavailable) return Respond(Fail(Errc::kOverloaded, text));
  const bool too_large = refusal.result() == HttpStatus::payload_too_large;
  HttpResponse response = Respond(Fail(Errc::kInvalidArgument, too_large ? "The request has more than 16 MB" : text));
  response.result(refusal.result());
  return response;
}

Async<HttpResponse> DynamodbApi::AnswerConsole(HttpRequest request, std::shared_ptr<const User> user) {
  const std::string_view target = request[kTargetHeader];
  if (!dynamodb::Dispatcher::OnlyReads(target))
    co_return Respond(dynamodb::Refuse("UnknownOperationException", "The admin port serves only operations that read"));
  const dynamodb::Caller caller{std::move(user)};
  co_return Respond(co_await parts_->dispatcher.Serve(target, std::move(request.body()), &caller));
}

Async<Result<std::string>> DynamodbApi::Describe(std::string name) {
  const TimePoint deadline = env_->tables->NewDeadline();
  boost::json::object out;
  if (name.empty()) {
    const auto names = co_await env_->tables->List("", table::CatalogHead::kTablesMax, deadline);
    if (!names) co_return Fail(names.error());
    out["tables"] = boost::json::array(names->begin(), names->end());
    co_return serialize(out);
  }
  const Result<table::TablePtr> found = co_await env_->tables->Load(name, deadline);
  if (!found)
    co_return found.error().code == Errc::kNotFound ? Fail(Errc::kNotFound, "there is no table " + name)
                                                    : Fail(found.error());
  const Result<std::vector<table::Task>> tasks = co_await env_->tables->Tasks(deadline);
  if (!tasks) co_return Fail(tasks.error());
  const dynamodb::Caller administrator;
  out["table"] = DescriptionOf(dynamodb::Request(env_, &administrator, "", {}), (*found)->definition, *found);
  out["timeToLive"] = dynamodb::TtlDescriptionOf((*found)->definition);
  boost::json::array& listed = out["tasks"].emplace_array();
  for (const table::Task& task : *tasks) {
    if (task.table_id == (*found)->schema().id) listed.push_back(dynamodb::TaskDescriptionOf(task, (*found)->schema()));
  }
  co_return serialize(out);
}

}  // namespace dynamo
