#include "node/api/dynamodb/request.h"

#include "common/aws/aws_account.h"
#include "node/api/auth/client_auth.h"
#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/item_json.h"

namespace dynamo::dynamodb {

std::string Request::OwnRegion() const {
  return caller->region.empty() || regions().IsElsewhere(caller->region) ? regions().Own() : caller->region;
}

std::string Request::ArnOf(std::string_view table) const {
  return fmt::format("arn:aws:dynamodb:{}:{}:table/{}", OwnRegion(), kAwsAccount, table);
}

bool Request::MaySee(std::string_view table) const {
  if (!caller->only_table.empty()) return table == caller->only_table;
  const auto has = [&](Permission permission) { return caller->user->May(permission, {kTablesType, table}); };
  return caller->user == nullptr || has(Permission::kReadItems) || has(Permission::kPutItems) ||
         has(Permission::kManageTable) || has(Permission::kReplicateTable);
}

WallMicros Request::now() const { return env->redis->CorrectedWallTime(); }

Permission Request::PermissionToCheck(std::string_view table) const {
  return caller->user != nullptr && caller->user->May(Permission::kPutItems, {kTablesType, table})
             ? Permission::kPutItems
             : Permission::kReadItems;
}

Status Request::CheckPermission(Permission permission, std::string_view table) const {
  if (caller->only_reads && permission != Permission::kReadItems)
    return Refuse(kAccessDenied, "The console and the admin port only read: the statement must be a SELECT");
  if (!caller->only_table.empty() && (table != caller->only_table || permission == Permission::kReplicateTable))
    return Refuse(kAccessDenied, "Another site may only read and change the settings of its table");
  if (caller->user == nullptr || caller->user->May(permission, {kTablesType, table})) return {};
  env->auth->CountDenial(ClientAuth::Api::kDynamodb);
  return Refuse(
      kAccessDenied,
      fmt::format("User: {} is not authorized to perform: dynamodb:{} on resource: {} because no grant has "
                  "the permission {}{} on the table {}",
                  caller->user->name, operation, ArnOf(table),
                  permission == Permission::kPutItems ? "dynamodb.write or " : "", PermissionName(permission), table));
}

Status Request::Authorize(Permission permission, std::string_view table) const {
  Status allowed = CheckPermission(permission, table);
  if (allowed || env->audit == nullptr) return allowed;
  const std::string fields = ShortAuditField("table", table) + AuditField("permission", PermissionName(permission));
  env->audit->RecordDenial(caller->requester, operation, fields);
  return allowed;
}

Async<Result<table::TablePtr>> Request::Open(Permission permission, std::string name_or_arn) {
  const std::string region(RegionOfArn(name_or_arn));
  std::string name = std::move(name_or_arn);
  name.erase(0, name.size() - TableNameIn(name).size());
  if (Status allowed = Authorize(permission, name); !allowed) co_return Fail(std::move(allowed.error()));
  Result<table::TablePtr> table = tables->Cached(name);
  if (*table == nullptr && !table::IsValidName(name)) co_return Invalid("Invalid table name: {}", name);
  if (*table == nullptr) table = co_await tables->Load(std::move(name), deadline);
  if (table && (*table)->definition.state != table::State::kActive) table = Fail(table::NoSuchTable());
  if (table && std::ranges::count(opened_, *table) == 0) opened_.push_back(*table);
  if (!regions().IsElsewhere(region)) co_return table;
  if (!table && table.error().code != Errc::kNotFound) co_return table;
  if (table && regions().StandsIn((*table)->definition, region)) co_return table;
  co_return regions().Misdirected("ARN", region);
}

Async<bool> Request::MayBeOutdated(Errc code) {
  if (code != Errc::kInvalidArgument && code != Errc::kNotFound) co_return false;
  bool outdated = false;
  path_bytes_ = code_bytes_ = 0;
  const std::vector<table::TablePtr> opened = std::exchange(opened_, {});
  for (const table::TablePtr& used : opened) {
    const Result<table::TablePtr> now = co_await tables->Load(used->definition.name, deadline);
    if (!now && now.error().code != Errc::kNotFound) break;
    outdated |= !now || (*now)->version != used->version;
  }
  co_return outdated;
}

Async<Status> Request::AwaitMemory(size_t bytes) {
  if (memory_bytes_ > 0 || env->limits.response_memory == nullptr) co_return Status{};
  bytes = std::min(bytes, env->limits.response_memory->bytes_max());
  std::optional<Tenant> tenant;
  if (body["TableName"]) tenant = TenantOf(kTablesType, table_name());
  if (!co_await memory_.Await(env->scope->executor(), bytes, tenant)) co_return Fail(Errc::kOverloaded, kTooManyBodies);
  memory_bytes_ = bytes;
  co_return Status{};
}

Async<Status> Request::AwaitMoreMemory(size_t bytes) {
  if (bytes == 0) co_return Status{};
  // Requests that held a part of their memory would wait for each other.
  bytes += std::exchange(memory_bytes_, 0) + path_memory_.bytes();
  memory_.Free();
  path_memory_.Free();
  co_return co_await AwaitMemory(bytes);
}

Async<Status> Request::AwaitMemoryForJson(table::Value value) {
  return AwaitMemoryForJson(kJsonGrowthMax * value.payload.size() <= json_bytes_max() ? 0 : MeasureJson(value));
}

Async<Status> Request::AwaitMemoryForJson(size_t bytes) {
  const BodyBudget* const budget = env->limits.response_memory;

  if (budget == nullptr || bytes <= json_bytes_max()) co_return Status{};
  bytes = std::min(bytes, budget->bytes_max() / 2);
  if (only_reads) {
    if (json_memory_.Resize(bytes) || bytes <= memory_bytes_) co_return Status{};
    missed_bytes_ = bytes;
  } else if (co_await json_memory_.Await(env->scope->executor(), bytes)) {
    co_return Status{};
  }
  co_return Fail(Errc::kOverloaded, kTooManyBodies);
}

Async<bool> Request::AwaitMissedMemory() {
  if (missed_bytes_ == 0) co_return false;
  path_bytes_ = code_bytes_ = 0;
  json_memory_.Free();
  co_return (co_await AwaitMoreMemory(std::exchange(missed_bytes_, 0))).has_value();
}

Status Request::HoldPaths(std::span<const table::Path> paths) {
  constexpr size_t kCopies = 6, kBytesMax = 2u << 20;
  for (const table::Path& path : paths) {
    for (const table::PathStep& step : path) path_bytes_ += sizeof(step) + step.name.size();
  }
  if (path_bytes_ > kBytesMax) return Invalid("The expressions name too many attributes for so many items");
  const size_t budget = env->limits.response_memory != nullptr ? env->limits.response_memory->bytes_max() : SIZE_MAX;
  return path_memory_.Resize(std::min(kCopies * path_bytes_ + code_bytes_, budget / 2))
             ? Status()
             : Fail(Errc::kOverloaded, kTooManyBodies);
}

Status Request::HoldExpression(const table::Expression& expression) {
  constexpr size_t kCopies = 3;
  code_bytes_ += kCopies * (std::span(expression.code).size_bytes() + std::span(expression.constants).size_bytes());
  return HoldPaths(expression.paths);
}

Status Request::GrowMemory(size_t bytes) {
  if (env->limits.response_memory != nullptr) bytes = std::min(bytes, env->limits.response_memory->bytes_max());
  if (bytes > memory_bytes_ && !memory_.Resize(bytes)) return Fail(Errc::kOverloaded, kTooManyBodies);
  memory_bytes_ = std::max(memory_bytes_, bytes);
  return {};
}

}  // namespace dynamo::dynamodb
