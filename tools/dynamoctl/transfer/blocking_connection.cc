#include "tools/dynamoctl/transfer/blocking_connection.h"

#include <fmt/format.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include <algorithm>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl/host_name_verification.hpp>
#include <boost/asio/write.hpp>
#include <cerrno>
#include <utility>

namespace dynamo::ctl {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
using boost::system::error_code;
using std::chrono::milliseconds;

constexpr milliseconds kConnectMax = std::chrono::seconds(10);
constexpr size_t kReadBytes = 64 << 10;

Result<std::unique_ptr<asio::ssl::context>> TlsOf(const admin::Credentials& with) {
  auto tls = std::make_unique<asio::ssl::context>(asio::ssl::context::tls_client);
  tls->set_verify_mode(asio::ssl::verify_peer);
  error_code error;
  const auto failed = [&error](const std::string& file) {
    return Fail(Errc::kInvalidArgument, fmt::format("{}: {}", file, error.message()));
  };
  if (with.ca_file.empty()) {
    tls->set_default_verify_paths(error);
  } else {
    tls->load_verify_file(with.ca_file, error);
  }
  if (error) return failed(with.ca_file);
  // Accepts an intermediate authority without its root.
  X509_STORE_set_flags(SSL_CTX_get_cert_store(tls->native_handle()), X509_V_FLAG_PARTIAL_CHAIN);
  if (with.certificate_file.empty()) return tls;
  tls->use_certificate_chain_file(with.certificate_file, error);
  if (error) return failed(with.certificate_file);
  tls->use_private_key_file(with.key_file, asio::ssl::context::pem, error);
  if (error) return failed(with.key_file);
  return tls;
}

}  // namespace

Result<std::unique_ptr<BlockingConnection>> BlockingConnection::Make(Url server, milliseconds silence,
                                                                     const admin::Credentials& with) {
  std::unique_ptr<BlockingConnection> connection(new BlockingConnection(std::move(server), silence));
  if (!connection->server_.tls) return connection;
  auto tls = TlsOf(with);
  if (!tls) return Fail(std::move(tls.error()));
  connection->tls_ = std::move(*tls);
  return connection;
}

// Runs one asynchronous operation to its end, since only these have deadlines.
template <class Start>
error_code BlockingConnection::Wait(milliseconds limit, Start start) {
  tcp_->expires_after(limit);
  error_code result;
  start([&result](error_code error, auto&&...) { result = error; });
  io_.restart();
  io_.run();
  return result;
}

template <class Use>
void BlockingConnection::OnStream(Use use) {
  if (secure_) {
    use(*secure_);
  } else {
    use(*tcp_);
  }
}

error_code BlockingConnection::Write(std::string_view bytes) {
  error_code error;
  OnStream([&](auto& stream) {
    error = Wait(silence_, [&](auto done) { asio::async_write(stream, asio::buffer(bytes), std::move(done)); });
  });
  return error;
}

error_code BlockingConnection::ReadMore() {
  error_code error;
  OnStream([&](auto& stream) {
    error = Wait(silence_, [&](auto done) {
      stream.async_read_some(received_.prepare(kReadBytes), [this, done](error_code failure, size_t size) {
        received_.commit(size);
        done(failure);
      });
    });
  });
  return error;
}

void BlockingConnection::Close() {
  secure_.reset();
  tcp_.reset();
  received_.clear();
}

bool BlockingConnection::Connected() const {
  char next = 0;
  return tcp_ && ::recv(tcp_->socket().native_handle(), &next, 1, MSG_PEEK | MSG_DONTWAIT) < 0 &&
         (errno == EAGAIN || errno == EWOULDBLOCK);
}

error_code BlockingConnection::Connect() {
  Close();
  error_code error;
  asio::ip::tcp::resolver resolver(io_);
  const auto found = resolver.resolve(server_.host, std::to_string(server_.port), error);
  if (error) return error;
  const milliseconds limit = std::min(silence_, kConnectMax);
  // A name that all pods share may have the address of a machine that is down: each has its own deadline.
  for (const auto& node : found) {
    tcp_ = std::make_unique<beast::tcp_stream>(io_);
    error = Wait(limit, [&](auto done) { tcp_->async_connect(node.endpoint(), std::move(done)); });
    if (!error) break;
  }
  if (error) return error;
  tcp_->socket().set_option(asio::ip::tcp::no_delay(true), error);
  if (!tls_) return {};
  secure_ = std::make_unique<SecureStream>(*tcp_, *tls_);
  SSL_set_tlsext_host_name(secure_->native_handle(), server_.host.c_str());
  secure_->set_verify_callback(asio::ssl::host_name_verification(server_.host));
  return Wait(limit, [&](auto done) { secure_->async_handshake(asio::ssl::stream_base::client, std::move(done)); });
}

}  // namespace dynamo::ctl
