// What clients of Riak's protocols get from a consistent bucket type.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/sim/scenarios/consistent/consistent_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// Each node sends the request with its own number as the value. Returns the values of those that succeed.
std::vector<std::string> WinnersOf(ConsistentCluster& cluster, PutRequest request) {
  std::vector<Answer<Result<PutReply>>> answers;
  for (size_t node = 0; node < cluster.size(); ++node) {
    request.content.value = std::to_string(node);
    answers.push_back(cluster.Begin(cluster.Put(node, request, 10s)));
  }
  cluster.RunFor(1s);
  std::vector<std::string> winners;
  for (size_t node = 0; node < cluster.size(); ++node) {
    const Result<PutReply>& answer = answers[node]->value();
    if (answer) winners.push_back(std::to_string(node));
    EXPECT_TRUE(answer || answer.error().code == Errc::kConflict);
  }
  return winners;
}

TEST(ConsistentObjects, HaveOneWinnerOfEachCondition) {
  SimClusterConfig config = ConsistentCluster::Config();
  config.shards = 2;
  ConsistentCluster cluster(config);
  using Kind = PutCondition::Kind;
  for (const Kind kind : {Kind::kAbsent, Kind::kUnmodified, Kind::kNone}) {
    PutRequest request;
    request.key = Seat(1);
    request.condition.kind = kind;
    (kind == Kind::kNone ? request.context : request.condition.value) = Must(cluster.Get(0, Seat(1))).context;
    const std::vector<std::string> winners = WinnersOf(cluster, request);
    EXPECT_EQ(winners.size(), 1u);
    EXPECT_EQ(cluster.Read(4, Seat(1)), winners);
  }
}

TEST(ConsistentObjects, AreNotDeletedWithAnOutdatedContext) {
  ConsistentCluster cluster;
  const Bytes outdated = Must(cluster.Put(0, Seat(1), "first")).context;
  Must(cluster.Put(1, Seat(1), "second"));
  EXPECT_FALSE(cluster.Delete(2, DeleteRequest{Seat(1), outdated, {}, {}}));
  EXPECT_THAT(cluster.Read(3, Seat(1)), ElementsAre("second"));
  Must(cluster.Delete(2, Seat(1)));
  EXPECT_THAT(cluster.Read(3, Seat(1)), IsEmpty());
}

TEST(ConsistentObjects, OfAMinorityAllowOnlyStaleReads) {
  ConsistentCluster cluster;
  const std::vector<size_t> walk = cluster.WalkOf(Seat(1));
  Must(cluster.Put(0, Seat(1), "old"));
  cluster.CutOff({walk[0], walk[3]});
  cluster.RunFor(30s);
  Must(cluster.Put(walk[4], Seat(1), "new"));
  for (const size_t node : {walk[0], walk[3]}) {
    const Result<PutReply> refused = cluster.Put(node, Seat(1), "refused");
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().effect, Effect::kNone);
    EXPECT_THAT(refused.error().message, HasSubstr("no majority"));
    EXPECT_FALSE(cluster.Get(node, Seat(1)));
    EXPECT_THAT(cluster.Read(node, Seat(1), WithR(QuorumValue::One())), ElementsAre("old"));
    ReadOptions of_all_owners = WithR(QuorumValue::One());
    of_all_owners.pr = QuorumValue::All();
    EXPECT_FALSE(cluster.Get(node, Seat(1), of_all_owners));
  }
  cluster.network().HealAll();
  ASSERT_TRUE(cluster.AwaitWhole());
  EXPECT_THAT(cluster.Read(walk[0], Seat(1)), ElementsAre("new"));
}

TEST(ConsistentObjects, AreListedWithoutReceipts) {
  ConsistentCluster cluster(ConsistentCluster::Config(8));
  for (size_t seat = 0; seat < 3; ++seat) Must(cluster.Put(seat, Seat(seat), "taken"));
  Must(cluster.Delete(0, Seat(1)));
  cluster.RunFor(1s);
  const auto list = [&cluster](const char* bucket) {
    return Must(cluster.Await(cluster.List(0, {"seats", bucket, "", std::nullopt}, 10s))).names;
  };
  EXPECT_THAT(list(""), ElementsAre("hall"));
  EXPECT_THAT(list("hall"), ElementsAre("0", "2"));
}

TEST(ConsistentObjects, CanBeDeletedFromFullDisksAndAreReaped) {
  SimClusterConfig config = ConsistentCluster::Config(3);
  config.service.reap_interval = config.service.anti_entropy_interval = 1s;
  config.service.reap_age_min = 0s;
  ConsistentCluster cluster(config);
  Must(cluster.Put(0, Seat(1), "taken"));
  for (size_t node = 0; node < 3; ++node) cluster.node(node).disk().SetLittleSpace(1 << 20);
  cluster.RunFor(10s);
  const Result<PutReply> refused = cluster.Put(0, Seat(2), "taken");
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Errc::kReadOnly);
  Must(cluster.Delete(0, Seat(1)));
  EXPECT_TRUE(cluster.RunUntil([&] { return cluster.Copies(Seat(1)) == 0; }));
  EXPECT_THAT(cluster.Read(1, Seat(1)), IsEmpty());
}

TEST(ConsistentObjects, ReceiptOfAForgottenMemberIsReaped) {
  SimClusterConfig config = ConsistentCluster::Config(4);
  config.service.reap_interval = 10min;
  config.service.anti_entropy_interval = 1min;
  config.service.reap_age_min = 0s;
  ConsistentCluster cluster(config);
  const size_t outsider = cluster.WalkOf(Seat(1))[3];
  Must(cluster.Put(outsider, Seat(1), "taken"));
  const NodeId id = cluster.IdOf(outsider);
  const PartitionId partition = PlaceOnRing(Seat(1), *cluster.NewestTopology())->partition;
  const auto name = consistent::ReceiptName(id, partition, config.partitions);
  const ObjectKey receipt{"seats", name.bucket, name.key};
  const size_t owner = cluster.WalkOf(Seat(1))[0];
  // Steps carry the receipt until an empty change stores it.
  Shard& shard = ShardOf(cluster, owner);
  const consistent::Call empty_change{
      .group = {"seats", partition}, .keys = {}, .deadline = shard.context().Now() + 5s};
  Must(cluster.Await(shard.groups().Run(empty_change)));
  Must(cluster.Change(owner, cluster.Leaving({outsider})));
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.NewestTopology()->StatusOf(id) == MembershipStatus::kRemoved; }));
  Must(cluster.Change(owner, ForgetMember{id}));
  ASSERT_NE(cluster.StoredAt(owner, receipt), nullptr);
  cluster.RunFor(35min);
  EXPECT_EQ(cluster.StoredAt(owner, receipt), nullptr);
}

TEST(ConsistentObjects, OfManyGroupsAreSentOnlyWhenThereIsRoom) {
  constexpr size_t kKeys = 24, kValueBytes = 2u << 20;
  ConsistentCluster cluster(ConsistentCluster::Config(3));
  const std::string value(kValueBytes, 'v');
  for (size_t seat = 0; seat < kKeys; ++seat) Must(cluster.Put(0, Seat(seat), value));
  cluster.RunFor(5s);
  const uint64_t before = cluster.network().counts().bytes;
  std::vector<Answer<Result<GetReply>>> answers;
  for (size_t seat = 0; seat < kKeys; ++seat) {
    if (cluster.WalkOf(Seat(seat))[0] != 0) answers.push_back(cluster.Begin(cluster.Get(0, {Seat(seat), {}}, 10s)));
  }
  ASSERT_GT(answers.size() * kValueBytes, 2 * MemoryQuota::kBytesMin);
  ASSERT_TRUE(cluster.RunUntil([&] {
    const auto done = static_cast<size_t>(std::ranges::count_if(answers, [](const auto& a) { return a->has_value(); }));
    EXPECT_LE(cluster.network().counts().bytes - before, done * kValueBytes + MemoryQuota::kBytesMin + kValueBytes);
    return done == answers.size();
  }));
  for (const auto& answer : answers) EXPECT_TRUE(ValuesOf(Must(answer->value()).object).front() == value);
}

TEST(ConsistentObjects, AreNotReadAgainOnlyForTheirSize) {
  SimClusterConfig config = ConsistentCluster::Config(3);
  config.disk.memory_misses = 1;
  config.service.vclock_cache_entries = 0;
  ConsistentCluster cluster(config);
  Must(cluster.Put(0, Seat(1), std::string(1 << 20, 'v')));
  Must(cluster.Get(0, Seat(1)));
  cluster.RunFor(1s);
  for (size_t node = 0; node < cluster.size(); ++node) cluster.node(node).disk().SetReadErrors(1);
  ReadOptions only_small;
  only_small.bytes_max = 1000;
  for (const QuorumValue r : {QuorumValue(), QuorumValue::One()}) {
    only_small.r = r;
    const Result<GetReply> read = cluster.Get(0, Seat(1), only_small);
    ASSERT_FALSE(read);
    EXPECT_EQ(read.error().code, Errc::kTooLarge) << read.error().message;
  }
}

TEST(ConsistentObjects, HaveOtherEntityTagsInAnotherCluster) {
  const auto tag_after = [](Duration time) {
    ConsistentCluster cluster(ConsistentCluster::Config(3));
    cluster.RunFor(time);
    Must(cluster.Put(0, Seat(1), "value"));
    return EntityTagOf(Must(cluster.Get(0, Seat(1))).object.siblings.front());
  };
  EXPECT_NE(tag_after(1s), tag_after(2s));
}

TEST(ConsistentObjects, AreLocatedWithTheirLeaderAndItsLastPause) {
  ConsistentCluster cluster;
  const std::vector<size_t> walk = cluster.WalkOf(Seat(1));
  const auto locate = [&] { return Must(cluster.Await(cluster.node(walk[3]).admin().Locate(Seat(1)))).group.value(); };
  const GroupState before = locate();
  EXPECT_EQ(before.leader, cluster.IdOf(walk[0]));
  EXPECT_EQ(before.last_pause, 0s);
  cluster.CutOff({walk[0]});
  Must(cluster.Put(walk[3], Seat(1), "taken"));
  const GroupState after = locate();
  EXPECT_EQ(after.leader, cluster.IdOf(walk[1]));
  EXPECT_GT(after.term, before.term);
  EXPECT_GE(after.last_pause, 500ms);
  cluster.Crash({walk[1]});
  EXPECT_FALSE(locate().leader);
  EXPECT_GT(cluster.Sample("dynamo_consistent_unavailable_total"), 0u);
}

}  // namespace
}  // namespace dynamo::sim
