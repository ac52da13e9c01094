#include "node/api/riak/http/http_content.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "common/base/text.h"
#include "tests/unit/api/riak/http/http_api_fixture.h"

namespace dynamo {
namespace {

namespace http = boost::beast::http;
using http::verb;

TEST_F(HttpApiTest, SendsAllMetadataOfAValue) {
  Sibling sibling = MakeSibling(1, "v");
  sibling.content.charset = "utf-8";
  sibling.content.content_encoding = "gzip";
  sibling.content.user_metadata = {{"Colour", "red"}};
  sibling.content.indexes = {{"age_int", "7"}, {"age_int", "9"}};
  sibling.content.links = {{"b2", "k 2", "friend"}};
  HandlerHas({sibling});
  const HttpResponse response = Ask(verb::get, "/buckets/b/keys/k");
  EXPECT_EQ(response.result_int(), 200u);
  EXPECT_EQ(response.body(), "v");
  EXPECT_EQ(response["Content-Type"], "text/plain; charset=utf-8");
  EXPECT_EQ(response["Content-Encoding"], "gzip");
  EXPECT_EQ(response["X-Riak-Vclock"], Base64Encode("token"));
  EXPECT_EQ(response["X-Riak-Meta-Colour"], "red");
  EXPECT_EQ(response["X-Riak-Index-age_int"], "7, 9");
  EXPECT_EQ(response.find("x-riak-index-age_int")->name_string(), "x-riak-index-age_int") << "some clients compare it";
  EXPECT_EQ(response["Link"], "</buckets/b>; rel=\"up\", </buckets/b2/keys/k%202>; riaktag=\"friend\"");
  EXPECT_EQ(response["Last-Modified"], "Tue, 14 Nov 2023 22:13:20 GMT");
  EXPECT_EQ(response["X-Dynamo-Coordinator"], "0000000000000007");
  EXPECT_EQ(response["X-Dynamo-Replicas"], "0000000000000007, 0000000000000008");
}

TEST_F(HttpApiTest, SendsRepeatedMetadataInFull) {
  Sibling sibling = MakeSibling(1, "v");
  sibling.content.user_metadata = {{"Tag", "a"}, {"tag", "b"}};
  for (int i = 0; i < 10'000; ++i) sibling.content.indexes.emplace_back("x_bin", "value" + std::to_string(i));
  HandlerHas({sibling});
  const HttpResponse response = Ask(verb::get, "/buckets/b/keys/k");
  EXPECT_EQ(response.count("X-Riak-Meta-Tag"), 2u);
  EXPECT_GT(response.count("X-Riak-Index-x_bin"), 1u);
  HttpRequest back(verb::put, "/", 11);
  back.set(http::field::content_type, "text/plain");
  for (const auto& field : response) back.insert(field.name_string(), field.value());
  EXPECT_EQ(ContentFromHttp(std::move(back)).value().indexes, sibling.content.indexes);
}

TEST(ContentFromHttp, TakesPackedMetadataOnceWhetherOrNotAProxyHasDroppedItsHeaders) {
  HttpRequest request(verb::put, "/", 11);
  request.set(http::field::content_type, "text/plain");
  request.insert("X-Riak-Meta-Color", "red");
  request.insert("Client-Metadata", "X-Riak-Meta-%2Anote=%250A&x-riak-index-a_int=1&x-riak-index-a_int=2");
  const Content dropped = ContentFromHttp(request).value();
  EXPECT_EQ(dropped.user_metadata, (HeaderList{{"Color", "red"}, {"note", "\n"}}));
  EXPECT_EQ(dropped.indexes, (HeaderList{{"a_int", "1"}, {"a_int", "2"}}));
  request.insert("X-Riak-Meta-*note", "%0A");
  request.insert("X-Riak-Index-a_int", "1");
  EXPECT_EQ(ContentFromHttp(request).value(), dropped);
  request.set("Client-Metadata", "Authorization=x");
  EXPECT_FALSE(ContentFromHttp(request));
}

TEST(ContentFromHttp, CountsTheNameOfAnIndexOnceForEachValue) {
  const auto with_name_of = [](size_t bytes) {
    HttpRequest request(verb::put, "/", 11);
    request.set(http::field::content_type, "text/plain");
    std::string values = "a,b";
    for (int i = 1; i < 7000; ++i) values += i % 2 == 0 ? ", v" : ",\tv";
    request.insert("X-Riak-Index-" + std::string(bytes, 'n') + "_bin", values);
    return ContentFromHttp(std::move(request));
  };
  EXPECT_EQ(with_name_of(500).value().indexes.size(), 7000u);
  const Result<Content> refused = with_name_of(35'000);
  ASSERT_FALSE(refused.has_value());
  EXPECT_EQ(refused.error().code, Errc::kTooLarge);
}

TEST_F(HttpApiTest, SendsAnyMetadataWrittenByProtocolBuffers) {
  Sibling sibling = MakeSibling(1, "v");
  sibling.content.charset = "utf-8";
  sibling.content.content_type = "text/html; level=1";
  sibling.content.user_metadata = {{"my note", "two\nlines"},
                                   {"gr\xc3\xb6\xc3\x9f"
                                    "e",
                                    "100% +1"},
                                   {"padded", " x "},
                                   {"star*", "%41"},
                                   {"", "nameless"},
                                   {"plain", "%41"}};
  sibling.content.indexes = {{"f_bin", ""}, {"f_bin", "Doe, John"}, {"f_bin", "a,b,"}, {"my field_int", "7"}};
  sibling.content.links = {{"b 2", "k/2", "100% sure"}, {"b", "k", ""}, {"b", "k", "a\"b,c;d+e"}};
  HandlerHas({sibling});
  const HttpResponse response = Ask(verb::get, "/buckets/b/keys/k");
  EXPECT_EQ(response["X-Riak-Meta-*my%20note"], "two%0Alines");
  HttpRequest back(verb::put, "/", 11);
  for (const auto& field : response) back.insert(field.name_string(), field.value());
  back.body() = response.body();
  const auto content = ContentFromHttp(std::move(back));
  ASSERT_TRUE(content.has_value()) << content.error().message;
  EXPECT_EQ(content->user_metadata, sibling.content.user_metadata);
  EXPECT_THAT(content->indexes, testing::UnorderedElementsAreArray(sibling.content.indexes));
  EXPECT_EQ(content->links, sibling.content.links);
  EXPECT_EQ(content->content_type, sibling.content.content_type);
  EXPECT_EQ(content->charset, sibling.content.charset);
  EXPECT_EQ(content->value, sibling.content.value);
}

TEST_F(HttpApiTest, RejectsABodyThatDoesNotMatchItsMd5) {
  EXPECT_EQ(Put("/buckets/b/keys/k", {{"Content-MD5", "AAAAAAAAAAAAAAAAAAAAAA=="}}).result_int(), 400u);
  EXPECT_TRUE(handler_.puts.empty());
  // printf v | openssl md5 -binary | base64
  EXPECT_EQ(Put("/buckets/b/keys/k", {{"Content-MD5", "njZp0ZtnW9VwWP1GZCBdKg=="}}).result_int(), 204u);
}

TEST_F(HttpApiTest, IndexFieldsMustHaveATypeSuffix) {
  EXPECT_EQ(Put("/buckets/b/keys/k", {{"x-riak-index-Age_INT", "007, -12"}}).result_int(), 204u);
  using Indexes = std::vector<std::pair<std::string, std::string>>;
  EXPECT_EQ(handler_.puts.at(0).content.indexes, (Indexes{{"age_int", "7"}, {"age_int", "-12"}}));
  EXPECT_EQ(Put("/buckets/b/keys/k", {{"x-riak-index-age_int", "old"}}).body(),
            "Could not parse field 'age_int', value 'old'.\n");
  EXPECT_EQ(Put("/buckets/b/keys/k", {{"x-riak-index-age", "7"}}).body(), "Unknown field type for field: 'age'.\n");
}

TEST_F(HttpApiTest, StoredBytesCannotInjectHeaders) {
  Sibling sibling = MakeSibling(1, "v");
  sibling.content.content_type = "text/plain\r\nX-Evil: 1";
  sibling.content.user_metadata = {{"a: b\r\nX-Evil", "1"}, {"ok", "x\ny"}};
  HandlerHas({sibling});
  const HttpResponse response = Ask(verb::get, "/buckets/b/keys/k");
  EXPECT_EQ(response["X-Evil"], "");
  EXPECT_EQ(response["Content-Type"], "text/plain  X-Evil: 1");
  EXPECT_EQ(response["X-Riak-Meta-*ok"], "x%0Ay");
}

TEST(HttpContent, TheBoundaryOccursInNoValue) {
  Sibling sibling = MakeSibling(1, "");
  const std::string first = BoundaryFor({&sibling});
  sibling.content.value = "--" + first + "--";
  EXPECT_NE(BoundaryFor({&sibling}), first);
}

TEST(HttpContent, RejectsMalformedLinks) {
  for (const char* bad : {"buckets/b", "</buckets/b/keys/k", "</buckets/b/keys/k>; riaktag=\"t"}) {
    EXPECT_FALSE(ParseLinks(bad).has_value()) << bad;
  }
  EXPECT_EQ(ParseLinks(" ").value().size(), 0u);
}

TEST(HttpContent, ParsesAllFormsOfLinks) {
  for (const char* link :
       {"</buckets/b/keys/k>; riaktag=\"friend\"", "</buckets/b/keys/k>; riaktag=friend", "</riak/b/k>;RiakTag=friend",
        "</types/default/buckets/b/keys/k> ; title=\"a, b; c\"; riaktag = \"friend\""}) {
    const auto links = ParseLinks(link);
    ASSERT_TRUE(links.has_value()) << link;
    EXPECT_THAT(*links, testing::ElementsAre(Content::Link{"b", "k", "friend"})) << link;
  }
  EXPECT_EQ(ParseLinks("</buckets/b>; rel=\"up\", </types/t/buckets/b>; rel=up, </riak/b>; rel=\"up\"").value().size(),
            0u);
  EXPECT_EQ(ParseLinks("</buckets/b/keys/k>; riaktag=\"100% sure\"").value().at(0).tag, "100% sure");
  for (const char* lost :
       {"</types/t/buckets/b/keys/k>; riaktag=\"x\"", "</buckets/b/keys/k>; rel=\"next\"",
        "<http://store:8098/buckets/b/keys/k>; riaktag=\"x\"", "</buckets/b>; riaktag=\"x\"", "</buckets/b/keys/k>"}) {
    EXPECT_FALSE(ParseLinks(lost).has_value()) << lost;
  }
}

}  // namespace
}  // namespace dynamo
