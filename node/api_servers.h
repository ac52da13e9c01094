// The API servers of one shard: one for each client protocol, and on shard 0 the admin API.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "node/api/admin/admin_api.h"
#include "node/api/api_env.h"
#include "node/api/dynamodb/dynamodb_api.h"
#include "node/api/net/connection.h"
#include "node/api/net/strangers.h"
#include "node/api/redis/redis_client.h"
#include "node/api/riak/http/http_api.h"
#include "node/config/config.h"
#include "node/env/async/async.h"
#include "node/env/handler/admin_handler.h"
#include "node/env/shard_link.h"

namespace dynamo {

// What the connections of one shard share.
struct ClientApis {
  ApiEnv env;

  RedisShard redis{env.metrics, env.clock->Now()};
  DynamodbApi dynamodb{&env};
};

// A new client protocol is one row of ClientProtocols().
struct ClientProtocol {
  std::string_view name;  // In metrics; the setting of its port is NAME-port.
  uint16_t NodeConfig::* port;
  bool off_at_port_zero;  // Otherwise the kernel then chooses the port.
  Async<> (*serve)(ClientApis*, std::shared_ptr<Connection>);
};
std::span<const ClientProtocol> ClientProtocols();

// Limits on the connections of a node, over all shards.
struct ConnectionLimiters {
  ConnectionLimiter admin;
  ConnectionPool of_clients;
  std::deque<ConnectionLimiter> clients = {};  // In the order of ClientProtocols().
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
    AdminAuth* auth = nullptr;
    AdminApi::AskDisk disk = {};
    const StatisticsHistory* history = nullptr;
    uint32_t cores = 1;  // That the node may use.
    SiteHandler* sites = nullptr;
    BodyBudget* transfer_memory = nullptr;
    usage::NodeUsage* usage = nullptr;
    std::map<std::string, std::string> addresses = {};  // As in AdminApi::Sources.
    Checkup::Setup setup = {};
    const ClientRegister* client_register = nullptr;
  };
  // `limiters` outlives this.
  ApiServers(ShardIndex shard, Executor executor, ApiEnv env, ConnectionLimiters* limiters, Admin admin);
  ApiServers(const ApiServers&) = delete;
  ApiServers& operator=(const ApiServers&) = delete;

  // Serve an accepted connection, and own its descriptor.
  void Adopt(size_t protocol, int descriptor, bool ipv6) { clients_[protocol]->Adopt(descriptor, ipv6); }
  void AdoptAdmin(int descriptor, bool ipv6) { admin_connections_->Adopt(descriptor, ipv6); }

  // Closes client connections after their last response, then calls `done` once. From now on,
  // /readyz reports that the node is not ready; the admin API answers until CloseAll.
  void Drain(std::function<void()> done);
  void CloseAll();

 private:
  std::unique_ptr<ConnectionSet> MakeConnections(ConnectionLimiter* limiter, ApiLimits limits, ShardIndex shard,
                                                 Executor executor, ConnectionSet::Serve serve);

  Strangers strangers_, strangers_at_admin_port_;
  ClientApis apis_;
  std::unique_ptr<AdminApi> admin_;
  std::vector<std::unique_ptr<ConnectionSet>> clients_;  // In the order of ClientProtocols().
  std::unique_ptr<ConnectionSet> admin_connections_;
};

}  // namespace dynamo
