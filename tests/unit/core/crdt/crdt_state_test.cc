#include "node/core/crdt/crdt_state.h"

#include <gtest/gtest.h>

#include <limits>

#include "tests/unit/core/crdt/crdt_testing.h"

namespace dynamo {
namespace {

using model::Change;
using model::CrdtReplica;
using model::Deletion;
using model::kCounter;
using model::kGrowOnlySet;
using model::kSet;

TEST(SetOperations, GiveTheSameStateInAnyOrder) {
  CrdtReplica a(kSet, 1), b(kSet, 2), forwards(kSet, 3), backwards(kSet, 4);
  const CrdtOperation first = a.Add({"x", "y"});
  b.Receive(first);
  const CrdtOperation second = b.Remove({"x"});
  const CrdtOperation third = b.Add({"z"});
  for (const CrdtOperation& operation : {first, second, third}) EXPECT_TRUE(forwards.Receive(operation));
  for (const CrdtOperation& operation : {third, second, first}) EXPECT_TRUE(backwards.Receive(operation));
  EXPECT_EQ(forwards.elements(), "y z");
  EXPECT_EQ(backwards.state, forwards.state);
}

TEST(SetOperations, CountOnce) {
  CrdtReplica a(kSet, 1), b(kSet, 2);
  const CrdtOperation add = a.Add({"x"});
  EXPECT_TRUE(b.Receive(add));
  b.Remove({"x"});
  EXPECT_FALSE(b.Receive(add));
  EXPECT_EQ(b.elements(), "");
}

TEST(SetOperations, AnAdditionSurvivesARemovalThatHadNotSeenIt) {
  CrdtReplica a(kSet, 1), b(kSet, 2);
  b.Receive(a.Add({"x"}));
  const CrdtOperation again = a.Add({"x"});
  const CrdtOperation removal = b.Remove({"x"});
  a.Receive(removal);
  b.Receive(again);
  EXPECT_EQ(a.elements(), "x");
  EXPECT_EQ(b.state, a.state);
}

TEST(SetOperations, ARemovalMayArriveBeforeTheAddition) {
  CrdtReplica a(kSet, 1), b(kSet, 2);
  const CrdtOperation add = a.Add({"x", "y"});
  b.Receive(a.Remove({"x"}));
  EXPECT_EQ(b.state.head.superseded.ranges().size(), 1u);
  b.Receive(add);
  EXPECT_EQ(b.elements(), "y");
  EXPECT_TRUE(b.state.head.superseded.empty());
}

// The removal names only the last addition, and that one the addition before.
TEST(SetOperations, AReplicaWithoutAnAdditionStillShowsWhatItReplaced) {
  CrdtReplica a(kSet, 1), b(kSet, 2);
  b.Receive(a.Add({"x"}));
  const CrdtOperation again = a.Add({"x"});
  b.Receive(a.Remove({"x"}));
  EXPECT_EQ(b.elements(), "x");
  EXPECT_FALSE(b.state.head.superseded.empty());
  CrdtReplica joined = b;
  joined.Receive(a);
  b.Receive(again);
  for (const CrdtReplica& replica : {joined, b}) EXPECT_EQ(replica.state, a.state);
  EXPECT_EQ(a.elements(), "");
}

TEST(SetOperations, AnElementThatIsRemovedAndAddedIsThere) {
  CrdtReplica a(kSet, 1);
  a.Write(Change({"x", "y"}, {"x", "z"}));
  EXPECT_EQ(a.elements(), "x y");
  a.Write(Change({"x", "x"}, {"x", "y"}));
  EXPECT_EQ(a.elements(), "x");
  EXPECT_EQ(a.state.head.elements, 1u);
}

TEST(SetOperations, RemoveWhatTheContextHasSeen) {
  CrdtReplica a(kSet, 1), b(kSet, 2);
  b.Receive(a.Add({"x", "y"}));
  const DotSet seen = a.state.head.applied;
  a.Receive(b.Add({"x"}));
  a.Remove({"x", "y"}, seen);
  EXPECT_EQ(a.elements(), "x");
  a.Delete(seen);
  EXPECT_EQ(a.elements(), "x");
  a.Remove({"x"});
  EXPECT_EQ(a.elements(), "");
}

TEST(SetOperations, ADeleteRemovesAllThatItsCoordinatorKnows) {
  CrdtReplica a(kSet, 1), b(kSet, 2), c(kSet, 3);
  const CrdtOperation unknown = c.Add({"z"});
  const CrdtOperation add = a.Add({"x"});
  const CrdtOperation removal = a.Remove({"x"});
  b.Receive(removal);
  const CrdtOperation deletion = b.Delete();
  EXPECT_TRUE(NeedsAllElements(deletion));
  EXPECT_FALSE(NeedsAllElements(removal));
  c.Receive(deletion);
  c.Receive(add);
  EXPECT_EQ(c.elements(), "z");
  b.Receive(unknown);
  EXPECT_EQ(b.elements(), "z");
}

TEST(SetOperations, TakeDotsAboveTheFloor) {
  CrdtReplica a(kSet, 1);
  a.floor = 10;
  const CrdtOperation first = a.Add({"x", "y"});
  EXPECT_EQ(first.dots, (DotRange{{1}, 1, 12}));
  EXPECT_EQ(first.elements[0].added, 11u);
  EXPECT_EQ(a.Remove({"x"}).dots, (DotRange{{1}, 13, 13}));
}

TEST(CounterOperations, AddUp) {
  CrdtReplica a(kCounter, 1), b(kCounter, 2);
  const CrdtOperation first = a.Increment(5);
  const CrdtOperation second = a.Increment(-7);
  b.Increment(10);
  EXPECT_TRUE(b.Receive(second));
  EXPECT_EQ(b.counter(), 8);
  EXPECT_FALSE(b.Receive(first));  // The second includes it.
  EXPECT_EQ(b.counter(), 8);
}

TEST(CounterOperations, ConcurrentIncrementsSurviveADeleteAlone) {
  CrdtReplica a(kCounter, 1), b(kCounter, 2);
  b.Receive(a.Increment(10));
  const CrdtOperation one_more = a.Increment(1);
  const CrdtOperation deletion = b.Delete();
  EXPECT_TRUE(b.state.head.absent());
  a.Receive(deletion);
  b.Receive(one_more);
  EXPECT_EQ(a.counter(), 1);
  EXPECT_FALSE(a.state.head.absent());
  EXPECT_EQ(b.state, a.state);
}

TEST(CounterOperations, ADeleteIsSeenWholeOrNotAtAll) {
  CrdtReplica a(kCounter, 1), b(kCounter, 2), c(kCounter, 3);
  const CrdtOperation of_a = a.Increment(10), of_b = b.Increment(20);
  a.Receive(of_b);
  const CrdtOperation deletion = a.Delete();
  const CrdtOperation later = a.Increment(1);
  c.Receive(of_a);
  c.Receive(of_b);
  EXPECT_EQ(c.counter(), 30);
  c.Receive(later);
  EXPECT_EQ(c.counter(), 1);
  c.Receive(deletion);
  EXPECT_EQ(c.state, a.state);
}

TEST(CounterOperations, BeginAgainAtZeroAfterReaping) {
  CrdtReplica a(kCounter, 1), late(kCounter, 2);
  late.Receive(a.Increment(10));
  late.Receive(a.Delete());
  a.floor = a.state.head.applied.Last(a.actor);
  a.state = {};
  late.Receive(a.Increment(3));  // It has not removed its state yet.
  EXPECT_EQ(late.counter(), 3);
  a.Receive(late);
  EXPECT_EQ(a.counter(), 3);
  EXPECT_EQ(a.state, late.state);
}

TEST(CounterOperations, AZeroIsNotAbsent) {
  CrdtReplica a(kCounter, 1);
  EXPECT_TRUE(a.state.head.absent());
  a.Increment(0);
  EXPECT_FALSE(a.state.head.absent());
  a.Delete();
  EXPECT_TRUE(a.state.head.absent());
}

TEST(CounterOperations, ShowAtMost64Bits) {
  CrdtReplica sum(kCounter, 1);
  for (uint64_t actor = 2; actor <= 4; ++actor) sum.Receive(CrdtReplica(kCounter, actor).Increment(int64_t{1} << 62));
  EXPECT_EQ(sum.counter(), std::numeric_limits<int64_t>::max());
}

Errc ErrorOf(const Result<CrdtOperation>& operation) {
  EXPECT_FALSE(operation);
  return operation ? Errc::kInternal : operation.error().code;
}

TEST(CreateOperation, RejectsChangesThatTheTypeDoesNotHave) {
  const CrdtReplica counter(kCounter, 1), set(kSet, 1), grow_only(kGrowOnlySet, 1);
  EXPECT_EQ(ErrorOf(counter.Create(Change({"x"}))), Errc::kInvalidArgument);
  EXPECT_EQ(ErrorOf(counter.Create(Change({}, {"x"}))), Errc::kInvalidArgument);
  EXPECT_EQ(ErrorOf(set.Create(Change(1))), Errc::kInvalidArgument);
  EXPECT_EQ(ErrorOf(grow_only.Create(Change({}, {"x"}))), Errc::kInvalidArgument);
  EXPECT_TRUE(grow_only.Create(Change({"x"})));
  EXPECT_TRUE(grow_only.Create(Deletion()));
  EXPECT_EQ(ErrorOf(CreateOperation(counter.state.head, {}, Deletion(), {}, {1}, 0, {})), Errc::kInvalidArgument);
}

TEST(CreateOperation, RejectsADeleteWithOtherChanges) {
  for (CrdtChange change : {Change({"x"}), Change({}, {"x"}), Change(1)}) {
    const CrdtReplica replica(change.type, 1);
    EXPECT_TRUE(replica.Create(change));
    change.clear = true;
    EXPECT_EQ(ErrorOf(replica.Create(change)), Errc::kInvalidArgument);
  }
}

TEST(CreateOperation, ChecksTheLimitsOfARequest) {
  const CrdtReplica set(kSet, 1);
  CrdtLimits limits;
  limits.changes_max = 2, limits.element_bytes_max = 3;
  EXPECT_TRUE(set.Create(Change({"x"}, {"123"}), {}, limits));
  EXPECT_EQ(ErrorOf(set.Create(Change({"x", "y"}, {"z"}), {}, limits)), Errc::kInvalidArgument);
  EXPECT_EQ(ErrorOf(set.Create(Change({"1234"}), {}, limits)), Errc::kInvalidArgument);
  EXPECT_EQ(ErrorOf(set.Create(Change({}, {"1234"}), {}, limits)), Errc::kInvalidArgument);
}

TEST(CreateOperation, RejectsOnlyGrowthAboveTheSizeOfASet) {
  CrdtReplica set(kSet, 1);
  set.Add({"1234567890", "x"});
  CrdtLimits limits;
  limits.bytes_max = set.state.head.bytes + 11;
  EXPECT_TRUE(set.Create(Change({"y"}), {}, limits));
  EXPECT_EQ(ErrorOf(set.Create(Change({"yz"}), {}, limits)), Errc::kTooLarge);
  set.Add({"1234567890 and more"});
  EXPECT_TRUE(set.Create(Change({"x"}), {}, limits));
  EXPECT_TRUE(set.Create(Change({}, {"x"}), {}, limits));
  EXPECT_TRUE(set.Create(Deletion(), {}, limits));
}

TEST(CreateOperation, RejectsAnIncrementAboveTheHighestCounter) {
  CrdtReplica counter(kCounter, 1);
  const int64_t most = CrdtLimits().counter_max;
  EXPECT_EQ(ErrorOf(counter.Create(Change(most + 1))), Errc::kInvalidArgument);
  EXPECT_EQ(ErrorOf(counter.Create(Change(-most - 1))), Errc::kInvalidArgument);
  EXPECT_EQ(ErrorOf(counter.Create(Change(std::numeric_limits<int64_t>::min()))), Errc::kInvalidArgument);
  counter.Increment(most);
  EXPECT_EQ(ErrorOf(counter.Create(Change(1))), Errc::kInvalidArgument);
  counter.Increment(-most);
  counter.Increment(-most);
  EXPECT_EQ(counter.counter(), -most);
}

TEST(CreateOperation, NeedsTheOperationsThatTheContextHasSeenToRemove) {
  CrdtReplica set(kSet, 1), other(kSet, 2);
  const CrdtOperation add = other.Add({"x"});
  const DotSet seen = other.state.head.applied;
  EXPECT_EQ(ErrorOf(set.Create(Change({}, {"x"}), seen)), Errc::kConflict);
  EXPECT_EQ(ErrorOf(set.Create(Deletion(), seen)), Errc::kConflict);
  EXPECT_EQ(ErrorOf(CrdtReplica(kCounter, 1).Create(Deletion(), seen)), Errc::kConflict);
  EXPECT_TRUE(set.Create(Change({"x"}), seen));
  set.Receive(add);
  EXPECT_TRUE(set.Create(Change({}, {"x"}), seen));
}

TEST(DataJoin, IncludesTheOperationsOfBoth) {
  CrdtReplica a(kSet, 1), b(kSet, 2);
  b.Receive(a.Add({"removed", "kept"}));
  b.Remove({"removed"});
  b.Add({"of b"});
  a.Add({"of a"});
  const CrdtState joined = Join(a.state, b.state);
  EXPECT_EQ(Join(b.state, a.state), joined);
  EXPECT_EQ(ValueOf(joined).elements, (std::vector<Bytes>{"kept", "of a", "of b"}));
  EXPECT_EQ(Join(joined, a.state), joined);
}

TEST(DataJoin, RestoresALostReplica) {
  CrdtReplica a(kCounter, 1), b(kCounter, 2);
  b.Receive(a.Increment(4));
  CrdtReplica again(kCounter, 3);  // A new actor, as after each start.
  b.Receive(again.Increment(1));
  again.Receive(b);
  EXPECT_EQ(again.counter(), 5);
}

TEST(CrdtHead, SumsUpItsElements) {
  CrdtReplica a(kSet, 1);
  a.Add({"one", "two", "three"});
  a.Remove({"two"});
  CrdtHead counted = a.state.head;
  counted.elements = counted.bytes = 99;
  counted.sum = {};
  Summarize(a.state.elements, &counted);
  EXPECT_EQ(counted, a.state.head);
  EXPECT_EQ(counted.elements, 2u);
  EXPECT_EQ(counted.bytes, ElementBytes("one", {{{1}, 1}}) + ElementBytes("three", {{{1}, 2}}));
  a.Delete();
  EXPECT_TRUE(a.state.head.absent());
  EXPECT_EQ(a.state.head.bytes, 0u);
  EXPECT_EQ(a.state.head.sum, Hash128{});
}

TEST(CrdtType, HasTheNamesOfRiak) {
  for (const CrdtType type : {kCounter, kSet, kGrowOnlySet}) EXPECT_EQ(DataTypeOf(CrdtTypeName(type)), type);
  EXPECT_EQ(CrdtTypeName(kGrowOnlySet), "gset");
  EXPECT_EQ(DataTypeOf("map"), std::nullopt);
}

}  // namespace
}  // namespace dynamo
