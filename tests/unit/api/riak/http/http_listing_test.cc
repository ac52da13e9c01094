// Lists of keys and buckets over HTTP.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/json/array.hpp>
#include <boost/json/parse.hpp>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "node/api/riak/listing.h"
#include "tests/unit/api/riak/http/http_api_fixture.h"

namespace dynamo {
namespace {

using boost::beast::http::verb;
using ::testing::HasSubstr;
using ::testing::StartsWith;
using Names = FakeListingHandler::Names;

class HttpListingTest : public HttpApiTest {
 protected:
  struct Listed {
    unsigned status = 0;
    std::string body;
    size_t parts = 0;  // After the response.
    bool cut = false;
  };

  Listed List(const std::string& target) {
    HttpAnswer answer = RunNow(api_.Answer(HttpRequest(verb::get, target, kHttp11)));
    Listed out{answer.response.result_int(), answer.response.body()};
    for (BodyPart part; answer.next && part.then == BodyPart::Then::kMore; ++out.parts) {
      part = RunNow(answer.next());
      out.body += part.bytes;
      out.cut = part.then == BodyPart::Then::kCut;
    }
    return out;
  }
  std::string BodyOf(const std::string& target) { return List(target).body; }
  static Names KeysIn(const std::string& json) {
    Names out;
    const boost::json::value document = boost::json::parse(json);
    for (const auto& key : document.at("keys").as_array()) {
      out.emplace_back(std::string_view(key.as_string()));
    }
    return out;
  }
};

TEST_F(HttpListingTest, EachRouteListsItsTypeAndBucket) {
  listings_.pages = {Names{"a", "b"}};
  const std::string keys = R"({"keys":["a","b"]})", buckets = R"({"buckets":["a","b"]})";
  const struct {
    const char *target, *type, *bucket;
    const std::string& body;
  } kRoutes[] = {
      {"/buckets/x%2Fy/keys?keys=true", "default", "x/y", keys},
      {"/types/siblings/buckets/x/keys?keys=true", "siblings", "x", keys},
      {"/riak/x?keys=true&props=false", "default", "x", keys},
      {"/buckets/x/keys/?KEYS=%20True&props=false&_=1", "default", "x", keys},
      {"/buckets?buckets=true", "default", "", buckets},
      {"/types/siblings/buckets?buckets=true", "siblings", "", buckets},
      {"/riak?buckets=true", "default", "", buckets},
  };
  for (const auto& route : kRoutes) {
    const Listed listed = List(route.target);
    EXPECT_EQ(listed.status, 200u) << route.target;
    EXPECT_EQ(listed.body, route.body) << route.target;
    EXPECT_EQ(listed.parts, 0u) << "a single page has a known length";
    EXPECT_EQ(listings_.last.type, route.type) << route.target;
    EXPECT_EQ(listings_.last.bucket, route.bucket) << route.target;
  }
}

TEST_F(HttpListingTest, APlainListOfManyPagesIsOneDocument) {
  listings_.pages = {Names{}, Names{"a", "b"}, Names{}, Names{"c"}, Names{}};
  EXPECT_EQ(BodyOf("/buckets/b/keys?keys=true"), R"({"keys":["a","b","c"]})");
  EXPECT_EQ(listings_.requests, 5u);
  listings_.pages.clear();
  EXPECT_EQ(BodyOf("/buckets?buckets=true"), R"({"buckets":[]})");
}

TEST_F(HttpListingTest, AStreamHasADocumentForEachPageAndAnEmptyOneAtTheEnd) {
  listings_.pages = {Names{"a", "b"}, Names{}, Names{"c"}};
  EXPECT_EQ(BodyOf("/buckets/b/keys?keys=stream"), R"({"keys":["a","b"]}{"keys":["c"]}{"keys":[]})");
  EXPECT_EQ(BodyOf("/buckets?buckets=stream"), R"({"buckets":["a","b"]}{"buckets":["c"]}{"buckets":[]})");
  listings_.pages.clear();
  const Listed empty = List("/buckets/b/keys?keys=stream");
  EXPECT_EQ(empty.body, R"({"keys":[]})");
  EXPECT_EQ(empty.parts, 1u) << "as in Riak, a stream is always sent in chunks";
}

TEST_F(HttpListingTest, TheOldFormHasThePropertiesToo) {
  listings_.pages = {Names{"a"}, Names{"b"}};
  const std::string both = BodyOf("/riak/x?keys=true");
  EXPECT_EQ(boost::json::parse(both).at("props").at("name").as_string(), "x");
  EXPECT_EQ(KeysIn(both), (Names{"a", "b"}));
  const std::string stream = BodyOf("/riak/x?keys=stream");
  EXPECT_THAT(stream, StartsWith(R"({"props":{)"));
  EXPECT_TRUE(stream.ends_with(R"(}{"keys":["a"]}{"keys":["b"]}{"keys":[]})")) << stream;
  for (const char* properties_alone : {"/riak/x", "/riak/x?keys=false&props=true"}) {
    EXPECT_FALSE(boost::json::parse(BodyOf(properties_alone)).as_object().contains("keys")) << properties_alone;
  }
}

TEST_F(HttpListingTest, NamesKeepEachByteAndTheTextIsAscii) {
  Names names = {"\xc3\xa9", "\xe2\x82\xac", "\xf0\x9f\x98\x80"};
  for (int c = 0; c < 0x80; ++c) names.emplace_back(1, static_cast<char>(c));
  listings_.pages = {names};
  const std::string body = BodyOf("/buckets/b/keys?keys=true");
  EXPECT_EQ(KeysIn(body), names);
  EXPECT_THAT(body, HasSubstr(R"("\u00e9","\u20ac","\ud83d\ude00")"));
  EXPECT_EQ(body.find('}'), body.size() - 1) << "some clients split a stream there";
}

// Other bytes in their place would be the name of another key.
TEST_F(HttpListingTest, ANameThatIsNotUtf8IsAnError) {
  for (const char* name : {"\xff", "a\xc3", "\xed\xa0\x80", "\xc0\xaf"}) {
    listings_.pages = {Names{"a", name}};
    const Listed first = List("/buckets/b/keys?keys=true");
    EXPECT_EQ(first.status, 501u);
    EXPECT_THAT(first.body, HasSubstr("Protocol Buffers"));
  }
  listings_.pages = {Names{"a"}, Names{"b\xff"}};
  const Listed later = List("/buckets/b/keys?keys=stream");
  EXPECT_TRUE(later.cut);
  EXPECT_THAT(later.body, HasSubstr(R"({"keys":["a"]}{"error":"the name b%FF)"));
}

TEST_F(HttpListingTest, PercentEncodedNamesCanHaveAnyBytes) {
  listings_.pages = {Names{"a/\xff", "%41"}, Names{"b"}};
  EXPECT_EQ(BodyOf("/buckets/b/keys?keys=true&percent_encoded_names=true"),
            R"({"percent_encoded_names":true,"keys":["a%2F%FF","%2541","b"]})");
  EXPECT_EQ(BodyOf("/buckets?buckets=stream&percent_encoded_names=true"),
            R"({"percent_encoded_names":true,"buckets":["a%2F%FF","%2541"]})"
            R"({"percent_encoded_names":true,"buckets":["b"]}{"percent_encoded_names":true,"buckets":[]})");
  EXPECT_EQ(KeysIn(BodyOf("/riak/x?keys=true&percent_encoded_names=true")), (Names{"a%2F%FF", "%2541", "b"}));
  EXPECT_EQ(List("/buckets/b/keys?keys=true&percent_encoded_names=false").status, 501u);
  EXPECT_EQ(List("/buckets/b/keys?keys=true&percent_encoded_names=1").status, 400u);
}

TEST_F(HttpListingTest, TheLastDocumentTellsOfAPageWithoutAMajority) {
  listings_.pages = {Names{}, Names{}};
  listings_.page_without_majority = 0;
  EXPECT_EQ(BodyOf("/buckets?buckets=stream&percent_encoded_names=true"),
            R"({"percent_encoded_names":true,"buckets":[],"no_majority":true})");
  EXPECT_EQ(BodyOf("/buckets?buckets=stream"), R"({"buckets":[]})");
  EXPECT_EQ(BodyOf("/buckets?buckets=page"), R"({"buckets":[],"next":"1","no_majority":true})");
  EXPECT_EQ(List("/types/seats/buckets?buckets=stream&percent_encoded_names=true").status, 200u);
  EXPECT_EQ(List("/types/seats/buckets?buckets=stream").status, 503u);
}

TEST_F(HttpListingTest, AnErrorOfTheFirstPageIsTheResponse) {
  listings_.pages = {Fail(Errc::kUnavailable, "no owner is up")};
  EXPECT_EQ(List("/buckets/b/keys?keys=stream").status, 503u);
  EXPECT_EQ(BodyOf("/buckets?buckets=true"), "no owner is up\n");
  listings_.pages = {Fail(Errc::kTimeout, "too slow")};
  EXPECT_EQ(BodyOf("/buckets?buckets=true"), "request timed out\ntoo slow\n");
  listings_.pages = {Fail(UnknownTypeError("t"))};
  EXPECT_EQ(List("/types/t/buckets?buckets=true").status, 404u);
  EXPECT_EQ(BodyOf("/types/t/buckets?buckets=true"), "Unknown bucket type: t\n");
}

TEST_F(HttpListingTest, ALaterErrorCutsTheResponse) {
  listings_.pages = {Names{"a"}, Fail(Errc::kTimeout, "too slow")};
  const Listed stream = List("/buckets/b/keys?keys=stream");
  EXPECT_EQ(stream.body, R"({"keys":["a"]}{"error":"timeout"})");
  EXPECT_TRUE(stream.cut);
  const Listed plain = List("/buckets/b/keys?keys=true");
  EXPECT_TRUE(plain.cut);
  boost::system::error_code malformed;
  boost::json::parse(plain.body, malformed);
  EXPECT_TRUE(malformed) << "a client must not take it for the whole list: " << plain.body;
}

TEST_F(HttpListingTest, HeadListsNothing) {
  for (const char* target : {"/buckets/b/keys?keys=true", "/buckets?buckets=stream", "/riak/b?keys=true"}) {
    EXPECT_EQ(Ask(verb::head, target).result_int(), 200u) << target;
  }
  EXPECT_EQ(Ask(verb::head, "/types/t/buckets?buckets=true").result_int(), 404u);
  EXPECT_EQ(listings_.requests, 0u);
}

TEST_F(HttpListingTest, RejectsRequestsWithoutAnExplicitWish) {
  EXPECT_EQ(BodyOf("/buckets/b/keys"), "to list keys, add keys=true or keys=stream to the query\n");
  for (const char* target :
       {"/buckets", "/riak", "/buckets?buckets=false", "/buckets?keys=true", "/buckets/b/keys?keys=yes",
        "/riak/b?keys=", "/buckets/b/keys?keys=true&r=1", "/buckets/b/keys?keys=true&timeout=soon",
        "/buckets/b/keys?keys=true&props=1", "/buckets//keys?keys=true", "/types//buckets/b/keys?keys=true"}) {
    EXPECT_EQ(List(target).status, 400u) << target;
  }
  EXPECT_EQ(Ask(verb::put, "/buckets?buckets=true").result_int(), 405u);
  EXPECT_EQ(listings_.requests, 0u);
}

TEST_F(HttpListingTest, TheTimeoutIsThatOfTheWholeList) {
  List("/buckets/b/keys?keys=true");
  EXPECT_EQ(listings_.last.timeout, std::nullopt);
  listings_.pages = {Names{"a"}, Names{"b"}};
  EXPECT_EQ(List("/buckets/b/keys?keys=true&timeout=3600000").body, R"({"keys":["a","b"]})");
  ASSERT_TRUE(listings_.last.timeout);
  EXPECT_LT(*listings_.last.timeout, std::chrono::hours(1)) << "what is left for the second page";
  EXPECT_GT(*listings_.last.timeout, std::chrono::minutes(50));
  List("/buckets/b/keys?keys=true&timeout=0");
  EXPECT_EQ(listings_.last.timeout, std::nullopt);
  listings_.requests = 0;
  ApiEnv env;
  env.listings = &listings_;
  Listing late(&env, {"default", "b", "", Duration(0)});
  EXPECT_EQ(RunNow(late.Next()).error().code, Errc::kTimeout);
  EXPECT_EQ(listings_.requests, 0u);
}

TEST_F(HttpListingTest, APageNamesTheNext) {
  listings_.pages = {Names{"a", "b}"}, Names{}, Names{"\xff"}};
  EXPECT_EQ(BodyOf("/buckets/x/keys?keys=page"), R"({"keys":["a","b\u007d"],"next":"1"})");
  EXPECT_EQ(BodyOf("/buckets/x/keys?keys=page&after=1"), R"({"keys":[],"next":"2"})");
  EXPECT_EQ(BodyOf("/buckets/x/keys?keys=page&after=2&percent_encoded_names=true"),
            R"({"percent_encoded_names":true,"keys":["%FF"]})");
  EXPECT_EQ(listings_.requests, 3u);
  EXPECT_EQ(List("/buckets/x/keys?keys=page&after=2").status, 501u) << "the name is not UTF-8";
  EXPECT_EQ(List("/buckets/x/keys?keys=true&after=2").status, 400u);
  EXPECT_EQ(BodyOf("/types/siblings/buckets?buckets=page"), R"({"buckets":["a","b\u007d"],"next":"1"})");
}

}  // namespace
}  // namespace dynamo
