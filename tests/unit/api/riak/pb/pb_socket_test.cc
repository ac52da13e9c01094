// The Protocol Buffers API over real sockets.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "node/api/riak/pb/pb_codec.h"
#include "tests/unit/api/socket_fixture.h"

namespace dynamo {
namespace {

TEST_F(SocketTest, AnswersPipelinedMessagesInOrder) {
  RawClient client(ServePbApi());
  const std::string ping = EncodePbFrame(PbCode::kPingReq, std::string_view());
  const std::string info = EncodePbFrame(PbCode::kGetServerInfoReq, std::string_view());
  // Sent in two parts, split within a frame.
  const std::string all = ping + info + ping;
  client.Send(all.substr(0, 7));
  client.Send(all.substr(7));
  EXPECT_EQ(client.Read(5), EncodePbFrame(PbCode::kPingResp, std::string_view()));
  EXPECT_EQ(client.Read(5)[4], 8);
}

TEST_F(SocketTest, AnInvalidLengthClosesTheConnection) {
  const uint16_t port = ServePbApi();
  for (const std::string& bad : {std::string("\x7f\xff\xff\xff\x09", 5), std::string(5, '\0')}) {
    const std::string answer = HttpAnswerTo(port, bad);
    ASSERT_GT(answer.size(), 5u);
    EXPECT_EQ(answer[4], 0);
  }
}

TEST_F(SocketTest, AnErrorReachesAProtocolBuffersClientThatIsStillSending) {
  RawClient client(ServePbApi());
  riak::PutReq request;
  request.set_bucket("b");
  request.mutable_content()->set_value(std::string(4u << 20, 'x'));
  EXPECT_TRUE(client.Send(EncodePbFrame(PbCode::kPutReq, request)));
  const std::string answer = client.ReadToEnd();
  ASSERT_GT(answer.size(), 5u);
  EXPECT_EQ(answer[4], 0);
}

TEST_F(SocketTest, ServesALargeMessageWithinTheLimit) {
  limits_.object_bytes_max = 3u << 20;
  RawClient client(ServePbApi());
  riak::PutReq request;
  request.set_bucket("b");
  request.set_key("k");
  request.mutable_content()->set_value(std::string(2'500'000, 'x'));
  client.Send(EncodePbFrame(PbCode::kPutReq, request));
  EXPECT_EQ(client.Read(5)[4], 12);
  EXPECT_EQ(handler_.puts.at(0).content.value.size(), 2'500'000u);
}

TEST_F(SocketTest, RejectsAMessageAboveTheMemoryBudgetAsOverload) {
  BodyBudget& budget = Budget(200'000);
  limits_.request_memory = &budget;
  limits_.object_bytes_max = 1 << 20;
  RawClient client(ServePbApi());
  riak::PutReq request;
  request.set_bucket("b");
  request.mutable_content()->set_value(std::string(300'000, 'x'));
  client.Send(EncodePbFrame(PbCode::kPutReq, request));
  EXPECT_THAT(client.ReadToEnd(), testing::HasSubstr("overload"));
  EXPECT_TRUE(handler_.puts.empty());
}

TEST_F(SocketTest, AResponseAboveTheMemoryBudgetBecomesAnOverloadError) {
  BodyBudget& budget = Budget(100'000);
  BodyReservation taken(&budget);
  ASSERT_TRUE(taken.TakeForResponse(150'000));
  limits_.response_memory = &budget;
  handler_.get_reply = GetReply{MakeObject({MakeSibling(1, std::string(150'000, 'x'))}), "token", {}};
  RawClient client(ServePbApi());
  riak::GetReq request;
  request.set_bucket("b");
  request.set_key("k");
  const std::string refusal = EncodePbError(kTooManyBodies);
  for (int i = 0; i < 2; ++i) {
    client.Send(EncodePbFrame(PbCode::kGetReq, request));
    EXPECT_EQ(client.Read(refusal.size()), refusal);
  }
  taken.Free();
  client.Send(EncodePbFrame(PbCode::kGetReq, request));
  EXPECT_EQ(client.Read(5)[4], 10);
}

// Connection pools connect in advance, and some clients fail when a connection is closed.
TEST_F(SocketTest, IdleProtocolBuffersConnectionsHaveNoTimeout) {
  limits_.idle_timeout = limits_.transfer_timeout = std::chrono::milliseconds(100);
  const uint16_t port = ServePbApi();
  RawClient client(port);
  // The second connection would time out after the first one.
  RawClient slow(port);
  slow.Send("x");
  ASSERT_TRUE(slow.HasDataWithin(std::chrono::seconds(10)));
  client.Send(EncodePbFrame(PbCode::kPingReq, std::string_view()));
  EXPECT_EQ(client.Read(5), EncodePbFrame(PbCode::kPingResp, std::string_view()));
}

TEST_F(SocketTest, ALeavingNodeClosesProtocolBuffersConnectionsAfterAResponse) {
  handler_.leaving = true;
  RawClient client(ServePbApi());
  client.Send(EncodePbFrame(PbCode::kPingReq, std::string_view()));
  EXPECT_EQ(client.ReadToEnd(), EncodePbFrame(PbCode::kPingResp, std::string_view()));
}

TEST_F(SocketTest, ASlowMessageIsClosedByItsDeadline) {
  limits_.transfer_timeout = std::chrono::milliseconds(300);
  RawClient client(ServePbApi());
  client.Send(std::string("\0\0\x03\xe8", 4));
  int bytes = 0;
  while (bytes < 200 && !client.HasDataWithin(std::chrono::milliseconds(50))) bytes += client.Send("x") ? 1 : 0;
  EXPECT_LT(bytes, 200);
}

TEST_F(SocketTest, RejectsExcessProtocolBuffersConnectionsWithAnError) {
  limits_.connections = &Share({.served_max = 1});
  const uint16_t port = ServePbApi();
  const std::string ping = EncodePbFrame(PbCode::kPingReq, std::string_view());
  RawClient served(port);
  served.Send(ping);
  EXPECT_EQ(served.Read(5), EncodePbFrame(PbCode::kPingResp, std::string_view()));
  EXPECT_EQ(HttpAnswerTo(port, ping), EncodePbError(kTooManyConnections));
  served.Send(ping);
  EXPECT_EQ(served.Read(5), EncodePbFrame(PbCode::kPingResp, std::string_view()));
}

}  // namespace
}  // namespace dynamo
