// Keys of Redis over HTTP. The console's test has hashes, sets and expiry, as a client of Redis writes them.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "common/base/text.h"
#include "node/api/net/body_budget.h"
#include "node/api/riak/riak_values.h"
#include "node/core/redis/key_name.h"
#include "node/core/version/context.h"
#include "tests/unit/api/riak/http/http_api_fixture.h"

namespace dynamo {
namespace {

using boost::beast::http::verb;
using HttpRedisTest = HttpApiTest;

TEST_F(HttpRedisTest, ReadsAKeyByItsName) {
  const auto shown_after = [this](const redis::Command& command) {
    redis::KeyCopy& stored = redis_.CopyOf(redis::ObjectOf(2, "a/b"));
    stored.Do({{"del", ""}, command});
    HandlerHas(stored.object.siblings);
    return Ask(verb::get, "/redis/2/keys/a%2Fb").body();
  };
  EXPECT_EQ(Ask(verb::get, "/redis/2/keys/a%2Fb").result_int(), 404u);
  EXPECT_EQ(shown_after({"set", "", "text"}), R"({"kind":"string","value":"text"})");
  EXPECT_EQ(handler_.gets.at(0).key, redis::ObjectOf(2, "a/b"));
  EXPECT_EQ(shown_after({"set", "", "\xff"}), R"({"kind":"string","value":{"base64":"/w=="}})");
  EXPECT_EQ(shown_after({"hset", "", "a", "\"", "b", ""}),
            R"({"kind":"hash","count":2,"fields":[{"name":"a","value":"\""},{"name":"b","value":""}]})");
  EXPECT_EQ(shown_after({"sadd", "", "a", "b"}), R"({"kind":"set","count":2,"members":["a","b"]})");
  EXPECT_EQ(Ask(verb::get, "/redis/2/keys/a%2Fb?limit=1").body(), R"({"kind":"set","count":2,"members":["a"]})");
  EXPECT_LT(shown_after({"set", "", std::string(300'000, '\0')}).size(), 500'000u);
  const std::string zeros(60'000, '\0');
  EXPECT_LT(shown_after({"hset", "", "a", zeros, "b", zeros, "c", zeros}).size(), 600'000u);
}

TEST_F(HttpRedisTest, ReadsALargeKeyOnlyByCommands) {
  redis_.CopyOf(redis::ObjectOf(0, "k")).Do({{"sadd", "", "a", std::string(200'000, 'b')}});
  EXPECT_EQ(Ask(verb::get, "/redis/0/keys/k?limit=1").body(), R"({"kind":"set","count":2,"members":["a"]})");
  EXPECT_EQ(Ask(verb::get, "/redis/0/keys/k?r=all").result_int(), 400u);
  redis_.before_step = [](const std::string&) -> Status { return Fail(Errc::kTooLarge, "no room"); };
  EXPECT_EQ(Ask(verb::get, "/redis/0/keys/k").result_int(), 413u);
  EXPECT_TRUE(handler_.gets.empty());
}

TEST_F(HttpRedisTest, EncodesNoLargeKeyWhoseResponseHasNoRoom) {
  redis_.CopyOf(redis::ObjectOf(0, "k")).Do({{"set", "", std::string(300'000, '"')}});
  BodyBudget answers(1u << 20, &metrics_);
  ApiEnv env = Env();
  env.limits.response_memory = &answers;
  HttpApi api(env);
  const auto status = [&] { return RunNow(api.Answer({verb::get, "/redis/0/keys/k", 11})).response.result_int(); };
  EXPECT_EQ(status(), 200u);
  BodyReservation unread(&answers);
  ASSERT_TRUE(unread.TakeForResponse(600'000));
  EXPECT_EQ(status(), 503u);
}

TEST_F(HttpRedisTest, GivesTheBeginningOfALargeStringAsAPage) {
  redis_.CopyOf(redis::ObjectOf(0, "k")).Do({{"set", "", std::string(900'000, 'v')}});
  EXPECT_TRUE(Ask(verb::get, "/redis/0/keys/k?limit=1000").body() ==
              R"({"kind":"string","bytes":900000,"value":")" + std::string(256u << 10, 'v') + "\"}");
  EXPECT_GT(Ask(verb::get, "/redis/0/keys/k").body().size(), 900'000u);
  const std::string before_the_cut((256u << 10) - 1, 'v');
  redis_.CopyOf(redis::ObjectOf(0, "k")).Do({{"set", "", before_the_cut + "öl"}});
  EXPECT_TRUE(Ask(verb::get, "/redis/0/keys/k?limit=1").body().ends_with('"' + before_the_cut + "\"}"));
}

TEST_F(HttpRedisTest, DoesNotReadALargeValueThatHasExpired) {
  handler_.get_reply = Fail(Errc::kTooLarge, "the object has too many bytes");
  EXPECT_EQ(Ask(verb::get, "/redis/0/keys/k?r=1").result_int(), 400u);
  EXPECT_NE(handler_.gets.at(0).options.bytes_max, 0u);
}

TEST_F(HttpRedisTest, ReadsWithALowerQuorumThanCommandsHave) {
  redis_.before_step = [](const std::string&) -> Status { return Fail(Errc::kQuorumUnmet, "1 of 2"); };
  HandlerHas({MakeSibling(1, "text")});
  EXPECT_EQ(Ask(verb::get, "/redis/0/keys/k").result_int(), 503u);
  EXPECT_EQ(Ask(verb::get, "/redis/0/keys/k?r=1").body(), R"({"kind":"string","value":"text"})");
  redis_.before_step = [](const std::string&) -> Status { return Fail(Errc::kTimeout, "1 of 2"); };
  EXPECT_EQ(Ask(verb::get, "/redis/0/keys/k?r=1").body(), R"({"kind":"string","value":"text"})");
}

// The clock of the commands is decades behind that of this machine.
TEST_F(HttpRedisTest, JudgesExpiryByTheClockOfCommands) {
  redis::KeyCopy& stored = redis_.CopyOf(redis::ObjectOf(0, "k"));
  stored.now = redis_.true_time = 1'000'000'000'000'000;
  stored.Do({{"set", "", "text", "ex", "3600"}});
  HandlerHas(stored.object.siblings);
  const std::string shown = Ask(verb::get, "/redis/0/keys/k").body();
  EXPECT_NE(shown.find(R"("value":"text","expiresAtMs":10000036)"), std::string::npos) << shown;
  EXPECT_NE(shown.find(R"("ttlMs":3)"), std::string::npos) << shown;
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
  const auto as_now = [&] {
    const Bytes token = ContextSigner({{1, "secret", true}}).Sign(ContextOf(stored.object), "k").value();
    return Headers{{"X-Riak-If-Not-Modified", Base64Encode(token)}};
  };
  const std::vector<redis::Command> imported{{"hset", "", "a", "imported"}};
  Do({{"hset", "", "a", "old"}});
  EXPECT_EQ(Send(verb::post, imported, {{"X-Riak-If-Not-Modified", Base64Encode("other")}}), 400u);
  const Headers outdated = as_now();
  Do({{"hset", "", "a", "new"}});
  EXPECT_EQ(Send(verb::post, imported, outdated), 412u);
  EXPECT_EQ(Put("/redis/0/keys/k", outdated).result_int(), 412u);

  // A client writes between the node's read and the step.
  redis_.before_step = [this, last = redis_.steps.size() + 2](const std::string&) {
    if (redis_.steps.size() == last) Do({{"hset", "", "a", "newer"}});
    return Status();
  };
  EXPECT_EQ(Send(verb::post, imported, as_now()), 412u);
  EXPECT_EQ(Do({{"hget", "", "a"}}), "$5\r\nnewer\r\n");
  EXPECT_EQ(Send(verb::post, imported, as_now()), 204u);
  EXPECT_EQ(Do({{"hget", "", "a"}}), "$8\r\nimported\r\n");

  const Headers without_sibling = as_now();
  redis::KeyCopy other{{3}};
  other.Do({{"hset", "", "b", "sibling"}});
  stored.MeetWith(&other);
  EXPECT_EQ(Send(verb::post, imported, without_sibling), 412u);
  EXPECT_EQ(Send(verb::post, imported, as_now()), 204u);
  EXPECT_TRUE(handler_.gets.empty());
}

TEST_F(HttpRedisTest, SearchesSeveralPagesButNotAll) {
  listings_.pages = {FakeListingHandler::Names{redis::ObjectOf(0, "b").key},
                     FakeListingHandler::Names{redis::ObjectOf(0, "a:1").key}};
  EXPECT_EQ(Ask(verb::get, "/redis/0/keys?match=a*").body(), R"({"keys":["a%3A1"]})");
  EXPECT_EQ(listings_.last.bucket, redis::BucketOf(0));
  listings_.endless = FakeListingHandler::Names{redis::ObjectOf(0, "b").key};
  EXPECT_EQ(Ask(verb::get, "/redis/0/keys?match=a*&after=5").body(), R"({"keys":[],"next":"25"})");
}

TEST_F(HttpRedisTest, RefusesAPatternThatTakesTooManySteps) {
  listings_.pages = {FakeListingHandler::Names(100, redis::ObjectOf(0, std::string(4000, 'a')).key)};
  const auto refused = Ask(verb::get, "/redis/0/keys?match=*" + std::string(250, 'a') + "b");
  EXPECT_EQ(refused.result_int(), 400u);
  EXPECT_THAT(refused.body(), ::testing::HasSubstr("steps"));
}

}  // namespace
}  // namespace dynamo
