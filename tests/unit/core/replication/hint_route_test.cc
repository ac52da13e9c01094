#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "node/core/replication/hint.h"
#include "tests/unit/core/nodes.h"

namespace dynamo {
namespace {

// The key belongs to A, B and C, and D is the only fallback. `pending` are about to own it.
HintRoute RouteWithout(const std::vector<NodeId>& down, NodeId owner, const std::vector<NodeId>& pending = {},
                       bool n_has_changed = false, NodeId leaving = {}) {
  const HintedKey key{{{kA, kB, kC}, {kD}}, pending, n_has_changed};
  return RouteHint(owner, key, [&](NodeId node) { return std::ranges::count(down, node) == 0; }, leaving);
}
constexpr bool kNChanged = true;

TEST(RouteHint, GoesToItsOwnerOnceThatIsUp) {
  EXPECT_EQ(RouteWithout({}, kB), (HintRoute{{{kB, {}}}, {}}));
  EXPECT_FALSE(RouteWithout({kB}, kB).deliverable());
}

TEST(RouteHint, PendingOwnersGetWhatOwnersGet) {
  EXPECT_EQ(RouteWithout({}, kB, {kD}), (HintRoute{{{kB, {}}, {kD, {}}}, {}}));
  EXPECT_EQ(RouteWithout({kD}, kB, {kD}), (HintRoute{{{kB, {}}}, {kD}})) << "another hint is kept for it";
  EXPECT_EQ(RouteWithout({}, kD, {kD}), (HintRoute{{{kD, {}}}, {}})) << "the owners have the write";
}

TEST(RouteHint, GoesToAllOwnersIfItsOwnOneOwnsTheKeyNoLonger) {
  EXPECT_EQ(RouteWithout({kB}, kE, {kD}), (HintRoute{{{kA, {}}, {kC, {}}, {kD, {}}}, {kB}}));
}

TEST(RouteHint, GoesToOtherOwnersTooIfNMayHaveBeenLower) {
  EXPECT_EQ(RouteWithout({kC}, kB, {}, kNChanged), (HintRoute{{{kB, {}}, {kA, {}}}, {}}));
}

TEST(RouteHint, LeavingNodeGivesItToAFallback) {
  EXPECT_EQ(RouteWithout({kB}, kB, {}, false, kE), (HintRoute{{{kA, {}}, {kC, {}}, {kD, kB}}, {}}));
  EXPECT_FALSE(RouteWithout({kB, kD}, kB, {}, false, kE).deliverable()) << "it stays while too few nodes are up";
  EXPECT_FALSE(RouteWithout({kB}, kB, {}, false, kD).deliverable()) << "the leaving node is no fallback";
}

}  // namespace
}  // namespace dynamo
