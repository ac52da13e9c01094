#include "node/api/riak/http/http_listing.h"

#include <fmt/format.h>

#include <boost/locale/utf.hpp>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/text.h"
#include "node/api/riak/http/http_api.h"
#include "node/api/riak/http/http_properties.h"
#include "node/api/riak/listing.h"
#include "node/api/riak/riak_values.h"

namespace dynamo {
namespace {

namespace utf = boost::locale::utf;

constexpr const char* kPercentEncodedNames = "percent_encoded_names";

// Appends `text` as a JSON string; false: it is not UTF-8. Like Riak, writes other characters than ASCII as \uXXXX:
// some clients decode a stream in blocks, which may end within a character. Some also split it at each '}'.
bool AppendQuoted(std::string_view text, std::string* out) {
  *out += '"';
  for (const char *at = text.data(), *end = at + text.size(); at != end;) {
    const utf::code_point c = utf::utf_traits<char>::decode(at, end);
    if (!utf::is_valid_codepoint(c)) return false;
    if (c >= 0x20 && c < 0x7f && c != '"' && c != '\\' && c != '}') {
      *out += static_cast<char>(c);
      continue;
    }
    std::u16string units;
    utf::utf_traits<char16_t>::encode(c, std::back_inserter(units));
    for (const char16_t unit : units) *out += fmt::format("\\u{:04x}", static_cast<unsigned>(unit));
  }
  *out += '"';
  return true;
}

Error NotUtf8(std::string_view name) {
  return {Errc::kUnsupported, fmt::format("the name {} (percent-encoded) is not UTF-8, as JSON requires; "
                                          "add {}=true to the query, or list over Protocol Buffers",
                                          PercentEncode(name), kPercentEncodedNames)};
}

struct ListingOptions {
  bool stream = false;
  bool one_page = false;    // {"keys":[...],"next":"..."}: `next` is the value of `after` for the next page.
  bool properties = false;  // Whether the response includes those of the bucket.
  bool percent_encoded = false;
  std::optional<Duration> timeout;
};

// The body of a response, made page by page.
class ListingBody {
 public:
  ListingBody(Listing listing, std::string_view field, const ListingOptions& options)
      : listing_(std::move(listing)), stream_(options.stream), percent_encoded_(options.percent_encoded) {
    // Says so to clients, since Riak ignores the parameter.
    if (percent_encoded_) list_begin_ = fmt::format("\"{}\":true,", kPercentEncodedNames);
    list_begin_ += fmt::format("\"{}\":[", field);
  }

  // What comes before the first page. `properties`: {"props":{...}}, or empty.
  std::string Beginning(std::string properties) const {
    if (stream_) return properties;
    if (properties.empty()) return "{" + list_begin_;
    properties.pop_back();
    return properties + "," + list_begin_;
  }

  Async<Result<std::string>> NextPage() {
    const auto names = co_await listing_.Next();
    if (!names) co_return Fail(names.error());
    std::string list;
    for (const std::string& name : *names) {
      if (std::exchange(follows_, true)) list += ',';
      if (!AppendQuoted(percent_encoded_ ? PercentEncode(name) : name, &list)) {
        co_return Fail(NotUtf8(name));
      }
    }
    if (!stream_) co_return listing_.ended() ? list + "]}" : list;
    follows_ = false;
    std::string documents = list.empty() ? "" : Document(list);
    // As in Riak, the last list is empty.
    if (listing_.ended()) documents += Document("", percent_encoded_ && listing_.no_majority());
    co_return documents;
  }

  Async<BodyPart> NextPart() {
    using Then = BodyPart::Then;
    if (listing_.ended()) co_return BodyPart{"", Then::kEnd};
    auto page = co_await NextPage();
    if (page) co_return BodyPart{std::move(*page), listing_.ended() ? Then::kEnd : Then::kMore};
    std::string error = "{\"error\":";
    AppendQuoted(RiakErrorText(page.error()), &error);
    co_return BodyPart{error + "}", Then::kCut};
  }

  bool ended() const { return listing_.ended(); }

 private:
  std::string Document(std::string_view list, bool no_majority = false) const {
    return fmt::format("{{{}{}]{}}}", list_begin_, list, no_majority ? ",\"no_majority\":true" : "");
  }

  Listing listing_;
  std::string list_begin_;  // What each document has before its names, without the brace.
  bool stream_;
  bool percent_encoded_;
  bool follows_ = false;  // Whether the list has a name already.
};

Result<ListingOptions> ListingOptionsFrom(const HttpRoute& route, const std::string& field) {
  static constexpr std::string_view kKnown = " keys buckets after props timeout percent_encoded_names _ ";
  for (const auto& [name, value] : route.query) {
    if (name.find(' ') == std::string::npos && kKnown.find(" " + name + " ") != std::string_view::npos) continue;
    return Fail(Errc::kInvalidArgument, fmt::format("unknown query parameter '{}'", name));
  }
  ListingOptions options;
  const std::string form = ToLower(TrimAscii(route.Parameter(field).value_or("")));
  options.stream = form == "stream";
  options.one_page = form == "page";
  if (form != "true" && !options.stream && !options.one_page) {
    return Fail(Errc::kInvalidArgument, fmt::format("to list {0}, add {0}=true or {0}=stream to the query", field));
  }
  if (route.Parameter("after") && !options.one_page) {
    return Fail(Errc::kInvalidArgument, fmt::format("'after' needs {}=page", field));
  }
  const auto properties = FlagFrom(route, "props");
  if (!properties) return Fail(properties.error());
  options.properties = route.old_form && route.kind == HttpRoute::Kind::kKeys && properties->value_or(true);
  const auto percent_encoded = FlagFrom(route, kPercentEncodedNames);
  if (!percent_encoded) return Fail(percent_encoded.error());
  options.percent_encoded = percent_encoded->value_or(false);
  const auto common = ReadOptionsFrom(route);
  if (!common) return Fail(common.error());
  options.timeout = common->timeout;
  return options;
}

Async<HttpResponse> AnswerPage(const ApiEnv* env, ListRequest request, std::string field, bool percent_encoded) {
  const auto page = co_await env->listings->List(std::move(request));
  if (!page) co_return ErrorResponse(page.error());
  std::string body = percent_encoded ? fmt::format("{{\"{}\":true,", kPercentEncodedNames) : "{";
  body += fmt::format("\"{}\":[", field);
  for (const std::string& name : page->names) {
    if (!body.ends_with('[')) body += ',';
    if (!AppendQuoted(percent_encoded ? PercentEncode(name) : name, &body)) co_return ErrorResponse(NotUtf8(name));
  }
  body += ']';
  if (page->more) body += fmt::format(",\"next\":\"{}\"", PercentEncode(page->through));
  if (page->no_majority) body += ",\"no_majority\":true";
  co_return JsonResponse(HttpStatus::ok, body + "}");
}

}  // namespace

Async<HttpAnswer> AnswerListing(const ApiEnv* env, HttpRoute route, bool head) {
  const bool of_keys = route.kind == HttpRoute::Kind::kKeys;
  const char* const field = of_keys ? "keys" : "buckets";
  const auto options = ListingOptionsFrom(route, field);
  if (!options) co_return ErrorResponse(options.error());
  // Without a bucket, the handler would list buckets.
  if (auto valid = ValidateBucket(route.key, env->limits); of_keys && !valid) co_return ErrorResponse(valid.error());
  if (options->one_page) {
    ListRequest page{route.key.type, route.key.bucket, std::string(route.Parameter("after").value_or("")),
                     options->timeout};
    co_return co_await AnswerPage(env, std::move(page), field, options->percent_encoded);
  }
  std::string properties;
  if (options->properties || head) {
    const auto found = co_await env->handler->GetProperties(route.key.type, route.key.bucket);
    if (!found) co_return ErrorResponse(found.error());
    if (options->properties) properties = PropertiesToJson(*found, route.key);
  }
  ListRequest request{route.key.type, route.key.bucket, "", options->timeout};
  const auto gaps = options->stream && options->percent_encoded ? Listing::Gaps::kMarked : Listing::Gaps::kUnmarked;
  const auto body = std::make_shared<ListingBody>(Listing(env, std::move(request), gaps), field, *options);
  HttpAnswer answer = JsonResponse(HttpStatus::ok, body->Beginning(std::move(properties)));
  if (!head) {
    const auto first = co_await body->NextPage();
    if (!first) co_return ErrorResponse(first.error());
    answer.response.body() += *first;
    if (body->ended() && !options->stream) co_return answer;
  }
  answer.next = [body] { return body->NextPart(); };
  co_return answer;
}

}  // namespace dynamo
