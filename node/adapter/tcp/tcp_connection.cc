#include "node/adapter/tcp/tcp_connection.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <utility>

#include "common/base/keep_alive.h"
#include "node/env/peer_name.h"

namespace dynamo {
namespace {

constexpr size_t kEncryptedBytes = 32 << 10;  // Read at once; a TLS record has at most 16 KiB.
constexpr unsigned char kTlsAlert = 0x15;     // First byte of a TLS alert.

}  // namespace

TcpConnection::TcpConnection(PeerSocket socket, TcpConnectionOptions options, CorkedConnections* corked, Events events)
    : socket_(std::move(socket)),
      options_(options),
      corked_(corked),
      events_(std::move(events)),
      input_(options.versions, std::move(events_.admit)) {
  queue_.AppendRaw(EncodeHello(options.versions));
}

void TcpConnection::Open(TlsRole role) {
  if (closed_) return;
  Configure();
  role_ = role;
  if (options_.tls == nullptr || heard_) return Begin();
  encrypted_.resize(kEncryptedBytes);
  if (role == TlsRole::kCaller) {
    engine_ = std::make_unique<TlsEngine>(options_.tls->context()->NewSession(), role);
    if (!Handshake()) return;
  }
  Read();
}

// Starts the exchange of frames.
void TcpConnection::Begin() {
  open_ = true;
  if (!reads_) Read();
  Cork();
}

void TcpConnection::StartAgain() {
  boost::system::error_code ignored;
  socket_.close(ignored);
  socket_ = PeerSocket(socket_.get_executor());
  engine_.reset();
  reads_ = false;
}

void TcpConnection::Configure() {
  boost::system::error_code ignored;
  socket_.non_blocking(true, ignored);
  socket_.set_option(asio::ip::tcp::no_delay(true), ignored);
  SetKeepAlive(socket_.native_handle(),
               {.idle = std::chrono::seconds(5),
                .interval = std::chrono::seconds(5),
                .probes = 3,
                .unacknowledged = std::chrono::duration_cast<std::chrono::milliseconds>(options_.unacknowledged_max)});
}

void TcpConnection::Send(const FrameHeader& header, SharedBytes body) {
  if (closed_) return;
  queue_.Append(header, std::move(body));
  Cork();
}

void TcpConnection::Cork() {
  if (corked_now_ || !open_ || socket_full_ || queue_.empty()) return;
  corked_now_ = true;
  corked_->push_back(shared_from_this());
}

void TcpConnection::Flush() {
  corked_now_ = false;
  if (closed_ || !open_ || socket_full_) return;
  engine_ ? FlushEncrypted() : FlushPlain();
  if (closed_) return;
  if (!reads_ && queue_.waiting() < options_.unread_answers_bytes_max / 2) Read();
}

void TcpConnection::FlushPlain() {
  while (!queue_.empty()) {
    queue_.Buffers(&buffers_);
    boost::system::error_code error;
    const size_t written = socket_.write_some(buffers_, error);
    queue_.Consume(written);
    if (error == asio::error::would_block || error == asio::error::try_again) return FlushLater();
    if (error) return Break({Errc::kUnavailable, "write: " + error.message()});
  }
}

// Encrypted frames count as sent, because they may leave at any time.
void TcpConnection::FlushEncrypted() {
  while (WriteEncrypted() && open_ && !queue_.empty()) {
    queue_.Buffers(&buffers_);
    queue_.Consume(engine_->Write(buffers_));
  }
}

// False: the socket is full, or the connection broke.
bool TcpConnection::WriteEncrypted() {
  while (!engine_->output().empty()) {
    boost::system::error_code error;
    const std::string_view output = engine_->output();
    engine_->Sent(socket_.write_some(asio::buffer(output.data(), output.size()), error));
    if (error == asio::error::would_block || error == asio::error::try_again) {
      FlushLater();
      return false;
    }
    if (error) {
      Break({Errc::kUnavailable, "write: " + error.message()});
      return false;
    }
  }
  return true;
}

void TcpConnection::FlushLater() {
  socket_full_ = true;
  socket_.async_wait(asio::socket_base::wait_write,
                     [self = shared_from_this()](const boost::system::error_code& error) {
                       self->socket_full_ = false;
                       if (error || self->closed_) return;
                       // During a handshake there is more to write than frames.
                       self->open_ || !self->engine_ ? self->Flush() : self->FlushEncrypted();
                     });
}

void TcpConnection::Read() {
  reads_ = true;
  const bool encrypted = options_.tls != nullptr && (engine_ || !heard_);
  const std::span<char> space = encrypted ? std::span<char>(encrypted_) : input_.Space();
  socket_.async_read_some(
      asio::buffer(space.data(), space.size()),
      [self = shared_from_this()](const boost::system::error_code& error, size_t size) { self->OnRead(error, size); });
}

void TcpConnection::OnRead(const boost::system::error_code& error, size_t size) {
  if (closed_) return;
  if (error == asio::error::eof) return Break({Errc::kUnavailable, "closed by the peer"});
  if (error) return Break({Errc::kUnavailable, "read: " + error.message()});
  if (options_.tls == nullptr || (heard_ && !engine_)) {
    input_.Filled(size);
    if (!TakeFrames()) return;
  } else {
    const auto self = shared_from_this();
    const std::string_view bytes(encrypted_.data(), size);
    if (!(heard_ ? OnEncrypted(bytes) : OnFirstBytes(bytes))) return;
  }
  reads_ = false;
  // A caller keeps reading: answers make it write nothing, and its own requests may wait for the peer's hello, or
  // for a peer that stops reading until its answers are read.
  if (role_ == TlsRole::kCaller || queue_.waiting() < options_.unread_answers_bytes_max) Read();
}

// Like the functions below, returns false if nothing more should be read, for now or ever.
bool TcpConnection::OnFirstBytes(std::string_view bytes) {
  heard_ = true;
  const auto first = static_cast<unsigned char>(bytes.front());
  if (first != kTlsFirstByte && !(role_ == TlsRole::kCaller && first == kTlsAlert)) return OnPlaintext(bytes);
  if (!engine_) engine_ = std::make_unique<TlsEngine>(options_.tls->context()->NewSession(), role_);
  return OnEncrypted(bytes);
}

bool TcpConnection::OnPlaintext(std::string_view bytes) {
  if (options_.tls->required()) {
    Refuse({TlsReason::kPlaintext, "expected TLS; the address may have another port than that for nodes or sites"});
    return false;
  }
  if (role_ == TlsRole::kCaller) {
    events_.on_plaintext();
    return false;
  }
  const std::span<char> space = input_.Space();
  std::ranges::copy(bytes, space.begin());  // An empty buffer has space for more than was read.
  input_.Filled(bytes.size());
  open_ = true;
  Cork();
  return TakeFrames();
}

bool TcpConnection::OnEncrypted(std::string_view bytes) {
  engine_->Receive(bytes);
  if (!open_ && !Handshake()) return false;
  while (open_) {
    const std::span<char> space = input_.Space();
    const auto size = engine_->Read(space);
    if (!size) {
      if (engine_->refusal()) {
        Refuse(*engine_->refusal());
      } else {
        Break({Errc::kUnavailable, "closed by the peer"});
      }
      return false;
    }
    if (*size == 0) break;
    input_.Filled(*size);
    if (!TakeFrames()) return false;
  }
  // TLS's own messages; frames are written at the end of the wake-up.
  if (!socket_full_) WriteEncrypted();
  return !closed_;
}

bool TcpConnection::Handshake() {
  const TlsEngine::Progress progress = engine_->Handshake();
  if (!socket_full_) WriteEncrypted();
  if (closed_) return false;
  if (progress == TlsEngine::Progress::kFailed) {
    Refuse(*engine_->refusal());
    return false;
  }
  if (progress == TlsEngine::Progress::kWaits) return true;
  options_.tls->CountHandshake();
  const ClusterName name = engine_->peer_name(options_.tls->use()).value_or(ClusterName());
  only_from_ = name.node;
  if (options_.only_to && name.node != options_.only_to) {
    Refuse({TlsReason::kWrongName, "the address leads to " + ToString(name)});
    return false;
  }
  open_ = true;
  Cork();
  return true;
}

// Returns false if nothing more should be read.
bool TcpConnection::TakeFrames() {
  const auto self = shared_from_this();
  for (;;) {
    const bool knew_version = input_.version().has_value();
    const auto frame = input_.Next();
    if (!knew_version && input_.version()) OnVersion(*input_.version());
    if (!frame) {
      Flush();  // Sends our hello, which tells the peer about a version mismatch.
      Break(frame.error());
      return false;
    }
    if (!*frame) return true;
    if (const NodeId from = (*frame)->header.from; only_from_ && from != only_from_) {
      Refuse({TlsReason::kWrongName,
              fmt::format("certificate of node {}: used by node {}", ToString(only_from_), ToString(from))});
      return false;
    }
    Bytes body((*frame)->body);
    input_.Shrink();
    events_.on_frame((*frame)->header, std::move(body));
    if (closed_) return false;
  }
}

void TcpConnection::OnVersion(uint8_t version) {
  queue_.SetVersion(version);
  Cork();
  if (events_.on_version) events_.on_version(version);
}

void TcpConnection::Refuse(const TlsRefusal& why) {
  boost::system::error_code unknown;
  const auto peer = socket_.remote_endpoint(unknown);
  options_.tls->Refused(why, unknown ? "?" : NameOfPeer(peer));
  Break({Errc::kUnavailable, fmt::format("refused, {}: {}", TlsReasonName(why.reason), why.detail)});
}

void TcpConnection::Break(Error error) {
  if (closed_) return;
  // The callback may own the object that owns this connection.
  const auto self = shared_from_this();
  const auto on_broken = std::move(events_.on_broken);
  Close();
  on_broken(error);
}

void TcpConnection::Close() {
  if (closed_) return;
  closed_ = true;
  boost::system::error_code ignored;
  socket_.close(ignored);
}

}  // namespace dynamo
