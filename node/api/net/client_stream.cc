#include "node/api/net/client_stream.h"

#include <linux/sockios.h>
#include <netinet/tcp.h>
#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <boost/asio/buffer.hpp>
#include <boost/asio/ssl/error.hpp>
#include <boost/asio/write.hpp>

#include "common/tls/certificate_names.h"
#include "node/env/peer_name.h"

namespace dynamo {

Async<IoResult> ClientStream::WaitForBytes() {
  return AwaitIo([this](IoHandler done) { socket_.async_wait(asio::socket_base::wait_read, std::move(done)); });
}

Async<IoResult> ClientStream::ReadSome(asio::mutable_buffer buffer) {
  return AwaitIo([this, buffer](IoHandler done) {
    if (tls_) return tls_->async_read_some(buffer, std::move(done));
    socket_.async_read_some(buffer, std::move(done));
  });
}

Async<IoResult> ClientStream::WriteAll(asio::const_buffer buffer) {
  return AwaitIo([this, buffer](IoHandler done) {
    if (tls_) return asio::async_write(*tls_, buffer, std::move(done));
    asio::async_write(socket_, buffer, std::move(done));
  });
}

size_t ClientStream::SendNow(std::string_view bytes) {
  boost::system::error_code error;
  return tls_ ? 0 : socket_.write_some(asio::buffer(bytes), error);
}

size_t ClientStream::BytesQueued() {
  int bytes = 0;
  ::ioctl(socket_.native_handle(), SIOCOUTQ, &bytes);
  return static_cast<size_t>(bytes);
}

uint64_t ClientStream::BytesMoved() {
  // The tcp_info of <linux/tcp.h>. That header conflicts with the C library's, whose struct lacks these fields.
  struct {
    char earlier[120];
    uint64_t bytes_acked, bytes_received;
  } info{};
  socklen_t size = sizeof(info);
  ::getsockopt(socket_.native_handle(), IPPROTO_TCP, TCP_INFO, &info, &size);
  return info.bytes_acked + info.bytes_received;
}

Async<std::optional<unsigned char>> ClientStream::Peek() {
  while (!(co_await WaitForBytes()).error) {
    unsigned char first = 0;
    const ssize_t bytes = ::recv(socket_.native_handle(), &first, 1, MSG_PEEK | MSG_DONTWAIT);
    if (bytes == 1) co_return first;
    if (bytes == 0 || errno != EAGAIN) break;
  }
  co_return std::nullopt;
}

bool ClientStream::Disconnected() {
  // Unlike a read of 0 bytes, POLLRDHUP is reported before the last bytes are read, such as TLS's close_notify.
  pollfd state{socket_.native_handle(), POLLRDHUP, 0};
  return !socket_.is_open() || ::poll(&state, 1, 0) > 0;
}

Async<bool> ClientStream::Secure(TlsReloader* reloader) {
  tls_ = std::make_unique<asio::ssl::stream<Socket&>>(socket_, reloader->context()->NewSession().release());
  const auto [error, bytes] = co_await AwaitIo(
      [this](IoHandler done) { tls_->async_handshake(asio::ssl::stream_base::server, std::move(done)); });
  if (error) {
    const bool of_tls = error.category() == asio::error::get_ssl_category();
    TlsRefusal why = TlsRefusalOf(tls_->native_handle(), of_tls ? static_cast<unsigned>(error.value()) : 0u);
    if (!of_tls) why.detail += ": " + error.message();
    reloader->Refused(why, Client());
    co_return false;
  }
  reloader->CountHandshake();
  if (reloader->use() == TlsUse::kAdmin && PeerName(tls_->native_handle(), TlsUse::kAdmin))
    administrator_ = SubjectOf(SSL_get0_peer_certificate(tls_->native_handle()));
  co_return true;
}

// Asio's shutdown would wait for the client's close_notify. This sends only our own, without waiting.
void ClientStream::SendCloseNotify() {
  if (!tls_ || !socket_.is_open()) return;
  SSL* session = tls_->native_handle();
  if (SSL_in_init(session) || (SSL_get_shutdown(session) & SSL_SENT_SHUTDOWN) != 0) return;
  BIO* alert = BIO_new(BIO_s_mem());
  if (alert == nullptr) return;
  SSL_set0_wbio(session, alert);  // Takes ownership.
  ERR_clear_error();
  SSL_shutdown(session);
  char* bytes = nullptr;
  const long size = BIO_get_mem_data(alert, &bytes);
  // A full socket buffer means that the client does not read, so that the alert can be dropped.
  if (size > 0) ::send(socket_.native_handle(), bytes, static_cast<size_t>(size), MSG_DONTWAIT | MSG_NOSIGNAL);
}

bool ClientStream::HasBytes() const {
  const SSL* ssl = tls_ == nullptr ? nullptr : tls_->native_handle();
  if (ssl != nullptr && (SSL_has_pending(ssl) != 0 || BIO_ctrl_pending(SSL_get_rbio(ssl)) > 0)) return true;
  boost::system::error_code ignored;
  return socket_.available(ignored) > 0;
}

bool ClientStream::PeerHasClosed() {
  pollfd watched{.fd = socket_.native_handle(), .events = POLLRDHUP, .revents = 0};
  return !socket_.is_open() || ::poll(&watched, 1, 0) > 0;
}

std::string ClientStream::Client() const {
  boost::system::error_code error;
  const auto client = socket_.remote_endpoint(error);
  return error ? "?" : NameOfPeer(client);
}

std::string ClientStream::ClientAddress() const {
  boost::system::error_code error;
  const auto client = socket_.remote_endpoint(error);
  return error ? "?" : AddressOfPeer(client).to_string();
}

bool ClientStream::IsToLoopback() const {
  boost::system::error_code error;
  const auto own = socket_.local_endpoint(error);
  return !error && AddressOfPeer(own).is_loopback();
}

bool ClientStream::IsLoopback() const {
  boost::system::error_code error;
  const auto client = socket_.remote_endpoint(error);
  return !error && AddressOfPeer(client).is_loopback();
}

}  // namespace dynamo
