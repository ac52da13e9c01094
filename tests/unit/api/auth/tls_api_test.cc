// The client APIs and the admin port over TLS.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/asio/post.hpp>
#include <fstream>
#include <memory>
#include <string>
#include <thread>

#include "node/api/admin/admin_auth.h"
#include "node/api/net/connection.h"
#include "node/api/net/listener.h"
#include "node/api/riak/http/http_api.h"
#include "node/api/riak/pb/pb_api.h"
#include "tests/lib/temporary_directory.h"
#include "tests/lib/tls/test_authority.h"
#include "tests/lib/tls/tls_client.h"
#include "tests/unit/api/fake_handler.h"

namespace dynamo {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

constexpr char kClosingPing[] = "GET /ping HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n";

Async<HttpAnswer> Guarded(AdminAuth* auth, std::shared_ptr<Connection> connection, HttpRequest request) {
  auto refusal = auth->Refuse(request, connection->stream().administrator().has_value());
  co_return refusal ? std::move(*refusal) : TextResponse(HttpStatus::ok, "done");
}

class TlsApiTest : public ::testing::Test {
 protected:
  ~TlsApiTest() override {
    asio::post(io_, [this] {
      if (listener_) listener_->Stop();
      if (connections_) connections_->CloseAll();
    });
    if (thread_.joinable()) thread_.join();
  }

  void Open(TlsUse use, TlsMode mode) {
    WriteTlsDirectory(directory_.path(), authority_.Issue({.uris = {"dynamo://demo"}, .hosts = {"127.0.0.1"}}));
    auto opened = TlsReloader::Open(use, mode, directory_.path(), &metrics_, Logger());
    ASSERT_TRUE(opened) << opened.error().message;
    tls_ = std::move(*opened);
  }
  void Serve(ConnectionSet::Serve serve) {
    connections_ = std::make_unique<ConnectionSet>(
        io_.get_executor(), limits_, ConnectionSet::Figures{&open_, &refused_, &stalled_}, std::move(serve));
    listener_ = std::move(Listener::Open(io_.get_executor(), "127.0.0.1", 0).value());
    listener_->Start([this](int descriptor, bool ipv6) { connections_->Adopt(descriptor, ipv6); });
    thread_ = std::thread([this] { io_.run(); });
  }
  void ServeHttpApi(TlsMode mode) {
    Open(TlsUse::kClient, mode);
    api_ = std::make_unique<HttpApi>(Env());
    Serve([this](std::shared_ptr<Connection> connection) {
      return ServeHttp(
          connection, limits_, [this](HttpRequest request) { return api_->Answer(std::move(request)); }, tls_.get());
    });
  }
  void ServePbApi(TlsMode mode) {
    Open(TlsUse::kClient, mode);
    Serve([this](std::shared_ptr<Connection> connection) { return ServePb(std::move(connection), Env()); });
  }
  ApiEnv Env() { return {&handler_, &random_, nullptr, limits_, "node-1", tls_.get()}; }
  std::unique_ptr<TlsClient> Connect() { return std::make_unique<TlsClient>("127.0.0.1", listener_->port()); }
  TlsFiles Trusting() {
    TlsFiles files;
    files.authorities = authority_.pem();
    return files;
  }
  std::string Frame(PbCode code, std::string_view body = "") { return EncodePbFrame(code, body); }
  // Sends a frame and compares the response.
  void Expect(TlsClient& client, const std::string& sent, const std::string& answer) {
    ASSERT_TRUE(client.Send(sent));
    EXPECT_EQ(client.Read(answer.size()), answer);
  }
  uint64_t Refused(const char* reason) {
    return metrics_
        .counter("dynamo_tls_refused_total", "", {{"use", std::string(TlsUseName(tls_->use()))}, {"reason", reason}})
        .value();
  }

  TestAuthority authority_{"authority"};
  TemporaryDirectory directory_;
  Metrics metrics_;
  BodyBudget budget_{300u << 10, &metrics_, std::chrono::milliseconds(500)};
  ApiLimits limits_;
  FakeHandler handler_;
  FixedRandom random_;
  Gauge open_;
  Counter refused_, stalled_;
  std::unique_ptr<TlsReloader> tls_;
  asio::io_context io_{1};
  std::unique_ptr<HttpApi> api_;
  std::unique_ptr<ConnectionSet> connections_;
  std::unique_ptr<Listener> listener_;
  std::thread thread_;
};

TEST_F(TlsApiTest, AHandshakeNeedsMemoryUntilItEnds) {
  limits_.transfer_memory = &budget_;
  ServeHttpApi(TlsMode::kRequired);
  const auto first = Connect(), second = Connect();
  EXPECT_TRUE(first->StartTls(Trusting()));
  EXPECT_TRUE(second->StartTls(Trusting()));
  BodyReservation all(&budget_);
  ASSERT_TRUE(second->Send(kClosingPing));
  second->ReadToEnd();
  ASSERT_TRUE(all.TryTake(budget_.bytes_max()));
  EXPECT_FALSE(Connect()->StartTls(Trusting()));
}

TEST_F(TlsApiTest, OnePortAcceptsHttpAndHttps) {
  ServeHttpApi(TlsMode::kOptional);
  const auto plain = Connect();
  ASSERT_TRUE(plain->Send(kClosingPing));
  EXPECT_THAT(plain->ReadToEnd(), StartsWith("HTTP/1.1 200"));
  const auto secure = Connect();
  ASSERT_TRUE(secure->StartTls(Trusting()));
  ASSERT_TRUE(secure->Send(kClosingPing));
  EXPECT_THAT(secure->ReadToEnd(), StartsWith("HTTP/1.1 200"));
}

TEST_F(TlsApiTest, ServesPipelinedRequestsOverHttps) {
  ServeHttpApi(TlsMode::kRequired);
  const auto client = Connect();
  ASSERT_TRUE(client->StartTls(Trusting()));
  const std::string put = "PUT /buckets/b/keys/k HTTP/1.1\r\nHost: h\r\nContent-Type: text/plain\r\n";
  const std::string large(100'000, 'v');
  const std::string one = put + "Content-Length: 100000\r\n\r\n" + large;
  ASSERT_TRUE(client->Send(one + one + kClosingPing));
  const std::string all = client->ReadToEnd();
  size_t answers = 0;
  for (size_t at = all.find("HTTP/1.1 20"); at != std::string::npos; at = all.find("HTTP/1.1 20", at + 1)) ++answers;
  EXPECT_EQ(answers, 3u) << all;
}

TEST_F(TlsApiTest, RejectsPlainHttpIfTlsIsRequired) {
  ServeHttpApi(TlsMode::kRequired);
  const auto client = Connect();
  ASSERT_TRUE(client->Send(kClosingPing));
  const std::string answer = client->ReadToEnd();
  EXPECT_THAT(answer, StartsWith("HTTP/1.1 400"));
  EXPECT_THAT(answer, HasSubstr("this port accepts https only"));
  EXPECT_EQ(Refused("plaintext"), 1u);
}

// Without close_notify, clients report a possible truncation attack (RFC 8446, 6.1).
TEST_F(TlsApiTest, SendsCloseNotifyBeforeEachClose) {
  limits_.object_bytes_max = 1000;
  ServeHttpApi(TlsMode::kRequired);
  const auto last = Connect(), too_large = Connect(), idle = Connect();
  ASSERT_TRUE(last->StartTls(Trusting()) && too_large->StartTls(Trusting()) && idle->StartTls(Trusting()));
  ASSERT_TRUE(last->Send(kClosingPing));
  EXPECT_THAT(last->ReadToEnd(), StartsWith("HTTP/1.1 200"));
  EXPECT_TRUE(last->HeardGoodbye());
  ASSERT_TRUE(too_large->Send("PUT /buckets/b/keys/k HTTP/1.1\r\nHost: h\r\nContent-Length: 2000\r\n\r\n"));
  EXPECT_THAT(too_large->ReadToEnd(), StartsWith("HTTP/1.1 413"));
  EXPECT_TRUE(too_large->HeardGoodbye());
  asio::post(io_, [this] { connections_->Drain([] {}); });
  EXPECT_EQ(idle->ReadToEnd(), "");
  EXPECT_TRUE(idle->HeardGoodbye());
}

TEST_F(TlsApiTest, CountsFailedHandshakes) {
  ServeHttpApi(TlsMode::kOptional);
  const auto client = Connect();
  ASSERT_TRUE(client->Send(std::string("\x16\x03\x01\x00\x05hello", 10)));
  client->ReadToEnd();
  EXPECT_EQ(Refused("protocol"), 1u);
}

TEST_F(TlsApiTest, OnlyNewConnectionsUseANewCertificate) {
  ServeHttpApi(TlsMode::kRequired);
  const auto before = Connect();
  ASSERT_TRUE(before->StartTls(Trusting()));
  const TestAuthority next("next");
  WriteTlsDirectory(directory_.path(), next.Issue({.hosts = {"127.0.0.1"}}));
  tls_->Reload();
  TlsFiles trusting_next;
  trusting_next.authorities = next.pem();
  const auto after = Connect();
  EXPECT_TRUE(after->StartTls(trusting_next));
  ASSERT_TRUE(before->Send(kClosingPing));
  EXPECT_THAT(before->ReadToEnd(), StartsWith("HTTP/1.1 200"));
}

TEST_F(TlsApiTest, ProtocolBuffersSupportStartTlsAndAuthentication) {
  ServePbApi(TlsMode::kRequired);
  const auto client = Connect();
  Expect(*client, Frame(PbCode::kPingReq), EncodePbError("Security is enabled, please STARTTLS first"));
  Expect(*client, Frame(PbCode::kAuthReq), EncodePbError("Security is enabled, please STARTTLS first"));
  EXPECT_EQ(Refused("plaintext"), 1u);  // Once for the connection.
  Expect(*client, Frame(PbCode::kStartTls), Frame(PbCode::kStartTls));
  ASSERT_TRUE(client->StartTls(Trusting()));
  Expect(*client, Frame(PbCode::kAuthReq, "\x0a\x01u\x12\x01p"), Frame(PbCode::kAuthResp));
  Expect(*client, Frame(PbCode::kPingReq) + Frame(PbCode::kPingReq),
         Frame(PbCode::kPingResp) + Frame(PbCode::kPingResp));
}

TEST_F(TlsApiTest, OptionalTlsAllowsPlaintextButNoPasswords) {
  ServePbApi(TlsMode::kOptional);
  const auto client = Connect();
  Expect(*client, Frame(PbCode::kPingReq), Frame(PbCode::kPingResp));
  Expect(*client, Frame(PbCode::kAuthReq), EncodePbError("Security is enabled, please STARTTLS first"));
  Expect(*client, Frame(PbCode::kStartTls), Frame(PbCode::kStartTls));
  ASSERT_TRUE(client->StartTls(Trusting()));
  Expect(*client, Frame(PbCode::kPingReq), Frame(PbCode::kPingResp));
}

TEST_F(TlsApiTest, RejectsPlaintextAfterStartTls) {
  ServePbApi(TlsMode::kOptional);
  const auto client = Connect();
  ASSERT_TRUE(client->Send(Frame(PbCode::kStartTls) + Frame(PbCode::kPingReq)));
  EXPECT_EQ(client->ReadToEnd(), "");
  EXPECT_EQ(Refused("protocol"), 1u);
}

TEST_F(TlsApiTest, TheAdminPortRequiresCredentialsExceptForHealth) {
  Open(TlsUse::kAdmin, TlsMode::kOptional);
  TemporaryDirectory secrets;
  std::ofstream(secrets.path() + "/token") << "open sesame\n";
  auto auth = AdminAuth::Open(secrets.path() + "/token", tls_.get(), &metrics_, Logger());
  ASSERT_TRUE(auth) << auth.error().message;
  Serve([this, &auth](std::shared_ptr<Connection> connection) {
    const auto answer = [&auth, connection](HttpRequest request) {
      return Guarded(auth->get(), connection, std::move(request));
    };
    return ServeHttp(connection, limits_, answer, tls_.get());
  });
  const auto status = [](TlsClient& client, const std::string& target, const std::string& header) {
    EXPECT_TRUE(client.Send("GET " + target + " HTTP/1.1\r\nHost: h\r\nConnection: close\r\n" + header + "\r\n"));
    return client.ReadToEnd().substr(9, 3);
  };
  EXPECT_EQ(status(*Connect(), "/identity", ""), "401");
  EXPECT_EQ(status(*Connect(), "/identity", "Authorization: Bearer open\r\n"), "401");
  EXPECT_EQ(status(*Connect(), "/identity", "Authorization: Bearer open sesame\r\n"), "200");
  EXPECT_EQ(status(*Connect(), "/identity", "Authorization: bearer  open sesame\r\n"), "200");
  EXPECT_EQ(status(*Connect(), "/metrics?x", ""), "200");
  EXPECT_EQ(status(*Connect(), "/metrics/x", ""), "401");

  const auto admin = Connect();
  ASSERT_TRUE(admin->StartTls(authority_.Issue({.uris = {"dynamo://demo/admin"}})));
  EXPECT_EQ(status(*admin, "/identity", ""), "200");
  const auto non_member = Connect();
  ASSERT_TRUE(non_member->StartTls(Trusting()));
  EXPECT_EQ(status(*non_member, "/identity", ""), "401");
}

TEST_F(TlsApiTest, AddingAnAuthorityTurnsOnAdminAuthentication) {
  Open(TlsUse::kAdmin, TlsMode::kOptional);
  std::filesystem::remove(directory_.path() + "/ca.crt");
  tls_ =
      std::move(TlsReloader::Open(TlsUse::kAdmin, TlsMode::kOptional, directory_.path(), &metrics_, Logger()).value());
  const auto auth = std::move(AdminAuth::Open("", tls_.get(), &metrics_, Logger()).value());
  const HttpRequest request(boost::beast::http::verb::get, "/identity", kHttp11);
  EXPECT_FALSE(auth->Refuse(request, false));
  std::ofstream(directory_.path() + "/ca.crt") << authority_.pem();
  tls_->Reload();
  EXPECT_TRUE(auth->Refuse(request, false));
  EXPECT_FALSE(auth->Refuse(request, true));
  std::filesystem::remove(directory_.path() + "/ca.crt");
  tls_->Reload();
  EXPECT_TRUE(auth->Refuse(request, false)) << "a missing file must not turn authentication off";
}

TEST(AdminAuthTest, ReloadsTheTokenAndKeepsItIfTheFileIsInvalid) {
  TemporaryDirectory directory;
  const std::string file = directory.path() + "/token";
  Metrics metrics;
  EXPECT_FALSE(AdminAuth::Open(file, nullptr, &metrics, Logger()));
  std::ofstream(file) << " \n";
  EXPECT_FALSE(AdminAuth::Open(file, nullptr, &metrics, Logger()));
  std::ofstream(file) << "first";
  auto auth = AdminAuth::Open(file, nullptr, &metrics, Logger());
  ASSERT_TRUE(auth) << auth.error().message;
  const auto lets_in = [&auth](const std::string& token) {
    HttpRequest request(boost::beast::http::verb::get, "/identity", kHttp11);
    request.set(boost::beast::http::field::authorization, "Bearer " + token);
    return !(*auth)->Refuse(request, false);
  };
  EXPECT_TRUE(lets_in("first"));
  EXPECT_FALSE(lets_in(""));
  std::ofstream(file) << "second";
  (*auth)->Reload();
  EXPECT_TRUE(lets_in("second"));
  EXPECT_FALSE(lets_in("first"));
  std::ofstream(file, std::ios::trunc).close();
  (*auth)->Reload();
  EXPECT_TRUE(lets_in("second"));
}

}  // namespace
}  // namespace dynamo
