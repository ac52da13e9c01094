#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "common/base/text.h"
#include "tests/unit/api/riak/http/http_api_fixture.h"

namespace dynamo {
namespace {

namespace http = boost::beast::http;
using http::verb;

TEST_F(HttpApiTest, UnchangedObjectsReturn304) {
  HandlerHas({MakeSibling(1, "v")});
  const std::string tag = '"' + EntityTagOf(MakeSibling(1, "")) + '"';
  EXPECT_EQ(Ask(verb::get, "/buckets/b/keys/k", {{"If-None-Match", tag}}).result_int(), 304u);
  EXPECT_EQ(Ask(verb::get, "/buckets/b/keys/k", {{"If-None-Match", tag}})["ETag"], tag);
  const auto since = [this](const char* date) {
    return Ask(verb::get, "/buckets/b/keys/k", {{"If-Modified-Since", date}}).result_int();
  };
  EXPECT_EQ(since("Tue, 14 Nov 2023 22:13:20 GMT"), 304u);
  EXPECT_EQ(since("Tue, 14 Nov 2023 22:13:19 GMT"), 200u);
  EXPECT_EQ(since("yesterday"), 200u);
  EXPECT_EQ(Ask(verb::get, "/buckets/b/keys/k", {{"If-None-Match", "\"x\""}}).result_int(), 200u);
}

TEST_F(HttpApiTest, FailedConditionsReturn412Or409) {
  handler_.put_reply = Fail(ConditionError(FailedCondition::kExists, "the key exists"));
  EXPECT_EQ(Put("/buckets/b/keys/k", {{"If-None-Match", "*"}}).result_int(), 412u);
  EXPECT_EQ(handler_.puts.back().condition.kind, PutCondition::Kind::kAbsent);
  EXPECT_EQ(Put("/buckets/b/keys/k", {{"If-Match", "\"tag\""}}).result_int(), 412u);
  EXPECT_EQ(handler_.puts.back().condition.value, "tag");
  EXPECT_EQ(Put("/buckets/b/keys/k", {{"If-Match", ""}}).result_int(), 400u);
  EXPECT_EQ(Put("/buckets/b/keys/k", {{"X-Riak-If-Not-Modified", ""}}).result_int(), 400u);
  Put("/buckets/b/keys/k", {{"If-Match", "\"tag\", \"other\""}});
  EXPECT_EQ(handler_.puts.back().condition.value, "tag, other");
  EXPECT_EQ(Put("/buckets/b/keys/k", {{"X-Riak-If-Not-Modified", Base64Encode("old")}}).result_int(), 409u);
  EXPECT_EQ(handler_.puts.back().condition.value, "old");
}

TEST_F(HttpApiTest, AMalformedConditionNeverMakesAWriteUnconditional) {
  for (const char* tags : {R"("")", R"(")", R"("", "")", R"("*")"}) {
    EXPECT_EQ(Put("/buckets/b/keys/k", {{"If-Match", tags}}).result_int(), 400u) << tags;
  }
  for (const char* context : {R"("")", "=", "===="}) {
    EXPECT_EQ(Put("/buckets/b/keys/k", {{"X-Riak-If-Not-Modified", context}}).result_int(), 400u) << context;
  }
  EXPECT_TRUE(handler_.puts.empty());
}

TEST_F(HttpApiTest, SeveralLinesOfAConditionAreOneList) {
  HandlerHas({MakeSibling(1, "v")});
  const std::string tag = '"' + EntityTagOf(MakeSibling(1, "")) + '"';
  EXPECT_EQ(Put("/buckets/b/keys/k", {{"If-None-Match", R"("other")"}, {"If-None-Match", tag}}).result_int(), 412u);
  EXPECT_EQ(Ask(verb::get, "/buckets/b/keys/k", {{"If-Match", R"("other")"}, {"If-Match", tag}}).result_int(), 200u);
}

TEST_F(HttpApiTest, EachSiblingHasItsOwnTagAndDate) {
  HandlerHas({MakeSibling(1, "pear"), MakeSibling(2'000'000, "apple")});
  const HttpResponse both = Ask(verb::get, "/buckets/b/keys/k", {{"Accept", "multipart/mixed"}});
  const std::string tag(both["ETag"]);
  EXPECT_EQ(tag.size(), 34u);
  EXPECT_EQ(both["Last-Modified"], "Tue, 14 Nov 2023 22:13:22 GMT");
  EXPECT_EQ(Ask(verb::get, "/buckets/b/keys/k", {{"If-None-Match", tag}}).result_int(), 304u);
  // The tag of a part has no quotes; `vtag` accepts both forms.
  const std::string one = EntityTagOf(MakeSibling(1, ""));
  EXPECT_THAT(both.body(), testing::HasSubstr("Etag: " + one + "\r\n"));
  EXPECT_EQ(Ask(verb::get, "/buckets/b/keys/k?vtag=" + one).body(), "pear");
  EXPECT_EQ(Ask(verb::get, "/buckets/b/keys/k?vtag=%22" + one + "%22").body(), "pear");
  EXPECT_EQ(Ask(verb::get, "/buckets/b/keys/k?vtag=" + one)["ETag"], '"' + one + '"');
  EXPECT_EQ(Ask(verb::get, "/buckets/b/keys/k", {{"If-None-Match", '"' + one + '"'}}).result_int(), 300u);
}

TEST_F(HttpApiTest, SendsMultipartOnlyOnRequest) {
  HandlerHas({MakeSibling(1, "pear"), MakeSibling(2, "apple")});
  const auto type = [this](const char* accept) {
    const std::string got(Ask(verb::get, "/buckets/b/keys/k", {{"Accept", accept}})["Content-Type"]);
    return got.substr(0, got.find(';'));
  };
  for (const char* parts : {"multipart/mixed", "multipart/*", "*/*, multipart/mixed", "Multipart/Mixed, */*;q=0.9",
                            "text/plain;q=0.5, multipart/mixed;q=0.8"}) {
    EXPECT_EQ(type(parts), "multipart/mixed") << parts;
  }
  for (const char* text :
       {"*/*", "text/plain", "multipart/mixed;q=0.2, text/*", "multipart/mixed;q=0", "application/json"}) {
    EXPECT_EQ(type(text), "text/plain") << text;
  }
}

// Conditions that the coordinator cannot check are checked by a read, and the write depends on its result.
TEST_F(HttpApiTest, AWriteWithSeveralConditionsDependsOnTheVersionRead) {
  HandlerHas({MakeSibling(1, "v")});
  const std::string tag = '"' + EntityTagOf(MakeSibling(1, "")) + '"';
  const std::string then = "Tue, 14 Nov 2023 22:13:20 GMT", before = "Tue, 14 Nov 2023 22:13:19 GMT";
  const auto put = [this](Headers headers) { return Put("/buckets/b/keys/k", std::move(headers)).result_int(); };
  EXPECT_EQ(put({{"If-Unmodified-Since", then}}), 204u);
  EXPECT_EQ(handler_.puts.back().condition.kind, PutCondition::Kind::kUnmodified);
  EXPECT_EQ(handler_.puts.back().condition.value, "token");
  EXPECT_EQ(put({{"If-None-Match", "\"other\""}}), 204u);
  EXPECT_EQ(put({{"If-Match", tag}, {"If-None-Match", "\"other\""}}), 204u);
  EXPECT_EQ(handler_.puts.size(), 3u);
  EXPECT_EQ(put({{"If-Unmodified-Since", before}}), 412u);
  EXPECT_EQ(put({{"If-None-Match", tag}}), 412u);
  EXPECT_EQ(put({{"If-Match", tag}, {"If-None-Match", "*"}}), 412u);
  EXPECT_EQ(put({{"If-Unmodified-Since", "yesterday"}}), 400u);
  EXPECT_EQ(handler_.puts.size(), 3u);
  handler_.put_reply = Fail(ConditionError(FailedCondition::kModified, "meanwhile"));
  EXPECT_EQ(put({{"If-Unmodified-Since", then}}), 412u);
  handler_.get_reply = GetReply{};
  EXPECT_EQ(put({{"If-Unmodified-Since", then}}), 412u);
  EXPECT_EQ(handler_.puts.back().condition.kind, PutCondition::Kind::kAbsent);
}

TEST_F(HttpApiTest, AConditionalDeleteDeletesTheVersionRead) {
  HandlerHas({MakeSibling(1, "v")});
  const std::string tag = '"' + EntityTagOf(MakeSibling(1, "")) + '"';
  const auto erase = [this](const char* name, const std::string& value) {
    return Ask(verb::delete_, "/buckets/b/keys/k", {{name, value}}).result_int();
  };
  EXPECT_EQ(erase("If-Match", "\"other\""), 412u);
  EXPECT_EQ(erase("If-None-Match", "*"), 412u);
  EXPECT_EQ(erase("If-Unmodified-Since", "Tue, 14 Nov 2023 22:13:19 GMT"), 412u);
  EXPECT_EQ(erase("X-Riak-If-Not-Modified", "b2xk"), 501u);
  EXPECT_TRUE(handler_.deletes.empty());
  EXPECT_EQ(erase("If-Match", tag), 204u);
  EXPECT_EQ(handler_.deletes.at(0).context, "token");
}

TEST_F(HttpApiTest, AReadWithAFailedPreconditionReturns412) {
  HandlerHas({MakeSibling(1, "v")});
  EXPECT_EQ(Ask(verb::get, "/buckets/b/keys/k", {{"If-Match", "\"other\""}}).result_int(), 412u);
  handler_.get_reply = GetReply{};
  EXPECT_EQ(Ask(verb::get, "/buckets/b/keys/k", {{"If-Match", "\"other\""}}).result_int(), 404u);
}

}  // namespace
}  // namespace dynamo
