// Reaping neither brings back deleted values nor removes new ones.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/sim/scenarios/reap/reaping.h"

namespace dynamo::sim {
namespace {

using ::testing::IsEmpty;
using ::testing::Not;

const std::vector<std::string> kNew{"new"};

// A fallback keeps a hint for an owner that it cannot reach. The owner gets the write from other owners, and the
// key is deleted. Then the fallback reaches the owner and delivers its hint.
std::vector<std::string> DeliverAnOldHint(std::string_view planted) {
  TestCluster cluster(ReapingOften(planted));
  const ObjectKey key{"siblings", "b", "hinted"};
  const std::vector<size_t> walk = cluster.WalkOf(key);
  const size_t unavailable = walk[1], stand_in = walk[3];
  cluster.node(unavailable).Crash();
  cluster.RunFor(std::chrono::seconds(10));
  Must(cluster.Put(walk[0], key, "old"));
  const auto hints = [&] { return cluster.node(stand_in).disk().applied(ColumnFamily::kHints).size(); };
  EXPECT_TRUE(cluster.RunUntil([&] { return hints() == 1; }));
  cluster.network().Cut(cluster.node(stand_in).config().host, cluster.node(unavailable).config().host);
  cluster.node(unavailable).Start();
  EXPECT_TRUE(cluster.RunUntil([&] { return cluster.Copies(key) == 3; }));
  Must(cluster.Delete(walk[0], key));
  cluster.RunFor(std::chrono::seconds(60));
  cluster.network().HealAll();
  cluster.RunFor(std::chrono::seconds(60));
  EXPECT_EQ(cluster.HintsAtRest(), 0u);
  return CameBack(cluster, {key});
}

// Messages of writes arrive up to a minute late, after their keys were deleted.
std::vector<std::string> DeliverLateMessages(std::string_view planted) {
  TestCluster cluster(ReapingOften(planted));
  const std::vector<ObjectKey> keys = SomeKeys(20);
  NetworkConfig& network = cluster.network().config();
  network.reorder = 0.5;
  network.late_max = std::chrono::seconds(120);
  // Sent to an owner: a write that is forwarded late counts as new, whatever was deleted before.
  for (const ObjectKey& key : keys) {
    PutRequest put;
    put.key = key;
    put.content.value = "old";
    static_cast<void>(cluster.Await(cluster.Put(cluster.WalkOf(key)[0], std::move(put), std::chrono::seconds(2))));
  }
  network.reorder = 0;
  EXPECT_TRUE(cluster.AwaitDelivered());
  for (const ObjectKey& key : keys) Must(cluster.Delete(1, key));
  cluster.RunFor(std::chrono::minutes(3));
  return CameBack(cluster, keys);
}

// Hints are delivered many at a time. Some messages arrive up to two minutes late, after their keys were deleted.
std::vector<std::string> DeliverLateHints(std::string_view planted) {
  SimClusterConfig config = ReapingOften(planted);
  config.service.transfer_timeout = std::chrono::seconds(1);
  TestCluster cluster(config);
  const std::vector<ObjectKey> keys = SomeKeys(40);
  cluster.node(4).Crash();
  cluster.RunFor(std::chrono::seconds(10));
  for (const ObjectKey& key : keys) Must(cluster.Put(0, key, "old"));
  NetworkConfig& network = cluster.network().config();
  network.reorder = 0.5;
  network.late_max = std::chrono::minutes(2);
  cluster.node(4).Start();
  cluster.RunFor(std::chrono::seconds(10));
  network.reorder = 0;
  EXPECT_TRUE(cluster.AwaitDelivered());
  for (const ObjectKey& key : keys) Must(cluster.Delete(1, key));
  cluster.RunFor(std::chrono::minutes(3));
  return CameBack(cluster, keys);
}

// Clients write deleted keys again during a round, after a given step. Returns the values that could not be written, or
// are missing afterwards.
std::vector<std::string> WriteWhileItIsReaped(std::string_view planted) {
  std::vector<std::string> lost;
  for (int step = 1; step < 40; step += 3) {
    TestCluster cluster(ReapingOften(planted), 300 + static_cast<uint64_t>(step));
    const std::vector<ObjectKey> keys = PutAndDelete(cluster, 4);
    int steps = 0;
    OnReapingStep(cluster, [&](size_t) { ++steps; });
    cluster.RunUntil([&] { return steps >= step || AllGone(cluster, keys); });
    OnReapingStep(cluster, nullptr);
    for (const ObjectKey& key : keys) {
      if (!cluster.Put(2, key, "new")) lost.push_back(key.key);
    }
    cluster.RunFor(std::chrono::seconds(20));
    for (const ObjectKey& key : keys) {
      if (cluster.Read(3, key) != kNew) lost.push_back(key.key);
    }
  }
  return lost;
}

// An owner is down while its objects are deleted, and long afterwards. There are no hints for it.
std::vector<std::string> DeleteWhileAnOwnerIsAway(std::string_view planted) {
  SimClusterConfig config = ReapingOften(planted);
  config.service.hint_bytes_max = 0;
  TestCluster cluster(config);
  const std::vector<ObjectKey> keys = SomeKeys(20);
  for (const ObjectKey& key : keys) Must(cluster.Put(0, key, "old"));
  cluster.node(4).Crash();
  cluster.RunFor(std::chrono::seconds(10));
  for (const ObjectKey& key : keys) Must(cluster.Delete(1, key, QuorumValue::Number(2)));
  cluster.RunFor(std::chrono::minutes(1));
  cluster.node(4).Start();
  EXPECT_TRUE(cluster.AwaitWhole());
  cluster.RunFor(std::chrono::minutes(1));
  return CameBack(cluster, keys);
}

// The node that has written and deleted the key removes it and writes it again. Another owner crashes before its
// removal. Returns what is lost.
std::vector<std::string> WriteWhileAnOwnerHasNotRemovedYet(std::string_view planted) {
  std::vector<std::string> lost;
  int tried = 0;
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    TestCluster cluster(ReapingOften(planted), 500 + seed);
    const ObjectKey key{"siblings", "b", "again"};
    const std::vector<size_t> walk = cluster.WalkOf(key);
    const auto holds = [&](size_t node) {
      return cluster.node(node).disk().applied(ColumnFamily::kObjects).contains(cluster.StorageKey(key));
    };
    Must(cluster.Put(walk[0], key, "old"));
    Must(cluster.Delete(walk[0], key));
    EXPECT_TRUE(cluster.RunUntil([&] { return !holds(walk[0]); }));
    if (!holds(walk[1])) continue;
    ++tried;
    cluster.node(walk[1]).Crash();
    Must(cluster.Put(walk[0], key, "new"));
    cluster.node(walk[1]).Start();
    EXPECT_TRUE(cluster.AwaitWhole());
    cluster.RunFor(std::chrono::seconds(20));
    if (cluster.Read(walk[2], key) != kNew) lost.push_back("seed " + std::to_string(seed));
  }
  EXPECT_GT(tried, 2);
  return lost;
}

TEST(Reaping, OldHintBringsNothingBack) {
  EXPECT_THAT(DeliverAnOldHint(kNoBug), IsEmpty());
  EXPECT_THAT(DeliverAnOldHint("reap-without-second-check"), Not(IsEmpty()));
  EXPECT_THAT(DeliverAnOldHint("reap-hints-not-counted"), Not(IsEmpty()));
}

TEST(Reaping, LateMessagesBringNothingBack) {
  EXPECT_THAT(DeliverLateMessages(kNoBug), IsEmpty());
  EXPECT_THAT(DeliverLateMessages("reap-without-generation"), Not(IsEmpty()));
  EXPECT_THAT(DeliverLateHints(kNoBug), IsEmpty());
  EXPECT_THAT(DeliverLateHints("batch-at-old-generation"), Not(IsEmpty()));
}

TEST(Reaping, KeepsKeysWrittenDuringARound) {
  EXPECT_THAT(WriteWhileItIsReaped(kNoBug), IsEmpty());
  EXPECT_THAT(WriteWhileItIsReaped("reap-whatever-is-there"), Not(IsEmpty()));
}

TEST(Reaping, OwnerThatMissedADeletionBringsNothingBack) {
  EXPECT_THAT(DeleteWhileAnOwnerIsAway(kNoBug), IsEmpty());
  EXPECT_THAT(DeleteWhileAnOwnerIsAway("reap-by-age"), Not(IsEmpty()));
}

TEST(Reaping, KeepsKeyWrittenBeforeAllOwnersRemovedIt) {
  EXPECT_THAT(WriteWhileAnOwnerHasNotRemovedYet(kNoBug), IsEmpty());
  EXPECT_THAT(WriteWhileAnOwnerHasNotRemovedYet("reap-without-floor"), Not(IsEmpty()));
}

}  // namespace
}  // namespace dynamo::sim
