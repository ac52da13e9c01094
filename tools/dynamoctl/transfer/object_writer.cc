#include "tools/dynamoctl/transfer/object_writer.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/value.hpp>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "tools/dynamoctl/redis_keys.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;
using RedisChange = ObjectClient::RedisChange;

// A request can change as many elements of a set.
constexpr size_t kChangesMax = 10'000;
constexpr int kAttemptsToAddMax = 50;

// The values that `others` does not have.
std::vector<Value> Without(const std::vector<Value>& values, const std::vector<Value>& others) {
  std::vector<Value> out;
  for (const Value& value : values) {
    const auto same = [&value](const Value& other) { return SameValue(value, other); };
    if (!value.deleted && std::ranges::none_of(others, same)) out.push_back(value);
  }
  return out;
}

json::array Without(const json::array& elements, const json::array& others) {
  std::vector<std::string_view> sorted;
  for (const json::value& other : others) sorted.emplace_back(other.as_string());
  std::ranges::sort(sorted);
  json::array out;
  for (const json::value& element : elements) {
    if (!std::ranges::binary_search(sorted, std::string_view(element.as_string()))) out.push_back(element);
  }
  return out;
}

// Whether the bucket has the given values for these properties.
bool Has(const json::object& properties, const json::object& wanted) {
  return std::ranges::all_of(wanted, [&](const auto& property) {
    const json::value* now = properties.if_contains(property.key());
    return now != nullptr && *now == property.value();
  });
}

// The defaults of a source are no settings of the target. Without siblings and without syncs, it would lose writes.
json::object ChosenOf(json::object properties) {
  const json::object defaults[] = {{{"allow_mult", false},
                                    {"r", "quorum"},
                                    {"w", "quorum"},
                                    {"dw", "quorum"},
                                    {"rw", "quorum"},
                                    {"pr", 0},
                                    {"pw", 0},
                                    {"node_confirms", 0},
                                    {"basic_quorum", false},
                                    {"notfound_ok", true}},
                                   {{"dw", 0}}};
  for (const json::object& of_type : defaults) {
    for (const auto& [name, value] : of_type) {
      if (Has(properties, {{name, value}})) properties.erase(name);
    }
  }
  return properties;
}

bool AllowsMult(const json::object& properties) { return Has(properties, {{"allow_mult", true}}); }

Error NoSiblingsIn(const json::object& properties) {
  if (IsConsistent(properties)) {
    return {Errc::kUnsupported,
            "not imported: the object would have siblings, but a key of a consistent bucket type has only one value; "
            "resolve them first"};
  }
  return {Errc::kConflict,
          "the object would have siblings, but a write to its bucket replaces other values; set allow_mult, or import "
          "into another bucket type"};
}

}  // namespace

Result<Written> ObjectWriter::Write(const StoredObject& object) {
  if (object.datatype.empty()) return NamesRedisKey(object.name) ? WriteRedisKey(object) : WriteSiblings(object);
  return object.datatype == "counter" ? WriteCounter(object) : WriteSet(object);
}

Result<Written> ObjectWriter::WriteSiblings(const StoredObject& object) {
  if (object.siblings.size() == 1) {
    const Status created = client_.Create(object.name, object.siblings.front());
    if (created) return Written::kWritten;
    if (created.error().code != Errc::kConflict) return Fail(created.error());
  }
  const auto found = client_.GetLatest(object.name);
  if (!found) return Fail(found.error());
  const bool differs = !Without(found->values, object.siblings).empty();
  if (differs && existing_ == Existing::kKeep) return Written::kKept;
  const bool replace = differs && existing_ == Existing::kReplace;
  const std::vector<Value> values = replace ? object.siblings : Without(object.siblings, found->values);
  if (values.empty()) return Written::kUnchanged;
  if (values.size() > 1 || (!replace && !found->values.empty())) {
    const auto properties = client_.GetProperties(object.name.type, object.name.bucket);
    if (!properties) return Fail(properties.error());
    if (KeepsConflicts(*properties) && (replace || !differs))
      return WriteAll(object.name, object.siblings, found->context);
    if (!AllowsMult(*properties)) return Fail(NoSiblingsIn(*properties));
  }
  // The first one replaces what was read; the others become its siblings.
  std::string context = replace ? found->context : "";
  for (const Value& value : values) {
    if (Status put = client_.Replace(object.name, value, context); !put) return Fail(put.error());
    context.clear();
  }
  return Written::kWritten;
}

// The node gives the value new stamps, so values are compared as clients of Redis see them, and siblings are merged
// here.
Result<Written> ObjectWriter::WriteRedisKey(const StoredObject& object) {
  const WallMicros now = WallTimeHere(clock_ahead_);
  const redis::KeyState wanted = RedisKeyOf(object.siblings, now);
  if (!wanted.exists()) return Written::kExpired;
  const Value value = object.siblings.size() == 1 ? object.siblings.front() : ValueOfRedisKey(wanted);
  const bool as_object = wanted.kind() == redis::Kind::kString && HasAttributes(value);
  const Status created = CreateRedisKey(object.name, value, as_object, /*absent=*/nullptr);
  if (created) return Written::kWritten;
  if (created.error().code != Errc::kConflict) return Fail(created.error());

  auto found = client_.GetLatest(object.name);
  if (!found) return Fail(found.error());
  const redis::KeyState there = RedisKeyOf(found->values, now);
  const bool replaces = existing_ == Existing::kReplace;
  const auto same = [&value](const Value& other) { return SameWithoutStamps(value, other); };
  if (there.ShowsTheSameAs(wanted) && (!replaces || !as_object || std::ranges::all_of(found->values, same)))
    return Written::kUnchanged;
  if (there.exists() && existing_ == Existing::kKeep) return Written::kKept;
  if (there.exists() && existing_ == Existing::kAdd) return AddToRedisKey(object, *std::move(found), now);
  const Status written = replaces ? ReplaceRedisKey(object.name, value, as_object, *found)
                                  : CreateRedisKey(object.name, value, as_object, &*found);
  if (written) return Written::kWritten;
  if (written.error().code != Errc::kConflict) return Fail(written.error());
  // The caller repeats the write, which reads the key again.
  return Fail(Errc::kUnavailable, "clients keep removing and creating the key");
}

Status ObjectWriter::CreateRedisKey(const ObjectName& name, const Value& value, bool as_object, const Found* absent) {
  if (!as_object) {
    const auto created = client_.ChangeRedisKey(RedisChange::kCreate, name, value);
    if (created) return {};
    if (created.error().code != Errc::kUnsupported) return Fail(created.error());
  }
  const Value earlier = AsEarlierWrite(value, WallTimeHere(clock_ahead_));
  return absent == nullptr ? client_.Create(name, earlier) : client_.Put(name, earlier, absent->context);
}

Status ObjectWriter::ReplaceRedisKey(const ObjectName& name, const Value& value, bool as_object, const Found& found) {
  if (!as_object) {
    const auto replaced = client_.ChangeRedisKey(RedisChange::kReplace, name, value);
    if (replaced) return {};
    if (replaced.error().code != Errc::kUnsupported) return Fail(replaced.error());
  }
  return client_.Replace(name, value, found.context);
}

Result<Written> ObjectWriter::AddToRedisKey(const StoredObject& object, Found found, WallMicros now) {
  for (int attempt = 0; attempt < kAttemptsToAddMax; ++attempt) {
    auto added = AddToFoundRedisKey(object, found, now);
    if (added || added.error().code != Errc::kConflict) return added;
    auto again = client_.GetLatest(object.name);
    if (!again) return Fail(again.error());
    found = *std::move(again);
  }
  return Fail(Errc::kConflict, "not imported: clients keep writing the key; import it again");
}

Result<Written> ObjectWriter::AddToFoundRedisKey(const StoredObject& object, const Found& found, WallMicros now) {
  const redis::KeyState there = RedisKeyOf(found.values, now), imported = RedisKeyOf(object.siblings, now);
  const redis::KeyState sum = there.exists() ? AddedTo(found.values, object.siblings, now) : imported;
  if (there.ShowsTheSameAs(sum)) return Written::kKept;
  if (!there.exists()) {
    const Status created = CreateRedisKey(object.name, ValueOfRedisKey(sum), /*as_object=*/false, &found);
    if (!created) return Fail(created.error());
    return Written::kWritten;
  }
  if (sum.kind() == redis::Kind::kString) {
    Value value = ValueOfRedisKey(sum);
    const auto set = client_.ChangeRedisKey(RedisChange::kReplace, object.name, value, {}, found.context);
    if (set) return Written::kWritten;
    return AddAfterRefusal(set.error(), object.name, InFirstRedisFormat(std::move(value)), found);
  }
  const redis::KeyState news = FieldsNotIn(there, sum, imported.expires_at());
  const Value value = ValueOfRedisKey(news);
  // Only a replacement needs the key unchanged, so a key that clients write all the time still gets what it lacks.
  const bool replaces =
      std::ranges::any_of(news.fields(), [&there](const auto& field) { return there.fields().contains(field.first); });
  auto was_gone = replaces ? client_.ChangeRedisKey(RedisChange::kAdd, object.name, value, {}, found.context)
                           : client_.ChangeRedisKey(RedisChange::kAddMissing, object.name, value);
  if (was_gone && *was_gone)
    was_gone = client_.ChangeRedisKey(RedisChange::kAddMissing, object.name, ValueOfRedisKey(imported));
  if (was_gone) return Written::kWritten;
  return AddAfterRefusal(was_gone.error(), object.name, ValueOfRedisKey(sum), found);
}

// A node gives new stamps to a value that replaces all it has, and these would win over a write that is on its way to
// that node. A sibling keeps its stamps.
Result<Written> ObjectWriter::AddAfterRefusal(const Error& refusal, const ObjectName& name, const Value& sum,
                                              const Found& found) {
  if (refusal.code != Errc::kUnsupported) return Fail(refusal);
  if (Status added = client_.AddSibling(name, sum, found.context); !added) return Fail(added.error());
  return Written::kWritten;
}

Result<Written> ObjectWriter::WriteAll(const ObjectName& name, const std::vector<Value>& values,
                                       const std::string& context) {
  for (const Value& value : values) {
    if (Status put = client_.Put(name, value, context); !put) return Fail(put.error());
  }
  return Written::kWritten;
}

Result<Written> ObjectWriter::WriteCounter(const StoredObject& object) {
  const auto found = client_.GetLatestData(object.name);
  if (!found) return Fail(found.error());
  const bool exists = !found->value.is_null();
  if (exists && found->value == object.data) return Written::kUnchanged;
  if (exists && existing_ != Existing::kReplace) return Written::kKept;
  const auto wanted = static_cast<uint64_t>(object.data.as_int64());
  const uint64_t now = exists ? static_cast<uint64_t>(found->value.as_int64()) : 0;
  const json::object change{{"increment", static_cast<int64_t>(wanted - now)}};
  if (Status changed = client_.ChangeData(object.name, change); !changed) return Fail(changed.error());
  return Written::kWritten;
}

Result<Written> ObjectWriter::WriteSet(const StoredObject& object) {
  const auto found = client_.GetLatestData(object.name);
  if (!found) return Fail(found.error());
  const json::array& wanted = object.data.as_array();
  const json::array now = found->value.is_null() ? json::array() : found->value.as_array();
  const json::array missing = Without(wanted, now), other = Without(now, wanted);
  if (!other.empty() && existing_ == Existing::kKeep) return Written::kKept;
  const bool remove = !other.empty() && existing_ == Existing::kReplace;
  if (missing.empty() && !remove) return Written::kUnchanged;
  if (Status added = ChangeElements(object.name, "add_all", missing, ""); !added) return Fail(added.error());
  if (!remove) return Written::kWritten;
  if (Status removed = ChangeElements(object.name, "remove_all", other, found->context); !removed) {
    return Fail(removed.error());
  }
  return Written::kWritten;
}

Status ObjectWriter::ChangeElements(const ObjectName& name, const char* change, const json::array& elements,
                                    const std::string& context) {
  for (size_t at = 0; at < elements.size(); at += kChangesMax) {
    const size_t end = std::min(at + kChangesMax, elements.size());
    json::object request{{change, json::array(elements.begin() + at, elements.begin() + end)}};
    if (!context.empty()) request["context"] = context;
    if (Status changed = client_.ChangeData(name, request); !changed) return changed;
  }
  return {};
}

Result<Written> ObjectWriter::Write(const StoredBucket& bucket, BucketChanges* changed) {
  const auto now = client_.GetProperties(bucket.type, bucket.bucket);
  if (!now) return Fail(now.error());
  if (IsConsistent(*now)) return Written::kUnchanged;
  changed->shows_more_siblings =
      Has(bucket.properties, {{"allow_mult", false}}) && (AllowsMult(*now) || KeepsConflicts(*now));
  const json::object chosen = ChosenOf(bucket.properties);
  if (Has(*now, chosen)) return Written::kUnchanged;
  if (existing_ != Existing::kReplace) {
    const auto of_type = client_.GetProperties(bucket.type, "");
    if (!of_type) return Fail(of_type.error());
    json::object own;
    for (const auto& [name, value] : bucket.properties) {
      if (const json::value* today = now->if_contains(name)) own[name] = *today;
    }
    if (!Has(*of_type, own)) return Written::kKept;
  }
  // Only what differs: some properties cannot be set back without an effect on upgrades.
  json::object change;
  for (const auto& [name, value] : chosen) {
    const json::value* today = now->if_contains(name);
    if (today == nullptr || *today != value) change[name] = value;
  }
  const Status set = client_.SetProperties(bucket.type, bucket.bucket, change);
  if (!set) return Fail(set.error());
  changed->properties = std::move(change);
  return Written::kWritten;
}

}  // namespace dynamo::ctl
