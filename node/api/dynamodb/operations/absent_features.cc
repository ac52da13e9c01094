// The features of DynamoDB that the store lacks. Tools ask about them, or switch them off, and get the answers of an
// account that has never used them.
#include <boost/json/serialize.hpp>

#include "node/api/dynamodb/errors.h"
#include "node/api/dynamodb/operations.h"

namespace dynamo::dynamodb {

Async<Answer> ContributorInsights(Request* request) {
  const Result<table::TablePtr> table = co_await LoadNamed(request, /*manages=*/!request->only_reads);
  if (!table) co_return Fail(table.error());
  if (!request->only_reads && (*request)["ContributorInsightsAction"].text() == "ENABLE")
    co_return Refuse("UnknownOperationException", "Contributor Insights are not supported");
  json::object out{{"TableName", (*table)->definition.name}, {"ContributorInsightsStatus", "DISABLED"}};
  if (const Parameter index = (*request)["IndexName"]) {
    if (std::ranges::count((*table)->schema().indexes, index.text(), &table::Index::name) == 0)
      co_return Fail(Errc::kNotFound, fmt::format("Requested resource not found: Index: {} not found", index.text()));
    out["IndexName"] = index.text();
  }
  co_return json::serialize(out);
}

Async<Answer> ResourcePolicy(Request* request) {
  const Result<table::TablePtr> table = co_await LoadNamed(request, /*manages=*/!request->only_reads);
  if (!table) co_return Fail(table.error());
  if (!request->only_reads && !(*request)["ExpectedRevisionId"]) co_return "{}";
  co_return Refuse("PolicyNotFoundException",
                   fmt::format("Resource-based policy not found for the provided ResourceArn: {}",
                               (*request)["ResourceArn"].text()));
}

Async<Answer> DescribeKinesisStreamingDestination(Request* request) {
  const Result<table::TablePtr> table = co_await LoadNamed(request, /*manages=*/false);
  if (!table) co_return Fail(table.error());
  co_return json::serialize(
      json::object{{"TableName", (*table)->definition.name}, {"KinesisDataStreamDestinations", json::array()}});
}

Async<Answer> DescribeTableReplicaAutoScaling(Request* request) {
  const Result<table::TablePtr> table = co_await LoadNamed(request, /*manages=*/false);
  if (!table && table.error().code != Errc::kNotFound) co_return Fail(table.error());
  if (table && (*table)->definition.replication) co_return Invalid("The auto scaling of replicas is not supported");
  co_return co_await FindNothing(request);
}

Async<Answer> ListNothing(Request* request) {
  const std::string_view operation = request->operation;
  co_return fmt::format(R"({{"{}":[]}})", operation == "ListImports"        ? "ImportSummaryList"
                                          : operation == "ListGlobalTables" ? "GlobalTables"
                                                                            : "ContributorInsightsSummaries");
}

Async<Answer> FindNothing(Request* request) {
  const std::string_view member = request->members.front().name;
  const std::string_view type = member == "ImportArn"         ? "ImportNotFoundException"
                                : member == "GlobalTableName" ? "GlobalTableNotFoundException"
                                                              : "ResourceNotFoundException";
  const std::string_view what = member.ends_with("Arn") ? member.substr(0, member.find("Arn")) : "Global table";
  co_return Refuse(type, fmt::format("{} not found: {}", what, (*request)[member].text()));
}

}  // namespace dynamo::dynamodb
