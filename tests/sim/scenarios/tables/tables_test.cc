// The rules of docs/dev/tables.md that storms need many seeds for, and tables beside backups, full disks and
// minorities.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/sim/scenarios/backup/backup_jobs.h"
#include "tests/sim/scenarios/tables/orders_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

Async<bool> ExpireNow(OrdersCluster* cluster, ObjectKey key) {
  co_await cluster->tables().Expire(PlaceOnRing(std::move(key), *cluster->NewestTopology()));
  co_return true;
}

TEST(Tables, RenewedItemDoesNotExpire) {
  TablesHoldOnlyWithout("expiry-not-checked", [](OrdersCluster& cluster) {
    const table::Item renewed = cluster.Order(1, "tag", 1, cluster.client_clock().WallNow() / 1'000'000 + 3600);
    cluster.Write(renewed);
    // As an owner would that has missed the renewal.
    cluster.On(ExpireNow(&cluster, cluster.KeyOf(renewed)));
    return cluster.Scan().size() == 1;
  });
}

TEST(Tables, ItemExpiresAlthoughItWasWrittenWhileTheClocksWereWrong) {
  for (const Duration skew : {24h * 365 * 30, 24h, -24h * 365}) {
    OrdersCluster cluster;
    const uint64_t now = cluster.client_clock().WallNow() / 1'000'000;
    for (size_t i = 0; i < cluster.size(); ++i) cluster.node(i).SetSkew(skew);
    cluster.RunFor(30s);
    cluster.Write(cluster.Order(1, "tag", 1, now + 90));
    for (size_t i = 0; i < cluster.size(); ++i) cluster.node(i).SetSkew(0s);
    cluster.RunFor(3min);
    EXPECT_THAT(cluster.Scan(), ::testing::IsEmpty()) << skew.count();
  }
}

TEST(Tables, ItemWhoseTimeIsMoreThanFiveYearsPastStays) {
  OrdersCluster cluster;
  constexpr uint64_t kYear = uint64_t{365} * 86'400;
  const uint64_t now = cluster.client_clock().WallNow() / 1'000'000;
  for (size_t i = 0; i < cluster.size(); ++i) cluster.node(i).SetSkew(std::chrono::seconds(3 * kYear));
  cluster.RunFor(1min);
  const std::vector<table::Item> staying{cluster.Order(1, "tag", 1, 3600), cluster.Order(2, "tag", 1, now - 3 * kYear)};
  for (const table::Item& item : staying) cluster.Write(item);
  cluster.Write(cluster.Order(3, "tag", 1, now - kYear));
  cluster.RunFor(3min);
  EXPECT_EQ(cluster.Scan(), staying);
}

TEST(Tables, ItemStillExpiresAfterAllClocksWereDecadesAhead) {
  OrdersCluster cluster;
  cluster.Write(cluster.Order(1, "tag", 1, cluster.client_clock().WallNow() / 1'000'000 + 90));
  for (const Duration skew : {Duration(std::chrono::years(25)), Duration(0)}) {
    EXPECT_EQ(cluster.Scan().size(), 1);
    for (size_t i = 0; i < cluster.size(); ++i) cluster.node(i).SetSkew(skew);
    cluster.RunFor(1min);
  }
  cluster.RunFor(2min);
  EXPECT_THAT(cluster.Scan(), ::testing::IsEmpty());
}

// The expirer finds the first item gone, and deletes its note only after it has deleted the second item.
TEST(Tables, ItemExpiresThatIsWrittenAgainWhileItsNoteIsDeleted) {
  TablesHoldOnlyWithout("note-not-claimed", [](OrdersCluster& cluster) {
    const uint64_t past = cluster.client_clock().WallNow() / 1'000'000 - 3600;
    const table::Item first = cluster.Order(1, "tag", 1, past), second = cluster.Order(2, "tag", 1, past);
    cluster.at = cluster.WalkOf(cluster.KeyOf(first))[0];
    cluster.network().config().delay_min = cluster.network().config().delay_max = 20ms;
    for (Duration pause = 4500ms; pause < 5500ms; pause += 20ms) {
      cluster.Write(first);
      EXPECT_TRUE(cluster.RunUntil([&] { return !cluster.Stores(cluster.KeyOf(first)); }));
      const TimePoint gone = cluster.now();
      cluster.Write(second);
      cluster.RunFor(gone + pause - cluster.now());
      cluster.Write(first);
      cluster.RunFor(20s);
      if (!cluster.Scan().empty()) return false;
    }
    return true;
  });
}

TEST(Tables, NameIsNotFreeWhileAPartitionTakesWrites) {
  const auto holds = [](OrdersCluster& cluster) {
    const table::Item item = cluster.CutAnItemFromTheCatalog();
    cluster.DeleteTable();
    const bool exists = cluster.On(cluster.tables().Load("orders", cluster.tables().NewDeadline())).has_value();
    cluster.at = cluster.WalkOf(cluster.KeyOf(item))[0];
    return cluster.Write(item) == table::Written::Outcome::kDone && exists;
  };
  TablesHoldOnlyWithout("name-freed-before-fence", holds, /*n_val=*/1);
}

TEST(Tables, DeleteWithAnOldDefinitionLeavesNoEntryInANewIndex) {
  const auto holds = [](OrdersCluster& cluster) {
    const table::Item item = cluster.CutAnItemFromTheCatalog();
    table::Definition next = cluster.orders->definition;
    next.schema.indexes.emplace_back(table::ByTag()).name = "added";
    Must(cluster.On(cluster.tables().Replace(cluster.orders, next, cluster.tables().NewDeadline())));
    const table::TablePtr newer = Must(cluster.On(cluster.tables().Load("orders", cluster.tables().NewDeadline())));
    cluster.at = cluster.WalkOf(cluster.KeyOf(item))[0];
    Must(cluster.On(cluster.tables().Write(newer, {{}, item}, cluster.tables().NewDeadline())));
    cluster.Write(item, table::WriteItem::Kind::kDelete);
    cluster.network().HealAll();
    cluster.RunFor(30s);
    cluster.orders = newer;
    return cluster.Scan(cluster.global()).empty();
  };
  TablesHoldOnlyWithout("index-before-fence", holds, /*n_val=*/1);
}

TEST(Tables, LateCopyOfADeliveryChangesNothing) {
  TablesHoldOnlyWithout("mark-not-stored", [](OrdersCluster& cluster) {
    const table::Item item = cluster.Order(1);
    cluster.Write(item);
    cluster.Write(item, table::WriteItem::Kind::kDelete);
    cluster.RunFor(1s);
    const table::Layout layout = cluster.orders->layout;
    const ObjectKey source = cluster.KeyOf(item), target = cluster.KeyOf(item, cluster.global());
    const PartitionId from = PartitionIn(source.bucket, source.key);
    const table::Deliver late{{{item, {{target.bucket, target.key}}, layout.FeedEntry(from, 1).key}}};
    Must(cluster.Await(cluster.RunInGroup(
        0, table::CallOn({layout.Mark(PartitionIn(target.bucket, target.key), from)}, late), 5s, 6s)));
    return cluster.Scan(cluster.global()).empty();
  });
}

TEST(Tables, EntryThatArrivesAfterDeleteTableIsDeleted) {
  const auto holds = [](OrdersCluster& cluster) {
    for (int attempt = 0; attempt < 8; ++attempt) {
      const table::Item item = cluster.Order(1, cluster.TagElsewhere());
      const ObjectKey entry = cluster.KeyOf(item, cluster.global());
      const size_t source = cluster.at = cluster.WalkOf(cluster.KeyOf(item))[0];
      cluster.CutLink(source, cluster.WalkOf(entry)[0]);
      cluster.Write(item);
      cluster.DeleteTable();
      cluster.RunFor(10s);
      cluster.network().HealAll();
      cluster.RunFor(30s);
      if (cluster.Stores(entry)) return false;
      table::Definition again = table::Orders();
      again.schema.indexes.push_back(table::ByTag());
      Must(cluster.On(cluster.tables().Create(again, cluster.tables().NewDeadline())));
      cluster.orders = Must(cluster.On(cluster.tables().Load("orders", cluster.tables().NewDeadline())));
    }
    return true;
  };
  for (const char* bug : {"purge-before-feeds", "parked-counts-as-delivered"})
    TablesHoldOnlyWithout(bug, holds, /*n_val=*/1);
}

TEST(Tables, LeaderThatMissedManyChangesReadsWholePages) {
  TablesHoldOnlyWithout("range-of-own-names", [](OrdersCluster& cluster) {
    const std::vector<size_t> walk = cluster.WalkOf(cluster.KeyOf(cluster.Order(0)));
    cluster.at = walk[1];
    for (int i = 100; i < 400; ++i) cluster.Write(cluster.Order(i));
    cluster.Crash({walk[0]});
    for (int i = 100; i < 400; ++i) cluster.Write(cluster.Order(i), table::WriteItem::Kind::kDelete);
    std::vector<table::Item> large;
    for (int i = 400; i < 430; ++i) cluster.Write(large.emplace_back(cluster.Order(i, "tag", 400'000)));
    cluster.StartAll();
    cluster.RunFor(30s);
    const table::PageRequest by_twos{cluster.orders->layout.Segment(cluster.orders->schema(), nullptr), {}, 2};
    return Must(cluster.On(ReadAllPages(&cluster.tables(), cluster.orders, by_twos))) == large;
  });
}

TEST(Tables, MinorityAnswersOnlyReadsThatNeedNotBeConsistent) {
  OrdersCluster cluster;
  const table::Item item = cluster.Order(1);
  cluster.Write(item);
  cluster.RunFor(1s);
  cluster.Crash({1, 2});
  EXPECT_EQ(cluster.Scan(), std::vector{item});
  EXPECT_EQ(
      cluster.On(cluster.tables().Get(cluster.orders, item, {}, /*consistent=*/true, cluster.tables().NewDeadline()))
          .error()
          .code,
      Errc::kUnavailable);
}

TEST(Tables, NodeKnowsAllTablesWithoutTheCatalogAlsoAfterAnotherWasDeleted) {
  OrdersCluster cluster;
  table::Definition kept = table::Orders();
  kept.name = "kept";
  Must(cluster.On(cluster.tables().Create(kept, cluster.tables().NewDeadline())));
  cluster.RunFor(6s);
  cluster.DeleteTable();
  cluster.RunFor(6s);
  cluster.Crash({1, 2});
  EXPECT_EQ(cluster.tables().Cached("orders"), nullptr);
  cluster.orders = cluster.tables().Cached("kept");
  ASSERT_NE(cluster.orders, nullptr);
  EXPECT_TRUE(cluster.Scan().empty());
}

TEST(Tables, RefuseWritesForAnIndexOnAFullDisk) {
  OrdersCluster cluster(kNoBug, 3, /*n_val=*/1);
  const table::Item item = cluster.Order(1, cluster.TagElsewhere());
  cluster.node(cluster.WalkOf(cluster.KeyOf(item, cluster.global()))[0]).disk().SetLittleSpace(1u << 20);
  cluster.RunFor(10s);
  const auto written = cluster.On(cluster.tables().Write(cluster.orders, {{}, item}, cluster.tables().NewDeadline()));
  ASSERT_FALSE(written);
  EXPECT_EQ(written.error().code, Errc::kReadOnly);
}

// After accept-loss, a fence is below the revision that added the index.
TEST(Tables, ActiveIndexNeedsNoFence) {
  OrdersCluster cluster;
  table::Definition later = cluster.orders->definition;
  const table::Revision revision = cluster.orders->revision;
  for (table::Index& index : later.schema.indexes) index.since = revision + 1;
  cluster.orders = std::make_shared<const table::Table>(later, cluster.orders->layout, revision,
                                                        cluster.orders->version, table::Encode(revision, later.schema));
  cluster.Write(cluster.Order(1));
  cluster.RunFor(1s);
  EXPECT_EQ(cluster.Scan(cluster.global()).size(), 1U);
}

TEST(Tables, AreDeletedFromFullDisks) {
  OrdersCluster cluster;
  for (int i = 0; i < 2; ++i) cluster.Write(cluster.Order(i));
  for (size_t i = 0; i < cluster.size(); ++i) cluster.node(i).disk().SetLittleSpace(1u << 20);
  cluster.RunFor(10s);
  EXPECT_EQ(cluster.On(cluster.tables().Write(cluster.orders, {{}, cluster.Order(5)}, cluster.tables().NewDeadline()))
                .error()
                .code,
            Errc::kReadOnly);
  EXPECT_EQ(cluster.Write(cluster.Order(0), table::WriteItem::Kind::kDelete), table::Written::Outcome::kDone);
  cluster.DeleteTable();
  cluster.RunFor(30s);
  EXPECT_FALSE(cluster.Stores(cluster.KeyOf(cluster.Order(1))));
  EXPECT_TRUE(Must(cluster.On(cluster.tables().Tasks(cluster.tables().NewDeadline()))).empty());
}

TEST(Tables, SizeIsCountedOnceTheTableIsAMinuteOld) {
  OrdersCluster cluster;
  for (int i = 0; i < 3; ++i) cluster.Write(cluster.Order(i));
  for (const uint64_t items : {0, 0, 3}) {
    EXPECT_EQ(cluster.tables().SizeOf(cluster.orders, 0).items, items);
    cluster.RunFor(61s);
  }
}

SimClusterConfig WithManyPartitions() {
  SimClusterConfig config = ConsistentCluster::Config(3);
  config.partitions = 256;
  config.service.membership.volume_mark_interval = 1h;  // The tests count messages.
  return config;
}

uint64_t CallsSent(OrdersCluster& cluster) {
  uint64_t calls = 0;
  for (size_t node = 0; node < cluster.size(); ++node)
    calls += ShardOf(cluster, node).context().metrics->forwards.value();
  return calls;
}

TEST(Tables, SizeIsCountedOnceForAllNodes) {
  OrdersCluster cluster(WithManyPartitions(), /*n_val=*/3);
  cluster.Write(cluster.Order(0));
  cluster.RunFor(61s);
  const uint64_t before = CallsSent(cluster);
  for (const uint64_t items : {0, 1}) {
    for (cluster.at = 0; cluster.at < cluster.size(); ++cluster.at)
      EXPECT_EQ(cluster.tables().SizeOf(cluster.orders, 0).items, items);
    cluster.RunFor(10s);
  }
  // Other nodes lead two thirds of the partitions.
  EXPECT_LT(CallsSent(cluster) - before, 256u);
}

TEST(Tables, ChangeOfTheCatalogCostsTheSameWithManyTables) {
  OrdersCluster cluster;
  int tables = 0;
  const auto bytes_of_a_change = [&](int earlier_tables) {
    const auto create = [&] {
      table::Definition definition = table::Orders();
      definition.name = "table" + std::to_string(++tables);
      Must(cluster.On(cluster.tables().Create(definition, cluster.tables().NewDeadline())));
    };
    while (tables < earlier_tables) create();
    cluster.RunFor(1min);
    const uint64_t before = cluster.network().counts().bytes;
    create();
    cluster.RunFor(6s);
    EXPECT_NE(ShardOf(cluster, 2).values().tables().Cached("table" + std::to_string(tables)), nullptr);
    return cluster.network().counts().bytes - before;
  };
  const uint64_t with_few = bytes_of_a_change(30);
  EXPECT_LT(bytes_of_a_change(300), 2 * with_few);
  EXPECT_GT(ShardOf(cluster, 2).values().tables().Cached("orders")->revision, cluster.orders->revision + 300);
}

TEST(Tables, ScanAsksTheLeadersOfOneNodeTogether) {
  OrdersCluster cluster(WithManyPartitions(), /*n_val=*/3);
  cluster.Write(cluster.Order(0));
  cluster.Scan();
  cluster.RunFor(1min);
  cluster.Scan();  // For a moment afterwards, no leader has to ask its followers.
  const uint64_t before = cluster.network().counts().messages;
  EXPECT_THAT(cluster.Scan(), ::testing::SizeIs(1));
  EXPECT_LT(cluster.network().counts().messages - before, 256u);
}

TEST(Tables, RestoreBuildsTheIndexesAgainAndRefusesANameInUse) {
  OrdersCluster cluster(kNoBug, 5);
  for (int i = 0; i < 20; ++i) cluster.Write(cluster.Order(i));
  const std::vector<table::Item> items = cluster.Scan();
  ASSERT_EQ(RunJob(cluster, 0, JobOf(BackupJob::Kind::kCreate)).state, BackupProgress::State::kDone);
  cluster.Write(cluster.Order(99));
  BackupJob restore = JobOf(BackupJob::Kind::kRestore);
  EXPECT_THAT(RunJob(cluster, 1, restore).gaps,
              ::testing::ElementsAre(::testing::HasSubstr("table orders: the name is in use")));
  restore.type = kTablesType;
  restore.bucket = "orders";
  EXPECT_EQ(RunJob(cluster, 1, restore).state, BackupProgress::State::kFailed);
  restore.as = "copy";
  EXPECT_THAT(RunJob(cluster, 1, restore).gaps, ::testing::IsEmpty());
  cluster.RunFor(1s);
  cluster.orders = Must(cluster.On(cluster.tables().Load("copy", cluster.tables().NewDeadline())));
  EXPECT_TRUE(cluster.orders->definition.settled());
  EXPECT_EQ(cluster.Scan(), items);
  for (const table::Index& index : cluster.orders->schema().indexes) EXPECT_EQ(cluster.Scan(&index), items);
}

}  // namespace
}  // namespace dynamo::sim
