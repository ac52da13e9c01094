#include "node/service/base/peers.h"

#include <memory>
#include <optional>
#include <utility>

#include "node/env/async/awaited.h"
#include "node/protocol/messages.h"

namespace dynamo {

void Peers::Call(NodeId to, SharedBytes body, TimePoint deadline, Reply reply) {
  const TimePoint sent = shard_->Now();
  shard_->env.transport->Call(
      to, std::move(body), deadline, [this, to, sent, reply = std::move(reply)](Result<Bytes> answer) {
        Result<peer::Response> response = answer ? ParseResponse(*answer) : Fail(std::move(answer.error()));
        Record(to, shard_->Now() - sent, response);
        if (response && response->has_stale_generation() && stale_) {
          stale_(response->stale_generation().partition(), response->stale_generation().reap_generation());
        }
        reply(std::move(response));
      });
}

void Peers::Record(NodeId peer, Duration latency, const Result<peer::Response>& response) {
  // Only reads measure the distance to a peer: writes wait for its disk, forwards for a quorum.
  const bool read = response && (response->has_replica_state() || response->has_copies());
  const bool late = !response && response.error().code == Errc::kTimeout;
  if (read || late) latency_.Record(peer, latency, shard_->Now());
  if (response && alive_ && !shard_->IsUp(peer)) alive_(peer);
}

Async<Result<peer::Response>> Peers::Ask(NodeId to, SharedBytes body, TimePoint deadline) {
  const Awaited<Result<peer::Response>> response(shard_->env.scope);
  Call(to, std::move(body), deadline, response);
  co_await response.Wait();
  co_return response.Take();
}

}  // namespace dynamo
