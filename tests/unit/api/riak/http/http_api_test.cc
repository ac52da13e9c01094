#include <gtest/gtest.h>

#include <string>

#include "common/base/text.h"
#include "node/api/net/connection_limits.h"
#include "node/api/riak/http/http_content.h"
#include "node/protocol/error_text.h"
#include "tests/unit/api/riak/http/http_api_fixture.h"

namespace dynamo {
namespace {

namespace http = boost::beast::http;
using http::verb;

TEST_F(HttpApiTest, ServesPingResourcesAndStats) {
  EXPECT_EQ(Ask(verb::get, "/ping").body(), "OK");
  for (const char* name : {"Date", "X-Dynamo-Date"})
    EXPECT_EQ(Ask(verb::get, "/ping")[name], "Tue, 14 Nov 2023 22:13:20 GMT") << "the time of Redis commands";
  EXPECT_NE(Ask(verb::get, "/").body().find("riak_kv_wm_buckets"), std::string::npos);
  metrics_.counter("dynamo_gets_total", "Gets.").Add(3);
  metrics_.counter("dynamo_auth_failures_total", "", ApiLabels("pb")).Add(4);
  const std::string stats = Ask(verb::get, "/stats").body();
  EXPECT_NE(stats.find("\"riak_kv_version\""), std::string::npos);
  EXPECT_NE(stats.find("\"dynamo_gets_total\":3"), std::string::npos);
  EXPECT_NE(stats.find("\"dynamo_auth_failures_total_pb\":4"), std::string::npos);
  EXPECT_EQ(Ask(verb::delete_, "/ping").result_int(), 405u);
  EXPECT_EQ(Ask(verb::get, "/nowhere").result_int(), 404u);
  for (const char* alive : {"/", "/ping"}) {
    EXPECT_EQ(Ask(verb::options, alive).result_int(), 200u) << alive;
    EXPECT_EQ(Ask(verb::options, alive)["Allow"], "GET, HEAD, OPTIONS");
  }
}

TEST_F(HttpApiTest, SendsSiblingsAsTagsOrMultipart) {
  HandlerHas({MakeSibling(1, "pear"), MakeSibling(2, "apple")});
  const std::string first = EntityTagOf(MakeSibling(2, "")), second = EntityTagOf(MakeSibling(1, ""));
  const HttpResponse list = Ask(verb::get, "/buckets/b/keys/k");
  EXPECT_EQ(list.result_int(), 300u);
  EXPECT_EQ(list.body(), "Siblings:\n" + first + "\n" + second + "\n");
  const HttpResponse parts = Ask(verb::get, "/buckets/b/keys/k", {{"Accept", "multipart/mixed, */*;q=0.9"}});
  EXPECT_EQ(parts.result_int(), 300u);
  const std::string type(parts["Content-Type"]);
  const std::string boundary = type.substr(type.find("boundary=") + 9);
  EXPECT_NE(parts.body().find("\r\n--" + boundary + "\r\n"), std::string::npos);
  EXPECT_LT(parts.body().find("\r\n\r\napple\r\n"), parts.body().find("\r\n\r\npear\r\n"));
  EXPECT_TRUE(parts.body().ends_with("\r\n--" + boundary + "--\r\n"));
  EXPECT_EQ(Ask(verb::get, "/buckets/b/keys/k?vtag=" + second).body(), "pear");
  EXPECT_EQ(Ask(verb::get, "/buckets/b/keys/k?vtag=none").result_int(), 404u);
}

TEST_F(HttpApiTest, DistinguishesMissingAndDeletedObjects) {
  const HttpResponse missing = Ask(verb::get, "/buckets/b/keys/k");
  EXPECT_EQ(missing.result_int(), 404u);
  EXPECT_EQ(missing.body(), "not found\n");
  EXPECT_EQ(missing["X-Riak-Vclock"], "");
  HandlerHas({MakeSibling(1, "", true)});
  const HttpResponse deleted = Ask(verb::get, "/buckets/b/keys/k");
  EXPECT_EQ(deleted.result_int(), 404u);
  EXPECT_EQ(deleted["X-Riak-Vclock"], Base64Encode("token"));
  EXPECT_EQ(deleted["X-Riak-Deleted"], "true");
}

TEST_F(HttpApiTest, PutPassesContentContextAndQuorums) {
  const HttpResponse response = Put("/buckets/b/keys/k?w=all&dw=1&timeout=90&returnbody=false",
                                    {{"X-Riak-Vclock", Base64Encode("token")},
                                     {"X-Riak-Meta-Colour", "red"},
                                     {"x-riak-index-name_bin", "Smith,John, Doe"},
                                     {"Link", "</buckets/b>; rel=\"up\", </riak/b2/k2>; riaktag=\"f,1\""}});
  EXPECT_EQ(response.result_int(), 204u);
  ASSERT_EQ(handler_.puts.size(), 1u);
  const PutRequest& put = handler_.puts[0];
  EXPECT_EQ(put.context, "token");
  EXPECT_EQ(put.content.content_type, "text/plain");
  EXPECT_EQ(put.content.value, "v");
  EXPECT_EQ(put.content.user_metadata.at(0).first, "Colour");
  EXPECT_EQ(put.content.indexes.at(0).second, "Smith,John");
  EXPECT_EQ(put.content.indexes.at(1).second, "Doe");
  EXPECT_EQ(put.content.links.at(0), (Content::Link{"b2", "k2", "f,1"}));
  EXPECT_EQ(put.options.w, QuorumValue::All());
  EXPECT_EQ(put.options.dw, QuorumValue::Number(1));
  EXPECT_EQ(put.options.timeout, Duration(90'000));
}

TEST_F(HttpApiTest, RejectsPutWithoutContentTypeOrWithInvalidParameters) {
  EXPECT_EQ(Ask(verb::put, "/buckets/b/keys/k", {}, "v").result_int(), 400u);
  for (const char* query : {"w=-1", "w=NaN", "w=", "dw=1.5", "pw=99999999999", "timeout=soon", "returnbody=maybe"}) {
    EXPECT_EQ(Put(std::string("/buckets/b/keys/k?") + query).result_int(), 400u) << query;
  }
  EXPECT_EQ(Put("/buckets/b/keys/k", {{"X-Riak-Vclock", "not base64!"}}).result_int(), 400u);
  EXPECT_TRUE(handler_.puts.empty());
}

// A context would cover siblings that the client has not read, and its next write would replace them.
TEST_F(HttpApiTest, WritesWithoutABodyReturnNoContext) {
  handler_.put_reply = PutReply{"token", std::nullopt, {}};
  EXPECT_EQ(Put("/buckets/b/keys/k")["X-Riak-Vclock"], "");
  handler_.put_reply = PutReply{"token", MakeObject({MakeSibling(1, "v"), MakeSibling(2, "w")}), {}};
  EXPECT_EQ(Put("/buckets/b/keys/k?returnbody=true")["X-Riak-Vclock"], Base64Encode("token"));
}

TEST_F(HttpApiTest, ReturnBodyReturnsTheStateAfterTheWrite) {
  handler_.put_reply = PutReply{"token", MakeObject({MakeSibling(1, "v")}), {}};
  EXPECT_EQ(Put("/buckets/b/keys/k?returnbody=true").result_int(), 200u);
  handler_.put_reply = PutReply{"token", MakeObject({MakeSibling(1, "v"), MakeSibling(2, "w")}), {}};
  const HttpResponse values = Put("/buckets/b/keys/k?returnbody=true");
  EXPECT_EQ(values.result_int(), 300u);
  EXPECT_TRUE(values["Content-Type"].starts_with("multipart/mixed")) << "a list of tags only for Accept: text/plain";
  EXPECT_EQ(Put("/buckets/b/keys/k?returnbody=true", {{"Accept", "text/plain"}})["Content-Type"], "text/plain");
}

TEST_F(HttpApiTest, RejectsCrossSiteRequests) {
  const auto refusal = [](const Headers& headers, bool check_referer = true) {
    HttpRequest head(verb::post, "/buckets/b/keys/k", 11);
    head.set(http::field::host, "store:8098");
    for (const auto& [name, value] : headers) head.set(name, value);
    FakeHandler handler;
    ApiEnv env{&handler, nullptr, nullptr, {}, "node-1"};
    env.secure_referer_check = check_referer;
    HttpApi api(env);
    asio::io_context io;
    const auto response =
        RunNow(api.Authorize(std::make_shared<Connection>(Connection::Socket(io.get_executor())), head));
    return response ? response->result_int() : 0;
  };
  for (const char* own : {"http://store:8098", "https://Store:8098/"}) {
    EXPECT_EQ(refusal({{"Origin", own}}), 0u) << own;
    EXPECT_EQ(refusal({{"Referer", std::string(own)}}), 0u) << own;
  }
  EXPECT_EQ(refusal({}), 0u);
  EXPECT_EQ(refusal({{"Origin", "null"}}), 403u);
  EXPECT_EQ(refusal({{"Origin", "http://store:8098"}, {"Referer", "http://evil/store:8098"}}), 403u);
  for (const char* foreign : {"http://evil/", "http://store/", "http://store:80980", "http://evil?http://store:8098",
                              "http://store:8098@evil/", "store:8098", ""}) {
    EXPECT_EQ(refusal({{"Referer", foreign}}), 403u) << foreign;
    // A web proxy may forward the Referer header of its own site.
    EXPECT_EQ(refusal({{"Referer", foreign}}, /*check_referer=*/false), 0u) << foreign;
  }
  EXPECT_EQ(refusal({{"Origin", "http://app.example"}}), 403u) << "a page can hide its Referer";
  EXPECT_EQ(refusal({{"Origin", "null"}}, /*check_referer=*/false), 403u);
}

TEST_F(HttpApiTest, DeleteReturnsNoContent) {
  const HttpResponse response =
      Ask(verb::delete_, "/buckets/b/keys/k?rw=all", {{"X-Riak-Vclock", Base64Encode("token")}});
  EXPECT_EQ(response.result_int(), 204u);
  EXPECT_EQ(handler_.deletes.at(0).context, "token");
  EXPECT_EQ(handler_.deletes.at(0).options.w, QuorumValue::All());
}

TEST_F(HttpApiTest, ReturnsThePreferenceListOfAKey) {
  handler_.preference_list = std::vector<PreferredNode>{{5, "node-1", true}, {5, "node-4", false}};
  for (const char* path : {"/buckets/b/keys/k/preflist", "/types/siblings/buckets/b/keys/k/preflist"}) {
    EXPECT_EQ(Ask(verb::get, path).body(), R"({"preflist":[{"partition":5,"node":"node-1","primary":true},)"
                                           R"({"partition":5,"node":"node-4","primary":false}]})");
  }
  EXPECT_EQ(handler_.listed.at(0), (ObjectKey{"default", "b", "k"}));
  EXPECT_EQ(handler_.listed.at(1), (ObjectKey{"siblings", "b", "k"}));
  EXPECT_EQ(Put("/buckets/b/keys/k/preflist").result_int(), 405u);
  handler_.preference_list = Fail(UnknownTypeError("t"));
  EXPECT_EQ(Ask(verb::get, "/types/t/buckets/b/keys/k/preflist").body(), "Unknown bucket type: t\n");
  EXPECT_NE(Ask(verb::get, "/").body().find("riak_kv_wm_preflist"), std::string::npos) << "clients look for it";
}

TEST_F(HttpApiTest, ErrorsHaveTheStatusAndTextOfRiak) {
  const auto get_fails_as = [this](Errc code, const std::string& text) {
    handler_.get_reply = Fail(ErrorOfText(code, text));
    return Ask(verb::get, "/buckets/b/keys/k");
  };
  EXPECT_EQ(get_fails_as(Errc::kQuorumUnmet, "{pr_val_unsatisfied,2,1}").body(), "PR-value unsatisfied: 1/2\n");
  EXPECT_EQ(get_fails_as(Errc::kQuorumUnmet, "{r_val_unsatisfied,2,1}").result_int(), 503u);
  EXPECT_EQ(get_fails_as(Errc::kTimeout, "1 of 2 answered").body(), "request timed out\n1 of 2 answered\n");
  EXPECT_EQ(get_fails_as(Errc::kInvalidArgument, "{n_val_violation,3}").body(),
            "Specified w/dw/pw/node_confirms values invalid for bucket n value of 3\n");
  EXPECT_EQ(get_fails_as(Errc::kOverloaded, "busy")["Retry-After"], "1");
  EXPECT_EQ(get_fails_as(Errc::kQuorumUnmet, "{w_val_unsatisfied,2,1} too few answered").body(),
            "W-value unsatisfied: 1/2\ntoo few answered\n");
  EXPECT_EQ(get_fails_as(Errc::kNotFound, "No bucket-type named 't'").result_int(), 404u);
  EXPECT_EQ(get_fails_as(Errc::kNotFound, "No bucket-type named 't'").body(), "Unknown bucket type: t\n");
  EXPECT_EQ(get_fails_as(Errc::kBadContext, "forged").result_int(), 400u);
  EXPECT_EQ(get_fails_as(Errc::kTooManySiblings, "{too_many_siblings,101}").result_int(), 422u);
  EXPECT_EQ(get_fails_as(Errc::kCorrupt, "checksum").result_int(), 500u);
}

}  // namespace
}  // namespace dynamo
