// The steps of many groups in one message.
#include <gtest/gtest.h>

#include "node/service/consistent/round.h"
#include "tests/sim/scenarios/consistent/consistent_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

SimClusterConfig ThreeOwners(std::string_view bug = kNoBug) {
  SimClusterConfig config = ConsistentCluster::Config(/*members=*/3);
  config.planted = bug;
  config.disk.memory_misses = 0;
  return config;
}

TEST(StepBatcher, LeaderCountsItselfOnlyAfterItsSync) {
  for (const std::string_view bug : {kNoBug, std::string_view("lane-leader-unsynced")}) {
    SimClusterConfig config = ThreeOwners(bug);
    config.disk.memtable_min = config.disk.memtable_max = 0us;
    ConsistentCluster cluster(config);
    const std::vector<size_t> owners = cluster.WalkOf(Seat(0));
    const Bytes context = Must(cluster.Put(owners[0], Seat(0), "first")).context;
    cluster.RunFor(2s);
    cluster.CutOff({owners[2]});
    cluster.node(owners[0]).disk().SetSlowness(1'000'000);
    EXPECT_EQ(cluster.Put(owners[0], Seat(0), "second", context).has_value(), bug != kNoBug);
  }
}

TEST(StepBatcher, EachOwnerMergesTheLastStep) {
  ConsistentCluster cluster(ThreeOwners());
  const Bytes context = Must(cluster.Put(0, Seat(0), "first")).context;
  Must(cluster.Put(0, Seat(0), "last", context));
  cluster.RunFor(50ms);
  for (size_t owner = 0; owner < cluster.size(); ++owner)
    EXPECT_EQ(*cluster.StoredAt(owner, Seat(0)), *cluster.StoredAt(cluster.WalkOf(Seat(0))[0], Seat(0)));
}

TEST(StepBatcher, OwnerThatHasMissedStepsStandsInForASilentOneAtOnce) {
  ConsistentCluster cluster(ThreeOwners());
  const std::vector<size_t> owners = cluster.WalkOf(Seat(0));
  Bytes context = Must(cluster.Put(owners[0], Seat(0), "first")).context;
  cluster.CutLink(owners[0], owners[1]);
  for (int i = 0; i < 3; ++i) context = Must(cluster.Put(owners[0], Seat(0), "missed", context)).context;
  cluster.network().HealAll();
  cluster.CutLink(owners[0], owners[2]);
  const TimePoint began = cluster.now();
  Must(cluster.Put(owners[0], Seat(0), "last", context));
  EXPECT_LT(cluster.now() - began, consistent::Round::kRepeatAfter);
}

}  // namespace
}  // namespace dynamo::sim
