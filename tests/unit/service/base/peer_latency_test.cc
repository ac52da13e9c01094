#include "node/service/base/peer_latency.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/sim/random.h"

namespace dynamo {
namespace {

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

TEST(PeerLatency, P95ForgetsAPauseAsSoonAsTheAverage) {
  PeerLatency latency;
  const NodeId peer{1};
  for (const Duration sample : {Duration(200), Duration(1'000'000), Duration(200)}) {
    for (int i = 0; i < 100; ++i) latency.Record(peer, sample, {});
  }
  EXPECT_LT(latency.P95(peer, {}), Duration(5000));
}

}  // namespace
}  // namespace dynamo
