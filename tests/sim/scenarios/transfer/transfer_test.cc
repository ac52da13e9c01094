// Members join, leave and are replaced, and bucket types get another N, while clients work. Nothing is lost, and in the
// end each object is on exactly its owners (docs: transfer).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <iterator>
#include <string>
#include <vector>

#include "tests/lib/test_form.h"
#include "tests/sim/scenarios/checked_load.h"
#include "tests/sim/scenarios/configs.h"

namespace dynamo::sim {
namespace {

using ::testing::IsEmpty;
using ::testing::Not;

// Half of the partitions have moved.
bool RunUntilHalfway(TestCluster& cluster) {
  return cluster.RunUntil([&] {
    const auto topology = cluster.NewestTopology();
    return 2 * std::ranges::count(topology->moved, true) >= topology->partitions;
  });
}

// One decision is not enough for all partitions.
SimClusterConfig MovingForLong(size_t nodes, size_t spares = 0) {
  SimClusterConfig config = SlowlyMoving(nodes, spares);
  config.service.transfer_bytes_per_second = 300;
  return config;
}

std::vector<std::string> Grow(std::string_view planted) {
  TestCluster cluster(SlowlyMoving(6, 3, planted));
  CheckedLoad load(&cluster);
  load.WriteAll();
  Must(cluster.Change(0, cluster.Joining({3, 4, 5})));
  return load.End();
}

// The disk of the new member takes longer to sync than the others take to agree that it has everything.
std::vector<std::string> GrowOntoASlowDisk(PortBug bug) {
  SimClusterConfig config = SlowlyMoving(4, 1);
  config.bug = bug;
  TestCluster cluster(config);
  CheckedLoad load(&cluster);
  load.WriteAll();
  cluster.node(3).disk().SetSlowness(200);
  Must(cluster.Change(0, cluster.Joining({3})));
  return load.End();
}

// A receiver loses its objects between two starts, but not its identity.
std::vector<std::string> LoseTheReceiversObjects(std::string_view planted) {
  TestCluster cluster(SlowlyMoving(4, 1, planted));
  CheckedLoad load(&cluster);
  load.WriteAll();
  Must(cluster.Change(0, cluster.Joining({3})));
  EXPECT_TRUE(cluster.RunUntil([&] { return cluster.node(3).disk().applied(ColumnFamily::kObjects).size() > 30; }));
  cluster.LoseObjects(3);
  cluster.node(3).Start();
  return load.End();
}

// An owner that missed writes is down when another owner leaves.
std::vector<std::string> DropWhileAnOwnerIsAway(std::string_view planted) {
  SimClusterConfig config = SlowlyMoving(4, 1, planted);
  config.service.hint_bytes_max = 0;
  TestCluster cluster(config);
  CheckedLoad load(&cluster);
  cluster.Crash({1});
  load.WriteAll();
  Must(cluster.Change(0, cluster.Joining({3})));
  cluster.RunFor(std::chrono::minutes(2));
  cluster.node(1).Start();
  return load.End();
}

// Each owner cannot read some of its objects. Returns how many objects owners lack when a new one takes over.
size_t GrowFromDamagedOwners(std::string_view planted) {
  SimClusterConfig config = SlowlyMoving(4, 1, planted);
  config.disk.compactions = 0;
  TestCluster cluster(config);
  std::vector<ObjectKey> keys;
  for (int i = 0; i < 160; ++i) {
    keys.push_back({"siblings", "b", "key" + std::to_string(i)});
    Must(cluster.Put(0, keys.back(), "value", {}, WithW(QuorumValue::All())));
  }
  cluster.RunFor(std::chrono::seconds(2));
  for (size_t node = 0; node < 3; ++node) {
    SimDisk& disk = cluster.node(node).disk();
    const SimDisk::Family objects = disk.applied(ColumnFamily::kObjects);
    const auto begin = std::next(objects.begin(), static_cast<ptrdiff_t>(objects.size() * (1 + node) / 4));
    disk.Rot(ColumnFamily::kObjects, begin->first, std::next(begin, 3)->first);
  }
  Must(cluster.Change(0, cluster.Joining({3})));
  EXPECT_TRUE(cluster.RunUntil([&] { return cluster.NewestTopology()->pending.empty(); }));
  size_t lacking = 0;
  for (const ObjectKey& key : keys) {
    const std::vector<size_t> walk = cluster.WalkOf(key);
    lacking += std::ranges::count_if(walk.begin(), walk.begin() + 3,
                                     [&](size_t owner) { return cluster.StoredAt(owner, key) == nullptr; });
  }
  return lacking;
}

TEST(Transfer, NewOwnersGetWhatTheReplacedOnesCannotRead) {
  EXPECT_EQ(GrowFromDamagedOwners(kNoBug), 0u);
  EXPECT_GT(GrowFromDamagedOwners("left-out-leaf-not-named"), 0u);
}

TEST(Transfer, NewOwnersHaveEverythingAtOnce) {
  EXPECT_THAT(Grow(kNoBug), IsEmpty());
  EXPECT_THAT(Grow("takeover-before-copy"), Not(IsEmpty()));
  EXPECT_THAT(GrowOntoASlowDisk(PortBug::kNone), IsEmpty());
  EXPECT_THAT(GrowOntoASlowDisk(PortBug::kObjectSyncReturnsEarly), Not(IsEmpty()));
  EXPECT_THAT(LoseTheReceiversObjects(kNoBug), IsEmpty());
  EXPECT_THAT(LoseTheReceiversObjects("wiped-receiver-resumed"), Not(IsEmpty()));
}

TEST(Transfer, NodesKeepUnownedObjectsThatAnOwnerLacks) {
  EXPECT_THAT(DropWhileAnOwnerIsAway(kNoBug), IsEmpty());
  EXPECT_THAT(DropWhileAnOwnerIsAway("stray-dropped-early"), Not(IsEmpty()));
}

TEST(Transfer, GrowingUnderLoadLosesNothing) {
  TestCluster cluster(SlowlyMoving(6, 3));
  CheckedLoad load(&cluster);
  load.WriteAll();
  load.Start();
  Must(cluster.Change(0, cluster.Joining({3, 4, 5})));
  EXPECT_THAT(load.End(/*current_reads=*/true), IsEmpty());
  for (size_t index = 0; index < 6; ++index) {
    EXPECT_GT(cluster.NewestTopology()->current.TokensOf(cluster.IdOf(index)), 0u);
    EXPECT_THAT(cluster.node(index).disk().applied(ColumnFamily::kObjects), Not(IsEmpty()));
  }
}

TEST(Transfer, ShrinkingUnderLoadLosesNothing) {
  TestCluster cluster(MovingForLong(7, 1));
  CheckedLoad load(&cluster);
  load.WriteAll();
  load.Start();
  Must(cluster.Change(0, cluster.Leaving({1, 4})));
  EXPECT_TRUE(RunUntilHalfway(cluster));
  cluster.RunFor(std::chrono::seconds(30));
  EXPECT_THAT(load.End(/*current_reads=*/true), IsEmpty());
  for (const size_t index : {1, 4}) {
    EXPECT_EQ(cluster.NewestTopology()->StatusOf(cluster.IdOf(index)), MembershipStatus::kRemoved);
    EXPECT_THAT(cluster.node(index).disk().applied(ColumnFamily::kObjects), IsEmpty());
    EXPECT_THAT(cluster.node(index).disk().applied(ColumnFamily::kHints), IsEmpty());
  }
}

TEST(Transfer, CancelledChangeMovesPartitionsBack) {
  TestCluster cluster(MovingForLong(5, 1));
  CheckedLoad load(&cluster);
  load.WriteAll();
  load.Start();
  Must(cluster.Change(0, cluster.Joining({4})));
  EXPECT_TRUE(RunUntilHalfway(cluster));
  Must(cluster.Change(0, CancelChange{}));
  EXPECT_THAT(load.End(/*current_reads=*/true), IsEmpty());
  EXPECT_EQ(cluster.NewestTopology()->current.TokensOf(cluster.IdOf(4)), 0u);
}

TEST(Transfer, ReplacesAMemberThatLosesItsDiskTwice) {
  TestCluster cluster(MovingForLong(4));
  CheckedLoad load(&cluster);
  load.WriteAll();
  load.Start();
  for (int loss = 0; loss < 2; ++loss) {
    const NodeId lost = cluster.IdOf(2);
    cluster.Crash({2});
    cluster.Renew(2);
    EXPECT_TRUE(cluster.AwaitState({2}, "empty"));
    cluster.Decide(ReplaceMember{lost, cluster.MemberOf(2)});
    EXPECT_TRUE(RunUntilHalfway(cluster));
    ASSERT_FALSE(cluster.NewestTopology()->pending.empty());
  }
  EXPECT_THAT(load.End(), IsEmpty());
  EXPECT_GT(cluster.NewestTopology()->current.TokensOf(cluster.IdOf(2)), 0u);
}

// The result is the same for each node that dies, at each step.
class KillAtEveryStep : public testing::TestWithParam<int> {};

TEST_P(KillAtEveryStep, EndsInTheSameState) {
  const int step = GetParam();
  TestCluster cluster(SlowlyMoving(5, 1), 100 + static_cast<uint64_t>(step));
  CheckedLoad load(&cluster);
  load.WriteAll();
  load.Start();
  Must(cluster.Change(0, step % 2 == 0 ? cluster.Joining({4}) : cluster.Leaving({1})));
  cluster.RunFor(std::chrono::milliseconds(150 * step));
  SimNode& victim = cluster.node(static_cast<size_t>(step % 5));
  victim.Crash();
  cluster.RunFor(std::chrono::seconds(step % 3 == 0 ? 1 : 15));
  victim.Start();
  EXPECT_THAT(load.End(), IsEmpty());
}

INSTANTIATE_TEST_SUITE_P(Steps, KillAtEveryStep, testing::Range(1, 25, CaseStride()));

// ---- Another N

SimClusterConfig InTwoZones(uint32_t n_val, std::string_view planted = kNoBug) {
  SimClusterConfig config = SlowlyMoving(6, 0, planted);
  config.n_val = n_val;
  config.zones = 2;
  config.service.transfer_bytes_per_second = 10'000;
  return config;
}

// Three of five owners have the writes, and there are no hints for the other two, which are among the three that stay.
// Returns how many objects an owner lacks when the smaller N takes effect.
size_t ShrinkToThoseThatMissedIt(std::string_view planted, uint64_t seed) {
  SimClusterConfig config = InTwoZones(5, planted);
  config.service.hint_bytes_max = 0;
  TestCluster cluster(config, seed);
  cluster.Crash({0, 1});
  std::vector<ObjectKey> keys;
  for (int i = 0; i < 60; ++i) {
    keys.push_back({"siblings", "b", "key" + std::to_string(i)});
    Must(cluster.Put(2, keys.back(), "value"));
  }
  cluster.StartAll();
  EXPECT_TRUE(cluster.AwaitWhole());
  Must(cluster.Change(2, ChangeBucketType{"siblings", 3}));
  size_t lacking = 0;
  EXPECT_TRUE(cluster.RunUntil([&] { return cluster.NewestTopology()->types.at("siblings").n_next == 0; }));
  for (const ObjectKey& key : keys) {
    const std::vector<size_t> walk = cluster.WalkOf(key);
    lacking += std::ranges::count_if(walk.begin(), walk.begin() + 3,
                                     [&](size_t owner) { return cluster.StoredAt(owner, key) == nullptr; });
  }
  return lacking;
}

TEST(ChangeOfN, FewerOwnersHaveWhatAllHadTogether) {
  // The seed decides from which owner the others copy first.
  const auto lacking = [](std::string_view planted) {
    size_t objects = 0;
    for (uint64_t seed = 1; seed <= 5; ++seed) objects += ShrinkToThoseThatMissedIt(planted, seed);
    return objects;
  };
  EXPECT_EQ(lacking(kNoBug), 0u);
  EXPECT_GT(lacking("takeover-before-copy"), 0u);
  EXPECT_GT(lacking("one-owner-though-n-shrinks"), 0u);
}

struct Way {
  uint32_t from, to;
  bool cancelled;
};

class ChangeOfN : public testing::TestWithParam<Way> {};

TEST_P(ChangeOfN, LosesNothingUnderLoad) {
  const Way way = GetParam();
  SimClusterConfig config = InTwoZones(way.from);
  config.service.transfer_bytes_per_second = 300;  // One decision is not enough for all partitions.
  TestCluster cluster(config);
  CheckedLoad load(&cluster, std::min(way.from, way.to));
  load.WriteAll();
  load.Start();
  Must(cluster.Change(0, ChangeBucketType{"siblings", way.to}));
  if (way.cancelled) {
    EXPECT_TRUE(RunUntilHalfway(cluster));
    Must(cluster.Change(0, CancelChange{}));
  }
  EXPECT_THAT(load.End(), IsEmpty());
  EXPECT_EQ(cluster.NewestTopology()->types.at("siblings").n_val, way.cancelled ? way.from : way.to);
}

INSTANTIATE_TEST_SUITE_P(Ways, ChangeOfN,
                         testing::Values(Way{3, 5, false}, Way{5, 3, false}, Way{1, 3, false}, Way{3, 1, false},
                                         Way{3, 5, true}, Way{5, 3, true}));

}  // namespace
}  // namespace dynamo::sim
