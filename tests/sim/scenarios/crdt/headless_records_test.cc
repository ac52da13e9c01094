// Records of large sets go when their head is lost, and only then.
#include <set>

#include "node/service/records/crdt_records.h"
#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

// One node, so that nothing is repaired.
class HeadlessRecords : public testing::Test {
 protected:
  static constexpr int kSets = 40;

  static SimClusterConfig OneNode() {
    SimClusterConfig config = Nodes(1, /*shards=*/2);
    config.n_val = 1;
    config.partitions = 8;
    return config;
  }
  HeadlessRecords() : cluster_(OneNode()) {
    Must(cluster_.Change(0, CreateBucketType{"sets", {.n_val = 1, .datatype = CrdtType::kSet}}));
    CrdtChange change;
    change.type = CrdtType::kSet;
    change.add = {Bytes(600, 'a'), Bytes(600, 'b')};
    for (int i = 0; i < kSets; ++i) {
      const ObjectKey key{"sets", "b", std::to_string(i)};
      Must(cluster_.Update(0, key, change));
      keys_.push_back(PlaceOnRing(key, *cluster_.TopologyAt(0)));
      all_.insert(keys_.back()->position);
    }
    cluster_.RunFor(5s);
    cluster_.node(0).Crash();
    EXPECT_EQ(WithRecords(), all_);
  }

  SimDisk& disk() { return cluster_.node(0).disk(); }
  void LoseHead(const PlacedKey& key) { disk().Rot(ColumnFamily::kObjects, key.storage_key, key.storage_key + '\0'); }
  void Start() {
    cluster_.node(0).Start();
    ASSERT_TRUE(cluster_.RunUntil([this] { return cluster_.node(0).started(); }));
  }
  // The last key that its shard comes to, long after the start.
  KeyPtr Last() {
    return *std::ranges::max_element(keys_, {}, [](const KeyPtr& key) { return key->position; });
  }
  KeyLocks::Guard Lock(const KeyPtr& key) {
    Shard& shard = ShardOf(cluster_, 0, ShardOf(cluster_, 0).context().ShardOf(key->partition));
    return Must(cluster_.Await(shard.context().store.Lock(key)));
  }
  std::set<Hash128> WithRecords() {
    std::set<Hash128> positions;
    for (const auto& [key, value] : disk().applied(ColumnFamily::kElements))
      positions.insert(PositionOfStorageKey(key));
    return positions;
  }

  TestCluster cluster_;
  std::vector<KeyPtr> keys_;
  std::set<Hash128> all_;
};

TEST_F(HeadlessRecords, GoWhileThoseOfOtherSetsStay) {
  for (size_t i = 0; i < keys_.size(); i += 2) {
    LoseHead(*keys_[i]);
    all_.erase(keys_[i]->position);
  }
  Start();
  cluster_.RunFor(60s);
  EXPECT_EQ(WithRecords(), all_);
}

TEST_F(HeadlessRecords, StayIfTheHeadIsThereButDamaged) {
  LoseHead(*keys_[0]);
  all_.erase(keys_[0]->position);
  disk().ChangeOffline({{WriteOp::Kind::kPut, ColumnFamily::kObjects, keys_[1]->storage_key, "rotten"}});
  Start();
  cluster_.RunFor(60s);
  EXPECT_EQ(WithRecords(), all_);
}

TEST_F(HeadlessRecords, StayIfTheWriterThatHasTheKeyStoresAHead) {
  const KeyPtr key = Last();
  const Bytes head = disk().applied(ColumnFamily::kObjects).at(key->storage_key);
  LoseHead(*key);
  Start();
  KeyLocks::Guard guard = Lock(key);
  cluster_.RunFor(10s);
  disk().Apply({{WriteOp::Kind::kPut, ColumnFamily::kObjects, key->storage_key, head}});
  guard.Release();
  cluster_.RunFor(60s);
  EXPECT_EQ(WithRecords(), all_);
}

TEST_F(HeadlessRecords, GoAfterAFailedWriteAndAStop) {
  LoseHead(*Last());
  Start();
  KeyLocks::Guard guard = Lock(Last());
  cluster_.RunFor(10s);
  disk().SetFull(true);
  guard.Release();
  cluster_.RunFor(1s);
  disk().SetFull(false);
  cluster_.node(0).Crash();
  ASSERT_EQ(WithRecords(), all_);
  Start();
  cluster_.RunFor(60s);
  all_.erase(Last()->position);
  EXPECT_EQ(WithRecords(), all_);
}

}  // namespace
}  // namespace dynamo::sim
