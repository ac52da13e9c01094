// The directory of names: each way in which an object comes and goes, and a new directory.
#include "node/core/values/key_text.h"
#include "node/service/journal/journal_records.h"
#include "tests/sim/names.h"
#include "tests/sim/scenarios/transfer/transfer_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

// In the order of the directory.
std::vector<std::string> NamesAt(TestCluster& cluster, size_t node) {
  std::vector<std::string> names;
  const Bytes& prefix = ShardOf(cluster, node).key_index().prefix();
  for (const auto& [entry, terms] : cluster.node(node).disk().applied(ColumnFamily::kNames)) {
    const Bytes position(kHash128Bytes, '\0');
    if (entry.starts_with(prefix)) names.push_back(ToString(*ParseStorageKey(position + entry.substr(prefix.size()))));
  }
  return names;
}

std::vector<std::vector<std::string>> NamesEverywhere(TestCluster& cluster) {
  cluster.RunFor(2s);
  std::vector<std::vector<std::string>> names;
  for (size_t node = 0; node < cluster.size(); ++node) names.push_back(NamesAt(cluster, node));
  return names;
}

TEST(KeyIndex, ComeAndGoWithTheValue) {
  TestCluster cluster;
  for (int round = 0; round < 2; ++round) {
    Must(cluster.Put(0, {"siblings", "cart", "bob"}, "milk"));
    Must(cluster.Put(1, {"siblings", "bag", "eve"}, "milk"));
    Must(cluster.Put(2, {"lww", "list", "ann"}, "milk"));
    EXPECT_THAT(NamesEverywhere(cluster), Each(ElementsAre("lww/list/ann", "siblings/bag/eve", "siblings/cart/bob")));
    Must(cluster.Delete(0, ObjectKey{"siblings", "bag", "eve"}));
    Must(cluster.Delete(1, ObjectKey{"lww", "list", "ann"}));
    EXPECT_THAT(NamesEverywhere(cluster), Each(ElementsAre("siblings/cart/bob")));
  }
}

TEST(KeyIndex, AreWrittenOnlyWhenTheValueComesOrGoes) {
  for (const size_t cached : {0, 1024}) {
    SimClusterConfig config;
    config.service.vclock_cache_entries = cached;
    TestCluster cluster(config);
    cluster.RunFor(2s);
    int written = 0;
    DiskWatch watch;
    watch.visible = [&written](const WriteOps& ops) {
      for (const WriteOp& op : ops)
        written += op.family == ColumnFamily::kNames && op.key.front() != kAboveKeyIndexes ? 1 : 0;
    };
    for (size_t node = 0; node < 3; ++node) cluster.node(node).disk().Watch(watch);
    for (size_t i = 0; i < 9; ++i) Must(cluster.Put(i % 3, kKey, "milk"));
    cluster.RunFor(2s);
    EXPECT_EQ(written, 3);
    const Bytes seen = Must(cluster.Get(0, kKey)).context;
    for (const size_t node : {0, 1}) Must(cluster.Delete(node, {kKey, seen, {}, {}}));
    cluster.RunFor(2s);
    EXPECT_EQ(written, 6);
    for (size_t node = 0; node < 3; ++node) cluster.node(node).disk().Watch({});
  }
}

TEST(KeyIndex, ComeAndGoWithHints) {
  TestCluster cluster;
  Must(cluster.Put(0, NumberedKey(1), "milk"));
  cluster.Crash({2});
  Must(cluster.Put(0, NumberedKey(2), "milk"));
  Must(cluster.Delete(0, NumberedKey(1), QuorumValue::Quorum()));
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitDelivered());
  EXPECT_THAT(NamesEverywhere(cluster), Each(ElementsAre("siblings/cart/key2")));
}

TEST(KeyIndex, StayAwayWhenATombstoneIsReaped) {
  SimClusterConfig config;
  config.service.reap_interval = 2s;
  config.service.reap_age_min = Duration(0);
  config.service.anti_entropy_interval = 1h;  // Needed, and not wanted here.
  TestCluster cluster(config);
  for (const int number : {1, 2}) Must(cluster.Put(0, NumberedKey(number), "milk"));
  Must(cluster.Delete(1, NumberedKey(1)));
  EXPECT_TRUE(cluster.RunUntil([&] { return cluster.Copies(NumberedKey(1)) == 0; }));
  EXPECT_THAT(NamesEverywhere(cluster), Each(ElementsAre("siblings/cart/key2")));
}

// With the damaged object it is not known whether there was a value. Only anti-entropy repairs.
TEST(KeyIndex, AreRightAfterADamagedObjectIsReplaced) {
  SimClusterConfig config;
  config.service.hint_bytes_max = 0;
  config.service.anti_entropy_interval = 1s;
  TestCluster cluster(config);
  const WriteOptions all = WithW(QuorumValue::All());
  for (const int number : {1, 2}) Must(cluster.Put(0, NumberedKey(number), "milk", {}, all));
  Must(cluster.Delete(0, NumberedKey(2)));
  cluster.Crash({1});
  Must(cluster.Delete(0, NumberedKey(1), QuorumValue::Quorum()));
  Must(cluster.Put(0, NumberedKey(2), "bread"));
  for (const int number : {1, 2}) {
    const Bytes key = cluster.StorageKey(NumberedKey(number));
    cluster.node(1).disk().ChangeOffline({{WriteOp::Kind::kPut, ColumnFamily::kObjects, key, "rotten"}});
  }
  cluster.StartAll();
  cluster.RunFor(20s);
  EXPECT_THAT(NamesEverywhere(cluster), Each(ElementsAre("siblings/cart/key2")));
}

class NamesMoved : public TransferTest {};

TEST_F(NamesMoved, WithTheirPartitions) {
  PutAll();
  Grow();
  RunUntilMoved();
  cluster_.RunFor(20s);
  for (size_t node = 0; node < 4; ++node) {
    EXPECT_THAT(WrongNames(cluster_.node(node).disk()), IsEmpty()) << node;
    EXPECT_THAT(NamesAt(cluster_, node), SizeIs(KeysAt(node).size()));
  }
}

// ---- A new directory

class NewDirectory : public testing::Test {
 protected:
  static constexpr int kKeys = 60;

  static SimClusterConfig InSmallPages() {
    SimClusterConfig config;
    config.partitions = 8;
    config.service.background_page_bytes = 300;
    config.service.transfer_bytes_per_second = 20'000;
    config.service.anti_entropy_interval = Duration(0);
    return config;
  }
  NewDirectory() : cluster_(InSmallPages()) {
    for (int i = 0; i < kKeys; ++i) Must(cluster_.Put(0, NumberedKey(i), "milk"));
    for (int i = 0; i < kKeys; i += 3) Must(cluster_.Delete(0, NumberedKey(i)));
    cluster_.RunFor(2s);
    EXPECT_THAT(NamesAt(cluster_, 0), SizeIs(kKeys * 2 / 3));
  }

  // Node 0 starts after a release without the directory has run, which has left `changes`.
  void Begin(const WriteOps& changes = {}) {
    cluster_.node(0).Crash();
    RunReleaseWithoutNames(&cluster_.node(0).disk(), &rng_);
    cluster_.node(0).disk().ChangeOffline(changes);
    Start();
    EXPECT_GT(names().incomplete(), 0u);
  }
  void Start() {
    cluster_.node(0).Start();
    ASSERT_TRUE(cluster_.RunUntil([this] { return cluster_.node(0).started(); }));
  }
  KeyIndex& names() { return ShardOf(cluster_, 0).key_index(); }
  // Writes or deletes any key.
  void ChangeOne(size_t at) {
    const ObjectKey key = NumberedKey(static_cast<int>(rng_.Below(kKeys)));
    if (rng_.Chance(0.5)) {
      Must(cluster_.Put(at, key, "bread"));
    } else {
      Must(cluster_.Delete(at, key, QuorumValue::Quorum()));
    }
  }
  void ExpectAllNamesInTheEnd() {
    EXPECT_TRUE(cluster_.RunUntil([this] { return names().incomplete() == 0; }));
    cluster_.RunFor(10s);
    // Nothing is left of the old one.
    EXPECT_THAT(WrongNames(cluster_.node(0).disk()), IsEmpty());
  }

  TestCluster cluster_;
  Rng rng_{5};
};

TEST_F(NewDirectory, GetsAllNamesWhileObjectsComeAndGo) {
  Begin();
  int writes = 0;
  for (; names().incomplete() > 0 && writes < 1000; ++writes) ChangeOne(0);
  EXPECT_GT(writes, 20);
  ExpectAllNamesInTheEnd();
  for (PartitionId partition = 0; partition < 8; ++partition) EXPECT_TRUE(names().complete(partition));
}

// A failed write leaves the object as it was, and whatever follows it must count as well.
TEST_F(NewDirectory, GetsAllNamesAlthoughWritesFail) {
  Begin();
  for (int i = 0; i < 2000 && names().incomplete() > 0; ++i) {
    cluster_.node(0).disk().SetFull(rng_.Chance(0.05));
    ChangeOne(1);
    cluster_.RunFor(Duration(rng_.Between(0, 40'000)));
  }
  cluster_.node(0).disk().SetFull(false);
  ExpectAllNamesInTheEnd();
}

TEST_F(NewDirectory, GoesOnAfterARestart) {
  Begin();
  const uint32_t left = names().incomplete() / 2;
  EXPECT_TRUE(cluster_.RunUntil([&] { return names().incomplete() <= left; }));
  // Syncs what was written before.
  Must(cluster_.Put(0, kKey, "milk", {}, WithW(QuorumValue::All())));
  cluster_.node(0).Crash();
  Start();
  EXPECT_LE(names().incomplete(), left);
  ExpectAllNamesInTheEnd();
}

TEST_F(NewDirectory, WaitsUntilDamagedObjectsAreRepaired) {
  const Bytes key = cluster_.StorageKey(NumberedKey(1));
  const Bytes good = *cluster_.StoredAt(0, NumberedKey(1));
  Begin({{WriteOp::Kind::kPut, ColumnFamily::kObjects, key, "rotten"}});
  cluster_.RunFor(60s);
  EXPECT_EQ(names().incomplete(), 1u);
  EXPECT_FALSE(names().complete(PlaceOnRing(NumberedKey(1), *cluster_.TopologyAt(0))->partition));
  cluster_.node(0).disk().Apply({{WriteOp::Kind::kPut, ColumnFamily::kObjects, key, good}});
  ExpectAllNamesInTheEnd();
}

}  // namespace
}  // namespace dynamo::sim
