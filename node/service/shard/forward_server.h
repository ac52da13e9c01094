// Coordinates the client requests that other nodes forward to this one, each write once.
#pragma once

#include "node/env/transport.h"
#include "node/protocol/peer.pb.h"
#include "node/service/quorum/forwarded_requests.h"
#include "node/service/values/values.h"

namespace dynamo {

// A forwarded write has a number, so that a duplicated frame does not repeat it. Requests below may be any of a
// peer's; only forwarded writes are remembered.
class ForwardServer {
 public:
  // All outlive it.
  ForwardServer(ShardContext* shard, Values* values);

  // A ForwardPut, ForwardDelete, ForwardUpdate or ForwardCommands.
  void OnForward(NodeId from, TimePoint deadline, KeyPtr key, peer::Request request, Responder respond);

  // Rejects a request before it has any effect, and for good: the sender of a write then asks another node, so that
  // a duplicate which arrives when the reason is gone must not be carried out here as well.
  void Reject(NodeId from, TimePoint deadline, const peer::Request& request, const Error& why, Responder respond);
  // True: the request was rejected before, and gets the same answer.
  bool RepeatRejection(NodeId from, const peer::Request& request, const Responder& respond);

 private:
  Async<> Coordinate(KeyPtr key, peer::Request request, Origin origin, Responder respond);
  template <class Request>
  Async<> Run(Result<Request> request, KeyPtr key, Origin origin, size_t bytes, Responder respond);
  // Each sender bounds only its own requests, and all of them may have the same key.
  bool HasRoomFor(Tenant tenant, size_t bytes) const;

  ShardContext* shard_;
  Values* values_;
  ForwardedRequests requests_, rejected_;
  TenantUsage bytes_in_progress_;
};

}  // namespace dynamo
