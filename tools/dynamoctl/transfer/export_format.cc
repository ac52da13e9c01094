#include "tools/dynamoctl/transfer/export_format.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <ctime>
#include <utility>

#include "common/base/http_date.h"
#include "common/base/text.h"
#include "tools/dynamoctl/redis_keys.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

constexpr char kExportFormat[] = "dynamo-export";
constexpr int64_t kExportVersion = 1;

void SetText(const std::string& name, const std::string& bytes, json::object* out) {
  if (FindInvalidUtf8(bytes) == std::string::npos) {
    (*out)[name] = bytes;
  } else {
    (*out)[name + "Base64"] = Base64Encode(bytes);
  }
}

// Omits the member if there is nothing in it.
void SetOptional(const std::string& name, const std::string& text, json::object* out) {
  if (!text.empty()) SetText(name, text, out);
}
void SetOptional(const std::string& name, json::array list, json::object* out) {
  if (!list.empty()) (*out)[name] = std::move(list);
}

json::array PairsToJson(const std::vector<std::pair<std::string, std::string>>& pairs, const std::string& name) {
  json::array out;
  for (const auto& [first, second] : pairs) {
    json::object one;
    SetText(name, first, &one);
    SetText("value", second, &one);
    out.push_back(std::move(one));
  }
  return out;
}

// "Tue, 15 Nov 1994 12:45:26 GMT" -> "1994-11-15T12:45:26Z". Another text stays as it is.
std::string IsoTime(const std::string& http_date) {
  const std::optional<WallMicros> time = ParseHttpDate(http_date);
  if (!time) return http_date;
  return fmt::format("{:%FT%TZ}", fmt::gmtime(static_cast<std::time_t>(*time / 1'000'000)));
}

json::object ValueToJson(const Value& value) {
  json::object out;
  SetText("value", value.data, &out);
  SetText("contentType", value.content_type, &out);
  SetOptional("charset", value.charset, &out);
  SetOptional("contentEncoding", value.content_encoding, &out);
  SetOptional("metadata", PairsToJson(value.metadata, "name"), &out);
  SetOptional("indexes", PairsToJson(value.indexes, "field"), &out);
  json::array links;
  for (const Link& link : value.links) {
    json::object one;
    SetText("bucket", link.bucket, &one);
    SetText("key", link.key, &one);
    SetText("tag", link.tag, &one);
    links.push_back(std::move(one));
  }
  SetOptional("links", std::move(links), &out);
  SetOptional("lastModified", IsoTime(value.last_modified), &out);
  return out;
}

json::object ToObject(const ExportBegin& begin) {
  json::array types;
  for (const StoredType& type : begin.types) {
    json::object one{{"name", type.name}, {"n_val", type.n_val}};
    if (type.datatype.empty()) {
      one["last_write_wins"] = type.last_write_wins;
    } else {
      one["datatype"] = type.datatype;
    }
    if (type.synced) one["synced"] = true;
    if (type.consistent) one["consistent"] = true;
    types.push_back(std::move(one));
  }
  return {{"format", kExportFormat}, {"version", kExportVersion}, {"types", std::move(types)}};
}

json::object ToObject(const StoredBucket& stored) {
  json::object out;
  SetText("type", stored.type, &out);
  SetText("bucket", stored.bucket, &out);
  out["properties"] = stored.properties;
  return out;
}

// For people and their programs; import does not read it.
json::object RedisToJson(const RedisKeySummary& key) {
  json::object out{{"database", key.database}, {"kind", key.kind}};
  SetText("name", key.name, &out);
  if (key.expires_at_ms != 0) out["expiresAtMs"] = key.expires_at_ms;
  if (key.count != 0) out["count"] = key.count;
  if (key.kind == "hash") SetOptional("fields", PairsToJson(key.fields, "name"), &out);
  if (key.kind != "set") return out;
  json::array members;
  for (const auto& [name, nothing] : key.fields)
    SetText("name", name, &members.emplace_back(json::object()).get_object());
  SetOptional("members", std::move(members), &out);
  return out;
}

json::object ToObject(const StoredObject& object) {
  json::object out;
  SetText("type", object.name.type, &out);
  SetText("bucket", object.name.bucket, &out);
  SetText("key", object.name.key, &out);
  if (object.datatype.empty()) {
    if (const auto key = SummarizeRedisKey(object.name, object.siblings)) out["redis"] = RedisToJson(*key);
    json::array siblings;
    for (const Value& value : object.siblings) siblings.push_back(ValueToJson(value));
    out["siblings"] = std::move(siblings);
  } else {
    out["datatype"] = object.datatype;
    out["value"] = object.data;
  }
  return out;
}

json::object ToObject(const ExportEnd& end) { return {{"objects", end.objects}, {"failed", end.failed}}; }

// Reads members of JSON objects; remembers the first one that is missing or wrong.
class Members {
 public:
  explicit Members(const json::object& object) : object_(object) {}

  std::string Text(const std::string& name, bool required = true) {
    if (const json::value* text = object_.if_contains(name); text != nullptr && text->is_string()) {
      return std::string(text->get_string());
    }
    const json::value* encoded = object_.if_contains(name + "Base64");
    if (encoded != nullptr && encoded->is_string()) {
      if (const auto bytes = Base64Decode(std::string_view(encoded->get_string()))) return *bytes;
    }
    if (required || encoded != nullptr || object_.contains(name)) Miss(name);
    return "";
  }

  // Whether an optional member is true.
  bool Has(const std::string& name) const {
    const json::value* flag = object_.if_contains(name);
    return flag != nullptr && *flag == true;
  }

  // 0: there is none.
  int64_t Number(const std::string& name) const {
    const json::value* number = object_.if_contains(name);
    return number != nullptr && number->is_int64() ? number->get_int64() : 0;
  }

  // Calls `use` for each object of an optional list.
  template <class Use>
  void ForEach(const std::string& name, Use use) {
    const json::value* list = object_.if_contains(name);
    if (list == nullptr) return;
    if (!list->is_array()) return Miss(name);
    for (const json::value& one : list->get_array()) {
      if (!one.is_object()) return Miss(name);
      Members members(one.get_object());
      use(members);
      if (!members.missing_.empty()) return Miss(members.missing_);
    }
  }

  void Miss(const std::string& name) {
    if (missing_.empty()) missing_ = name;
  }
  const std::string& missing() const { return missing_; }

 private:
  const json::object& object_;
  std::string missing_;
};

Value ValueIn(Members& members) {
  Value value;
  value.data = members.Text("value");
  value.content_type = members.Text("contentType", /*required=*/false);
  if (value.content_type.empty()) value.content_type = "application/octet-stream";
  value.charset = members.Text("charset", /*required=*/false);
  value.content_encoding = members.Text("contentEncoding", /*required=*/false);
  value.last_modified = members.Text("lastModified", /*required=*/false);
  members.ForEach("metadata", [&](Members& one) { value.metadata.emplace_back(one.Text("name"), one.Text("value")); });
  members.ForEach("indexes", [&](Members& one) { value.indexes.emplace_back(one.Text("field"), one.Text("value")); });
  members.ForEach("links",
                  [&](Members& one) { value.links.push_back({one.Text("bucket"), one.Text("key"), one.Text("tag")}); });
  std::ranges::sort(value.metadata);
  std::ranges::sort(value.indexes);
  std::ranges::sort(value.links);
  return value;
}

// Whether `data` is the value of such a counter or set.
bool IsValueOf(const std::string& datatype, const json::value& data) {
  if (datatype == "counter") return data.is_int64();
  const auto is_text = [](const json::value& element) { return element.is_string(); };
  return (datatype == "set" || datatype == "gset") && data.is_array() && std::ranges::all_of(data.get_array(), is_text);
}

ExportLine ObjectFrom(const json::object& object, Members& members) {
  StoredObject stored;
  stored.name = {members.Text("type"), members.Text("bucket"), members.Text("key")};
  if (!object.contains("datatype")) {
    members.ForEach("siblings", [&](Members& one) { stored.siblings.push_back(ValueIn(one)); });
    if (stored.siblings.empty()) members.Miss("siblings");
    return stored;
  }
  stored.datatype = members.Text("datatype");
  const json::value* data = object.if_contains("value");
  if (data != nullptr && IsValueOf(stored.datatype, *data)) {
    stored.data = *data;
  } else {
    members.Miss("value");
  }
  return stored;
}

Result<ExportLine> BeginFrom(const json::object& object) {
  const json::value* version = object.if_contains("version");
  if (object.at("format") != kExportFormat || version == nullptr || !version->is_int64()) {
    return Fail(Errc::kInvalidArgument, "\"format\" or \"version\" is wrong");
  }
  if (version->get_int64() > kExportVersion) {
    return Fail(Errc::kUnsupported, "the file was written by a later release; import it with that release");
  }
  ExportBegin begin;
  Members members(object);
  members.ForEach("types", [&](Members& one) {
    begin.types.push_back({one.Text("name"), one.Text("datatype", /*required=*/false), one.Has("last_write_wins"),
                           one.Number("n_val"), one.Has("synced"), one.Has("consistent")});
  });
  if (members.missing().empty()) return begin;
  return Fail(Errc::kInvalidArgument, fmt::format("\"{}\" is missing or malformed", members.missing()));
}

}  // namespace

std::string ToJson(const ExportLine& line) {
  return std::visit([](const auto& one) { return json::serialize(ToObject(one)); }, line);
}

Result<ExportLine> ParseExportLine(std::string_view line) {
  boost::system::error_code error;
  const json::value parsed = json::parse(line, error);
  if (error || !parsed.is_object()) {
    return Fail(Errc::kInvalidArgument, fmt::format("expected one JSON document per line: {}",
                                                    error ? error.message() : "this one is not an object"));
  }
  const json::object& object = parsed.get_object();
  if (object.contains("format")) return BeginFrom(object);
  Members members(object);
  ExportLine out;
  const json::value *objects = object.if_contains("objects"), *properties = object.if_contains("properties");
  if (objects != nullptr && objects->is_int64()) {
    const json::value* failed = object.if_contains("failed");
    const bool any_failed = failed != nullptr && failed->is_int64();
    out = ExportEnd{static_cast<uint64_t>(objects->get_int64()),
                    any_failed ? static_cast<uint64_t>(failed->get_int64()) : 0};
  } else if (properties != nullptr && properties->is_object()) {
    out = StoredBucket{members.Text("type"), members.Text("bucket"), properties->get_object()};
  } else {
    out = ObjectFrom(object, members);
  }
  if (members.missing().empty()) return out;
  return Fail(Errc::kInvalidArgument, fmt::format("\"{}\" is missing or malformed", members.missing()));
}

}  // namespace dynamo::ctl
