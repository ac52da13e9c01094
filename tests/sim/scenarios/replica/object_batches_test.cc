// Many objects, counters and sets that one node sends to another at once.
#include "node/service/replica/object_batches.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::UnorderedElementsAre;

constexpr int kKeys = 200;  // More than one batch.

class ObjectBatchesTest : public testing::Test {
 protected:
  static SimClusterConfig Config() {
    SimClusterConfig config = Nodes(3);
    config.service.hint_bytes_max = 0;
    config.service.anti_entropy_interval = Duration(0);
    return config;
  }
  ObjectBatchesTest() : cluster_(Config()) { CreateDataTypes(cluster_); }

  static std::vector<ObjectKey> AllKeys() {
    std::vector<ObjectKey> keys;
    for (int i = 0; i < kKeys; ++i) {
      for (const char* type : {"siblings", "lww", "counters", "sets"}) keys.push_back({type, "b", std::to_string(i)});
    }
    return keys;
  }
  void StartAll() {
    cluster_.StartAll();
    ASSERT_TRUE(cluster_.AwaitWhole());
  }
  void WriteAll(size_t at) {
    for (const ObjectKey& key : AllKeys()) {
      if (key.type == "counters") {
        Must(cluster_.Update(at, key, {CrdtType::kCounter, 5, {}, {}, false}));
      } else if (key.type == "sets") {
        Must(cluster_.Update(at, key, {CrdtType::kSet, 0, {"a", "b"}, {}, false}));
      } else {
        Must(cluster_.Put(at, key, "milk"));
      }
    }
  }
  // What node 0 has under these keys.
  std::vector<SentObject> ObjectsOf(const std::vector<ObjectKey>& keys) {
    LocalShard* shard = &ShardOf(cluster_, 0).context();
    std::vector<SentObject> objects;
    for (const ObjectKey& key : keys) {
      const KeyPtr placed = PlaceOnRing(key, *cluster_.TopologyAt(0));
      const ReapGeneration generation = shard->generations.Of(placed->partition);
      objects.push_back({placed, Must(cluster_.Await(shard->replica.Read(placed))), generation});
    }
    return objects;
  }
  std::vector<Status> Send(std::vector<SentObject> objects) {
    return cluster_.Await(SendAll(&ShardOf(cluster_, 0).context(), cluster_.IdOf(2), std::move(objects)));
  }
  static size_t Stored(const std::vector<Status>& results) {
    return static_cast<size_t>(std::ranges::count_if(results, [](const Status& one) { return one.has_value(); }));
  }
  void ExpectAllEqual() {
    for (const ObjectKey& key : AllKeys()) {
      const Bytes* there = cluster_.StoredAt(2, key);
      ASSERT_NE(there, nullptr) << key.type << " " << key.key;
      EXPECT_EQ(*there, *cluster_.StoredAt(0, key)) << key.type << " " << key.key;
    }
  }

  TestCluster cluster_;
};

TEST_F(ObjectBatchesTest, StoreEveryKindOfValue) {
  cluster_.Crash({2});
  WriteAll(0);
  StartAll();
  const uint64_t before = cluster_.network().counts().messages;
  const std::vector<Status> results = Send(ObjectsOf(AllKeys()));
  EXPECT_EQ(Stored(results), AllKeys().size());
  EXPECT_LT(cluster_.network().counts().messages - before, 50u);
  ExpectAllEqual();
  // They were on stable storage.
  cluster_.node(2).Crash();
  StartAll();
  ExpectAllEqual();
}

TEST_F(ObjectBatchesTest, MergeWithWhatIsThere) {
  cluster_.CutOff({2});
  WriteOptions alone = WithW(QuorumValue::One());
  alone.dw = QuorumValue::One();
  for (int i = 0; i < kKeys; ++i) {
    Must(cluster_.Put(0, NumberedKey(i), "milk"));
    if (i % 2 == 0) Must(cluster_.Put(2, NumberedKey(i), "bread", {}, alone));
  }
  cluster_.network().HealAll();
  ASSERT_TRUE(cluster_.AwaitWhole());
  std::vector<ObjectKey> keys;
  for (int i = 0; i < kKeys; ++i) keys.push_back(NumberedKey(i));
  EXPECT_EQ(Stored(Send(ObjectsOf(keys))), keys.size());
  for (int i = 0; i < kKeys; ++i) {
    const std::vector<std::string> values = sim::Stored(cluster_, 2, NumberedKey(i));
    if (i % 2 == 0) {
      EXPECT_THAT(values, UnorderedElementsAre("bread", "milk")) << i;
    } else {
      EXPECT_THAT(values, ElementsAre("milk")) << i;
    }
  }
}

// Both are merged under the key's lock: the second does not replace the first.
TEST_F(ObjectBatchesTest, MergeSeveralVersionsOfOneKey) {
  std::vector<SentObject> versions;
  for (const char* value : {"milk", "bread", "eggs"}) {
    Write write;
    write.actor = ActorId{versions.size() + 90};
    write.content.value = value;
    const KeyPtr key = PlaceOnRing(kKey, *cluster_.TopologyAt(0));
    versions.push_back({key, EncodeObject(ApplyWrite(Object{}, CausalContext{}, std::move(write))), 0});
  }
  EXPECT_EQ(Stored(Send(versions)), versions.size());
  EXPECT_THAT(sim::Stored(cluster_, 2, kKey), UnorderedElementsAre("bread", "eggs", "milk"));
}

TEST_F(ObjectBatchesTest, RejectObjectsOfAnOldReapGeneration) {
  cluster_.Crash({2});
  Must(cluster_.Put(0, kKey, "milk"));
  StartAll();
  const std::vector<SentObject> objects = ObjectsOf({kKey});
  const PartitionId partition = objects.front().key->partition;
  Must(cluster_.Await(ShardOf(cluster_, 2).generations().Raise(partition, objects.front().reap_generation + 1)));
  EXPECT_EQ(Stored(Send(objects)), 0u);
  EXPECT_EQ(cluster_.StoredAt(2, kKey), nullptr);
  cluster_.RunFor(1s);
  EXPECT_EQ(Stored(Send(ObjectsOf({kKey}))), 1u) << "this node has learned the generation";
}

TEST_F(ObjectBatchesTest, TellThatTheDiskIsFull) {
  cluster_.Crash({2});
  WriteAll(0);
  StartAll();
  cluster_.node(2).disk().SetFull(true);
  for (const Status& result : Send(ObjectsOf({NumberedKey(0), {"lww", "b", "1"}, {"lww", "b", "2"}}))) {
    ASSERT_FALSE(result.has_value());
  }
}

TEST_F(ObjectBatchesTest, TellWhichKeysAreAbsent) {
  Must(cluster_.Put(0, NumberedKey(1), "milk", {}, kByAll));
  Must(cluster_.Put(0, NumberedKey(2), "milk", {}, kByAll));
  Must(cluster_.Delete(0, NumberedKey(2)));
  std::vector<KeyPtr> keys;
  for (int i = 0; i < 4; ++i) keys.push_back(PlaceOnRing(NumberedKey(i), *cluster_.TopologyAt(0)));
  LocalShard* shard = &ShardOf(cluster_, 0).context();
  // A tombstone is something.
  for (const size_t node : {0, 2}) {
    EXPECT_THAT(Must(cluster_.Await(AreAbsent(shard, cluster_.IdOf(node), keys))),
                ElementsAre(true, false, false, true));
  }
}

}  // namespace
}  // namespace dynamo::sim
