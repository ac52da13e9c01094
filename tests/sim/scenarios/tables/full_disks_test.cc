// Deletions on full disks stay within the reserve, and a full node is not sent what it cannot store.
#include "tests/sim/scenarios/tables/orders_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

void LeaveOnAllDisks(OrdersCluster& cluster, std::optional<uint64_t> tombstone_bytes) {
  for (size_t i = 0; i < cluster.size(); ++i) cluster.node(i).disk().SetLittleSpace(tombstone_bytes);
  cluster.RunFor(1s);
}

// Each has a partition key of its own.
table::Item ItemOfCustomer(int number, size_t bytes = 1, size_t key_bytes = 0) {
  return table::ItemWith({{"pk", table::Text(std::to_string(number) + std::string(key_bytes, 'k'))},
                          {"sk", table::Text("order")},
                          {"text", table::Text(std::string(bytes, 'x'))}});
}

Result<table::Written> TryToDelete(OrdersCluster& cluster, table::Item item) {
  table::Tables& tables = cluster.tables();
  return cluster.On(
      tables.Write(cluster.orders, {table::WriteItem::Kind::kDelete, std::move(item)}, tables.NewDeadline()));
}

bool HasTasks(OrdersCluster& cluster) {
  return !Must(cluster.On(cluster.tables().Tasks(cluster.tables().NewDeadline()))).empty();
}

TEST(TablesOnFullDisks, APurgeLeavesAPartOfTheReserveToClientsAndGoesOnWithSpace) {
  TablesHoldOnlyWithout("purge-uses-up-the-reserve", [](OrdersCluster& cluster) {
    // Beside such a member each item gets a tombstone.
    cluster.RestartWith(/*index=*/2, kProtocolVersions.oldest);
    // A tombstone is as large as its key. Each partition purges a page before it sees the level.
    for (int i = 0; i < 3200; ++i) cluster.Write(ItemOfCustomer(i, /*bytes=*/1, /*key_bytes=*/2000));
    LeaveOnAllDisks(cluster, 6'000'000);
    cluster.DeleteTable();
    cluster.RunFor(1min);
    const bool takes_deletes = cluster.node(0).disk().reserve_level() == ReserveLevel::kLow && HasTasks(cluster);
    LeaveOnAllDisks(cluster, 12'000'000);
    cluster.RunFor(2min);
    EXPECT_FALSE(HasTasks(cluster));
    return takes_deletes;
  });
}

TEST(TablesOnFullDisks, DeletesEndWithTheReserveAndReadsGoOn) {
  TablesHoldOnlyWithout("deletes-overdraw-the-reserve", [](OrdersCluster& cluster) {
    constexpr int kItems = 100;
    for (int i = 0; i < kItems; ++i) cluster.Write(ItemOfCustomer(i));
    LeaveOnAllDisks(cluster, 1000);
    int deleted = 0;
    while (deleted < kItems && TryToDelete(cluster, ItemOfCustomer(deleted))) ++deleted;
    EXPECT_GT(deleted, 0);
    EXPECT_EQ(std::ssize(cluster.Scan()), kItems - deleted);
    return cluster.node(0).disk().overdrawn_bytes() < 500;
  });
}

TEST(TablesOnFullDisks, OwnersThatHaveEachMissedStepsServeReads) {
  OrdersCluster cluster(ConsistentCluster::Config(3, /*spares=*/0), 3);
  const table::Layout layout = cluster.orders->layout;
  LeaveOnAllDisks(cluster, 1u << 20);
  cluster.at = 2;
  for (const size_t absent : {0U, 1U}) {
    cluster.Crash({absent});
    // Full disks take the records of the catalog. The last steps would reach the owner as votes.
    for (uint64_t id = 1; id <= 4; ++id) {
      const table::SwapRecord swap{0, "missed"};
      Must(cluster.On(cluster.tables().calls()->Run(table::CallOn({layout.NameOfId(10 * absent + id)}, swap))));
    }
    cluster.node(absent).Start();
    cluster.RunFor(10s);
  }
  cluster.Crash({2});
  cluster.at = 0;
  for (const uint64_t id : {1U, 11U}) {
    const auto read =
        cluster.On(cluster.tables().calls()->ReadRecord(layout.NameOfId(id), cluster.tables().NewDeadline()));
    EXPECT_EQ(Must(read).records.at(0).value, "missed");
  }
  EXPECT_THAT(cluster.Scan(), ::testing::IsEmpty());
}

TEST(TablesOnFullDisks, AFullNodeFetchesTombstonesAtOnceAndValuesOnceItHasSpace) {
  constexpr int kItems = 50;
  constexpr size_t kItemBytes = 20'000;
  for (const std::string_view bug : {kNoBug, std::string_view("full-node-fetches-values")}) {
    SimClusterConfig config = ConsistentCluster::Config(3, /*spares=*/0);
    config.planted = bug;
    config.runs_other_releases = false;
    config.service.anti_entropy_interval = 5s;
    OrdersCluster cluster(config, 3);
    const ObjectKey deleted = cluster.KeyOf(ItemOfCustomer(kItems));
    cluster.Write(ItemOfCustomer(kItems));
    cluster.RunFor(20s);
    cluster.node(2).disk().SetLittleSpace(1u << 20);
    cluster.Crash({2});
    for (int i = 0; i < kItems; ++i) cluster.Write(ItemOfCustomer(i, kItemBytes));
    Must(TryToDelete(cluster, ItemOfCustomer(kItems)));
    cluster.node(2).Start();
    cluster.RunFor(30s);

    const uint64_t before = cluster.Sample("dynamo_background_bytes_total");
    cluster.RunFor(1min);
    EXPECT_EQ(cluster.Sample("dynamo_background_bytes_total") - before < kItems * kItemBytes, bug == kNoBug);
    if (bug != kNoBug) continue;
    EXPECT_EQ(Must(table::ValueOfObject(*cluster.StoredAt(2, deleted))), "");
    cluster.node(2).disk().SetLittleSpace(std::nullopt);
    cluster.RunFor(1min);
    for (int i = 0; i < kItems; ++i) EXPECT_EQ(cluster.Copies(cluster.KeyOf(ItemOfCustomer(i))), 3U);
  }
}

}  // namespace
}  // namespace dynamo::sim
