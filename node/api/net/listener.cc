#include "node/api/net/listener.h"

#include <fmt/format.h>

#include <boost/asio/basic_socket_acceptor.hpp>
#include <boost/asio/basic_stream_socket.hpp>
#include <boost/asio/basic_waitable_timer.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ip/v6_only.hpp>
#include <chrono>
#include <utility>

#include "common/base/net.h"

namespace dynamo {

using asio::ip::tcp;

namespace {

const char* RemedyFor(boost::system::error_code error) {
  if (error == boost::system::errc::address_not_available) {
    return "this host has no such address: listen at 0.0.0.0, and give the address to other nodes by advertise-address";
  }
  if (error == boost::system::errc::permission_denied) return "choose a port above 1023";
  return "stop the program that uses the port, or choose another port";
}

}  // namespace

struct Listener::State : std::enable_shared_from_this<Listener::State> {
  using Socket = asio::basic_stream_socket<tcp, Executor>;
  using Timer =
      asio::basic_waitable_timer<std::chrono::steady_clock, asio::wait_traits<std::chrono::steady_clock>, Executor>;

  State(Executor executor, Logger logger) : acceptor(executor), pause(executor), log(std::move(logger)) {}

  void AcceptNext() {
    acceptor.async_accept([self = shared_from_this()](boost::system::error_code error, Socket socket) {
      if (self->stopped) return;
      self->LogOnChange(error);
      if (error) {
        self->PauseThenAccept();
        return;
      }
      self->Give(std::move(socket));
      self->AcceptNext();
    });
  }

  void Give(Socket socket) {
    boost::system::error_code error;
    const bool ipv6 = socket.local_endpoint(error).address().is_v6();
    const int descriptor = socket.release(error);
    // node/node.cc hands the connection to a shard.
    if (!error) deliver(descriptor, ipv6);
  }

  void GiveThoseWhoWait() {
    boost::system::error_code error;
    acceptor.non_blocking(true, error);
    while (deliver && !error) {
      Socket socket(acceptor.get_executor());
      acceptor.accept(socket, error);
      if (!error) Give(std::move(socket));
    }
  }

  void LogOnChange(boost::system::error_code error) {
    // connection_aborted: the client disconnected before it was accepted, which is no failure.
    if (error == asio::error::connection_aborted || std::exchange(failing, error.failed()) == error.failed()) return;
    boost::system::error_code ignored;
    const uint16_t port = acceptor.local_endpoint(ignored).port();
    if (error) {
      log.Error("connections_not_accepted port={} reason=\"{}\"", port, error.message());
    } else {
      log.Info("connections_accepted_again port={}", port);
    }
  }

  // Accepting usually fails because there are no file descriptors left; an immediate retry would spin.
  void PauseThenAccept() {
    pause.expires_after(std::chrono::milliseconds(100));
    pause.async_wait([self = shared_from_this()](boost::system::error_code error) {
      if (!error && !self->stopped) self->AcceptNext();
    });
  }

  asio::basic_socket_acceptor<tcp, Executor> acceptor;
  Timer pause;
  Deliver deliver;
  Logger log;
  bool failing = false;
  bool stopped = false;
};

Listener::Listener(std::shared_ptr<State> state) : state_(std::move(state)) {}

Listener::~Listener() { Stop(); }

Result<std::unique_ptr<Listener>> Listener::Open(Executor executor, const std::string& asked, uint16_t port,
                                                 Logger log) {
  boost::system::error_code error;
  const std::string address = AddressToListenAt(asked);
  const auto ip = asio::ip::make_address(address, error);
  if (error) return Fail(Errc::kInvalidArgument, fmt::format("'{}' is not a numeric IP address", address));
  auto state = std::make_shared<State>(executor, std::move(log));
  const tcp::endpoint endpoint(ip, port);
  state->acceptor.open(endpoint.protocol(), error);
  if (!error) state->acceptor.set_option(asio::socket_base::reuse_address(true), error);
  // Makes "::" accept both families, regardless of the default of the host.
  if (!error && ip.is_v6() && ip.is_unspecified()) state->acceptor.set_option(asio::ip::v6_only(false), error);
  if (!error) state->acceptor.bind(endpoint, error);
  if (!error) state->acceptor.listen(asio::socket_base::max_listen_connections, error);
  if (error) {
    return Fail(Errc::kUnavailable,
                fmt::format("cannot listen at {}:{}: {}; {}", address, port, error.message(), RemedyFor(error)));
  }
  return std::unique_ptr<Listener>(new Listener(std::move(state)));
}

uint16_t Listener::port() const {
  boost::system::error_code ignored;
  return state_->acceptor.local_endpoint(ignored).port();
}

void Listener::Start(Deliver deliver) {
  state_->deliver = std::move(deliver);
  state_->AcceptNext();
}

void Listener::Stop() {
  if (std::exchange(state_->stopped, true)) return;
  state_->GiveThoseWhoWait();
  boost::system::error_code ignored;
  state_->acceptor.close(ignored);
  state_->pause.cancel();
}

}  // namespace dynamo
