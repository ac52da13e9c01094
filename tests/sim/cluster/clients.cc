#include "tests/sim/cluster/clients.h"

#include <algorithm>
#include <utility>

namespace dynamo::sim {

void OperationCounts::Add(const OperationCounts& other) {
  reads += other.reads;
  reads_failed += other.reads_failed;
  writes_ok += other.writes_ok;
  writes_failed += other.writes_failed;
  writes_unknown += other.writes_unknown;
}

void Clients::Start(int first, int count, Duration think_max, const Operate& operate, Duration beat) {
  running_ += count;
  for (int id = first; id < first + count; ++id) cluster_->clients().Spawn(Run(id, think_max, operate, beat));
}

Async<> Clients::Run(int id, Duration think_max, Operate operate, Duration beat) {
  constexpr uint64_t kOperationsMax = 1'000'000;
  Clock& clock = cluster_->client_clock();
  Rng rngs = cluster_->world().MakeRng("client " + std::to_string(id));
  for (uint64_t ordinal = static_cast<uint64_t>(id) * kOperationsMax + 1; !stopping_; ++ordinal) {
    const Rng rng = rngs.Fork();
    // Clients of a slow cluster pause less.
    TimePoint next = clock.Now() + Duration(rngs.Between(0, think_max.count()));
    if (beat > Duration(0)) next += beat - next.time_since_epoch() % beat;
    if (!only_ || only_->contains(ordinal)) {
      begun_.push_back({ordinal, {}});
      co_await operate(id, rng, &begun_.back().key);
    }
    co_await SleepUntil(cluster_->clients(), clock, next);
  }
  --running_;
}

// ---- Requests

Duration DrawTimeout(const WorkloadPlan& plan, Rng& rng) {
  return Duration(rng.Between(plan.timeout_min.count(), plan.timeout_max.count()));
}

ReadOptions DrawReadOptions(const WorkloadPlan& plan, Rng& rng, Duration timeout) {
  ReadOptions options;
  options.r = QuorumValue::Number(plan.r);
  if (plan.pr) options.pr = QuorumValue::Number(*plan.pr);
  if (rng.Chance(0.1)) options.basic_quorum = true;
  if (rng.Chance(0.1)) options.notfound_ok = false;
  options.sloppy_quorum = plan.sloppy;
  options.timeout = timeout;
  return options;
}

WriteOptions WriteOptionsOf(const WorkloadPlan& plan, Duration timeout) {
  WriteOptions options;
  options.w = QuorumValue::Number(plan.w);
  if (plan.dw) options.dw = QuorumValue::Number(*plan.dw);
  if (plan.pw) options.pw = QuorumValue::Number(*plan.pw);
  options.sloppy_quorum = plan.sloppy;
  options.timeout = timeout;
  return options;
}

uint32_t DisksLost(SimCluster& cluster) {
  uint32_t lost = 0;
  for (size_t i = 0; i < cluster.size(); ++i) lost += cluster.node(i).disk().lost() ? 1 : 0;
  return lost;
}

QuorumValue AllWithDisks(SimCluster& cluster) {
  const uint32_t lost = DisksLost(cluster);
  if (lost == 0) return QuorumValue::All();
  // While an owner is missing, a node that has dropped tables cannot mend itself, and its copies do not count.
  uint32_t unfit = lost;
  for (size_t i = 0; i < cluster.size(); ++i)
    unfit += cluster.node(i).started() && cluster.node(i).admin().Identity().state == "damaged" ? 1 : 0;
  const uint32_t n = cluster.config().n_val;
  return QuorumValue::Number(n > unfit ? n - unfit : 1);
}

namespace {

Async<Result<GetReply>> ReadOnce(SimCluster* cluster, size_t node, ObjectKey key, QuorumValue r) {
  GetRequest request;
  request.key = std::move(key);
  request.options.r = r;
  request.options.timeout = std::chrono::seconds(10);
  return cluster->Get(node, std::move(request), std::chrono::seconds(11));
}

// A read compares only R owners. The lost disks may be those of other keys, so this one takes the highest R it can get.
Async<> CompareOwners(SimCluster* cluster, size_t node, ObjectKey key) {
  const uint32_t n = cluster->config().n_val;
  for (uint32_t missing = 0; missing < std::min(DisksLost(*cluster), n - 1); ++missing) {
    if (co_await ReadOnce(cluster, node, key, QuorumValue::Number(n - missing))) co_return;
  }
  static_cast<void>(co_await ReadOwners(cluster, node, key));
}

}  // namespace

Async<Result<GetReply>> ReadOwners(SimCluster* cluster, size_t node, ObjectKey key) {
  constexpr int kTries = 5;
  Result<GetReply> reply = Fail(Errc::kTimeout, "not tried");
  for (int i = 0; i < kTries && !reply; ++i) reply = co_await ReadOnce(cluster, node, key, AllWithDisks(*cluster));
  co_return reply;
}

Async<> RepairOwners(SimCluster* cluster, std::vector<ObjectKey> keys) {
  if (DisksLost(*cluster) == 0) co_return;
  // The first round brings what only one fallback has to the owners, the second round to the other fallbacks.
  Clock& clock = cluster->client_clock();
  for (int round = 0; round < 2; ++round) {
    for (const ObjectKey& key : keys) {
      for (size_t node = 0; node < cluster->size(); ++node) {
        if (!cluster->IsOut(node)) co_await CompareOwners(cluster, node, key);
      }
    }
    // Read repair follows the last response.
    co_await SleepUntil(cluster->clients(), clock, clock.Now() + std::chrono::seconds(5));
  }
}

Status CreateType(SimCluster* cluster, CreateBucketType create) {
  const std::string name = create.name;
  const Duration limit = std::chrono::seconds(30);
  TopologyChange change{"create-" + name, std::nullopt, std::move(create)};
  const auto created = cluster->world().Await(cluster->clients(), cluster->Change(0, std::move(change), limit));
  if (!created) return Fail(created.error());
  const auto known = [&] {
    for (size_t i = 0; i < cluster->size(); ++i) {
      const auto topology = cluster->node(i).admin().CurrentTopology();
      if (!cluster->IsOut(i) && !topology->types.contains(name)) return false;
    }
    return true;
  };
  if (cluster->world().RunUntil(known, cluster->world().now() + limit)) return {};
  return Fail(Errc::kTimeout, "not all nodes know the bucket type " + name);
}

}  // namespace dynamo::sim
