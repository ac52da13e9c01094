// Faults of processes, links and clocks.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/oracle/history.h"
#include "tests/sim/cluster/test_cluster.h"

namespace dynamo::sim {
namespace {

using ::testing::ElementsAre;
using ::testing::UnorderedElementsAre;

// Four nodes, three of which own the key.
class MachineFaults : public testing::Test {
 protected:
  static SimClusterConfig FourNodes() {
    SimClusterConfig config;
    config.nodes = 4;
    return config;
  }
  SimNode& owner(size_t place) { return cluster_.node(owners_[place]); }
  HostId host(size_t place) { return owner(place).config().host; }
  void Write(const std::string& value) { Must(cluster_.Replace(owners_[0], kKey, value)); }
  // From all owners.
  std::vector<std::string> ReadAt(size_t place) {
    return cluster_.Read(owners_[place], kKey, WithR(QuorumValue::All()));
  }

  TestCluster cluster_{FourNodes()};
  std::vector<size_t> owners_ = cluster_.WalkOf(kKey);
};

TEST_F(MachineFaults, NodeThatCrashesRepeatedlyAtStartKeepsItsData) {
  Write("value");
  const uint64_t boot = owner(0).admin().Identity().boot_number;
  owner(0).Crash();
  for (int i = 0; i < 20; ++i) {
    owner(0).Start();
    cluster_.RunFor(std::chrono::milliseconds(i));
    owner(0).Crash();
  }
  owner(0).Start();
  EXPECT_TRUE(cluster_.AwaitWhole());
  EXPECT_GT(owner(0).admin().Identity().boot_number, boot);
  EXPECT_THAT(ReadAt(0), ElementsAre("value"));
}

TEST_F(MachineFaults, PausedNodeCatchesUp) {
  owner(1).Pause();
  Write("first");
  cluster_.RunFor(std::chrono::minutes(10));
  Write("second");
  owner(1).Resume();
  EXPECT_TRUE(cluster_.AwaitDelivered());
  EXPECT_THAT(ReadAt(1), ElementsAre("second"));
}

TEST_F(MachineFaults, SlowNodeDoesNotDelayQuorumWrite) {
  owner(2).SetLag(std::chrono::milliseconds(400));
  const TimePoint before = cluster_.now();
  Must(cluster_.Put(owners_[0], kKey, "value"));
  EXPECT_LT(cluster_.now() - before, std::chrono::milliseconds(200));
  owner(2).SetLag(Duration(0));
  EXPECT_TRUE(cluster_.AwaitDelivered());
  EXPECT_THAT(ReadAt(2), ElementsAre("value"));
}

TEST_F(MachineFaults, HalfOpenConnectionsFailNoWriteAndAreReplaced) {
  Write("before");
  int half_open = 0;
  for (size_t place = 1; place < 4; ++place) {
    half_open += cluster_.network().MakeHalfOpen(host(0), host(place), /*responses_only=*/true);
  }
  ASSERT_GT(half_open, 0);
  // Its own copy counts, and no other response arrives.
  EXPECT_FALSE(cluster_.Put(owners_[0], kKey, "meanwhile").has_value());
  cluster_.network().BreakHalfOpen();
  EXPECT_TRUE(cluster_.AwaitDelivered());
  Write("after");
  EXPECT_THAT(ReadAt(0), ElementsAre("after"));
}

TEST_F(MachineFaults, WriteWithLostResponsesHasUnknownOutcome) {
  for (size_t place = 1; place < 4; ++place) cluster_.network().Cut(host(place), host(0));
  const auto put = cluster_.Put(owners_[0], kKey, "heard one way");
  ASSERT_FALSE(put.has_value());
  EXPECT_EQ(oracle::OutcomeOf(put.error().code), oracle::Outcome::kUnknown);
  cluster_.network().HealAll();
  EXPECT_TRUE(cluster_.AwaitDelivered());
  EXPECT_THAT(ReadAt(2), ElementsAre("heard one way"));
}

TEST_F(MachineFaults, DelayedMessagesDoNotOverwriteNewerData) {
  const TimePoint until = cluster_.now() + std::chrono::seconds(8);
  cluster_.network().Clog(host(0), host(2), until);
  Write("old");
  Write("new");
  cluster_.world().RunUntil(until + std::chrono::seconds(1));
  cluster_.network().Unclog();
  EXPECT_TRUE(cluster_.AwaitDelivered());
  EXPECT_THAT(ReadAt(2), ElementsAre("new"));
}

TEST_F(MachineFaults, NodesWithoutAConnectionStayUpThroughOthers) {
  cluster_.network().Cut(host(0), host(1));
  cluster_.network().Cut(host(1), host(0));
  cluster_.RunFor(std::chrono::seconds(20));
  Must(cluster_.Put(owners_[0], kKey, "one"));
  Must(cluster_.Put(owners_[1], kKey, "two"));
  cluster_.network().HealAll();
  EXPECT_TRUE(cluster_.AwaitDelivered());
  EXPECT_THAT(ReadAt(2), UnorderedElementsAre("one", "two"));
}

TEST_F(MachineFaults, ClockSetBackLosesNoLaterWrite) {
  const ObjectKey key{"lww", "bucket", "key"};
  const auto set_clocks = [&](Duration ahead) {
    for (size_t i = 0; i < 4; ++i) cluster_.node(i).SetSkew(ahead);
    cluster_.RunFor(std::chrono::seconds(10));  // Until the nodes have compared clocks again.
  };
  set_clocks(std::chrono::hours(1));
  const Bytes first = Must(cluster_.Put(0, key, "first")).context;
  set_clocks(-std::chrono::hours(1));
  cluster_.node(1).SetWallDrift(-50'000);
  Must(cluster_.Put(1, key, "later", first));
  cluster_.RunFor(std::chrono::seconds(5));
  EXPECT_THAT(cluster_.Read(2, key, WithR(QuorumValue::All())), ElementsAre("later"));
}

}  // namespace
}  // namespace dynamo::sim
