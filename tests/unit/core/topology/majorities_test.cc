#include "node/core/topology/majorities.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

#include "tests/unit/core/topology/ring_changing.h"

namespace dynamo::consistent {
namespace {

constexpr NodeId kFirst{1}, kSecond{2}, kLeaving{3}, kJoining{4};

bool Suffice(const Majorities& majorities, const std::set<NodeId>& nodes) {
  return majorities.AreReached([&nodes](NodeId node) { return nodes.contains(node); });
}

TEST(Majorities, AreOfThePresentAndOfTheFutureOwners) {
  const Majorities moving = MajoritiesOf({kFirst, kSecond, kLeaving}, {kFirst, kSecond, kJoining}, {});
  EXPECT_TRUE(Suffice(moving, {kFirst, kSecond}));
  EXPECT_TRUE(Suffice(moving, {kFirst, kLeaving, kJoining}));
  EXPECT_FALSE(Suffice(moving, {kFirst, kLeaving}));
  EXPECT_FALSE(Suffice(moving, {kSecond, kJoining}));
  EXPECT_TRUE(Suffice(moving.OfStores(), {kFirst, kLeaving}));
}

TEST(Majorities, NeedNoMoreThanTheFirstOwnersThatMakeThem) {
  using ::testing::ElementsAre;
  const Majorities moving = MajoritiesOf({kFirst, kSecond, kLeaving}, {kFirst, kSecond, kJoining}, {});
  EXPECT_THAT(moving.FewestOf({kSecond, kFirst, kLeaving}), ElementsAre(kSecond, kFirst));
  EXPECT_THAT(moving.FewestOf({kFirst, kLeaving, kJoining, kSecond}), ElementsAre(kFirst, kLeaving, kJoining));
  EXPECT_THAT(moving.FewestOf({kFirst, kLeaving}), ElementsAre());
}

TEST(Majorities, LeaveOutLostMembersOnlyIfTheyMust) {
  EXPECT_FALSE(MajoritiesOf({kFirst, kSecond, kLeaving}, {}, {kLeaving}).after_loss);
  const Majorities alone = MajoritiesOf({kFirst, kSecond, kLeaving}, {}, {kSecond, kLeaving});
  EXPECT_TRUE(alone.after_loss);
  EXPECT_TRUE(Suffice(alone, {kFirst}));
}

TEST(Majorities, NeedAnOddNSyncsAndEnoughMembers) {
  using ::testing::HasSubstr;
  constexpr ConflictPolicy kPolicy = ConflictPolicy::kConsistent;
  const auto refusal = [](BucketType type) { return ErrorOf(ClusterOf(3), CreateBucketType{"seats", type}).message; };
  EXPECT_THAT(refusal({kPolicy, 2}), HasSubstr("1, 3, 5 or 7"));
  EXPECT_EQ(After(ClusterOf(3), CreateBucketType{"seats", {kPolicy, 5}}).types.at("seats").n_val, 3u);
  EXPECT_THAT(refusal({kPolicy, 3, BucketType::Durability::kMemory}), HasSubstr("sync"));
  EXPECT_NE(refusal({.policy = kPolicy, .datatype = CrdtType::kCounter}), "");

  const Topology topology = After(ClusterOf(3), CreateBucketType{"seats", {kPolicy, 3}});
  EXPECT_EQ(DecodeTopology(EncodeTopology(topology)).value(), topology);
  EXPECT_THAT(ErrorOf(topology, ChangeBucketType{"seats", 2}).message, HasSubstr("1, 3, 5 or 7"));
  EXPECT_EQ(CodeOf(topology, ChangeMembers{{}, {topology.members[0].id}, {}}), Errc::kInvalidArgument);
}

}  // namespace
}  // namespace dynamo::consistent
