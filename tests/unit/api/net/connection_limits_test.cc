// Limits on the number of client connections and file descriptors.
#include "node/api/net/connection_limits.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <future>
#include <memory>
#include <string>
#include <vector>

#include "tests/unit/api/socket_fixture.h"

namespace dynamo {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::StartsWith;
using Slot = ConnectionLimiter::Slot;

TEST_F(SocketTest, RejectsExcessConnectionsWithAnError) {
  limits_.connections = &Share({.served_max = 4});
  const uint16_t port = ServeHttpApi();
  std::vector<std::unique_ptr<RawClient>> served;
  for (int i = 0; i < 4; ++i) {
    served.push_back(std::make_unique<RawClient>(port));
    served.back()->Send(kPing);
    ASSERT_THAT(served.back()->ReadUntil("\r\n\r\nOK"), StartsWith("HTTP/1.1 200"));
  }
  for (int i = 0; i < 2; ++i) {
    EXPECT_THAT(HttpAnswerTo(port, kPing), AllOf(StartsWith("HTTP/1.1 503"), HasSubstr("Retry-After: 1"),
                                                 HasSubstr("Connection: close"), HasSubstr(kTooManyConnections)));
  }
  EXPECT_EQ(refused_.value(), 2u);
  for (const auto& client : served) {
    client->Send(kPing);
    EXPECT_THAT(client->ReadUntil("\r\n\r\nOK"), StartsWith("HTTP/1.1 200"));
  }
}

TEST_F(SocketTest, ClosesSilentExcessConnections) {
  limits_.connections = &Share({.served_max = 0});
  const uint16_t port = ServeHttpApi();
  RawClient first(port), second(port);
  // One connection at a time gets an error response; others are closed at once.
  EXPECT_EQ(second.ReadToEnd(), "");
  EXPECT_EQ(first.ReadToEnd(), "");
  EXPECT_EQ(refused_.value(), 2u);
}

TEST(ConnectionPool, LimitsAllApisTogetherAndTheLogNamesTheBudget) {
  std::string logged;
  const Logger log(LogLevel::kInfo, [&logged](LogLevel, std::string_view line) { logged += line; });
  ConnectionPool pool{2};
  ConnectionLimiter http("http", {}, log, &pool), redis("redis", {}, log, &pool);
  EXPECT_EQ(http.Take(3), Slot::kServed);
  EXPECT_EQ(redis.Take(4), Slot::kServed);
  EXPECT_EQ(redis.Take(5), Slot::kRefused);
  EXPECT_THAT(logged, HasSubstr("raise memory-budget-bytes"));
  http.Return(Slot::kServed);
  EXPECT_EQ(redis.Take(3), Slot::kServed);
  EXPECT_EQ(redis.open(), 2u);
}

TEST(ConnectionPool, CountsTlsOnlyForTheConnectionsThatUseIt) {
  ConnectionPool pool{.bytes_max = 10, .bytes_of_a_connection = 2, .bytes_of_tls = 5};
  ConnectionLimiter redis("redis", {}, Logger(), &pool);
  EXPECT_EQ(redis.AddTls(redis.Take(3)), Slot::kServedWithTls);
  EXPECT_EQ(redis.AddTls(redis.Take(4)), Slot::kRefused);
  EXPECT_EQ(redis.AddTls(redis.Take(5)), Slot::kNone);
  for (const Slot slot : {Slot::kServedWithTls, Slot::kRefused, Slot::kNone}) redis.Return(slot);
  for (int i = 0; i < 5; ++i) EXPECT_EQ(redis.Take(3 + i), Slot::kServed);
  EXPECT_EQ(redis.Take(8), Slot::kRefused);
}

TEST(ApiLabelsTest, KeepTheFormerNameOfTheLabel) { EXPECT_EQ(ApiLabels("http"), (Labels{{"api", "http"}})); }

TEST(ConnectionShareTest, LogsTheBeginningAndEndOfRejectionsOnce) {
  std::vector<std::string> lines;
  const Logger log(LogLevel::kInfo, [&lines](LogLevel, std::string_view line) { lines.emplace_back(line); });
  ConnectionLimiter share("http", {.served_max = 16, .descriptor_end = 100}, log);
  for (int i = 0; i < 16; ++i) ASSERT_EQ(share.Take(20 + i), Slot::kServed);
  EXPECT_EQ(share.Take(36), Slot::kRefused);
  EXPECT_EQ(share.Take(37), Slot::kNone);
  share.Return(Slot::kRefused);
  share.Return(Slot::kServed);
  EXPECT_EQ(share.Take(36), Slot::kServed);
  EXPECT_EQ(share.Take(37), Slot::kRefused);
  ASSERT_EQ(lines.size(), 1u);
  EXPECT_THAT(lines[0], HasSubstr("connections_refused api=http open=16 open_max=16"));
  for (int i = 0; i < 8; ++i) share.Return(Slot::kServed);
  EXPECT_EQ(share.Take(30), Slot::kServed);
  ASSERT_EQ(lines.size(), 2u);
  EXPECT_EQ(lines[1], "connections_served_again api=http");
}

TEST(ConnectionShareTest, RejectsClientsAboveTheDescriptorLimit) {
  ConnectionLimiter share("http", {.served_max = 1000, .descriptor_end = 100}, Logger());
  EXPECT_EQ(share.Take(99), Slot::kServed);
  EXPECT_EQ(share.Take(100), Slot::kRefused);
}

TEST(ConnectionShareTest, EachApiLeavesDescriptorsForTheStoreAndTheOtherApi) {
  for (const uint64_t limit : {256u, 400u, 1024u, 20'000u, 1'048'576u}) {
    for (const uint64_t others : {0u, 60u, 200u}) {
      const uint64_t free = limit - others;
      const ConnectionBounds first = BoundsOfClients(limit, others, 0, 2);
      EXPECT_LE(static_cast<uint64_t>(first.descriptor_end), limit - free / 4);
      EXPECT_LE(first.served_max, free * 5 / 8);
      EXPECT_LE(first.served_max, 20'000u);
      EXPECT_GE(first.served_max, std::min<uint64_t>(free / 2, 20'000));
      const ConnectionBounds second = BoundsOfClients(limit, others, first.served_max, 2);
      EXPECT_GE(second.served_max, std::min<uint64_t>(free / 8, 20'000));
      EXPECT_LE(first.served_max + second.served_max, free - free / 4);
      // The store can use half of its quarter before clients are disconnected.
      const ConnectionBounds later = BoundsOfClients(limit, others + free / 8, second.served_max, 2);
      EXPECT_LE(first.served_max, later.kept_max);
    }
  }
  // The store has more files open than the limit allows.
  EXPECT_EQ(BoundsOfClients(100, 200, 0, 1).served_max, 1u);
  EXPECT_GE(BoundsOfAdmins(100, 200, 1000).served_max, 1u);
  for (const uint64_t limit : {100, 1'000'000}) {
    EXPECT_LT(BoundsOfAdmins(limit, 0, 1000).kept_max, BoundsOfAdmins(limit, 0, 1000).served_max)
        << "room for the probes";
  }
}

TEST_F(SocketTest, ClosesTheLongestIdleConnectionsWhenTheStoreGrows) {
  ConnectionLimiter& share = Share({.served_max = 4});
  limits_.connections = &share;
  const uint16_t port = ServeHttpApi();
  std::vector<std::unique_ptr<RawClient>> clients;
  for (int i = 0; i < 4; ++i) {
    clients.push_back(std::make_unique<RawClient>(port));
    clients.back()->Send(kPing);
    ASSERT_THAT(clients.back()->ReadUntil("\r\n\r\nOK"), StartsWith("HTTP/1.1 200"));
  }
  share.Bound({.served_max = 2, .kept_max = 2});
  for (int i = 0; i < 2; ++i) EXPECT_EQ(clients[i]->ReadToEnd(), "") << i;
  for (int i = 2; i < 4; ++i) {
    clients[i]->Send(kPing);
    EXPECT_THAT(clients[i]->ReadUntil("\r\n\r\nOK"), StartsWith("HTTP/1.1 200")) << i;
  }
}

#if !__has_feature(undefined_behavior_sanitizer)  // It needs descriptors itself, to check types.
// Without free descriptors, accept() fails, and the log must say why.
TEST(Listener, LogsTheBeginningAndEndOfAcceptFailures) {
  asio::io_context io{1};
  std::promise<std::string> failed, resumed;
  const Logger log(LogLevel::kInfo, [&](LogLevel level, std::string_view line) {
    (level == LogLevel::kError ? failed : resumed).set_value(std::string(line));
  });
  const auto listener = std::move(Listener::Open(io.get_executor(), "127.0.0.1", 0, log).value());
  RawClient client(listener->port());
  rlimit before{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &before), 0);
  const rlimit none{0, before.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &none), 0);
  listener->Start([&io](int descriptor, bool) {
    ::close(descriptor);
    io.stop();
  });
  std::thread thread([&io] { io.run(); });
  const std::string why = failed.get_future().get();
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &before), 0);
  EXPECT_THAT(why, AllOf(HasSubstr("connections_not_accepted port="), HasSubstr("Too many open files")));
  EXPECT_THAT(resumed.get_future().get(), HasSubstr("connections_accepted_again port="));
  thread.join();
}
#endif

}  // namespace
}  // namespace dynamo
