// Repeats a call that its procedure turns away for the moment.
#pragma once

#include <chrono>
#include <string_view>

#include "common/base/backoff.h"
#include "node/service/consistent/groups.h"

namespace dynamo::consistent {

// A change that is sent just before its deadline would have an unknown outcome.
inline constexpr Duration kAdmittedBeforeDeadline = std::chrono::milliseconds(100);

// Runs the call by `runner->Run` until its reply is not `refusal`. Returns the refusal shortly before the call's
// deadline. All pointers outlive the coroutine.
template <class Runner>
Async<Reply> RunWhenAdmitted(const ShardEnv* env, Runner* runner, const Call* call, std::string_view refusal) {
  for (Backoff backoff(std::chrono::milliseconds(2), std::chrono::milliseconds(50));;) {
    Reply reply = co_await runner->Run(*call);
    if (!reply || *reply != refusal) co_return reply;
    const Duration pause = backoff.NextJittered(env->random->rng());
    if (env->clock->Now() + pause + kAdmittedBeforeDeadline >= call->deadline) co_return reply;
    co_await env->Sleep(pause, Phase::kLock);
  }
}

}  // namespace dynamo::consistent
