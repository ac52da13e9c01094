// The Redis API over real sockets.
#include "node/api/redis/redis_api.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "node/adapter/loop/asio_clock.h"
#include "tests/unit/api/fake_redis_handler.h"
#include "tests/unit/api/socket_fixture.h"
#include "tests/unit/api/stepped_clock.h"

namespace dynamo {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class RedisApiTest : public SocketTest {
 protected:
  RedisApiTest() { limits_.object_bytes_max = 1u << 20; }
  ~RedisApiTest() override { StopServing(); }

  uint16_t ServeRedisApi() { return ServeRedisApi(&clock_); }
  uint16_t ServeRedisApi(Clock* clock) {
    return Serve([this, clock](std::shared_ptr<Connection> connection) {
      ApiEnv env = Env();
      env.redis = &redis_;
      env.clock = clock;
      env.scope = &scope_;
      return ServeRedis(std::move(connection), std::move(env), &redis_shard_);
    });
  }
  // The replies to lines of commands that arrive together.
  static std::string Ask(RawClient& client, const std::string& lines) {
    client.Send(lines + "ECHO end\r\n");
    std::string replies = client.ReadUntil("$3\r\nend\r\n");
    return replies.substr(0, replies.size() - 9);
  }
  uint64_t Count(const std::string& command, const char* result) {
    return metrics_.counter("dynamo_redis_commands_total", "", {{"command", command}, {"result", result}}).value();
  }

  FakeRedisHandler redis_;
  Scope scope_{io_.get_executor()};
  AsioClock clock_{io_.get_executor()};
  RedisShard redis_shard_{&metrics_, {}};
};

TEST_F(RedisApiTest, ExecChangesNothingOnceTheWatchedKeyHasChanged) {
  const uint16_t port = ServeRedisApi();
  RawClient client(port), other(port);
  EXPECT_EQ(Ask(client, "SET k 1\r\nWATCH k\r\nMULTI\r\nINCR k\r\nSET l 1\r\nEXEC\r\n"),
            "+OK\r\n+OK\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:2\r\n+OK\r\n");
  const std::string transaction = "MULTI\r\nINCR k\r\nSET l 2\r\nEXEC\r\n", begun = "+OK\r\n+QUEUED\r\n+QUEUED\r\n";
  Ask(client, "WATCH k\r\n");
  Ask(other, "INCR k\r\n");
  EXPECT_EQ(Ask(client, transaction), begun + "*-1\r\n");
  EXPECT_EQ(Ask(client, "MGET k l\r\n"), "*2\r\n$1\r\n3\r\n$1\r\n1\r\n");
  Ask(client, "WATCH k\r\n");
  Ask(other, "INCR k\r\n");
  EXPECT_EQ(Ask(client, "UNWATCH\r\n" + transaction), "+OK\r\n" + begun + "*2\r\n:5\r\n+OK\r\n");
}

TEST_F(RedisApiTest, AnswersAPipelineThatIsSentWholeBeforeAnyReplyIsRead) {
  RawClient client(ServeRedisApi());
  const std::string word(50'000, 'x'), reply = "$50000\r\n" + word + "\r\n";
  constexpr size_t kCommands = 1000;
  for (size_t i = 0; i < kCommands; ++i) ASSERT_TRUE(client.Send("*2\r\n$4\r\nECHO\r\n" + reply));
  for (size_t i = 0; i < kCommands; ++i) ASSERT_EQ(client.Read(reply.size()), reply);
}

class LeavingNodeTest : public RedisApiTest {
 protected:
  LeavingNodeTest() {
    handler_.leaving = true;
    limits_.last_request_timeout = std::chrono::minutes(1);
    client_.emplace(ServeRedisApi(&stepped_));
    EXPECT_EQ(Ask(*client_, "SELECT 1\r\n"), "+OK\r\n");
  }
  ~LeavingNodeTest() override { StopServing(); }

  void Pass(Duration time) {
    std::promise<void> passed;
    asio::post(io_, [&] {
      stepped_.now += time;
      passed.set_value();
    });
    passed.get_future().wait();
  }
  bool HasClosed() { return client_->HasDataWithin(std::chrono::seconds(10)) && client_->Read(1).empty(); }

  SteppedClock stepped_{io_.get_executor()};
  std::optional<RawClient> client_;
};

TEST_F(LeavingNodeTest, ServesAHandshakeAndAWholePipelineAndThenCloses) {
  EXPECT_EQ(Ask(*client_, "PING\r\n"), "+PONG\r\n");
  Pass(std::chrono::seconds(2));
  // 128 bytes each, so that a read of the node ends between two commands.
  std::string pipeline;
  for (int i = 0; i < 200; ++i) pipeline += "INCR " + std::string(121, 'k') + "\r\n";
  client_->Send(pipeline);
  EXPECT_THAT(client_->ReadUntil(":200\r\n"), ::testing::EndsWith(":199\r\n:200\r\n"));
  EXPECT_TRUE(HasClosed());
}

TEST_F(LeavingNodeTest, WaitsForAnOpenTransactionOnlyForAWhile) {
  Pass(std::chrono::seconds(2));
  EXPECT_EQ(Ask(*client_, "WATCH k\r\n"), "+OK\r\n");
  EXPECT_EQ(Ask(*client_, "GET k\r\n"), "$-1\r\n");
  Pass(std::chrono::seconds(2));
  EXPECT_EQ(Ask(*client_, "GET k\r\n"), "$-1\r\n");
  EXPECT_TRUE(HasClosed());
}

// After a failed write, ioredis drops the replies that it has not read, and sends their commands again.
TEST_F(LeavingNodeTest, AClientCanStillWriteAfterTheLastReply) {
  Pass(std::chrono::seconds(2));
  EXPECT_EQ(Ask(*client_, ""), "");
  ASSERT_TRUE(HasClosed());
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(client_->Send("PING\r\n"));
}

TEST_F(RedisApiTest, WatchesOneKey) {
  RawClient client(ServeRedisApi());
  EXPECT_EQ(Ask(client, "WATCH k k\r\nWATCH k\r\n"), "+OK\r\n+OK\r\n");
  EXPECT_THAT(Ask(client, "WATCH l\r\n"), StartsWith("-ERR only one key can be watched"));
  EXPECT_THAT(Ask(client, "UNWATCH\r\nWATCH k l\r\n"), StartsWith("+OK\r\n-ERR only one key can be watched"));
}

TEST_F(RedisApiTest, RefusesKeysThatAreTooLong) {
  limits_.key_bytes_max = 50;
  RawClient client(ServeRedisApi());
  const std::string key(51, 'x');
  for (const std::string& command : {"GET " + key, "MSET k 1 " + key + " 2", "EVAL \"return 1\" 1 " + key,
                                     "COPY k " + key, "RENAME k " + key, "WATCH " + key}) {
    EXPECT_THAT(Ask(client, "SET k 1\r\n" + command + "\r\n"),
                StartsWith("+OK\r\n-ERR a key has 51 bytes; the limit is 50"))
        << command;
  }
}

TEST_F(RedisApiTest, ShowsNoInternalCommands) {
  RawClient client(ServeRedisApi());
  EXPECT_THAT(Ask(client, "COMMAND\r\n"), Not(HasSubstr("script.run")));
  EXPECT_THAT(Ask(client, "script.run k \"return 1\"\r\n"), StartsWith("-ERR unknown command"));
  EXPECT_THAT(Ask(client, "watch.version k\r\n"), StartsWith("-ERR unknown command"));
}

TEST_F(RedisApiTest, RefusesTheCommandsOfRedisClusterAsOneRedisDoes) {
  RawClient client(ServeRedisApi());
  for (const char* command : {"READONLY\r\n", "readwrite\r\n", "ASKING\r\n", "CLUSTER INFO\r\n"})
    EXPECT_EQ(Ask(client, command), "-ERR This instance has cluster support disabled\r\n");
}

TEST_F(RedisApiTest, RunsScriptsWithoutAKey) {
  RawClient client(ServeRedisApi());
  EXPECT_EQ(Ask(client, "EVAL \"return {#KEYS, ARGV[1]}\" 0 a\r\n"), "*2\r\n:0\r\n$1\r\na\r\n");
  EXPECT_THAT(Ask(client, "EVAL \"return redis.call('get', 'k')\" 0\r\n"), StartsWith("-ERR 'get' needs a key"));
  EXPECT_THAT(Ask(client, "EVAL \"return 1\" 2 k l\r\n"), StartsWith("-ERR a script can have one key at most"));
}

TEST_F(RedisApiTest, MediumCommandsAndOpenTransactionsTakeTurnsWithTheMemory) {
  limits_.transfer_memory = &Budget(100'000);
  const uint16_t port = ServeRedisApi();
  RawClient first(port), second(port);
  const std::string set = "SET k " + std::string(10'000, 'v') + "\r\n";
  EXPECT_EQ(Ask(first, set), "+OK\r\n");
  second.Send("MULTI\r\n" + set);
  EXPECT_EQ(second.ReadUntil("+QUEUED\r\n"), "+OK\r\n+QUEUED\r\n");
  EXPECT_EQ(Ask(first, "SET small 1\r\n"), "+OK\r\n");
  first.Send(set);
  EXPECT_THAT(first.ReadToEnd(), StartsWith("-TRYAGAIN overload"));
}

TEST_F(RedisApiTest, RepliesAboveTheMemoryBudgetBecomeErrors) {
  BodyBudget& budget = Budget(100'000);
  BodyReservation taken(&budget);
  ASSERT_TRUE(taken.TakeForResponse(90'000));
  limits_.response_memory = &budget;
  RawClient client(ServeRedisApi());
  const std::string value(70'000, 'x'), whole = "$70000\r\n" + value + "\r\n";
  client.Send("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n" + whole);
  EXPECT_EQ(client.Read(5), "+OK\r\n");
  EXPECT_THAT(Ask(client, "GET k\r\n"), StartsWith("-TRYAGAIN overload"));
  EXPECT_THAT(Ask(client, "GETDEL k\r\n"), StartsWith("-TRYAGAIN overload"));
  taken.Free();
  EXPECT_TRUE(Ask(client, "GETDEL k\r\n") == whole);
}

TEST_F(RedisApiTest, CountsCommandsByNamesThatItKnows) {
  RawClient client(ServeRedisApi());
  Ask(client, "SET k x\r\nset k y\r\nINCR k\r\nGET\r\nDBSIZE 1\r\nLPUSH k v\r\nlpush k v\r\nNONSENSE\r\n");
  EXPECT_EQ(Count("set", "ok"), 2u);
  EXPECT_EQ(Count("incr", "error"), 1u);
  EXPECT_EQ(Count("get", "error"), 1u);
  EXPECT_EQ(Count("dbsize", "error"), 1u);
  EXPECT_EQ(metrics_.counter("dynamo_redis_unsupported_total", "", {{"command", "lpush"}}).value(), 2u);
  for (const Metrics::Sample& sample : metrics_.Collect()) {
    for (const auto& [name, value] : sample.labels) EXPECT_NE(value, "nonsense") << name;
  }
}

}  // namespace
}  // namespace dynamo
