// Converts the content of objects from and to HTTP headers and bodies.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/http_date.h"
#include "common/base/result.h"
#include "node/api/http/http_server.h"
#include "node/core/version/object.h"
#include "node/core/version/object_key.h"

namespace dynamo {

// The content of a request's body and headers. kInvalidArgument: no Content-Type, a malformed Link or
// Client-Metadata, or an error of NormalizeContent.
Result<Content> ContentFromHttp(HttpRequest request);

// Content-Type, Link, X-Riak-Meta-*, x-riak-index-*, ... in the order in which they are sent. Names and values
// that a header cannot contain are percent-encoded: `X-Riak-Meta-*my%20note: two%0Alines`.
using HeaderList = std::vector<std::pair<std::string, std::string>>;
HeaderList HeadersOf(const Sibling& sibling, const ObjectKey& key);

// Parses `Link: </buckets/b/keys/k>; riaktag="t", ...`. The link to the bucket (rel="up"), which the server
// adds itself, is skipped. kInvalidArgument: any other link.
Result<std::vector<Content::Link>> ParseLinks(std::string_view header);

// A body of type multipart/mixed. `boundary` must not occur in any value.
std::string MultipartBody(const std::vector<const Sibling*>& siblings, const ObjectKey& key, std::string_view boundary);
// A boundary that occurs in no value; the same siblings give the same boundary.
std::string BoundaryFor(const std::vector<const Sibling*>& siblings);

}  // namespace dynamo
