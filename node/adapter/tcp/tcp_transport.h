// The Transport port over TCP: one multiplexed, pipelined connection to each peer, made on demand, and the
// connections that peers make to this node.
//
// A connection carries requests in one direction and their answers in the other. All frames of one wake-up are
// written together by Flush.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "common/base/log.h"
#include "common/base/metrics.h"
#include "node/adapter/tcp/tcp_channel.h"
#include "node/env/transport.h"

namespace dynamo {

struct TcpTransportOptions {
  TcpChannelOptions channel;
  Duration idle_close{60'000'000};     // Connections without a call for this long are closed.
  Duration magic_timeout{5'000'000};   // Time limit for a client's hello, and for further bytes of a long frame.
  uint32_t connections_in_max = 4096;  // Further connections are closed at once.
  size_t handshakes_max = 4096;        // Connections without a hello. A further one closes the oldest.
  // For requests above FrameBuffer::kMinimum while they arrive. Those that get no memory are answered with kOverloaded.
  MemoryShare arriving_memory{SIZE_MAX};
  Duration hold_refusals{200'000};  // See Drain. Shorter than a probe's timeout.
  // The ids are those of sites, whose addresses lead to any of their nodes; see ShardEnv::to_sites.
  bool between_sites = false;
};

// Each shard has its own, used on its thread. `clock` and `metrics` must outlive it.
class TcpTransport : public Transport {
 public:
  TcpTransport(Executor executor, Clock* clock, Metrics* metrics, Logger log, TcpTransportOptions options = {});
  ~TcpTransport() override;

  void SetHandler(PeerHandler* handler) override { handler_ = handler; }
  void SetSelf(NodeId self) override { self_ = self; }
  void SetCluster(ClusterId cluster) override;
  void SetAddress(NodeId node, std::string address) override;
  void Call(NodeId to, SharedBytes body, TimePoint deadline, ReplyCallback reply) override;
  void CallAddress(std::string address, SharedBytes body, TimePoint deadline, ReplyCallback reply) override;

  // Takes ownership of the descriptor of a connection that a peer made. Its requests are rejected until the handler
  // and this node's id are set.
  void Adopt(int descriptor, bool ipv6);

  // The connections that have sent no hello yet.
  size_t handshakes() const;

  // Call it at the end of every wake-up.
  void Flush();

  // Rejects new requests, so that peers use other nodes. Calls `done`, once and on any shard's thread, when all
  // running requests have been answered. Outgoing calls still work. The rejections wait for Leave, up to
  // `hold_refusals`: a peer that gets one lets another owner run Redis commands, beside those that still run here.
  void Drain(std::function<void()> done);

  // Call it after Drain. Tells the peers that their unanswered requests were not processed, so that closing the
  // connections loses nothing. Calls `done`, once, when all peers have disconnected. New connections are closed.
  void Leave(std::function<void()> done);

  // Closes everything. No callback runs after it, and calls stay unanswered.
  void Stop();

 private:
  struct Incoming;
  // Shared by all running requests and, until Drain, by the transport.
  struct Underway {
    std::function<void()> done;
    ~Underway() {
      if (done) done();
    }
  };
  using ChannelPtr = std::shared_ptr<TcpChannel>;

  ChannelPtr ChannelTo(const std::string& address, NodeId only_to = {});
  FrameHeader RequestHeader(NodeId to) const;
  void OnUnreachable(const TcpChannel& channel, const Error& error);
  Counter& AcceptedTotal(uint8_t version);
  void OnFrame(const std::shared_ptr<Incoming>& from, const FrameHeader& request, Bytes body);
  std::optional<FrameBuffer::Memory> Admit(Incoming* from, const FrameHeader& request, size_t bytes);
  void Serve(const std::shared_ptr<Incoming>& from, const FrameHeader& request, Bytes message);
  FrameHeader AnswerHeader(const FrameHeader& request) const;
  Status CheckSender(const Incoming& from) const;
  bool IsUseless(Incoming* incoming) const;
  void CloseOldestHandshake();
  // Returns why the request is rejected; empty if it is accepted.
  std::string Refusal(const FrameHeader& request) const;
  void SendHeldRefusals();
  void Forget(const std::shared_ptr<Incoming>& incoming);
  void NotifyIfLeft();
  void Sweep();

  Executor executor_;
  Clock* clock_;
  Metrics* metrics_;
  Logger log_;
  TcpTransportOptions options_;
  BlockingCalls lookups_;
  PeerHandler* handler_ = nullptr;
  NodeId self_;
  uint64_t cluster_tag_ = 0;
  uint64_t site_channels_ = 0;
  std::map<std::string, ChannelPtr> channels_;  // By address.
  std::map<NodeId, ChannelPtr> nodes_;
  std::set<std::shared_ptr<Incoming>> incoming_;
  CorkedConnections corked_;
  TimerId sweep_timer_ = 0;
  TimePoint next_version_warning_ = TimePoint::min();
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);         // Detects callbacks that outlive this object.
  std::shared_ptr<Underway> underway_ = std::make_shared<Underway>();  // nullptr while draining.
  TimerId hold_timer_ = 0;                                             // Set while refusals wait.
  std::vector<std::function<void()>> held_refusals_;
  bool leaving_ = false;
  std::function<void()> on_left_;  // Set by Leave until it is called.
  bool stopped_ = false;

  Counter& calls_total_;
  Counter& requests_total_;
  Counter& other_cluster_total_;
  Counter& refused_total_;
  Counter& shed_total_;
  Counter& malformed_total_;
  Counter& broken_total_;
};

}  // namespace dynamo
