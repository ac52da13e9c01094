#include "common/http/curl_client.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <httplib.h>

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/write.hpp>
#include <cstdlib>
#include <functional>
#include <optional>
#include <thread>

#include "tests/lib/temporary_directory.h"
#include "tests/lib/tls/test_authority.h"

namespace dynamo::http {
namespace {

using std::chrono::milliseconds;
using ::testing::HasSubstr;
using Socket = boost::asio::ip::tcp::socket;

// Sets a variable of the environment for its lifetime.
class Variable {
 public:
  Variable(const char* name, const std::string& value) : name_(name) {
    if (const char* before = std::getenv(name)) before_ = before;
    ::setenv(name, value.c_str(), 1);
  }
  ~Variable() { before_ ? ::setenv(name_, before_->c_str(), 1) : ::unsetenv(name_); }
  Variable(const Variable&) = delete;
  Variable& operator=(const Variable&) = delete;

 private:
  const char* name_;
  std::optional<std::string> before_;
};

class Server {
 public:
  explicit Server(std::unique_ptr<httplib::Server> server = std::make_unique<httplib::Server>())
      : server_(std::move(server)) {
    server_->Get("/.*", [this](const httplib::Request& in, httplib::Response& out) {
      last_port_ = in.remote_port;
      out.set_header("X-Escaped", "50%25");
      out.set_header("Content-Encoding", "gzip");
      out.set_content("hello " + in.target, "text/plain");
    });
    const auto echo = [](const httplib::Request& in, httplib::Response& out) {
      out.set_content(in.method + " " + std::to_string(in.body.size()), "text/plain");
    };
    server_->Put("/.*", echo);
    server_->Post("/.*", echo);
    server_->Delete("/.*", echo);
    server_->set_keep_alive_timeout(1);
    server_->set_keep_alive_max_count(5);
    port_ = static_cast<uint16_t>(server_->bind_to_any_port("127.0.0.1"));
    thread_ = std::thread([this] { server_->listen_after_bind(); });
    while (!server_->is_running()) std::this_thread::yield();
  }
  ~Server() {
    server_->stop();
    thread_.join();
  }
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  uint16_t port() const { return port_; }
  int last_port() const { return last_port_; }  // Of the client.

 private:
  std::unique_ptr<httplib::Server> server_;
  uint16_t port_ = 0;
  std::atomic<int> last_port_ = 0;
  std::thread thread_;
};

// Passes connections to a function, one after the other.
class RawServer {
 public:
  explicit RawServer(int connections, std::function<void(Socket&)> serve)
      : thread_([this, connections, serve = std::move(serve)] {
          for (int i = 0; i < connections; ++i) {
            Socket socket = acceptor_.accept();
            serve(socket);
          }
        }) {}
  ~RawServer() { thread_.join(); }
  RawServer(const RawServer&) = delete;
  RawServer& operator=(const RawServer&) = delete;

  uint16_t port() const { return acceptor_.local_endpoint().port(); }

 private:
  boost::asio::io_context io_;
  boost::asio::ip::tcp::acceptor acceptor_{io_, {boost::asio::ip::make_address("127.0.0.1"), 0}};
  std::thread thread_;
};

std::string ReadHead(Socket& socket) {
  std::string head;
  boost::system::error_code ended;
  boost::asio::read_until(socket, boost::asio::dynamic_buffer(head), "\r\n\r\n", ended);
  return head;
}

void Write(Socket& socket, const std::string& text) {
  boost::system::error_code ignored;
  boost::asio::write(socket, boost::asio::buffer(text), ignored);
}

Client To(uint16_t port, Options options = {}) { return {{false, "127.0.0.1", port, ""}, std::move(options)}; }

TEST(HttpClient, ReturnsAnswersAsTheyWereSentAndKeepsTheConnection) {
  const Server server;
  Client client = To(server.port());
  int ports = 0;
  for (int i = 0, port = 0; i < 12; ++i) {
    const auto answer = client.Send({"GET", "/a/../%2E%2e?b=%20", {}, ""});
    ASSERT_TRUE(answer) << answer.error().message;
    EXPECT_EQ(answer->status, 200);
    EXPECT_EQ(answer->body, "hello /a/../%2E%2e?b=%20");
    EXPECT_EQ(answer->header("x-escaped"), "50%25");
    if (std::exchange(port, server.last_port()) != port) ++ports;
  }
  EXPECT_EQ(ports, 3);  // The server closes a connection after five requests.
}

TEST(HttpClient, SendsBodiesWithAllMethods) {
  const Server server;
  Client client = To(server.port());
  const std::string large(3 << 20, 'x');
  EXPECT_EQ(client.Send({"PUT", "/", {}, large})->body, "PUT 3145728");
  EXPECT_EQ(client.Send({"POST", "/", {}, "abc"})->body, "POST 3");
  EXPECT_EQ(client.Send({"DELETE", "/", {}, ""})->body, "DELETE 0");
  EXPECT_EQ(client.Send({"PUT", "/", {}, ""})->body, "PUT 0");
  EXPECT_THAT(client.Send({"GET", "/", {}, ""})->body, HasSubstr("hello"));
  const auto refused = client.Send({"GET", "/", {{"a", "a\r\nb: c"}}, ""});
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Errc::kInvalidArgument);
}

TEST(HttpClient, ReturnsARefusalThatComesBeforeALargeBodyWasSent) {
  constexpr int kTimes = 20;
  const RawServer server(kTimes, [](Socket& socket) {
    ReadHead(socket);
    Write(socket, "HTTP/1.1 403 Forbidden\r\nContent-Length: 4\r\nConnection: close\r\n\r\nfull");
  });
  Client client = To(server.port());
  const std::string large(30 << 20, 'x');
  for (int i = 0; i < kTimes; ++i) {
    const auto answer = client.Send({"PUT", "/", {}, large});
    ASSERT_TRUE(answer) << answer.error().message;
    EXPECT_EQ(answer->status, 403);
    EXPECT_EQ(answer->body, "full");
  }
}

TEST(HttpClient, PassesOnPiecesUntilItIsStopped) {
  const RawServer server(1, [](Socket& socket) {
    ReadHead(socket);
    Write(socket, "HTTP/1.1 200 OK\r\n\r\none");
    ReadHead(socket);  // Until the client closes the connection.
  });
  Client client = To(server.port());
  std::thread stopping;
  std::string received;
  const auto answer = client.Send({"GET", "/", {}, ""}, [&](std::string_view piece) {
    received += piece;
    stopping = std::thread([&client] { client.Stop(); });
    return true;
  });
  stopping.join();
  EXPECT_EQ(received, "one");
  ASSERT_FALSE(answer);
  EXPECT_THAT(answer.error().message, HasSubstr("stopped"));
  EXPECT_FALSE(client.Send({"GET", "/", {}, ""}));
}

// The server closes a kept connection when it has the next request.
TEST(HttpClient, SendsOnlyWhatMayBeRepeatedAgainOverABrokenConnection) {
  std::atomic<int> requests = 0;
  const auto serve = [&requests](Socket& socket) {
    ReadHead(socket);
    Write(socket, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
    if (++requests > 1) return;
    ReadHead(socket);
    ++requests;
  };
  {
    const RawServer server(2, serve);
    Client client = To(server.port());
    ASSERT_TRUE(client.Send({"GET", "/", {}, ""}));
    EXPECT_TRUE(client.Send({"PUT", "/", {}, "a"}));
  }
  for (const Request& request : {Request{"POST", "/", {}, "a"}, Request{"POST", "/", {}, ""},
                                 Request{"PUT", "/", {}, "a"}, Request{"DELETE", "/", {}, ""}}) {
    requests = 0;
    const RawServer server(1, serve);
    Client client = To(server.port(), {.may_resend = request.method == "POST"});
    ASSERT_TRUE(client.Send({"GET", "/", {}, ""}));
    const auto answer = client.Send(request);
    ASSERT_FALSE(answer);
    EXPECT_EQ(answer.error().code, Errc::kTimeout);
    EXPECT_THAT(answer.error().message, HasSubstr("the connection has broken")) << request.method;
  }
}

TEST(HttpClient, ConnectsToTheGivenAddressUnderTheNameOfTheServer) {
  for (const char* address : {"127.0.0.1", "::ffff:127.0.0.1"}) {
    const RawServer server(1, [](Socket& socket) {
      EXPECT_THAT(ReadHead(socket), HasSubstr("\r\nHost: node.invalid:"));
      Write(socket, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
    });
    EXPECT_TRUE(Client({false, "node.invalid", server.port(), ""}, {.address = address}).Send({"GET", "/", {}, ""}));
  }
}

TEST(HttpClient, KeepsSpacesOfUnicodeAndEmptyValuesInHeaders) {
  const RawServer server(1, [](Socket& socket) {
    EXPECT_THAT(ReadHead(socket), HasSubstr("\r\nBlank:\r\n"));
    Write(socket, "HTTP/1.1 204 No Content\r\nName: \u00a0x\u3000 \r\nEmpty: \r\n\r\n");
  });
  const auto answer = To(server.port()).Send({"GET", "/", {{"Blank", " "}}, ""});
  ASSERT_TRUE(answer) << answer.error().message;
  EXPECT_EQ(answer->headers, (Headers{{"Name", "\u00a0x\u3000"}, {"Empty", ""}}));
}

TEST(HttpClient, LimitsTheBytesOfHeadersAndBodyTogether) {
  const std::string whole = "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 4\r\n\r\nbody";
  const RawServer server(3, [&whole](Socket& socket) {
    ReadHead(socket);
    Write(socket, whole);
  });
  Client client = To(server.port());
  for (const size_t bytes : {size_t{20}, whole.size() - 1}) {
    const auto answer = client.Send({"GET", "/", {}, ""}, nullptr, {.bytes = bytes});
    ASSERT_FALSE(answer);
    EXPECT_EQ(answer.error().code, Errc::kTimeout);
    EXPECT_THAT(answer.error().message, HasSubstr("too large"));
  }
  EXPECT_TRUE(client.Send({"GET", "/", {}, ""}, nullptr, {.bytes = whole.size()}));
}

TEST(HttpClient, LimitsTheTimeAndTheSilenceOfOneRequest) {
  for (const Limits& limits : {Limits{.silence = milliseconds(200)}, Limits{.time = milliseconds(200)}}) {
    const RawServer silent(1, [](Socket& socket) {
      ReadHead(socket);
      ReadHead(socket);  // Until the client closes the connection.
    });
    Client client = To(silent.port(), {.timeouts = {.silence = std::chrono::hours(1), .slow = std::nullopt}});
    const auto late = client.Send({"GET", "/", {}, ""}, nullptr, limits);
    ASSERT_FALSE(late);
    EXPECT_THAT(late.error().message, HasSubstr("timeout"));
  }
}

TEST(HttpClient, GivesUpServersThatAreGoneSilentOrSlow) {
  uint16_t free_port = 0;
  std::optional<Client> client;
  {
    const Server server;
    free_port = server.port();
    client = To(free_port);
    ASSERT_TRUE(client->Send({"GET", "/", {}, ""}));
  }
  const auto nothing = client->Send({"GET", "/", {}, ""});
  ASSERT_FALSE(nothing);
  EXPECT_EQ(nothing.error().code, Errc::kUnavailable);
  EXPECT_THAT(nothing.error().message, HasSubstr("http://127.0.0.1:" + std::to_string(free_port)));
  EXPECT_THAT(nothing.error().message, HasSubstr("Connection refused"));

  const RawServer silent(1, [](Socket& socket) {
    ReadHead(socket);
    ReadHead(socket);  // Until the client closes the connection.
  });
  const auto late = To(silent.port(), {.timeouts = {.silence = milliseconds(50)}}).Send({"GET", "/", {}, ""});
  ASSERT_FALSE(late);
  EXPECT_EQ(late.error().code, Errc::kTimeout);

  const RawServer slow(1, [](Socket& socket) {
    ReadHead(socket);
    Write(socket, "HTTP/1.1 200 OK\r\nContent-Length: 10000000\r\n\r\n");
    boost::system::error_code error;
    while (!error) boost::asio::write(socket, boost::asio::buffer("x", 1), error);
  });
  const auto dripped = To(slow.port(), {.timeouts = {.slow = milliseconds(50)}}).Send({"GET", "/", {}, ""});
  ASSERT_FALSE(dripped);
  EXPECT_EQ(dripped.error().code, Errc::kTimeout);
}

TEST(HttpClient, TrustsTheAuthoritiesOfTheHostAndItsOwn) {
  const TestAuthority root("root"), authority("test", std::chrono::hours(24), &root);
  const TemporaryDirectory directory;
  WriteTlsDirectory(directory.path(), authority.Issue({.hosts = {"localhost"}}));
  const Server server(std::make_unique<httplib::SSLServer>((directory.path() + "/tls.crt").c_str(),
                                                           (directory.path() + "/tls.key").c_str()));
  const auto send = [&server](Options options, const char* host = "localhost") {
    return Client({true, host, server.port(), ""}, std::move(options)).Send({"GET", "/", {}, ""});
  };
  const auto refused = send({});
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Errc::kInvalidArgument);
  // An intermediate authority suffices.
  Client own({true, "localhost", server.port(), ""}, {.authorities = authority.pem(), .system_authorities = false});
  for (int i = 0; i < 7; ++i) {  // The server closes a connection after five requests.
    const auto answer = own.Send({"GET", "/", {}, ""});
    EXPECT_TRUE(answer) << answer.error().message;
  }
  EXPECT_FALSE(send({.authorities = authority.pem()}, "127.0.0.1"));
  EXPECT_THAT(send({.authorities = "no certificate"}).error().message, HasSubstr("blob"));
  const Variable system("SSL_CERT_FILE", directory.path() + "/ca.crt");
  const TestAuthority other("other");
  const auto answer = send({.authorities = other.pem()});
  EXPECT_TRUE(answer) << answer.error().message;
  EXPECT_FALSE(send({.authorities = other.pem(), .system_authorities = false}));
}

TEST(HttpClient, AsksTheProxyOnlyIfItMay) {
  std::string head;
  const RawServer proxy(1, [&head](Socket& socket) {
    head = ReadHead(socket);
    Write(socket, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
  });
  const Server server;
  const Variable variable("http_proxy", "http://127.0.0.1:" + std::to_string(proxy.port()));
  EXPECT_THAT(To(server.port()).Send({"GET", "/a", {}, ""})->body, "hello /a");
  Client client({false, "storage.invalid", 9000, ""}, {.proxy = true});
  EXPECT_TRUE(client.Send({"GET", "/a", {{"X-Empty", ""}}, ""}));
  EXPECT_THAT(head, HasSubstr("GET http://storage.invalid:9000/a HTTP/1.1\r\nHost: storage.invalid:9000\r\n"));
  EXPECT_THAT(head, HasSubstr("\r\nX-Empty:\r\n"));
  const Variable direct("no_proxy", "127.0.0.0/8");
  EXPECT_THAT(To(server.port(), {.proxy = true}).Send({"GET", "/a", {}, ""})->body, "hello /a");
}

}  // namespace
}  // namespace dynamo::http
