// Keys of Redis in the commands that take objects. The rules for their names are in node/core/redis/key_name.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "node/core/redis/key_state.h"
#include "tools/dynamoctl/object_client.h"
#include "tools/dynamoctl/settings.h"

namespace dynamo::ctl {

// The content type that HTTP shows for a value that a command has written.
inline constexpr std::string_view kTypeOfRedisValues = "application/octet-stream";

ObjectName StoredName(const ObjectName& given);
// "0 to 15" or "100 to 115", for a type that has databases.
std::string DatabasesText(std::string_view type);
// For a given bucket of a type with databases that is neither a database nor a stored name.
void WarnOfNoDatabase(const Settings& settings, std::string_view type, std::string_view bucket);
ObjectName GivenName(const ObjectName& stored);

// Whether a given bucket names a database, and an ordinary bucket of the same name has keys.
Result<bool> HidesOrdinaryBucket(ObjectClient& client, const std::string& type, const std::string& bucket);
// Says how to name each of the two.
std::string HiddenBucketText(const std::string& type, const std::string& bucket);

// Reads a key by its given name, and prints its value, kind and time to live. kNotFound: there is no such key.
Status PrintRedisKey(const Settings& settings, const ObjectName& given, const ObjectClient::Query& query);

// Replaces the key as SET does. A value that is too large for a command replaces what a read has found.
Status SetRedisKey(ObjectClient& client, const ObjectName& stored, const Value& value,
                   const ObjectClient::Query& query);
// Replaces what a read has found by an object, which keeps its content type.
Status ReplaceRedisObject(ObjectClient& client, const ObjectName& stored, const Value& value,
                          const ObjectClient::Query& query);

bool NamesRedisKey(const ObjectName& stored);
// What the siblings of a Redis key give together at that time, and the one value that holds it.
// Plain strings have times in whole seconds. Within one second, the first `preferred` siblings count as the later ones.
redis::KeyState RedisKeyOf(const std::vector<Value>& siblings, WallMicros now, size_t preferred = 0);
// The key with these values, after an import has added others. Adding them again changes nothing. The stamps of two
// keys do not say what one has seen of the other, so the values do not merge as siblings do.
redis::KeyState AddedTo(std::vector<Value> values, const std::vector<Value>& imported, WallMicros now);
// The fields of a hash or set that `other` lacks or has with another value, as a key with this expiry.
redis::KeyState FieldsNotIn(const redis::KeyState& other, const redis::KeyState& key, uint64_t expires_at_ms);
Value ValueOfRedisKey(const redis::KeyState& key);
// The string that the siblings give, without the stamps and the expiry that only a database reads.
Value AsOrdinaryValue(const redis::KeyState& key, std::vector<Value> siblings);
// For a string that is written as an object and must stay beside a concurrent write of a client. A node takes one in
// the second format for a SET: see IsStringWrittenBack in node/core/redis/restored_key.h.
Value InFirstRedisFormat(Value value);
// The same for a key that seems absent, with stamps that are earlier than those of a client's write at the same time.
// The node replaces them by others that are, too: see TimeOfCopy in node/core/redis/restored_key.h.
Value AsEarlierWrite(Value value, WallMicros now);
// Whether it has a content type or metadata that no command of Redis writes.
bool HasAttributes(const Value& value);
// As SameValue, but for the metadata of Redis.
bool SameWithoutStamps(Value a, Value b);
// The payload of RESTORE for a hash or set with these fields.
std::string DumpOfFields(redis::Kind kind, const std::vector<std::pair<std::string_view, std::string_view>>& fields);
// By this machine's clock, corrected by `ahead`.
WallMicros WallTimeHere(Duration ahead = {});

struct RedisKeySummary {
  std::string database, name, kind;
  uint64_t expires_at_ms = 0;  // 0: never.
  size_t count = 0;            // Of the fields or members.
  // Empty if they have more than 1 MiB: an import holds each line in memory several times.
  std::vector<std::pair<std::string, std::string>> fields = {};
};
// nullopt: the object is no key of Redis. One that has expired is described as it was before.
std::optional<RedisKeySummary> SummarizeRedisKey(const ObjectName& stored, const std::vector<Value>& siblings);

}  // namespace dynamo::ctl
