#include "node/api/dynamodb/table_description.h"

#include <fmt/format.h>

#include "common/aws/aws_account.h"
#include "node/api/dynamodb/table_settings.h"

namespace dynamo::dynamodb {
namespace {

// Those of a new table on AWS.
constexpr int64_t kWarmReadUnits = 12'000, kWarmWriteUnits = 4'000;

const char* StatusText(table::State state) {
  return state == table::State::kActive ? "ACTIVE" : state == table::State::kCreating ? "CREATING" : "DELETING";
}

void AddThroughputs(Parameter settings, json::object* out) {
  const Parameter units = settings["ProvisionedThroughput"], warm = settings["WarmThroughput"];
  const int64_t reads = units["ReadCapacityUnits"].number(), writes = units["WriteCapacityUnits"].number();
  (*out)["ProvisionedThroughput"] = {
      {"ReadCapacityUnits", reads}, {"WriteCapacityUnits", writes}, {"NumberOfDecreasesToday", 0}};
  // Terraform waits for this status.
  (*out)["WarmThroughput"] = {
      {"ReadUnitsPerSecond", warm["ReadUnitsPerSecond"].number(units ? reads : kWarmReadUnits)},
      {"WriteUnitsPerSecond", warm["WriteUnitsPerSecond"].number(units ? writes : kWarmWriteUnits)},
      {"Status", "ACTIVE"}};
  if (const Parameter maximum = settings["OnDemandThroughput"]) (*out)["OnDemandThroughput"] = *maximum;
}

json::object IndexJson(const table::Index& index, const std::string& table_arn, Parameter settings,
                       table::TableSize size) {
  json::object projection;
  projection["ProjectionType"] = index.projects_all ? "ALL" : index.included.empty() ? "KEYS_ONLY" : "INCLUDE";
  if (!index.included.empty())
    projection["NonKeyAttributes"] = json::array(index.included.begin(), index.included.end());
  json::object out{{"IndexName", index.name},
                   {"IndexArn", table_arn + "/index/" + index.name},
                   {"KeySchema", KeySchemaJson(index.key)},
                   {"Projection", std::move(projection)},
                   {"ItemCount", size.items},
                   {"IndexSizeBytes", size.bytes}};
  if (!index.global) return out;
  out["IndexStatus"] = StatusText(index.state);
  if (index.state == table::State::kCreating) out["Backfilling"] = true;
  AddThroughputs(settings["Indexes"][index.name], &out);
  return out;
}

void AddStream(const Request& request, const table::Definition& definition, json::object* out) {
  if (definition.latest_stream_label.empty()) return;
  (*out)["LatestStreamLabel"] = definition.latest_stream_label;
  (*out)["LatestStreamArn"] = request.ArnOfStream(definition.name, definition.latest_stream_label);
  const std::optional<table::Stream>& stream = definition.schema.stream;
  if (!stream) return;
  if (stream->state != table::State::kDeleting)
    (*out)["StreamSpecification"] = {{"StreamEnabled", true}, {"StreamViewType", ViewTypeOf(*stream)}};
  if (stream->state != table::State::kActive && StatusOf(definition) == table::State::kActive)
    (*out)["TableStatus"] = "UPDATING";
}

json::object ReplicaJson(const table::ListedReplica& replica, const table::Definition& definition) {
  constexpr const char* kStatuses[] = {"CREATING", "ACTIVE", "DELETING", "REGION_DISABLED"};
  json::object out{
      {"RegionName", replica.site},
      {"ReplicaStatus", kStatuses[static_cast<size_t>(replica.phase)]},
      {"ReplicaArn", fmt::format("arn:aws:dynamodb:{}:{}:table/{}", replica.site, kAwsAccount, definition.name)}};
  if (replica.phase == table::ReplicaPhase::kStale)
    out["ReplicaStatusDescription"] = "The replica is stale, because it has lost changes. Delete it, and add it again.";
  return out;
}

// As on AWS, the list lacks the replica that is asked.
void AddReplicas(const table::Definition& definition, json::object* out) {
  using enum table::ReplicaPhase;
  if (!definition.replication) return;
  json::array replicas;
  bool changes = false;
  for (const table::ListedReplica& replica : definition.replication->shared.replicas) {
    if (replica.id == definition.replication->self) continue;
    replicas.push_back(ReplicaJson(replica, definition));
    changes |= replica.phase == kJoining || replica.phase == kLeaving;
  }
  (*out)["GlobalTableVersion"] = "2019.11.21";
  (*out)["Replicas"] = std::move(replicas);
  if (StatusOf(definition) != table::State::kActive) return;
  if (changes) (*out)["TableStatus"] = "UPDATING";
  // That is the only status in which AWS keeps a table, and refuses its requests for good.
  if (definition.replication->phase() == kStale) (*out)["TableStatus"] = "ARCHIVED";
}

void AddRestoreSummary(const Request& request, const table::Definition& definition, Parameter restore,
                       json::object* out) {
  // dynamoctl copies the settings of a table that it restores under another name.
  if (restore["Target"].text() != definition.name) return;
  const std::string_view source = restore["Source"].text(), pin = restore["Pin"].text();
  json::object summary{{"SourceTableArn", request.ArnOf(source)},
                       {"RestoreDateTime", TimeJson(static_cast<WallMicros>(restore["Time"].number()))},
                       {"RestoreInProgress", definition.state == table::State::kCreating}};
  if (!pin.empty()) summary["SourceBackupArn"] = request.ArnOfBackup(source, pin);
  (*out)["RestoreSummary"] = std::move(summary);
}

}  // namespace

table::State StatusOf(const table::Definition& definition) {
  if (!definition.replication || definition.state == table::State::kDeleting) return definition.state;
  switch (definition.replication->phase()) {
    case table::ReplicaPhase::kLeaving: return table::State::kDeleting;
    case table::ReplicaPhase::kStale: return table::State::kActive;  // Its creation never ends.
    default: return definition.state;
  }
}

std::string ArnOfKey(std::string_view region, std::string_view key) {
  if (key.starts_with("arn:")) return std::string(key);
  return fmt::format("arn:aws:kms:{}:{}:{}{}", region, kAwsAccount, key.starts_with("alias/") ? "" : "key/", key);
}

std::string UuidOf(uint64_t id) {
  std::string text = ToHex(HashOf("", id));
  for (const size_t dash : {8, 13, 18, 23}) text.insert(dash, 1, '-');
  return text;
}

json::value TimeJson(WallMicros time) {
  const WallMicros milliseconds = time / 1000;
  return milliseconds % 1000 == 0 ? json::value(milliseconds / 1000)
                                  : json::value(static_cast<double>(milliseconds) / 1000);
}

json::array KeySchemaJson(const table::KeySchema& key) {
  json::array elements;
  for (const auto& [name, type, sorts] : key)
    elements.push_back(json::object{{"AttributeName", name}, {"KeyType", sorts ? "RANGE" : "HASH"}});
  return elements;
}

const char* ViewTypeOf(const table::Stream& stream) {
  if (stream.has_new_images) return stream.has_old_images ? "NEW_AND_OLD_IMAGES" : "NEW_IMAGE";
  return stream.has_old_images ? "OLD_IMAGE" : "KEYS_ONLY";
}

json::object DescriptionOf(const Request& request, const table::Definition& definition,
                           const table::TablePtr& counted) {
  const json::value stored = SettingsOf(definition);
  const Parameter settings = stored;
  const table::Schema& schema = definition.schema;
  const std::string arn = request.ArnOf(definition.name);
  const auto size_of = [&](uint64_t index_id, table::State state) {
    return counted != nullptr && state == table::State::kActive ? request.tables->SizeOf(counted, index_id)
                                                                : table::TableSize();
  };
  const table::TableSize size = size_of(0, definition.state);
  json::array attributes;
  for (const auto& [name, type, sorts] : schema.KeyAttributes())
    attributes.push_back(json::object{{"AttributeName", name}, {"AttributeType", TypeName(type)}});
  json::object out{{"TableName", definition.name},
                   {"TableId", UuidOf(schema.id)},
                   {"TableArn", arn},
                   {"TableStatus", StatusText(StatusOf(definition))},
                   {"CreationDateTime", definition.created_us / 1'000'000},
                   {"KeySchema", KeySchemaJson(schema.key)},
                   {"AttributeDefinitions", std::move(attributes)},
                   {"ItemCount", size.items},
                   {"TableSizeBytes", size.bytes},
                   {"DeletionProtectionEnabled", settings["DeletionProtectionEnabled"].flag()}};
  AddThroughputs(settings, &out);
  AddStream(request, definition, &out);
  AddReplicas(definition, &out);
  AddRestoreSummary(request, definition, settings["Restore"], &out);
  if (!IsProvisioned(settings)) {
    const auto since =
        settings["LastUpdateToPayPerRequestDateTime"].number(static_cast<int64_t>(definition.created_us / 1'000'000));
    out["BillingModeSummary"] = {{"BillingMode", "PAY_PER_REQUEST"}, {"LastUpdateToPayPerRequestDateTime", since}};
  }
  // A restore may have brought the table to volumes that are not encrypted.
  if (const Parameter key = settings["SSESpecification"]["KMSMasterKeyId"]; key && request.env->volumes_encrypted)
    out["SSEDescription"] = {
        {"Status", "ENABLED"}, {"SSEType", "KMS"}, {"KMSMasterKeyArn", ArnOfKey(request.OwnRegion(), key.text())}};
  if (settings["TableClass"]) out["TableClassSummary"].emplace_object()["TableClass"] = *settings["TableClass"];
  for (const table::Index& index : schema.indexes) {
    json::value& list = out[index.global ? "GlobalSecondaryIndexes" : "LocalSecondaryIndexes"];
    (list.is_array() ? list.get_array() : list.emplace_array())
        .push_back(IndexJson(index, arn, settings, size_of(index.id, std::max(index.state, definition.state))));
  }
  return out;
}

json::object TtlDescriptionOf(const table::Definition& definition) {
  const std::string& attribute = definition.schema.ttl_attribute;
  json::object out;
  out["TimeToLiveStatus"] =
      fmt::format("{}{}", attribute.empty() ? "DISABL" : "ENABL", definition.ttl_changing_since != 0 ? "ING" : "ED");
  if (!attribute.empty()) out["AttributeName"] = attribute;
  return out;
}

json::object TaskDescriptionOf(const table::Task& task, const table::Schema& schema) {
  constexpr const char* kKinds[] = {"delete-table",  "delete-index",   "build-index",  "apply-ttl",   "free-space",
                                    "enable-stream", "disable-stream", "close-stream", "split-stream"};
  const table::Index* const index = schema.IndexWithId(task.index_id);
  return {{"kind", kKinds[static_cast<size_t>(std::min(task.kind, table::Task::Kind::kSplitStream))]},
          {"table", task.table},
          {"index", index != nullptr ? index->name : ""},
          {"percent", 100 * PrefixOfKey(task.next_key) / kPrefixes}};
}

}  // namespace dynamo::dynamodb
