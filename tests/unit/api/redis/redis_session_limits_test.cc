// How a Redis session keeps to the limits of memory and time, and lets other clients have their turn.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <string>

#include "node/core/redis/lua/script.h"
#include "tests/unit/api/redis/redis_session_fixture.h"
#include "tests/unit/api/stepped_clock.h"

namespace dynamo {
namespace {

using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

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

TEST_F(RedisSessionTest, OthersGetTheirTurnWhileTheKeysOfACommandAreGrouped) {
  const auto turns_before_the_step = [&](int keys) {
    redis_.steps.clear();
    int turns = 0;
    const std::function<void()> other = [&] {
      if (!redis_.steps.empty()) return;
      ++turns;
      asio::post(io_, other);
    };
    asio::post(io_, other);
    Ask("SUNION" + Repeated(" k", keys) + "\r\n");
    io_.restart();
    io_.poll();
    return turns;
  };
  EXPECT_GE(turns_before_the_step(30'000), turns_before_the_step(2) + 7);
}

TEST_F(RedisSessionTest, NeighboursOfManyWordsAreSeparateStepsAlsoIfTheyArriveTogether) {
  SteppedClock clock(io_.get_executor());
  env_.clock = &clock;
  Ask(Repeated("SADD s" + Repeated(" m", 2500) + "\r\n", 3) + Repeated("INCR n\r\n", 1000));
  EXPECT_THAT(redis_.steps, testing::ElementsAre("s:1", "s:1", "s:1", "n:1000"));
}

TEST_F(RedisSessionTest, TheWordsOfAnInlineCommandNeedRoom) {
  const std::string command = "SMISMEMBER s" + Repeated(" m", 30'000) + "\r\n";
  BodyReservation of_others(&request_memory_);
  ASSERT_TRUE(of_others.Resize(request_memory_.bytes_max()));
  EXPECT_THAT(Ask(command + "PING\r\n").substr(0, 100), testing::MatchesRegex("-TRYAGAIN.*PONG\r\n"));
  of_others.Free();
  EXPECT_TRUE(Ask(command).starts_with("*30000\r\n"));
}

TEST_F(RedisSessionTest, ALongWordWaitsForRoomBeforeItArrives) {
  constexpr size_t kFirst = 60'000, kNext = 16'000;
  BodyReservation of_others(&request_memory_);
  ASSERT_TRUE(of_others.Add(request_memory_.bytes_max() - 200'000));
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
  EXPECT_FALSE(of_others.Resize(request_memory_.bytes_max() - 200'000));
  EXPECT_EQ(Ask(set.substr(kFirst + kNext)), "+OK\r\n");
  EXPECT_FALSE(session_->holds_memory());
}

TEST_F(RedisSessionTest, ARefusedCommandKeepsNoMemory) {
  BodyReservation of_others(&request_memory_);
  ASSERT_TRUE(of_others.Add(request_memory_.bytes_max() - 200'000));
  const std::string set = SetOf("k", 500'000);
  EXPECT_EQ(Ask(set.substr(0, 150'000)), "");
  EXPECT_THAT(Ask(set.substr(150'000, 150'000)), StartsWith("-TRYAGAIN"));
  EXPECT_TRUE(of_others.Resize(request_memory_.bytes_max()));
}

TEST_F(RedisSessionTest, TheKeysOfCommandsShareALimit) {
  BodyBudget keys(402'000, &metrics_, /*wait_max=*/{});
  env_.limits.redis_key_memory = &keys;
  constexpr char kLimit[] = "402000 bytes, which follows from memory-budget-bytes";
  const std::string half = "EXISTS" + Repeated(" k", 501) + "\r\n";
  EXPECT_THAT(Ask("MGET" + Repeated(" k", 1001) + "\r\n"), HasSubstr(kLimit));
  EXPECT_THAT(Ask("MGET" + Repeated(" " + std::string(50, 'k'), 900) + "\r\n"), HasSubstr(kLimit));
  EXPECT_THAT(Ask("MSET" + Repeated(" k v", 502) + "\r\n"), HasSubstr(kLimit));
  EXPECT_THAT(Ask("MULTI\r\nSET k v\r\n" + half + half + "EXEC\r\n"), HasSubstr(kLimit));
  EXPECT_THAT(redis_.steps, ElementsAre());
  EXPECT_EQ(Ask(half + half), ":0\r\n:0\r\n");
  BodyReservation of_another_client(&keys);
  ASSERT_TRUE(of_another_client.Add(250'000));
  EXPECT_THAT(Ask(half), StartsWith("-TRYAGAIN"));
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

// Three pages of one key. The first one comes once the node has looked whether the client is still there.
struct ListingAfterALook : ListingHandler {
  explicit ListingAfterALook(Scope* scope) : looked(*scope) {}
  Async<Result<NamePage>> List(ListRequest /*request*/) override {
    if (pages == 0) co_await looked.Wait();
    co_return NamePage{{redis::ObjectOf(0, "k").key}, ++pages < 3, ""};
  }
  Event looked;
  int pages = 0;
};

TEST_F(RedisSessionTest, AFlushWaitsForALockedKeyAndGoesOnIfItStaysLocked) {
  for (const int refusals : {2, 100}) {
    ListingAfterALook listing(&scope_);
    env_.listings = &listing;
    int steps = 0;
    redis_.before_step = [&](const std::string& /*name*/) {
      return ++steps <= refusals ? Fail(Errc::kOverloaded, "locked") : Status();
    };
    const auto has_gone = [&] {
      listing.looked.Set();
      return false;
    };
    session_ = std::make_unique<RedisSession>(&env_, &shard_, RedisPeer{"", false, has_gone});
    EXPECT_THAT(Ask("FLUSHDB\r\n"), StartsWith(refusals == 2 ? "+OK" : "-ERR some of the keys may be deleted"));
    EXPECT_EQ(listing.pages, 3);
  }
}

TEST_F(RedisSessionTest, AFlushRunsToItsEndButKeepsWhatIsWrittenAfterItsClientHasGivenUp) {
  for (const bool is_written_again : {false, true}) {
    ListingAfterALook listing(&scope_);
    env_.listings = &listing;
    redis::KeyCopy& key = redis_.CopyOf(redis::ObjectOf(0, "k"));
    redis_.steps.clear();
    redis_.before_step = [&](const std::string& /*name*/) {
      // Each page has another key, under the same name.
      if (!is_written_again) key = {.actor = {1}, .now = redis_.true_time - 1'000'000};
      key.Do({{"set", "k", "value"}});
      return Status();
    };
    const auto has_gone = [&] {
      listing.looked.Set();
      return listing.pages >= 2;
    };
    session_ = std::make_unique<RedisSession>(&env_, &shard_, RedisPeer{"", false, has_gone});
    key.now = redis_.true_time;
    EXPECT_EQ(Ask("FLUSHDB\r\n"), "+OK\r\n");
    EXPECT_EQ(redis_.steps.size(), 3u);
    EXPECT_EQ(key.Get(), is_written_again ? "$5\r\nvalue\r\n" : "$-1\r\n");
  }
}

TEST_F(RedisSessionTest, AFlushDoesNothingIfItsClientHasGivenUpDuringAnEarlierCommand) {
  for (const char* commands : {"DBSIZE\r\nFLUSHDB\r\n", "MULTI\r\nDBSIZE\r\nFLUSHDB\r\nEXEC\r\n"}) {
    ListingAfterALook listing(&scope_);
    env_.listings = &listing;
    // DBSIZE does not look so early.
    const auto has_gone = [&] {
      listing.looked.Set();
      return listing.pages > 0;
    };
    session_ = std::make_unique<RedisSession>(&env_, &shard_, RedisPeer{"", false, has_gone});
    EXPECT_THAT(Ask(commands), HasSubstr("the client has closed"));
    EXPECT_THAT(redis_.steps, testing::IsEmpty());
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

TEST_F(RedisSessionTest, TheTimeLimitAlsoEndsKeysThatShareTheirLastCommand) {
  SteppedClock clock(io_.get_executor());
  env_.clock = &clock;
  redis_.before_step = [&](const std::string&) {
    clock.now += std::chrono::milliseconds(500);
    return Status();
  };
  session_ = std::make_unique<RedisSession>(&env_, &shard_, RedisPeer{"", false, [] { return true; }});
  std::string command = "MSET";
  for (int i = 0; i < 3000; ++i) command += fmt::format(" k{} v", i);
  EXPECT_THAT(Ask(command + "\r\n"), HasSubstr("some of the keys may have changed: not run"));
  EXPECT_EQ(redis_.steps.size(), 128u) << "the first multiple of 16 keys that takes more than a minute";
}

TEST_F(RedisSessionTest, ACommandHasAllOfManyKeysAndEachSetOnce) {
  Ask("SADD a 1 2\r\nSADD b 2\r\n");
  EXPECT_EQ(Ask("EXISTS" + Repeated(" a", 10'000) + "\r\n"), ":10000\r\n");
  redis_.steps.clear();
  EXPECT_EQ(Ask("SINTER" + Repeated(" a b", 5000) + "\r\n"), "*1\r\n$1\r\n2\r\n");
  EXPECT_THAT(redis_.steps, ElementsAre("a:2", "b:1"));
  EXPECT_THAT(Ask("MULTI\r\nSCARD a\r\nSDIFF a b b\r\nSDIFF a b a\r\nEXEC\r\n"),
              EndsWith(":2\r\n*1\r\n$1\r\n1\r\n*0\r\n"));
}

TEST_F(RedisSessionTest, ATransactionHasAtMost100CommandsThatListADatabase) {
  std::string transaction = "MULTI\r\nINCR k\r\n";
  for (int i = 0; i < 50; ++i) transaction += "DBSIZE\r\nKEYS x\r\n";
  for (const char* last : {"FLUSHDB\r\n", "RANDOMKEY\r\n", "SCAN 0\r\n"})
    EXPECT_THAT(Ask(transaction + last + "EXEC\r\n"), HasSubstr("-EXECABORT Transaction discarded: the limit is 100"));
  EXPECT_THAT(Ask(transaction + "EXEC\r\n"), HasSubstr("*101\r\n:1\r\n"));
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
  EXPECT_LT(Ask(commands + "EXEC\r\n").size(), response_memory_.bytes_max() * 5 / 4);
}

TEST_F(RedisSessionTest, AReadThatRepeatsAValueHasRoomBeforeItsReplyIsKept) {
  const std::string value(30'000, 'x');
  Ask("SADD s " + value + "\r\nHSET h f " + value + "\r\nSET k " + value + "\r\n");
  for (const std::string& read : {std::string("SRANDMEMBER s -100"), std::string("HRANDFIELD h -100 WITHVALUES"),
                                  "HMGET h" + Repeated(" f", 100), "MGET" + Repeated(" k", 100)}) {
    redis_.steps.clear();
    EXPECT_GT(Ask(read + "\r\n").size(), 100 * value.size()) << read;
    EXPECT_EQ(redis_.steps.size(), 2u) << read;
    BodyReservation others(&response_memory_);
    ASSERT_TRUE(others.Add(response_memory_.bytes_max() / 2));
    EXPECT_THAT(Ask(read + "\r\n"), StartsWith("-TRYAGAIN")) << read;
  }
}

TEST(RedisStep, CountsRepliesBeyondItsRoomWithoutKeepingThem) {
  redis::KeyCopy copy{.actor = {1}, .value_bytes_max = 2000};
  ASSERT_EQ(copy.Do({{"hset", "", "f", std::string(1000, 'x')}}), ":1\r\n");
  redis::KeyState key(copy.object, /*now=*/0);
  redis::ExecContext terms;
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
    BodyReservation others(&response_memory_);
    ASSERT_TRUE(others.Add(response_memory_.bytes_max() - kBytes / 2));
    EXPECT_THAT(Ask(command + "\r\n"), HasSubstr("-TRYAGAIN")) << command;
    EXPECT_EQ(Ask("STRLEN k\r\n"), ":400000\r\n") << command;
    others.Free();
    EXPECT_GT(Ask(command + "\r\n").size(), kBytes) << command;
    EXPECT_NE(Ask("STRLEN k\r\n"), ":400000\r\n") << command;
  }
}

TEST_F(RedisSessionTest, ATransactionEndsAtTheMemoryBudget) {
  Ask("MULTI\r\n");
  std::string reply = "+QUEUED\r\n";
  for (int sent = 0; sent < 20 && reply == "+QUEUED\r\n"; ++sent) reply = Ask(SetOf("k", 1'000'000));
  EXPECT_THAT(reply, StartsWith("-ERR the transaction exceeds the limit of 4194304 bytes"));
  EXPECT_THAT(Ask("EXEC\r\n"), StartsWith("-EXECABORT"));
  EXPECT_EQ(Ask("EXISTS k\r\n"), ":0\r\n");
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

TEST_F(RedisSessionTest, ARenameHoldsNoKeyWhileItWaitsForRoom) {
  Ask(SetOf("from", 400'000));
  BodyReservation others(&response_memory_);
  ASSERT_TRUE(others.Add(response_memory_.bytes_max()));
  redis_.steps.clear();
  redis_.before_step = [&](const std::string& /*key*/) {
    if (redis_.steps.back() == "from:release") asio::post(io_, [&] { others.Free(); });
    return Status();
  };
  EXPECT_EQ(Ask("RENAME from to\r\n"), "+OK\r\n");
  EXPECT_THAT(redis_.steps, ElementsAre("from:hold", "from:4", "from:release", "from:hold", "from:4", "to:1", "from:3",
                                        "from:release"));
}

TEST_F(RedisSessionTest, ACopyDoesNotWaitForTheRoomThatTheRepliesOfItsTransactionHold) {
  Ask(SetOf("from", 1'000'000));
  const std::string reads = Repeated("GET from\r\n", response_memory_.bytes_max() / 1'000'000);
  for (const std::string command : {"COPY from to", "RENAME from to"}) {
    const std::string replies = Ask("MULTI\r\n" + reads + command + "\r\nEXEC\r\n");
    EXPECT_THAT(replies.substr(replies.size() - 200), HasSubstr("the value and the earlier replies would exceed"));
    EXPECT_EQ(Ask("EXISTS from to\r\n"), ":1\r\n");
  }
}

TEST_F(RedisSessionTest, ACopyWaitsForRoomAndHoldsItUntilItIsWritten) {
  for (const std::string command : {"COPY from to REPLACE", "RENAME from to"}) {
    Ask(SetOf("from", 400'000));
    BodyReservation others(&response_memory_);
    ASSERT_TRUE(others.Add(response_memory_.bytes_max()));
    bool held = false;
    redis_.before_step = [&](const std::string& key) {
      if (key == "from" && others.bytes() > 0) asio::post(io_, [&] { others.Free(); });
      const bool writes = key == "to" && redis_.steps.back() != "to:hold" && redis_.steps.back() != "to:release";
      if (writes) held = others.bytes() == 0 && !BodyReservation(&response_memory_).Add(response_memory_.bytes_max());
      return Status();
    };
    EXPECT_THAT(Ask(command + "\r\n"), Not(StartsWith("-")));
    redis_.before_step = nullptr;
    EXPECT_TRUE(held) << command;
    EXPECT_TRUE(BodyReservation(&response_memory_).Add(response_memory_.bytes_max()));
  }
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

}  // namespace
}  // namespace dynamo
