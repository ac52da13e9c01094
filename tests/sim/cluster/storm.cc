#include "tests/sim/cluster/storm.h"

#include <fmt/format.h>

#include <chrono>
#include <initializer_list>
#include <utility>

#include "tests/sim/cluster/administrators.h"
#include "tests/sim/cluster/consistent_workload.h"
#include "tests/sim/cluster/redis_transactions.h"
#include "tests/sim/cluster/ring_watch.h"
#include "tests/sim/cluster/table_workload.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

template <class T>
T DrawOf(Rng& rng, std::initializer_list<T> choices) {
  return choices.begin()[rng.Below(choices.size())];
}

Plan DrawStorm(Rng rng) {
  Plan plan;
  plan.cluster.nodes = 6;
  plan.cluster.spares = DrawOf<size_t>(rng, {1, 3});
  plan.cluster.partitions = 8;
  plan.cluster.disk.sync_max = DrawOf<Duration>(rng, {1ms, 20ms});
  plan.cluster.disk.read_max = DrawOf<Duration>(rng, {1ms, 20ms});
  ServiceConfig& service = plan.cluster.service;
  service.vclock_cache_entries = DrawOf<size_t>(rng, {2, 1024});
  service.replica_timeout = DrawOf<Duration>(rng, {150ms, 1s});
  service.anti_entropy_interval = DrawOf<Duration>(rng, {2s, 60s});
  service.reap_interval = DrawOf<Duration>(rng, {0s, 500ms});
  service.reap_age_min = 0s;
  service.departure_grace = 100ms;
  service.catches_up = rng.Chance(0.5);
  service.lazy_from_steps_per_second = service.catches_up ? 0 : 20;
  plan.consistent = {.clients = 10,
                     .partitions = 1,
                     .think_max = DrawOf<Duration>(rng, {100ms, 500ms}),
                     .timeout_max = 1500ms,
                     .reads = DrawOf(rng, {0.3, 0.8}),
                     .disturbances = DrawOf(rng, {0.01, 0.1, 0.3})};
  plan.chaos.duration = 30s;
  plan.chaos.between_max = DrawOf<Duration>(rng, {100ms, 500ms, 2s});
  plan.chaos.noise.drop = DrawOf(rng, {0.0, 0.0, 0.03, 0.15});
  plan.chaos.noise.reorder = plan.chaos.noise.duplicate = DrawOf(rng, {0.0, 0.03, 0.15});
  plan.chaos.noise.late_max = DrawOf<Duration>(rng, {30ms, 1s});
  plan.chaos.changes_n = rng.Chance(0.5);
  plan.chaos.disks_hurt_max = rng.Chance(0.3) ? 1 : 0;
  return plan;
}

class Storm {
 public:
  Storm(SimCluster* cluster, const Plan& plan, const std::function<void(const std::string&)>& say)
      : cluster_(cluster),
        world_(&cluster->world()),
        plan_(plan.chaos),
        say_(say),
        rng_(world_->MakeRng("storm")),
        workload_(cluster, plan.consistent, say),
        tables_(cluster, plan.consistent),
        redis_(cluster, plan.consistent),
        cuts_(cluster, plan, &tables_.bank(), say),
        clients_(cluster, std::nullopt),
        administrators_(cluster, say, nullptr) {}

  std::vector<oracle::Violation> Run() {
    Status created = cluster_->Create();
    if (created) created = workload_.Create();
    if (created) created = tables_.Create();
    if (created) created = redis_.Create();
    if (!created) return {{"P15", "", created.error().message}};
    workload_.Start(&clients_);
    tables_.Start(&clients_);
    redis_.Start(&clients_);
    cuts_.Start();
    cluster_->network().config() = plan_.noise;
    for (const TimePoint end = world_->now() + plan_.duration; world_->now() < end; Strike())
      world_->RunFor(Duration(rng_.Between(0, plan_.between_max.count())));
    if (const std::string why = Calm(); !why.empty()) return {{"P15", "", "after the storm: " + why}};
    std::vector<oracle::Violation> violations = world_->Await(cluster_->clients(), workload_.Check());
    if (violations.empty()) violations = world_->Await(cluster_->clients(), redis_.Check());
    if (violations.empty()) violations = cuts_.Check({});
    return violations.empty() ? world_->Await(cluster_->clients(), tables_.Check()) : violations;
  }

  OperationCounts counts() const {
    OperationCounts all = workload_.counts();
    all.Add(tables_.counts());
    all.Add(redis_.counts());
    return all;
  }
  const CutCounts& cuts() const { return cuts_.counts(); }
  uint64_t strikes() const { return strikes_; }

 private:
  void Strike() {
    std::vector<size_t> owners = workload_.OwnersOf(0);
    if (owners.size() < 2) return;
    rng_.Shuffle(&owners);
    const uint64_t kind = rng_.Below(10);
    if (say_) say_(fmt::format("fault {} of nodes {} and {}", kind, owners[0], owners[1]));
    if (kind < 6) cluster_->network().HealAll();
    if (kind < 3 || kind == 6 || kind == 7) ++strikes_;
    switch (kind) {
      case 0: return Cut(owners[0], owners[1]);
      case 1:
      case 2:
        for (size_t other = 0; other < cluster_->size(); ++other) Cut(owners[0], other);
        return;
      case 6: return Restart(owners[0]);
      case 7: return Pause(&cluster_->node(owners[0]));
      case 8: return ChangeOwners();
      case 9: return Hurt(owners[0]);
      default: return;
    }
  }

  void Cut(size_t one, size_t other) {
    const HostId a = cluster_->node(one).config().host, b = cluster_->node(other).config().host;
    cluster_->network().Cut(a, b);
    cluster_->network().Cut(b, a);
  }

  void Restart(size_t index) {
    cluster_->node(index).Crash();
    cluster_->node(index).Start();
  }

  void Pause(SimNode* node) {
    if (node->paused()) return;
    node->Pause();
    world_->At(kNobody, world_->now() + Duration(rng_.Between(0, 800'000)), [node] {
      if (node->paused()) node->Resume();
    });
  }

  void ChangeOwners() {
    if (!plan_.changes_n) return;
    const auto change = DrawOf(rng_, {&Administrators::Join, &Administrators::Leave, &Administrators::SetCapacity,
                                      &Administrators::ChangeN, &Administrators::Cancel, &Administrators::Replace});
    (administrators_.*change)(rng_.Fork());
  }

  // One disk in a storm loses all its objects, perhaps several times, or everything.
  void Hurt(size_t index) {
    SimNode& node = cluster_->node(index);
    if (!node.disk().spoiled() && cluster_->DisksHurt() >= plan_.disks_hurt_max) return;
    if (!administrators_.MayLoseADisk()) return;
    node.Crash();
    rng_.Chance(0.2) ? node.disk().Wipe() : node.disk().Rot(ColumnFamily::kObjects, {}, {});
    node.Start();
  }

  // Returns why the cluster does not come to rest.
  std::string Calm() {
    clients_.Stop();
    cuts_.Stop();
    cluster_->network().HealAll();
    cluster_->network().config() = {};
    administrators_.Finish(rng_.Fork());
    std::string why;
    for (const TimePoint limit = world_->now() + 3min; world_->now() < limit;) {
      world_->RunFor(1s);
      why = clients_.idle() && administrators_.idle() && cluster_->IsWhole() ? WhyRingMoves(*cluster_)
                                                                             : "requests or nodes hang";
      if (why.empty()) break;
    }
    return why;
  }

  SimCluster* cluster_;
  SimWorld* world_;
  ChaosPlan plan_;
  std::function<void(const std::string&)> say_;
  Rng rng_;
  ConsistentWorkload workload_;
  TableWorkload tables_;
  RedisTransactions redis_;
  TableCuts cuts_;
  Clients clients_;
  Administrators administrators_;
  uint64_t strikes_ = 0;  // Cuts, restarts and pauses.
};

}  // namespace

RunResult RunStorm(uint64_t seed, const RunOptions& options) {
  SimWorld world(seed);
  RunResult result;
  result.seed = seed;
  result.kind = RunKind::kStorm;
  result.plan = DrawStorm(world.MakeRng("plan"));
  result.plan.consistent.tables = options.reduction.tables;
  if (options.reduction.splits) LetStreamsSplit(&result.plan);
  result.plan.consistent.redis = options.reduction.redis_transactions;
  if (options.reduction.tables || options.reduction.redis_transactions) result.plan.consistent.clients = 1;
  if (!options.reduction.no_log) DrawLog(world.MakeRng("log"), options.reduction.log_always, &result.plan);
  result.plan.consistent.cuts = result.plan.log.kept;
  SimClusterConfig config = result.plan.cluster;
  const auto say = Instrument(options, &world, &config);
  SimCluster cluster(&world, std::move(config));
  Storm storm(&cluster, result.plan, say);
  result.violations = storm.Run();
  result.operations = storm.counts();
  result.cuts = storm.cuts();
  result.faults.strikes = storm.strikes();
  CountEvents(cluster, &result);
  return result;
}

}  // namespace dynamo::sim
