#include "node/core/version/object_cache.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <map>
#include <memory>

#include "node/core/values/encoded_value.h"
#include "tests/unit/core/version/version_generators.h"

namespace dynamo {
namespace {

using model::AnyLwwObject;
using model::AnyObject;
using model::AnySiblingsObject;
using model::Pick;

ObjectSummary StateOf(const Object& object) { return {HeaderOf(object), DigestOf(EncodeObject(object))}; }

ObjectHeader ClockOf(std::initializer_list<Dot> dots) {
  ObjectHeader header;
  for (const Dot& dot : dots) header.vclock.Add(dot);
  return header;
}

// Positions that share few sets, some with one equal half.
Hash128 AnyPosition() { return {Pick(0, 2), Pick(0, 5)}; }

RC_GTEST_PROP(ObjectCache, ReturnsTheLatestState, ()) {
  ObjectCache cache(Pick(0, 16), Pick(0, 1) * Pick(0, 100'000));
  struct Stored {
    ObjectSummary state;
    EncodedObject object;  // nullptr: the key is absent, or only its header was given.
  };
  std::map<Hash128, Stored> truth;
  for (uint64_t steps = Pick(1, 60); steps > 0; --steps) {
    const Hash128 position = AnyPosition();
    if (Pick(0, 9) == 0) {
      cache.Forget(position);
      truth.erase(position);
    } else {
      const Object object = Pick(0, 4) == 0 ? Object() : *AnyObject();
      Stored& stored = truth[position] = {StateOf(object), nullptr};
      if (!object.never_written() && Pick(0, 3) > 0)
        stored.object = std::make_shared<const Bytes>(EncodeObject(object));
      cache.Store(position, stored.state, stored.object);
    }
    for (uint64_t high = 0; high <= 2; ++high) {
      for (uint64_t low = 0; low <= 5; ++low) {
        const auto expected = truth.find({high, low});
        const auto hit = cache.Lookup({high, low});
        if (hit) RC_ASSERT(expected != truth.end() && *hit == expected->second.state);
        const auto whole = cache.Read({high, low});
        if (!whole) continue;
        RC_ASSERT(expected != truth.end() && whole->object == expected->second.object);
        RC_ASSERT(whole->digest == expected->second.state.digest);
        RC_ASSERT((whole->object == nullptr) == (whole->digest == Hash128{}));
        RC_ASSERT(cache.Peek({high, low}).value().digest == whole->digest);
      }
    }
  }
}

// An object that takes about 1,000 bytes.
EncodedObject Kilobyte() { return std::make_shared<const Bytes>(936, 'x'); }

TEST(ObjectCache, KeepsObjectsThatAreReadWithinItsMemory) {
  ObjectCache cache(1024, 20'000);
  const ObjectSummary state{ClockOf({{{1}, 1}}), {5, 5}};
  cache.Store({0, 0}, state, Kilobyte());
  size_t kept = 0;
  for (uint64_t i = 1; i < 200; ++i) {
    EXPECT_TRUE(cache.Read({0, 0}).has_value()) << i;
    cache.Store({0, i}, state, Kilobyte());
  }
  for (uint64_t i = 0; i < 200; ++i) {
    kept += cache.Read({0, i}).has_value();
    EXPECT_EQ(cache.Lookup({0, i}), state) << "headers stay";
  }
  EXPECT_GE(kept, 18u);
  EXPECT_LE(kept, 20u);
}

TEST(ObjectCache, KeepsOnlyTheHeaderOfALargeObject) {
  ObjectCache cache(1024, 10'000);
  const ObjectSummary state{ClockOf({{{1}, 1}}), {5, 5}};
  cache.Store({0, 0}, state, Kilobyte());
  EXPECT_FALSE(cache.Read({0, 0}).has_value());
  EXPECT_TRUE(cache.Peek({0, 0}).value().digest == state.digest);
}

RC_GTEST_PROP(ObjectCache, KeepsTheLastTwoKeysOfASet, ()) {
  ObjectCache cache(16, 0);
  const Hash128 first{1, 3}, second{2, 3};
  const auto any = rc::gen::oneOf(AnyLwwObject(), AnySiblingsObject());
  const ObjectSummary a = StateOf(*any), b = StateOf(*any), c = StateOf(*any);
  cache.Store({9, 3}, a, nullptr);
  cache.Store(first, a, nullptr);
  cache.Store(second, b, nullptr);
  cache.Store(second, c, nullptr);
  RC_ASSERT(cache.Lookup(first) == a);
  RC_ASSERT(cache.Lookup(second) == c);
  RC_ASSERT(!cache.Lookup({9, 3}));
}

TEST(ObjectCache, ForgetsAKeyWhoseNewStateDoesNotFit) {
  ObjectCache cache(8, 0);
  const Hash128 position{1, 1};
  const ObjectSummary small{ClockOf({{{1}, 1}, {{2}, 2}, {{3}, 3}, {{4}, 4294967295u}}), {5, 5}};
  const ObjectSummary wide{ClockOf({{{1}, 1}, {{2}, 1}, {{3}, 1}, {{4}, 1}, {{5}, 1}}), {6, 6}};
  const ObjectSummary high{ClockOf({{{1}, 4294967296u}}), {7, 7}};
  ObjectSummary both = small;
  both.header.timestamp = 1000;
  for (const ObjectSummary& unfit : {wide, high, both}) {
    cache.Store(position, small, nullptr);
    EXPECT_EQ(cache.Lookup(position), small);
    cache.Store(position, unfit, nullptr);
    EXPECT_EQ(cache.Lookup(position), std::nullopt);
  }
}

TEST(ObjectCache, KeepsTheHeadersOfTheLastLargeSiblingsWithAnyVector) {
  ObjectCache cache(8, 0);
  const ObjectSummary narrow{ClockOf({{{1}, 1}}), {5, 5}};
  ObjectSummary wide{ClockOf({{{1}, 1}, {{2}, 1}, {{3}, 1}, {{4}, 1}, {{5}, 1}}), {6, 6}};
  wide.large_siblings = true;
  cache.Store({0, 0}, narrow, nullptr);
  for (uint64_t i = 0; i < ObjectCache::kWideMax; ++i) cache.Store({i, 0}, wide, nullptr);
  EXPECT_EQ(cache.Lookup({0, 0}), wide);
  EXPECT_TRUE(cache.Peek({0, 0}).value().digest == wide.digest);
  cache.Store({0, 1}, wide, nullptr);
  EXPECT_EQ(cache.Lookup({0, 0}), std::nullopt);
  cache.Forget({1, 0});
  EXPECT_EQ(cache.Lookup({1, 0}), std::nullopt);
  // The earlier state does not return when others push the later one out.
  for (const uint64_t high : {2, 100, 101}) cache.Store({high, 0}, narrow, nullptr);
  EXPECT_EQ(cache.Lookup({2, 0}), std::nullopt);
}

TEST(ObjectCache, KeepsTheHeaderOfALargeValueWithAnyVector) {
  ObjectCache cache(2, 0);
  ObjectSummary wide{ClockOf({{{1}, 1}, {{2}, 1}, {{3}, 1}, {{4}, 1}, {{5}, 1}}), {6, 6}, ObjectCache::kWideBytesMin};
  cache.Store({0, 0}, wide, nullptr);
  EXPECT_EQ(cache.Lookup({0, 0}), wide);
  --wide.bytes;
  cache.Store({0, 0}, wide, nullptr);
  EXPECT_EQ(cache.Lookup({0, 0}), std::nullopt);
}

TEST(ObjectCache, KeepsOneEntryPerKey) {
  ObjectCache cache(2, 0);
  const ObjectSummary state{ClockOf({{{1}, 1}}), {5, 5}};
  const ObjectSummary newer{ClockOf({{{1}, 2}}), {6, 6}};
  cache.Store({1, 0}, state, nullptr);
  cache.Store({2, 0}, state, nullptr);
  cache.Store({1, 0}, newer, nullptr);  // Its older entry must be removed.
  EXPECT_EQ(cache.Lookup({1, 0}), newer);
  cache.Forget({1, 0});
  EXPECT_EQ(cache.Lookup({1, 0}), std::nullopt);
  EXPECT_EQ(cache.Lookup({2, 0}), state);
  cache.Store({2, 0}, newer, nullptr);
  cache.Forget({2, 0});
  EXPECT_EQ(cache.Lookup({2, 0}), std::nullopt);
}

TEST(ObjectCache, UsesFreeEntriesBeforeEvicting) {
  ObjectCache cache(2, 0);
  const ObjectSummary state{ClockOf({{{1}, 1}}), {5, 5}};
  cache.Store({1, 0}, state, nullptr);
  cache.Store({2, 0}, state, nullptr);
  cache.Forget({2, 0});
  cache.Store({3, 0}, state, nullptr);
  EXPECT_EQ(cache.Lookup({1, 0}), state);
  EXPECT_EQ(cache.Lookup({3, 0}), state);
}

TEST(ObjectCache, CachesAbsentKeys) {
  ObjectCache cache(8, 0);
  cache.Store({1, 2}, {}, nullptr);
  EXPECT_EQ(cache.Lookup({1, 2}), ObjectSummary());
  EXPECT_EQ(cache.Lookup({1, 3}), std::nullopt);
}

TEST(ObjectCache, CachesNothingWithoutSpace) {
  ObjectCache cache(1, 0);
  cache.Store({1, 2}, {}, nullptr);
  EXPECT_EQ(cache.Lookup({1, 2}), std::nullopt);
  cache.Forget({1, 2});
}

}  // namespace
}  // namespace dynamo
