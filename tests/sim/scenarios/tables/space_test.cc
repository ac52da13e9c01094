// What is deleted leaves the disks, and writers wait for compactions that are behind (docs/dev/storage.md).
#include "node/env/async/task_group.h"
#include "node/service/consistent/decided_objects.h"
#include "node/service/consistent/group.h"
#include "node/service/records/expiry_notes.h"
#include "tests/sim/scenarios/tables/orders_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

// Also tombstones.
size_t ObjectsOfTable(OrdersCluster& cluster, size_t node) {
  return static_cast<size_t>(
      std::ranges::count_if(cluster.node(node).disk().applied(ColumnFamily::kObjects), [](const auto& stored) {
        const ObjectKey key = ParseStorageKey(stored.first).value();
        return table::IsDroppable(table::KindOf(key.bucket)) && key.key.size() > kPrefixBits / 8;
      }));
}

size_t NotesOfExpiry(OrdersCluster& cluster) {
  const Bytes prefix = NotesOfIndex(ShardOf(cluster, 0).context().key_index.prefix()).prefix;
  return static_cast<size_t>(std::ranges::count_if(cluster.node(0).disk().applied(ColumnFamily::kNames),
                                                   [&](const auto& name) { return name.first.starts_with(prefix); }));
}

void WriteManyOrders(OrdersCluster& cluster, uint64_t ttl = 0) {
  for (int i = 0; i < 300; ++i) cluster.Write(cluster.Order(i, "tag", /*bytes=*/1, ttl));
  cluster.RunFor(5s);
}

Async<> Replace(OrdersCluster* cluster, table::Definition next) {
  Must(co_await cluster->tables().Replace(cluster->orders, std::move(next), cluster->tables().NewDeadline()));
}

bool HasItemsOfOrders(OrdersCluster& cluster, size_t node) {
  return cluster.StoredAt(node, cluster.KeyOf(cluster.Order(0))) != nullptr;
}

TEST(DroppedBuckets, LeaveNoTombstonesAndHaveTheirSpaceReleased) {
  OrdersCluster cluster;
  WriteManyOrders(cluster);
  cluster.RunFor(30s);
  EXPECT_EQ(cluster.node(0).disk().dropped_bytes(), 0u);
  cluster.DeleteTable();
  cluster.RunFor(30s);
  for (size_t node = 0; node < cluster.size(); ++node) EXPECT_EQ(ObjectsOfTable(cluster, node), 0u);
  // A simulated disk keeps nothing of deleted keys, so these are the bytes of the floors.
  const uint64_t reported = cluster.node(0).disk().dropped_bytes();
  EXPECT_GT(reported, 0u);
  cluster.RunFor(1min);
  EXPECT_EQ(cluster.node(0).disk().dropped_bytes(), reported);
  cluster.node(0).disk().Sync([] {});
  cluster.RunFor(1s);
  cluster.RestartWith(0, kProtocolVersions.newest);
  cluster.RunFor(1min);
  EXPECT_GT(cluster.node(0).disk().dropped_bytes(), reported);
}

TEST(DroppedBuckets, WaitForAFullDiskAndGoOnAfterARestart) {
  TablesHoldOnlyWithout("drop-ends-with-the-process", [](OrdersCluster& cluster) {
    WriteManyOrders(cluster);
    const ObjectKey item = cluster.KeyOf(cluster.Order(0));
    const ObjectKey floor{item.type, item.bucket, FirstKeyIn(item.bucket, PartitionIn(item.bucket, item.key))};
    table::Definition deleted = cluster.orders->definition;
    deleted.state = table::State::kDeleting;
    cluster.node(0).scope(0).Spawn(Replace(&cluster, std::move(deleted)));
    EXPECT_TRUE(cluster.RunUntil([&] { return cluster.StoredAt(2, floor) != nullptr; }));
    cluster.node(2).disk().SetLittleSpace(0);
    cluster.RunFor(1min);
    EXPECT_TRUE(HasItemsOfOrders(cluster, 2));
    cluster.node(2).disk().Sync([] {});
    cluster.RunFor(1s);
    cluster.node(2).Crash();
    cluster.node(2).disk().SetLittleSpace(std::nullopt);
    cluster.node(2).Start();
    cluster.RunFor(1min);
    return !HasItemsOfOrders(cluster, 2);
  });
}

TEST(DroppedBuckets, DeleteAnItemThatArrivesLate) {
  TablesHoldOnlyWithout("late-item-stays", [](OrdersCluster& cluster) {
    WriteManyOrders(cluster);
    const ObjectKey key = cluster.KeyOf(cluster.Order(0));
    const auto late = std::make_shared<Bytes>();
    consistent::AppendObject({key.bucket, key.key}, *cluster.StoredAt(0, key), late.get());
    cluster.DeleteTable();
    cluster.RunFor(1min);
    consistent::Group& group = ShardOf(cluster, 0).groups().Of({kTablesType, PartitionIn(key.bucket, key.key)});
    Must(cluster.On(consistent::MergeDecided(&group.context, late, std::nullopt, {})));
    EXPECT_EQ(ObjectsOfTable(cluster, 0), 1u);
    cluster.RunFor(5s);
    return ObjectsOfTable(cluster, 0) == 0;
  });
}

TEST(DroppedBuckets, AreNotUsedBesideAMemberOfTheEarlierRelease) {
  OrdersCluster cluster;
  cluster.RestartWith(2, kProtocolVersions.oldest);
  WriteManyOrders(cluster);
  const size_t objects = ObjectsOfTable(cluster, 0);
  cluster.DeleteTable();
  cluster.RunFor(30s);
  EXPECT_FALSE(cluster.Stores(cluster.KeyOf(cluster.Order(0))));
  EXPECT_EQ(ObjectsOfTable(cluster, 0), objects);
}

TEST(NotesOfExpiry, GoWithTheirItemsAndStayForThoseThatLive) {
  TablesHoldOnlyWithout("sweep-deletes-needed-note", [](OrdersCluster& cluster) {
    constexpr uint64_t kYear = uint64_t{365} * 86'400;
    const uint64_t now = ShardOf(cluster, 0).context().CorrectedWallTime() / 1'000'000;
    WriteManyOrders(cluster, now + kYear);
    EXPECT_EQ(NotesOfExpiry(cluster), 300u);
    for (uint64_t years = 2; years <= 5; ++years) WriteManyOrders(cluster, now + years * kYear);
    cluster.RunFor(1min);
    const size_t of_renewed = NotesOfExpiry(cluster);
    cluster.DeleteTable();
    cluster.RunFor(10min);
    EXPECT_EQ(NotesOfExpiry(cluster), 0u);
    return of_renewed >= 300 && of_renewed <= 900;
  });
}

// Of 16 clients, after they have had time to slow down.
double WritesASecond(OrdersCluster& cluster, const std::vector<size_t>& in_debt) {
  for (const size_t node : in_debt) cluster.node(node).disk().SetCompactionDebt(1);
  cluster.RunFor(2s);
  const auto write_for = [&cluster](Duration time) {
    int written = 0;
    for (const TimePoint until = cluster.now() + time; cluster.now() < until;) {
      std::vector<Async<Result<table::Written>>> puts;
      for (int i = 0; i < 16; ++i, ++written) {
        puts.push_back(cluster.tables().Write(cluster.orders, {{}, cluster.Order(i, "tag", /*bytes=*/2000)},
                                              cluster.tables().NewDeadline()));
      }
      for (const auto& done : cluster.On(AwaitAll(&cluster.node(0).scope(0), std::move(puts)))) Must(done);
    }
    return written;
  };
  write_for(1500ms);
  return write_for(1s);
}

TEST(CompactionDebt, SlowsWritersOnlyIfAMajorityOfTheOwnersHasIt) {
  OrdersCluster free, with_one, with_two;
  const double usual = WritesASecond(free, {});
  EXPECT_GT(WritesASecond(with_one, {0}), 0.8 * usual);
  const double slowed = WritesASecond(with_two, {1, 2});
  EXPECT_LT(slowed, 0.3 * usual);
  EXPECT_GT(slowed, 50);
}

}  // namespace
}  // namespace dynamo::sim
