// Requirements of RFC 9110 and 9112, over real sockets.
#include "node/api/http/http_server.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "node/api/riak/http/http_content.h"
#include "tests/unit/api/socket_fixture.h"

namespace dynamo {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class HttpServerTest : public SocketTest {
 protected:
  std::string Answer(const std::string& request) { return HttpAnswerTo(port_, request); }
  const uint16_t port_ = ServeHttpApi();
};

TEST_F(HttpServerTest, EveryResponseHasADate) {
  for (const char* path : {"/ping", "/nowhere", "/buckets/b/keys/k"}) {
    const std::string answer = Answer(std::string("GET ") + path + " HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n");
    const size_t at = answer.find("\r\nDate: ");
    ASSERT_NE(at, std::string::npos) << answer;
    EXPECT_TRUE(ParseHttpDate(answer.substr(at + 8, 29))) << answer;
  }
}

TEST_F(HttpServerTest, RequiresExactlyOneHost) {
  EXPECT_THAT(Answer("GET /ping HTTP/1.1\r\n\r\n"), StartsWith("HTTP/1.1 400 "));
  EXPECT_THAT(Answer("GET /ping HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n"), StartsWith("HTTP/1.1 400 "));
  EXPECT_THAT(Answer("GET /ping HTTP/1.1\r\nHost:\r\nConnection: close\r\n\r\n"), StartsWith("HTTP/1.1 200 "));
  EXPECT_THAT(Answer("GET /ping HTTP/1.0\r\n\r\n"), StartsWith("HTTP/1.1 200 "));
}

TEST_F(HttpServerTest, AcceptsAbsoluteTargets) {
  const std::string rest = " HTTP/1.1\r\nHost: proxy\r\nConnection: close\r\n\r\n";
  EXPECT_THAT(Answer("GET http://store:8098/ping" + rest), StartsWith("HTTP/1.1 200 "));
  EXPECT_THAT(Answer("GET HTTPS://store" + rest), AllOf(StartsWith("HTTP/1.1 200 "), HasSubstr("riak_kv_wm_ping")));
  EXPECT_THAT(Answer("GET http://store/buckets/b/keys/http:%2F%2Fx%2F?r=1" + rest), StartsWith("HTTP/1.1 "));
  ASSERT_EQ(handler_.gets.size(), 1u);
  EXPECT_EQ(handler_.gets[0].key.key, "http://x/");
}

TEST_F(HttpServerTest, IgnoresEmptyLinesBeforeARequest) {
  const std::string ping = "GET /ping HTTP/1.1\r\nHost: h\r\n";
  EXPECT_THAT(Answer("\r\n" + ping + "\r\n\r\n" + ping + "Connection: close\r\n\r\n"),
              AllOf(StartsWith("HTTP/1.1 200 "), Not(HasSubstr("HTTP/1.1 400 "))));
}

TEST_F(HttpServerTest, SendsNo100ContinueToHttp10Clients) {
  EXPECT_THAT(Answer("PUT /buckets/b/keys/k HTTP/1.0\r\nContent-Type: text/plain\r\nExpect: 100-continue\r\n"
                     "Content-Length: 1\r\n\r\nv"),
              StartsWith("HTTP/1.1 204 "));
}

TEST_F(HttpServerTest, SendsKeepAliveToHttp10Clients) {
  RawClient client(port_);
  for (int i = 0; i < 2; ++i) {
    client.Send("GET /ping HTTP/1.0\r\nConnection: Keep-Alive\r\n\r\n");
    EXPECT_THAT(client.ReadUntil("\r\n\r\nOK"), HasSubstr("Connection: keep-alive\r\n"));
  }
  client.Send("GET /ping HTTP/1.0\r\n\r\n");
  EXPECT_THAT(client.ReadToEnd(), HasSubstr("Connection: close\r\n"));
}

// Otherwise, the compressed bytes would be stored as the object.
TEST_F(HttpServerTest, RejectsCompressedTransfers) {
  const std::string put = std::string(kPut) + "Connection: close\r\n";
  const std::string body = "1\r\nv\r\n0\r\n\r\n";
  for (const char* coding : {"gzip, chunked", "gzip", "gzip\r\nTransfer-Encoding: chunked"}) {
    EXPECT_THAT(Answer(put + "Transfer-Encoding: " + coding + "\r\n\r\n" + body + put + "Content-Length: 1\r\n\r\nv"),
                AllOf(StartsWith("HTTP/1.1 501 "), HasSubstr("Content-Encoding"), Not(HasSubstr(" 204 "))));
  }
  EXPECT_TRUE(handler_.puts.empty());
  EXPECT_THAT(Answer(put + "Transfer-Encoding: Chunked\r\n\r\n" + body), StartsWith("HTTP/1.1 204 "));
}

}  // namespace
}  // namespace dynamo
