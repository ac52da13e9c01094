// Listings of keys and buckets over several nodes.
#include <algorithm>

#include "tests/sim/names.h"
#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr Duration kSpread = 1s;  // Until all owners have a write.

struct ListedNames {
  std::vector<std::string> names;
  int pages = 0;
};

// All pages, through one node.
Result<ListedNames> ListThrough(TestCluster& cluster, size_t node, ListRequest request) {
  ListedNames listed;
  while (true) {
    const Result<NamePage> page = cluster.Await(cluster.List(node, request, 1min));
    if (!page) return Fail(page.error());
    ++listed.pages;
    listed.names.insert(listed.names.end(), page->names.begin(), page->names.end());
    if (!page->more) return listed;
    request.after = page->through;
  }
}
std::vector<std::string> KeysThrough(TestCluster& cluster, size_t node) {
  return Must(ListThrough(cluster, node, {"siblings", "cart", "", {}})).names;
}
Error ErrorThrough(TestCluster& cluster, size_t node, ListRequest request = {"siblings", "cart", "", {}}) {
  const auto listed = ListThrough(cluster, node, std::move(request));
  return listed ? Error{Errc::kInternal, "listed"} : listed.error();
}

SimClusterConfig SmallPages(size_t nodes, uint32_t n_val = 3) {
  SimClusterConfig config = Nodes(nodes);
  config.n_val = n_val;
  config.service.listing_page_names = 4;
  return config;
}

// In the order of a listing.
std::vector<std::string> PutNumberedKeys(TestCluster& cluster, int count) {
  std::vector<std::string> keys;
  for (int i = 0; i < count; ++i) {
    Must(cluster.Put(0, NumberedKey(i), "v"));
    keys.push_back(NumberedKey(i).key);
  }
  cluster.RunFor(kSpread);
  std::ranges::sort(keys);
  return keys;
}

TEST(Listing, HasAllKeysOfABucketInOrder) {
  SimClusterConfig config = SmallPages(5);
  config.shards = 2;
  TestCluster cluster(config);
  std::vector<std::string> keys = PutNumberedKeys(cluster, 40);
  Must(cluster.Put(0, {"siblings", "cart2", "other"}, "v"));
  Must(cluster.Put(0, {"lww", "cart", "other"}, "v"));
  Must(cluster.Delete(0, ObjectKey{"siblings", "cart", keys.back()}));
  keys.pop_back();
  cluster.RunFor(kSpread);
  for (size_t node = 0; node < 5; ++node) {
    const ListedNames listed = Must(ListThrough(cluster, node, {"siblings", "cart", "", {}}));
    EXPECT_EQ(listed.names, keys);
    EXPECT_GT(listed.pages, 2);
  }
  EXPECT_THAT(Must(ListThrough(cluster, 0, {"siblings", "cart", "key7x", {}})).names, ElementsAre("key8"));
  EXPECT_THAT(Must(ListThrough(cluster, 0, {"siblings", "none", "", {}})).names, IsEmpty());
}

TEST(Listing, HasEachBucketOnceShorterOnesFirst) {
  TestCluster cluster(SmallPages(5));
  const std::string long_name(300, 'a');
  for (const std::string& bucket : {long_name, std::string("b"), std::string("ab"), std::string("a\xff")}) {
    for (int i = 0; i < 12; ++i) Must(cluster.Put(0, {"siblings", bucket, std::to_string(i)}, "v"));
  }
  Must(cluster.Put(0, {"siblings", "c", "only"}, "v"));
  Must(cluster.Put(0, {"lww", "d", "other"}, "v"));
  cluster.RunFor(kSpread);
  for (size_t node = 0; node < 5; ++node) {
    EXPECT_THAT(Must(ListThrough(cluster, node, {"siblings", "", "", {}})).names,
                ElementsAre("b", "c", "ab", "a\xff", long_name));
  }
}

TEST(Listing, AsksOtherOwnersIfANodeDoesNotAnswer) {
  TestCluster cluster(SmallPages(5));
  const std::vector<std::string> keys = PutNumberedKeys(cluster, 20);
  for (const size_t dead : {1, 2}) cluster.node(dead).Crash();
  for (const size_t node : {0, 3, 4}) EXPECT_EQ(KeysThrough(cluster, node), keys);
}

TEST(Listing, HasAcknowledgedNamesThatOneOwnerLacks) {
  SimClusterConfig config = SmallPages(3);
  config.service.hint_bytes_max = 0;
  TestCluster cluster(config);
  cluster.Crash({2});
  const std::vector<std::string> keys = PutNumberedKeys(cluster, 10);
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitWhole());
  EXPECT_EQ(KeysThrough(cluster, 2), keys);
  EXPECT_EQ(cluster.StoredAt(2, NumberedKey(0)), nullptr);
}

// While two owners are down, a write is acknowledged by the third one and a fallback.
TEST(Listing, HasAcknowledgedNamesThatTwoOwnersLack) {
  TestCluster cluster(SmallPages(5));
  for (const size_t down : {1, 2}) cluster.node(down).Crash();
  const std::vector<std::string> keys = PutNumberedKeys(cluster, 40);
  cluster.StartAll();
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.node(1).started() && cluster.node(1).admin().Ready(); }));
  EXPECT_EQ(KeysThrough(cluster, 1), keys);
}

TEST(Listing, ErrorSaysThatNoOwnerIsUp) {
  TestCluster cluster(SmallPages(2, /*n_val=*/1));
  cluster.Crash({1});
  const Error error = ErrorThrough(cluster, 0);
  EXPECT_EQ(error.code, Errc::kUnavailable);
  EXPECT_EQ(error.message, "no owner of 8 of 16 partitions answers");
}

TEST(Listing, InvalidRequestsAreRejected) {
  TestCluster cluster;
  EXPECT_EQ(ErrorThrough(cluster, 0, {"", "cart", "", {}}).code, Errc::kInvalidArgument);
  EXPECT_EQ(ErrorThrough(cluster, 0, {"siblings", "cart", "", Duration(0)}).code, Errc::kInvalidArgument);
  EXPECT_EQ(ErrorThrough(cluster, 0, {"nosuch", "cart", "", {}}).message, "No bucket-type named 'nosuch'");
  peer::Request get;
  get.mutable_names_get()->set_type("siblings");
  EXPECT_EQ(SendAs(cluster, NodeId{0x5eed}, 0, get).error().code, Errc::kWrongCluster) << "not from a member";
}

// A member that fails each request.
class FailingMember : public PeerHandler {
 public:
  void OnPeerRequest(PeerRequest /*request*/, Responder respond) override {
    respond(EncodeFailure({Errc::kStorage, "the disk has failed"}));
  }
  void OnPeerUnreachable(NodeId /*peer*/) override {}
};

TEST(Listing, ErrorNamesTheMemberThatFailsIfNoOtherOwnerIs) {
  FailingMember failing;
  for (const uint32_t n_val : {1, 3}) {
    TestCluster cluster(SmallPages(5, n_val));
    const std::vector<std::string> keys = PutNumberedKeys(cluster, 20);
    ShardOf(cluster, 2).context().env.transport->SetHandler(&failing);
    if (n_val == 1) {
      EXPECT_THAT(ErrorThrough(cluster, 0).message, HasSubstr("node3: the disk has failed"));
    } else {
      EXPECT_EQ(KeysThrough(cluster, 0), keys);
    }
  }
}

// ---- While names are collected

// The last node has run an earlier release since it last kept a directory of names.
void StartWithoutNames(TestCluster& cluster, size_t node) {
  cluster.node(node).Crash();
  Rng rng(1);
  RunReleaseWithoutNames(&cluster.node(node).disk(), &rng);
  cluster.node(node).Start();
  ASSERT_TRUE(cluster.AwaitWhole());
  EXPECT_GT(ShardOf(cluster, node).key_index().incomplete(), 0u);
}
SimClusterConfig CollectsSlowly(size_t nodes) {
  SimClusterConfig config = SmallPages(nodes);
  config.service.background_page_bytes = 300;
  config.service.transfer_bytes_per_second = 100;
  return config;
}

TEST(Listing, AsksOwnersWhoseNamesAreComplete) {
  TestCluster cluster(CollectsSlowly(3));
  const std::vector<std::string> keys = PutNumberedKeys(cluster, 40);
  ASSERT_NO_FATAL_FAILURE(StartWithoutNames(cluster, 0));
  for (size_t node = 0; node < 3; ++node) EXPECT_EQ(KeysThrough(cluster, node), keys);
}

Error ErrorWhileNoOwnerHasAllNames(std::string_view bug) {
  SimClusterConfig config = CollectsSlowly(1);
  config.planted = bug;
  TestCluster cluster(config);
  PutNumberedKeys(cluster, 40);
  StartWithoutNames(cluster, 0);
  return ErrorThrough(cluster, 0);
}

TEST(Listing, IsRefusedWhileNoOwnerHasAllNames) {
  EXPECT_EQ(ErrorWhileNoOwnerHasAllNames("refused-names-are-none").message, "listed");
  const Error error = ErrorWhileNoOwnerHasAllNames(kNoBug);
  EXPECT_EQ(error.code, Errc::kUnavailable);
  EXPECT_THAT(error.message, HasSubstr("of 16 partitions are still being collected"));
}

// ---- While owners change

Topology WithOneCopy(TestCluster& cluster) {
  Topology topology = *cluster.TopologyAt(0);
  topology.types["siblings"].n_val = 1;
  return topology;
}

// With N=2 of 3, the other owner of a partition has its objects already.
TEST(Listing, NodesWithAnOlderTopologyCatchUp) {
  for (const size_t behind : {0, 1}) {
    TestCluster cluster(SmallPages(3, /*n_val=*/2));
    const std::vector<std::string> keys = PutNumberedKeys(cluster, 20);
    Offer(cluster, {behind == 0 ? size_t{1} : size_t{0}, 2}, WithOneCopy(cluster));
    EXPECT_EQ(KeysThrough(cluster, 0), keys);
    EXPECT_EQ(cluster.TopologyAt(behind)->version, cluster.NewestTopology()->version);
  }
}

// As if the objects that the node does not own were removed at once.
void DropUnownedNames(TestCluster& cluster, size_t node) {
  ShardContext& shard = ShardOf(cluster, node).context();
  const Bytes& prefix = ShardOf(cluster, node).key_index().prefix();
  WriteOps drops;
  for (const auto& [storage_key, object] : cluster.node(node).disk().applied(ColumnFamily::kObjects)) {
    if (shard.IsOwner(shard.self, **PlaceStorageKey(storage_key, shard.topology()))) continue;
    drops.push_back({WriteOp::Kind::kDelete, ColumnFamily::kNames, prefix + storage_key.substr(kHash128Bytes), {}});
  }
  EXPECT_FALSE(drops.empty());
  cluster.node(node).disk().Apply(drops);
}

TEST(Listing, IsCompleteAtWhateverMomentObjectsAreHandedOver) {
  for (int64_t offset_us = 0; offset_us < 20'000; offset_us += 500) {
    SimClusterConfig config = Nodes(3);
    config.disk.read_min = config.disk.read_max = Duration(1'000);
    config.service.listing_page_names = 20;  // Of buckets, each of which takes a read.
    TestCluster cluster(config);
    std::vector<std::string> buckets;
    for (char name = 'a'; name < 'q'; ++name) {
      buckets.emplace_back(1, name);
      Must(cluster.Put(0, {"siblings", buckets.back(), "key"}, "v"));
    }
    cluster.RunFor(kSpread);
    Topology next = WithOneCopy(cluster);
    next.version.epoch += 1;
    bool dropped = false;
    cluster.node(0).service().OnView([&](const ClusterViewPtr& view) {
      if (!dropped && view->topology->version == next.version) dropped = true, DropUnownedNames(cluster, 0);
    });
    cluster.world().At(kNobody, cluster.now() + Duration(offset_us), [&] {
      peer::Request offer;
      offer.mutable_offer_topology()->set_topology(EncodeTopology(next));
      for (const size_t node : {0, 1, 2}) BeginAs(cluster, cluster.IdOf((node + 1) % 3), node, offer);
    });
    EXPECT_EQ(Must(ListThrough(cluster, 0, {"siblings", "", "", {}})).names, buckets)
        << "handed over after " << offset_us << " us";
  }
}

}  // namespace
}  // namespace dynamo::sim
