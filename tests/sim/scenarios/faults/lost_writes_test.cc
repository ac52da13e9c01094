// A volume that goes back behind acknowledged writes: the node finds that out, and is rebuilt.
#include "node/service/membership/membership_volume.h"
#include "tests/sim/scenarios/consistent/consistent_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

// Nodes 0 and 1 have acknowledged "new" for the seat and the key while node 2 was down. Node 1 has a snapshot from
// before, of its present run.
class AfterASnapshot : public ConsistentCluster {
 public:
  // A spare makes the nodes rebuild themselves.
  explicit AfterASnapshot(std::string_view bug = kNoBug, size_t members = 3) : ConsistentCluster(With(bug, members)) {
    WriteBoth("old");
    RunFor(1s);
    node(1).disk().TakeSnapshot();
    WriteBoth("seen by all");
    RunFor(1s);
    Must(Put(0, NumberedKey(0), "its sync covers the marks", {}, kByAll));
    Crash({2});
    WriteBoth("new");
  }

  void RollBack() {
    node(1).Crash();
    node(1).disk().RestoreSnapshot();
    node(1).Start();
  }
  // Whether a read through any running node gives another value than the last one, during some time.
  bool AnyReadLies() {
    for (const TimePoint end = now() + 20s; now() < end; RunFor(20ms)) {
      for (size_t at = 0; at < 3; ++at) {
        if (node(at).started() && (Lies(at, Seat(0)) || Lies(at, kKey))) return true;
      }
    }
    return false;
  }
  std::string StateOf(size_t index) { return node(index).started() ? node(index).admin().Identity().state : ""; }

 private:
  static SimClusterConfig With(std::string_view bug, size_t members) {
    SimClusterConfig config = Config(members, /*spares=*/1);
    config.planted = bug;
    config.runs_other_releases = false;
    return config;
  }
  void WriteBoth(const std::string& value) {
    Must(Replace(0, Seat(0), value));
    Must(Replace(0, kKey, value));
  }
  bool Lies(size_t at, const ObjectKey& key) {
    const Result<GetReply> got = Get(at, key);
    return got && ValuesOf(got->object) != std::vector<std::string>{"new"};
  }
};

bool LiesWithOnlyAWitnessUp(std::string_view bug) {
  AfterASnapshot cluster(bug);
  cluster.node(0).Crash();
  cluster.node(2).Start();
  cluster.RollBack();
  return cluster.AnyReadLies();
}

TEST(LostWrites, RequestsFailWhileAWitnessIsUp) {
  EXPECT_FALSE(LiesWithOnlyAWitnessUp(kNoBug));
  for (const char* bug : {"mark-ignores-syncs", "witness-forgets-at-restart"})
    EXPECT_TRUE(LiesWithOnlyAWitnessUp(bug)) << bug;
}

TEST(LostWrites, NodeThatReachesNoMemberDoesNotServe) {
  for (const std::string_view bug : {kNoBug, std::string_view("volume-needs-no-witness")}) {
    AfterASnapshot cluster(bug);
    cluster.node(0).Crash();
    cluster.RollBack();
    cluster.RunFor(20s);
    EXPECT_EQ(cluster.Get(1, kKey, WithR(QuorumValue::One())).has_value(), bug != kNoBug);
  }
}

TEST(LostWrites, NodeIsRebuiltOnItsVolumeOnceTheOtherOwnersServe) {
  AfterASnapshot cluster;
  const NodeId old = cluster.IdOf(1);
  cluster.RollBack();
  cluster.RunFor(1min);
  EXPECT_EQ(cluster.StateOf(1), "rolled back");
  EXPECT_EQ(cluster.IdOf(1), old);
  cluster.node(2).Start();
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.NewestTopology()->Find(old) == nullptr; }));
  ASSERT_EQ(cluster.AwaitRest(), "");
  EXPECT_EQ(cluster.StateOf(1), "normal");
  EXPECT_EQ(cluster.NewestTopology()->members.size(), 3u);
  cluster.Crash({0});
  EXPECT_THAT(cluster.Read(1, Seat(0)), ElementsAre("new"));
  EXPECT_THAT(cluster.Read(1, kKey), ElementsAre("new"));
}

TEST(LostWrites, RebuildSurvivesACrashAtAnyTime) {
  for (Duration up = 50ms; up < 2s; up = up * 3 / 2) {
    AfterASnapshot cluster;
    const NodeId old = cluster.IdOf(1);
    cluster.node(2).Start();
    cluster.RunFor(2s);
    cluster.RollBack();
    cluster.RunFor(up);
    cluster.node(1).Crash();
    cluster.RunFor(10s);
    cluster.node(1).Start();
    ASSERT_TRUE(cluster.RunUntil([&] { return cluster.NewestTopology()->Find(old) == nullptr; })) << up.count();
    ASSERT_TRUE(cluster.AwaitState({1}, "normal"));
    EXPECT_THAT(cluster.Read(1, Seat(0)), ElementsAre("new"));
  }
}

TEST(LostWrites, VolumeIsKeptWhileAnotherOwnerIsDown) {
  for (const std::string_view bug : {kNoBug, std::string_view("rebuild-waits-for-no-owner")}) {
    AfterASnapshot cluster(bug, /*members=*/5);
    cluster.RollBack();
    cluster.RunFor(1min);
    EXPECT_EQ(cluster.node(1).disk().erasures() == 0, bug == kNoBug);
  }
}

TEST(LostWrites, WitnessThatReturnsLateStopsTheNode) {
  AfterASnapshot cluster;
  cluster.node(2).Start();
  cluster.RunFor(5s);
  cluster.Crash({2});
  cluster.node(1).disk().TakeSnapshot();
  Must(cluster.Replace(0, kKey, "newer"));
  cluster.RunFor(1s);
  cluster.node(0).Pause();
  cluster.node(2).Start();
  cluster.RollBack();
  ASSERT_TRUE(cluster.AwaitState({1}, "normal"));
  cluster.Crash({2});
  cluster.node(0).Resume();
  EXPECT_TRUE(cluster.AwaitState({1}, "rolled back"));
}

TEST(LostWrites, VolumeFromBeforeTheOthersJoinedServesNothing) {
  for (const std::string_view bug : {kNoBug, std::string_view("lone-volume-serves-at-once")}) {
    SimClusterConfig config = ConsistentCluster::Config(1, /*spares=*/2);
    config.planted = bug;
    TestCluster cluster(config);
    Must(cluster.Put(0, kKey, "old"));
    const NodeId old = cluster.IdOf(0);
    cluster.node(0).disk().TakeSnapshot();
    cluster.Decide(cluster.Joining({1, 2}));
    ASSERT_EQ(cluster.AwaitRest(), "");
    Must(cluster.Replace(1, kKey, "new"));
    cluster.RunFor(1s);
    cluster.Crash({0});
    cluster.RunFor(1min);
    cluster.node(0).disk().RestoreSnapshot();
    cluster.node(0).Start();
    ASSERT_TRUE(cluster.RunUntil([&] { return cluster.node(0).started(); }));
    EXPECT_EQ(cluster.Get(0, kKey).has_value(), bug != kNoBug);
    ASSERT_TRUE(cluster.RunUntil([&] { return cluster.NewestTopology()->Find(old) == nullptr; }));
    ASSERT_TRUE(cluster.AwaitState({0}, "normal"));
    EXPECT_THAT(cluster.Read(0, kKey), ElementsAre("new"));
  }
}

// Node 0, the only seed, is alone at first. Node 1 joins it, and leaves again after nodes 2 and 3 have joined. Node 4
// replaces node 0, which then starts on a copy of its volume that knows none of them.
bool CopyOfTheReplacedLoneMemberServes(std::string_view bug) {
  SimClusterConfig config = ConsistentCluster::Config(1, /*spares=*/4);
  config.seeds = 1;
  config.planted = bug;
  TestCluster cluster(config);
  Must(cluster.Put(0, kKey, "old"));
  cluster.node(0).disk().TakeSnapshot();
  for (const ChangeMembers& change : {cluster.Joining({1}), cluster.Joining({2, 3}), cluster.Leaving({1})}) {
    cluster.Decide(change);
    EXPECT_EQ(cluster.AwaitRest(), "");
  }
  Must(cluster.Replace(2, kKey, "new"));
  const NodeId lone = cluster.IdOf(0);
  cluster.Crash({0, 1});
  cluster.Decide(ReplaceMember{lone, cluster.MemberOf(4)});
  EXPECT_EQ(cluster.AwaitRest(), "");
  for (const size_t member : {2u, 3u, 4u}) {
    cluster.node(member).Stop();
    cluster.node(member).Start();
    EXPECT_TRUE(cluster.AwaitWhole());
  }
  cluster.RunFor(1min);

  cluster.node(0).disk().RestoreSnapshot();
  // The spares of a simulated cluster run from the beginning, so the node has noted their addresses.
  cluster.node(0).disk().ChangeOffline({{WriteOp::Kind::kDelete, ColumnFamily::kMeta, kPeersKey, {}}});
  cluster.node(0).Start();
  for (const TimePoint end = cluster.now() + 10s; cluster.now() < end; cluster.RunFor(20ms)) {
    if (cluster.node(0).started() && cluster.Get(0, kKey)) return true;
  }
  return false;
}

TEST(LostWrites, CopyOfTheLoneMemberServesNothingAfterItsReplacementAtAnotherAddress) {
  EXPECT_FALSE(CopyOfTheReplacedLoneMemberServes(kNoBug));
  EXPECT_TRUE(CopyOfTheReplacedLoneMemberServes("copy-of-lone-member-is-not-called"));
}

// Four members and a spare. Node 1 misses the beginning of the change, and returns with an older volume.
void ExpectChangeToEndDespiteARollback(void (*begin_change)(AfterASnapshot&)) {
  AfterASnapshot cluster(kNoBug, /*members=*/4);
  const NodeId old = cluster.IdOf(1);
  cluster.node(2).Start();
  ASSERT_TRUE(cluster.AwaitWhole());
  cluster.Crash({1});
  begin_change(cluster);
  cluster.node(1).disk().RestoreSnapshot();
  cluster.node(1).Start();
  ASSERT_TRUE(cluster.RunUntil([&] {
    const auto topology = cluster.NewestTopology();
    return topology->StatusOf(old) != MembershipStatus::kMember && topology->change_since == 0;
  }));
  EXPECT_THAT(cluster.Read(0, Seat(0)), ElementsAre("new"));
  EXPECT_THAT(cluster.Read(0, kKey), ElementsAre("new"));
}

TEST(LostWrites, JoinEndsWithoutTheNode) {
  ExpectChangeToEndDespiteARollback([](AfterASnapshot& cluster) { cluster.Decide(cluster.Joining({4})); });
}

TEST(LostWrites, LeaveOfAnotherMemberEndsWithoutTheNode) {
  ExpectChangeToEndDespiteARollback([](AfterASnapshot& cluster) { cluster.Decide(cluster.Leaving({3})); });
}

TEST(LostWrites, LeaveOfTheNodeItselfEnds) {
  ExpectChangeToEndDespiteARollback([](AfterASnapshot& cluster) { cluster.Decide(cluster.Leaving({1})); });
}

TEST(LostWrites, ChangeOfNEndsWithoutTheNode) {
  ExpectChangeToEndDespiteARollback([](AfterASnapshot& cluster) { cluster.Decide(ChangeBucketType{kKey.type, 4}); });
}

TEST(LostWrites, OnlyAnAdministratorLetsMostVolumesGoOn) {
  ConsistentCluster cluster(ConsistentCluster::Config(3, 1));
  Must(cluster.Put(0, Seat(0), "kept"));
  cluster.RunFor(1s);
  for (const size_t index : {1, 2}) cluster.node(index).disk().TakeSnapshot();
  Must(cluster.Put(0, kKey, "only at one", {}, kByAll));
  cluster.RunFor(1s);
  for (const size_t index : {1, 2}) {
    cluster.node(index).Crash();
    cluster.node(index).disk().RestoreSnapshot();
  }
  cluster.StartAll();
  cluster.RunFor(1min);
  ASSERT_TRUE(cluster.AwaitState({1, 2}, "rolled back"));
  EXPECT_FALSE(cluster.Get(0, Seat(0)));

  const auto accept = [&](size_t index) {
    return cluster.world().Await(cluster.node(0).scope(0), cluster.node(0).admin().AcceptVolumeOf(cluster.IdOf(index)));
  };
  EXPECT_THAT(accept(0).error().message, HasSubstr("is not known to have lost"));
  for (const size_t index : {1, 2}) Must(accept(index));
  cluster.RunFor(1min);
  ASSERT_TRUE(cluster.AwaitState({1, 2}, "normal"));
  cluster.Crash({0});
  EXPECT_THAT(cluster.Read(1, Seat(0)), ElementsAre("kept"));
  EXPECT_THAT(cluster.Read(1, kKey), ElementsAre("only at one"));
}

}  // namespace
}  // namespace dynamo::sim
