#include "tests/sim/cluster/plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace dynamo::sim {
namespace {

uint32_t Draw(Rng& rng, uint32_t low, uint32_t high) { return static_cast<uint32_t>(rng.Between(low, high)); }

Duration Seconds(Rng& rng, int low, int high) { return std::chrono::seconds(rng.Between(low, high)); }

constexpr std::array kNoises{FaultKind::kDrop,      FaultKind::kDelay,   FaultKind::kReorder,
                             FaultKind::kDuplicate, FaultKind::kCorrupt, FaultKind::kReset};
constexpr int kKindsMin = 10;  // Minimum per run.
constexpr size_t kSmallObject = 24'000;
constexpr size_t kNodesMax = 9;

// Rates of the noises in the plan.
NetworkConfig DrawNoise(Rng& rng, const ChaosPlan& plan) {
  NetworkConfig noise;
  noise.delay_max = std::chrono::milliseconds(rng.Between(1, 50));
  noise.late_max = std::chrono::milliseconds(rng.Between(10, 2000));
  const std::array rates{&noise.drop, &noise.slow, &noise.reorder, &noise.duplicate, &noise.corrupt, &noise.reset};
  for (size_t i = 0; i < rates.size(); ++i) {
    const double rate = rng.Fraction() * 0.1;
    if (plan.Has(kNoises[i])) *rates[i] = rate;
  }
  return noise;
}

WorkloadPlan DrawWorkload(Rng& rng, uint32_t n) {
  WorkloadPlan plan;
  plan.clients = static_cast<int>(rng.Between(14, 26));
  plan.keys = static_cast<int>(rng.Between(1, 12));
  plan.lww_keys = rng.Chance(0.3) ? 0 : 0.4;
  plan.r = Draw(rng, 1, n);
  plan.w = Draw(rng, 1, n);
  if (rng.Chance(0.2)) plan.dw = Draw(rng, 1, n);
  if (rng.Chance(0.1)) plan.pr = Draw(rng, 1, plan.r);
  if (rng.Chance(0.1)) plan.pw = Draw(rng, 1, plan.w);
  if (rng.Chance(0.4)) plan.sloppy = false;
  plan.value_bytes_max = rng.Chance(0.1) ? 20'000 : 200;
  // For all clients together. Most rounds are two operations: a read, then a write.
  const int64_t rounds_per_second = rng.Between(12, 15);
  plan.think_max = Duration(int64_t{2'000'000} * plan.clients / rounds_per_second);
  // Read and write quorums of owners overlap, so clients may rely on reading their writes.
  if (rng.Chance(0.2)) {
    plan.pw = plan.w;
    plan.pr = plan.r = Draw(rng, n - plan.w + 1, n);
    plan.loop_keys = static_cast<int>(rng.Below(3));
  }
  return plan;
}

void DrawClientFaults(Rng& rng, const ChaosPlan& chaos, Plan* plan) {
  WorkloadPlan& workload = plan->workload;
  const auto rate = [&](FaultKind kind, int max) {
    const auto drawn = static_cast<int>(rng.Between(1, max));
    return chaos.Has(kind) ? drawn : 0;
  };
  workload.retry_storms = rate(FaultKind::kRetryStorm, 20);
  workload.forged_contexts = rate(FaultKind::kForgedContext, 30);
  workload.huge_contexts = rate(FaultKind::kHugeContext, 5);
  workload.oversized_values = rate(FaultKind::kOversizedValue, 10);
  workload.sibling_floods = rate(FaultKind::kSiblingFlood, 10);
  if (!chaos.Has(FaultKind::kStaleContext)) workload.stale_puts = 0;
  if (chaos.Has(FaultKind::kOversizedValue)) plan->cluster.service.object_bytes_max = kSmallObject;
  if (chaos.Has(FaultKind::kSiblingFlood)) plan->cluster.service.siblings_max = 5;
}

ChaosPlan DrawChaos(Rng& rng) {
  ChaosPlan plan;
  for (int kind = 0; kind < kFirstRingChange; ++kind) plan.enabled[kind] = rng.Chance(0.45);
  for (int i = 0; i < kKindsMin; ++i) plan.enabled[rng.Below(kFirstRingChange)] = true;
  // Parts of every crash.
  plan.enabled[static_cast<int>(FaultKind::kUnsyncedLoss)] = plan.Has(FaultKind::kCrash);
  plan.enabled[static_cast<int>(FaultKind::kTornWrite)] = plan.Has(FaultKind::kCrash);
  plan.between_max = Seconds(rng, 2, 15);
  plan.crash_max = Seconds(rng, 1, 30);
  plan.pause_max = rng.Chance(0.2) ? Seconds(rng, 30, 600) : Seconds(rng, 1, 30);
  plan.partition_max = Seconds(rng, 1, 30);
  plan.noise_max = Seconds(rng, 5, 60);
  plan.clog_max = Seconds(rng, 1, 20);
  plan.disk_max = Seconds(rng, 1, 30);
  plan.slow_max = Seconds(rng, 1, 30);
  plan.lag_max = std::chrono::milliseconds(rng.Between(1, 500));
  plan.disk_slowness_max = rng.Between(3, 200);
  plan.read_error_rate = rng.Fraction();
  plan.noise = DrawNoise(rng, plan);
  plan.skew_max = rng.Chance(0.5) ? Seconds(rng, 0, 10) : Seconds(rng, 0, 3600);
  return plan;
}

// A write that W nodes have acknowledged survives the loss of W-1 disks. Enough nodes for the quorums must remain.
uint32_t DisksToHurt(const Plan& plan) {
  const WorkloadPlan& workload = plan.workload;
  // Members that leave take fallbacks with them.
  const bool strict = workload.sloppy == false || plan.chaos.ChangesRing();
  const uint32_t nodes = strict ? plan.cluster.n_val : static_cast<uint32_t>(plan.cluster.nodes);
  return std::min(workload.w - 1, nodes - std::max({workload.r, workload.w, workload.dw.value_or(0)}));
}

// Uses its own draws at the end, so that the rest of the plan is the same without ring changes.
void DrawRingChanges(Rng& rng, Plan* plan) {
  ChaosPlan& chaos = plan->chaos;
  for (int kind = kFirstRingChange; kind < kFirstRare; ++kind) chaos.enabled[kind] = rng.Chance(0.6);
  // The other kinds need joins.
  chaos.enabled[static_cast<int>(rng.Chance(0.5) ? FaultKind::kJoin : FaultKind::kFlap)] = true;
  plan->spares = rng.Between(1, 2);
  ServiceConfig& service = plan->cluster.service;
  service.transfer_max_concurrent = Draw(rng, 1, 4);
  service.transfer_chunk_bytes = static_cast<size_t>(rng.Between(200, 50'000));
  const uint64_t rate = static_cast<uint64_t>(rng.Between(50'000, 500'000));
  service.transfer_bytes_per_second = plan->workload.value_bytes_max > 1000 ? 50 * rate : rate;
  chaos.disks_hurt_max = std::min(chaos.disks_hurt_max, DisksToHurt(*plan));
}

}  // namespace

bool ChaosPlan::HasNoise() const {
  return std::ranges::any_of(kNoises, [this](FaultKind kind) { return Has(kind); });
}

bool ChaosPlan::ChangesRing() const {
  return std::any_of(enabled + kFirstRingChange, enabled + kFirstRare, [](bool kind) { return kind; });
}

void Plan::AddSpares() {
  if (!chaos.ChangesRing()) return;
  cluster.spares = spares;
  cluster.nodes = std::min(cluster.nodes + spares, kNodesMax);
}

Plan DrawPlan(Rng rng, bool ring_always) {
  Plan plan;
  SimClusterConfig& cluster = plan.cluster;
  cluster.nodes = static_cast<size_t>(rng.Between(3, 9));
  cluster.shards = Draw(rng, 1, 3);
  cluster.n_val = std::min(Draw(rng, 1, 5), static_cast<uint32_t>(cluster.nodes));
  cluster.partitions = cluster.nodes > 8 ? 16u << rng.Below(3) : 8u << rng.Below(4);
  cluster.zones = rng.Chance(0.5) ? 1 : static_cast<size_t>(rng.Between(2, 3));
  cluster.drift_ppm_max = rng.Chance(0.5) ? 200 : 20'000;
  cluster.disk.memory_misses = rng.Fraction() * 0.6;
  cluster.disk.sync_max = std::chrono::milliseconds(rng.Between(1, 20));
  cluster.disk.read_max = std::chrono::milliseconds(rng.Between(1, 20));
  cluster.service.siblings_max = rng.Chance(0.2) ? 5 : 100;
  cluster.service.vclock_cache_entries = rng.Chance(0.5) ? 1024 : 2;
  plan.workload = DrawWorkload(rng, cluster.n_val);
  plan.chaos = DrawChaos(rng);
  plan.chaos.disks_hurt_max = DisksToHurt(plan);
  DrawClientFaults(rng, plan.chaos, &plan);
  // Half of the seeds have no anti-entropy, which would hide missing repairs.
  cluster.service.anti_entropy_interval = rng.Chance(0.5) ? Seconds(rng, 2, 20) : Duration(0);
  // Half of the stores count as large: walks have many slices, journals are cut short, and backups have parts.
  if (cluster.nodes % 2 == 0) {
    cluster.service.anti_entropy_bytes_max = 2000;
    cluster.service.journal_bytes_min = 500;
    cluster.service.backup_index_objects = 4;
  }
  cluster.service.anti_entropy_rescan = Seconds(rng, 20, 200);
  if (!rng.Chance(0.5) || ring_always) DrawRingChanges(rng, &plan);
  cluster.service.reap_interval = rng.Chance(0.5) ? Seconds(rng, 1, 10) : Duration(0);
  // Reaping needs anti-entropy.
  if (cluster.service.anti_entropy_interval == Duration(0)) cluster.service.reap_interval = Duration(0);
  cluster.service.reap_age_min = std::chrono::milliseconds(rng.Between(0, 5000));
  cluster.service.reap_vclock_entries_max = Draw(rng, 1, 20);
  // A delete without context and with an unknown outcome may remove any later write, so that less can be checked.
  // Half of the seeds have none.
  if (rng.Chance(0.5)) plan.workload.blind_deletes = 0;
  // In half of the seeds nodes assign timestamps even with a wrong clock.
  Duration& clock_ahead_max = cluster.service.membership.clock_ahead_max;
  if (rng.Chance(0.5)) clock_ahead_max = std::max(clock_ahead_max, 4 * plan.chaos.skew_max);
  return plan;
}

void DrawSizes(Rng rng, Plan* plan) {
  ServiceConfig& service = plan->cluster.service;
  if (rng.Chance(0.5)) service.background_page_bytes = static_cast<size_t>(rng.Between(300, 5'000));
  if (rng.Chance(0.2)) service.hint_bytes_max = static_cast<uint64_t>(rng.Between(2'000, 200'000));
  if (rng.Chance(0.1)) plan->workload.keys = static_cast<int>(rng.Between(50, 300));
  plan->chaos.changes_n = rng.Chance(0.7);
  // Half of the seeds read without the cache of objects, and from all N replicas.
  constexpr size_t kFew = 2'000;
  service.object_cache_bytes = rng.Chance(0.5) ? 0 : rng.Chance(0.5) ? kFew : service.object_cache_bytes;
  service.read_batch_max = service.object_cache_bytes == 0 ? 0 : 2;
  // The same seeds send each write alone. The others send even one as a batch: here writes rarely begin together.
  service.write_batch_min = service.object_cache_bytes == 0 ? 0 : 1;
  // Half of the seeds write what they copy as tables.
  if (rng.Chance(0.5)) service.transfer_table_bytes = 0;
}

void DrawRareFaults(Rng rng, Plan* plan) {
  constexpr double kShare = 0.15;
  constexpr int kStalledDisk = static_cast<int>(FaultKind::kStalledDisk);
  for (int kind = kFirstRare; kind < kStalledDisk; ++kind) plan->chaos.enabled[kind] = rng.Chance(kShare);
  // Half of the plans have no budget for damaged disks.
  plan->chaos.enabled[static_cast<int>(FaultKind::kRot)] |= rng.Chance(kShare);
  plan->chaos.rare_max = Seconds(rng, 5, 60);
  plan->cluster.disk.compactions = 0.05 * rng.Fraction();
  const Duration sync_interval = std::chrono::milliseconds(rng.Between(50, 2000));
  if (rng.Chance(kShare)) {
    plan->workload.durability = rng.Chance(0.5) ? BucketType::Durability::kInterval : BucketType::Durability::kMemory;
    plan->cluster.disk.sync_interval = sync_interval;
  }
  // Further kinds are drawn last, so that the noted seeds keep their plans.
  for (int kind = kStalledDisk; kind < kFaultKinds; ++kind) plan->chaos.enabled[kind] = rng.Chance(kShare);
}

void DrawData(Rng rng, bool always, Plan* plan) {
  if (!rng.Chance(1.0 / 3) && !always) return;
  DataPlan& data = plan->data;
  data.clients = static_cast<int>(rng.Between(2, 8));
  // With many keys, deleted ones stay so for long enough to be reaped.
  data.keys = static_cast<int>(rng.Chance(0.3) ? rng.Between(10, 40) : rng.Between(1, 6));
  if (rng.Chance(0.2)) data.element_bytes_max = 2'000;
  // For all clients together.
  const int64_t operations_per_second = rng.Between(2, 8);
  data.think_max = Duration(int64_t{2'000'000} * data.clients / operations_per_second);
  // A delete with an unknown outcome may remove any later change, so that less can be checked.
  if (rng.Chance(0.5)) data.deletes = data.keys < 10 ? 4 : 20;
}

void DrawCrowd(Rng rng, Plan* plan) {
  DataPlan& data = plan->data;
  if (data.clients == 0 || !rng.Chance(0.5)) return;
  data.clients = static_cast<int>(rng.Between(20, 60));
  data.keys = static_cast<int>(rng.Between(1, 5));
  data.beat = Seconds(rng, 2, 6);
  // For all clients together.
  const int64_t operations_per_second = rng.Between(4, 10);
  data.think_max = Duration(int64_t{2'000'000} * data.clients / operations_per_second);
  data.deletes = std::min(data.deletes, 2);
}

void DrawRedis(Rng rng, bool always, Plan* plan) {
  if (!rng.Chance(0.25) && !always) return;
  plan->redis.clients = static_cast<int>(rng.Between(2, 10));
  plan->redis.think_max = Duration(rng.Between(100'000, 1'500'000));
}

void DrawListings(Rng rng, bool always, Plan* plan) {
  if (!rng.Chance(0.25) && !always) return;
  plan->listings.clients = static_cast<int>(rng.Between(1, 4));
  plan->listings.think_max = Duration(rng.Between(10'000, 2'000'000));
  plan->cluster.service.listing_page_names = static_cast<size_t>(rng.Between(1, 20));
}

void DrawSwitches(Rng rng, Plan* plan) { plan->listings.switches = plan->listings.clients > 0 && rng.Chance(0.5); }

void DrawBackups(Rng rng, bool always, Plan* plan) {
  if (!rng.Chance(0.25) && !always) return;
  plan->backups.made = true;
  plan->backups.between_max = Seconds(rng, 10, 60);
}

void DrawConsistent(Rng rng, bool always, Plan* plan) {
  // There are no hints and no read repair, so only anti-entropy makes the owners equal.
  ServiceConfig& service = plan->cluster.service;
  const bool repairs = service.anti_entropy_interval > Duration(0);
  if (!(rng.Chance(2.0 / 3) && repairs) && !always) return;
  if (!repairs) service.anti_entropy_interval = std::chrono::seconds(20);
  service.catches_up = rng.Chance(0.5);
  service.lazy_from_steps_per_second = service.catches_up ? 0 : 20;
  ConsistentPlan& consistent = plan->consistent;
  consistent.clients = static_cast<int>(rng.Between(3, 8));
  consistent.n_val = plan->cluster.n_val % 2 == 0 ? 3 : plan->cluster.n_val;
  consistent.disturbances = rng.Chance(0.5) ? 0 : 0.03;
  // Administrators may make N 3.
  plan->chaos.disks_hurt_max = std::min(plan->chaos.disks_hurt_max, 1u);
  plan->chaos.losses_are_evident = true;
}

void LetStreamsSplit(Plan* plan) {
  plan->consistent.splits = true;
  plan->cluster.service.stream_split_records_per_second = 1;
}

void DrawLog(Rng rng, bool always, Plan* plan) {
  if ((!rng.Chance(0.5) && !always) || !plan->consistent.tables) return;
  // The run's length sets the scale, so that a storm has as many rounds and pins as a longer run.
  const Duration length = plan->chaos.duration;
  plan->log = {.kept = true, .days = Draw(rng, 1, 2), .between_max = length / 6};
  ServiceConfig& service = plan->cluster.service;
  service.log_round_interval = length / rng.Between(12, 30);
  if (rng.Chance(0.4)) service.log_day = length / 2;
  if (rng.Chance(0.25)) service.log_backlog_bytes = static_cast<uint64_t>(rng.Between(100'000, 3'000'000));
  // Few other plans have right clocks, without which the time of a cut promises nothing.
  if (!rng.Chance(0.4)) return;
  plan->cluster.drift_ppm_max = std::min<int64_t>(plan->cluster.drift_ppm_max, 200);
  using enum FaultKind;
  for (const FaultKind kind : {kSkew, kJump, kBackwards, kDrift, kWrongYear})
    plan->chaos.enabled[static_cast<int>(kind)] = false;
}

std::string Describe(const Plan& plan) {
  std::string faults;
  for (int kind = 0; kind < kFaultKinds; ++kind) {
    if (!plan.chaos.enabled[kind]) continue;
    faults += faults.empty() ? "" : ",";
    faults += Name(static_cast<FaultKind>(kind));
  }
  return fmt::format(
      "{} nodes ({} spare) x {} shards, N{} R{} W{} {}, Q{}, {} clients on {} keys, {}{}{}{}{}{}{}{}{}{}",
      plan.cluster.nodes, plan.cluster.spares, plan.cluster.shards, plan.cluster.n_val, plan.workload.r,
      plan.workload.w, plan.workload.sloppy.value_or(true) ? "sloppy" : "strict", plan.cluster.partitions,
      plan.workload.clients, plan.workload.keys, faults,
      plan.cluster.service.anti_entropy_interval > Duration(0) ? ", with anti-entropy" : "",
      plan.cluster.service.reap_interval > Duration(0) ? ", reaping" : "",
      plan.workload.durability != BucketType::Durability::kSync ? ", not always synced" : "",
      plan.data.clients == 0          ? ""
      : plan.data.beat == Duration(0) ? ", counters and sets"
                                      : ", crowded counters and sets",
      plan.redis.clients > 0 ? ", Redis commands" : "", plan.listings.clients > 0 ? ", listings" : "",
      plan.backups.made ? ", backups" : "", plan.consistent.clients > 0 ? ", a consistent type" : "",
      plan.log.kept ? ", a log of tables" : "");
}

}  // namespace dynamo::sim
