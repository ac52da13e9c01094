// AWS's operations for exports to S3, which the cluster makes from the log of tables.
#include <boost/json/serialize.hpp>

#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/operations.h"
#include "node/api/dynamodb/recovery/export_orders.h"
#include "node/api/dynamodb/recovery/recovery_window.h"
#include "node/api/dynamodb/table_description.h"

namespace dynamo::dynamodb {
namespace {

constexpr std::string_view kExportInArn = "/export/";
constexpr int64_t kListedExportsMax = 25;

Result<std::string> DestinationOf(const Request& request) {
  const std::string_view bucket = request["S3Bucket"].text();
  if (!table::HasOnlyNameCharacters(bucket))
    return InvalidValues("S3Bucket must be the name of a bucket, without s3:// and without a prefix");
  std::string_view prefix = request["S3Prefix"].text();
  while (prefix.starts_with('/')) prefix.remove_prefix(1);
  return fmt::format("s3://{}/{}", bucket, prefix);
}

Result<StorageTerms> StorageTermsOf(const Request& request) {
  constexpr size_t kDigitsPerAccount = 12;
  const std::string_view algorithm = request["S3SseAlgorithm"].text(), key = request["S3SseKmsKeyId"].text();
  const std::string_view owner = request["S3BucketOwner"].text();
  if (request["S3BucketOwner"] &&
      (owner.size() != kDigitsPerAccount || owner.find_first_not_of("0123456789") != owner.npos))
    return InvalidValues("S3BucketOwner must be the 12 digits of an account");
  if (!key.empty() && algorithm != "KMS") return InvalidValues("S3SseKmsKeyId needs the S3SseAlgorithm KMS");
  if (std::ranges::any_of(key, [](char c) { return c <= ' ' || c > '~'; }))
    return InvalidValues("S3SseKmsKeyId must be the id, the alias or the ARN of a key");
  const std::string_view encryption = algorithm != "KMS" ? algorithm : key.empty() ? "aws:kms" : key;
  return StorageTerms{std::string(encryption), std::string(owner)};
}

Status CheckKindOfExport(const Request& request) {
  if (request["ExportFormat"].text() == "ION")
    return Invalid("The ExportFormat ION is not supported; use DYNAMODB_JSON");
  const Parameter increment = request["IncrementalExportSpecification"];
  if (request["ExportType"].text() != "INCREMENTAL_EXPORT") {
    if (increment) return InvalidValues("IncrementalExportSpecification needs the ExportType INCREMENTAL_EXPORT");
    return {};
  }
  if (!increment["ExportFromTime"])
    return InvalidValues("An incremental export needs IncrementalExportSpecification with ExportFromTime");
  if (request["ExportTime"]) return InvalidValues("An incremental export takes ExportToTime, and no ExportTime");
  return {};
}

// The order has the present time before.
Status SetTimesOfExport(const Request& request, const RecoveryWindow& window, ExportOrder* order) {
  const Parameter increment = request["IncrementalExportSpecification"];
  // The window of a table begins with the second after its recovery was switched on.
  const auto earliest = static_cast<int64_t>(window.earliest_us);
  const int64_t now = std::max(static_cast<int64_t>(order->time_us), earliest);
  const int64_t time = (increment ? increment["ExportToTime"] : request["ExportTime"]).number(now);
  const int64_t from = increment["ExportFromTime"].number(time);
  if (std::min(from, time) < earliest || std::max(from, time) > now) {
    return Refuse("InvalidExportTimeException",
                  fmt::format("The times of an export must be between EarliestRestorableDateTime ({}) and the present "
                              "({})",
                              earliest / 1'000'000, now / 1'000'000));
  }
  order->time_us = static_cast<WallMicros>(time);
  if (!increment) return {};
  if (from >= time || std::cmp_greater(time - from, kIncrementMicrosMax))
    return Refuse("InvalidExportTimeException", "ExportFromTime must precede ExportToTime, by at most 24 hours");
  order->from_us = static_cast<WallMicros>(from);
  order->has_old_images = increment["ExportViewType"].text() != "NEW_IMAGE";
  order->definition.clear();
  return {};
}

json::object ExportSummaryOf(const Request& request, const TableExport& state) {
  constexpr const char* kStatuses[] = {"IN_PROGRESS", "COMPLETED", "FAILED"};
  return {{"ExportArn", fmt::format("{}{}{}", request.ArnOf(state.order.table), kExportInArn, state.id)},
          {"ExportStatus", kStatuses[static_cast<size_t>(std::min(state.state, TableExport::State::kFailed))]},
          {"ExportType", state.order.is_incremental() ? "INCREMENTAL_EXPORT" : "FULL_EXPORT"}};
}

std::string ExportJson(const Request& request, const TableExport& state) {
  const ExportOrder& order = state.order;
  const BucketAndPrefix place = BucketAndPrefixOf(order.url);
  json::object out = ExportSummaryOf(request, state);
  const auto add_text = [&out](const char* name, const std::string& text) {
    if (!text.empty()) out[name] = text;
  };
  out["TableArn"] = request.ArnOf(order.table);
  out["TableId"] = order.table_uuid;
  out["StartTime"] = TimeJson(state.started_us);
  out["ExportFormat"] = "DYNAMODB_JSON";
  add_text("ClientToken", order.token);
  add_text("S3Bucket", place.bucket);
  add_text("S3Prefix", place.prefix);
  add_text("S3BucketOwner", order.terms.owner);
  add_text("S3SseAlgorithm", SseAlgorithmOf(order.terms));
  add_text("S3SseKmsKeyId", KmsKeyOf(order.terms));
  if (order.is_incremental()) {
    out["IncrementalExportSpecification"] = {
        {"ExportFromTime", TimeJson(order.from_us)},
        {"ExportToTime", TimeJson(order.time_us)},
        {"ExportViewType", order.has_old_images ? "NEW_AND_OLD_IMAGES" : "NEW_IMAGE"}};
  } else {
    out["ExportTime"] = TimeJson(order.time_us);
  }
  if (state.state != TableExport::State::kRunning) out["EndTime"] = TimeJson(state.ended_us);
  if (state.state == TableExport::State::kCompleted) {
    out["ExportManifest"] = place.KeyOf(state.summary_file());
    out["ItemCount"] = state.items;
    out["BilledSizeBytes"] = state.bytes;
  }
  if (state.state == TableExport::State::kFailed) {
    out["FailureCode"] = "ExportFailed";
    out["FailureMessage"] = state.failure;
  }
  return Wrapped("ExportDescription", out);
}

Async<Result<ExportOrder>> ReadExportOrder(Request* request, table::TablePtr table) {
  const table::Definition& definition = table->definition;
  const Result<std::string> url = DestinationOf(*request);
  if (!url) co_return Fail(url.error());
  const Result<StorageTerms> terms = StorageTermsOf(*request);
  if (!terms) co_return Fail(terms.error());
  const Result<LogStatus> log = co_await request->env->recovery->ReadLog();
  if (!log) co_return Fail(log.error());
  const Result<RecoveryWindow> window = WindowForRequest(definition, *log);
  if (!window) co_return Fail(window.error());
  if (!MayBeExported(definition))
    co_return Refuse("PointInTimeRecoveryUnavailableException", "The table is being filled or deleted, or is stale");
  ExportOrder order = OrderOfExport(*request, definition, *url);
  if (Status valid = SetTimesOfExport(*request, *window, &order); !valid) co_return Fail(std::move(valid.error()));
  order.terms = *terms;
  order.user = request->caller->user != nullptr ? request->caller->user->name : "";
  order.token = (*request)["ClientToken"].text();
  for (const ShapeMember& member : request->members) {
    const Parameter given = (*request)[member.name];
    order.request_hash = HashOf(given ? json::serialize(*given) : "", order.request_hash).low;
  }
  co_return order;
}

}  // namespace

// The nodes write with their own credentials, so reading the table is not enough.
Async<Answer> ExportTableToPointInTime(Request* request) {
  if (Status valid = CheckKindOfExport(*request); !valid) co_return Fail(std::move(valid.error()));
  const std::string name(TableNameIn((*request)["TableArn"].text()));
  if (Status may = request->Authorize(Permission::kReadItems, name); !may) co_return Fail(std::move(may.error()));
  const Result<table::TablePtr> table = co_await LoadNamed(request, /*manages=*/true);
  if (!table && table.error().code == Errc::kNotFound)
    co_return Refuse("TableNotFoundException", "Table not found: " + name);
  if (!table) co_return Fail(table.error());
  Result<ExportOrder> order = co_await ReadExportOrder(request, *table);
  if (!order) co_return Fail(std::move(order.error()));
  const Result<TableExport> started = co_await request->env->exports->Start(*std::move(order));
  if (started) co_return ExportJson(*request, *started);
  const Error& error = started.error();
  if (error.code == Errc::kAlreadyExists) co_return Refuse("ExportConflictException", error.message);
  if (error.code == Errc::kTooLarge) co_return Refuse("LimitExceededException", error.message);
  co_return Fail(error);
}

Async<Answer> DescribeExport(Request* request) {
  const std::string_view arn = (*request)["ExportArn"].text(), resource = TableNameIn(arn);
  const size_t end = resource.find(kExportInArn);
  const std::string_view name = resource.substr(0, end);
  if (resource == arn || end == resource.npos || !table::IsValidName(name)) co_return Invalid("Invalid Export ARN");
  if (!request->MaySee(name)) {
    if (Status may = request->Authorize(Permission::kReadItems, name); !may) co_return Fail(std::move(may.error()));
  }
  const Result<TableExport> found =
      co_await request->env->exports->Load(std::string(resource.substr(end + kExportInArn.size())));
  if (!found && found.error().code != Errc::kNotFound) co_return Fail(found.error());
  // The permission holds only for the table that the ARN names.
  if (found && found->order.table == name) co_return ExportJson(*request, *found);
  if (const std::string_view region = RegionOfArn(arn); request->regions().IsElsewhere(region))
    co_return request->regions().Misdirected("ARN", region);
  co_return Refuse("ExportNotFoundException", fmt::format("Export not found: {}", arn));
}

// A page may be empty, and still have a token.
Async<Answer> ListExports(Request* request) {
  constexpr size_t kLookedAtMax = 1000;
  const auto limit = static_cast<size_t>((*request)["MaxResults"].number(kListedExportsMax));
  const std::string_view name = TableNameIn((*request)["TableArn"].text());
  const std::string before((*request)["NextToken"].text());
  if (before.find_first_not_of("0123456789abcdef-") != before.npos) co_return Invalid("Invalid NextToken");
  const size_t looked_at = name.empty() && request->MaySee("") ? limit + 1 : kLookedAtMax;
  const auto exports = co_await request->env->exports->List(before, looked_at);
  if (!exports) co_return Fail(exports.error());
  json::array summaries;
  size_t passed = 0;
  for (; passed < exports->size() && summaries.size() < limit; ++passed) {
    const std::string& table = (*exports)[passed].order.table;
    if (request->MaySee(table) && (name.empty() || name == table))
      summaries.push_back(ExportSummaryOf(*request, (*exports)[passed]));
  }
  json::object out{{"ExportSummaries", std::move(summaries)}};
  if (passed < exports->size() || exports->size() == looked_at) out["NextToken"] = (*exports)[passed - 1].id;
  co_return json::serialize(out);
}

}  // namespace dynamo::dynamodb
