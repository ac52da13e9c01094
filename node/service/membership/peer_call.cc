#include "node/service/membership/peer_call.h"

#include <utility>

#include "node/env/async/task_group.h"
#include "node/protocol/messages.h"

namespace dynamo {

Result<peer::Response> ParseReply(const Result<Bytes>& reply) {
  if (!reply) return Fail(reply.error());
  return ParseResponse(*reply);
}

// The callback refers to the coroutine's frame. That is safe: the coroutine waits for it, and after a shard is killed
// it is not called.
Async<Result<peer::Response>> Ask(ShardEnv env, PeerTarget target, SharedBytes body, TimePoint deadline) {
  Event done(*env.scope);
  Result<peer::Response> answer;
  const ReplyCallback reply = [&done, &answer](const Result<Bytes>& bytes) {
    answer = ParseReply(bytes);
    done.Set();
  };
  if (const auto* node = std::get_if<NodeId>(&target)) {
    env.transport->Call(*node, std::move(body), deadline, reply);
  } else {
    env.transport->CallAddress(std::get<std::string>(target), std::move(body), deadline, reply);
  }
  co_await done.Wait();
  co_return answer;
}

Async<std::vector<Result<peer::Response>>> AskAll(ShardEnv env, std::vector<std::string> addresses, SharedBytes body,
                                                  TimePoint deadline) {
  std::vector<Async<Result<peer::Response>>> calls;
  calls.reserve(addresses.size());
  for (std::string& address : addresses) calls.push_back(Ask(env, std::move(address), body, deadline));
  co_return co_await AwaitAll(env.scope, std::move(calls));
}

}  // namespace dynamo
