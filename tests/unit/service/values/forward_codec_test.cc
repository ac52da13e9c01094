#include "node/service/values/forward/forward_codec.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/protocol/messages.h"

namespace dynamo {
namespace {

TEST(ForwardCodec, PutRoundTrips) {
  PutRequest put;
  put.key = {"t", "b", std::string("k\0", 2)};
  put.content.value = "v";
  put.content.content_type = "text/plain";
  put.content.user_metadata = {{"a", "1"}, {"a", "2"}};
  put.context = "token";
  put.condition = {PutCondition::Kind::kMatchesTag, "tag"};
  put.options.w = QuorumValue::All();
  put.options.dw = QuorumValue::Number(1);
  put.options.sloppy_quorum = false;
  put.options.timeout = Duration(1234);
  put.return_object = true;
  const auto request = ParseRequest(*EncodeForward(put, {99}));
  ASSERT_TRUE(request && request->has_forward_put());
  EXPECT_EQ(request->forward_put().request_id(), 99u);
  const auto decoded = DecodeForward(request->forward_put());
  ASSERT_TRUE(decoded.has_value());
  EXPECT_EQ(decoded->key, put.key);
  EXPECT_EQ(decoded->content, put.content);
  EXPECT_EQ(decoded->context, put.context);
  EXPECT_EQ(decoded->condition.kind, put.condition.kind);
  EXPECT_EQ(decoded->condition.value, put.condition.value);
  EXPECT_EQ(decoded->options.w, put.options.w);
  EXPECT_EQ(decoded->options.dw, put.options.dw);
  EXPECT_EQ(decoded->options.sloppy_quorum, put.options.sloppy_quorum);
  EXPECT_EQ(decoded->options.timeout, put.options.timeout);
  EXPECT_TRUE(decoded->return_object);
}

TEST(ForwardCodec, RejectsUnknownConditionsAndMalformedContents) {
  peer::ForwardPut put;
  put.set_content("junk");
  EXPECT_FALSE(DecodeForward(put).has_value());
  const auto request = ParseRequest(*EncodeForward(PutRequest{}, {1}));
  put = request->forward_put();
  EXPECT_TRUE(DecodeForward(put).has_value());
  put.set_condition(200);
  EXPECT_EQ(DecodeForward(put).error().code, Errc::kInvalidArgument);
}

TEST(ForwardCodec, ErrorsKeepTheirCode) {
  const Status refused = Fail(Errc::kTooManySiblings, "{too_many_siblings,100}");
  const auto response = ParseResponse(*EncodeForwardReply(refused));
  ASSERT_FALSE(response.has_value());
  EXPECT_EQ(response.error(), refused.error());
}

}  // namespace
}  // namespace dynamo
