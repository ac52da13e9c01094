// The memory of connections that send long headers and medium requests, stall, or read nothing.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "tests/unit/api/socket_fixture.h"

namespace dynamo {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::StartsWith;

std::string FieldsOf(int count) {
  std::string fields;
  for (int i = 0; i < count; ++i) fields += "a:b\r\n";
  return fields;
}

std::string ClosingPutOf(const std::string& body) {
  return fmt::format("{}Content-Length: {}\r\nConnection: close\r\n\r\n{}", kPut, body.size(), body);
}

class ConnectionMemory : public SocketTest {
 protected:
  ConnectionMemory() { limits_.object_bytes_max = 1u << 20; }

  const std::string closing_ping_ = "GET /ping HTTP/1.1\r\nHost: h\r\nConnection: close\r\n";
};

TEST_F(ConnectionMemory, LimitsTheFieldsOfAHeaderAndOfATrailer) {
  limits_.header_fields_max = 300;
  const uint16_t port = ServeHttpApi();
  const auto refusal = AllOf(StartsWith("HTTP/1.1 431 "), HasSubstr("more than 300 fields"));
  EXPECT_THAT(HttpAnswerTo(port, closing_ping_ + FieldsOf(298) + "\r\n"), StartsWith("HTTP/1.1 200 "));
  EXPECT_THAT(HttpAnswerTo(port, closing_ping_ + FieldsOf(299) + "\r\n"), refusal);
  EXPECT_THAT(HttpAnswerTo(port, closing_ping_ + "Transfer-Encoding: chunked\r\n\r\n0\r\n" + FieldsOf(299) + "\r\n"),
              refusal);
}

TEST_F(ConnectionMemory, OnlySmallHttpRequestsPassWithoutMemory) {
  limits_.transfer_memory = &Budget(0);
  limits_.header_fields_max = 300;
  const uint16_t port = ServeHttpApi();
  EXPECT_THAT(HttpAnswerTo(port, ClosingPutOf(std::string(4000, '\n'))), StartsWith("HTTP/1.1 204 "));
  for (const std::string& request : {ClosingPutOf(std::string(5000, 'v')), closing_ping_ + FieldsOf(200) + "\r\n",
                                     closing_ping_ + "X: " + std::string(10'000, 'x') + "\r\n\r\n",
                                     std::string(kPut) + "Transfer-Encoding: chunked\r\n\r\n1\r\nv\r\n0\r\n\r\n"}) {
    EXPECT_THAT(HttpAnswerTo(port, request), AllOf(StartsWith("HTTP/1.1 503 "), HasSubstr(kTooManyBodies)));
  }
}

TEST_F(ConnectionMemory, OnlySmallMessagesOfProtocolBuffersPassWithoutMemory) {
  limits_.transfer_memory = &Budget(0);
  RawClient client(ServePbApi());
  const std::string pong = EncodePbFrame(PbCode::kPingResp, "");
  client.Send(EncodePbFrame(PbCode::kPingReq, ""));
  EXPECT_EQ(client.Read(pong.size()), pong);
  client.Send(EncodePbFrame(PbCode::kPutReq, std::string(5000, 'v')));
  EXPECT_EQ(client.ReadToEnd(), EncodePbError(kTooManyBodies));
}

TEST_F(ConnectionMemory, AnAnsweredRequestGivesItsMemoryBack) {
  limits_.transfer_memory = &Budget(Connection::kMediumRequestMemory);
  const uint16_t port = ServeHttpApi();
  const std::string put = std::string(kPut) + "Content-Length: 60000\r\n\r\n" + std::string(60'000, 'v');
  RawClient first(port), second(port);
  for (RawClient* client : {&first, &second, &first}) {
    client->Send(put);
    EXPECT_THAT(client->ReadUntil("\r\n\r\n"), StartsWith("HTTP/1.1 204 "));
  }
}

class StalledBody : public ConnectionMemory, public ::testing::WithParamInterface<size_t> {};

TEST_P(StalledBody, GivesWayToARequestThatWaits) {
  limits_.transfer_memory = limits_.request_memory = &Budget(Connection::kMediumRequestMemory, std::chrono::seconds(8));
  limits_.stall_timeout = std::chrono::milliseconds(1);
  const uint16_t port = ServeHttpApi();
  RawClient stalled(port);
  stalled.Send(fmt::format("{}Content-Length: {}\r\nExpect: 100-continue\r\n\r\n", kPut, GetParam()));
  ASSERT_THAT(stalled.ReadUntil("\r\n\r\n"), StartsWith("HTTP/1.1 100 "));
  EXPECT_THAT(HttpAnswerTo(port, ClosingPutOf(std::string(GetParam(), 'v'))), StartsWith("HTTP/1.1 204 "));
  EXPECT_EQ(stalled_.value(), 1u);
}

INSTANTIATE_TEST_SUITE_P(Of, StalledBody, ::testing::Values(60'000, 200'000));

TEST_F(ConnectionMemory, AClientThatReadsNoResponsesIsResetWithoutMemory) {
  limits_.transfer_memory = &Budget(0);
  handler_.get_reply = GetReply{MakeObject({MakeSibling(1, std::string(50'000, 'v'))}), "token", {}};
  RawClient client(ServeHttpApi());
  constexpr size_t kRequests = 400;
  std::string requests;
  for (size_t i = 0; i < kRequests; ++i) requests += "GET /buckets/b/keys/k HTTP/1.1\r\nHost: h\r\n\r\n";
  client.Send(requests);
  EXPECT_TRUE(client.IsResetWithin(std::chrono::seconds(10)));
}

}  // namespace
}  // namespace dynamo
