// The operations of the DynamoDB API. Each returns the JSON of its answer. The request outlives the call, and has
// passed the check of its shape. An operation that fails with kInvalidArgument or kNotFound has changed nothing.
#pragma once

#include <string>

#include "node/api/dynamodb/request.h"

namespace dynamo::dynamodb {

using Answer = Result<std::string>;

// A read asks for an item up to this size without memory from the budget.
inline constexpr size_t kSmallItemBytes = 16u << 10;

// item_operations.cc. The first serves PutItem, UpdateItem and DeleteItem.
Async<Answer> ChangeItem(Request* request);
Async<Answer> GetItem(Request* request);
// Turns an outcome other than kDone into its exception.
Result<table::Written> Succeeded(Result<table::Written> written);

// batch_operations.cc
Async<Answer> BatchGetItem(Request* request);
Async<Answer> BatchWriteItem(Request* request);

// page_operations.cc: Query and Scan.
Async<Answer> ReadItems(Request* request);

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
Async<Answer> DescribeContinuousBackups(Request* request);
Async<Answer> DescribeLimits(Request* request);
Async<Answer> DescribeEndpoints(Request* request);

}  // namespace dynamo::dynamodb
