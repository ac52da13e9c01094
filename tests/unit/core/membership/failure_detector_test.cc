#include "node/core/membership/failure_detector.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <vector>

namespace dynamo {
namespace {

using namespace std::chrono_literals;
using Outcome = MemberTable::Outcome;

constexpr NodeId kSelf{1}, kPeer{2};

NodeInfo Info(uint64_t id, uint64_t boot = 1) {
  NodeInfo info;
  info.id = NodeId{id};
  info.incarnation = boot << 32;
  return info;
}

template <class T>
std::vector<T> Only(const DetectorActions& actions) {
  std::vector<T> chosen;
  for (const auto& action : actions) {
    if (const T* kind = std::get_if<T>(&action)) chosen.push_back(*kind);
  }
  return chosen;
}

// A single detector; the test plays the other nodes.
class FailureDetectorTest : public testing::Test {
 protected:
  explicit FailureDetectorTest(uint64_t nodes = 2) {
    for (uint64_t id = 2; id <= nodes; ++id) table.Hear(Info(id));
  }
  // Advances the time until a ping is sent.
  SendPing NextPing() {
    for (;;) {
      const auto pings = Only<SendPing>(detector.Tick(now));
      if (!pings.empty()) return pings.front();
      now = std::max(now, detector.NextWake());
    }
  }
  DetectorActions Hear(const NodeInfo& update) { return detector.OnUpdate(update.id, table.Hear(update), now); }
  NodeInfo PeerAs(Liveness liveness) {
    NodeInfo info = *table.Find(kPeer);
    info.liveness = liveness;
    return info;
  }

  TimePoint now{1s};
  MemberTable table{Info(1)};
  FailureDetector detector{{}, &table, Rng(7)};
};

class FailureDetectorOfFive : public FailureDetectorTest {
 protected:
  FailureDetectorOfFive() : FailureDetectorTest(5) {}
};

TEST_F(FailureDetectorTest, CountsChangesOfVerdicts) {
  const uint64_t before = detector.verdicts();
  const SendPing ping = NextPing();
  detector.OnAck(ping.sequence, kPeer, now);
  EXPECT_EQ(detector.verdicts(), before);
  detector.OnRequestFailed(kPeer, now);
  EXPECT_EQ(detector.verdicts(), before + 1);
  detector.OnRequestFailed(kPeer, now);
  EXPECT_EQ(detector.verdicts(), before + 1);
  NodeInfo restarted = *table.Find(kPeer);
  restarted.incarnation += uint64_t{1} << 32;
  Hear(restarted);
  EXPECT_TRUE(detector.IsUp(kPeer));
  EXPECT_EQ(detector.verdicts(), before + 2);
}

TEST_F(FailureDetectorTest, FailedRequestMarksNodeDownAndProbesIt) {
  ASSERT_TRUE(detector.IsUp(kPeer));
  const auto actions = detector.OnRequestFailed(kPeer, now);
  EXPECT_FALSE(detector.IsUp(kPeer));
  EXPECT_EQ(table.Find(kPeer)->liveness, Liveness::kSuspect);
  ASSERT_EQ(Only<SendPing>(actions).size(), 1u);
  ASSERT_EQ(Only<Spread>(actions).size(), 1u);

  detector.OnAck(Only<SendPing>(actions)[0].sequence, kPeer, now + 1ms);
  EXPECT_TRUE(detector.IsUp(kPeer));
}

TEST_F(FailureDetectorOfFive, KnowsThatANodeIsDownOnlyHere) {
  const auto probe_indirectly = [this](const DetectorActions& actions) {
    return Only<SendPingRequest>(detector.OnNack(Only<SendPing>(actions).at(0).sequence, kPeer, now));
  };
  const SendPing first = NextPing();
  detector.OnAck(first.sequence, first.to, now);
  const SendPingRequest asked = probe_indirectly(detector.OnRequestFailed(kPeer, now)).at(0);
  EXPECT_TRUE(detector.ReachedByOthers().empty());
  const uint64_t before = detector.verdicts();
  detector.OnAck(asked.sequence, asked.via, now);
  EXPECT_EQ(detector.ReachedByOthers(), std::set{kPeer});
  EXPECT_GT(detector.verdicts(), before);

  for (const SendPingRequest& again : probe_indirectly(detector.OnHeardFrom(kPeer, now))) {
    detector.OnNack(again.sequence, again.via, now);
  }
  EXPECT_TRUE(detector.ReachedByOthers().empty());
}

TEST_F(FailureDetectorTest, ManyFailedRequestsStartOneProbe) {
  size_t actions = 0;
  for (int i = 0; i < 100; ++i) actions += detector.OnRequestFailed(kPeer, now).size();
  EXPECT_EQ(actions, 2u);
}

TEST_F(FailureDetectorTest, GossipedSuspicionLeavesNodeUp) {
  Hear(PeerAs(Liveness::kSuspect));
  EXPECT_TRUE(detector.IsUp(kPeer));
}

TEST_F(FailureDetectorTest, GossipedDeathMarksNodeDownAndProbesIt) {
  const auto actions = Hear(PeerAs(Liveness::kDead));
  EXPECT_FALSE(detector.IsUp(kPeer));
  ASSERT_EQ(Only<SendPing>(actions).size(), 1u);
  detector.OnAck(Only<SendPing>(actions)[0].sequence, kPeer, now);
  EXPECT_TRUE(detector.IsUp(kPeer));
}

TEST_F(FailureDetectorTest, RestartMarksNodeUpAtOnce) {
  detector.OnRequestFailed(kPeer, now);
  Hear(Info(2, /*boot=*/2));
  EXPECT_TRUE(detector.IsUp(kPeer));
  // The pending probe of the previous process must not affect the new one.
  for (; now < TimePoint(1s) + 700ms; now += 50ms) detector.Tick(now);
  EXPECT_EQ(table.Find(kPeer)->liveness, Liveness::kAlive);
}

TEST_F(FailureDetectorTest, GossipedRefutationStartsProbe) {
  const auto out = Only<SendPing>(detector.OnRequestFailed(kPeer, now));
  detector.OnNack(out[0].sequence, kPeer, now);
  NodeInfo refuted = Info(2);
  ++refuted.incarnation;
  const auto actions = Hear(refuted);
  EXPECT_FALSE(detector.IsUp(kPeer));
  EXPECT_EQ(Only<SendPing>(actions).size(), 1u);
}

TEST_F(FailureDetectorTest, MessageFromDownNodeStartsProbe) {
  const auto out = Only<SendPing>(detector.OnRequestFailed(kPeer, now));
  EXPECT_TRUE(detector.OnHeardFrom(kPeer, now).empty());  // A probe is pending already.
  detector.OnNack(out[0].sequence, kPeer, now);
  EXPECT_FALSE(detector.IsUp(kPeer));
  EXPECT_EQ(Only<SendPing>(detector.OnHeardFrom(kPeer, now)).size(), 1u);
}

TEST_F(FailureDetectorTest, DeclaresDeadAfterSilenceForWholeSuspicionTimeout) {
  detector.OnRequestFailed(kPeer, now);
  const TimePoint began = now;
  while (table.Find(kPeer)->liveness != Liveness::kDead && now < began + 20s) {
    now += 50ms;
    detector.Tick(now);
  }
  EXPECT_GE(now - began, 3s);
  EXPECT_LE(now - began, 3s + 100ms);
  EXPECT_FALSE(detector.IsUp(kPeer));
}

TEST_F(FailureDetectorTest, MessageDuringSuspicionPostponesDeath) {
  Hear(PeerAs(Liveness::kSuspect));
  for (int i = 0; i < 200; ++i) {
    now += 100ms;
    detector.Tick(now);
    if (i % 20 == 0) detector.OnHeardFrom(kPeer, now);
    ASSERT_EQ(table.Find(kPeer)->liveness, Liveness::kSuspect) << i;
  }
}

TEST_F(FailureDetectorTest, ProbesDeadNodeAboutOncePerSecond) {
  Hear(PeerAs(Liveness::kDead));
  size_t pings = 0;
  for (int i = 0; i < 100; ++i) {
    now += 100ms;
    pings += Only<SendPing>(detector.Tick(now)).size();
  }
  EXPECT_GE(pings, 5u);
  EXPECT_LE(pings, 11u);
}

TEST_F(FailureDetectorTest, ForgottenNodeCausesNoWakeUps) {
  detector.OnRequestFailed(kPeer, now);
  table.Forget(kPeer);
  EXPECT_FALSE(detector.IsUp(kPeer));
  for (int i = 0; i < 200; ++i) {
    now = std::max(now + 1ms, detector.NextWake());
    EXPECT_TRUE(detector.Tick(now).empty());
  }
  EXPECT_GE(now, TimePoint(20s));
}

TEST_F(FailureDetectorTest, SelfIsAlwaysUpAndUnknownNodesAreDown) {
  EXPECT_TRUE(detector.IsUp(kSelf));
  EXPECT_FALSE(detector.IsUp(NodeId{77}));
  EXPECT_TRUE(detector.OnRequestFailed(kSelf, now).empty());
  EXPECT_TRUE(detector.OnRequestFailed(NodeId{77}, now).empty());
  EXPECT_TRUE(detector.OnHeardFrom(NodeId{77}, now).empty());
  EXPECT_TRUE(detector.IsUp(kSelf));
}

TEST_F(FailureDetectorTest, SuspicionOfSelfIsRefutedAndRaisesAwareness) {
  NodeInfo update = table.self();
  update.liveness = Liveness::kSuspect;
  const auto actions = Hear(update);
  ASSERT_EQ(Only<Spread>(actions).size(), 1u);
  EXPECT_EQ(Only<Spread>(actions)[0].info, table.self());
  EXPECT_GT(table.self().incarnation, update.incarnation);
  EXPECT_EQ(detector.awareness(), 1);
}

// The detector removes state of forgotten nodes only between rounds.
TEST_F(FailureDetectorOfFive, ProbesNodeThatReturnsAfterBeingForgottenDuringProbe) {
  const SendPing ping = NextPing();
  detector.OnRequestFailed(ping.to, now);
  const NodeInfo info = Info(ping.to.value);
  table.Forget(ping.to);
  detector.OnAck(ping.sequence, ping.to, now);
  Hear(info);
  EXPECT_TRUE(detector.IsUp(ping.to));
  EXPECT_EQ(Only<SendPing>(detector.OnRequestFailed(ping.to, now)).size(), 1u);
}

TEST_F(FailureDetectorOfFive, MissedPingStartsIndirectProbesAndLeavesNodeUp) {
  const SendPing ping = NextPing();
  now += 300ms;
  const auto requests = Only<SendPingRequest>(detector.Tick(now));
  ASSERT_EQ(requests.size(), 3u);
  for (const auto& request : requests) {
    EXPECT_EQ(request.target, ping.to);
    EXPECT_NE(request.via, ping.to);
    EXPECT_NE(request.via, kSelf);
  }
  detector.OnAck(ping.sequence, requests[0].via, now);
  EXPECT_TRUE(detector.IsUp(ping.to));
  EXPECT_EQ(table.Find(ping.to)->liveness, Liveness::kAlive);
}

TEST_F(FailureDetectorOfFive, NodeReachableOnlyIndirectlyIsDownButNotSuspected) {
  const SendPing ping = NextPing();
  const auto requests = Only<SendPingRequest>(detector.OnNack(ping.sequence, ping.to, now));
  ASSERT_EQ(requests.size(), 3u);
  detector.OnAck(ping.sequence, requests[0].via, now);
  EXPECT_FALSE(detector.IsUp(ping.to));
  EXPECT_EQ(table.Find(ping.to)->liveness, Liveness::kAlive);
}

TEST_F(FailureDetectorOfFive, ProbeFailsAsSoonAsAllIntermediariesReportFailure) {
  const SendPing ping = NextPing();
  DetectorActions last;
  for (const auto& request : Only<SendPingRequest>(detector.OnNack(ping.sequence, ping.to, now))) {
    EXPECT_EQ(table.Find(ping.to)->liveness, Liveness::kAlive);
    last = detector.OnNack(ping.sequence, request.via, now);
  }
  EXPECT_EQ(table.Find(ping.to)->liveness, Liveness::kSuspect);
  EXPECT_EQ(Only<Spread>(last).size(), 1u);
  EXPECT_EQ(detector.awareness(), 0);  // The intermediaries answered, so the fault is not on this side.
}

TEST_F(FailureDetectorOfFive, ProbeWithoutAnyAnswerRaisesAwarenessAndTimeouts) {
  const SendPing ping = NextPing();
  const TimePoint began = now;
  detector.Tick(now += 300ms);
  detector.Tick(now += 300ms);
  EXPECT_EQ(detector.awareness(), 1);
  EXPECT_EQ(table.Find(ping.to)->liveness, Liveness::kSuspect);
  for (; now < began + 600ms + 5900ms; now += 100ms) {
    for (const auto& next : Only<SendPing>(detector.Tick(now))) {
      if (next.to != ping.to) detector.OnAck(next.sequence, NodeId{next.to.value % 5 + 1}, now);
    }
    ASSERT_NE(table.Find(ping.to)->liveness, Liveness::kDead);
  }
}

TEST_F(FailureDetectorOfFive, IgnoresLateAck) {
  detector.OnAck(12345, kPeer, now);
  EXPECT_TRUE(detector.OnNack(12345, kPeer, now).empty());
  EXPECT_TRUE(detector.IsUp(kPeer));
}

RC_GTEST_FIXTURE_PROP(FailureDetectorOfFive, NoActionTargetsSelfOrUnknownNode, ()) {
  const auto any = rc::gen::inRange<uint64_t>(1, 7);
  for (int i = 0; i < 60; ++i) {
    const NodeId node{*any};
    DetectorActions actions;
    switch (*rc::gen::inRange(0, 7)) {
      case 0: actions = detector.OnRequestFailed(node, now); break;
      case 1: actions = detector.OnHeardFrom(node, now); break;
      case 2: actions = detector.OnNack(*any, node, now); break;
      case 3: detector.OnAck(*any, node, now); break;
      case 4: actions = Hear(Info(node.value, /*boot=*/*any)); break;
      case 5: table.Forget(node); break;
      default: actions = detector.Tick(now += Duration(*rc::gen::inRange(50'000, 3'000'000)));
    }
    const auto is_peer = [this](NodeId target) { return target != kSelf && table.Find(target) != nullptr; };
    for (const SendPing& ping : Only<SendPing>(actions)) RC_ASSERT(is_peer(ping.to));
    for (const auto& request : Only<SendPingRequest>(actions))
      RC_ASSERT(is_peer(request.via) && is_peer(request.target));
  }
}

}  // namespace
}  // namespace dynamo
