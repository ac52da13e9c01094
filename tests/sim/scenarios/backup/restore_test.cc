// A restore neither loses values nor brings deleted ones back.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "node/core/replication/local_state.h"
#include "node/core/values/key_text.h"
#include "tests/lib/test_form.h"
#include "tests/sim/scenarios/backup/backup_jobs.h"
#include "tests/sim/scenarios/reap/reaping.h"
#include "tests/sim/written_backup.h"

namespace dynamo::sim {
namespace {

using ::testing::IsEmpty;
using ::testing::Not;

// Writes a backup of what the disks have together.
void BackUp(TestCluster& cluster) {
  std::map<ObjectKey, Bytes> objects;
  for (size_t index = 0; index < cluster.size(); ++index) {
    for (const auto& [storage_key, object] : cluster.node(index).disk().applied(ColumnFamily::kObjects)) {
      Bytes& joined = objects[ParseStorageKey(storage_key).value()];
      joined = JoinStates(std::move(joined), object).value();
    }
  }
  WriteBackup(&cluster.backups().files(kBackups), "monday", *cluster.NewestTopology(), objects, {2000, 300});
}

// A restore at another node goes on with the one before.
void BeginRestore(TestCluster& cluster, size_t at) {
  StartJob(cluster, at, JobOf(BackupJob::Kind::kRestore, "monday"), "restore");
}

BackupProgress AwaitRestore(TestCluster& cluster, size_t at) {
  BackupProgress progress = AwaitJob(cluster, at, "restore");
  EXPECT_EQ(progress.state, BackupProgress::State::kDone) << progress.error;
  EXPECT_THAT(progress.gaps, IsEmpty());
  return progress;
}

// Compares the keys at all nodes. `allowed`: the values that each may have.
using Allowed = std::map<ObjectKey, std::vector<std::vector<std::string>>>;
std::vector<std::string> Wrong(TestCluster& cluster, const Allowed& allowed) {
  std::vector<std::string> wrong;
  for (const auto& [key, lists] : allowed) {
    for (size_t at = 0; at < cluster.size(); ++at) {
      const std::vector<std::string> values = cluster.Read(at, key);
      if (std::ranges::find(lists, values) != lists.end()) continue;
      wrong.push_back(fmt::format("{} at node {}: {}", ToString(key), at, fmt::join(values, " ")));
    }
  }
  return wrong;
}

// Some keys were deleted since the backup, others written anew. While they are restored, clients write, a node dies,
// and another one comes back.
std::vector<std::string> RestoreWhileClientsWrite(std::string_view planted, uint64_t seed) {
  SimClusterConfig config = ReapingOften(planted);
  if (seed % 2 == 0) config.service.reap_interval = std::chrono::hours(1);
  TestCluster cluster(config, seed);
  const std::vector<ObjectKey> keys = SomeKeys(48);
  for (const ObjectKey& key : keys) Must(cluster.Put(0, key, "old"));
  cluster.RunFor(std::chrono::seconds(5));
  BackUp(cluster);
  Allowed allowed;
  for (size_t i = 0; i < keys.size(); ++i) {
    allowed[keys[i]] = {{"old"}};
    if (i % 6 < 2) continue;
    Must(cluster.Delete(1, keys[i]));
    if (i % 6 < 4) continue;
    Must(cluster.Put(2, keys[i], "new"));
    allowed[keys[i]] = {{"new"}};
  }
  // The clock of a member that does not answer may be behind by a minute.
  cluster.RunFor(std::chrono::seconds(70));
  cluster.node(4).Crash();
  BeginRestore(cluster, 0);
  cluster.RunFor(std::chrono::milliseconds(10 + 17 * (seed % 10)));
  cluster.node(3).Crash();
  cluster.node(4).Start();
  for (size_t i = 0; i < keys.size(); ++i) {
    if (i % 12 != 2 && i % 12 != 3) continue;
    Must(cluster.Put(1, keys[i], "written meanwhile", {}, WithW(QuorumValue::One())));
    allowed[keys[i]] = {{"written meanwhile"}};
    // Siblings: both, if neither write has seen the other one.
    if (keys[i].type == "siblings") allowed[keys[i]].push_back({"old", "written meanwhile"});
  }
  cluster.RunFor(std::chrono::seconds(2));
  cluster.node(3).Start();
  AwaitRestore(cluster, 0);
  EXPECT_TRUE(cluster.AwaitWhole());
  cluster.RunFor(std::chrono::seconds(30));
  return Wrong(cluster, allowed);
}

// The node that leads the restore dies. Clients delete some of the keys again, and long afterwards the restore goes on.
std::vector<std::string> GoOnWithARestore(std::string_view planted) {
  TestCluster cluster(ReapingOften(planted));
  const std::vector<ObjectKey> keys = SomeKeys(24);
  for (const ObjectKey& key : keys) Must(cluster.Put(0, key, "old"));
  cluster.RunFor(std::chrono::seconds(5));
  BackUp(cluster);
  for (const ObjectKey& key : keys) Must(cluster.Delete(1, key));
  EXPECT_TRUE(AwaitGone(cluster, keys));
  BeginRestore(cluster, 0);
  EXPECT_TRUE(cluster.RunUntil([&] { return ProgressOf(cluster, 0, "restore").parts_done > 0; }));
  cluster.node(0).Crash();
  cluster.RunFor(std::chrono::seconds(20));
  Allowed allowed;
  size_t deleted = 0;
  for (size_t i = 0; i < keys.size(); ++i) {
    allowed[keys[i]] = {{"old"}};
    if (i % 3 == 0 || cluster.Read(1, keys[i]).empty()) continue;
    Must(cluster.Delete(2, keys[i], QuorumValue::Number(2)));
    allowed[keys[i]] = {{}};
    ++deleted;
  }
  EXPECT_GT(deleted, 0u);
  cluster.node(0).Start();
  EXPECT_TRUE(cluster.AwaitWhole());
  cluster.RunFor(std::chrono::seconds(60));
  BeginRestore(cluster, 1);
  AwaitRestore(cluster, 1);
  cluster.RunFor(std::chrono::seconds(60));
  return Wrong(cluster, allowed);
}

// Nothing is left of the keys, so that owners restore them many at a time.
std::vector<std::string> RestoreTwiceAtOnce(std::string_view planted) {
  SimClusterConfig config = ReapingOften(planted);
  config.disk.memtable_min = config.disk.memtable_max = std::chrono::milliseconds(50);  // Both look before one writes.
  TestCluster cluster(config);
  const std::vector<ObjectKey> keys = SomeKeys(24);
  Allowed allowed;
  for (const ObjectKey& key : keys) {
    Must(cluster.Put(0, key, "old"));
    allowed[key] = {{"old"}};
  }
  cluster.RunFor(std::chrono::seconds(5));
  BackUp(cluster);
  for (const ObjectKey& key : keys) Must(cluster.Delete(1, key));
  EXPECT_TRUE(AwaitGone(cluster, keys));
  BeginRestore(cluster, 0);
  const std::string other = StartJob(cluster, 1, JobOf(BackupJob::Kind::kRestore, "monday"));
  AwaitRestore(cluster, 0);
  EXPECT_EQ(AwaitJob(cluster, 1, other).error, "");
  return Wrong(cluster, allowed);
}

TEST(Restore, TwoAtOnceMakeNoSiblings) {
  EXPECT_THAT(RestoreTwiceAtOnce(kNoBug), IsEmpty());
  EXPECT_THAT(RestoreTwiceAtOnce("restore-batch-unlocked"), Not(IsEmpty()));
}

TEST(Restore, EachKeyHasTheRightValueAfterwards) {
  const uint64_t seeds = FormOfThisRun() == TestForm::kLong ? 1000 : 20 / static_cast<uint64_t>(CaseStride());
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    EXPECT_THAT(RestoreWhileClientsWrite(kNoBug, seed), IsEmpty()) << "seed " << seed;
  }
  EXPECT_THAT(RestoreWhileClientsWrite("restore-without-looking", 1), Not(IsEmpty()));
}

TEST(Restore, GoesOnAndKeepsDeletedWhatWasDeletedSinceItBegan) {
  EXPECT_THAT(GoOnWithARestore(kNoBug), IsEmpty());
  EXPECT_THAT(GoOnWithARestore("restore-while-reaping"), Not(IsEmpty()));
}

TEST(Restore, LostObjectsComeBackAlsoOverAnOwnerThatHadMissedTheLastWrite) {
  TestCluster cluster(ReapingOften());
  const std::vector<ObjectKey> keys = SomeKeys(24);
  Allowed allowed;
  for (const ObjectKey& key : keys) {
    Must(cluster.Put(0, key, "old"));
    allowed[key] = {{"new"}};
  }
  cluster.RunFor(std::chrono::seconds(5));
  cluster.node(4).Crash();
  cluster.RunFor(std::chrono::seconds(10));
  for (const ObjectKey& key : keys) {
    Must(cluster.Delete(0, key, QuorumValue::Number(2)));
    Must(cluster.Put(0, key, "new"));
  }
  cluster.RunFor(std::chrono::seconds(5));
  BackUp(cluster);
  // As a start does with damaged tables.
  for (size_t index = 0; index < 4; ++index) {
    cluster.node(index).Crash();
    cluster.node(index).disk().Rot(ColumnFamily::kObjects, {}, {});
    cluster.node(index).disk().Rot(ColumnFamily::kHints, {}, {});
  }
  for (size_t index = 0; index < 5; ++index) cluster.node(index).Start();
  ASSERT_TRUE(cluster.AwaitWhole());
  BeginRestore(cluster, 2);
  AwaitRestore(cluster, 2);
  cluster.RunFor(std::chrono::seconds(30));
  EXPECT_THAT(Wrong(cluster, allowed), IsEmpty());
}

TEST(Restore, OfAPartChangesNoPropertyOfOtherKeys) {
  TestCluster old(ReapingOften());
  const ObjectKey key{"siblings", "b", "key"};
  Must(old.Put(0, key, "old"));
  BucketPropertiesChange of_type, of_bucket;
  of_type.r = of_bucket.w = QuorumValue::One();
  Must(old.Await(old.node(0).service().requests(0).SetTypeProperties(key.type, of_type)));
  Must(old.Await(old.node(0).service().requests(0).SetProperties(key.type, key.bucket, of_bucket)));
  old.RunFor(std::chrono::seconds(10));
  EXPECT_EQ(RunJob(old, 0, JobOf(BackupJob::Kind::kCreate, "monday")).error, "");

  for (const bool one_key : {true, false}) {
    TestCluster cluster(ReapingOften());
    cluster.backups().files(kBackups) = old.backups().files(kBackups);
    BackupJob job = JobOf(BackupJob::Kind::kRestore, "monday");
    job.type = key.type;
    job.bucket = key.bucket;
    if (one_key) job.key = key.key;
    EXPECT_EQ(RunJob(cluster, 0, job).objects, 1u);
    const BucketProperties now =
        Must(cluster.Await(cluster.node(0).service().requests(0).GetProperties(key.type, key.bucket)));
    EXPECT_EQ(now.r, QuorumValue::Quorum());
    EXPECT_EQ(now.w, one_key ? QuorumValue::Quorum() : QuorumValue::One());
  }
}

TEST(Restore, DeletedTypeReturnsWithItsProperties) {
  TestCluster cluster(ReapingOften());
  RequestHandler& requests = cluster.node(0).service().requests(0);
  Must(cluster.Change(0, CreateBucketType{"carts", {}}));
  BucketPropertiesChange change;
  change.w = QuorumValue::One();
  Must(cluster.Await(requests.SetProperties("carts", "b", change)));
  EXPECT_EQ(RunJob(cluster, 0, JobOf(BackupJob::Kind::kCreate)).error, "");
  Must(cluster.Change(0, DeleteBucketType{"carts"}));
  cluster.RunFor(std::chrono::seconds(10));

  BackupJob restore = JobOf(BackupJob::Kind::kRestore);
  restore.type = "carts";
  EXPECT_EQ(RunJob(cluster, 0, restore).error, "");
  EXPECT_EQ(Must(cluster.Await(requests.GetProperties("carts", "b"))).w, QuorumValue::One());
}

TEST(Restore, NewClusterGetsTypesPropertiesAndObjects) {
  TestCluster old(ReapingOften());
  Must(old.Change(0, CreateBucketType{"pairs", {.n_val = 2}}));
  std::vector<ObjectKey> keys = SomeKeys(24);
  for (int i = 0; i < 8; ++i) keys.push_back({"pairs", "b", "key" + std::to_string(i)});
  Allowed allowed;
  for (const ObjectKey& key : keys) {
    Must(old.Put(0, key, "old"));
    allowed[key] = {{"old"}};
  }
  BucketPropertiesChange change;
  change.r = QuorumValue::One();
  Must(old.Await(old.node(0).service().requests(0).SetProperties("pairs", "b", change)));
  old.RunFor(std::chrono::seconds(10));
  EXPECT_EQ(RunJob(old, 0, JobOf(BackupJob::Kind::kCreate, "monday")).error, "");

  SimClusterConfig config = ReapingOften();
  config.nodes = 4;
  config.partitions = 32;
  config.shards = 3;
  TestCluster cluster(config);
  cluster.backups().files(kBackups) = old.backups().files(kBackups);
  BeginRestore(cluster, 1);
  EXPECT_EQ(AwaitRestore(cluster, 1).objects, keys.size());
  EXPECT_THAT(Wrong(cluster, allowed), IsEmpty());
  const BucketProperties restored =
      Must(cluster.Await(cluster.node(1).service().requests(0).GetProperties("pairs", "b")));
  EXPECT_EQ(restored.r, QuorumValue::One());
  EXPECT_EQ(restored.n_val, 2u);
}

// A client makes a mistake while owners of its key are absent for the other nodes. A restore takes it back.
class MistakeBesideAbsentOwners {
 public:
  enum class Absence { kFullDisks, kCutOff, kJustBack };

  explicit MistakeBesideAbsentOwners(std::string_view planted = "") : cluster_(NineNodes(planted)) {
    Must(cluster_.Put(0, key_, "good"));
    cluster_.RunFor(std::chrono::seconds(5));
    BackUp(cluster_);
  }

  // "complete" or "partial", and the values of the key once all nodes are whole again. `places`: of the
  // absent nodes in the preference list.
  std::string Restore(Absence absence, const std::vector<size_t>& places) {
    const std::vector<size_t> walk = cluster_.WalkOf(key_);
    std::vector<size_t> absent;
    absent.reserve(places.size());
    for (const size_t place : places) absent.push_back(walk[place]);
    const Bytes context = Must(cluster_.Get(0, key_)).context;
    if (absence == Absence::kFullDisks) {
      for (const size_t node : absent) cluster_.node(node).disk().SetFull(true);
    } else {
      cluster_.CutOff(absent);
    }
    cluster_.RunFor(std::chrono::seconds(30));
    Must(cluster_.Put(absence == Absence::kCutOff && absent.size() > 1 ? walk.front() : walk[3], key_, "mistake",
                      context));
    cluster_.RunFor(std::chrono::seconds(70));
    if (absence == Absence::kJustBack) {
      cluster_.network().HealAll();
      EXPECT_TRUE(cluster_.AwaitWhole());
    }
    BackupJob job = JobOf(BackupJob::Kind::kRestore, "monday");
    job.replace = true;
    const BackupProgress restored = RunJob(cluster_, walk.back(), job);
    cluster_.network().HealAll();
    for (const size_t node : absent) cluster_.node(node).disk().SetFull(false);
    EXPECT_TRUE(cluster_.AwaitDelivered());
    return fmt::format("{} {}", restored.gaps.empty() ? "complete" : "partial",
                       fmt::join(cluster_.Read(walk.back(), key_), " "));
  }

 private:
  static SimClusterConfig NineNodes(std::string_view planted) {
    SimClusterConfig config = ReapingOften(planted);
    config.nodes = 9;
    config.partitions = 32;
    return config;
  }

  TestCluster cluster_;
  const ObjectKey key_{"siblings", "b", "k"};
};

TEST(Restore, IsCompleteOnlyIfNoEarlierWriteCanComeBack) {
  using enum MistakeBesideAbsentOwners::Absence;
  const std::map<MistakeBesideAbsentOwners::Absence, std::vector<size_t>> hiding{{kFullDisks, {0, 1, 2}},
                                                                                 {kCutOff, {0, 3}}};
  for (const auto& [absence, places] : hiding) {
    SCOPED_TRACE(places.size());
    EXPECT_EQ(MistakeBesideAbsentOwners().Restore(absence, {0}), "complete good");
    EXPECT_THAT(MistakeBesideAbsentOwners().Restore(absence, places), ::testing::StartsWith("partial"));
    EXPECT_EQ(MistakeBesideAbsentOwners("restore-ignores-earlier-writes").Restore(absence, places), "complete mistake");
  }
  EXPECT_EQ(MistakeBesideAbsentOwners().Restore(kJustBack, {0, 1, 2}), "complete good");
}

}  // namespace
}  // namespace dynamo::sim
