// Shows the keys of Redis over HTTP, by the names that clients of Redis know: for the console and dynamoctl.
#pragma once

#include "node/api/api_env.h"
#include "node/api/http_route.h"
#include "node/api/http_server.h"
#include "node/env/async.h"

namespace dynamo {

// Answers GET of a route of kind kRedisKey with what the key's siblings give together:
//   {"kind":"string","value":"a"}
//   {"kind":"hash","count":1,"fields":[{"name":"a","value":"b"}],"expiresAtMs":1700000000000,"ttlMs":5000}
//   {"kind":"set","count":2,"members":["a",{"base64":"/w=="}]}
// With limit=N there are N fields or members at most. 404: there is no such key, or it has expired. `env` outlives the
// answer, here and below.
Async<HttpResponse> AnswerRedisKey(const ApiEnv* env, HttpRoute route);

// Answers GET of a route of kind kRedisKeys with a page of percent-encoded names, in the order of the ring:
//   {"keys":["a","b%3A1"],"next":"..."}
// `next` is the value of `after` for the next page; the last page has none. With match=PATTERN, a pattern as of SCAN,
// a page may be empty though there are more.
Async<HttpResponse> AnswerRedisKeys(const ApiEnv* env, HttpRoute route);

}  // namespace dynamo
