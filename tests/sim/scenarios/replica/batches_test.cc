// Clients write the keys that a node writes many at once.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "node/service/shard/shard.h"
#include "tests/sim/cluster/test_cluster.h"

namespace dynamo::sim {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::UnorderedElementsAre;

// A node is back and gets its hints. Returns the keys that lost a value.
std::vector<std::string> WriteWhileHintsArrive(std::string_view planted) {
  constexpr int kManyKeys = 300;  // More than one batch.
  SimClusterConfig config;
  config.nodes = 2;
  config.n_val = 1;  // No other replica repairs what is lost.
  config.disk.memtable_min = config.disk.memtable_max = std::chrono::milliseconds(10);  // Other writers meet a batch.
  config.service.vclock_cache_entries = 0;  // Which shows writes before they are visible.
  config.planted = planted;
  TestCluster cluster(config);
  const auto key = [](int number) { return ObjectKey{"siblings", "b", std::to_string(number)}; };
  cluster.Crash({1});
  for (int i = 0; i < kManyKeys; ++i) Must(cluster.Put(0, key(i), "milk"));
  cluster.node(1).Start();
  EXPECT_TRUE(cluster.RunUntil([&] { return !cluster.node(1).disk().applied(ColumnFamily::kObjects).empty(); }));
  std::vector<Answer<Result<PutReply>>> puts;
  for (int i = 0; i < kManyKeys; ++i) {
    PutRequest put;
    put.key = key(i);
    put.content.value = "bread";
    puts.push_back(cluster.Begin(cluster.Put(1, std::move(put), std::chrono::seconds(10))));
    cluster.RunFor(std::chrono::microseconds(300));  // Some meet each batch.
  }
  EXPECT_TRUE(cluster.AwaitDelivered());
  std::vector<std::string> lost;
  for (int i = 0; i < kManyKeys; ++i) {
    Must(puts[static_cast<size_t>(i)]->value());
    if (cluster.Read(0, key(i)) != std::vector<std::string>{"bread", "milk"}) lost.push_back(key(i).key);
  }
  return lost;
}

// Node 1 has missed a write of node 0, and gets it in a table.
class ClusterWithTable : public TestCluster {
 public:
  explicit ClusterWithTable(std::string_view planted) : TestCluster(WithoutRepairs(planted)) {
    Crash({1});
    WriteOptions by_one;
    by_one.w = by_one.dw = QuorumValue::One();
    Must(Put(0, kKey, "milk", {}, by_one));
    missed_ = *StoredAt(0, kKey);
    StartAll();
    EXPECT_TRUE(AwaitWhole());
  }

  LocalShard& shard() { return node(1).service().shard(0).context(); }
  KeyPtr placed() { return PlaceOnRing(kKey, *TopologyAt(1)); }
  BulkLoad BeginTable() {
    BulkLoad bulk(&shard());
    Must(Await(bulk.Add({{placed(), missed_, 0}})));
    return bulk;
  }
  bool FinishTable(BulkLoad bulk) {
    return Await(bulk.Finish([] { return true; })).has_value();
  }
  std::vector<std::string> Values() { return ValuesOf(Must(DecodeObject(*StoredAt(1, kKey)))); }

 private:
  static SimClusterConfig WithoutRepairs(std::string_view planted) {
    SimClusterConfig config;
    config.nodes = config.n_val = 2;
    config.service.hint_bytes_max = 0;
    config.service.anti_entropy_interval = Duration(0);
    config.service.vclock_cache_entries = 0;
    config.disk.memory_misses = 0;  // An object that needs a read of the disk enters no table.
    config.planted = planted;
    return config;
  }

  Bytes missed_;
};

// A client's write meets an object that waits for its table.
std::vector<std::string> WriteBesideTable(std::string_view planted) {
  ClusterWithTable cluster(planted);
  BulkLoad bulk = cluster.BeginTable();
  PutRequest put;
  put.key = kKey;
  put.content.value = "bread";
  const auto written = cluster.Begin(cluster.Put(0, std::move(put), std::chrono::seconds(10)));
  cluster.RunFor(std::chrono::milliseconds(100));
  EXPECT_TRUE(cluster.FinishTable(std::move(bulk)));
  EXPECT_TRUE(cluster.RunUntil([&] { return written->has_value(); }));
  cluster.RunFor(std::chrono::seconds(1));
  return cluster.Values();
}

std::vector<std::string> WriteBeforeTable(std::string_view planted) {
  ClusterWithTable cluster(planted);
  Must(cluster.Put(1, kKey, "bread"));
  EXPECT_TRUE(cluster.FinishTable(cluster.BeginTable()));
  return cluster.Values();
}

bool StoresTableAfterReaping(std::string_view planted) {
  ClusterWithTable cluster(planted);
  BulkLoad bulk = cluster.BeginTable();
  Must(cluster.Await(cluster.shard().generations.Raise(cluster.placed()->partition, 1)));
  const bool finished = cluster.FinishTable(std::move(bulk));
  return finished || cluster.StoredAt(1, kKey) != nullptr;
}

TEST(Batches, TablesReplaceNothingThatClientsWrite) {
  EXPECT_THAT(WriteBesideTable(kNoBug), UnorderedElementsAre("bread", "milk"));
  EXPECT_THAT(WriteBesideTable("tables-without-locks"), ElementsAre("milk"));
}

TEST(Batches, TablesReplaceNothingThatWasThere) {
  EXPECT_THAT(WriteBeforeTable(kNoBug), UnorderedElementsAre("bread", "milk"));
  EXPECT_THAT(WriteBeforeTable("table-without-join"), ElementsAre("milk"));
}

TEST(Batches, TablesBringNothingBackThatWasReapedMeanwhile) {
  EXPECT_FALSE(StoresTableAfterReaping(kNoBug));
  EXPECT_TRUE(StoresTableAfterReaping("table-at-old-generation"));
}

TEST(Batches, ReplaceNothingThatClientsWrite) {
  EXPECT_THAT(WriteWhileHintsArrive(kNoBug), IsEmpty());
  EXPECT_THAT(WriteWhileHintsArrive("batch-without-locks"), Not(IsEmpty()));
}

}  // namespace
}  // namespace dynamo::sim
