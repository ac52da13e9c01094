// AWS's operations for point-in-time recovery and for backups. Both use the log of tables: a backup is a pin.
#include <boost/json/serialize.hpp>
#include <functional>

#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/operations.h"
#include "node/api/dynamodb/recovery/recovery_window.h"
#include "node/api/dynamodb/recovery/restored_definition.h"
#include "node/api/dynamodb/table_description.h"
#include "node/api/dynamodb/table_settings.h"

namespace dynamo::dynamodb {
namespace {

// Two rounds of the log, and less than the SDKs wait for an answer.
constexpr Duration kAwaitLogFor = std::chrono::seconds(25), kReadLogEvery = std::chrono::milliseconds(100);
constexpr std::string_view kBackupInArn = "/backup/";

tl::unexpected<Error> TableNotFound(std::string_view name, std::string_view advice = "") {
  return Refuse("TableNotFoundException", fmt::format("Table not found: {}{}", name, advice));
}

Async<Result<table::TablePtr>> LoadProtected(Request* request, bool manages) {
  Result<table::TablePtr> table = co_await LoadNamed(request, manages);
  if (!table && table.error().code == Errc::kNotFound) co_return TableNotFound(request->table_name());
  co_return table;
}

std::string ContinuousBackupsJson(const table::Definition& definition, const LogStatus& log) {
  json::object recovery{{"PointInTimeRecoveryStatus", "DISABLED"}};
  if (const auto window = RecoveryWindowOf(definition.schema.id, SettingsOf(definition), log)) {
    recovery = {{"PointInTimeRecoveryStatus", "ENABLED"},
                {"RecoveryPeriodInDays", window->days},
                {"EarliestRestorableDateTime", TimeJson(window->earliest_us)},
                {"LatestRestorableDateTime", TimeJson(window->latest_us)}};
  }
  return Wrapped("ContinuousBackupsDescription",
                 json::object{{"ContinuousBackupsStatus", LatestTimeOf(log) != 0 ? "ENABLED" : "DISABLED"},
                              {"PointInTimeRecoveryDescription", std::move(recovery)}});
}

Status SetRecovery(Parameter given, const LogStatus& log, table::Definition* definition, json::value* settings) {
  if (given["PointInTimeRecoveryEnabled"].flag()) {
    const auto days = static_cast<uint32_t>(
        given["RecoveryPeriodInDays"].number(std::clamp<uint32_t>(log.days, 1, kRecoveryDaysMax)));
    return EnableRecovery(definition->schema.id, days, log, settings);
  }
  DisableRecovery(settings);
  return {};
}

// Returns the log once it has the time.
Async<Result<LogStatus>> AwaitLog(Request* request, LogStatus log, WallMicros time_us) {
  Clock& clock = *request->env->clock;
  for (const TimePoint until = clock.Now() + kAwaitLogFor; LatestTimeOf(log) < time_us;) {
    if (clock.Now() >= until)
      co_return Fail(Errc::kUnavailable, "The log of tables has not yet reached the time; see dynamoctl backup log");
    co_await SleepUntil(*request->env->scope, clock, clock.Now() + kReadLogEvery);
    Result<LogStatus> next = co_await request->env->recovery->ReadLog();
    if (next) log = *std::move(next);
  }
  co_return log;
}

// For a request that needs the log. A node that has a place for it starts it, and waits until it is usable.
Async<Result<LogStatus>> DemandLog(Request* request) {
  RecoveryHandler& recovery = *request->env->recovery;
  const std::string& url = request->env->log_url_on_demand;
  Result<LogStatus> log = co_await recovery.ReadLog();
  if (url.empty()) co_return log;
  if (log && log->url.empty()) log = co_await recovery.SetLog({.url = url});
  if (!log) co_return log;
  co_return co_await AwaitLog(request, *std::move(log), /*time_us=*/1);
}

// ---- Backups

struct BackupName {
  std::string table, pin;
};

Result<BackupName> ReadBackupArn(std::string_view arn) {
  const std::string_view resource = TableNameIn(arn);
  const size_t end = resource.find(kBackupInArn);
  if (resource == arn || end == resource.npos || !table::IsValidName(resource.substr(0, end)))
    return Invalid("Invalid Backup ARN: {}", arn);
  return BackupName{std::string(resource.substr(0, end)), std::string(resource.substr(end + kBackupInArn.size()))};
}

// The id identifies a backup, so the region matters only if this site lacks the backup.
tl::unexpected<Error> BackupNotFound(const Request& request, std::string_view why = "") {
  if (const std::string_view region = RegionOfArn(request["BackupArn"].text());
      why.empty() && request.regions().IsElsewhere(region))
    return request.regions().Misdirected("ARN", region);
  return Refuse("BackupNotFoundException", fmt::format("Backup not found: {}{}", request["BackupArn"].text(), why));
}

// `needed`: on the pin's table. nullopt: any permission.
Async<Result<Pin>> LoadBackup(const Request* request, std::optional<Permission> needed) {
  const Result<BackupName> name = ReadBackupArn((*request)["BackupArn"].text());
  if (!name) co_return Fail(name.error());
  if (needed || !request->MaySee(name->table)) {
    if (Status allowed = request->Authorize(needed.value_or(Permission::kReadItems), name->table); !allowed)
      co_return Fail(std::move(allowed.error()));
  }
  Result<Pin> pin = co_await request->env->recovery->LoadPin(name->pin);
  // A damaged backup can only be deleted.
  if (pin && pin->table.name.empty()) pin->table.name = name->table;
  // The permission holds only for the table that the ARN names.
  if (pin ? pin->table.name != name->table
          : pin.error().code == Errc::kNotFound || pin.error().code == Errc::kUnsupported)
    co_return BackupNotFound(*request);
  co_return pin;
}

json::object BackupDetailsOf(const Request& request, const Pin& pin) {
  // AWS has no status for a backup that has failed.
  const char* const status = pin.state == Pin::State::kCreating    ? "CREATING"
                             : pin.state == Pin::State::kAvailable ? "AVAILABLE"
                                                                   : "DELETED";
  return {{"BackupArn", request.ArnOfBackup(pin.table.name, pin.id)},
          {"BackupName", pin.name},
          {"BackupSizeBytes", pin.size.bytes},
          {"BackupStatus", status},
          {"BackupType", "USER"},
          {"BackupCreationDateTime", TimeJson(pin.created_us)}};
}

json::object MembersOf(Parameter object, std::initializer_list<std::string_view> names) {
  json::object out;
  for (const std::string_view name : names) {
    if (object[name]) out[name] = *object[name];
  }
  return out;
}

// Of a table or a global index.
json::object WithThroughputs(json::object out, Parameter described) {
  if (const Parameter units = described["ProvisionedThroughput"])
    out["ProvisionedThroughput"] = MembersOf(units, {"ReadCapacityUnits", "WriteCapacityUnits"});
  if (const Parameter maximum = described["OnDemandThroughput"]) out["OnDemandThroughput"] = *maximum;
  return out;
}

json::object BackupDescriptionOf(const Request& request, const Pin& pin) {
  const json::value whole = DescriptionOf(request, pin.table);
  const Parameter described = whole;
  json::object source =
      WithThroughputs(MembersOf(described, {"TableName", "TableId", "TableArn", "KeySchema"}), described);
  source["TableCreationDateTime"] = *described["CreationDateTime"];
  source["TableSizeBytes"] = pin.size.bytes;
  source["ItemCount"] = pin.size.items;
  source["BillingMode"] = described["BillingModeSummary"] ? "PAY_PER_REQUEST" : "PROVISIONED";
  json::object features = MembersOf(described, {"SSEDescription"});
  for (const char* kind : {"LocalSecondaryIndexes", "GlobalSecondaryIndexes"}) {
    json::array indexes;
    for (const Parameter index : described[kind].elements()) {
      if (index["IndexStatus"].text() != "DELETING")
        indexes.push_back(WithThroughputs(MembersOf(index, {"IndexName", "KeySchema", "Projection"}), index));
    }
    if (!indexes.empty()) features[kind] = std::move(indexes);
  }
  if (const Parameter stream = described["StreamSpecification"]) features["StreamDescription"] = *stream;
  if (!pin.table.schema.ttl_attribute.empty()) features["TimeToLiveDescription"] = TtlDescriptionOf(pin.table);
  return {{"BackupDetails", BackupDetailsOf(request, pin)},
          {"SourceTableDetails", std::move(source)},
          {"SourceTableFeatureDetails", std::move(features)}};
}

bool IsListed(const Request& request, const Pin& pin) {
  const std::string_view type = request["BackupType"].text();
  // As the answers show the time.
  const auto created_us = static_cast<int64_t>(pin.created_us - pin.created_us % 1000);
  return request.MaySee(pin.table.name) && (!request["TableName"] || request.table_name() == pin.table.name) &&
         (type.empty() || type == "USER" || type == "ALL") &&
         created_us >= request["TimeRangeLowerBound"].number(INT64_MIN) &&
         created_us < request["TimeRangeUpperBound"].number(INT64_MAX);
}

// ---- Restores

Status CheckTarget(const Request& request) {
  if (Status may = CheckEncryption(request, request["SSESpecificationOverride"]); !may) return may;
  return request.Authorize(Permission::kManageTable, request["TargetTableName"].text());
}

Result<std::string> SourceNameOf(const Request& request) {
  const Parameter name = request["SourceTableName"], arn = request["SourceTableArn"];
  if (!name && !arn) return InvalidValues("SourceTableName or SourceTableArn must be specified");
  if (name && arn && name.text() != TableNameIn(arn.text()))
    return InvalidValues("SourceTableName and SourceTableArn name different tables");
  return std::string(name ? name.text() : TableNameIn(arn.text()));
}

Result<WallMicros> RestoreTimeOf(const Request& request, const table::Definition& source, const LogStatus& log) {
  const Result<RecoveryWindow> window = WindowForRequest(source, log);
  if (!window) return Fail(window.error());
  const auto earliest = static_cast<int64_t>(window->earliest_us), latest = static_cast<int64_t>(window->latest_us);
  const int64_t time = request["RestoreDateTime"].number(latest);
  if (time >= earliest && time <= latest) return static_cast<WallMicros>(time);
  return Refuse("InvalidRestoreTimeException",
                fmt::format("RestoreDateTime must be between EarliestRestorableDateTime ({}) and "
                            "LatestRestorableDateTime ({}); dynamoctl backup restore --at takes any time that the log "
                            "of tables has",
                            earliest / 1'000'000, latest / 1'000'000));
}

Async<Answer> StartTableRestore(Request* request, TableRestore restore) {
  const std::string name = restore.target.name;
  const Result<table::Definition> created = co_await request->env->recovery->StartRestore(std::move(restore));
  if (created) co_return Wrapped("TableDescription", DescriptionOf(*request, *created));
  if (created.error().code == Errc::kTooLarge) co_return Refuse("LimitExceededException", created.error().message);
  if (created.error().code != Errc::kAlreadyExists) co_return Fail(created.error());
  const Result<table::TablePtr> there = co_await request->tables->Load(name, request->tables->NewDeadline());
  if (there && (*there)->definition.state == table::State::kActive)
    co_return Refuse("TableAlreadyExistsException", "Table already exists: " + name);
  co_return Refuse("TableInUseException", "Table is being created or deleted: " + name);
}

}  // namespace

Async<Answer> DescribeContinuousBackups(Request* request) {
  const Result<table::TablePtr> table = co_await LoadProtected(request, /*manages=*/false);
  if (!table) co_return Fail(table.error());
  const Result<LogStatus> log = co_await request->env->recovery->ReadLog();
  if (!log) co_return Fail(log.error());
  co_return ContinuousBackupsJson((*table)->definition, *log);
}

Async<Answer> UpdateContinuousBackups(Request* request) {
  const Result<table::TablePtr> table = co_await LoadProtected(request, /*manages=*/true);
  if (!table) co_return Fail(table.error());
  const Parameter given = (*request)["PointInTimeRecoverySpecification"];
  const bool enables = given["PointInTimeRecoveryEnabled"].flag();
  Async<Result<LogStatus>> reading = enables ? DemandLog(request) : request->env->recovery->ReadLog();
  const Result<LogStatus> log = co_await std::move(reading);
  if (!log) co_return Fail(log.error());
  const table::Definition& before = (*table)->definition;
  if (!enables && !AsksForRecovery(before.schema.id, SettingsOf(before))) co_return ContinuousBackupsJson(before, *log);
  if (before.state == table::State::kCreating)
    co_return Refuse("ContinuousBackupsUnavailableException", "Table is being restored: " + before.name);
  if (before.state == table::State::kDeleting) co_return TableNotFound(before.name);
  const Result<table::Definition> changed =
      co_await ChangeDefinition(request, std::bind_front(SetRecovery, given, *log));
  if (!changed) co_return changed.error().code == Errc::kNotFound ? TableNotFound(before.name) : Fail(changed.error());
  co_return ContinuousBackupsJson(*changed, *log);
}

Async<Answer> RestoreTableToPointInTime(Request* request) {
  const Result<std::string> name = SourceNameOf(*request);
  if (!name) co_return Fail(name.error());
  if (static_cast<bool>((*request)["RestoreDateTime"]) == (*request)["UseLatestRestorableTime"].flag())
    co_return InvalidValues("Exactly one of RestoreDateTime and UseLatestRestorableTime must be specified");
  if (Status allowed = request->Authorize(Permission::kReadItems, *name); !allowed)
    co_return Fail(std::move(allowed.error()));
  if (Status valid = CheckTarget(*request); !valid) co_return Fail(std::move(valid.error()));
  const Result<table::TablePtr> table = co_await request->tables->Load(*name, request->deadline);
  if (table ? (*table)->definition.state == table::State::kDeleting : table.error().code == Errc::kNotFound)
    co_return TableNotFound(*name, "; to restore a deleted table, use dynamoctl backup restore --at");
  if (!table) co_return Fail(table.error());
  const table::Definition& source = (*table)->definition;
  const Result<LogStatus> log = co_await request->env->recovery->ReadLog();
  if (!log) co_return Fail(log.error());
  const Result<WallMicros> time_us = RestoreTimeOf(*request, source, *log);
  if (!time_us) co_return Fail(time_us.error());
  Result<table::Definition> target = RestoredDefinition(request->body, source, *time_us, /*pin=*/"", request->now());
  if (!target) co_return Fail(std::move(target.error()));
  // Only the first second of a window can be ahead of the log.
  if (auto logged = co_await AwaitLog(request, *log, *time_us); !logged) co_return Fail(std::move(logged.error()));
  co_return co_await StartTableRestore(request, {*std::move(target), source.schema.id, *time_us});
}

Async<Answer> RestoreTableFromBackup(Request* request) {
  if (Status may = CheckTarget(*request); !may) co_return Fail(std::move(may.error()));
  const Result<Pin> pin = co_await LoadBackup(request, Permission::kReadItems);
  if (!pin) co_return Fail(pin.error());
  if (pin->state == Pin::State::kCreating)
    co_return Refuse("BackupInUseException",
                     fmt::format("Backup is being created: {}", (*request)["BackupArn"].text()));
  if (pin->state == Pin::State::kLost)
    co_return BackupNotFound(*request, "; a hole began before the log of tables had this backup");
  Result<table::Definition> target =
      RestoredDefinition(request->body, pin->table, pin->created_us, pin->id, request->now());
  if (!target) co_return Fail(std::move(target.error()));
  Answer answer = co_await StartTableRestore(request, {*std::move(target), pin->table.schema.id, 0, pin->id});
  if (!answer && answer.error().code == Errc::kNotFound) co_return BackupNotFound(*request);
  co_return answer;
}

Async<Answer> CreateBackup(Request* request) {
  const Result<table::TablePtr> table = co_await LoadProtected(request, /*manages=*/true);
  if (!table) co_return Fail(table.error());
  if ((*table)->definition.state != table::State::kActive)
    co_return Refuse("TableInUseException", "Table is being created or deleted: " + request->table_name());
  const Result<LogStatus> log = co_await DemandLog(request);
  if (Status current = log.and_then(CheckLog); !current) co_return Fail(std::move(current.error()));
  // The backup keeps these figures for good, and those of DescribeTable may be old or not known yet.
  const Result<table::TableSize> size = co_await request->tables->EstimateSize(*table, request->deadline);
  if (!size) co_return size.error().code == Errc::kNotFound ? TableNotFound(request->table_name()) : Fail(size.error());
  const Result<Pin> pin =
      co_await request->env->recovery->CreatePin(std::string((*request)["BackupName"].text()), *table, *size);
  if (pin) co_return Wrapped("BackupDetails", BackupDetailsOf(*request, *pin));
  switch (pin.error().code) {
    case Errc::kConflict: co_return Refuse("ContinuousBackupsUnavailableException", pin.error().message);
    case Errc::kTooLarge: co_return Refuse("LimitExceededException", pin.error().message);
    case Errc::kNotFound: co_return TableNotFound(request->table_name());
    default: co_return Fail(pin.error());
  }
}

Async<Answer> DescribeBackup(Request* request) {
  const Result<Pin> pin = co_await LoadBackup(request, std::nullopt);
  if (!pin) co_return Fail(pin.error());
  co_return Wrapped("BackupDescription", BackupDescriptionOf(*request, *pin));
}

Async<Answer> DeleteBackup(Request* request) {
  const Result<Pin> pin = co_await LoadBackup(request, Permission::kManageTable);
  if (!pin) co_return Fail(pin.error());
  if (const Status deleted = co_await request->env->recovery->DeletePin(pin->id); !deleted) {
    if (deleted.error().code == Errc::kConflict) co_return Refuse("BackupInUseException", deleted.error().message);
    co_return deleted.error().code == Errc::kNotFound ? BackupNotFound(*request) : Fail(deleted.error());
  }
  json::object description = BackupDescriptionOf(*request, *pin);
  description["BackupDetails"].get_object()["BackupStatus"] = "DELETED";
  co_return Wrapped("BackupDescription", description);
}

Async<Answer> ListBackups(Request* request) {
  Result<BackupName> after = BackupName();
  if (const Parameter start = (*request)["ExclusiveStartBackupArn"]) after = ReadBackupArn(start.text());
  if (!after) co_return Fail(after.error());
  Result<std::vector<Pin>> pins = co_await request->env->recovery->ListPins();
  if (!pins && pins.error().code == Errc::kUnsupported) pins = std::vector<Pin>();
  if (!pins) co_return Fail(std::move(pins.error()));
  // By id, which begins with the time, so that a listing goes on also after a backup that was deleted meanwhile.
  std::ranges::sort(*pins, {}, &Pin::id);
  const auto limit = static_cast<size_t>((*request)["Limit"].number(RecoveryHandler::kPinsMax));
  json::object out;
  json::array summaries;
  for (const Pin& pin : *pins) {
    if (pin.id <= after->pin || !IsListed(*request, pin)) continue;
    if (summaries.size() == limit) {
      out["LastEvaluatedBackupArn"] = summaries.back().at("BackupArn");
      break;
    }
    json::object summary = BackupDetailsOf(*request, pin);
    summary["TableName"] = pin.table.name;
    summary["TableId"] = UuidOf(pin.table.schema.id);
    summary["TableArn"] = request->ArnOf(pin.table.name);
    summaries.push_back(std::move(summary));
  }
  out["BackupSummaries"] = std::move(summaries);
  co_return json::serialize(out);
}

}  // namespace dynamo::dynamodb
