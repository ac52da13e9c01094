// Clocks are years ahead for a while. Afterwards the last writer must win again.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "tests/sim/cluster/test_cluster.h"

namespace dynamo::sim {
namespace {

using std::chrono::seconds;
using ::testing::ElementsAre;

constexpr Duration kTenYears = std::chrono::hours(24 * 3650);

// Three nodes, all owners of every key.
SimClusterConfig WithBug(std::string_view planted) {
  SimClusterConfig config;
  config.planted = planted;
  return config;
}

ObjectKey LwwKey(const std::string& name) { return {"lww", "b", name}; }
void PutLww(TestCluster& cluster, size_t at, const std::string& key, const std::string& value) {
  WriteOptions one = WithW(QuorumValue::One());
  one.dw = one.w;
  Must(cluster.Put(at, LwwKey(key), value, {}, one));
}

WallMicros TimestampOf(TestCluster& cluster, const std::string& key) {
  return Must(cluster.Get(1, LwwKey(key), WithR(QuorumValue::All()))).object.timestamp;
}

WallMicros CorrectedWallTime(TestCluster& cluster) {
  return kWallEpoch + static_cast<WallMicros>(cluster.now().time_since_epoch().count());
}

void CutOffNode0(TestCluster& cluster) {
  cluster.CutOff({0});
  cluster.RunFor(seconds(20));  // Until all have noticed.
}

void HealAndDeliver(TestCluster& cluster) {
  cluster.network().HealAll();
  EXPECT_TRUE(cluster.AwaitDelivered());
}

void SetAllClocks(TestCluster& cluster, Duration ahead) {
  for (size_t i = 0; i < cluster.size(); ++i) cluster.node(i).SetSkew(ahead);
}

// During a network partition a busy node writes "older", and ten seconds later a node of the other side
// writes "newer". Returns what is read after the partition.
std::vector<std::string> WriteOnBothSides(TestCluster& cluster) {
  CutOffNode0(cluster);
  for (int i = 0; i < 50; ++i) PutLww(cluster, 0, "other" + std::to_string(i), "x");
  PutLww(cluster, 0, "split", "older");
  cluster.RunFor(seconds(10));
  PutLww(cluster, 2, "split", "newer");
  HealAndDeliver(cluster);
  return cluster.Read(1, LwwKey("split"), WithR(QuorumValue::All()));
}

// A node cannot detect that its clock is wrong if the only peer that it has heard since its start is wrong, too.
void StartNode0AloneInTheFuture(TestCluster& cluster) {
  cluster.Crash({0, 1, 2});
  for (const size_t index : {0, 1}) {
    cluster.node(index).SetSkew(kTenYears);
    cluster.node(index).Start();
  }
  EXPECT_TRUE(cluster.AwaitState({0}, "normal"));
  cluster.CutOff({0});
  cluster.node(1).Crash();
  cluster.node(1).SetSkew(Duration(0));
  cluster.StartAll();
  cluster.RunFor(seconds(30));
}

std::vector<std::string> SplitAfterOneTimestampFromTheFuture(std::string_view planted) {
  TestCluster cluster(WithBug(planted));
  StartNode0AloneInTheFuture(cluster);
  PutLww(cluster, 0, "future", "x");
  cluster.node(0).SetSkew(Duration(0));
  HealAndDeliver(cluster);
  cluster.RunFor(seconds(5));  // Time for the nodes to compare their clocks.
  return WriteOnBothSides(cluster);
}

// All clocks were wrong together, and each disk stores a clock value from that time.
std::vector<std::string> SplitAfterAllWereWrong(std::string_view planted) {
  TestCluster cluster(WithBug(planted));
  SetAllClocks(cluster, kTenYears);
  cluster.RunFor(seconds(10));
  // Node 0 last, so that its stored clock value is the highest.
  for (const size_t at : {2u, 1u, 0u}) PutLww(cluster, at, "future", "x");
  cluster.RunFor(seconds(1));
  for (size_t at = 0; at < 3; ++at) cluster.node(at).Crash();
  SetAllClocks(cluster, Duration(0));
  cluster.StartAll();
  EXPECT_TRUE(cluster.AwaitWhole());
  return WriteOnBothSides(cluster);
}

TEST(WrongClocks, FutureTimestampDoesNotMakeOlderWriteWin) {
  EXPECT_THAT(SplitAfterOneTimestampFromTheFuture(kNoBug), ElementsAre("newer"));
  EXPECT_THAT(SplitAfterOneTimestampFromTheFuture("any-timestamp-observed"), ElementsAre("older"));
}

TEST(WrongClocks, ClusterReturnsToTrueTimeAfterAllClocksWereAhead) {
  EXPECT_THAT(SplitAfterAllWereWrong(kNoBug), ElementsAre("newer"));
  EXPECT_THAT(SplitAfterAllWereWrong("any-timestamp-observed"), ElementsAre("older"));
}

TEST(WrongClocks, NodeWithWrongClockReportsItAndAssignsNoTimestamps) {
  for (const Duration off : {kTenYears, -kTenYears}) {
    TestCluster cluster;
    cluster.RunFor(seconds(3));  // Time for the nodes to compare their clocks.
    AdminHandler& admin = cluster.node(0).admin();
    cluster.node(0).SetSkew(off);
    EXPECT_FALSE(admin.Ready());
    EXPECT_EQ(admin.Identity().state, "wrong clock");
    // Another node coordinates, so its clients are not affected.
    PutLww(cluster, 0, "key", "value");
    EXPECT_LE(TimestampOf(cluster, "key"), CorrectedWallTime(cluster));
    EXPECT_GT(TimestampOf(cluster, "key"), kWallEpoch);
    cluster.RunFor(seconds(10));
    EXPECT_TRUE(cluster.node(1).admin().Ready());
    EXPECT_TRUE(cluster.node(2).admin().Ready());
    EXPECT_FALSE(admin.Ready());
    cluster.node(0).SetSkew(Duration(0));
    EXPECT_TRUE(admin.Ready());
  }
}

TEST(WrongClocks, KeyWithFutureTimestampKeepsWriteOrder) {
  TestCluster cluster;
  StartNode0AloneInTheFuture(cluster);
  PutLww(cluster, 0, "future", "first");
  cluster.node(0).SetSkew(Duration(0));
  HealAndDeliver(cluster);
  PutLww(cluster, 2, "future", "second");
  cluster.RunFor(seconds(2));
  PutLww(cluster, 0, "future", "third");
  cluster.RunFor(seconds(2));
  EXPECT_THAT(cluster.Read(1, LwwKey("future"), WithR(QuorumValue::All())), ElementsAre("third"));
  PutLww(cluster, 0, "present", "x");
  EXPECT_LE(TimestampOf(cluster, "present"), CorrectedWallTime(cluster));
}

}  // namespace
}  // namespace dynamo::sim
