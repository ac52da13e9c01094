#include <fmt/format.h>

#include "tests/sim/cluster/replica_workload.h"
#include "tests/sim/cluster/site_run.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

class ReplicaRun {
 public:
  ReplicaRun(uint64_t seed, const RunOptions& options) : group_(seed, options) {}
  // Coroutines of the clusters refer to the members.
  ~ReplicaRun() {
    if (workload_) workload_->Detach();
    group_.sites.clear();
  }

  RunResult Go() {
    if (group_.Require("P15", Create())) {
      Work();
      if (group_.result.violations.empty() && Settle()) workload_->Judge();
    }
    return group_.Conclude();
  }

 private:
  // At most one per seed, so that a sound replica is mostly left.
  enum class Disaster : uint8_t { kNone, kLoss, kRollback };

  void AdjustPlan(const std::string& site, Plan* plan) {
    SimClusterConfig& cluster = plan->cluster;
    cluster.n_val = cluster.nodes < 3 ? 1 : 3;
    cluster.service.catches_up = rng_.Chance(0.5);
    // The tombstone of a record tells an owner to delete the rest of the outbox.
    cluster.service.reap_age_min = 15s;
    cluster.service.delete_markers_kept_for = rng_.Chance(0.7) ? 1s : 5s;
    if (rng_.Chance(0.5)) cluster.service.outbox_bytes_max = rng_.Chance(0.5) ? 600 : 3000;
    ChaosPlan& chaos = plan->chaos;
    chaos.disks_hurt_max = chaos.ChangesRing() && cluster.n_val >= 3 ? 1 : 0;
    chaos.losses_are_evident = true;
    if (disaster_ == Disaster::kRollback && site == victim_) std::ranges::fill(chaos.enabled, false);
  }

  Status Create() {
    if (Status created = group_.Create(std::bind_front(&ReplicaRun::AdjustPlan, this)); !created) return created;
    live_ = group_.names();
    group_.Share(kTablesType, live_, 500ms);
    if (Status decided = group_.AwaitDecisions(); !decided) return decided;
    const std::string why = group_.Await([this] { return group_.WhyLagging(live_); });
    return why.empty() ? workload_.emplace(&group_).Create() : Fail(Errc::kTimeout, why);
  }

  void Work() {
    workload_->Start();
    const TimePoint began = group_.world.now();
    group_.result.chaos = 40s;
    // Many faults keep any replica from being added.
    TimePoint faults = began + Duration(rng_.Between(0, 15'000'000));
    TimePoint snapshot = began + Duration(rng_.Between(5'000'000, 30'000'000));
    TimePoint disaster = snapshot + Duration(rng_.Between(200'000, 9'000'000));
    const auto is_due = [this](TimePoint* time) {
      return group_.world.now() >= *time && std::exchange(*time, TimePoint::max()) != TimePoint::max();
    };
    while (group_.world.now() < began + group_.result.chaos && group_.result.violations.empty()) {
      group_.world.RunFor(200ms);
      group_.StrikeSometimes();
      if (is_due(&faults)) {
        for (auto& [site, chaos] : group_.chaos) chaos.Start();
        group_.DisturbLinks();
      }
      if (is_due(&snapshot) && disaster_ == Disaster::kRollback) RestartVictim(&SimDisk::TakeSnapshot);
      if (is_due(&disaster)) Strike();
    }
  }

  void RestartVictim(void (SimDisk::*change)()) {
    SimCluster& cluster = group_[victim_];
    std::vector<SimNode*> running;
    for (size_t node = 0; node < cluster.size(); ++node) {
      if (cluster.node(node).running()) running.emplace_back(&cluster.node(node))->Crash();
      (cluster.node(node).disk().*change)();
      cluster.node(node).disk().AcceptLoss();
    }
    for (SimNode* const node : running) node->Start();
  }

  // The sites remove a lost one at different times. That one goes on, and may still reach the others.
  void Strike() {
    if (group_.say) group_.say(fmt::format("disaster {} at {}", static_cast<int>(disaster_), victim_));
    if (disaster_ == Disaster::kRollback) {
      workload_->OnRollback(victim_);
      RestartVictim(&SimDisk::RestoreSnapshot);
    }
    if (disaster_ != Disaster::kLoss) return;
    live_.erase(victim_);
    workload_->OnLost(victim_);
    for (const std::string& site : live_) {
      group_.Decide(site, ChangeSites{ChangeSites::Kind::kRemove, victim_}, Duration(rng_.Between(0, 10'000'000)));
      if (rng_.Chance(0.5)) group_.network.cuts.insert({{victim_, site}, {site, victim_}});
    }
  }

  bool Await(const char* property, const std::function<std::string()>& why_not) {
    const std::string why = group_.Await([&why_not, this] {
      std::string found = why_not();
      if (!found.empty()) group_.world.RunFor(2s);
      return found;
    });
    return group_.Require(property, why.empty() ? Status() : Fail(Errc::kTimeout, why));
  }

  bool Settle() {
    workload_->Stop();
    return group_.Heal(live_) &&
           Await("P9", [this] { return workload_->idle() ? group_.WhyMoving(live_) : "requests hang"; }) &&
           Await("P27", [this] { return workload_->WhyRestless(live_); });
  }

  FaultySites group_;
  Rng& rng_ = group_.rng;
  const Disaster disaster_ = static_cast<Disaster>(rng_.Chance(0.4) ? 0 : rng_.Between(1, 2));
  const std::string victim_ = rng_.Chance(0.5) ? "a" : "b";
  std::optional<ReplicaWorkload> workload_;
  SiteNames live_;
};

}  // namespace

RunResult RunReplicas(uint64_t seed, const RunOptions& options) { return ReplicaRun(seed, options).Go(); }

}  // namespace dynamo::sim
