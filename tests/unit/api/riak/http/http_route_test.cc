#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/unit/api/riak/http/http_api_fixture.h"

namespace dynamo {
namespace {

namespace http = boost::beast::http;
using http::verb;

TEST(HttpRoute, TakesAPathOfTheTypeRedisFromAQuery) {
  const HttpRoute route = ParseTarget("/redis/stored?path=buckets%2F%25000%2Fkeys%2Fa%252Fb&r=1");
  EXPECT_EQ(route.kind, HttpRoute::Kind::kObject);
  EXPECT_EQ(route.key, (ObjectKey{"redis", std::string({'\0', '0'}), "a/b"}));
  EXPECT_EQ(route.query, (std::map<std::string, std::string>{{"r", "1"}}));
}

TEST(HttpRoute, TakesNamesFromAQuery) {
  EXPECT_EQ(TargetByNames("buckets", "type=t&buckets=page").value(), "/types/t/buckets?buckets=page");
  EXPECT_EQ(TargetByNames("keys", "type=t&bucket=..&after=a%26b").value(), "/types/t/buckets/../keys?after=a%26b");
  EXPECT_EQ(TargetByNames("keys", "type=t&bucket=b&key=a/%2B%00").value(), "/types/t/buckets/b/keys/a%2F%2B%00");
  EXPECT_EQ(TargetByNames("redis", "bucket=0&key=").value(), "/redis/0/keys?name=");
  EXPECT_EQ(ParseTarget("/redis/0/keys?name=").kind, HttpRoute::Kind::kRedisKey);
  EXPECT_EQ(ParseTarget("/redis/3/keys?name=a").key, ParseTarget("/redis/3/keys/a").key);
  for (const char* query : {"", "type=t", "type=t&bucket=&key=k", "type=t&bucket=b&key="}) {
    EXPECT_FALSE(TargetByNames("keys", query)) << query;
  }
  EXPECT_FALSE(TargetByNames("props", "type=t&bucket=b"));
}

TEST_F(HttpApiTest, NamesInPathsAreByteExact) {
  Ask(verb::get, "/types/siblings/buckets/a%20b/keys/%00%FF%2F..%2F");
  ASSERT_EQ(handler_.gets.size(), 1u);
  EXPECT_EQ(handler_.gets[0].key.type, "siblings");
  EXPECT_EQ(handler_.gets[0].key.bucket, "a b");
  EXPECT_EQ(handler_.gets[0].key.key, std::string("\0\xff/../", 6));
  Ask(verb::get, "/buckets/b/keys/..");
  EXPECT_EQ(handler_.gets[1].key, (ObjectKey{"default", "b", ".."}));
  Ask(verb::get, "/riak/b/k");
  EXPECT_EQ(handler_.gets[2].key, (ObjectKey{"default", "b", "k"}));
}

TEST_F(HttpApiTest, DecodesPlusAndIgnoresATrailingSlash) {
  Ask(verb::get, "/buckets/a+b/keys/a%2Bb/");
  EXPECT_EQ(handler_.gets.at(0).key, (ObjectKey{"default", "a b", "a+b"}));
  EXPECT_EQ(Ask(verb::get, "/ping/").body(), "OK");
  EXPECT_EQ(Put("/buckets/b/keys/").body(), "Key cannot be zero-length\n");
  EXPECT_TRUE(handler_.puts.empty());
}

TEST_F(HttpApiTest, RejectsInvalidNames) {
  EXPECT_EQ(Ask(verb::get, "/buckets//keys/k").result_int(), 400u);
  EXPECT_EQ(Put("/buckets/b/keys/" + std::string(5000, 'k')).result_int(), 414u);
  EXPECT_TRUE(handler_.gets.empty());
  EXPECT_TRUE(handler_.puts.empty());
}

TEST_F(HttpApiTest, PostToKeysCreatesAKeyAndReturnsItsLocation) {
  const HttpResponse response =
      Ask(verb::post, "/types/siblings/buckets/b/keys", {{"Content-Type", "text/plain"}}, "v");
  EXPECT_EQ(response.result_int(), 201u);
  EXPECT_EQ(response["Location"], "/types/siblings/buckets/b/keys/" + handler_.puts.at(0).key.key);
  for (const std::string path : {"/types/default/buckets/b/keys", "/buckets/b/keys"}) {
    const HttpResponse same_form = Ask(verb::post, path, {{"Content-Type", "text/plain"}}, "v");
    EXPECT_EQ(same_form["Location"], path + "/" + handler_.puts.back().key.key);
  }
  const HttpResponse old_form = Ask(verb::post, "/riak/b", {{"Content-Type", "text/plain"}}, "v");
  EXPECT_EQ(old_form.result_int(), 201u);
  EXPECT_EQ(handler_.puts.back().key.bucket, "b");
  EXPECT_EQ(old_form["Location"], "/riak/b/" + handler_.puts.back().key.key);
  EXPECT_EQ(Ask(verb::get, "/riak/b?keys=false").result_int(), 200u);
}

TEST_F(HttpApiTest, IgnoresEmptyPathParts) {
  for (const char* path : {"//buckets/b/keys/k", "/buckets//b/keys/k", "/buckets/b/keys//k//"}) {
    Ask(verb::get, path);
    ASSERT_FALSE(handler_.gets.empty()) << path;
    EXPECT_EQ(handler_.gets.back().key, (ObjectKey{"default", "b", "k"})) << path;
    handler_.gets.clear();
  }
  EXPECT_EQ(Ask(verb::get, "//ping").body(), "OK");
}

TEST_F(HttpApiTest, KeepsAPercentSignWithoutDigits) {
  Ask(verb::get, "/buckets/b/keys/100%");
  Ask(verb::get, "/buckets/b/keys/%zz%4");
  EXPECT_EQ(handler_.gets.at(0).key.key, "100%");
  EXPECT_EQ(handler_.gets.at(1).key.key, "%zz%4");
}

// A 404 would mean that a counter does not exist, and clients would start it at 0.
TEST_F(HttpApiTest, UnsupportedFeaturesOfRiakReturn501) {
  for (const char* path :
       {"/types/counters/buckets/b/counters/k", "/types/sets/buckets/b/datatypes/a/b", "/buckets/b/counters",
        "/buckets/b/index/f_bin/v", "/buckets/b/index/f_int/1/9", "/types/t/buckets/b/query", "/mapred",
        "/buckets/b/keys/k/b2,tag,1", "/riak/b/k/b2,tag,1", "/search/query/books", "/queuename/q",
        "/membership_request", "/objectstats/buckets/b", "/aaebucketlist"}) {
    EXPECT_EQ(Ask(verb::get, path).result_int(), 501u) << path;
  }
  EXPECT_THAT(Ask(verb::get, "/types/t/buckets/b/counters/k").body(), testing::HasSubstr("/datatypes/KEY"));
  EXPECT_THAT(Put("/buckets/b/keys/a/b").body(), testing::HasSubstr("%2F"));
  EXPECT_TRUE(handler_.gets.empty());
}

TEST_F(HttpApiTest, OptionsIgnoreLetterCase) {
  EXPECT_EQ(
      Ask(verb::get, "/buckets/b/keys/k?PR=3&%20R%20=%20Quorum&basic_quorum=True&notfound_ok=default").result_int(),
      404u);
  const ReadOptions& read = handler_.gets.at(0).options;
  EXPECT_EQ(read.pr, QuorumValue::Number(3));
  EXPECT_EQ(read.r, QuorumValue::Quorum());
  EXPECT_EQ(read.basic_quorum, true);
  EXPECT_EQ(read.notfound_ok, std::nullopt);
  EXPECT_EQ(Put("/buckets/b/keys/k?W=2&returnBody=True&asis=False&sync_on_write=backend&_=123").result_int(), 204u);
  EXPECT_EQ(handler_.puts.at(0).options.w, QuorumValue::Number(2));
  EXPECT_TRUE(handler_.puts.at(0).return_object);
}

TEST_F(HttpApiTest, RejectsUnknownAndUnsupportedOptions) {
  const std::string path = "/buckets/b/keys/k?";
  for (const char* unknown : {"r=1&amp;pr=3", "quorum=2", "return_body=true", "sync_on_write=nonsense", "asis=maybe"}) {
    EXPECT_EQ(Ask(verb::get, path + unknown).result_int(), 400u) << unknown;
    EXPECT_EQ(Put(path + unknown).result_int(), 400u) << unknown;
    EXPECT_EQ(Ask(verb::delete_, path + unknown).result_int(), 400u) << unknown;
  }
  for (const char* not_done : {"asis=true", "sync_on_write=all", "sync_on_write=one"}) {
    EXPECT_EQ(Put(path + not_done).result_int(), 501u) << not_done;
  }
  EXPECT_EQ(Put(path + "timeout=soon").body(), "Bad timeout value \"soon\"\n");
  EXPECT_TRUE(handler_.gets.empty());
  EXPECT_TRUE(handler_.puts.empty());
  EXPECT_TRUE(handler_.deletes.empty());
}

}  // namespace
}  // namespace dynamo
