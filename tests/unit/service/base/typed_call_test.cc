// Typed requests between nodes: what reaches a handler, and what comes back.
#include "node/service/base/typed_call.h"

#include <gtest/gtest.h>

#include <optional>

namespace dynamo {
namespace {

class StatusHandler {
 public:
  explicit StatusHandler(PeerHandlers* handlers) { handlers->Add(this, &StatusHandler::OnStatus); }

  NodeId asked_by;

 private:
  void OnStatus(NodeId from, peer::TransferStatus status, PeerReply<peer::TransferReady> reply) {
    asked_by = from;
    if (status.range().partition() > 7) return reply(Fail(Errc::kInvalidArgument, "no such partition"));
    peer::TransferReady ready;
    ready.set_ready(true);
    reply(std::move(ready));
  }
};

peer::TransferStatus StatusOfPartition(uint32_t partition) {
  peer::TransferStatus status;
  status.mutable_range()->set_partition(partition);
  return status;
}

// Over the wire format, as between two nodes.
Result<peer::Response> Answered(const PeerHandlers& handlers, const SharedBytes& body) {
  std::optional<Result<peer::Response>> response;
  handlers.Handle(NodeId{3}, *ParseRequest(*body),
                  [&response](const SharedBytes& answer) { response = ParseResponse(*answer); });
  return *response;
}

TEST(PeerCall, GivesTheRequestToItsHandlerAndTheResponseToTheCaller) {
  PeerHandlers handlers;
  StatusHandler handler(&handlers);
  const auto ready = ResponseAs<peer::TransferReady>(Answered(handlers, RequestBody(StatusOfPartition(5))));
  ASSERT_TRUE(ready) << ready.error().message;
  EXPECT_TRUE(ready->ready());
  EXPECT_EQ(handler.asked_by, NodeId{3});
}

TEST(PeerCall, ReturnsTheErrorOfTheHandler) {
  PeerHandlers handlers;
  StatusHandler handler(&handlers);
  const auto ready = ResponseAs<peer::TransferReady>(Answered(handlers, RequestBody(StatusOfPartition(8))));
  ASSERT_FALSE(ready);
  EXPECT_EQ(ready.error(), (Error{Errc::kInvalidArgument, "no such partition"}));
}

TEST(PeerCall, RejectsAResponseOfAnotherType) {
  PeerHandlers handlers;
  StatusHandler handler(&handlers);
  const auto chunk = ResponseAs<peer::TransferChunk>(Answered(handlers, RequestBody(StatusOfPartition(5))));
  ASSERT_FALSE(chunk);
  EXPECT_EQ(chunk.error(), (Error{Errc::kInternal,
                                  "unexpected response from peer: expected transfer_chunk, "
                                  "got transfer_ready"}));
}

TEST(PeerCall, RejectsRequestsWithoutHandler) {
  PeerHandlers handlers;
  StatusHandler handler(&handlers);
  const SharedBytes confirm = RequestBody(peer::TransferConfirm());
  EXPECT_FALSE(handlers.Has(*ParseRequest(*confirm)));
  EXPECT_TRUE(handlers.Has(*ParseRequest(*RequestBody(StatusOfPartition(5)))));
  EXPECT_EQ(Answered(handlers, confirm).error().code, Errc::kUnsupported);
}

TEST(PeerCall, KeepsTheWireFormatOfTheEnvelope) {
  peer::Request request;
  *request.mutable_transfer_status() = StatusOfPartition(5);
  EXPECT_EQ(*RequestBody(StatusOfPartition(5)), *EncodeRequest(request));
}

TEST(PeerHandlers, FindTheRangeOfRequestsAboutAPartition) {
  peer::Request request;
  *request.mutable_transfer_status() = StatusOfPartition(5);
  ASSERT_NE(PeerHandlers::RangeOf(request), nullptr);
  EXPECT_EQ(PeerHandlers::RangeOf(request)->partition(), 5u);
  request.mutable_report_get();
  EXPECT_EQ(PeerHandlers::RangeOf(request), nullptr);
  EXPECT_EQ(PeerHandlers::RangeOf(peer::Request()), nullptr);
}

}  // namespace
}  // namespace dynamo
