#include "tools/bench/stream.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

namespace dynamo::bench {

Result<TlsSettings> Trusting(const std::string& ca_file) {
  TlsSettings settings(SSL_CTX_new(TLS_client_method()));
  if (!settings || SSL_CTX_load_verify_file(settings.get(), ca_file.c_str()) != 1) {
    return Fail(Errc::kInvalidArgument, fmt::format("{} has no certificate in PEM format", ca_file));
  }
  SSL_CTX_set_verify(settings.get(), SSL_VERIFY_PEER, nullptr);
  // Accepts an intermediate authority without its root.
  X509_STORE_set_flags(SSL_CTX_get_cert_store(settings.get()), X509_V_FLAG_PARTIAL_CHAIN);
  return settings;
}

Result<Stream> Stream::Connect(const Endpoint& endpoint, std::chrono::milliseconds timeout) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(endpoint.port);
  if (inet_pton(AF_INET, endpoint.host.c_str(), &address.sin_addr) != 1) {
    return Fail(Errc::kInvalidArgument, fmt::format("'{}' is not a numeric IPv4 address", endpoint.host));
  }
  Stream stream(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const timeval limit{timeout.count() / 1000, timeout.count() % 1000 * 1000};
  const auto limits = [&](int option) {
    return ::setsockopt(stream.socket_, SOL_SOCKET, option, &limit, sizeof limit) == 0;
  };
  if (stream.socket_ < 0 || !limits(SO_RCVTIMEO) || !limits(SO_SNDTIMEO) ||
      ::connect(stream.socket_, reinterpret_cast<sockaddr*>(&address), sizeof address) != 0) {
    return Fail(Errc::kUnavailable,
                fmt::format("cannot connect to {}:{}: {}", endpoint.host, endpoint.port, std::strerror(errno)));
  }
  stream.server_ = fmt::format("{}:{}", endpoint.host, endpoint.port);
  const int on = 1;
  ::setsockopt(stream.socket_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  return stream;
}

Stream::~Stream() {
  if (socket_ >= 0) ::close(socket_);
}

Status Stream::Secure(SSL_CTX* settings, const Endpoint& endpoint) {
  tls_.reset(SSL_new(settings));
  SSL_set_fd(tls_.get(), socket_);
  X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(tls_.get()), endpoint.host.c_str());
  if (SSL_connect(tls_.get()) != 1) {
    const long verified = SSL_get_verify_result(tls_.get());
    return Fail(Errc::kUnavailable,
                fmt::format("cannot establish TLS with {}:{}: {}", endpoint.host, endpoint.port,
                            verified == X509_V_OK ? "the handshake failed" : X509_verify_cert_error_string(verified)));
  }
  // After a session ticket, a read must not wait for a response: there may be no request.
  SSL_clear_mode(tls_.get(), SSL_MODE_AUTO_RETRY);
  return {};
}

Status Stream::Send(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t sent = tls_ ? SSL_write(tls_.get(), bytes.data(), static_cast<int>(bytes.size()))
                              : ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent <= 0)
      return Fail(Errc::kUnavailable, fmt::format("connection to {} lost: {}", server_, std::strerror(errno)));
    bytes.remove_prefix(static_cast<size_t>(sent));
  }
  return {};
}

Status Stream::Receive(std::string* in) {
  char chunk[65536];  // Larger than a record of TLS, so that nothing stays behind where epoll does not see it.
  errno = 0;
  const ssize_t got = tls_ ? SSL_read(tls_.get(), chunk, sizeof chunk) : ::recv(socket_, chunk, sizeof chunk, 0);
  if (got > 0) {
    in->append(chunk, static_cast<size_t>(got));
  } else if (errno == EAGAIN) {
    return Fail(Errc::kUnavailable, server_ + " does not respond within --timeout");
  } else if (!tls_ || SSL_get_error(tls_.get(), static_cast<int>(got)) != SSL_ERROR_WANT_READ) {
    if (errno != EINTR)
      return Fail(Errc::kUnavailable,
                  server_ + " closed a connection: it has stopped, or the port is not that of --protocol");
  }
  return {};
}

}  // namespace dynamo::bench
