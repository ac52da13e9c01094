// Failing disks and peers: replies are correct, and no data is lost.
#include "node/protocol/error_text.h"
#include "node/service/quorum/quorum_errors.h"
#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

WriteOptions Within(Duration timeout) {
  WriteOptions options;
  options.timeout = timeout;
  return options;
}

// ---- Disks

TEST(FaultyDisk, ThatIsFullMakesItsNodeForwardWrites) {
  TestCluster cluster;
  cluster.node(0).disk().SetFull(true);
  // The first write finds the disk full. Its copies at other nodes count.
  static_cast<void>(cluster.Put(0, kKey, "first"));
  EXPECT_NE(Must(cluster.Put(0, kKey, "second")).participants.coordinator, cluster.IdOf(0));
  cluster.node(0).disk().SetFull(false);
  Must(cluster.Put(1, kKey, "third"));
  cluster.RunFor(2s);
  EXPECT_EQ(Must(cluster.Put(0, kKey, "fourth")).participants.coordinator, cluster.IdOf(0));
}

TEST(FaultyDisk, ThatIsFullMakesASingleNodeReadOnly) {
  TestCluster cluster(Nodes(1));
  Must(cluster.Put(0, kKey, "before"));
  cluster.node(0).disk().SetFull(true);
  static_cast<void>(cluster.Put(0, kKey, "finds it full"));
  EXPECT_EQ(cluster.Put(0, kKey, "refused").error().code, Errc::kReadOnly);
  EXPECT_THAT(cluster.Read(0, kKey), ElementsAre("before"));
  cluster.node(0).disk().SetFull(false);
  Must(cluster.Put(0, kKey, "after"));
}

TEST(FaultyDisk, IsReadAgainUntilANewMemberHasLoadedIt) {
  SimClusterConfig config = Nodes(4);
  config.spares = 1;
  TestCluster cluster(config);
  const auto serves = [&] { return ShardOf(cluster, 3).context().serving; };
  cluster.node(3).disk().SetReadErrors(1);
  Must(cluster.Change(0, cluster.Joining({3})));
  cluster.RunFor(5s);
  EXPECT_FALSE(serves());
  // Some of the later attempts fail halfway.
  cluster.node(3).disk().SetReadErrors(0.5);
  cluster.RunFor(3s);
  cluster.node(3).disk().SetReadErrors(0);
  EXPECT_TRUE(cluster.RunUntil(serves, 5s));
}

TEST(FaultyDisk, ThatIsSlowCostsNoTransferOfTheObject) {
  SimClusterConfig config;
  config.disk.memory_misses = 1;
  config.disk.read_min = config.disk.read_max = 3ms;
  TestCluster cluster(config);
  Must(cluster.Put(0, kKey, std::string(1'000'000, 'x'), {}, kByAll));
  cluster.RunFor(1s);
  const uint64_t before = cluster.network().counts().bytes;
  Must(cluster.Get(0, kKey));
  EXPECT_LT(cluster.network().counts().bytes - before, 100'000u);
}

TEST(FaultyDisk, ThatLosesUnsyncedWritesCausesNoReuseOfTheirDots) {
  TestCluster cluster;
  Must(cluster.Change(0, CreateBucketType{"memory", {.durability = BucketType::Durability::kMemory}}));
  ASSERT_TRUE(cluster.AwaitAgreed({0, 1, 2}));
  const ObjectKey key{"memory", "b", "k"};
  Must(cluster.Put(0, key, "one", {}, kByAll));
  cluster.node(0).Crash();
  cluster.node(0).Start();
  ASSERT_TRUE(cluster.AwaitWhole());
  Must(cluster.Put(0, key, "two"));
  cluster.RunFor(1s);
  EXPECT_THAT(cluster.Read(1, key, WithR(QuorumValue::All())), ElementsAre("one", "two"));
}

// ---- Quorums that cannot be met

TEST(UnmetQuorum, IsReportedWithTheNumberOfAnswers) {
  TestCluster cluster;
  cluster.Crash({1, 2});
  const auto put = cluster.Put(0, kKey, "milk");
  EXPECT_EQ(put.error().code, Errc::kQuorumUnmet);
  EXPECT_THAT(FullText(put.error()), HasSubstr("{w_val_unsatisfied,2,1}"));
  const auto got = cluster.Get(0, kKey);
  EXPECT_EQ(got.error().code, Errc::kQuorumUnmet);
  EXPECT_THAT(FullText(got.error()), HasSubstr("{r_val_unsatisfied,2,1}"));
  cluster.RunFor(2s);
  EXPECT_EQ(cluster.StoredAt(0, kKey), nullptr) << "the write was rejected without effect";
}

TEST(UnmetQuorum, FailsAReadAtOnceDespiteFallbacks) {
  TestCluster cluster(Nodes(7));
  const std::vector<size_t> walk = cluster.WalkOf(kKey);
  Must(cluster.Put(walk[0], kKey, "milk", {}, kByAll));
  cluster.Crash({walk[2]});
  const TimePoint asked = cluster.now();
  EXPECT_THAT(FullText(cluster.Get(walk[0], kKey, WithR(QuorumValue::All())).error()),
              HasSubstr("{r_val_unsatisfied,3,"));
  EXPECT_LT(cluster.now() - asked, 1s);
}

// As Basho's client for Node.js asks.
TEST(UnmetQuorum, IsNoneForAMissingKeyWhileAnOwnerIsDown) {
  for (const size_t nodes : {3, 7}) {
    for (const bool unnoticed : {false, true}) {
      TestCluster cluster(Nodes(nodes));
      const std::vector<size_t> walk = cluster.WalkOf(kKey);
      if (unnoticed) cluster.node(walk[1]).Crash();
      if (!unnoticed) cluster.Crash({walk[1]});
      ReadOptions options;
      options.notfound_ok = false;
      EXPECT_TRUE(Must(cluster.Get(walk[0], kKey, options)).object.never_written());
      options.r = QuorumValue::All();
      EXPECT_EQ(cluster.Get(walk[0], kKey, options).error().code, Errc::kQuorumUnmet);
    }
  }
}

// ---- Peers that do not answer

TEST(SilentPeers, LeaveTheOutcomeOfAWriteOpen) {
  TestCluster cluster;
  for (const size_t peer : {1, 2}) cluster.node(peer).Pause();
  const auto put = cluster.Put(0, kKey, "milk", {}, Within(200ms));
  EXPECT_EQ(put.error().code, Errc::kTimeout);
  EXPECT_THAT(put.error().message, HasSubstr("1 of 2"));
  EXPECT_THAT(FullText(put.error()), HasSubstr("may still take effect"));
}

TEST(ForwardedWrite, ThatHasNotBegunDoesNotLeaveItsOutcomeOpen) {
  EXPECT_EQ(FullText(OfForwardedWrite(TimeoutBeforeWrite("busy"))), "timeout: busy; nothing was written");
}

TEST(SilentPeers, GetAForwardedWriteOnlyOnce) {
  TestCluster cluster(Nodes(5));
  const std::vector<size_t> walk = cluster.WalkOf(kKey);
  for (const size_t place : {0, 1, 2}) cluster.node(walk[place]).Pause();
  const auto put = cluster.Put(walk[4], kKey, "milk", {}, Within(500ms));
  EXPECT_EQ(put.error().code, Errc::kTimeout);
  EXPECT_THAT(FullText(put.error()), HasSubstr("the write may still take effect"));
  for (const size_t place : {0, 1, 2}) cluster.node(walk[place]).Resume();
  cluster.RunFor(5s);
  EXPECT_LE(cluster.Read(walk[0], kKey).size(), 1u);
}

TEST(SilentPeers, AreReplacedIfNothingReachesThem) {
  TestCluster cluster(Nodes(5));
  const std::vector<size_t> walk = cluster.WalkOf(kKey);
  for (const size_t place : {0, 1}) cluster.node(walk[place]).Crash();
  Must(cluster.Put(walk[4], kKey, "milk"));
  EXPECT_THAT(cluster.Read(walk[3], kKey), ElementsAre("milk"));
}

// A fallback does not have the object and must get it from an owner.
TEST(SilentPeers, DelayNoReadOfWhatAnotherOwnerHas) {
  TestCluster cluster(Nodes(5));
  const std::vector<size_t> walk = cluster.WalkOf(kKey);
  Must(cluster.Put(walk[0], kKey, "milk", {}, kByAll));
  cluster.Crash({walk[0]});
  cluster.node(walk[1]).Pause();
  const TimePoint began = cluster.now();
  EXPECT_THAT(cluster.Read(walk[3], kKey, WithR(QuorumValue::One())), ElementsAre("milk"));
  EXPECT_LT(cluster.now() - began, 500ms);
}

TEST(DuplicatedMessages, WriteOnce) {
  SimClusterConfig config = Nodes(5);
  config.network.duplicate = 1.0;
  TestCluster cluster(config);
  const std::vector<size_t> walk = cluster.WalkOf(kKey);
  Must(cluster.Put(walk[4], kKey, "milk"));
  Must(cluster.Put(walk[3], kKey, "bread"));
  cluster.RunFor(5s);
  EXPECT_THAT(cluster.Read(walk[0], kKey), ElementsAre("bread", "milk"));
}

// ---- Much at once

TEST(ManyRequests, ReadAndRepairLargeSiblings) {
  TestCluster cluster;
  cluster.CutOff({0});
  const size_t large = 33u << 20;
  WriteOptions one = WithW(QuorumValue::One());
  one.dw = QuorumValue::One();
  Must(cluster.Put(0, kKey, std::string(large, 'x'), {}, one));
  Must(cluster.Put(1, kKey, std::string(large, 'y'), {}, one));
  cluster.network().HealAll();
  ASSERT_TRUE(cluster.AwaitWhole());
  const GetReply got = Must(cluster.Get(2, kKey, WithR(QuorumValue::All())));
  EXPECT_EQ(got.object.siblings.size(), 2u);
  cluster.RunFor(5s);
  for (const size_t node : {0, 1, 2}) EXPECT_EQ(Stored(cluster, node, kKey).size(), 2u);
  Must(cluster.Put(2, kKey, "resolved", got.context));
  EXPECT_THAT(cluster.Read(1, kKey), ElementsAre("resolved"));
}

TEST(ManyRequests, AreShedOverTheLimitWithoutEffect) {
  SimClusterConfig config;
  config.service.requests_in_flight_max = 1;
  TestCluster cluster(config);
  std::vector<Answer<Result<PutReply>>> answers;
  for (int i = 0; i < 8; ++i) {
    PutRequest request;
    request.key = NumberedKey(i);
    answers.push_back(cluster.Begin(cluster.Put(0, request, 5s)));
  }
  cluster.RunFor(1s);
  int shed = 0;
  for (int i = 0; i < 8; ++i) {
    const Result<PutReply>& answer = **answers[static_cast<size_t>(i)];
    if (answer) continue;
    ++shed;
    EXPECT_EQ(answer.error().code, Errc::kOverloaded);
    EXPECT_EQ(cluster.Copies(NumberedKey(i)), 0u);
  }
  EXPECT_EQ(shed, 7);
}

TEST(ManyRequests, OfOneKeyLoseNothing) {
  SimClusterConfig config;
  config.service.siblings_max = 1000;
  TestCluster cluster(config);
  std::vector<Answer<Result<PutReply>>> answers;
  for (size_t i = 0; i < 60; ++i) {
    PutRequest request;
    request.key = kKey;
    request.content.value = std::to_string(i);
    answers.push_back(cluster.Begin(cluster.Put(i % 3, request, 5s)));
  }
  cluster.RunFor(2s);
  for (const auto& answer : answers) Must(**answer);
  for (const size_t node : {0, 1, 2}) EXPECT_EQ(Stored(cluster, node, kKey).size(), answers.size());
}

}  // namespace
}  // namespace dynamo::sim
