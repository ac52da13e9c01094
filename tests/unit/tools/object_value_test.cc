#include "tools/dynamoctl/object_value.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dynamo::ctl {
namespace {

using ::testing::ElementsAre;
using ::testing::Pair;

TEST(ObjectValue, HeadersCarryAnyMetadata) {
  Value value;
  value.data = "x";
  value.content_type = "text/plain";
  value.charset = "utf-8";
  value.content_encoding = "gzip";
  value.metadata = {{"", ""}, {"Color", "50%25"}, {"a b", " line\nend, "}};
  value.indexes = {{"age_int", "7"}, {"name_bin", "a, b"}, {"name_bin", "ö"}};
  value.links = {{"b/1", "k 1", "t\""}, {"b/1", "k+2", ""}};
  const auto same = ValueFrom(HeadersOf(value), "x");
  ASSERT_TRUE(same);
  EXPECT_TRUE(SameValue(*same, value));
  value.metadata[1].second = "50%";
  EXPECT_FALSE(SameValue(*same, value));
}

TEST(ObjectValue, RepeatsTheHeadersThatProxiesDropWhileTheyFit) {
  Value value;
  value.metadata = {{"Color", "red"}};
  EXPECT_EQ(HeadersOf(value).back().first, "X-Riak-Meta-Color");
  value.metadata.emplace_back("user_id", "7");
  value.metadata.emplace_back("note", "\n");
  EXPECT_THAT(HeadersOf(value).back(), Pair("Client-Metadata", "X-Riak-Meta-user_id=7&X-Riak-Meta-%2Anote=%250A"));
  value.metadata.emplace_back("long_one", std::string(40'000, 'x'));
  EXPECT_EQ(HeadersOf(value).back().first, "X-Riak-Meta-long_one");
}

TEST(ObjectValue, ReadsTheHeadersOfRiak) {
  const auto value = ValueFrom({{"content-type", "text/plain; charset=\"UTF-8\""},
                                {"Link", "</buckets/b>; rel=\"up\", </riak/b/a+key>; riaktag=\"friend\""},
                                {"x-riak-index-age_int", "7, 8"},
                                {"X-Riak-Meta-Color", "red"}},
                               "");
  ASSERT_TRUE(value);
  EXPECT_EQ(FullContentType(*value), "text/plain; charset=UTF-8");
  EXPECT_THAT(value->links, ElementsAre(Link{"b", "a key", "friend"}));
  EXPECT_THAT(value->indexes, ElementsAre(Pair("age_int", "7"), Pair("age_int", "8")));
  EXPECT_THAT(value->metadata, ElementsAre(Pair("Color", "red")));
}

TEST(ObjectValue, RiakSendsMetadataOfProtocolBuffersWithoutAPrefix) {
  const http::Headers headers{{"Server", "MochiWeb/3.0.0"},
                              {"Vary", "Accept-Encoding"},
                              {"ETag", "\"1\""},
                              {"X-Riak-Vclock", "a85h"},
                              {"Content-Length", "5"},
                              {"color", "red"},
                              {"X-Riak-Meta-Size", "m"},
                              {"Date", "today"}};
  EXPECT_THAT(ValueFrom(headers, "", Sender::kRiak)->metadata, ElementsAre(Pair("Size", "m"), Pair("color", "red")));
  EXPECT_THAT(ValueFrom(headers, "")->metadata, ElementsAre(Pair("Size", "m")));
  const auto parts = ParseMultipart("\r\n--B\r\nEtag: 1\r\ncolor: red\r\n\r\na\r\n--B--\r\n", "B", Sender::kRiak);
  EXPECT_THAT(parts->at(0).metadata, ElementsAre(Pair("color", "red")));
}

TEST(ValueFrom, FindsTheMetadataOfRedisInAnyCase) {
  EXPECT_THAT(ValueFrom({{"X-Riak-Meta-*dynamo-Redis", "x"}}, "")->metadata, ElementsAre(Pair("dynamo-redis", "x")));
}

}  // namespace
}  // namespace dynamo::ctl
