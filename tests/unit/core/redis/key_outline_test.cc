#include "node/core/redis/key_outline.h"

#include <gtest/gtest.h>

#include <tuple>
#include <vector>

#include "node/core/redis/hash_and_set_parts.h"
#include "tests/unit/core/redis/redis_testing.h"

namespace dynamo::redis {
namespace {

const Bytes kLong(2 * kBytesOfOneValueMax, 'v');

Object ObjectAfter(ActorId actor, const std::vector<Command>& commands) {
  KeyCopy copy{.actor = actor, .now = KeyCopy::kStart + actor.value, .value_bytes_max = 4 * kLong.size()};
  copy.Do(commands);
  return copy.object;
}

TEST(RedisKeyOutline, HasNoCopyOfALongString) {
  const Object outline = DecodeOutline(EncodeObject(ObjectAfter({1}, {{"set", "", kLong, "ex", "9"}}))).value();
  EXPECT_EQ(outline.siblings.at(0).content.value, "");
}

TEST(RedisKeyOutline, TellsOfAnyTwoSiblingsWhatTheObjectTells) {
  const std::vector<std::vector<Command>> writes{
      {{"set", "", kLong}},
      {{"set", "", kLong, "ex", "9"}},
      {{"append", "", kLong}},
      {{"incr", ""}, {"expire", "", "5"}},
      {{"hset", "", "field", kLong}, {"expire", "", "7"}},
      {{"sadd", "", kLong}},
      {{"set", "", "short"}, {"del", ""}},
  };
  const auto told = [](const Object& object, WallMicros now) {
    const KeyState key(object, now);
    return std::tuple(key.exists(), key.hides_value(), key.expires_at(), key.latest());
  };
  for (const auto& first : writes) {
    for (const auto& second : writes) {
      const Object both = Join(ObjectAfter({1}, first), ObjectAfter({2}, second));
      const Object outline = DecodeOutline(EncodeObject(both)).value();
      for (const WallMicros seconds : {0, 6, 8, 10}) {
        const WallMicros now = KeyCopy::kStart + seconds * 1'000'000;
        EXPECT_EQ(told(outline, now), told(both, now)) << first[0][0] << ' ' << second[0][0] << ' ' << seconds;
      }
    }
  }
}

}  // namespace
}  // namespace dynamo::redis
