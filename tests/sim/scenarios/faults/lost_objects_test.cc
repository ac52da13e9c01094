// Owners that have dropped damaged tables: reads still find what another owner has, and the objects come back.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "node/service/shard/shard.h"
#include "tests/sim/scenarios/backup/backup_jobs.h"
#include "tests/sim/scenarios/redis/redis_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

constexpr size_t kDroppedKeys = 10;

ObjectKey DroppedKey(size_t number) { return {"siblings", "b", std::to_string(number)}; }

// Nodes 0 and 1 lose all objects while node 2 is down, so that they cannot fetch them yet.
void DropTablesOfTwoNodes(RedisCluster* cluster) {
  for (size_t i = 0; i < kDroppedKeys; ++i) {
    Must(cluster->Put(0, DroppedKey(i), "value", {}, WithW(QuorumValue::All())));
    cluster->Do(0, std::to_string(i), {{"set", "", "holder"}});
  }
  cluster->RunFor(5s);
  cluster->Crash({0, 1, 2});
  for (const size_t node : {0U, 1U}) {
    cluster->node(node).disk().Rot(ColumnFamily::kObjects, {}, {});
    cluster->node(node).Start();
  }
  cluster->RunFor(17s);
}

// The only owner that has the objects answers last. Returns the number of reads and locks that miss an object.
int MissedAfterDroppedTables(size_t members, QuorumValue r, std::string_view planted) {
  RedisCluster cluster(WithoutAntiEntropy(members, 0, planted));
  DropTablesOfTwoNodes(&cluster);
  cluster.StartAll();
  EXPECT_TRUE(cluster.AwaitWhole());
  cluster.node(2).SetLag(20ms);
  int missed = 0;
  for (size_t i = 0; i < kDroppedKeys; ++i) {
    missed += cluster.Read(i % members, DroppedKey(i), WithR(r)).empty();
    missed += cluster.Do(i % members, std::to_string(i), {{"setnx", "", "second"}}) != ":0\r\n";
  }
  return missed;
}

TEST(DroppedTables, HideNoObjectThatAnOwnerStillHas) {
  for (const size_t members : {3U, 4U}) {
    for (const QuorumValue r : {QuorumValue::One(), QuorumValue::Number(2)})
      EXPECT_EQ(MissedAfterDroppedTables(members, r, kNoBug), 0) << members;
  }
  EXPECT_GT(MissedAfterDroppedTables(3, QuorumValue::Number(2), "dropped-tables-forgotten"), 0);
}

// Nodes 0 and 1 have acknowledged a key, and node 1 has dropped it. Node 0 is down.
void LeaveOnlyTheDamagedCopy(RedisCluster* cluster) {
  cluster->RunFor(5s);
  cluster->Crash({2});
  Must(cluster->Put(0, DroppedKey(0), "value"));
  cluster->Crash({0, 1});
  cluster->node(1).disk().Rot(ColumnFamily::kObjects, {}, {});
  for (const size_t node : {1U, 2U}) cluster->node(node).Start();
  cluster->RunFor(17s);
  ASSERT_EQ(cluster->node(1).admin().Identity().state, "damaged");
}

TEST(DroppedTables, CountForNoMajorityOfAListing) {
  RedisCluster cluster(WithoutAntiEntropy(3, 0, kNoBug));
  LeaveOnlyTheDamagedCopy(&cluster);
  EXPECT_TRUE(Must(cluster.Await(cluster.List(2, {"siblings", "b", {}, std::nullopt}, 30s))).no_majority);
}

TEST(DroppedTables, MakeNoBackupComplete) {
  for (const size_t at : {1U, 2U}) {
    RedisCluster cluster(WithoutAntiEntropy(3, 0, kNoBug));
    LeaveOnlyTheDamagedCopy(&cluster);
    EXPECT_THAT(RunJob(cluster, at, JobOf(BackupJob::Kind::kCreate)).gaps,
                ::testing::Contains(::testing::HasSubstr("acknowledged writes may be missing")));
  }
}

TEST(DroppedTables, MakeReadsFailWhileTheIntactOwnerIsDown) {
  for (const std::string_view bug : {kNoBug, std::string_view("damaged-owner-counts")}) {
    RedisCluster cluster(WithoutAntiEntropy(3, 0, bug));
    DropTablesOfTwoNodes(&cluster);
    EXPECT_EQ(cluster.node(0).admin().Identity().state, "damaged");
    EXPECT_EQ(cluster.Get(0, DroppedKey(0)).has_value(), bug != kNoBug);
  }
}

TEST(DroppedTables, OfAllOwnersAreGivenUpOnlyByAnAdministrator) {
  for (const std::string_view bug : {kNoBug, std::string_view("damaged-owners-confirm-each-other")}) {
    RedisCluster cluster(WithoutAntiEntropy(3, 0, bug));
    DropTablesOfTwoNodes(&cluster);
    cluster.node(2).disk().Rot(ColumnFamily::kObjects, {}, {});
    cluster.StartAll();
    cluster.RunFor(2min);
    EXPECT_EQ(cluster.Get(0, DroppedKey(0)).has_value(), bug != kNoBug);
    if (bug != kNoBug) continue;
    Must(cluster.world().Await(cluster.node(0).scope(0), cluster.node(0).admin().AcceptVolumeOf(cluster.IdOf(0))));
    cluster.RunFor(1s);
    ASSERT_TRUE(cluster.AwaitState({0, 1, 2}, "normal"));
    EXPECT_THAT(cluster.Read(0, DroppedKey(0)), ::testing::IsEmpty());
  }
}

TEST(DroppedTables, AreFetchedOnceWithoutReadsAlsoAcrossARestart) {
  RedisCluster cluster(WithoutAntiEntropy(3, 0, kNoBug));
  DropTablesOfTwoNodes(&cluster);
  ASSERT_EQ(cluster.StoredAt(0, DroppedKey(0)), nullptr);
  cluster.Crash({0, 1});
  cluster.StartAll();
  cluster.RunFor(60s);
  for (size_t i = 0; i < kDroppedKeys; ++i) EXPECT_EQ(cluster.Copies(DroppedKey(i)), 3u);
  cluster.Crash({0, 2});
  cluster.node(0).Start();
  cluster.RunFor(5s);
  EXPECT_THAT(cluster.node(0).service().shard(0).context().lost_objects.partitions(), ::testing::IsEmpty());
}

}  // namespace
}  // namespace dynamo::sim
