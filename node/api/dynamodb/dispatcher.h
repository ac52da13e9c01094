// Parses a request of the DynamoDB API, runs its operation, and counts it. One for each shard.
#pragma once

#include <boost/json/parser.hpp>
#include <map>
#include <string>
#include <string_view>

#include "node/api/dynamodb/access/request_audit.h"
#include "node/api/dynamodb/operations.h"
#include "node/api/dynamodb/throughput.h"
#include "node/env/handler/replica_handler.h"

namespace dynamo::dynamodb {

class Dispatcher {
 public:
  // `env` outlives it.
  explicit Dispatcher(const ApiEnv* env);

  // `target`: the header X-Amz-Target. It and `caller` outlive the call.
  Async<Answer> Serve(std::string_view target, std::string body, const Caller* caller);
  // Whether the target is an operation for a caller that only reads.
  static bool MayOnlyRead(std::string_view target);
  // Whether it is an operation on the definitions of tables.
  static bool ConcernsNoItems(std::string_view target);

 private:
  struct Operation;
  struct Samples {
    Counter* requests = nullptr;
    Histogram* latency = nullptr;
  };

  static const Operation* Find(std::string_view target);
  Async<Bytes> ServeSite(table::SiteRequest request);
  Async<Answer> Run(const Operation* operation, std::string body, const Caller* caller);
  Result<json::value> Parse(std::string_view body, json::storage_ptr memory);
  // `operation`: a literal.
  void Count(std::string_view operation, const Answer& answer, Duration latency);

  const ApiEnv* env_;
  Throughput throughput_{env_};
  AuditBatches audit_batches_{env_->audit, env_->scope};
  json::parser parser_;  // For small requests, since it keeps its stack.
  std::map<std::pair<std::string_view, std::string_view>, Samples> samples_;  // By operation and error.
};

}  // namespace dynamo::dynamodb
