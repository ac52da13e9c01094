// The deletion of bucket types, and the second life of their names.
#include <gmock/gmock.h>

#include "tests/sim/scenarios/backup/backup_jobs.h"
#include "tests/sim/scenarios/consistent/consistent_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

const ObjectKey kCart{"carts", "bucket", "key"};
const BucketType kOfSets{.datatype = CrdtType::kSet}, kConsistent{ConflictPolicy::kConsistent};

class CartsCluster : public TestCluster {
 public:
  explicit CartsCluster(const BucketType& type = {}, uint64_t seed = 1, std::string_view bug = kNoBug)
      : TestCluster(Config(bug), seed) {
    Must(Change(0, CreateBucketType{"carts", type}));
    RunFor(1s);  // A new cluster collects the names of its keys.
  }
  // The refusal; empty: it is done.
  std::string DeleteType(size_t at = 1) { return RefusalOf(Change(at, DeleteBucketType{"carts"})); }
  std::string CreateAgain(const BucketType& type) { return RefusalOf(Change(1, CreateBucketType{"carts", type})); }

 private:
  static SimClusterConfig Config(std::string_view bug) {
    SimClusterConfig config;
    config.planted = bug;
    config.nodes = 5;
    config.shards = 2;
    config.service.reap_interval = 10s;
    config.service.reap_age_min = 2min;
    return config;
  }
  static std::string RefusalOf(const Result<uint64_t>& epoch) { return epoch ? "" : epoch.error().message; }
};

TEST(TypeDeletion, AnUnusedTypeReturnsAsAnyOtherKindWithoutItsProperties) {
  for (const BucketType& first : {BucketType(), kOfSets, kConsistent}) {
    for (const BucketType& second : {BucketType{ConflictPolicy::kLastWriterWins, 1}, kConsistent}) {
      CartsCluster cluster(first);
      static_cast<void>(cluster.Get(0, kCart));
      BucketPropertiesChange change;
      change.r = QuorumValue::All();
      Must(cluster.Await(cluster.SetProperties(0, {"carts", "bucket", change}, 10s)));
      ASSERT_EQ(cluster.DeleteType(), "");
      for (size_t at = 0; at < cluster.size(); ++at)
        EXPECT_THAT(cluster.Put(at, kCart, "x").error().message, HasSubstr("carts"));
      ASSERT_EQ(cluster.CreateAgain(second), "");
      for (size_t at = 0; at < cluster.size(); ++at) Must(cluster.Replace(at, kCart, "new"));
      EXPECT_THAT(cluster.Read(4, kCart), ElementsAre("new"));
      EXPECT_EQ(Must(cluster.Await(cluster.node(0).service().requests(0).GetProperties("carts", "bucket"))).r,
                QuorumValue::Quorum());
    }
  }
}

TEST(TypeDeletion, ADeletedTypeWithOneCopyHoldsUpNeitherBackupsNorReplacements) {
  for (const ConflictPolicy policy : {ConflictPolicy::kSiblings, ConflictPolicy::kConsistent}) {
    TestCluster cluster(ConsistentCluster::Config(3, 1));
    Must(cluster.Change(0, CreateBucketType{"carts", {policy, 1}}));
    Must(cluster.Put(0, kCart, "old"));
    Must(cluster.Delete(0, kCart));
    cluster.RunFor(1s);  // A new cluster collects the names of its keys.
    Must(cluster.Change(0, DeleteBucketType{"carts"}));
    const NodeId lost = cluster.IdOf(2);
    cluster.Crash({2});
    cluster.RunFor(30s);
    EXPECT_THAT(RunJob(cluster, 0, JobOf(BackupJob::Kind::kCreate)).gaps, IsEmpty());
    cluster.Decide(ReplaceMember{lost, cluster.MemberOf(3)});
    ASSERT_EQ(cluster.AwaitRest(), "");
    Must(cluster.Change(0, CreateBucketType{"carts", {policy, 1}}));
    EXPECT_THAT(cluster.Read(3, kCart), IsEmpty());
    for (int i = 0; i < 20; ++i) Must(cluster.Put(3, {"carts", "bucket", std::to_string(i)}, "new"));
  }
}

TEST(TypeDeletion, NeedsAllMembersAndNoKeyNorHint) {
  CartsCluster cluster;
  const std::vector<size_t> walk = cluster.WalkOf(kCart);
  cluster.Crash({walk[0]});
  EXPECT_THAT(cluster.DeleteType(walk[1]), HasSubstr("is down"));
  Must(cluster.Put(walk[1], kCart, "old"));
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitDelivered());
  EXPECT_THAT(cluster.DeleteType(), HasSubstr("has the key carts/bucket/key"));
  EXPECT_THAT(cluster.Read(0, kCart), ElementsAre("old"));
}

TEST(TypeDeletion, AnotherKindWaitsForTheTombstones) {
  CartsCluster cluster;
  Must(cluster.Put(0, kCart, "old"));
  Must(cluster.Delete(0, kCart));
  cluster.RunFor(1s);
  ASSERT_EQ(cluster.DeleteType(), "");
  EXPECT_THAT(cluster.CreateAgain(kOfSets), HasSubstr("tombstones"));
  cluster.RunFor(3min);
  ASSERT_EQ(cluster.CreateAgain(kOfSets), "");
  Must(cluster.Update(0, kCart, {CrdtType::kSet, 0, {"milk"}, {}}));
}

TEST(TypeDeletion, AConsistentTypeThatWasWrittenReturnsAsItself) {
  CartsCluster cluster(kConsistent);
  Must(cluster.Put(0, kCart, "old"));
  Must(cluster.Delete(0, kCart));
  cluster.RunFor(1s);
  ASSERT_EQ(cluster.DeleteType(), "");
  EXPECT_THAT(cluster.CreateAgain({}), HasSubstr("only as a consistent type"));
  ASSERT_EQ(cluster.CreateAgain(kConsistent), "");
  EXPECT_THAT(cluster.Read(2, kCart), IsEmpty());
  Must(cluster.Put(2, kCart, "new"));
}

// Either the write is acknowledged and the type stays, or the new type is empty.
TEST(TypeDeletion, LosesNoWriteThatRacesWithIt) {
  std::set<bool> outcomes;
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    CartsCluster cluster(seed % 2 == 0 ? kConsistent : BucketType(), seed);
    const auto deleted = cluster.BeginChange(1, {cluster.NewOperation(), {}, DeleteBucketType{"carts"}});
    cluster.RunFor(Duration(seed * seed * 40));
    const bool acknowledged = cluster.Put(seed % 5, kCart, "raced").has_value();
    ASSERT_TRUE(cluster.RunUntil([&] { return deleted->has_value(); }));
    outcomes.insert(acknowledged);
    if (deleted->value()) {
      EXPECT_FALSE(acknowledged) << "seed " << seed;
    } else if (acknowledged) {
      EXPECT_THAT(cluster.Read(3, kCart), ElementsAre("raced")) << "seed " << seed;
    }
  }
  EXPECT_EQ(outcomes.size(), 2u);
}

TEST(TypeDeletion, OtherMembersFinishItIfItsNodeStops) {
  for (const std::string_view bug : {kNoBug, std::string_view("abandoned-deletion-stays")}) {
    CartsCluster cluster({}, /*seed=*/1, bug);
    cluster.BeginChange(1, {cluster.NewOperation(), {}, DeleteBucketType{"carts"}});
    ASSERT_TRUE(cluster.RunUntil([&] { return cluster.TopologyAt(0)->FindType("carts") == nullptr; }));
    cluster.Crash({1});
    EXPECT_EQ(cluster.Get(0, kCart).error().code, Errc::kUnavailable) << "the type may still have the key";
    cluster.RunFor(1min);
    EXPECT_EQ(cluster.Put(0, kCart, "new").has_value(), bug == kNoBug) << "a member cannot tell, so the type returns";
  }
}

TEST(TypeDeletion, AnOlderBackupBringsItsKeysOnlyIfItNamesTheType) {
  CartsCluster cluster;
  Must(cluster.Put(0, kCart, "old"));
  Must(cluster.Put(0, kKey, "other"));
  ASSERT_EQ(RunJob(cluster, 0, JobOf(BackupJob::Kind::kCreate)).error, "");
  for (const ObjectKey& key : {kCart, kKey}) Must(cluster.Delete(0, key));
  cluster.RunFor(1s);
  ASSERT_EQ(cluster.DeleteType(), "");
  ASSERT_EQ(cluster.CreateAgain({}), "");
  BackupJob restore = JobOf(BackupJob::Kind::kRestore);
  EXPECT_THAT(RunJob(cluster, 0, restore).gaps, ElementsAre(HasSubstr("carts was deleted after the backup")));
  EXPECT_THAT(cluster.Read(0, kCart), IsEmpty());
  EXPECT_THAT(cluster.Read(0, kKey), ElementsAre("other"));
  restore.type = "carts";
  EXPECT_EQ(RunJob(cluster, 0, restore).objects, 1u);
}

}  // namespace
}  // namespace dynamo::sim
