// A complete node: the service on the production clock, disk and network, with one thread per shard.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include "common/base/log.h"
#include "common/base/metrics.h"
#include "common/base/result.h"
#include "node/adapter/host/seeds.h"
#include "node/adapter/rocksdb/rocksdb_store.h"
#include "node/api/admin/limit_exchange.h"
#include "node/api/admin/statistics_history.h"
#include "node/api/net/body_budget.h"
#include "node/api/net/listener.h"
#include "node/api/riak/request_stats.h"
#include "node/api/usage/large_calls.h"
#include "node/api_servers.h"
#include "node/config/config.h"
#include "node/resources/descriptors.h"
#include "node/resources/memory_guard.h"
#include "node/resources/memory_metrics.h"
#include "node/resources/sizing.h"
#include "node/security.h"
#include "node/service/node_service.h"
#include "node/shard_thread.h"

namespace dynamo {

// Create, stop and destroy on one thread that is not a shard thread.
class Node {
 public:
  // Returns once the node answers requests. It binds the ports before it opens the data
  // directory, so that a node whose ports are in use changes nothing on disk.
  // `restart` is called on another thread if the node has to be destroyed and started again.
  static Result<std::unique_ptr<Node>> Start(NodeConfig config, Logger log, std::function<void()> restart = [] {});

  // Accepts no new clients, finishes the requests of clients and peers that are in progress, and
  // returns when all client connections have ended, or after drain-timeout-ms. Peers are told to
  // use other nodes.
  void Drain();
  // Stops the node. Requests in progress are aborted; acknowledged durable writes are on disk.
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // The ports in use; where a setting is 0, the port chosen by the kernel.
  struct Ports {
    uint16_t http = 0;
    uint16_t pb = 0;
    uint16_t peer = 0;
    uint16_t admin = 0;
    uint16_t dynamodb = 0;  // 0: none.
  };
  Ports ports() const;

 private:
  Node(NodeConfig config, Logger log);

  Status OpenSecurity();

  Status Listen();
  // `name`: as in the setting NAME-port.
  Status ListenAt(std::string_view name, uint16_t port, std::unique_ptr<Listener>* listener);
  Status OpenStore();

  void MakeService();
  Status StartService();
  void PollMetrics();
  void SetCachesShrunk(bool shrunk);
  void AcceptPeers();
  Status BecomeLocalCluster();
  void AwaitMembers();
  void AwaitShards();
  void AcceptClients();
  Listener::Deliver UntilRemoved(Listener* listener, Listener::Deliver deliver);
  // Calls `begin` on every shard thread and waits until each shard has called `done`. False: the
  // deadline passed first.
  using Begin = std::function<void(size_t shard, std::function<void()> done)>;
  bool AwaitAll(std::chrono::steady_clock::time_point deadline, const Begin& begin);
  void StopThreads();
  void TakeApart();
  NodeInfo Self() const;
  std::map<std::string, std::string> ClientAddresses() const;
  std::vector<ShardLoop*> Loops() const;

  NodeConfig config_;
  Logger log_;
  Metrics metrics_;
  RequestStats request_stats_{&metrics_};
  StatisticsHistory statistics_history_{&metrics_};
  struct Memory {
    Memory(const NodeConfig& config, Metrics* all_metrics, const Logger& log);

    const Sizing sizing;
    MemoryGuard guard;
    const uint64_t bytes_of_program = guard.headroom().Measure();
    MemoryMetrics metrics;
    BodyBudget transfers, admin_transfers, requests, responses, redis_keys;
  };
  std::unique_ptr<Memory> memory_;
  std::unique_ptr<ConnectionLimiters> limiters_;
  // In order of dependence: members use those declared above them.
  std::unique_ptr<Security> security_;
  std::unique_ptr<RocksdbStore> store_;

  std::vector<std::unique_ptr<ShardThread>> shards_;
  std::unique_ptr<Listener> peer_listener_, admin_listener_, site_listener_;
  std::map<size_t, std::unique_ptr<Listener>> client_listeners_;  // By their row in ClientProtocols().
  std::unique_ptr<Seeds> seeds_;
  std::unique_ptr<NodeService> service_;
  std::unique_ptr<usage::NodeUsage> usage_;
  std::unique_ptr<usage::RateLimits> rate_limits_;
  std::deque<usage::LargeCalls> large_calls_;  // Of each shard.
  std::unique_ptr<LimitExchange> limit_exchange_;
  std::vector<std::unique_ptr<ApiServers>> api_servers_;
  bool running_ = false;  // Whether the shard threads run.
};

}  // namespace dynamo
