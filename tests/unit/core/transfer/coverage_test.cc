#include "node/core/transfer/coverage.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <cstdlib>

#include "tests/unit/core/nodes.h"

namespace dynamo {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// D replaces B.
const OwnersChange kBToD{{kA, kB, kC}, {kA, kD, kC}};

auto AllUp() {
  return [](NodeId) { return true; };
}
auto AllUpBut(std::set<NodeId> unavailable) {
  return [unavailable](NodeId node) { return !unavailable.contains(node); };
}

TEST(Coverage, NewOwnersAreReceivers) {
  EXPECT_THAT(ReceiversOf(kBToD), ElementsAre(kD));
  EXPECT_THAT(ReceiversOf({{kA, kB}, {kE, kA, kD}}), ElementsAre(kE, kD));
  EXPECT_THAT(ReceiversOf({{kA, kB, kC}, {kC, kA, kB}}), IsEmpty());
  EXPECT_THAT(ReceiversOf({{kA, kB, kC}, {}}), IsEmpty());
}

TEST(Coverage, EachReceiverHasAPredecessor) {
  EXPECT_EQ(PredecessorOf(kBToD, kD), kB);
  const OwnersChange two{{kA, kB, kC}, {kD, kB, kE}};
  EXPECT_EQ(PredecessorOf(two, kD), kA);
  EXPECT_EQ(PredecessorOf(two, kE), kC);
  const OwnersChange grows{{kA, kB}, {kA, kB, kC}};
  EXPECT_EQ(PredecessorOf(grows, kC), NodeId{});
}

TEST(Coverage, CopiesFromThePredecessorFirst) {
  EXPECT_THAT(DonorsOf(kBToD, kD, AllUp()), ElementsAre(kB, kA, kC));
  EXPECT_THAT(DonorsOf(kBToD, kD, AllUpBut({kB})), ElementsAre(kA, kC));
  EXPECT_THAT(DonorsOf(kBToD, kD, AllUpBut({kA, kB, kC})), IsEmpty());
}

// A write that it missed is on W other owners, which stay.
TEST(Coverage, ReplacedOwnerSuffices) {
  EXPECT_TRUE(IsCovered(kBToD, kD, {kB}, AllUp()));
  EXPECT_TRUE(IsCovered(kBToD, kD, {kB}, AllUpBut({kA, kC})));
  const OwnersChange two{{kA, kB, kC}, {kD, kB, kE}};
  EXPECT_TRUE(IsCovered(two, kE, {kC}, AllUp()));
  EXPECT_FALSE(IsCovered(two, kE, {kA}, AllUp())) << "D replaces that one";
}

TEST(Coverage, GivenUpOwnersAreNotAwaitedWhileDown) {
  EXPECT_FALSE(IsCovered(kBToD, kD, {kA}, AllUpBut({kB, kC}), {}));
  EXPECT_TRUE(IsCovered(kBToD, kD, {kA}, AllUpBut({kB, kC}), {kC}));
  EXPECT_FALSE(IsCovered(kBToD, kD, {kA}, AllUpBut({kB}), {kC})) << "an owner that is up must be compared";
  EXPECT_FALSE(IsCovered(kBToD, kD, {}, AllUpBut({kA, kB, kC}), {kC}));
  EXPECT_TRUE(IsCovered(kBToD, kD, {}, AllUpBut({kA, kB, kC}), {kA, kB, kC})) << "all losses were accepted";
}

TEST(Coverage, WaitsForTheOthersIfThePredecessorIsDown) {
  EXPECT_THAT(WaitsFor(kBToD, kD, AllUp(), {}), IsEmpty());
  EXPECT_THAT(WaitsFor(kBToD, kD, AllUpBut({kA, kC}), {}), IsEmpty());
  EXPECT_THAT(WaitsFor(kBToD, kD, AllUpBut({kB}), {}), IsEmpty());
  EXPECT_THAT(WaitsFor(kBToD, kD, AllUpBut({kA, kB, kC}), {}), ElementsAre(kA, kC));
  EXPECT_THAT(WaitsFor(kBToD, kD, AllUpBut({kA, kB, kC}), {kA}), ElementsAre(kC));
}

// N changes from 5 to 3: a write acknowledged by 3 owners may be on C, D and E.
TEST(Coverage, SmallerNNeedsTheDataOfAllOwners) {
  const OwnersChange shrinks{{kA, kB, kC, kD, kE}, {kA, kB, kC}, /*shrinks=*/true};
  EXPECT_THAT(ReceiversOf(shrinks), ElementsAre(kA, kB, kC));
  EXPECT_THAT(DonorsOf(shrinks, kB, AllUp()), ElementsAre(kA, kC, kD, kE));
  EXPECT_FALSE(IsCovered(shrinks, kA, {kB, kC, kD}, AllUp()));
  EXPECT_FALSE(IsCovered(shrinks, kA, {kB, kC, kD}, AllUpBut({kE}))) << "it has no successor";
  EXPECT_THAT(WaitsFor(shrinks, kA, AllUpBut({kE}), {}), ElementsAre(kE));
  EXPECT_TRUE(IsCovered(shrinks, kA, {kB, kC, kD}, AllUpBut({kE}), {kE}));
  EXPECT_TRUE(IsCovered(shrinks, kA, {kB, kC, kD, kE}, AllUp()));
}

// As many owners must have a write as before, and some owners have no successor.
TEST(Coverage, AllOwnersAreNeededIfTheirNumberChanges) {
  const OwnersChange fewer{{kA, kB, kC}, {kA, kD}};
  EXPECT_EQ(PredecessorOf(fewer, kD), kB);
  EXPECT_FALSE(IsCovered(fewer, kD, {kB}, AllUp()));
  EXPECT_FALSE(IsCovered(fewer, kD, {kB, kA}, AllUp()));
  EXPECT_TRUE(IsCovered(fewer, kD, {kA, kB, kC}, AllUp()));
}

TEST(Coverage, AllOthersAreNeededWithoutThePredecessor) {
  // A write with W=1 may be on any one of them.
  EXPECT_FALSE(IsCovered(kBToD, kD, {kA}, AllUpBut({kB, kC})));
  EXPECT_TRUE(IsCovered(kBToD, kD, {kA, kC}, AllUpBut({kB})));
}

TEST(Coverage, OnlyOwnerIsAlwaysAwaited) {
  const OwnersChange moves{{kA}, {kB}};
  EXPECT_FALSE(IsCovered(moves, kB, {}, AllUpBut({kA})));
  EXPECT_THAT(WaitsFor(moves, kB, AllUpBut({kA}), {}), ElementsAre(kA));
  EXPECT_TRUE(IsCovered(moves, kB, {kA}, AllUpBut({kA})));
  EXPECT_TRUE(IsCovered(moves, kB, {}, AllUpBut({kA}), {kA})) << "its loss was accepted";
  EXPECT_THAT(WaitsFor(moves, kB, AllUpBut({kA}), {kA}), IsEmpty());
  EXPECT_THAT(WaitsFor(moves, kB, AllUp(), {}), IsEmpty()) << "the owner is up";
}

TEST(Coverage, DamagedOwnerIsCoveredByAllOthers) {
  EXPECT_FALSE(IsCovered(kBToD, kD, {}, AllUp(), {}, {kB}));
  EXPECT_FALSE(IsCovered(kBToD, kD, {kA}, AllUp(), {}, {kB})) << "C is up";
  EXPECT_TRUE(IsCovered(kBToD, kD, {kA, kC}, AllUp(), {}, {kB}));
  EXPECT_TRUE(IsCovered(kBToD, kD, {kB, kA}, AllUp(), {}, {kC}));
  EXPECT_TRUE(IsCovered(kBToD, kD, {kA}, AllUp(), {}, {kB, kC}));
  EXPECT_FALSE(IsCovered(kBToD, kD, {}, AllUp(), {}, {kA, kB, kC})) << "no owner can read it";
  // A write acknowledged by two owners may be on B and on the owner that is down.
  EXPECT_FALSE(IsCovered(kBToD, kD, {kA}, AllUpBut({kC}), {}, {kB}));
  EXPECT_TRUE(IsCovered(kBToD, kD, {kA}, AllUpBut({kC}), {kC}, {kB}));
  EXPECT_TRUE(IsCovered(kBToD, kD, {kB}, AllUpBut({kC}), {}, {kA}));
  EXPECT_FALSE(IsCovered({{kA}, {kB}}, kB, {}, AllUp(), {}, {kA})) << "there is no other owner";
  const OwnersChange shrinks{{kA, kB}, {kA}, /*shrinks=*/true};
  EXPECT_TRUE(IsCovered(shrinks, kA, {}, AllUp(), {}, {kB})) << "it already is an owner";
}

TEST(Coverage, DamageOfDifferentLeavesIsCovered) {
  const std::set<NodeId> no_node;
  EXPECT_TRUE(IsEveryLeafCovered(kBToD, kD, ComparedOwners{{kA, {1}}, {kB, {2}}, {kC, {3, 4}}}, AllUp(), no_node));
  EXPECT_TRUE(IsEveryLeafCovered(kBToD, kD, ComparedOwners{{kA, {1}}, {kB, {1}}, {kC, {}}}, AllUp(), no_node));
  EXPECT_FALSE(IsEveryLeafCovered(kBToD, kD, ComparedOwners{{kA, {1}}, {kB, {1}}, {kC, {1}}}, AllUp(), no_node));
  EXPECT_FALSE(IsEveryLeafCovered(kBToD, kD, ComparedOwners{{kB, {1}}, {kC, {}}}, AllUp(), no_node));
}

TEST(Coverage, LargerNNeedsEveryOwner) {
  const OwnersChange grows{{kA, kB}, {kA, kB, kC}};
  EXPECT_FALSE(IsCovered(grows, kC, {kA}, AllUpBut({kB})));
  EXPECT_TRUE(IsCovered(grows, kC, {kA, kB}, AllUp()));
}

TEST(Coverage, IsNotCoveredWithoutComparison) {
  EXPECT_FALSE(IsCovered(kBToD, kD, {}, AllUp()));
  EXPECT_FALSE(IsCovered(kBToD, kD, {}, AllUpBut({kA, kB, kC})));
}

std::set<NodeId> DrawSome(const std::vector<NodeId>& from) {
  std::set<NodeId> some;
  for (const NodeId node : from) {
    if (*rc::gen::arbitrary<bool>()) some.insert(node);
  }
  return some;
}

// Random owners among six nodes.
std::vector<NodeId> DrawOwners() {
  const std::set<NodeId> some = DrawSome({kA, kB, kC, kD, kE, NodeId{6}});
  return {some.begin(), some.end()};
}

// Compares with one owner after the other until the receiver is covered.
std::set<NodeId> DrawUntilCovered(const OwnersChange& change, NodeId receiver, const std::set<NodeId>& unavailable) {
  std::set<NodeId> compared;
  std::vector<NodeId> left = change.current;
  while (!IsCovered(change, receiver, compared, AllUpBut(unavailable))) {
    const auto next = left.begin() + *rc::gen::inRange<ptrdiff_t>(0, static_cast<ptrdiff_t>(left.size()));
    compared.insert(*next);
    left.erase(next);
  }
  return compared;
}

RC_GTEST_PROP(Coverage, AcknowledgedWritesKeepTheirNumberOfOwners, ()) {
  const OwnersChange change{DrawOwners(), DrawOwners()};
  const std::vector<NodeId> receivers = ReceiversOf(change);
  RC_PRE(!receivers.empty());
  const std::set<NodeId> unavailable = DrawSome(change.current);
  // The owners that have a certain write.
  const std::set<NodeId> holders = DrawSome(change.current);
  RC_PRE(!holders.empty());
  size_t holders_after = 0;
  for (const NodeId owner : change.pending) {
    if (std::find(receivers.begin(), receivers.end(), owner) == receivers.end()) {
      holders_after += holders.contains(owner) ? 1 : 0;
      continue;
    }
    const std::set<NodeId> compared = DrawUntilCovered(change, owner, unavailable);
    const bool got_it =
        std::any_of(compared.begin(), compared.end(), [&](NodeId node) { return holders.contains(node); });
    // Data is only lost with the disks of unavailable owners.
    const NodeId predecessor = PredecessorOf(change, owner);
    if (predecessor && holders.contains(predecessor) && !unavailable.contains(predecessor)) RC_ASSERT(got_it);
    holders_after += got_it ? 1 : 0;
  }
  std::set<NodeId> lost;  // Replaced owners that are unavailable.
  for (const NodeId node : holders) {
    const bool stays = std::find(change.pending.begin(), change.pending.end(), node) != change.pending.end();
    if (unavailable.contains(node) && !stays) lost.insert(node);
  }
  // Owners without a successor also reduce the number of copies.
  const size_t places_lost =
      change.current.size() > change.pending.size() ? change.current.size() - change.pending.size() : 0;
  RC_ASSERT(holders_after + lost.size() + places_lost >= holders.size());
}

// WaitsFor must return exactly the owners that keep the receiver from being covered.
RC_GTEST_PROP(Coverage, WaitsForExactlyTheReportedOwners,
              (std::set<int> away_numbers, std::set<int> given_up_numbers)) {
  const auto nodes = [](const std::set<int>& numbers) {
    std::set<NodeId> out;
    for (const int number : numbers) out.insert(NodeId{1 + static_cast<uint64_t>(std::abs(number % 4))});
    return out;
  };
  const std::set<NodeId> unavailable = nodes(away_numbers), given_up = nodes(given_up_numbers);
  std::set<NodeId> compared;
  for (const NodeId owner : kBToD.current) {
    if (!unavailable.contains(owner)) compared.insert(owner);
  }
  const bool waits = !WaitsFor(kBToD, kD, AllUpBut(unavailable), given_up).empty();
  RC_ASSERT(IsCovered(kBToD, kD, compared, AllUpBut(unavailable), given_up) == !waits);
}

RC_GTEST_PROP(Coverage, IsCoveredAfterComparingWithAll, ()) {
  const OwnersChange change{DrawOwners(), DrawOwners()};
  const std::set<NodeId> all(change.current.begin(), change.current.end());
  for (const NodeId receiver : ReceiversOf(change)) RC_ASSERT(IsCovered(change, receiver, all, AllUp()));
}

}  // namespace
}  // namespace dynamo
