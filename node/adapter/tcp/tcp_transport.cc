#include "node/adapter/tcp/tcp_transport.h"

#include <fmt/format.h>
#include <unistd.h>

#include <boost/asio/post.hpp>
#include <utility>

#include "common/base/text.h"
#include "node/protocol/messages.h"

namespace dynamo {
namespace {

constexpr char kStopping[] = "this node is stopping";
// A record of TLS. The slowest link between sites carries three in a sweep.
constexpr size_t kArrivingBytesPerSweepMin = 16u << 10;
constexpr Duration kVersionWarningEvery = std::chrono::minutes(1);

}  // namespace

// A connection made by a peer.
struct TcpTransport::Incoming {
  std::shared_ptr<TcpConnection> connection;
  TimePoint since;
  bool heard = false;                      // The hello has arrived: it is a peer, whose first frame may take long.
  bool other_cluster = false;              // Has been logged.
  std::optional<size_t> arrived_at_sweep;  // Of a frame that holds memory.
};

TcpTransport::TcpTransport(Executor executor, Clock* clock, Metrics* metrics, Logger log, TcpTransportOptions options)
    : executor_(executor),
      clock_(clock),
      metrics_(metrics),
      log_(std::move(log)),
      options_(options),
      lookups_(executor),
      calls_total_(metrics->counter("dynamo_peer_calls_total", "Requests sent to other nodes.")),
      requests_total_(metrics->counter("dynamo_peer_requests_total", "Requests received from other nodes.")),
      other_cluster_total_(metrics->counter("dynamo_peer_requests_other_cluster_total",
                                            "Requests dropped because they came from another cluster.")),
      refused_total_(metrics->counter("dynamo_peer_requests_refused_total",
                                      "Requests rejected: for another node, or before this node had started.")),
      shed_total_(metrics->counter("dynamo_requests_shed_total", "Number of requests rejected because of overload")),
      malformed_total_(metrics->counter("dynamo_peer_frames_malformed_total",
                                        "Frames from peers that were corrupt, too long or of an unsupported version; "
                                        "each closes its connection.")),
      broken_total_(metrics->counter("dynamo_peer_connections_broken_total",
                                     "Connections to or from other nodes that broke or could not be made.")) {
  Sweep();
}

TcpTransport::~TcpTransport() { Stop(); }

void TcpTransport::SetCluster(ClusterId cluster) {
  cluster_tag_ = cluster.value.low;
  if (options_.channel.connection.tls == nullptr) return;
  const std::string& named = options_.channel.connection.tls->context()->cluster();
  const auto id = ParseClusterId(named);
  if (!id || !cluster || *id == cluster) return;
  log_.Error(
      "tls_certificate_of_other_cluster certificate={} disk={} do=\"give this node a certificate of its cluster\"",
      named, ToString(cluster));
}

void TcpTransport::SetAddress(NodeId node, std::string address) {
  nodes_[node] = ChannelTo(address, options_.between_sites ? node : NodeId());
}

TcpTransport::ChannelPtr TcpTransport::ChannelTo(const std::string& address, NodeId only_to) {
  ChannelPtr& channel = channels_[options_.between_sites ? std::to_string(++site_channels_) : address];
  if (!channel) {
    TcpChannelOptions options = options_.channel;
    options.connection.only_to = only_to;
    channel = std::make_shared<TcpChannel>(
        executor_, clock_, &lookups_, &corked_, options, address,
        [this](const TcpChannel& broken, const Error& error) { OnUnreachable(broken, error); });
  }
  return channel;
}

FrameHeader TcpTransport::RequestHeader(NodeId to) const {
  FrameHeader header;
  header.kind = FrameKind::kRequest;
  header.from = self_;
  header.to = to;
  header.cluster_tag = cluster_tag_;
  return header;
}

void TcpTransport::Call(NodeId to, SharedBytes body, TimePoint deadline, ReplyCallback reply) {
  if (stopped_) return;
  calls_total_.Add();
  const auto node = nodes_.find(to);
  if (node != nodes_.end()) return node->second->Call(RequestHeader(to), std::move(body), deadline, std::move(reply));
  asio::post(executor_, [alive = std::weak_ptr(alive_), reply = std::move(reply), to] {
    if (alive.lock()) reply(Fail(Errc::kUnavailable, fmt::format("the address of node {} is unknown", ToString(to))));
  });
}

void TcpTransport::CallAddress(std::string address, SharedBytes body, TimePoint deadline, ReplyCallback reply) {
  if (stopped_) return;
  calls_total_.Add();
  ChannelTo(address)->Call(RequestHeader(NodeId{}), std::move(body), deadline, std::move(reply));
}

void TcpTransport::OnUnreachable(const TcpChannel& channel, const Error& error) {
  broken_total_.Add();
  if (error.code != Errc::kUnavailable) malformed_total_.Add();
  log_.Debug("peer_unreachable address={} error={}", channel.address(), Quoted(error.message));
  // A seed of another release never connects to this node, so no incoming connection shows the reason.
  if (error.code == Errc::kUnsupported && clock_->Now() >= next_version_warning_) {
    next_version_warning_ = clock_->Now() + kVersionWarningEvery;
    log_.Warn("peer_connection_refused address={} error={}", channel.address(), Quoted(error.message));
  }
  std::vector<NodeId> unavailable;
  for (const auto& [node, its_channel] : nodes_) {
    if (its_channel.get() == &channel) unavailable.push_back(node);
  }
  for (const NodeId node : unavailable) {
    if (handler_ != nullptr && !stopped_) handler_->OnPeerUnreachable(node);
  }
}

void TcpTransport::Adopt(int descriptor, bool ipv6) {
  PeerSocket socket(executor_);
  boost::system::error_code error;
  socket.assign(ipv6 ? asio::ip::tcp::v6() : asio::ip::tcp::v4(), descriptor, error);
  if (error) ::close(descriptor);
  if (error || stopped_ || leaving_ || incoming_.size() >= options_.connections_in_max) return;
  CloseOldestHandshake();
  const auto incoming = std::make_shared<Incoming>();
  incoming->since = clock_->Now();
  TcpConnection::Events events;
  events.on_frame = [this, weak = std::weak_ptr(incoming)](const FrameHeader& request, Bytes body) {
    if (const auto from = weak.lock()) OnFrame(from, request, std::move(body));
  };
  events.admit = [this, from = incoming.get()](const FrameHeader& request, size_t bytes) {
    return Admit(from, request, bytes);
  };
  events.on_version = [this, weak = std::weak_ptr(incoming)](uint8_t version) {
    AcceptedTotal(version).Add();
    if (const auto from = weak.lock()) from->heard = true;
  };
  events.on_broken = [this, weak = std::weak_ptr(incoming)](const Error& error) {
    if (error.code != Errc::kUnavailable) {
      malformed_total_.Add();
      log_.Warn("peer_connection_refused error={}", Quoted(error.message));
    }
    if (const auto from = weak.lock()) Forget(from);
  };
  incoming->connection =
      std::make_shared<TcpConnection>(std::move(socket), options_.channel.connection, &corked_, std::move(events));
  incoming_.insert(incoming);
  incoming->connection->Open(TlsRole::kListener);
}

size_t TcpTransport::handshakes() const {
  return static_cast<size_t>(std::ranges::count_if(incoming_, [](const auto& incoming) { return !incoming->heard; }));
}

// So strangers cannot keep peers out, which need a few round trips.
void TcpTransport::CloseOldestHandshake() {
  if (incoming_.size() < options_.handshakes_max || handshakes() < options_.handshakes_max) return;
  std::shared_ptr<Incoming> oldest;

  for (const auto& incoming : incoming_) {
    if (incoming->heard) continue;

    if (oldest == nullptr || incoming->since < oldest->since) oldest = incoming;
  }

  oldest->connection->Close();
  incoming_.erase(oldest);
}

Status TcpTransport::CheckSender(const Incoming& from) const {
  return handler_ == nullptr ? Status() : handler_->CheckSender(from.connection->certified_peer());
}

std::optional<FrameBuffer::Memory> TcpTransport::Admit(Incoming* from, const FrameHeader& request, size_t bytes) {
  from->arrived_at_sweep.reset();
  const Headroom& headroom = options_.channel.connection.headroom;
  const size_t copies = FrameBuffer::kCopies * bytes;
  Status admitted = CheckSender(*from).and_then([&] { return headroom.CheckEverFits(copies); });
  if (admitted) {
    FrameBuffer::Memory memory{options_.arriving_memory.TryTake(bytes), {}};
    if (memory.share && headroom.Grow(&memory.copies, Headroom::Rank::kMessages, copies)) return memory;
    shed_total_.Add();
    admitted = Fail(Errc::kOverloaded, "overload: too many large messages from other nodes at once; try again later");
  }
  if (request.kind == FrameKind::kRequest)
    from->connection->Send(AnswerHeader(request), EncodeFailure(admitted.error()));
  return std::nullopt;
}

Counter& TcpTransport::AcceptedTotal(uint8_t version) {
  return metrics_->counter("dynamo_peer_connections_accepted_total",
                           "Connections accepted from other nodes, by protocol version.",
                           {{"version", std::to_string(version)}});
}

void TcpTransport::OnFrame(const std::shared_ptr<Incoming>& from, const FrameHeader& request, Bytes body) {
  if (request.kind != FrameKind::kRequest) return;  // Answers arrive on the connections that this node made.
  const bool other_cluster = request.cluster_tag != 0 && cluster_tag_ != 0 && request.cluster_tag != cluster_tag_;
  if (other_cluster && !std::exchange(from->other_cluster, true)) {
    log_.Warn("peer_of_other_cluster node={} cluster_ends_in={:016x} ours_ends_in={:016x}", ToString(request.from),
              request.cluster_tag, cluster_tag_);
  }
  if (other_cluster && request.to) {
    other_cluster_total_.Add();
    return;
  }
  Serve(from, request, std::move(body));
}

FrameHeader TcpTransport::AnswerHeader(const FrameHeader& request) const {
  FrameHeader answer;
  answer.kind = FrameKind::kResponse;
  answer.call_id = request.call_id;
  answer.from = self_;
  answer.to = request.from;
  answer.cluster_tag = cluster_tag_;
  return answer;
}

void TcpTransport::Serve(const std::shared_ptr<Incoming>& from, const FrameHeader& request, Bytes message) {
  FrameHeader answer = AnswerHeader(request);
  if (std::string why = Refusal(request); !why.empty()) {
    refused_total_.Add();
    answer.kind = FrameKind::kRefused;
    auto refuse = [weak = std::weak_ptr(from->connection), answer,
                   body = std::make_shared<const Bytes>(std::move(why))] {
      if (const auto connection = weak.lock()) connection->Send(answer, body);
    };
    return hold_timer_ == 0 ? refuse() : held_refusals_.push_back(std::move(refuse));
  }
  requests_total_.Add();
  const TimePoint deadline = clock_->Now() + std::chrono::milliseconds(request.timeout_ms);
  handler_->OnPeerRequest({request.from, deadline, std::move(message)},
                          [weak = std::weak_ptr(from->connection), answer, underway = underway_](SharedBytes body) {
                            const auto connection = weak.lock();
                            if (connection) connection->Send(answer, FittingAnswer(std::move(body)));
                          });
}

std::string TcpTransport::Refusal(const FrameHeader& request) const {
  if (handler_ == nullptr || !self_) return "this node has not started yet";
  if (underway_ == nullptr) return kStopping;
  if (request.to && request.to != self_) {
    return fmt::format("this is node {}, not {}", ToString(self_), ToString(request.to));
  }
  return {};
}

void TcpTransport::Forget(const std::shared_ptr<Incoming>& incoming) {
  broken_total_.Add();
  incoming_.erase(incoming);
  NotifyIfLeft();
}

void TcpTransport::Flush() {
  // Callbacks of a failed write may queue more.
  while (!corked_.empty()) {
    const CorkedConnections now = std::exchange(corked_, {});
    for (const auto& connection : now) connection->Flush();
  }
}

// Call it once for each sweep. A refused sender has the time until then to read why.
bool TcpTransport::IsUseless(Incoming* incoming) const {
  const std::optional<size_t> arrived = incoming->connection->input().admitted_bytes();
  const std::optional<size_t> before = std::exchange(incoming->arrived_at_sweep, arrived);
  if (arrived && before && *arrived - *before < kArrivingBytesPerSweepMin) return true;
  return clock_->Now() - incoming->since > options_.magic_timeout && (!incoming->heard || !CheckSender(*incoming));
}

// Closes unused connections: channels without calls, channels to addresses of no known node, and clients that
// never sent a hello, stall in a long frame or are refused.
void TcpTransport::Sweep() {
  const TimePoint now = clock_->Now();
  for (auto entry = channels_.begin(); entry != channels_.end();) {
    const ChannelPtr& channel = entry->second;
    // A new connection to a site takes several long round trips, so the current one stays open.
    const bool idle =
        channel->calls() == 0 &&
        (options_.between_sites ? channel.use_count() == 1 : now - channel->last_used() > options_.idle_close);
    if (idle) channel->CloseIdle();
    // A channel that only this map refers to belongs to no node and is not in use.
    entry = idle && channel.use_count() == 1 ? channels_.erase(entry) : std::next(entry);
  }
  for (auto entry = incoming_.begin(); entry != incoming_.end();) {
    const bool useless = IsUseless(entry->get());
    if (useless) (*entry)->connection->Close();
    entry = useless ? incoming_.erase(entry) : std::next(entry);
  }
  NotifyIfLeft();
  sweep_timer_ = clock_->At(now + options_.magic_timeout, [this] { Sweep(); });
}

void TcpTransport::Drain(std::function<void()> done) {
  if (underway_ == nullptr) return;
  hold_timer_ = clock_->At(clock_->Now() + options_.hold_refusals, [this] { SendHeldRefusals(); });
  underway_->done = std::move(done);
  underway_.reset();
}

void TcpTransport::SendHeldRefusals() {
  clock_->Cancel(std::exchange(hold_timer_, 0));
  for (const auto& refuse : std::exchange(held_refusals_, {})) refuse();
}

void TcpTransport::Leave(std::function<void()> done) {
  SendHeldRefusals();
  leaving_ = true;
  on_left_ = std::move(done);
  FrameHeader refusal;
  refusal.kind = FrameKind::kRefused;
  refusal.call_id = kAllCalls;
  refusal.from = self_;
  refusal.cluster_tag = cluster_tag_;
  const auto why = std::make_shared<const Bytes>(kStopping);
  for (const auto& incoming : incoming_) incoming->connection->Send(refusal, why);
  NotifyIfLeft();
}

void TcpTransport::NotifyIfLeft() {
  if (on_left_ && incoming_.empty()) std::exchange(on_left_, nullptr)();
}

void TcpTransport::Stop() {
  if (std::exchange(stopped_, true)) return;
  clock_->Cancel(sweep_timer_);
  clock_->Cancel(hold_timer_);
  alive_.reset();
  for (const auto& [address, channel] : channels_) channel->Close();
  for (const auto& incoming : incoming_) incoming->connection->Close();
  channels_.clear();
  nodes_.clear();
  incoming_.clear();
  corked_.clear();
}

}  // namespace dynamo
