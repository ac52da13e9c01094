// Typed requests between nodes. The asking node calls
//   const Result<peer::TransferChunk> chunk = co_await peers.Call<peer::TransferChunk>(node, get, deadline);
// with a peer::TransferGet (Peers, peers.h). At the other node PeerHandlers gives the message to the class that
// registered for it. Messages are the fields of the oneofs in peer.proto, which decides the wire format.
#pragma once

#include <functional>
#include <map>
#include <utility>

#include "common/base/check.h"
#include "node/env/async/async.h"
#include "node/env/transport.h"
#include "node/protocol/messages.h"
#include "node/protocol/peer.pb.h"

namespace dynamo {

// Moves a message into the oneof of a peer::Request or a peer::Response.
void Wrap(google::protobuf::Message* message, google::protobuf::Message* envelope);
// Moves it out again. kInternal: the envelope holds a message of another type.
Status Unwrap(google::protobuf::Message* envelope, google::protobuf::Message* message);

// The body of a request, encoded once for all the nodes it goes to.
inline SharedBytes RequestBody(SharedBytes encoded) { return encoded; }
template <class Request>
SharedBytes RequestBody(Request message) {
  peer::Request request;
  Wrap(&message, &request);
  return EncodeRequest(request);
}

// kInternal: the peer sent a response of another type.
template <class Response>
Result<Response> ResponseAs(Result<peer::Response> response) {
  if (!response) return Fail(std::move(response.error()));
  Response message;
  if (Status expected = Unwrap(&*response, &message); !expected) return Fail(std::move(expected.error()));
  return message;
}

// Answers one request with its response or with an error: once, at any later time.
template <class Response>
class PeerReply {
 public:
  explicit PeerReply(Responder respond) : respond_(std::move(respond)) {}

  void operator()(Result<Response> response) const {
    if (!response) return respond_(EncodeFailure(response.error()));
    peer::Response wrapped;
    Wrap(&*response, &wrapped);
    respond_(EncodeResponse(wrapped));
  }

 private:
  Responder respond_;
};

// Replies with the result of `work`, for Scope::Spawn.
template <class Response>
Async<> ReplyWith(PeerReply<Response> reply, Async<Result<Response>> work) {
  Result<Response> response = co_await std::move(work);
  reply(std::move(response));
}

// Which methods of one shard's classes answer which requests.
class PeerHandlers {
 public:
  // `handler` outlives the last call of Handle.
  template <class Handler, class Request, class Response>
  void Add(Handler* handler, void (Handler::*method)(NodeId from, Request request, PeerReply<Response> reply)) {
    methods_[KindOf(*Request::descriptor())] = [handler, method](NodeId from, peer::Request* request,
                                                                 Responder respond) {
      Request message;
      DYNAMO_CHECK(Unwrap(request, &message).has_value());  // The method was found by the message's kind.
      (handler->*method)(from, std::move(message), PeerReply<Response>(std::move(respond)));
    };
  }

  // The replica range that the request is about; nullptr: it is not about a partition.
  static const peer::RangeId* RangeOf(const peer::Request& request);

  bool Has(const peer::Request& request) const { return methods_.contains(request.kind_case()); }
  // kUnsupported, to the peer: no method is registered for the request.
  void Handle(NodeId from, peer::Request request, Responder respond) const;

 private:
  // The request's field number in peer::Request.
  static int KindOf(const google::protobuf::Descriptor& request);

  std::map<int, std::function<void(NodeId, peer::Request*, Responder)>> methods_;
};

}  // namespace dynamo
