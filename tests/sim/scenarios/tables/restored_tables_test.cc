// A restored table is a copy or a replacement, and is whole when it becomes active.
#include "tests/sim/scenarios/backup/backup_jobs.h"
#include "tests/sim/scenarios/tables/orders_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

// Backs up the table with a TTL, a stream and recovery, and deletes it.
void BackUpAndLoseOrders(OrdersCluster& cluster) {
  table::Definition next = cluster.orders->definition;
  next.schema.ttl_attribute = "until";
  next.schema.stream = {0, "first", /*has_old_images=*/false, /*has_new_images=*/true, /*shards=*/2};
  next.settings =
      fmt::format(R"({{"Recovery":{{"TableId":{},"Since":1,"Days":7}}}})", static_cast<int64_t>(next.schema.id));
  Must(cluster.On(cluster.tables().Replace(cluster.orders, next, cluster.tables().NewDeadline())));
  cluster.RunFor(5s);
  cluster.orders = Must(cluster.On(cluster.tables().Load("orders", cluster.tables().NewDeadline())));
  cluster.Write(cluster.Order(1));
  ASSERT_EQ(RunJob(cluster, 0, JobOf(BackupJob::Kind::kCreate)).error, "");
  cluster.DeleteTable();
  cluster.RunFor(10s);
}

BackupJob RestoreOfOrders(const std::string& as) {
  BackupJob job = JobOf(BackupJob::Kind::kRestore);
  job.type = kTablesType;
  job.bucket = "orders";
  job.as = as;
  return job;
}

// The definition at the first moment at which clients can use the table.
table::TablePtr AwaitActive(OrdersCluster& cluster, const std::string& name) {
  for (const TimePoint end = cluster.now() + 2min; cluster.now() < end; cluster.RunFor(1ms)) {
    const auto table = cluster.On(cluster.tables().Load(name, cluster.tables().NewDeadline()));
    if (table && (*table)->definition.state == table::State::kActive) return *table;
  }
  throw std::runtime_error("table " + name + " does not become active");
}

TEST(RestoredTables, ACopyHasNoTtlNoStreamAndNoRecovery) {
  TablesHoldOnlyWithout("copy-keeps-its-ttl", [](OrdersCluster& cluster) {
    BackUpAndLoseOrders(cluster);
    EXPECT_THAT(
        RunJob(cluster, 0, RestoreOfOrders("copy")).notes,
        ElementsAre("table copy is a copy; switched off: the TTL of until; the stream; point-in-time recovery"));
    const table::Definition copy = AwaitActive(cluster, "copy")->definition;
    return copy.schema.ttl_attribute.empty() && !copy.schema.stream && copy.settings == "{}";
  });
}

TEST(RestoredTables, AReplacementHasThemBeforeItsFirstWrite) {
  TablesHoldOnlyWithout("replacement-has-no-stream", [](OrdersCluster& cluster) {
    BackUpAndLoseOrders(cluster);
    const std::string operation = StartJob(cluster, 0, RestoreOfOrders(""));
    const table::Definition restored = AwaitActive(cluster, "orders")->definition;
    EXPECT_THAT(AwaitJob(cluster, 0, operation).notes, ElementsAre(AllOf(HasSubstr("switched on"), HasSubstr("ARN"))));
    EXPECT_EQ(restored.schema.ttl_attribute, "until");
    EXPECT_THAT(restored.settings, HasSubstr(fmt::format(R"("TableId":{})", static_cast<int64_t>(restored.schema.id))));
    const std::optional<table::Stream>& stream = restored.schema.stream;
    return stream && stream->state == table::State::kActive && stream->label != "first" && stream->shards == 2 &&
           stream->has_new_images;
  });
}

TEST(RestoredTables, HaveWholeIndexesWhenTheyBecomeActive) {
  const auto holds = [](OrdersCluster& cluster) {
    // Each entry has a key of its own, so some are at a slow node wherever the items of the copy are.
    const auto order = [&cluster](int number) { return cluster.Order(number, std::to_string(number)); };
    for (int i = 0; i < 20; ++i) cluster.Write(order(i));
    EXPECT_EQ(RunJob(cluster, 0, JobOf(BackupJob::Kind::kCreate)).error, "");
    // The entries of a copy have other owners than those of its source, so all links but one are slow.
    for (size_t index = 1; index < cluster.size(); ++index) cluster.node(index).disk().SetSlowness(30);
    StartJob(cluster, 0, RestoreOfOrders("copy"));
    cluster.orders = AwaitActive(cluster, "copy");
    size_t entries = 0;
    for (int i = 0; i < 20; ++i) {
      const ObjectKey entry = cluster.KeyOf(order(i), cluster.global());
      entries += cluster.Copies(entry) > 0 ? 1 : 0;
    }
    return entries == 20;
  };
  TablesHoldOnlyWithout("restored-index-is-not-awaited", holds, /*n_val=*/1);
}

}  // namespace
}  // namespace dynamo::sim
