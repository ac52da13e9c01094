#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <iterator>
#include <string>
#include <vector>

#include "node/core/crdt/crdt_codec.h"
#include "tests/lib/test_form.h"
#include "tests/sim/scenarios/backup/backup_jobs.h"
#include "tests/sim/scenarios/configs.h"
#include "tests/sim/scenarios/service_testing.h"
#include "tests/sim/written_backup.h"

namespace dynamo::sim {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Key;
using ::testing::Not;
using ::testing::SizeIs;
using ::testing::StartsWith;
using ::testing::UnorderedElementsAre;

constexpr int kKeys = 60;

ObjectKey BaseKey(int number) { return {"siblings", "base", "key" + std::to_string(number)}; }

void PutBase(TestCluster& cluster, int keys) {
  for (int i = 0; i < keys; ++i) Must(cluster.Put(0, BaseKey(i), "value", {}, WithW(QuorumValue::All())));
}

void DeleteBase(TestCluster& cluster) {
  for (int i = 0; i < kKeys; ++i) Must(cluster.Delete(0, BaseKey(i)));
  cluster.RunFor(std::chrono::seconds(2));  // Until all owners have deleted them.
}

SimBackupFolders::Files& FilesOf(TestCluster& cluster) { return cluster.backups().files(kBackups); }

BackupProgress CreateBackup(TestCluster& cluster, size_t at = 0) {
  return RunJob(cluster, at, JobOf(BackupJob::Kind::kCreate));
}

BackupProgress VerifyBackup(TestCluster& cluster, const std::string& backup) {
  return RunJob(cluster, 0, JobOf(BackupJob::Kind::kVerify, backup));
}

std::vector<BackupSummary> ListBackups(TestCluster& cluster, size_t at = 0) {
  return Must(cluster.Await(cluster.node(at).service().backups().List(kBackups))).backups;
}

TEST(Backup, OfLargePartitionsHasSmallIndexesAndItsIncrementOnlyWhatHasChanged) {
  constexpr int kMany = 600;
  SimClusterConfig config;
  config.partitions = 8;
  config.service.backup_index_objects = 10;
  TestCluster cluster(config);
  PutBase(cluster, kMany);
  const BackupProgress full = RunJob(cluster, 0, JobOf(BackupJob::Kind::kCreate, "monday"));
  Must(cluster.Replace(0, BaseKey(1), "new"));
  Must(cluster.Delete(0, BaseKey(2)));
  const BackupProgress increment = RunJob(cluster, 0, JobOf(BackupJob::Kind::kCreate, "tuesday"));
  EXPECT_LT(increment.bytes_written, full.bytes_written);
  EXPECT_TRUE(0 < full.began_us && full.began_us < full.ended_us && full.ended_us <= increment.began_us);
  const BackupContent content = ReadBackup(FilesOf(cluster), "tuesday");
  EXPECT_THAT(content.twice, IsEmpty());
  for (const peer::BackedUpPart& part : content.manifest.parts()) EXPECT_LE(part.objects(), 20u);
  EXPECT_EQ(VerifyBackup(cluster, "tuesday").error, "");

  TestCluster other;
  FilesOf(other) = FilesOf(cluster);
  const BackupProgress restored = RunJob(other, 0, JobOf(BackupJob::Kind::kRestore));
  EXPECT_EQ(restored.error, "");
  EXPECT_EQ(restored.objects, kMany - 1u);
  EXPECT_THAT(other.Read(0, BaseKey(1)), ElementsAre("new"));
  EXPECT_THAT(other.Read(0, BaseKey(2)), IsEmpty());
}

TEST(Backup, HasEachObjectOnceAndNothingDeleted) {
  TestCluster cluster(SlowlyMoving(4));
  PutBase(cluster, kKeys);
  const ObjectKey gone{"lww", "b", "gone"};
  Must(cluster.Put(1, gone, "value"));
  Must(cluster.Delete(1, gone));
  cluster.RunFor(std::chrono::seconds(2));
  const BackupProgress made = CreateBackup(cluster);
  EXPECT_EQ(made.state, BackupProgress::State::kDone) << made.error;
  EXPECT_THAT(made.gaps, IsEmpty());
  EXPECT_EQ(made.objects, kKeys);
  EXPECT_EQ(made.parts_done, made.parts);
  const BackupContent content = ReadBackup(FilesOf(cluster), made.job.backup);
  EXPECT_THAT(content.objects, SizeIs(kKeys));
  EXPECT_THAT(content.twice, IsEmpty());
  for (int i = 0; i < kKeys; ++i) EXPECT_THAT(content.objects, Contains(Key(BaseKey(i))));
  EXPECT_THAT(VerifyBackup(cluster, "").gaps, IsEmpty());
  const std::vector<BackupSummary> listed = ListBackups(cluster, 2);
  ASSERT_THAT(listed, SizeIs(1));
  EXPECT_EQ(listed[0].id, made.job.backup);
  EXPECT_EQ(listed[0].objects, kKeys);
  EXPECT_TRUE(listed[0].complete);
  EXPECT_FALSE(FilesOf(cluster).contains("running/" + made.job.backup));
}

// Loses one message of a backup at a node, and keeps the connection.
class LossyOwner : public PeerHandler {
 public:
  enum class Loses : uint8_t { kNothing, kRequest, kAnswer };

  LossyOwner(Shard* shard, Loses loses) : node_(&shard->peer_requests()), loses_(loses) {
    shard->context().env.transport->SetHandler(this);
  }

  void OnPeerRequest(PeerRequest request, Responder respond) override {
    const bool is_of_backup = Must(ParseRequest(request.body)).has_backup_part();
    const Loses now = is_of_backup ? std::exchange(loses_, Loses::kNothing) : Loses::kNothing;
    if (now == Loses::kRequest) return;
    if (now == Loses::kAnswer) respond = [](const SharedBytes&) {};
    node_->OnPeerRequest(std::move(request), std::move(respond));
  }
  void OnPeerUnreachable(NodeId peer) override { node_->OnPeerUnreachable(peer); }

 private:
  PeerHandler* node_;
  Loses loses_;
};

bool EndsWithinThreeMinutes(LossyOwner::Loses loses, uint32_t n_val, std::string_view bug) {
  SimClusterConfig config;
  config.n_val = n_val;
  config.planted = bug;
  TestCluster cluster(config);
  PutBase(cluster, kKeys);
  LossyOwner owner(&ShardOf(cluster, 1), loses);
  const std::string job = StartJob(cluster, 0, JobOf(BackupJob::Kind::kCreate));
  const auto has_ended = [&] { return ProgressOf(cluster, 0, job).state != BackupProgress::State::kRunning; };
  if (!cluster.RunUntil(has_ended, std::chrono::minutes(3))) return false;
  const BackupProgress made = ProgressOf(cluster, 0, job);
  EXPECT_EQ(made.error, "");
  EXPECT_THAT(made.gaps, IsEmpty());
  EXPECT_THAT(ReadBackup(FilesOf(cluster), made.job.backup).objects, SizeIs(kKeys));
  return true;
}

TEST(Backup, EndsAlthoughARequestOrItsAnswerIsLost) {
  for (const auto loses : {LossyOwner::Loses::kRequest, LossyOwner::Loses::kAnswer}) {
    EXPECT_TRUE(EndsWithinThreeMinutes(loses, /*n_val=*/3, kNoBug));
    EXPECT_TRUE(EndsWithinThreeMinutes(loses, /*n_val=*/1, kNoBug));
    EXPECT_FALSE(EndsWithinThreeMinutes(loses, /*n_val=*/3, "backup-trusts-live-owner"));
  }
}

void ExpectToWaitForASlowOwner(uint32_t protocol_version) {
  SimClusterConfig config;
  config.protocol_version = protocol_version;
  config.n_val = 1;
  config.service.backup_bytes_per_second = 100;
  TestCluster cluster(config);
  Must(cluster.Put(0, kKey, std::string(30'000, 'v')));
  const TimePoint began = cluster.now();
  const BackupProgress made = CreateBackup(cluster, /*at=*/cluster.WalkOf(kKey).back());
  EXPECT_GT(cluster.now() - began, std::chrono::minutes(4));
  EXPECT_THAT(made.gaps, IsEmpty());
  EXPECT_EQ(made.objects, 1u);
}

TEST(Backup, WaitsForAnOwnerThatWorksForMinutes) { ExpectToWaitForASlowOwner(kProtocolVersions.newest); }

TEST(Backup, WaitsForASlowOwnerOfThePreviousRelease) { ExpectToWaitForASlowOwner(kProtocolVersions.oldest); }

TEST(Backup, PrefersAFullOwnerThatHasAllWritesToOneThatHasMissedSome) {
  TestCluster cluster;
  cluster.node(1).disk().SetLittleSpace(0);
  for (int i = 0; i < kKeys; ++i) Must(cluster.Put(0, BaseKey(i), "value"));
  cluster.RunFor(std::chrono::seconds(10));
  cluster.Crash({2});
  cluster.node(0).disk().SetLittleSpace(0);
  cluster.RunFor(std::chrono::seconds(30));
  EXPECT_EQ(CreateBackup(cluster).objects, kKeys);
}

TEST(Backup, ANodeWithAWrongClockMakesAndDeletesNone) {
  TestCluster cluster;
  cluster.node(1).SetSkew(std::chrono::hours(2));
  cluster.RunFor(std::chrono::seconds(30));
  for (const auto kind : {BackupJob::Kind::kCreate, BackupJob::Kind::kDelete}) {
    const auto begun = cluster.node(1).service().backups().StartJob(cluster.NewOperation(), JobOf(kind, "one"));
    ASSERT_FALSE(begun);
    EXPECT_THAT(begun.error().message, ::testing::HasSubstr("clock"));
  }
}

TEST(Backup, HasAllElementsOfLargeSets) {
  TestCluster cluster(SlowlyMoving(4));
  Must(cluster.Change(1, CreateBucketType{"sets", {.datatype = CrdtType::kSet}}));
  CrdtChange change;
  change.type = CrdtType::kSet;
  for (int i = 0; i < 300; ++i) change.add.push_back("element" + std::to_string(i));
  Must(cluster.Update(1, {"sets", "b", "large"}, change));
  const BackupContent content = ReadBackup(FilesOf(cluster), CreateBackup(cluster).job.backup);
  ASSERT_THAT(content.objects, SizeIs(1));
  const Result<CrdtState> state = DecodeState(content.objects.begin()->second);
  ASSERT_TRUE(state.has_value()) << state.error().message;
  EXPECT_THAT(state->elements, SizeIs(300));
}

TEST(Backup, WritesAgainOnlyWhatHasChanged) {
  TestCluster cluster(SlowlyMoving(4));
  PutBase(cluster, kKeys);
  const BackupProgress first = CreateBackup(cluster);
  Must(cluster.Put(0, {"lww", "b", "new"}, "value"));
  const BackupProgress second = CreateBackup(cluster, 1);
  EXPECT_EQ(second.objects, kKeys + 1);
  const BackupContent content = ReadBackup(FilesOf(cluster), second.job.backup);
  EXPECT_THAT(content.objects, SizeIs(kKeys + 1));
  EXPECT_EQ(content.manifest.parent(), first.job.backup);
  size_t packs = 0;
  for (const auto& [name, file] : FilesOf(cluster)) packs += name.starts_with("packs/" + second.job.backup) ? 1 : 0;
  EXPECT_EQ(packs, 1u);
  BackupJob full = JobOf(BackupJob::Kind::kCreate, "full");
  full.full = true;
  EXPECT_GT(RunJob(cluster, 2, full).bytes_written, second.bytes_written);
  EXPECT_EQ(ReadBackup(FilesOf(cluster), "full").manifest.parent(), "");
}

TEST(Backup, WritesAgainWhatEarlierBackupsHaveLost) {
  TestCluster cluster(SlowlyMoving(4));
  PutBase(cluster, kKeys);
  CreateBackup(cluster);
  // Of the first and of the last partition.
  const auto lost = FilesOf(cluster).lower_bound("packs/");
  const auto cut_off = std::prev(FilesOf(cluster).end());
  ASSERT_NE(lost, cut_off);
  cut_off->second.pop_back();
  FilesOf(cluster).erase(lost);
  const BackupProgress second = CreateBackup(cluster);
  EXPECT_THAT(second.gaps, IsEmpty());
  const BackupProgress verified = VerifyBackup(cluster, second.job.backup);
  EXPECT_THAT(verified.gaps, IsEmpty());
  EXPECT_EQ(verified.objects, kKeys);
}

TEST(Backup, ReportsWhatMayBeMissing) {
  TestCluster cluster(SlowlyMoving(3));
  PutBase(cluster, kKeys);
  cluster.node(1).Crash();
  cluster.RunFor(std::chrono::seconds(30));
  EXPECT_THAT(CreateBackup(cluster).gaps, IsEmpty());
  cluster.node(2).Crash();
  cluster.RunFor(std::chrono::seconds(30));
  const BackupProgress made = CreateBackup(cluster);
  EXPECT_EQ(made.state, BackupProgress::State::kDone) << made.error;
  EXPECT_EQ(made.objects, kKeys);
  EXPECT_THAT(made.gaps,
              ElementsAre(HasSubstr("members were down"), HasSubstr("only 1 of 3 owners could be compared")));
  EXPECT_FALSE(ListBackups(cluster).back().complete);
}

// Whether a backup is complete while an owner and a fallback, which alone have a write, are cut off.
bool IsCompleteBesideACut(std::string_view planted) {
  SimClusterConfig config = SlowlyMoving(9, 0, planted);
  config.shards = 1;
  config.partitions = 16;
  TestCluster cluster(config);
  // No partition may lose two owners: that is a gap of its own.
  const auto share_a_partition = [&cluster](size_t a, size_t b) {
    for (int i = 0; i < 200; ++i) {
      const std::vector<size_t> walk = cluster.WalkOf(BaseKey(i));
      if (std::count(walk.begin(), walk.begin() + 3, a) + std::count(walk.begin(), walk.begin() + 3, b) == 2)
        return true;
    }
    return false;
  };
  const std::vector<size_t> walk = cluster.WalkOf(BaseKey(0));
  const auto fallback =
      std::find_if_not(walk.begin() + 3, walk.end(), [&](size_t node) { return share_a_partition(walk[0], node); });
  EXPECT_NE(fallback, walk.end());
  if (fallback == walk.end()) return false;
  cluster.CutOff({walk[0], *fallback});
  cluster.RunFor(std::chrono::seconds(30));
  Must(cluster.Put(walk[0], BaseKey(0), "value"));
  const BackupProgress made = CreateBackup(cluster, walk[1]);
  EXPECT_EQ(made.state, BackupProgress::State::kDone) << made.error;
  EXPECT_EQ(made.objects, 0u);
  return made.gaps.empty();
}

TEST(Backup, IsNotCompleteWhileTheMembersThatAreCutOffCanAcknowledgeAWrite) {
  EXPECT_FALSE(IsCompleteBesideACut(kNoBug));
  EXPECT_TRUE(IsCompleteBesideACut("backup-ignores-absent-members"));
}

TEST(Backup, VerificationNamesDamagedAndMissingFiles) {
  TestCluster cluster(SlowlyMoving(4));
  PutBase(cluster, kKeys);
  const std::string backup = CreateBackup(cluster).job.backup;
  // Of the first and of the last partition.
  const auto index = FilesOf(cluster).lower_bound("indexes/");
  const auto pack = std::prev(FilesOf(cluster).end());
  const std::string missing = index->first;
  FilesOf(cluster).erase(index);
  pack->second[pack->second.size() / 2] ^= 1;
  const BackupProgress verified = VerifyBackup(cluster, backup);
  EXPECT_EQ(verified.state, BackupProgress::State::kDone) << verified.error;
  EXPECT_THAT(verified.gaps, UnorderedElementsAre(missing + " is missing", StartsWith(pack->first + ": damaged")));
  FilesOf(cluster).erase("manifests/" + backup);
  EXPECT_EQ(VerifyBackup(cluster, backup).error, "there is no backup " + backup + " in " + kBackups);
}

TEST(Backup, FailsIfItsStorageIsFull) {
  TestCluster cluster(SlowlyMoving(4));
  PutBase(cluster, kKeys);
  const std::string operation = StartJob(cluster, 0, JobOf(BackupJob::Kind::kCreate));
  cluster.RunUntil([&] { return FilesOf(cluster).lower_bound("packs/") != FilesOf(cluster).end(); },
                   std::chrono::minutes(1));
  cluster.backups().SetFull(true);
  const TimePoint full_since = cluster.now();
  const BackupProgress made = AwaitJob(cluster, 0, operation);
  EXPECT_LT(cluster.now() - full_since, std::chrono::minutes(1));
  EXPECT_EQ(made.state, BackupProgress::State::kFailed);
  EXPECT_THAT(made.error, HasSubstr("full"));
  cluster.backups().SetFull(false);
  EXPECT_THAT(ListBackups(cluster), IsEmpty());
  EXPECT_EQ(CreateBackup(cluster).objects, kKeys);
}

TEST(Backup, SurvivesFailuresOfItsStorage) {
  TestCluster cluster(SlowlyMoving(4));
  PutBase(cluster, kKeys);
  const std::string operation = StartJob(cluster, 0, JobOf(BackupJob::Kind::kCreate, "made"));
  cluster.RunUntil([&] { return FilesOf(cluster).contains("running/made"); }, std::chrono::minutes(1));
  cluster.RunFor(std::chrono::milliseconds(500));
  cluster.backups().SetFailures(0.1);
  cluster.RunUntil([&] { return cluster.node(0).service().backups().Job(operation)->parts_done >= 12; },
                   std::chrono::minutes(5));
  cluster.backups().SetFailures(0);
  const BackupProgress made = AwaitJob(cluster, 0, operation);
  EXPECT_EQ(made.state, BackupProgress::State::kDone) << made.error;
  EXPECT_THAT(made.gaps, IsEmpty());
  EXPECT_THAT(ReadBackup(FilesOf(cluster), "made").objects, SizeIs(kKeys));
}

TEST(Backup, RefusesTheFolderOfAnotherCluster) {
  TestCluster cluster(SlowlyMoving(4));
  PutBase(cluster, 1);
  peer::BackupFolder other;
  other.set_cluster("another cluster.");
  FilesOf(cluster)["folder"] = EncodeBackupBlock(other);
  EXPECT_THAT(CreateBackup(cluster).error, HasSubstr("has backups of another cluster"));
  EXPECT_THAT(FilesOf(cluster), SizeIs(1));
  BackupJob job = JobOf(BackupJob::Kind::kCreate, "shared");
  job.share = true;
  EXPECT_EQ(RunJob(cluster, 0, job).objects, 1u);
  EXPECT_THAT(RunJob(cluster, 0, job).error, HasSubstr("there is a backup shared already"));
}

TEST(Backup, FailsIfOnlyTheNodeThatRunsItHasTheFolder) {
  TestCluster cluster(SlowlyMoving(4));
  PutBase(cluster, kKeys);
  cluster.backups().Unmount(cluster.node(0).process());
  EXPECT_THAT(CreateBackup(cluster, 0).error, HasSubstr("mount the same one on all nodes"));
  EXPECT_THAT(ListBackups(cluster, 1), IsEmpty());
  const BackupProgress made = CreateBackup(cluster, 1);
  EXPECT_THAT(made.gaps, IsEmpty()) << "other owners write instead of node 0";
  EXPECT_EQ(made.objects, kKeys);
}

TEST(Backup, IsRestoredAlthoughAMemberLacksTheFolder) {
  TestCluster cluster(SlowlyMoving(4));
  PutBase(cluster, kKeys);
  const std::string made = CreateBackup(cluster).job.backup;
  DeleteBase(cluster);
  cluster.backups().Unmount(cluster.node(2).process());
  const BackupProgress restored = RunJob(cluster, 0, JobOf(BackupJob::Kind::kRestore, made));
  EXPECT_EQ(restored.state, BackupProgress::State::kDone) << restored.error;
  EXPECT_THAT(restored.gaps, IsEmpty());
  EXPECT_EQ(restored.objects, kKeys);
}

TEST(Backup, TheLatestIsThatOfTheSameCluster) {
  TestCluster cluster(SlowlyMoving(4));
  PutBase(cluster, 1);
  const std::string own = CreateBackup(cluster).job.backup;
  peer::BackupManifest other = ReadBackup(FilesOf(cluster), own).manifest;
  other.set_cluster("another cluster.");
  other.set_began_us(other.began_us() + 1);
  FilesOf(cluster)["manifests/other"] = EncodeBackupBlock(other);
  EXPECT_EQ(VerifyBackup(cluster, "").job.backup, own);
  for (const BackupSummary& backup : ListBackups(cluster)) EXPECT_EQ(backup.latest, backup.id == own) << backup.id;
  FilesOf(cluster).erase("manifests/" + own);
  EXPECT_EQ(VerifyBackup(cluster, "").job.backup, "other");

  const auto is_of_other = [&cluster] {
    return Must(cluster.Await(cluster.node(0).service().backups().List(kBackups))).of_other_cluster;
  };
  EXPECT_FALSE(is_of_other());
  peer::BackupFolder folder;
  folder.set_cluster(other.cluster());
  FilesOf(cluster)["folder"] = EncodeBackupBlock(folder);
  EXPECT_TRUE(is_of_other());
}

TEST(Backup, OneThatCannotBeReadIsTheLatestUnlessItsIdIsOlder) {
  TestCluster cluster(SlowlyMoving(4));
  PutBase(cluster, 1);
  const std::string whole = CreateBackup(cluster).job.backup;
  for (const char* older : {"manifests/19990101T000000Z-0000", "manifests/.hidden"})
    FilesOf(cluster)[older] = "damaged";
  EXPECT_EQ(VerifyBackup(cluster, "").job.backup, whole);
  for (const std::string id : {"29990101T000000Z-0000", "1st"}) {
    FilesOf(cluster)["manifests/" + id] = "damaged";
    EXPECT_THAT(VerifyBackup(cluster, "").error, ::testing::HasSubstr("manifests/" + id));
    for (const BackupSummary& backup : ListBackups(cluster)) EXPECT_EQ(backup.latest, backup.id == id) << backup.id;
    FilesOf(cluster).erase("manifests/" + id);
  }
}

TEST(Backup, OneJobRunsAtATimeAndRepeatedRequestsStartNoSecondOne) {
  TestCluster cluster(SlowlyMoving(4));
  BackupHandler& backups = cluster.node(0).service().backups();
  const BackupJob job = JobOf(BackupJob::Kind::kCreate);
  const auto first = backups.StartJob("a", job);
  ASSERT_TRUE(first.has_value());
  EXPECT_EQ(backups.StartJob("a", job)->job.backup, first->job.backup);
  EXPECT_EQ(backups.StartJob("a", JobOf(BackupJob::Kind::kCreate, "other")).error().code, Errc::kAlreadyExists);
  EXPECT_EQ(backups.StartJob("a", JobOf(BackupJob::Kind::kVerify)).error().code, Errc::kAlreadyExists);
  EXPECT_EQ(backups.StartJob("b", job).error().code, Errc::kOverloaded);
  EXPECT_EQ(backups.Job("b"), std::nullopt);
  AwaitJob(cluster, 0, "a");
  EXPECT_TRUE(backups.StartJob("b", job).has_value());
  BackupHandler& others = cluster.node(1).service().backups();
  for (const std::string& id : {"..", "a/b", "-a", ".a"}) {
    EXPECT_EQ(others.StartJob("c", JobOf(BackupJob::Kind::kCreate, id)).error().code, Errc::kInvalidArgument);
  }
  EXPECT_EQ(others.StartJob("c", JobOf(BackupJob::Kind::kDelete)).error().code, Errc::kInvalidArgument);
}

TEST(Backup, ACancelledJobEndsAndTheNextDeletionRemovesItsFiles) {
  TestCluster cluster(SlowlyMoving(4));
  PutBase(cluster, kKeys);
  BackupHandler& backups = cluster.node(0).service().backups();
  EXPECT_EQ(backups.CancelJob().error().code, Errc::kNotFound);
  const std::string backup = CreateBackup(cluster).job.backup;
  const size_t files = FilesOf(cluster).size();
  for (const BackupJob::Kind kind :
       {BackupJob::Kind::kCreate, BackupJob::Kind::kVerify, BackupJob::Kind::kRestore, BackupJob::Kind::kDelete}) {
    BackupJob job = JobOf(kind);
    job.full = kind == BackupJob::Kind::kCreate;
    job.keep = kind == BackupJob::Kind::kDelete ? 1 : 0;
    const std::string operation = StartJob(cluster, 0, job);
    const auto cancelled = backups.CancelJob();
    const BackupProgress ended = AwaitJob(cluster, 0, operation);
    EXPECT_TRUE(cancelled.has_value());
    EXPECT_EQ(ended.error, "cancelled");
    if (kind != BackupJob::Kind::kDelete) EXPECT_LT(ended.parts_done, ended.parts);
  }
  BackupJob job = JobOf(BackupJob::Kind::kDelete);
  job.keep = 1;
  EXPECT_THAT(RunJob(cluster, 0, job).deleted, IsEmpty());
  ASSERT_THAT(ListBackups(cluster), SizeIs(1));
  EXPECT_EQ(ListBackups(cluster)[0].id, backup);
  EXPECT_THAT(FilesOf(cluster), SizeIs(files));
}

// As SIGSTOP, or a disk that hangs: its connections stay, and it does not answer.
TEST(Backup, WaitsForNoFrozenOwner) {
  SimClusterConfig config = SlowlyMoving(4);
  config.service.backup_bytes_per_second = 1000;
  for (const bool cancelled : {false, true}) {
    TestCluster cluster(config);
    PutBase(cluster, kKeys);
    const std::string operation = StartJob(cluster, 0, JobOf(BackupJob::Kind::kCreate));
    BackupHandler& backups = cluster.node(0).service().backups();
    ASSERT_TRUE(cluster.RunUntil([&] { return backups.Job(operation)->parts_done > 0; }, std::chrono::minutes(1)));
    cluster.node(1).Pause();
    const TimePoint frozen = cluster.now();
    if (cancelled) EXPECT_TRUE(backups.CancelJob().has_value());
    const BackupProgress ended = AwaitJob(cluster, 0, operation);
    EXPECT_LT(cluster.now() - frozen, cancelled ? std::chrono::seconds(15) : std::chrono::minutes(5));
    EXPECT_EQ(ended.error, cancelled ? "cancelled" : "");
    if (!cancelled) EXPECT_THAT(ended.gaps, IsEmpty());
    if (!cancelled) EXPECT_EQ(ended.objects, kKeys);
  }
}

TEST(Backup, IsListedBeforeThereIsACluster) {
  TestCluster cluster(SlowlyMoving(4, /*spares=*/1));
  PutBase(cluster, 1);
  const std::string made = CreateBackup(cluster).job.backup;
  const std::vector<BackupSummary> listed = ListBackups(cluster, 3);
  ASSERT_THAT(listed, SizeIs(1));
  EXPECT_EQ(listed[0].id, made);
  EXPECT_TRUE(listed[0].latest);
}

int RestoredAfterTheEndOfACancelledJob(std::string_view planted) {
  constexpr int kManyKeys = 1000;
  SimClusterConfig config = SlowlyMoving(4, 0, planted);
  config.partitions = 8;
  config.service.backup_bytes_per_second = 200;
  TestCluster cluster(config);
  PutBase(cluster, kManyKeys);
  BackupJob restore = JobOf(BackupJob::Kind::kRestore, CreateBackup(cluster).job.backup);
  restore.replace = true;
  PutBase(cluster, kManyKeys);
  const auto restored = [&] {
    int count = 0;
    for (int i = 0; i < kManyKeys; ++i) count += Must(cluster.Get(0, BaseKey(i))).object.siblings.size() == 1 ? 1 : 0;
    return count;
  };
  const std::string operation = StartJob(cluster, 0, restore);
  cluster.RunFor(std::chrono::seconds(3));
  Must(cluster.node(0).service().backups().CancelJob());
  EXPECT_EQ(AwaitJob(cluster, 0, operation).error, "cancelled");
  const int at_end = restored();
  cluster.RunFor(std::chrono::minutes(3));
  EXPECT_GT(at_end, 0);
  const int late = restored() - at_end;
  EXPECT_EQ(RunJob(cluster, 1, restore).error, "");
  EXPECT_EQ(restored(), kManyKeys);
  return late;
}

TEST(Backup, NoMemberWritesObjectsOfACancelledRestoreAfterItsEnd) {
  EXPECT_EQ(RestoredAfterTheEndOfACancelledJob(kNoBug), 0);
  EXPECT_GT(RestoredAfterTheEndOfACancelledJob("restore-goes-on-when-cancelled"), 0);
}

TEST(Backup, CanBeDeletedOnceAnotherNodeHasFinishedItsInterruptedRestore) {
  SimClusterConfig config = SlowlyMoving(4);
  config.service.backup_bytes_per_second = 50;
  TestCluster cluster(config);
  PutBase(cluster, kKeys);
  const BackupJob restore = JobOf(BackupJob::Kind::kRestore, CreateBackup(cluster).job.backup);
  DeleteBase(cluster);
  const std::string operation = StartJob(cluster, 0, restore);
  ASSERT_TRUE(cluster.RunUntil([&] { return FilesOf(cluster).lower_bound("running/") != FilesOf(cluster).end(); }));
  cluster.Crash({0});
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitWhole());
  EXPECT_EQ(AwaitJob(cluster, 1, StartJob(cluster, 1, restore, operation)).error, "");
  EXPECT_EQ(RunJob(cluster, 1, JobOf(BackupJob::Kind::kDelete, restore.backup)).error, "");
}

TEST(Backup, StaysWhileItIsRestoredOrVerified) {
  SimClusterConfig config = SlowlyMoving(4);
  config.service.backup_bytes_per_second = 50;
  for (const BackupJob::Kind kind : {BackupJob::Kind::kVerify, BackupJob::Kind::kRestore}) {
    TestCluster cluster(config);
    PutBase(cluster, kKeys);
    const std::string first = CreateBackup(cluster).job.backup;
    const std::string second = CreateBackup(cluster).job.backup;
    // What is there already is restored at once.
    DeleteBase(cluster);
    const std::string reading = StartJob(cluster, 0, JobOf(kind, first));
    ASSERT_TRUE(cluster.RunUntil([&] { return FilesOf(cluster).lower_bound("running/") != FilesOf(cluster).end(); },
                                 std::chrono::minutes(1)));
    BackupJob old = JobOf(BackupJob::Kind::kDelete);
    old.keep = 1;
    const BackupProgress kept = RunJob(cluster, 1, old);
    EXPECT_EQ(kept.error, "");
    EXPECT_THAT(kept.deleted, IsEmpty());
    EXPECT_THAT(kept.in_use, ElementsAre(first));
    const BackupJob named = JobOf(BackupJob::Kind::kDelete, first);
    EXPECT_THAT(RunJob(cluster, 1, named).error, HasSubstr("is being restored or verified"));
    // As an earlier release does, which does not know that backups are read.
    FilesOf(cluster).erase("manifests/" + first);
    EXPECT_EQ(RunJob(cluster, 1, old).error, "");
    EXPECT_EQ(cluster.node(0).service().backups().Job(reading)->state, BackupProgress::State::kRunning);
    EXPECT_THAT(AwaitJob(cluster, 0, reading).gaps, IsEmpty());
    EXPECT_THAT(RunJob(cluster, 1, old).deleted, IsEmpty());
    for (const auto& [name, file] : FilesOf(cluster)) EXPECT_THAT(name, Not(StartsWith("running/")));
    EXPECT_THAT(VerifyBackup(cluster, second).gaps, IsEmpty());
  }
}

TEST(Backup, DeletionKeepsTheLatestAndWhatTheyUse) {
  TestCluster cluster(SlowlyMoving(4));
  PutBase(cluster, kKeys);
  const std::string first = CreateBackup(cluster).job.backup;
  Must(cluster.Put(0, {"lww", "b", "new"}, "value"));
  const std::string second = CreateBackup(cluster).job.backup;
  const size_t packs = FilesOf(cluster).size();
  BackupJob keep = JobOf(BackupJob::Kind::kDelete);
  keep.keep = 1;
  const BackupProgress deleted = RunJob(cluster, 1, keep);
  EXPECT_EQ(deleted.state, BackupProgress::State::kDone) << deleted.error;
  EXPECT_THAT(ListBackups(cluster), SizeIs(1));
  EXPECT_THAT(VerifyBackup(cluster, second).gaps, IsEmpty());
  EXPECT_LT(FilesOf(cluster).size(), packs);
  EXPECT_THAT(RunJob(cluster, 1, JobOf(BackupJob::Kind::kDelete, first)).error, HasSubstr("no backup"));
  // By its name, the last one, too.
  EXPECT_EQ(RunJob(cluster, 1, JobOf(BackupJob::Kind::kDelete, second)).error, "");
  EXPECT_THAT(FilesOf(cluster), ElementsAre(Key("folder")));
}

TEST(Backup, MayHaveTheNameOfAFileOfItsFolderAsItsId) {
  TestCluster cluster(SlowlyMoving(4));
  PutBase(cluster, kKeys);
  for (const char* id : {"folder", "manifests", "running", "packs"}) {
    EXPECT_EQ(RunJob(cluster, 0, JobOf(BackupJob::Kind::kCreate, id)).error, "") << id;
    EXPECT_THAT(ListBackups(cluster), SizeIs(1)) << id;
    EXPECT_THAT(VerifyBackup(cluster, id).gaps, IsEmpty()) << id;
    EXPECT_EQ(RunJob(cluster, 1, JobOf(BackupJob::Kind::kDelete, id)).error, "") << id;
    EXPECT_THAT(FilesOf(cluster), ElementsAre(Key("folder"))) << id;
  }
}

TEST(Backup, IgnoresAnotherFolderInsideItsOwn) {
  TestCluster cluster(SlowlyMoving(4));
  PutBase(cluster, kKeys);
  const std::string id = CreateBackup(cluster).job.backup;
  SimBackupFolders::Files others{{"folder", FilesOf(cluster).at("folder")}};
  for (const std::string inner : {"running/", "manifests/", "packs/", "indexes/"}) {
    for (const auto& [name, content] : FilesOf(cluster)) others[inner + name] = content;
  }
  FilesOf(cluster).insert(others.begin(), others.end());
  EXPECT_THAT(ListBackups(cluster), SizeIs(1));
  EXPECT_EQ(RunJob(cluster, 1, JobOf(BackupJob::Kind::kDelete, id)).error, "");
  EXPECT_EQ(FilesOf(cluster), others);
}

TEST(Backup, HasEachObjectOnceAlthoughTheNOfItsTypeChanges) {
  SimClusterConfig config = SlowlyMoving(5);
  config.service.backup_bytes_per_second = 1000;
  TestCluster cluster(config);
  PutBase(cluster, kKeys);
  const std::string operation = StartJob(cluster, 0, JobOf(BackupJob::Kind::kCreate, "made"));
  cluster.RunFor(std::chrono::milliseconds(1500));
  Must(cluster.Change(0, ChangeBucketType{"siblings", 2}));
  const BackupProgress made = AwaitJob(cluster, 0, operation);
  EXPECT_EQ(made.state, BackupProgress::State::kDone) << made.error;
  const BackupContent content = ReadBackup(FilesOf(cluster), "made");
  EXPECT_THAT(content.twice, IsEmpty());
  for (int i = 0; i < kKeys; ++i) EXPECT_THAT(content.objects, Contains(Key(BaseKey(i))));
}

// Without hints and anti-entropy only the comparison before the backup finds what one owner lacks.
std::vector<std::string> BackUpWhatAnOwnerMissed(std::string_view planted) {
  SimClusterConfig config = SlowlyMoving(3, 0, planted);
  config.service.hint_bytes_max = 0;
  TestCluster cluster(config);
  cluster.Crash({0});
  for (int i = 0; i < kKeys; ++i) Must(cluster.Put(1, BaseKey(i), "value"));
  cluster.node(0).Start();
  EXPECT_TRUE(cluster.AwaitWhole());
  const BackupProgress made = CreateBackup(cluster);
  std::vector<std::string> wrong = made.gaps;
  if (made.objects != kKeys) wrong.push_back(std::to_string(made.objects) + " objects");
  return wrong;
}

// The parent of a backup is deleted at any moment of it.
std::vector<std::string> DeleteTheParent(std::string_view planted, uint64_t seed) {
  TestCluster cluster(SlowlyMoving(3, 0, planted), seed);
  PutBase(cluster, 20);
  const std::string parent = CreateBackup(cluster).job.backup;
  Must(cluster.Put(0, {"lww", "b", "new"}, "value"));
  const std::string creation = StartJob(cluster, 0, JobOf(BackupJob::Kind::kCreate, "child"));
  cluster.RunFor(std::chrono::milliseconds(Rng(seed).Between(0, 2500)));
  const std::string deletion = StartJob(cluster, 1, JobOf(BackupJob::Kind::kDelete, parent));
  std::vector<std::string> wrong;
  for (const std::string& error : {AwaitJob(cluster, 0, creation).error, AwaitJob(cluster, 1, deletion).error}) {
    if (!error.empty()) wrong.push_back(error);
  }
  const BackupProgress verified = VerifyBackup(cluster, "child");
  wrong.insert(wrong.end(), verified.gaps.begin(), verified.gaps.end());
  if (verified.objects != 21) wrong.push_back(std::to_string(verified.objects) + " objects");
  return wrong;
}

TEST(Backup, HasWritesThatOnlyOtherOwnersStored) {
  EXPECT_THAT(BackUpWhatAnOwnerMissed(kNoBug), IsEmpty());
  EXPECT_THAT(BackUpWhatAnOwnerMissed("backup-without-comparing"), Not(IsEmpty()));
}

TEST(Backup, KeepsWhatItUsesOfADeletedOne) {
  const uint64_t seeds = FormOfThisRun() == TestForm::kLong ? 1000 : 50;
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    EXPECT_THAT(DeleteTheParent(kNoBug, seed), IsEmpty()) << "seed " << seed;
  }
  std::vector<std::string> wrong;
  for (uint64_t seed = 1; seed <= 20 && wrong.empty(); ++seed) {
    wrong = DeleteTheParent("backup-deleted-while-it-runs", seed);
  }
  EXPECT_THAT(wrong, Not(IsEmpty()));
}

}  // namespace
}  // namespace dynamo::sim
