// Lists of keys and buckets over Protocol Buffers.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "node/api/riak/pb/pb_api.h"
#include "tests/unit/api/fake_handler.h"
#include "tests/unit/api/fake_listing_handler.h"

namespace dynamo {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using Names = FakeListingHandler::Names;

class PbListingTest : public testing::Test {
 protected:
  // All frames of the response.
  std::vector<Bytes> Ask(PbCode code, const google::protobuf::MessageLite& request) {
    sent_.clear();
    Bytes last = RunNow(session_.Answer(static_cast<uint8_t>(code), request.SerializeAsString()));
    sent_.push_back(std::move(last));
    return sent_;
  }
  static Bytes Frame(PbCode code, const Names& names, bool done = false) {
    riak::ListResp page;
    for (const std::string& name : names) page.add_names(name);
    if (done) page.set_done(true);
    return EncodePbFrame(code, page);
  }
  static riak::ListKeysReq KeysOf(const std::string& bucket) {
    riak::ListKeysReq request;
    request.set_bucket(bucket);
    return request;
  }
  Async<bool> Keep(Bytes frame) {
    if (!frame.empty()) sent_.push_back(std::move(frame));
    co_return connected_;
  }
  ApiEnv Env() {
    ApiEnv env{&handler_, &random_, nullptr, {}, "node-1"};
    env.listings = &listings_;
    return env;
  }

  FakeHandler handler_;
  FakeListingHandler listings_;
  FixedRandom random_;
  std::vector<Bytes> sent_;
  bool connected_ = true;
  PbSession session_{Env(), [this](Bytes frame) { return Keep(std::move(frame)); }};
};

TEST_F(PbListingTest, KeysComeInPagesAndTheLastFrameIsEmpty) {
  const std::string every_byte("\0\x01\x7f\x80\xff}", 6);
  listings_.pages = {Names{"a", every_byte}, Names{}, Names{"c"}};
  constexpr PbCode kCode = PbCode::kListKeysResp;
  riak::ListKeysReq request = KeysOf("b");
  EXPECT_THAT(Ask(PbCode::kListKeysReq, request),
              ElementsAre(Frame(kCode, {"a", every_byte}), Frame(kCode, {"c"}), Frame(kCode, {}, true)));
  EXPECT_EQ(listings_.last.type, "default");
  EXPECT_EQ(listings_.last.bucket, "b");
  EXPECT_EQ(listings_.last.timeout, std::nullopt);
  listings_.pages.clear();
  request.set_type("siblings");
  request.set_timeout(3'600'000);
  EXPECT_THAT(Ask(PbCode::kListKeysReq, request), ElementsAre(Frame(kCode, {}, true)));
  EXPECT_EQ(listings_.last.type, "siblings");
  EXPECT_GT(listings_.last.timeout, std::chrono::minutes(50));
}

TEST_F(PbListingTest, BucketsComeInOneFrameUnlessTheyAreStreamed) {
  listings_.pages = {Names{"a", "b"}, Names{}, Names{"c"}};
  constexpr PbCode kCode = PbCode::kListBucketsResp;
  riak::ListBucketsReq request;
  EXPECT_THAT(Ask(PbCode::kListBucketsReq, request), ElementsAre(Frame(kCode, {"a", "b", "c"})));
  EXPECT_EQ(listings_.last.type, "default");
  EXPECT_EQ(listings_.last.bucket, "");
  request.set_stream(true);
  request.set_type("siblings");
  EXPECT_THAT(Ask(PbCode::kListBucketsReq, request),
              ElementsAre(Frame(kCode, {"a", "b"}), Frame(kCode, {"c"}), Frame(kCode, {}, true)));
  EXPECT_EQ(listings_.last.type, "siblings");
}

TEST_F(PbListingTest, TooManyBucketsForOneFrameAreAnErrorThatNamesStream) {
  listings_.endless = Names{std::string(1 << 20, 'x')};
  const std::vector<Bytes> answer = Ask(PbCode::kListBucketsReq, riak::ListBucketsReq());
  ASSERT_EQ(answer.size(), 1u);
  EXPECT_THAT(answer[0], HasSubstr("`stream`"));
  EXPECT_EQ(listings_.requests, 16u);
}

TEST_F(PbListingTest, ErrorsAreTheLastFrame) {
  listings_.pages = {Names{"a"}, Fail(Errc::kTimeout, "too slow")};
  EXPECT_THAT(Ask(PbCode::kListKeysReq, KeysOf("b")),
              ElementsAre(Frame(PbCode::kListKeysResp, {"a"}), EncodePbError("timeout")));
  EXPECT_THAT(Ask(PbCode::kListBucketsReq, riak::ListBucketsReq()), ElementsAre(EncodePbError("timeout")));
  listings_.pages = {Fail(UnknownTypeError("t"))};
  EXPECT_THAT(Ask(PbCode::kListKeysReq, KeysOf("b")), ElementsAre(EncodePbError("no_type")));
}

// Without a bucket, the handler would list buckets.
TEST_F(PbListingTest, KeysNeedABucket) {
  EXPECT_THAT(Ask(PbCode::kListKeysReq, riak::ListKeysReq()),
              ElementsAre(EncodePbError("Bucket cannot be zero-length")));
  EXPECT_EQ(listings_.requests, 0u);
}

TEST_F(PbListingTest, ADisconnectedClientEndsTheList) {
  listings_.endless = Names{"a"};
  connected_ = false;
  riak::ListBucketsReq request;
  Ask(PbCode::kListBucketsReq, request);
  request.set_stream(true);
  Ask(PbCode::kListBucketsReq, request);
  Ask(PbCode::kListKeysReq, KeysOf("b"));
  EXPECT_EQ(listings_.requests, 3u);
}

}  // namespace
}  // namespace dynamo
