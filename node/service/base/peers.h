// Sends requests to other nodes and tracks latency and liveness from their responses.
#pragma once

#include <functional>
#include <utility>

#include "node/core/reap/generation.h"
#include "node/protocol/peer.pb.h"
#include "node/service/base/peer_latency.h"
#include "node/service/base/shard_context.h"
#include "node/service/base/typed_call.h"

namespace dynamo {

class Peers {
 public:
  // Called once, or never if the shard is killed first. An error comes from the transport
  // or from the peer.
  using Reply = std::function<void(Result<peer::Response>)>;

  explicit Peers(ShardContext* shard) : shard_(shard) {}

  // A request that may have responses of several types, such as a write to a replica.
  void Call(NodeId to, SharedBytes body, TimePoint deadline, Reply reply);
  Async<Result<peer::Response>> Ask(NodeId to, SharedBytes body, TimePoint deadline);

  // A request that has one type of response. `request` is its message, or its RequestBody. Errors as for Reply;
  // kInternal: the peer sent a response of another type.
  template <class Response, class Request>
  Async<Result<Response>> Call(NodeId to, Request request, TimePoint deadline) {
    return Await<Response>(Ask(to, RequestBody(std::move(request)), deadline));
  }
  template <class Response, class Request>
  void Call(NodeId to, Request request, TimePoint deadline, std::function<void(Result<Response>)> reply) {
    Call(to, RequestBody(std::move(request)), deadline, [reply = std::move(reply)](Result<peer::Response> response) {
      reply(ResponseAs<Response>(std::move(response)));
    });
  }

  const PeerLatency& latency() const { return latency_; }

  // Called when a peer that was marked down responds. The transport itself reports peers that
  // are unreachable; a failed request proves nothing, since this node may be overloaded.
  void OnAlive(std::function<void(NodeId)> listener) { alive_ = std::move(listener); }
  // Called when a peer refused data that was read before its current reap generation.
  void OnStale(std::function<void(PartitionId, ReapGeneration)> listener) { stale_ = std::move(listener); }

 private:
  template <class Response>
  static Async<Result<Response>> Await(Async<Result<peer::Response>> asked) {
    Result<peer::Response> response = co_await std::move(asked);
    co_return ResponseAs<Response>(std::move(response));
  }
  void Record(NodeId peer, Duration latency, const Result<peer::Response>& response);

  ShardContext* shard_;
  PeerLatency latency_;
  std::function<void(NodeId)> alive_;
  std::function<void(PartitionId, ReapGeneration)> stale_;
};

}  // namespace dynamo
