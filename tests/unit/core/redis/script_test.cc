#include "node/core/redis/lua/script.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "node/core/redis/commands.h"
#include "tests/unit/core/redis/redis_testing.h"

namespace dynamo::redis {
namespace {

std::string RunScript(const std::string& text, const std::string& argument = "x",
                      std::string_view command = kScriptCommand, Rights denied = 0) {
  KeyCopy copy{{1}, {}, 999'007};
  return RespOf(copy.Run({{std::string(command), "k", text, argument}}, /*protocol=*/2, denied).value().replies);
}

TEST(RedisScript, UsesItsKeyAndReturnsAnyResult) {
  EXPECT_EQ(RunScript("redis.call('set', KEYS[1], ARGV[1]) return redis.call('get', 'k')"), "$1\r\nx\r\n");
  EXPECT_EQ(RunScript("return {1, {'two', false}, nil, 4}"), "*2\r\n:1\r\n*2\r\n$3\r\ntwo\r\n$-1\r\n");
  EXPECT_EQ(RunScript("return redis.status_reply('FINE')"), "+FINE\r\n");
  EXPECT_EQ(RunScript(""), "$-1\r\n");
}

TEST(RedisScript, TellsTheTime) { EXPECT_EQ(RunScript("return redis.call('TIME')"), "*2\r\n$1\r\n1\r\n$1\r\n7\r\n"); }

TEST(RedisScript, RunsWithoutAKeyWhatNeedsNone) {
  const auto run = [](const std::string& text) { return RunScript(text, "x", kKeylessScriptCommand); };
  EXPECT_EQ(run("return {#KEYS, ARGV[1], redis.call('ping'), redis.call('echo', 'e')}"),
            "*4\r\n:0\r\n$1\r\nx\r\n+PONG\r\n$1\r\ne\r\n");
  EXPECT_TRUE(run("return redis.call('Get', 'k')").starts_with("-ERR 'get' needs a key, and this script has none"));
  EXPECT_TRUE(run("return redis.call('set', 'k', 'v')").starts_with("-ERR 'set' needs a key"));
}

TEST(RedisScript, EndsWithTheErrorOfACommand) {
  EXPECT_TRUE(
      RunScript("redis.call('set', 'k', 'x') redis.call('incr', 'k') return 1").starts_with("-ERR value is not"));
  EXPECT_TRUE(RunScript("redis.call('set', 'k', 'x') return redis.pcall('incr', 'k').err").starts_with("$"));
  EXPECT_TRUE(RunScript("return redis.call('get', 'other')").starts_with("-ERR a script may use KEYS[1] only"));
  EXPECT_TRUE(RunScript("return redis.call('mget', 'k', 'other')").starts_with("-ERR a script may use KEYS[1] only"));
  EXPECT_TRUE(RunScript("return redis.call('nonsense')").starts_with("-ERR unknown command"));
  EXPECT_TRUE(RunScript("return redis.call('" + std::string(kScriptCommand) + "', 'k', '')")
                  .starts_with("-ERR unknown command"));
  EXPECT_TRUE(RunScript("this is no Lua").starts_with("-ERR "));
}

TEST(RedisScript, NeedsTheRightsOfItsCommands) {
  const auto run = [](const std::string& command) {
    return RunScript("return redis.call(" + command + ")", "x", kScriptCommand, kMayGet | kMayDelete);
  };
  EXPECT_EQ(run("'set', 'k', 'v'"), "+OK\r\n");
  for (const char* command : {"'get', 'k'", "'del', 'k'", "'set', 'k', 'v', 'get'", "'incr', 'k'", "'getex', 'k'"}) {
    EXPECT_TRUE(run(command).starts_with("-NOPERM")) << command;
  }
}

TEST(RedisScript, GetsTheRepliesOfCommandsOfSeveralKeysAsAClientDoes) {
  EXPECT_EQ(RunScript("return {redis.call('msetnx', 'k', 'v'), redis.call('mget', 'k')}"),
            "*2\r\n:1\r\n*1\r\n$1\r\nv\r\n");
}

// Sends a thousand words at a time, each of which is `word` for another number i.
std::string AddInScript(KeyCopy* copy, const std::string& add, const std::string& word, const std::string& words) {
  const std::string text =
      "local t = {} for n = 0, ARGV[1] - 1, 1000 do for i = n + 1, n + 1000 do t[i - n] = " + word +
      " end redis.call('" + add + "', 'k', unpack(t)) end";
  const Result<Results> ran = copy->Run({{std::string(kScriptCommand), "k", text, words}});
  return ran ? RespOf(ran->replies) : ran.error().message;
}

TEST(RedisScript, AddsALimitedNumberOfFields) {
  for (const std::string add : {"sadd", "hset"}) {
    KeyCopy copy{.actor = {1}, .value_bytes_max = 50u << 20};
    EXPECT_NE(AddInScript(&copy, add, "i", "1e9").find("the limit is 170000"), std::string::npos) << add;
    EXPECT_EQ(copy.Do({{"exists", "k"}}), ":0\r\n") << add;
  }
}

TEST(RedisScript, AddsAsManyFieldsAsInTheFirstRelease) {
  KeyCopy texts{.actor = {1}, .value_bytes_max = 50u << 20}, restored = texts;
  EXPECT_EQ(AddInScript(&texts, "sadd", "'user:session:' .. i", "99000"), "$-1\r\n");
  Command add{"sadd", "k"};
  for (int i = 0; i < 200'000; ++i) add.push_back(std::to_string(i));
  const Bytes dump = restored.Run({add, {"dump", "k"}}).value().replies.back().text();
  const char* text =
      "redis.call('del', 'k') redis.call('restore', 'k', 0, ARGV[1]) return redis.call('expire', 'k', 9)";
  EXPECT_EQ(restored.Do({{std::string(kScriptCommand), "k", text, dump}}), ":1\r\n");
}

TEST(RedisScript, FieldsThatItRemovesAgainAreNotNew) {
  for (const std::string remove : {"'srem', 'k', unpack(t)", "'del', 'k'"}) {
    KeyCopy copy{.actor = {1}, .value_bytes_max = 50u << 20};
    const std::string text =
        "local t = {} for i = 1, 1000 do t[i] = i end for n = 1, 180 do redis.call('sadd', 'k', unpack(t)) "
        "redis.call(" +
        remove + ") end";
    EXPECT_EQ(copy.Do({{std::string(kScriptCommand), "k", text}}), "$-1\r\n") << remove;
  }
}

TEST(RedisScript, EnormousFloatsCountAsWork) {
  KeyCopy copy{{1}};
  copy.value_bytes_max = 10'000;
  copy.Do({{"set", "k", "1e4900"}});
  EXPECT_EQ(copy.Run(std::vector<Command>(100, {"incrbyfloat", "k", "1"})).error().code, Errc::kTooLarge);
}

// Each look at this clock takes 20 ms.
Duration SlowThreadTime() {
  static Duration used{0};
  return used += std::chrono::milliseconds(20);
}

Result<Results> RunSlowly(const std::string& text, size_t times) {
  ExecContext terms;
  terms.thread_time = SlowThreadTime;
  KeyState none({}, terms.now);
  return Run(std::vector<Command>(times, {std::string(kKeylessScriptCommand), "", text}), terms, &none);
}

TEST(RedisScript, EndsAtItsProcessorTimeWhateverWasCounted) {
  EXPECT_EQ(RespOf(RunSlowly("return 1", 1).value().replies), ":1\r\n");
  for (const char* text : {"pcall(function() for i = 1, 2e5 do end end) return 1", "table.insert({}, -1e5, 1)",
                           "for i = 1, 500 do redis.call('ping') end"}) {
    EXPECT_EQ(RunScript(text).find("too long"), std::string::npos) << text;
    EXPECT_NE(RespOf(RunSlowly(text, 1).value().replies).find("too long"), std::string::npos) << text;
  }
  const std::string blanks(2u << 20, ' ');
  EXPECT_FALSE(CheckScript(blanks));
  EXPECT_TRUE(CheckScript(blanks, SlowThreadTime));
}

TEST(RedisScript, TheProcessorTimeOfScriptsCountsForTheirStep) {
  EXPECT_EQ(RunSlowly("return 1", 200).error().code, Errc::kTooLarge);
}

// With a copy before each error this copies two terabytes.
TEST(RedisScript, CommandsFailBeforeTheyCopyAValue) {
  KeyCopy text{{1}}, hash{{1}};
  text.value_bytes_max = hash.value_bytes_max = 10u << 20;
  text.Do({{"set", "k", Bytes(10u << 20, 'x')}});
  hash.Do({{"hset", "k", "f", Bytes(9u << 20, 'x')}});
  EXPECT_TRUE(text.Do(std::vector<Command>(100'000, {"getex", "k", "ex", "0"})).starts_with("-ERR invalid expire"));
  EXPECT_TRUE(hash.Do(std::vector<Command>(100'000, {"hmget", "k", "f", "f"})).starts_with("-ERR the reply would"));
}

TEST(RedisCommands, ManyTinyFieldsNeedRoom) {
  EXPECT_EQ(BytesForManyFields(std::vector<Command>(1000, {"incr", "k"})), 0u);
  EXPECT_GT(BytesForManyFields({Command(10'000, "sadd")}), 2'000'000u);
  KeyCopy set{.actor = {1}, .value_bytes_max = 1u << 20};
  Command add{"sadd", "k"};
  for (int i = 0; i < 10'000; ++i) add.push_back(std::to_string(i));
  const Bytes dump = set.Run({add, {"dump", "k"}}, 2, 0).value().replies.back().text();
  EXPECT_EQ(BytesForManyFields({{"RESTORE", "k", "0", dump}}), BytesForFields(10'000));
}

TEST(RedisCommands, TheZerosOfSetrangeNeedRoom) {
  EXPECT_EQ(BytesOfPadding({{"SETRANGE", "k", "900", "x"}, {"setrange", "k", "70", "x"}}, 1000), 900u);
  EXPECT_EQ(BytesOfPadding({{"setrange", "k", "2000", "x"}, {"setrange", "k", "-1", "x"}}, 1000), 0u) << "refused";
}

TEST(RedisScript, ManyScriptsOfOneStepShareALimit) {
  KeyCopy copy{{1}};
  const Command endless{std::string(kScriptCommand), "k", "redis.call('incr', 'k') while true do end"};
  EXPECT_NE(copy.Run({endless}).error().message.find("too long"), std::string::npos);
  EXPECT_EQ(copy.Run(std::vector(1000, endless)).error().code, Errc::kTooLarge);
  EXPECT_EQ(copy.Get(), "$-1\r\n");
}

}  // namespace
}  // namespace dynamo::redis
