// Keys of Redis over HTTP. The console's test has hashes, sets and expiry, as a client of Redis writes them.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "common/base/text.h"
#include "node/api/riak_values.h"
#include "node/core/redis/key_name.h"
#include "tests/unit/api/http_api_fixture.h"

namespace dynamo {
namespace {

using boost::beast::http::verb;
using HttpRedisTest = HttpApiTest;

TEST_F(HttpRedisTest, ReadsAKeyByItsName) {
  EXPECT_EQ(Ask(verb::get, "/redis/2/keys/a%2Fb").result_int(), 404u);
  EXPECT_EQ(handler_.gets.at(0).key, redis::ObjectOf(2, "a/b"));
  HandlerHas({MakeSibling(1, "text")});
  EXPECT_EQ(Ask(verb::get, "/redis/2/keys/k").body(), R"({"kind":"string","value":"text"})");
  HandlerHas({MakeSibling(1, "\xff")});
  EXPECT_EQ(Ask(verb::get, "/redis/2/keys/k").body(), R"({"kind":"string","value":{"base64":"/w=="}})");
  HandlerHas({MakeSibling(1, std::string(300'000, '\0'))});
  EXPECT_LT(Ask(verb::get, "/redis/2/keys/k").body().size(), 500'000u);
}

TEST(RedisKeyAsAnObject, MayHaveANameOfTheFullLength) {
  const ApiLimits limits;
  EXPECT_TRUE(ValidateKey(redis::ObjectOf(0, std::string(limits.key_bytes_max, 'k')), limits));
  EXPECT_FALSE(ValidateKey(redis::ObjectOf(0, std::string(limits.key_bytes_max + 1, 'k')), limits));
}

TEST_F(HttpRedisTest, RefusesWhatItDoesNotOffer) {
  EXPECT_EQ(Ask(verb::get, "/redis/16/keys/k").result_int(), 404u);
  EXPECT_EQ(Ask(verb::get, "/redis/0/keys/k?limit=-1").result_int(), 400u);
  EXPECT_EQ(Ask(verb::get, "/redis/0/keys?keys=true").result_int(), 400u);
  EXPECT_EQ(Ask(verb::get, "/redis/0/keys?match=" + std::string(257, 'a')).result_int(), 400u);
  EXPECT_EQ(Put("/redis/0/keys").result_int(), 405u);
  EXPECT_EQ(Ask(verb::patch, "/redis/0/keys/k").result_int(), 405u);
  EXPECT_EQ(Put("/redis/0/keys/k?returnbody=true").result_int(), 400u);
  EXPECT_EQ(Put("/redis/0/keys/k", {{"If-Match", "*"}}).result_int(), 400u);
  EXPECT_EQ(Put("/redis/0/keys/k", {{"X-Riak-Vclock", "YQ=="}}).result_int(), 400u);
  EXPECT_EQ(Ask(verb::delete_, "/redis/0/keys/k", {{"If-None-Match", "*"}}).result_int(), 400u);
  EXPECT_EQ(Ask(verb::post, "/redis/0/keys/k", {{"Content-Type", "text/plain"}}, "v").result_int(), 400u);
  EXPECT_TRUE(redis_.steps.empty());
  EXPECT_TRUE(handler_.gets.empty());
}

class HttpRedisChangeTest : public HttpApiTest {
 protected:
  std::string Do(const std::vector<redis::Command>& commands) {
    return redis_.CopyOf(redis::ObjectOf(0, "k")).Do(commands);
  }
  // Sends the key that these commands make, as an export has it.
  unsigned Send(verb method, const std::vector<redis::Command>& commands, Headers headers = {}) {
    redis::KeyCopy copy{{2}};
    copy.Do(commands);
    const Content content = redis::KeyState(copy.object, 0).ToContent();
    headers.emplace_back("Content-Type", "application/octet-stream");
    for (const auto& [name, value] : content.user_metadata)
      headers.emplace_back("X-Riak-Meta-*" + name, PercentEncode(value));
    return Ask(method, "/redis/0/keys/k", headers, content.value).result_int();
  }
};

TEST_F(HttpRedisChangeTest, ReplacesAndDeletesInOneStepWithoutARead) {
  Do({{"hset", "", "old", "1"}, {"expire", "", "100"}});
  EXPECT_EQ(Put("/redis/0/keys?name=k").result_int(), 204u);
  EXPECT_EQ(Do({{"get", ""}, {"ttl", ""}}), "$1\r\nv\r\n:-1\r\n");
  EXPECT_EQ(Send(verb::put, {{"sadd", "", "a"}, {"expireat", "", "1800000000"}}), 204u);
  EXPECT_EQ(Do({{"smembers", ""}, {"expiretime", ""}}), "*1\r\n$1\r\na\r\n:1800000000\r\n");
  EXPECT_EQ(Ask(verb::delete_, "/redis/0/keys/k").result_int(), 204u);
  EXPECT_EQ(Do({{"exists", ""}}), ":0\r\n");
  EXPECT_EQ(redis_.steps.size(), 3u);
  EXPECT_TRUE(handler_.gets.empty());
}

TEST_F(HttpRedisChangeTest, CreatesOnlyAKeyThatIsNotThere) {
  const Headers absent{{"If-None-Match", "*"}};
  EXPECT_EQ(Send(verb::put, {{"incrby", "", "7"}}, absent), 204u);
  EXPECT_EQ(Put("/redis/0/keys/k", absent).result_int(), 412u);
  EXPECT_EQ(Send(verb::put, {{"sadd", "", "a"}}, absent), 412u);
  EXPECT_EQ(Do({{"get", ""}}), "$1\r\n7\r\n");
}

TEST_F(HttpRedisChangeTest, AddsFieldsAndKeepsTheExpiry) {
  EXPECT_EQ(Send(verb::post, {{"hset", "", "a", "1"}, {"expireat", "", "1800000000"}}), 201u);
  EXPECT_EQ(Send(verb::post, {{"hset", "", "b", "2"}, {"expireat", "", "1900000000"}}), 204u);
  EXPECT_EQ(Send(verb::post, {{"sadd", "", "c"}}), 409u);
  EXPECT_EQ(Do({{"hlen", ""}, {"expiretime", ""}}), ":2\r\n:1800000000\r\n");
}

TEST_F(HttpRedisChangeTest, AddsOnlyTheFieldsThatTheKeyLacks) {
  Do({{"hset", "", "a", "mine"}});
  EXPECT_EQ(Send(verb::post, {{"hset", "", "a", "1", "b", "2"}}, {{"If-None-Match", "*"}}), 204u);
  EXPECT_EQ(Do({{"hvals", ""}}), "*2\r\n$4\r\nmine\r\n$1\r\n2\r\n");
}

TEST_F(HttpRedisChangeTest, WritesOnlyIfTheStepFindsTheKeyAsItWasRead) {
  redis::KeyCopy& stored = redis_.CopyOf(redis::ObjectOf(0, "k"));
  const auto read = [&] { HandlerHas(redis::WithMergedSiblings(stored.object, stored.now).siblings); };
  const Headers unchanged{{"X-Riak-If-Not-Modified", Base64Encode("token")}};
  const std::vector<redis::Command> imported{{"hset", "", "a", "imported"}};
  Do({{"hset", "", "a", "old"}});
  read();
  EXPECT_EQ(Send(verb::post, imported, {{"X-Riak-If-Not-Modified", Base64Encode("other")}}), 412u);
  // The node's read misses this write.
  Do({{"hset", "", "a", "new"}});
  EXPECT_EQ(Send(verb::post, imported, unchanged), 412u);
  EXPECT_EQ(Put("/redis/0/keys/k", unchanged).result_int(), 412u);
  EXPECT_EQ(Do({{"hget", "", "a"}}), "$3\r\nnew\r\n");
  read();
  EXPECT_EQ(Send(verb::post, imported, unchanged), 204u);
  EXPECT_EQ(Do({{"hget", "", "a"}}), "$8\r\nimported\r\n");

  redis::KeyCopy other{{3}};
  other.Do({{"hset", "", "b", "sibling"}});
  stored.MeetWith(&other);
  read();
  EXPECT_EQ(Send(verb::post, imported, unchanged), 204u);
}

TEST_F(HttpRedisTest, SearchesSeveralPagesButNotAll) {
  listings_.pages = {FakeListingHandler::Names{redis::ObjectOf(0, "b").key},
                     FakeListingHandler::Names{redis::ObjectOf(0, "a:1").key}};
  EXPECT_EQ(Ask(verb::get, "/redis/0/keys?match=a*").body(), R"({"keys":["a%3A1"]})");
  EXPECT_EQ(listings_.last.bucket, redis::BucketOf(0));
  listings_.endless = FakeListingHandler::Names{redis::ObjectOf(0, "b").key};
  EXPECT_EQ(Ask(verb::get, "/redis/0/keys?match=a*&after=5").body(), R"({"keys":[],"next":"25"})");
}

}  // namespace
}  // namespace dynamo
