#include "tools/dynamoctl/redis_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/serialize.hpp>
#include <chrono>
#include <ostream>
#include <random>
#include <string_view>
#include <utility>

#include "common/base/http_date.h"
#include "common/base/rfc3339.h"
#include "common/base/text.h"
#include "node/core/redis/commands.h"
#include "node/core/redis/key_name.h"
#include "node/core/redis/key_state.h"
#include "node/core/redis/numbers.h"
#include "tools/dynamoctl/output_text.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

constexpr WallMicros kMicroseconds = 1'000'000;
// A client's write that an import has not seen is younger than this, also by a clock that is a little slow.
constexpr WallMicros kUnseenWriteAgeMax = 60 * kMicroseconds;

ObjectName AsObjectName(ObjectKey key) { return {std::move(key.type), std::move(key.bucket), std::move(key.key)}; }

// The time that an export or HTTP names; 0: not known.
WallMicros TimeOfValue(const Value& value) {
  if (const auto exported = ParseRfc3339(value.last_modified)) return *exported;
  return ParseHttpDate(value.last_modified).value_or(0);
}

// Null if there is none.
const json::value& MemberOrNull(const json::value& object, std::string_view name) {
  static const json::value kNull;
  const json::value* member = object.is_object() ? object.get_object().if_contains(name) : nullptr;
  return member == nullptr ? kNull : *member;
}

// Of a string, or of {"base64": ...}.
std::string BytesIn(const json::value& text) {
  if (text.is_string()) return std::string(text.get_string());
  const json::value& encoded = MemberOrNull(text, "base64");
  return encoded.is_string() ? Base64Decode(std::string_view(encoded.get_string())).value_or("") : "";
}

// The member "values" that get prints for every object. Only a string has one.
json::array RedisValues(const json::value& key) {
  json::array values;
  const json::value& value = MemberOrNull(key, "value");
  if (value.is_string()) values.push_back(json::object{{"value", value}, {"deleted", false}});
  if (value.is_object())
    values.push_back(json::object{{"valueBase64", MemberOrNull(value, "base64")}, {"deleted", false}});
  return values;
}

void PrintRedisText(std::ostream& out, const json::value& key) {
  if (const json::array* fields = MemberOrNull(key, "fields").if_array()) {
    for (const json::value& field : *fields) {
      out << LineText(BytesIn(MemberOrNull(field, "name"))) << '\t' << LineText(BytesIn(MemberOrNull(field, "value")))
          << '\n';
    }
  } else if (const json::array* members = MemberOrNull(key, "members").if_array()) {
    for (const json::value& member : *members) out << LineText(BytesIn(member)) << '\n';
  } else {
    out << BytesIn(MemberOrNull(key, "value")) << '\n';
  }
  const int64_t* ttl_ms = MemberOrNull(key, "ttlMs").if_int64();
  out << fmt::format("kind: {}\ntime to live: {}\n", BytesIn(MemberOrNull(key, "kind")),
                     ttl_ms == nullptr ? "unlimited" : SecondsText(*ttl_ms / 1000));
}

}  // namespace

std::string DatabasesText(std::string_view type) {
  const std::vector<int> databases = redis::DatabasesOf(type);
  return fmt::format("{} to {}", databases.front(), databases.back());
}

void WarnOfNoDatabase(const Settings& settings, std::string_view type, std::string_view bucket) {
  if (!redis::HasDatabases(type) || bucket.empty() || bucket.starts_with('%') || redis::DatabaseNamed(type, bucket))
    return;
  *settings.err << fmt::format(
      "dynamoctl: Redis clients cannot read the bucket {}: they can only use databases {} of the type {}\n",
      LineText(bucket), DatabasesText(type), type);
}

ObjectName StoredName(const ObjectName& given) {
  return AsObjectName(redis::StoredName({given.type, given.bucket, given.key}));
}

ObjectName GivenName(const ObjectName& stored) {
  return AsObjectName(redis::GivenName({stored.type, stored.bucket, stored.key}));
}

Result<bool> HidesOrdinaryBucket(ObjectClient& client, const std::string& type, const std::string& bucket) {
  if (!redis::DatabaseNamed(type, bucket)) return false;
  bool has_keys = false;
  const auto listed = client.List(type, bucket, [&has_keys](std::string_view) { has_keys = true; });
  if (!listed) return Fail(listed.error());
  return has_keys;
}

std::string HiddenBucketText(const std::string& type, const std::string& bucket) {
  return fmt::format("the type {} has both a Redis database and an ordinary bucket named {}: refer to the bucket as {}",
                     type, bucket, redis::GivenBucketName(type, bucket));
}

Status PrintRedisKey(const Settings& settings, const ObjectName& given, const ObjectClient::Query& query) {
  ObjectClient client(settings.http);
  const auto found = client.GetRedisKey(given, query);
  if (!found) return Fail(found.error());
  const bool exists = !found->key.is_null();
  if (settings.json()) {
    json::object out{{"found", exists}, {"context", found->context}, {"coordinator", found->coordinator}};
    out["values"] = RedisValues(found->key);
    if (exists) out["redis"] = found->key;
    *settings.out << json::serialize(out) << '\n';
  } else if (exists) {
    PrintRedisText(*settings.out, found->key);
    if (!found->context.empty()) *settings.out << "context: " << found->context << '\n';
  }
  if (exists) return {};
  const auto ordinary = client.Get(given, query);
  const bool hidden = ordinary && !ordinary->values.empty();
  return Fail(Errc::kNotFound, fmt::format("{}: not found{}", LineText(StoredName(given)),
                                           hidden ? "; " + HiddenBucketText(given.type, given.bucket) : ""));
}

Status SetRedisKey(ObjectClient& client, const ObjectName& stored, const Value& value,
                   const ObjectClient::Query& query) {
  const auto set = client.ChangeRedisKey(ObjectClient::RedisChange::kReplace, stored, value, query);
  if (set) return {};
  if (set.error().code != Errc::kUnsupported) return Fail(set.error());
  return ReplaceRedisObject(client, stored, value, query);
}

Status ReplaceRedisObject(ObjectClient& client, const ObjectName& stored, const Value& value,
                          const ObjectClient::Query& query) {
  const auto found = client.Get(stored);
  if (!found) return Fail(found.error());
  return client.Replace(stored, value, found->context, query);
}

bool NamesRedisKey(const ObjectName& stored) { return redis::IsRedisKey({stored.type, stored.bucket, {}}); }

redis::KeyState RedisKeyOf(const std::vector<Value>& siblings, WallMicros now, size_t preferred) {
  Object object;
  for (const Value& value : siblings) {
    Sibling& sibling = object.siblings.emplace_back();
    sibling.tombstone = value.deleted;
    sibling.last_modified_us = TimeOfValue(value) + (object.siblings.size() <= preferred ? kMicroseconds - 1 : 0);
    sibling.content.value = value.data;
    sibling.content.user_metadata = value.metadata;
  }
  redis::KeyState key(object, now);
  if (key.kind() != redis::Kind::kString) key.BeginWrite({}, redis::MetadataFormat::kLives);
  return key;
}

redis::KeyState AddedTo(std::vector<Value> values, const std::vector<Value>& imported, WallMicros now) {
  redis::KeyState key = RedisKeyOf(values, now), other = RedisKeyOf(imported, now);
  if (key.kind() != other.kind()) return key;
  if (key.kind() == redis::Kind::kString) {
    if (redis::ParseInteger(key.value())) return key;
    const size_t present = values.size();
    values.insert(values.end(), imported.begin(), imported.end());
    if (RedisKeyOf(values, now, present).ShowsTheSameAs(other)) return other;
    return key;
  }
  std::random_device device;
  // Not the present time, which would win over a write that the values lack.
  key.BeginWrite({std::min(now, other.latest()), ActorId{uint64_t{device()} << 32 | device()}},
                 redis::MetadataFormat::kLives);
  for (const auto& [name, field] : other.fields()) {
    const auto there = key.fields().find(name);
    if (there == key.fields().end() || there->second.written < field.written)
      key.SetField(key.kind(), name, field.value);
  }
  return key;
}

redis::KeyState FieldsNotIn(const redis::KeyState& other, const redis::KeyState& key, uint64_t expires_at_ms) {
  redis::KeyState part(Object(), /*now=*/0);
  part.BeginWrite({1, ActorId{1}}, redis::MetadataFormat::kLives);
  for (const auto& [name, field] : key.fields()) {
    const auto there = other.fields().find(name);
    if (there == other.fields().end() || there->second.value != field.value)
      part.SetField(key.kind(), name, field.value);
  }
  if (expires_at_ms != 0) part.SetExpiry(expires_at_ms);
  return part;
}

Value InFirstRedisFormat(Value value) {
  for (auto& [name, text] : value.metadata) {
    auto metadata = name == redis::kMetadataName ? redis::DecodeMetadata(text) : std::nullopt;
    if (!metadata) continue;
    metadata->format = redis::MetadataFormat::kFirst;
    text = redis::EncodeMetadata(*metadata);
  }
  return value;
}

Value AsEarlierWrite(Value value, WallMicros now) {
  const auto entry = std::ranges::find_if(value.metadata, redis::IsMetadataEntry);
  std::optional<redis::KeyMetadata> metadata;
  if (entry != value.metadata.end()) {
    metadata = redis::DecodeMetadata(entry->second);
    if (!metadata) return value;
    value.metadata.erase(entry);
  }
  const WallMicros written = std::min(metadata ? metadata->latest : TimeOfValue(value), now - kUnseenWriteAgeMax);
  redis::KeyMetadata early = metadata.value_or(redis::KeyMetadata());
  early.format = redis::MetadataFormat::kFirst;
  // In that format the greatest removal takes all siblings. A key that HSET, SADD or INCR has made may have none.
  const bool is_text = early.kind == redis::Kind::kString && !redis::ParseInteger(value.data);
  early.removed = {is_text ? written : 0, {}};
  early.expiry.set = early.expiry.at_ms == 0 ? 0 : written;
  // The value is their total. They could hide a new sum of the same actor.
  early.sums.clear();
  value.metadata.emplace_back(redis::kMetadataName, redis::EncodeMetadata(early));
  std::ranges::sort(value.metadata);
  return value;
}

bool HasAttributes(const Value& value) {
  return FullContentType(value) != kTypeOfRedisValues || !value.content_encoding.empty() || !value.indexes.empty() ||
         !value.links.empty() || !std::ranges::all_of(value.metadata, redis::IsMetadataEntry);
}

bool SameWithoutStamps(Value a, Value b) {
  std::erase_if(a.metadata, redis::IsMetadataEntry);
  std::erase_if(b.metadata, redis::IsMetadataEntry);
  return SameValue(a, b);
}

std::string DumpOfFields(redis::Kind kind, const std::vector<std::pair<std::string_view, std::string_view>>& fields) {
  redis::KeyState key(Object(), /*now=*/0);
  for (const auto& [name, value] : fields) key.SetField(kind, Bytes(name), Bytes(value));
  // A single DUMP passes no limit of a step.
  return std::move(redis::Run({{"dump", ""}}, {}, &key).value().replies.front()).TakeText();
}

WallMicros WallTimeHere(Duration ahead) {
  const auto since_1970 = std::chrono::system_clock::now().time_since_epoch() + ahead;
  return static_cast<WallMicros>(std::chrono::duration_cast<std::chrono::microseconds>(since_1970).count());
}

Value ValueOfRedisKey(const redis::KeyState& key) {
  Content content = key.ToContent();
  Value value;
  value.data = std::move(content.value);
  value.content_type = kTypeOfRedisValues;
  value.metadata = std::move(content.user_metadata);
  return value;
}

Value AsOrdinaryValue(const redis::KeyState& key, std::vector<Value> siblings) {
  Value value = siblings.size() == 1 ? std::move(siblings.front()) : ValueOfRedisKey(key);
  std::erase_if(value.metadata, redis::IsMetadataEntry);
  return value;
}

std::optional<RedisKeySummary> SummarizeRedisKey(const ObjectName& stored, const std::vector<Value>& siblings) {
  ObjectName given = GivenName(stored);
  if (!redis::DatabaseNamed(given.type, given.bucket)) return std::nullopt;
  const redis::KeyState key = RedisKeyOf(siblings, /*now=*/0);
  const char* kind = "string";
  if (key.kind() == redis::Kind::kHash) kind = "hash";
  if (key.kind() == redis::Kind::kSet) kind = "set";
  RedisKeySummary summary{std::move(given.bucket), std::move(given.key), key.exists() ? kind : "none", key.expires_at(),
                          key.fields().size()};
  constexpr size_t kListedBytesMax = 1u << 20;
  size_t bytes = 0;
  for (const auto& [name, field] : key.fields()) bytes += name.size() + field.value.size();
  if (bytes > kListedBytesMax) return summary;
  for (const auto& [name, field] : key.fields()) summary.fields.emplace_back(name, field.value);
  return summary;
}

}  // namespace dynamo::ctl
