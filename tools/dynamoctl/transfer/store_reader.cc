#include "tools/dynamoctl/transfer/store_reader.h"

#include <fmt/format.h>

#include <boost/json/object.hpp>
#include <cstdint>
#include <set>
#include <string_view>
#include <utility>

#include "node/core/redis/key_name.h"
#include "tools/dynamoctl/name_list.h"
#include "tools/dynamoctl/output_text.h"
#include "tools/dynamoctl/redis_keys.h"

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

// What a client can set, in this store and in Riak.
constexpr const char* kProperties[] = {"allow_mult",   "r",          "w", "dw", "rw", "pr", "pw", "node_confirms",
                                       "basic_quorum", "notfound_ok"};

Result<StoredBucket> ReadBucket(ObjectClient& client, const std::string& type, const std::string& bucket) {
  const auto properties = client.GetProperties(type, bucket);
  if (!properties) return Fail(properties.error());
  StoredBucket stored{type, bucket, {}};
  // A consistent type ignores them.
  if (IsConsistent(*properties)) return stored;
  for (const char* name : kProperties) {
    if (const json::value* value = properties->if_contains(name)) stored.properties[name] = *value;
  }
  if (KeepsConflicts(*properties)) stored.properties.erase("allow_mult");
  return stored;
}

Status VisitBucket(ObjectClient& client, Retries& retries, const ObjectName& bucket, const std::string& datatype,
                   const Visitor& visitor) {
  if (datatype.empty()) {
    auto stored = retries.Run([&] { return ReadBucket(client, bucket.type, bucket.bucket); });
    if (!stored) return Fail(stored.error());
    if (Status visited = visitor.bucket(std::move(*stored)); !visited) return visited;
  }
  auto keys = retries.Run([&] { return ListNames(client, bucket.type, bucket.bucket, [] {}); });
  if (!keys) return Fail(keys.error());
  if (keys->perhaps_in_part()) {
    const std::string name = bucket.type + "/" + redis::GivenBucketName(bucket.type, bucket.bucket);
    if (Status noted = visitor.gap(LineText(name)); !noted) return noted;
  }
  uint64_t visited = 0;
  return keys->ForEach([&](const std::string& key) {
    const double share = static_cast<double>(++visited) / static_cast<double>(keys->size());
    return visitor.key({bucket.type, bucket.bucket, key}, datatype, share);
  });
}

Result<NameList> SelectedBuckets(ObjectClient& client, const std::string& type, const std::string& given) {
  if (given.empty()) return ListNames(client, type, "", [] {});
  const auto hides = HidesOrdinaryBucket(client, type, given);
  if (!hides) return Fail(hides.error());
  NameList buckets;
  buckets.Add(redis::StoredBucketName(type, given));
  if (*hides) buckets.Add(given);
  return buckets;
}

// The databases of Redis that no listing shows, and whose properties are not those of their type. A database for locks
// is often empty. Those that the user may not read are left out.
Result<std::vector<StoredBucket>> EmptyDatabases(ObjectClient& client, Retries& retries, NameList& listed) {
  std::set<std::string> with_keys;
  const Status noted = listed.ForEach([&](const std::string& bucket) {
    with_keys.insert(bucket);
    return Status();
  });
  if (!noted) return Fail(noted.error());
  const auto read = [&](const std::string& bucket) {
    return retries.Run([&] { return ReadBucket(client, std::string(redis::kBucketType), bucket); });
  };
  const Result<StoredBucket> of_type = read("");
  std::vector<StoredBucket> databases;
  for (int database = 0; of_type && database < redis::kDatabases; ++database) {
    if (with_keys.contains(redis::BucketOf(database))) continue;
    Result<StoredBucket> empty = read(redis::BucketOf(database));
    if (!empty && IsTransient(empty.error().code)) return Fail(empty.error());
    if (empty && empty->properties != of_type->properties) databases.push_back(*std::move(empty));
  }
  return databases;
}

}  // namespace

Result<StoredType> ReadType(ObjectClient& client, const std::string& name) {
  StoredType type{name, "", /*last_write_wins=*/true};
  // Riak 1.4 has no resource for the properties of types.
  if (name == "default") return type;
  const auto properties = client.GetProperties(name, "");
  if (!properties) return Fail(properties.error());
  const auto member = [&](const char* wanted) {
    const json::value* found = properties->if_contains(wanted);
    return found == nullptr ? json::value() : *found;
  };
  type.last_write_wins = member("last_write_wins") == true;
  if (const json::value n_val = member("n_val"); n_val.is_int64()) type.n_val = n_val.get_int64();
  type.synced = !member("dw").is_null() && member("dw") != 0;
  type.consistent = IsConsistent(*properties);
  const json::value datatype = member("datatype");
  if (!datatype.is_string()) return type;
  type.datatype = std::string_view(datatype.get_string());
  if (type.datatype == "counter" || type.datatype == "set" || type.datatype == "gset") return type;
  return Fail(Errc::kUnsupported, fmt::format("the bucket type {} has the data type {}, which is not supported",
                                              LineText(name), type.datatype));
}

Status Visit(ObjectClient& client, Retries& retries, const Selection& selection, const Visitor& visitor) {
  std::vector<StoredType> types;
  std::vector<NameList> lists;
  Result<std::vector<StoredBucket>> empty;
  for (const std::string& name : selection.types) {
    auto type = retries.Run([&] { return ReadType(client, name); });
    if (!type) return Fail(type.error());
    Status whole = retries.Run([&] { return CheckSiteState(client.GetProperties(name, ""), name, /*writes=*/false); });
    if (!whole) return whole;
    auto buckets = retries.Run([&] { return SelectedBuckets(client, name, selection.bucket); });
    if (!buckets) return Fail(buckets.error());
    if (buckets->perhaps_in_part()) {
      if (Status noted = visitor.gap(LineText(name)); !noted) return noted;
    }
    const bool all_databases = name == redis::kBucketType && selection.bucket.empty();
    if (all_databases) empty = EmptyDatabases(client, retries, *buckets);
    if (!empty) return Fail(empty.error());
    if (buckets->size() == 0 && (!all_databases || empty->empty())) continue;
    types.push_back(std::move(*type));
    lists.push_back(std::move(*buckets));
  }
  if (Status seen = visitor.types(types); !seen) return seen;
  for (StoredBucket& database : *empty) {
    if (Status visited = visitor.bucket(std::move(database)); !visited) return visited;
  }
  for (size_t i = 0; i < types.size(); ++i) {
    Status visited = lists[i].ForEach([&](const std::string& bucket) {
      return VisitBucket(client, retries, {types[i].name, bucket, ""}, types[i].datatype, visitor);
    });
    if (!visited) return visited;
  }
  return {};
}

Result<std::optional<StoredObject>> ReadObject(ObjectClient& client, const ObjectName& name,
                                               const std::string& datatype) {
  StoredObject stored;
  stored.name = name;
  stored.datatype = datatype;
  if (datatype.empty()) {
    auto found = client.GetLatest(name);
    if (!found) return Fail(found.error());
    // The key was listed, so one owner may have a later value than the tombstones of the others.
    if (found->deleted) {
      if (auto of_all = client.Get(name, {{"r", "all"}})) found = std::move(of_all);
    }
    // A deleted sibling has no value to keep.
    std::erase_if(found->values, [](const Value& value) { return value.deleted; });
    stored.siblings = std::move(found->values);
    if (stored.siblings.empty()) return std::nullopt;
    if (stored.siblings.front().content_type == "application/riak_counter") {
      return Fail(Errc::kUnsupported, "Riak 1.4 counters cannot be read as objects");
    }
    return stored;
  }
  auto found = client.GetLatestData(name);
  if (!found) return Fail(found.error());
  if (found->value.is_null()) return std::nullopt;
  stored.data = std::move(found->value);
  return stored;
}

}  // namespace dynamo::ctl
