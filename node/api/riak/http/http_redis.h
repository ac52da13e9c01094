// The keys of Redis over HTTP, by the names that clients of Redis know: for the console and dynamoctl.
#pragma once

#include "node/api/api_env.h"
#include "node/api/http/http_server.h"
#include "node/api/riak/http/http_route.h"
#include "node/env/async/async.h"

namespace dynamo {

// Answers GET of a route of kind kRedisKey with what the key's siblings give together:
//   {"kind":"string","value":"a"}
//   {"kind":"hash","count":1,"fields":[{"name":"a","value":"b"}],"expiresAtMs":1700000000000,"ttlMs":5000}
//   {"kind":"set","count":2,"members":["a",{"base64":"/w=="}]}
// With limit=N there are N fields or members at most; up to 1,000 they are one page of a scan, whatever the key's size.
// Only a key of at most 128 KiB that is read whole has a context, and takes r and pr. 404: there is no such key, or it
// has expired. 413: it is too large to be read whole. `env` outlives the answer, here and below.
Async<HttpResponse> AnswerRedisKey(const ApiEnv* env, HttpRoute route);

// Answers the other methods by commands of Redis, so that they take their turn among those of the key's clients. The
// body is a string, or with the metadata of a Redis key what the object of that key holds.
//   PUT     replaces the key. With If-None-Match: * it only creates one; 412: it exists.
//   POST    sets the fields or members of the body, and keeps the others and the expiry. 201: there was no such key, so
//           it has the expiry of the body. 409: the key is of another kind. With If-None-Match: * it sets
//           only the fields that the key lacks.
//   DELETE  removes the key, if there is one.
// With the context of a read in X-Riak-If-Not-Modified, the step that writes checks that the key was not written since;
// 412: it was, or it has expired.
Async<HttpResponse> ChangeRedisKey(const ApiEnv* env, HttpRoute route, HttpRequest request);

// Answers GET of a route of kind kRedisKeys with a page of percent-encoded names, in the order of the ring:
//   {"keys":["a","b%3A1"],"next":"..."}
// `next` is the value of `after` for the next page; the last page has none. With match=PATTERN, a pattern as of SCAN,
// a page may be empty though there are more.
Async<HttpResponse> AnswerRedisKeys(const ApiEnv* env, HttpRoute route);

}  // namespace dynamo
