// The client APIs over real sockets on the loopback interface.
#pragma once

#include <gtest/gtest.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/time.h>

#include <boost/asio/post.hpp>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include "node/api/net/body_budget.h"
#include "node/api/net/connection.h"
#include "node/api/net/listener.h"
#include "node/api/riak/http/http_api.h"
#include "node/api/riak/pb/pb_api.h"
#include "tests/unit/api/fake_handler.h"
#include "tests/unit/api/fake_listing_handler.h"

namespace dynamo {

// The beginning of a request, without the final empty line.
inline constexpr char kPut[] = "PUT /buckets/b/keys/k HTTP/1.1\r\nHost: h\r\nContent-Type: text/plain\r\n";
inline constexpr char kPing[] = "GET /ping HTTP/1.1\r\nHost: h\r\n\r\n";

// A blocking client that sends and receives raw bytes.
class RawClient {
 public:
  explicit RawClient(uint16_t port) : socket_(io_) {
    socket_.connect({asio::ip::make_address("127.0.0.1"), port});
    const timeval limit{10, 0};
    setsockopt(socket_.native_handle(), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
  }
  // Sends all bytes; false: the server has closed the connection.
  bool Send(std::string_view bytes) {
    return ::send(socket_.native_handle(), bytes.data(), bytes.size(), MSG_NOSIGNAL) ==
           static_cast<ssize_t>(bytes.size());
  }
  // Reads `size` bytes, or fewer if the server closes the connection.
  std::string Read(size_t size) {
    std::string out;
    char chunk[4096];
    while (out.size() < size) {
      const ssize_t got = ::recv(socket_.native_handle(), chunk, std::min(sizeof chunk, size - out.size()), 0);
      if (got <= 0) break;
      out.append(chunk, static_cast<size_t>(got));
    }
    return out;
  }
  std::string ReadToEnd() { return Read(SIZE_MAX); }
  // Reads up to and including `end`, or until the server closes the connection.
  std::string ReadUntil(std::string_view end) {
    std::string out;
    for (std::string more = "x"; !out.ends_with(end) && !more.empty(); out += more) more = Read(1);
    return out;
  }
  // Whether the server sends something or closes the connection within `limit`.
  bool HasDataWithin(std::chrono::milliseconds limit) {
    pollfd ready{socket_.native_handle(), POLLIN, 0};
    return ::poll(&ready, 1, static_cast<int>(limit.count())) > 0;
  }

  // Reads nothing.
  bool IsResetWithin(std::chrono::milliseconds limit) {
    pollfd ended{socket_.native_handle(), 0, 0};
    return ::poll(&ended, 1, static_cast<int>(limit.count())) > 0;
  }

 private:
  asio::io_context io_;
  asio::ip::tcp::socket socket_;
};

class SocketTest : public testing::Test {
 protected:
  SocketTest() { limits_.object_bytes_max = 1000; }
  ~SocketTest() override { StopServing(); }
  // Called first by the destructor of a derived class whose members the connections use.
  void StopServing() {
    if (!thread_.joinable()) return;
    asio::post(io_, [this] {
      if (listener_) listener_->Stop();
      if (connections_) connections_->CloseAll();
    });
    thread_.join();
  }

  uint16_t Serve(ConnectionSet::Serve serve) {
    connections_ = std::make_unique<ConnectionSet>(
        io_.get_executor(), limits_, ConnectionSet::Figures{&open_, &refused_, &stalled_}, std::move(serve));
    listener_ = std::move(Listener::Open(io_.get_executor(), "127.0.0.1", 0).value());
    listener_->Start([this](int descriptor, bool ipv6) { connections_->Adopt(descriptor, ipv6); });
    thread_ = std::thread([this] { io_.run(); });
    return listener_->port();
  }
  uint16_t ServeHttpApi() {
    api_ = std::make_unique<HttpApi>(Env());
    return Serve([this](std::shared_ptr<Connection> connection) {
      return ServeHttp(connection, limits_, [this, connection](HttpRequest request) {
        return api_->AnswerOn(connection, std::move(request));
      });
    });
  }
  uint16_t ServePbApi() {
    return Serve([this](std::shared_ptr<Connection> connection) { return ServePb(std::move(connection), Env()); });
  }
  // Members instead of local variables, since requests may still run after the test body.
  BodyBudget& Budget(size_t bytes, std::chrono::milliseconds wait_max = std::chrono::milliseconds(50)) {
    return budget_.emplace(bytes, &metrics_, wait_max);
  }
  ConnectionLimiter& Share(ConnectionBounds bounds) { return share_.emplace("http", bounds, Logger()); }
  ApiEnv Env() {
    ApiEnv env{&handler_, &random_, nullptr, limits_, "node-1"};
    env.listings = &listings_;
    return env;
  }

  std::string HttpAnswerTo(uint16_t port, const std::string& bytes) {
    RawClient client(port);
    client.Send(bytes);
    return client.ReadToEnd();
  }

  ApiLimits limits_;
  Metrics metrics_;
  std::optional<BodyBudget> budget_;
  std::optional<ConnectionLimiter> share_;
  FakeHandler handler_;
  FakeListingHandler listings_;
  FixedRandom random_;
  Gauge open_;
  Counter refused_, stalled_;
  asio::io_context io_{1};
  std::unique_ptr<HttpApi> api_;
  std::unique_ptr<ConnectionSet> connections_;
  std::unique_ptr<Listener> listener_;
  std::thread thread_;
};

}  // namespace dynamo
