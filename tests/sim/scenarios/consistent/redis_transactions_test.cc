// Redis commands over several partitions of a consistent bucket type. The seeds with `redis=transactions` add faults.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/core/redis/consistent/transaction_plan.h"
#include "node/core/redis/key_name.h"
#include "tests/sim/scenarios/consistent/consistent_redis.h"

namespace dynamo::sim {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class RedisTransaction : public ConsistentRedis {
 protected:
  // A key in each of the eight partitions.
  static std::string KeyOf(uint32_t partition) {
    for (int number = 0;; ++number) {
      const std::string name = "key" + std::to_string(number);
      if (redis::PartitionOfObjectKey(redis::ObjectOf(0, name).key, 8) == partition) return name;
    }
  }
  uint64_t StepsDecided() {
    uint64_t steps = 0;
    for (size_t node = 0; node < cluster_.size(); ++node)
      steps += ShardOf(cluster_, node).context().metrics->steps_decided.value();
    return steps;
  }

  const std::string a_ = KeyOf(0), b_ = KeyOf(3), c_ = KeyOf(7);
};

// `tag`: precedes each key.
redis::Command DrawCommandOfSeveralKeys(Rng rng, const std::string& tag) {
  const auto key = [&] { return tag + std::to_string(rng.Below(6)); };
  const auto number = [&] { return std::to_string(rng.Below(5)); };
  const std::string a = key(), b = key(), c = key(), x = number(), y = number();
  const std::vector<redis::Command> commands{
      {"mset", a, x, b, y},
      {"msetnx", a, x, b, y},
      {"mget", a, b, c},
      {"del", a, b},
      {"exists", a, b, c},
      {"incr", a},
      {"sadd", a, x, y},
      {"hset", a, x, y},
      {"hgetall", a},
      {"sunion", a, b, c},
      {"sinter", a, b},
      {"sdiff", a, b, c},
      {"rename", a, b},
      {"renamenx", a, b},
      {"copy", a, b},
      {"copy", a, b, "replace"},
      {"expireat", a, "4000000000"},
      {"expiretime", a},
      {"eval", "redis.call('sadd', KEYS[2], ARGV[1]) return redis.call('srem', KEYS[1], ARGV[1])", "2", a, b, x}};
  return commands[rng.Below(commands.size())];
}

TEST_F(RedisTransaction, RepliesAsOneStepOfOneHashTagDoes) {
  Rng rng(139);
  for (int round = 0; round < 400; ++round) {
    std::vector<redis::Command> spread, tagged;
    for (uint64_t left = 1 + rng.Below(4); left > 0; --left) {
      const Rng same = rng.Fork();
      spread.push_back(DrawCommandOfSeveralKeys(same, "spread"));
      tagged.push_back(DrawCommandOfSeveralKeys(same, "{tag}"));
    }
    for (auto* commands : {&spread, &tagged}) {
      if (commands->size() == 1) continue;
      commands->insert(commands->begin(), {"multi"});
      commands->push_back({"exec"});
    }
    ASSERT_EQ(Do(rng.Below(cluster_.size()), spread), Do(0, tagged)) << "round " << round;
  }
}

TEST_F(RedisTransaction, RepeatsConflictsItself) {
  constexpr size_t kClients = 60;
  std::deque<RedisConnection> clients;
  std::vector<Answer<Result<std::vector<redis::Reply>>>> answers;
  for (size_t client = 0; client < kClients; ++client) {
    std::vector<std::string> keys{a_, b_, c_, KeyOf(client % 2 + 1)};
    std::ranges::rotate(keys, keys.begin() + client % 3);
    std::vector<redis::Command> commands{{"multi"}};
    for (const std::string& key : keys) commands.push_back({"incr", key});
    commands.push_back({"exec"});
    answers.push_back(
        cluster_.Begin(clients.emplace_back(&cluster_, client % 5, Rng(client)).Send(commands, kReplyMax)));
  }
  cluster_.RunFor(6s);
  for (const auto& answer : answers) EXPECT_THAT(redis::RespOf({Must(answer->value()).back()}), StartsWith("*4\r\n:"));
  EXPECT_EQ(Do(0, {{"mget", a_, b_, c_}}), "*3\r\n$2\r\n60\r\n$2\r\n60\r\n$2\r\n60\r\n");
}

TEST_F(RedisTransaction, LocksABusyKeyOnceForManyClients) {
  constexpr size_t kClients = 400;
  Do(0, {{"mset", a_, "0", b_, "0"}});
  const uint64_t steps_before = StepsDecided();
  std::deque<RedisConnection> clients;
  std::vector<Answer<Result<std::vector<redis::Reply>>>> answers;
  for (size_t client = 0; client < kClients; ++client) {
    const std::vector<redis::Command> commands{{"multi"}, {"incr", a_}, {"incrby", b_, "2"}, {"exec"}};
    answers.push_back(
        cluster_.Begin(clients.emplace_back(&cluster_, client % 5, Rng(client)).Send(commands, kReplyMax)));
  }
  cluster_.RunFor(3s);
  std::set<std::string> replies, wanted;
  for (size_t client = 0; client < kClients; ++client) {
    replies.insert(redis::RespOf({Must(answers[client]->value()).back()}));
    wanted.insert(fmt::format("*2\r\n:{}\r\n:{}\r\n", client + 1, 2 * (client + 1)));
  }
  EXPECT_EQ(replies, wanted);
  EXPECT_LT(StepsDecided() - steps_before, kClients / 2);
}

TEST_F(RedisTransaction, BatchesTransactionsWithWatchedKeysAndLongReplies) {
  constexpr size_t kClients = 100;
  const std::string value(100'000, 'v');
  Do(0, {{"mset", a_, "0", b_, value}});
  std::deque<RedisConnection> clients;
  for (size_t client = 0; client < kClients; ++client) {
    const std::string own = fmt::format("{{{}}}{}", c_, client);
    Must(cluster_.Await(clients.emplace_back(&cluster_, 0, Rng(client)).Send({{"watch", own}}, kReplyMax)));
    if (client == 50) Do(1, {{"set", own, "changed"}});
  }
  const uint64_t steps_before = StepsDecided();
  std::vector<Answer<Result<std::vector<redis::Reply>>>> answers;
  answers.reserve(kClients);
  for (RedisConnection& client : clients)
    answers.push_back(cluster_.Begin(client.Send({{"multi"}, {"incr", a_}, {"get", b_}, {"exec"}}, kReplyMax)));
  cluster_.RunFor(6s);
  for (size_t client = 0; client < kClients; ++client) {
    const std::string reply = redis::RespOf({Must(answers[client]->value()).back()});
    EXPECT_TRUE(reply.ends_with(client == 50 ? "*-1\r\n" : value + "\r\n")) << client << ": " << reply.substr(0, 200);
  }
  EXPECT_LT(StepsDecided() - steps_before, 3 * kClients);
  EXPECT_EQ(Do(1, {{"get", a_}}), "$2\r\n99\r\n");
}

TEST_F(RedisTransaction, AScriptAtItsLimitFailsNoOtherOfItsBatch) {
  const std::string count = "redis.call('incr', KEYS[1]) return redis.call('incr', KEYS[2])";
  std::deque<RedisConnection> clients;
  std::vector<Answer<Result<std::vector<redis::Reply>>>> answers;
  for (size_t client = 0; client < 10; ++client) {
    const std::string script = client == 5 ? "redis.call('incr', KEYS[1]) while true do end" : count;
    answers.push_back(cluster_.Begin(
        clients.emplace_back(&cluster_, 0, Rng(client)).Send({{"eval", script, "2", a_, b_}}, kReplyMax)));
  }
  cluster_.RunFor(6s);
  for (size_t client = 0; client < 10; ++client)
    EXPECT_EQ(Must(answers[client]->value()).back().is_error(), client == 5) << client;
  EXPECT_EQ(Do(1, {{"mget", a_, b_}}), "*2\r\n$1\r\n9\r\n$1\r\n9\r\n");
}

TEST_F(RedisTransaction, WatchesKeysOfSeveralPartitionsAndDatabases) {
  Do(0, {{"watch", a_, b_}, {"select", "1"}, {"watch", c_}});
  Do(1, {{"select", "1"}, {"set", c_, "changed"}});
  const std::vector<redis::Command> both{{"multi"}, {"incr", a_}, {"select", "0"}, {"incr", a_}, {"exec"}};
  EXPECT_EQ(Do(0, both), "*-1\r\n");
  Do(0, {{"watch", a_, c_}});
  EXPECT_EQ(Do(0, both), "*3\r\n:1\r\n+OK\r\n:1\r\n");
}

TEST_F(RedisTransaction, KeysThatGetOneExpiryAreSeenToExpireTogether) {
  const std::vector<std::vector<redis::Command>> readers{
      {{"exists", a_, b_, c_}},
      {{"eval", "return redis.call('exists', unpack(KEYS))", "3", a_, b_, c_}},
      {{"multi"}, {"incr", KeyOf(1)}, {"exists", a_, b_, c_}, {"exec"}}};
  for (size_t round = 0; round < 60; ++round) {
    std::vector<redis::Command> writes{{"multi"}};
    for (const std::string& key : {a_, b_, c_}) writes.push_back({"set", key, "v", "px", std::to_string(100 + round)});
    writes.push_back({"exec"});
    Do(0, writes);
    std::string seen;
    do {
      seen = Do(round % cluster_.size(), readers[round % readers.size()]);
    } while (seen.ends_with(":3\r\n"));
    ASSERT_THAT(seen, ::testing::EndsWith(":0\r\n")) << "round " << round;
  }
}

TEST_F(RedisTransaction, ARenewalNeverShortensTheTimeToLive) {
  Do(0, {{"set", c_, "v", "ex", "60"}});
  std::deque<RedisConnection> clients;
  std::vector<Answer<Result<std::vector<redis::Reply>>>> answers;
  for (size_t client = 0; client < 50; ++client) {
    const std::vector<redis::Command> renewal{{"multi"},           {"incr", KeyOf(client % 5)},
                                              {"pexpiretime", c_}, {"expire", c_, "60"},
                                              {"pexpiretime", c_}, {"exec"}};
    answers.push_back(
        cluster_.Begin(clients.emplace_back(&cluster_, client % 5, Rng(client)).Send(renewal, kReplyMax)));
    cluster_.RunFor(2ms);
  }
  cluster_.RunFor(3s);
  for (const auto& answer : answers) {
    const redis::Reply reply = Must(answer->value()).back();
    redis::ReplyView items = reply.view();
    items.TakeItem();
    const int64_t before = redis::Reply(items.TakeItem()).number();
    items.TakeItem();
    EXPECT_GE(redis::Reply(items.TakeItem()).number(), before);
  }
}

TEST_F(RedisTransaction, CopiesBetweenDatabasesWithoutDividingATransaction) {
  Do(0, {{"set", a_, "1", "exat", "4000000000"}, {"watch", b_}});
  // A divided transaction would be refused, since it writes a watched key at its end.
  const std::vector<redis::Command> copies{{"multi"},
                                           {"incr", a_},
                                           {"copy", a_, a_, "db", "1"},
                                           {"incr", a_},
                                           {"copy", a_, a_, "db", "1"},
                                           {"copy", a_, b_, "replace", "db", "0"},
                                           {"exec"}};
  EXPECT_EQ(Do(0, copies), "*5\r\n:2\r\n:1\r\n:3\r\n:0\r\n:1\r\n");
  EXPECT_EQ(Do(1, {{"get", b_}}), "$1\r\n3\r\n");
  EXPECT_EQ(Do(1, {{"select", "1"}, {"get", a_}}), "$1\r\n2\r\n");
  EXPECT_EQ(Do(1, {{"expiretime", a_}}), ":4000000000\r\n");
  EXPECT_EQ(Do(1, {{"copy", a_, a_, "db", "0", "replace"}}), ":1\r\n");
  EXPECT_EQ(Do(0, {{"get", a_}}), "$1\r\n2\r\n");
}

TEST_F(RedisTransaction, ChangesNothingIfOnePartitionHasNoMajority) {
  Do(0, {{"mset", a_, "old", b_, "old"}});
  const std::vector<size_t> of_a = cluster_.WalkOf(redis::ObjectOf(0, a_));
  std::string lost;
  for (uint32_t partition = 1; partition < 8; ++partition) {
    const std::vector<size_t> walk = cluster_.WalkOf(redis::ObjectOf(0, KeyOf(partition)));
    if (std::ranges::count(std::span(walk).first(3), of_a[3]) + std::ranges::count(std::span(walk).first(3), of_a[4]) ==
        2)
      lost = KeyOf(partition);
  }
  ASSERT_NE(lost, "");
  cluster_.Crash({of_a[3], of_a[4]});
  cluster_.RunFor(10s);
  EXPECT_THAT(Do(of_a[0], {{"mset", a_, "new", lost, "new"}}), StartsWith("-CLUSTERDOWN"));
  EXPECT_EQ(Do(of_a[0], {{"get", a_}}), "$3\r\nold\r\n");

  // A pipeline promises no such thing.
  std::vector<redis::Command> pipeline{{"set", lost, "new"}};
  for (int key = 0; key < 10; ++key) pipeline.push_back({"set", "{" + a_ + "}" + std::to_string(key), "new"});
  const std::vector<redis::Reply> replies = RepliesTo(of_a[0], pipeline);
  EXPECT_THAT(replies.front().text(), StartsWith("CLUSTERDOWN"));
  EXPECT_EQ(std::ranges::count(replies, redis::Reply::Ok()), 10);
}

TEST_F(RedisTransaction, EndsWholeOrNotAtAllWheneverItsCoordinatorDies) {
  const size_t coordinator = cluster_.WalkOf(redis::ObjectOf(0, a_))[0], reader = (coordinator + 1) % 5;
  std::set<bool> took_effect;
  Do(reader, {{"mset", a_, "0", c_, "0"}});
  for (int64_t round = 1; round <= 20; ++round) {
    const std::string value = std::to_string(round);
    RedisConnection client(&cluster_, coordinator, Rng(1));
    const auto answer = cluster_.Begin(client.Send({{"mset", a_, value, c_, value}}, 1s));
    cluster_.RunFor(round * round * 150us);
    cluster_.node(coordinator).Crash();
    const std::vector<redis::Reply> read = RepliesTo(reader, {{"get", a_}, {"get", c_}});
    EXPECT_FALSE(read[0].is_error()) << read[0].text();
    EXPECT_EQ(read[0].text(), read[1].text());
    took_effect.insert(read[0].text() == value);
    cluster_.node(coordinator).Start();
    cluster_.RunFor(20s);
  }
  EXPECT_EQ(took_effect.size(), 2u);
  cluster_.RunFor(3min);
  EXPECT_EQ(StoredOf(table::BucketKind::kPrepared) + StoredOf(table::BucketKind::kStatuses), 0u);
}

TEST_F(RedisTransaction, ChangesNothingIfTheNodeEndsItsScript) {
  const std::string script = "redis.call('set', KEYS[1], 1) redis.call('set', KEYS[#KEYS], 1) while true do end";
  EXPECT_THAT(Do(0, {{"eval", script, "2", a_, b_}}), StartsWith("-ERR"));
  EXPECT_THAT(Do(0, {{"eval", script, "1", a_}}), StartsWith("-ERR"));
  EXPECT_EQ(Do(0, {{"exists", a_, b_}}), ":0\r\n");
}

TEST_F(RedisTransaction, TakesMoreOfOnePartitionThanOneStepCanHold) {
  constexpr size_t kKeys = 24, kValueBytes = 500'000;
  redis::Command mset{"mset"}, del{"del"};
  for (size_t key = 0; key < kKeys; ++key) {
    del.push_back("{tag}" + std::to_string(key));
    mset.insert(mset.end(), {del.back(), std::string(kValueBytes, 'v')});
  }
  EXPECT_EQ(Do(0, {mset}), "+OK\r\n");
  redis::Command mget = del;
  mget.front() = "mget";
  EXPECT_GT(Do(1, {mget}).size(), kKeys * kValueBytes);
  EXPECT_EQ(Do(2, {del}), ":24\r\n");
}

TEST_F(RedisTransaction, WritesOnceAlthoughItsRepliesNeedRoom) {
  Do(0, {{"setrange", a_, "300000", "x"}, {"setrange", b_, "30000", "x"}});
  const redis::Reply replies = RepliesTo(1, {{"multi"}, {"getdel", a_}, {"get", b_}, {"incr", c_}, {"exec"}}).back();
  ASSERT_EQ(replies.number(), 3);
  EXPECT_EQ(replies.items()[0].text.size(), 300'001u);
  EXPECT_EQ(replies.items()[1].text.size(), 30'001u);
  EXPECT_EQ(replies.items()[2].number, 1);
  EXPECT_EQ(Do(1, {{"setrange", a_, "3000000", "x"}, {"rename", a_, c_}, {"strlen", c_}}), ":3000001\r\n");
}

TEST_F(RedisTransaction, DeletesKeysOfFullDisks) {
  Do(0, {{"mset", a_, "1", b_, "2"}});
  for (size_t node = 0; node < cluster_.size(); ++node) cluster_.node(node).disk().SetLittleSpace(1u << 20);
  cluster_.RunFor(10s);
  Do(0, {{"set", c_, "notices the disks"}});
  cluster_.RunFor(10s);
  EXPECT_THAT(Do(0, {{"mset", a_, "3", b_, "4"}}), StartsWith("-OOM"));
  EXPECT_EQ(Do(0, {{"del", a_, b_}}), ":2\r\n");
}

TEST_F(RedisTransaction, RunsTheCommandsAroundAListingAsTwoSteps) {
  cluster_.RunFor(1s);  // A new cluster collects the names of its keys.
  EXPECT_EQ(Do(0, {{"multi"}, {"msetnx", a_, "1", b_, "2"}, {"dbsize"}, {"rename", a_, c_}, {"del", b_, c_}, {"exec"}}),
            "*4\r\n:1\r\n:2\r\n+OK\r\n:2\r\n");
}

TEST_F(RedisTransaction, RunsALongPipelineInFewStepsAndInItsOrder) {
  constexpr int kKeys = 100;
  std::vector<redis::Command> sets;
  sets.reserve(kKeys);
  for (int key = 0; key < kKeys; ++key) sets.push_back({"set", std::to_string(key), "new"});
  Do(1, {{"mget", KeyOf(0), KeyOf(1), KeyOf(2), KeyOf(3), KeyOf(4), KeyOf(5), KeyOf(6), KeyOf(7)}});
  const uint64_t before = StepsDecided();
  const auto answer = cluster_.Begin(clients_[0].Send(sets, kReplyMax));
  while (!answer->has_value()) {
    const std::vector<redis::Reply> read = RepliesTo(1, {{"exists", std::to_string(kKeys - 1)}, {"exists", "0"}});
    EXPECT_LE(read[0].number(), read[1].number());
  }
  EXPECT_EQ(std::ranges::count(Must(answer->value()), redis::Reply::Ok()), kKeys);
  EXPECT_LT(StepsDecided() - before, kKeys / 4u);
}

TEST_F(RedisTransaction, LeavesNothingThatClientsSee) {
  Do(0, {{"mset", a_, "1", b_, "2"}, {"del", a_, b_}});
  cluster_.RunFor(1s);
  const NamePage buckets = Must(cluster_.Await(cluster_.List(0, {"redis", "", "", std::nullopt}, 10s)));
  EXPECT_THAT(buckets.names, ::testing::IsEmpty());
  const table::KeyName fence = table::Layout(8).Fence(0);
  EXPECT_THAT(cluster_.Put(0, {"redis", fence.bucket, fence.key}, "").error().message, HasSubstr("reserved"));
}

}  // namespace
}  // namespace dynamo::sim
