// Authentication and authorization in both client APIs.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/asio/post.hpp>
#include <chrono>
#include <fstream>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "node/adapter/loop/asio_clock.h"
#include "node/api/auth/client_auth.h"
#include "node/api/net/connection.h"
#include "node/api/net/listener.h"
#include "node/api/redis/redis_api.h"
#include "node/api/riak/http/http_api.h"
#include "node/api/riak/http/http_auth.h"
#include "node/api/riak/pb/pb_api.h"
#include "tests/lib/temporary_directory.h"
#include "tests/lib/tls/test_authority.h"
#include "tests/lib/tls/tls_client.h"
#include "tests/unit/api/fake_handler.h"
#include "tests/unit/api/fake_redis_handler.h"

namespace dynamo {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

std::string UsersFile(const std::string& password) {
  return "users:\n- name: app\n  password_hash: " + ToText(HashPassword(password, "salt", 10)) +
         "\n  grants:\n"
         "  - permissions: [riak_kv.get, riak_core.get_bucket]\n    on: {type: default, bucket: b}\n"
         "  - permissions: [riak_kv.put]\n    on: {type: default, bucket: w}\n"
         "  - permissions: [riak_kv.get, riak_kv.put]\n    on: {type: redis, bucket: \"0\"}\n"
         "- name: idle\n  password_hash: " +
         ToText(HashPassword(password, "salt", 10)) + "\n";
}

class UsersApiTest : public ::testing::Test {
 protected:
  ~UsersApiTest() override {
    asio::post(io_, [this] {
      if (listener_) listener_->Stop();
      if (connections_) connections_->CloseAll();
    });
    if (thread_.joinable()) thread_.join();
    if (auth_) auth_->Stop();
  }

  void Write(const std::string& text) { std::ofstream(file_, std::ios::trunc) << text; }
  void Open(TlsMode mode, bool allow_plaintext) {
    Write(UsersFile("sesame"));
    auto auth = ClientAuth::Open(file_, {.allow_plaintext = allow_plaintext}, &metrics_, Logger());
    ASSERT_TRUE(auth) << auth.error().message;
    auth_ = std::move(*auth);
    if (mode == TlsMode::kOff) return;
    WriteTlsDirectory(directory_.path(), authority_.Issue({.hosts = {"127.0.0.1"}}));
    auto tls = TlsReloader::Open(TlsUse::kClient, mode, directory_.path(), &metrics_, Logger());
    ASSERT_TRUE(tls) << tls.error().message;
    tls_ = std::move(*tls);
  }
  void Serve(ConnectionSet::Serve serve) {
    connections_ = std::make_unique<ConnectionSet>(
        io_.get_executor(), limits_, ConnectionSet::Figures{&open_, &refused_, &stalled_}, std::move(serve));
    listener_ = std::move(Listener::Open(io_.get_executor(), "127.0.0.1", 0).value());
    listener_->Start([this](int descriptor, bool ipv6) { connections_->Adopt(descriptor, ipv6); });
    thread_ = std::thread([this] { io_.run(); });
  }
  void ServeHttpApi(TlsMode mode, bool allow_plaintext) {
    ASSERT_NO_FATAL_FAILURE(Open(mode, allow_plaintext));
    ApiEnv env = Env();
    env.redis = &redis_;
    api_ = std::make_unique<HttpApi>(std::move(env));
    Serve([this](std::shared_ptr<Connection> connection) {
      const auto answer = [this, connection](HttpRequest request) {
        return api_->AnswerOn(connection, std::move(request));
      };
      const auto screen = [this, connection](const HttpRequest& head) { return api_->Authorize(connection, head); };
      return ServeHttp(connection, limits_, answer, tls_.get(), screen);
    });
  }
  void ServePbApi(TlsMode mode, bool allow_plaintext) {
    ASSERT_NO_FATAL_FAILURE(Open(mode, allow_plaintext));
    Serve([this](std::shared_ptr<Connection> connection) { return ServePb(std::move(connection), Env()); });
  }
  ApiEnv Env() { return {&handler_, &random_, &metrics_, limits_, "node-1", tls_.get(), auth_.get(), &scope_}; }
  std::unique_ptr<TlsClient> Connect() { return std::make_unique<TlsClient>("127.0.0.1", listener_->port()); }
  // Sends one request on a new connection and returns the response. `user`: "name:password".
  std::string Ask(const std::string& line, const std::string& user, bool secure = false) {
    const auto client = Connect();
    TlsFiles trusting;
    trusting.authorities = authority_.pem();
    if (secure) EXPECT_TRUE(client->StartTls(trusting));
    const std::string header = user.empty() ? "" : "Authorization: Basic " + Base64Encode(user) + "\r\n";
    EXPECT_TRUE(client->Send(line + " HTTP/1.1\r\nHost: h\r\nConnection: close\r\nContent-Type: text/plain\r\n" +
                             header + "Content-Length: 0\r\n\r\n"));
    return client->ReadToEnd();
  }
  std::string Status(const std::string& line, const std::string& user) { return Ask(line, user).substr(9, 3); }
  // Sends a frame and compares the response.
  void Expect(TlsClient& client, const std::string& sent, const std::string& answer) {
    ASSERT_TRUE(client.Send(sent));
    EXPECT_EQ(client.Read(answer.size()), answer);
  }
  static std::string AuthFrame(const std::string& user, const std::string& password) {
    riak::AuthReq request;
    request.set_user(user);
    request.set_password(password);
    return EncodePbFrame(PbCode::kAuthReq, request);
  }
  static std::string GetFrame(const std::string& bucket) {
    riak::GetReq request;
    request.set_bucket(bucket);
    request.set_key("k");
    return EncodePbFrame(PbCode::kGetReq, request);
  }
  void ServeRedisApi() {
    ASSERT_NO_FATAL_FAILURE(Open(TlsMode::kOff, true));
    Serve([this](std::shared_ptr<Connection> connection) {
      ApiEnv env = Env();
      env.redis = &redis_;
      env.clock = &clock_;
      env.slot_map = [] { return redis::SlotMap(); };
      return ServeRedis(std::move(connection), std::move(env), &redis_shard_);
    });
  }
  uint64_t Count(const std::string& what, const char* api) {
    return metrics_.counter("dynamo_auth_" + what + "_total", "", ApiLabels(api)).value();
  }

  TestAuthority authority_{"authority"};
  TemporaryDirectory directory_;
  TemporaryDirectory secret_;
  const std::string file_ = secret_.path() + "/users.yaml";
  Metrics metrics_;
  ApiLimits limits_;
  FakeHandler handler_;
  FakeRedisHandler redis_;
  RedisShard redis_shard_{&metrics_, {}};
  FixedRandom random_;
  Gauge open_;
  Counter refused_, stalled_;
  std::unique_ptr<TlsReloader> tls_;
  std::unique_ptr<ClientAuth> auth_;
  asio::io_context io_{1};
  Scope scope_{io_.get_executor()};
  AsioClock clock_{io_.get_executor()};
  std::unique_ptr<HttpApi> api_;
  std::unique_ptr<ConnectionSet> connections_;
  std::unique_ptr<Listener> listener_;
  std::thread thread_;
};

TEST_F(UsersApiTest, HttpRequiresTheRightPassword) {
  ServeHttpApi(TlsMode::kOff, true);
  const std::string answer = Ask("GET /buckets/b/keys/k", "");
  EXPECT_THAT(answer, StartsWith("HTTP/1.1 401"));
  EXPECT_THAT(answer, HasSubstr("WWW-Authenticate: Basic realm=\"Riak\""));
  for (const char* user : {"app:", "app:wrong", "missing:sesame", ":sesame", "app"}) {
    EXPECT_EQ(Status("GET /buckets/b/keys/k", user), "401") << user;
  }
  // As in Riak, requests without a bucket also need a user.
  EXPECT_EQ(Status("GET /ping", ""), "401");
  EXPECT_TRUE(handler_.gets.empty());
  EXPECT_EQ(Count("failures", "http"), 7u);
  EXPECT_EQ(Status("GET /ping", "app:sesame"), "200");
  EXPECT_EQ(Status("GET /buckets/b/keys/k", "app:sesame"), "404");
  EXPECT_EQ(Count("denials", "http"), 0u);
}

TEST_F(UsersApiTest, GrantOnADatabaseOpensItOverHttp) {
  ServeHttpApi(TlsMode::kOff, true);
  EXPECT_EQ(Status("GET /redis/0/keys/k", "app:sesame"), "404");
  EXPECT_EQ(Status("GET /types/redis/buckets/%000/keys/k", "app:sesame"), "404");
  EXPECT_EQ(Status("GET /types/redis/buckets/0/keys/k", "app:sesame"), "404");
  EXPECT_THAT(Ask("DELETE /redis/0/keys/k", "app:sesame"), HasSubstr("'riak_kv.delete' on redis/0"));
  EXPECT_THAT(Ask("PUT /redis/1/keys?name=k", "app:sesame"), HasSubstr("'riak_kv.put' on redis/1"));
  EXPECT_THAT(Ask("POST /redis/1/keys/k", "app:sesame"), HasSubstr("'riak_kv.put' on redis/1"));
  EXPECT_EQ(Status("GET /redis/0/keys", "app:sesame"), "403");
  EXPECT_EQ(Status("GET /redis/1/keys/k", "app:sesame"), "403");
  EXPECT_THAT(Ask("GET /types/redis/buckets/%001/keys/k", "app:sesame"), HasSubstr("'riak_kv.get' on redis/1"));
}

TEST_F(UsersApiTest, ARedisClientGetsNoSharedMemoryBeforeItLogsIn) {
  ServeRedisApi();
  const std::string word = "$16000\r\n" + std::string(16'000, 'x') + "\r\n";
  const auto stranger = Connect();
  Expect(*stranger, "*5\r\n" + word + word + word + word + word, "-NOAUTH Authentication required.\r\n");
  static_cast<void>(stranger->Send("AUTH app sesame\r\n"));
  EXPECT_EQ(stranger->Read(1), "");
  const std::string pair = "$1\r\nk\r\n" + word, pairs = pair + pair + pair;
  const auto user = Connect();
  Expect(*user, "AUTH app sesame\r\n*7\r\n$4\r\nMSET\r\n" + pairs + "*7\r\n$4\r\nMSET\r\n" + pairs,
         "+OK\r\n+OK\r\n+OK\r\n");
}

TEST_F(UsersApiTest, ARedisUserWithoutGrantsGetsNoSharedMemory) {
  ServeRedisApi();
  const auto client = Connect();
  Expect(*client, "AUTH idle sesame\r\n", "+OK\r\n");
  Expect(*client, "*2\r\n$4\r\nECHO\r\n$70000\r\n" + std::string(70'000, 'x') + "\r\n",
         "-NOPERM a user without grants");
}

TEST_F(UsersApiTest, ARedisUserWithoutGrantsGetsNoSlotMap) {
  ServeRedisApi();
  Expect(*Connect(), "AUTH idle sesame\r\nCLUSTER SLOTS\r\n", "+OK\r\n-NOPERM");
  Expect(*Connect(), "AUTH idle sesame\r\nMULTI\r\nCLUSTER SLOTS\r\n", "+OK\r\n+OK\r\n-NOPERM");
  Expect(*Connect(), "AUTH app sesame\r\nMULTI\r\nAUTH idle sesame\r\nCLUSTER SLOTS\r\nEXEC\r\n",
         "+OK\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n-EXECABORT");
  Expect(*Connect(), "AUTH app sesame\r\nCLUSTER SLOTS\r\n", "+OK\r\n*0\r\n");
}

TEST_F(UsersApiTest, ARedisUserWithoutGrantsQueuesNoLargeTransaction) {
  ServeRedisApi();
  const auto client = Connect();
  Expect(*client, "AUTH idle sesame\r\nMULTI\r\n", "+OK\r\n+OK\r\n");
  std::string reply = "+QUEUED\r\n";
  for (int sent = 0; sent < 100 && reply == "+QUEUED\r\n"; ++sent) {
    ASSERT_TRUE(client->Send("ECHO " + std::string(1000, 'x') + "\r\n"));
    for (reply.clear(); !reply.ends_with("\r\n");) reply += client->Read(1);
  }
  EXPECT_THAT(reply, StartsWith("-NOPERM a user without grants"));
}

TEST_F(UsersApiTest, ARedisUserWithoutGrantsGetsNoRoomForReplies) {
  ServeRedisApi();
  const auto client = Connect();
  std::string commands = "AUTH idle sesame\r\nMULTI\r\n";
  for (int i = 0; i < 50; ++i) commands += "COMMAND\r\n";
  ASSERT_TRUE(client->Send(commands + "EXEC\r\nQUIT\r\n"));
  const std::string replies = client->ReadToEnd();
  EXPECT_THAT(replies, HasSubstr("-NOPERM a user without grants"));
  EXPECT_LT(replies.size(), 200'000u);
}

TEST_F(UsersApiTest, AnHttpUserWithoutGrantsGetsNoSharedMemory) {
  ServeHttpApi(TlsMode::kOff, true);
  for (const char* body : {"Content-Length: 70000", "Transfer-Encoding: chunked"}) {
    const auto client = Connect();
    ASSERT_TRUE(client->Send("GET /ping HTTP/1.1\r\nHost: h\r\nAuthorization: Basic " + Base64Encode("idle:sesame") +
                             "\r\n" + body + "\r\n\r\n"));
    EXPECT_THAT(client->ReadToEnd(), StartsWith("HTTP/1.1 403")) << body;
  }
}

TEST_F(UsersApiTest, APbUserWithoutGrantsGetsNoSharedMemory) {
  ServePbApi(TlsMode::kOff, true);
  const auto client = Connect();
  Expect(*client, AuthFrame("idle", "sesame"), EncodePbFrame(PbCode::kAuthResp, ""));
  Expect(*client, EncodePbFrame(PbCode::kPutReq, std::string(70'000, 'x')).substr(0, 100),
         EncodePbError("a user without grants may send messages of 64 KiB"));
}

TEST_F(UsersApiTest, RedisCommandsNeedTheirPermissionsInEachDatabase) {
  ServeRedisApi();
  const auto client = Connect();
  Expect(*client, "GET k\r\n", "-NOAUTH Authentication required.\r\n");
  Expect(*client, "AUTH app sesame\r\nSET k v\r\nWATCH k\r\nCOPY k l\r\n", "+OK\r\n+OK\r\n+OK\r\n:1\r\n");
  for (const char* line :
       {"DEL k", "KEYS *", "SCAN 0", "FLUSHDB", "FLUSHALL", "RENAME k l", "COPY k l DB 1", "RANDOMKEY"}) {
    Expect(*client, std::string(line) + "\r\n", "-NOPERM");
    ASSERT_TRUE(client->Send("PING\r\n"));
    for (std::string all; !all.ends_with("+PONG\r\n");) all += client->Read(1);
  }
  Expect(*client, "MULTI\r\nSET m 1\r\nDEL k\r\n", "+OK\r\n+QUEUED\r\n-NOPERM");
  ASSERT_TRUE(client->Send("EXEC\r\nEVAL \"redis.call('del', KEYS[1])\" 1 k\r\nEXISTS k m\r\nPING\r\n"));
  std::string replies;
  while (!replies.ends_with("+PONG\r\n")) replies += client->Read(1);
  EXPECT_THAT(replies, testing::ContainsRegex("-EXECABORT.*-NOPERM.*\n:1\r"));
  Expect(*client, "SELECT 1\r\nGET k\r\n", "+OK\r\n-NOPERM");
  ASSERT_TRUE(client->Send("SCRIPT EXISTS 0\r\nPING\r\n"));
  for (replies.clear(); !replies.ends_with("+PONG\r\n");) replies += client->Read(1);
  EXPECT_THAT(replies, HasSubstr("\n-NOPERM"));
}

TEST_F(UsersApiTest, ARedisTransactionRunsNoCommandWithTheGrantsOfAnEarlierUser) {
  ServeRedisApi();
  for (const std::string login : {"AUTH idle sesame", "HELLO 2 AUTH idle sesame"}) {
    const auto client = Connect();
    Expect(*client, fmt::format("AUTH app sesame\r\nMULTI\r\n{}\r\nSET k v\r\nEXEC\r\n", login),
           "+OK\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n-EXECABORT");
  }
}

TEST_F(UsersApiTest, ARedisClientThatLosesItsLoginInATransactionCanLogInAgain) {
  ServeRedisApi();
  for (const std::string end : {"EXEC", "DISCARD"}) {
    Write(UsersFile("sesame"));
    auth_->Reload();
    const auto client = Connect();
    Expect(*client, "AUTH app sesame\r\nMULTI\r\nSET k v\r\n", "+OK\r\n+OK\r\n+QUEUED\r\n");
    Write(UsersFile("other"));
    auth_->Reload();
    Expect(*client, end + "\r\nAUTH app other\r\nEXISTS k\r\n", "-NOAUTH Authentication required.\r\n+OK\r\n:0\r\n");
  }
}

TEST_F(UsersApiTest, RejectsUnauthenticatedRequestsBeforeReadingTheBody) {
  ServeHttpApi(TlsMode::kOff, true);
  const auto client = Connect();
  ASSERT_TRUE(client->Send("PUT /buckets/w/keys/k HTTP/1.1\r\nHost: h\r\nContent-Length: 40000000\r\n\r\nand so"));
  EXPECT_THAT(client->ReadToEnd(), StartsWith("HTTP/1.1 401"));
  // After a short body, the connection stays open.
  const auto other = Connect();
  ASSERT_TRUE(
      other->Send("PUT /buckets/w/keys/k HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\n\r\nv"
                  "GET /ping HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n"));
  const std::string answers = other->ReadToEnd();
  EXPECT_THAT(answers.substr(answers.find("HTTP/1.1", 1)), StartsWith("HTTP/1.1 401"));
}

TEST_F(UsersApiTest, RejectsLargeMessagesOfUnauthenticatedClients) {
  ServePbApi(TlsMode::kOff, true);
  const auto client = Connect();
  ASSERT_TRUE(client->Send(std::string("\x00\x10\x00\x00\x0b", 5)));
  EXPECT_EQ(client->ReadToEnd(), EncodePbError("Security is enabled, please authenticate first"));
}

TEST_F(UsersApiTest, HttpRejectsRequestsWithoutAGrant) {
  ServeHttpApi(TlsMode::kOff, true);
  const std::string answer = Ask("PUT /buckets/b/keys/k", "app:sesame");
  EXPECT_THAT(answer, StartsWith("HTTP/1.1 403"));
  EXPECT_THAT(answer, HasSubstr("Permission denied: User 'app' does not have 'riak_kv.put' on default/b"));
  for (const char* line : {"GET /buckets/w/keys/k", "DELETE /buckets/b/keys/k", "GET /types/siblings/buckets/b/keys/k",
                           "POST /buckets/b/keys", "PUT /buckets/b/props", "GET /buckets/w/props", "GET /riak/w/k",
                           "GET /buckets/b/keys?keys=true", "GET /riak/b?keys=true", "GET /buckets?buckets=true",
                           "GET /types/default/props"}) {
    EXPECT_EQ(Status(line, "app:sesame"), "403") << line;
  }
  EXPECT_TRUE(handler_.gets.empty() && handler_.puts.empty() && handler_.deletes.empty() && handler_.changes.empty());
  EXPECT_EQ(Count("denials", "http"), 12u);
  EXPECT_EQ(Status("PUT /buckets/w/keys/k", "app:sesame"), "204");
  EXPECT_EQ(Status("GET /buckets/b/props", "app:sesame"), "200");
}

// Counters and sets need the permissions of objects.
TEST_F(UsersApiTest, HttpRejectsDataTypesWithoutAGrant) {
  ServeHttpApi(TlsMode::kOff, true);
  EXPECT_THAT(Ask("GET /types/sets/buckets/b/datatypes/k", "app:sesame"), HasSubstr("'riak_kv.get' on sets/b"));
  EXPECT_THAT(Ask("POST /types/sets/buckets/b/datatypes", "app:sesame"), HasSubstr("'riak_kv.put' on sets/b"));
  EXPECT_THAT(Ask("GET /buckets/b/counters/k", "app:sesame"), HasSubstr("'riak_kv.get' on counters/b"));
  EXPECT_THAT(Ask("POST /buckets/b/counters/k", "app:sesame"), HasSubstr("'riak_kv.put' on counters/b"));
  EXPECT_EQ(Status("GET /types/default/buckets/b/datatypes/k", "app:sesame"), "301");
  EXPECT_EQ(Status("POST /types/default/buckets/b/datatypes/k", "app:sesame"), "403");
}

TEST_F(UsersApiTest, RejectsPlainHttpIfThereIsTls) {
  ServeHttpApi(TlsMode::kOptional, false);
  EXPECT_THAT(Ask("GET /ping", "app:sesame"), StartsWith("HTTP/1.1 426"));
  EXPECT_THAT(Ask("GET /ping", "app:sesame", /*secure=*/true), StartsWith("HTTP/1.1 200"));
  EXPECT_THAT(Ask("GET /ping", "", /*secure=*/true), StartsWith("HTTP/1.1 401"));
}

TEST_F(UsersApiTest, AReloadAppliesFromTheNextRequest) {
  ServeHttpApi(TlsMode::kOff, true);
  EXPECT_EQ(Status("GET /ping", "app:sesame"), "200");
  Write(UsersFile("changed"));
  auth_->Reload();
  EXPECT_EQ(Status("GET /ping", "app:sesame"), "401");
  EXPECT_EQ(Status("GET /ping", "app:changed"), "200");
}

TEST_F(UsersApiTest, EachRequestOnOneHttpConnectionNeedsThePresentPassword) {
  ASSERT_NO_FATAL_FAILURE(ServeHttpApi(TlsMode::kOff, true));
  const auto client = Connect();
  const auto status = [&](const std::string& user) {
    const std::string header = user.empty() ? "" : "Authorization: Basic " + Base64Encode(user) + "\r\n";
    EXPECT_TRUE(client->Send("HEAD /ping HTTP/1.1\r\nHost: h\r\n" + header + "\r\n"));
    std::string head;
    for (std::string next = "?"; !next.empty() && !head.ends_with("\r\n\r\n"); head += next) next = client->Read(1);
    return head.substr(9, 3);
  };
  EXPECT_EQ(status("app:sesame"), "200");
  EXPECT_EQ(status("app:sesamE"), "401");
  EXPECT_EQ(status(""), "401");
  EXPECT_EQ(status("app:sesame"), "200");
  Write(UsersFile("other"));
  auth_->Reload();
  EXPECT_EQ(status("app:sesame"), "401");
  EXPECT_EQ(status("app:other"), "200");
}

TEST_F(UsersApiTest, CachesCorrectPasswords) {
  ServeHttpApi(TlsMode::kOff, true);
  for (int i = 0; i < 5; ++i) EXPECT_EQ(Status("GET /ping", "app:sesame"), "200");
  EXPECT_EQ(auth_->passwords_computed(), 1u);
  for (int i = 0; i < 2; ++i) EXPECT_EQ(Status("GET /ping", "app:wrong"), "401");
  EXPECT_EQ(auth_->passwords_computed(), 3u);
}

TEST_F(UsersApiTest, ProtocolBuffersRequireStartTlsAndAuthentication) {
  ServePbApi(TlsMode::kOptional, false);
  const auto client = Connect();
  const std::string start_tls = EncodePbFrame(PbCode::kStartTls, "");
  const std::string ping = EncodePbFrame(PbCode::kPingReq, "");
  Expect(*client, ping, EncodePbError("Security is enabled, please STARTTLS first"));
  Expect(*client, AuthFrame("app", "sesame"), EncodePbError("Security is enabled, please STARTTLS first"));
  Expect(*client, start_tls, start_tls);
  TlsFiles trusting;
  trusting.authorities = authority_.pem();
  ASSERT_TRUE(client->StartTls(trusting));
  Expect(*client, ping, EncodePbError("Security is enabled, please authenticate first"));
  Expect(*client, AuthFrame("app", "wrong"), EncodePbError("Authentication failed"));
  Expect(*client, GetFrame("b"), EncodePbError("Security is enabled, please authenticate first"));
  Expect(*client, AuthFrame("app", "sesame"), EncodePbFrame(PbCode::kAuthResp, ""));
  Expect(*client, ping, EncodePbFrame(PbCode::kPingResp, ""));
  EXPECT_EQ(Count("failures", "pb"), 1u);
}

TEST_F(UsersApiTest, ProtocolBuffersRejectRequestsWithoutAGrant) {
  ServePbApi(TlsMode::kOff, true);
  const auto client = Connect();
  Expect(*client, AuthFrame("app", "sesame"), EncodePbFrame(PbCode::kAuthResp, ""));
  Expect(*client, GetFrame("b"), EncodePbFrame(PbCode::kGetResp, ""));
  const auto denied = [](const char* permission, const char* target) {
    return EncodePbError(std::string("Permission denied: User 'app' does not have '") + permission + "' on " + target);
  };
  Expect(*client, GetFrame("w"), denied("riak_kv.get", "default/w"));
  riak::PutReq put;
  put.set_bucket("b");
  put.set_key("k");
  put.mutable_content()->set_value("v");
  Expect(*client, EncodePbFrame(PbCode::kPutReq, put), denied("riak_kv.put", "default/b"));
  riak::DelReq erase;
  erase.set_bucket("b");
  erase.set_key("k");
  Expect(*client, EncodePbFrame(PbCode::kDelReq, erase), denied("riak_kv.delete", "default/b"));
  riak::GetBucketReq bucket;
  bucket.set_bucket("w");
  Expect(*client, EncodePbFrame(PbCode::kGetBucketReq, bucket), denied("riak_core.get_bucket", "default/w"));
  Expect(*client, EncodePbFrame(PbCode::kResetBucketReq, bucket), denied("riak_core.set_bucket", "default/w"));
  riak::SetBucketReq properties;
  properties.set_bucket("b");
  properties.mutable_props();
  Expect(*client, EncodePbFrame(PbCode::kSetBucketReq, properties), denied("riak_core.set_bucket", "default/b"));
  riak::GetBucketTypeReq type;
  type.set_type("default");
  Expect(*client, EncodePbFrame(PbCode::kGetBucketTypeReq, type), denied("riak_core.get_bucket_type", "default"));
  Expect(*client, EncodePbFrame(PbCode::kSetBucketTypeReq, type), denied("riak_core.set_bucket_type", "default"));
  riak::GetPreferenceListReq list;
  list.set_bucket("b");
  list.set_key("k");
  Expect(*client, EncodePbFrame(PbCode::kGetPreferenceListReq, list), denied("riak_kv.get_preflist", "default/b"));
  riak::ListKeysReq keys;
  keys.set_bucket("b");
  Expect(*client, EncodePbFrame(PbCode::kListKeysReq, keys), denied("riak_kv.list_keys", "default/b"));
  Expect(*client, EncodePbFrame(PbCode::kListBucketsReq, ""), denied("riak_kv.list_buckets", "default"));
  EXPECT_EQ(Count("denials", "pb"), 11u);
  EXPECT_EQ(handler_.gets.size(), 1u);
  EXPECT_TRUE(handler_.puts.empty() && handler_.deletes.empty() && handler_.changes.empty());
}

TEST_F(UsersApiTest, ProtocolBuffersRejectDataTypesWithoutAGrant) {
  ServePbApi(TlsMode::kOff, true);
  const auto client = Connect();
  Expect(*client, AuthFrame("app", "sesame"), EncodePbFrame(PbCode::kAuthResp, ""));
  const auto denied = [](const char* permission, const char* target) {
    return EncodePbError(std::string("Permission denied: User 'app' does not have '") + permission + "' on " + target);
  };
  riak::DtFetchReq fetch;
  fetch.set_type("sets");
  fetch.set_bucket("b");
  fetch.set_key("k");
  Expect(*client, EncodePbFrame(PbCode::kDtFetchReq, fetch), denied("riak_kv.get", "sets/b"));
  riak::DtUpdateReq update;
  update.set_type("sets");
  update.set_bucket("b");
  update.mutable_op()->mutable_set_op()->add_adds("a");
  Expect(*client, EncodePbFrame(PbCode::kDtUpdateReq, update), denied("riak_kv.put", "sets/b"));
  riak::CounterGetReq counter;
  counter.set_bucket("b");
  counter.set_key("k");
  Expect(*client, EncodePbFrame(PbCode::kCounterGetReq, counter), denied("riak_kv.get", "counters/b"));
}

TEST_F(UsersApiTest, APasswordChangeRequiresNewAuthentication) {
  ServePbApi(TlsMode::kOff, true);
  const auto client = Connect();
  Expect(*client, AuthFrame("app", "sesame"), EncodePbFrame(PbCode::kAuthResp, ""));
  Write(UsersFile("changed"));
  auth_->Reload();
  Expect(*client, GetFrame("b"), EncodePbError("Security is enabled, please authenticate first"));
  Expect(*client, AuthFrame("app", "changed"), EncodePbFrame(PbCode::kAuthResp, ""));
  Expect(*client, GetFrame("b"), EncodePbFrame(PbCode::kGetResp, ""));
}

TEST_F(UsersApiTest, ConcurrentLoginsShareOneComputation) {
  ServePbApi(TlsMode::kOff, true);
  // Slow enough that all have asked before it is known.
  Write("users: [{name: app, password_hash: " + ToText(HashPassword("slow", "salt", 400'000)) + "}]\n");
  auth_->Reload();
  std::vector<std::unique_ptr<TlsClient>> clients;
  clients.reserve(20);
  for (int i = 0; i < 20; ++i) clients.push_back(Connect());
  for (const auto& client : clients) ASSERT_TRUE(client->Send(AuthFrame("app", "slow")));
  const std::string welcome = EncodePbFrame(PbCode::kAuthResp, "");
  for (const auto& client : clients) EXPECT_EQ(client->Read(welcome.size()), welcome);
  EXPECT_LE(auth_->passwords_computed(), 2u);
}

Async<> CheckInto(PasswordChecks* checks, Scope* scope, PasswordHash stored, std::string password, int* overloaded) {
  const auto right = co_await checks->Check(scope, std::move(stored), std::move(password));
  if (!right && right.error().code == Errc::kOverloaded) ++*overloaded;
}

TEST(PasswordChecks, RejectsTooManyConcurrentChecksAsOverload) {
  asio::io_context io{1};
  Scope scope(io.get_executor());
  PasswordChecks checks;
  const PasswordHash stored = HashPassword("right", "salt", 5'000);
  int overloaded = 0;
  // More than are found to be wrong while these ask.
  constexpr int kAsked = 4 * static_cast<int>(PasswordChecks::kChecksMax);
  for (int i = 0; i < kAsked; ++i) {
    scope.Spawn(CheckInto(&checks, &scope, stored, "guess " + std::to_string(i), &overloaded));
  }
  while (scope.suspended() > 0 || overloaded + static_cast<int>(checks.computed()) < kAsked)
    io.run_one_for(std::chrono::seconds(1));
  EXPECT_GT(overloaded, 0);
  EXPECT_GE(checks.computed(), PasswordChecks::kChecksMax);
}

TEST(HttpAuth, ParsesBasicCredentials) {
  const auto parsed = ParseBasic("basic " + Base64Encode("u:p:q"));
  ASSERT_TRUE(parsed);
  EXPECT_EQ(*parsed, std::pair(std::string("u"), std::string("p:q")));
  for (const char* wrong : {"", "Basic", "Basic ", "Basic !", "Bearer dTpw", "Basic dQ=="}) {
    EXPECT_FALSE(ParseBasic(wrong)) << wrong;
  }
}

}  // namespace
}  // namespace dynamo
