#include "node/core/redis/key_state.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/hash.h"
#include "node/core/redis/commands.h"
#include "tests/unit/core/redis/redis_testing.h"

namespace dynamo::redis {
namespace {

constexpr WallMicros kSecond = 1'000'000;
constexpr ActorId kA{1}, kB{2};
using Copy = KeyCopy;

RC_GTEST_PROP(RedisKeyState, IncrementsOnBothSidesOfACutAddUp, ()) {
  Copy a{kA}, b{kB};
  const int before = *rc::gen::inRange(0, 5);
  const bool was_deleted = *rc::gen::arbitrary<bool>(), expires = *rc::gen::arbitrary<bool>();
  a.Do({{"set", "k", "100"}});
  if (was_deleted) a.Do({{"del", "k"}});
  if (expires) a.Do({{"expire", "k", "1"}});
  int64_t sum = was_deleted || expires ? 0 : 100;
  a.MeetWith(&b);
  if (expires) a.now = b.now += 5 * kSecond;
  for (int i = 0; i < before; ++i, ++sum) a.Do({{"incr", "k"}});
  if (before > 0) a.MeetWith(&b);
  for (int64_t by : *rc::gen::container<std::vector<int64_t>>(rc::gen::inRange<int64_t>(-9, 9))) {
    (*rc::gen::arbitrary<bool>() ? a : b).Do({{"incrby", "k", std::to_string(by)}});
    sum += by;
  }
  Copy late{{3}, Join(b.object, a.object), std::max(a.now, b.now)};
  a.MeetWith(&b);
  RC_ASSERT(a.object == late.object);
  const std::string text = std::to_string(sum);
  const bool absent = a.Get() == "$-1\r\n";
  RC_ASSERT((absent ? sum == 0 : a.Get() == "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n"));
}

// Also those that leave the value as it was, and those that come from the other side of a cut.
TEST(RedisKeyState, EachChangeOfAWatchedKeyEndsTheTransaction) {
  const std::vector<std::vector<Command>> changes{
      {{"set", "k", "1"}},    {{"incr", "k"}, {"decr", "k"}},    {{"del", "k"}},
      {{"expire", "k", "9"}}, {{"del", "k"}, {"set", "k", "1"}}, {{"del", "k"}, {"hset", "k", "f", "v"}},
  };
  for (const bool elsewhere : {false, true}) {
    for (const std::vector<Command>& change : changes) {
      Copy a{kA}, b{kB};
      a.Do({{"set", "k", "1"}});
      a.MeetWith(&b);
      const std::string reply = a.Do({{"watch.version", "k"}});
      const size_t begin = reply.find('\n') + 1;
      const std::vector<Command> transaction{{"watch.unchanged", "k", reply.substr(begin, reply.size() - begin - 2)},
                                             {"append", "k", "+"}};
      EXPECT_EQ(Copy(a).Do(transaction), "+OK\r\n:2\r\n");
      (elsewhere ? b : a).Do(change);
      a.MeetWith(&b);
      EXPECT_EQ(a.Do(transaction), "$-1\r\n$-1\r\n") << change.front().front();
    }
  }
}

TEST(RedisKeyState, AWatchedKeyThatExpiresHasChanged) {
  Copy a{kA};
  a.Do({{"set", "k", "1", "ex", "10"}});
  const std::string reply = a.Do({{"watch.version", "k"}});
  const size_t begin = reply.find('\n') + 1;
  const Command unchanged{"watch.unchanged", "k", reply.substr(begin, reply.size() - begin - 2)};
  EXPECT_EQ(a.Do({unchanged}), "+OK\r\n");
  a.now += 20 * kSecond;
  EXPECT_EQ(a.Do({unchanged}), "$-1\r\n");
}

TEST(RedisKeyState, TheLaterSetWinsWithItsExpiry) {
  Copy a{kA}, b{kB};
  a.Do({{"set", "k", "old", "ex", "100"}});
  b.now = a.now + kSecond;
  b.Do({{"set", "k", "new"}});
  a.now += 5 * kSecond;
  a.Do({{"append", "k", "er"}});
  b.MeetWith(&a);
  EXPECT_EQ(b.Get(), "$5\r\nolder\r\n");
  EXPECT_EQ(b.Do({{"ttl", "k"}}), ":95\r\n");
  a.Do({{"set", "k", "newest"}});
  EXPECT_EQ(a.Do({{"ttl", "k"}}), ":-1\r\n");
}

TEST(RedisKeyState, AKeyStaysThatTheOtherSideHasRenewed) {
  Copy a{kA}, b{kB};
  a.Do({{"set", "session", "s", "ex", "10"}});
  a.MeetWith(&b);
  b.Do({{"expire", "session", "1000"}});
  a.now += 60 * kSecond;
  EXPECT_EQ(a.Get(), "$-1\r\n");
  a.Do({});  // Removes what has expired.
  EXPECT_TRUE(a.object.deleted());
  a.MeetWith(&b);
  EXPECT_EQ(a.Get(), "$1\r\ns\r\n");
}

TEST(RedisKeyState, ADeletedCounterBeginsAnew) {
  Copy a{kA};
  EXPECT_EQ(a.Do({{"incrby", "k", "5"}, {"del", "k"}, {"incr", "k"}}), ":5\r\n:1\r\n:1\r\n");
  EXPECT_EQ(a.Do({{"set", "k", "7"}, {"incr", "k"}, {"getdel", "k"}, {"exists", "k"}}),
            "+OK\r\n:8\r\n$1\r\n8\r\n:0\r\n");
}

TEST(RedisKeyState, ShowsItsValueToOtherClients) {
  Copy a{kA};
  a.Do({{"set", "k", "7"}, {"incr", "k"}, {"expire", "k", "100"}});
  EXPECT_EQ(a.object.siblings.front().content.value, "8");
  a.object.siblings.front().content.user_metadata.clear();
  EXPECT_EQ(a.Do({{"incr", "k"}}), ":9\r\n");
}

TEST(RedisKeyState, FieldsMergeAlone) {
  Copy a{kA}, b{kB};
  a.Do({{"hset", "k", "a", "1", "b", "2", "c", "3", "d", "4"}});
  a.MeetWith(&b);
  a.Do({{"hset", "k", "a", "9"}, {"hdel", "k", "b", "d"}});
  b.Do({{"hincrby", "k", "c", "1"}, {"hset", "k", "d", "5", "e", "6"}});
  Copy late{{3}, Join(b.object, a.object), b.now};
  a.MeetWith(&b);
  const std::string wanted = "*4\r\n$1\r\n9\r\n$1\r\n4\r\n$1\r\n5\r\n$1\r\n6\r\n";
  EXPECT_EQ(a.Do({{"hvals", "k"}}), wanted);
  EXPECT_EQ(late.Do({{"hvals", "k"}}), wanted);
  a.Do({{"hdel", "k", "a", "c", "d", "e"}});
  EXPECT_TRUE(a.object.deleted());
}

TEST(RedisKeyState, AHashThatBothSidesEmptiedIsGone) {
  Copy a{kA}, b{kB}, c{{3}};
  a.Do({{"hset", "k", "a", "1", "b", "2"}, {"expire", "k", "100"}});
  a.MeetWith(&b);
  a.MeetWith(&c);
  a.Do({{"hdel", "k", "a"}});
  b.Do({{"hdel", "k", "b"}});
  c.Do({{"hset", "k", "c", "3"}, {"hdel", "k", "c"}});
  a.MeetWith(&b);
  Copy hash = a;
  EXPECT_EQ(a.Do({{"exists", "k"}, {"incr", "k"}, {"get", "k"}}), ":0\r\n:1\r\n$1\r\n1\r\n");
  EXPECT_EQ(a.Do({{"type", "k"}, {"get", "k"}, {"ttl", "k"}}), "+string\r\n$1\r\n1\r\n:-1\r\n");
  hash.MeetWith(&c);
  EXPECT_EQ(hash.Do({{"hset", "k", "d", "4"}, {"hvals", "k"}, {"ttl", "k"}}), ":1\r\n*1\r\n$1\r\n4\r\n:-1\r\n");
}

// What both sides of a cut do to a set, against a model of each element.
RC_GTEST_PROP(RedisKeyState, AnElementStaysUnlessItWasRemovedWhereItWasSeen, ()) {
  Copy a{kA}, b{kB};
  a.Do({{"sadd", "k", "0", "1", "2", "stays"}});
  a.MeetWith(&b);
  std::map<std::string, std::pair<bool, bool>> touched;  // By element: added, removed on some side.
  std::map<std::string, bool> at_a{{"0", true}, {"1", true}, {"2", true}}, at_b = at_a;
  for (int step : *rc::gen::container<std::vector<int>>(rc::gen::inRange(0, 24))) {
    const std::string element = std::to_string(step % 6);
    const bool first = step % 4 < 2, adds = step >= 12;
    (first ? at_a : at_b)[element] = adds;
    auto& [added, removed] = touched[element];
    const std::string reply = (first ? a : b).Do({{adds ? "sadd" : "srem", "k", element}});
    added |= adds && reply == ":1\r\n";
    removed |= !adds && reply == ":1\r\n";
  }
  a.MeetWith(&b);
  for (const auto& [element, changes] : touched) {
    const bool there = a.Do({{"sismember", "k", element}}) == ":1\r\n";
    if (at_a[element] == at_b[element]) RC_ASSERT(there == at_a[element]);
    if (!changes.second) RC_ASSERT(there == (at_a[element] || at_b[element]));
    if (!changes.first) RC_ASSERT(there == (at_a[element] && at_b[element]));
  }
}

TEST(RedisKeyState, NoCommandTakesAHashPastTheLimit) {
  Copy a{kA};
  const std::string half(600, 'x');
  EXPECT_TRUE(a.Do({{"hset", "k", "a", half, "b", half}}).starts_with("-ERR the key would have 1202 bytes"));
  EXPECT_EQ(a.Do({{"hset", "k", "a", half, "a", half}, {"hlen", "k"}}), ":1\r\n:1\r\n");
  EXPECT_TRUE(a.Do({{"hsetnx", "k", "b", half}}).starts_with("-ERR the key would have"));
  EXPECT_TRUE(a.Do({{"hrandfield", "k", "-1000000", "withvalues"}}).starts_with("-ERR the reply would exceed"));
}

TEST(RedisKeyState, OtherKindsAreRefused) {
  Copy a{kA};
  a.Do({{"sadd", "k", "e"}});
  EXPECT_TRUE(a.Do({{"incr", "k"}}).starts_with("-WRONGTYPE"));
  EXPECT_TRUE(a.Do({{"hget", "k", "e"}}).starts_with("-WRONGTYPE"));
  EXPECT_EQ(a.Do({{"set", "k", "v"}, {"type", "k"}}), "+OK\r\n+string\r\n");
}

TEST(RedisKeyState, ExpiresAfterItsTime) {
  Copy a{kA};
  a.Do({{"set", "k", "v", "px", "1500"}});
  a.now += kSecond;
  EXPECT_EQ(a.Do({{"exists", "k"}, {"ttl", "k"}}), ":1\r\n:0\r\n");
  a.now += kSecond;
  EXPECT_EQ(a.Do({{"exists", "k"}, {"ttl", "k"}, {"setnx", "k", "w"}, {"ttl", "k"}}), ":0\r\n:-2\r\n:1\r\n:-1\r\n");
}

TEST(RedisKeyState, AnExpiryInThePastRemovesTheKeyForTheNextCommandOfTheStep) {
  Copy a{kA};
  const Bytes dump = a.Run({{"set", "k", "5"}, {"dump", "k"}}).value().replies.back().text();
  for (const Command& ends : std::vector<Command>{{"set", "k", "5", "exat", "1"},
                                                  {"restore", "k", "1", dump, "replace", "absttl"},
                                                  {"getex", "k", "pxat", "1"},
                                                  {"expireat", "k", "1"}}) {
    a.Do({{"set", "k", "5"}, ends, {"incr", "k"}});
    EXPECT_EQ(a.Get(), "$1\r\n1\r\n") << ends[0];
  }
}

TEST(RedisKeyState, RestoreRefusesAnUnknownKindAndAnEndlessTime) {
  Copy a{kA};
  Bytes dump = "dynamo1\x07";
  const uint64_t checksum = Checksum64(dump);
  ByteWriter(&dump).U64(checksum);
  EXPECT_TRUE(a.Do({{"restore", "k", "0", dump}}).starts_with("-ERR DUMP payload"));
  EXPECT_TRUE(a.Do({{"restore", "k", "9223372036854775807", dump}}).starts_with("-ERR Invalid TTL"));
}

TEST(RedisKeyState, AScanChecksItsCursorThenItsKeyAndThenItsOptions) {
  Copy a{kA};
  EXPECT_EQ(a.Do({{"hscan", "k", "x"}}), "-ERR invalid cursor\r\n");
  EXPECT_EQ(a.Do({{"hscan", "k", "0", "count", "0"}}), "*2\r\n$1\r\n0\r\n*0\r\n");
  a.Do({{"sadd", "k", "a"}});
  EXPECT_TRUE(a.Do({{"hscan", "k", "0", "count", "0"}}).starts_with("-WRONGTYPE"));
  EXPECT_EQ(a.Do({{"sscan", "k", "0", "count", "0"}}), "-ERR syntax error\r\n");
}

TEST(RedisKeyState, TheTimeOfExpiryIsRoundedToTheNearestSecond) {
  Copy a{kA};
  EXPECT_EQ(a.Do({{"set", "k", "v", "pxat", "4000000000499"}, {"expiretime", "k"}}), "+OK\r\n:4000000000\r\n");
  EXPECT_EQ(a.Do({{"set", "k", "v", "pxat", "4000000000500"}, {"expiretime", "k"}}), "+OK\r\n:4000000001\r\n");
}

TEST(RedisKeyState, AnEnormousTimeOfExpiryIsNotInThePast) {
  Copy a{kA};
  a.Do({{"set", "k", "v", "pxat", "18446744073709553"}});
  EXPECT_EQ(a.Get(), "$1\r\nv\r\n");
}

}  // namespace
}  // namespace dynamo::redis
