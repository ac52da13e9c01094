// Rules 25 to 27 of docs/dev/tables.md, and the splits that load causes.
#include "node/core/table/stream_shards.h"
#include "tests/sim/scenarios/tables/orders_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

// Returns the definition from before.
table::TablePtr ChangeStream(OrdersCluster& cluster, const std::function<void(std::optional<table::Stream>&)>& change) {
  table::Definition next = cluster.orders->definition;
  change(next.schema.stream);
  Must(cluster.On(cluster.tables().Replace(cluster.orders, next, cluster.tables().NewDeadline())));
  return std::exchange(cluster.orders,
                       Must(cluster.On(cluster.tables().Load("orders", cluster.tables().NewDeadline()))));
}

void BeginStream(OrdersCluster& cluster, const std::string& label = "first") {
  ChangeStream(cluster, [&label](auto& stream) { stream = table::WithBothImages(label); });
}

table::TablePtr SplitInto(OrdersCluster& cluster, uint32_t shards) {
  return ChangeStream(cluster, [shards](auto& stream) { EXPECT_TRUE(table::SplitStream(shards, 0, &*stream)); });
}

table::StreamEntry EntryOfStream(OrdersCluster& cluster) {
  const std::string name = "orders/" + cluster.orders->schema().stream->label;
  return Must(cluster.On(cluster.tables().LoadStream(name, cluster.tables().NewDeadline())));
}

// nullopt: the records of an item are out of order.
std::optional<size_t> CountRecords(OrdersCluster& cluster) {
  const auto records =
      cluster.On(ReadWholeStream(&cluster.tables(), "orders/" + cluster.orders->schema().stream->label));
  return records ? std::optional(records->size()) : std::nullopt;
}

table::Item WithTag(const table::Item& item, const std::string& tag) {
  const table::OwnedValue key = table::Text(table::TextIn(item, "pk"));
  return table::ItemWith({{"pk", key}, {"sk", key}, {"tag", table::Text(tag)}});
}

TEST(Splits, EachItemGoesToAChildOfItsEarlierShard) {
  for (const uint32_t first : {1U, 3U, 64U}) {
    table::Stream stream = table::WithBothImages("first", first);
    for (table::Revision revision = 1; table::SplitStream(revision % 2 == 0 ? 128 : 3 * first, 0, &stream);
         ++revision) {
      stream.splits.back().since = revision;
      for (uint32_t prefix = 0; prefix < kPrefixes; ++prefix) {
        const uint32_t child = table::ShardOfRecord(stream, prefix, revision);
        ASSERT_EQ(table::ParentOfShard(stream, child), table::ShardOfRecord(stream, prefix, revision - 1));
      }
    }
    EXPECT_GE(table::CountNewestShards(stream), table::kWantedShardsMax);
  }
}

// Nodes with the old and the new definition take turns in a partition whose fence is not yet raised.
TEST(Splits, KeepTheRecordsOfAnItemInOrder) {
  const auto holds = [](OrdersCluster& cluster) {
    BeginStream(cluster);
    const table::Item item = cluster.CutAnItemFromTheCatalog();
    const table::TablePtr older = SplitInto(cluster, 4);
    cluster.at = cluster.WalkOf(cluster.KeyOf(item))[0];
    for (const std::string round : {"a", "b"}) {
      cluster.Write(WithTag(item, "new " + round));
      Must(cluster.On(
          cluster.tables().Write(older, {{}, WithTag(item, "old " + round)}, cluster.tables().NewDeadline())));
    }
    cluster.network().HealAll();
    cluster.RunFor(30s);
    cluster.Write(WithTag(item, "last"));
    cluster.RunFor(1s);
    return CountRecords(cluster) == 5 && table::CountListedShards(EntryOfStream(cluster)) == 5;
  };
  TablesHoldOnlyWithout("split-ignores-fence", holds, /*n_val=*/1);
}

// The second of three records of an item waits for the parent, and the third goes to a child.
bool ReaderWaitsForTheParent(OrdersCluster& cluster) {
  const table::Item item = cluster.CutAnItemFromTheCatalog();
  cluster.network().HealAll();
  // The catalog, the item and the parent are on three nodes.
  const size_t source = cluster.WalkOf(cluster.KeyOf(item))[0];
  const size_t target = 3 - source - cluster.at;
  for (std::string label = "first";; label += '+') {
    BeginStream(cluster, label);
    const table::KeyName parent = cluster.orders->layout.Shard(cluster.orders->schema().stream->id, 0);
    if (cluster.WalkOf({kTablesType, parent.bucket, parent.key})[0] == target) break;
    ChangeStream(cluster, [](auto& stream) { stream->state = table::State::kDeleting; });
  }
  cluster.Write(WithTag(item, "first"));
  cluster.RunFor(1s);
  cluster.CutLink(source, target);
  cluster.Write(WithTag(item, "second"));
  SplitInto(cluster, 4);
  cluster.RunFor(5s);
  cluster.Write(WithTag(item, "third"));
  cluster.RunFor(5s);
  const bool waits = table::CountListedShards(EntryOfStream(cluster)) == 1 && CountRecords(cluster) == 1;
  cluster.network().HealAll();
  cluster.RunFor(30s);
  return waits && CountRecords(cluster) == 3 && table::IsShardClosed(EntryOfStream(cluster), 0);
}

TEST(Splits, ChildIsReadOnlyAfterTheLastRecordOfItsParent) {
  for (const std::string_view bug : {"parent-closed-before-feeds", "child-listed-before-parent-closes"})
    TablesHoldOnlyWithout(bug, ReaderWaitsForTheParent, /*n_val=*/1);
}

TEST(Splits, FollowTheLoadUpToWhatTheMembersCanUse) {
  SimClusterConfig config = ConsistentCluster::Config(/*members=*/3);
  config.service.stream_split_records_per_second = 2;
  OrdersCluster cluster(config, /*n_val=*/3);
  BeginStream(cluster);
  size_t written = 0;
  const auto shards_after = [&](Duration pause, int writes) {
    for (int i = 0; i < writes; ++i) {
      cluster.Write(table::ItemWith({{"pk", table::Text(std::to_string(++written % 50))},
                                     {"sk", table::Text("k")},
                                     {"tag", table::Text(std::to_string(written))}}));
      cluster.RunFor(pause);
    }
    return table::CountNewestShards(EntryOfStream(cluster).stream);
  };
  EXPECT_EQ(shards_after(1s, 30), 1);
  EXPECT_EQ(shards_after(10ms, 1500), 8);
  cluster.RunFor(10s);
  EXPECT_EQ(CountRecords(cluster), written);
}

}  // namespace
}  // namespace dynamo::sim
