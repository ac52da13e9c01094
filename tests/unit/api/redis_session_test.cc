// What a Redis session answers to bytes, without a socket.
#include "node/api/redis_session.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <string>

#include "node/adapter/asio_clock.h"
#include "node/core/redis/lua/script.h"
#include "node/core/redis/resp_writer.h"
#include "tests/unit/api/fake_redis_handler.h"
#include "tests/unit/api/socket_fixture.h"
#include "tests/unit/api/stepped_clock.h"

namespace dynamo {
namespace {

using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class RedisSessionTest : public SocketTest {
 protected:
  RedisSessionTest() {
    limits_.object_bytes_max = 1u << 20;
    limits_.bodies = &bodies_;
    limits_.answers = &answers_;
    env_ = Env();
    env_.redis = &redis_;
    env_.scope = &scope_;
    env_.clock = &clock_;
    Connect();
  }

  void Connect() { session_ = std::make_unique<RedisSession>(&env_, &shard_, RedisPeer()); }

  static Async<> AnswerAll(RedisSession* session, std::string* all, bool* done) {
    for (Bytes more = co_await session->Answer(); !more.empty(); more = co_await session->Answer()) *all += more;
    *done = true;
  }
  static Async<> AnswerOnce(RedisSession* session, std::optional<Bytes>* replies) {
    *replies = co_await session->Answer();
  }
  std::string Ask(const std::string& bytes) {
    session_->Receive(bytes);
    std::string all;
    bool done = false;
    scope_.Spawn(AnswerAll(session_.get(), &all, &done));
    io_.restart();
    while (!done) io_.run_one();
    return all;
  }
  static std::string SetOf(const std::string& key, size_t bytes) {
    return fmt::format("*3\r\n$3\r\nSET\r\n${}\r\n{}\r\n${}\r\n{}\r\n", key.size(), key, bytes,
                       std::string(bytes, 'x'));
  }
  static std::string Repeated(const std::string& text, int times) {
    std::string all;
    for (; times > 0; --times) all += text;
    return all;
  }

  BodyBudget bodies_{4u << 20, &metrics_}, answers_{4u << 20, &metrics_};
  FakeRedisHandler redis_;
  Scope scope_{io_.get_executor()};
  AsioClock clock_{io_.get_executor()};
  RedisShard shard_{&metrics_, clock_.Now()};
  ApiEnv env_;
  std::unique_ptr<RedisSession> session_;
};

TEST_F(RedisSessionTest, APipelineRunsInItsOrder) {
  Ask("INCR a\r\nEXPIRE a 9\r\nSET b 1\r\nGET a\r\n");
  EXPECT_THAT(redis_.steps, ElementsAre("a:2", "b:1", "a:1"));
}

TEST_F(RedisSessionTest, OthersGetTheirTurnWithinAPipelineOfCostlyCommands) {
  size_t steps_before_other = 0;
  redis_.before_step = [&](const std::string& key) {
    if (key == "a") asio::post(io_, [&] { steps_before_other = redis_.steps.size(); });
    // The command computes.
    for (const TimePoint end = clock_.Now() + std::chrono::milliseconds(3); clock_.Now() < end;) continue;
    return Status();
  };
  Ask("GET a\r\nGET b\r\nGET c\r\nGET d\r\n");
  EXPECT_EQ(steps_before_other, 1u);
}

TEST_F(RedisSessionTest, ALongWordWaitsForRoomBeforeItArrives) {
  constexpr size_t kFirst = 60'000, kNext = 16'000;
  BodyReservation of_others(&bodies_);
  ASSERT_TRUE(of_others.Add(bodies_.bytes_max() - 200'000));
  const std::string set = SetOf("k", 500'000);
  EXPECT_EQ(Ask(set.substr(0, kFirst)), "");
  ASSERT_TRUE(session_->NeedsRoomFor(kNext));
  scope_.Spawn(session_->AwaitRoom(kNext));
  io_.restart();
  io_.poll();
  EXPECT_FALSE(session_->holds_memory());
  of_others.Free();
  while (!session_->holds_memory()) io_.run_one();
  EXPECT_EQ(Ask(set.substr(kFirst, kNext)), "");
  EXPECT_FALSE(of_others.Resize(bodies_.bytes_max() - 200'000));
  EXPECT_EQ(Ask(set.substr(kFirst + kNext)), "+OK\r\n");
  EXPECT_FALSE(session_->holds_memory());
}

TEST_F(RedisSessionTest, ARefusedCommandKeepsNoMemory) {
  BodyReservation of_others(&bodies_);
  ASSERT_TRUE(of_others.Add(bodies_.bytes_max() - 200'000));
  const std::string set = SetOf("k", 500'000);
  EXPECT_EQ(Ask(set.substr(0, 150'000)), "");
  EXPECT_THAT(Ask(set.substr(150'000, 150'000)), StartsWith("-TRYAGAIN"));
  EXPECT_TRUE(of_others.Resize(bodies_.bytes_max()));
}

TEST_F(RedisSessionTest, TheKeysOfCommandsShareALimit) {
  BodyBudget keys(350'000, &metrics_, /*wait_max=*/{});
  env_.limits.redis_keys = &keys;
  constexpr char kLimit[] = "350000 bytes, which follows from memory-budget-bytes";
  const std::string half = "EXISTS" + Repeated(" k", 501) + "\r\n";
  EXPECT_THAT(Ask("MGET" + Repeated(" k", 1001) + "\r\n"), HasSubstr(kLimit));
  EXPECT_THAT(Ask("MSET" + Repeated(" k v", 500) + "\r\n"), HasSubstr(kLimit));
  EXPECT_THAT(Ask("MULTI\r\nSET k v\r\n" + half + half + "EXEC\r\n"), HasSubstr(kLimit));
  EXPECT_THAT(redis_.steps, ElementsAre());
  EXPECT_EQ(Ask(half + half), ":0\r\n:0\r\n");
  BodyReservation of_another_client(&keys);
  ASSERT_TRUE(of_another_client.Add(200'000));
  EXPECT_THAT(Ask(half), StartsWith("-TRYAGAIN"));
}

TEST_F(RedisSessionTest, AReadOfAllFieldsEndsTheStepOfAPipeline) {
  Ask("SADD a 1\r\nSMEMBERS a\r\nTTL a\r\n");
  EXPECT_THAT(redis_.steps, ElementsAre("a:2", "a:1"));
}

TEST_F(RedisSessionTest, ATransactionHasOneStepForEachKeyInTheOrderOfTheirLastCommands) {
  const std::string replies =
      Ask("MULTI\r\nGET lock\r\nINCR data\r\nPING\r\nEVAL \"return redis.call('incr', KEYS[1])\" 1 data\r\nDEL lock\r\n"
          "SELECT 1\r\nGET data\r\nEXEC\r\n");
  EXPECT_THAT(replies, EndsWith("*7\r\n$-1\r\n:1\r\n+PONG\r\n:2\r\n:0\r\n+OK\r\n$-1\r\n"));
  EXPECT_THAT(redis_.steps, ElementsAre("data:2", "lock:2", "data:1"));
}

TEST_F(RedisSessionTest, WatchGuardsScriptsAndWhatFollowsACommandWithoutAKey) {
  Ask("WATCH k\r\n");
  redis_.CopyOf(redis::ObjectOf(0, "k")).Do({{"set", "k", "other"}});
  EXPECT_THAT(Ask("MULTI\r\nSELECT 0\r\nEVAL \"redis.call('set', KEYS[1], 1)\" 1 k\r\nEXEC\r\nGET k\r\n"),
              EndsWith("*-1\r\n$5\r\nother\r\n"));
  redis_.steps.clear();
  Ask("WATCH k\r\nMULTI\r\nTIME\r\nEVAL \"redis.call('set', KEYS[1], 1)\" 1 k\r\nINCR k\r\nEXEC\r\n");
  EXPECT_THAT(redis_.steps, ElementsAre("k:1", "k:3"));
}

TEST_F(RedisSessionTest, ExecChangesNothingIfTheClientHasReadAnOlderValueThanItWatches) {
  Ask("SET k old\r\n");
  redis::KeyCopy& copy = redis_.CopyOf(redis::ObjectOf(0, "k"));
  redis::KeyCopy lagging = copy;
  Ask("SET k new\r\nWATCH k\r\n");
  std::swap(copy, lagging);
  EXPECT_EQ(Ask("GET k\r\n"), "$3\r\nold\r\n");
  std::swap(copy, lagging);
  EXPECT_THAT(Ask("MULTI\r\nSET k from-old\r\nEXEC\r\n"), EndsWith("*-1\r\n"));
  EXPECT_THAT(Ask("WATCH k\r\nMGET k l\r\nMULTI\r\nSET k next\r\nEXEC\r\n"), EndsWith("*1\r\n+OK\r\n"));
}

TEST_F(RedisSessionTest, WaitCountsTheCopiesOfTheLastCommandThatHasChangedAKey) {
  EXPECT_THAT(Ask("SET k 1\r\nDEL absent\r\nWAIT 1 0\r\n"), EndsWith(":2\r\n"));
  for (const std::string command : {"COPY k l", "RENAME k m"}) {
    Connect();
    EXPECT_THAT(Ask(command + "\r\nWAIT 1 0\r\n"), EndsWith(":2\r\n")) << command;
  }
}

TEST_F(RedisSessionTest, ADrawOfAPipelineComesAfterTheStepThatAddsMembers) {
  Ask("SADD a 1 2 3\r\nSPOP a\r\nSPOP a\r\n");
  EXPECT_THAT(redis_.steps, ElementsAre("a:1", "a:2"));
}

TEST_F(RedisSessionTest, AFailedScriptFlushDoesNotSayThatNothingHasChanged) {
  listings_.pages = {Fail(Errc::kUnavailable, "no owner")};
  EXPECT_EQ(Ask("SCRIPT FLUSH\r\n"), "-ERR some of the scripts may be deleted: no owner\r\n");
}

TEST_F(RedisSessionTest, ScriptFlushRefusesAnUnknownOption) {
  EXPECT_THAT(Ask("SCRIPT FLUSH 0123abcd\r\n"), StartsWith("-ERR SCRIPT FLUSH only support"));
}

TEST_F(RedisSessionTest, ManyShortRepliesHoldMemoryUntilTheyAreSent) {
  const std::string word(100, 'x');
  Ask("MULTI\r\n" + Repeated("ECHO " + word + "\r\n", 6000));
  session_->Receive("EXEC\r\n");
  std::optional<Bytes> replies;
  scope_.Spawn(AnswerOnce(session_.get(), &replies));
  io_.restart();
  while (!replies) io_.run_one();
  EXPECT_GT(replies->size(), 6000 * word.size());
  EXPECT_TRUE(session_->holds_memory());
  Ask("");
  EXPECT_FALSE(session_->holds_memory());
}

TEST_F(RedisSessionTest, ATransactionThatWatchCannotGuardIsRefused) {
  EXPECT_THAT(Ask("SET k 1\r\nWATCH k\r\nMULTI\r\nSET l 1\r\nRENAME k m\r\nEXEC\r\nEXISTS l m\r\n"),
              EndsWith("from 'rename' on, see docs/redis.md\r\n:0\r\n"));
  EXPECT_THAT(Ask("WATCH l\r\nMULTI\r\nSET l 1\r\nRENAME k m\r\nEXEC\r\n"), EndsWith("*2\r\n+OK\r\n+OK\r\n"));
}

TEST_F(RedisSessionTest, ATransactionIsRefusedAfterWatchHasFailed) {
  const std::string transaction = "MULTI\r\nINCR k\r\nEXEC\r\n";
  EXPECT_THAT(Ask("WATCH k l\r\n" + transaction),
              HasSubstr("-EXECABORT Transaction discarded because WATCH has failed"));
  EXPECT_THAT(Ask("WATCH k\r\nWATCH l\r\nWATCH k\r\n" + transaction), HasSubstr("-EXECABORT"));
  redis_.before_step = [](const std::string& /*key*/) -> Status { return Fail(Errc::kUnavailable, "no quorum"); };
  Ask("WATCH k\r\n");
  redis_.before_step = nullptr;
  EXPECT_THAT(Ask(transaction), HasSubstr("no quorum"));
  EXPECT_THAT(Ask(transaction), EndsWith(":1\r\n"));
  EXPECT_THAT(Ask("WATCH k l\r\nUNWATCH\r\n" + transaction), EndsWith(":2\r\n"));
  EXPECT_THAT(Ask("WATCH k l\r\nWATCH k\r\n" + transaction), EndsWith(":3\r\n"));
}

TEST_F(RedisSessionTest, TheRepliesOfASlowPipelineAreSentInParts) {
  SteppedClock clock(io_.get_executor());
  env_.clock = &clock;
  redis_.before_step = [&](const std::string&) {
    clock.now += std::chrono::seconds(1);
    return Status();
  };
  session_->Receive("GET a\r\nGET b\r\nGET c\r\nGET d\r\n");
  std::optional<Bytes> replies;
  scope_.Spawn(AnswerOnce(session_.get(), &replies));
  while (!replies) io_.run_one();
  EXPECT_THAT(redis_.steps, ElementsAre("a:1", "b:1"));
  EXPECT_EQ(*replies + Ask(""), Repeated("$-1\r\n", 4));
}

TEST_F(RedisSessionTest, CompilationsAndScriptsWithoutAKeyShareTheRestOfTheShard) {
  SteppedClock clock(io_.get_executor());
  env_.clock = &clock;
  EXPECT_EQ(Ask("EVAL \"return 1\" 0\r\n"), ":1\r\n");
  for (const std::string& kind : {std::string("return 1"), redis::Sha1Hex("return 2")}) {
    const Clock::ThreadTime takes_long = [] {
      static Duration time{0};
      return time += 2 * LongSteps::kWaitMax;
    };
    redis_.long_steps().Measure(clock, takes_long, kind, [] {});
  }
  EXPECT_THAT(Ask("EVAL \"return 1\" 0\r\n"), StartsWith("-TRYAGAIN"));
  EXPECT_THAT(Ask("SCRIPT LOAD \"return 2\"\r\n"), StartsWith("-TRYAGAIN"));
  EXPECT_EQ(Ask("EVAL \"return 3\" 0\r\n"), ":3\r\n");
}

TEST_F(RedisSessionTest, AShortCompilationSaysNothingOfTheScriptsRuns) {
  Ask("SCRIPT LOAD \"return 0\"\r\nSCRIPT LOAD \"while true do end\"\r\n");
  EXPECT_TRUE(redis_.long_steps().MayBeLong({{std::string(redis::kScriptCommand), "key", "while true do end"}}));
}

// A hundred empty pages, each of which takes a second.
struct SlowListing : ListingHandler {
  explicit SlowListing(SteppedClock* stepped) : clock(stepped) {}
  Async<Result<NamePage>> List(ListRequest /*request*/) override {
    clock->now += std::chrono::seconds(1);
    co_return NamePage{{}, ++pages < 100, ""};
  }
  SteppedClock* clock;
  int pages = 0;
};

TEST_F(RedisSessionTest, ALongListingEndsOnceItsClientHasGone) {
  SteppedClock clock(io_.get_executor());
  env_.clock = &clock;
  SlowListing slow(&clock);
  env_.listings = &slow;
  session_ = std::make_unique<RedisSession>(&env_, &shard_, RedisPeer{"", false, [] { return true; }});
  for (const char* listing : {"KEYS *\r\n", "DBSIZE\r\n"}) {
    slow.pages = 0;
    EXPECT_THAT(Ask(listing), StartsWith("-ERR the listing has ended"));
    EXPECT_EQ(slow.pages, 6);
  }
}

TEST_F(RedisSessionTest, OthersGetTheirTurnWhileAReplyOfManyItemsIsWritten) {
  constexpr int kItems = 400'000;
  Ask("SADD s a\r\n");
  // Each turn of the other client asks for the next one.
  int turns = 0;
  bool answered = false;
  const std::function<void()> other = [&] {
    ++turns;
    if (!answered) asio::post(io_, other);
  };
  const auto turns_beside = [&](int items) {
    turns = 0;
    answered = false;
    asio::post(io_, other);
    EXPECT_THAT(Ask(fmt::format("MULTI\r\nSRANDMEMBER s -{}\r\nEXEC\r\n", items)),
                EndsWith(fmt::format("*1\r\n*{}\r\n", items) + Repeated("$1\r\na\r\n", items)));
    answered = true;
    io_.poll();
    return turns;
  };
  const int beside_few = turns_beside(2);
  EXPECT_GE(turns_beside(kItems), beside_few + 4);
}

TEST_F(RedisSessionTest, ATransactionOfManySlowStepsEndsAtItsTimeLimit) {
  SteppedClock clock(io_.get_executor());
  env_.clock = &clock;
  const auto steps_run = [&](int keys, Duration each) {
    redis_.steps.clear();
    redis_.before_step = [&](const std::string&) {
      clock.now += each;
      return Status();
    };
    std::string transaction = "MULTI\r\n";
    for (int i = 0; i < keys; ++i) transaction += fmt::format("INCR k{}\r\n", i);
    const std::string replies = Ask(transaction + "PING\r\nEXEC\r\n");
    EXPECT_THAT(replies, EndsWith(std::ssize(redis_.steps) == keys ? "+PONG\r\n" : "past its time limit\r\n"));
    return redis_.steps.size();
  };
  EXPECT_EQ(steps_run(3000, std::chrono::milliseconds(25)), 3000u);
  EXPECT_EQ(steps_run(3000, std::chrono::milliseconds(225)), 301u);
  EXPECT_EQ(steps_run(10, std::chrono::minutes(5)), 10u);
  session_ = std::make_unique<RedisSession>(&env_, &shard_, RedisPeer{"", false, [] { return true; }});
  EXPECT_EQ(steps_run(3000, std::chrono::milliseconds(25)), 2401u) << "its client has gone";
}

TEST_F(RedisSessionTest, ATransactionHasAtMost100CommandsThatListADatabase) {
  std::string transaction = "MULTI\r\nINCR k\r\n";
  for (int i = 0; i < 50; ++i) transaction += "DBSIZE\r\nKEYS x\r\n";
  for (const char* last : {"FLUSHDB\r\n", "RANDOMKEY\r\n", "SCAN 0\r\n"})
    EXPECT_THAT(Ask(transaction + last + "EXEC\r\n"), HasSubstr("-EXECABORT Transaction discarded: the limit is 100"));
  EXPECT_THAT(Ask(transaction + "EXEC\r\n"), HasSubstr("*101\r\n:1\r\n"));
}

TEST_F(RedisSessionTest, AnswersTheCommandAfterManyEmptyLines) {
  EXPECT_EQ(Ask(std::string(30'000, '\n') + "PING\r\n"), "+PONG\r\n");
}

TEST_F(RedisSessionTest, HelloRepeatsOnlyTheBeginningOfAWrongOption) {
  EXPECT_LT(Ask("HELLO 2 " + std::string(10'000, 'x') + "\r\n").size(), 200);
}

TEST_F(RedisSessionTest, ATransactionWithAWrongCommandRunsNone) {
  for (const char* wrong : {"NONSENSE", "GET", "EVAL x 2 a b", "MSETNX a 1 b 2"}) {
    EXPECT_THAT(Ask(fmt::format("MULTI\r\nSET k 1\r\n{}\r\nEXEC\r\n", wrong)), HasSubstr("-EXECABORT")) << wrong;
  }
  EXPECT_THAT(redis_.steps, ElementsAre());
}

TEST_F(RedisSessionTest, RenameLosesNoMemberThatIsAddedAllTheTime) {
  int added = 0;
  redis_.before_step = [&](const std::string& /*key*/) {
    redis_.CopyOf(redis::ObjectOf(0, "queue")).Do({{"sadd", "queue", std::to_string(++added)}});
    return Status();
  };
  EXPECT_EQ(Ask("RENAME queue taken\r\n"), "+OK\r\n");
  redis_.before_step = nullptr;
  EXPECT_THAT(Ask("SUNION queue taken\r\n"), StartsWith(fmt::format("*{}\r\n", added)));
  EXPECT_EQ(Ask("SINTER queue taken\r\n"), "*0\r\n");
}

TEST_F(RedisSessionTest, RenameMovesABusySetWithItsExpiry) {
  Ask("SADD queue first\r\nEXPIRE queue 100\r\n");
  int added = 1;
  redis_.before_step = [&](const std::string& key) {
    if (key == "queue") redis_.CopyOf(redis::ObjectOf(0, key)).Do({{"sadd", key, std::to_string(++added)}});
    return Status();
  };
  EXPECT_EQ(Ask("RENAME queue taken\r\n"), "+OK\r\n");
  redis_.before_step = nullptr;
  EXPECT_EQ(Ask("EXISTS queue\r\nSCARD taken\r\nTTL taken\r\n"), fmt::format(":0\r\n:{}\r\n:100\r\n", added));
}

TEST_F(RedisSessionTest, RenameCountsNoIncrementOfABusyFieldTwice) {
  int added = 0;
  redis_.before_step = [&](const std::string& key) {
    if (key != "counts") return Status();
    redis_.CopyOf(redis::ObjectOf(0, key)).Do({{"hincrby", key, "hits", "1"}});
    ++added;
    return Status();
  };
  EXPECT_EQ(Ask("RENAME counts taken\r\n"), "+OK\r\n");
  redis_.before_step = nullptr;
  EXPECT_EQ(Ask("EXISTS counts\r\nHINCRBY taken hits 0\r\n"), fmt::format(":0\r\n:{}\r\n", added));
}

TEST_F(RedisSessionTest, VerbatimStringsAndBigNumbersHaveTypesOnlyInResp3) {
  const std::string script = "EVAL \"return {{big_number='12'}, {verbatim_string={format='txt', string='a'}}}\" 0\r\n";
  EXPECT_EQ(Ask(script), "*2\r\n$2\r\n12\r\n$1\r\na\r\n");
  Ask("HELLO 3\r\n");
  const std::string typed = Ask(script);
  EXPECT_EQ(typed, "*2\r\n(12\r\n=5\r\ntxt:a\r\n");
  EXPECT_EQ(redis::ReadResp(typed),
            redis::Reply::Array().Add(redis::Reply::BigNumber("12")).Add(redis::Reply::Verbatim("a")));
  EXPECT_THAT(Ask("INFO cluster\r\n"), HasSubstr("\r\ntxt:# Cluster"));
  EXPECT_THAT(Ask("CLIENT INFO\r\n"), HasSubstr("\r\ntxt:id="));
}

TEST_F(RedisSessionTest, ClientInfoHasTheNumbersThatLibrariesRequire) {
  const std::string info = Ask("CLIENT INFO\r\n");
  for (const char* name : {" age=", " idle=", " multi=", " qbuf-free=", " tot-mem="})
    EXPECT_THAT(info, HasSubstr(name));
}

TEST_F(RedisSessionTest, RenameNxWritesItsTargetOnce) {
  int added = 0;
  redis_.before_step = [&](const std::string& key) {
    if (key == "queue") redis_.CopyOf(redis::ObjectOf(0, key)).Do({{"sadd", key, std::to_string(++added)}});
    return Status();
  };
  EXPECT_EQ(Ask("RENAMENX queue taken\r\n"), ":1\r\n");
  EXPECT_EQ(std::ranges::count_if(redis_.steps, [](const std::string& step) { return step.starts_with("taken"); }), 1);
}

TEST_F(RedisSessionTest, CommandsOfSeveralKeysShareTheKeysThatAShardRunsAtOnce) {
  SteppedClock clock(io_.get_executor());
  env_.clock = &clock;
  size_t most = 0;
  redis_.before_step = [&](const std::string&) {
    most = std::max(most, shard_.keys_at_once);
    return Status();
  };
  std::string command = "MSET";
  for (int i = 0; i < 200; ++i) command += fmt::format(" k{} v", i);
  for (const size_t of_others : {0, 500, 600}) {
    shard_.keys_at_once = of_others;
    EXPECT_EQ(Ask(command + "\r\n"), "+OK\r\n");
    EXPECT_EQ(most, std::max<size_t>(of_others, std::min<size_t>(of_others + 128, 512)));
    EXPECT_EQ(shard_.keys_at_once, of_others);
  }
}

TEST_F(RedisSessionTest, FewSlowKeysRunAtOnce) {
  SteppedClock clock(io_.get_executor());
  env_.clock = &clock;
  size_t most = 0;
  redis_.before_step = [&](const std::string&) {
    most = std::max(most, shard_.keys_at_once);
    clock.now += std::chrono::milliseconds(50);
    return Status();
  };
  std::string command = "EXISTS";
  for (int i = 0; i < 200; ++i) command += fmt::format(" k{}", i);
  EXPECT_EQ(Ask(command + "\r\n"), ":0\r\n");
  EXPECT_EQ(most, 20u);
}

TEST_F(RedisSessionTest, AnErrorOfOneKeyDoesNotSayThatNothingHasChanged) {
  redis_.before_step = [](const std::string& key) { return key == "a" ? Status() : Fail(Errc::kOverloaded, "busy"); };
  EXPECT_EQ(Ask("MSET a 1 b 2\r\n"), "-ERR some of the keys may have changed: busy\r\n");
  EXPECT_EQ(Ask("MSET b 1 c 2\r\n"), "-TRYAGAIN busy\r\n");
}

TEST_F(RedisSessionTest, AFailedReadDoesNotHaveTheCodeOfAWriteThatMayTakeEffect) {
  const std::pair<Errc, std::string> replies[] = {{Errc::kTimeout, "-IOERR timeout: why\r\n"},
                                                  {Errc::kQuorumUnmet, "-IOERR why\r\n"},
                                                  {Errc::kCorrupt, "-IOERR why\r\n"},
                                                  {Errc::kStorage, "-IOERR why\r\n"}};
  for (const auto& [code, reply] : replies) {
    redis_.before_step = [code](const std::string&) { return Fail(code, "why"); };
    for (const char* read : {"GET k\r\n", "SISMEMBER k m\r\n", "MGET k l\r\n", "COPY k l\r\n", "WATCH k\r\n"})
      EXPECT_EQ(Ask(read), reply) << read;
    EXPECT_THAT(Ask("SETNX k v\r\n"), StartsWith("-ERR "));
  }
}

TEST_F(RedisSessionTest, ManyValuesAreAnsweredInAPipelineAndRefusedInOneReply) {
  constexpr size_t kBytes = 400'000;
  std::string keys;
  for (int key = 0; key < 100; ++key) {
    Ask(SetOf(std::to_string(key), kBytes));
    keys += " " + std::to_string(key);
  }
  EXPECT_EQ(Ask(Repeated("GET 0\r\n", 100)).size(), 100 * (kBytes + 11));
  redis_.steps.clear();
  EXPECT_THAT(Ask("MGET" + keys + "\r\n"), StartsWith("-ERR the reply would exceed the limit of 4194304 bytes"));
  EXPECT_LT(redis_.steps.size(), 30u);
  EXPECT_THAT(Ask("MULTI\r\nSET 0 y GET NX\r\n" + Repeated("GET 0\r\n", 100) + "DEL 0\r\nEXEC\r\nEXISTS 0\r\n"),
              EndsWith("the commands have changed nothing\r\n:1\r\n"));
}

TEST_F(RedisSessionTest, APipelineKeepsNoRoomForWhatItsRepliesWereMadeOf) {
  Ask("SADD a 1 " + std::string(50'000, 'a') + "\r\n");
  Ask("SADD b 1 " + std::string(50'000, 'b') + "\r\n");
  EXPECT_EQ(Ask(Repeated("SINTER a b\r\n", 100)), Repeated("*1\r\n$1\r\n1\r\n", 100));
}

TEST_F(RedisSessionTest, LongNumbersCountTowardsTheReplyToATransaction) {
  std::string commands = "MULTI\r\n";
  for (int key = 0; key < 3000; ++key) commands += fmt::format("INCRBYFLOAT {} 1e2000\r\n", key);
  EXPECT_LT(Ask(commands + "EXEC\r\n").size(), answers_.bytes_max() * 5 / 4);
}

TEST_F(RedisSessionTest, AReadThatRepeatsAValueHasRoomBeforeItsReplyIsKept) {
  const std::string value(30'000, 'x');
  Ask("SADD s " + value + "\r\nHSET h f " + value + "\r\nSET k " + value + "\r\n");
  for (const std::string& read : {std::string("SRANDMEMBER s -100"), std::string("HRANDFIELD h -100 WITHVALUES"),
                                  "HMGET h" + Repeated(" f", 100), "MGET" + Repeated(" k", 100)}) {
    redis_.steps.clear();
    EXPECT_GT(Ask(read + "\r\n").size(), 100 * value.size()) << read;
    EXPECT_EQ(redis_.steps.size(), 2u) << read;
    BodyReservation others(&answers_);
    ASSERT_TRUE(others.Add(answers_.bytes_max() / 2));
    EXPECT_THAT(Ask(read + "\r\n"), StartsWith("-TRYAGAIN")) << read;
  }
}

TEST(RedisStep, CountsRepliesBeyondItsRoomWithoutKeepingThem) {
  redis::KeyCopy copy{.actor = {1}, .value_bytes_max = 2000};
  ASSERT_EQ(copy.Do({{"hset", "", "f", std::string(1000, 'x')}}), ":1\r\n");
  redis::KeyState key(copy.object, /*now=*/0);
  redis::Terms terms;
  terms.reply_bytes_max = 1500;
  const auto results = redis::Run({{"hmget", "", "f", "f"}, {"hget", "", "f"}}, terms, &key);
  ASSERT_TRUE(results);
  EXPECT_GE(results->bytes, 3000u);
  for (const redis::Reply& reply : results->replies) EXPECT_LT(reply.bytes(), 1000u);
}

TEST_F(RedisSessionTest, CommandInfoTakesAThousandNames) {
  EXPECT_THAT(Ask("COMMAND INFO" + Repeated(" get", 1000) + "\r\n"), StartsWith("*1000"));
  EXPECT_THAT(Ask("COMMAND INFO" + Repeated(" get", 1001) + "\r\n"), StartsWith("-ERR COMMAND INFO takes"));
  EXPECT_THAT(Ask("SCRIPT EXISTS" + Repeated(" a", 1001) + "\r\n"), StartsWith("-ERR SCRIPT EXISTS takes"));
}

TEST_F(RedisSessionTest, EachUseOfAScriptRenewsItsText) {
  const std::string sha = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";
  redis::KeyCopy& stored = redis_.CopyOf(redis::ObjectOf(redis::kScriptsDatabase, sha));
  const auto seconds_left = [&stored] { return stored.Run({{"ttl", ""}}).value().replies.front().number(); };
  stored.Do({{"set", "", "return 1", "ex", "100"}});
  Ask("EVAL \"return 1\" 0\r\n");
  EXPECT_GE(seconds_left(), 3600);
  EXPECT_EQ(Ask("EVALSHA " + sha + " 0\r\n"), ":1\r\n");
  EXPECT_GE(seconds_left(), 15 * 24 * 3600);
}

// The text is counted against the memory budget only once the command has it.
TEST_F(RedisSessionTest, AScriptIsRenewedBeforeItsTextIsRead) {
  const std::string sha = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";
  redis::KeyCopy& stored = redis_.CopyOf(redis::ObjectOf(redis::kScriptsDatabase, sha));
  stored.Do({{"set", "", "return 1", "ex", "100"}});
  int64_t seconds_at_last_step = 0;
  redis_.before_step = [&](const std::string& key) {
    if (key == sha) seconds_at_last_step = stored.Run({{"ttl", ""}}).value().replies.front().number();
    return Status();
  };
  EXPECT_EQ(Ask("EVALSHA " + sha + " 0\r\n"), ":1\r\n");
  EXPECT_GE(seconds_at_last_step, 15 * 24 * 3600);
}

TEST_F(RedisSessionTest, TimeIsThatOfCommandsAndNotOfTheHost) {
  EXPECT_THAT(Ask("TIME\r\n"), HasSubstr("\n1700000000\r"));
}

TEST_F(RedisSessionTest, OtherClientsHaveTurnsDuringALongTransaction) {
  std::string commands;
  for (int key = 0; key < 100; ++key) commands += fmt::format("INCR {}\r\n", key);
  std::optional<size_t> steps_before_the_other;
  redis_.before_step = [&](const std::string& key) {
    if (key == "0") asio::post(io_, [&] { steps_before_the_other = redis_.steps.size(); });
    return Status();
  };
  Ask("MULTI\r\n" + commands + "EXEC\r\n");
  EXPECT_THAT(steps_before_the_other, testing::Optional(testing::Lt(10u)));
}

TEST_F(RedisSessionTest, AWriteWhoseReplyHasNoRoomChangesNothing) {
  constexpr size_t kBytes = 400'000;
  for (const std::string command :
       {"GETDEL k", "GETSET k 1", "SET k 1 GET", "GET k\r\nDEL k", "MULTI\r\nGET k\r\nDEL k\r\nEXEC",
        "WATCH k\r\nMULTI\r\nGETDEL k\r\nEXEC", "EVAL \"return redis.call('getdel', KEYS[1])\" 1 k"}) {
    Ask(SetOf("k", kBytes));
    BodyReservation others(&answers_);
    ASSERT_TRUE(others.Add(answers_.bytes_max() - kBytes / 2));
    EXPECT_THAT(Ask(command + "\r\n"), HasSubstr("-TRYAGAIN")) << command;
    EXPECT_EQ(Ask("STRLEN k\r\n"), ":400000\r\n") << command;
    others.Free();
    EXPECT_GT(Ask(command + "\r\n").size(), kBytes) << command;
    EXPECT_NE(Ask("STRLEN k\r\n"), ":400000\r\n") << command;
  }
}

TEST_F(RedisSessionTest, AScriptDoesNotNeedTheOwnersOfItsText) {
  SteppedClock clock(io_.get_executor());
  env_.clock = &clock;
  const std::string run = "EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0\r\n";
  redis_.before_step = [](const std::string&) { return Fail(Errc::kQuorumUnmet, "too few"); };
  EXPECT_THAT(Ask(run), StartsWith("-NOSCRIPT"));
  EXPECT_EQ(Ask("EVAL \"return 1\" 0\r\n"), ":1\r\n");
  clock.now += std::chrono::minutes(5);
  EXPECT_EQ(Ask(run), ":1\r\n");

  const std::string sha = "7f923f79fe76194c868d7e1d0820de36700eb649";
  EXPECT_EQ(Ask("SCRIPT EXISTS " + sha + "\r\n"), "*1\r\n:0\r\n");
  EXPECT_EQ(Ask("SCRIPT LOAD \"return 2\"\r\n"), "$40\r\n" + sha + "\r\n");
  EXPECT_EQ(Ask("SCRIPT EXISTS " + sha + "\r\n"), "*1\r\n:1\r\n");
  redis_.before_step = nullptr;
  clock.now += std::chrono::minutes(5);
  EXPECT_EQ(Ask(run + "EVALSHA " + sha + " 0\r\n"), ":1\r\n:2\r\n") << "the owners are back, without the texts";
  EXPECT_EQ(Ask("SCRIPT EXISTS " + sha + "\r\n"), "*1\r\n:1\r\n");
}

TEST_F(RedisSessionTest, ANodeThatDoesNotServeCannotTellWhetherAScriptExists) {
  redis_.before_step = [](const std::string&) { return Fail(Errc::kUnavailable, "not joined"); };
  EXPECT_THAT(Ask("SCRIPT EXISTS " + std::string(40, 'a') + "\r\n"), HasSubstr("-CLUSTERDOWN not joined"));
}

TEST_F(RedisSessionTest, EvalGivesAnExpiryToATextOfTheFirstRelease) {
  auto& text = redis_.CopyOf(redis::ObjectOf(redis::kScriptsDatabase, redis::Sha1Hex("return 1")));
  text.Do({{"set", "", "return 1"}});
  Ask("EVAL \"return 1\" 0\r\n");
  EXPECT_NE(text.Do({{"ttl", ""}}), ":-1\r\n");
}

TEST_F(RedisSessionTest, AShardRunsItsTextAfterThatOfTheClusterHasExpired) {
  SteppedClock clock(io_.get_executor());
  env_.clock = &clock;
  const std::string sha = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";
  Ask("EVAL \"return 1\" 0\r\n");
  redis_.CopyOf(redis::ObjectOf(redis::kScriptsDatabase, sha)).Do({{"del", ""}});
  clock.now += std::chrono::hours(2);
  redis_.true_time += Duration(std::chrono::hours(2)).count();
  EXPECT_THAT(Ask("MULTI\r\nEVALSHA " + sha + " 0\r\nEXEC\r\n"), EndsWith("*1\r\n:1\r\n"));
}

TEST_F(RedisSessionTest, AScriptThatAnotherNodeHasFlushedIsGoneAfterAMinute) {
  SteppedClock clock(io_.get_executor());
  env_.clock = &clock;
  const std::string sha = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db", run = "EVALSHA " + sha + " 0\r\n";
  Ask("SCRIPT LOAD \"return 1\"\r\n");
  redis_.CopyOf(redis::ObjectOf(redis::kScriptsDatabase, sha)).Do({{"del", ""}});
  clock.now += std::chrono::minutes(5);
  redis_.before_step = [](const std::string&) { return Fail(Errc::kOverloaded, "overload"); };
  EXPECT_THAT(Ask(run), StartsWith("-TRYAGAIN"));
  redis_.before_step = nullptr;
  EXPECT_THAT(Ask(run), StartsWith("-NOSCRIPT"));
  redis_.before_step = [](const std::string&) { return Fail(Errc::kQuorumUnmet, "too few"); };
  EXPECT_THAT(Ask(run), StartsWith("-NOSCRIPT"));
}

TEST_F(RedisSessionTest, ScriptsOfATransactionAreLoadedAndFlushedInItsOrder) {
  const std::string run = "EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0\r\n";
  const std::string load = "SCRIPT LOAD \"return 1\"\r\n";
  Ask("WATCH k\r\nSET k 1\r\nMULTI\r\n" + load + "EXEC\r\n");
  EXPECT_THAT(Ask(run), StartsWith("-NOSCRIPT"));
  EXPECT_THAT(Ask("MULTI\r\nSCRIPT FLUSH\r\n" + load + run + "EXEC\r\n" + run), EndsWith(":1\r\n:1\r\n"));
  EXPECT_THAT(Ask("MULTI\r\n" + run + "SCRIPT FLUSH\r\n" + run + "EXEC\r\n"), HasSubstr(":1\r\n+OK\r\n-NOSCRIPT"));
}

TEST_F(RedisSessionTest, ATransactionIsOpenFromWatchToExec) {
  Ask("WATCH k\r\n");
  EXPECT_TRUE(session_->in_transaction());
  Ask("MULTI\r\nEXEC\r\n");
  EXPECT_FALSE(session_->in_transaction());
}

TEST_F(RedisSessionTest, ANodeThatWasRemovedFailsPing) {
  redis_.membership = Fail(Errc::kWrongCluster, "removed");
  EXPECT_EQ(Ask("PING\r\n"), "-ERR removed\r\n");
}

TEST_F(RedisSessionTest, ATransactionEndsAtTheMemoryBudget) {
  Ask("MULTI\r\n");
  std::string reply = "+QUEUED\r\n";
  for (int sent = 0; sent < 20 && reply == "+QUEUED\r\n"; ++sent) reply = Ask(SetOf("k", 1'000'000));
  EXPECT_THAT(reply, StartsWith("-ERR the transaction exceeds the limit of 4194304 bytes"));
  EXPECT_THAT(Ask("EXEC\r\n"), StartsWith("-EXECABORT"));
  EXPECT_EQ(Ask("EXISTS k\r\n"), ":0\r\n");
}

TEST_F(RedisSessionTest, CommandsBeforeAnErrorThatEndsTheSessionAreAnswered) {
  EXPECT_THAT(Ask("SET a 1\r\n" + SetOf("b", 1'100'000)),
              StartsWith("+OK\r\n-ERR Protocol error: invalid bulk length"));
  EXPECT_TRUE(session_->ended());
  Connect();
  for (int sent = 0; sent < 9; ++sent) session_->Receive(SetOf("k", 1'000'000));
  EXPECT_THAT(Ask(""), StartsWith(Repeated("+OK\r\n", 5) + "-ERR the commands that wait for their turn exceed"));
  EXPECT_TRUE(session_->ended());
}

TEST_F(RedisSessionTest, AnHttpRequestRunsNoCommand) {
  for (const char* method : {"POST", "PUT"}) {
    Connect();
    EXPECT_THAT(Ask(fmt::format("{} / HTTP/1.1\r\nHost: h\r\n\r\nSET k 1\r\n", method)), EndsWith("not HTTP\r\n"));
  }
  EXPECT_THAT(redis_.steps, ElementsAre());
}

TEST_F(RedisSessionTest, ScriptsAreCheckedAndExpire) {
  EXPECT_THAT(Ask("SCRIPT LOAD \"this is no lua\"\r\n"), StartsWith("-ERR"));
  Ask("EVAL \"return 1\" 0\r\n");
  const std::string sha = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";
  EXPECT_EQ(redis_.CopyOf(redis::ObjectOf(redis::kScriptsDatabase, sha)).Do({{"ttl", ""}}), ":3660\r\n")
      << "an hour, and the minute in which the shard does not store it again";
  EXPECT_EQ(Ask("EVALSHA " + sha + " 0\r\n"), ":1\r\n");
}

TEST_F(RedisSessionTest, AReadOnlyScriptCannotWrite) {
  EXPECT_THAT(Ask("EVAL_RO \"return redis.call('set', KEYS[1], 1)\" 1 k\r\n"), StartsWith("-ERR Write commands"));
}

TEST_F(RedisSessionTest, ACommandThatAScriptMissesIsNamedAndCounted) {
  EXPECT_THAT(Ask("EVAL \"return redis.call('zadd', KEYS[1])\" 1 k\r\n"), HasSubstr("'zadd'"));
  EXPECT_EQ(metrics_.counter("dynamo_redis_unsupported_total", "", {{"command", "zadd"}}).value(), 1u);
}

TEST_F(RedisSessionTest, MissingSubcommandsAndCommandsOfLaterVersionsAreCounted) {
  Ask("CLIENT Tracking on\r\nCONFIG SET a b\r\nSCRIPT DEBUG yes\r\nHEXPIRE h 1\r\nJSON.GET k\r\nCLIENT x\r\nx.y\r\n");
  std::vector<std::string> counted;
  for (const Metrics::Sample& sample : metrics_.Collect()) {
    if (sample.name == "dynamo_redis_unsupported_total") counted.push_back(sample.labels.begin()->second);
  }
  EXPECT_THAT(counted,
              ::testing::UnorderedElementsAre("client|tracking", "config|set", "script|debug", "hexpire", "json.*"));
}

TEST_F(RedisSessionTest, NeighboursThatPassALimitTogetherRunOneByOne) {
  for (const int count : {200, 1030}) {
    Ask("SET f 1e4000\r\n");
    const std::string one = Ask("INCRBYFLOAT f 1\r\n");
    EXPECT_TRUE(Ask(Repeated("INCRBYFLOAT f 1\r\n", count)) == Repeated(one, count)) << count;
  }
  const std::string replies =
      Ask("INCR n\r\n" + Repeated("INCRBYFLOAT f 1\r\n", 200) + "DEL f\r\nSELECT 1\r\nINCR n\r\n");
  EXPECT_TRUE(replies.ends_with("\r\n:1\r\n+OK\r\n:1\r\n"));
  EXPECT_EQ(replies.find('-'), std::string::npos);
  EXPECT_TRUE(session_->idle());
}

TEST_F(RedisSessionTest, LongRepliesOfAPipelineLeaveRoomForTheNext) {
  for (const char* key : {"a", "b"}) Ask(SetOf(key, 1'000'000));
  EXPECT_EQ(Ask(Repeated("GET a\r\n", 4) + "GET b\r\n").size(), 5 * 1'000'012u);
}

TEST_F(RedisSessionTest, ASetThatIsNamedManyTimesIsReadOnce) {
  Ask("SADD a 1 2\r\nSADD b 2 3\r\n");
  redis_.steps.clear();
  EXPECT_EQ(Ask("SUNION a" + Repeated(" b c", 50) + "\r\n"), "*3\r\n$1\r\n1\r\n$1\r\n2\r\n$1\r\n3\r\n");
  EXPECT_THAT(redis_.steps, ElementsAre("a:1", "b:1", "c:1"));
  EXPECT_EQ(Ask("SDIFF a b b\r\nSDIFF a b a a\r\nSINTER a b a b\r\n"), "*1\r\n$1\r\n1\r\n*0\r\n*1\r\n$1\r\n2\r\n");
  EXPECT_EQ(Ask("EXISTS a a a\r\n"), ":3\r\n");
}

TEST_F(RedisSessionTest, ACopyWaitsForRoomAndHoldsItUntilItIsWritten) {
  for (const std::string command : {"COPY from to REPLACE", "RENAME from to"}) {
    Ask(SetOf("from", 400'000));
    BodyReservation others(&answers_);
    ASSERT_TRUE(others.Add(answers_.bytes_max()));
    bool held = false;
    redis_.before_step = [&](const std::string& key) {
      if (key == "from" && others.bytes() > 0) asio::post(io_, [&] { others.Free(); });
      if (key == "to") held = others.bytes() == 0 && !BodyReservation(&answers_).Add(answers_.bytes_max());
      return Status();
    };
    EXPECT_THAT(Ask(command + "\r\n"), Not(StartsWith("-")));
    redis_.before_step = nullptr;
    EXPECT_TRUE(held) << command;
    EXPECT_TRUE(BodyReservation(&answers_).Add(answers_.bytes_max()));
  }
}

TEST_F(RedisSessionTest, EvalStoresAScriptThatAReaderHasRunBefore) {
  scope_.Spawn(shard_.scripts.OnEval(&env_, "return 1", /*stores=*/false));
  const std::string exists = "SCRIPT EXISTS e0e1f9fabfc9d4800c877a703b823ac0578ff8db\r\n";
  EXPECT_EQ(Ask(exists), "*1\r\n:0\r\n");
  EXPECT_EQ(Ask("EVAL \"return 1\" 0\r\n" + exists), ":1\r\n*1\r\n:1\r\n");
}

TEST_F(RedisSessionTest, AListingRefusesAPatternThatTakesTooManySteps) {
  struct Listings : ListingHandler {
    Async<Result<NamePage>> List(ListRequest /*request*/) override {
      NamePage page;
      page.names.push_back(redis::ObjectOf(0, std::string(4000, 'a')).key);
      co_return page;
    }
  } listings;
  env_.listings = &listings;
  EXPECT_THAT(Ask("KEYS *[" + std::string(8000, 'b') + "]c\r\n"), HasSubstr("the limit of 16000000 steps"));
  EXPECT_THAT(Ask("KEYS *a\r\n"), StartsWith("*1\r\n"));
}

TEST_F(RedisSessionTest, InfoKeepsTheLastCountsAndSaysThatCountingFails) {
  struct Listings : ListingHandler {
    Async<Result<NamePage>> List(ListRequest request) override {
      if (down) co_return Fail(Errc::kUnavailable, "no owner is up");
      NamePage page;
      if (request.bucket == redis::BucketOf(0)) page.names.push_back(redis::ObjectOf(0, "k").key);
      co_return page;
    }
    bool down = true;
  } listings;
  SteppedClock clock(io_.get_executor());
  env_.listings = &listings;
  env_.clock = &clock;
  EXPECT_THAT(Ask("INFO keyspace\r\n"), EndsWith("# Keyspace\r\nkeyspace_count_failed:1\r\n\r\n"));
  listings.down = false;
  EXPECT_THAT(Ask("INFO keyspace\r\n"), EndsWith("db0:keys=1,expires=0,avg_ttl=0\r\n\r\n"));
  listings.down = true;
  EXPECT_THAT(Ask("INFO keyspace\r\n"), EndsWith("db0:keys=1,expires=0,avg_ttl=0\r\nkeyspace_count_failed:1\r\n\r\n"));
}

TEST_F(RedisSessionTest, AStatusIsOneLine) {
  EXPECT_EQ(Ask("EVAL \"return redis.status_reply(ARGV[1])\" 0 \"a\\r\\n+b\"\r\n"), "+a  +b\r\n");
}

TEST_F(RedisSessionTest, InfoAndCommandHaveWhatToolsRead) {
  EXPECT_THAT(Ask("PING\r\nINFO stats\r\n"), HasSubstr("total_commands_processed:1\r\n"));
  const std::string memory = Ask("INFO Memory\r\n");
  EXPECT_THAT(memory, HasSubstr("maxmemory_policy:noeviction"));
  EXPECT_THAT(memory, Not(HasSubstr("redis_version")));
  EXPECT_THAT(Ask("COMMAND INFO rename\r\n"), StartsWith("*1\r\n*10\r\n$6\r\nrename\r\n:3\r\n"));
  EXPECT_EQ(Ask("COMMAND GETKEYS mset a 1 b 2\r\n"), "*2\r\n$1\r\na\r\n$1\r\nb\r\n");
  EXPECT_EQ(Ask("AUTH default old\r\n"), "+OK\r\n");
}

}  // namespace
}  // namespace dynamo
