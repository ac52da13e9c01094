// A blocking connection of the benchmark: plaintext at first, TLS after Secure.
#pragma once

#include <openssl/ssl.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/result.h"
#include "common/tls/openssl.h"

namespace dynamo::bench {

struct Endpoint {
  std::string host;  // A numeric address.
  uint16_t port = 8087;
};

using TlsSettings = openssl::Owned<SSL_CTX, SSL_CTX_free>;
// kInvalidArgument: the file has no certificate.
Result<TlsSettings> Trusting(const std::string& ca_file);

// kUnavailable: the connection was lost or could not be made.
class Stream {
 public:
  // Each call fails after it has waited for `timeout`.
  static Result<Stream> Connect(const Endpoint& endpoint, std::chrono::milliseconds timeout);
  Stream(Stream&& other) noexcept
      : socket_(std::exchange(other.socket_, -1)), tls_(std::move(other.tls_)), server_(std::move(other.server_)) {}
  Stream& operator=(Stream&& other) noexcept {
    std::swap(socket_, other.socket_);
    std::swap(tls_, other.tls_);
    std::swap(server_, other.server_);
    return *this;
  }
  ~Stream();

  int socket() const { return socket_; }
  // The server's certificate must name the address of `endpoint`.
  Status Secure(SSL_CTX* settings, const Endpoint& endpoint);
  Status Send(std::string_view bytes);
  // Waits for the socket and appends what it has, which is nothing if that was a message of TLS itself.
  Status Receive(std::string* in);

 private:
  explicit Stream(int socket) : socket_(socket) {}

  int socket_;
  openssl::Owned<SSL, SSL_free> tls_;
  std::string server_;  // HOST:PORT, for errors.
};

}  // namespace dynamo::bench
