// A complete node on top of its ports: shards that serve requests, and membership on shard 0.
// Production (node/node.cc) and the simulator (tests/sim) construct it in the same way.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "node/env/handler/admin_handler.h"
#include "node/env/handler/backup_handler.h"
#include "node/env/handler/crdt_handler.h"
#include "node/env/handler/listing_handler.h"
#include "node/env/handler/redis_handler.h"
#include "node/env/handler/request_handler.h"
#include "node/env/handler/site_handler.h"
#include "node/env/seed_source.h"
#include "node/env/shard_env.h"
#include "node/service/base/service_config.h"
#include "node/service/membership/cluster_view.h"

namespace dynamo {

class ExportHandler;
class RecoveryHandler;
class Shard;
namespace table {
class ReplicaHandler;
class TableHandler;
}  // namespace table

class NodeService {
 public:
  // `shards` has one env per shard, in order; calls of shard i run on the thread of shard i.
  // Construct the service before these threads start. `seeds` may be nullptr.
  NodeService(ServiceConfig config, std::vector<ShardEnv> shards, SeedSource* seeds);
  ~NodeService();

  // Call before Start. `restart` runs on shard 0 when the node has to be stopped and started again, to erase its volume
  // or to go on after an accepted loss.
  void OnRestartWanted(std::function<void()> restart);

  // Call on shard 0. Loads the identity, the topology and the hints; requests are served
  // afterwards. On an error the process must exit. Errors as LoadIdentity and Membership::Start.
  Async<Status> Start();

  // Handles the client requests of the shard, on its thread.
  RequestHandler& requests(ShardIndex shard);
  CrdtHandler& data_requests(ShardIndex shard);
  RedisHandler& redis_requests(ShardIndex shard);
  ListingHandler& listings(ShardIndex shard);
  table::TableHandler& tables(ShardIndex shard);
  table::ReplicaHandler& replicas(ShardIndex shard);
  RecoveryHandler& recovery(ShardIndex shard);
  ExportHandler& exports(ShardIndex shard);
  // nullptr without MembershipConfig::redis_address.
  SlotMapSource slot_map(ShardIndex shard);
  // Call on the shard's thread before the node stops. Calls `done` once other nodes can lead its consistent partitions.
  void HandOver(ShardIndex shard, std::function<void()> done);
  // Likewise, after the last request. Calls `done` once other sites have its writes, or after a short time.
  void CloseSiteQueues(ShardIndex shard, std::function<void()> done);
  // Call on the shard's thread.
  struct ShardBytes {
    size_t object_cache = 0, site_queues = 0;
  };
  ShardBytes BytesOf(ShardIndex shard);
  // Likewise. While it is set, the cache of objects has an eighth of its size.
  void SetCacheShrunk(ShardIndex shard, bool shrunk);
  // Call on shard 0, like the functions below.
  AdminHandler& admin();
  BackupHandler& backups();
  SiteHandler& sites();
  ClusterViewPtr view() const;
  // Call after Start. Passes the current view to `subscriber`, then each new one.
  void OnView(std::function<void(ClusterViewPtr)> subscriber);
  // Call after Start. Calls `done` once every shard serves or the members have proved a loss of the volume; at once
  // without a cluster.
  void OnStartEnded(std::function<void()> done);
  // For tests of single parts.
  Shard& shard(ShardIndex index);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace dynamo
