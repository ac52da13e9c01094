// Values of objects, and their form in HTTP headers and multipart bodies.
#pragma once

#include <compare>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "common/http/message.h"

namespace dynamo::ctl {

struct Link {
  std::string bucket, key, tag;  // The bucket is one of the default type.

  friend auto operator<=>(const Link&, const Link&) = default;
};

struct Value {
  std::string data;
  std::string content_type, charset, content_encoding;
  std::vector<std::pair<std::string, std::string>> metadata, indexes;  // Sorted.
  std::vector<Link> links;                                             // Sorted.
  std::string last_modified;                                           // As HTTP or an export writes dates.
  bool deleted = false;                                                // This sibling is a tombstone.
};
// Whether both differ at most in the time of their last modification.
bool SameValue(const Value& a, const Value& b);

// "text/plain; charset=utf-8".
std::string FullContentType(const Value& value);

// Who has sent an object. Riak sends metadata that clients have written over Protocol Buffers without X-Riak-Meta-.
enum class Sender { kStore, kRiak };

// kCorrupt: malformed Link header.
Result<Value> ValueFrom(const http::Headers& headers, std::string data, Sender sender = Sender::kStore);
// The headers that store the value's metadata.
http::Headers HeadersOf(const Value& value);

// The boundary parameter of a Content-Type; empty if there is none.
std::string BoundaryOf(std::string_view content_type);
// The parts of a multipart/mixed body with this boundary. kCorrupt: malformed body.
Result<std::vector<Value>> ParseMultipart(std::string_view body, std::string_view boundary,
                                          Sender sender = Sender::kStore);

}  // namespace dynamo::ctl
