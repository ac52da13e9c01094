// Writes that begin together travel to each owner in one message.
#include "node/core/version/object.h"
#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

class WritesTogether : public testing::Test {
 protected:
  static constexpr int kWrites = 20;

  static SimClusterConfig Config() {
    SimClusterConfig config;
    config.service.anti_entropy_interval = Duration(0);
    config.service.anti_entropy_rescan = Duration(0);
    return config;
  }
  static ObjectKey KeyOf(int number) { return {kKey.type, kKey.bucket, std::to_string(number)}; }

  // Returns how many are acknowledged.
  int WriteAll(QuorumValue w) {
    std::vector<Answer<Result<PutReply>>> answers;
    for (int i = 0; i < kWrites; ++i) {
      PutRequest put;
      put.key = KeyOf(i);
      put.content.value = std::to_string(i);
      put.options = WithW(w);
      answers.push_back(cluster_.Begin(cluster_.node(0).service().requests(0).Put(std::move(put))));
    }
    int acknowledged = 0;
    for (const auto& answer : answers) {
      EXPECT_TRUE(cluster_.RunUntil([&] { return answer->has_value(); }));
      acknowledged += (*answer)->has_value() ? 1 : 0;
    }
    return acknowledged;
  }
  void ExpectAllAt(size_t node) {
    for (int i = 0; i < kWrites; ++i) EXPECT_THAT(Stored(cluster_, node, KeyOf(i)), ElementsAre(std::to_string(i)));
  }
  LocalShard& ShardAt(size_t node) { return ShardOf(cluster_, node).context(); }
  KeyPtr Placed(int number) { return PlaceOnRing(KeyOf(number), *cluster_.NewestTopology()); }

  TestCluster cluster_{Config()};
};

TEST_F(WritesTogether, NeedFewMessagesAndStayInMemory) {
  const uint64_t before = cluster_.network().counts().messages;
  EXPECT_EQ(WriteAll(QuorumValue::All()), kWrites);
  // Four, and a little gossip. Alone each needs four.
  EXPECT_LT(cluster_.network().counts().messages - before, uint64_t{kWrites});
  for (size_t node = 0; node < cluster_.size(); ++node) {
    ExpectAllAt(node);
    for (int i = 0; i < kWrites; ++i) EXPECT_TRUE(ShardAt(node).store.cache().Read(Placed(i)->position));
  }
}

TEST_F(WritesTogether, CountAnOwnerOnceAndBecomeHintsWhereTheMessageIsLost) {
  cluster_.CutOff({2});
  EXPECT_EQ(WriteAll(QuorumValue::All()), 0);
  ExpectAllAt(1);
  EXPECT_THAT(Stored(cluster_, 2, KeyOf(0)), IsEmpty());
  cluster_.network().HealAll();
  ASSERT_TRUE(cluster_.AwaitDelivered());
  ExpectAllAt(2);
}

TEST_F(WritesTogether, SendAloneWhatAnOwnerRefusesWithoutASecondVersion) {
  ReapGenerations& generations = ShardAt(2).generations;
  const PartitionId partition = Placed(0)->partition;
  Must(cluster_.Await(generations.Raise(partition, generations.Of(partition) + 1)));
  EXPECT_EQ(WriteAll(QuorumValue::All()), kWrites);
  EXPECT_GT(cluster_.Sample("dynamo_reap_stale_refused_total"), 0u);
  for (size_t node = 0; node < cluster_.size(); ++node) ExpectAllAt(node);
}

}  // namespace
}  // namespace dynamo::sim
