// Rules 10 and 11 of docs/dev/tables.md, and the trimming of streams.
#include "node/service/consistent/decided_objects.h"
#include "node/service/consistent/group.h"
#include "tests/sim/scenarios/tables/orders_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

// Enables or disables the stream, and returns the definition from before.
table::TablePtr SwitchStream(OrdersCluster& cluster, const std::string& label = "first") {
  table::Definition next = cluster.orders->definition;
  if (next.schema.stream) next.schema.stream->state = table::State::kDeleting;
  if (!next.schema.stream) next.schema.stream = table::WithBothImages(label);
  Must(cluster.On(cluster.tables().Replace(cluster.orders, next, cluster.tables().NewDeadline())));
  return std::exchange(cluster.orders,
                       Must(cluster.On(cluster.tables().Load("orders", cluster.tables().NewDeadline()))));
}

ObjectKey KeyOfFirstShard(const OrdersCluster& cluster) {
  const table::KeyName shard = cluster.orders->layout.Shard(cluster.orders->schema().stream->id, 0);
  return {kTablesType, shard.bucket, shard.key};
}

// Nodes with the old and the new definition take turns in a partition whose fence is not yet raised.
bool SwitchLeavesNoGap(OrdersCluster& cluster) {
  const table::Item item = cluster.CutAnItemFromTheCatalog();
  const table::TablePtr older = SwitchStream(cluster);
  cluster.at = cluster.WalkOf(cluster.KeyOf(item))[0];
  for (int round = 0; round < 2; ++round) {
    cluster.Write(item);
    Must(cluster.On(
        cluster.tables().Write(older, {table::WriteItem::Kind::kDelete, item}, cluster.tables().NewDeadline())));
  }
  cluster.network().HealAll();
  cluster.RunFor(30s);
  return cluster.On(ReadWholeStream(&cluster.tables(), "orders/first")).has_value();
}

TEST(Streams, LargeRecordOfADeletionStaysOffTheFullDiskOfItsItem) {
  for (const size_t bytes : {100, 100'000}) {
    OrdersCluster cluster(kNoBug, 3, /*n_val=*/1);
    SwitchStream(cluster);
    table::Item item;
    for (std::string key = "k";
         item.empty() || cluster.WalkOf(cluster.KeyOf(item))[0] == cluster.WalkOf(KeyOfFirstShard(cluster))[0];
         key += 'k')
      item = table::ItemWith(
          {{"pk", table::Text(key)}, {"sk", table::Text(key)}, {"text", table::Text(std::string(bytes, 'x'))}});
    cluster.Write(item);
    cluster.node(cluster.WalkOf(cluster.KeyOf(item))[0]).disk().SetLittleSpace(1u << 20);
    cluster.RunFor(2s);
    const auto deleted = cluster.On(cluster.tables().Write(cluster.orders, {table::WriteItem::Kind::kDelete, item},
                                                           cluster.tables().NewDeadline()));
    EXPECT_EQ(deleted.has_value(), bytes == 100);
  }
}

TEST(Streams, BeginAndEndWithoutAGap) {
  TablesHoldOnlyWithout("record-before-fence", SwitchLeavesNoGap, /*n_val=*/1);
  const auto ends = [](OrdersCluster& cluster) {
    SwitchStream(cluster);
    return SwitchLeavesNoGap(cluster);
  };
  TablesHoldOnlyWithout("no-record-before-fence", ends, /*n_val=*/1);
}

TEST(Streams, ShardEndsOnlyAfterItsLastRecord) {
  const auto holds = [](OrdersCluster& cluster) {
    SwitchStream(cluster);
    const table::Item item = cluster.CutAnItemFromTheCatalog();
    cluster.network().HealAll();
    // The catalog, the item and the shard are on three nodes.
    const size_t source = cluster.WalkOf(cluster.KeyOf(item))[0], target = 3 - source - cluster.at;
    std::string label = "first";
    while (cluster.WalkOf(KeyOfFirstShard(cluster))[0] != target) {
      SwitchStream(cluster);
      SwitchStream(cluster, label += '+');
    }
    cluster.CutLink(source, target);
    cluster.Write(item);
    SwitchStream(cluster);
    const auto page_after = [&](Duration wait) {
      cluster.RunFor(wait);
      return Must(cluster.On(cluster.tables().ReadShard({"orders", label}, 10, cluster.tables().NewDeadline())));
    };
    const table::ShardPage early = page_after(5s);
    cluster.network().HealAll();
    const table::ShardPage last = page_after(30s);
    return early.records.empty() && early.next && last.records.size() == 1 && !last.next;
  };
  TablesHoldOnlyWithout("stream-closed-before-feeds", holds, /*n_val=*/1);
}

TEST(Streams, RecordsAndTokensOutlastAJumpOfAllClocks) {
  for (const Duration jump : {-48h, 48h}) {
    OrdersCluster cluster;
    SwitchStream(cluster);
    const auto transact = [&] {
      return Must(cluster.On(cluster.tables().Transact({{cluster.orders, {{}, cluster.Order(1)}}}, "token",
                                                       cluster.tables().NewDeadline())))
          .outcome;
    };
    const auto records = [&] { return Must(cluster.On(ReadWholeStream(&cluster.tables(), "orders/first"))).size(); };
    transact();
    cluster.RunFor(1s);
    for (size_t node = 0; node < cluster.size(); ++node) cluster.node(node).SetSkew(jump);
    cluster.RunFor(110s);
    EXPECT_EQ(records(), 1);
    cluster.RunFor(190s);
    EXPECT_EQ(records(), 0);
    EXPECT_EQ(transact(), table::Transacted::Outcome::kRepeated);
  }
}

TEST(Streams, RecordsAndTokensOutlastASlowClockOfTwoAndAShortJump) {
  for (const bool jumps : {false, true}) {
    OrdersCluster cluster;
    SwitchStream(cluster);
    const auto transact = [&] {
      return Must(cluster.On(cluster.tables().Transact({{cluster.orders, {{}, cluster.Order(1)}}}, "token",
                                                       cluster.tables().NewDeadline())))
          .outcome;
    };
    for (size_t node = 0; jumps && node < cluster.size(); ++node) cluster.node(node).SetSkew(-48h);
    cluster.RunFor(3s);
    transact();
    cluster.RunFor(2s);
    for (size_t node = 0; node < cluster.size(); ++node) {
      cluster.node(node).SetSkew(!jumps && node == 1 ? -48h : 0h);
      if (!jumps) cluster.node(node).Crash();
      if (!jumps && node < 2) cluster.node(node).Start();
    }
    cluster.RunFor(100s);
    EXPECT_EQ(Must(cluster.On(ReadWholeStream(&cluster.tables(), "orders/first"))).size(), 1) << jumps;
    EXPECT_EQ(transact(), table::Transacted::Outcome::kRepeated) << jumps;
  }
}

TEST(Streams, TokensThatASlowClockOfTwoHasStampedOutlastTheReturnOfTheThird) {
  OrdersCluster cluster;
  const auto expect_all = [&](table::Transacted::Outcome outcome) {
    for (int i = 0; i < 20; ++i)
      EXPECT_EQ(Must(cluster.On(cluster.tables().Transact({{cluster.orders, {{}, cluster.Order(i)}}}, std::to_string(i),
                                                          cluster.tables().NewDeadline())))
                    .outcome,
                outcome);
  };
  for (const size_t node : {1U, 2U}) cluster.node(node).Crash();
  cluster.node(1).SetSkew(-2h);
  cluster.node(1).Start();
  cluster.RunFor(20s);
  expect_all(table::Transacted::Outcome::kCommitted);
  cluster.node(2).Start();
  cluster.RunFor(150s);
  expect_all(table::Transacted::Outcome::kRepeated);
}

TEST(Streams, KeepRecordsForTheRetentionAndLeaveNothingAfterTheirTable) {
  OrdersCluster cluster;
  SwitchStream(cluster);
  const auto read = [&](table::StreamPosition from) {
    return cluster.On(cluster.tables().ReadShard({"orders", "first", 0, from}, 10, cluster.tables().NewDeadline()));
  };
  const table::StreamPosition after_nothing = Must(read({})).next.value();
  cluster.Write(cluster.Order(1));
  cluster.RunFor(115s);
  const table::StreamPosition first = Must(read({})).records.at(0).first;
  cluster.Write(cluster.Order(2));
  cluster.DeleteTable();
  cluster.RunFor(40s);
  EXPECT_TRUE(Must(read(first)).trimmed);
  EXPECT_TRUE(Must(read(after_nothing)).trimmed);
  EXPECT_EQ(Must(read({})).records.at(0).second.new_image, cluster.Order(2));
  EXPECT_TRUE(cluster.Stores(KeyOfFirstShard(cluster)));
  cluster.RunFor(130s);
  EXPECT_EQ(read({}).error().code, Errc::kNotFound);
  EXPECT_FALSE(cluster.Stores(KeyOfFirstShard(cluster)));
}

TEST(Streams, DeletedFloorIsNotReapedBeforeARecordThatArrivesLate) {
  TablesHoldOnlyWithout("floor-reaped-before-entries", [](OrdersCluster& cluster) {
    SwitchStream(cluster);
    cluster.Write(cluster.Order(1));
    cluster.RunFor(10s);
    const auto shard =
        Must(cluster.On(cluster.tables().ReadShard({"orders", "first", 0, {}}, 1, cluster.tables().NewDeadline())));
    const KeyPtr floor = PlaceOnRing(KeyOfFirstShard(cluster), *cluster.NewestTopology());
    const ObjectKey record{kTablesType, floor->key.bucket,
                           table::KeyInShard(floor->key.key, shard.records.at(0).first)};
    const auto late = std::make_shared<Bytes>();
    consistent::AppendObject({record.bucket, record.key}, *cluster.StoredAt(0, record), late.get());
    EXPECT_TRUE(cluster.RunUntil([&] { return cluster.StoredAt(0, record) == nullptr; }, 5min));
    cluster.DeleteTable();
    EXPECT_TRUE(cluster.RunUntil([&] { return !cluster.Stores(floor->key); }, 5min));

    consistent::Groups& groups = ShardOf(cluster, 0).groups();
    consistent::Group& group = groups.Of({kTablesType, floor->partition});
    for (int step = 0; step < 3; ++step) Must(cluster.On(group.sender.Run({}, cluster.tables().NewDeadline())));
    EXPECT_TRUE(cluster.On(groups.MayReap(floor)));
    Must(cluster.On(consistent::MergeDecided(&group.context, late, std::nullopt, {})));
    const bool waits = !cluster.On(groups.MayReap(floor));
    cluster.RunFor(5s);
    return waits && cluster.On(groups.MayReap(floor));
  });
}

}  // namespace
}  // namespace dynamo::sim
