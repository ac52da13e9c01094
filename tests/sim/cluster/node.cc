#include "tests/sim/cluster/node.h"

#include <algorithm>
#include <utility>

#include "tests/sim/names.h"

namespace dynamo::sim {
namespace {

// How often another release has run since the last start.
constexpr double kOtherReleases = 0.1;
constexpr Duration kDrainTime{100'000};

SimDiskConfig WithBug(const SimNodeConfig& config) {
  SimDiskConfig disk = config.disk;
  disk.bug = config.bug;
  return disk;
}

Async<> StartService(NodeService* service, std::optional<Status>* outcome) { *outcome = co_await service->Start(); }

}  // namespace

class SimNode::Seeds : public SeedSource {
 public:
  explicit Seeds(std::vector<std::string> addresses) : addresses_(std::move(addresses)) {}
  Async<Result<std::vector<std::string>>> Resolve() override {
    if (addresses_.empty()) co_return Fail(Errc::kUnavailable, "no such name");
    co_return addresses_;
  }

 private:
  std::vector<std::string> addresses_;
};

SimNode::Shard::Shard(SimWorld* world, SimNode* node, ProcessId process, SimClock* clock, Rng* rng, ShardIndex index)
    : scope(world->executor(), clock),
      random(rng->Fork()),
      storage(world, process, &scope, &node->disk_),
      transport(node->network_, clock, {process, node->config_.host, node->listens_at_, index, node->config_.bug}),
      link(world, process, rng->Fork(), index, node->config_.shards),
      backups(world, process, &scope, node->config_.backups) {}

SimNode::SimNode(SimWorld* world, SimNetwork* network, SimNodeConfig config)
    : world_(world),
      network_(network),
      config_(std::move(config)),
      rng_(world->MakeRng("node " + address())),
      releases_(world->MakeRng("releases " + address())),
      disk_(world, world->MakeRng("disk " + address()), WithBug(config_)),
      listens_at_(address()) {
  disk_.OnSyncFailed([this] { OnSyncFailed(); });
}

SimNode::~SimNode() {
  if (run_) Crash();
}

void SimNode::Start() {
  DYNAMO_CHECK(!run_);
  disk_.EraseIfOrdered();
  // Another start would hide from peers that a lost disk is stale.
  if (++starts_ > 1 && config_.runs_other_releases && releases_.Chance(kOtherReleases) && !disk_.lost())
    RunReleaseWithoutNames(&disk_, &releases_);
  stopped_itself_ = false;
  run_ = std::make_unique<Run>();
  run_->process = world_->StartProcess();
  disk_.DropRotten();
  disk_.Attach(run_->process);
  // The steady clock starts at a random time, so that no code can compare it between runs.
  const TimePoint steady(Duration(rng_.Between(0, 1'000'000'000'000)));
  run_->clock = std::make_unique<SimClock>(world_, run_->process, steady, config_.drift_ppm);
  run_->clock->SetSkew(skew_);
  run_->clock->SetWallDrift(wall_drift_ppm_);
  clock_errors_ = clock_errors();
  run_->seeds = std::make_unique<Seeds>(config_.seeds);
  std::vector<ShardEnv> envs;
  for (ShardIndex index = 0; index < config_.shards; ++index) {
    run_->shards.push_back(std::make_unique<Shard>(world_, this, run_->process, run_->clock.get(), &rng_, index));
    Shard& shard = *run_->shards.back();
    ShardEnv env;
    env.scope = &shard.scope;
    env.clock = run_->clock.get();
    env.random = &shard.random;
    env.transport = &shard.transport;
    if (config_.sites != nullptr) {
      env.to_sites = &shard.to_sites.emplace(config_.sites, env.clock, run_->process, config_.service.site_name);
      env.to_sites_bulk =
          &shard.to_sites_bulk.emplace(config_.sites, env.clock, run_->process, config_.service.site_name);
    }
    env.storage = &shard.storage;
    env.link = &shard.link;
    env.backups = &shard.backups;
    env.metrics = &run_->metrics;
    if (config_.log_sink) env.log = Logger(LogLevel::kDebug, config_.log_sink);
    envs.push_back(env);
  }
  run_->service = std::make_unique<NodeService>(config_.service, envs, run_->seeds.get());
  run_->service->OnRestartWanted([this] { OnRestartWanted(); });
  if (on_start_) on_start_(*run_->service);
  run_->shards[0]->scope.Spawn(StartService(run_->service.get(), &run_->outcome));
  world_->Settle();
}

void SimNode::Crash() {
  DYNAMO_CHECK(run_);
  clock_errors_ = clock_errors();
  for (auto& shard : run_->shards) shard->scope.Kill();
  world_->KillProcess(run_->process);
  for (auto& shard : run_->shards) shard->transport.Abandon();
  // Destroys the coroutine frames before the objects that they refer to.
  world_->Settle();
  run_->service.reset();
  run_.reset();
  paused_ = false;
  disk_.Crash();
}

void SimNode::Stop() {
  const auto left = std::make_shared<ShardIndex>(config_.shards);
  for (ShardIndex shard = 0; shard < config_.shards; ++shard) service().CloseSiteQueues(shard, [left] { --*left; });
  world_->RunUntil([&left] { return *left == 0; }, world_->now() + std::chrono::seconds(3));
  if (running()) Crash();
}

// The RocksDB adapter aborts the process.
void SimNode::OnSyncFailed() {
  world_->At(kNobody, world_->now(), [this, process = run_->process] {
    if (!run_ || run_->process != process) return;
    Crash();
    stopped_itself_ = true;
  });
}

// The node first finishes its requests.
void SimNode::OnRestartWanted() {
  world_->At(kNobody, world_->now() + kDrainTime, [this, process = run_->process] {
    if (!run_ || run_->process != process) return;
    Crash();
    Start();
  });
}

void SimNode::Pause() {
  world_->Pause(run_->process);
  paused_ = true;
}

void SimNode::Resume() {
  paused_ = false;
  world_->Resume(run_->process);
}

void SimNode::SetSkew(Duration skew) {
  skew_ = skew;
  clock_errors_ = clock_errors();
  if (run_) run_->clock->SetSkew(skew);
  clock_errors_ = clock_errors();
}

void SimNode::SetWallDrift(int64_t ppm) {
  wall_drift_ppm_ = ppm;
  clock_errors_ = clock_errors();
  if (run_) run_->clock->SetWallDrift(ppm);
}

SimNode::ClockErrors SimNode::clock_errors() const {
  if (!run_) return clock_errors_;
  const Duration off =
      Duration(static_cast<int64_t>(run_->clock->WallNow() - kWallEpoch)) - world_->now().time_since_epoch();
  return {std::max(clock_errors_.ahead, off), std::max(clock_errors_.behind, -off)};
}

}  // namespace dynamo::sim
