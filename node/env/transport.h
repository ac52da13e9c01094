// The transport port: messages between nodes. Each shard of a node has an instance.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "common/base/bytes.h"
#include "common/base/ids.h"
#include "common/base/result.h"
#include "common/base/time.h"

namespace dynamo {

// An encoded message body (protocol/messages.h), encoded once and shared between all receivers.
using SharedBytes = std::shared_ptr<const Bytes>;

// Called once, or never if the shard is killed first. Errors:
//  kUnavailable  the request was certainly not processed: unknown address, connection refused, not sent, or
//                another node has that address;
//  kTimeout      no answer by the deadline, no memory for it, or the connection broke after the request was sent:
//                it may have been processed.
using ReplyCallback = std::function<void(Result<Bytes>)>;

// Answers an incoming request, at most once, at any later time, on the shard that received it. Without an answer
// the caller runs into its deadline. Only requests that had no effect may be left unanswered, because a
// stopping node reports them as not processed.
using Responder = std::function<void(SharedBytes)>;

struct PeerRequest {
  NodeId from;
  TimePoint deadline;  // On this node's clock.
  Bytes body;
};

class PeerHandler {
 public:
  virtual ~PeerHandler() = default;
  // Called on the shard's thread, in the order in which the peer sent the requests.
  virtual void OnPeerRequest(PeerRequest request, Responder respond) = 0;
  // The connection to the peer broke or could not be established. Used by the failure detector.
  virtual void OnPeerUnreachable(NodeId peer) = 0;
  // An error: all requests of that peer are refused with it, so the transport need not keep them or the connection.
  virtual Status CheckSender(NodeId /*peer*/) const { return {}; }
};

class Transport {
 public:
  virtual ~Transport() = default;

  // Call it before the first message. The handler must outlive the transport.
  virtual void SetHandler(PeerHandler* handler) = 0;

  // Sets this node's id, which is sent with every message. Call it before the first message.
  virtual void SetSelf(NodeId self) = 0;

  // Sets this node's cluster; none before it has joined one. Messages from other clusters are dropped and counted.
  virtual void SetCluster(ClusterId cluster) = 0;

  // Sets or replaces the address of a node, "host:port".
  virtual void SetAddress(NodeId node, std::string address) = 0;

  // Sends a request to another node. `reply` is never called before Call returns.
  virtual void Call(NodeId to, SharedBytes body, TimePoint deadline, ReplyCallback reply) = 0;

  // Sends a request to the node at an address, whatever its cluster: for seeds and for creating a cluster.
  virtual void CallAddress(std::string address, SharedBytes body, TimePoint deadline, ReplyCallback reply) = 0;
};

}  // namespace dynamo
