// HTTP over real sockets: malformed and slow requests, limits, draining.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

#include <boost/asio/basic_waitable_timer.hpp>
#include <boost/asio/post.hpp>
#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <thread>

#include "common/base/net.h"
#include "node/env/peer_name.h"
#include "tests/unit/api/socket_fixture.h"

namespace dynamo {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::StartsWith;

TEST_F(SocketTest, ServesManyRequestsPerConnection) {
  RawClient client(ServeHttpApi());
  const std::string ping = "GET /ping HTTP/1.1\r\nHost: h\r\n\r\n";
  client.Send(ping + ping);
  client.Send("GET /ping HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n");
  const std::string all = client.ReadToEnd();
  size_t answers = 0;
  for (size_t at = all.find("200 OK"); at != std::string::npos; at = all.find("200 OK", at + 1)) ++answers;
  EXPECT_EQ(answers, 3u);
}

TEST_F(SocketTest, HeadReturnsTheLengthWithoutABody) {
  handler_.get_reply = GetReply{MakeObject({MakeSibling(1, "12345")}), "token", {}};
  const std::string answer =
      HttpAnswerTo(ServeHttpApi(), "HEAD /buckets/b/keys/k HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n");
  EXPECT_NE(answer.find("Content-Length: 5\r\n"), std::string::npos) << answer;
  EXPECT_TRUE(answer.ends_with("\r\n\r\n"));
}

TEST_F(SocketTest, MetadataThatDoesNotFitIntoAHeaderReturnsAnError) {
  Sibling sibling = MakeSibling(1, "v");
  sibling.content.user_metadata = {{"long", std::string(70'000, 'x')}};
  handler_.get_reply = GetReply{MakeObject({sibling}), "token", {}};
  const uint16_t port = ServeHttpApi();
  const std::string answer =
      HttpAnswerTo(port, "GET /buckets/b/keys/k HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n");
  EXPECT_TRUE(answer.starts_with("HTTP/1.1 500 ")) << answer.substr(0, 500);
  EXPECT_THAT(answer, HasSubstr("does not fit into HTTP headers"));
}

TEST_F(SocketTest, MalformedHttpReturns400AndCloses) {
  const uint16_t port = ServeHttpApi();
  const std::string put = kPut;
  for (const std::string& bad :
       {put + "Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nv\r\n0\r\n\r\n",
        put + "Content-Length: 1\r\nContent-Length: 2\r\n\r\nv", put + "Content-Length: -1\r\n\r\n",
        put + "Transfer-Encoding: chunked\r\n\r\nxyz\r\nv\r\n0\r\n\r\n", std::string("GET /ping HTTP/1.1\nHost: h\n\n"),
        std::string("\x16\x03\x01\x02\x01\x01\xfc\x03\x03\r\n\r\n")}) {
    EXPECT_TRUE(HttpAnswerTo(port, bad).starts_with("HTTP/1.1 400 ")) << bad;
  }
  EXPECT_TRUE(handler_.puts.empty());
}

TEST_F(SocketTest, RejectsOversizedRequestsBeforeReadingThem) {
  const uint16_t port = ServeHttpApi();
  const std::string put = kPut;
  // No body follows, since the declared length is enough for the error.
  EXPECT_TRUE(HttpAnswerTo(port, put + "Content-Length: 99999999999\r\n\r\n").starts_with("HTTP/1.1 413 "));
  EXPECT_TRUE(HttpAnswerTo(port, put + "Transfer-Encoding: chunked\r\n\r\nfffff\r\n" + std::string(3000, 'x'))
                  .starts_with("HTTP/1.1 413 "));
  const std::string big_header = "GET /ping HTTP/1.1\r\nX: " + std::string(100'000, 'x');
  EXPECT_TRUE(HttpAnswerTo(port, big_header).starts_with("HTTP/1.1 431 "));
  std::string many_headers = "GET /ping HTTP/1.1\r\n";
  for (int i = 0; i < 10'000; ++i) many_headers += "X-H: some value\r\n";
  EXPECT_TRUE(HttpAnswerTo(port, many_headers + "\r\n").starts_with("HTTP/1.1 431 "));
  // Each read of 512 bytes ends after the first byte of a field.
  std::string short_headers = "GET /abc HTTP/1.1\r\n";
  for (int i = 0; i < 100'000; ++i) short_headers += "a:\r\n";
  EXPECT_TRUE(HttpAnswerTo(port, short_headers).starts_with("HTTP/1.1 431 "));
  EXPECT_TRUE(handler_.puts.empty());
}

TEST_F(SocketTest, RejectsOversizedTrailers) {
  const std::string chunked = "GET /ping HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n0\r\nX: ";
  const uint16_t port = ServeHttpApi();
  for (const size_t size : {70'000u, 65'534u}) {
    EXPECT_THAT(HttpAnswerTo(port, chunked + std::string(size, 'x') + "\r\n\r\n"), StartsWith("HTTP/1.1 431 "));
  }
  EXPECT_THAT(HttpAnswerTo(port, chunked + "x\r\nConnection: close\r\n\r\n"), StartsWith("HTTP/1.1 200 "));
}

TEST_F(SocketTest, AnErrorReachesAClientThatIsStillSending) {
  const uint16_t port = ServeHttpApi();
  const std::string body(4 << 20, 'x');
  RawClient too_long(port);
  // Many clients do not read the response after a failed write.
  EXPECT_TRUE(too_long.Send(std::string(kPut) + "Content-Length: 4194304\r\n\r\n" + body));
  EXPECT_TRUE(too_long.ReadToEnd().starts_with("HTTP/1.1 413 "));
  RawClient big_header(port);
  EXPECT_TRUE(big_header.Send("GET /ping HTTP/1.1\r\nX: " + body));
  EXPECT_TRUE(big_header.ReadToEnd().starts_with("HTTP/1.1 431 "));
}

TEST_F(SocketTest, ClosesARejectedClientThatNeverStopsSending) {
  RawClient client(ServeHttpApi());
  client.Send(std::string(kPut) + "Content-Length: 99999999999\r\n\r\n");
  const std::string chunk(1 << 20, 'x');
  int sent = 0;
  while (sent < 1000 && client.Send(chunk)) ++sent;
  EXPECT_LT(sent, 1000);
}

TEST_F(SocketTest, AnswersExpect100Continue) {
  RawClient client(ServeHttpApi());
  client.Send(std::string(kPut) + "Content-Length: 1\r\nExpect: 100-continue\r\nConnection: close\r\n\r\n");
  EXPECT_EQ(client.Read(25), "HTTP/1.1 100 Continue\r\n\r\n");
  client.Send("v");
  EXPECT_TRUE(client.ReadToEnd().starts_with("HTTP/1.1 204 "));
}

TEST_F(SocketTest, ASlowRequestIsClosedAtItsDeadline) {
  limits_.transfer_timeout = std::chrono::milliseconds(300);
  const uint16_t port = ServeHttpApi();
  EXPECT_EQ(HttpAnswerTo(port, "GET /ping HTTP/1.1\r\nX: "), "");
  EXPECT_EQ(HttpAnswerTo(port, std::string(kPut) + "Content-Length: 10\r\n\r\nhalf"), "");
}

TEST_F(SocketTest, ALeavingNodeClosesConnectionsAfterAResponse) {
  handler_.leaving = true;
  RawClient client(ServeHttpApi());
  const std::string ping = "GET /ping HTTP/1.1\r\nHost: h\r\n\r\n";
  client.Send(ping);
  const std::string answer = client.ReadToEnd();
  EXPECT_THAT(answer, HasSubstr("200 OK"));
  EXPECT_THAT(answer, HasSubstr("Connection: close"));
}

Async<> EndAtOnce() { co_return; }

// The kernel sends no keep-alive probes while a response is unacknowledged.
TEST_F(SocketTest, DetectsADeadClientWithinTwoMinutes) {
  std::promise<unsigned> timeout;
  RawClient client(Serve([&timeout](const std::shared_ptr<Connection>& connection) {
    unsigned milliseconds = 0;
    socklen_t size = sizeof milliseconds;
    getsockopt(connection->stream().socket().native_handle(), IPPROTO_TCP, TCP_USER_TIMEOUT, &milliseconds, &size);
    timeout.set_value(milliseconds);
    return EndAtOnce();
  }));
  EXPECT_EQ(timeout.get_future().get(), 120'000u);
}

// A server that delays its response until the test continues.
class DrainTest : public SocketTest {
 protected:
  uint16_t ServeHeldAnswers() {
    return Serve([this](std::shared_ptr<Connection> connection) {
      return ServeHttp(std::move(connection), limits_, [this](HttpRequest) { return AnswerWhenTold(); });
    });
  }
  Async<HttpAnswer> AnswerWhenTold() {
    started_.set_value();
    co_await AwaitIo([this](IoHandler done) { resume_.async_wait(std::move(done)); });
    co_return TextResponse(HttpStatus::ok, "held");
  }
  void Resume() {
    asio::post(io_, [this] { resume_.cancel(); });
  }
  void Drain() {
    asio::post(io_, [this] {
      listener_->Stop();
      connections_->Drain([this] { drained_.set_value(); });
    });
  }
  bool IsDrainedWithin(std::chrono::seconds limit) {
    return drained_future_.wait_for(limit) == std::future_status::ready;
  }

  using Timer =
      asio::basic_waitable_timer<std::chrono::steady_clock, asio::wait_traits<std::chrono::steady_clock>, Executor>;
  Timer resume_{io_.get_executor(), std::chrono::hours(1)};
  std::promise<void> started_, drained_;
  std::future<void> drained_future_ = drained_.get_future();
};

TEST_F(DrainTest, AnswersTheRequestInProgress) {
  RawClient client(ServeHeldAnswers());
  client.Send(kPing);
  started_.get_future().wait();
  Drain();
  EXPECT_FALSE(IsDrainedWithin(std::chrono::seconds(0)));
  Resume();
  const std::string answer = client.ReadToEnd();
  EXPECT_TRUE(answer.starts_with("HTTP/1.1 200 ")) << answer;
  EXPECT_NE(answer.find("Connection: close\r\n"), std::string::npos) << answer;
  EXPECT_TRUE(IsDrainedWithin(std::chrono::seconds(10)));
}

TEST_F(DrainTest, AnswersARequestSentDuringTheDrain) {
  RawClient client(ServeHttpApi());
  client.Send(kPing);
  ASSERT_TRUE(client.Read(15).starts_with("HTTP/1.1 200"));
  Drain();
  client.Send(kPing);
  const std::string rest = client.ReadToEnd();
  EXPECT_NE(rest.find("Connection: close\r\n"), std::string::npos) << rest;
  EXPECT_TRUE(IsDrainedWithin(std::chrono::seconds(10)));
}

TEST_F(DrainTest, ClosesIdleConnectionsSoon) {
  limits_.idle_timeout = std::chrono::hours(1);
  const uint16_t port = ServePbApi();
  RawClient never_used(port), used(port);
  used.Send(EncodePbFrame(PbCode::kPingReq, std::string_view()));
  used.Read(5);
  Drain();
  EXPECT_EQ(used.ReadToEnd(), "");
  EXPECT_EQ(never_used.ReadToEnd(), "");
  EXPECT_TRUE(IsDrainedWithin(std::chrono::seconds(10)));
}

TEST_F(DrainTest, AnswersAProtocolBuffersRequestAndCloses) {
  RawClient client(ServePbApi());
  const std::string ping = EncodePbFrame(PbCode::kPingReq, std::string_view());
  client.Send(ping);
  client.Read(5);
  Drain();
  client.Send(ping);
  EXPECT_EQ(client.ReadToEnd(), EncodePbFrame(PbCode::kPingResp, std::string_view()));
  EXPECT_TRUE(IsDrainedWithin(std::chrono::seconds(10)));
}

TEST_F(DrainTest, FinishesAtOnceWithoutConnections) {
  ServeHttpApi();
  Drain();
  EXPECT_TRUE(IsDrainedWithin(std::chrono::seconds(10)));
}

TEST_F(DrainTest, ServesConnectionsMadeBeforeTheListenerClosed) {
  const uint16_t port = ServeHttpApi();
  std::promise<void> blocked, go_on;
  asio::post(io_, [&] {
    blocked.set_value();
    go_on.get_future().wait();
  });
  blocked.get_future().wait();
  // The kernel has accepted the connection, but the listener has not.
  RawClient client(port);
  client.Send(kPing);
  Drain();
  go_on.set_value();
  EXPECT_TRUE(client.ReadToEnd().starts_with("HTTP/1.1 200 "));
  EXPECT_TRUE(IsDrainedWithin(std::chrono::seconds(10)));
}

TEST(Listener, ErrorsNameABusyPort) {
  asio::io_context io{1};
  const auto first = Listener::Open(io.get_executor(), "127.0.0.1", 0);
  ASSERT_TRUE(first.has_value());
  const auto second = Listener::Open(io.get_executor(), "127.0.0.1", (*first)->port());
  ASSERT_FALSE(second.has_value());
  EXPECT_NE(second.error().message.find("127.0.0.1:" + std::to_string((*first)->port())), std::string::npos);
  EXPECT_EQ(Listener::Open(io.get_executor(), "localhost", 0).error().code, Errc::kInvalidArgument);
}

TEST(Listener, AnErrorSaysThatTheHostDoesNotHaveTheAddress) {
  asio::io_context io{1};
  const auto listener = Listener::Open(io.get_executor(), "192.0.2.1", 0);  // Reserved for documentation.
  ASSERT_FALSE(listener.has_value());
  EXPECT_NE(listener.error().message.find("advertise-address"), std::string::npos) << listener.error().message;
}

TEST(Listener, TheWildcardAddressAcceptsIpv4AndIpv6) {
  asio::io_context io{1};
  const auto listener = Listener::Open(io.get_executor(), "::", 0);
  ASSERT_TRUE(listener.has_value()) << listener.error().message;
  const auto connects = [&](const char* address) {
    asio::ip::tcp::socket client(io);
    boost::system::error_code error;
    client.connect({asio::ip::make_address(address), (*listener)->port()}, error);
    return !error;
  };
  EXPECT_TRUE(connects("127.0.37.1"));
  EXPECT_EQ(connects("::1"), KernelHasIpv6());
  EXPECT_EQ(AddressToListenAt("::", /*has_ipv6=*/false), "0.0.0.0");
  EXPECT_EQ(AddressToListenAt("::1", /*has_ipv6=*/false), "::1");
  EXPECT_EQ(NameOfPeer({asio::ip::make_address("::ffff:127.0.37.1"), 80}), "127.0.37.1:80");
  EXPECT_EQ(NameOfPeer({asio::ip::make_address("::1"), 80}), "[::1]:80");
}

}  // namespace
}  // namespace dynamo
