// Large hashes and sets of a consistent Redis database, which are divided into parts.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/core/redis/key_name.h"
#include "tests/sim/scenarios/consistent/consistent_redis.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;

class DividedRedisKey : public ConsistentRedis {
 protected:
  // HSET or SADD of the numbers below `count`.
  static redis::Command Fill(const std::string& command, const std::string& key, int count) {
    redis::Command fill{command, key};
    for (int number = 0; number < count; ++number)
      fill.insert(fill.end(), command == "hset" ? 2 : 1, std::to_string(number));
    return fill;
  }
  size_t StoredParts() {
    cluster_.RunFor(1s);
    return StoredOf(table::BucketKind::kPartsOfRedisKeys);
  }
};

TEST_F(DividedRedisKey, RepliesAsAWholeKeyDoesWhileItGrowsAndShrinks) {
  Rng rng(139);
  redis::KeyCopy whole{.actor = {1}, .value_bytes_max = 1u << 20};
  size_t most_parts = 0;
  for (int round = 0; round < 600; ++round) {
    const bool grows = round % 300 < 120;
    const auto field = [&] { return std::to_string(rng.Below(700)); };
    redis::Command command{rng.Chance(grows ? 0.9 : 0.05) ? "hset" : "hdel", "hash"};
    for (uint64_t left = 1 + rng.Below(grows ? 20 : 60); left > 0; --left) {
      command.push_back(field());
      if (command[0] == "hset") command.emplace_back(rng.Chance(0.02) ? 9000 : rng.Below(9), 'v');
    }
    const std::vector<redis::Command> reads{{"hlen", "hash"},
                                            {"hget", "hash", field()},
                                            {"hsetnx", "hash", field(), "1"},
                                            {"hmget", "hash", field(), field()},
                                            {"hgetall", "hash"}};
    for (const redis::Command& one : {command, reads[rng.Below(reads.size())]})
      ASSERT_EQ(Do(rng.Below(5), {one}), redis::RespOf(Must(whole.Run({one})).replies)) << "round " << round;
    most_parts = std::max(most_parts, StoredOf(table::BucketKind::kPartsOfRedisKeys));
  }
  EXPECT_GT(most_parts, 3 * 4u);
  Do(0, {{"del", "hash"}});
  EXPECT_EQ(StoredParts(), 0u);
}

TEST_F(DividedRedisKey, SendsLittleForASmallChange) {
  Do(0, {Fill("hset", "hash", 10'000), Fill("sadd", "set", 10'000)});
  cluster_.RunFor(1s);
  const uint64_t before = cluster_.network().counts().bytes;
  EXPECT_EQ(Do(0, {{"hset", "hash", "new", "value"}, {"sadd", "set", "new"}}), ":1\r\n");
  EXPECT_EQ(Do(0, {{"multi"}, {"hdel", "hash", "new"}, {"srem", "set", "new"}, {"exec"}}), "*2\r\n:1\r\n:1\r\n");
  EXPECT_LT(cluster_.network().counts().bytes - before, 30'000u);
}

TEST_F(DividedRedisKey, ScansEachFieldOnceWhileOthersAreAdded) {
  Do(0, {Fill("sadd", "set", 3000)});
  std::multiset<std::string> found;
  size_t pages = 0;
  for (std::string cursor = "0"; pages == 0 || cursor != "0"; ++pages) {
    const redis::Reply page = RepliesTo(pages % 5, {{"sscan", "set", cursor}}).front();
    cursor = page.items()[0].text;
    const redis::Reply members(page.items()[1]);
    for (const redis::ReplyView member : members.items()) {
      if (!member.text.starts_with("later")) found.emplace(member.text);
    }
    redis::Command add{"sadd", "set"};
    for (size_t number = 0; number < 40; ++number) add.push_back("later" + std::to_string(40 * pages + number));
    Do(0, {add});
  }
  EXPECT_GT(pages, 20u);
  EXPECT_EQ(found.size(), 3000u);
  EXPECT_EQ(std::set(found.begin(), found.end()).size(), 3000u);
}

TEST_F(DividedRedisKey, PopsEachMemberOnceForClientsThatRace) {
  Do(0, {Fill("sadd", "set", 1000)});
  std::set<std::string> popped;
  for (int round = 0; round < 200; ++round) {
    for (const std::string& member : Race({{"spop", "set"}})) popped.insert(member);
  }
  EXPECT_EQ(popped.size(), 1000u);
  EXPECT_EQ(Do(0, {{"exists", "set"}}), ":0\r\n");
  EXPECT_EQ(StoredParts(), 0u);
}

TEST_F(DividedRedisKey, DrawsFromAllParts) {
  Do(0, {Fill("sadd", "set", 400)});
  std::set<std::string> drawn;
  for (int round = 0; round < 400; ++round) {
    const redis::Reply members = RepliesTo(0, {{"srandmember", "set", "10"}}).front();
    std::set<std::string> different;
    for (const redis::ReplyView member : members.items()) different.emplace(member.text);
    EXPECT_EQ(different.size(), 10u);
    drawn.merge(different);
  }
  EXPECT_EQ(drawn.size(), 400u);
}

TEST_F(DividedRedisKey, LosesItsPartsHoweverItEnds) {
  const std::vector<redis::Command> ends{
      {"set", "hash", "small"}, {"unlink", "hash", "other"}, {"pexpire", "hash", "100"}, {"flushdb"}};
  for (const redis::Command& end : ends) {
    Do(0, {{"del", "hash"}, Fill("hset", "hash", 500)});
    EXPECT_GT(StoredParts(), 0u);
    Do(1, {end});
    cluster_.RunFor(1min);
    EXPECT_EQ(StoredParts(), 0u) << end.front();
  }
}

TEST_F(DividedRedisKey, MovesToAnotherPartition) {
  Do(0, {Fill("hset", "from", 2000), {"expireat", "from", "4000000000"}, Fill("sadd", "to", 2000)});
  const std::string fields = Do(0, {{"hgetall", "from"}});
  EXPECT_EQ(Do(1, {{"rename", "from", "to"}, {"hgetall", "to"}}), fields);
  EXPECT_EQ(Do(1, {{"expiretime", "to"}}), ":4000000000\r\n");
  const std::string script =
      "redis.call('hdel', KEYS[1], '1') redis.call('persist', KEYS[1]) redis.call('set', KEYS[2], 1)"
      " return redis.call('hincrby', KEYS[1], '2', 5)";
  EXPECT_EQ(Do(2, {{"eval", script, "2", "to", "from"}}), ":7\r\n");
  EXPECT_EQ(Do(3, {{"multi"}, {"hmget", "to", "1", "2"}, {"hlen", "to"}, {"ttl", "to"}, {"exec"}}),
            "*3\r\n*2\r\n$-1\r\n$1\r\n7\r\n:1999\r\n:-1\r\n");
}

TEST_F(DividedRedisKey, IsOneObjectForOtherClients) {
  Do(0, {Fill("hset", "hash", 2000)});
  const ObjectKey hash = redis::ObjectOf(0, "hash"), copy = redis::ObjectOf(0, "copy");
  const Object read = Must(cluster_.Get(1, hash)).object;
  EXPECT_EQ(redis::KeyState(read, /*now=*/0).fields().size(), 2000u);
  ReadOptions one;
  one.r = QuorumValue::One();
  EXPECT_EQ(Must(cluster_.Get(2, hash, one)).object, read);

  const size_t parts = StoredParts();
  PutRequest put;
  put.key = copy;
  put.content = read.siblings.front().content;
  Must(cluster_.Put(2, put));
  EXPECT_EQ(StoredParts(), 2 * parts);
  EXPECT_EQ(Do(0, {{"hgetall", "copy"}}), Do(0, {{"hgetall", "hash"}}));
  Must(cluster_.Put(2, copy, "small"));
  Must(cluster_.Delete(2, hash));
  EXPECT_EQ(StoredParts(), 0u);
}

TEST_F(DividedRedisKey, IsCurrentAtALeaderThatHasMissedItsChanges) {
  const std::vector<size_t> walk = cluster_.WalkOf(redis::ObjectOf(0, "set"));
  Do(walk[3], {Fill("sadd", "set", 300)});
  cluster_.Crash({walk[1]});
  Do(walk[3], {Fill("sadd", "set", 900), {"srem", "set", "7"}, {"set", "{set}a", "1"}, {"set", "{set}b", "1"}});
  const std::string members = Do(walk[3], {{"smembers", "set"}});
  cluster_.Crash({walk[0]});
  cluster_.node(walk[1]).Start();
  cluster_.RunFor(3s);
  EXPECT_EQ(Do(walk[3], {{"sismember", "set", "7"}}), ":0\r\n");
  EXPECT_EQ(Do(walk[3], {{"smembers", "set"}}), members);
}

}  // namespace
}  // namespace dynamo::sim
