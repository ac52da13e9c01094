// Deleted objects are removed for good, and no old hint, late message or stale volume brings them back.
#include "tests/sim/scenarios/reap/reaping.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/core/values/encoded_value.h"
#include "node/service/journal/journal_recovery.h"
#include "tests/sim/cluster/ring_watch.h"

namespace dynamo::sim {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

TEST(Reaping, RemovesTombstonesFromAllOwners) {
  TestCluster cluster(ReapingOften());
  const ObjectKey kept{"siblings", "b", "kept"};
  Must(cluster.Put(2, kept, "stays"));
  const std::vector<ObjectKey> keys = PutAndDelete(cluster, 40);
  EXPECT_GT(cluster.Copies(keys.front()), 0u);
  EXPECT_TRUE(AwaitGone(cluster, keys));
  cluster.RunFor(std::chrono::seconds(30));
  EXPECT_TRUE(AllGone(cluster, keys));
  EXPECT_THAT(CameBack(cluster, keys), IsEmpty());
  EXPECT_THAT(cluster.Read(3, kept), ElementsAre("stays"));
  EXPECT_GE(cluster.Sample("dynamo_tombstones_reaped_total"), 120u);
}

TEST(Reaping, CountOfWaitingKeysReturnsToZero) {
  TestCluster cluster(ReapingOften());
  // As after a crash that follows the deletion of a list's page.
  Journal& journal = ShardOf(cluster, 0, ShardOf(cluster, 0).context().ShardOf(0)).context().journal;
  journal.Change(0).listed = 7;
  cluster.RunFor(std::chrono::seconds(30));
  EXPECT_EQ(journal.StateOf(0).listed, 0u);
}

TEST(Reaping, ReapedKeyCanBeWrittenAndDeletedAgain) {
  TestCluster cluster(ReapingOften());
  const std::vector<ObjectKey> keys = PutAndDelete(cluster, 10);
  for (int round = 0; round < 3; ++round) {
    ASSERT_TRUE(AwaitGone(cluster, keys));
    for (const ObjectKey& key : keys) Must(cluster.Put(round, key, "again"));
    for (const ObjectKey& key : keys) EXPECT_THAT(cluster.Read(4, key), ElementsAre("again"));
    cluster.RunFor(std::chrono::seconds(20));
    for (const ObjectKey& key : keys) EXPECT_THAT(cluster.Read(3, key), ElementsAre("again"));
    for (const ObjectKey& key : keys) Must(cluster.Delete(2, key));
  }
  EXPECT_TRUE(AwaitGone(cluster, keys));
}

TEST(Reaping, CutsLongVectorOfAnActiveKey) {
  SimClusterConfig config = ReapingOften();
  config.service.reap_age_min = std::chrono::hours(1);
  TestCluster cluster(config);
  const ObjectKey key{"siblings", "b", "long"};
  Must(cluster.Put(0, key, "first"));
  cluster.RunFor(std::chrono::seconds(5));
  Object object;
  for (uint64_t actor = 1; actor <= 100; ++actor) object.vclock.Add({ActorId{actor << 40}, actor});
  object.siblings.push_back({{ActorId{uint64_t{100} << 40}, 100}, false, kWallEpoch, {}});
  object.siblings.back().content.value = "last of a hundred";
  std::vector<size_t> owners = cluster.WalkOf(key);
  owners.resize(3);
  const auto clock_at = [&](size_t owner) {
    const Bytes* stored = cluster.StoredAt(owner, key);
    return stored == nullptr ? 0 : DecodeValueHeader(*stored)->vclock.size();
  };
  for (const size_t owner : owners) {
    cluster.node(owner).Crash();
    WriteOps ops;
    ops.push_back({WriteOp::Kind::kPut, ColumnFamily::kObjects, cluster.StorageKey(key), EncodeObject(object)});
    // The journals know nothing of this write.
    ops.push_back({WriteOp::Kind::kDelete, ColumnFamily::kMeta, kJournalEpochKey, {}});
    cluster.node(owner).disk().Apply(ops);
    EXPECT_EQ(clock_at(owner), 100u);
    cluster.node(owner).Start();
  }
  ASSERT_TRUE(cluster.AwaitWhole());
  const auto cut = [&] { return std::ranges::all_of(owners, [&](size_t owner) { return clock_at(owner) == 1; }); };
  EXPECT_TRUE(cluster.RunUntil(cut));
  cluster.RunFor(std::chrono::seconds(30));
  EXPECT_TRUE(cut());
  EXPECT_THAT(cluster.Read(4, key), ElementsAre("last of a hundred"));
}

TEST(Reaping, ReapsNothingWithoutAntiEntropy) {
  SimClusterConfig config = ReapingOften();
  config.service.anti_entropy_interval = Duration(0);
  TestCluster cluster(config);
  const std::vector<ObjectKey> keys = PutAndDelete(cluster, 10);
  cluster.RunFor(std::chrono::seconds(60));
  EXPECT_EQ(cluster.Sample("dynamo_tombstones_reaped_total"), 0u);
}

TEST(Reaping, WaitsForAMemberThatIsDown) {
  TestCluster cluster(ReapingOften());
  cluster.node(4).Crash();
  cluster.RunFor(std::chrono::seconds(10));
  const std::vector<ObjectKey> keys = PutAndDelete(cluster, 10);
  cluster.RunFor(std::chrono::seconds(60));
  EXPECT_EQ(cluster.Sample("dynamo_tombstones_reaped_total"), 0u);
  EXPECT_FALSE(AllGone(cluster, keys));
  cluster.node(4).Start();
  EXPECT_TRUE(AwaitGone(cluster, keys));
  EXPECT_THAT(CameBack(cluster, keys), IsEmpty());
}

TEST(Reaping, NewMemberAdoptsCurrentReapGeneration) {
  SimClusterConfig config = ReapingOften();
  config.spares = 1;
  TestCluster cluster(config);
  ASSERT_TRUE(AwaitGone(cluster, PutAndDelete(cluster, 40)));
  ASSERT_TRUE(AwaitGone(cluster, PutAndDelete(cluster, 40)));
  Must(cluster.Change(0, cluster.Joining({4})));
  ASSERT_TRUE(cluster.RunUntil([&] { return WhyRingMoves(cluster).empty(); }));
  const std::vector<ObjectKey> keys = PutAndDelete(cluster, 40);
  EXPECT_TRUE(AwaitGone(cluster, keys));
  EXPECT_THAT(CameBack(cluster, keys), IsEmpty());
  EXPECT_TRUE(cluster.AwaitWhole());
  EXPECT_EQ(cluster.node(4).admin().Identity().state, cluster.node(0).admin().Identity().state);
}

TEST(Reaping, SilentMemberDelaysANewOneOnlyOnce) {
  SimClusterConfig config = ReapingOften();
  config.spares = 1;
  config.partitions = 128;
  TestCluster cluster(config);
  ASSERT_TRUE(AwaitGone(cluster, PutAndDelete(cluster, 4)));
  const auto id = [&](size_t node) { return cluster.IdOf(node); };
  const size_t silent = std::ranges::min(std::array<size_t, 4>{0, 1, 2, 3}, {}, id);  // The first node that is asked.
  cluster.network().Cut(cluster.node(4).config().host, cluster.node(silent).config().host);
  Must(cluster.Change(0, cluster.Joining({4})));
  const auto state = [&](size_t node) { return cluster.node(node).admin().Identity().state; };
  EXPECT_TRUE(cluster.RunUntil([&] { return state(4) == state((silent + 1) % 4); }, std::chrono::seconds(20)));
}

TEST(Reaping, PausedCoordinatorBringsNothingBack) {
  TestCluster cluster(ReapingOften());
  const std::vector<ObjectKey> keys = SomeKeys(8);
  for (size_t i = 0; i < keys.size(); ++i) {
    const size_t sender = i % cluster.size();
    PutRequest request;
    request.key = keys[i];
    request.content.value = "old";
    cluster.Begin(cluster.Put(sender, std::move(request), std::chrono::seconds(5)));
    // At some time between the first message and the last response.
    cluster.RunFor(std::chrono::milliseconds(i));
    cluster.node(sender).Pause();
    cluster.RunFor(std::chrono::seconds(20));
    cluster.node(sender).Resume();
    ASSERT_TRUE(cluster.AwaitWhole());
    Must(cluster.Delete((sender + 1) % cluster.size(), keys[i]));
  }
  EXPECT_TRUE(AwaitGone(cluster, keys));
  cluster.RunFor(std::chrono::seconds(60));
  EXPECT_THAT(CameBack(cluster, keys), IsEmpty());
}

// The coordinator has read the value that is removed. The other owners respond after the value was deleted, reaped
// and written anew by an actor that never saw the old one. Returns what the read shows; nullopt: they respond earlier.
std::optional<std::vector<std::string>> ReadWhileItIsReaped(uint64_t seed) {
  SimClusterConfig config = ReapingOften();
  config.service.request_timeout = config.service.replica_timeout = std::chrono::minutes(1);
  TestCluster cluster(config, seed);
  const ObjectKey key{"siblings", "b", "read for long"};
  const std::vector<size_t> walk = cluster.WalkOf(key);
  Must(cluster.Put(walk[0], key, "old"));
  EXPECT_TRUE(cluster.RunUntil([&] { return cluster.Copies(key) == 3; }));
  NetworkConfig& network = cluster.network().config();
  const NetworkConfig prompt = std::exchange(network, {.reorder = 1, .late_max = std::chrono::minutes(1)});
  const auto read = cluster.Begin(cluster.Get(walk[0], {key, WithR(QuorumValue::All())}, std::chrono::minutes(2)));
  cluster.RunFor(std::chrono::milliseconds(1));
  network = prompt;
  Must(cluster.Delete(walk[1], key));
  EXPECT_TRUE(AwaitGone(cluster, {key}));
  Must(cluster.Put(walk[1], key, "new"));
  if (read->has_value()) return std::nullopt;
  EXPECT_TRUE(cluster.RunUntil([&] { return read->has_value(); }));
  return ValuesOf(Must(**read).object);
}

TEST(Reaping, SlowReadShowsNoSupersededValue) {
  int late = 0;
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    const auto values = ReadWhileItIsReaped(seed);
    if (!values) continue;
    ++late;
    EXPECT_THAT(*values, ElementsAre("new")) << "seed " << seed;
  }
  EXPECT_GT(late, 2);
}

TEST(Reaping, StaleVolumeBringsNothingBack) {
  TestCluster cluster(ReapingOften());
  const std::vector<ObjectKey> keys = SomeKeys(20);
  for (const ObjectKey& key : keys) Must(cluster.Put(0, key, "to be deleted"));
  cluster.RunFor(std::chrono::seconds(5));
  // Within one boot, so that no peer remembers a later one.
  cluster.node(2).disk().TakeSnapshot();
  for (const ObjectKey& key : keys) Must(cluster.Delete(1, key));
  ASSERT_TRUE(AwaitGone(cluster, keys));
  cluster.node(2).Crash();
  cluster.node(2).disk().RestoreSnapshot();
  cluster.node(2).Start();
  cluster.RunFor(std::chrono::seconds(60));
  EXPECT_EQ(cluster.node(2).admin().Identity().state, "rolled back");
  EXPECT_THAT(CameBack(cluster, keys), IsEmpty());
}

// The highest one on the disks.
uint64_t TimestampOf(TestCluster& cluster, const ObjectKey& key) {
  uint64_t highest = 0;
  for (size_t index = 0; index < cluster.size(); ++index) {
    const Bytes* stored = cluster.StoredAt(index, key);
    if (stored != nullptr) highest = std::max(highest, DecodeValueHeader(*stored)->timestamp);
  }
  return highest;
}

// A fallback that never saw the deletion writes with a clock that is an hour behind. The write that clients
// acknowledged last must stay the latest, although the tombstone is gone.
TEST(Reaping, LastWriterWinsWriteAfterReapingExceedsTheDeletion) {
  SimClusterConfig config = ReapingOften();
  config.service.membership.clock_ahead_max = std::chrono::hours(2);
  TestCluster cluster(config);
  const ObjectKey key{"lww", "b", "by a slow clock"};
  const std::vector<size_t> walk = cluster.WalkOf(key);
  cluster.node(walk[3]).SetSkew(-std::chrono::hours(1));
  Must(cluster.Put(walk[0], key, "to be deleted"));
  Must(cluster.Delete(walk[0], key));
  const uint64_t deleted = TimestampOf(cluster, key);
  ASSERT_GT(deleted, 0u);
  ASSERT_TRUE(AwaitGone(cluster, {key}));
  // Also after a restart.
  cluster.node(walk[3]).Crash();
  cluster.RunFor(std::chrono::seconds(5));
  cluster.node(walk[3]).Start();
  ASSERT_TRUE(cluster.AwaitWhole());
  for (size_t owner = 0; owner < 3; ++owner) cluster.node(walk[owner]).Crash();
  cluster.RunFor(std::chrono::seconds(20));
  Must(cluster.Put(walk[3], key, "again", {}, WithW(QuorumValue::One())));
  for (size_t owner = 0; owner < 3; ++owner) cluster.node(walk[owner]).Start();
  ASSERT_TRUE(cluster.AwaitWhole());
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.Copies(key) == 3; }));
  EXPECT_THAT(cluster.Read(walk[1], key), ElementsAre("again"));
  EXPECT_GT(TimestampOf(cluster, key), deleted);
}

// All keys are deleted and the cluster is whole. Nothing may be left or come back.
void ExpectGoneInTheEnd(TestCluster& cluster, const std::vector<ObjectKey>& keys) {
  ASSERT_TRUE(cluster.AwaitWhole());
  EXPECT_TRUE(AwaitGone(cluster, keys));
  cluster.RunFor(std::chrono::seconds(20));
  EXPECT_THAT(CameBack(cluster, keys), IsEmpty());
}

TEST(Reaping, SurvivesACrashAfterEachStep) {
  for (int crash_at = 1; crash_at < 60; crash_at += 3) {
    TestCluster cluster(ReapingOften(), 100 + static_cast<uint64_t>(crash_at));
    const std::vector<ObjectKey> keys = PutAndDelete(cluster, 4);
    int steps = 0;
    std::optional<size_t> crash;
    OnReapingStep(cluster, [&](size_t node) {
      if (++steps == crash_at) crash = node;
    });
    cluster.RunUntil([&] { return crash.has_value() || AllGone(cluster, keys); });
    OnReapingStep(cluster, nullptr);
    if (!crash) break;
    cluster.node(*crash).Crash();
    cluster.RunFor(std::chrono::seconds(3));
    cluster.node(*crash).Start();
    ExpectGoneInTheEnd(cluster, keys);
    if (HasFailure()) FAIL() << "crash after step " << crash_at;
  }
}

TEST(Reaping, SurvivesAPartitionAfterEachStep) {
  for (int cut_at = 1; cut_at < 60; cut_at += 3) {
    TestCluster cluster(ReapingOften(), 200 + static_cast<uint64_t>(cut_at));
    const std::vector<ObjectKey> keys = PutAndDelete(cluster, 4);
    int steps = 0;
    std::optional<size_t> cut;
    OnReapingStep(cluster, [&](size_t node) {
      if (++steps == cut_at) cut = node;
    });
    cluster.RunUntil([&] { return cut.has_value() || AllGone(cluster, keys); });
    OnReapingStep(cluster, nullptr);
    if (!cut) break;
    cluster.CutOff({*cut});
    cluster.RunFor(std::chrono::seconds(30));
    cluster.network().HealAll();
    ExpectGoneInTheEnd(cluster, keys);
    if (HasFailure()) FAIL() << "cut after step " << cut_at;
  }
}

TEST(Reaping, WritesContinueDuringReaping) {
  TestCluster cluster(ReapingOften());
  std::vector<ObjectKey> deleted = SomeKeys(10), live;
  for (int i = 0; i < 10; ++i) live.push_back({"siblings", "b", "live" + std::to_string(i)});
  for (int round = 0; round < 20; ++round) {
    for (const ObjectKey& key : deleted) Must(cluster.Put(round % 5, key, "old"));
    for (const ObjectKey& key : deleted) Must(cluster.Delete((round + 1) % 5, key));
    for (const ObjectKey& key : live) {
      Must(cluster.Put(3, key, std::to_string(round), Must(cluster.Get(2, key)).context));
    }
    cluster.RunFor(std::chrono::milliseconds(700));
  }
  EXPECT_GT(cluster.Sample("dynamo_tombstones_reaped_total"), 0u);
  EXPECT_TRUE(AwaitGone(cluster, deleted));
  EXPECT_THAT(CameBack(cluster, deleted), IsEmpty());
  for (const ObjectKey& key : live) EXPECT_THAT(cluster.Read(1, key), ElementsAre("19"));
}

}  // namespace
}  // namespace dynamo::sim
