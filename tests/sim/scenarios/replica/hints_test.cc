// Owners that are down: fallbacks, hints, and their delivery.
#include "node/protocol/error_text.h"
#include "node/service/replica/hint_store.h"
#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Not;

const WriteOptions kAll = WithW(QuorumValue::All());

WriteOptions Strict(uint32_t w) {
  WriteOptions options = WithW(QuorumValue::Number(w));
  options.sloppy_quorum = false;
  return options;
}

// The key has three owners, walk_[0] to walk_[2], and two fallbacks.
class Hints : public testing::Test {
 protected:
  explicit Hints(const SimClusterConfig& config = Nodes(5)) : cluster_(config), walk_(cluster_.WalkOf(kKey)) {}

  size_t OfFallbacks() { return cluster_.HintsAt(walk_[3]) + cluster_.HintsAt(walk_[4]); }

  TestCluster cluster_;
  std::vector<size_t> walk_;
};

TEST_F(Hints, FallbackStoresServesAndDeliversWrite) {
  cluster_.Crash({walk_[0]});
  Must(cluster_.Put(walk_[1], kKey, "milk", {}, kAll));
  EXPECT_EQ(cluster_.HintsAt(walk_[3]), 1u);
  EXPECT_THAT(cluster_.Read(walk_[3], kKey, WithR(QuorumValue::All())), ElementsAre("milk"));
  cluster_.StartAll();
  EXPECT_TRUE(cluster_.AwaitDelivered());
  EXPECT_THAT(Stored(cluster_, walk_[0], kKey), ElementsAre("milk"));
}

TEST_F(Hints, ReleaseTheirSpaceOnceAllOfAPartitionAreDelivered) {
  cluster_.Crash({walk_[0]});
  cluster_.node(walk_[3]).disk().released().clear();
  Must(cluster_.Put(walk_[1], kKey, "milk", {}, kAll));
  cluster_.RunFor(30s);
  EXPECT_EQ(ReleasedAt(cluster_, walk_[3], ColumnFamily::kHints, kKey), std::nullopt);
  cluster_.StartAll();
  EXPECT_TRUE(cluster_.AwaitDelivered());
  cluster_.RunFor(1s);
  EXPECT_EQ(ReleasedAt(cluster_, walk_[3], ColumnFamily::kHints, kKey), uint64_t{0});
}

TEST_F(Hints, ReleaseTheirSpaceAgainAtAStartUnlessSomeAreLeft) {
  const auto released_at_start = [this] {
    cluster_.Crash({walk_[3]});
    cluster_.node(walk_[3]).disk().released().clear();
    cluster_.node(walk_[3]).Start();
    cluster_.RunFor(30s);
    return ReleasedAt(cluster_, walk_[3], ColumnFamily::kHints, kKey);
  };
  EXPECT_EQ(released_at_start(), uint64_t{0});
  cluster_.Crash({walk_[0]});
  Must(cluster_.Put(walk_[1], kKey, "milk", {}, kAll));
  EXPECT_EQ(released_at_start(), std::nullopt);
}

TEST_F(Hints, ReplacesOwnerThatCrashedUnnoticed) {
  cluster_.node(walk_[2]).Crash();
  Must(cluster_.Put(walk_[0], kKey, "milk", {}, kAll));
  EXPECT_EQ(OfFallbacks(), 1u);
  EXPECT_FALSE(cluster_.node(walk_[0]).service().view()->IsUp(cluster_.IdOf(walk_[2])));
}

TEST_F(Hints, ReplacesHangingOwnerAfterTheReplicaTimeout) {
  cluster_.node(walk_[2]).Pause();
  Must(cluster_.Put(walk_[0], kKey, "milk"));
  EXPECT_EQ(OfFallbacks(), 0u) << "the client does not wait for it";
  Must(cluster_.Put(walk_[0], kKey, "bread", {}, kAll));
  EXPECT_EQ(OfFallbacks(), 1u);
  cluster_.node(walk_[2]).Resume();
  EXPECT_TRUE(cluster_.AwaitDelivered());
}

TEST_F(Hints, FallbacksTakeWriteWithAllOwnersDown) {
  cluster_.Crash({walk_[0], walk_[1], walk_[2]});
  Must(cluster_.Put(walk_[4], kKey, "milk"));
  EXPECT_THAT(cluster_.Read(walk_[3], kKey), ElementsAre("milk"));
  cluster_.StartAll();
  EXPECT_TRUE(cluster_.AwaitDelivered());
  for (const size_t owner : {0, 1, 2}) EXPECT_THAT(Stored(cluster_, walk_[owner], kKey), ElementsAre("milk"));
}

TEST_F(Hints, StrictWriteCountsOnlyOwnersButStoresHint) {
  cluster_.Crash({walk_[2]});
  Must(cluster_.Put(walk_[0], kKey, "milk", {}, Strict(2)));
  cluster_.RunFor(1s);
  EXPECT_EQ(cluster_.HintsAt(walk_[0]), 1u);
  EXPECT_EQ(cluster_.HintsAt(walk_[3]), 0u);
  const auto all = cluster_.Put(walk_[0], kKey, "bread", {}, Strict(3));
  ASSERT_FALSE(all.has_value());
  EXPECT_EQ(all.error().code, Errc::kQuorumUnmet);
  EXPECT_THAT(FullText(all.error()), testing::StartsWith("{w_val_unsatisfied,3,2}"));
}

TEST_F(Hints, MissingObjectAtFallbackIsNotNotFound) {
  Must(cluster_.Put(walk_[0], kKey, "milk", {}, kAll));
  cluster_.Crash({walk_[0], walk_[1]});
  EXPECT_EQ(cluster_.Get(walk_[3], kKey).error().code, Errc::kQuorumUnmet);
  EXPECT_THAT(cluster_.Read(walk_[3], kKey, WithR(QuorumValue::One())), ElementsAre("milk"));
}

class HintsWithLittleSpace : public Hints {
 protected:
  static SimClusterConfig Config() {
    SimClusterConfig config = Nodes(5);
    config.service.hint_bytes_max = 1000;
    return config;
  }
  HintsWithLittleSpace() : Hints(Config()) { cluster_.Crash({walk_[0]}); }
};

TEST_F(HintsWithLittleSpace, RejectNewOnesAndKeepOldOnes) {
  // There is one more fallback: it replaces the full node until it is full, too.
  Result<PutReply> put;
  for (int i = 0; i < 20 && put; ++i) put = cluster_.Put(walk_[1], kKey, std::string(300, 'a'), {}, kAll);
  ASSERT_FALSE(put.has_value());
  EXPECT_EQ(put.error().code, Errc::kQuorumUnmet) << put.error().message;
  EXPECT_GT(cluster_.HintsAt(walk_[3]), 0u);
}

TEST_F(HintsWithLittleSpace, NewerOneReplacesTheOneThatItCovers) {
  const Bytes older = Must(cluster_.Put(walk_[1], kKey, std::string(600, 'a'), {}, kAll)).context;
  Must(cluster_.Put(walk_[1], kKey, std::string(600, 'b'), older, kAll));
  EXPECT_EQ(cluster_.HintsAt(walk_[3]), 1u);
  EXPECT_EQ(cluster_.HintsAt(walk_[4]), 0u);
  cluster_.StartAll();
  EXPECT_TRUE(cluster_.AwaitDelivered());
  EXPECT_THAT(Stored(cluster_, walk_[0], kKey), ElementsAre(std::string(600, 'b')));
}

// ---- Without fallbacks, the coordinator keeps the hints.

TEST(HintsOfCoordinators, SurviveARestart) {
  TestCluster cluster(Nodes(3, /*shards=*/2));
  cluster.Crash({2});
  for (int i = 0; i < 10; ++i) Must(cluster.Put(0, NumberedKey(i), "v"));
  cluster.RunFor(2s);
  const size_t before = cluster.HintsAt(0);
  EXPECT_GT(before, 0u);
  cluster.Crash({0});
  cluster.StartAll();
  EXPECT_EQ(cluster.HintsAt(0), before);
  EXPECT_TRUE(cluster.AwaitDelivered());
  for (int i = 0; i < 10; ++i) EXPECT_THAT(Stored(cluster, 2, NumberedKey(i)), ElementsAre("v"));
}

TEST(HintsOfCoordinators, AreMergedIntoTheOwnReplicaByReads) {
  TestCluster cluster(WithoutAntiEntropy());
  cluster.node(2).Pause();
  // Node 0 cannot store the object itself, but has space again when it stores the hint for the hanging node.
  cluster.node(0).disk().SetFull(true);
  WriteOptions one = WithW(QuorumValue::One());
  one.dw = QuorumValue::One();
  Must(cluster.Put(0, kKey, "milk", {}, one));
  cluster.node(0).disk().SetFull(false);
  cluster.RunFor(1500ms);
  ASSERT_EQ(cluster.HintsAt(0), 1u);
  ASSERT_THAT(Stored(cluster, 0, kKey), IsEmpty());
  Must(cluster.Get(1, kKey));
  cluster.RunFor(1s);
  EXPECT_THAT(Stored(cluster, 0, kKey), ElementsAre("milk"));
}

TEST(HintsOfCoordinators, AreNotSentAgainAndAgainToAnOwnerThatRejectsThem) {
  SimClusterConfig config;
  config.service.hint_batch = 5;
  TestCluster cluster(config);
  cluster.Crash({2});
  for (int i = 0; i < 200; ++i) Must(cluster.Put(0, NumberedKey(i), "v"));
  cluster.StartAll();
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.node(2).started(); }));
  cluster.node(2).disk().SetFull(true);
  const uint64_t before = cluster.network().counts().messages;
  cluster.RunFor(10s);
  EXPECT_LT(cluster.network().counts().messages - before, 400u);
  cluster.node(2).disk().SetFull(false);
  EXPECT_TRUE(cluster.AwaitDelivered());
}

TEST(HintsOfCoordinators, AreDelayedOnlyIfTheyAreDamaged) {
  constexpr int kKeys = 60;
  SimClusterConfig config;
  config.disk.compactions = 0;
  config.service.anti_entropy_interval = Duration(0);
  TestCluster cluster(config);
  cluster.Crash({2});
  for (int i = 0; i < kKeys; ++i) Must(cluster.Put(0, NumberedKey(i), "v"));
  cluster.RunFor(2s);
  SimDisk& disk = cluster.node(0).disk();
  const SimDisk::Family hints = disk.applied(ColumnFamily::kHints);
  ASSERT_GT(hints.size(), 2u);
  disk.Sync([] {});
  cluster.RunFor(1s);
  disk.Rot(ColumnFamily::kHints, hints.begin()->first, hints.begin()->first + '\0');
  // Another is whole for the engine, and fails its own checksum.
  disk.Apply({{WriteOp::Kind::kPut, ColumnFamily::kHints, hints.rbegin()->first, "rotten"}});
  cluster.StartAll();
  cluster.RunFor(60s);
  int missing = 0;
  for (int i = 0; i < kKeys; ++i) missing += cluster.StoredAt(2, NumberedKey(i)) == nullptr ? 1 : 0;
  EXPECT_GT(missing, 0);
  EXPECT_LE(missing, 2);
}

TEST(HintsOfCoordinators, AreNotLookedForAgainAndAgainIfTheirCountIsWrong) {
  TestCluster cluster;
  cluster.Crash({2});
  for (int i = 0; i < 20; ++i) Must(cluster.Put(0, NumberedKey(i), "v"));
  cluster.RunFor(2s);
  SimDisk& disk = cluster.node(0).disk();
  WriteOps removals;
  for (const auto& [key, hint] : disk.applied(ColumnFamily::kHints)) {
    removals.push_back({WriteOp::Kind::kDelete, ColumnFamily::kHints, key, {}});
  }
  ASSERT_THAT(removals, Not(IsEmpty()));
  const auto events_of_ten_seconds = [&cluster] {
    const uint64_t before = cluster.world().events();
    cluster.RunFor(10s);
    return cluster.world().events() - before;
  };
  const uint64_t with_owner_down = events_of_ten_seconds();
  disk.Apply(removals);
  cluster.StartAll();
  cluster.RunFor(10s);
  EXPECT_LT(events_of_ten_seconds(), 3 * with_owner_down);
}

TEST(HintEntryKey, RoundTrips) {
  const Bytes storage_key = StorageKeyOf({"t", "b", std::string("k\0\xff", 3)}, 5);
  const Hash128 digest = HashOf("object");
  const Bytes entry = HintEntryKey(storage_key, NodeId{77}, digest);
  const auto hint = ParseHintEntry({entry, "object"});
  ASSERT_TRUE(hint.has_value());
  EXPECT_EQ(hint->storage_key, storage_key);
  EXPECT_EQ(hint->owner, NodeId{77});
  EXPECT_EQ(hint->digest, digest);
  for (size_t cut = 0; cut < entry.size(); ++cut) {
    EXPECT_EQ(ParseHintEntry({entry.substr(0, cut), "object"}).error().code, Errc::kCorrupt);
  }
  EXPECT_FALSE(ParseHintEntry({entry + "x", "object"}).has_value());
}

}  // namespace
}  // namespace dynamo::sim
