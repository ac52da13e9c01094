// The interface through which the DynamoDB API changes global tables. Each shard has an instance.
#pragma once

#include <functional>

#include "node/env/handler/table_handler.h"

namespace dynamo {
struct Sites;
}  // namespace dynamo

namespace dynamo::table {

struct NewReplica {
  std::string site;
  Bytes settings = {};
  bool needs_encryption = false;
};

// A request of the DynamoDB API for the replica at a site.
struct SiteRequest {
  std::string site, table, operation, body;
};

// What the API does for other sites.
struct SiteApi {
  bool volumes_encrypted = false;
  std::function<Async<Bytes>(SiteRequest)> run = {};
  bool (*is_protected)(const Definition&) = nullptr;  // Against deletion.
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

  // Valid until the caller suspends. nullptr: the node has not joined a cluster.
  virtual const Sites* sites() const = 0;
  // Returns what that site's SiteApi has returned. The table has a replica there.
  virtual Async<Result<Bytes>> RunAtSite(TablePtr table, SiteRequest request, TimePoint deadline) = 0;
  // Call it before the shard's thread starts.
  virtual void SetApi(SiteApi api) = 0;
};

}  // namespace dynamo::table
