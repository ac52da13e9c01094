#include "tools/dynamoctl/object_value.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <tuple>

#include "common/base/text.h"
#include "node/core/redis/key_metadata.h"

namespace dynamo::ctl {
namespace {

constexpr std::string_view kMetaPrefix = "X-Riak-Meta-", kIndexPrefix = "x-riak-index-";

// Headers with a meaning of their own, in lower case.
constexpr std::string_view kHttpHeaders[] = {"accept-ranges",
                                             "age",
                                             "allow",
                                             "cache-control",
                                             "connection",
                                             "date",
                                             "etag",
                                             "expires",
                                             "keep-alive",
                                             "location",
                                             "pragma",
                                             "server",
                                             "strict-transport-security",
                                             "trailer",
                                             "transfer-encoding",
                                             "upgrade",
                                             "vary",
                                             "via"};

// Whether Riak sends a header as the metadata of an object.
bool IsMetadata(std::string_view name) {
  const auto same = [name](std::string_view known) { return SameWord(name, known); };
  const auto begins = [name](std::string_view prefix) { return SameWord(name.substr(0, prefix.size()), prefix); };
  return !begins("Content-") && !begins("X-Riak-") && std::ranges::none_of(kHttpHeaders, same);
}

std::string Decoded(std::string_view text) { return PercentDecode(text, /*plus_is_space=*/false); }

// The rest of `name`; nullopt: it begins otherwise.
std::optional<std::string> AfterPrefix(std::string_view name, std::string_view prefix) {
  if (!SameWord(name.substr(0, prefix.size()), prefix)) return std::nullopt;
  return std::string(name.substr(prefix.size()));
}

// Removes and returns the text before `mark`, and removes the mark.
std::string_view TakeUpTo(std::string_view mark, std::string_view* rest) {
  const size_t end = std::min(rest->find(mark), rest->size());
  const std::string_view taken = rest->substr(0, end);
  rest->remove_prefix(std::min(end + mark.size(), rest->size()));
  return taken;
}

void SetContentType(std::string_view header, Value* value) {
  static constexpr std::string_view kCharset = "charset=";
  const size_t semicolon = header.rfind(';');
  const std::string_view last = semicolon == std::string_view::npos ? "" : Trimmed(header.substr(semicolon + 1));
  const bool has_charset = SameWord(last.substr(0, kCharset.size()), kCharset);
  value->content_type = Trimmed(has_charset ? header.substr(0, semicolon) : header);
  if (has_charset) value->charset = last.substr(kCharset.size());
  std::erase(value->charset, '"');
}

// Appends the links of `</buckets/b/keys/k>; riaktag="t", </riak/b/k>; riaktag="t", </buckets/b>; rel="up"`. The last
// one leads to the bucket of the object itself.
Status AppendLinks(std::string_view header, std::vector<Link>* links) {
  while (!Trimmed(header).empty()) {
    TakeUpTo("<", &header);
    std::string_view path = TakeUpTo(">", &header);
    std::string_view parameters = TakeUpTo(",", &header);
    if (parameters.find("riaktag") == std::string_view::npos) continue;
    TakeUpTo("riaktag=\"", &parameters);
    TakeUpTo("/", &path);
    const bool old_form = TakeUpTo("/", &path) == "riak";
    Link link;
    // Riak writes a blank as +.
    link.bucket = PercentDecode(TakeUpTo("/", &path));
    if (!old_form) TakeUpTo("/", &path);
    link.key = PercentDecode(path);
    link.tag = PercentDecode(TakeUpTo("\"", &parameters));
    if (link.bucket.empty() || link.key.empty()) return Fail(Errc::kCorrupt, "malformed Link header from the node");
    links->push_back(std::move(link));
  }
  return {};
}

// An item whose name begins with '*' is percent-encoded. Others have several values, separated by a comma and a blank.
void AppendIndexes(const std::string& field, std::string_view values, Value* value) {
  if (field.starts_with('*')) {
    value->indexes.emplace_back(Decoded(field.substr(1)), Decoded(values));
    return;
  }
  while (!values.empty()) value->indexes.emplace_back(field, Trimmed(TakeUpTo(", ", &values)));
}

// Encodes what a header cannot carry as it is.
std::pair<std::string, std::string> HeaderOf(std::string_view prefix, std::string_view name, std::string_view value) {
  const auto is_plain = [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '-' || c == '_';
  };
  const auto is_control = [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7f; };
  const bool plain = std::ranges::all_of(name, is_plain) && std::ranges::none_of(value, is_control) && !value.empty() &&
                     Trimmed(value) == value && value.find(", ") == std::string_view::npos;
  if (plain) return {fmt::format("{}{}", prefix, name), std::string(value)};
  return {fmt::format("{}*{}", prefix, PercentEncode(name)), PercentEncode(value)};
}

// nginx drops a header with '_' or '*' in its name, and passes the rest of the request. So the node gets such headers a
// second time in Client-Metadata, unless that would take the request past the node's limit for headers.
void RepeatWhatProxiesDrop(http::Headers* headers) {
  constexpr size_t kHeaderBytesMax = 48 << 10;  // Of 64 KiB, which include the path and the context.
  std::string packed;
  size_t bytes = 0;
  for (const auto& [name, text] : *headers) {
    bytes += name.size() + text.size() + std::string_view(": \r\n").size();
    if (name.find_first_of("_*") == std::string::npos) continue;
    packed += fmt::format("{}{}={}", packed.empty() ? "" : "&", PercentEncode(name), PercentEncode(text));
  }
  if (!packed.empty() && bytes + packed.size() <= kHeaderBytesMax) headers->emplace_back("Client-Metadata", packed);
}

// Parses "Name: value" lines up to an empty line, then the data.
Result<Value> ParsePart(std::string_view part, Sender sender) {
  http::Headers headers;
  while (!part.empty()) {
    std::string_view line = TakeUpTo("\r\n", &part);
    if (line.empty()) break;
    const std::string_view name = TakeUpTo(":", &line);
    headers.emplace_back(name, TrimAscii(line));
  }
  return ValueFrom(headers, std::string(part), sender);
}

}  // namespace

bool SameValue(const Value& a, const Value& b) {
  const auto parts = [](const Value& value) {
    return std::tie(value.data, value.content_type, value.charset, value.content_encoding, value.metadata,
                    value.indexes, value.links, value.deleted);
  };
  return parts(a) == parts(b);
}

std::string FullContentType(const Value& value) {
  return value.charset.empty() ? value.content_type : value.content_type + "; charset=" + value.charset;
}

Result<Value> ValueFrom(const http::Headers& headers, std::string data, Sender sender) {
  Value value;
  value.data = std::move(data);
  for (const auto& [name, text] : headers) {
    if (SameWord(name, "Content-Type")) {
      SetContentType(text, &value);
    } else if (SameWord(name, "Content-Encoding")) {
      value.content_encoding = text;
    } else if (SameWord(name, "Last-Modified")) {
      value.last_modified = text;
    } else if (SameWord(name, "X-Riak-Deleted")) {
      value.deleted = true;
    } else if (SameWord(name, "Link")) {
      if (Status linked = AppendLinks(text, &value.links); !linked) return Fail(linked.error());
    } else if (const auto meta = AfterPrefix(name, kMetaPrefix)) {
      const bool encoded = meta->starts_with('*');
      value.metadata.emplace_back(encoded ? Decoded(meta->substr(1)) : *meta, encoded ? Decoded(text) : text);
    } else if (const auto field = AfterPrefix(name, kIndexPrefix)) {
      AppendIndexes(*field, text, &value);
    } else if (sender == Sender::kRiak && IsMetadata(name)) {
      value.metadata.emplace_back(name, text);
    }
  }
  // A proxy may change the case of a header's name. Without this entry a hash would be taken for a string.
  for (auto& entry : value.metadata) {
    if (SameWord(entry.first, redis::kMetadataName)) entry.first = redis::kMetadataName;
  }
  std::ranges::sort(value.metadata);
  std::ranges::sort(value.indexes);
  std::ranges::sort(value.links);
  return value;
}

http::Headers HeadersOf(const Value& value) {
  http::Headers headers{{"Content-Type", FullContentType(value)}};
  if (!value.content_encoding.empty()) headers.emplace_back("Content-Encoding", value.content_encoding);
  for (const auto& [name, text] : value.metadata) headers.push_back(HeaderOf(kMetaPrefix, name, text));
  for (const auto& [field, text] : value.indexes) headers.push_back(HeaderOf(kIndexPrefix, field, text));
  for (const Link& link : value.links) {
    headers.emplace_back("Link", fmt::format("</buckets/{}/keys/{}>; riaktag=\"{}\"", PercentEncode(link.bucket),
                                             PercentEncode(link.key), PercentEncode(link.tag)));
  }
  RepeatWhatProxiesDrop(&headers);
  return headers;
}

std::string BoundaryOf(std::string_view content_type) {
  TakeUpTo("boundary=", &content_type);
  return std::string(content_type);
}

Result<std::vector<Value>> ParseMultipart(std::string_view body, std::string_view boundary, Sender sender) {
  const std::string mark = fmt::format("\r\n--{}", boundary);
  std::vector<Value> out;
  size_t at = body.find(mark);
  while (at != std::string_view::npos) {
    const size_t begin = at + mark.size();
    if (body.substr(begin, 2) == "--") return out;
    const size_t end = body.find(mark, begin);
    if (body.substr(begin, 2) != "\r\n" || end == std::string_view::npos) break;
    auto value = ParsePart(body.substr(begin + 2, end - begin - 2), sender);
    if (!value) return Fail(value.error());
    out.push_back(std::move(*value));
    at = end;
  }
  return Fail(Errc::kCorrupt, "malformed multipart response from the node");
}

}  // namespace dynamo::ctl
