#include "node/api/dynamodb/recovery/export_orders.h"

#include <boost/json/serialize.hpp>

#include "common/admin/json.h"
#include "common/admin/log_window.h"
#include "common/base/url_prefix.h"
#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/recovery/recovery_window.h"
#include "node/api/dynamodb/table_description.h"

namespace dynamo::dynamodb {
namespace {

constexpr WallMicros kMicrosPerMillisecond = 1000;

std::string TextOfTime(WallMicros time) { return admin::MomentText(time / kMicrosPerMillisecond); }

admin::Export ExportForAdmin(const TableExport& state) {
  constexpr const char* kStates[] = {"running", "done", "failed"};
  return {state.id,
          kStates[static_cast<size_t>(std::min(state.state, TableExport::State::kFailed))],
          state.order.url + '/' + state.folder(),
          state.order.time_us / kMicrosPerMillisecond,
          state.items,
          state.failure};
}

// The log reaches the present within seconds, and the export waits for that.
Status CheckLogHas(const LogStatus& log, const table::Definition& table, WallMicros time, WallMicros now) {
  if (time > now) return Invalid("{} is in the future", TextOfTime(time));
  const WallMicros created = std::max(table.created_us, table.schema.created.value_or(0));
  if (time < created && time != now)
    return Invalid("table {} has existed only since {}", table.name, TextOfTime(created + kMicrosPerMillisecond - 1));
  const auto has_time = [time](const LogInterval& part) { return part.earliest_us <= time && time <= part.latest_us; };
  if (std::ranges::any_of(log.window, has_time)) return {};
  if (Status current = CheckLog(log); !current) return Invalid("{}", current.error().message);
  if (time > log.window.back().latest_us) return {};
  return Invalid("the log of tables lacks the time {}; dynamoctl backup log shows its times", TextOfTime(time));
}

}  // namespace

bool MayBeExported(const table::Definition& table) {
  return table.state == table::State::kActive &&
         (!table.replication || table.replication->phase() == table::ReplicaPhase::kActive);
}

ExportOrder OrderOfExport(const Request& request, const table::Definition& table, std::string_view url) {
  ExportOrder order{table.name,
                    table.schema.id,
                    table.schema.key,
                    request.ArnOf(table.name),
                    UuidOf(table.schema.id),
                    std::string(WithoutEndSlashes(url))};
  order.time_us = (request.now() / kMicrosPerMillisecond + 1) * kMicrosPerMillisecond;
  // Without the TTL, which may be younger than the export's time, and would delete the imported items.
  order.definition = json::serialize(json::object{{"Table", DescriptionOf(request, table)}});
  return order;
}

Async<Result<admin::Export>> ExportAsAdministrator(const ApiEnv* env, admin::ExportOrder wanted) {
  constexpr uint64_t kMillisMax = UINT64_MAX / kMicrosPerMillisecond;
  if (wanted.at_ms > kMillisMax || wanted.from_ms > kMillisMax) co_return Invalid("a time is too large");
  if (!table::IsValidName(wanted.table)) co_return Invalid("'table' must be the name of a table");
  if (!wanted.url.starts_with("s3://") && !wanted.url.starts_with("file:///"))
    co_return Invalid("an export from the log goes to s3://BUCKET/PREFIX, or to file:///FOLDER on the nodes");
  const Result<table::TablePtr> table = co_await env->tables->Load(wanted.table, env->tables->NewDeadline());
  if (!table && table.error().code == Errc::kNotFound)
    co_return Fail(Errc::kNotFound, "there is no table " + wanted.table);
  if (!table) co_return Fail(table.error());
  const table::Definition& definition = (*table)->definition;
  if (!MayBeExported(definition))
    co_return Fail(Errc::kConflict, fmt::format("table {} is being filled or deleted, or is stale", wanted.table));
  const Result<LogStatus> log = co_await env->recovery->ReadLog();
  if (!log) co_return Fail(log.error());
  if (log->url.empty())
    co_return Invalid("such an export is made from the log of tables: start that with dynamoctl backup log URL");

  const Caller administrator;
  ExportOrder order = OrderOfExport(Request(env, env->tables, &administrator, "", {}), definition, wanted.url);
  const WallMicros now = order.time_us;
  if (wanted.at_ms != 0) order.time_us = wanted.at_ms * kMicrosPerMillisecond;
  if (Status has = CheckLogHas(*log, definition, order.time_us, now); !has) co_return Fail(std::move(has.error()));
  if (wanted.from_ms != 0) {
    order.from_us = wanted.from_ms * kMicrosPerMillisecond;
    order.has_old_images = true;
    order.definition.clear();
    if (order.from_us >= order.time_us || order.time_us - order.from_us > kIncrementMicrosMax)
      co_return Invalid("an incremental export must begin before its end, and may cover at most 24 hours");
    if (Status has = CheckLogHas(*log, definition, order.from_us, now); !has) co_return Fail(std::move(has.error()));
  }
  order.token = wanted.token;
  order.request_hash = HashOf(json::serialize(admin::ToJson(wanted))).low;
  co_return (co_await env->exports->Start(std::move(order))).map(ExportForAdmin);
}

Async<Result<admin::Export>> LoadExportAsAdministrator(const ApiEnv* env, std::string id) {
  co_return (co_await env->exports->Load(std::move(id))).map(ExportForAdmin);
}

}  // namespace dynamo::dynamodb
