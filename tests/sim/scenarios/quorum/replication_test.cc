// Get, put and delete over healthy nodes.
#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

TEST(DataPath, WriteIsReadableThroughEveryNode) {
  TestCluster cluster;
  const GetReply missing = Must(cluster.Get(1, kKey));
  EXPECT_TRUE(missing.object.never_written());
  EXPECT_THAT(missing.context, IsEmpty());
  const PutReply put = Must(cluster.Put(1, kKey, "milk", {}, WithW(QuorumValue::All())));
  EXPECT_EQ(put.participants.coordinator, cluster.IdOf(1));
  EXPECT_THAT(put.participants.replicas, SizeIs(3));
  for (const size_t node : {0, 1, 2}) {
    EXPECT_THAT(cluster.Read(node, kKey), ElementsAre("milk"));
    EXPECT_EQ(Must(cluster.Get(node, kKey)).context, put.context);
    EXPECT_EQ(*cluster.StoredAt(node, kKey), *cluster.StoredAt(0, kKey)) << "all owners store the same bytes";
  }
}

TEST(DataPath, AContextSupersedesOnlyWhatItHasSeen) {
  TestCluster cluster;
  const Bytes first = Must(cluster.Put(0, kKey, "milk")).context;
  Must(cluster.Put(0, kKey, "bread"));
  EXPECT_THAT(cluster.Read(2, kKey), ElementsAre("bread", "milk"));
  Must(cluster.Put(1, kKey, "oat milk", first));
  EXPECT_THAT(cluster.Read(2, kKey), ElementsAre("bread", "oat milk"));
  Must(cluster.Delete(2, {kKey, first, {}, {}}));
  EXPECT_THAT(cluster.Read(1, kKey), ElementsAre("bread", "oat milk"));
  Must(cluster.Replace(2, kKey, "both"));
  EXPECT_THAT(cluster.Read(0, kKey), ElementsAre("both"));
}

TEST(DataPath, LastWriterWinsKeepsTheLaterWrite) {
  TestCluster cluster;
  const ObjectKey key{"lww", "b", "k"};
  Must(cluster.Put(0, key, "first"));
  Must(cluster.Put(1, key, "second"));
  EXPECT_THAT(cluster.Read(2, key), ElementsAre("second"));
  Must(cluster.Replace(1, key, "third"));
  EXPECT_THAT(cluster.Read(0, key), ElementsAre("third"));
  Must(cluster.Delete(2, key));
  EXPECT_TRUE(Must(cluster.Get(0, key)).object.deleted());
}

TEST(DataPath, DeleteStoresATombstoneIfThereIsAValue) {
  TestCluster cluster;
  Must(cluster.Delete(0, {kKey, {}, {}, {}}));
  cluster.RunFor(1s);
  EXPECT_EQ(cluster.Copies(kKey), 0u);
  Must(cluster.Put(0, kKey, "milk"));
  Must(cluster.Delete(1, {kKey, {}, {}, {}}));
  const GetReply got = Must(cluster.Get(2, kKey));
  EXPECT_TRUE(got.object.deleted());
  EXPECT_FALSE(got.context.empty());
}

// Clients get the context of a deleted key only if they ask for it.
TEST(DataPath, WriteWithoutContextReplacesOnlyATombstone) {
  TestCluster cluster;
  const Bytes first = Must(cluster.Put(0, kKey, "milk")).context;
  Must(cluster.Delete(2, kKey));
  Must(cluster.Put(0, kKey, "bread"));
  EXPECT_THAT(cluster.Read(1, kKey), ElementsAre("bread"));
  Must(cluster.Put(1, kKey, "eggs", first));
  EXPECT_THAT(cluster.Read(2, kKey), ElementsAre("bread", "eggs"));
}

TEST(DataPath, NonOwnerForwardsWritesToAnOwner) {
  TestCluster cluster(Nodes(5));
  const std::vector<size_t> walk = cluster.WalkOf(kKey);
  const size_t outsider = walk[4];
  EXPECT_NE(Must(cluster.Put(outsider, kKey, "milk")).participants.coordinator, cluster.IdOf(outsider));
  EXPECT_THAT(cluster.Read(outsider, kKey), ElementsAre("milk"));
  Must(cluster.Delete(outsider, kKey));
  EXPECT_TRUE(Must(cluster.Get(walk[3], kKey)).object.deleted());
  EXPECT_EQ(cluster.StoredAt(outsider, kKey), nullptr);
}

TEST(DataPath, EveryShardServesEveryKey) {
  TestCluster cluster(Nodes(3, /*shards=*/3));
  for (int i = 0; i < 24; ++i) {
    const auto api = [&](size_t node) -> RequestHandler& {
      return cluster.node(node).service().requests(static_cast<ShardIndex>(i + node) % 3);
    };
    PutRequest request;
    request.key = NumberedKey(i);
    request.content.value = "v";
    Must(cluster.Await(api(0).Put(request)));
    EXPECT_THAT(ValuesOf(Must(cluster.Await(api(1).Get({request.key, {}}))).object), ElementsAre("v"));
  }
}

TEST(DataPath, SingleNodeHasEffectiveNOfOne) {
  TestCluster cluster(Nodes(1));
  Must(cluster.Put(0, kKey, "milk"));
  EXPECT_THAT(cluster.Read(0, kKey), ElementsAre("milk"));
}

// There are fallbacks, and the disks need three seconds for the object.
TEST(DataPath, ReadsLargeObjectFromSlowDisks) {
  // Anti-entropy would keep the same disks busy with the object, or bring it before the read.
  SimClusterConfig config = WithoutAntiEntropy(Nodes(6));
  config.disk.bytes_per_second = 10'000'000;
  config.disk.memory_misses = 1;
  config.service.hint_bytes_max = 0;
  TestCluster cluster(config);
  const std::vector<size_t> walk = cluster.WalkOf(kKey);
  const auto uses_client_deadline = [](auto options) {
    options.timeout = 60s;
    return options;
  };
  cluster.Crash({walk[2]});
  Must(
      cluster.Put(walk[0], kKey, std::string(30'000'000, 'm'), {}, uses_client_deadline(WithW(QuorumValue::Quorum()))));
  cluster.RunFor(10s);
  Must(cluster.Get(walk[5], kKey, uses_client_deadline(ReadOptions{})));
  cluster.StartAll();
  cluster.RunFor(10s);
  Must(cluster.Get(walk[2], kKey, uses_client_deadline(ReadOptions{})));
}

// As when the file system's journal stalls on a host with several nodes.
TEST(DataPath, WaitsForDisksSlowerThanTheReplicaTimeout) {
  for (const bool reads : {false, true}) {
    SimClusterConfig config;
    config.disk.read_min = config.disk.read_max = reads ? 1500us : 1us;
    config.disk.sync_min = config.disk.sync_max = reads ? 1us : 1500us;
    config.disk.memory_misses = 1;
    TestCluster cluster(config);
    for (const size_t node : {0, 1, 2}) cluster.node(node).disk().SetSlowness(1000);
    Must(cluster.Put(0, kKey, "milk", {}, WithW(reads ? QuorumValue::Quorum() : QuorumValue::All())));
    EXPECT_THAT(cluster.Read(1, kKey, WithR(QuorumValue::All())), ElementsAre("milk"));
    cluster.RunFor(10s);
    EXPECT_EQ(cluster.HintsAtRest(), 0u);
  }
}

}  // namespace
}  // namespace dynamo::sim
