// Reap generations at several nodes, and which tombstones are removed when.
#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;

SimClusterConfig ReapingEvery(Duration interval) {
  SimClusterConfig config = Nodes(4);
  config.service.reap_interval = interval;
  config.service.reap_age_min = Duration(0);
  config.service.anti_entropy_interval = 1h;  // Needed, and not wanted here.
  return config;
}

class GenerationsTest : public testing::Test {
 protected:
  explicit GenerationsTest(Duration interval = Duration(0)) : cluster_(ReapingEvery(interval)) {}

  PartitionId Partition() { return PlaceOnRing(kKey, *cluster_.NewestTopology())->partition; }
  ReapGenerations& Of(size_t node) { return ShardOf(cluster_, node).generations(); }
  ReapGeneration At(size_t node) { return Of(node).Of(Partition()); }
  Status Raise(size_t node, ReapGeneration to) { return cluster_.Await(Of(node).Raise(Partition(), to)); }

  TestCluster cluster_;
  std::vector<size_t> walk_ = cluster_.WalkOf(kKey);
};

TEST_F(GenerationsTest, SurviveARestartAsNotClean) {
  EXPECT_EQ(At(0), 0u);
  Must(Raise(0, 1));
  EXPECT_EQ(At(0), 1u);
  EXPECT_TRUE(Of(0).clean(Partition()));
  Must(Raise(0, 1));
  const uint64_t run = Of(0).run();
  cluster_.Crash({0});
  cluster_.StartAll();
  ASSERT_TRUE(cluster_.AwaitWhole());
  EXPECT_EQ(At(0), 1u);
  EXPECT_FALSE(Of(0).clean(Partition()));
  EXPECT_NE(Of(0).run(), run);
}

TEST_F(GenerationsTest, GenerationTwoAheadShowsAStaleVolume) {
  EXPECT_EQ(Raise(0, 2).error().code, Errc::kUnavailable);
  EXPECT_EQ(At(0), 0u);
  EXPECT_EQ(cluster_.node(0).admin().Identity().state, "rolled back");
  EXPECT_FALSE(cluster_.Get(0, kKey).has_value());
}

TEST_F(GenerationsTest, RejectOlderReadsAndTheCoordinatorReadsAgain) {
  Must(Raise(walk_[1], 1));
  Must(Raise(walk_[2], 1));
  Must(cluster_.Put(walk_[0], kKey, "milk", {}, WithW(QuorumValue::All())));
  cluster_.RunFor(1s);
  EXPECT_EQ(cluster_.Sample("dynamo_reap_stale_refused_total"), 2u);
  EXPECT_EQ(At(walk_[0]), 1u);
  for (const size_t owner : {0, 1, 2}) EXPECT_THAT(Stored(cluster_, walk_[owner], kKey), ElementsAre("milk"));
  EXPECT_EQ(cluster_.HintsAt(walk_[0]) + cluster_.HintsAt(walk_[3]), 0u);
}

TEST_F(GenerationsTest, AreAdoptedFromNewerObjects) {
  Must(Raise(walk_[0], 1));
  Must(cluster_.Put(walk_[0], kKey, "milk", {}, WithW(QuorumValue::All())));
  EXPECT_EQ(At(walk_[1]), 1u);
  EXPECT_EQ(At(walk_[2]), 1u);
}

TEST_F(GenerationsTest, AreNotCleanWhileThereAreHintsWhichAreDeliveredAtTheNewOne) {
  cluster_.Crash({walk_[2]});
  Must(cluster_.Put(walk_[0], kKey, "milk", {}, WithW(QuorumValue::All())));
  ASSERT_EQ(cluster_.HintsAt(walk_[3]), 1u);
  for (const size_t node : {walk_[0], walk_[1], walk_[3]}) Must(Raise(node, 1));
  EXPECT_FALSE(Of(walk_[3]).clean(Partition()));
  EXPECT_TRUE(Of(walk_[0]).clean(Partition()));
  cluster_.StartAll();
  EXPECT_TRUE(cluster_.AwaitDelivered());
  EXPECT_THAT(Stored(cluster_, walk_[2], kKey), ElementsAre("milk"));
}

class ReaperTest : public GenerationsTest {
 protected:
  ReaperTest() : GenerationsTest(2s) {}
};

TEST_F(ReaperTest, TakesTwoGenerationsAndNoneIfThereIsNothingToReap) {
  Must(cluster_.Put(0, kKey, "milk"));
  cluster_.RunFor(30s);
  EXPECT_EQ(At(0), 0u);
  Must(cluster_.Delete(1, kKey));
  cluster_.RunFor(60s);
  EXPECT_EQ(cluster_.Copies(kKey), 0u);
  for (size_t node = 0; node < 4; ++node) EXPECT_EQ(At(node), 2u) << node;
}

TEST_F(ReaperTest, BeginsNoRoundBesideAMemberWhoseVolumeHasGoneBack) {
  ASSERT_FALSE(Raise(walk_[3], 2).has_value());
  cluster_.RunFor(10s);
  Must(cluster_.Put(walk_[0], kKey, "milk"));
  Must(cluster_.Delete(walk_[0], kKey));
  cluster_.RunFor(10s);
  EXPECT_EQ(cluster_.Sample("dynamo_reap_rounds_abandoned_total"), 0u);
}

TEST(ReaperOfTwoNs, SearchesAgainForYoungTombstonesOfOneN) {
  SimClusterConfig config = ReapingEvery(2s);
  config.service.reap_age_min = 10s;
  TestCluster cluster(config);
  Must(cluster.Change(0, CreateBucketType{"two", {.policy = ConflictPolicy::kSiblings, .n_val = 2}}));
  const ObjectKey key{"two", "b", "reaped"};
  Must(cluster.Put(0, key, "milk"));
  Must(cluster.Delete(0, key));
  cluster.RunFor(8s);
  EXPECT_EQ(cluster.Copies(key), 2u);
  cluster.RunFor(20s);
  EXPECT_EQ(cluster.Copies(key), 0u);
}

TEST(SlowReaper, ReapsObjectsThatTakeLongerToReadThanTheTimeout) {
  SimClusterConfig config = ReapingEvery(2s);
  config.service.reap_bytes_per_second = 30;
  TestCluster cluster(config);
  for (int i = 0; i < 60; ++i) Must(cluster.Put(0, NumberedKey(i), "milk"));
  for (int i = 0; i < 60; ++i) Must(cluster.Delete(0, NumberedKey(i)));
  cluster.RunFor(600s);
  EXPECT_EQ(cluster.Copies(NumberedKey(0)), 0u);
}

}  // namespace
}  // namespace dynamo::sim
