// Objects on a node that no longer owns them: sent to owners that lack them, and deleted once all owners have them.
#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;

// Of four nodes, one owns nothing of the key.
class UnownedTest : public testing::Test {
 protected:
  explicit UnownedTest(const SimClusterConfig& config = ConfigOf(3)) : cluster_(config), walk_(cluster_.WalkOf(kKey)) {
    cluster_.RunFor(10s);  // Until the first scans have ended.
  }
  static SimClusterConfig ConfigOf(uint32_t n_val) {
    SimClusterConfig config = WithoutAntiEntropy(Nodes(4));
    config.n_val = n_val;
    return config;
  }

  size_t outsider() const { return walk_[3]; }
  OwnershipCleanup& unowned() { return ShardOf(cluster_, outsider()).unowned(); }
  // Writes to the disk of the node that does not own it, as if it were an old copy.
  void Plant(const ObjectKey& key, const Bytes& object) {
    cluster_.node(outsider())
        .disk()
        .Apply({{WriteOp::Kind::kPut, ColumnFamily::kObjects, cluster_.StorageKey(key), object}});
  }
  static Bytes ObjectOf(const std::string& value) {
    Write write;
    write.actor = ActorId{99};
    write.content.value = value;
    return EncodeObject(ApplyWrite(Object{}, CausalContext{}, std::move(write)));
  }
  // A new topology makes all nodes scan again.
  void Scan(Duration time = 20s) {
    const std::string name = "type" + std::to_string(++scans_);
    Must(cluster_.Change(walk_[0], CreateBucketType{name, {.n_val = 1}}));
    cluster_.RunFor(time);
  }
  bool IsThere() { return cluster_.StoredAt(outsider(), kKey) != nullptr; }

  TestCluster cluster_;
  std::vector<size_t> walk_;
  int scans_ = 0;
};

TEST_F(UnownedTest, SendsMissingObjectToOwnersThenDeletesIt) {
  Plant(kKey, ObjectOf("unowned"));
  Scan();
  EXPECT_FALSE(IsThere());
  for (const size_t place : {0, 1, 2}) EXPECT_THAT(Stored(cluster_, walk_[place], kKey), ElementsAre("unowned"));
  EXPECT_EQ(cluster_.Sample("dynamo_strays_handed_back_total"), 3u);
  EXPECT_EQ(cluster_.Sample("dynamo_strays_dropped_total"), 1u);
}

// The other types stay, so only the journal's knowledge of the stored types leads to a scan.
TEST(Unowned, CopiesOfOneTypeGoWhenItsNShrinks) {
  for (const std::string_view planted : {kNoBug, std::string_view("type-not-noted")}) {
    SimClusterConfig config = Nodes(3);
    config.planted = planted;
    config.runs_other_releases = false;
    TestCluster cluster(config);
    Must(cluster.Put(0, kKey, "milk", {}, kByAll));
    cluster.RunFor(2s);
    cluster.Crash({0, 1, 2});
    cluster.StartAll();
    ASSERT_TRUE(cluster.AwaitWhole());
    Must(cluster.Change(0, ChangeBucketType{kKey.type, 1}));
    cluster.RunFor(60s);
    EXPECT_EQ(cluster.Copies(kKey), planted == kNoBug ? 1u : 3u);
  }
}

TEST_F(UnownedTest, MergesObjectWithThoseOfTheOwners) {
  Must(cluster_.Put(walk_[0], kKey, "newer"));
  Plant(kKey, ObjectOf("unowned"));
  Scan();
  EXPECT_FALSE(IsThere());
  EXPECT_THAT(Stored(cluster_, walk_[0], kKey), ElementsAre("newer", "unowned"));
}

TEST_F(UnownedTest, KeepsObjectsWhileAnOwnerIsDown) {
  Plant(kKey, ObjectOf("unowned"));
  cluster_.Crash({walk_[2]});
  Scan();
  EXPECT_TRUE(IsThere());
  EXPECT_EQ(unowned().left(), uint64_t{1});
  cluster_.StartAll();
  cluster_.RunFor(30s);
  EXPECT_FALSE(IsThere());
  EXPECT_EQ(unowned().left(), uint64_t{0});
  EXPECT_THAT(Stored(cluster_, walk_[2], kKey), ElementsAre("unowned"));
}

TEST_F(UnownedTest, ReleasesTheSpaceOfObjectsAndElementsOnceAllAreDeleted) {
  Plant(kKey, ObjectOf("unowned"));
  cluster_.Crash({walk_[2]});
  cluster_.node(outsider()).disk().released().clear();
  Scan();
  EXPECT_EQ(ReleasedAt(cluster_, outsider(), ColumnFamily::kObjects, kKey), std::nullopt);
  cluster_.StartAll();
  cluster_.RunFor(30s);
  for (const ColumnFamily family : {ColumnFamily::kObjects, ColumnFamily::kElements}) {
    EXPECT_EQ(ReleasedAt(cluster_, outsider(), family, kKey), uint64_t{0});
  }
}

TEST_F(UnownedTest, TellsTheStorageHowMuchOfAPartitionIsStillOwned) {
  const std::string value(1000, 'v');
  Must(cluster_.Put(walk_[0], kKey, value));
  // As on a volume of release 0.2.0.
  ShardOf(cluster_, walk_[1])
      .context()
      .journal.Change(PlaceOnRing(kKey, *cluster_.NewestTopology())->partition)
      .types.reset();
  Scan();  // With N=1 the second owner has no keys of the new type.
  EXPECT_GT(ReleasedAt(cluster_, walk_[1], ColumnFamily::kObjects, kKey), value.size());
}

class SlowUnownedTest : public UnownedTest {
 protected:
  SlowUnownedTest() : UnownedTest(SlowerThanReaping()) {}
  static SimClusterConfig SlowerThanReaping() {
    SimClusterConfig config = ConfigOf(3);
    config.service.transfer_bytes_per_second = 5;
    config.service.reap_interval = 2s;
    config.service.reap_age_min = Duration(0);
    config.service.anti_entropy_interval = 1h;
    return config;
  }
};

// Each round that began would raise the reap generation, and owners would reject what was read before it.
TEST_F(SlowUnownedTest, GetsToOwnersThatWantToReap) {
  Plant(kKey, ObjectOf("unowned"));
  Scan(1s);
  Must(cluster_.Put(walk_[0], kKey, "milk"));
  Must(cluster_.Delete(walk_[0], kKey));
  cluster_.RunFor(300s);
  EXPECT_FALSE(IsThere());
  EXPECT_THAT(Stored(cluster_, walk_[0], kKey), ElementsAre("unowned"));
}

TEST_F(UnownedTest, KeepsCorruptObjectUntilItIsRepairedFromOwners) {
  Plant(kKey, "rotten");
  Scan();
  EXPECT_TRUE(IsThere());
  EXPECT_EQ(unowned().left(), uint64_t{1});
  Must(cluster_.Put(walk_[0], kKey, "milk"));
  Scan(30s);
  EXPECT_FALSE(IsThere());
  EXPECT_EQ(unowned().left(), uint64_t{0});
}

TEST_F(UnownedTest, CorruptLeafKeepsOnlyItsObjects) {
  std::vector<ObjectKey> planted;
  for (int i = 0; planted.size() < 100; ++i) {
    if (cluster_.WalkOf(NumberedKey(i))[3] != outsider()) continue;
    Plant(planted.emplace_back(NumberedKey(i)), ObjectOf("unowned"));
  }
  SimDisk& disk = cluster_.node(outsider()).disk();
  disk.Sync([] {});
  cluster_.RunFor(1s);
  const Bytes rotten = cluster_.StorageKey(planted[50]);
  disk.Rot(ColumnFamily::kObjects, rotten, rotten + '\0');
  Scan(30s);
  EXPECT_TRUE(disk.applied(ColumnFamily::kObjects).contains(rotten));
  EXPECT_LT(disk.applied(ColumnFamily::kObjects).size(), 5u);
  EXPECT_EQ(unowned().left(), std::nullopt) << "unknown";
  EXPECT_TRUE(unowned().drained()) << "nothing more can be done";
}

TEST_F(UnownedTest, OwnedObjectsAreNotUnowned) {
  Must(cluster_.Put(0, kKey, "milk"));
  Scan();
  EXPECT_EQ(cluster_.Copies(kKey), 3u);
}

TEST_F(UnownedTest, RejectsProofForAnotherOwner) {
  Must(cluster_.Put(walk_[0], kKey, "milk"));
  peer::Request request;
  ToProto(ShardOf(cluster_, 0).context(), {PlaceOnRing(kKey, *cluster_.TopologyAt(0))->partition, 3},
          request.mutable_unowned_proof()->mutable_range());
  peer::LeafKey* asked = request.mutable_unowned_proof()->add_keys();
  asked->set_storage_key(cluster_.StorageKey(kKey));
  asked->set_digest(Bytes(16, 'd'));
  EXPECT_EQ(SendAs(cluster_, cluster_.IdOf(walk_[1]), walk_[0], request).error().code, Errc::kNotOwner);
  const auto answer = Must(SendAs(cluster_, cluster_.IdOf(outsider()), walk_[0], request));
  EXPECT_THAT(answer.unowned_proved().lacking(), ElementsAre(0u));
}

class UnownedWithOneCopy : public UnownedTest {
 protected:
  UnownedWithOneCopy() : UnownedTest(ConfigOf(1)) {}
};

TEST_F(UnownedWithOneCopy, SilentOwnerDoesNotDelayTheOthers) {
  const size_t silent = walk_[0];
  size_t of_silent = 0;
  for (int i = 0; i < 60; ++i) {
    const size_t owner = cluster_.WalkOf(NumberedKey(i))[0];
    if (owner != outsider()) Plant(NumberedKey(i), ObjectOf(std::string(200'000, 's')));  // About one a page.
    of_silent += owner == silent ? 1 : 0;
  }
  cluster_.node(silent).Pause();
  Must(cluster_.Change(walk_[1], CreateBucketType{"more", {.n_val = 1}}));
  cluster_.RunFor(30s);
  EXPECT_EQ(cluster_.node(outsider()).disk().applied(ColumnFamily::kObjects).size(), of_silent);
}

}  // namespace
}  // namespace dynamo::sim
