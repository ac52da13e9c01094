#include "node/adapter/tcp/tcp_channel.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/connect.hpp>
#include <boost/asio/post.hpp>
#include <utility>

namespace dynamo {
namespace {

uint32_t MillisecondsUntil(TimePoint deadline, TimePoint now) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - now).count();
  return static_cast<uint32_t>(std::clamp<int64_t>(left, 1, UINT32_MAX));
}

}  // namespace

TcpChannel::TcpChannel(Executor executor, Clock* clock, BlockingCalls* lookups, CorkedConnections* corked,
                       TcpChannelOptions options, std::string address, Unreachable unreachable)
    : executor_(executor),
      clock_(clock),
      lookups_(lookups),
      corked_(corked),
      options_(options),
      address_(std::move(address)),
      unreachable_(std::move(unreachable)) {}

void TcpChannel::Call(FrameHeader header, SharedBytes body, TimePoint deadline, ReplyCallback reply) {
  if (closed_) return;
  if (!connection_) Connect();
  if (std::string why = Refusal(body->size()); !why.empty())
    return FailLater(std::move(reply), {Errc::kUnavailable, std::move(why)});

  last_used_ = clock_->Now();
  header.timeout_ms = MillisecondsUntil(deadline, last_used_);
  header.call_id = calls_.Add({std::move(reply)});
  const bool is_long = body->size() > FrameBuffer::kMinimum;
  connection_->Send(header, std::move(body));
  if (is_long) queued_with_long_call_ = connection_->queue().waiting();
  OpenCall& call = *calls_.Find(header.call_id);
  call.end_offset = connection_->queue().appended();
  call.to = header.to;
  call.timer = clock_->At(deadline, [this, id = header.call_id] { OnDeadline(id); });
}

std::string TcpChannel::Refusal(size_t bytes) {
  if (!connection_) return fmt::format("no connection to {}: {}", address_, last_error_);
  if (bytes > kFrameBytesMax - kFrameHeaderBytes) return fmt::format("a message of {} bytes is too large", bytes);
  const size_t waiting = connection_->queue().waiting();
  const size_t long_max = options_.queue_bytes_max,
               short_max = std::max(long_max, queued_with_long_call_) + long_max / 8;
  if (waiting > (bytes > FrameBuffer::kMinimum ? long_max : short_max)) {
    return fmt::format("{} bytes are queued for {}", waiting, address_);
  }
  if (calls_.size() >= options_.calls_in_flight_max) {
    return fmt::format("{} calls to {} are unanswered", calls_.size(), address_);
  }
  return {};
}

void TcpChannel::Connect() {
  const TimePoint now = clock_->Now();
  if (now < next_attempt_) return;
  next_attempt_ = now + options_.reconnect_min;
  const auto target = ParseHostPort(address_);
  if (!target) {
    last_error_ = target.error().message;
    return;
  }

  TcpConnection::Events events;
  events.on_frame = [this](const FrameHeader& header, Bytes body) { OnFrame(header, std::move(body)); };
  events.admit = [this](const FrameHeader& answer, size_t bytes) { return Admit(answer, bytes); };
  events.on_plaintext = [this] { ConnectInPlaintext(); };
  events.on_broken = [this](const Error& error) { Break(error); };
  connection_ = std::make_shared<TcpConnection>(PeerSocket(executor_), options_.connection, corked_, std::move(events));

  boost::system::error_code is_name;
  const auto ip = asio::ip::make_address(target->host, is_name);
  is_name_ = is_name.failed();
  reached_ = false;
  if (!is_name_) return ConnectTo({{ip, target->port}});
  lookups_->LookUp(
      target->host, target->port,
      [weak = weak_from_this(), attempt = std::weak_ptr(connection_)](Result<BlockingCalls::Endpoints> found) {
        const auto self = weak.lock();
        if (!self || !self->connection_ || attempt.lock() != self->connection_) return;
        if (!found) return self->Break({Errc::kUnavailable, "resolve: " + found.error().message});
        self->ConnectTo(std::move(*found));
      });
}

void TcpChannel::StartConnectTimer() {
  connect_timer_ =
      clock_->At(clock_->Now() + options_.connect_timeout, [this] { Break({Errc::kUnavailable, "timed out"}); });
}

// The peer does not use TLS yet.
void TcpChannel::ConnectInPlaintext() {
  connection_->StartAgain();
  ConnectTo(endpoints_);
}

// The timeout starts after the name was resolved, which may take longer.
void TcpChannel::ConnectTo(std::vector<asio::ip::tcp::endpoint> endpoints) {
  StartConnectTimer();
  auto attempt = connection_;
  endpoints_ = std::move(endpoints);
  auto targets = std::make_shared<const std::vector<asio::ip::tcp::endpoint>>(endpoints_);
  asio::async_connect(attempt->socket(), *targets,
                      [weak = weak_from_this(), attempt, targets](const boost::system::error_code& error,
                                                                  const asio::ip::tcp::endpoint&) {
                        const auto self = weak.lock();
                        if (self && attempt == self->connection_) self->OnConnected(error);
                      });
}

void TcpChannel::OnConnected(const boost::system::error_code& error) {
  if (error) return Break({Errc::kUnavailable, "connect: " + error.message()});
  clock_->Cancel(std::exchange(connect_timer_, 0));
  connection_->Open(TlsRole::kCaller);
}

std::optional<FrameBuffer::Memory> TcpChannel::Admit(const FrameHeader& answer, size_t bytes) {
  if (calls_.Find(answer.call_id) == nullptr) return std::nullopt;
  const Headroom& headroom = options_.connection.headroom;
  const Status fits = headroom.CheckEverFits(FrameBuffer::kCopies * bytes);
  if (auto copies = fits ? headroom.TryReserve(Headroom::Rank::kMessages, FrameBuffer::kCopies * bytes) : std::nullopt)
    return FrameBuffer::Memory{std::nullopt, *std::move(copies)};
  OpenCall call = *calls_.Take(answer.call_id);
  clock_->Cancel(call.timer);
  const std::string why = fits ? "overload: too many large messages at once" : fits.error().message;
  FailLater(std::move(call.reply), {Errc::kTimeout, fmt::format("no memory for the answer of {}: {}", address_, why)});
  return std::nullopt;
}

void TcpChannel::OnFrame(const FrameHeader& header, Bytes body) {
  if (header.kind == FrameKind::kRequest) return;  // Requests arrive on the connection that the peer made.
  if (header.kind == FrameKind::kRefused && header.call_id == kAllCalls)
    return Break({Errc::kUnavailable, fmt::format("refused: {}", body)}, false);
  auto call = calls_.Take(header.call_id);
  if (!call) return;  // Its deadline has passed.
  clock_->Cancel(call->timer);
  if (header.kind == FrameKind::kRefused) {
    const std::string why = fmt::format("refused by {}: {}", address_, body);
    const NodeId listener = header.from;
    const auto self = shared_from_this();
    if (listener && call->to && listener != call->to) OnWrongNode(listener, why);
    if (!closed_) call->reply(Fail(Errc::kUnavailable, why));
  } else {
    reached_ = reached_ || call->to;
    call->reply(std::move(body));
  }
}

// A name that led to the wrong node may have been corrected since, which an open connection would never notice. A
// node that has taken over the name of a lost one is called by its own id as well; its connection is kept.
void TcpChannel::OnWrongNode(NodeId listener, const std::string& why) {
  if (!is_name_ || reached_ || !connection_) return;
  next_attempt_ = clock_->Now() + options_.wrong_node_retry;
  Break({Errc::kUnavailable, why}, /*processed=*/true, listener);
}

void TcpChannel::OnDeadline(uint64_t call_id) {
  auto call = calls_.Take(call_id);
  if (call) call->reply(Fail(Errc::kTimeout, fmt::format("no answer from {} by the deadline", address_)));
}

// A request whose last byte was not passed to the socket cannot have been processed.
void TcpChannel::Break(const Error& error, bool processed, NodeId listener) {
  const auto self = shared_from_this();
  clock_->Cancel(std::exchange(connect_timer_, 0));
  const auto broken = std::exchange(connection_, nullptr);
  broken->Close();
  const uint64_t handed_over = broken->queue().consumed();
  last_error_ = error.message;
  auto calls = calls_.TakeAll();
  for (const OpenCall& call : calls) clock_->Cancel(call.timer);
  unreachable_(*this, error);
  for (OpenCall& call : calls) {
    if (closed_) return;
    const bool refused = listener && call.to && call.to != listener;
    const bool sent = processed && !refused && call.end_offset <= handed_over;
    call.reply(Fail(sent ? Errc::kTimeout : Errc::kUnavailable,
                    fmt::format("connection to {} {}: {}", address_,
                                sent ? "broke before the answer arrived" : "could not be used", error.message)));
  }
}

void TcpChannel::Close() {
  closed_ = true;
  CloseIdle();
  for (const OpenCall& call : calls_.TakeAll()) clock_->Cancel(call.timer);
}

void TcpChannel::CloseIdle() {
  clock_->Cancel(std::exchange(connect_timer_, 0));
  if (const auto connection = std::exchange(connection_, nullptr)) connection->Close();
}

void TcpChannel::FailLater(ReplyCallback reply, Error error) {
  asio::post(executor_, [weak = weak_from_this(), reply = std::move(reply), error = std::move(error)] {
    const auto self = weak.lock();
    if (self && !self->closed_) reply(Fail(error));
  });
}

}  // namespace dynamo
