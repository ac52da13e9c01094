// Groups whose leaders fail and whose owners change. All times are simulated.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/sim/scenarios/consistent/consistent_cluster.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;

// The fault strikes the leader at several moments of a write. Returns the longest pause at an owner or another node.
Duration PauseAfter(const std::function<void(ConsistentCluster&, size_t leader)>& fault) {
  Duration longest{0};
  for (size_t moment = 0; moment < 8; ++moment) {
    ConsistentCluster cluster;
    const std::vector<size_t> walk = cluster.WalkOf(Seat(1));
    cluster.world().At(kNobody, cluster.now() + 100ms + moment * 700us, [&] { fault(cluster, walk[0]); });
    longest = std::max(longest, cluster.KeepWriting(walk[1 + moment % 4], Seat(1), 2s));
  }
  return longest;
}

TEST(Groups, PauseWithoutAnErrorWhenTheLeaderFails) {
  EXPECT_LT(PauseAfter([](ConsistentCluster& cluster, size_t leader) { cluster.node(leader).Crash(); }), 300ms);
  EXPECT_LT(PauseAfter([](ConsistentCluster& cluster, size_t leader) { cluster.CutOff({leader}); }), 2s);
}

TEST(Groups, PauseWithoutAnErrorWhenOnlyTheLeadersDiskFills) {
  const auto fill = [](ConsistentCluster& cluster, size_t leader) {
    cluster.node(leader).disk().SetLittleSpace(1 << 20);
  };
  EXPECT_LT(PauseAfter(fill), 1s);
}

TEST(Groups, HardlyPauseWhenTheLeaderHandsOver) {
  const auto hand_over = [](ConsistentCluster& cluster, size_t leader) {
    SimNode& node = cluster.node(leader);
    cluster.world().At(node.process(), cluster.now(), [&node] { node.service().HandOver(0, [] {}); });
  };
  EXPECT_LT(PauseAfter(hand_over), 100ms);
}

TEST(Groups, ServeBothEndsOfACutLink) {
  ConsistentCluster cluster;
  const std::vector<size_t> walk = cluster.WalkOf(Seat(1));
  Must(cluster.Put(walk[0], Seat(1), "value"));
  cluster.CutLink(walk[0], walk[1]);
  for (size_t turn = 0; turn < 10; ++turn) EXPECT_LT(cluster.KeepWriting(walk[turn % 2], Seat(1), 50ms), 1s);
}

TEST(Groups, RefuseSoonAtAnOwnerThatReachesOnlyOtherMembers) {
  ConsistentCluster cluster;
  const std::vector<size_t> walk = cluster.WalkOf(Seat(1));
  Must(cluster.Put(walk[0], Seat(1), "value"));
  for (const size_t owner : {1U, 2U}) cluster.CutLink(walk[0], walk[owner]);
  cluster.RunFor(30s);
  const TimePoint began = cluster.now();
  for (int write = 0; write < 3; ++write) EXPECT_FALSE(cluster.Put(walk[0], Seat(1), "refused"));
  EXPECT_LT(cluster.now() - began, 2s);
}

TEST(Groups, EndAReadOnceASilentMajorityIsMarkedDown) {
  ConsistentCluster cluster(ConsistentCluster::Config(3));
  const std::vector<size_t> walk = cluster.WalkOf(Seat(1));
  Must(cluster.Put(walk[0], Seat(1), "value"));
  cluster.CutOff({walk[2]});
  ReadOptions patient;
  patient.timeout = 40s;
  const TimePoint began = cluster.now();
  EXPECT_FALSE(cluster.Get(walk[2], Seat(1), patient));
  EXPECT_LT(cluster.now() - began, 20s);
}

TEST(Groups, ConfirmReadsWithABareMajorityUntilOneOfItIsSilent) {
  constexpr size_t kReads = 100;
  for (const size_t silent : {1U, 2U}) {
    ConsistentCluster cluster(ConsistentCluster::Config(3));
    const std::vector<size_t> walk = cluster.WalkOf(Seat(1));
    Must(cluster.Put(walk[0], Seat(1), "value"));
    const uint64_t before = cluster.network().counts().messages;
    for (size_t read = 0; read < kReads; ++read) Must(cluster.Get(walk[0], Seat(1)));
    // One question and one answer for each read, and some gossip.
    EXPECT_LT(cluster.network().counts().messages - before, 3 * kReads);

    cluster.CutOff({walk[silent]});
    const TimePoint began = cluster.now();
    Must(cluster.Get(walk[0], Seat(1)));
    EXPECT_LT(cluster.now() - began, 30ms);
  }
}

TEST(Groups, FindALeaderAlthoughLargeSlotsTakeLong) {
  ConsistentCluster cluster;
  const std::vector<size_t> walk = cluster.WalkOf(Seat(1));
  for (int step = 0; step < 2; ++step) Must(cluster.Put(0, Seat(1), std::string(consistent::kValueBytesMax, 'v')));
  cluster.node(walk[0]).Crash();
  // An opening then takes longer than a sender waits for one owner.
  cluster.network().config().delay_min = cluster.network().config().delay_max = 200ms;
  const uint64_t before = cluster.network().counts().bytes;
  PutRequest small;
  small.key = Seat(1);
  small.options.timeout = 10s;
  Must(cluster.Put(walk[3], small));
  // The slot has two values, and travels once in each direction.
  EXPECT_LT(cluster.network().counts().bytes - before, 9 * consistent::kValueBytesMax);
}

constexpr size_t kSeats = 24;

void TakeSeats(ConsistentCluster& cluster, size_t at, const std::string& value) {
  for (size_t seat = 0; seat < kSeats; ++seat) Must(cluster.Put(at, Seat(seat), value));
}

void ExpectSeats(ConsistentCluster& cluster, size_t at, const std::string& value) {
  for (size_t seat = 0; seat < kSeats; ++seat) EXPECT_THAT(cluster.Read(at, Seat(seat)), ElementsAre(value)) << seat;
}

TEST(Groups, WaitOnlyOnceForAMajorityThatIsDown) {
  ConsistentCluster cluster(ConsistentCluster::Config(3));
  cluster.Crash({1, 2});
  cluster.RunFor(30s);
  const TimePoint began = cluster.now();
  for (size_t seat = 0; seat < kSeats; ++seat) {
    const Result<PutReply> refused = cluster.Put(0, Seat(seat), "refused");
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().effect, Effect::kNone);
  }
  EXPECT_LT(cluster.now() - began, 2s);
}

TEST(Groups, ServeWhileMembersAndNChange) {
  ConsistentCluster cluster(ConsistentCluster::Config(3, 3));
  TakeSeats(cluster, 0, "taken");
  for (const TestCluster::WhatToChange& change :
       std::vector<TestCluster::WhatToChange>{cluster.Joining({3, 4, 5}), ChangeBucketType{"seats", 5},
                                              ChangeBucketType{"seats", 1}, cluster.Leaving({1, 2})}) {
    Must(cluster.Change(0, change));
    for (size_t turn = 0; turn < 2000 && !cluster.NewestTopology()->pending.empty(); ++turn)
      EXPECT_LT(cluster.KeepWriting(0, Seat(kSeats + turn % kSeats), 20ms), 300ms);
    ASSERT_EQ(cluster.AwaitRest(), "");
    ExpectSeats(cluster, 0, "taken");
  }
}

TEST(Groups, DoNotBelieveAnOwnerThatHasDroppedTables) {
  ConsistentCluster cluster(ConsistentCluster::Config(3));
  cluster.Crash({2});
  Must(cluster.Put(0, Seat(0), "taken"));
  for (size_t seat = 1; seat < 4 * kSeats; ++seat) Must(cluster.Put(0, Seat(seat), "taken"));
  cluster.Crash({0, 1});
  cluster.node(0).disk().Rot(ColumnFamily::kObjects, {}, {});
  cluster.node(0).Start();
  cluster.node(2).Start();
  cluster.RunFor(20s);
  EXPECT_FALSE(cluster.Get(2, Seat(0)));
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitWhole());
  ExpectSeats(cluster, 2, "taken");
}

TEST(Groups, RepairReplacesDamagedSlots) {
  SimClusterConfig config = ConsistentCluster::Config(3);
  config.disk.compactions = 0;
  ConsistentCluster cluster(config);
  TakeSeats(cluster, 0, "taken");
  cluster.RunFor(5s);
  cluster.node(0).disk().Rot(ColumnFamily::kMeta, "group/even/", "group/promise/");
  AdminHandler& admin = cluster.node(0).admin();
  Must(admin.StartRepair("slots", std::nullopt));
  ASSERT_TRUE(cluster.RunUntil([&] { return admin.Repair("slots")->state == RepairProgress::State::kDone; }));
  EXPECT_EQ(admin.Repair("slots")->keys_failed, 0u);
  cluster.Crash({1});
  ExpectSeats(cluster, 2, "taken");
}

TEST(Groups, ReplaceALostDiskWithoutALoss) {
  ConsistentCluster cluster(ConsistentCluster::Config(3, 1));
  cluster.Crash({2});
  TakeSeats(cluster, 0, "taken");
  const NodeId lost = cluster.IdOf(0);
  cluster.Crash({0});
  cluster.node(2).Start();
  cluster.Decide(ReplaceMember{lost, cluster.MemberOf(3)});
  ASSERT_EQ(cluster.AwaitRest(), "");
  cluster.Crash({1});
  ExpectSeats(cluster, 3, "taken");
}

TEST(Groups, GoOnWithoutAMajorityOnlyAfterTheLossIsAccepted) {
  ConsistentCluster cluster(ConsistentCluster::Config(3, 2));
  TakeSeats(cluster, 2, "before");
  cluster.RunFor(1s);
  const ClusterId id = cluster.NewestTopology()->cluster;
  const std::vector<NodeId> lost{cluster.IdOf(0), cluster.IdOf(1)};
  cluster.Crash({0, 1});
  cluster.Decide(ForceTopology{{id, lost, "ada", 0}});
  cluster.Decide(ReplaceMember{lost[0], cluster.MemberOf(3)});
  cluster.RunFor(30s);
  EXPECT_FALSE(cluster.Get(2, Seat(0)));
  cluster.Decide(AcceptLoss{{id, {lost[1]}, "ada", 0}, {0, 1, 2, 3, 4, 5, 6, 7}});
  ASSERT_TRUE(cluster.RunUntil([&] { return cluster.NewestTopology()->change_since == 0; }));
  ExpectSeats(cluster, 2, "before");
  TakeSeats(cluster, 2, "after");
  cluster.Decide(ReplaceMember{lost[1], cluster.MemberOf(4)});
  ASSERT_EQ(cluster.AwaitRest(), "");
  ExpectSeats(cluster, 4, "after");
}

}  // namespace
}  // namespace dynamo::sim
