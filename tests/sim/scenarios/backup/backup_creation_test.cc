#include "node/service/backup/backup_creation.h"

#include "node/service/backup/backups.h"
#include "tests/sim/scenarios/service_testing.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

Async<std::vector<MemberReport>> OneReport(MemberReport report) { co_return std::vector<MemberReport>{report}; }

// Node 0, which reports these hints all the time.
BackupNode NodeWithHintsForNode1(TestCluster& cluster, uint64_t hints) {
  Shard& shard = ShardOf(cluster, 0);
  const MemberReport report{cluster.IdOf(0), true, {{cluster.IdOf(1), hints, 100 * hints}}};
  return {&shard.context(),
          &shard.peers(),
          {&shard.backup_source()},
          [] { return Bytes(); },
          [report] { return OneReport(report); }};
}

BackupCreation CreationAt(const BackupNode* node, const std::shared_ptr<BackupProgress>& progress) {
  progress->job.url = "file:///backups";
  progress->job.backup = "monday";
  return {node, node->shard->env.backups->Open(progress->job.url).value(), progress};
}

// Node 1 is down when the backup begins, and returns before its parts are written; then node 2 is away.
std::vector<std::string> GapsWhenAnOwnerReturns(uint64_t hints) {
  SimClusterConfig config;
  config.service.backup_bytes_per_second = 1000;
  TestCluster cluster(config);
  Must(cluster.Put(0, kKey, "milk"));
  cluster.Crash({1});
  const auto progress = std::make_shared<BackupProgress>();
  const BackupNode node = NodeWithHintsForNode1(cluster, hints);
  BackupCreation creation = CreationAt(&node, progress);
  const auto ended = cluster.Begin(creation.Run());
  EXPECT_TRUE(cluster.RunUntil([&] { return progress->parts > 0; })) << "the hints were looked at";
  cluster.StartAll();
  EXPECT_TRUE(cluster.AwaitWhole());
  cluster.Crash({2});
  EXPECT_TRUE(cluster.RunUntil([&] { return ended->has_value(); }, 1h));
  Must(**ended);
  return progress->gaps;
}

TEST(BackupCreation, ComparesWithNoOwnerThatReturnsWithoutItsHints) {
  EXPECT_THAT(GapsWhenAnOwnerReturns(0), IsEmpty());
  EXPECT_THAT(GapsWhenAnOwnerReturns(7), ElementsAre(HasSubstr("only 1 of 3 owners could be compared")));
}

constexpr uint64_t kKeysBesideAFullDisk = 40;

// Node 1 of three has missed all writes. The backup must not wait for it.
BackupProgress BackupBesideAFullDisk(uint32_t n_val, const std::vector<size_t>& crashed = {}) {
  SimClusterConfig config;
  config.n_val = n_val;
  TestCluster cluster(config);
  cluster.node(1).disk().SetLittleSpace(0);
  for (uint64_t i = 0; i < kKeysBesideAFullDisk; ++i) Must(cluster.Put(0, NumberedKey(static_cast<int>(i)), "milk"));
  cluster.RunFor(10s);
  for (const size_t node : crashed) cluster.Crash({node});
  const auto progress = std::make_shared<BackupProgress>();
  const BackupNode node = NodeWithHintsForNode1(cluster, 7);
  BackupCreation creation = CreationAt(&node, progress);
  const auto ended = cluster.Begin(creation.Run());
  EXPECT_TRUE(cluster.RunUntil([&] { return ended->has_value(); }, 1min));
  Must(ended->value());
  return *progress;
}

TEST(BackupCreation, TakesThePartitionsOfAFullDiskFromOtherOwners) {
  for (const uint32_t n_val : {2, 3}) {
    const BackupProgress made = BackupBesideAFullDisk(n_val);
    EXPECT_THAT(made.gaps, IsEmpty()) << n_val;
    EXPECT_EQ(made.objects, kKeysBesideAFullDisk) << n_val;
  }
  EXPECT_EQ(BackupBesideAFullDisk(3, /*crashed=*/{2}).objects, kKeysBesideAFullDisk);
}

TEST(BackupCreation, IsIncompleteIfOnlyAFullDiskHasAPartition) {
  EXPECT_THAT(BackupBesideAFullDisk(1).gaps, ElementsAre(HasSubstr("has not got its hints")));
  EXPECT_THAT(BackupBesideAFullDisk(2, /*crashed=*/{2}).gaps, ElementsAre(HasSubstr("has not got its hints")));
}

TEST(BackupJobs, RememberAFinishedBackupThroughAFloodOfFailures) {
  TestCluster cluster;
  BackupHandler& backups = cluster.node(0).service().backups();
  BackupJob job;
  job.url = "file:///backups";
  job.backup = "monday";  // All but the first fail, since that backup exists.
  for (size_t i = 0; i < Backups::kJobsKept + 50; ++i) {
    const std::string id = std::to_string(i);
    Must(backups.StartJob(id, job));
    ASSERT_TRUE(cluster.RunUntil([&] { return backups.Job(id).value().state != BackupProgress::State::kRunning; }));
  }
  ASSERT_TRUE(backups.Job("0"));
  EXPECT_EQ(backups.Job("0").value().state, BackupProgress::State::kDone);
  EXPECT_FALSE(backups.Job("1"));
  EXPECT_EQ(backups.Jobs().size(), Backups::kJobsListed);
}

}  // namespace
}  // namespace dynamo::sim
