// Restores backups into a cluster that lives on, or into another one.
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/api/admin/admin_backups.h"
#include "node/core/values/encoded_value.h"
#include "node/core/values/key_text.h"
#include "tests/sim/scenarios/service_testing.h"
#include "tests/sim/written_backup.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr const char* kUrl = "file:///backups";

CrdtChange Add(int64_t increment) { return {CrdtType::kCounter, increment, {}, {}, false}; }
CrdtChange Add(const std::vector<Bytes>& added, const std::vector<Bytes>& removed = {}) {
  return {CrdtType::kSet, 0, added, removed, false};
}
CrdtChange Delete(CrdtType type) { return {type, 0, {}, {}, true}; }

BackupJob RestoreJob() {
  BackupJob job;
  job.kind = BackupJob::Kind::kRestore;
  job.url = kUrl;
  job.backup = "monday";
  return job;
}

class RestoreTest : public testing::Test {
 protected:
  explicit RestoreTest(const SimClusterConfig& config = Nodes(5, 2)) : cluster_(config) {
    CreateDataTypes(cluster_);
    for (int i = 0; i < 40; ++i) keys_.push_back({i % 2 == 0 ? "siblings" : "lww", "b", "key" + std::to_string(i)});
  }

  void PutAll(const std::string& value) {
    for (const ObjectKey& key : keys_) Must(cluster_.Replace(0, key, value));
  }
  void DeleteAll() {
    for (const ObjectKey& key : keys_) Must(cluster_.Delete(1, key));
    cluster_.RunFor(1s);
  }
  std::optional<CrdtValue> Value(const ObjectKey& key) { return Must(cluster_.Fetch(1, key)).value; }
  void Change(const ObjectKey& key, CrdtChange change) { Must(cluster_.Update(1, key, std::move(change))); }

  // What the first owner of each key has.
  std::map<ObjectKey, Bytes> ObjectsOf(const std::vector<ObjectKey>& keys) {
    cluster_.RunFor(1s);
    std::map<ObjectKey, Bytes> objects;
    for (const ObjectKey& key : keys) objects[key] = *cluster_.StoredAt(cluster_.WalkOf(key)[0], key);
    return objects;
  }
  peer::BackupManifest BackUp(const std::vector<ObjectKey>& keys) {
    return WriteBackup(&files(), "monday", *cluster_.NewestTopology(), ObjectsOf(keys), {400, 100});
  }
  SimBackupFolders::Files& files() { return cluster_.backups().files(kUrl); }

  // Returns the operation's id. With that of another node's, the restore goes on.
  std::string Begin(BackupJob job = RestoreJob(), size_t at = 0, std::string operation = "") {
    if (operation.empty()) operation = "restore" + std::to_string(++operations_);
    Must(cluster_.node(at).service().backups().StartJob(operation, std::move(job)));
    return operation;
  }
  BackupProgress Progress(const std::string& operation, size_t at = 0) {
    return cluster_.node(at).service().backups().Job(operation).value();
  }
  BackupProgress End(const std::string& operation, size_t at = 0) {
    const auto ended = [&] { return Progress(operation, at).state != BackupProgress::State::kRunning; };
    EXPECT_TRUE(cluster_.RunUntil(ended, 1h));
    return Progress(operation, at);
  }
  BackupProgress RestoreAll(const BackupJob& job = RestoreJob(), size_t at = 0, const std::string& operation = "") {
    BackupProgress progress = End(Begin(job, at, operation), at);
    EXPECT_EQ(progress.error, "");
    EXPECT_THAT(progress.gaps, IsEmpty());
    EXPECT_EQ(progress.parts_done, progress.parts);
    return progress;
  }
  // Of all keys, by number.
  std::map<std::string, int> Found() {
    std::map<std::string, int> values;
    for (const ObjectKey& key : keys_) {
      for (const std::string& value : cluster_.Read(2, key)) ++values[value];
    }
    return values;
  }

  TestCluster cluster_;
  std::vector<ObjectKey> keys_;
  int operations_ = 0;
};
using Counted = std::map<std::string, int>;

TEST_F(RestoreTest, RestoresWhatWasDeletedAndKeepsWhatIsThere) {
  PutAll("old");
  BackUp(keys_);
  for (size_t i = 0; i < 10; ++i) Must(cluster_.Delete(1, keys_[i]));
  for (size_t i = 10; i < 20; ++i) Must(cluster_.Replace(0, keys_[i], "new"));
  cluster_.RunFor(1s);
  for (const size_t at : {0, 1}) {
    const BackupProgress progress = RestoreAll(RestoreJob(), at, "repeated");
    EXPECT_EQ(progress.objects, 10u);
    EXPECT_GT(progress.bytes, 0u);
    EXPECT_EQ(progress.kept, 30u);
    EXPECT_EQ(progress.younger, 0u);
    EXPECT_EQ(Found(), (Counted{{"old", 30}, {"new", 10}}));
  }
}

TEST_F(RestoreTest, ReplacesWhatHasChanged) {
  PutAll("old");
  BackUp(keys_);
  for (size_t i = 0; i < 30; ++i) Must(cluster_.Replace(0, keys_[i], "new"));
  cluster_.RunFor(1s);
  BackupJob job = RestoreJob();
  job.replace = job.dry_run = true;
  EXPECT_EQ(RestoreAll(job).objects, 30u);
  EXPECT_EQ(Found(), (Counted{{"old", 10}, {"new", 30}})) << "a dry run writes nothing";
  job.dry_run = false;
  EXPECT_EQ(RestoreAll(job, 0, "repeated").objects, 30u);
  EXPECT_EQ(Found(), (Counted{{"old", 40}}));
  // The same operation goes on: what was written since it began stays.
  Must(cluster_.Replace(0, keys_[0], "newest"));
  const BackupProgress again = RestoreAll(job, 3, "repeated");
  EXPECT_EQ(again.kept, 10u);
  EXPECT_EQ(again.objects + again.younger, 30u);
  EXPECT_EQ(Found(), (Counted{{"old", 39}, {"newest", 1}}));
}

TEST_F(RestoreTest, ThatMayOnlyResumeDoesNotBeginAgain) {
  PutAll("old");
  BackUp(keys_);
  BackupJob job = RestoreJob();
  job.replace = true;
  PutAll("later");
  job.resume_only = true;
  EXPECT_THAT(End(Begin(job, 1, "once"), 1).error, ::testing::HasSubstr("no member remembers when it began"));
  EXPECT_EQ(Found(), (Counted{{"later", 40}}));
}

TEST(CancelledRestore, KeepsItsErrorWhenAPartAnswersAfterItsEnd) {
  BackupProgress progress;
  progress.job.kind = BackupJob::Kind::kRestore;
  progress.state = BackupProgress::State::kFailed;
  progress.cancelled = true;
  EXPECT_EQ(ToAdmin(progress).error, "cancelled");
}

TEST_F(RestoreTest, ResultOutlivesTheNodeThatRanIt) {
  PutAll("old");
  BackUp(keys_);
  DeleteAll();
  BackupJob job = RestoreJob();
  job.replace = true;
  RestoreAll(job, 3, "once");
  cluster_.node(3).Crash();
  cluster_.node(3).Start();
  ASSERT_TRUE(cluster_.AwaitWhole());
  PutAll("later");
  job.resume_only = true;
  for (const size_t node : {1u, 3u}) EXPECT_EQ(RestoreAll(job, node, "once").objects, 40u);
  EXPECT_EQ(Found(), (Counted{{"later", 40}}));
}

TEST_F(RestoreTest, ResumesWhileAMemberRemembersItsBeginning) {
  PutAll("old");
  BackUp(keys_);
  DeleteAll();
  BackupJob job = RestoreJob();
  Begin(job, 3, "interrupted");
  ASSERT_TRUE(cluster_.RunUntil([&] { return Progress("interrupted", 3).parts > 0; }));
  cluster_.node(3).Crash();
  cluster_.node(3).Start();
  ASSERT_TRUE(cluster_.AwaitWhole());
  job.resume_only = true;
  RestoreAll(job, 1, "interrupted");
  EXPECT_EQ(Found(), (Counted{{"old", 40}}));
}

TEST_F(RestoreTest, KeepsItsStartTimeIfItResumesWithoutAMember) {
  PutAll("old");
  BackUp(keys_);
  PutAll("mistake");
  cluster_.RunFor(std::chrono::seconds(3));
  BackupJob job = RestoreJob();
  job.replace = true;
  Begin(job, 3, "interrupted");
  ASSERT_TRUE(cluster_.RunUntil([&] { return Progress("interrupted", 3).parts > 0; }));
  cluster_.node(3).Crash();
  cluster_.RunFor(std::chrono::seconds(20));
  job.resume_only = true;
  End(Begin(job, 1, "interrupted"), 1);
  EXPECT_EQ(Found(), (Counted{{"old", 40}}));
}

TEST_F(RestoreTest, RestoresOneBucketOrKey) {
  keys_.push_back({"lww", "other", "key"});
  PutAll("old");
  BackUp(keys_);
  DeleteAll();
  BackupJob job = RestoreJob();
  job.type = "lww";
  job.bucket = "b";
  job.key = "key7";
  const BackupProgress one = RestoreAll(job);
  EXPECT_EQ(one.objects, 1u);
  EXPECT_EQ(one.parts, 1u);
  EXPECT_THAT(cluster_.Read(0, keys_[7]), ElementsAre("old"));
  job.key.clear();
  const BackupProgress bucket = RestoreAll(job);
  EXPECT_EQ(bucket.objects, 19u);
  EXPECT_EQ(bucket.kept, 1u);
  EXPECT_EQ(Found()["old"], 20);
}

TEST_F(RestoreTest, RestoresABackupOfAnotherClusterWithAnotherRing) {
  PutAll("old");
  SimClusterConfig config;
  config.partitions = 32;
  Topology topology = *TestCluster(config).NewestTopology();
  topology.ring_seed = 99;
  topology.cluster = ClusterId{{3, 4}};
  WriteBackup(&files(), "monday", topology, ObjectsOf(keys_), {400, 100});
  DeleteAll();
  EXPECT_EQ(RestoreAll().objects, 40u);
  EXPECT_EQ(Found(), (Counted{{"old", 40}}));
}

TEST_F(RestoreTest, RestoresCountersAndSetsOnce) {
  Change(kCounter, Add(5));
  Change(kSet, Add({"a", "b"}));
  BackUp({kCounter, kSet});
  Change(kCounter, Delete(CrdtType::kCounter));
  Change(kSet, Delete(CrdtType::kSet));
  cluster_.RunFor(1s);
  EXPECT_FALSE(Value(kCounter).has_value());
  for (const size_t at : {0, 1}) {
    EXPECT_EQ(RestoreAll(RestoreJob(), at, "repeated").objects, 2u);
    EXPECT_EQ(Value(kCounter)->counter, 5);
    EXPECT_THAT(Value(kSet)->elements, ElementsAre("a", "b"));
  }
  Change(kCounter, Add(7));
  Change(kSet, Add({"c"}, {"a"}));
  BackupJob job = RestoreJob();
  job.replace = true;
  EXPECT_EQ(RestoreAll(job).objects, 2u);
  EXPECT_EQ(Value(kCounter)->counter, 5);
  EXPECT_THAT(Value(kSet)->elements, ElementsAre("a", "b"));
}

TEST_F(RestoreTest, TwoAtOnceWriteEachValueOnce) {
  PutAll("old");
  Change(kCounter, Add(5));
  std::vector<ObjectKey> all = keys_;
  all.push_back(kCounter);
  BackUp(all);
  DeleteAll();
  Change(kCounter, Delete(CrdtType::kCounter));
  cluster_.RunFor(1s);
  const std::string one = Begin(RestoreJob(), 0), other = Begin(RestoreJob(), 1);
  for (const BackupProgress& ended : {End(one, 0), End(other, 1)}) EXPECT_EQ(ended.error, "");
  EXPECT_EQ(Found(), (Counted{{"old", 40}}));
  EXPECT_EQ(Value(kCounter)->counter, 5);
}

TEST_F(RestoreTest, SaysWhatItWaitsForUntilOwnersReturn) {
  PutAll("old");
  BackUp(keys_);
  DeleteAll();
  cluster_.RunFor(1min);
  cluster_.Crash({1, 2, 3, 4});
  const std::string restore = Begin();
  ASSERT_TRUE(cluster_.RunUntil([&] { return !Progress(restore).error.empty(); }, 5min));
  EXPECT_EQ(Progress(restore).state, BackupProgress::State::kRunning);
  cluster_.StartAll();
  const BackupProgress ended = End(restore);
  EXPECT_EQ(ended.error, "");
  EXPECT_THAT(ended.gaps, IsEmpty());
  EXPECT_EQ(Found(), (Counted{{"old", 40}}));
}

class RestoreToSlowDisksTest : public RestoreTest {
 protected:
  static SimClusterConfig WithSlowDisks() {
    SimClusterConfig config = Nodes(5, 2);
    config.partitions = 8;
    config.disk.bytes_per_second = 500'000;
    return config;
  }
  RestoreToSlowDisksTest() : RestoreTest(WithSlowDisks()) {}
};

// Otherwise owners seem to be down, and what is restored is written to others, and then again.
TEST_F(RestoreToSlowDisksTest, SendsNoMoreAtOnceThanOwnersWriteInTime) {
  Must(cluster_.Put(0, keys_[0], std::string(1000, 'v')));
  const Bytes object = ObjectsOf({keys_[0]}).begin()->second;
  std::map<ObjectKey, Bytes> objects;
  for (int i = 0; i < 4000; ++i) objects[{"lww", "b", "key" + std::to_string(i)}] = object;
  WriteBackup(&files(), "monday", *cluster_.NewestTopology(), objects);
  EXPECT_EQ(RestoreAll().objects, objects.size());
  EXPECT_EQ(cluster_.Sample("dynamo_hints_stored_total"), 0u);
}

class SlowRestoreTest : public RestoreTest {
 protected:
  static SimClusterConfig RestoringSlowly() {
    SimClusterConfig config = Nodes(5, 2);
    config.service.backup_bytes_per_second = 200;
    return config;
  }
  SlowRestoreTest() : RestoreTest(RestoringSlowly()) {}
};

TEST_F(SlowRestoreTest, KeepsItsBeginningThroughARollingRestart) {
  PutAll("old");
  BackUp(keys_);
  PutAll("mistake");
  BackupJob job = RestoreJob();
  job.replace = true;
  Begin(job, 0, "rolled");
  ASSERT_TRUE(cluster_.RunUntil([&] { return Progress("rolled", 0).parts > 0; }));
  cluster_.backups().SetLatency(40s, 40s);
  PutAll("during");
  for (size_t node = 5; node-- > 0;) {
    if (node == 0) {
      cluster_.RunFor(61s);  // The others are told again.
      ASSERT_EQ(Progress("rolled", 0).state, BackupProgress::State::kRunning);
    }
    cluster_.node(node).Crash();
    cluster_.node(node).Start();
    ASSERT_TRUE(cluster_.AwaitWhole());
  }
  cluster_.backups().SetLatency(1ms, 1ms);
  job.resume_only = true;
  RestoreAll(job, 1, "rolled");
  EXPECT_EQ(Found(), (Counted{{"during", 40}}));
}

// Also at a node that was down when the restore began.
TEST_F(SlowRestoreTest, KeepsWhatClientsChangeInCountersAndSetsMeanwhile) {
  std::vector<ObjectKey> counters, sets, all;
  for (int i = 0; i < 30; ++i) {
    all.push_back(counters.emplace_back("counters", "b", std::to_string(i)));
    all.push_back(sets.emplace_back("sets", "b", std::to_string(i)));
  }
  const auto change_all = [&](int64_t increment, const Bytes& added, const std::vector<Bytes>& removed) {
    for (size_t i = 0; i < counters.size(); ++i) {
      Must(cluster_.Update(i % 5, counters[i], Add(increment)));
      Must(cluster_.Update(i % 5, sets[i], Add({added}, removed)));
    }
  };
  change_all(5, "first", {});
  BackUp(all);
  change_all(1, "mistake", {});
  cluster_.Crash({4});
  // The clock of a member that does not answer may be behind.
  cluster_.RunFor(61s);
  BackupJob job = RestoreJob();
  job.replace = true;
  const std::string restore = Begin(job);
  ASSERT_TRUE(cluster_.RunUntil([&] { return Progress(restore).parts > 0; }));
  cluster_.StartAll();
  ASSERT_TRUE(cluster_.RunUntil([&] { return ShardOf(cluster_, 4).context().serving; }));
  change_all(100, "during", {"first"});
  EXPECT_EQ(Progress(restore).state, BackupProgress::State::kRunning);
  const BackupProgress ended = End(restore);
  EXPECT_THAT(ended.gaps, IsEmpty());
  uint64_t younger = 0;
  for (size_t i = 0; i < counters.size(); ++i) {
    EXPECT_EQ(Value(counters[i])->counter, 105);
    const std::vector<Bytes> elements = Value(sets[i])->elements;
    EXPECT_THAT(elements, ::testing::AnyOf(ElementsAre("during"), ElementsAre("during", "mistake")));
    younger += elements.size() == 2 ? 1 : 0;
  }
  EXPECT_EQ(ended.younger, younger);
  EXPECT_GT(younger, 0u);
}

TEST_F(RestoreTest, NamesWhatIsDamagedAndRestoresTheRest) {
  PutAll("old");
  const peer::BackupManifest manifest = BackUp(keys_);
  DeleteAll();
  const std::string pack = manifest.parts(0).packs(0).name(), index = manifest.parts(1).index();
  files()[pack].back() ^= 1;
  files().erase(index);
  const BackupProgress progress = End(Begin());
  EXPECT_THAT(progress.gaps, ::testing::UnorderedElementsAre(HasSubstr(pack), HasSubstr(index)));
  EXPECT_GT(progress.objects, 20u);
  EXPECT_LT(progress.objects, 40u - manifest.parts(1).objects());
}

TEST_F(RestoreTest, AsksAnotherOwnerWhenOneFails) {
  PutAll("old");
  BackUp(keys_);
  DeleteAll();
  // The clock of a member that does not answer may be behind.
  cluster_.RunFor(1min);
  cluster_.backups().SetFailures(0.02);
  cluster_.node(4).Crash();
  BackupProgress progress;
  do progress = End(Begin());
  while (progress.state == BackupProgress::State::kFailed);
  EXPECT_THAT(progress.gaps, IsEmpty());
  EXPECT_EQ(progress.objects, 40u);
  EXPECT_EQ(Found(), (Counted{{"old", 40}}));
}

TEST_F(RestoreTest, RefusesATypeWithAnotherPolicyBeforeAnythingIsWritten) {
  PutAll("old");
  peer::BackupManifest manifest = BackUp(keys_);
  for (peer::BackupType& type : *manifest.mutable_types()) {
    if (type.name() == "lww") type.set_policy(static_cast<uint32_t>(ConflictPolicy::kSiblings));
  }
  WriteManifest(&files(), manifest);
  DeleteAll();
  EXPECT_THAT(End(Begin()).error, HasSubstr("bucket type lww is for siblings in the backup"));
  EXPECT_EQ(Found()["old"], 0);
  BackupJob job = RestoreJob();
  job.type = "siblings";
  EXPECT_EQ(RestoreAll(job).objects, 20u);
}

TEST_F(RestoreTest, SaysThatThereIsNoSuchBackup) {
  EXPECT_EQ(End(Begin()).error, "there is no backup monday");
  files()["manifests/monday"] = "something else";
  EXPECT_THAT(End(Begin()).error, HasSubstr("monday"));
}

// As the restore sends them.
peer::RestoreObjects OneObject(const ObjectKey& key, const Bytes& object) {
  peer::RestoreObjects objects;
  objects.mutable_run()->set_id(7);
  objects.mutable_run()->set_stamp(kCounterMax / 4);
  objects.mutable_run()->set_wall_us(kCounterMax / 4);
  peer::BackupRecord* record = objects.add_records();
  record->set_type(key.type);
  record->set_bucket(key.bucket);
  record->set_key(key.key);
  record->set_object(object);
  return objects;
}

TEST_F(RestoreTest, OnlyOwnersWriteObjects) {
  Must(cluster_.Put(0, kKey, "old"));
  const peer::RestoreObjects objects = OneObject(kKey, ObjectsOf({kKey}).begin()->second);
  const std::vector<size_t> walk = cluster_.WalkOf(kKey);
  const auto restore_at = [&](size_t node) {
    return cluster_.Await(ShardOf(cluster_, node).restores().Restore(objects));
  };
  EXPECT_EQ(restore_at(walk[4]).error().code, Errc::kUnavailable);
  EXPECT_EQ(restore_at(walk[2])->kept(), 1u);
}

TEST_F(RestoreTest, RepeatedAMajorityHasWhatOneOwnerHad) {
  Must(cluster_.Put(0, kKey, "old"));
  Change(kCounter, Add(5));
  for (const ObjectKey& key : {kKey, kCounter}) {
    const peer::RestoreObjects objects = OneObject(key, ObjectsOf({key}).begin()->second);
    const std::vector<size_t> walk = cluster_.WalkOf(key);
    const KeyPtr placed = PlaceOnRing(key, *cluster_.NewestTopology());
    const auto remove_at = [&](size_t place) {
      const ShardIndex index = ShardOf(cluster_, walk[place]).context().ShardOf(placed->partition);
      LocalStore& store = ShardOf(cluster_, walk[place], index).context().store;
      const Bytes stored = *cluster_.StoredAt(walk[place], key);
      EXPECT_EQ(cluster_.Await(store.RemoveAll({{placed, stored}}, [](const PlacedKey&) { return true; })),
                std::vector{Removal::kRemoved});
    };
    const auto restore = [&] {
      return Must(cluster_.Await(ShardOf(cluster_, walk[0]).restores().Restore(objects))).restored();
    };
    for (const size_t place : {0, 1, 2}) remove_at(place);
    EXPECT_EQ(restore(), 1u);
    cluster_.RunFor(1s);
    for (const size_t place : {1, 2}) remove_at(place);
    EXPECT_EQ(restore(), 1u);
    EXPECT_GE(cluster_.Copies(key), 2u) << ToString(key);
  }
}

TEST(RestoreLease, KeepsTombstonesUntilTheRestoreEndsOrIsForgotten) {
  SimClusterConfig config = Nodes(4);
  config.service.reap_interval = 2s;
  config.service.reap_age_min = Duration(0);
  config.service.anti_entropy_interval = 1h;  // Needed, and not wanted here.
  TestCluster cluster(config);
  peer::RestoreLease hold;
  hold.set_run(7);
  const auto tell = [&](bool end) {
    hold.set_end(end);
    return Must(cluster.Await(ShardOf(cluster, 3).restores().Hold(hold)));
  };
  for (const bool ends : {true, false}) {
    hold.set_stamp(1000);
    const auto begun = tell(false);
    EXPECT_FALSE(begun.begun());
    Must(cluster.Put(0, kKey, "milk"));
    Must(cluster.Delete(1, kKey));
    cluster.RunFor(1min);
    EXPECT_EQ(cluster.Copies(kKey), 3u);
    const auto goes_on = tell(false);
    EXPECT_TRUE(goes_on.begun());
    EXPECT_EQ(goes_on.stamp(), 1000u);
    EXPECT_EQ(goes_on.wall_us(), begun.wall_us());
    if (ends) tell(true);
    cluster.RunFor(ends ? Duration(30s) : RestoreServer::kHeldFor + 30s);
    EXPECT_EQ(cluster.Copies(kKey), 0u);
  }
}

}  // namespace
}  // namespace dynamo::sim
