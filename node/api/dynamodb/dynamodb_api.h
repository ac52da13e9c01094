// The DynamoDB API of one shard over HTTP, and what the admin port shows of tables.
#pragma once

#include <memory>
#include <string>

#include "common/users/users.h"
#include "node/api/api_env.h"
#include "node/api/audit/audit_trail.h"
#include "node/api/http/csrf_check.h"
#include "node/api/http/http_server.h"

namespace dynamo {

// Must outlive all running requests.
class DynamodbApi {
 public:
  // `env` outlives it.
  explicit DynamodbApi(const ApiEnv* env);
  ~DynamodbApi();

  // Serves a connection of dynamodb-port until it ends.
  Async<> Serve(std::shared_ptr<Connection> connection);

  // For the console: an operation that only reads, without a signature. `user`: nullptr if authentication is off.
  Async<HttpResponse> AnswerConsole(HttpRequest request, std::shared_ptr<const User> user, std::string client_address);
  // For an administrator: an operation on the definition of a table. The texts of `requester` outlive the call.
  Async<Result<std::string>> Administer(std::string operation, std::string body, Requester requester);
  // The JSON of GET /tables/NAME, or for an empty name of GET /tables.
  Async<Result<std::string>> Describe(std::string name);

 private:
  struct Parts;

  struct Client {
    std::shared_ptr<Connection> connection;
    std::string address;
    uint64_t request_id = 0;  // Of the present request.
    std::string origin = {};  // Of the present request, if that origin is allowed.
    HostCheck host_check = {};
  };

  Async<std::optional<HttpResponse>> Authorize(std::shared_ptr<Client> client, const HttpRequest& head);
  Async<HttpAnswer> Answer(std::shared_ptr<Client> client, HttpRequest request);
  // For a request without a user.
  Status CheckHost(Client* client, const HttpRequest& request) const;
  // For the methods other than POST.
  HttpResponse AnswerOtherMethod(const Client& client, const HttpRequest& request);
  static Requester RequesterOf(const Client& client) {
    return {.api = "dynamodb", .client = client.address, .request_id = client.request_id};
  }
  void OnFailedLogin(const Client& client, const HttpRequest& request, const Error& error) const;
  HttpResponse Respond(Result<std::string> answer, uint64_t request_id, std::string_view origin = {});
  HttpResponse Respond(Result<std::string> answer, const Client& client) {
    return Respond(std::move(answer), client.request_id, client.origin);
  }
  HttpResponse Reword(const std::shared_ptr<Client>& client, const HttpResponse& refusal);

  const ApiEnv* env_;
  std::unique_ptr<Parts> parts_;
};

}  // namespace dynamo
