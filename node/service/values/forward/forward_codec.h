// Writes that are forwarded to another coordinator, and its responses.
#pragma once

#include "node/env/handler/crdt_handler.h"
#include "node/env/handler/redis_handler.h"
#include "node/service/quorum/router.h"

namespace dynamo {

SharedBytes EncodeForward(const PutRequest& request, Forwarding forwarding);
SharedBytes EncodeForward(const DeleteRequest& request, Forwarding forwarding);
SharedBytes EncodeForward(const UpdateRequest& request, Forwarding forwarding);
SharedBytes EncodeForward(const CommandsRequest& request, Forwarding forwarding);

// kInvalidArgument, kCorrupt: malformed.
Result<PutRequest> DecodeForward(const peer::ForwardPut& message);
Result<DeleteRequest> DecodeForward(const peer::ForwardDelete& message);
Result<UpdateRequest> DecodeForward(const peer::ForwardUpdate& message);
Result<CommandsRequest> DecodeForward(const peer::ForwardCommands& message);

SharedBytes EncodeForwardReply(const Result<PutReply>& reply);
SharedBytes EncodeForwardReply(const Status& reply);
SharedBytes EncodeForwardReply(const Result<UpdateReply>& reply);
SharedBytes EncodeForwardReply(const Result<CommandsReply>& reply);

// The reply to a request that was forwarded. kCorrupt: malformed. kInternal: of another request.
Result<PutReply> DecodeForwardReply(const PutRequest& request, peer::Response response);
Status DecodeForwardReply(const DeleteRequest& request, peer::Response response);
Result<UpdateReply> DecodeForwardReply(const UpdateRequest& request, peer::Response response);
Result<CommandsReply> DecodeForwardReply(const CommandsRequest& request, peer::Response response);

}  // namespace dynamo
