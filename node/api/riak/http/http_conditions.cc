#include "node/api/riak/http/http_conditions.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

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

// Several lines of a header are one list.
Result<std::string> TagsIn(const HttpRequest& request, std::string_view header) {
  std::string tags;
  const auto [first, last] = request.equal_range(header);
  for (const auto& line : std::ranges::subrange(first, last)) {
    if (line.value() == "*") return "*";
    // No key has this tag, and the client has meant the wildcard.
    if (line.value() == R"("*")") return Fail(Errc::kInvalidArgument, fmt::format("send {}: * without quotes", header));
    if (!tags.empty()) tags += ", ";
    tags += line.value();
  }
  return tags;
}

// As from a client that has put a variable without a value into the header.
bool IsBlank(std::string_view tags) { return tags.find_first_not_of("\", \t") == tags.npos; }

tl::unexpected<Error> BlankHeader(std::string_view header) {
  return Fail(Errc::kInvalidArgument,
              fmt::format("{} is empty; for a key that has no value, send If-None-Match: *", header));
}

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
  constexpr std::string_view kIfMatch = "If-Match", kIfNotModified = "X-Riak-If-Not-Modified";
  Result<std::string> match = TagsIn(request, kIfMatch);
  if (!match) return Fail(std::move(match.error()));
  if (request.count(kIfMatch) > 0 && IsBlank(*match)) return BlankHeader(kIfMatch);
  if (request.count(kIfNotModified) > 0 && IsBlank(request[kIfNotModified])) return BlankHeader(kIfNotModified);
  Result<std::string> none_match = TagsIn(request, "If-None-Match");
  if (!none_match) return Fail(std::move(none_match.error()));
  HttpConditions out;
  out.match = *std::move(match);
  out.none_match = *std::move(none_match);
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
