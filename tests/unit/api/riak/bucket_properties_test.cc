#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "node/api/riak/pb/pb_codec.h"
#include "tests/unit/api/riak/http/http_api_fixture.h"

namespace dynamo {
namespace {

using boost::beast::http::verb;
using ::testing::HasSubstr;

TEST_F(HttpApiTest, PropertiesCanBeReadChangedAndReset) {
  const std::string path = "/buckets/b/props";
  const HttpResponse props = Ask(verb::get, path);
  EXPECT_NE(props.body().find("\"r\":\"quorum\""), std::string::npos);
  EXPECT_EQ(Ask(verb::put, path, {}, props.body()).result_int(), 204u);
  EXPECT_EQ(Ask(verb::put, path, {}, R"({"props":{"w":"all","pr":1,"allow_mult":false}})").result_int(), 204u);
  EXPECT_EQ(handler_.changes.back().change.w, QuorumValue::All());
  EXPECT_EQ(handler_.changes.back().change.pr, QuorumValue::Number(1));
  EXPECT_EQ(handler_.changes.back().change.allow_mult, false);
  EXPECT_FALSE(handler_.changes.back().change.r.has_value());
  EXPECT_EQ(Ask(verb::delete_, path).result_int(), 204u);
  EXPECT_TRUE(handler_.changes.back().change.reset);
  EXPECT_EQ(Ask(verb::get, "/types/siblings/props").result_int(), 200u);
  EXPECT_EQ(Ask(verb::get, "/types/none/props").result_int(), 404u);
  const size_t changes = handler_.changes.size();
  for (const char* bad :
       {"", "[]", "{", R"({"props":{"n_val":5}})", R"({"props":{"allow_mult":1}})", R"({"props":{"w":"some"}})",
        R"({"props":{"w":-1}})", R"({"props":{"notfound_ok":1}})", R"({"props":{"datatype":"map"}})",
        R"({"props":{"precommit":[{"mod":"m","fun":"f"}]}})", R"({"props":{"search_index":"books"}})"}) {
    EXPECT_EQ(Ask(verb::put, path, {}, bad).result_int(), 400u) << bad;
  }
  EXPECT_EQ(handler_.changes.size(), changes);
}

TEST_F(HttpApiTest, PropertiesOfATypeCanBeChanged) {
  const std::string path = "/types/siblings/props";
  EXPECT_EQ(Ask(verb::put, path, {}, R"({"props":{"r":1,"notfound_ok":false}})").result_int(), 204u);
  ASSERT_EQ(handler_.changes.size(), 1u);
  EXPECT_EQ(handler_.changes[0].type, "siblings");
  EXPECT_EQ(handler_.changes[0].bucket, std::nullopt);
  EXPECT_EQ(handler_.changes[0].change.r, QuorumValue::Number(1));
  EXPECT_EQ(handler_.changes[0].change.notfound_ok, false);
  EXPECT_THAT(Ask(verb::put, path, {}, R"({"props":{"n_val":5}})").body(), HasSubstr("properties: n_val is"));
  EXPECT_EQ(Ask(verb::put, "/types/none/props", {}, R"({"props":{"r":1}})").result_int(), 404u);
  EXPECT_EQ(Ask(verb::delete_, path).result_int(), 405u);
  EXPECT_EQ(handler_.changes.size(), 1u);
  // An empty bucket name is not the type.
  Ask(verb::put, "/types/siblings/buckets//props", {}, R"({"props":{"r":1}})");
  EXPECT_EQ(handler_.changes.at(1).bucket, "");
}

TEST_F(HttpApiTest, RejectsOversizedProperties) {
  std::string zeros = "[0";
  for (int i = 0; i < 50'000; ++i) zeros += ",0";
  EXPECT_EQ(Ask(verb::put, "/buckets/b/props", {}, zeros + "]").result_int(), 413u);
}

TEST_F(HttpApiTest, ConvertsPropertiesSentAsStrings) {
  const auto change = [this](const std::string& props) {
    EXPECT_EQ(Ask(verb::put, "/buckets/b/props", {}, R"({"props":)" + props + "}").body(), "") << props;
    return handler_.changes.back().change;
  };
  EXPECT_EQ(change(R"({"basic_quorum":"True","notfound_ok":"false"})").basic_quorum, true);
  EXPECT_EQ(change(R"({"r":"2","w":"Quorum"})").r, QuorumValue::Number(2));
  EXPECT_EQ(change(R"({"r":"2","w":"Quorum"})").w, QuorumValue::Quorum());
  EXPECT_EQ(change(R"({"n_val":"3","allow_mult":"true"})").r, std::nullopt);
}

// Clients copy these properties from buckets of Riak.
TEST_F(HttpApiTest, AcceptsUnchangedPropertiesOfRiak) {
  const std::string props = Ask(verb::get, "/buckets/b/props").body();
  for (const char* name : {"chash_keyfun", "linkfun", "old_vclock", "young_vclock", "big_vclock", "small_vclock",
                           "dvv_enabled", "sync_on_write", "precommit"}) {
    EXPECT_THAT(props, HasSubstr('"' + std::string(name) + "\":"));
  }
  for (const char* echo : {R"("name":"other","bucket_type":"t","active":true,"claimant":"riak@127.0.0.1")",
                           R"("dvv_enabled":false,"young_vclock":20,"sync_on_write":"backend")",
                           R"("search":false,"search_index":"_dont_index_","write_once":false,"backend":null)",
                           R"("linkfun":{"fun":"mapreduce_linkfun","mod":"riak_kv_wm_link_walker"})",
                           R"("consistent":false,"datatype":"undefined","hll_precision":14,"repl":false)"}) {
    EXPECT_EQ(Ask(verb::put, "/buckets/b/props", {}, R"({"props":{)" + std::string(echo) + "}}").body(), "") << echo;
  }
}

TEST_F(HttpApiTest, RejectsUnsupportedPropertiesByName) {
  for (const std::string prop :
       {R"("expiry_secs":1800)", R"("ttl":1800)", R"("W":3)", R"("r_val":1)", R"("backend":"memory")",
        R"("write_once":true)", R"("sync_on_write":"all")", R"("young_vclock":10)", R"("nonsense":1)",
        R"("chash_keyfun":{"mod":"mine","fun":"f"})", R"("last_write_wins":true)", R"("repl":"realtime")"}) {
    const HttpResponse refusal = Ask(verb::put, "/buckets/b/props", {}, R"({"props":{)" + prop + "}}");
    EXPECT_EQ(refusal.result_int(), 400u) << prop;
    EXPECT_THAT(refusal.body(), HasSubstr("properties: " + prop.substr(1, prop.find(':') - 2) + " "));
  }
  EXPECT_THAT(Ask(verb::put, "/buckets/b/props", {}, R"({"props":{},"r":1})").body(), HasSubstr("r must be inside"));
  EXPECT_TRUE(handler_.changes.empty());
}

TEST_F(HttpApiTest, TheDefaultTypeReportsThePolicyAsRiakDoes) {
  handler_.properties.policy = ConflictPolicy::kLastWriterWins;
  handler_.properties.allow_mult = false;
  const std::string props = Ask(verb::get, "/buckets/b/props").body();
  EXPECT_THAT(props, HasSubstr(R"("allow_mult":false,"last_write_wins":false)"));
  for (const char* same : {"true", "false"}) {
    const std::string body = R"({"props":{"last_write_wins":)" + std::string(same) + "}}";
    EXPECT_EQ(Ask(verb::put, "/buckets/b/props", {}, body).result_int(), 204u) << same;
  }
}

TEST_F(HttpApiTest, EitherTheLastWriteWinsOrSiblingsAreKept) {
  const auto put = [this](const std::string& props) {
    return Ask(verb::put, "/types/siblings/buckets/b/props", {}, "{\"props\":{" + props + "}}").result_int();
  };
  const std::string both = R"("allow_mult":true,"last_write_wins":true)";
  EXPECT_EQ(put(both), 400u);
  EXPECT_EQ(put(R"("last_write_wins":true,"allow_mult":false)"), 204u);
  handler_.properties.policy = ConflictPolicy::kLastWriterWins;
  handler_.properties.allow_mult = false;
  const std::string props = Ask(verb::get, "/types/siblings/buckets/b/props").body();
  EXPECT_THAT(props, HasSubstr(R"("allow_mult":false,"last_write_wins":true)"));
  // Clients send back what they have read, with one property changed.
  EXPECT_EQ(put(both), 204u);
  EXPECT_EQ(handler_.changes.back().change.allow_mult, true);
}

TEST_F(HttpApiTest, ErrorsInPropertiesNameLineAndColumn) {
  const auto put = [this](const std::string& file) { return Ask(verb::put, "/buckets/b/props", {}, file); };
  EXPECT_EQ(put("\xef\xbb\xbf{\"props\": {\"r\": \"one\"}}\r\n").result_int(), 204u);
  EXPECT_EQ(handler_.changes.back().change.r, QuorumValue::One());
  EXPECT_THAT(put("{\"props\":\n  {\"r\": \"one\",}}").body(), HasSubstr("line 2, column 15"));
  EXPECT_THAT(put("{\"props\": {\"basic_quorum\": True}}").body(), HasSubstr("line 1, column 28"));
  EXPECT_THAT(put("{\"props\": {}} x").body(), HasSubstr("line 1, column 15"));
  EXPECT_THAT(put("{\"props\": {").body(), HasSubstr("incomplete"));
  EXPECT_THAT(put(std::string("\xff\xfe{\0", 4)).body(), HasSubstr("UTF-16"));
  EXPECT_THAT(put("[]").body(), HasSubstr("expected {\"props\": {...}}"));
}

TEST(BucketProperties, BothApisRejectTheSameProperties) {
  const BucketProperties today;
  const ObjectKey key{"siblings", "b", ""};
  riak::BucketProps wanted;
  PropertiesToPb(today, key, &wanted);
  EXPECT_EQ(wanted.linkfun().function(), "mapreduce_linkfun");
  // The defaults of the Java client.
  wanted.set_search_index("_dont_index_");
  wanted.set_consistent(false);
  wanted.set_repl(0);
  ASSERT_TRUE(PropertiesFromPb(wanted, today, key).has_value());
  const auto refuses = [&](auto ask) {
    riak::BucketProps more = wanted;
    ask(&more);
    return !PropertiesFromPb(more, today, key).has_value();
  };
  EXPECT_TRUE(refuses([](riak::BucketProps* props) { props->set_write_once(true); }));
  EXPECT_TRUE(refuses([](riak::BucketProps* props) { props->set_backend("memory"); }));
  EXPECT_TRUE(refuses([](riak::BucketProps* props) { props->set_sync_on_write(2); }));
  EXPECT_TRUE(refuses([](riak::BucketProps* props) { props->set_young_vclock(10); }));
  EXPECT_TRUE(refuses([](riak::BucketProps* props) { props->set_repl(1); }));
  EXPECT_TRUE(refuses([](riak::BucketProps* props) { props->mutable_chash_keyfun()->set_function("mine"); }));
  EXPECT_TRUE(refuses([](riak::BucketProps* props) { props->set_last_write_wins(true); }));
}

}  // namespace
}  // namespace dynamo
