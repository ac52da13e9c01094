// Answers the calls of other sites about global tables (site_calls.h). The transport has authenticated the site.
#pragma once

#include "node/service/global/global_context.h"

namespace dynamo::table {

class ReplicaServer {
 public:
  // `context` outlives it.
  explicit ReplicaServer(GlobalContext* context);

  Async<Result<Bytes>> Serve(std::string site, Bytes call);

 private:
  template <class Call>
  Async<Result<Bytes>> Run(std::string site, Bytes encoded);
  // kUnavailable: this site does not have the route's replica. Reads the catalog only in that case.
  Async<Result<TablePtr>> TableOf(Route route);

  Async<Result<Arrived>> Answer(std::string site, SendBatch send);
  Async<Result<Greet::Reply>> Answer(std::string site, Greet greet);
  Async<Result<Shared>> Answer(std::string site, Tell tell);
  Async<Result<ListedReplica>> Answer(std::string site, Invite invite);
  Async<Result<ReplicaPhase>> Answer(std::string site, Leave leave);
  Async<Result<bool>> Answer(std::string site, Remind remind);
  Async<Result<Bytes>> Answer(std::string site, RunOperation run);
  Status CheckMayJoin(const std::string& site, const Shared& shared) const;
  Async<Result<TablePtr>> LoadUnlessDropped(std::string name, TimePoint deadline);

  GlobalContext* context_;
  LocalShard* shard_;
  KeyLocks turns_;  // Keep the batches of one sender and partition in order.
};

}  // namespace dynamo::table
