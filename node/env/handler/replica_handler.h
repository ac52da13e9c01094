// The interface through which the DynamoDB API changes global tables. Each shard has an instance.
#pragma once

#include "node/env/handler/table_handler.h"

namespace dynamo::table {

struct NewReplica {
  std::string site;
  Bytes settings = {};
  bool source_is_protected = false;  // As in Replication, of this site's table.
};

// Each returns the definition as it is stored here. Errors as TableHandler. kInvalidArgument: the request does not fit
// the sites or the replicas. kAlreadyExists: an earlier change is in the way. kUnavailable, kTimeout: another site does
// not answer, and may still carry out the request.
class ReplicaHandler {
 public:
  virtual ~ReplicaHandler() = default;

  // The other site creates the table, and the replicas fill it in the background. kTooLarge: a site has too many
  // tables.
  virtual Async<Result<Definition>> Add(TablePtr table, NewReplica replica, TimePoint deadline) = 0;
  // The other site deletes its table, once the other replicas have its writes.
  virtual Async<Result<Definition>> Remove(TablePtr table, std::string site, TimePoint deadline) = 0;
  // As TableHandler::Replace, for a global table. All replicas follow a change of the indexes or of the TTL.
  virtual Async<Result<Definition>> Replace(TablePtr table, Definition next, TimePoint deadline) = 0;
};

}  // namespace dynamo::table
