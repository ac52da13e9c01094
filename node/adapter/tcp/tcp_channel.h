// The calls of this shard to one address, over at most one connection, which is made on demand.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/base/net.h"
#include "node/adapter/loop/blocking_calls.h"
#include "node/adapter/tcp/call_table.h"
#include "node/adapter/tcp/tcp_connection.h"
#include "node/env/clock.h"
#include "node/env/transport.h"

namespace dynamo {

struct TcpChannelOptions {
  Duration connect_timeout{1'000'000};
  Duration reconnect_min{50'000};        // Minimum time between two attempts.
  Duration wrong_node_retry{1'000'000};  // The same after an attempt that reached the wrong node.
  // Long calls are rejected while more is queued. Short ones may take an eighth more than long ones have left.
  size_t queue_bytes_max = 64u << 20;
  uint32_t calls_in_flight_max = 16'384;
  TcpConnectionOptions connection;
};

// Owned by shared_ptr; single-threaded.
class TcpChannel : public std::enable_shared_from_this<TcpChannel> {
 public:
  // `unreachable` is called when the connection broke or could not be made, before its calls fail. `clock`,
  // `lookups` and `corked` must stay valid until Close.
  using Unreachable = std::function<void(const TcpChannel&, const Error&)>;
  TcpChannel(Executor executor, Clock* clock, BlockingCalls* lookups, CorkedConnections* corked,
             TcpChannelOptions options, std::string address, Unreachable unreachable);
  ~TcpChannel() { Close(); }

  // Like Transport::Call. The call's id and remaining time in `header` are set here.
  void Call(FrameHeader header, SharedBytes body, TimePoint deadline, ReplyCallback reply);

  // Closes the connection and drops the calls without an answer. The channel cannot be used again.
  void Close();
  // Closes the connection if no call is waiting on it. The next call makes a new one.
  void CloseIdle();

  const std::string& address() const { return address_; }
  bool connected() const { return connection_ && connection_->open(); }
  size_t calls() const { return calls_.size(); }
  TimePoint last_used() const { return last_used_; }

 private:
  // Returns why a call with `bytes` of body is rejected now; empty if it is accepted.
  std::string Refusal(size_t bytes);
  void Connect();
  void StartConnectTimer();
  void ConnectTo(std::vector<asio::ip::tcp::endpoint> endpoints);
  void ConnectInPlaintext();
  void OnConnected(const boost::system::error_code& error);
  void OnFrame(const FrameHeader& header, Bytes body);
  std::optional<FrameBuffer::Memory> Admit(const FrameHeader& answer, size_t bytes);
  void OnDeadline(uint64_t call_id);
  // Called when another node answers at this address.
  void OnWrongNode(NodeId listener, const std::string& why);
  // `processed`: the peer may have processed the calls that were sent to it, except those for another node than
  // `listener`.
  void Break(const Error& error, bool processed = true, NodeId listener = {});
  void FailLater(ReplyCallback reply, Error error);

  Executor executor_;
  Clock* clock_;
  BlockingCalls* lookups_;
  CorkedConnections* corked_;
  TcpChannelOptions options_;
  std::string address_;
  Unreachable unreachable_;
  std::shared_ptr<TcpConnection> connection_;  // nullptr: neither connected nor connecting.
  CallTable calls_;
  TimerId connect_timer_ = 0;
  std::vector<asio::ip::tcp::endpoint> endpoints_;  // Of the latest attempt.
  TimePoint next_attempt_;
  TimePoint last_used_;
  std::string last_error_;
  bool is_name_ = false;  // The address is a host name, which may lead elsewhere next time.
  bool reached_ = false;  // A call on this connection was answered by the right node.
  bool closed_ = false;
  size_t queued_with_long_call_ = 0;  // When the last one was added.
};

}  // namespace dynamo
