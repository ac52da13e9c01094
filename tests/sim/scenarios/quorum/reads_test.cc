// Reads through nodes that own nothing of the key: any member asks the replicas itself.
#include "node/core/topology/preference_list.h"
#include "node/protocol/error_text.h"
#include "tests/sim/scenarios/configs.h"
#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

const ReadOptions kFromAll = WithR(QuorumValue::All());

// Five nodes, of which three own the key, in the order of its preference list.
class Reads : public testing::Test {
 protected:
  explicit Reads(const SimClusterConfig& config = Nodes(5)) : cluster_(config), walk_(cluster_.WalkOf(kKey)) {}

  TestCluster cluster_;
  const std::vector<size_t> walk_;
  const size_t outsider_ = walk_[4];
};

TEST_F(Reads, AskTheOwnersThemselves) {
  Must(cluster_.Put(walk_[0], kKey, "milk", {}, kByAll));
  const GetReply got = Must(cluster_.Get(outsider_, kKey, kFromAll));
  EXPECT_THAT(ValuesOf(got.object), ElementsAre("milk"));
  EXPECT_EQ(got.participants.coordinator, cluster_.IdOf(outsider_));
  EXPECT_EQ(got.participants.replicas.size(), 3u);
  Must(cluster_.Put(outsider_, kKey, "bread", got.context));
  EXPECT_THAT(cluster_.Read(outsider_, kKey), ElementsAre("bread"));
}

TEST_F(Reads, NeedNoOwnerThatHangs) {
  Must(cluster_.Put(walk_[0], kKey, "milk", {}, kByAll));
  for (const size_t place : {0, 1, 2}) {
    SimNode& hanging = cluster_.node(walk_[place]);
    hanging.Pause();
    const TimePoint before = cluster_.now();
    EXPECT_THAT(cluster_.Read(outsider_, kKey), ElementsAre("milk"));
    EXPECT_LT(cluster_.now() - before, 1s);
    hanging.Resume();
    ASSERT_TRUE(cluster_.AwaitWhole());
  }
}

TEST_F(Reads, FindWhatOnlyFallbacksHave) {
  cluster_.Crash({walk_[0], walk_[1], walk_[2]});
  Must(cluster_.Put(walk_[3], kKey, "milk"));
  for (const size_t node : {walk_[3], walk_[4]}) EXPECT_THAT(cluster_.Read(node, kKey), ElementsAre("milk"));
  ReadOptions by_owners;
  by_owners.pr = QuorumValue::One();
  EXPECT_THAT(FullText(cluster_.Get(outsider_, kKey, by_owners).error()), HasSubstr("{pr_val_unsatisfied,1,0}"));
}

// The node that asks does not know yet that another node has joined and owns the key instead of one that it asks.
TEST(ReadsDuringAChange, GoOnWithTheRingOfBefore) {
  TestCluster cluster(WithoutTransfers(/*members=*/5, /*spares=*/1));
  const Topology after = AllTakenOver(After(*cluster.NewestTopology(), cluster.Joining({5})));
  int i = 0;
  while (!WalkRing(after, PlaceOnRing(NumberedKey(i), after)->partition, 3).Owns(cluster.IdOf(5))) ++i;
  const ObjectKey key = NumberedKey(i);
  const std::vector<size_t> walk = cluster.WalkOf(key);
  Must(cluster.Put(walk[0], key, "milk", {}, kByAll));
  Offer(cluster, {walk[0], walk[1], walk[2], walk[3], 5}, after);
  Must(cluster.Put(5, key, "bread", {}, kByAll));
  ASSERT_LT(cluster.TopologyAt(walk[4])->version.epoch, after.version.epoch);
  EXPECT_THAT(cluster.Read(walk[4], key), ElementsAre("bread", "milk"));
}

// ---- Repairs, without hints and anti-entropy

class ReadRepairs : public Reads {
 protected:
  static SimClusterConfig WithoutHints() {
    SimClusterConfig config = Nodes(5);
    config.service.hint_bytes_max = 0;
    config.service.anti_entropy_interval = Duration(0);
    return config;
  }
  ReadRepairs() : Reads(WithoutHints()) { CreateDataTypes(cluster_); }

  // One owner misses the write.
  void Miss(const ObjectKey& key, const std::function<void(size_t at)>& write) {
    const std::vector<size_t> walk = cluster_.WalkOf(key);
    cluster_.Crash({walk[2]});
    write(walk[0]);
    cluster_.StartAll();
    ASSERT_TRUE(cluster_.AwaitWhole());
    ASSERT_EQ(cluster_.StoredAt(walk[2], key), nullptr);
  }
};

TEST_F(ReadRepairs, ReachOwnersOfAnObject) {
  Miss(kKey, [&](size_t at) { Must(cluster_.Put(at, kKey, "milk")); });
  Must(cluster_.Get(outsider_, kKey, kFromAll));
  cluster_.RunFor(500ms);
  EXPECT_THAT(Stored(cluster_, walk_[2], kKey), ElementsAre("milk"));
  EXPECT_EQ(cluster_.StoredAt(outsider_, kKey), nullptr);
}

TEST_F(ReadRepairs, ReachOwnersOfACounter) {
  const ObjectKey key{"counters", "b", "visits"};
  const std::vector<size_t> walk = cluster_.WalkOf(key);
  Miss(key, [&](size_t at) { Must(cluster_.Update(at, key, {CrdtType::kCounter, 1, {}, {}, false})); });
  const auto fetch = [&] { return cluster_.Await(cluster_.Fetch(walk[4], {key, kFromAll}, 5s)); };
  EXPECT_EQ(Must(fetch()).value->counter, 1);
  cluster_.RunFor(3s);
  EXPECT_NE(cluster_.StoredAt(walk[2], key), nullptr);
  cluster_.Crash({walk[0], walk[1], walk[2]});
  EXPECT_THAT(FullText(fetch().error()), HasSubstr("val_unsatisfied")) << "no fallback has the value";
}

}  // namespace
}  // namespace dynamo::sim
