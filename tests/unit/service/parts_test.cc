// Small classes: actor ids, recent cuts, latencies, codecs of forwarded requests.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/protocol/messages.h"
#include "node/service/base/peer_latency.h"
#include "node/service/replica/actor_ids.h"
#include "node/service/replica/pruned_entries.h"
#include "node/service/values/forward/forward_codec.h"
#include "tests/sim/random.h"

namespace dynamo {
namespace {

TEST(ActorIds, AreNewAfterInvalidation) {
  sim::SimRandom random{Rng(1)};
  ActorIds actors(&random);
  const ActorId first = actors.For(3);
  EXPECT_NE(first.value, 0u);
  EXPECT_EQ(actors.For(3), first);
  EXPECT_NE(actors.For(4), first);
  actors.Invalidate(3);
  EXPECT_NE(actors.For(3), first);
}

TEST(ActorIds, ContinueAboveReapedDots) {
  sim::SimRandom random{Rng(1)};
  ActorIds actors(&random);
  VersionVector reaped;
  reaped.Add({actors.For(3), 7});
  reaped.Add({ActorId{5}, 100});
  actors.OnReaped(3, reaped);
  EXPECT_EQ(actors.HighestReapedCounterOf(3), 7u);
  actors.OnReaped(3, {});
  EXPECT_EQ(actors.HighestReapedCounterOf(3), 7u);
  EXPECT_EQ(actors.HighestReapedCounterOf(4), 0u);
  DotSet operations;
  operations.Add(Dot{actors.For(3), 1'000'000});
  actors.OnOperationsReaped(3, operations);
  EXPECT_EQ(actors.OperationFloorOf(3), 1'000'000u);
  EXPECT_EQ(actors.HighestReapedCounterOf(3), 7u) << "version vectors stay short";
  actors.Invalidate(3);
  actors.OnReaped(3, reaped);
  EXPECT_EQ(actors.HighestReapedCounterOf(3), 0u);
}

TEST(PrunedEntries, ExpireAndForgetTheOldestFirst) {
  PrunedEntries cuts(std::chrono::seconds(10));
  VersionVector first, second;
  first.Add({ActorId{1}, 5});
  second.Add({ActorId{2}, 6});
  const TimePoint start{std::chrono::seconds(1)};
  cuts.Add({0, 1}, first, start);
  cuts.Add({0, 1}, second, start + std::chrono::seconds(5));
  ASSERT_NE(cuts.Of({0, 1}, start + std::chrono::seconds(14)), nullptr);
  EXPECT_EQ(cuts.Of({0, 1}, start + std::chrono::seconds(14))->size(), 2u);
  EXPECT_EQ(cuts.Of({0, 1}, start + std::chrono::seconds(15)), nullptr);
  EXPECT_EQ(cuts.Of({0, 2}, start), nullptr);
  for (uint64_t key = 2; key <= PrunedEntries::kKeysMax + 1; ++key) {
    cuts.Add({0, key}, first, start + std::chrono::seconds(6));
  }
  EXPECT_EQ(cuts.Of({0, 1}, start + std::chrono::seconds(7)), nullptr);
  EXPECT_NE(cuts.Of({0, 2}, start + std::chrono::seconds(7)), nullptr);
}

TEST(PeerLatency, ChoosesFastestAndTriesNewPeers) {
  PeerLatency latency;
  const NodeId slow{1}, fast{2}, fresh{3};
  for (int i = 0; i < 10; ++i) {
    latency.Record(slow, Duration(900), {});
    latency.Record(fast, Duration(100), {});
  }
  EXPECT_EQ(latency.Fastest({slow, fast}, {}), fast);
  EXPECT_EQ(latency.Fastest({slow, fast, fresh}, {}), fresh);
  EXPECT_EQ(latency.Fastest({}, {}), NodeId{});
}

TEST(PeerLatency, RetriesSlowPeerLater) {
  PeerLatency latency;
  const NodeId hanging{1}, fast{2};
  const TimePoint later{std::chrono::minutes(10)};
  latency.Record(hanging, Duration(5'000'000), {});
  latency.Record(fast, Duration(100), {});
  latency.Record(fast, Duration(100), later);
  EXPECT_EQ(latency.Fastest({hanging, fast}, later), hanging);
  latency.Record(hanging, Duration(200), later);
  EXPECT_EQ(latency.Average(hanging, later), Duration(200));
  EXPECT_EQ(latency.Fastest({hanging, fast}, later), fast);
}

TEST(PeerLatency, P95FollowsTheSlowTail) {
  PeerLatency latency;
  const NodeId peer{1};
  Rng rng(5);
  for (int i = 0; i < 20'000; ++i) latency.Record(peer, Duration(rng.Between(1, 1000)), {});
  EXPECT_NEAR(static_cast<double>(latency.P95(peer, {}).count()), 950, 120);
  for (int i = 0; i < 20'000; ++i) latency.Record(peer, Duration(rng.Between(1, 100)), {});
  EXPECT_LT(latency.P95(peer, {}), Duration(150));
}

TEST(ForwardCodec, PutRoundTrips) {
  PutRequest put;
  put.key = {"t", "b", std::string("k\0", 2)};
  put.content.value = "v";
  put.content.content_type = "text/plain";
  put.content.user_metadata = {{"a", "1"}, {"a", "2"}};
  put.context = "token";
  put.condition = {PutCondition::Kind::kMatchesTag, "tag"};
  put.options.w = QuorumValue::All();
  put.options.dw = QuorumValue::Number(1);
  put.options.sloppy_quorum = false;
  put.options.timeout = Duration(1234);
  put.return_object = true;
  const auto request = ParseRequest(*EncodeForward(put, {99}));
  ASSERT_TRUE(request && request->has_forward_put());
  EXPECT_EQ(request->forward_put().request_id(), 99u);
  const auto decoded = DecodeForward(request->forward_put());
  ASSERT_TRUE(decoded.has_value());
  EXPECT_EQ(decoded->key, put.key);
  EXPECT_EQ(decoded->content, put.content);
  EXPECT_EQ(decoded->context, put.context);
  EXPECT_EQ(decoded->condition.kind, put.condition.kind);
  EXPECT_EQ(decoded->condition.value, put.condition.value);
  EXPECT_EQ(decoded->options.w, put.options.w);
  EXPECT_EQ(decoded->options.dw, put.options.dw);
  EXPECT_EQ(decoded->options.sloppy_quorum, put.options.sloppy_quorum);
  EXPECT_EQ(decoded->options.timeout, put.options.timeout);
  EXPECT_TRUE(decoded->return_object);
}

TEST(ForwardCodec, RejectsUnknownConditionsAndMalformedContents) {
  peer::ForwardPut put;
  put.set_content("junk");
  EXPECT_FALSE(DecodeForward(put).has_value());
  const auto request = ParseRequest(*EncodeForward(PutRequest{}, {1}));
  put = request->forward_put();
  EXPECT_TRUE(DecodeForward(put).has_value());
  put.set_condition(200);
  EXPECT_EQ(DecodeForward(put).error().code, Errc::kInvalidArgument);
}

TEST(ForwardCodec, ErrorsKeepTheirCode) {
  const Status refused = Fail(Errc::kTooManySiblings, "{too_many_siblings,100}");
  const auto response = ParseResponse(*EncodeForwardReply(refused));
  ASSERT_FALSE(response.has_value());
  EXPECT_EQ(response.error(), refused.error());
}

}  // namespace
}  // namespace dynamo
