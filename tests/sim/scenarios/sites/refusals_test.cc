// A site serves only what it has, and takes only writes that can reach the other sites.
#include <gmock/gmock.h>

#include "node/service/shard/shard.h"
#include "tests/sim/scenarios/sites/shared_sites.h"

namespace dynamo::sim {
namespace {

void CutBoth(SharedSites& group) { group.network.cuts.insert({{"a", "b"}, {"b", "a"}}); }

TEST(SiteRefusals, SiteWithoutKeysServesATypeOnlyOnceItIsSeeded) {
  SitesHoldOnlyWithout("unseeded-site-serves", {.shares = false}, [](SharedSites& group) {
    EXPECT_TRUE(group.Put("a"));
    CutBoth(group);
    group.Share("siblings", {"a", "b"});
    Must(group.AwaitDecisions());
    group.world.RunFor(10s);
    EXPECT_EQ(group.Has("a"), true);
    const bool refuses = !group.Has("b").has_value() && !group.Put("b", SharedSites::Key(1));
    EXPECT_TRUE(group.Put("b", SharedSites::Key(0, "lww"))) << "a type that is not shared";
    group.network.cuts.clear();
    group.CatchUp();
    EXPECT_EQ(group.Has("b"), true);
    return refuses;
  });
}

TEST(SiteRefusals, FirstSiteServesItsTypesBeforeAnotherSiteExists) {
  SharedSites group(kNoBug, {.sites = 1, .shares = false});
  Must(group.Change("a", ChangeSites{.site = "b", .address = "b:8100"}));
  Must(group.Change("a", ChangeSites{.kind = ChangeSites::Kind::kShare, .type = "siblings", .sites = {"a", "b"}}));
  group.world.RunFor(5s);
  EXPECT_TRUE(group.Put("a"));
  EXPECT_EQ(group.Has("a"), true);
  EXPECT_THAT(group.RunJob("a", "backup", BackupJob()).gaps, testing::IsEmpty());
}

TEST(SiteRefusals, BatchThatWasOnItsWayToARemovedSiteIsDropped) {
  SitesHoldOnlyWithout("batch-for-removed-site-stays", {.nodes = 1, .n_val = 1}, [](SharedSites& group) {
    group.PutAndCopyBatch(SharedSites::kForGood);
    Must(group.Change("a", ChangeSites{ChangeSites::Kind::kRemove, "b"}));
    group.world.RunFor(1min);
    return group["a"].node(0).service().shard(0).sites().senders.at("b").queued_bytes() == 0;
  });
}

TEST(SiteRefusals, RemovedSiteTakesNoWritesUntilItGoesOnAlone) {
  SitesHoldOnlyWithout("removed-site-takes-writes", {}, [](SharedSites& group) {
    Must(group.Change("a", ChangeSites{ChangeSites::Kind::kRemove, "b"}));
    group.world.RunFor(5s);
    CutBoth(group);
    for (size_t node = 0; node < 3; ++node) group["b"].node(node).Crash();
    for (size_t node = 0; node < 3; ++node) group["b"].node(node).Start();
    group.world.RunFor(10s);
    const bool refuses = !group.Put("b");
    EXPECT_TRUE(group.Has("b").has_value());
    EXPECT_TRUE(group.Put("b", SharedSites::Key(0, "default"))) << "a type that is not shared";
    Must(group.Change("b", ChangeSites{ChangeSites::Kind::kRemove, "a"}));
    group.world.RunFor(5s);
    EXPECT_TRUE(group.Put("b"));
    return refuses;
  });
}

TEST(SiteRefusals, RemovalFromOneTypeStopsOnlyItsWrites) {
  SharedSites group(kNoBug, {});
  Must(group.Change("a", ChangeSites{.kind = ChangeSites::Kind::kRemove, .site = "b", .type = "siblings"}));
  group.world.RunFor(5s);
  EXPECT_FALSE(group.Put("b"));
  EXPECT_TRUE(group.Put("b", SharedSites::Key(0, "lww")));
  EXPECT_TRUE(group.Put("a"));
}

TEST(SiteRefusals, RestoredCounterDoesNotReturnThroughAThirdSite) {
  SitesHoldOnlyWithout("origin-of-a-restore-stays-behind", {.sites = 3, .shares = false}, [](SharedSites& group) {
    for (const char* site : {"a", "b", "c"})
      Must(group.Change(site, CreateBucketType{"stock", {.datatype = CrdtType::kCounter}}));
    const ObjectKey counter = SharedSites::Key(0, "stock");
    group.Update("a", counter, {CrdtType::kCounter, 100, {}, {}});
    BackupJob job;
    EXPECT_EQ(group.RunJob("a", "backup", job).error, "");
    group["c"].backups().files("s3://backups/a") = group["a"].backups().files("s3://backups/a");
    job.kind = BackupJob::Kind::kRestore;
    EXPECT_EQ(group.RunJob("c", "restore", job).objects, 1u);
    group.Share("stock", {"b", "c"});
    Must(group.AwaitDecisions());
    group.world.RunFor(1min);
    Must(group.Change("b", ChangeSites{.kind = ChangeSites::Kind::kRemove, .site = "c", .type = "stock"}));
    group.Share("stock", {"a", "b"});
    static_cast<void>(group.AwaitDecisions());
    group.world.RunFor(1min);
    return Must(group.On(group["a"].Fetch(0, {counter, {}}, 10s))).value.value_or(CrdtValue()).counter == 100;
  });
}

}  // namespace
}  // namespace dynamo::sim
