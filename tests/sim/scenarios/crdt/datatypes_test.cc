// Counters and sets while nodes fail, come and go.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "node/core/crdt/crdt_codec.h"
#include "node/service/journal/journal_records.h"
#include "node/service/records/crdt_records.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/convergence.h"
#include "tests/sim/cluster/elements.h"
#include "tests/sim/cluster/ring_watch.h"
#include "tests/sim/cluster/test_cluster.h"

namespace dynamo::sim {
namespace {

using ::testing::IsEmpty;
using ::testing::UnorderedElementsAreArray;

const ObjectKey kCounter{"counters", "b", "visits"}, kSet{"sets", "b", "tags"};

// Five nodes, N=3, without anti-entropy and reaping.
SimClusterConfig WithoutRepair() {
  SimClusterConfig config;
  config.nodes = 5;
  config.shards = 2;
  config.partitions = 8;
  config.service.anti_entropy_interval = Duration(0);
  config.service.reap_interval = Duration(0);
  return config;
}

// So many elements of 100 bytes, which begin with the name.
std::vector<Bytes> Elements(const std::string& name, int count) {
  std::vector<Bytes> elements;
  for (int i = 0; i < count; ++i) {
    elements.push_back(name + std::to_string(i));
    elements.back().resize(100, '.');
  }
  return elements;
}

// With a bucket type for each data type.
class DataCluster : public TestCluster {
 public:
  explicit DataCluster(const SimClusterConfig& config = WithoutRepair(), uint64_t seed = 42)
      : TestCluster(config, seed) {
    Must(CreateType(this, {"counters", {.n_val = config.n_val, .datatype = CrdtType::kCounter}}));
    Must(CreateType(this, {"sets", {.n_val = config.n_val, .datatype = CrdtType::kSet}}));
  }

  void Increment(size_t at, int64_t by, const ObjectKey& key = kCounter) {
    CrdtChange change;
    change.increment = by;
    Must(Update(at, key, std::move(change)));
  }
  void Add(size_t at, std::vector<Bytes> elements) {
    CrdtChange change;
    change.type = CrdtType::kSet;
    change.add = std::move(elements);
    Must(Update(at, kSet, std::move(change)));
  }
  // What a read at the same node shows.
  void Remove(size_t at, std::vector<Bytes> elements) {
    CrdtChange change;
    change.type = CrdtType::kSet;
    change.remove = std::move(elements);
    Must(Update(at, kSet, std::move(change), Must(Fetch(at, kSet)).context));
  }
  void Clear(size_t at, const ObjectKey& key) {
    CrdtChange change;
    change.type = key.type == kCounter.type ? CrdtType::kCounter : CrdtType::kSet;
    change.clear = true;
    Must(Update(at, key, std::move(change)));
  }
  int64_t Count(size_t at) { return Must(Fetch(at, kCounter)).value.value().counter; }
  std::vector<Bytes> ElementsAt(size_t at) {
    const auto value = Must(Fetch(at, kSet)).value;
    return value ? value->elements : std::vector<Bytes>();
  }

  // Empty: no hints are left, and all owners have the same.
  std::string WhyNotEqual() {
    if (!IsWhole()) return "not all members serve";
    if (HintsAtRest() > 0) return "hints are left";
    for (const oracle::Violation& difference : CompareReplicas(*this, {kCounter, kSet})) {
      return difference.key + ": " + difference.what;
    }
    std::vector<std::string> wrong = CheckElements(*this);
    if (wrong.empty()) wrong = CheckNames(*this);
    return wrong.empty() ? "" : wrong.front();
  }
  void AwaitEqual() {
    EXPECT_TRUE(RunUntil([this] { return WhyNotEqual().empty(); })) << WhyNotEqual();
  }
};

std::vector<Bytes> Both(std::vector<Bytes> one, const std::vector<Bytes>& other) {
  one.insert(one.end(), other.begin(), other.end());
  return one;
}

TEST(DataTypes, BothSidesOfAPartitionAreInTheValueAfterwards) {
  DataCluster cluster;
  const std::vector<size_t> counter = cluster.WalkOf(kCounter);
  const std::vector<size_t> set = cluster.WalkOf(kSet);
  cluster.Increment(0, 100);
  cluster.Add(0, Elements("old", 20));
  cluster.AwaitEqual();

  // The first owner and a fallback on one side, for both keys one after the other.
  cluster.CutOff({counter[0], counter[3]});
  cluster.RunFor(std::chrono::seconds(20));
  for (int i = 0; i < 10; ++i) {
    cluster.Increment(counter[0], 1);
    cluster.Increment(counter[1], -3);
  }
  cluster.network().HealAll();
  cluster.AwaitEqual();
  cluster.CutOff({set[0], set[3]});
  cluster.RunFor(std::chrono::seconds(20));
  cluster.Add(set[0], Elements("here", 20));
  cluster.Add(set[1], Elements("there", 20));
  cluster.Remove(set[1], Elements("old", 20));
  // It is there afterwards: the removal has not seen this addition.
  cluster.Add(set[0], Elements("old", 1));
  cluster.network().HealAll();
  cluster.AwaitEqual();

  for (size_t at = 0; at < cluster.size(); ++at) {
    EXPECT_EQ(cluster.Count(at), 80);
    EXPECT_THAT(cluster.ElementsAt(at),
                UnorderedElementsAreArray(Both(Both(Elements("here", 20), Elements("there", 20)), Elements("old", 1))));
  }
}

TEST(DataTypes, AnOwnerThatWasDownGetsTheOperationsAsHints) {
  DataCluster cluster;
  const std::vector<size_t> counter = cluster.WalkOf(kCounter);
  const std::vector<size_t> set = cluster.WalkOf(kSet);
  cluster.Add(set[0], Elements("old", 20));
  cluster.Increment(counter[0], 5);
  cluster.AwaitEqual();
  cluster.node(set[1]).Crash();
  cluster.RunFor(std::chrono::seconds(10));
  for (int i = 0; i < 30; ++i) {
    cluster.Add(set[0], Elements("new" + std::to_string(i) + "-", 2));
    cluster.Increment(set[0], 1);
    cluster.RunFor(std::chrono::seconds(20));
  }
  cluster.Remove(set[2], Elements("old", 20));
  cluster.node(set[1]).Start();
  // No read repairs it: the disks are compared.
  cluster.AwaitEqual();
  EXPECT_EQ(cluster.Count(set[1]), 35);
  EXPECT_EQ(cluster.ElementsAt(set[1]).size(), 60u);
}

TEST(DataTypes, NamesComeAndGoWithCountersAndSets) {
  DataCluster cluster;
  const auto names = [&cluster] {
    size_t count = 0;
    for (size_t i = 0; i < cluster.size(); ++i) {
      const SimDisk::Family& all = cluster.node(i).disk().applied(ColumnFamily::kNames);
      count += static_cast<size_t>(std::distance(all.begin(), all.lower_bound(Bytes(1, kAboveKeyIndexes))));
    }
    return count;
  };
  // One value, then records.
  for (const int size : {2, 100}) {
    cluster.Add(0, Elements("e", size));
    cluster.Increment(1, 1);
    cluster.AwaitEqual();
    EXPECT_EQ(names(), 6u) << "of two keys at three owners";
    cluster.Remove(1, Elements("e", size));
    cluster.Clear(2, kCounter);
    cluster.AwaitEqual();
    EXPECT_EQ(names(), 0u);
  }
}

// As when a node drops the damaged tables of its disk.
TEST(DataTypes, AnOwnerThatLostItsObjectsGetsThemByAntiEntropy) {
  SimClusterConfig config = WithoutRepair();
  config.service.anti_entropy_interval = std::chrono::seconds(5);
  config.service.hint_bytes_max = 0;
  DataCluster cluster(config);
  const std::vector<size_t> set = cluster.WalkOf(kSet);
  cluster.Increment(0, 7);
  cluster.Add(0, Elements("old", 100));
  cluster.AwaitEqual();
  SimNode& owner = cluster.node(set[0]);
  owner.Crash();
  cluster.RunFor(std::chrono::seconds(10));
  cluster.Remove(set[1], Elements("old", 50));
  cluster.Add(set[1], Elements("new", 50));
  owner.disk().Rot(ColumnFamily::kObjects, {}, {});
  owner.disk().DropRotten();
  EXPECT_EQ(cluster.StoredAt(set[0], kSet), nullptr);
  owner.Start();
  cluster.AwaitEqual();
  EXPECT_EQ(cluster.ElementsAt(set[0]).size(), 100u);
}

// No set is stored under the key again, which would delete them.
TEST(DataTypes, AnOwnerThatLostTheHeadOfASetDeletesItsElements) {
  DataCluster cluster;
  cluster.Add(0, Elements("old", 100));
  cluster.AwaitEqual();
  SimNode& owner = cluster.node(cluster.WalkOf(kSet)[0]);
  owner.Crash();
  owner.disk().Rot(ColumnFamily::kObjects, {}, {});
  const SimDisk::Family& records = owner.disk().applied(ColumnFamily::kElements);
  ASSERT_EQ(records.size(), 101u);
  owner.Start();
  EXPECT_TRUE(cluster.RunUntil([&] { return records.empty(); })) << records.size() << " records";
}

// As when a node drops a damaged table with elements: the head, which is all that owners compare, is intact.
TEST(DataTypes, AnOwnerThatLostElementsGetsThemWithoutARead) {
  SimClusterConfig config = WithoutRepair();
  config.service.anti_entropy_interval = std::chrono::seconds(5);
  DataCluster cluster(config);
  const std::vector<size_t> set = cluster.WalkOf(kSet);
  cluster.Add(0, Elements("old", 100));
  cluster.AwaitEqual();
  SimNode& owner = cluster.node(set[0]);
  owner.Crash();
  const SimDisk::Family& records = owner.disk().durable(ColumnFamily::kElements);
  const SimDisk::Family before = records;
  ASSERT_EQ(before.size(), 101u);
  owner.disk().Rot(ColumnFamily::kElements, std::next(before.begin(), 20)->first, std::next(before.begin(), 70)->first);
  owner.Start();
  EXPECT_TRUE(cluster.RunUntil([&] { return records == before; })) << records.size() << " records";
}

TEST(DataTypes, ALargeSetMovesToItsNewOwnersWhileItChanges) {
  SimClusterConfig config = WithoutRepair();
  config.spares = 1;
  config.service.transfer_chunk_bytes = 2000;
  config.service.transfer_bytes_per_second = 20'000;
  DataCluster cluster(config);
  const std::vector<size_t> before = cluster.WalkOf(kSet);
  cluster.Add(before[0], Elements("old", 300));
  SimNode& leaver = cluster.node(before[0]);
  Must(cluster.Change(before[1], cluster.Leaving({before[0]})));
  int added = 0;
  while (!WhyRingMoves(cluster).empty() && added < 600) {
    cluster.Add(before[1], Elements("new" + std::to_string(added++) + "-", 1));
    cluster.RunFor(std::chrono::milliseconds(500));
  }
  EXPECT_EQ(WhyRingMoves(cluster), "");
  cluster.AwaitEqual();
  EXPECT_THAT(Unowned(cluster), IsEmpty());
  EXPECT_THAT(leaver.disk().applied(ColumnFamily::kElements), IsEmpty()) << "it has handed the set over";
  const std::vector<size_t> after = cluster.WalkOf(kSet);
  EXPECT_NE(std::vector(after.begin(), after.begin() + 3), std::vector(before.begin(), before.begin() + 3));
  for (size_t i = 0; i < 3; ++i) {
    const Bytes* stored = cluster.StoredAt(after[i], kSet);
    ASSERT_NE(stored, nullptr);
    EXPECT_TRUE(IsHeadOfRecords(*stored));
    EXPECT_EQ(cluster.ElementsAt(after[i]).size(), 300u + static_cast<size_t>(added));
  }
}

SimClusterConfig WithReaping() {
  SimClusterConfig config = WithoutRepair();
  config.service.anti_entropy_interval = std::chrono::seconds(3);
  config.service.reap_interval = std::chrono::seconds(4);
  config.service.reap_age_min = std::chrono::milliseconds(1);
  return config;
}

TEST(DataTypes, ADeletedSetIsReapedEverywhereAndCanBeWrittenAgain) {
  DataCluster cluster(WithReaping());
  for (int round = 0; round < 3; ++round) {
    SCOPED_TRACE(round);
    cluster.Add(0, Elements("old", 50));
    cluster.Increment(0, 3);
    cluster.RunFor(std::chrono::seconds(10));
    EXPECT_EQ(cluster.Copies(kSet), 3u);
    cluster.Clear(1, kSet);
    cluster.Clear(1, kCounter);
    EXPECT_TRUE(cluster.RunUntil([&] { return cluster.Copies(kSet) + cluster.Copies(kCounter) == 0; }));
    EXPECT_EQ(cluster.WhyNotEqual(), "") << "no elements are left";
    cluster.Add(2, Elements("new", 50));
    cluster.Increment(2, 4);
    EXPECT_THAT(cluster.ElementsAt(3), UnorderedElementsAreArray(Elements("new", 50)));
    EXPECT_EQ(cluster.Count(3), 4);
    cluster.Clear(1, kCounter);
    cluster.Clear(1, kSet);
  }
}

TEST(DataTypes, ASetStaysSmallWhileCountersBesideItComeAndGo) {
  DataCluster cluster(WithReaping());
  const auto partition_of = [topology = cluster.NewestTopology()](const ObjectKey& key) {
    return PartitionOf(PositionOf(key, topology->ring_seed), topology->partitions);
  };
  ObjectKey beside = kCounter;
  for (int i = 0; partition_of(beside) != partition_of(kSet); ++i) beside.key = std::to_string(i);
  const size_t owner = cluster.WalkOf(kSet)[0];
  for (int i = 0; i < 5; ++i) {
    cluster.Increment(owner, 1, beside);
    cluster.Add(owner, {"milk"});
    cluster.Clear(owner, beside);
    EXPECT_TRUE(cluster.RunUntil([&] { return cluster.StoredAt(owner, beside) == nullptr; }));
  }
  EXPECT_EQ(DecodeHead(*cluster.StoredAt(owner, kSet))->applied.ranges().size(), 1u);
}

// The node that has counted removes the counter and counts again, while another owner still has the old one.
TEST(DataTypes, ACounterStartsFromZeroAlthoughAnOwnerHasNotRemovedIt) {
  int tried = 0;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    DataCluster cluster(WithReaping(), seed);
    const std::vector<size_t> walk = cluster.WalkOf(kCounter);
    const auto holds = [&](size_t at) { return cluster.StoredAt(at, kCounter) != nullptr; };
    cluster.Increment(walk[0], 5);
    cluster.Clear(walk[0], kCounter);
    EXPECT_TRUE(cluster.RunUntil([&] { return !holds(walk[0]); }));
    if (!holds(walk[1])) continue;
    ++tried;
    cluster.node(walk[1]).Crash();
    cluster.Increment(walk[0], 1);
    cluster.node(walk[1]).Start();
    cluster.AwaitEqual();
    EXPECT_EQ(cluster.Count(walk[2]), 1);
  }
  EXPECT_GT(tried, 2);
}

}  // namespace
}  // namespace dynamo::sim
