// Tables at their edges: the largest items, repeated losses, and backups beside deletions.
#include <gmock/gmock.h>

#include "node/protocol/backup_files.h"
#include "tests/sim/scenarios/backup/backup_jobs.h"
#include "tests/sim/scenarios/tables/orders_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

void CreateAndUse(OrdersCluster& cluster, table::Definition definition) {
  Must(cluster.On(cluster.tables().Create(definition, cluster.tables().NewDeadline())));
  cluster.orders = Must(cluster.On(cluster.tables().Load(definition.name, cluster.tables().NewDeadline())));
}

TEST(TableLimits, TheLargestItemReachesTwentyIndexesInOnePartition) {
  TablesHoldOnlyWithout("entry-is-not-divided", [](OrdersCluster& cluster) {
    table::Definition wide{"wide", {0, table::Orders().schema.key}};
    std::map<std::string, table::OwnedValue> item{{"pk", table::Text("k")}, {"sk", table::Text("k")}};
    for (int i = 0; i < 20; ++i)
      wide.schema.indexes.push_back({0, fmt::format("by{}", i), true, {{fmt::format("g{}", i)}}, true});
    wide.schema.stream = table::WithBothImages("stream");
    CreateAndUse(cluster, wide);
    const table::Schema& schema = cluster.orders->schema();
    for (const table::Index& index : schema.indexes) {
      for (int i = 0; i == 0 || PartitionIn(cluster.KeyOf(table::ItemWith(item), &index).bucket,
                                            cluster.KeyOf(table::ItemWith(item), &index).key) != 0;
           ++i)
        item[index.key.front().name] = table::Text(std::to_string(i));
    }
    item["list"] = table::LargestList();
    cluster.Write(table::ItemWith(item));
    item["changed"] = table::Text("");
    Must(cluster.On(cluster.tables().Transact({{cluster.orders, {table::WriteItem::Kind::kPut, table::ItemWith(item)}}},
                                              "", cluster.tables().NewDeadline())));
    cluster.RunFor(20s);
    return std::ranges::all_of(schema.indexes, [&](const table::Index& index) {
      return cluster.Scan(&index) == std::vector{table::ItemWith(item)};
    });
  });
}

TEST(TableLimits, IndexesFollowAfterTheSecondTotalLossOfTheirSources) {
  for (const std::string_view bug : {kNoBug, std::string_view("loss-begins-no-era")}) {
    OrdersCluster cluster(bug, /*members=*/3, /*n_val=*/1, /*spares=*/2);
    const table::KeyName catalog = cluster.orders->layout.CatalogHead();
    cluster.at = cluster.WalkOf({kTablesType, catalog.bucket, catalog.key})[0];
    size_t lost = (cluster.at + 1) % 3, indexed = 0;
    for (const int items : {400, 40}) {
      const size_t spare = items == 400 ? 3 : 4;
      const NodeId id = cluster.IdOf(lost);
      const auto topology = cluster.NewestTopology();
      AcceptLoss loss{{topology->cluster, {id}, "ada", 0}, {}};
      for (PartitionId partition = 0; partition < topology->partitions; ++partition) {
        if (topology->current.owner(partition) == id) loss.partitions.push_back(partition);
      }
      cluster.Crash({std::exchange(lost, spare)});
      cluster.Decide(ReplaceMember{id, cluster.MemberOf(spare)});
      cluster.Decide(loss);
      ASSERT_EQ(cluster.AwaitRest(), "");
      CreateAndUse(cluster, {fmt::format("after{}", items), {0, {{"pk"}}, {table::ByTag()}}});
      for (int i = 0; i < items; ++i)
        cluster.Write(
            table::ItemWith({{"pk", table::Text(std::to_string(i))}, {"tag", table::Text(std::to_string(i))}}));
      cluster.RunFor(5s);
      indexed = cluster.Scan(cluster.global()).size();
    }
    EXPECT_EQ(indexed == 40, bug == kNoBug) << indexed;
  }
}

// As in a backup whose reader was dropped, or in one of release 0.2.0.
void RemoveCuts(OrdersCluster* cluster) {
  for (auto& [name, file] : cluster->backups().files(kBackups)) {
    if (!name.starts_with("manifests/")) continue;
    peer::BackupManifest manifest;
    Must(DecodeBackupBlock(file, &manifest));
    manifest.clear_cut();
    file = EncodeBackupBlock(manifest);
  }
}

TEST(TableLimits, ATableThatIsDeletedDuringABackupWithoutACutIsNotRestoredAsWhole) {
  for (const std::string_view bug : {kNoBug, std::string_view("deleted-table-counts-as-whole")}) {
    SimClusterConfig config = ConsistentCluster::Config(3);
    config.planted = bug;
    OrdersCluster cluster(config, /*n_val=*/1);
    for (int i = 0; i < 50; ++i)
      cluster.Write(table::ItemWith({{"pk", table::Text(std::to_string(i))}, {"sk", table::Text("k")}}));
    cluster.backups().SetLatency(2s, 2s);
    const std::string backup = StartJob(cluster, cluster.at, JobOf(BackupJob::Kind::kCreate));
    const auto has_catalog = [](const auto& file) { return file.second.find("orders") != Bytes::npos; };
    EXPECT_TRUE(cluster.RunUntil([&] { return std::ranges::any_of(cluster.backups().files(kBackups), has_catalog); }));
    cluster.DeleteTable();
    EXPECT_EQ(AwaitJob(cluster, cluster.at, backup).state, BackupProgress::State::kDone);
    RemoveCuts(&cluster);
    BackupJob restore = JobOf(BackupJob::Kind::kRestore);
    restore.type = kTablesType;
    restore.bucket = "orders";
    restore.as = "copy";
    const BackupProgress refused = RunJob(cluster, cluster.at, restore);
    restore.as = "accepted";
    restore.replace = true;
    EXPECT_EQ(RunJob(cluster, cluster.at, restore).error, "");
    EXPECT_EQ(refused.error.find("was being deleted") != std::string::npos, bug == kNoBug) << refused.error;
  }
}

TEST(TableLimits, NoNodeRemembersATableOfALostCatalog) {
  for (const std::string_view bug : {kNoBug, std::string_view("lost-definitions-stay-cached")}) {
    OrdersCluster cluster(bug, /*members=*/3, /*n_val=*/1, /*spares=*/1);
    const table::KeyName catalog = cluster.orders->layout.CatalogHead();
    const size_t lost = cluster.WalkOf({kTablesType, catalog.bucket, catalog.key})[0];
    cluster.at = (lost + 1) % 3;
    cluster.RunFor(10s);
    ASSERT_NE(cluster.tables().Cached("orders"), nullptr);
    const NodeId id = cluster.IdOf(lost);
    cluster.Crash({lost});
    cluster.Decide(ReplaceMember{id, cluster.MemberOf(3)});
    cluster.Decide(AcceptLoss{{cluster.NewestTopology()->cluster, {id}, "ada", 0}, {0, 1, 2, 3, 4, 5, 6, 7}});
    ASSERT_EQ(cluster.AwaitRest(), "");
    cluster.RunFor(20s);
    EXPECT_EQ(cluster.tables().Cached("orders") == nullptr, bug == kNoBug);
  }
}

TEST(TableLimits, ABackupOfThreeNodesIsRestoredIntoOne) {
  OrdersCluster cluster;
  Must(CreateType(&cluster, {"seats", {ConflictPolicy::kConsistent, 3}}));
  Must(cluster.Put(0, Seat(1), "taken"));
  cluster.Write(cluster.Order(1));
  ASSERT_EQ(RunJob(cluster, 0, JobOf(BackupJob::Kind::kCreate)).error, "");
  TestCluster laptop(ConsistentCluster::Config(1));
  laptop.backups().files(kBackups) = cluster.backups().files(kBackups);
  const BackupProgress restored = RunJob(laptop, 0, JobOf(BackupJob::Kind::kRestore));
  EXPECT_EQ(restored.error, "");
  EXPECT_THAT(restored.gaps, ::testing::IsEmpty());
  EXPECT_EQ(restored.objects, 3u) << "the seat, the definition and the item";
  EXPECT_THAT(laptop.Read(0, Seat(1)), ::testing::ElementsAre("taken"));
}

}  // namespace
}  // namespace dynamo::sim
