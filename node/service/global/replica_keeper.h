// Keeps the definitions of the global tables, at the catalog's leader: exchanges lists and shared schemas with the
// other sites, removes the replicas that are gone, and ends the seeding or the departure of this site's replicas.
#pragma once

#include "node/service/global/global_context.h"
#include "node/service/sites/shard_sites.h"
#include "node/service/values/table/leader_job.h"

namespace dynamo::table {

class ReplicaKeeper {
 public:
  // `context` outlives it, and is that of the shard that has the catalog's partition.
  ReplicaKeeper(GlobalContext* context, const ShardSites* sites);

  // Call it once a second, and after each change of a global table.
  void Review();

 private:
  Async<Result<Duration>> Turn();
  // Draws the conclusions that need only this site's topology.
  Status FollowTopology(Definition* definition) const;
  Async<Status> NoteMarkedReplicas(std::vector<TablePtr> tables);
  Async<Status> GreetSite(std::string site);
  Async<Status> OnGreeted(TablePtr table, ListedReplica other, Greeted greeted);
  // `tables`: from before the greetings.
  Async<Status> EndPhases(std::vector<TablePtr> tables);
  // Reads the catalog only if the change has an effect on `table`.
  Async<Status> Apply(TablePtr table, GlobalContext::Change change);

  GlobalContext* context_;
  const ShardSites* sites_;
  LocalShard* shard_;
  std::map<ReplicaId, ReplicaPhase> heard_;  // In this turn.
  LeaderJob job_;
};

}  // namespace dynamo::table
