// The API servers of one shard: HTTP, Protocol Buffers and Redis for clients, and on shard 0 the admin API.
#pragma once

#include <functional>
#include <memory>

#include "common/base/metrics.h"
#include "node/api/admin/admin_api.h"
#include "node/api/api_env.h"
#include "node/api/net/connection.h"
#include "node/api/redis/redis_client.h"
#include "node/api/riak/http/http_api.h"
#include "node/env/async/async.h"
#include "node/env/handler/admin_handler.h"
#include "node/env/shard_link.h"

namespace dynamo {

// Limits on the connections of a node, for each API, over all shards.
struct ConnectionLimiters {
  ConnectionLimiter http, pb, redis, admin;
};

// Make all calls on the thread of the shard. Destroy it after the shard's scope is killed, since
// running responses use it.
class ApiServers {
 public:
  // Handler and authentication of the admin API; all outlive the servers.
  struct Admin {
    AdminHandler* handler = nullptr;  // Set on shard 0 only, like `backups`.
    BackupHandler* backups = nullptr;
    TlsReloader* tls = nullptr;  // nullptr: plaintext only.
    AdminAuth* auth = nullptr;   // nullptr: authentication is off.
    AdminApi::AskDisk disk = {};
    const StatisticsHistory* history = nullptr;
    uint32_t cores = 1;  // That the node may use.
  };
  // `shares` outlives this.
  ApiServers(ShardIndex shard, Executor executor, ApiEnv env, ConnectionLimiters* shares, Admin admin);
  ApiServers(const ApiServers&) = delete;
  ApiServers& operator=(const ApiServers&) = delete;

  // Serve an accepted connection, and own its descriptor.
  void AdoptHttp(int descriptor, bool ipv6) { http_connections_->Adopt(descriptor, ipv6); }
  void AdoptPb(int descriptor, bool ipv6) { pb_connections_->Adopt(descriptor, ipv6); }
  void AdoptRedis(int descriptor, bool ipv6) { redis_connections_->Adopt(descriptor, ipv6); }
  void AdoptAdmin(int descriptor, bool ipv6);

  // Closes client connections after their last response, then calls `done` once. From now on,
  // /readyz reports that the node is not ready; the admin API answers until CloseAll.
  void Drain(std::function<void()> done);
  void CloseAll();

 private:
  std::unique_ptr<ConnectionSet> MakeConnections(ConnectionLimiter* share, ShardIndex shard, Executor executor,
                                                 ConnectionSet::Serve serve);

  ApiEnv env_;
  HttpApi http_;
  RedisShard redis_;
  std::unique_ptr<AdminApi> admin_;
  std::unique_ptr<ConnectionSet> http_connections_;
  std::unique_ptr<ConnectionSet> pb_connections_;
  std::unique_ptr<ConnectionSet> redis_connections_;
  std::unique_ptr<ConnectionSet> admin_connections_;
};

}  // namespace dynamo
