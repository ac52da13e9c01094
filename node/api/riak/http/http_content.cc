#include "node/api/riak/http/http_content.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/beast/core/string.hpp>
#include <map>
#include <optional>

#include "common/base/hash.h"
#include "common/base/text.h"
#include "node/api/riak/http/http_route.h"
#include "node/api/riak/riak_values.h"

namespace dynamo {
namespace {

namespace beast_http = boost::beast::http;

constexpr std::string_view kMetaPrefix = "X-Riak-Meta-";
constexpr std::string_view kIndexPrefix = "x-riak-index-";  // In lower case as in Riak, since some clients compare it.
// Longer lists are split into several headers of the same name. Most programs accept 64 KiB per header.
constexpr size_t kListBytesMax = 32u << 10;
// Each value is stored with the name of its index, so a header of 64 KiB could make an object of 300 MB.
constexpr size_t kIndexBytesMax = 4u << 20;

std::optional<std::string> AfterPrefix(std::string_view name, std::string_view prefix) {
  if (name.size() < prefix.size() || !boost::beast::iequals(name.substr(0, prefix.size()), prefix)) {
    return std::nullopt;
  }
  return std::string(name.substr(prefix.size()));
}

// Splits "text/plain; charset=utf-8" into type and charset. Other parameters stay with the type.
void SplitContentType(std::string_view header, Content* content) {
  static constexpr std::string_view kCharset = "charset=";
  content->content_type = TrimAscii(header);
  const size_t semicolon = header.rfind(';');
  if (semicolon == std::string_view::npos) return;
  const std::string_view last = TrimAscii(header.substr(semicolon + 1));
  if (last.size() <= kCharset.size() || ToLower(last.substr(0, kCharset.size())) != kCharset) return;
  content->content_type = TrimAscii(header.substr(0, semicolon));
  content->charset = Unquoted(last.substr(kCharset.size()));
}

tl::unexpected<Error> InvalidLink() {
  return Fail(Errc::kInvalidArgument,
              "Invalid Link header. Links must be of the form\n</buckets/BUCKET/keys/KEY>; riaktag=\"TAG\"");
}

// Removes and returns the text up to the next `end` that is not within quotes.
std::string_view TakeUpTo(char end, std::string_view* rest) {
  size_t at = 0;
  for (bool quoted = false; at < rest->size() && (quoted || (*rest)[at] != end); ++at) {
    if ((*rest)[at] == '"') quoted = !quoted;
  }
  const std::string_view taken = rest->substr(0, at);
  rest->remove_prefix(std::min(at + 1, rest->size()));
  return taken;
}

// Removes `</path>; riaktag="tag"` from the front of `rest` and parses it. nullopt: the link to the bucket.
Result<std::optional<Content::Link>> TakeLink(std::string_view* rest) {
  *rest = TrimAscii(*rest);
  const size_t close = rest->find('>');
  if (!rest->starts_with("</") || close == std::string_view::npos) return InvalidLink();
  const HttpRoute route = ParseTarget(rest->substr(1, close - 1));
  rest->remove_prefix(close + 1);
  std::string_view parameters = TakeUpTo(',', rest);
  std::optional<std::string> tag;
  bool up = false;
  while (!parameters.empty()) {
    const std::string_view parameter = TakeUpTo(';', &parameters);
    const size_t equals = std::min(parameter.find('='), parameter.size());
    const std::string name = ToLower(TrimAscii(parameter.substr(0, equals)));
    const std::string_view value = TrimAscii(parameter.substr(std::min(equals + 1, parameter.size())));
    if (value.starts_with('"') && (value.size() < 2 || !value.ends_with('"'))) return InvalidLink();
    if (name == "riaktag") tag = PercentDecode(Unquoted(value));
    if (name == "rel") up = ToLower(Unquoted(value)) == "up";
  }
  if (!tag && up && route.kind != HttpRoute::Kind::kObject) return std::nullopt;
  // Stored links have no field for a bucket type.
  if (!tag || route.kind != HttpRoute::Kind::kObject || route.key.type != "default") return InvalidLink();
  return Content::Link{route.key.bucket, route.key.key, std::move(*tag)};
}

// A percent-encoded header. Its name begins with '*', and not ends, since clients look at the end of the names
// of index fields.
std::pair<std::string, std::string> Encoded(std::string_view prefix, std::string_view name, std::string_view value) {
  return {std::string(prefix) + "*" + PercentEncode(name), PercentEncode(value)};
}

std::string Decoded(std::string_view text) { return PercentDecode(text, /*plus_is_space=*/false); }

bool IsPlainName(std::string_view name) {
  return std::ranges::all_of(name, [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
           std::string_view("!#$%&'+-.^_`|~").find(c) != std::string_view::npos;
  });
}
bool IsPlainValue(std::string_view value) {
  return TrimAscii(value) == value && std::ranges::none_of(value, IsControl);
}

// Appends to the list `name: item, item, ...`.
void AppendItem(const std::string& name, const std::string& item, HeaderList* out) {
  if (out->empty() || out->back().first != name || out->back().second.size() + item.size() > kListBytesMax) {
    out->emplace_back(name, item);
  } else {
    out->back().second += ", " + item;
  }
}

void AppendLinks(const Content& content, const ObjectKey& key, HeaderList* out) {
  const std::string type = key.type == "default" ? "" : "/types/" + PercentEncode(key.type);
  AppendItem("Link", fmt::format("<{}/buckets/{}>; rel=\"up\"", type, PercentEncode(key.bucket)), out);
  for (const Content::Link& link : content.links) {
    AppendItem("Link",
               fmt::format("</buckets/{}/keys/{}>; riaktag=\"{}\"", PercentEncode(link.bucket), PercentEncode(link.key),
                           PercentEncode(link.tag)),
               out);
  }
}

// Splits at commas followed by a space; a comma within a value has no space after it.
std::vector<std::string> SplitIndexValues(std::string_view header) {
  std::vector<std::string> values;
  while (!header.empty()) {
    const auto separates = [](char first, char second) { return first == ',' && (second == ' ' || second == '\t'); };
    const auto comma = static_cast<size_t>(std::ranges::adjacent_find(header, separates) - header.begin());
    values.emplace_back(TrimAscii(header.substr(0, comma)));
    header.remove_prefix(std::min(header.size(), comma + 2));
  }
  return values;
}

void AppendMetadata(const Content& content, HeaderList* out) {
  for (const auto& [name, value] : content.user_metadata) {
    const bool prefixed = AfterPrefix(name, kMetaPrefix).has_value();
    const std::string full = prefixed ? name : std::string(kMetaPrefix) + name;
    if (IsPlainName(full) && IsPlainValue(value)) {
      out->emplace_back(full, value);
    } else {
      out->push_back(Encoded(kMetaPrefix, full.substr(kMetaPrefix.size()), value));
    }
  }
  const std::multimap<std::string, std::string> by_field(content.indexes.begin(), content.indexes.end());
  for (const auto& [field, value] : by_field) {
    const bool one_item = !value.empty() && SplitIndexValues(value).size() == 1;
    if (IsPlainName(field) && IsPlainValue(value) && one_item) {
      AppendItem(std::string(kIndexPrefix) + field, value, out);
    } else {
      out->push_back(Encoded(kIndexPrefix, field, value));
    }
  }
}

// Proxies drop headers with '_' or '*' in their names, and all indexes have the former. So these headers may come in
// one, as NAME=VALUE&NAME=VALUE, percent-encoded. They replace headers of the same names.
Status UnpackMetadata(HttpRequest* request) {
  HeaderList unpacked;
  for (std::string_view rest = (*request)["Client-Metadata"]; !rest.empty();) {
    const std::string_view pair = rest.substr(0, rest.find('&'));
    rest.remove_prefix(std::min(rest.size(), pair.size() + 1));
    const size_t equals = pair.find('=');
    std::string name = PercentDecode(pair.substr(0, equals));
    if (equals == std::string_view::npos || !(AfterPrefix(name, kMetaPrefix) || AfterPrefix(name, kIndexPrefix))) {
      return Fail(Errc::kInvalidArgument, "Client-Metadata: expected X-Riak-Meta-NAME=VALUE&X-Riak-Index-NAME=VALUE");
    }
    unpacked.emplace_back(std::move(name), PercentDecode(pair.substr(equals + 1)));
  }
  for (const auto& [name, value] : unpacked) request->erase(name);
  for (const auto& [name, value] : unpacked) request->insert(name, value);
  return {};
}

}  // namespace

Result<std::vector<Content::Link>> ParseLinks(std::string_view header) {
  std::vector<Content::Link> out;
  while (!TrimAscii(header).empty()) {
    auto link = TakeLink(&header);
    if (!link) return Fail(link.error());
    if (*link) out.push_back(std::move(**link));
  }
  return out;
}

Result<Content> ContentFromHttp(HttpRequest request) {
  if (Status unpacked = UnpackMetadata(&request); !unpacked) return Fail(unpacked.error());
  Content content;
  const auto type = request.find(beast_http::field::content_type);
  if (type == request.end() || type->value().empty()) {
    return Fail(Errc::kInvalidArgument, "Missing Content-Type request header");
  }
  SplitContentType(type->value(), &content);
  content.content_encoding = request[beast_http::field::content_encoding];
  size_t index_bytes = 0;
  for (const auto& field : request) {
    const std::string_view name = field.name_string(), value = field.value();
    if (auto meta = AfterPrefix(name, kMetaPrefix)) {
      const bool encoded = meta->starts_with('*');
      content.user_metadata.emplace_back(encoded ? Decoded(meta->substr(1)) : std::move(*meta),
                                         encoded ? Decoded(value) : std::string(value));
    } else if (const auto index = AfterPrefix(name, kIndexPrefix)) {
      if (index->starts_with('*')) {
        content.indexes.emplace_back(Decoded(index->substr(1)), Decoded(value));
        continue;
      }
      std::vector<std::string> values = SplitIndexValues(value);
      index_bytes += values.size() * index->size() + value.size();
      if (index_bytes > kIndexBytesMax) {
        return Fail(Errc::kTooLarge, fmt::format("the index entries have more than {} bytes; the name of an index "
                                                 "counts once for each value",
                                                 kIndexBytesMax));
      }
      for (std::string& one : values) content.indexes.emplace_back(*index, std::move(one));
    } else if (field.name() == beast_http::field::link) {
      auto links = ParseLinks(field.value());
      if (!links) return Fail(links.error());
      content.links.insert(content.links.end(), links->begin(), links->end());
    }
  }
  if (auto normal = NormalizeContent(&content); !normal) return Fail(normal.error());
  content.value = std::move(request.body());
  return content;
}

HeaderList HeadersOf(const Sibling& sibling, const ObjectKey& key) {
  const Content& content = sibling.content;
  HeaderList out;
  std::string type = content.content_type.empty() ? "application/octet-stream" : content.content_type;
  if (!content.charset.empty()) type += "; charset=" + content.charset;
  out.emplace_back("Content-Type", std::move(type));
  if (!content.content_encoding.empty()) out.emplace_back("Content-Encoding", content.content_encoding);
  AppendLinks(content, key, &out);
  if (sibling.tombstone) out.emplace_back("X-Riak-Deleted", "true");
  AppendMetadata(content, &out);
  return out;
}

std::string BoundaryFor(const std::vector<const Sibling*>& siblings) {
  for (uint64_t seed = 0;; ++seed) {
    std::string all;
    for (const Sibling* sibling : siblings) all += EntityTagOf(*sibling);
    std::string boundary = ToHex(HashOf(all, seed)).substr(0, 27);
    const bool clashes = std::any_of(siblings.begin(), siblings.end(), [&boundary](const Sibling* sibling) {
      return sibling->content.value.find(boundary) != std::string::npos;
    });
    if (!clashes) return boundary;
  }
}

std::string MultipartBody(const std::vector<const Sibling*>& siblings, const ObjectKey& key,
                          std::string_view boundary) {
  std::string out;
  for (const Sibling* sibling : siblings) {
    out += fmt::format("\r\n--{}\r\n", boundary);
    // AddHeader, which needs a response, replaces bytes that could end the header.
    HttpResponse part;
    for (const auto& [name, value] : HeadersOf(*sibling, key)) AddHeader(part, name, value);
    // Without quotes, since clients send it back as `vtag`.
    AddHeader(part, "Etag", EntityTagOf(*sibling));
    AddHeader(part, "Last-Modified", HttpDate(sibling->last_modified_us));
    for (const auto& field : part) {
      out += fmt::format("{}: {}\r\n", std::string_view(field.name_string()), std::string_view(field.value()));
    }
    out += "\r\n";
    out += sibling->content.value;
  }
  out += fmt::format("\r\n--{}--\r\n", boundary);
  return out;
}

}  // namespace dynamo
