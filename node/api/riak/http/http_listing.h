// Lists of keys and buckets in the JSON format of Riak's HTTP API.
#pragma once

#include "node/api/api_env.h"
#include "node/api/http/http_server.h"
#include "node/api/riak/http/http_route.h"
#include "node/env/async/async.h"

namespace dynamo {

// Answers GET, or HEAD if `head`, of a route of kind kKeys or kBuckets:
//   keys=true     {"keys":["a","b"]}, sent in parts if it has more than one page
//   keys=stream   {"keys":["a"]}{"keys":["b"]}{"keys":[]}, always sent in parts
// With percent_encoded_names=true, which Riak does not have, names can be any bytes, and each document tells so:
//   {"percent_encoded_names":true,"keys":["a%FF"]}
// HEAD lists nothing. An error of the first page is the response; a later one is sent as {"error":"..."}, and cuts the
// response. kUnsupported: a plain name is not UTF-8, as JSON requires. `env` outlives the answer.
Async<HttpAnswer> AnswerListing(const ApiEnv* env, HttpRoute route, bool head);

}  // namespace dynamo
