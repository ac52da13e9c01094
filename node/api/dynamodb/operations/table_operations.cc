// The operations on the definitions of tables. Each reads the catalog.
#include <boost/json/serialize.hpp>
#include <functional>

#include "common/base/text.h"
#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/operations.h"
#include "node/api/dynamodb/recovery/recovery_window.h"
#include "node/api/dynamodb/regions/other_regions.h"
#include "node/api/dynamodb/table_changes.h"
#include "node/api/dynamodb/table_description.h"
#include "node/api/dynamodb/table_settings.h"
#include "node/core/table/replication.h"
#include "node/core/table/stream_shards.h"
#include "node/env/handler/replica_handler.h"

namespace dynamo::dynamodb {
namespace {

constexpr int kChangeAttemptsMax = 20;
constexpr size_t kListedTablesMax = 100;

Answer Described(const Request& request, const Result<table::Definition>& definition) {
  if (!definition) return Fail(definition.error());
  return Wrapped("TableDescription", DescriptionOf(request, *definition));
}

// nullptr: the table can be changed.
const char* WhyInUse(const table::Definition& definition) {
  if (StatusOf(definition) == table::State::kActive) return nullptr;
  return StatusOf(definition) == table::State::kDeleting ? "deleted" : definition.replication ? "created" : "restored";
}

// As on AWS, a new replica has neither the tags nor the protections of its source.
table::NewReplica NewReplicaOf(const table::Definition& source, std::string site) {
  json::value settings = SettingsOf(source);
  const bool is_encrypted = static_cast<bool>(Parameter(settings)["SSESpecification"]["KMSMasterKeyId"]);
  for (const char* name : {"Tags", "DeletionProtectionEnabled", "Restore"}) settings.get_object().erase(name);
  DisableRecovery(&settings);
  return {std::move(site), json::serialize(settings), is_encrypted};
}

Async<Result<table::Definition>> ChangeReplicas(Request* request) {
  const Parameter change = (*request)["ReplicaUpdates"].elements().front();
  if (Status may = request->Authorize(Permission::kReplicateTable, request->table_name()); !may)
    co_return Fail(std::move(may.error()));
  const Result<table::TablePtr> table = co_await LoadNamed(request, /*manages=*/!change["Create"]);
  if (!table) co_return Fail(table.error());
  std::string site = ToLower(Trimmed(change[change["Create"] ? "Create" : "Delete"]["RegionName"].text()));
  table::ReplicaHandler* const replicas = request->env->replicas;
  if (!change["Create"]) co_return co_await replicas->Remove(*table, std::move(site), request->deadline);
  Result<table::Definition> added =
      co_await replicas->Add(*table, NewReplicaOf((*table)->definition, std::move(site)), request->deadline);
  if (!added && added.error().code == Errc::kTooLarge)
    co_return Refuse("LimitExceededException", added.error().message);
  co_return added;
}

// The items of a global table are on the volumes of all its sites.
Async<Status> CheckMayEncrypt(Request* request) {
  if (!AsksForEncryption((*request)["SSESpecification"])) co_return Status{};
  const Result<table::TablePtr> table = co_await LoadNamed(request, /*manages=*/true);
  if (!table) co_return Fail(table.error());
  co_return co_await CheckReplicasAreEncrypted(request, *table);
}

Status MarkDeleted(const Request* request, table::Definition* definition, json::value* settings) {
  if (Status may =
          definition->replication ? request->Authorize(Permission::kReplicateTable, definition->name) : Status();
      !may)
    return may;
  // What a failed restore has left is not protected.
  if (IsProtected(*settings) && definition->state == table::State::kActive)
    return Invalid(
        "Resource cannot be deleted as it is currently protected against deletion. Disable deletion protection first.");
  return table::BeginDeletion(definition);
}

Status SetTtl(Parameter ttl, table::Definition* definition, json::value* /*settings*/) {
  std::string& attribute = definition->schema.ttl_attribute;
  if (!attribute.empty() && attribute != ttl["AttributeName"].text())
    return Invalid("TimeToLive is already enabled with a different attribute name");
  attribute = ttl["Enabled"].flag() ? ttl["AttributeName"].text() : "";
  return {};
}

Status SetTags(Parameter list, WallMicros now, table::Definition* definition, json::value* settings) {
  if (Status added = AddTags(list, settings); !added) return added;
  const auto is_of_shards = [](Parameter tag) { return tag["Key"].text() == kShardsTag; };
  std::optional<table::Stream>& stream = definition->schema.stream;
  if (!stream || stream->state == table::State::kDeleting || std::ranges::none_of(list.elements(), is_of_shards))
    return {};
  return LeastShardsIn(*settings).map([&](uint32_t shards) { table::SplitStream(shards, now, &*stream); });
}

Status RemoveTags(Parameter keys, table::Definition* /*definition*/, json::value* settings) {
  for (const Parameter key : keys.elements()) ObjectIn(settings, "Tags").erase(key.text());
  return {};
}

}  // namespace

std::string Wrapped(std::string_view name, const json::value& value) {
  return fmt::format(R"({{"{}":{}}})", name, json::serialize(value));
}

Async<Result<table::Definition>> ChangeDefinition(Request* request, DefinitionChange change) {
  for (int attempt = 1;; ++attempt) {
    const Result<table::TablePtr> table = co_await LoadNamed(request, /*manages=*/true);
    if (!table) co_return Fail(table.error());
    table::Definition next = (*table)->definition;
    if (const char* const why = WhyInUse(next); why != nullptr && request->operation != "DeleteTable") {
      co_return Fail(
          Errc::kAlreadyExists,
          fmt::format("Attempt to change a resource which is still in use: Table is being {}: {}", why, next.name));
    }
    json::value settings = SettingsOf(next);
    if (Status valid = change(&next, &settings); !valid) co_return Fail(std::move(valid.error()));
    next.settings = json::serialize(settings);
    for (table::Index& index : next.schema.indexes) {
      const Parameter own = Parameter(settings)["Indexes"][index.name];
      index.settings = next.replication && index.id == 0 ? json::serialize(own ? *own : json::object()) : "";
    }
    Async<Result<table::Definition>> replace =
        next.replication ? request->env->replicas->Replace(*table, std::move(next), request->deadline)
                         : request->tables->Replace(*table, std::move(next), request->deadline);
    Result<table::Definition> stored = co_await std::move(replace);
    if (stored || stored.error().code != Errc::kConflict || attempt == kChangeAttemptsMax) co_return stored;
  }
}

// The store encrypts nothing itself, and must not report a protection that does not exist.
Status CheckEncryption(const Request& request, Parameter specification) {
  if (request.env->volumes_encrypted || !AsksForEncryption(specification)) return {};
  return Invalid(
      "SSESpecification needs encrypted volumes: once they are, declare that with the node setting volumes-encrypted");
}

Async<Result<table::TablePtr>> LoadNamed(Request* request, bool manages) {
  const bool by_arn = request->members.front().name == "ResourceArn";
  const std::string_view given = (*request)[request->members.front().name].text();
  std::string name(TableNameIn(given));
  // Streams have policies, too.
  if (request->operation.ends_with("ResourcePolicy")) name.resize(std::min(name.size(), name.find("/stream/")));
  if (given.empty()) co_return Invalid("Invalid TableArn");
  if (by_arn && (name == given || !table::IsValidName(name)))
    co_return Invalid("Invalid TableArn: Invalid ResourceArn provided as input {}", given);
  if (manages || !request->MaySee(name)) {
    if (Status allowed = request->Authorize(manages ? Permission::kManageTable : Permission::kReadItems, name);
        !allowed)
      co_return Fail(std::move(allowed.error()));
  }
  Result<table::TablePtr> table = co_await request->tables->Load(name, request->deadline);
  if (!table && table.error().code == Errc::kNotFound && request->operation != "UntagResource")
    table.error().message += fmt::format(": {}: {} not found", by_arn ? "ResourcArn" : "Table", by_arn ? given : name);
  co_return table;
}

Async<Answer> CreateTable(Request* request) {
  if (Status may = CheckEncryption(*request, (*request)["SSESpecification"]); !may)
    co_return Fail(std::move(may.error()));
  Result<table::Definition> definition = NewDefinition(request->body, request->now());
  if (!definition) co_return Fail(std::move(definition.error()));
  if (Status allowed = request->Authorize(Permission::kManageTable, definition->name); !allowed)
    co_return Fail(std::move(allowed.error()));
  const Result<table::Definition> created = co_await request->tables->Create(*std::move(definition), request->deadline);
  if (!created && created.error().code == Errc::kTooLarge)
    co_return Refuse("LimitExceededException", created.error().message);
  co_return Described(*request, created);
}

Async<Answer> UpdateTable(Request* request) {
  if (Status may = CheckEncryption(*request, (*request)["SSESpecification"]); !may)
    co_return Fail(std::move(may.error()));
  if (Status valid = CheckTableUpdate(request->body); !valid) co_return Fail(std::move(valid.error()));
  if ((*request)["ReplicaUpdates"]) co_return Described(*request, co_await ChangeReplicas(request));
  if (Status may = co_await CheckMayEncrypt(request); !may) co_return Fail(std::move(may.error()));
  co_return Described(
      *request, co_await ChangeDefinition(request, std::bind_front(UpdateDefinition, request->body, request->now())));
}

Async<Answer> DeleteTable(Request* request) {
  co_return Described(*request, co_await ChangeDefinition(request, std::bind_front(MarkDeleted, request)));
}

Async<Answer> DescribeTable(Request* request) {
  const Result<table::TablePtr> table = co_await LoadNamed(request, /*manages=*/false);
  if (!table) co_return Fail(table.error());
  co_return Wrapped("Table", DescriptionOf(*request, (*table)->definition, *table));
}

Async<Answer> ListTables(Request* request) {
  const auto limit = static_cast<size_t>((*request)["Limit"].number(kListedTablesMax));
  // A user may see only some of the names.
  const size_t wanted = request->MaySee("") ? limit + 1 : table::CatalogHead::kTablesMax;
  Result<std::vector<std::string>> names = co_await request->tables->List(
      std::string((*request)["ExclusiveStartTableName"].text()), wanted, request->deadline);
  if (!names) co_return Fail(std::move(names.error()));
  std::erase_if(*names, [request](const std::string& name) { return !request->MaySee(name); });
  json::object out;
  if (names->size() > limit) {
    names->resize(limit);
    out["LastEvaluatedTableName"] = names->back();
  }
  out["TableNames"] = json::array(names->begin(), names->end());
  co_return json::serialize(out);
}

Async<Answer> UpdateTimeToLive(Request* request) {
  const Parameter ttl = (*request)["TimeToLiveSpecification"];
  const Result<table::Definition> changed = co_await ChangeDefinition(request, std::bind_front(SetTtl, ttl));
  if (!changed) co_return Fail(changed.error());
  co_return Wrapped("TimeToLiveSpecification",
                    json::object{{"Enabled", ttl["Enabled"].flag()}, {"AttributeName", ttl["AttributeName"].text()}});
}

Async<Answer> DescribeTimeToLive(Request* request) {
  const Result<table::TablePtr> table = co_await LoadNamed(request, /*manages=*/false);
  if (!table) co_return Fail(table.error());
  co_return Wrapped("TimeToLiveDescription", TtlDescriptionOf((*table)->definition));
}

Async<Answer> ChangeTags(Request* request) {
  const bool adds = request->operation == "TagResource";
  const Parameter list = (*request)[adds ? "Tags" : "TagKeys"];
  if (list.elements().empty())
    co_return Invalid("Atleast one Tag {}needs to be provided as Input.", adds ? "" : "Key ");
  DefinitionChange change = std::bind_front(RemoveTags, list);
  if (adds) change = std::bind_front(SetTags, list, request->now());
  const Result<table::Definition> changed = co_await ChangeDefinition(request, std::move(change));
  if (!changed) co_return Fail(changed.error());
  co_return "{}";
}

Async<Answer> ListTagsOfResource(Request* request) {
  const Result<table::TablePtr> table = co_await LoadNamed(request, /*manages=*/false);
  if (!table) co_return Fail(table.error());
  json::value settings = SettingsOf((*table)->definition);
  json::array tags;
  for (const json::key_value_pair& tag : ObjectIn(&settings, "Tags"))
    tags.push_back(json::object{{"Key", tag.key()}, {"Value", tag.value()}});
  co_return Wrapped("Tags", tags);
}

// ---- Tools ask these without being told to.

// Capacity has no limit.
Async<Answer> DescribeLimits(Request* /*request*/) {
  json::object limits;
  for (const char* name : {"AccountMaxRead", "AccountMaxWrite", "TableMaxRead", "TableMaxWrite"})
    limits[fmt::format("{}CapacityUnits", name)] = INT32_MAX;
  co_return json::serialize(limits);
}

Async<Answer> DescribeEndpoints(Request* request) {
  constexpr int kMinutesPerDay = 1440;
  co_return Wrapped("Endpoints", json::array(1, json::object{{"Address", request->caller->host},
                                                             {"CachePeriodInMinutes", kMinutesPerDay}}));
}

}  // namespace dynamo::dynamodb
