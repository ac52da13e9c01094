// Anti-entropy between owners that differ and have no hints.
#include "tests/sim/cluster/trees.h"
#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

// No hints are kept, so that only anti-entropy repairs: every second, or on demand.
SimClusterConfig WithoutHints(size_t nodes = 3, ShardIndex shards = 1) {
  SimClusterConfig config = Nodes(nodes, shards);
  config.service.hint_bytes_max = 0;
  config.service.anti_entropy_interval = 1s;
  return config;
}
SimClusterConfig OnDemand(size_t nodes = 3) {
  SimClusterConfig config = WithoutHints(nodes);
  config.service.anti_entropy_interval = Duration(0);
  return config;
}

WriteOptions Alone() {
  WriteOptions options = WithW(QuorumValue::One());
  options.dw = QuorumValue::One();
  return options;
}

bool AreEqual(TestCluster& cluster, size_t one, size_t other, const ObjectKey& key) {
  const Bytes *a = cluster.StoredAt(one, key), *b = cluster.StoredAt(other, key);
  return a != nullptr && b != nullptr && *a == *b;
}

PartitionId PartitionOfKey(TestCluster& cluster, const ObjectKey& key) {
  return PlaceOnRing(key, *cluster.NewestTopology())->partition;
}

RepairProgress RepairAndWait(TestCluster& cluster, size_t node, std::optional<PartitionId> partition = std::nullopt) {
  const std::string id = "repair at " + std::to_string(cluster.now().time_since_epoch().count());
  AdminHandler& admin = cluster.node(node).admin();
  Must(admin.StartRepair(id, partition));
  EXPECT_TRUE(cluster.RunUntil([&] { return admin.Repair(id)->state == RepairProgress::State::kDone; }));
  return *admin.Repair(id);
}

// The last node misses `keys` writes of so many bytes.
void WriteWithoutTheLast(TestCluster& cluster, int keys, size_t bytes = 4, const WriteOptions& options = {}) {
  cluster.Crash({cluster.size() - 1});
  for (int i = 0; i < keys; ++i) Must(cluster.Put(0, NumberedKey(i), std::string(bytes, 'm'), {}, options));
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitWhole());
}

TEST(AntiEntropy, RepairsNodeThatMissedWritesWithoutHints) {
  TestCluster cluster(WithoutHints(3, /*shards=*/2));
  WriteWithoutTheLast(cluster, 30);
  cluster.RunFor(5s);
  for (int i = 0; i < 30; ++i) EXPECT_TRUE(AreEqual(cluster, 0, 2, NumberedKey(i))) << i;
}

bool OwnersAreEqualAfterAWalk(std::string_view bug) {
  SimClusterConfig config = OnDemand();
  config.planted = bug;
  TestCluster cluster(config);
  WriteWithoutTheLast(cluster, 30);
  RepairAndWait(cluster, 2);
  return CompareTrees(cluster).empty();
}

TEST(AntiEntropy, WalkDescendsWhereTheRootsOfASliceDiffer) {
  EXPECT_TRUE(OwnersAreEqualAfterAWalk(kNoBug));
  EXPECT_FALSE(OwnersAreEqualAfterAWalk("roots-not-compared"));
}

TEST(AntiEntropy, RepairsBothOwnersAndKeepsSiblings) {
  TestCluster cluster(WithoutHints());
  for (const size_t node : {0, 1}) cluster.CutOff({node});
  for (const size_t node : {0, 1, 2}) Must(cluster.Put(node, kKey, "of node " + std::to_string(node), {}, Alone()));
  cluster.network().HealAll();
  ASSERT_TRUE(cluster.AwaitWhole());
  cluster.RunFor(5s);
  for (const size_t node : {0, 1, 2}) {
    EXPECT_THAT(Stored(cluster, node, kKey), ElementsAre("of node 0", "of node 1", "of node 2"));
    EXPECT_TRUE(AreEqual(cluster, node, 0, kKey));
  }
}

TEST(AntiEntropy, ADamagedBlockCostsNoRequestForEachOfItsLeaves) {
  constexpr Duration kDelay = 50ms;
  SimClusterConfig config = OnDemand();
  config.network.delay_min = config.network.delay_max = kDelay;
  TestCluster cluster(config);
  Must(cluster.Put(0, kKey, "v"));
  const PartitionId partition = PartitionOfKey(cluster, kKey);
  const KeyRange all = LeafKeyRange(partition, cluster.NewestTopology()->partitions, 0, kTreeLeaves - 1);
  cluster.RunFor(1s);
  for (const size_t repairing : {0, 2}) {
    cluster.node(2).disk().Rot(ColumnFamily::kObjects, all.begin, all.end);
    const TimePoint began = cluster.now();
    EXPECT_GE(RepairAndWait(cluster, repairing, partition).leaves_differing, kTreeLeaves);
    EXPECT_LT(cluster.now() - began, kDelay * kTreeLeaves) << repairing;
  }
}

TEST(AntiEntropy, BucketTypesWithAnotherNHaveSeparateTrees) {
  TestCluster cluster(WithoutHints(4));
  Must(cluster.Change(0, CreateBucketType{"pairs", {.policy = ConflictPolicy::kSiblings, .n_val = 2}}));
  ASSERT_TRUE(cluster.AwaitAgreed({0, 1, 2, 3}));
  const ObjectKey pair{"pairs", "b", "k"};
  const std::vector<size_t> walk = cluster.WalkOf(pair);
  cluster.Crash({walk[1]});
  Must(cluster.Put(walk[0], pair, "milk", {}, Alone()));
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitWhole());
  cluster.RunFor(5s);
  EXPECT_TRUE(AreEqual(cluster, walk[0], walk[1], pair));
  EXPECT_EQ(cluster.Copies(pair), 2u);
}

TEST(AntiEntropy, RepairOnDemandReportsProgress) {
  TestCluster cluster(OnDemand());
  WriteWithoutTheLast(cluster, 10);
  cluster.RunFor(100s);
  EXPECT_EQ(cluster.StoredAt(2, NumberedKey(0)), nullptr);
  const RepairProgress progress = RepairAndWait(cluster, 2);
  // Each of the 16 partitions with two others.
  EXPECT_EQ(progress.exchanges, 32u);
  EXPECT_EQ(progress.exchanges_done, 32u);
  EXPECT_EQ(progress.exchanges_failed, 0u);
  EXPECT_EQ(progress.keys_repaired, 10u);
  EXPECT_EQ(cluster.Sample("dynamo_anti_entropy_keys_repaired_total"), 10u);
  for (int i = 0; i < 10; ++i) EXPECT_TRUE(AreEqual(cluster, 0, 2, NumberedKey(i)));
  cluster.RunFor(1s);
  EXPECT_EQ(RepairAndWait(cluster, 2).leaves_differing, 0u);
}

// The only node that has the objects gets a new topology while a peer asks for its tree.
TEST(AntiEntropy, TreesKeepTheirHashesWhenABucketTypeIsCreated) {
  for (int delay_ms = 1; delay_ms <= 150; delay_ms += 3) {
    SimClusterConfig config = OnDemand(2);
    config.disk.read_min = config.disk.read_max = Duration(2'000);
    TestCluster cluster(config);
    WriteWithoutTheLast(cluster, 10, 4, Alone());
    cluster.world().At(kNobody, cluster.now() + std::chrono::milliseconds(delay_ms),
                       [&cluster] { cluster.BeginChange(0, {"more", {}, CreateBucketType{"more", {}}}); });
    EXPECT_EQ(RepairAndWait(cluster, 1).keys_repaired, 10u) << "after " << delay_ms << " ms";
  }
}

TEST(AntiEntropy, RepairOfOnePartitionLeavesOthersAlone) {
  TestCluster cluster(OnDemand());
  WriteWithoutTheLast(cluster, 20);
  const PartitionId chosen = PartitionOfKey(cluster, NumberedKey(0));
  EXPECT_EQ(RepairAndWait(cluster, 2, chosen).exchanges, 2u);
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(cluster.StoredAt(2, NumberedKey(i)) != nullptr, PartitionOfKey(cluster, NumberedKey(i)) == chosen) << i;
  }
}

TEST(AntiEntropy, CountsUnreachablePeerAndComparesTheOthers) {
  TestCluster cluster(OnDemand());
  cluster.Crash({1});
  const RepairProgress progress = RepairAndWait(cluster, 0);
  EXPECT_EQ(progress.exchanges_done, 16u);
  EXPECT_EQ(progress.exchanges_failed, 16u);
  EXPECT_EQ(cluster.Sample("dynamo_anti_entropy_exchanges_failed_total"), 16u);
}

TEST(AntiEntropy, RepairOnDemandContinuesPastOneSlice) {
  SimClusterConfig config = OnDemand();
  config.service.anti_entropy_bytes_max = 1;
  TestCluster cluster(config);
  WriteWithoutTheLast(cluster, 30);
  EXPECT_EQ(RepairAndWait(cluster, 2).keys_repaired, 30u);
}

// Objects that cannot be repaired now come first in each exchange.
TEST(AntiEntropy, ScheduledExchangesReachAllLeaves) {
  SimClusterConfig config = WithoutHints(2);
  config.service.anti_entropy_bytes_max = 1;
  TestCluster cluster(config);
  cluster.CutOff({0});
  for (int i = 0; i < 60; ++i) Must(cluster.Put(static_cast<size_t>(i % 2), NumberedKey(i), "milk", {}, Alone()));
  cluster.node(1).disk().SetFull(true);
  cluster.network().HealAll();
  cluster.RunFor(90s);
  for (int i = 0; i < 60; ++i) EXPECT_NE(cluster.StoredAt(0, NumberedKey(i)), nullptr) << i;
}

TEST(AntiEntropy, RespectsBytesPerSecond) {
  SimClusterConfig config = OnDemand();
  config.service.anti_entropy_bytes_per_second = 10'000;
  TestCluster cluster(config);
  for (int i = 0; i < 10; ++i) Must(cluster.Put(0, NumberedKey(i), std::string(5'000, 'm')));
  const TimePoint before = cluster.now();
  RepairAndWait(cluster, 0);
  EXPECT_GE(cluster.now() - before, 4s);
}

TEST(AntiEntropy, PeerMayHashLongerThanOneCallLasts) {
  SimClusterConfig config = OnDemand();
  config.service.anti_entropy_timeout = 2s;
  config.service.anti_entropy_bytes_per_second = 1'000;
  TestCluster cluster(config);
  WriteWithoutTheLast(cluster, 100, 1'000);
  const RepairProgress progress = RepairAndWait(cluster, 2, PartitionOfKey(cluster, NumberedKey(0)));
  EXPECT_EQ(progress.exchanges_done, 2u);
  EXPECT_EQ(progress.exchanges_failed, 0u);
  EXPECT_TRUE(AreEqual(cluster, 0, 2, NumberedKey(0)));
}

// ---- Corrupt objects

// All three nodes have the object, and that of node 1 is corrupt.
class CorruptObject : public testing::Test {
 protected:
  explicit CorruptObject(const SimClusterConfig& config = OnDemand()) : cluster_(config) {
    Must(cluster_.Put(0, kKey, "milk", {}, WithW(QuorumValue::All())));
    cluster_.RunFor(2s);
    EXPECT_TRUE(cluster_.node(1).disk().SpoilOne());
    EXPECT_FALSE(IsRepaired());
  }
  bool IsRepaired(size_t node = 1) { return AreEqual(cluster_, 0, node, kKey); }

  TestCluster cluster_;
};

TEST_F(CorruptObject, IsRepairedWhenAMergeFindsIt) {
  Must(cluster_.Put(0, kKey, "eggs"));
  cluster_.RunFor(2s);
  EXPECT_TRUE(IsRepaired());
  EXPECT_THAT(Stored(cluster_, 1, kKey), ElementsAre("eggs", "milk"));
}

TEST_F(CorruptObject, IsRepairedFromTheOnlyIntactOwner) {
  ASSERT_TRUE(cluster_.node(2).disk().SpoilOne());
  for (const size_t node : {1, 2}) {
    RepairAndWait(cluster_, node);
    cluster_.RunFor(1s);
  }
  EXPECT_TRUE(IsRepaired(1));
  EXPECT_TRUE(IsRepaired(2));
}

// The unreachable owner may be the only one with a write that this node acknowledged.
TEST_F(CorruptObject, WaitsForAllOtherOwners) {
  cluster_.Crash({2});
  RepairAndWait(cluster_, 1);
  EXPECT_FALSE(IsRepaired());
  cluster_.StartAll();
  cluster_.RunFor(60s);
  EXPECT_TRUE(IsRepaired());
}

// Otherwise a node that replaces the lost one would wait for this object forever.
TEST_F(CorruptObject, DoesNotWaitForLostOwner) {
  cluster_.Crash({2});
  Topology topology = *cluster_.TopologyAt(0);
  for (Member& member : topology.members) {
    if (member.id == cluster_.IdOf(2)) member.state = MemberState::kLost;
  }
  Offer(cluster_, {0, 1}, topology);
  RepairAndWait(cluster_, 1);
  EXPECT_TRUE(IsRepaired());
}

class RescannedObject : public CorruptObject {
 protected:
  static SimClusterConfig Rescanning() {
    SimClusterConfig config = WithoutHints();
    config.service.anti_entropy_rescan = 5s;
    return config;
  }
  RescannedObject() : CorruptObject(Rescanning()) {}
};

TEST_F(RescannedObject, IsFoundAndRepaired) {
  cluster_.RunFor(20s);
  EXPECT_TRUE(IsRepaired());
  EXPECT_EQ(cluster_.Sample("dynamo_corrupt_objects_repaired_total"), 1u);
}

TEST(AntiEntropy, CorruptObjectWithoutCopiesStaysCorrupt) {
  TestCluster cluster(OnDemand());
  cluster.CutOff({1});
  Must(cluster.Put(1, kKey, "milk", {}, Alone()));
  cluster.RunFor(1s);
  ASSERT_TRUE(cluster.node(1).disk().SpoilOne());
  const Bytes bad = *cluster.StoredAt(1, kKey);
  cluster.network().HealAll();
  ASSERT_TRUE(cluster.AwaitWhole());
  RepairAndWait(cluster, 1);
  cluster.RunFor(30s);
  EXPECT_EQ(*cluster.StoredAt(1, kKey), bad);
  EXPECT_EQ(cluster.Copies(kKey), 1u);
}

// ---- Requests from peers

peer::Request RootOf(PartitionId partition, uint32_t n_val) {
  peer::Request request;
  request.mutable_walk_get()->mutable_range()->set_partition(partition);
  request.mutable_walk_get()->mutable_range()->set_n_val(n_val);
  request.mutable_walk_get()->set_root(1);
  return request;
}

TEST(AntiEntropy, RejectsNonOwnerWithCurrentEpoch) {
  TestCluster cluster(OnDemand(5));
  const std::vector<size_t> walk = cluster.WalkOf(kKey);
  for (const auto& [from, to] : {std::pair(walk[0], walk[4]), std::pair(walk[4], walk[0])}) {
    const auto refused = SendAs(cluster, cluster.IdOf(from), to, RootOf(PartitionOfKey(cluster, kKey), 3));
    ASSERT_FALSE(refused.has_value());
    EXPECT_EQ(refused.error().code, Errc::kNotOwner);
    EXPECT_THAT(refused.error().message, HasSubstr("epoch 1.1"));
  }
  EXPECT_EQ(cluster.Sample("dynamo_anti_entropy_requests_refused_total"), 2u);
}

TEST(AntiEntropy, RejectsAndCountsMalformedRequests) {
  TestCluster cluster(OnDemand());
  std::vector<peer::Request> bad{RootOf(1'000'000, 3), RootOf(0, 0), RootOf(0, 1'000'000)};
  bad.emplace_back().mutable_journal_get()->mutable_range()->set_n_val(1'000'000);
  for (const peer::Request& request : bad) {
    const auto refused = SendAs(cluster, cluster.IdOf(0), 1, request);
    ASSERT_FALSE(refused.has_value()) << request.ShortDebugString();
    EXPECT_EQ(refused.error().code, Errc::kInvalidArgument);
  }
  EXPECT_EQ(cluster.Sample("dynamo_anti_entropy_requests_refused_total"), bad.size());
}

TEST(AntiEntropy, RejectsASpanOfAnotherPartition) {
  TestCluster cluster(OnDemand());
  peer::Request request = RootOf(0, 3);
  request.mutable_walk_get()->set_last(UINT64_MAX);
  EXPECT_EQ(SendAs(cluster, cluster.IdOf(0), 1, request).error().code, Errc::kInvalidArgument);
}

TEST(AntiEntropy, EachOfTwoOwnersInitiatesHalfOfTheExchanges) {
  for (PartitionId partition = 0; partition < 8; ++partition) {
    EXPECT_NE(InitiatesExchange(NodeId{1}, NodeId{2}, partition), InitiatesExchange(NodeId{2}, NodeId{1}, partition));
    EXPECT_NE(InitiatesExchange(NodeId{1}, NodeId{2}, partition),
              InitiatesExchange(NodeId{1}, NodeId{2}, partition + 1));
  }
}

}  // namespace
}  // namespace dynamo::sim
