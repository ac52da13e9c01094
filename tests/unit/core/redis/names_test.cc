#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <string>
#include <tuple>
#include <vector>

#include "common/base/bytes.h"
#include "node/core/redis/glob.h"
#include "node/core/redis/key_name.h"
#include "node/core/redis/numbers.h"
#include "node/core/values/key_text.h"

namespace dynamo::redis {
namespace {

TEST(RedisGivenNames, NameDatabasesAndKeysAsClientsDo) {
  EXPECT_EQ(StoredName({"redis", "15", "a/b"}), ObjectOf(15, "a/b"));
  EXPECT_EQ(ToString(ObjectOf(0, "greeting")), "redis/0/greeting");
  EXPECT_EQ(ToString(ObjectOf(kScriptsDatabase, "ab")), "redis/scripts/ab");
  EXPECT_EQ(StoredName({"redis", "%000", ObjectOf(0, "k").key}), ObjectOf(0, "k"));
  for (const ObjectKey& other : {ObjectKey{"redis", "16", "k"}, ObjectKey{"redis", "00", "k"}, ObjectOf(0, "k"),
                                 ObjectKey{"default", "0", "k"}, ObjectKey{"default", "%30", "k"}}) {
    EXPECT_EQ(StoredName(other), other);
  }
}

TEST(RedisGivenNames, ReachEveryObject) {
  EXPECT_EQ(ToString({"redis", "0", "k"}), "redis/%30/k");
  for (const std::string& bucket : std::vector<std::string>{"0", "16", "scripts", "%", "%30", "%000", "a%30",
                                                            BucketOf(0), BucketOf(16), BucketOf(17)}) {
    for (const std::string& key :
         std::vector<std::string>{"k", "longer than six", ObjectOf(0, "k").key, ObjectOf(0, "").key}) {
      const ObjectKey stored{"redis", bucket, key};
      EXPECT_EQ(StoredName(GivenName(stored)), stored) << ToString(stored);
    }
  }
}

// From the documentation of Redis Cluster.
TEST(RedisNames, SlotsAreThoseOfRedisCluster) {
  EXPECT_EQ(SlotOf("123456789"), 0x31C3 & 0x3FFF);
  EXPECT_EQ(SlotOf("foo"), 12182);
  EXPECT_EQ(SlotOf("{user1000}.following"), SlotOf("{user1000}.followers"));
  EXPECT_EQ(SlotOf("foo{}{bar}"), SlotOf("foo{}{bar}"));
  EXPECT_NE(SlotOf("foo{}{bar}"), SlotOf("bar"));
  EXPECT_EQ(SlotOf("foo{{bar}}zap"), SlotOf("{bar"));
}

RC_GTEST_PROP(RedisNames, PartitionsHaveWholeSlots, (const std::string& key, uint64_t seed)) {
  const ObjectKey object = ObjectOf(3, key);
  RC_ASSERT(KeyIn(object.key) == key);
  const Hash128 position = PositionOf(object, seed);
  RC_ASSERT((position.high >> 50) == SlotOf(key));
  RC_ASSERT((position.high >> 16) == CursorAt(object.key));
}

RC_GTEST_PROP(RedisNames, ACursorGoesOnBeforeItsNames, (const std::string& key)) {
  const std::string name = ObjectOf(0, key).key;
  const uint64_t cursor = CursorAt(name);
  RC_ASSERT(cursor < (uint64_t{1} << 48));
  RC_ASSERT(NameBefore(cursor) < name);
  RC_ASSERT(NameBefore(cursor + 1) > name || key.starts_with("\xff\xff\xff\xff"));
}

TEST(RedisNames, PatternsMatchAsInRedis) {
  const std::tuple<const char*, const char*, bool> examples[] = {
      {"*", "", true},
      {"h?llo", "hello", true},
      {"h?llo", "hllo", false},
      {"h*llo", "heeeello", true},
      {"h[ae]llo", "hallo", true},
      {"h[ae]llo", "hillo", false},
      {"h[^e]llo", "hallo", true},
      {"h[^e]llo", "hello", false},
      {"h[a-b]llo", "hbllo", true},
      {"h[b-a]llo", "hallo", true},
      {"\\*", "*", true},
      {"\\*", "a", false},
      {"a*b*c", "aXbYbZc", true},
      {"a*b*c", "aXbYbZ", false},
      {"[abc", "a", true},
      {"a", "ab", false},
      {"**a", "bba", true},
  };
  for (const auto& [pattern, text, matches] : examples)
    EXPECT_EQ(MatchesGlob(pattern, text), matches) << pattern << text;
}

TEST(RedisNames, IntegersHaveOneForm) {
  for (const char* text : {"0", "-1", "9223372036854775807", "-9223372036854775808"}) EXPECT_TRUE(ParseInteger(text));
  for (const char* text : {"", "-0", "007", "+1", " 1", "1 ", "1.0", "9223372036854775808", "-"}) {
    EXPECT_FALSE(ParseInteger(text)) << text;
  }
  EXPECT_EQ(FloatText(*ParseFloat("3.0")), "3");
  EXPECT_EQ(FloatText(*ParseFloat("1.5e3")), "1500");
  EXPECT_NE(FloatText(*ParseFloat("1e4000")).front(), '0');
  EXPECT_FALSE(ParseFloat("nan"));
  EXPECT_FALSE(ParseFloat("1x"));
}

}  // namespace
}  // namespace dynamo::redis
