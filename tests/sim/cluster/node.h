// A whole node over the simulated ports. It can be started, crashed, paused, and started again on the same disk.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/service/base/service_config.h"
#include "node/service/node_service.h"
#include "tests/sim/backup_storage.h"
#include "tests/sim/clock.h"
#include "tests/sim/disk.h"
#include "tests/sim/network.h"
#include "tests/sim/random.h"
#include "tests/sim/shard_link.h"
#include "tests/sim/storage.h"
#include "tests/sim/transport.h"
#include "tests/sim/wide_network.h"
#include "tests/sim/world.h"

namespace dynamo::sim {

struct SimNodeConfig {
  HostId host = 0;
  ShardIndex shards = 1;
  std::vector<std::string> seeds;
  ServiceConfig service;  // `self` has the name and the address.
  SimDiskConfig disk;
  PortBug bug = PortBug::kNone;  // Planted in the port that it concerns.
  int64_t drift_ppm = 0;
  bool runs_other_releases = true;
  SimBackupFolders* backups = nullptr;  // Outlives the node.
  WideNetwork* sites = nullptr;         // Likewise. nullptr: the node has no site port.
  // nullptr: no log.
  Logger::Sink log_sink;
};

struct RedisPort;

class SimNode {
 public:
  SimNode(SimWorld* world, SimNetwork* network, SimNodeConfig config);
  ~SimNode();

  // Call these five between events, or from an event of kNobody.
  void Start();
  void Crash();
  // As after SIGTERM, as far as other sites are concerned. Runs the world.
  void Stop();
  void Pause();
  void Resume();

  // Called at each later start, before the service runs.
  void OnStart(std::function<void(NodeService&)> listener) { on_start_ = std::move(listener); }

  bool running() const { return run_ != nullptr; }
  bool paused() const { return paused_; }
  // A sync has failed, so the process has stopped; until the next Start.
  bool stopped_itself() const { return stopped_itself_; }
  // Start has returned; start_outcome is its result.
  bool started() const { return run_ && run_->outcome.has_value(); }
  Status start_outcome() const { return run_->outcome.value_or(Fail(Errc::kUnavailable, "still starting")); }

  // Of the current run; the node must be running.
  ProcessId process() const { return run_->process; }
  NodeService& service() { return *run_->service; }
  AdminHandler& admin() { return run_->service->admin(); }
  Scope& scope(ShardIndex shard) { return run_->shards[shard]->scope; }
  Metrics& metrics() { return run_->metrics; }
  Clock& clock() { return *run_->clock; }
  Random& random(ShardIndex shard) { return run_->shards[shard]->random; }
  // Empty until a RedisConnection needs it.
  std::shared_ptr<RedisPort>& redis_port(ShardIndex shard) { return run_->shards[shard]->redis_port; }

  const SimNodeConfig& config() const { return config_; }
  // The name that the node advertises, and the address where it listens from its next start on.
  const std::string& address() const { return config_.service.self.peer_address; }
  const std::string& listens_at() const { return listens_at_; }
  void ListenAt(std::string address) { listens_at_ = std::move(address); }
  // The node has another address from its next start on, and does not use a name for it.
  // From its next start the node reports this version of the protocol.
  void UpgradeTo(uint32_t protocol_version) { config_.service.self.protocol_version = protocol_version; }
  void MoveTo(const std::string& address) { config_.service.self.peer_address = listens_at_ = address; }
  SimDisk& disk() { return disk_; }
  // How far the wall clock is ahead, now and after later starts.
  void SetSkew(Duration skew);
  Duration skew() const { return skew_; }
  // Drift of the wall clock alone, now and after later starts.
  void SetWallDrift(int64_t ppm);
  // The most that the wall clock has been off, in any run so far.
  struct ClockErrors {
    Duration ahead{0}, behind{0};
  };
  ClockErrors clock_errors() const;
  // Delays each event of the current run.
  void SetLag(Duration lag) { world_->SetLag(run_->process, lag); }
  uint64_t starts() const { return starts_; }

 private:
  class Seeds;
  struct Shard {
    Shard(SimWorld* world, SimNode* node, ProcessId process, SimClock* clock, Rng* rng, ShardIndex index);
    Scope scope;
    SimRandom random;
    SimStorage storage;
    SimTransport transport;
    SimShardLink link;
    std::optional<SimSiteTransport> to_sites, to_sites_bulk;
    SimBackupStorages backups;
    std::shared_ptr<RedisPort> redis_port;
  };
  struct Run {
    ProcessId process = kNobody;
    std::unique_ptr<SimClock> clock;
    std::unique_ptr<Seeds> seeds;
    Metrics metrics;
    std::vector<std::unique_ptr<Shard>> shards;
    std::unique_ptr<NodeService> service;
    std::optional<Status> outcome;
  };

  void OnSyncFailed();
  void OnRestartWanted();

  SimWorld* world_;
  SimNetwork* network_;
  SimNodeConfig config_;
  Rng rng_, releases_;
  SimDisk disk_;
  std::string listens_at_;
  Duration skew_{0};
  int64_t wall_drift_ppm_ = 0;
  ClockErrors clock_errors_;  // Until the clock was last changed.
  bool paused_ = false;
  bool stopped_itself_ = false;
  uint64_t starts_ = 0;
  std::function<void(NodeService&)> on_start_;
  std::unique_ptr<Run> run_;
};

}  // namespace dynamo::sim
