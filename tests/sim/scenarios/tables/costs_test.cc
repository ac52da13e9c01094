// What a write costs all three nodes together, in counts that do not depend on the machine.
#include <iostream>

#include "node/env/async/task_group.h"
#include "tests/sim/scenarios/tables/logged_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

struct WriteCosts {
  double steps = 0, entries = 0, lookups = 0, scans = 0, handlers = 0, messages = 0;
};

class CountedTable : public OrdersCluster {
 public:
  explicit CountedTable(table::Schema schema, std::string_view bug = kNoBug) : OrdersCluster(Config(bug), /*n_val=*/3) {
    Must(On(tables().Create({"counted", std::move(schema)}, tables().NewDeadline())));
    table = Must(On(tables().Load("counted", tables().NewDeadline())));
    RunFor(10s);  // The nodes first look for items to convert.
  }

  // `items`: 0 for a PutItem, else those of a transaction on one partition key.
  WriteCosts CostsOfOne(int items = 0) {
    constexpr int kRounds = 20;
    for (int round = 0; round < kRounds; ++round) WriteMany(items);
    const WriteCosts before = Totals();
    for (int round = 0; round < kRounds; ++round) WriteMany(items);
    WriteCosts costs = Totals();
    for (const auto count : {&WriteCosts::steps, &WriteCosts::entries, &WriteCosts::lookups, &WriteCosts::scans,
                             &WriteCosts::handlers, &WriteCosts::messages})
      costs.*count = (costs.*count - before.*count) / (kRounds * kAtOnce);
    std::cout << fmt::format(
        "steps {:.2f}, entries {:.1f}, lookups {:.1f}, scans {:.2f}, handlers {:.1f}, messages {:.1f}\n", costs.steps,
        costs.entries, costs.lookups, costs.scans, costs.handlers, costs.messages);
    return costs;
  }

  void KeepWritingFor(Duration duration) {
    for (const TimePoint until = now() + duration; now() < until;) WriteMany(/*items=*/0);
  }
  // Whether the table's last index has an entry for each item so soon.
  bool IndexIsWholeAfter(Duration duration) {
    RunFor(duration);
    orders = table;
    return std::ssize(Scan(global())) == written_;
  }

  table::TablePtr table;

 private:
  static constexpr int kAtOnce = 16;

  static SimClusterConfig Config(std::string_view bug) {
    SimClusterConfig config = ConsistentCluster::Config(/*members=*/3);
    config.planted = bug;
    config.partitions = 64;
    config.disk.memory_misses = 0;
    config.service.membership.volume_mark_interval = std::chrono::hours(1);  // Marks follow the time, not the writes.
    return config;
  }

  table::WriteItem NextWrite(int part) const {
    const table::OwnedValue key = table::Text(std::to_string(written_));
    return {{},
            table::ItemWith({{"pk", key},
                             {"sk", table::Text(std::to_string(part))},
                             {"tag", key},
                             {"text", table::Text(std::string(1000, 'x'))}})};
  }

  void WriteMany(int items) {
    std::vector<Async<Result<table::Written>>> puts;
    std::vector<Async<Result<table::Transacted>>> transactions;
    for (int i = 0; i < kAtOnce; ++i, ++written_) {
      std::vector<table::TableWrite> writes;
      for (int part = 0; part < items; ++part) writes.push_back({table, NextWrite(part)});
      if (items == 0) puts.push_back(tables().Write(table, NextWrite(0), tables().NewDeadline()));
      if (items > 0)
        transactions.push_back(tables().Transact(writes, std::to_string(written_), tables().NewDeadline()));
    }
    for (const auto& done : On(AwaitAll(&node(at).scope(0), std::move(puts)))) Must(done);
    for (const auto& done : On(AwaitAll(&node(at).scope(0), std::move(transactions)))) Must(done);
  }

  WriteCosts Totals() {
    WriteCosts totals{.handlers = static_cast<double>(world().handlers()),
                      .messages = static_cast<double>(network().counts().messages)};
    for (size_t i = 0; i < size(); ++i) {
      SimDisk& disk = node(i).disk();
      totals.steps += static_cast<double>(ShardOf(*this, i).context().metrics->steps_decided.value());
      for (const ColumnFamily family : {ColumnFamily::kObjects, ColumnFamily::kNames, ColumnFamily::kMeta})
        totals.entries += static_cast<double>(disk.written_ops(family));
      totals.lookups += static_cast<double>(disk.lookups());
      totals.scans += static_cast<double>(disk.scans_of_names());
    }
    return totals;
  }

  int written_ = 0;
};

const table::KeySchema kKeyWithSort{{"pk"}, {"sk", table::Type::kString, true}};

TEST(WriteCosts, OfAPutItem) {
  const WriteCosts costs = CountedTable({.key = kKeyWithSort}).CostsOfOne();
  EXPECT_LE(costs.steps, 1);
  EXPECT_LE(costs.entries, 13.5);
  EXPECT_LE(costs.lookups, 6.1);  // Each owner looks for a copy, and then for a tombstone or a large item.
  EXPECT_LE(costs.handlers, 18);
  EXPECT_LE(costs.messages, 9);
  EXPECT_EQ(costs.scans, 0);
}

TEST(WriteCosts, RelayDoesNotReadItsFeed) {
  EXPECT_LE(CountedTable({.key = kKeyWithSort, .indexes = {table::ByTag()}}).CostsOfOne().scans, 0.2);
  EXPECT_LE(CountedTable({.key = kKeyWithSort, .stream = table::WithBothImages("all")}).CostsOfOne().scans, 0.2);
}

TEST(WriteCosts, UnderLoadDeliveriesShareTheStepsOfClients) {
  CountedTable cluster({.key = kKeyWithSort, .indexes = {table::ByTag()}});
  cluster.KeepWritingFor(2s);
  const WriteCosts costs = cluster.CostsOfOne();
  EXPECT_LE(costs.steps, 1.3);
  EXPECT_LE(costs.entries, 31);
}

TEST(WriteCosts, DeliveryThatFindsNoStepToShareGetsItsOwn) {
  for (const std::string_view planted : {kNoBug, std::string_view("lazy-change-waits-for-good")}) {
    CountedTable cluster({.key = kKeyWithSort, .indexes = {table::ByTag()}}, planted);
    cluster.KeepWritingFor(2s);
    EXPECT_EQ(cluster.IndexIsWholeAfter(250ms), planted == kNoBug) << planted;
  }
}

TEST(WriteCosts, WithoutLoadNoDeliveryWaits) {
  OrdersCluster cluster;
  cluster.Write(cluster.Order(1));
  cluster.RunFor(3s);
  cluster.Write(cluster.Order(2));
  cluster.RunFor(40ms);
  EXPECT_TRUE(cluster.Stores(cluster.KeyOf(cluster.Order(2), cluster.global())));
}

TEST(WriteCosts, IdleLogStoresNoObjectForAPartition) {
  SimClusterConfig config = LoggedCluster::Config();
  config.partitions = 64;
  LoggedCluster cluster(config);
  cluster.StartLog();
  cluster.RunFor(10s);
  const uint64_t before = cluster.node(0).disk().written_ops(ColumnFamily::kObjects);
  cluster.Logged();
  cluster.RunFor(10s);
  EXPECT_LT(cluster.node(0).disk().written_ops(ColumnFamily::kObjects) - before, config.partitions);
}

TEST(WriteCosts, TransactionInOnePartitionTakesOneStepBesideThatOfItsToken) {
  EXPECT_LE(CountedTable({.key = kKeyWithSort}).CostsOfOne(/*items=*/2).steps, 2);
}

TEST(WriteCosts, ItemWithoutASortKeyIsStoredOnceAndScanned) {
  for (const bool has_sort_key : {true, false}) {
    CountedTable cluster({.key = has_sort_key ? kKeyWithSort : table::KeySchema{{"pk"}}});
    cluster.CostsOfOne();
    cluster.orders = cluster.table;
    const std::vector<table::Item> items = cluster.Scan();
    EXPECT_EQ(std::set(items.begin(), items.end()).size(), 640);
    size_t bytes = 0;
    for (const auto& [key, value] : cluster.node(0).disk().applied(ColumnFamily::kNames)) bytes += value.size();
    EXPECT_EQ(bytes > 500 * items.size(), has_sort_key) << bytes;
  }
}

TEST(WriteCosts, RelayReadsAnEntryThatIsTooLargeForItsMemory) {
  TablesHoldOnlyWithout("tail-gap-ignored", [](OrdersCluster& cluster) {
    for (const int number : {1, 2, 3}) {
      cluster.Write(cluster.Order(number, "tag", number == 2 ? 300'000 : 1));
      cluster.RunFor(2s);
    }
    return cluster.Scan(cluster.global()).size() == 3;
  });
}

}  // namespace
}  // namespace dynamo::sim
