#include "tools/dynamoctl/tables/table_definition.h"

#include <fmt/format.h>

#include <boost/json/serialize.hpp>
#include <map>
#include <set>
#include <tuple>

namespace dynamo::ctl {
namespace {

namespace json = boost::json;

json::object CreationOfIndex(const json::value& index) {
  json::object chosen;
  for (const char* name : {"IndexName", "KeySchema", "Projection"}) chosen[name] = MemberOf(index, name);
  return chosen;
}

bool HasSame(const json::array& list, const json::value& wanted, std::string_view member) {
  return std::ranges::any_of(
      list, [&](const json::value& each) { return MemberOf(each, member) == MemberOf(wanted, member); });
}

// Without global indexes, which refuse the items that are older than they are and do not fit their keys.
json::object CreationOf(const json::value& table) {
  json::array keys = ArrayIn(table, "KeySchema"), indexes, attributes;
  json::object request{{"KeySchema", keys}, {"BillingMode", "PAY_PER_REQUEST"}};
  for (const json::value& index : ArrayIn(table, "LocalSecondaryIndexes")) {
    indexes.push_back(CreationOfIndex(index));
    for (const json::value& key : ArrayIn(index, "KeySchema")) keys.push_back(key);
  }
  for (const json::value& defined : ArrayIn(table, "AttributeDefinitions")) {
    if (HasSame(keys, defined, "AttributeName")) attributes.push_back(defined);
  }
  request["AttributeDefinitions"] = std::move(attributes);
  if (!indexes.empty()) request["LocalSecondaryIndexes"] = std::move(indexes);
  return request;
}

// "customer (S), placed (N)"
std::string KeyTextOf(const json::value& table) {
  std::map<std::string, std::string> types;
  for (const json::value& defined : ArrayIn(table, "AttributeDefinitions"))
    types[StringIn(defined, "AttributeName")] = StringIn(defined, "AttributeType");
  std::string text;
  for (const json::value& key : ArrayIn(table, "KeySchema"))
    text += fmt::format("{}{} ({})", text.empty() ? "" : ", ", StringIn(key, "AttributeName"),
                        types[StringIn(key, "AttributeName")]);
  return text;
}

json::object ChangeOfTtl(const std::string& table, const std::string& attribute, Expiry expiry) {
  json::object request{{"TableName", table}};
  request["TimeToLiveSpecification"] = {{"Enabled", expiry == Expiry::kOn}, {"AttributeName", attribute}};
  return request;
}

// The key, the kind of the projection, and the attributes that it includes.
using IndexShape = std::tuple<json::array, std::string, std::set<std::string>>;

// By their names.
std::map<std::string, IndexShape> IndexesOf(const json::value& definition) {
  std::map<std::string, IndexShape> indexes;
  for (const char* kind : {"LocalSecondaryIndexes", "GlobalSecondaryIndexes"}) {
    for (const json::value& index : ArrayIn(MemberOf(definition, "Table"), kind)) {
      const json::value& projection = MemberOf(index, "Projection");
      std::set<std::string> included;
      for (const json::value& name : ArrayIn(projection, "NonKeyAttributes")) included.insert(json::serialize(name));
      indexes[StringIn(index, "IndexName")] = {ArrayIn(index, "KeySchema"), StringIn(projection, "ProjectionType"),
                                               included};
    }
  }
  return indexes;
}

}  // namespace

Result<json::value> DefinitionAt(const TableAddress& address, Retries* retries) {
  TableClient client(&address, retries);
  Result<json::value> definition = client.Call("DescribeTable");
  if (!definition) return definition;
  if (const std::string state = StringIn(MemberOf(*definition, "Table"), "TableStatus");
      state == "CREATING" || state == "DELETING")
    return Fail(Errc::kConflict, fmt::format("table {} at {} is {}; repeat the command when that has ended",
                                             address.table, address.server.text(), state));
  Result<json::value> ttl = client.Call("DescribeTimeToLive");
  if (!ttl) return ttl;
  definition->get_object()["TimeToLiveDescription"] = MemberOf(*ttl, "TimeToLiveDescription");
  return definition;
}

Status CheckSameTable(const TableAddress& address, Retries* retries, const json::value& definition) {
  const Result<json::value> now = TableClient(&address, retries).Call("DescribeTable");
  if (!now) return Fail(now.error());
  if (IdentityOfTable(*now) == IdentityOfTable(definition)) return {};
  return Fail(Errc::kConflict, fmt::format("table {} at {} was deleted and created again meanwhile; repeat the command",
                                           address.table, address.server.text()));
}

Result<bool> IsEmptyTable(TableClient client) {
  for (json::object request{{"Select", "COUNT"}, {"Limit", 1}, {"ConsistentRead", true}};;) {
    const Result<json::value> page = client.Call("Scan", request);
    if (!page) return Fail(page.error());
    if (MemberOf(*page, "Count") != 0) return false;
    request["ExclusiveStartKey"] = MemberOf(*page, "LastEvaluatedKey");
    if (!request["ExclusiveStartKey"].is_object()) return true;
  }
}

// Some emulators give no id.
std::string IdentityOfTable(const json::value& definition) {
  const json::value& table = MemberOf(definition, "Table");
  const std::string id = StringIn(table, "TableId");
  return id.empty() ? StringIn(table, "TableArn") + " " + json::serialize(MemberOf(table, "CreationDateTime")) : id;
}

std::string StreamViewOf(const json::value& definition) {
  const json::value& stream = MemberOf(MemberOf(definition, "Table"), "StreamSpecification");
  return MemberOf(stream, "StreamEnabled") == true ? StringIn(stream, "StreamViewType") : "";
}

std::vector<std::string> UnfinishedIndexesOf(const json::value& definition) {
  std::vector<std::string> names;
  for (const json::value& index : ArrayIn(MemberOf(definition, "Table"), "GlobalSecondaryIndexes")) {
    if (StringIn(index, "IndexStatus") == "CREATING") names.push_back(StringIn(index, "IndexName"));
  }
  return names;
}

Status CheckSameKey(const json::value& source, const json::value& target) {
  const json::value &like = MemberOf(source, "Table"), &table = MemberOf(target, "Table");
  if (KeyTextOf(like) != KeyTextOf(table))
    return Fail(Errc::kConflict, fmt::format("table {} has the key {}, but the source has the key {}",
                                             StringIn(table, "TableName"), KeyTextOf(table), KeyTextOf(like)));
  return {};
}

std::string TtlAttributeOf(const json::value& definition) {
  const json::value& ttl = MemberOf(definition, "TimeToLiveDescription");
  return StringIn(ttl, "TimeToLiveStatus").starts_with("ENABL") ? StringIn(ttl, "AttributeName") : "";
}

Status CheckFits(const json::value& source, const json::value& target) {
  const json::value &like = MemberOf(source, "Table"), &table = MemberOf(target, "Table");
  if (like.is_null()) return {};
  if (Status same = CheckSameKey(source, target); !same) return same;
  const bool names_ttl = !MemberOf(source, "TimeToLiveDescription").is_null();
  if (const std::string ttl = TtlAttributeOf(target); names_ttl && !ttl.empty() && ttl != TtlAttributeOf(source))
    return Fail(Errc::kConflict,
                fmt::format("the table's TTL on {} would delete items that the source keeps; disable it first", ttl));
  for (const json::value& defined : ArrayIn(table, "AttributeDefinitions")) {
    const json::array& wanted = ArrayIn(like, "AttributeDefinitions");
    if (HasSame(wanted, defined, "AttributeName") && std::ranges::count(wanted, defined) == 0)
      return Fail(Errc::kConflict, fmt::format("the index key {} has another type than in the source",
                                               StringIn(defined, "AttributeName")));
  }
  const auto wanted = IndexesOf(source);
  for (const auto& [name, index] : IndexesOf(target)) {
    if (wanted.contains(name) && wanted.at(name) != index)
      return Fail(Errc::kConflict, fmt::format("the index {} has another key or projection than in the source", name));
  }
  return {};
}

Result<json::value> FindOrCreate(const TableAddress& target, Retries* retries, const json::value& like) {
  Result<json::value> there = DefinitionAt(target, retries);
  if (!there && there.error().code == Errc::kNotFound) {
    if (like.is_null())
      return Fail(
          Errc::kNotFound,
          fmt::format("there is no table {}; create it first, because the export does not name its key", target.table));
    Result<json::value> created = TableClient(&target, retries).Call("CreateTable", CreationOf(like));
    there = DefinitionAt(target, retries);
    if (!there && !created) return created;
  }
  return there;
}

std::vector<std::string> DifferingIndexes(const json::value& one, const json::value& other) {
  const auto of_one = IndexesOf(one), of_other = IndexesOf(other);
  std::vector<std::string> names;
  for (const auto& [name, index] : of_one) {
    if (!of_other.contains(name) || of_other.at(name) != index) names.push_back(name);
  }
  for (const auto& [name, index] : of_other) {
    if (!of_one.contains(name)) names.push_back(name);
  }
  return names;
}

std::vector<std::string> WhatIsNotCopied(const json::value& source, const json::value& target) {
  const json::value &like = MemberOf(source, "Table"), &table = MemberOf(target, "Table");
  std::vector<std::string> lacks;
  if (MemberOf(like, "DeletionProtectionEnabled") == true && MemberOf(table, "DeletionProtectionEnabled") != true)
    lacks.emplace_back("lacks the source's deletion protection; enable it with UpdateTable");
  for (const json::value& index : ArrayIn(like, "LocalSecondaryIndexes")) {
    if (!HasSame(ArrayIn(table, "LocalSecondaryIndexes"), index, "IndexName"))
      lacks.push_back("lacks the source's local index " + StringIn(index, "IndexName"));
  }
  return lacks;
}

Status AddGlobalIndexes(TableClient* client, const json::value& source, const json::value& target,
                        const std::function<void(const std::string&)>& note) {
  const json::value &like = MemberOf(source, "Table"), &table = MemberOf(target, "Table");
  for (const json::value& index : ArrayIn(like, "GlobalSecondaryIndexes")) {
    if (HasSame(ArrayIn(table, "GlobalSecondaryIndexes"), index, "IndexName") ||
        StringIn(index, "IndexStatus") == "DELETING")
      continue;
    json::object request;
    request["AttributeDefinitions"] = ArrayIn(like, "AttributeDefinitions");
    request["GlobalSecondaryIndexUpdates"].emplace_array().emplace_back(nullptr).emplace_object()["Create"] =
        CreationOfIndex(index);
    if (auto added = client->Call("UpdateTable", std::move(request)); !added) {
      // The answer to an earlier attempt may have been lost.
      const json::value now = client->Call("DescribeTable").value_or(nullptr);
      if (!HasSame(ArrayIn(MemberOf(now, "Table"), "GlobalSecondaryIndexes"), index, "IndexName"))
        return Fail(std::move(added.error()));
    }
    note(fmt::format("builds its global index {}; dynamoctl table describe shows when that is ACTIVE",
                     StringIn(index, "IndexName")));
  }
  return {};
}

Status SetTtl(TableClient* client, const std::string& attribute, Expiry expiry) {
  const Status set =
      client->CallAsGiven("UpdateTimeToLive", ChangeOfTtl(client->table(), attribute, expiry)).map([](const auto&) {});
  // The answer to an earlier attempt may have been lost.
  const std::string wanted = expiry == Expiry::kOn ? attribute : "";
  return set || client->Call("DescribeTimeToLive").map(TtlAttributeOf) == wanted ? Status() : set;
}

Status BeginTtl(const TableAddress& address, Retries* retries, const std::string& attribute) {
  constexpr std::chrono::milliseconds kAnswerAwaitedFor{100};
  TableClient hasty(&address, retries, kAnswerAwaitedFor), client(&address, retries);
  if (hasty.SendOnce("UpdateTimeToLive", ChangeOfTtl(address.table, attribute, Expiry::kOn))) return {};
  if (client.Call("DescribeTimeToLive").map(TtlAttributeOf) == attribute) return {};
  return SetTtl(&client, attribute, Expiry::kOn);
}

}  // namespace dynamo::ctl
