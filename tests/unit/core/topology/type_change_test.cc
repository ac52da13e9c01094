#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <string>

#include "node/core/topology/ns_in_use.h"
#include "node/core/topology/preference_list.h"
#include "node/core/version/ordered_bucket.h"
#include "tests/lib/pending_owners.h"
#include "tests/unit/core/topology/ring_changing.h"

namespace dynamo {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

std::vector<NodeId> OwnersOf(const Topology& topology, PartitionId partition, const char* type = "siblings") {
  return WalkRing(topology, partition, PlacedBy(topology.types.at(type))).owners;
}

TEST(ChangeOfN, MovesPartitionsOfThatTypeOnly) {
  const Topology before = ClusterOf(6);
  const Topology growing = After(before, ChangeBucketType{"siblings", 5});
  EXPECT_EQ(growing.version.epoch, before.version.epoch + 1);
  EXPECT_EQ(growing.change_since, growing.version.epoch);
  const Topology half = After(growing, FinishTransfer{growing.change_since, {4}});
  for (PartitionId p = 0; p < before.partitions; ++p) {
    const uint32_t placed_by = PlacedBy(half.types.at("siblings"));
    const std::vector<NodeId> first_five = WalkRing(before, p, 5).owners;
    EXPECT_EQ(OwnersOf(half, p), p == 4 ? first_five : WalkRing(before, p, 3).owners) << p;
    EXPECT_EQ(WalkTarget(half, p, placed_by).owners, first_five);
    EXPECT_THAT(PendingOwners(half, p, placed_by), SizeIs(p == 4 ? 0 : 2));
    EXPECT_EQ(OwnersOf(half, p, "default"), WalkRing(before, p, 3).owners) << "another type with the same N stays";
    EXPECT_THAT(PendingOwners(half, p, PlacedBy(half.types.at("default"))), IsEmpty());
  }
  EXPECT_THAT(PartitionsWithOtherOwners(growing, half), testing::ElementsAre(4));
  const Topology done = AllTakenOver(half);
  EXPECT_EQ(done.types.at("siblings").n_val, 5u);
  EXPECT_EQ(done.types.at("siblings").n_next, 0u);
  EXPECT_EQ(done.change_since, 0u);
  EXPECT_EQ(done.current, before.current);
  EXPECT_THAT(PartitionsWithOtherOwners(half, done), SizeIs(before.partitions - 1));
}

TEST(ChangeOfN, EndsAtOnceWithoutFurtherMembers) {
  const Topology done = After(ClusterOf(3), ChangeBucketType{"siblings", 5});
  EXPECT_EQ(done.types.at("siblings").n_val, 5u);
  EXPECT_EQ(done.change_since, 0u);
  EXPECT_EQ(done.types.at("siblings").n_since, done.version.epoch);
}

TEST(ChangeOfN, RejectsInvalidRequests) {
  const Topology before = ClusterOf(6, 16);
  EXPECT_EQ(CodeOf(before, ChangeBucketType{"carts", 5}), Errc::kNotFound);
  EXPECT_EQ(CodeOf(before, ChangeBucketType{"siblings", 0}), Errc::kInvalidArgument);
  EXPECT_EQ(CodeOf(before, ChangeBucketType{"siblings", 17}), Errc::kInvalidArgument);
  EXPECT_FALSE(Ask(before, ChangeBucketType{"siblings", 3})->next.has_value()) << "N is already 3";
  const Topology growing = After(before, ChangeBucketType{"siblings", 5}, "grow");
  const auto other = Ask(growing, ChangeBucketType{"default", 5});
  ASSERT_FALSE(other.has_value());
  EXPECT_EQ(other.error().code, Errc::kConflict);
  EXPECT_THAT(other.error().message, HasSubstr("grow"));
  EXPECT_EQ(CodeOf(growing, ChangeMembers{{}, {NodeId{1}}, {}}), Errc::kConflict);
  EXPECT_EQ(CodeOf(growing, CreateBucketType{"carts", {.n_val = 5}}), Errc{})
      << "partitions are already moving for N = 5";
  EXPECT_EQ(CodeOf(growing, CreateBucketType{"carts", {.n_val = 6}}), Errc::kConflict);
}

TEST(ChangeOfN, UsesFormat5AfterAChange) {
  const Topology before = ClusterOf(6);
  EXPECT_EQ(EncodeTopology(before)[0], 1);
  const Topology growing = After(before, ChangeBucketType{"siblings", 5});
  EXPECT_EQ(EncodeTopology(growing)[0], 5);
  EXPECT_EQ(EncodeTopology(AllTakenOver(growing))[0], 5) << "the epoch of the change must be kept";
  Topology aimless = growing;
  aimless.pending = TokenMap();
  aimless.moved.clear();
  EXPECT_FALSE(DecodeTopology(EncodeTopology(aimless)).has_value());
}

// A change of N in progress, whose partitions move in random order.
struct ChangeOfNUnderWay {
  Rng rng;
  Topology before, topology;

  explicit ChangeOfNUnderWay(uint64_t seed)
      : rng(seed), before(ClusterOf(1 + rng.Below(8), uint32_t{8} << rng.Below(3), 1 + rng.Below(4))) {
    before = AllTakenOver(After(before, ChangeBucketType{"lww", 1 + static_cast<uint32_t>(rng.Below(7))}));
    topology = After(before, ChangeBucketType{"siblings", 1 + static_cast<uint32_t>(rng.Below(7))});
  }
  void TakeSome() { topology = SomeTakenOver(topology, rng); }
};

RC_GTEST_PROP(ChangeOfN, ResultDoesNotDependOnTheOrderOfMoves, (uint64_t seed)) {
  ChangeOfNUnderWay change(seed);
  const Topology all_at_once = AllTakenOver(change.topology);
  while (!change.topology.pending.empty()) {
    PreferenceLists lists(std::make_shared<Topology>(change.topology));
    const uint32_t placed_by = PlacedBy(change.topology.types.at("siblings"));
    for (PartitionId p = 0; p < change.before.partitions; ++p) {
      const Topology& like = change.topology.moved[p] ? all_at_once : change.before;
      RC_ASSERT(OwnersOf(change.topology, p) == OwnersOf(like, p));
      RC_ASSERT(lists.For(p, placed_by) == WalkRing(change.topology, p, placed_by));
      RC_ASSERT(lists.PendingFor(p, placed_by) == PendingOwners(change.topology, p, placed_by));
    }
    RC_ASSERT(DecodeTopology(EncodeTopology(change.topology)).value() == change.topology);
    change.TakeSome();
  }
  Topology ended = change.topology;
  ended.version = all_at_once.version;  // Each step creates an epoch.
  RC_ASSERT(ended == all_at_once);
}

RC_GTEST_PROP(ChangeOfN, CancellingRestoresTheOriginalTopology, (uint64_t seed)) {
  ChangeOfNUnderWay change(seed);
  for (uint64_t steps = change.rng.Below(12); steps > 0 && !change.topology.pending.empty(); --steps) change.TakeSome();
  if (change.topology.pending.empty()) return;
  const Topology at_cancel = change.topology;
  change.topology = After(change.topology, CancelChange{});
  for (PartitionId p = 0; p < at_cancel.partitions; ++p) {
    RC_ASSERT(OwnersOf(at_cancel, p) == OwnersOf(change.topology, p));
  }
  RC_ASSERT(DecodeTopology(EncodeTopology(change.topology)).value() == change.topology);
  while (!change.topology.pending.empty()) change.TakeSome();
  RC_ASSERT(change.topology.types.at("siblings").n_val == change.before.types.at("siblings").n_val);
  RC_ASSERT(change.topology.current == change.before.current);
  RC_ASSERT(change.topology.change_since == 0);
}

TEST(WantedN, OfTheFirstTablesNeedsNoNewFormat) {
  const Topology laptop = After(ClusterOf(1), CreationOfTablesType());
  EXPECT_EQ(laptop.types.at(kTablesType).n_val, 1u);
  EXPECT_EQ(laptop.types.at(kTablesType).n_wanted, 3u);
  EXPECT_FALSE(laptop.NeedsFormat10());
  EXPECT_EQ(DecodeTopology(EncodeTopology(laptop)), laptop);
  EXPECT_FALSE(ApplyChange(laptop, {"again", {}, CreationOfTablesType()}).value().next);
}

TEST(WantedN, SurvivesTheEncodingAndSoDoesItsAbsence) {
  const Topology pinned = After(After(ClusterOf(1), CreationOfTablesType()), ChangeBucketType{kTablesType, 1});
  const Topology growing = After(ClusterOf(4), CreateBucketType{"seats", {ConflictPolicy::kConsistent, 5}});
  EXPECT_EQ(pinned.types.at(kTablesType).n_wanted, 0u);
  EXPECT_EQ(growing.types.at("seats").n_val, 3u);
  for (const Topology& topology : {pinned, growing}) {
    EXPECT_TRUE(topology.NeedsFormat10());
    EXPECT_EQ(DecodeTopology(EncodeTopology(topology)), topology);
  }
}

TEST(TransactionsOfAType, AreAddedToATypeThatExistsAndNeedTheNewFormat) {
  const Topology before = After(ClusterOf(3), CreateBucketType{"redis", {ConflictPolicy::kConsistent}});
  EXPECT_FALSE(before.NeedsFormat10());
  const Topology after =
      After(before, CreateBucketType{"redis", {.policy = ConflictPolicy::kConsistent, .has_transactions = true}});
  EXPECT_TRUE(after.types.at("redis").has_transactions);
  EXPECT_TRUE(after.NeedsFormat10());
  EXPECT_EQ(DecodeTopology(EncodeTopology(after)), after);
  EXPECT_FALSE(
      ApplyChange(after, {"again", {}, CreateBucketType{"redis", {ConflictPolicy::kConsistent}}}).value().next);
}

TEST(TypeDeletion, SurvivesTheEncodingAndLetsTheSameOperationCreateTheTypeAgain) {
  const TopologyChange create{"create-carts", {}, CreateBucketType{"carts", {}}};
  const Topology created = ApplyChange(ClusterOf(3), create).value().next.value();
  EXPECT_FALSE(created.NeedsFormat9());
  const Topology deleted = After(created, DeleteBucketType{"carts"});
  EXPECT_EQ(deleted.FindType("carts"), nullptr);
  EXPECT_EQ(DecodeTopology(EncodeTopology(deleted)), deleted);

  EXPECT_FALSE(ApplyChange(deleted, create)) << "the members were not asked";
  TopologyChange again = create;
  std::get<CreateBucketType>(again.what).after_deletion = deleted.version.epoch;
  const Topology second = ApplyChange(deleted, again).value().next.value();
  EXPECT_EQ(second.types.at("carts").life_since, second.version.epoch);
  EXPECT_EQ(DecodeTopology(EncodeTopology(second)), second);
  EXPECT_FALSE(ApplyChange(second, again).value().next);
  EXPECT_FALSE(ApplyChange(second, {"built-in", {}, DeleteBucketType{"default"}}));
}

TEST(TypeDeletion, KeepsItsFirstOutcome) {
  using enum FinishDeletion::Outcome;
  const Topology created = After(ClusterOf(3), CreateBucketType{"carts", {}});
  const Topology hidden = After(created, DeleteBucketType{"carts"});
  const auto finish = [&hidden](const Topology& topology, FinishDeletion::Outcome outcome) {
    return ApplyChange(topology, {{}, {}, FinishDeletion{"carts", hidden.version.epoch, outcome}}).value().next;
  };
  const Topology deleted = finish(hidden, kDeleted).value();
  EXPECT_EQ(deleted.FindType("carts"), nullptr);
  EXPECT_FALSE(finish(deleted, kTypeReturns));

  const Topology returned = finish(hidden, kTypeReturns).value();
  EXPECT_EQ(returned.types, created.types);
  EXPECT_FALSE(finish(returned, kDeleted));
  EXPECT_FALSE(finish(After(returned, DeleteBucketType{"carts"}), kDeleted)) << "that is another deletion";
}

}  // namespace
}  // namespace dynamo
