// The stream of a client connection: plaintext at first, TLS after Secure.
#pragma once

#include <boost/asio/basic_stream_socket.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/tls/tls_reloader.h"
#include "node/api/net/await_io.h"

namespace dynamo {

// Adds one branch to each read and write.
class ClientStream {
 public:
  using Socket = asio::basic_stream_socket<asio::ip::tcp, Executor>;

  explicit ClientStream(Socket socket) : socket_(std::move(socket)) {
    boost::system::error_code ignored;
    socket_.non_blocking(true, ignored);
  }

  Executor get_executor() { return socket_.get_executor(); }
  Socket& socket() { return socket_; }

  // Resumes when there is something to read on the socket, and rarely before: an event of a socket that was closed can
  // reach the next one.
  Async<IoResult> WaitForBytes();
  Async<IoResult> ReadSome(asio::mutable_buffer buffer);
  Async<IoResult> WriteAll(asio::const_buffer buffer);

  // Sends what the socket takes at once, which is all of most responses, and returns how much. 0 with TLS, and after an
  // error, which the next asynchronous write reports.
  size_t SendNow(std::string_view bytes);

  // What the kernel has for the client: unsent, or not acknowledged.
  size_t BytesQueued();
  // What the client has sent and acknowledged so far.
  uint64_t BytesMoved();

  // Waits for the next byte of the socket, without reading it; nullopt: the connection has ended.
  Async<std::optional<unsigned char>> Peek();
  // Whether the client has closed the connection, or has announced that it sends no more.
  bool Disconnected();
  // Runs the TLS handshake. False: it failed, which was counted and logged. `reloader` outlives this.
  Async<bool> Secure(TlsReloader* reloader);
  bool secured() const { return tls_ != nullptr; }
  // Sends TLS's close_notify, if TLS is used. Call it before closing the connection, so that the client
  // can tell the end from a truncation attack (RFC 8446, 6.1).
  void SendCloseNotify();
  // The subject of the client's certificate. nullopt: it has none of an administrator.
  const std::optional<std::string>& administrator() const { return administrator_; }
  // The address of the client: "10.0.0.1:4711".
  std::string Client() const;
  // The same without the port.
  std::string ClientAddress() const;
  // Whether the client has connected to a loopback address of this host.
  bool IsToLoopback() const;
  // Whether the client has a loopback address, so that its bytes cross no network.
  bool IsLoopback() const;
  // Whether there are bytes to read, in the socket or in the buffers of TLS.
  bool HasBytes() const;
  // Whether the client sends no more, also if some of its bytes are still to be read.
  bool PeerHasClosed();

 private:
  Socket socket_;
  std::unique_ptr<asio::ssl::stream<Socket&>> tls_;
  std::optional<std::string> administrator_;
};

}  // namespace dynamo
