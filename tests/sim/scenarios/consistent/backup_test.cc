// A backup has each group of a consistent bucket type as it was at one instant, and a restore writes by steps.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <string>

#include "node/core/redis/key_name.h"
#include "tests/sim/cluster/redis_connection.h"
#include "tests/sim/scenarios/backup/backup_jobs.h"
#include "tests/sim/scenarios/consistent/consistent_cluster.h"
#include "tests/sim/written_backup.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

SimClusterConfig ReadingObjectsOneByOne(std::string_view bug) {
  SimClusterConfig config = ConsistentCluster::Config();
  config.planted = bug;
  config.service.background_page_bytes = 1;
  config.service.catches_up = false;
  config.service.catches_up = false;
  return config;
}

BackupContent AwaitWholeBackup(TestCluster& cluster, size_t at, const std::string& operation) {
  const BackupProgress made = AwaitJob(cluster, at, operation);
  EXPECT_EQ(made.state, BackupProgress::State::kDone) << made.error;
  EXPECT_THAT(made.gaps, ::testing::IsEmpty());
  return ReadBackup(cluster.backups().files(kBackups), made.job.backup);
}

// Each MSET gives all its keys one version.
size_t VersionsInABackupBesideWrites(std::string_view bug) {
  ConsistentCluster cluster(ReadingObjectsOneByOne(bug));
  RedisConnection client(&cluster, 0, Rng(1));
  redis::Command set_all{"mset"};
  for (int key = 0; key < 50; ++key) set_all.insert(set_all.end(), {"{tag}" + std::to_string(key), "value"});
  Must(cluster.Await(client.Send({set_all}, 20s)));
  const std::string job = StartJob(cluster, 1, JobOf(BackupJob::Kind::kCreate, "monday"));
  while (ProgressOf(cluster, 1, job).state == BackupProgress::State::kRunning)
    Must(cluster.Await(client.Send({set_all}, 20s)));
  std::set<uint64_t> versions;
  for (const auto& [key, object] : AwaitWholeBackup(cluster, 1, job).objects)
    versions.insert(Must(DecodeObject(object)).timestamp);
  return versions.size();
}

TEST(ConsistentBackup, HasEachChangeWholeOrNotAtAll) {
  EXPECT_EQ(VersionsInABackupBesideWrites(kNoBug), 1u);
  EXPECT_GT(VersionsInABackupBesideWrites("backup-without-snapshot"), 1u);
}

constexpr size_t kSeatsPerBackup = 100;

size_t SeatsInABackupAfterAnOutage(std::string_view bug) {
  SimClusterConfig config = ReadingObjectsOneByOne(bug);
  // The pulls for the backup of an ordinary type would repair the leader.
  config.n_val = 1;
  ConsistentCluster cluster(config);
  Must(CreateType(&cluster, {"wide", {ConflictPolicy::kConsistent, 5}}));
  cluster.Crash({0});
  for (size_t seat = 0; seat < kSeatsPerBackup; ++seat)
    Must(cluster.Put(1, {"wide", "hall", std::to_string(seat)}, "taken"));
  cluster.StartAll();
  cluster.RunFor(30s);
  return AwaitWholeBackup(cluster, 1, StartJob(cluster, 1, JobOf(BackupJob::Kind::kCreate, "monday"))).objects.size();
}

TEST(ConsistentBackup, HasWhatTheLeaderHasMissed) {
  EXPECT_EQ(SeatsInABackupAfterAnOutage(kNoBug), kSeatsPerBackup);
  EXPECT_LT(SeatsInABackupAfterAnOutage("backup-before-catching-up"), kSeatsPerBackup);
}

TEST(ConsistentBackup, HasAGroupWhoseOwnersExpectEachOtherToLead) {
  ConsistentCluster cluster;
  const std::vector<size_t> owners = cluster.WalkOf(Seat(1));
  cluster.Crash({owners[0]});
  Must(cluster.Put(owners[1], Seat(1), "first"));
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitWhole());
  Must(cluster.Put(owners[1], Seat(1), "second"));
  cluster.RunFor(10ms);
  // The first owner does not learn that the third one has led after the second one.
  cluster.Crash({owners[0]});
  SimNode& second = cluster.node(owners[1]);
  cluster.world().At(second.process(), cluster.now(), [&second] { second.service().HandOver(0, [] {}); });
  Must(cluster.Put(owners[2], Seat(1), "third"));
  cluster.Crash({owners[1], owners[2]});
  cluster.node(owners[0]).Start();
  second.Start();
  cluster.RunFor(10s);
  const BackupProgress made = RunJob(cluster, owners[3], JobOf(BackupJob::Kind::kCreate, "monday"));
  EXPECT_EQ(made.objects, 1u) << ::testing::PrintToString(made.gaps);
}

TEST(ConsistentBackup, IsRestoredWhileALeaderFails) {
  ConsistentCluster cluster;
  for (size_t seat = 0; seat < kSeatsPerBackup; ++seat) Must(cluster.Put(0, Seat(seat), "old"));
  const Bytes outdated = Must(cluster.Get(0, Seat(2))).context;
  AwaitWholeBackup(cluster, 1, StartJob(cluster, 1, JobOf(BackupJob::Kind::kCreate, "monday")));
  Must(cluster.Put(0, Seat(0), "new"));
  for (size_t seat = 1; seat < kSeatsPerBackup; ++seat) Must(cluster.Delete(0, Seat(seat)));
  cluster.RunFor(2min);

  const std::string job = StartJob(cluster, 1, JobOf(BackupJob::Kind::kRestore, "monday"));
  ASSERT_TRUE(cluster.RunUntil([&] { return ProgressOf(cluster, 1, job).objects > 0; }));
  cluster.node(4).Crash();
  EXPECT_THAT(AwaitJob(cluster, 1, job).gaps, ::testing::IsEmpty());
  for (size_t seat = 0; seat < kSeatsPerBackup; ++seat)
    EXPECT_THAT(cluster.Read(2, Seat(seat)), ::testing::ElementsAre(seat == 0 ? "new" : "old")) << seat;
  EXPECT_FALSE(cluster.Put(2, Seat(2), "late", outdated));
}

TEST(ConsistentBackup, HasADividedRedisKeyAsOneObject) {
  ConsistentCluster cluster;
  RedisConnection client(&cluster, 0, Rng(1));
  const auto last_reply = [&](std::vector<redis::Command> commands) {
    return Must(cluster.Await(client.Send(std::move(commands), 20s))).back();
  };
  redis::Command fill{"hset", "hash"};
  for (int field = 0; field < 2000; ++field) fill.insert(fill.end(), 2, std::to_string(field));
  const redis::Reply fields = last_reply({fill, {"mset", "a", "1", "b", "2"}, {"hgetall", "hash"}});
  const BackupContent backup =
      AwaitWholeBackup(cluster, 1, StartJob(cluster, 1, JobOf(BackupJob::Kind::kCreate, "monday")));
  EXPECT_EQ(backup.objects.size(), 3u);
  EXPECT_EQ(RunJob(cluster, 1, JobOf(BackupJob::Kind::kVerify, "monday")).state, BackupProgress::State::kDone);
  last_reply({{"del", "hash"}});
  cluster.RunFor(1s);
  EXPECT_THAT(RunJob(cluster, 1, JobOf(BackupJob::Kind::kRestore, "monday")).gaps, ::testing::IsEmpty());
  EXPECT_EQ(last_reply({{"hgetall", "hash"}}), fields);
  EXPECT_NE(last_reply({{"hscan", "hash", "0"}}).items().front().text, "0");
}

TEST(ConsistentBackup, RestoresTheLargestValue) {
  ConsistentCluster cluster;
  const std::string value(consistent::kValueBytesMax, 'v');
  Must(cluster.Put(0, Seat(0), value));
  AwaitWholeBackup(cluster, 1, StartJob(cluster, 1, JobOf(BackupJob::Kind::kCreate, "monday")));
  Must(cluster.Delete(0, Seat(0)));
  cluster.RunFor(1s);
  EXPECT_THAT(RunJob(cluster, 1, JobOf(BackupJob::Kind::kRestore, "monday")).gaps, ::testing::IsEmpty());
  EXPECT_TRUE(cluster.Read(2, Seat(0)) == std::vector{value});
}

}  // namespace
}  // namespace dynamo::sim
