// Reads that ask only R owners, from memory and from the disk.
#include "node/core/values/encoded_value.h"
#include "node/core/version/object.h"
#include "node/service/base/replica_range.h"
#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

class MemoryReads : public testing::Test {
 protected:
  static SimClusterConfig Config() {
    SimClusterConfig config;
    config.service.anti_entropy_interval = Duration(0);
    config.service.anti_entropy_rescan = Duration(0);
    return config;
  }
  explicit MemoryReads(const SimClusterConfig& config = Config()) : cluster_(config) {
    Must(cluster_.Put(0, kKey, "value", {}, WithW(QuorumValue::All())));
    cluster_.RunFor(1s);  // The nodes give each other marks of that write.
  }

  // Messages of so many reads that arrive at the same time.
  uint64_t MessagesOf(int reads) {
    const uint64_t before = cluster_.network().counts().messages;
    std::vector<Answer<Result<GetReply>>> answers;
    for (int i = 0; i < reads; ++i) {
      answers.push_back(cluster_.Begin(cluster_.node(0).service().requests(0).Get({kKey, {}})));
    }
    for (const auto& answer : answers) {
      EXPECT_TRUE(cluster_.RunUntil([&] { return answer->has_value(); }));
      EXPECT_THAT(ValuesOf(Must(**answer).object), ElementsAre("value"));
    }
    return cluster_.network().counts().messages - before;
  }
  LocalShard& ShardAt(size_t node) { return ShardOf(cluster_, node).context(); }
  KeyPtr Placed() { return PlaceOnRing(kKey, *cluster_.NewestTopology()); }

  TestCluster cluster_;
};

TEST_F(MemoryReads, AskOneOtherOwnerAndTogether) {
  uint64_t one_by_one = 0;
  for (int i = 0; i < 50; ++i) one_by_one += MessagesOf(1);
  // A question and its answer, and a little gossip. Reads that ask both others for digests need four.
  EXPECT_LT(one_by_one, 50u * 3);
  // All ask the owner that the first one has chosen. The smallest count has no gossip.
  EXPECT_EQ(std::min({MessagesOf(20), MessagesOf(20), MessagesOf(20)}), 2u);
}

TEST_F(MemoryReads, RepairAnOwnerThatLacksTheObject) {
  cluster_.LoseObjects(2);
  cluster_.StartAll();
  ASSERT_TRUE(cluster_.AwaitWhole());
  EXPECT_THAT(Stored(cluster_, 2, kKey), IsEmpty());
  for (int i = 0; i < 20; ++i) EXPECT_THAT(cluster_.Read(0, kKey), ElementsAre("value"));
  cluster_.RunFor(1s);
  EXPECT_THAT(Stored(cluster_, 2, kKey), ElementsAre("value"));
}

TEST_F(MemoryReads, DoNotWaitForASlowOwner) {
  cluster_.node(2).SetLag(100ms);
  for (int i = 0; i < 5; ++i) cluster_.Read(0, kKey);
  cluster_.RunFor(1s);
  for (int i = 0; i < 20; ++i) {
    const TimePoint began = cluster_.now();
    cluster_.Read(0, kKey);
    EXPECT_LT(cluster_.now() - began, 20ms);
  }
}

TEST_F(MemoryReads, AskAnOwnerAgainOnceItHasRecovered) {
  const std::vector<ReplicaTarget> others{{cluster_.IdOf(1), {}}, {cluster_.IdOf(2), {}}};
  for (const Duration lag : {Duration(200ms), Duration(0)}) {
    cluster_.node(2).SetLag(lag);
    for (int i = 0; i < 100; ++i) {
      cluster_.Read(0, kKey);
      cluster_.RunFor(10ms);
    }
    EXPECT_EQ(ShardAt(0).read_batches.Choose(others, 2).has_value(), lag == Duration(0));
  }
}

TEST(ReadsOfOneCopy, WaitForItsOwnerUntilTheDeadline) {
  SimClusterConfig config = Nodes(4);
  config.n_val = 1;
  TestCluster cluster(config);
  const std::vector<size_t> walk = cluster.WalkOf(kKey);
  Must(cluster.Put(0, kKey, "value"));
  cluster.node(walk[0]).SetLag(1500ms);
  EXPECT_THAT(cluster.Read(walk[2], kKey), ElementsAre("value"));
}

class MemoryReadsBesideAWriter : public MemoryReads, public WithPlantedBug {
 protected:
  MemoryReadsBesideAWriter() : MemoryReads(Planted(Config())) {}
};
INSTANTIATE_TEST_SUITE_P(Planted, MemoryReadsBesideAWriter, testing::Values(kNoBug, "cache-filled-beside-writer"));

TEST_P(MemoryReadsBesideAWriter, FindNothingOnceTheObjectIsRemoved) {
  const ReadObject object{Placed(), *cluster_.StoredAt(0, kKey)};
  const auto removed = cluster_.Begin(ShardAt(0).store.RemoveAll({object}, [](const PlacedKey&) { return true; }));
  cluster_.RunUntil([&] {
    ShardAt(0).replica.TryRead(*Placed());
    ShardAt(0).store.TryLoad(*Placed());
    return removed->has_value();
  });
  EXPECT_EQ(**removed, std::vector{Removal::kRemoved});
  EXPECT_EQ(Must(*ShardAt(0).replica.TryRead(*Placed())).empty(), IsWithoutBug());
}

TEST_F(MemoryReads, RejectQuestionsWhoseAnswerCouldBeTooLarge) {
  const auto ask = [&](size_t count, size_t bytes_max) {
    peer::Request request;
    for (size_t i = 0; i < count; ++i)
      AppendCopyQuestion({"name", 0, bytes_max}, request.mutable_copies_get()->mutable_questions());
    return SendAs(cluster_, cluster_.IdOf(0), 1, request).has_value();
  };
  EXPECT_TRUE(ask(kCopiesMax, kCopyBytesMax));
  EXPECT_FALSE(ask(kCopiesMax + 1, 0));
  EXPECT_FALSE(ask(1, kCopyBytesMax + 1));
}

// Five nodes whose disks have nothing in memory.
SimClusterConfig WithColdDisks(Duration read) {
  SimClusterConfig config = Nodes(5);
  config.disk.memory_misses = 1;
  config.disk.read_min = config.disk.read_max = read;
  config.service.anti_entropy_interval = Duration(0);
  config.service.hedge_after_min = 500ms;
  return config;
}

TEST(DiskReads, AskAllReplicasOnlyForALargeObject) {
  SimClusterConfig config = WithColdDisks(1ms);
  config.service.vclock_cache_entries = 0;
  TestCluster cluster(config);
  const std::string large(2 * kCopyBytesMax, 'v');
  Must(cluster.Put(0, NumberedKey(0), "small", {}, kByAll));
  Must(cluster.Put(0, NumberedKey(1), large, {}, kByAll));
  const uint64_t before = cluster.Sample("dynamo_full_reads_total");
  for (size_t node = 0; node < cluster.size(); ++node) {
    EXPECT_THAT(cluster.Read(node, NumberedKey(0)), ElementsAre("small"));
    EXPECT_THAT(cluster.Read(node, NumberedKey(2)), IsEmpty());
  }
  EXPECT_EQ(cluster.Sample("dynamo_full_reads_total"), before);
  for (size_t node = 0; node < cluster.size(); ++node)
    EXPECT_THAT(cluster.Read(node, NumberedKey(1)), ElementsAre(large));
  EXPECT_EQ(cluster.Sample("dynamo_full_reads_total"), before + cluster.size());
}

TEST(DiskReads, DoNotDelayAReadFromMemoryInTheSameBatch) {
  SimClusterConfig config = WithColdDisks(20ms);
  config.nodes = config.n_val = 2;
  TestCluster cluster(config);
  Must(cluster.Put(0, kKey, "cached", {}, kByAll));
  const TimePoint began = cluster.now();
  const auto cold = cluster.Begin(cluster.node(0).service().requests(0).Get({NumberedKey(0), {}}));
  Must(cluster.Await(cluster.node(0).service().requests(0).Get({kKey, {}})));
  EXPECT_LT(cluster.now() - began, 10ms);
  ASSERT_TRUE(cluster.RunUntil([&] { return cold->has_value(); }));
  EXPECT_TRUE(Must(**cold).object.never_written());
}

TEST(DiskReads, OneReadRepairsROwnersThatHaveLostTheObject) {
  constexpr int kLostKeys = 20;
  for (const uint32_t r : {1U, 2U}) {
    SimClusterConfig config = WithColdDisks(1ms);
    config.nodes = 3;
    TestCluster cluster(config);
    for (int i = 0; i < kLostKeys; ++i) Must(cluster.Put(0, NumberedKey(i), "value", {}, kByAll));
    for (size_t node = 0; node < r; ++node) cluster.LoseObjects(node);
    cluster.StartAll();
    ASSERT_TRUE(cluster.AwaitWhole());
    for (int i = 0; i < kLostKeys; ++i) cluster.Read(0, NumberedKey(i), WithR(QuorumValue::Number(r)));
    cluster.RunFor(1s);
    for (int i = 0; i < kLostKeys; ++i) EXPECT_EQ(cluster.Copies(NumberedKey(i)), 3u) << r;
  }
}

TEST(DiskReads, OfAbsentKeysStartNoFullReadsBesideAnOwnerThatHangs) {
  TestCluster cluster;
  cluster.Read(0, kKey);
  cluster.RunFor(1s);
  cluster.CutOff({2});
  const uint64_t before = cluster.Sample("dynamo_full_reads_total");
  for (int i = 0; i < 20; ++i) EXPECT_THAT(cluster.Read(0, kKey, WithR(QuorumValue::One())), IsEmpty());
  cluster.RunFor(100ms);
  EXPECT_EQ(cluster.Sample("dynamo_full_reads_total"), before);
}

TEST(DiskReads, ManyReadsOfOneOwnerRepairItsOutdatedCopy) {
  SimClusterConfig config = WithColdDisks(1ms);
  config.nodes = 3;
  config.service.hint_bytes_max = 0;
  TestCluster cluster(config);
  Must(cluster.Put(0, kKey, "old", {}, kByAll));
  cluster.Crash({2});
  Must(cluster.Replace(0, kKey, "new"));
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitWhole());
  ASSERT_THAT(Stored(cluster, 2, kKey), ElementsAre("old"));
  for (int i = 0; i < 200; ++i) cluster.Read(2, kKey, WithR(QuorumValue::One()));
  cluster.RunFor(1s);
  EXPECT_THAT(Stored(cluster, 2, kKey), ElementsAre("new"));
}

TEST(DiskReads, OneReadOfAnOutdatedTombstoneRepairsIt) {
  SimClusterConfig config = WithColdDisks(1ms);
  config.nodes = 3;
  config.service.hint_bytes_max = 0;
  TestCluster cluster(config);
  Must(cluster.Put(0, kKey, "old", {}, kByAll));
  Must(cluster.Delete(0, kKey));
  cluster.RunFor(1s);
  cluster.Crash({2});
  Must(cluster.Replace(0, kKey, "new"));
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitWhole());
  ASSERT_TRUE(cluster.Read(2, kKey, WithR(QuorumValue::One())).empty());
  cluster.RunFor(1s);
  EXPECT_THAT(Stored(cluster, 2, kKey), ElementsAre("new"));
}

class MemoryReadsOfABadDisk : public MemoryReads {
 protected:
  static SimClusterConfig Scanned() {
    SimClusterConfig config;
    config.service.anti_entropy_interval = 1s;
    config.service.anti_entropy_rescan = 5s;
    return config;
  }
  MemoryReadsOfABadDisk() : MemoryReads(Scanned()) {}
};

TEST_F(MemoryReadsOfABadDisk, DoNotHideDamageFromRepair) {
  ASSERT_TRUE(cluster_.node(0).disk().SpoilOne());
  EXPECT_THAT(cluster_.Read(0, kKey), ElementsAre("value"));
  EXPECT_TRUE(cluster_.RunUntil([&] { return DecodeObject(*cluster_.StoredAt(0, kKey)).has_value(); }));
}

class RepairBesideMemory : public MemoryReads, public WithPlantedBug {
 protected:
  RepairBesideMemory() : MemoryReads(Planted(Config())) {}
};
INSTANTIATE_TEST_SUITE_P(Planted, RepairBesideMemory, testing::Values(kNoBug, "repair-trusts-memory"));

TEST_P(RepairBesideMemory, ReplacesTheDamagedCopyOnTheDisk) {
  const Bytes intact = *cluster_.StoredAt(0, kKey);
  ASSERT_TRUE(cluster_.node(0).disk().SpoilOne());
  ASSERT_TRUE(ShardAt(0).store.cache().Read(Placed()->position));
  Must(cluster_.Await(ShardAt(0).replica.Replace(Placed(), intact, /*reap_generation=*/0)));
  EXPECT_EQ(*cluster_.StoredAt(0, kKey) == intact, IsWithoutBug());
}

TEST(DiskReads, OfALostLargeObjectRepairItAtAnOwnerAndElsewhere) {
  for (const size_t place : {0U, 3U}) {
    TestCluster cluster(WithColdDisks(1ms));
    const std::vector<size_t> walk = cluster.WalkOf(kKey);
    Must(cluster.Put(0, kKey, std::string(4 * kCopyBytesMax, 'v'), {}, kByAll));
    for (const size_t node : {walk[0], walk[1]}) cluster.LoseObjects(node);
    cluster.StartAll();
    ASSERT_TRUE(cluster.AwaitWhole());
    cluster.Read(walk[place], kKey, WithR(QuorumValue::One()));
    cluster.RunFor(1s);
    EXPECT_EQ(cluster.Copies(kKey), 3u) << place;
  }
}

TEST(DiskReads, SayThatOwnersWithoutTheObjectDoNotCount) {
  TestCluster cluster(WithColdDisks(1ms));
  Must(cluster.Put(0, kKey, "value", {}, kByAll));
  for (const size_t place : {0U, 1U}) cluster.LoseObjects(cluster.WalkOf(kKey)[place]);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitWhole());
  ReadOptions options;
  options.notfound_ok = false;
  const auto reply = cluster.Await(cluster.node(0).service().requests(0).Get({kKey, options}));
  ASSERT_FALSE(reply);
  EXPECT_THAT(reply.error().message, ::testing::HasSubstr("notfound_ok=false"));
}

}  // namespace
}  // namespace dynamo::sim
