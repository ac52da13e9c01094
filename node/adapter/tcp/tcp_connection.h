// A TCP connection that carries frames between two nodes; used at both ends.
#pragma once

#include <boost/asio/basic_stream_socket.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <functional>
#include <memory>
#include <vector>

#include "common/tls/tls_reloader.h"
#include "node/adapter/tcp/frame_buffer.h"
#include "node/adapter/tcp/frame_queue.h"
#include "node/adapter/tcp/tls_engine.h"
#include "node/env/async/async.h"

namespace dynamo {

using PeerSocket = asio::basic_stream_socket<asio::ip::tcp, Executor>;

class TcpConnection;

// Connections with frames to write at the end of this wake-up.
using CorkedConnections = std::vector<std::shared_ptr<TcpConnection>>;

struct TcpConnectionOptions {
  ProtocolVersions versions = kProtocolVersions;
  // A listener stops reading while more than this is queued for writing, so that a peer that does not read its
  // answers cannot use up memory.
  size_t unread_answers_bytes_max = 64u << 20;
  Duration unacknowledged_max{10'000'000};  // After this time without acknowledgement the peer counts as gone.
  Headroom headroom;                        // For long frames.
  TlsReloader* tls = nullptr;               // Must outlive the connection; nullptr: plaintext only.
  NodeId only_to = {};  // Nothing is sent unless the certificate of the other end has this id. None: any.
};

// Owned by shared_ptr; single-threaded. Its owner must call Close.
class TcpConnection : public std::enable_shared_from_this<TcpConnection> {
 public:
  struct Events {
    std::function<void(const FrameHeader&, Bytes body)> on_frame;
    // Optional. The peer's hello has arrived; frames of this version are used in both directions.
    std::function<void(uint8_t)> on_version;
    // Optional. It may call Send, but not Close.
    FrameBuffer::Admit admit;
    // Called if TLS is optional and the peer answers in plaintext. Must call StartAgain or Close.
    std::function<void()> on_plaintext;
    // The connection was broken by the peer, the network, a refusal or a malformed frame (kCorrupt, kUnsupported).
    // Called at most once, and never after Close.
    std::function<void(const Error&)> on_broken;
  };

  // `corked` must outlive every Send.
  TcpConnection(PeerSocket socket, TcpConnectionOptions options, CorkedConnections* corked, Events events);

  // Call it once the socket is connected. Starts to read, and to write after a handshake, if there is one.
  void Open(TlsRole role);
  bool open() const { return open_; }
  // Continues in plaintext with a new socket, which the caller must connect. Queued frames are kept.
  void StartAgain();

  // Queues a frame until Flush, Open and the peer's hello. Does nothing after Close or a break.
  void Send(const FrameHeader& header, SharedBytes body);
  // Writes as much as the socket accepts; the rest follows when it accepts more.
  void Flush();
  // No event is called after Close.
  void Close();

  PeerSocket& socket() { return socket_; }
  const FrameQueue& queue() const { return queue_; }
  const FrameBuffer& input() const { return input_; }
  // The node that the certificate of the peer names, if any.
  NodeId certified_peer() const { return only_from_; }

 private:
  void Cork();
  void Configure();
  void Begin();
  void Read();
  void OnRead(const boost::system::error_code& error, size_t size);
  bool OnFirstBytes(std::string_view bytes);
  bool OnPlaintext(std::string_view bytes);
  bool OnEncrypted(std::string_view bytes);
  bool Handshake();
  bool TakeFrames();
  void OnVersion(uint8_t version);
  void FlushPlain();
  void FlushEncrypted();
  bool WriteEncrypted();
  void FlushLater();
  void Refuse(const TlsRefusal& why);
  void Break(Error error);

  PeerSocket socket_;
  TcpConnectionOptions options_;
  CorkedConnections* corked_;
  Events events_;
  FrameBuffer input_;
  FrameQueue queue_;
  std::vector<asio::const_buffer> buffers_;
  TlsRole role_ = TlsRole::kListener;
  // Only for TLS.
  std::unique_ptr<TlsEngine> engine_;  // nullptr: plaintext, or not known yet.
  Bytes encrypted_;                    // Received bytes before decryption.
  NodeId only_from_;                   // The node named in the peer's certificate, if any.
  bool heard_ = false;                 // It is known whether the peer uses TLS.

  bool open_ = false;
  bool closed_ = false;
  bool corked_now_ = false;
  bool socket_full_ = false;  // The socket accepts no more bytes for now.
  bool reads_ = false;        // False: paused, because too many answers are queued.
};

}  // namespace dynamo
