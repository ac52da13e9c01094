#include "node/api/dynamodb/table_changes.h"

#include <fmt/ranges.h>

#include <boost/json/serialize.hpp>
#include <set>

#include "common/base/text.h"
#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/request_shapes.h"
#include "node/api/dynamodb/table_settings.h"

namespace dynamo::dynamodb {
namespace {

constexpr ptrdiff_t kLocalIndexesMax = 5, kGlobalIndexesMax = 20, kAttributesOfGlobalKeyPartMax = 4;
constexpr size_t kIncludedAttributesMax = 100;

std::string AttributeNamesIn(Parameter list) {
  std::vector<std::string_view> names;
  for (const Parameter element : list.elements()) names.push_back(element["AttributeName"].text());
  return fmt::format("[{}]", fmt::join(names, ", "));
}

Result<table::KeySchema> ReadKeySchema(Parameter elements, Parameter definitions, bool global) {
  table::KeySchema key;
  for (const Parameter element : elements.elements()) {
    const std::string_view name = element["AttributeName"].text();
    const bool sorts = element["KeyType"].text() == "RANGE";
    const auto all = definitions.elements();
    const auto defined = std::ranges::find(all, name, [](Parameter one) { return one["AttributeName"].text(); });
    if (key.empty() && sorts) return Invalid("Invalid KeySchema: The first KeySchemaElement is not a HASH key type");
    if (std::ranges::count(key, name, &table::KeyAttribute::name) > 0)
      return Invalid("The KeySchema contains multiple key attributes with the same name");
    if (!key.empty() && !sorts && (!global || key.back().sorts))
      return Invalid("Invalid KeySchema: The second KeySchemaElement is not a RANGE key type");
    if (all.size() < elements.elements().size())
      return Invalid("Invalid KeySchema: Some index key attribute have no definition");
    if (defined == all.end()) {
      return InvalidValues(
          "Some index key attributes are not defined in AttributeDefinitions. Keys: {}, AttributeDefinitions: {}",
          AttributeNamesIn(elements), AttributeNamesIn(definitions));
    }
    key.push_back({std::string(name), *table::TypeNamed(Parameter(*defined)["AttributeType"].text()), sorts});
    if (std::ranges::count(key, sorts, &table::KeyAttribute::sorts) > kAttributesOfGlobalKeyPartMax)
      return Invalid("Invalid KeySchema: A key can have at most 4 HASH and 4 RANGE attributes");
  }
  return key;
}

Status ReadProjection(Parameter projection, table::Index* index) {
  const std::string_view type = projection["ProjectionType"].text();
  const Parameter included = projection["NonKeyAttributes"];
  if (type.empty()) return InvalidValues("Unknown ProjectionType: null");
  if ((type == "INCLUDE") == !included)
    return InvalidValues("ProjectionType is {}, but NonKeyAttributes is {}specified", type, included ? "" : "not ");
  index->projects_all = type == "ALL";
  for (const Parameter name : included.elements()) index->included.emplace_back(name.text());
  return {};
}

Status CheckLocalKey(const table::KeySchema& of_table, const table::Index& index) {
  if (of_table.size() < 2)
    return InvalidValues(
        "Table KeySchema does not have a range key, which is required when specifying a LocalSecondaryIndex");
  if (index.key.size() < 2) return InvalidValues("Index KeySchema does not have a range key for index: {}", index.name);
  if (index.key[0].name == of_table[0].name) return {};
  return InvalidValues(
      "Index KeySchema does not have the same leading hash key as table KeySchema for index: {}. index hash key: {}, "
      "table hash key: {}",
      index.name, index.key[0].name, of_table[0].name);
}

Status CheckIndexLimits(const table::Schema& schema) {
  if (std::ranges::count(schema.indexes, false, &table::Index::global) > kLocalIndexesMax)
    return InvalidValues("Number of LocalSecondaryIndexes exceeds per-table limit of {}", kLocalIndexesMax);
  if (std::ranges::count(schema.indexes, true, &table::Index::global) > kGlobalIndexesMax)
    return InvalidValues("GlobalSecondaryIndex count exceeds the per-table limit of {}", kGlobalIndexesMax);
  size_t included = 0;
  for (const table::Index& index : schema.indexes) included += index.included.size();
  if (included <= kIncludedAttributesMax) return {};
  return InvalidValues(
      "Number of projected attributes in all indexes exceeds limit of {}, number of projected attributes: {}",
      kIncludedAttributesMax, included);
}

Status AddIndex(Parameter given, Parameter definitions, bool global, table::Schema* schema, json::value* settings) {
  Result<table::KeySchema> key = ReadKeySchema(given["KeySchema"], definitions, global);
  if (!key) return Fail(std::move(key.error()));
  table::Index index{0, std::string(given["IndexName"].text()), global, *std::move(key)};
  if (std::ranges::count(schema->indexes, index.name, &table::Index::name) > 0)
    return InvalidValues("{}: {}", schema->id == 0 ? "Duplicate index name" : "Index already exists", index.name);
  for (const table::KeyAttribute& used : schema->KeyAttributes()) {
    const auto same = std::ranges::find(index.key, used.name, &table::KeyAttribute::name);
    if (same != index.key.end() && same->type != used.type)
      return InvalidValues("Attribute {} is already defined with the type {}", used.name, TypeName(used.type));
  }
  if (Status valid = ReadProjection(given["Projection"], &index); !valid) return valid;
  if (global) {
    if (Status valid = ApplyIndexSettings(given, settings); !valid) return valid;
  } else {
    if (Status valid = CheckLocalKey(schema->key, index); !valid) return valid;
  }
  schema->indexes.push_back(std::move(index));
  return CheckIndexLimits(*schema);
}

Status AddIndexes(Parameter request, bool global, table::Schema* schema, json::value* settings) {
  const std::string_view name = global ? "GlobalSecondaryIndexes" : "LocalSecondaryIndexes";
  if (request[name] && request[name].elements().empty()) return InvalidValues("List of {} is empty", name);
  for (const Parameter index : request[name].elements()) {
    if (Status added = AddIndex(index, request["AttributeDefinitions"], global, schema, settings); !added) return added;
  }
  return {};
}

Status CheckAllUsed(Parameter definitions, const table::Schema& schema) {
  std::vector<std::string> used;
  for (const table::KeyAttribute& attribute : schema.KeyAttributes()) used.push_back(attribute.name);
  if (used.size() == definitions.elements().size()) return {};
  if (schema.indexes.empty())
    return InvalidValues(
        "Number of attributes in KeySchema does not exactly match number of attributes defined in "
        "AttributeDefinitions");
  return InvalidValues("Some AttributeDefinitions are not used. AttributeDefinitions: {}, keys used: [{}]",
                       AttributeNamesIn(definitions), fmt::join(used, ", "));
}

Status ChangeIndex(Parameter change, Parameter definitions, table::Schema* schema, json::value* settings) {
  if (change["Create"]) return AddIndex(change["Create"], definitions, /*global=*/true, schema, settings);
  const std::string_view name = change[change["Update"] ? "Update" : "Delete"]["IndexName"].text();
  const auto index = std::ranges::find(schema->indexes, name, &table::Index::name);
  if (index == schema->indexes.end() || !index->global)
    return Fail(Errc::kNotFound, fmt::format("Requested resource not found: Index: {} not found", name));
  if (index->state == table::State::kDeleting)
    return Fail(Errc::kAlreadyExists,
                fmt::format("Attempt to change a resource which is still in use: Index is being deleted: {}", name));
  if (change["Update"]) return ApplyIndexSettings(change["Update"], settings);
  index->state = table::State::kDeleting;
  ObjectIn(settings, "Indexes").erase(name);
  return {};
}

Status ChangeStream(Parameter given, Parameter settings, WallMicros now, table::Definition* definition) {
  std::optional<table::Stream>& stream = definition->schema.stream;
  const bool enables = given["StreamEnabled"].flag(), creates_table = definition->schema.id == 0;
  const std::string_view view = given["StreamViewType"].text();
  if (enables && view.empty()) return InvalidValues("StreamViewType must be specified when StreamEnabled is true");
  if (!given || (creates_table && !enables)) return {};
  if (stream && stream->state != table::State::kActive)
    return Fail(Errc::kAlreadyExists,
                "Attempt to change a resource which is still in use: The stream is being enabled or disabled");
  if (enables == stream.has_value())
    return Invalid("Table {}: TableName: {}", enables ? "already has an enabled stream" : "has no stream to disable",
                   definition->name);
  if (!enables) {
    stream->state = table::State::kDeleting;
    return {};
  }
  const Result<uint32_t> shards = LeastShardsIn(settings);
  if (!shards) return Fail(shards.error());
  definition->latest_stream_label = table::LabelOfStream(now);
  stream = {0, definition->latest_stream_label, view.find("OLD") != view.npos, view.starts_with("NEW"), *shards, now};
  return {};
}

Status CheckReplicaUpdate(Parameter request, bool changes_table) {
  const auto changes = request["ReplicaUpdates"].elements();
  if (request["MultiRegionConsistency"].text() == "STRONG")
    return Invalid("MultiRegionConsistency STRONG is not supported: the replicas of a table are eventually consistent");
  if (changes.empty()) return InvalidValues("MultiRegionConsistency must be specified together with ReplicaUpdates");
  if (changes_table)
    return InvalidValues("Replica modification cannot be combined with other changes of the table in one request");
  const Parameter change = changes.front();
  if (!change["Create"] && !change["Delete"])
    return InvalidValues("There are no actions specified in the Replica Update Action of the request");
  if (changes.size() == 1 && !(change["Create"] && change["Delete"])) return {};
  return InvalidValues("Only one replica can be created or deleted in one request");
}

}  // namespace

Result<table::Definition> NewDefinition(Parameter request, WallMicros now) {
  json::value settings = json::object();
  if (Status valid = ApplySettings(request, /*creates=*/true, now, &settings); !valid)
    return Fail(std::move(valid.error()));
  Result<table::KeySchema> key = ReadKeySchema(request["KeySchema"], request["AttributeDefinitions"], /*global=*/false);
  if (!key) return Fail(std::move(key.error()));
  table::Definition definition{std::string(TableNameIn(request["TableName"].text())), {0, *std::move(key)}};
  for (const bool global : {false, true}) {
    if (Status valid = AddIndexes(request, global, &definition.schema, &settings); !valid)
      return Fail(std::move(valid.error()));
  }
  if (Status valid = CheckAllUsed(request["AttributeDefinitions"], definition.schema); !valid)
    return Fail(std::move(valid.error()));
  if (Status valid = AddTags(request["Tags"], &settings); !valid) return Fail(std::move(valid.error()));
  if (Status valid = ChangeStream(request["StreamSpecification"], settings, now, &definition); !valid)
    return Fail(std::move(valid.error()));
  definition.settings = json::serialize(settings);
  return definition;
}

Status CheckTableUpdate(Parameter request) {
  const auto changes = request["GlobalSecondaryIndexUpdates"].elements();
  const auto is_given = [request](const ShapeMember& setting) { return static_cast<bool>(request[setting.name]); };
  const bool changes_table = !changes.empty() || std::ranges::any_of(shapes::kOfSettings, is_given);
  if (request["ReplicaUpdates"] || request["MultiRegionConsistency"]) return CheckReplicaUpdate(request, changes_table);
  if (!changes_table)
    return Invalid(
        "At least one of ProvisionedThroughput, BillingMode, UpdateStreamEnabled, GlobalSecondaryIndexUpdates or "
        "SSESpecification or ReplicaUpdates is required");
  std::set<std::string_view> names;
  size_t online = 0;
  for (const Parameter change : changes) {
    const size_t before = names.size();
    for (const ShapeMember& action : shapes::kOfIndexChange) {
      const std::string_view name = change[action.name]["IndexName"].text();
      if (!name.empty() && !names.insert(name).second)
        return InvalidValues("Only one global secondary index update per index is allowed simultaneously. Index: {}",
                             name);
    }
    if (names.size() == before)
      return InvalidValues(
          "One of GlobalSecondaryIndexUpdate.Update, GlobalSecondaryIndexUpdate.Create, "
          "GlobalSecondaryIndexUpdate.Delete must not be null");
    if (names.size() > before + 1)
      return InvalidValues("Only one global secondary index action is allowed per GlobalSecondaryIndexUpdate object");
    if (!change["Update"] && ++online > 1)
      return Refuse(
          "LimitExceededException",
          "Subscriber limit exceeded: Only 1 online index can be created or deleted simultaneously per table");
  }
  return {};
}

Status UpdateDefinition(Parameter request, WallMicros now, table::Definition* definition, json::value* settings) {
  if (Status valid = ApplySettings(request, /*creates=*/false, now, settings); !valid) return valid;
  if (Status valid = ChangeStream(request["StreamSpecification"], *settings, now, definition); !valid) return valid;
  for (const Parameter change : request["GlobalSecondaryIndexUpdates"].elements()) {
    if (Status valid = ChangeIndex(change, request["AttributeDefinitions"], &definition->schema, settings); !valid)
      return valid;
  }
  return {};
}

}  // namespace dynamo::dynamodb
