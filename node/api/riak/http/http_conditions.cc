#include "node/api/riak/http/http_conditions.h"

#include <algorithm>

#include "node/api/riak/http/http_content.h"
#include "node/env/handler/entity_tag.h"
#include "node/env/handler/request_handler.h"

namespace dynamo {
namespace {

namespace beast_http = boost::beast::http;

// A substring search is enough, since tags are too long to occur within others by chance.
bool Names(std::string_view tags, std::string_view tag) { return tags == "*" || tags.find(tag) != tags.npos; }

// HTTP dates have a precision of one second.
bool IsLater(WallMicros a, WallMicros b) { return a / 1'000'000 > b / 1'000'000; }

}  // namespace

std::optional<Validators> ValidatorsOf(const Object& object, std::optional<std::string_view> vtag) {
  if (object.never_written() || object.deleted()) return std::nullopt;
  if (vtag) {
    const auto found = std::ranges::find_if(object.siblings,
                                            [&vtag](const Sibling& sibling) { return EntityTagOf(sibling) == *vtag; });
    if (found == object.siblings.end()) return std::nullopt;
    return Validators{std::string(*vtag), found->last_modified_us};
  }
  const auto latest = std::ranges::max_element(object.siblings, {}, &Sibling::last_modified_us);
  return Validators{EntityTagOf(object), latest->last_modified_us};
}

Result<HttpConditions> ConditionsFrom(const HttpRequest& request) {
  for (const std::string name : {"If-Match", "X-Riak-If-Not-Modified"}) {
    if (request.count(name) > 0 && request[name].empty())
      return Fail(Errc::kInvalidArgument, name + " is empty; for a key that has no value, send If-None-Match: *");
  }
  // No key has this tag, so the write would replace any value.
  if (request[beast_http::field::if_none_match] == R"("*")")
    return Fail(Errc::kInvalidArgument, "send If-None-Match: * without quotes");
  HttpConditions out;
  out.match = request[beast_http::field::if_match];
  out.none_match = request[beast_http::field::if_none_match];
  const std::string_view unmodified = request[beast_http::field::if_unmodified_since];
  out.unmodified_since = ParseHttpDate(unmodified);
  if (!unmodified.empty() && !out.unmodified_since) {
    return Fail(Errc::kInvalidArgument, "If-Unmodified-Since must be a date such as 'Tue, 15 Nov 1994 12:45:26 GMT'");
  }
  if (request.method() == beast_http::verb::get || request.method() == beast_http::verb::head) {
    out.modified_since = ParseHttpDate(request[beast_http::field::if_modified_since]);
  }
  return out;
}

Precondition Check(const HttpConditions& conditions, const std::optional<Validators>& now) {
  // A date is evaluated only if there is no tag, which is more precise.
  if (!conditions.match.empty()) {
    if (!now || !Names(conditions.match, now->tag)) return Precondition::kFails;
  } else if (now && conditions.unmodified_since && IsLater(now->last_modified_us, *conditions.unmodified_since)) {
    return Precondition::kFails;
  }
  if (!now) return Precondition::kHolds;
  const bool unchanged = conditions.none_match.empty()
                             ? conditions.modified_since && !IsLater(now->last_modified_us, *conditions.modified_since)
                             : Names(conditions.none_match, now->tag);
  return unchanged ? Precondition::kUnchanged : Precondition::kHolds;
}

}  // namespace dynamo
