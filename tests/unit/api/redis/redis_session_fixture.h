// A Redis session that gets bytes without a socket, on a fake store.
#pragma once

#include <fmt/format.h>

#include <memory>
#include <optional>
#include <string>

#include "node/adapter/loop/asio_clock.h"
#include "node/api/redis/redis_session.h"
#include "tests/unit/api/fake_redis_handler.h"
#include "tests/unit/api/socket_fixture.h"

namespace dynamo {

class RedisSessionTest : public SocketTest {
 protected:
  RedisSessionTest() {
    limits_.object_bytes_max = 1u << 20;
    limits_.request_memory = &request_memory_;
    limits_.response_memory = &response_memory_;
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

  BodyBudget request_memory_{4u << 20, &metrics_}, response_memory_{4u << 20, &metrics_};
  FakeRedisHandler redis_;
  Scope scope_{io_.get_executor()};
  AsioClock clock_{io_.get_executor()};
  RedisShard shard_{&metrics_, clock_.Now()};
  ApiEnv env_;
  std::unique_ptr<RedisSession> session_;
};

}  // namespace dynamo
