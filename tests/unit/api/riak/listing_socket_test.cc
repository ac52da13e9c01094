// Responses in parts over real sockets: chunks, HTTP/1.0, slow clients, and clients that disconnect.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <utility>

#include "node/api/riak/pb/pb_codec.h"
#include "tests/unit/api/socket_fixture.h"

namespace dynamo {
namespace {

using ::testing::AllOf;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;
using Names = FakeListingHandler::Names;

constexpr char kStreamKeys[] = "GET /buckets/b/keys?keys=stream HTTP/1.1\r\nHost: h\r\n\r\n";
constexpr char kStreamedKeys[] =
    "\r\n\r\ne\r\n{\"keys\":[\"a\"]}\r\n"
    "19\r\n{\"keys\":[\"b\"]}{\"keys\":[]}\r\n0\r\n\r\n";

Async<> TellEnd(Async<> served, std::promise<void>* ended) {
  co_await std::move(served);
  ended->set_value();
}

class ListingSocketTest : public SocketTest {
 protected:
  // Serves one connection.
  uint16_t ServeOneClient(bool http) {
    api_ = std::make_unique<HttpApi>(Env());
    return Serve([this, http](std::shared_ptr<Connection> connection) {
      if (!http) return TellEnd(ServePb(std::move(connection), Env()), &ended_);
      const auto answer = [this](HttpRequest request) { return api_->Answer(std::move(request)); };
      return TellEnd(ServeHttp(std::move(connection), limits_, answer), &ended_);
    });
  }
  bool Ends() { return ended_.get_future().wait_for(std::chrono::seconds(30)) == std::future_status::ready; }

  static std::string ListKeysFrame() {
    riak::ListKeysReq request;
    request.set_bucket("b");
    return EncodePbFrame(PbCode::kListKeysReq, request);
  }

  std::promise<void> ended_;
};

TEST_F(ListingSocketTest, SendsChunksAndKeepsTheConnection) {
  listings_.pages = {Names{"a"}, Names{}, Names{"b"}};
  RawClient client(ServeHttpApi());
  for (int i = 0; i < 2; ++i) {
    client.Send(kStreamKeys);
    const std::string answer = client.ReadUntil("\r\n0\r\n\r\n");
    EXPECT_THAT(answer, AllOf(StartsWith("HTTP/1.1 200 "), HasSubstr("Transfer-Encoding: chunked\r\n"),
                              HasSubstr("\r\nDate: "), Not(HasSubstr("Content-Length")), EndsWith(kStreamedKeys)));
  }
}

TEST_F(ListingSocketTest, Http10GetsNoChunks) {
  listings_.pages = {Names{"a"}, Names{"b"}};
  const std::string answer = HttpAnswerTo(
      ServeHttpApi(), "GET /buckets/b/keys?keys=true HTTP/1.0\r\nConnection: keep-alive\r\n\r\n" + std::string(kPing));
  EXPECT_THAT(answer, AllOf(StartsWith("HTTP/1.1 200 "), HasSubstr("Connection: close\r\n"),
                            Not(HasSubstr("Transfer-Encoding")), EndsWith("\r\n\r\n{\"keys\":[\"a\",\"b\"]}")));
}

TEST_F(ListingSocketTest, HeadHasNoBody) {
  RawClient client(ServeHttpApi());
  client.Send("HEAD /buckets/b/keys?keys=stream HTTP/1.1\r\nHost: h\r\n\r\n" + std::string(kPing));
  EXPECT_THAT(client.ReadUntil("\r\n\r\n"), HasSubstr("Transfer-Encoding: chunked\r\n"));
  EXPECT_THAT(client.ReadUntil("\r\n\r\nOK"), StartsWith("HTTP/1.1 200 "));
}

TEST_F(ListingSocketTest, ALaterErrorEndsTheConnectionWithoutTheLastChunk) {
  listings_.pages = {Names{"a"}, Fail(Errc::kUnavailable, "gone")};
  const std::string answer = HttpAnswerTo(ServeHttpApi(), kStreamKeys);
  EXPECT_THAT(answer, AllOf(HasSubstr("{\"keys\":[\"a\"]}"), EndsWith("{\"error\":\"gone\"}\r\n")));
}

TEST_F(ListingSocketTest, ADisconnectedClientEndsAListWithoutNames) {
  listings_.endless = Names{};
  const uint16_t port = ServeOneClient(/*http=*/true);
  {
    RawClient client(port);
    client.Send(kStreamKeys);
    client.ReadUntil("\r\n\r\n");
    client.Send(kPing);  // The server must notice the end before it has read this.
  }
  EXPECT_TRUE(Ends());
  EXPECT_LT(listings_.requests, FakeListingHandler::kEndless);
}

TEST_F(ListingSocketTest, ADisconnectedProtocolBuffersClientEndsAListWithoutNames) {
  listings_.endless = Names{};
  const uint16_t port = ServeOneClient(/*http=*/false);
  RawClient(port).Send(ListKeysFrame());
  EXPECT_TRUE(Ends());
  EXPECT_LT(listings_.requests, FakeListingHandler::kEndless);
}

// Pages are requested as the client takes them, and each part has a deadline.
TEST_F(ListingSocketTest, AClientThatDoesNotReadGetsFewPages) {
  limits_.transfer_timeout = std::chrono::milliseconds(100);
  listings_.endless = Names{std::string(1 << 20, 'x')};
  RawClient client(ServeOneClient(/*http=*/true));
  client.Send(kStreamKeys);
  EXPECT_TRUE(Ends());
  EXPECT_LT(listings_.requests, 100u) << "what fits into the buffers of the sockets";
}

TEST_F(ListingSocketTest, AProtocolBuffersErrorLeavesTheConnectionUsable) {
  listings_.pages = {Names{"a"}, Fail(Errc::kUnavailable, "gone")};
  RawClient client(ServePbApi());
  riak::ListResp page;
  page.add_names("a");
  const std::string wanted = EncodePbFrame(PbCode::kListKeysResp, page) + EncodePbError("gone");
  for (int i = 0; i < 2; ++i) {
    client.Send(ListKeysFrame());
    EXPECT_EQ(client.Read(wanted.size()), wanted);
  }
}

}  // namespace
}  // namespace dynamo
