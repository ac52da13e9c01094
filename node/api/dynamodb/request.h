// One request of the DynamoDB API: its parameters, its user, the tables that it uses, and the memory that it holds.
#pragma once

#include <initializer_list>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "common/users/users.h"
#include "node/api/api_env.h"
#include "node/api/audit/audit_trail.h"
#include "node/api/dynamodb/access/sessions.h"
#include "node/api/dynamodb/regions/regions.h"
#include "node/api/dynamodb/shape.h"
#include "node/api/net/body_budget.h"
#include "node/env/handler/table_handler.h"

namespace dynamo::dynamodb {

struct Caller {
  std::shared_ptr<const User> user = nullptr;  // nullptr: everything is allowed.
  std::string region = {};                     // Of the signature. Empty: none.
  std::string host = {};
  bool only_reads = false;                           // Whatever the user may do.
  std::string only_table = {};                       // Not empty: the caller is another site of this table.
  std::shared_ptr<const Session> session = nullptr;  // nullptr: the credentials are not temporary.
  Requester requester = {};                          // Its texts outlive the caller.
};

class Request {
 public:
  // Enough for a page or an item, in both encodings, unless most of it is numbers or escapes.
  static constexpr size_t kLargeAnswerBytes = 3 * table::kPageSizeMax / 2;

  // All outlive it.
  Request(const ApiEnv* env, table::TableHandler* tables, const Caller* caller, std::string_view operation,
          std::span<const ShapeMember> members)
      : env(env),
        tables(tables),
        caller(caller),
        operation(operation),
        members(members),
        memory_(env->limits.response_memory),
        json_memory_(env->limits.response_memory) {}

  // A part of a batch, which holds the memory for all its parts.
  Request(const Request& batch, Parameter part)
      : env(batch.env),
        tables(batch.tables),
        caller(batch.caller),
        operation(batch.operation),
        body(part),
        deadline(batch.deadline),
        memory_(nullptr),
        json_memory_(nullptr),
        memory_bytes_(SIZE_MAX / 2) {}

  const ApiEnv* const env;
  table::TableHandler* const tables;
  const Caller* const caller;
  const std::string_view operation;
  const std::span<const ShapeMember> members;
  Parameter body;
  TimePoint deadline;       // Of all that the request asks of the tables, also if it runs again.
  bool only_reads = false;  // The operation may run again.

  Parameter operator[](std::string_view name) const { return body[name]; }
  std::string table_as_given() const { return std::string(body["TableName"].text()); }
  std::string table_name() const { return std::string(TableNameIn(body["TableName"].text())); }
  Regions regions() const { return Regions(env); }
  // The region under which the caller knows this site: that of the signature, unless it means another site.
  std::string OwnRegion() const;
  // These three are for what is at this site.
  std::string ArnOf(std::string_view table) const;
  std::string ArnOfStream(std::string_view table, const std::string& label) const {
    return ArnOf(table) + "/stream/" + label;
  }
  std::string ArnOfBackup(std::string_view table, std::string_view pin) const {
    return (ArnOf(table) + "/backup/").append(pin);
  }
  WallMicros now() const;

  // Each permission on a table lets a user see a table's definition.
  bool MaySee(std::string_view table) const;
  // A transaction's condition on an item that it does not change needs either the permission to read or to write.
  Permission PermissionToCheck(std::string_view table) const;
  // AccessDeniedException, which is audited.
  Status Authorize(Permission permission, std::string_view table) const;
  // Authorizes the request, and finds the active table, in the cache if possible. kInvalidArgument: the ARN is of
  // another site, and the table here is no replica of that one.
  Async<Result<table::TablePtr>> Open(Permission permission, std::string name_or_arn);
  // Whether an error of this code may come from a definition that Open has found, and that has changed since.
  Async<bool> MayBeOutdated(Errc code);

  // Takes memory from the node's budget, unless the request has some. kOverloaded: there was none in time.
  Async<Status> AwaitMemory(size_t bytes = kLargeAnswerBytes);
  // After AwaitMemory: holds at least so many bytes. kOverloaded: they are not free now.
  Status GrowMemory(size_t bytes);
  // As AwaitMemory, but in addition to what the request has.
  Async<Status> AwaitMoreMemory(size_t bytes);
  // Of an answer that needs no more memory than the request has.
  size_t json_bytes_max() const { return 2 * memory_bytes_; }
  // Takes more memory if the JSON of the answer is longer than AwaitMemory has assumed. Errors as there. A request that
  // only reads fails at once, because it would hold its items while it waits.
  Async<Status> AwaitMemoryForJson(table::Value value);
  Async<Status> AwaitMemoryForJson(size_t bytes);
  // After such a failure. True: the operation can run again, with that memory.
  Async<bool> AwaitMissedMemory();

  // Takes memory for the paths of one of many expressions, in which a few bytes of the request can stand for a long
  // name. kInvalidArgument: all of them together are too large. kOverloaded: the memory is not free now.
  Status HoldPaths(std::span<const table::Path> paths);
  // Likewise, with the instructions and constants of the expression.
  Status HoldExpression(const table::Expression& expression);

 private:
  Status CheckPermission(Permission permission, std::string_view table) const;

  std::vector<table::TablePtr> opened_;
  BodyReservation memory_, json_memory_, path_memory_{env->limits.response_memory};
  size_t memory_bytes_ = 0, path_bytes_ = 0, code_bytes_ = 0, missed_bytes_ = 0;
};

}  // namespace dynamo::dynamodb
