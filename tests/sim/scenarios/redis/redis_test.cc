// Redis commands while nodes fail and the network is cut.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/base/rng.h"
#include "node/core/redis/hash_and_set_parts.h"
#include "node/core/redis/key_name.h"
#include "node/core/values/encoded_value.h"
#include "node/service/shard/shard.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/test_cluster.h"
#include "tests/sim/scenarios/reap/reaping.h"
#include "tests/sim/scenarios/redis/redis_cluster.h"

namespace dynamo::sim {
namespace {

using redis::Command;

TEST(RedisReplies, AWriteWhoseRepliesExceedTheRequestsLimitChangesNothingAtAnyNode) {
  RedisCluster cluster;
  const std::string value(5000, 'x');
  for (size_t at = 0; at < cluster.size(); ++at) {
    cluster.Do(at, kKeyName, {{"set", "", value}});
    RedisHandler& handler = cluster.node(at).service().redis_requests(0);
    CommandsRequest take{redis::ObjectOf(0, kKeyName), {{"getdel", ""}}, 2, {}};
    take.reply_bytes_max = value.size() / 2;
    take.reply_bytes_max = Must(cluster.Await(handler.Execute(take))).withheld_bytes;
    EXPECT_GE(take.reply_bytes_max, value.size());
    EXPECT_EQ(Must(cluster.Await(handler.Execute(take))).replies.at(0).text(), value);
    EXPECT_EQ(cluster.Do(at, kKeyName, {{"exists", ""}}), ":0\r\n");
  }
}

// Nodes count at the same time. Returns the highest number that was given, or 0 if one was given twice.
int64_t CountAtTheSameTime(std::string_view bug) {
  RedisCluster cluster(bug);
  std::vector<Answer<Result<CommandsReply>>> answers;
  for (int round = 0; round < 4; ++round) {
    for (size_t node = 0; node < cluster.size(); ++node) {
      answers.push_back(cluster.Begin(cluster.Send(node, kKeyName, {{"incr", ""}})));
    }
  }
  cluster.RunFor(std::chrono::seconds(20));
  std::set<std::string> numbers;
  for (const auto& answer : answers) numbers.insert(redis::RespOf(Must(answer->value()).replies));
  return numbers.size() == answers.size() ? static_cast<int64_t>(answers.size()) : 0;
}

TEST(Redis, EachNumberIsGivenOnce) {
  EXPECT_EQ(CountAtTheSameTime(kNoBug), 20);
  EXPECT_EQ(CountAtTheSameTime("redis-commands-anywhere"), 0);
}

// The first owner comes back after the others have counted, and runs the last command. No node keeps a hint.
std::string CountAfterAnAbsence(std::string_view bug, const Command& set, const Command& add, const Command& last,
                                QuorumValue r = {}) {
  SimClusterConfig config = FiveNodes(bug);
  config.service.anti_entropy_interval = Duration(0);
  config.service.hint_bytes_max = 0;
  RedisCluster cluster(config);
  const ObjectKey key = redis::ObjectOf(0, kKeyName);
  const std::vector<size_t> walk = cluster.WalkOf(key);
  if (!r.is_default()) cluster.SetQuorums(r, {});
  cluster.Do(walk[1], kKeyName, {set});
  cluster.RunFor(std::chrono::seconds(1));
  cluster.CutOff({walk[0]});
  cluster.RunFor(std::chrono::seconds(30));
  cluster.Do(walk[1], kKeyName, {add});
  cluster.RunFor(std::chrono::seconds(1));
  cluster.network().HealAll();
  const auto sees = [&](size_t node, size_t other) {
    return cluster.node(node).service().view()->IsUp(cluster.IdOf(other));
  };
  cluster.RunUntil([&] { return sees(walk[1], walk[0]) && sees(walk[0], walk[1]) && sees(walk[0], walk[2]); });
  // Nodes connect again.
  for (int i = 0; i < 10; ++i) cluster.Do(walk[0], "key" + std::to_string(i), {{"get", ""}});
  EXPECT_NE(*cluster.StoredAt(walk[0], key), *cluster.StoredAt(walk[1], key)) << "it has caught up already";
  return cluster.Do(walk[0], kKeyName, {last});
}

// The owner has missed a write, so that the command merges what other owners have.
TEST(Redis, ACommandWaitsUntilANewReapGenerationIsInEffect) {
  SimClusterConfig config = FiveNodes(kNoBug);
  // A read of the slow disk would outlast the raise.
  config.disk.memory_misses = 0;
  config.service.anti_entropy_interval = Duration(0);
  config.service.hint_bytes_max = 0;
  RedisCluster cluster(config);
  const ObjectKey key = redis::ObjectOf(0, kKeyName);
  const size_t owner = cluster.WalkOf(key)[0];
  SimCluster::BucketChange one_copy{key.type, key.bucket, {}};
  one_copy.change.r = QuorumValue::One();
  Must(cluster.Await(cluster.SetProperties(owner, one_copy, std::chrono::seconds(10))));
  cluster.RunFor(std::chrono::seconds(5));
  cluster.Crash({owner});
  cluster.Do(cluster.WalkOf(key)[1], kKeyName, {{"incr", ""}});
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitWhole());
  ReapGenerations& generations = cluster.node(owner).service().shard(0).generations();
  const PartitionId partition = PlaceOnRing(key, *cluster.NewestTopology())->partition;
  cluster.node(owner).disk().SetSlowness(100);
  cluster.Begin(generations.Raise(partition, generations.Of(partition) + 1));
  EXPECT_EQ(cluster.Do(owner, kKeyName, {{"incr", ""}}), ":2\r\n");
  // The command is refused once. Read repair may be refused as well.
  EXPECT_GE(cluster.Sample("dynamo_reap_stale_refused_total"), 1u);
  EXPECT_LE(cluster.Sample("dynamo_reap_stale_refused_total"), 3u);
}

TEST(Redis, ADatabaseKeepsAllowMult) {
  RedisCluster cluster;
  SimCluster::BucketChange last_value{"redis", redis::BucketOf(0), {}};
  last_value.change.allow_mult = false;
  EXPECT_FALSE(cluster.Await(cluster.SetProperties(0, last_value, std::chrono::seconds(10))));
  EXPECT_EQ(cluster.Do(0, kKeyName, {{"incr", ""}}), ":1\r\n");
}

TEST(Redis, ADeletionLeavesItsStampAlsoAfterAStartWithoutOneMember) {
  RedisCluster cluster;
  const ObjectKey key = redis::ObjectOf(0, kKeyName);
  const std::vector<size_t> walk = cluster.WalkOf(key);
  cluster.Do(walk[0], kKeyName, {{"set", "", "v"}});
  cluster.RunFor(std::chrono::seconds(5));
  cluster.Crash(walk);
  for (size_t i = 0; i + 1 < walk.size(); ++i) cluster.node(walk[i]).Start();
  cluster.RunFor(std::chrono::seconds(30));
  cluster.Do(walk[0], kKeyName, {{"del", ""}});
  const Object stored = Must(DecodeObject(*cluster.StoredAt(walk[0], key)));
  ASSERT_EQ(stored.siblings.size(), 1u);
  EXPECT_FALSE(stored.siblings.front().content.user_metadata.empty());
}

TEST(Redis, WatchNoticesAKeyThatHasComeAndGone) {
  RedisCluster cluster(ReapingOften());
  const Command version{std::string(redis::kVersionCommand), ""};
  const std::string watched = cluster.Do(0, kKeyName, {version});
  cluster.Do(0, kKeyName, {{"set", "", "v"}});
  cluster.Do(0, kKeyName, {{"del", ""}});
  const ObjectKey key = redis::ObjectOf(0, kKeyName);
  ASSERT_TRUE(cluster.RunUntil([&] {
    return std::ranges::none_of(cluster.WalkOf(key), [&](size_t node) { return cluster.StoredAt(node, key); });
  }));
  EXPECT_NE(cluster.Do(0, kKeyName, {version}), watched);
}

// Each node owns a third of the partitions, so that a name in the wrong partition is missed.
size_t ListedByNineNodes(std::string_view bug, size_t keys) {
  SimClusterConfig config = FiveNodes(bug);
  config.nodes = 9;
  config.partitions = 64;
  RedisCluster cluster(config);
  for (size_t i = 0; i < keys; ++i) cluster.Do(i % 9, "key" + std::to_string(i), {{"set", "", "v"}});
  cluster.RunFor(std::chrono::seconds(5));
  return ListedInRedis(&cluster).size();
}

TEST(Redis, NineNodesListEachKey) {
  EXPECT_EQ(ListedByNineNodes(kNoBug, 200), 200u);
  EXPECT_LT(ListedByNineNodes("redis-listed-by-hash", 200), 200u);
}

TEST(Redis, ANodeThatWasAwayCountsFromWhatItHasMissed) {
  const Command set{"set", "", "10"}, add{"incrby", "", "3"}, get{"get", ""};
  EXPECT_EQ(CountAfterAnAbsence(kNoBug, set, add, add), ":16\r\n");
  EXPECT_NE(CountAfterAnAbsence("redis-without-catching-up", set, add, add), ":16\r\n");
  EXPECT_EQ(CountAfterAnAbsence(kNoBug, set, add, get), "$2\r\n13\r\n");
  EXPECT_EQ(CountAfterAnAbsence("redis-reads-one-copy", set, add, get), "$2\r\n10\r\n");
  const Command fields = ManyFields("10"), add_to_field{"hincrby", "", "count", "3"};
  EXPECT_EQ(CountAfterAnAbsence(kNoBug, fields, add_to_field, add_to_field), ":16\r\n");
  EXPECT_NE(CountAfterAnAbsence("redis-fields-not-caught-up", fields, add_to_field, add_to_field), ":16\r\n");
}

TEST(Redis, ACommandThatWritesFindsTheLastWriteAlsoWithROfOne) {
  const Command set{"set", "", "10"}, add{"incrby", "", "3"};
  EXPECT_EQ(CountAfterAnAbsence(kNoBug, set, add, add, QuorumValue::One()), ":16\r\n");
  EXPECT_EQ(CountAfterAnAbsence("redis-writes-read-one-copy", set, add, add, QuorumValue::One()), ":13\r\n");
}

// While an owner is away, a small hash becomes large, and its field is changed. Returns the values that nodes read.
std::set<std::string> ValuesOfAHashThatOutgrewItsFallback(std::string_view bug) {
  SimClusterConfig config = FiveNodes(bug);
  config.disk.memory_misses = 0;  // The fallback finds its hint before an owner answers.
  RedisCluster cluster(config);
  cluster.SetQuorums(QuorumValue::One(), {});
  const std::vector<size_t> walk = cluster.WalkOf(redis::ObjectOf(0, kKeyName));
  cluster.Crash({walk[2]});
  cluster.RunFor(std::chrono::seconds(30));
  Command grow{"hset", ""};
  for (int i = 0; i < 400; ++i) grow.push_back(std::to_string(i));
  for (const Command& command : {Command{"hset", "", "f", "old"}, grow, Command{"hset", "", "f", "new"}}) {
    cluster.Do(walk[0], kKeyName, {command});
    cluster.RunFor(std::chrono::seconds(1));
  }
  std::set<std::string> values;
  for (int round = 0; round < 10; ++round) {
    for (const size_t at : {0, 1, 3, 4}) values.insert(cluster.Do(walk[at], kKeyName, {{"hget", "", "f"}}));
  }
  return values;
}

TEST(Redis, AFallbackAloneDoesNotAnswerARead) {
  EXPECT_EQ(ValuesOfAHashThatOutgrewItsFallback(kNoBug), std::set<std::string>{"$3\r\nnew\r\n"});
  EXPECT_TRUE(ValuesOfAHashThatOutgrewItsFallback("redis-read-without-owner").contains("$3\r\nold\r\n"));
}

// W is 3, and one of three nodes is cut off. The first SADD fails, but leaves its member on two nodes.
bool RepeatedAdditionSucceeds(std::string_view bug) {
  SimClusterConfig config = FiveNodes(bug);
  config.nodes = 3;
  RedisCluster cluster(config);
  cluster.SetQuorums(QuorumValue::One(), QuorumValue::Number(3));
  const std::vector<size_t> walk = cluster.WalkOf(redis::ObjectOf(0, kKeyName));
  cluster.CutOff({walk[2]});
  const auto first = cluster.Begin(cluster.Send(walk[0], kKeyName, {{"sadd", "", "m"}}));
  cluster.RunFor(std::chrono::milliseconds(400));
  return cluster.Await(cluster.Send(walk[0], kKeyName, {{"sadd", "", "m"}})).has_value();
}

TEST(Redis, ACommandThatChangesNothingNeedsWNodesAsWell) {
  EXPECT_FALSE(RepeatedAdditionSucceeds(kNoBug));
  EXPECT_TRUE(RepeatedAdditionSucceeds("redis-unchanged-needs-no-quorum"));
}

// One side of a cut removes the only member, and the other side adds one.
std::string MembersAfterTheLastOneWasRemoved(std::string_view bug) {
  RedisCluster cluster(bug);
  const std::vector<size_t> walk = cluster.WalkOf(redis::ObjectOf(0, kKeyName));
  cluster.Do(0, kKeyName, {{"sadd", "", "a"}});
  cluster.CutOffOneOwner(walk);
  cluster.Do(walk[3], kKeyName, {{"sadd", "", "b"}});
  cluster.Do(walk[1], kKeyName, {{"srem", "", "a"}});
  cluster.network().HealAll();
  EXPECT_TRUE(cluster.AwaitDelivered());
  return cluster.Do(0, kKeyName, {{"smembers", ""}});
}

TEST(Redis, TheLastMemberStaysRemoved) {
  EXPECT_EQ(MembersAfterTheLastOneWasRemoved(kNoBug), "*1\r\n$1\r\nb\r\n");
  EXPECT_EQ(MembersAfterTheLastOneWasRemoved("redis-last-member-forgets"), "*2\r\n$1\r\na\r\n$1\r\nb\r\n");
}

TEST(Redis, EachNodeLearnsThatACommandHasMetALimit) {
  RedisCluster cluster;
  for (const size_t at : cluster.WalkOf(redis::ObjectOf(0, kKeyName))) {
    const auto at_limit = [&](Command one) { return Must(cluster.Await(cluster.Send(at, kKeyName, {one}))).at_limit; };
    EXPECT_TRUE(at_limit({"setrange", "", "500000000", "x"})) << at;
    EXPECT_TRUE(at_limit({"srandmember", "", "-9999999"})) << at;
    EXPECT_FALSE(at_limit({"incrby", "", "no number"})) << at;
  }
}

TEST(Redis, BothSidesOfACutAreInTheSum) {
  RedisCluster cluster;
  const std::vector<size_t> walk = cluster.WalkOf(redis::ObjectOf(0, kKeyName));
  cluster.Do(0, kKeyName, {{"set", "", "100"}});
  cluster.CutOffOneOwner(walk);
  for (int i = 0; i < 10; ++i) {
    cluster.Do(walk[3], kKeyName, {{"incr", ""}});
    cluster.Do(walk[4], kKeyName, {{"incrby", "", "-3"}});
  }
  cluster.network().HealAll();
  EXPECT_TRUE(cluster.AwaitDelivered());
  for (size_t node = 0; node < cluster.size(); ++node) {
    EXPECT_EQ(cluster.Do(node, kKeyName, {{"get", ""}}), "$2\r\n80\r\n");
  }
}

// Each client adds to five bits of its own, so that the sum shows how many of its commands took effect.
TEST(Redis, TwelveClientsCountExactlyWhileTheNetworkIsCutAndHeals) {
  constexpr size_t kClients = 12, kBits = 5, kRounds = 30;
  RedisCluster cluster;
  const std::vector<size_t> walk = cluster.WalkOf(redis::ObjectOf(0, kKeyName));
  std::vector<std::vector<Answer<Result<CommandsReply>>>> answers(kClients);
  for (size_t round = 0; round < kRounds; ++round) {
    for (size_t client = 0; client < kClients; ++client) {
      const Command add{"incrby", "", std::to_string(uint64_t{1} << (kBits * client))};
      answers[client].push_back(cluster.Begin(cluster.Send(client % cluster.size(), kKeyName, {add})));
    }
    cluster.RunFor(std::chrono::milliseconds(2));  // The commands are under way.
    if (round == 5) cluster.CutOff({walk[0], walk[3]});
    if (round == 22) cluster.network().HealAll();
    cluster.RunFor(std::chrono::seconds(2));
  }
  EXPECT_TRUE(cluster.AwaitDelivered());
  const std::string reply = cluster.Do(0, kKeyName, {{"get", ""}});
  const uint64_t sum = std::stoull(reply.substr(reply.find('\n')));
  for (size_t client = 0; client < kClients; ++client) {
    const auto is_acknowledged = [](const auto& answer) { return answer->value().has_value(); };
    const auto acknowledged = static_cast<uint64_t>(std::ranges::count_if(answers[client], is_acknowledged));
    const uint64_t counted = (sum >> (kBits * client)) % (1u << kBits);
    fmt::print("client={} sent={} acknowledged={} counted={}\n", client, kRounds, acknowledged, counted);
    // Commands that fail until the nodes notice the cut may take effect.
    EXPECT_GE(acknowledged, kRounds - 5);
    EXPECT_GE(counted, acknowledged);
    EXPECT_LE(counted, kRounds);
  }
}

// What was there before a new value, and what is shown after it.

std::string StringOverAHash(std::string_view bug) {
  RedisCluster cluster(bug);
  const std::vector<size_t> walk = cluster.WalkOf(redis::ObjectOf(0, kKeyName));
  cluster.Do(0, kKeyName, {{"hset", "", "field", "old"}});
  cluster.CutOffOneOwner(walk);
  cluster.Do(walk[3], kKeyName, {{"hset", "", "field", "new"}});
  cluster.Do(walk[1], kKeyName, {{"set", "", "text"}});
  cluster.network().HealAll();
  EXPECT_TRUE(cluster.AwaitDelivered());
  return cluster.Do(0, kKeyName, {{"get", ""}});
}

std::string NumberOverACounter(std::string_view bug) {
  RedisCluster cluster(bug);
  cluster.Do(0, kKeyName, {{"incrby", "", "5"}});
  const std::vector<size_t> walk = cluster.WalkOf(redis::ObjectOf(0, kKeyName));
  cluster.CutOffOneOwner(walk);
  cluster.Do(walk[1], kKeyName, {{"set", "", "100"}});
  cluster.Do(walk[3], kKeyName, {{"incr", ""}});
  cluster.network().HealAll();
  EXPECT_TRUE(cluster.AwaitDelivered());
  return cluster.Do(0, kKeyName, {{"get", ""}});
}

// Each side of a cut removes the field that the other one keeps.
std::string CounterOverAnEmptiedHash() {
  RedisCluster cluster;
  const std::vector<size_t> walk = cluster.WalkOf(redis::ObjectOf(0, kKeyName));
  cluster.Do(0, kKeyName, {{"hset", "", "a", "1", "b", "2"}, {"expire", "", "200"}});
  cluster.CutOffOneOwner(walk);
  cluster.Do(walk[3], kKeyName, {{"hdel", "", "a"}});
  cluster.Do(walk[1], kKeyName, {{"hdel", "", "b"}});
  cluster.network().HealAll();
  EXPECT_TRUE(cluster.AwaitDelivered());
  cluster.Do(0, kKeyName, {{"incr", ""}});
  cluster.RunFor(std::chrono::seconds(200));
  return cluster.Do(0, kKeyName, {{"get", ""}});
}

std::string FieldOverAnExpiredHash(std::string_view bug) {
  RedisCluster cluster(bug);
  cluster.Do(0, kKeyName, {{"hset", "", "old", "1"}, {"pexpire", "", "500"}});
  cluster.RunFor(std::chrono::milliseconds(600));
  cluster.Do(0, kKeyName, {{"hset", "", "new", "1"}});
  return cluster.Do(0, kKeyName, {{"hkeys", ""}});
}

TEST(Redis, ANewValueHasNothingOfTheOneBefore) {
  EXPECT_EQ(StringOverAHash(kNoBug), "$4\r\ntext\r\n");
  EXPECT_NE(StringOverAHash("redis-set-keeps-older-fields"), "$4\r\ntext\r\n");
  EXPECT_EQ(NumberOverACounter(kNoBug), "$3\r\n101\r\n");
  EXPECT_EQ(NumberOverACounter("redis-set-keeps-increments"), "$1\r\n6\r\n");
  EXPECT_EQ(CounterOverAnEmptiedHash(), "$1\r\n1\r\n");
  EXPECT_EQ(FieldOverAnExpiredHash(kNoBug), "*1\r\n$3\r\nnew\r\n");
  EXPECT_EQ(FieldOverAnExpiredHash("redis-expired-fields-return"), "*2\r\n$3\r\nnew\r\n$3\r\nold\r\n");
}

TEST(Redis, RunsAfterAPowerLossThatOneNodeDoesNotSurvive) {
  RedisCluster cluster;
  for (size_t node = 0; node < cluster.size(); ++node) cluster.node(node).Crash();
  for (size_t node = 1; node < cluster.size(); ++node) cluster.node(node).Start();
  cluster.RunFor(std::chrono::seconds(30));
  EXPECT_EQ(cluster.Do(1, kKeyName, {{"incr", ""}, {"get", ""}}), ":1\r\n$1\r\n1\r\n");
}

std::string StringIn(const Bytes& reply) {
  const size_t begin = reply.find('\n') + 1;
  return reply.substr(begin, reply.size() - begin - 2);
}

// Adds 1 as a client does that watches the key: sets what it has computed, unless the key has changed since it was
// read.
Async<bool> AddOne(RedisCluster* cluster, size_t at, bool watches) {
  const CommandsReply read = Must(co_await cluster->Send(at, kKeyName, {{"watch.version", ""}, {"get", ""}}));
  std::vector<Command> commands{{"set", "", std::to_string(std::stoi(read.replies[1].text()) + 1)}};
  if (watches) commands.insert(commands.begin(), {"watch.unchanged", "", read.replies[0].text()});
  const CommandsReply done = Must(co_await cluster->Send(at, kKeyName, std::move(commands)));
  co_return done.replies.back() == redis::Reply::Ok();
}

// All nodes add to the key at the same time, and again after its first owner was cut off. Returns how many of those
// that were told to have succeeded are missing in the end.
int LostOfThoseThatAdd(bool watching) {
  RedisCluster cluster;
  const std::vector<size_t> walk = cluster.WalkOf(redis::ObjectOf(0, kKeyName));
  cluster.Do(0, kKeyName, {{"set", "", "0"}});
  int added = 0;
  for (const size_t first : {0, 1}) {
    for (int round = 0; round < 10; ++round) {
      std::vector<Answer<bool>> answers;
      for (size_t i = first; i < walk.size(); ++i) {
        answers.push_back(cluster.Begin(AddOne(&cluster, walk[i], watching)));
      }
      EXPECT_TRUE(cluster.RunUntil([&] {
        return std::ranges::all_of(answers, [](const Answer<bool>& answer) { return answer->has_value(); });
      }));
      const auto succeeded = std::ranges::count_if(answers, [](const Answer<bool>& answer) { return **answer; });
      EXPECT_GE(succeeded, 1);
      added += static_cast<int>(succeeded);
    }
    cluster.CutOff({walk[0]});
    cluster.RunFor(std::chrono::seconds(30));
  }
  return added - std::stoi(StringIn(cluster.Do(walk[1], kKeyName, {{"get", ""}})));
}

TEST(Redis, ATransactionOnAWatchedKeyLosesNoChange) {
  EXPECT_EQ(LostOfThoseThatAdd(/*watching=*/true), 0);
  EXPECT_GT(LostOfThoseThatAdd(/*watching=*/false), 0);
}

// ---- Large hashes, which are stored and sent in parts

const std::string kHash = "cart";

// Changes a hash, whose size stays about the same, and compares it with a model.
class ChangingHash {
 public:
  ChangingHash(RedisCluster* cluster, uint64_t size, uint64_t seed)
      : cluster_(cluster), names_(2 * size), chance_(seed) {
    Command fill{"hset", ""};
    for (uint64_t field = 0; field < size; ++field) {
      fill.insert(fill.end(), {Name(field), "first"});
      fields_[Name(field)] = "first";
    }
    cluster_->Do(0, kHash, {fill});
  }

  void Change(const std::vector<size_t>& nodes, int times) {
    for (; times > 0; --times) {
      const size_t node = nodes[chance_.Below(nodes.size())];
      const std::string field = Name(chance_.Below(names_)), value = std::to_string(times);
      if (chance_.Chance(0.5)) {
        EXPECT_EQ(cluster_->Do(node, kHash, {{"hdel", "", field}}), Number(fields_.erase(field)));
      } else {
        const bool is_new = fields_.insert_or_assign(field, value).second;
        EXPECT_EQ(cluster_->Do(node, kHash, {{"hset", "", field, value}, {"hlen", ""}}),
                  Number(is_new ? 1 : 0) + Number(fields_.size()));
      }
    }
  }
  // Each node shows it, and all owners have the same.
  void Check() {
    EXPECT_TRUE(cluster_->AwaitDelivered());
    std::string all = "*" + std::to_string(2 * fields_.size()) + "\r\n";
    for (const auto& [name, value] : fields_) all += Bulk(name) + Bulk(value);
    for (size_t node = 0; node < cluster_->size(); ++node) {
      EXPECT_EQ(cluster_->Do(node, kHash, {{"hgetall", ""}}), all) << node;
    }
    cluster_->RunFor(std::chrono::seconds(5));
    std::set<Hash128> digests;
    for (size_t node = 0; node < cluster_->size(); ++node) {
      const Bytes* stored = cluster_->StoredAt(node, redis::ObjectOf(0, kHash));
      if (stored != nullptr) digests.insert(DigestOf(*stored));
    }
    EXPECT_EQ(digests.size(), 1u);
  }

 private:
  static std::string Name(uint64_t field) { return "field" + std::to_string(field); }
  static std::string Number(uint64_t number) { return ":" + std::to_string(number) + "\r\n"; }
  static std::string Bulk(const std::string& text) {
    return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
  }

  RedisCluster* cluster_;
  uint64_t names_;
  Rng chance_;
  std::map<std::string, std::string> fields_;
};

TEST(Redis, ALargeHashKeepsEachFieldWhileNodesAreAway) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    RedisCluster cluster;
    const std::vector<size_t> walk = cluster.WalkOf(redis::ObjectOf(0, kHash));
    // Now it is one value, now it is stored in parts.
    ChangingHash hash(&cluster, redis::kFieldsOfOneValueMax, seed);
    hash.Change({0, 1, 2, 3, 4}, 40);
    // One after the other, each owner misses changes, and is the next one's only source for those before.
    for (const size_t away : {walk[2], walk[0], walk[1]}) {
      std::vector<size_t> others;
      std::ranges::copy_if(walk, std::back_inserter(others), [&](size_t node) { return node != away; });
      cluster.CutOff({away});
      cluster.RunFor(std::chrono::seconds(20));
      hash.Change(others, 20);
      cluster.network().HealAll();
      cluster.RunFor(std::chrono::seconds(seed % 2 == 0 ? 1 : 20));
      cluster.AwaitWhole();
      hash.Change({0, 1, 2, 3, 4}, 20);
    }
    hash.Check();
  }
}

// An owner comes back after a field has changed, and is sent the next change of another one. No node keeps a hint.
std::string FieldAfterAnAbsence(std::string_view bug) {
  SimClusterConfig config = FiveNodes(bug);
  config.service.anti_entropy_interval = Duration(0);
  config.service.hint_bytes_max = 0;
  RedisCluster cluster(config);
  const std::vector<size_t> walk = cluster.WalkOf(redis::ObjectOf(0, kHash));
  cluster.Do(walk[0], kHash, {ManyFields("1")});
  cluster.CutOff({walk[2]});
  cluster.RunFor(std::chrono::seconds(30));
  cluster.Do(walk[0], kHash, {{"hset", "", "field1", "new"}});
  cluster.network().HealAll();
  cluster.RunUntil([&] {
    return cluster.node(walk[0]).service().view()->IsUp(cluster.IdOf(walk[2])) &&
           cluster.node(walk[2]).service().view()->IsUp(cluster.IdOf(walk[0]));
  });
  cluster.Do(walk[0], kHash, {{"hset", "", "field2", "new"}});
  cluster.RunFor(std::chrono::seconds(1));
  return cluster.Do(walk[2], kHash, {{"hget", "", "field1"}});
}

TEST(Redis, AnOwnerThatMissedAFieldIsSentTheWholeHash) {
  EXPECT_EQ(FieldAfterAnAbsence(kNoBug), "$3\r\nnew\r\n");
  EXPECT_EQ(FieldAfterAnAbsence("redis-patch-of-another-version"), "$3\r\nold\r\n");
}

// Nodes send each other little more than what changes, also while several clients change the hash.
TEST(Redis, AFieldOfALargeHashCountsWithoutTheOthers) {
  RedisCluster cluster;
  cluster.Do(0, kHash, {ManyFields("0")});
  cluster.RunFor(std::chrono::seconds(5));
  const uint64_t before = cluster.network().counts().bytes;
  std::vector<Answer<Result<CommandsReply>>> answers;
  for (int round = 0; round < 20; ++round) {
    for (size_t node = 0; node < cluster.size(); ++node) {
      answers.push_back(cluster.Begin(cluster.Send(node, kHash, {{"hincrby", "", "count", "1"}})));
    }
    cluster.RunFor(std::chrono::milliseconds(2));
  }
  cluster.RunFor(std::chrono::seconds(1));
  std::set<std::string> numbers;
  for (const auto& answer : answers) numbers.insert(redis::RespOf(Must(answer->value()).replies));
  EXPECT_EQ(numbers.size(), answers.size());
  EXPECT_LT(cluster.network().counts().bytes - before, answers.size() * 4000);
  EXPECT_EQ(cluster.Do(1, kHash, {{"hget", "", "count"}, {"hlen", ""}}), "$3\r\n100\r\n:2001\r\n");
}

// An owner has lost fields, but not the head.
TEST(Redis, AnOwnerThatLostFieldsGetsThemBack) {
  SimClusterConfig config = FiveNodes(kNoBug);
  config.service.anti_entropy_interval = std::chrono::seconds(5);
  RedisCluster cluster(config);
  const std::vector<size_t> walk = cluster.WalkOf(redis::ObjectOf(0, kHash));
  ChangingHash hash(&cluster, 2 * redis::kFieldsOfOneValueMax, /*seed=*/1);
  hash.Change({0, 1, 2, 3, 4}, 30);
  cluster.RunFor(std::chrono::seconds(5));
  SimNode& owner = cluster.node(walk[0]);
  owner.Crash();
  const SimDisk::Family before = owner.disk().durable(ColumnFamily::kElements);
  ASSERT_GT(before.size(), redis::kFieldsOfOneValueMax);
  owner.disk().Rot(ColumnFamily::kElements, std::next(before.begin(), 20)->first, std::next(before.begin(), 70)->first);
  owner.disk().DropRotten();
  owner.Start();
  cluster.AwaitWhole();
  // Until then another owner runs the commands.
  hash.Change({walk[1], walk[2], walk[3]}, 30);
  const auto& records = owner.disk().applied(ColumnFamily::kElements);
  const auto& others = cluster.node(walk[1]).disk().applied(ColumnFamily::kElements);
  EXPECT_TRUE(cluster.RunUntil([&] { return records == others; })) << records.size() << " records";
  hash.Change({0, 1, 2, 3, 4}, 30);
  hash.Check();
}

// A small value takes the place of the hash meanwhile, and is stored without a look at the records.
TEST(Redis, AnOwnerThatLostTheHeadOfAHashDeletesItsFields) {
  RedisCluster cluster;
  const std::vector<size_t> walk = cluster.WalkOf(redis::ObjectOf(0, kHash));
  cluster.Do(0, kHash, {ManyFields("0")});
  cluster.RunFor(std::chrono::seconds(5));
  SimNode& owner = cluster.node(walk[0]);
  cluster.Crash({walk[0]});
  cluster.Do(walk[1], kHash, {{"set", "", "small"}});
  owner.disk().Rot(ColumnFamily::kObjects, {}, {});
  const SimDisk::Family& records = owner.disk().applied(ColumnFamily::kElements);
  ASSERT_GT(records.size(), redis::kFieldsOfOneValueMax);
  owner.Start();
  EXPECT_TRUE(cluster.RunUntil([&] { return records.empty(); })) << records.size() << " records";
}

TEST(Redis, AnOwnerThatLacksALargeHashScansItInPages) {
  SimClusterConfig config = WithoutAntiEntropy(3, 0, kNoBug);
  config.service.hint_bytes_max = 0;
  RedisCluster cluster(config);
  const std::vector<size_t> walk = cluster.WalkOf(redis::ObjectOf(0, kHash));
  cluster.Crash({walk[2]});
  cluster.Do(walk[0], kHash, {ManyFields("0")});
  cluster.RunFor(std::chrono::seconds(30));
  cluster.StartAll();
  ASSERT_TRUE(cluster.AwaitWhole());
  const std::string page = cluster.Do(walk[2], kHash, {{"hscan", "", "0"}});
  EXPECT_LT(page.size(), 1000u);
  EXPECT_EQ(page, cluster.Do(walk[0], kHash, {{"hscan", "", "0"}}));
}

TEST(Redis, CommandsSucceedWhileNShrinksBelowTheirR) {
  RedisCluster cluster;
  cluster.network().config().delay_min = cluster.network().config().delay_max = std::chrono::milliseconds(20);
  std::vector<Answer<Result<CommandsReply>>> answers(40);
  std::vector<std::string> errors;
  // Two clients for each key, so that a command often finds that the owners differ.
  const auto keep_sending = [&] {
    for (size_t i = 0; i < answers.size(); ++i) {
      if (answers[i] != nullptr && !answers[i]->has_value()) continue;
      if (answers[i] != nullptr && !answers[i]->value()) errors.push_back(answers[i]->value().error().message);
      answers[i] = cluster.Begin(cluster.Send(i % cluster.size(), std::to_string(i / 2), {{"incr", ""}}));
    }
    return false;
  };
  const auto changed = cluster.BeginChange(0, {cluster.NewOperation(), {}, ChangeBucketType{"redis", 1}});
  cluster.RunUntil(keep_sending, std::chrono::seconds(20));
  Must(changed->value());
  EXPECT_EQ(cluster.NewestTopology()->types.at("redis").n_val, 1u);
  EXPECT_EQ(errors, std::vector<std::string>());
}

}  // namespace
}  // namespace dynamo::sim
