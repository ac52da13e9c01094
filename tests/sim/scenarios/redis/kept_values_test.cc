// The limit on the memory for the Redis commands of one key.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "node/core/redis/key_name.h"
#include "tests/sim/cluster/clients.h"
#include "tests/sim/cluster/test_cluster.h"

namespace dynamo::sim {
namespace {

// A step writes about 2,300 short members, reads 3,700 and writes a whole key of 1,900 again.
class KeptValues : public ::testing::Test {
 protected:
  using Commands = std::vector<redis::Command>;
  static constexpr Duration kDiskRead = std::chrono::milliseconds(10);

  explicit KeptValues(size_t step_bytes_max = 1'000'000) : cluster_(ConfigOf(step_bytes_max)) {
    Must(CreateType(&cluster_, {"redis", {.policy = ConflictPolicy::kSiblings, .n_val = 3}}));
  }

  static SimClusterConfig ConfigOf(size_t step_bytes_max) {
    SimClusterConfig config;
    config.nodes = 4;
    config.service.step_memory_bytes_max = step_bytes_max;
    config.disk.memory_misses = 1;
    config.disk.read_min = config.disk.read_max = kDiskRead;
    return config;
  }
  static redis::Command WithMembers(const char* name, int first, int count) {
    redis::Command command{name, ""};
    for (int i = first; i < first + count; ++i) command.push_back(std::to_string(i));
    return command;
  }
  static redis::Command ScriptOf(const char* text) { return {std::string(redis::kScriptCommand), "key", text}; }

  // `place`: of the node in the order of the ring. The last one has no copy.
  Async<Result<CommandsReply>> Send(Commands commands, size_t place = 0) {
    CommandsRequest request;
    request.key = key_;
    request.commands = std::move(commands);
    return cluster_.Execute(cluster_.WalkOf(key_).at(place), std::move(request), std::chrono::minutes(1));
  }
  redis::Reply Do(redis::Command command, size_t place = 0) {
    return Must(cluster_.Await(Send({std::move(command)}, place))).replies.at(0);
  }
  bool IsRefused(Commands commands, size_t place = 0) {
    const Result<CommandsReply> reply = cluster_.Await(Send(std::move(commands), place));
    if (reply) return false;
    EXPECT_EQ(reply.error().code, Errc::kTooLarge);
    EXPECT_THAT(reply.error().message, ::testing::HasSubstr("1000000 bytes, which follows from memory-budget-bytes"));
    return true;
  }
  void Fill(int members) {
    for (int first = 0; first < members; first += 100) Do(WithMembers("sadd", first, 100));
    cluster_.RunFor(std::chrono::seconds(1));
  }
  int64_t Members() { return Do({"scard", ""}).number(); }

  TestCluster cluster_;
  const ObjectKey key_ = redis::ObjectOf(0, "key");
};

TEST_F(KeptValues, RefusesACommandOrTransactionOfTooManyFields) {
  EXPECT_TRUE(IsRefused({WithMembers("sadd", 0, 2600)}));
  EXPECT_TRUE(IsRefused(Commands(26, WithMembers("sadd", 0, 100))));
  EXPECT_TRUE(IsRefused({WithMembers("smismember", 0, 4100)}));
  EXPECT_EQ(Members(), 0);
  EXPECT_EQ(Do(WithMembers("sadd", 0, 2000)).number(), 2000);
}

TEST_F(KeptValues, AScriptThatAddsTooManyFieldsChangesNothing) {
  Fill(1000);
  EXPECT_TRUE(IsRefused({ScriptOf("for i = 1, 1100 do redis.pcall('sadd', KEYS[1], -i) end")}));
  EXPECT_EQ(Members(), 1000);
  Do(ScriptOf("for i = 1, 500 do redis.call('sadd', KEYS[1], -i) end"));
  EXPECT_EQ(Members(), 1500);
}

TEST_F(KeptValues, RefusesToRestoreTooManyFields) {
  Fill(3000);
  const std::string dump = Do({"dump", ""}).text();
  Do({"srem", "", "0"});
  EXPECT_TRUE(IsRefused({{"restore", "", "0", dump, "replace"}}));
  EXPECT_EQ(Members(), 2999);
}

TEST_F(KeptValues, RefusesAStringThatIsOrBecomesTooLong) {
  EXPECT_TRUE(IsRefused({{"set", "", Bytes(170'000, 'x')}}));
  Do({"set", "", Bytes(160'000, 'x')});
  EXPECT_TRUE(IsRefused({{"setrange", "", "170000", "x"}}));
  EXPECT_EQ(Do({"strlen", ""}).number(), 160'000);
}

TEST_F(KeptValues, ALongerStringThatIsStoredCanBeReadRenewedAndDeleted) {
  Must(cluster_.Put(0, key_, Bytes(500'000, 'x')));
  EXPECT_EQ(Do({"get", ""}).text().size(), 500'000U);
  EXPECT_EQ(Do({"expire", "", "1000"}).number(), 1);
  EXPECT_EQ(Do({"del", ""}).number(), 1);
}

TEST_F(KeptValues, AKeyThatIsTooLargeToReadWholeIsServedInParts) {
  Fill(4100);
  for (const size_t place : {0, 1, 3}) {
    EXPECT_TRUE(IsRefused({{"smembers", ""}}, place)) << place;
    EXPECT_TRUE(IsRefused({{"spop", "", "2040"}}, place)) << place;
    EXPECT_TRUE(IsRefused({ScriptOf("return 1")}, place)) << place;
    const redis::Reply page = Do({"sscan", "", "0", "count", "5000"}, place);
    redis::ReplyView parts = page.view();
    EXPECT_EQ(parts.TakeItem().text, "0");
    EXPECT_EQ(parts.TakeItem().number, 4100);
  }
  EXPECT_FALSE(Must(cluster_.Get(0, key_)).object.siblings.empty());
  EXPECT_EQ(Do({"spop", "", "1000"}).number(), 1000);
  EXPECT_EQ(Do({"sadd", "", "new"}).number(), 1);
  EXPECT_EQ(Do({"del", ""}).number(), 1);
}

TEST_F(KeptValues, KnowsTheSizeOfAKeyAfterARestart) {
  Fill(4100);
  cluster_.RunFor(std::chrono::seconds(3));
  cluster_.Crash({cluster_.WalkOf(key_).front()});
  cluster_.StartAll();
  ASSERT_TRUE(cluster_.AwaitWhole());
  EXPECT_TRUE(IsRefused({{"smembers", ""}}));
}

class RedisMemoryForFields : public KeptValues {
 protected:
  static constexpr int kReaders = 16;

  RedisMemoryForFields() : KeptValues(ServiceConfig().step_memory_bytes_max) {}

  Duration TimeOfReadsAtOnce(size_t field_bytes) {
    Do({"hset", "", "field", Bytes(field_bytes, 'x')});
    cluster_.RunFor(std::chrono::seconds(3));
    const TimePoint began = cluster_.now();
    std::vector<Answer<Result<CommandsReply>>> answers;
    answers.reserve(kReaders);
    for (int i = 0; i < kReaders; ++i) answers.push_back(cluster_.Begin(Send({{"hexists", "", "field"}})));
    cluster_.RunUntil([&] { return std::ranges::all_of(answers, [](const auto& one) { return one->has_value(); }); });
    for (const auto& answer : answers) EXPECT_EQ(Must(answer->value()).replies.at(0).number(), 1);
    return cluster_.now() - began;
  }
};

TEST_F(RedisMemoryForFields, LargeFieldsComeFromTheDiskInTurn) {
  EXPECT_LT(TimeOfReadsAtOnce(100'000), kReaders * kDiskRead / 2);
  EXPECT_GT(TimeOfReadsAtOnce(5'000'000), kReaders * kDiskRead);
}

}  // namespace
}  // namespace dynamo::sim
