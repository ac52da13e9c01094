// The global tables on one shard: connects their parts with the tables and the sites. docs/dev/global-tables.md has the
// design. Nothing runs until the site shares the type of tables.
#pragma once

#include <memory>

#include "node/env/handler/replica_handler.h"
#include "node/service/sites/shard_sites.h"
#include "node/service/values/table/tables.h"

namespace dynamo::table {

class GlobalTables {
 public:
  // All outlive it.
  GlobalTables(Tables* tables, consistent::Groups* groups, ShardSites* sites);
  ~GlobalTables();

  void OnTopology();
  ReplicaHandler& handler();

 private:
  struct Parts;

  void Review();
  void OnNews(PartitionId partition, const ProcedureContext::ReplicaNews& news);
  Async<Result<peer::SiteTableReply>> ServeSite(std::string site, Bytes call);
  Async<Result<peer::LagReport::Replicas>> SurveyAll();

  LocalShard* shard_;
  ShardSites* sites_;
  std::unique_ptr<Parts> parts_;
  bool started_ = false;
};

}  // namespace dynamo::table
