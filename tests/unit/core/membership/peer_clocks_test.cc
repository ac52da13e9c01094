#include "node/core/membership/peer_clocks.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <cstdlib>

#include "tests/unit/core/version/version_generators.h"

namespace dynamo {
namespace {

using model::Pick;
using std::chrono::seconds;

constexpr TimePoint kNow{Duration(5'000'000)};
constexpr WallMicros kNoon = 1'767'225'600'000'000;
constexpr WallMicros kYear = WallMicros{365} * 24 * 3600 * 1'000'000;

// The error of a clock that shows `own` while the other clocks show `others`.
Duration OffAmong(WallMicros own, const std::vector<WallMicros>& others) {
  PeerClocks clocks;
  std::vector<NodeId> peers;
  for (const WallMicros shown : others) {
    peers.push_back(NodeId{peers.size() + 1});
    clocks.OnHeard(peers.back(), shown, kNow, kNow);
  }
  return clocks.RangeOf(peers).Off(own, kNow);
}

TEST(PeerClocks, ClockOutsideMajorityIsWrong) {
  EXPECT_EQ(OffAmong(kNoon + kYear, {kNoon, kNoon}), Duration(kYear));
  EXPECT_EQ(OffAmong(kNoon - kYear, {kNoon, kNoon}), -Duration(kYear));
  EXPECT_EQ(OffAmong(kNoon, {kNoon, kNoon + kYear}), Duration(0));
  EXPECT_EQ(OffAmong(kNoon, {kNoon - kYear, kNoon}), Duration(0));
}

TEST(PeerClocks, ClockAheadIsWrongIfTwoDiffer) {
  EXPECT_EQ(OffAmong(kNoon + kYear, {kNoon}), Duration(kYear));
  EXPECT_EQ(OffAmong(kNoon, {kNoon + kYear}), Duration(0));
  EXPECT_EQ(OffAmong(kNoon, {kNoon, kNoon + kYear, kNoon + kYear}), Duration(0));
  EXPECT_EQ(OffAmong(kNoon + kYear, {kNoon, kNoon, kNoon + kYear}), Duration(kYear));
}

TEST(PeerClocks, AnyClockIsRightWithoutPeers) {
  EXPECT_EQ(OffAmong(0, {}), Duration(0));
  EXPECT_EQ(OffAmong(kNoon, {}), Duration(0));
  EXPECT_EQ(OffAmong(UINT64_MAX, {}), Duration(0));
}

TEST(PeerClocks, DetectsJumpOfOwnClockWithoutNewSamples) {
  PeerClocks clocks;
  clocks.OnHeard(NodeId{1}, kNoon, kNow - seconds(1), kNow + seconds(1));
  clocks.OnHeard(NodeId{2}, kNoon, kNow, kNow);
  const std::vector<NodeId> peers{NodeId{1}, NodeId{2}};
  const ClockRange range = clocks.RangeOf(peers);
  const TimePoint later = kNow + seconds(100);
  EXPECT_EQ(range.Off(kNoon + 100'000'000, later), Duration(0));
  EXPECT_EQ(range.Off(kNoon + 160'000'000, later), seconds(60));
  EXPECT_EQ(clocks.Farthest(peers, kNoon + 160'000'000, later).ahead, -seconds(60));
}

TEST(PeerClocks, ConsidersOnlyRequestedPeers) {
  PeerClocks clocks;
  clocks.OnHeard(NodeId{1}, kNoon, kNow, kNow);
  clocks.OnHeard(NodeId{2}, kNoon + kYear, kNow, kNow);
  EXPECT_EQ(clocks.RangeOf({NodeId{2}, NodeId{3}}).clocks, 1u);
  EXPECT_EQ(clocks.Farthest({NodeId{1}, NodeId{2}}, kNoon, kNow).peer, NodeId{2});
  clocks.Forget(NodeId{2});
  EXPECT_EQ(clocks.RangeOf({NodeId{2}}).clocks, 0u);
  EXPECT_FALSE(clocks.Farthest({NodeId{2}}, kNoon, kNow).peer);
}

RC_GTEST_PROP(PeerClocks, WithMajorityRightExactlyTheWrongClocksAreDetected, ()) {
  constexpr uint64_t kApart = 1'000'000, kAllowed = 10 * kApart;
  std::vector<WallMicros> all;
  const uint64_t right = Pick(2, 8);
  for (uint64_t i = 0; i < right; ++i) all.push_back(kNoon + Pick(0, kApart));
  for (uint64_t wrong = Pick(0, right - 1); wrong > 0; --wrong) {
    const uint64_t off = Pick(2 * kAllowed, kYear);
    all.push_back(Pick(0, 1) == 0 ? kNoon + off : kNoon - off);
  }
  for (size_t own = 0; own < all.size(); ++own) {
    std::vector<WallMicros> others = all;
    others.erase(others.begin() + static_cast<ptrdiff_t>(own));
    const Duration off = OffAmong(all[own], others);
    RC_ASSERT((std::abs(off.count()) > static_cast<int64_t>(kAllowed)) == (own >= right));
  }
}

}  // namespace
}  // namespace dynamo
