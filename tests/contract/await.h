// Awaits a coroutine in a test that runs the event loop itself.
#pragma once

#include <optional>
#include <utility>

#include "node/env/async/scope.h"

namespace dynamo {

template <class T>
Async<> KeepResultOf(Async<T> work, std::optional<T>* result) {
  result->emplace(co_await std::move(work));
}

// `run_until(done)` runs the loop until done() is true.
template <class T, class RunUntil>
T AwaitOn(Scope& scope, Async<T> work, RunUntil run_until) {
  std::optional<T> result;
  scope.Spawn(KeepResultOf(std::move(work), &result));
  run_until([&result] { return result.has_value(); });
  return std::move(*result);
}

}  // namespace dynamo
