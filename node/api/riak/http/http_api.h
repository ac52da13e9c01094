// The HTTP API: the key-value part of Riak's HTTP API on top of the request handler.
#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "node/api/api_env.h"
#include "node/api/http/csrf_check.h"
#include "node/api/http/http_server.h"
#include "node/api/net/connection.h"
#include "node/api/riak/http/http_auth.h"
#include "node/api/riak/http/http_conditions.h"
#include "node/api/riak/http/http_route.h"
#include "node/api/usage/metered_env.h"
#include "node/env/async/async.h"

namespace dynamo {

// For one request at a time, as on a connection. Must outlive it.
class HttpApi {
 public:
  explicit HttpApi(ApiEnv env) : metered_(std::move(env)) {}

  Async<HttpAnswer> Answer(HttpRequest request);
  // Rejects requests without permission before their body is read.
  Async<std::optional<HttpResponse>> Authorize(std::shared_ptr<Connection> connection, const HttpRequest& head,
                                               HttpPort port = HttpPort::kClient);
  // Like Answer. If the node is leaving the cluster, the connection closes after the response, so that the
  // client connects to another node.
  Async<HttpAnswer> AnswerOn(std::shared_ptr<Connection> connection, HttpRequest request);

 private:
  Async<HttpResponse> AnswerObject(HttpRoute route, HttpRequest request);
  Async<HttpResponse> Get(HttpRoute route, HttpRequest request);
  Async<HttpResponse> Put(HttpRoute route, HttpRequest request, bool new_key);
  Async<HttpResponse> Delete(HttpRoute route, HttpRequest request);
  // kConflict: a condition is not satisfied. `unmodified`: X-Riak-If-Not-Modified.
  Async<Result<PutCondition>> ConditionOf(ObjectKey key, HttpConditions conditions, Bytes unmodified);
  // Likewise. In a consistent bucket type they check the conditions again if the key is written after their read.
  // kOverloaded: that has happened too often.
  Async<Result<PutReply>> PutIf(PutRequest put, HttpConditions conditions, Bytes unmodified);
  Async<Status> DeleteIf(DeleteRequest erase, HttpConditions conditions);
  Async<HttpResponse> Properties(HttpRoute route, HttpRequest request);
  Async<HttpResponse> PreferenceList(ObjectKey key);
  HttpResponse Stats() const;

  usage::MeteredEnv metered_;
  const ApiEnv& env_ = metered_.env();
  std::shared_ptr<const User> user_;      // Of the request that Authorize has let pass.
  const ClientStream* client_ = nullptr;  // Likewise.
  HostCheck host_check_;
};

// The response to an error. The first line of the text is that of Riak's HTTP API.
HttpResponse ErrorResponse(const Error& error);
// 405. `allow`: the methods that the resource has.
HttpResponse NotAllowed(std::string_view allow);

}  // namespace dynamo
