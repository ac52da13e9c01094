// One request of the DynamoDB API: its parameters, its user, the tables that it uses, and the memory that it holds.
#pragma once

#include <initializer_list>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "common/users/users.h"
#include "node/api/api_env.h"
#include "node/api/dynamodb/shape.h"
#include "node/api/net/body_budget.h"
#include "node/env/handler/table_handler.h"

namespace dynamo::dynamodb {

struct Caller {
  std::shared_ptr<const User> user = nullptr;  // nullptr: everything is allowed.
  std::string region = "us-east-1";            // Of the signature.
  std::string host = {};
};

class Request {
 public:
  // Enough for a page or an item, in both encodings, unless most of it is numbers or escapes.
  static constexpr size_t kLargeAnswerBytes = 3 * table::kPageSizeMax / 2;

  // All outlive it.
  Request(const ApiEnv* env, const Caller* caller, std::string_view operation, std::span<const ShapeMember> members)
      : env(env),
        tables(env->tables),
        caller(caller),
        operation(operation),
        members(members),
        memory_(env->limits.response_memory),
        json_memory_(env->limits.response_memory) {}

  const ApiEnv* const env;
  table::TableHandler* const tables;
  const Caller* const caller;
  const std::string_view operation;
  const std::span<const ShapeMember> members;
  Parameter body;

  Parameter operator[](std::string_view name) const { return body[name]; }
  std::string table_name() const { return std::string(TableNameIn(body["TableName"].text())); }
  std::string ArnOf(std::string_view table) const;

  // Each of the three permissions lets a user see a table's definition.
  bool MaySee(std::string_view table) const;
  // AccessDeniedException.
  Status Authorize(Permission permission, std::string_view table) const;
  // Authorizes the request, and finds the active table, in the cache if possible.
  Async<Result<table::TablePtr>> Open(Permission permission, std::string name);
  // Reads the definitions that Open has found again. True: one has changed, so an error may be out of date.
  Async<bool> HasUsedOutdatedTable();

  // Takes memory from the node's budget, unless the request has some. kOverloaded: there was none in time.
  Async<Status> AwaitMemory(size_t bytes = kLargeAnswerBytes);
  // After AwaitMemory: holds at least so many bytes. kOverloaded: they are not free now.
  Status GrowMemory(size_t bytes);
  // After AwaitMemory, with its errors. Numbers and escapes can make the JSON of an item forty times as long.
  Async<Status> AwaitMemoryForJson(table::Value value);

 private:
  std::vector<table::TablePtr> opened_;
  BodyReservation memory_, json_memory_;
  size_t memory_bytes_ = 0;
};

}  // namespace dynamo::dynamodb
