// What a Redis session answers to bytes, without a socket.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "node/core/redis/lua/script.h"
#include "node/core/redis/resp_writer.h"
#include "tests/unit/api/redis/redis_session_fixture.h"
#include "tests/unit/api/stepped_clock.h"

namespace dynamo {
namespace {

using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

TEST_F(RedisSessionTest, APipelineRunsInItsOrder) {
  Ask("INCR a\r\nEXPIRE a 9\r\nSET b 1\r\nGET a\r\n");
  EXPECT_THAT(redis_.steps, ElementsAre("a:2", "b:1", "a:1"));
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
  // The first step only tries whether the key can be written.
  EXPECT_THAT(redis_.steps, ElementsAre("lock:2", "data:2", "lock:2", "data:1"));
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

TEST_F(RedisSessionTest, ATransactionThatWatchCannotGuardIsRefused) {
  EXPECT_THAT(Ask("SET k 1\r\nWATCH k\r\nMULTI\r\nSET l 1\r\nRENAME k m\r\nEXEC\r\nEXISTS l m\r\n"),
              EndsWith("from 'rename' on, see docs/redis.md\r\n:0\r\n"));
  EXPECT_THAT(Ask("WATCH l\r\nMULTI\r\nSET l 1\r\nRENAME k m\r\nEXEC\r\n"), EndsWith("*2\r\n+OK\r\n+OK\r\n"));
}

TEST_F(RedisSessionTest, AWatchedKeyCanBeCopiedToItsNameInAnotherDatabase) {
  EXPECT_THAT(Ask("SET k 1\r\nWATCH k\r\nMULTI\r\nCOPY k k DB 1\r\nEXEC\r\n"), EndsWith("*1\r\n:1\r\n"));
  EXPECT_THAT(Ask("WATCH k\r\nMULTI\r\nSELECT 1\r\nCOPY k k DB 0 REPLACE\r\nEXEC\r\n"), HasSubstr("-EXECABORT"));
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
  EXPECT_THAT(Ask("WATCH " + std::string(5000, 'k') + "\r\n" + transaction), HasSubstr("-EXECABORT"));
}

TEST_F(RedisSessionTest, ACursorMayBeEmptyOrHaveLeadingZeros) {
  Ask("SADD s m\r\n");
  for (const char* cursor : {"\"\"", "00", "+0"})
    EXPECT_EQ(Ask(fmt::format("SSCAN s {}\r\n", cursor)), Ask("SSCAN s 0\r\n")) << cursor;
  for (const char* cursor : {"\" 0\"", "0x", "1e3", "+", "18446744073709551616"})
    EXPECT_EQ(Ask(fmt::format("SSCAN s {}\r\n", cursor)), "-ERR invalid cursor\r\n") << cursor;
  // The options are checked after the cursor.
  EXPECT_EQ(Ask("SCAN \"\" COUNT\r\n"), "-ERR syntax error\r\n");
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

TEST_F(RedisSessionTest, AWrongSubcommandOrControlCommandDiscardsTheTransaction) {
  for (const char* wrong :
       {"SCRIPT LOAD", "SCRIPT LAOD x", "CLIENT SETNAME", "CONFIG GET", "WATCH", "DISCARD x", "MULTI x"})
    EXPECT_THAT(Ask(fmt::format("MULTI\r\nINCR k\r\n{}\r\nEXEC\r\n", wrong)), HasSubstr("-EXECABORT")) << wrong;
  EXPECT_THAT(redis_.steps, ElementsAre());
  EXPECT_EQ(Ask("script LOAD\r\n"), "-ERR wrong number of arguments for 'script|load' command\r\n");
}

TEST_F(RedisSessionTest, AnExecThatIsRefusedEndsTheTransaction) {
  EXPECT_THAT(Ask("MULTI\r\nSET k v\r\nEXEC now\r\nEXISTS k\r\n"), EndsWith(" command\r\n:0\r\n"));
}

// The fake handler holds no key.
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

TEST_F(RedisSessionTest, ARenameThatMovesNothingReleasesBothKeys) {
  EXPECT_EQ(Ask("RENAME z a\r\n"), "-ERR no such key\r\n");
  EXPECT_THAT(redis_.steps, ElementsAre("a:hold", "z:hold", "z:4", "a:release", "z:release"));
  redis_.steps.clear();
  redis_.before_step = [](const std::string&) { return Fail(Errc::kReadOnly, "full"); };
  EXPECT_EQ(Ask("RENAME a z\r\n"), "-OOM full\r\n");
  EXPECT_THAT(redis_.steps, ElementsAre("a:hold", "a:release"));
}

TEST_F(RedisSessionTest, ARenameWhoseDeletionIsRefusedReleasesItsSource) {
  Ask("SET a 1\r\n");
  redis_.steps.clear();
  redis_.before_step = [&](const std::string& /*key*/) {
    return redis_.steps.back() == "a:3" ? Fail(Errc::kOverloaded, "busy") : Status();
  };
  EXPECT_THAT(Ask("RENAME a z\r\n"), HasSubstr("both keys are there"));
  EXPECT_THAT(redis_.steps, ElementsAre("a:hold", "a:4", "z:1", "a:3", "a:release"));
}

TEST_F(RedisSessionTest, ATransactionWritesNothingAfterAStepThatHasFailed) {
  Ask("SADD a member\r\n");
  for (const char* first : {"RENAME a down", "RENAMENX a down", "COPY a down", "SADD down member", "SUNION down up"}) {
    for (const char* then : {"DEL a", "SREM a member", "RENAME a up", "COPY a up", "FLUSHDB"}) {
      for (const bool from_the_start : {true, false}) {
        redis_.before_step = [&](const std::string& key) {
          const bool fails = key == "down" && (from_the_start || redis_.steps.back() != "down:hold");
          return fails ? Fail(Errc::kTimeout, "") : Status();
        };
        EXPECT_THAT(Ask(fmt::format("MULTI\r\n{}\r\n{}\r\nEXISTS other\r\nEXEC\r\n", first, then)),
                    HasSubstr("\r\n-ERR not run: another command of the transaction has failed\r\n:0\r\n"))
            << first << ", " << then;
        EXPECT_EQ(Ask("EXISTS a up\r\n"), ":1\r\n");
      }
    }
  }
}

TEST_F(RedisSessionTest, AMoveWhoseDeletionRunsFirstDeletesNothingWhileItsTargetIsDown) {
  Ask("SET old v\r\n");
  redis_.before_step = [](const std::string& key) {
    return key == "new" ? Fail(Errc::kQuorumUnmet, "down") : Status();
  };
  for (const char* move :
       {"MULTI\r\nHSET new f v\r\nDEL old\r\nEXPIRE new 9", "WATCH old\r\nMULTI\r\nHSET new f v\r\nDEL old",
        "MULTI\r\nHSET new f v\r\nEXPIRE old 0\r\nHLEN new", "WATCH old\r\nMULTI\r\nSET new v\r\nDEL old",
        "MULTI\r\nHSET new f v\r\nDEL old\r\nEXISTS new old",
        "MULTI\r\nSET old w\r\nHSET new f v\r\nEXPIRE old 0\r\nEXPIRE new 9"}) {
    EXPECT_THAT(Ask(std::string(move) + "\r\nEXEC\r\n"), HasSubstr("-CLUSTERDOWN down")) << move;
    EXPECT_EQ(Ask("EXISTS old\r\n"), ":1\r\n") << move;
  }
}

TEST_F(RedisSessionTest, AKeyThatIsTriedBeforehandDoesNotSayThatAWriteMayTakeEffect) {
  redis_.before_step = [](const std::string& key) {
    return key == "new" ? Fail({Errc::kTimeout, "timeout", Effect::kPossible}) : Status();
  };
  EXPECT_THAT(Ask("MULTI\r\nHSET new f v\r\nDEL old\r\nEXPIRE new 9\r\nEXEC\r\n"),
              HasSubstr("-CLUSTERDOWN timeout\r\n"));
}

TEST_F(RedisSessionTest, NoKeyIsDeletedWhoseValueAFailedReadOfSeveralKeysWouldDrop) {
  std::string keys;
  for (int i = 0; i < 6; ++i) {
    keys += fmt::format(" k{}", i);
    Ask(SetOf(fmt::format("k{}", i), 1'000'000));
  }
  EXPECT_THAT(Ask("MULTI\r\nMGET" + keys + "\r\nDEL" + keys + "\r\nEXEC\r\n"), HasSubstr("the reply would exceed"));
  redis_.before_step = [](const std::string& key) { return key == "down" ? Fail(Errc::kQuorumUnmet, "") : Status(); };
  Ask("MULTI\r\nMGET k0 down\r\nDEL k0\r\nSET down 0\r\nEXEC\r\n");
  EXPECT_EQ(Ask("EXISTS" + keys + "\r\n"), ":6\r\n");
  // The room that is taken beforehand is not taken again.
  EXPECT_THAT(Ask("MULTI\r\nMGET k0 k1 k2\r\nDEL k0 k1 k2\r\nEXEC\r\n"), testing::EndsWith("x\r\n:3\r\n"));
  // Values that are replaced first need no room.
  std::string replacements;
  for (int i = 0; i < 6; ++i) {
    Ask(SetOf(fmt::format("k{}", i), 1'000'000));
    replacements += fmt::format("SET k{} v\r\n", i);
  }
  EXPECT_THAT(Ask("MULTI\r\n" + replacements + "MGET" + keys + "\r\nEXEC\r\n"), testing::EndsWith("\r\nv\r\n"));
}

TEST_F(RedisSessionTest, TheWritesOfAKeyDoNothingIfOneFollowsAScriptThatHasPassedALimit) {
  Ask("SET k 1\r\n");
  EXPECT_THAT(Ask("MULTI\r\nINCR k\r\nEVAL \"while 1 do end\" 1 k\r\nDEL k\r\nEXEC\r\n"),
              HasSubstr("have changed nothing: the script runs for too long"));
  EXPECT_EQ(Ask("GET k\r\n"), "$1\r\n1\r\n");
}

TEST_F(RedisSessionTest, AScriptsOwnErrorStopsNothingWhateverItSays) {
  for (const std::string script : {"return redis.error_reply('out of range: the limit is 9 (object-bytes-max)')",
                                   "redis.pcall('setrange', KEYS[1], 9999999, 'x') return 0"}) {
    EXPECT_THAT(Ask("MULTI\r\nEVAL \"" + script + "\" 1 k\r\nSET k 1\r\nSET l 1\r\nEXEC\r\n"),
                EndsWith("+OK\r\n+OK\r\n"));
  }
}

TEST_F(RedisSessionTest, EachLimitOfAScriptStopsTheLaterWrites) {
  for (const std::string script :
       {"return redis.call('setrange', KEYS[1], 9999999, 'x')", "return redis.call('srandmember', KEYS[1], -9999999)",
        "return string.rep('x', 9000000)", "local t = {} t[1] = t return t",
        "return cmsgpack.unpack(string.rep(string.char(145), 2000))"}) {
    EXPECT_THAT(Ask("MULTI\r\nEVAL \"" + script + "\" 1 k\r\nSET l 1\r\nEXEC\r\n"), HasSubstr("-ERR not run"))
        << script;
    EXPECT_EQ(Ask("EXISTS l\r\n"), ":0\r\n") << script;
  }
}

TEST_F(RedisSessionTest, KeysThatRunInTheOrderOfTheirCommandsAreNotTriedBeforehand) {
  Ask("MULTI\r\nHSET a f v\r\nEXPIRE a 9\r\nSADD b m\r\nEXPIRE b 9\r\nMSET c 1 d 2\r\nMGET e f\r\nEXEC\r\n");
  EXPECT_THAT(redis_.steps, ElementsAre("a:2", "b:2", "c:1", "d:1", "e:1", "f:1"));
}

TEST_F(RedisSessionTest, ATransactionWritesNoOtherKeyAfterACommandHasPassedALimit) {
  const std::string half(600'000, 'x');
  Ask("SET old v\r\n" + SetOf("text", half.size()));
  const std::string fill = fmt::format("*4\r\n$4\r\nHSET\r\n$4\r\nhash\r\n$1\r\n?\r\n${}\r\n{}\r\n", half.size(), half);
  Ask(fill);
  for (const std::string& first :
       {std::string(fill).replace(fill.find('?'), 1, "f"), std::string("SETRANGE text 2000000 x\r\n"),
        std::string("EVAL \"while 1 do end\" 1 k\r\n"), std::string("EVAL \"return ('x'):rep(2^24)\" 1 k\r\n")}) {
    EXPECT_THAT(Ask("MULTI\r\n" + first + "DEL old\r\nEXEC\r\n"), HasSubstr("-ERR not run")) << first.substr(0, 30);
  }
}

TEST_F(RedisSessionTest, ATransactionGoesOnAfterTheErrorsOfRedis) {
  Ask("SET text v\r\n");
  for (const char* first : {"RENAME none a", "COPY a a", "COPY a b DB 99", "COPY a b DB x", "COPY a b c", "SCAN x",
                            "SCAN 0 COUNT x", "FLUSHDB NOW", "SADD text member"}) {
    EXPECT_THAT(Ask(fmt::format("MULTI\r\n{}\r\nSET later 1\r\nEXEC\r\n", first)), testing::EndsWith("\r\n+OK\r\n"))
        << first;
  }
}

TEST_F(RedisSessionTest, ATransactionHoldsTheKeysThatItWritesAroundARenameOrCopy) {
  // "+a" for a hold, "-a" for its end.
  const auto holds = [&](const std::string& commands) {
    redis_.steps.clear();
    Ask("MULTI\r\n" + commands + "\r\nEXEC\r\n");
    std::string all;
    for (const std::string& step : redis_.steps) {
      if (step.ends_with("hold")) all += "+" + step.substr(0, step.find(':'));
      if (step.ends_with("release")) all += "-" + step.substr(0, step.find(':'));
    }
    return all;
  };
  EXPECT_EQ(holds("SET a 1\r\nSET b 1\r\nCOPY c d"), "+d-d");
  EXPECT_EQ(holds("SET x 1\r\nRENAME a b\r\nSET y 1\r\nRENAME c d"), "+a-a+c-c");
  EXPECT_EQ(holds("RENAME c d\r\nGET x\r\nRENAME a b\r\nSET c 0\r\nSET a 0\r\nSET y 0"), "+a+b+c+d-a-b-c-d");
  EXPECT_EQ(holds("SADD c 1\r\nCOPY c d\r\nDEL c"), "+c+d-c-d");
  EXPECT_EQ(holds("RENAME a b\r\nSET a 0\r\nDBSIZE\r\nSET a 1"), "+a+b-a-b");
  std::string many = "MSET";
  for (int i = 0; i < 255; ++i) many += fmt::format(" k{} v", i);
  EXPECT_EQ(holds("RENAME a b\r\nSET a 0\r\nRENAME c d\r\n" + many + "\r\nSET c 0\r\nGET a"), "+a+b-a-b+c-c");
  // A step that fails leaves no hold behind.
  redis_.before_step = [&](const std::string&) {
    return redis_.steps.back() == "a:2" ? Fail(Errc::kTooLarge, "") : Status();
  };
  EXPECT_EQ(holds("RENAME a b\r\nSET a 0"), "+a+b-a-b");
}

TEST_F(RedisSessionTest, TheStepOfTheWatchedKeyIsTheFirstAfterTheHolds) {
  Ask("SET a 1\r\nWATCH w\r\n");
  redis_.steps.clear();
  Ask("MULTI\r\nSET w 1\r\nSET x 1\r\nSET a 2\r\nGET w\r\nRENAME a b\r\nEXEC\r\n");
  redis_.steps.resize(5);
  EXPECT_THAT(redis_.steps, ElementsAre("a:hold", "b:hold", "w:hold", "x:hold", "w:4"));
}

TEST_F(RedisSessionTest, AWatchedKeyIsHeldUntilItsLastRead) {
  const auto steps = [&](const std::string& commands) {
    Ask("SET w 1\r\nSET a 1\r\nWATCH w\r\n");
    redis_.steps.clear();
    Ask("MULTI\r\n" + commands + "\r\nEXEC\r\n");
    return redis_.steps;
  };
  EXPECT_THAT(steps("COPY w x"), ElementsAre("w:hold", "w:1", "w:4", "x:1", "w:release"));
  EXPECT_THAT(steps("COPY w a DB 1"), ElementsAre("w:hold", "w:1", "w:4", "a:1", "w:release"));
  EXPECT_THAT(steps("COPY a b\r\nGET w"),
              ElementsAre("b:hold", "w:hold", "w:1", "a:4", "b:2", "w:1", "b:release", "w:release"));
  std::string many_keys = "MSET x 1";
  for (int i = 0; i < 300; ++i) many_keys += " k" + std::to_string(i) + " 1";
  for (const std::string& later : {std::string("DBSIZE"), many_keys}) {
    for (const char* copy : {"COPY w x\r\n", "DEL x\r\nCOPY w x\r\n"}) {
      const auto of_w = [&](const char* last) {
        std::vector<std::string> found = steps(copy + later + last);
        std::erase_if(found, [](const std::string& step) { return !step.starts_with("w:"); });
        return found;
      };
      SCOPED_TRACE(copy + later.substr(0, 6));
      EXPECT_THAT(of_w("\r\nGET x"), ElementsAre("w:hold", "w:1", "w:4", "w:release"));
      EXPECT_THAT(of_w("\r\nGET w"), ElementsAre("w:hold", "w:1", "w:4", "w:release", "w:1"));
    }
  }
  Ask("SELECT 1\r\n");
  EXPECT_THAT(steps("COPY w w DB 0"), testing::Contains("w:hold").Times(2));
}

// Otherwise it could put an older value over the copy of another client.
TEST_F(RedisSessionTest, ACopyHoldsItsTargetWhileItReadsTheSource) {
  Ask("SET a 1\r\n");
  redis_.steps.clear();
  EXPECT_EQ(Ask("COPY a b REPLACE\r\n"), ":1\r\n");
  EXPECT_THAT(redis_.steps, ElementsAre("b:hold", "a:4", "b:2", "b:release"));
}

TEST_F(RedisSessionTest, AScriptAtItsLimitChangesNothingUnderAHold) {
  Ask("SET a old\r\nMULTI\r\nRENAME a k\r\nEVAL \"redis.call('set', KEYS[1], 'half') while 1 do end\" 1 k\r\nEXEC\r\n");
  EXPECT_EQ(Ask("GET k\r\n"), "$3\r\nold\r\n");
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

TEST_F(RedisSessionTest, ARefusalOfOneKeyDoesNotHideTheChangeOfAnother) {
  redis_.before_step = [](const std::string& key) {
    return key == "a" ? Status() : Fail({Errc::kUnavailable, "no majority", Effect::kNone});
  };
  for (const char* command : {"MSET a 1 b 2\r\n", "DEL a b\r\n", "MSET b 2 a 1\r\n"})
    EXPECT_EQ(Ask(command), "-ERR some of the keys may have changed: no majority\r\n") << command;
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

TEST_F(RedisSessionTest, ATextThatIsTooLongForAScriptGetsNoNameAndDoesNotCompile) {
  const std::string text(redis::kScriptWorkMax + 1, ' ');
  EXPECT_EQ(RedisScripts::ShaOf(text), std::nullopt);
  EXPECT_THAT(redis::CheckScript(text).value_or(redis::Reply()).text(), HasSubstr("runs for too long"));
}

TEST_F(RedisSessionTest, ScriptsOfATransactionAreLoadedAndFlushedInItsOrder) {
  const std::string run = "EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0\r\n";
  const std::string load = "SCRIPT LOAD \"return 1\"\r\n";
  Ask("WATCH k\r\nSET k 1\r\nMULTI\r\n" + load + "EXEC\r\n");
  EXPECT_THAT(Ask(run), StartsWith("-NOSCRIPT"));
  EXPECT_THAT(Ask("MULTI\r\nSCRIPT FLUSH\r\n" + load + run + "EXEC\r\n" + run), EndsWith(":1\r\n:1\r\n"));
  EXPECT_THAT(Ask("MULTI\r\n" + run + "SCRIPT FLUSH\r\n" + run + "EXEC\r\n"), HasSubstr(":1\r\n+OK\r\n-NOSCRIPT"));
  EXPECT_THAT(Ask("MULTI\r\nSCRIPT FLUSH\r\nEVAL \"return 1\" 0\r\n" + run + "EXEC\r\n" + run),
              EndsWith("+OK\r\n:1\r\n:1\r\n:1\r\n"));
  for (const auto& [text, keys] : {std::pair("return 7", "0"), {"return 3 + 4", "1 k"}}) {
    const std::string exists = "SCRIPT EXISTS " + redis::Sha1Hex(text) + "\r\n";
    EXPECT_THAT(Ask(fmt::format("MULTI\r\n{0}EVAL \"{1}\" {2}\r\n{0}EXEC\r\n", exists, text, keys)),
                EndsWith("*1\r\n:0\r\n:7\r\n*1\r\n:1\r\n"));
  }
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

TEST_F(RedisSessionTest, EvalStoresAScriptThatAReaderHasRunBefore) {
  scope_.Spawn(shard_.scripts.OnEval(&env_, "return 1", /*stores=*/false));
  const std::string exists = "SCRIPT EXISTS e0e1f9fabfc9d4800c877a703b823ac0578ff8db\r\n";
  EXPECT_EQ(Ask(exists), "*1\r\n:0\r\n");
  EXPECT_EQ(Ask("EVAL \"return 1\" 0\r\n" + exists), ":1\r\n*1\r\n:1\r\n");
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

TEST_F(RedisSessionTest, InfoCountsPastPagesOfExpiredKeys) {
  // The only key of database 0 follows two pages without a name.
  struct Listings : ListingHandler {
    Async<Result<NamePage>> List(ListRequest request) override {
      if (request.bucket != redis::BucketOf(0)) co_return NamePage{};
      if (++pages < 3) co_return NamePage{{}, true, redis::NameBefore(1000 * pages)};
      co_return NamePage{{redis::ObjectOf(0, "k").key}, false, ""};
    }
    uint64_t pages = 0;
  } listings;
  SteppedClock clock(io_.get_executor());
  env_.listings = &listings;
  env_.clock = &clock;
  EXPECT_THAT(Ask("INFO keyspace\r\n"), HasSubstr("db0:keys=1,"));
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
