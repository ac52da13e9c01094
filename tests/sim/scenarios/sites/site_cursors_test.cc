// The rules 18 to 21 of docs/dev/sites.md: a comparison reads what has changed, unless the other site may have lost
// data.
#include "node/service/shard/shard.h"
#include "tests/sim/scenarios/sites/shared_sites.h"

namespace dynamo::sim {
namespace {

const SharedSites::Setup kComparingOften{.compare_interval = 20s};
const SharedRange kRange{0, "siblings"};

Shard& FirstShard(SharedSites& group) { return group.sites.at("a").node(0).service().shard(0); }

SiteCursors::Start BeginComparison(SharedSites& group) {
  return group.world.Await(group.sites.at("a").node(0).scope(0),
                           FirstShard(group).sites().cursors.Begin("b", kRange, /*awaited=*/true));
}

uint64_t ObjectBytesScanned(SharedSites& group) {
  uint64_t bytes = 0;
  for (auto& [name, site] : group.sites) {
    for (size_t node = 0; node < site.size(); ++node)
      bytes += site.node(node).disk().scanned_bytes(ColumnFamily::kObjects);
  }
  return bytes;
}

TEST(SiteCursors, ACrashAndTheComparisonsAfterItReadNoOldObjects) {
  SharedSites group(kNoBug, kComparingOften);
  for (int i = 0; i < 300; ++i) EXPECT_TRUE(group.Put("a", SharedSites::Key(i)));
  group.world.RunFor(3min);
  const uint64_t before = ObjectBytesScanned(group);
  SimNode& node = group.sites.at("a").node(0);
  const size_t object_bytes = node.disk().applied(ColumnFamily::kObjects).begin()->second.size();
  EXPECT_TRUE(group.Put("a", SharedSites::Key(300)));
  node.Crash();
  node.Start();
  group.world.RunFor(1min);
  group.CatchUp();
  EXPECT_EQ(group.Has("b", SharedSites::Key(300)), true);
  EXPECT_LT(ObjectBytesScanned(group) - before, 30 * object_bytes);
}

TEST(SiteCursors, DoNotPassAWriteDuringTheirComparison) {
  SitesHoldOnlyWithout("site-cursor-from-the-end", {}, [](SharedSites& group) {
    const SiteCursors::Start start = BeginComparison(group);
    for (int i = 0; i < 50; ++i) EXPECT_TRUE(group.Put("a", SharedSites::Key(i)));
    group.world.RunFor(6s);
    FirstShard(group).sites().cursors.OnCompared("b", kRange, start);
    const SiteCursors::Start next = BeginComparison(group);
    return next.from && next.from->position != next.reached.position;
  });
}

TEST(SiteCursors, EndWhenTheOtherSiteReturnsWithOlderVolumes) {
  SitesHoldOnlyWithout("site-cursor-outlives-loss", kComparingOften, [](SharedSites& group) {
    group.RestartWith("b", &SimDisk::TakeSnapshot);
    group.world.RunFor(10s);
    EXPECT_TRUE(group.Put("a"));
    group.world.RunFor(2min);
    group.RestartWith("b", &SimDisk::RestoreSnapshot);
    group.world.RunFor(2min);
    return group.Has("b") == true;
  });
}

TEST(SiteCursors, DoNotHideATombstoneThatOnlyTheOtherSiteHasRemoved) {
  SitesHoldOnlyWithout("leftover-not-offered", {}, [](SharedSites& group) {
    group.network.watch = [lost = false](auto&, auto&, const peer::Request& request) mutable {
      const bool is_first_reap = request.site_step().kind() == peer::SiteStep::REAP && !std::exchange(lost, true);
      return is_first_reap ? SharedSites::kForGood : Duration(0);
    };
    group.Put("a");
    group.Delete("a");
    EXPECT_TRUE(group.world.RunUntil([&group] { return group.Objects("a") == 0; }, group.world.now() + 1min));
    EXPECT_GT(group.Objects("b"), 0u);
    group.world.RunFor(1min);
    return group.Objects("a") + group.Objects("b") == 0;
  });
}

TEST(SiteCursors, OfAnOwnerThatHasNotNoticedALossAreNotTaken) {
  SitesHoldOnlyWithout("site-cursor-given-across-loss", {}, [](SharedSites& group) {
    SiteCursors& cursors = FirstShard(group).sites().cursors;
    peer::GapCompared answer;
    answer.set_cursor_time(1);
    answer.set_lineage(7);
    answer.set_lineage_age(static_cast<uint64_t>(Duration(1h).count()));
    cursors.Take("b", kRange, answer, FirstShard(group).context().Now());
    const bool takes_old = BeginComparison(group).from.value_or(SiteCursor()).lineage == 7;
    answer.set_lineage_age(0);
    cursors.Take("b", kRange, answer, FirstShard(group).context().Now());
    return !takes_old && BeginComparison(group).from.value_or(SiteCursor()).lineage == 7;
  });
}

}  // namespace
}  // namespace dynamo::sim
