// Requests to other nodes from coroutines, for membership and consensus.
#pragma once

#include <string>
#include <variant>
#include <vector>

#include "common/base/ids.h"
#include "common/base/result.h"
#include "node/env/async/async.h"
#include "node/env/shard_env.h"
#include "node/protocol/peer.pb.h"

namespace dynamo {

// A known node, or the node that listens at an address.
using PeerTarget = std::variant<NodeId, std::string>;

Result<peer::Response> ParseReply(const Result<Bytes>& reply);

// Returns the error of the transport, or the one that the peer answered with.
Async<Result<peer::Response>> Ask(ShardEnv env, PeerTarget target, SharedBytes body, TimePoint deadline);

// Sends the request to all addresses at the same time. The results are in the order of the addresses.
Async<std::vector<Result<peer::Response>>> AskAll(ShardEnv env, std::vector<std::string> addresses, SharedBytes body,
                                                  TimePoint deadline);

}  // namespace dynamo
