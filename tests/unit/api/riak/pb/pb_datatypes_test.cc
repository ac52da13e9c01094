#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "node/api/riak/pb/pb_api.h"
#include "tests/unit/api/fake_crdt_handler.h"
#include "tests/unit/api/fake_handler.h"

namespace dynamo {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class PbDataTypesTest : public testing::Test {
 protected:
  // Expects a response with the code after that of the request, as all of these have.
  template <class Answer, class Request>
  Answer Ask(PbCode code, const Request& request) {
    const Bytes frame = RunNow(session_.Answer(static_cast<uint8_t>(code), request.SerializeAsString()));
    EXPECT_EQ(static_cast<uint8_t>(frame[4]), static_cast<uint8_t>(code) + 1) << frame;
    Answer answer;
    EXPECT_TRUE(answer.ParseFromString(frame.substr(5)));
    return answer;
  }
  template <class Request>
  std::string ErrorOf(PbCode code, const Request& request) {
    const Bytes frame = RunNow(session_.Answer(static_cast<uint8_t>(code), request.SerializeAsString()));
    EXPECT_EQ(frame[4], 0);
    riak::ErrorResp error;
    EXPECT_TRUE(error.ParseFromString(frame.substr(5)));
    return error.errmsg();
  }
  template <class Request>
  static Request At(const std::string& type) {
    Request request;
    request.set_type(type);
    request.set_bucket("b");
    request.set_key("k");
    return request;
  }
  static ApiEnv EnvOf(FakeHandler* handler, Random* random, CrdtHandler* data) {
    ApiEnv env{handler, random, nullptr, {}, "node-1"};
    env.data = data;
    return env;
  }

  FakeHandler handler_;
  FakeCrdtHandler data_;
  FixedRandom random_;
  PbSession session_{EnvOf(&handler_, &random_, &data_), nullptr};
};

TEST_F(PbDataTypesTest, FetchReturnsValueTypeAndContext) {
  data_.Has({CrdtType::kSet, 0, {"a", "\xff"}});
  auto request = At<riak::DtFetchReq>("sets");
  request.set_r(1);
  request.set_notfound_ok(false);
  request.set_timeout(90);
  const auto set = Ask<riak::DtFetchResp>(PbCode::kDtFetchReq, request);
  EXPECT_EQ(set.type(), riak::DtFetchResp::SET);
  EXPECT_THAT(set.value().set_value(), ElementsAre("a", "\xff"));
  EXPECT_EQ(set.context(), "token");
  EXPECT_EQ(data_.fetches.at(0).key, (ObjectKey{"sets", "b", "k"}));
  EXPECT_EQ(data_.fetches.at(0).options.r, QuorumValue::Number(1));
  EXPECT_EQ(data_.fetches.at(0).options.notfound_ok, false);
  EXPECT_EQ(data_.fetches.at(0).options.timeout, Duration(90'000));
  request.set_include_context(false);
  EXPECT_FALSE(Ask<riak::DtFetchResp>(PbCode::kDtFetchReq, request).has_context());

  data_.Has({CrdtType::kCounter, -5, {}});
  const auto counter = Ask<riak::DtFetchResp>(PbCode::kDtFetchReq, At<riak::DtFetchReq>("counters"));
  EXPECT_EQ(counter.value().counter_value(), -5);
  EXPECT_FALSE(counter.has_context()) << "as in Riak";
  data_.Has({CrdtType::kGrowOnlySet, 0, {"a"}});
  const auto gset = Ask<riak::DtFetchResp>(PbCode::kDtFetchReq, At<riak::DtFetchReq>("gsets"));
  EXPECT_EQ(gset.type(), riak::DtFetchResp::GSET);
  EXPECT_THAT(gset.value().gset_value(), ElementsAre("a"));
}

// Riak's Go client sends a timeout of 0 unless the program names one.
TEST_F(PbDataTypesTest, NoTimeoutAndATimeoutOfZeroAreTheDefault) {
  data_.Has({CrdtType::kCounter, 1, {}});
  auto fetch = At<riak::DtFetchReq>("counters");
  fetch.set_timeout(0);
  Ask<riak::DtFetchResp>(PbCode::kDtFetchReq, fetch);
  EXPECT_EQ(data_.fetches.at(0).options.timeout, std::nullopt);
  auto update = At<riak::DtUpdateReq>("counters");
  update.mutable_op()->mutable_counter_op();
  update.set_timeout(0);
  Ask<riak::DtUpdateResp>(PbCode::kDtUpdateReq, update);
  EXPECT_EQ(data_.updates.at(0).options.timeout, std::nullopt);
}

TEST_F(PbDataTypesTest, NodeConfirmsIsPassedOn) {
  data_.Has({CrdtType::kCounter, 1, {}});
  auto fetch = At<riak::DtFetchReq>("counters");
  fetch.set_node_confirms(2);
  Ask<riak::DtFetchResp>(PbCode::kDtFetchReq, fetch);
  EXPECT_EQ(data_.fetches.at(0).options.node_confirms, QuorumValue::Number(2));
  auto update = At<riak::DtUpdateReq>("counters");
  update.mutable_op()->mutable_counter_op();
  update.set_node_confirms(3);
  Ask<riak::DtUpdateResp>(PbCode::kDtUpdateReq, update);
  EXPECT_EQ(data_.updates.at(0).options.node_confirms, QuorumValue::Number(3));
}

TEST_F(PbDataTypesTest, NotFoundHasATypeAndNoValue) {
  data_.fetch_reply = FetchReply{CrdtType::kSet, std::nullopt, {}, {}};
  const auto answer = Ask<riak::DtFetchResp>(PbCode::kDtFetchReq, At<riak::DtFetchReq>("sets"));
  EXPECT_EQ(answer.type(), riak::DtFetchResp::SET);
  EXPECT_FALSE(answer.has_value());
  EXPECT_FALSE(answer.has_context());
}

TEST_F(PbDataTypesTest, UpdatePassesChangeContextAndOptions) {
  auto request = At<riak::DtUpdateReq>("sets");
  request.mutable_op()->mutable_set_op()->add_adds("a");
  request.mutable_op()->mutable_set_op()->add_removes("b");
  request.set_context("token");
  request.set_w(2);
  const auto silent = Ask<riak::DtUpdateResp>(PbCode::kDtUpdateReq, request);
  EXPECT_EQ(silent.ByteSizeLong(), 0u);
  const UpdateRequest& update = data_.updates.at(0);
  EXPECT_EQ(update.key, (ObjectKey{"sets", "b", "k"}));
  EXPECT_EQ(update.change, (CrdtChange{CrdtType::kSet, 0, {"a"}, {"b"}, false}));
  EXPECT_EQ(update.context, "token");
  EXPECT_EQ(update.options.w, QuorumValue::Number(2));
  EXPECT_FALSE(update.return_value);

  auto increment = At<riak::DtUpdateReq>("counters");
  increment.mutable_op()->mutable_counter_op();
  Ask<riak::DtUpdateResp>(PbCode::kDtUpdateReq, increment);
  EXPECT_EQ(data_.updates.back().change.increment, 1) << "the default of Riak";
  increment.mutable_op()->mutable_counter_op()->set_increment(-7);
  Ask<riak::DtUpdateResp>(PbCode::kDtUpdateReq, increment);
  EXPECT_EQ(data_.updates.back().change.increment, -7);
  auto gset = At<riak::DtUpdateReq>("gsets");
  gset.mutable_op()->mutable_gset_op()->add_adds("a");
  Ask<riak::DtUpdateResp>(PbCode::kDtUpdateReq, gset);
  EXPECT_EQ(data_.updates.back().change, (CrdtChange{CrdtType::kGrowOnlySet, 0, {"a"}, {}, false}));
}

TEST_F(PbDataTypesTest, UpdateReturnsTheValueAndANewKey) {
  data_.Has({CrdtType::kCounter, 0, {}});
  auto request = At<riak::DtUpdateReq>("counters");
  request.clear_key();
  request.mutable_op()->mutable_counter_op()->set_increment(1);
  request.set_return_body(true);
  const auto counter = Ask<riak::DtUpdateResp>(PbCode::kDtUpdateReq, request);
  EXPECT_TRUE(counter.has_counter_value()) << "clients fail without it, also for 0";
  EXPECT_FALSE(counter.has_context());
  EXPECT_EQ(counter.key(), data_.updates.at(0).key.key);
  EXPECT_EQ(counter.key().size(), 27u);
  EXPECT_TRUE(data_.updates.at(0).return_value);

  // An emptied set.
  data_.update_reply = UpdateReply{std::nullopt, "token", {}};
  auto remove = At<riak::DtUpdateReq>("sets");
  remove.mutable_op()->mutable_set_op()->add_removes("a");
  remove.set_return_body(true);
  const auto set = Ask<riak::DtUpdateResp>(PbCode::kDtUpdateReq, remove);
  EXPECT_EQ(set.set_value_size(), 0);
  EXPECT_EQ(set.context(), "token");
  EXPECT_FALSE(set.has_key());
}

TEST_F(PbDataTypesTest, RequestsMustFitTheBucketType) {
  auto request = At<riak::DtUpdateReq>("counters");
  EXPECT_EQ(ErrorOf(PbCode::kDtUpdateReq, request), "DtUpdateReq has no operation");
  request.mutable_op()->mutable_set_op()->add_adds("a");
  EXPECT_EQ(ErrorOf(PbCode::kDtUpdateReq, request), "Operation type is `set` but bucket type is `counter`.");
  request.mutable_op()->clear_set_op();
  request.mutable_op()->set_map_op("\x0a\x00");
  EXPECT_THAT(ErrorOf(PbCode::kDtUpdateReq, request), HasSubstr("`map` is not supported"));
  request.mutable_op()->clear_map_op();
  request.mutable_op()->set_hll_op("\x0a\x01x");
  EXPECT_THAT(ErrorOf(PbCode::kDtUpdateReq, request), HasSubstr("`hll` is not supported"));
  EXPECT_THAT(ErrorOf(PbCode::kDtFetchReq, At<riak::DtFetchReq>("siblings")),
              HasSubstr("Bucket datatype 'undefined' is not a supported type"));
  EXPECT_EQ(ErrorOf(PbCode::kDtFetchReq, At<riak::DtFetchReq>("none")), "Error no bucket type `<<\"none\">>`");
  auto no_key = At<riak::DtFetchReq>("sets");
  no_key.clear_key();
  EXPECT_EQ(ErrorOf(PbCode::kDtFetchReq, no_key), "Key cannot be zero-length");
  EXPECT_TRUE(data_.fetches.empty() && data_.updates.empty());
}

TEST_F(PbDataTypesTest, DeleteRemovesTheWholeValue) {
  auto request = At<riak::DelReq>("counters");
  request.set_w(2);
  const Bytes frame = RunNow(session_.Answer(static_cast<uint8_t>(PbCode::kDelReq), request.SerializeAsString()));
  EXPECT_EQ(frame, EncodePbFrame(PbCode::kDelResp, ""));
  EXPECT_EQ(data_.updates.at(0).change, (CrdtChange{CrdtType::kCounter, 0, {}, {}, true}));
  EXPECT_EQ(data_.updates.at(0).options.w, QuorumValue::Number(2));
  EXPECT_TRUE(handler_.deletes.empty());
}

TEST_F(PbDataTypesTest, CountersOfRiak14AreThoseOfTheTypeCounters) {
  riak::CounterGetReq get;
  get.set_bucket("b");
  get.set_key("k");
  get.set_pr(1);
  EXPECT_FALSE(Ask<riak::CounterResp>(PbCode::kCounterGetReq, get).has_value());
  EXPECT_EQ(data_.fetches.at(0).key, (ObjectKey{"counters", "b", "k"}));
  EXPECT_EQ(data_.fetches.at(0).options.pr, QuorumValue::Number(1));
  data_.Has({CrdtType::kCounter, 7, {}});
  EXPECT_EQ(Ask<riak::CounterResp>(PbCode::kCounterGetReq, get).value(), 7);
  riak::CounterUpdateReq update;
  update.set_bucket("b");
  update.set_key("k");
  EXPECT_THAT(ErrorOf(PbCode::kCounterUpdateReq, update), HasSubstr("no amount"));
  update.set_amount(-2);
  update.set_returnvalue(true);
  EXPECT_EQ(Ask<riak::CounterResp>(PbCode::kCounterUpdateReq, update).value(), 7);
  EXPECT_EQ(data_.updates.at(0).change.increment, -2);
  // Riak's newer messages for the default type mean the same counters.
  EXPECT_EQ(Ask<riak::DtFetchResp>(PbCode::kDtFetchReq, At<riak::DtFetchReq>("default")).value().counter_value(), 7);
  EXPECT_EQ(data_.fetches.back().key.type, "counters");
  handler_.has_data_types = false;
  EXPECT_THAT(ErrorOf(PbCode::kCounterGetReq, get), HasSubstr("dynamoctl type create counters --datatype counter"));
}

// Each element takes two bytes on the wire and fifty in memory.
TEST_F(PbDataTypesTest, LimitsTheChangesOfARequest) {
  auto request = At<riak::DtUpdateReq>("sets");
  for (int i = 0; i < 10'000; ++i) request.mutable_op()->mutable_set_op()->add_adds("");
  Ask<riak::DtUpdateResp>(PbCode::kDtUpdateReq, request);
  for (int i = 0; i < 200; ++i) request.mutable_op()->mutable_set_op()->add_adds("");
  EXPECT_THAT(ErrorOf(PbCode::kDtUpdateReq, request), HasSubstr("has more than 10100 fields"));
}

}  // namespace
}  // namespace dynamo
