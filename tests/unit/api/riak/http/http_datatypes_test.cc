#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "common/base/text.h"
#include "tests/unit/api/riak/http/http_api_fixture.h"

namespace dynamo {
namespace {

using boost::beast::http::verb;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

const std::string kCounter = "/types/counters/buckets/b/datatypes/k";
const std::string kSet = "/types/sets/buckets/b/datatypes/k";
const std::string kTokenJson = R"("context":")" + Base64Encode("token") + "\"}";

class HttpDataTypesTest : public HttpApiTest {
 protected:
  HttpResponse Post(const std::string& target, std::string json) {
    return Ask(verb::post, target, {{"Content-Type", "application/json"}}, std::move(json));
  }
  // The change that the update makes.
  CrdtChange ChangeOf(const std::string& target, const std::string& json) {
    EXPECT_EQ(Post(target, json).body(), "") << json;
    return data_.updates.empty() ? CrdtChange{} : data_.updates.back().change;
  }
};

TEST_F(HttpDataTypesTest, ReturnsValuesAsRiakDoes) {
  data_.Has({CrdtType::kCounter, -5, {}});
  const HttpResponse counter = Ask(verb::get, kCounter + "?r=1&timeout=90");
  EXPECT_EQ(counter.result_int(), 200u);
  EXPECT_EQ(counter["Content-Type"], "application/json");
  EXPECT_EQ(counter.body(), R"({"type":"counter","value":-5})");
  EXPECT_EQ(data_.fetches.at(0).key, (ObjectKey{"counters", "b", "k"}));
  EXPECT_EQ(data_.fetches.at(0).options.r, QuorumValue::Number(1));
  EXPECT_EQ(data_.fetches.at(0).options.timeout, Duration(90'000));
  data_.Has({CrdtType::kSet, 0, {"a\"b", "\xc3\xa9"}});
  EXPECT_EQ(Ask(verb::get, kSet).body(), "{\"type\":\"set\",\"value\":[\"a\\\"b\",\"\xc3\xa9\"]," + kTokenJson);
  EXPECT_EQ(Ask(verb::get, kSet + "?include_context=false").body(),
            "{\"type\":\"set\",\"value\":[\"a\\\"b\",\"\xc3\xa9\"]}");
  data_.Has({CrdtType::kGrowOnlySet, 0, {"a"}});
  EXPECT_EQ(Ask(verb::get, "/types/gsets/buckets/b/datatypes/k").body(), R"({"type":"gset","value":["a"]})");
}

// Clients read the type from it.
TEST_F(HttpDataTypesTest, NotFoundIsJson) {
  data_.fetch_reply = FetchReply{CrdtType::kSet, std::nullopt, "token", {}};
  const HttpResponse missing = Ask(verb::get, kSet);
  EXPECT_EQ(missing.result_int(), 404u);
  EXPECT_EQ(missing.body(), R"({"type":"set","error":"notfound"})");
}

TEST_F(HttpDataTypesTest, ElementsThatAreNotUtf8AreAnError) {
  data_.Has({CrdtType::kSet, 0, {"\xff"}});
  const HttpResponse response = Ask(verb::get, kSet);
  EXPECT_EQ(response.result_int(), 500u);
  EXPECT_THAT(response.body(), HasSubstr("not UTF-8"));
}

TEST_F(HttpDataTypesTest, AcceptsTheOperationsOfRiak) {
  EXPECT_EQ(ChangeOf(kCounter, R"({"increment":2})").increment, 2);
  EXPECT_EQ(ChangeOf(kCounter, R"({"decrement":2})").increment, -2);
  EXPECT_EQ(ChangeOf(kCounter, "-3").increment, -3);
  EXPECT_EQ(ChangeOf(kCounter, R"("increment")").increment, 1);
  EXPECT_EQ(ChangeOf(kCounter, R"("decrement")").increment, -1);
  EXPECT_TRUE(data_.updates.back().context.empty());
  const CrdtChange change =
      ChangeOf(kSet, R"({"add":"a","add_all":["b","c"],"remove":"d","remove_all":["e"],"context":")" +
                         Base64Encode("token") + "\"}");
  EXPECT_EQ(change.type, CrdtType::kSet);
  EXPECT_THAT(change.add, ElementsAre("a", "b", "c"));
  EXPECT_THAT(change.remove, ElementsAre("d", "e"));
  EXPECT_EQ(data_.updates.back().context, "token");
  EXPECT_THAT(ChangeOf("/types/gsets/buckets/b/datatypes/k", R"({"add":"a"})").add, ElementsAre("a"));
}

TEST_F(HttpDataTypesTest, RejectsOtherOperations) {
  for (const char* json : {"{}", "[]", "1.5", "true", R"({"add":"a"})", R"({"increment":1,"decrement":1})",
                           R"({"increment":"1"})", "99999999999999999999", R"({"decrement":-9223372036854775808})"}) {
    const HttpResponse response = Post(kCounter, json);
    EXPECT_EQ(response.result_int(), 400u) << json;
    EXPECT_THAT(response.body(), StartsWith("Invalid operation on datatype 'counter': expected ")) << json;
  }
  for (const char* json : {"1", R"({"add":1})", R"({"add_all":["a",1]})", R"({"add_all":[["a"]]})", R"({"put":"a"})"}) {
    EXPECT_THAT(Post(kSet, json).body(), StartsWith("Invalid operation on datatype 'set': expected ")) << json;
  }
  EXPECT_EQ(Post("/types/gsets/buckets/b/datatypes/k", R"({"remove":"a"})").result_int(), 400u);
  EXPECT_THAT(Post(kSet, R"({"add":)").body(), StartsWith("Couldn't decode JSON: "));
  EXPECT_THAT(Post(kSet, R"({"remove":"a","context":"?"})").body(), HasSubstr("base64"));
  EXPECT_TRUE(data_.updates.empty());
}

// A parser that keeps only the last one would lose the others.
TEST_F(HttpDataTypesTest, RejectsFieldsThatAreGivenTwice) {
  EXPECT_THAT(Post(kSet, R"({"add":"a","add":"b"})").body(), HasSubstr("given twice"));
  EXPECT_THAT(Post(kCounter, R"({"increment":1,"increment":1})").body(), HasSubstr("given twice"));
  EXPECT_TRUE(data_.updates.empty());
  EXPECT_THAT(ChangeOf(kSet, R"({"add":"\":a:"})").add, ElementsAre("\":a:"));
}

TEST_F(HttpDataTypesTest, ErrorsNameTheEncoding) {
  EXPECT_THAT(ChangeOf(kSet, "\xef\xbb\xbf{\"add\": \"a\"}\r\n").add, ElementsAre("a"));
  EXPECT_EQ(Post(kSet, "{\"add\":\n\"\xfc\"}").body(),
            "Couldn't decode JSON: the JSON is not UTF-8 at line 2, column 2\n");
}

// Parsed JSON takes up to 24 times the memory of its text.
TEST_F(HttpDataTypesTest, LimitsTheChangesOfARequest) {
  const auto add = [](int elements) {
    std::string json = R"({"add_all":["a,\"a,")";
    for (int i = 1; i < elements; ++i) json += R"(,"a")";
    return json + "]}";
  };
  EXPECT_EQ(Post(kSet, add(10'000)).result_int(), 204u);
  EXPECT_THAT(Post(kSet, add(20'000)).body(), HasSubstr("more than 10000 changes"));
}

TEST_F(HttpDataTypesTest, UpdatesReturnTheValueOnRequest) {
  data_.Has({CrdtType::kCounter, 7, {}});
  EXPECT_EQ(Post(kCounter + "?w=all", "1").result_int(), 204u);
  EXPECT_EQ(data_.updates.back().options.w, QuorumValue::All());
  EXPECT_FALSE(data_.updates.back().return_value);
  // The second is what the client for Python sends.
  for (const char* option : {"?returnbody=true", "?return_body=true&returnbody=true"}) {
    EXPECT_EQ(Post(kCounter + option, "1").body(), R"({"type":"counter","value":7})");
    EXPECT_TRUE(data_.updates.back().return_value);
  }
  data_.update_reply = UpdateReply{std::nullopt, "token", {}};
  EXPECT_EQ(Post(kSet + "?returnbody=true", R"({"remove":"a"})").body(), R"({"type":"set","value":[],)" + kTokenJson);
  EXPECT_EQ(Post(kSet + "?returnbody=true&include_context=false", R"({"remove":"a"})").body(),
            R"({"type":"set","value":[]})");
}

TEST_F(HttpDataTypesTest, PostWithoutAKeyCreatesOne) {
  data_.Has({CrdtType::kCounter, 1, {}});
  const HttpResponse created = Post("/types/counters/buckets/b/datatypes", "1");
  EXPECT_EQ(created.result_int(), 201u);
  const std::string& key = data_.updates.at(0).key.key;
  EXPECT_EQ(key.size(), 27u);
  // Clients take the key from a path of this form.
  EXPECT_EQ(created["Location"], "/types/counters/buckets/b/keys/" + key);
  const HttpResponse with_body = Post("/types/counters/buckets/b/datatypes?returnbody=true", "1");
  EXPECT_EQ(with_body.result_int(), 201u);
  EXPECT_EQ(with_body.body(), R"({"type":"counter","value":1})");
}

TEST_F(HttpDataTypesTest, RequestsMustFitTheBucketType) {
  const HttpResponse objects = Ask(verb::get, "/types/siblings/buckets/b/datatypes/k");
  EXPECT_EQ(objects.result_int(), 400u);
  EXPECT_THAT(objects.body(), StartsWith("Bucket datatype 'undefined' is not a supported type."));
  EXPECT_EQ(Post("/types/siblings/buckets/b/datatypes", "1").result_int(), 400u);
  EXPECT_EQ(Ask(verb::get, "/types/none/buckets/b/datatypes/k").body(), "Unknown bucket type: none\n");
  EXPECT_TRUE(data_.fetches.empty() && data_.updates.empty());
}

TEST_F(HttpDataTypesTest, DeleteRemovesTheWholeValue) {
  const HttpResponse response =
      Ask(verb::delete_, "/types/sets/buckets/b/keys/k?w=2", {{"X-Riak-Vclock", Base64Encode("token")}});
  EXPECT_EQ(response.result_int(), 204u);
  EXPECT_TRUE(handler_.deletes.empty());
  const UpdateRequest& update = data_.updates.at(0);
  EXPECT_EQ(update.key, (ObjectKey{"sets", "b", "k"}));
  EXPECT_EQ(update.change, (CrdtChange{CrdtType::kSet, 0, {}, {}, true}));
  EXPECT_EQ(update.context, "token");
  EXPECT_EQ(update.options.w, QuorumValue::Number(2));
}

TEST_F(HttpDataTypesTest, RejectsOtherMethodsOptionsAndConditions) {
  EXPECT_EQ(Ask(verb::put, kSet)["Allow"], "GET, HEAD, POST");
  EXPECT_EQ(Ask(verb::delete_, kSet).result_int(), 405u);
  EXPECT_EQ(Ask(verb::get, "/types/sets/buckets/b/datatypes")["Allow"], "POST");
  EXPECT_EQ(Ask(verb::put, "/buckets/b/counters/k").result_int(), 405u);
  EXPECT_EQ(Post(kSet + "?quorum=2", R"({"add":"a"})").result_int(), 400u);
  EXPECT_EQ(Post(kSet + "?w=some", R"({"add":"a"})").result_int(), 400u);
  EXPECT_EQ(Ask(verb::get, kSet + "?include_context=maybe").result_int(), 400u);
  EXPECT_EQ(Ask(verb::post, kSet, {{"If-None-Match", "*"}}, R"({"add":"a"})").result_int(), 501u);
  EXPECT_TRUE(data_.updates.empty());
}

TEST_F(HttpDataTypesTest, CountersOfRiak14AreThoseOfTheTypeCounters) {
  const std::string path = "/buckets/b/counters/k";
  EXPECT_EQ(Ask(verb::get, path).result_int(), 404u);
  data_.Has({CrdtType::kCounter, 7, {}});
  EXPECT_EQ(Ask(verb::get, path).body(), "7");
  EXPECT_EQ(data_.fetches.at(0).key, (ObjectKey{"counters", "b", "k"}));
  EXPECT_EQ(Ask(verb::post, path + "?returnvalue=false", {}, "-2").result_int(), 204u);
  EXPECT_EQ(data_.updates.back().change.increment, -2);
  EXPECT_EQ(Ask(verb::post, path + "?returnvalue=true", {}, "+2").body(), "7");
  EXPECT_EQ(data_.updates.back().change.increment, 2);
  for (const char* wrong : {"", "+-2", "1.5", "one", R"({"increment":1})", "99999999999999999999"}) {
    EXPECT_EQ(Ask(verb::post, path, {}, wrong).result_int(), 400u) << wrong;
  }
  EXPECT_EQ(data_.updates.size(), 2u);
  handler_.has_data_types = false;
  for (const HttpResponse& response : {Ask(verb::get, path), Ask(verb::post, path, {}, "1")}) {
    EXPECT_EQ(response.result_int(), 400u) << "404 would mean that there is no such counter";
    EXPECT_THAT(response.body(), HasSubstr("dynamoctl type create counters --datatype counter"));
  }
}

TEST_F(HttpDataTypesTest, TheDefaultTypeRedirectsToCounters) {
  for (const char* path : {"/types/default/buckets/a%20b/datatypes/k", "/buckets/a%20b/datatypes/k"}) {
    const HttpResponse response = Ask(verb::get, path);
    EXPECT_EQ(response.result_int(), 301u);
    EXPECT_EQ(response["Location"], "/buckets/a%20b/counters/k");
  }
}

TEST_F(HttpDataTypesTest, PropertiesShowTheDataType) {
  const std::string path = "/types/sets/buckets/b/props";
  const HttpResponse props = Ask(verb::get, path);
  EXPECT_THAT(props.body(), HasSubstr(R"("allow_mult":true)"));
  EXPECT_THAT(props.body(), HasSubstr(R"("datatype":"set")"));
  EXPECT_EQ(Ask(verb::put, path, {}, props.body()).result_int(), 204u);
  for (const char* other : {R"("datatype":"counter")", R"("datatype":null)"}) {
    EXPECT_EQ(Ask(verb::put, path, {}, R"({"props":{)" + std::string(other) + "}}").result_int(), 400u) << other;
  }
}

}  // namespace
}  // namespace dynamo
