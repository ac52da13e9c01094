// Counters and sets over HTTP: the resources `datatypes` and `counters` of Riak.
#pragma once

#include "node/api/api_env.h"
#include "node/api/http/http_server.h"
#include "node/api/riak/http/http_route.h"
#include "node/env/async/async.h"

namespace dynamo {

// For /types/T/buckets/B/datatypes[/K]. `env` outlives the call, also below.
Async<HttpResponse> AnswerDataType(const ApiEnv* env, HttpRoute route, HttpRequest request);

// For /buckets/B/counters/K, the counters of Riak 1.4: plain integers instead of JSON.
Async<HttpResponse> AnswerCounter(const ApiEnv* env, HttpRoute route, HttpRequest request);

}  // namespace dynamo
