#include "node/core/reap/prune.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <limits>

#include "node/core/reap/items.h"
#include "node/core/values/encoded_value.h"
#include "tests/unit/core/version/version_generators.h"

namespace dynamo {
namespace {

using model::Delete;
using model::kActors;
using model::PruneObject;
using model::Put;

constexpr ReapLimits kAnyAge{50, std::numeric_limits<WallMicros>::max()};

Object Written(std::initializer_list<Write> writes) {
  Object object;
  for (const Write& write : writes) object = ApplyWrite(object, ContextOf(object), write);
  return object;
}

TEST(Prune, RemovesADeletedObject) {
  const Object deleted = Written({Put(kActors[0], "a"), Put(kActors[1], "b"), Delete(kActors[2])});
  EXPECT_TRUE(PruneObject(deleted).never_written());
  EXPECT_TRUE(IsWorthReaping(deleted, kAnyAge));
}

TEST(Prune, RemovesADeletedLwwObject) {
  Object object;
  object = ApplyWrite(object, {}, Put(kActors[0], "a", 10));
  EXPECT_EQ(PruneObject(object), object);
  EXPECT_FALSE(IsWorthReaping(object, kAnyAge));
  object = ApplyWrite(object, ContextOf(object), Delete(kActors[1], 11));
  EXPECT_EQ(PruneObject(object), Object());
  EXPECT_TRUE(IsWorthReaping(object, kAnyAge));
}

TEST(Prune, KeepsTheEntriesOfActorsWithSiblings) {
  const Object object = Written({Put(kActors[0], "a"), Put(kActors[1], "b"), Put(kActors[1], "c")});
  const Object remains = PruneObject(object);
  EXPECT_EQ(remains.siblings, object.siblings);
  EXPECT_EQ(remains.vclock.size(), 1u);
  EXPECT_EQ(remains.vclock.Get(kActors[1]), 2u);
}

TEST(Prune, RemovesOnlyDeadEntriesThatAreNotLater) {
  const Object object =
      Written({Put(kActors[0], "a"), Put(kActors[1], "b"), Put(kActors[0], "c"), Put(kActors[2], "d")});
  EXPECT_EQ(DeadEntriesOf(object).size(), 2u);
  EXPECT_TRUE(HasDead(object, {kActors[0], 2}));
  EXPECT_FALSE(HasDead(object, {kActors[0], 1})) << "the actor has a later entry";
  EXPECT_FALSE(HasDead(object, {kActors[2], 1})) << "the actor has a sibling";
  EXPECT_FALSE(HasDead(object, {kActors[3], 1})) << "no such entry";
  VersionVector entries;
  for (const ActorId actor : kActors) entries.Add({actor, 1});
  const Object cut = PruneVector(object, entries);
  EXPECT_EQ(cut.siblings, object.siblings);
  EXPECT_EQ(cut.vclock.Get(kActors[0]), 2u);
  EXPECT_EQ(cut.vclock.Get(kActors[1]), 0u);
  EXPECT_EQ(cut.vclock.Get(kActors[2]), 1u);
}

TEST(Prune, SelectsItemsByIndex) {
  VersionVector entries;
  for (const ActorId actor : kActors) entries.Add({actor, 1});
  const ReapItems items{{{"a", {}, false}, {"b", {}, false}}, {{"c", entries}, {"d", entries}}};
  EXPECT_EQ(items.size(), 10u);
  const ReapItems some = items.At({1, 2, 5, 9});
  ASSERT_EQ(some.objects.size(), 1u);
  EXPECT_EQ(some.objects[0].storage_key, "b");
  ASSERT_EQ(some.vectors.size(), 2u);
  EXPECT_EQ(some.vectors[0].entries.size(), 2u);
  EXPECT_EQ(some.vectors[0].entries.Get(kActors[3]), 1u);
  EXPECT_EQ(some.vectors[1].entries.size(), 1u);
  EXPECT_TRUE(items.At({}).empty());
  EXPECT_TRUE(items.At({0}).vectors.empty());
}

TEST(Prune, PrunesOnlyLongVectors) {
  Object object = Written({Put(kActors[0], "a"), Put(kActors[1], "b")});
  EXPECT_FALSE(IsWorthReaping(object, kAnyAge));
  for (uint64_t actor = 100; actor < 149; ++actor) object = ApplyWrite(object, ContextOf(object), Put({actor}, "x"));
  EXPECT_TRUE(IsWorthReaping(object, kAnyAge));
}

TEST(Prune, PrunesLongVectorsOfAnyAge) {
  Object object;
  for (uint64_t actor = 100; actor < 160; ++actor) {
    Write write = Put({actor}, "x");
    write.now_us = 1000;
    object = ApplyWrite(object, ContextOf(object), write);
  }
  EXPECT_TRUE(IsWorthReaping(object, {50, 999}));
}

TEST(Prune, KeepsLongVectorsWithoutDeadEntries) {
  Object object;
  for (uint64_t actor = 100; actor < 160; ++actor) object = ApplyWrite(object, {}, Put({actor}, "x"));
  EXPECT_FALSE(IsWorthReaping(object, kAnyAge));
}

TEST(Prune, SkipsRecentDeletions) {
  Write remove = Delete(kActors[0]);
  remove.now_us = 1000;
  const Object object = Written({Put(kActors[1], "a"), remove});
  EXPECT_FALSE(IsWorthReaping(object, {50, 999}));
  EXPECT_TRUE(IsWorthReaping(object, {50, 1000}));
  EXPECT_TRUE(IsWorthReaping(object, {50, 10, 999})) << "a writer's clock that was ahead must not delay the removal";
}

// A random history of writes and deletes, with and without contexts.
Object AnyHistory() {
  Object object;
  const auto writes = static_cast<size_t>(*rc::gen::inRange(1, 8));
  for (size_t i = 0; i < writes; ++i) {
    const ActorId actor = kActors[*rc::gen::inRange<size_t>(0, 4)];
    const CausalContext context = *rc::gen::arbitrary<bool>() ? ContextOf(object) : CausalContext{};
    object = ApplyWrite(object, context, *rc::gen::arbitrary<bool>() ? Delete(actor) : Put(actor, std::to_string(i)));
  }
  return object;
}

RC_GTEST_PROP(PruneProperty, ResultIsCanonicalAndFullyPruned, ()) {
  const Object remains = PruneObject(AnyHistory());
  RC_ASSERT(PruneObject(remains) == remains);
  RC_ASSERT(!IsWorthReaping(remains, kAnyAge));
  if (remains.never_written()) return;
  const auto decoded = DecodeObject(EncodeObject(remains));
  RC_ASSERT(decoded.has_value());
  RC_ASSERT(*decoded == remains);
}

RC_GTEST_PROP(PruneProperty, JoinWithTheOriginalRestoresIt, ()) {
  const Object object = AnyHistory();
  RC_ASSERT(Join(PruneObject(object), object) == object);
  RC_ASSERT(Join(object, PruneObject(object)) == object);
}

// One owner was pruned and has a new write; another was not pruned.
RC_GTEST_PROP(PruneProperty, NewWriteJoinsCorrectlyWithTheOriginal, ()) {
  const Object object = AnyHistory();
  const Object remains = PruneObject(object);
  const bool seen = *rc::gen::arbitrary<bool>();
  const ActorId fresh{99};
  const Object written = ApplyWrite(remains, seen ? ContextOf(remains) : CausalContext{}, Put(fresh, "new"));
  // Also when joined by headers alone.
  const auto by_header = JoinEncoded(EncodeObject(object), EncodeObject(written));
  const Object joined = Join(written, object);
  RC_ASSERT(by_header.has_value());
  RC_ASSERT(*by_header == EncodeObject(joined));
  const size_t unseen = seen && !remains.never_written() ? 0 : object.siblings.size();
  RC_ASSERT(joined.vclock.Covers({fresh, 1}));
  RC_ASSERT(joined.siblings.size() == unseen + 1);
}

}  // namespace
}  // namespace dynamo
