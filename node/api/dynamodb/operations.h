// The operations of the DynamoDB API. Each returns the JSON of its answer. The request outlives the call, and has
// passed the check of its shape. An operation that fails with kInvalidArgument or kNotFound has changed nothing.
#pragma once

#include <functional>
#include <string>

#include "node/api/dynamodb/request.h"

namespace dynamo::dynamodb {

using Answer = Result<std::string>;

// A read asks for an item up to this size without memory from the budget.
inline constexpr size_t kSmallItemBytes = 16u << 10;
inline constexpr size_t kBatchAnswerBytesMax = 16u << 20;

// item_operations.cc
Async<Answer> PutItem(Request* request);
Async<Answer> UpdateItem(Request* request);
Async<Answer> DeleteItem(Request* request);
Async<Answer> GetItem(Request* request);
// `known`: the members of the shape of `given`. A write in a transaction has no `return_values`.
Result<table::WriteItem> ParseWriteRequest(table::WriteItem::Kind kind, Parameter given,
                                           std::span<const ShapeMember> known, Parameter return_values = Parameter());
inline bool ReturnsOnFailure(Parameter write) {
  return write["ReturnValuesOnConditionCheckFailure"].text() == "ALL_OLD";
}
inline Permission PermissionToWrite(bool deletes) { return deletes ? Permission::kWriteItems : Permission::kPutItems; }
// Its key or item, and the permission to see what it returns.
Status CheckWrite(const Request& request, const table::Table& table, const table::WriteItem& write);
// These two check the call, and take the memory for its answer.
Async<Result<table::Written>> WriteAlone(Request* request, table::TableWrite write);
Async<Result<table::Got>> GetAlone(Request* request, table::TableGet get);
// Turns an outcome other than kDone into its exception. `inserts`: the write is an INSERT statement.
Result<table::Written> Succeeded(Result<table::Written> written, bool inserts = false);

// batch_operations.cc
Async<Answer> BatchGetItem(Request* request);
Async<Answer> BatchWriteItem(Request* request);

// page_operations.cc: Query and Scan.
Async<Answer> ReadItems(Request* request);
Result<const table::Index*> IndexNamed(const Request& request, const table::Schema& schema, std::string_view name);
// A local index gets what it lacks from the items. In a global index such attributes are absent.
Status PlanAttributes(bool wants_all, const table::Schema& schema, const table::Index& index, table::PageRequest* page);
// Whether the page is too long as JSON. If so, the plan gets a lower limit, with which the page is to be read again.
bool Shorten(const table::Selected& page, table::PageRequest* plan);

// transaction_operations.cc
Async<Answer> TransactWriteItems(Request* request);
Async<Answer> TransactGetItems(Request* request);
Async<Answer> WriteTogether(Request* request, std::vector<table::TableWrite> writes);
// Changes or drops the item of the get with this number.
using ShapeItem = std::function<Status(size_t, std::optional<table::Item>*)>;
Async<Answer> GetTogether(Request* request, std::vector<table::TableGet> gets, ShapeItem shape = nullptr);

// statement_operations.cc
Async<Answer> ExecuteStatement(Request* request);
Async<Answer> BatchExecuteStatement(Request* request);
Async<Answer> ExecuteTransaction(Request* request);

// stream_operations.cc
Async<Answer> ListStreams(Request* request);
Async<Answer> DescribeStream(Request* request);
Async<Answer> GetShardIterator(Request* request);
Async<Answer> GetRecords(Request* request);

// table_operations.cc
Async<Answer> CreateTable(Request* request);
Async<Answer> UpdateTable(Request* request);
Async<Answer> DeleteTable(Request* request);
Async<Answer> DescribeTable(Request* request);
Async<Answer> ListTables(Request* request);
Async<Answer> UpdateTimeToLive(Request* request);
Async<Answer> DescribeTimeToLive(Request* request);
// TagResource and UntagResource.
Async<Answer> ChangeTags(Request* request);
Async<Answer> ListTagsOfResource(Request* request);
Async<Answer> DescribeLimits(Request* request);
Async<Answer> DescribeEndpoints(Request* request);
// The table that the first member of the request names. `manages`: the user needs more than to see the table.
Async<Result<table::TablePtr>> LoadNamed(Request* request, bool manages);
using DefinitionChange = std::function<Status(table::Definition*, json::value* settings)>;
// Changes that table. Repeats the change while others change the definition, too.
Async<Result<table::Definition>> ChangeDefinition(Request* request, DefinitionChange change);
Status CheckEncryption(const Request& request, Parameter specification);
// An answer with one member.
std::string Wrapped(std::string_view name, const json::value& value);

// backup_operations.cc
Async<Answer> DescribeContinuousBackups(Request* request);
Async<Answer> UpdateContinuousBackups(Request* request);
Async<Answer> RestoreTableToPointInTime(Request* request);
Async<Answer> RestoreTableFromBackup(Request* request);
Async<Answer> CreateBackup(Request* request);
Async<Answer> DescribeBackup(Request* request);
Async<Answer> DeleteBackup(Request* request);
Async<Answer> ListBackups(Request* request);

// export_operations.cc
Async<Answer> ExportTableToPointInTime(Request* request);
Async<Answer> DescribeExport(Request* request);
Async<Answer> ListExports(Request* request);

// absent_features.cc. The first two serve the question, and the operation that switches the feature off.
Async<Answer> ContributorInsights(Request* request);
Async<Answer> ResourcePolicy(Request* request);
Async<Answer> DescribeKinesisStreamingDestination(Request* request);
Async<Answer> DescribeTableReplicaAutoScaling(Request* request);
// For the lists and the descriptions of imports and global tables.
Async<Answer> ListNothing(Request* request);
Async<Answer> FindNothing(Request* request);

}  // namespace dynamo::dynamodb
