#include "node/core/version/object.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>

#include "node/core/values/encoded_value.h"
#include "tests/unit/core/version/version_generators.h"

namespace dynamo {
namespace {

using model::AnyObject;
using model::AnySiblingsObject;
using model::AnyVector;
using model::Delete;
using model::kActors;
using model::Pick;
using model::Put;
using model::Text;

std::vector<std::string> ValuesOf(const Object& object) {
  std::vector<std::string> values;
  values.reserve(object.siblings.size());
  for (const Sibling& sibling : object.siblings) values.push_back(sibling.content.value);
  return values;
}

RC_GTEST_PROP(Join, IsCommutative, ()) {
  const Object a = *AnyObject(), b = *AnyObject();
  RC_ASSERT(Join(a, b) == Join(b, a));
}

RC_GTEST_PROP(Join, IsAssociative, ()) {
  const Object a = *AnyObject(), b = *AnyObject(), c = *AnyObject();
  RC_ASSERT(Join(Join(a, b), c) == Join(a, Join(b, c)));
}

RC_GTEST_PROP(Join, IsIdempotent, ()) {
  const Object a = *AnyObject(), b = *AnyObject();
  RC_ASSERT(Join(a, a) == a);
  RC_ASSERT(Join(Join(a, b), b) == Join(a, b));
}

RC_GTEST_PROP(Join, IgnoresNeverWrittenObjects, ()) {
  const Object a = *rc::gen::suchThat(AnyObject(), [](const Object& object) { return !object.never_written(); });
  RC_ASSERT(Join(a, Object()) == a);
  RC_ASSERT(Join(Object(), a) == a);
}

RC_GTEST_PROP(Join, KeepsTheInvariantsOfObjects, ()) {
  const Object joined = Join(*AnySiblingsObject(), *AnySiblingsObject());
  for (size_t i = 0; i < joined.siblings.size(); ++i) {
    RC_ASSERT(joined.vclock.Covers(joined.siblings[i].dot));
    if (i > 0) RC_ASSERT(joined.siblings[i - 1].dot < joined.siblings[i].dot);
  }
}

RC_GTEST_PROP(Dominates, IsTrueIfTheJoinChangesNothing, ()) {
  const Object a = *AnyObject(), b = *AnyObject();
  RC_ASSERT(Dominates(a, b) == (Join(a, b) == a));
  RC_ASSERT(Dominates(Join(a, b), a));
  RC_ASSERT(Dominates(Join(a, b), b));
}

RC_GTEST_PROP(Includes, IsTrueForTheWritesOfAJoin, ()) {
  const Object a = *AnySiblingsObject(), b = *AnySiblingsObject();
  for (const Sibling& sibling : a.siblings) RC_ASSERT(Includes(HeaderOf(Join(a, b)), sibling.dot));
  const Object next = ApplyWrite(a, {}, Put(kActors[0], "new"));
  const Dot fresh{kActors[0], next.vclock.Get(kActors[0])};
  RC_ASSERT(!Includes(HeaderOf(a), fresh));
  RC_ASSERT(Includes(HeaderOf(next), fresh));
}

RC_GTEST_PROP(JoinOfEncodings, IsTheEncodingOfTheJoin, ()) {
  const Object a = *AnyObject(), b = *AnyObject();
  RC_ASSERT(JoinEncoded(EncodeObject(a), EncodeObject(b)) == EncodeObject(Join(a, b)));
}

RC_GTEST_PROP(ApplyWrite, SupersedesTheSiblingsOfTheContext, ()) {
  const Object state = *AnySiblingsObject();
  const CausalContext context{*AnyVector(), 0};
  const ActorId actor = kActors[Pick(0, 3)];
  const Object next = ApplyWrite(state, context, Put(actor, "new"));

  const Dot fresh{actor, next.vclock.Get(actor)};
  RC_ASSERT(!state.vclock.Covers(fresh));
  RC_ASSERT(!context.vclock.Covers(fresh));
  std::vector<Sibling> expected{Sibling{fresh, false, 0, Text("new")}};
  for (const Sibling& sibling : state.siblings) {
    if (!context.vclock.Covers(sibling.dot)) expected.push_back(sibling);
  }
  std::ranges::sort(expected);
  RC_ASSERT(next.siblings == expected);
}

RC_GTEST_PROP(ApplyWrite, ResultDominatesTheState, ()) {
  const Object state = *AnySiblingsObject();
  const CausalContext context{*AnyVector(), 0};
  const Object next = ApplyWrite(state, context, Put(kActors[Pick(0, 3)], "new"));
  RC_ASSERT(Dominates(next, state));
  RC_ASSERT(!Dominates(state, next));
  RC_ASSERT(next.vclock.Dominates(context.vclock));
  VersionVector least = state.vclock;
  least.Join(context.vclock);
  RC_ASSERT(next.vclock.size() <= least.size() + 1);
}

TEST(ApplyWrite, WithoutAContextKeepsAllSiblings) {
  Object state = ApplyWrite({}, {}, Put({1}, "milk"));
  state = ApplyWrite(state, {}, Put({1}, "bread"));
  state = ApplyWrite(state, {}, Put({2}, "eggs"));
  EXPECT_EQ(ValuesOf(state), (std::vector<std::string>{"milk", "bread", "eggs"}));
}

TEST(ApplyWrite, WithACompleteContextLeavesOneValue) {
  Object state = ApplyWrite({}, {}, Put({1}, "milk"));
  state = ApplyWrite(state, {}, Put({2}, "bread"));
  state = ApplyWrite(state, ContextOf(state), Put({2}, "milk and bread"));
  EXPECT_EQ(ValuesOf(state), std::vector<std::string>{"milk and bread"});
}

TEST(ApplyWrite, DotExceedsFloorAndVector) {
  Write write = Put(kActors[0], "a");
  write.highest_reaped_counter = 7;
  const Object first = ApplyWrite(Object(), {}, write);
  EXPECT_EQ(first.siblings[0].dot, (Dot{kActors[0], 8}));
  const Object second = ApplyWrite(first, {}, write);
  EXPECT_EQ(second.vclock.Get(kActors[0]), 9u);
}

TEST(ApplyWrite, DeleteCreatesATombstone) {
  Object state = ApplyWrite({}, {}, Put({1}, "milk"));
  EXPECT_FALSE(state.deleted());
  state = ApplyWrite(state, ContextOf(state), Delete({1}));
  EXPECT_TRUE(state.deleted());
  EXPECT_EQ(ValuesOf(state), std::vector<std::string>{""});
  EXPECT_FALSE(Object().deleted());
}

TEST(Join, DeleteKeepsConcurrentWrites) {
  const Object base = ApplyWrite({}, {}, Put({1}, "milk"));
  const Object removed = ApplyWrite(base, ContextOf(base), Delete({2}));
  const Object updated = ApplyWrite(base, ContextOf(base), Put({3}, "milk, 2 l"));
  const Object joined = Join(removed, updated);
  EXPECT_EQ(joined.siblings.size(), 2u);
  EXPECT_FALSE(joined.deleted());
}

TEST(Join, SupersededWriteDoesNotReappear) {
  const Object old = ApplyWrite({}, {}, Put({1}, "old"));
  const Object next = ApplyWrite(old, ContextOf(old), Put({2}, "new"));
  EXPECT_EQ(Join(old, next), next);
  EXPECT_EQ(Join(next, old), next);
}

TEST(Join, KeepsSiblingsBesideARegister) {
  const Object siblings = ApplyWrite({}, {}, Put({1}, "s"));
  const Object lww = ApplyWrite({}, {}, Put({1}, "l", 7));
  const Object joined = Join(siblings, lww);
  EXPECT_EQ(ValuesOf(joined), (std::vector<std::string>{"s", "l"}));
  EXPECT_EQ(joined.RegisterValue()->content.value, "l");
}

}  // namespace
}  // namespace dynamo
