// Each kind of fault alone, repeatedly, under the workload of the simulator.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include "tests/oracle/check.h"
#include "tests/sim/cluster/chaos.h"
#include "tests/sim/cluster/test_cluster.h"
#include "tests/sim/cluster/workload.h"

namespace dynamo::sim {
namespace {

class EveryKind : public ::testing::TestWithParam<int> {
 protected:
  static SimClusterConfig Config(FaultKind kind) {
    SimClusterConfig config;
    config.nodes = 5;
    if (IsRingChange(kind)) config.nodes += config.spares = 1;
    config.disk.memory_misses = 0.5;
    config.disk.sync_max = std::chrono::milliseconds(20);
    config.service.siblings_max = 5;
    config.service.object_bytes_max = 24'000;
    return config;
  }
  static WorkloadPlan Misuse(FaultKind kind) {
    WorkloadPlan plan;
    const auto rate = [kind](FaultKind wanted) { return kind == wanted ? 200 : 0; };
    plan.retry_storms = rate(FaultKind::kRetryStorm);
    plan.forged_contexts = rate(FaultKind::kForgedContext);
    plan.huge_contexts = rate(FaultKind::kHugeContext);
    plan.oversized_values = rate(FaultKind::kOversizedValue);
    plan.sibling_floods = rate(FaultKind::kSiblingFlood);
    return plan;
  }
  static ChaosPlan Faults(FaultKind kind) {
    ChaosPlan plan;
    plan.enabled[static_cast<int>(kind)] = true;
    // Needs crashes.
    const bool in_crashes = kind == FaultKind::kUnsyncedLoss || kind == FaultKind::kTornWrite;
    plan.enabled[static_cast<int>(FaultKind::kCrash)] |= in_crashes;
    // Needs a change to cancel.
    plan.enabled[static_cast<int>(FaultKind::kCapacity)] |= kind == FaultKind::kCancel;
    plan.noise.drop = plan.noise.slow = plan.noise.reorder = plan.noise.duplicate = 0.05;
    plan.noise.corrupt = plan.noise.reset = 0.05;
    plan.between_max = std::chrono::seconds(2);
    plan.disks_hurt_max = 1;
    return plan;
  }
};

TEST_P(EveryKind, FiresAndBreaksNoPromise) {
  const auto kind = static_cast<FaultKind>(GetParam());
  TestCluster cluster(Config(kind), static_cast<uint64_t>(GetParam()) + 1);
  Workload workload(&cluster, Misuse(kind), nullptr);
  Clients clients(&cluster, std::nullopt);
  Chaos chaos(&cluster, Faults(kind), nullptr);
  workload.Start(&clients);
  chaos.Start();
  // Some kinds need the right moment: only a crash during a write tears it.
  cluster.RunFor(std::chrono::seconds(60));
  EXPECT_TRUE(cluster.RunUntil([&] { return chaos.counts()[kind] > 0; }, std::chrono::minutes(10)));
  chaos.Heal();
  clients.Stop();
  EXPECT_TRUE(cluster.RunUntil([&] { return clients.idle() && chaos.changes_ended(); }));
  // Hints for a member with a lost disk may stay.
  EXPECT_TRUE(cluster.RunUntil([&] { return cluster.IsWhole() && cluster.HintsAtRest() == 0; }));
  for (const std::string& failure : cluster.Await(workload.ReadAll())) ADD_FAILURE() << failure;
  for (const oracle::Violation& found : oracle::Check(workload.history())) {
    ADD_FAILURE() << found.property << " " << found.key << ": " << found.what;
  }
  for (const std::string& answer : workload.wrong_answers()) ADD_FAILURE() << answer;
  EXPECT_GT(workload.counts().writes_ok, 50u);
}

std::string KindName(const ::testing::TestParamInfo<int>& info) {
  std::string name(Name(static_cast<FaultKind>(info.param)));
  std::erase(name, '-');
  return name;
}

INSTANTIATE_TEST_SUITE_P(Alone, EveryKind, ::testing::Range(0, kFaultKinds), KindName);

}  // namespace
}  // namespace dynamo::sim
