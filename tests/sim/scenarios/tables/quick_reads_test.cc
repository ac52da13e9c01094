// Reads that a leader answers at once (rule 16 of docs/dev/consistent.md), and those of many partitions in one message.
#include <ranges>

#include "tests/sim/scenarios/tables/orders_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

class QuickCluster : public OrdersCluster {
 public:
  static constexpr uint32_t kPartitions = 64;

  explicit QuickCluster(std::string_view bug = kNoBug, ShardIndex shards = 1)
      : OrdersCluster(Config(bug, shards), /*n_val=*/3) {}

  static table::Item KeyWith(int number) {
    return table::ItemWith({{"pk", table::Text(std::to_string(number))}, {"sk", table::Text("k")}});
  }
  // Items that are only their keys. Every second one is written.
  std::vector<table::Item> WriteHalfOf(int count) {
    std::vector<table::Item> keys;
    for (int number = 0; number < count; ++number) {
      keys.push_back(KeyWith(number));
      if (number % 2 == 0) Write(keys.back());
    }
    return keys;
  }
  void ExpectHalfOf(const std::vector<table::Item>& keys, bool consistent) {
    const auto items = On(tables().GetEach(orders, keys, {}, consistent, tables().NewDeadline()));
    ASSERT_EQ(items.size(), keys.size());
    for (size_t i = 0; i < keys.size(); ++i)
      EXPECT_EQ(Must(items[i]).item, i % 2 == 0 ? std::optional(keys[i]) : std::nullopt) << i;
  }
  std::vector<table::Item> ScanPlainly() {
    return Must(On(ReadAllPages(&tables(), orders, {orders->layout.Segment(orders->schema(), nullptr)})));
  }
  // Afterwards all partitions have a leader that has caught up, and that a majority has just supported.
  void WarmUp() {
    ScanPlainly();
    RunFor(10s);
    ScanPlainly();
  }
  uint64_t SumOfNodes(const std::function<uint64_t(size_t)>& count) {
    uint64_t sum = 0;
    for (size_t i = 0; i < size(); ++i) sum += count(i);
    return sum;
  }
  uint64_t Forwards() {
    return SumOfNodes([this](size_t i) { return ShardOf(*this, i).context().metrics->forwards.value(); });
  }
  uint64_t Seeks() {
    return SumOfNodes([this](size_t i) { return node(i).disk().scans_of_names(); });
  }

 private:
  static SimClusterConfig Config(std::string_view bug, ShardIndex shards) {
    SimClusterConfig config = ConsistentCluster::Config(/*members=*/3);
    config.planted = bug;
    config.shards = shards;
    config.partitions = kPartitions;
    config.disk.memory_misses = 0;
    return config;
  }
};

std::optional<table::Item> GetPlainly(OrdersCluster& cluster, const table::Item& key) {
  table::Tables& tables = cluster.tables();
  return Must(cluster.On(tables.Get(cluster.orders, key, {}, /*consistent=*/false, tables.NewDeadline()))).item;
}

TEST(QuickReads, LeaderThatHasNotCaughtUpFetchesFirst) {
  TablesHoldOnlyWithout("read-at-once-before-catch-up", [](OrdersCluster& cluster) {
    const std::vector<size_t> walk = cluster.WalkOf(cluster.KeyOf(cluster.Order(0)));
    cluster.at = walk[1];
    cluster.Crash({walk[0]});
    for (int i = 0; i < 20; ++i) cluster.Write(cluster.Order(i));
    cluster.StartAll();
    cluster.RunFor(30s);
    return std::ranges::all_of(std::views::iota(0, 20),
                               [&cluster](int i) { return GetPlainly(cluster, cluster.Order(i)) == cluster.Order(i); });
  });
}

TEST(QuickReads, LeaderThatWasCutOffAsksTheOwnersFirst) {
  for (const std::string_view planted : {kNoBug, std::string_view("read-at-once-without-support")}) {
    QuickCluster cluster(planted);
    const table::Item key = cluster.KeyWith(0);
    const std::vector<size_t> walk = cluster.WalkOf(cluster.KeyOf(key));
    cluster.WarmUp();
    cluster.CutOff({walk[0]});
    cluster.at = walk[1];
    cluster.Write(key);
    cluster.RunFor(3s);
    cluster.network().HealAll();
    cluster.RunFor(3s);
    cluster.at = walk[0];
    EXPECT_EQ(GetPlainly(cluster, key) == key, planted == kNoBug) << planted;
  }
}

TEST(QuickReads, OnlyTheFirstOnesWaitForAMissingMajority) {
  for (const std::string_view planted : {kNoBug, std::string_view("plain-read-waits-again-for-majority")}) {
    QuickCluster cluster(planted, /*shards=*/2);
    cluster.WriteHalfOf(20);
    cluster.WarmUp();
    cluster.Crash({1, 2});
    EXPECT_EQ(cluster.ScanPlainly().size(), 10u);
    cluster.RunFor(3s);
    const TimePoint began = cluster.now();
    EXPECT_EQ(cluster.ScanPlainly().size(), 10u);
    EXPECT_EQ(cluster.now() - began < 500ms, planted == kNoBug) << planted;
  }
}

TEST(QuickReads, BatchTakesOneMessageForEachLeadingNode) {
  QuickCluster cluster;
  const std::vector<table::Item> keys = cluster.WriteHalfOf(50);
  cluster.WarmUp();
  const uint64_t before = cluster.Forwards();
  cluster.ExpectHalfOf(keys, /*consistent=*/false);
  EXPECT_EQ(cluster.Forwards() - before, 2u);
}

TEST(QuickReads, BatchFindsTheNextLeadersOfASilentNode) {
  for (const bool consistent : {false, true}) {
    QuickCluster cluster(kNoBug, /*shards=*/2);
    const std::vector<table::Item> keys = cluster.WriteHalfOf(50);
    cluster.WarmUp();
    cluster.ExpectHalfOf(keys, consistent);
    cluster.CutOff({1});
    cluster.ExpectHalfOf(keys, consistent);
  }
}

TEST(QuickReads, ScanPassesOverEmptyPartitionsWithFewSeeks) {
  QuickCluster cluster;
  cluster.WarmUp();
  const uint64_t before = cluster.Seeks();
  EXPECT_TRUE(cluster.ScanPlainly().empty());
  EXPECT_LE(cluster.Seeks() - before, QuickCluster::kPartitions / 3);
}

TEST(QuickReads, ScanFindsTheItemsBetweenEmptyPartitions) {
  for (const std::string_view planted : {kNoBug, std::string_view("next-name-taken-for-absent")}) {
    QuickCluster cluster(planted);
    cluster.WriteHalfOf(20);
    cluster.WarmUp();
    EXPECT_EQ(cluster.ScanPlainly().size() == 10, planted == kNoBug) << planted;
  }
}

}  // namespace
}  // namespace dynamo::sim
