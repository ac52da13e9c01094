#include "node/service/membership/peer_call.h"

#include <utility>

#include "node/env/async/awaited.h"
#include "node/env/async/task_group.h"
#include "node/protocol/messages.h"

namespace dynamo {

Result<peer::Response> ParseReply(const Result<Bytes>& reply) {
  if (!reply) return Fail(reply.error());
  return ParseResponse(*reply);
}

Async<Result<peer::Response>> Ask(ShardEnv env, PeerTarget target, SharedBytes body, TimePoint deadline) {
  const Awaited<Result<Bytes>> reply(env.scope);
  if (const auto* node = std::get_if<NodeId>(&target)) {
    env.transport->Call(*node, std::move(body), deadline, reply);
  } else {
    env.transport->CallAddress(std::get<std::string>(target), std::move(body), deadline, reply);
  }
  co_await reply.Wait();
  co_return ParseReply(reply.Take());
}

Async<std::vector<Result<peer::Response>>> AskAll(ShardEnv env, std::vector<std::string> addresses, SharedBytes body,
                                                  TimePoint deadline) {
  std::vector<Async<Result<peer::Response>>> calls;
  calls.reserve(addresses.size());
  for (std::string& address : addresses) calls.push_back(Ask(env, std::move(address), body, deadline));
  co_return co_await AwaitAll(env.scope, std::move(calls));
}

}  // namespace dynamo
