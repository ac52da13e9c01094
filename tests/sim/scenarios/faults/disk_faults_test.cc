// Disks that fail, return wrong data, are lost, stale, or in the wrong host.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <vector>

#include "node/core/redis/key_name.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/test_cluster.h"

namespace dynamo::sim {
namespace {

using ::testing::ElementsAre;

// Every read goes to the disk.
SimClusterConfig WithoutMemory(uint32_t n_val = 3) {
  SimClusterConfig config;
  config.n_val = n_val;
  config.disk.memory_misses = 1;
  config.service.vclock_cache_entries = 1;
  return config;
}

void Restart(TestCluster& cluster, size_t index) {
  if (cluster.node(index).running()) cluster.node(index).Crash();
  cluster.node(index).Start();
  EXPECT_TRUE(cluster.AwaitWhole());
}

std::vector<std::string> ReadAll(TestCluster& cluster, size_t at) {
  return cluster.Read(at, kKey, WithR(QuorumValue::All()));
}

TEST(DiskFaults, SwappedDisksKeepIdentityAndData) {
  TestCluster cluster(WithoutMemory());
  Must(cluster.Put(0, kKey, "value"));
  const auto identity = [&](size_t index) { return cluster.node(index).admin().Identity().node; };
  const NodeId first = identity(0), second = identity(1);
  for (const size_t index : {0, 1}) cluster.node(index).Crash();
  cluster.node(0).disk().SwapContents(cluster.node(1).disk());
  for (const size_t index : {0, 1}) cluster.node(index).Start();
  EXPECT_TRUE(cluster.AwaitWhole());
  EXPECT_EQ(identity(0), second);
  EXPECT_EQ(identity(1), first);
  for (size_t index = 0; index < 3; ++index) EXPECT_THAT(ReadAll(cluster, index), ElementsAre("value"));
}

TEST(DiskFaults, NodeWithWipedDiskIsNonMemberAndRefusesReads) {
  TestCluster cluster(WithoutMemory());
  const std::vector<size_t> owners = cluster.WalkOf(kKey);
  cluster.node(owners[2]).Crash();
  Must(cluster.Put(owners[0], kKey, "on two disks"));
  SimNode& wiped = cluster.node(owners[1]);
  const NodeId before = wiped.admin().Identity().node;
  wiped.Crash();
  wiped.disk().Wipe();
  wiped.Start();
  cluster.node(owners[2]).Start();
  cluster.RunFor(std::chrono::seconds(30));
  EXPECT_NE(wiped.admin().Identity().node, before);
  EXPECT_TRUE(wiped.admin().Identity().empty_volume);
  EXPECT_EQ(cluster.Get(owners[1], kKey).error().code, Errc::kUnavailable);
  for (const size_t index : {owners[0], owners[2]}) EXPECT_THAT(cluster.Read(index, kKey), ElementsAre("on two disks"));
}

TEST(DiskFaults, VolumeWithObjectsButWithoutTopologyIsNotEmpty) {
  TestCluster cluster;
  cluster.node(1).Crash();
  SimDisk& disk = cluster.node(1).disk();
  disk.Wipe();
  WriteOps ops(1);
  ops[0] = {WriteOp::Kind::kPut, ColumnFamily::kObjects, "old", "data"};
  disk.Apply(ops);
  disk.Sync([] {});
  cluster.RunFor(std::chrono::seconds(1));
  cluster.node(1).Start();
  cluster.RunFor(std::chrono::seconds(30));
  EXPECT_FALSE(cluster.node(1).admin().Identity().empty_volume);
}

// Restores an old snapshot of the disk, and waits until the node knows.
void RollBack(TestCluster& cluster, size_t index) {
  SimNode& victim = cluster.node(index);
  victim.Crash();
  victim.disk().RestoreSnapshot();
  victim.Start();
  EXPECT_TRUE(cluster.RunUntil([&] { return victim.started() && !victim.admin().Ready(); }));
  cluster.RunFor(std::chrono::seconds(10));
  EXPECT_FALSE(victim.admin().Ready());
  EXPECT_EQ(victim.admin().Identity().state, "rolled back");
  EXPECT_EQ(cluster.Get(index, kKey, WithR(QuorumValue::One())).error().code, Errc::kUnavailable);
}

TEST(DiskFaults, StaleVolumeStopsServingOnceAPeerKnowsALaterBoot) {
  TestCluster cluster(WithoutMemory());
  Must(cluster.Put(0, kKey, "old"));
  cluster.node(1).disk().TakeSnapshot();
  for (int i = 0; i < 3; ++i) Restart(cluster, 1);
  Must(cluster.Replace(0, kKey, "new"));
  RollBack(cluster, 1);
  for (const size_t index : {0, 2}) EXPECT_THAT(cluster.Read(index, kKey), ElementsAre("new"));
  for (size_t index = 0; index < 3; ++index) cluster.node(index).Crash();
  cluster.StartAll();
  cluster.RunFor(std::chrono::seconds(30));
  // The peers have forgotten the boot number by now; the node has not.
  EXPECT_TRUE(cluster.node(0).admin().Ready());
  EXPECT_FALSE(cluster.node(1).admin().Ready());
  EXPECT_FALSE(cluster.Get(1, kKey, WithR(QuorumValue::One())).has_value());
}

TEST(DiskFaults, FailedSyncStopsTheProcessWithoutAcknowledgement) {
  TestCluster cluster(WithoutMemory(/*n_val=*/1));
  const size_t owner = cluster.WalkOf(kKey)[0];
  SimNode& victim = cluster.node(owner);
  victim.disk().FailNextSync(true);
  EXPECT_FALSE(cluster.Put(owner, kKey, "value").has_value());
  EXPECT_FALSE(victim.running());
  EXPECT_TRUE(victim.stopped_itself());
  EXPECT_EQ(victim.disk().failed_syncs(), 1u);
  Restart(cluster, owner);
  Must(cluster.Put(owner, kKey, "again"));
}

TEST(DiskFaults, WriteSurvivesOneFailedSync) {
  TestCluster cluster(WithoutMemory());
  cluster.node(1).disk().FailNextSync(true);
  Must(cluster.Put(0, kKey, "value"));
  Restart(cluster, 1);
  EXPECT_THAT(ReadAll(cluster, 1), ElementsAre("value"));
}

TEST(DiskFaults, CorruptObjectIsNeitherServedNorNotFound) {
  TestCluster cluster(WithoutMemory(/*n_val=*/1));
  const size_t owner = cluster.WalkOf(kKey)[0];
  Must(cluster.Put(owner, kKey, "value"));
  ASSERT_TRUE(cluster.node(owner).disk().SpoilOne());
  for (size_t index = 0; index < 3; ++index) EXPECT_FALSE(cluster.Get(index, kKey).has_value()) << "at " << index;
  // A node that cannot read the value does not overwrite it.
  WriteOptions strict;
  strict.sloppy_quorum = false;
  EXPECT_FALSE(cluster.Put(owner, kKey, "blind", {}, strict).has_value());
  cluster.node(owner).disk().Mend();
  EXPECT_THAT(cluster.Read(owner, kKey), ElementsAre("value"));
}

TEST(DiskFaults, OtherReplicasAnswerForACorruptOne) {
  TestCluster cluster(WithoutMemory());
  Must(cluster.Put(0, kKey, "value", {}, WithW(QuorumValue::All())));
  ASSERT_TRUE(cluster.node(1).disk().SpoilOne());
  for (size_t index = 0; index < 3; ++index) EXPECT_THAT(cluster.Read(index, kKey), ElementsAre("value"));
}

TEST(DiskFaults, NodeWithDamagedTablesReportsItAndTakesNoWrites) {
  SimClusterConfig config = WithoutMemory();
  config.nodes = 4;
  config.disk.compactions = 1;
  TestCluster cluster(config);
  const std::vector<size_t> walk = cluster.WalkOf(kKey);
  const size_t owner = walk[0];
  Must(cluster.Put(owner, kKey, "before", {}, WithW(QuorumValue::All())));
  cluster.node(owner).disk().Rot(ColumnFamily::kObjects, {}, {});
  // A compaction finds the damage.
  Must(cluster.Put(walk[1], kKey, "after"));
  EXPECT_TRUE(cluster.AwaitState({owner}, "storage failed"));
  EXPECT_FALSE(cluster.node(owner).admin().Ready());
  cluster.RunFor(std::chrono::seconds(30));
  for (size_t peer = 0; peer < 4; ++peer) {
    if (peer == owner) continue;
    EXPECT_THAT(cluster.node(peer).service().view()->refuse_writes, ElementsAre(cluster.IdOf(owner)));
  }
  Must(cluster.Put(owner, kKey, "through the failed node"));
}

TEST(DiskFaults, StalledDiskCountsAsFailedUntilItsSyncsEnd) {
  TestCluster cluster;
  const auto refuses_writes = [&cluster](size_t asked) {
    const std::vector<MemberReport> reports =
        cluster.world().Await(cluster.node(asked).scope(0), cluster.node(asked).admin().Reports());
    return std::ranges::find(reports, cluster.IdOf(2), &MemberReport::node)->refuses_writes;
  };
  cluster.node(2).disk().SetStalled(true);
  ASSERT_TRUE(cluster.AwaitState({2}, "storage failed"));
  EXPECT_FALSE(cluster.node(2).admin().Ready());
  cluster.RunFor(std::chrono::seconds(1));
  EXPECT_TRUE(refuses_writes(0) && refuses_writes(2));
  Must(cluster.Put(2, kKey, "through the stalled node"));

  cluster.node(2).disk().SetStalled(false);
  ASSERT_TRUE(cluster.AwaitState({2}, "normal"));
  cluster.RunFor(std::chrono::seconds(1));
  EXPECT_FALSE(refuses_writes(0) || refuses_writes(2));
  Must(cluster.Put(2, kKey, "at all three", {}, WithW(QuorumValue::All())));
}

TEST(DiskFaults, ReadErrorIsNotReportedAsNotFound) {
  TestCluster cluster(WithoutMemory(/*n_val=*/1));
  const std::vector<size_t> walk = cluster.WalkOf(kKey);
  Must(cluster.Put(walk[0], kKey, "value"));
  cluster.node(walk[0]).disk().SetReadErrors(1);
  EXPECT_FALSE(cluster.Get(walk[0], kKey).has_value());
  EXPECT_FALSE(cluster.Get(walk[1], kKey).has_value());
  cluster.node(walk[0]).disk().SetReadErrors(0);
  EXPECT_THAT(cluster.Read(walk[0], kKey), ElementsAre("value"));
}

TEST(DiskFaults, NodeWithUnreadableDiskFailsToStart) {
  TestCluster cluster;
  SimNode& victim = cluster.node(0);
  victim.Crash();
  victim.disk().SetReadErrors(1);
  victim.Start();
  ASSERT_TRUE(cluster.RunUntil([&] { return victim.started(); }));
  EXPECT_FALSE(victim.start_outcome().has_value());
  victim.disk().SetReadErrors(0);
  Restart(cluster, 0);
}

TEST(DiskFaults, ReadOfOneCopyDoesNotRelyOnAFullDisk) {
  for (const bool existed : {false, true}) {
    for (size_t full = 0; full < 3; ++full) {
      SimClusterConfig config;
      config.nodes = 4;
      TestCluster cluster(config);
      const std::vector<size_t> walk = cluster.WalkOf(kKey);
      if (existed) Must(cluster.Put(walk[0], kKey, "old", {}, WithW(QuorumValue::All())));
      cluster.node(walk[full]).disk().SetLittleSpace(0);
      Must(cluster.Replace(walk[(full + 1) % 3], kKey, "new"));
      cluster.RunFor(std::chrono::seconds(1));
      for (size_t read = 0; read < 40; ++read) {
        EXPECT_THAT(cluster.Read(read % 4, kKey, WithR(QuorumValue::One())), ElementsAre("new"));
      }
    }
  }
}

TEST(DiskFaults, FullDiskAnswersAReadOfOneCopyIfNoOtherOwnerDoes) {
  TestCluster cluster;
  Must(cluster.Put(0, kKey, "old", {}, WithW(QuorumValue::All())));
  cluster.node(0).disk().SetLittleSpace(0);
  Must(cluster.Replace(1, kKey, "new"));
  cluster.RunFor(std::chrono::seconds(1));
  for (const size_t other : {1, 2}) cluster.node(other).Pause();
  EXPECT_THAT(cluster.Read(0, kKey, WithR(QuorumValue::One())), ElementsAre("old"));
}

TEST(DiskFaults, TwoFullDisksDoNotConfirmEachOthersOldCopy) {
  SimClusterConfig config;
  config.nodes = 5;
  TestCluster cluster(config);
  const std::vector<size_t> walk = cluster.WalkOf(kKey);
  Must(cluster.Put(walk[0], kKey, "old", {}, WithW(QuorumValue::All())));
  for (const size_t full : {0, 1}) cluster.node(walk[full]).disk().SetLittleSpace(0);
  Must(cluster.Replace(walk[2], kKey, "new"));
  cluster.RunFor(std::chrono::seconds(1));
  for (size_t read = 0; read < 40; ++read) EXPECT_THAT(cluster.Read(walk[read % 2], kKey), ElementsAre("new"));
}

// Three nodes with one Redis key.
class RedisKeyOnDisks : public TestCluster {
 public:
  explicit RedisKeyOnDisks(const SimClusterConfig& config = {}, uint64_t seed = 42) : TestCluster(config, seed) {
    Must(CreateType(this, {"redis", {.policy = ConflictPolicy::kSiblings, .n_val = 3}}));
  }

  Async<Result<CommandsReply>> Send(size_t at, redis::Command command) {
    CommandsRequest request;
    request.key = key_;
    request.commands.push_back(std::move(command));
    return Execute(at, std::move(request), std::chrono::seconds(30));
  }
  Result<CommandsReply> Run(size_t at, redis::Command command) {
    Result<CommandsReply> reply = Await(Send(at, std::move(command)));
    RunFor(std::chrono::seconds(1));
    return reply;
  }
  // Fills the disks of the first `owners`, and lets all nodes hear of it.
  void FillFirst(size_t owners) {
    for (size_t i = 0; i < owners; ++i) node(WalkOf(key_)[i]).disk().SetLittleSpace(1u << 20);
    RunFor(std::chrono::seconds(10));
  }
  const ObjectKey& key() const { return key_; }

 private:
  ObjectKey key_ = redis::ObjectOf(0, "key");
};

TEST(DiskFaults, FullDisksAreNamedInErrorsAndTakeDeletes) {
  RedisKeyOnDisks cluster;
  Must(cluster.Run(0, {"set", "", "old"}));
  for (size_t i = 0; i < 3; ++i) cluster.node(i).disk().SetLittleSpace(1u << 20);
  // It is sent before any node has heard of the disks of the others.
  EXPECT_THAT(cluster.Run(0, {"set", "", "new"}).error().message, ::testing::HasSubstr("disk is full"));
  for (size_t i = 0; i < 3; ++i) {
    EXPECT_EQ(cluster.Run(i, {"set", "", "new"}).error().code, Errc::kReadOnly);
    EXPECT_EQ(Must(cluster.Run(i, {"get", ""})).replies.at(0), redis::Reply::Bulk("old"));
  }
  EXPECT_EQ(Must(cluster.Run(0, {"del", ""})).replies.at(0), redis::Reply::Integer(1));
}

TEST(DiskFaults, AnyNodeDeletesAKeyThatOnlyOneOfThreeFullDisksHas) {
  for (size_t at = 0; at < 3; ++at) {
    RedisKeyOnDisks cluster;
    const size_t last = cluster.WalkOf(cluster.key())[2];
    cluster.FillFirst(2);
    EXPECT_FALSE(cluster.Put(last, cluster.key(), "v"));
    ASSERT_EQ(cluster.Copies(cluster.key()), 1u);
    cluster.node(last).disk().SetLittleSpace(1u << 20);
    cluster.RunFor(std::chrono::seconds(10));
    Must(cluster.Run(at, {"del", ""}));
    EXPECT_EQ(Must(cluster.Run(last, {"exists", ""})).replies.at(0), redis::Reply::Integer(0));
  }
}

// How often a one-time token is given when a client of each node asks for it.
ptrdiff_t TokensGiven(size_t full_disks, std::string_view bug, uint64_t seed) {
  SimClusterConfig config;
  config.planted = bug;
  RedisKeyOnDisks cluster(config, seed);
  Must(cluster.Run(0, {"set", "", "token"}));
  cluster.FillFirst(full_disks);
  const std::array answers{cluster.Begin(cluster.Send(0, {"getdel", ""})),
                           cluster.Begin(cluster.Send(1, {"getdel", ""})),
                           cluster.Begin(cluster.Send(2, {"getdel", ""}))};
  cluster.RunFor(std::chrono::seconds(5));
  return std::ranges::count_if(
      answers, [](const auto& answer) { return Must(answer->value()).replies.at(0) == redis::Reply::Bulk("token"); });
}

TEST(DiskFaults, OneOwnerRunsCommandsHoweverManyDisksAreFull) {
  // Whether two owners overlap depends on the delays of the messages.
  std::vector<ptrdiff_t> with_bug;
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    for (size_t full = 1; full <= 3; ++full) EXPECT_EQ(TokensGiven(full, kNoBug, seed), 1) << full << " full";
    with_bug.push_back(TokensGiven(1, "redis-full-disk-runs-commands", seed));
  }
  EXPECT_THAT(with_bug, ::testing::Contains(2));
}

TEST(DiskFaults, CommandChangesNothingIfTooFewDisksHaveSpace) {
  RedisKeyOnDisks cluster;
  Must(cluster.Run(0, {"set", "", "old"}));
  cluster.FillFirst(2);
  for (size_t at = 0; at < 3; ++at) {
    EXPECT_EQ(cluster.Run(at, {"set", "", "new"}).error().code, Errc::kReadOnly);
    EXPECT_EQ(Must(cluster.Run(at, {"get", ""})).replies.at(0), redis::Reply::Bulk("old"));
  }
}

TEST(DiskFaults, FallbacksAloneAcknowledgeNoCommandWhileAllOwnersAreFull) {
  SimClusterConfig config;
  config.nodes = 5;
  for (size_t at = 0; at < config.nodes; ++at) {
    RedisKeyOnDisks cluster(config);
    cluster.FillFirst(3);
    const Result<CommandsReply> written = cluster.Run(at, {"set", "", "new"});
    ASSERT_FALSE(written);
    EXPECT_EQ(written.error().code, Errc::kReadOnly);
    EXPECT_FALSE(cluster.Put(at, cluster.key(), "as an object"));
    EXPECT_EQ(cluster.Copies(cluster.key()), 0u);
  }
}

// Of HINCRBY on a hash with so many other fields, after the first two owners have missed one and have space again. The
// hints are held up.
int64_t NumberAfterTwoFullDisks(int fields, std::string_view bug) {
  SimClusterConfig config;
  config.service.anti_entropy_interval = Duration(0);
  config.nodes = 5;
  config.planted = bug;
  RedisKeyOnDisks cluster(config);
  const std::vector<size_t> walk = cluster.WalkOf(cluster.key());
  const redis::Command count{"hincrby", "", "count", "1"};
  redis::Command fill{"hset", "", "count", "1"};
  for (int i = 0; i < fields; ++i) fill.insert(fill.end(), {std::to_string(i), "v"});
  Must(cluster.Run(0, fill));
  cluster.FillFirst(2);
  Must(cluster.Run(0, count));
  // The hints for a large hash are at the third owner.
  cluster.node(walk[2]).SetLag(std::chrono::milliseconds(fields == 0 ? 5 : 60));
  cluster.CutLink(walk[2], walk[1]);
  for (const size_t fallback : {3, 4}) cluster.node(walk[fallback]).Pause();
  for (const size_t owner : {0, 1}) cluster.node(walk[owner]).disk().SetLittleSpace(std::nullopt);
  cluster.RunFor(std::chrono::milliseconds(200));
  // A node learns from a write that it takes writes again.
  Must(cluster.Put(walk[0], {"redis", cluster.key().bucket, cluster.key().key + "2"}, "v"));
  cluster.RunFor(std::chrono::milliseconds(50));
  return Must(cluster.Run(walk[0], count)).replies.at(0).number();
}

TEST(DiskFaults, OwnersThatHaveSpaceAgainRunNoCommandOnAnOldValue) {
  for (const int fields : {0, 200}) {
    EXPECT_EQ(NumberAfterTwoFullDisks(fields, kNoBug), 3) << fields;
    EXPECT_EQ(NumberAfterTwoFullDisks(fields, "redis-trusts-owners-after-full-disks"), 2) << fields;
  }
}

TEST(DiskFaults, AfterTwoFullDisksCommandsSucceedWithoutTheThirdOwner) {
  for (const bool crashes : {false, true}) {
    SimClusterConfig config;
    config.nodes = 5;
    RedisKeyOnDisks cluster(config);
    const std::vector<size_t> walk = cluster.WalkOf(cluster.key());
    Must(cluster.Run(0, {"set", "", "1"}));
    cluster.FillFirst(2);
    for (const size_t owner : {0, 1}) cluster.node(walk[owner]).disk().SetLittleSpace(std::nullopt);
    cluster.RunFor(std::chrono::seconds(10));
    crashes ? cluster.Crash({walk[2]}) : cluster.node(walk[2]).Pause();
    EXPECT_EQ(Must(cluster.Await(cluster.Send(walk[1], {"get", ""}))).replies.at(0), redis::Reply::Bulk("1"));
    EXPECT_EQ(Must(cluster.Run(walk[0], {"incr", ""})).replies.at(0), redis::Reply::Integer(2));
  }
}

TEST(DiskFaults, HintsGoToANodeAsSoonAsItsDiskHasSpace) {
  SimClusterConfig config;
  config.nodes = 4;
  TestCluster cluster(config);
  const std::vector<size_t> walk = cluster.WalkOf(kKey);
  cluster.node(walk[1]).disk().SetLittleSpace(0);
  Must(cluster.Put(walk[0], kKey, "value"));
  cluster.RunFor(std::chrono::seconds(35));
  ASSERT_EQ(cluster.HintsAt(walk[3]), 1u);
  cluster.node(walk[1]).disk().SetLittleSpace(std::nullopt);
  cluster.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(cluster.HintsAt(walk[3]), 0u);
}

TEST(DiskFaults, TheFirstUpdateAtANodeWhoseDiskHasFilledNeedsOneOwnerWithSpace) {
  for (const size_t full : {1, 3}) {
    SimClusterConfig config;
    config.nodes = 5;
    TestCluster cluster(config);
    Must(cluster.Change(0, CreateBucketType{"sets", {.datatype = CrdtType::kSet}}));
    const ObjectKey key{"sets", "b", "k"};
    const std::vector<size_t> walk = cluster.WalkOf(key);
    for (size_t i = 0; i < full; ++i) cluster.node(walk[i]).disk().SetLittleSpace(1u << 20);
    cluster.RunFor(std::chrono::seconds(10));
    CrdtChange change;
    change.type = CrdtType::kSet;
    change.add = {"element"};
    EXPECT_EQ(cluster.Update(walk[0], key, change).has_value(), full == 1);
  }
}

TEST(DiskFaults, AListingBesideFullOwnersMayLackOnlyWhatFallbacksCanWrite) {
  SimClusterConfig config;
  config.nodes = 5;
  RedisKeyOnDisks cluster(config);
  cluster.FillFirst(3);
  const auto may_lack = [&](const std::string& type, const std::string& bucket) {
    return Must(cluster.Await(cluster.List(0, {type, bucket, {}, std::nullopt}, std::chrono::seconds(30)))).no_majority;
  };
  EXPECT_FALSE(may_lack(cluster.key().type, cluster.key().bucket));
  EXPECT_TRUE(may_lack(kKey.type, kKey.bucket));
}

TEST(DiskFaults, ListingLeavesOutWhatAFullDiskCouldNotDelete) {
  RedisKeyOnDisks cluster;
  Must(cluster.Run(0, {"set", "", "old"}));
  cluster.node(1).disk().SetLittleSpace(0);
  cluster.RunFor(std::chrono::seconds(10));
  Must(cluster.Run(0, {"del", ""}));
  for (size_t at = 0; at < 3; ++at) {
    const ListRequest request{cluster.key().type, cluster.key().bucket, {}, std::nullopt};
    EXPECT_THAT(Must(cluster.Await(cluster.List(at, request, std::chrono::seconds(30)))).names, ElementsAre());
  }
}

TEST(DiskFaults, SlowDiskDoesNotDelayQuorumWrite) {
  TestCluster cluster;
  cluster.node(2).disk().SetSlowness(10'000);
  const TimePoint before = cluster.now();
  Must(cluster.Put(0, kKey, "value"));
  EXPECT_LT(cluster.now() - before, std::chrono::milliseconds(100));
}

}  // namespace
}  // namespace dynamo::sim
