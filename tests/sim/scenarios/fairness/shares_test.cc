// Tenants take turns wherever requests wait, and only the one that overflows is refused.
#include <gtest/gtest.h>

#include <array>

#include "tests/sim/scenarios/tables/orders_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

// Clients that each send one request after the other, until the cluster ends.
struct Team {
  using Send = std::function<Async<Status>(size_t client)>;

  Team(TestCluster* at, size_t clients, Send request) : cluster(at), send(std::move(request)) {
    for (size_t client = 0; client < clients; ++client) cluster->clients().Spawn(Repeat(client));
  }
  Async<> Repeat(size_t client) {
    for (;;) {
      const TimePoint began = cluster->now();
      const Status done = co_await send(client);
      ++(done ? answered : failed);
      longest = std::max(longest, cluster->now() - began);
      if (!done) co_await SleepUntil(cluster->clients(), cluster->client_clock(), cluster->client_clock().Now() + 20ms);
    }
  }

  TestCluster* cluster;
  Send send;
  int answered = 0, failed = 0;
  Duration longest{0};
};

Async<Status> PutObject(TestCluster* cluster, size_t at, ObjectKey key, size_t bytes) {
  PutRequest put;
  put.key = std::move(key);
  put.content.value = std::string(bytes, 'x');
  co_return (co_await cluster->Put(at, std::move(put), 1min)).map([](const PutReply&) {});
}

Async<Status> PutItem(table::TableHandler* tables, table::TablePtr table, table::WriteItem write) {
  co_return (co_await tables->Write(std::move(table), std::move(write), tables->NewDeadline())).map([](const auto&) {});
}

// In the partition of `beside`.
ObjectKey KeyBeside(TestCluster& cluster, const ObjectKey& beside, const std::string& bucket) {
  const auto partition = [&](const ObjectKey& key) { return PlaceOnRing(key, *cluster.NewestTopology())->partition; };
  ObjectKey key{beside.type, bucket, "0"};
  for (int number = 1; key == beside || partition(key) != partition(beside); ++number) key.key = std::to_string(number);
  return key;
}

SimClusterConfig WithShortQueues() {
  SimClusterConfig config = ConsistentCluster::Config(3);
  config.service.key_waiters_max = 128;
  config.service.requests_in_flight_max = 64;
  config.disk.sync_min = config.disk.sync_max = 2ms;
  config.disk.memtable_min = config.disk.memtable_max = 500us;
  return config;
}

TEST(FairShares, AHotKeyShedsOnlyRequestsOfItsOwnBucket) {
  for (const char* type : {"seats", "lww"}) {
    for (const bool shares_bucket : {false, true}) {
      ConsistentCluster cluster(WithShortQueues());
      const ObjectKey hot{type, "hot", "key"}, other = KeyBeside(cluster, hot, shares_bucket ? "hot" : "other");
      const Team neighbour(&cluster, 600, [&](size_t client) { return PutObject(&cluster, client % 3, hot, 20'000); });
      const Team victim(&cluster, 3, [&](size_t client) { return PutObject(&cluster, client, other, 100); });
      cluster.RunFor(300ms);
      EXPECT_GT(neighbour.failed, 0) << type;
      EXPECT_EQ(victim.failed > 0, shares_bucket) << type;
      EXPECT_GT(shares_bucket ? neighbour.answered : victim.answered, 20) << type;
    }
  }
}

TEST(FairShares, AHotItemDelaysAnotherTableByFewSteps) {
  for (const bool returns_items : {false, true}) {
    OrdersCluster cluster(WithShortQueues(), 3);
    const auto create = [&](const char* name) {
      Must(
          cluster.On(cluster.tables().Create({name, {0, table::Orders().schema.key}}, cluster.tables().NewDeadline())));
      return Must(cluster.On(cluster.tables().Load(name, cluster.tables().NewDeadline())));
    };
    const table::TablePtr hot = create("hot"), other = create("other");
    const auto partition = [](const table::TablePtr& table, const table::Item& item) {
      const table::KeyName name = table->layout.NameOf(table->schema(), nullptr, item).value();
      return PartitionIn(name.bucket, name.key);
    };
    table::WriteItem large{table::WriteItem::Kind::kPut, OrdersCluster::Order(0, "tag", 100'000)}, small = large;
    if (returns_items) large.returns = table::WriteItem::Returns::kAllOld;
    for (std::string key = "k"; small.item == large.item || partition(other, small.item) != partition(hot, large.item);
         key += 'k')
      small.item = table::ItemWith({{"pk", table::Text(key)}, {"sk", table::Text(key)}});
    const auto sending = [&](const table::TablePtr& table, const table::WriteItem& write) {
      return [&](size_t client) {
        return cluster.OnTables(
            client % 3, [&](table::TableHandler* tables) { return PutItem(tables, table, write); }, 1min);
      };
    };
    cluster.RunFor(5s);  // The partitions of the new tables elect their leaders.
    const Team neighbour(&cluster, 300, sending(hot, large)), victim(&cluster, 3, sending(other, small));
    cluster.RunFor(300ms);
    EXPECT_GT(neighbour.failed, 0);
    EXPECT_GT(victim.answered, 30);
    EXPECT_EQ(victim.failed, 0);
    EXPECT_LT(victim.longest, 30ms);
  }
}

TEST(FairShares, ALeaderGivesBusyBucketsEqualBytes) {
  SimClusterConfig config = ConsistentCluster::Config(3);
  config.disk.sync_min = config.disk.sync_max = 5ms;
  ConsistentCluster cluster(config);
  constexpr size_t kSmall = 30'000, kLarge = 120'000;
  const ObjectKey small{"seats", "small", "key"}, large = KeyBeside(cluster, small, "large");
  const size_t leader = cluster.WalkOf(small)[0];
  const Team few(&cluster, 60, [&](size_t) { return PutObject(&cluster, leader, small, kSmall); });
  const Team many(&cluster, 240, [&](size_t) { return PutObject(&cluster, leader, large, kLarge); });
  cluster.RunFor(1s);
  EXPECT_EQ(few.failed + many.failed, 0);
  EXPECT_NEAR(1.0 * few.answered * kSmall / (1.0 * many.answered * kLarge), 1, 0.15) << few.answered;
}

Async<Status> UseRoom(TestCluster* cluster, MemoryQuota* room, Tenant tenant, size_t bytes) {
  cluster->clients().trace().tenant = tenant;
  const Result<MemoryQuota::Share> share = co_await room->Await(bytes, cluster->client_clock().Now() + 1h);
  co_await SleepUntil(cluster->clients(), cluster->client_clock(), cluster->client_clock().Now() + 1ms);
  co_return share.map([](const auto&) {});
}

TEST(FairShares, ARoomGivesTenantsEqualBytes) {
  constexpr size_t kMiB = 1u << 20;
  TestCluster cluster{SimClusterConfig()};
  MemoryQuota room(&cluster.clients(), &cluster.client_clock(), 4 * kMiB);
  const Team many(&cluster, 100, [&](size_t) { return UseRoom(&cluster, &room, Tenant{1}, 4 * kMiB); });
  const Team few(&cluster, 10, [&](size_t) { return UseRoom(&cluster, &room, Tenant{2}, kMiB); });
  cluster.RunFor(1s);
  EXPECT_GT(many.answered, 100);
  EXPECT_NEAR(few.answered, 4 * many.answered, 12);
}

Async<std::shared_ptr<PhaseTimes>> MeasuredPut(TestCluster* cluster, size_t at, ObjectKey key, size_t bytes) {
  PutRequest put;
  put.key = std::move(key);
  put.content.value = std::string(bytes, 'x');
  const Trace trace = cluster->node(at).scope(0).trace() = Trace::Measured();
  Must(co_await cluster->node(at).service().requests(0).Put(std::move(put)));
  co_return trace.times;
}

TEST(Phases, ReachTheNodeOfTheClientFromOtherNodesAndShards) {
  for (const auto& [type, phase] : {std::pair("seats", Phase::kQueue), std::pair("lww", Phase::kLock)}) {
    SimClusterConfig config = ConsistentCluster::Config(4);
    config.shards = 2;
    config.disk.memtable_min = config.disk.memtable_max = 1ms;
    ConsistentCluster cluster(config);
    const ObjectKey hot{type, "hot", "key"};
    const std::vector<size_t> walk = cluster.WalkOf(hot);
    const Team neighbour(&cluster, 150,
                         [&](size_t client) { return PutObject(&cluster, walk[client % 3], hot, 50'000); });
    cluster.RunFor(100ms);
    for (const size_t at : {walk[0], walk[3]}) {
      const TimePoint began = cluster.now();
      const auto times = cluster.world().Await(cluster.node(at).scope(0), MeasuredPut(&cluster, at, hot, 100));
      EXPECT_GT(times->Of(phase), (cluster.now() - began) / 2) << type;
      EXPECT_LT(times->Of(phase), cluster.now() - began) << type;
    }
  }
}

}  // namespace
}  // namespace dynamo::sim
