#include "node/api/dynamodb/recovery/restored_definition.h"

#include <boost/json/serialize.hpp>
#include <set>

#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/recovery/recovery_window.h"
#include "node/api/dynamodb/table_settings.h"

namespace dynamo::dynamodb {
namespace {

Status OverrideSettings(Parameter request, WallMicros now, json::value* settings) {
  json::value update = json::object();
  // An override replaces the source's setting, and unlike an update may be equal to it.
  for (const std::string_view name : {"ProvisionedThroughput", "OnDemandThroughput", "SSESpecification"}) {
    const Parameter given = request[fmt::format("{}Override", name)];
    if (!given) continue;
    update.get_object()[name] = *given;
    settings->get_object().erase(name);
  }
  if (const Parameter mode = request["BillingModeOverride"];
      mode && (mode.text() == "PROVISIONED") != IsProvisioned(*settings))
    update.get_object()["BillingMode"] = *mode;
  return ApplySettings(update, /*creates=*/false, now, settings);
}

bool HasKeyAndProjection(Parameter given, const table::Index& index) {
  const auto is_same = [](Parameter element, const table::KeyAttribute& attribute) {
    return element["AttributeName"].text() == attribute.name &&
           (element["KeyType"].text() == "RANGE") == attribute.sorts;
  };
  std::set<std::string> included;
  for (const Parameter name : given["Projection"]["NonKeyAttributes"].elements()) included.emplace(name.text());
  const std::string_view type = index.projects_all ? "ALL" : index.included.empty() ? "KEYS_ONLY" : "INCLUDE";
  return std::ranges::equal(given["KeySchema"].elements(), index.key, is_same) &&
         given["Projection"]["ProjectionType"].text() == type &&
         included == std::set<std::string>(index.included.begin(), index.included.end());
}

// AWS: "The indexes provided should match existing secondary indexes. You can choose to exclude some or all".
Status OverrideIndexes(Parameter request, bool global, table::Schema* schema, json::value* settings) {
  const std::string_view member = global ? "GlobalSecondaryIndexOverride" : "LocalSecondaryIndexOverride";
  if (!request[member]) return {};
  std::set<std::string_view> kept;
  for (const Parameter given : request[member].elements()) {
    const std::string_view name = given["IndexName"].text();
    const auto index = std::ranges::find(schema->indexes, name, &table::Index::name);
    if (index == schema->indexes.end() || index->global != global || !HasKeyAndProjection(given, *index)) {
      return InvalidValues(
          "Index {} of {} does not match the name, key and projection of an index of the source table; add a new "
          "global index with UpdateTable after the restore",
          name, member);
    }
    if (!kept.insert(name).second) return InvalidValues("Duplicate index name: {}", name);
    if (Status valid = global ? ApplyIndexSettings(given, settings) : Status(); !valid) return valid;
  }
  const auto is_excluded = [&](const table::Index& index) {
    return index.global == global && !kept.contains(index.name);
  };
  for (const table::Index& index : schema->indexes) {
    if (is_excluded(index)) ObjectIn(settings, "Indexes").erase(index.name);
  }
  std::erase_if(schema->indexes, is_excluded);
  return {};
}

}  // namespace

Result<table::Definition> RestoredDefinition(Parameter request, const table::Definition& source, WallMicros time_us,
                                             std::string_view pin, WallMicros now) {
  table::Definition target{std::string(request["TargetTableName"].text()), {0, source.schema.key}};
  for (const table::Index& index : source.schema.indexes) {
    if (index.state != table::State::kDeleting)
      target.schema.indexes.push_back({0, index.name, index.global, index.key, index.projects_all, index.included});
  }
  json::value settings = SettingsOf(source);
  if (Status valid = OverrideSettings(request, now, &settings); !valid) return Fail(std::move(valid.error()));
  for (const bool global : {false, true}) {
    if (Status valid = OverrideIndexes(request, global, &target.schema, &settings); !valid)
      return Fail(std::move(valid.error()));
  }
  for (const char* name : {"Tags", "DeletionProtectionEnabled", "LastUpdateToPayPerRequestDateTime"})
    settings.get_object().erase(name);
  DisableRecovery(&settings);
  ObjectIn(&settings, "Restore") = {
      {"Target", target.name}, {"Source", source.name}, {"Time", static_cast<int64_t>(time_us)}, {"Pin", pin}};
  target.settings = json::serialize(settings);
  return target;
}

}  // namespace dynamo::dynamodb
