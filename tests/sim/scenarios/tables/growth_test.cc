// Consistent types get their further copies with the members.
#include "tests/sim/scenarios/backup/backup_jobs.h"
#include "tests/sim/scenarios/tables/orders_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;

constexpr size_t kGrowthSeats = 24;

SimClusterConfig OneMemberAndSpares(std::string_view bug = kNoBug) {
  SimClusterConfig config = ConsistentCluster::Config(/*members=*/1, /*spares=*/2);
  config.planted = bug;
  config.service.transfer_max_concurrent = 1;
  return config;
}

BucketType TypeIn(TestCluster& cluster, const std::string& name) { return cluster.NewestTopology()->types.at(name); }

void Grow(TestCluster& cluster, const std::vector<size_t>& nodes) {
  cluster.Decide(cluster.Joining(nodes));
  ASSERT_EQ(cluster.AwaitRest(), "");
}

TEST(Growth, TheThirdMemberBringsTheCopiesOfTables) {
  for (const std::string_view bug : {kNoBug, std::string_view("tables-keep-one-copy")}) {
    TestCluster cluster(OneMemberAndSpares(bug));
    table::Tables& tables = ShardOf(cluster, 0).values().tables();
    Must(cluster.world().Await(cluster.node(0).scope(0), tables.Create(table::Orders(), tables.NewDeadline())));
    Grow(cluster, {1});
    EXPECT_EQ(TypeIn(cluster, kTablesType).n_val, 1u);
    Grow(cluster, {2});
    EXPECT_EQ(TypeIn(cluster, kTablesType).n_val, bug == kNoBug ? 3u : 1u);
  }
}

TEST(Growth, KeepsEveryWriteThroughCrashesOfTheNewMembers) {
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    SCOPED_TRACE(seed);
    TestCluster cluster(OneMemberAndSpares(), seed);
    Must(CreateType(&cluster, {"seats", {ConflictPolicy::kConsistent, 3}}));
    cluster.Decide(cluster.Joining({1, 2}));
    std::vector<size_t> taken;
    for (size_t seat = 0; seat < kGrowthSeats; ++seat) {
      if (seat == seed) cluster.node(1 + seed % 2).Crash();
      if (seat == seed + 3) cluster.StartAll();
      if (cluster.Put(0, Seat(seat), "taken")) taken.push_back(seat);
      cluster.RunFor(Duration(seed * 5'000));
    }
    ASSERT_EQ(cluster.AwaitRest(), "");
    ASSERT_GT(taken.size(), kGrowthSeats / 2);
    EXPECT_EQ(TypeIn(cluster, "seats").n_wanted, 0u);
    cluster.Crash({seed % 3});
    for (const size_t seat : taken) EXPECT_THAT(cluster.Read((seed + 1) % 3, Seat(seat)), ElementsAre("taken"));
  }
}

TEST(Growth, ACancelledJoinLeavesItToTheNextOne) {
  TestCluster cluster(OneMemberAndSpares());
  Must(CreateType(&cluster, {"seats", {ConflictPolicy::kConsistent, 3}}));
  for (size_t seat = 0; seat < kGrowthSeats; ++seat) Must(cluster.Put(0, Seat(seat), "taken"));
  const ChangeMembers join = cluster.Joining({1, 2});
  cluster.node(2).Pause();
  cluster.Decide(join);
  cluster.Decide(CancelChange{});
  cluster.node(2).Resume();
  ASSERT_EQ(cluster.AwaitRest(), "");
  EXPECT_EQ(TypeIn(cluster, "seats").n_val, 1u);
  for (const size_t index : {1, 2}) cluster.Renew(index);
  cluster.RunFor(5s);
  Grow(cluster, {1, 2});
  cluster.Crash({0});
  for (size_t seat = 0; seat < kGrowthSeats; ++seat) EXPECT_THAT(cluster.Read(1, Seat(seat)), ElementsAre("taken"));
}

TEST(Growth, LeavesAChosenNAlone) {
  TestCluster cluster(OneMemberAndSpares());
  Must(CreateType(&cluster, {"seats", {ConflictPolicy::kConsistent, 1}}));
  Must(CreateType(&cluster, {kTablesType, {ConflictPolicy::kConsistent, 3}}));
  cluster.Decide(ChangeBucketType{kTablesType, 1});
  Grow(cluster, {1, 2});
  for (const char* name : {"seats", kTablesType}) EXPECT_EQ(TypeIn(cluster, name).n_val, 1u) << name;
}

TEST(Growth, GoesOnAfterARestoreOfASmallCluster) {
  for (const std::string_view bug : {kNoBug, std::string_view("tables-keep-one-copy")}) {
    TestCluster laptop(ConsistentCluster::Config(1));
    Must(CreateType(&laptop, {"seats", {ConflictPolicy::kConsistent, 3}}));
    Must(laptop.Put(0, Seat(1), "taken"));
    ASSERT_EQ(RunJob(laptop, 0, JobOf(BackupJob::Kind::kCreate)).error, "");
    TestCluster cluster(OneMemberAndSpares(bug));
    cluster.backups().files(kBackups) = laptop.backups().files(kBackups);
    ASSERT_EQ(RunJob(cluster, 0, JobOf(BackupJob::Kind::kRestore)).error, "");
    Grow(cluster, {1, 2});
    EXPECT_EQ(TypeIn(cluster, "seats").n_val, bug == kNoBug ? 3u : 1u);
  }
}

}  // namespace
}  // namespace dynamo::sim
