// Waits for work that may never end: for another node or a file server that answers no more.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "node/env/async/scope.h"
#include "node/env/clock.h"

namespace dynamo {
namespace internal {

template <class T>
struct Awaited {
  explicit Awaited(Scope* scope) : done(*scope) {}
  std::optional<T> result;
  Event done;
};

template <class T>
Async<> KeepAwaited(std::shared_ptr<Awaited<T>> awaited, Async<T> work) {
  awaited->result.emplace(co_await std::move(work));
  awaited->done.Set();
}

}  // namespace internal

// Returns the result; nullopt as soon as `gives_up` says so, which is asked every second. The work then goes on: what
// it uses must outlive it, or belong to it.
template <class T>
Async<std::optional<T>> AwaitUnless(Scope* scope, Clock* clock, Async<T> work, std::function<bool()> gives_up) {
  constexpr Duration kAskEvery{1'000'000};
  const auto awaited = std::make_shared<internal::Awaited<T>>(scope);
  scope->Spawn(internal::KeepAwaited<T>(awaited, std::move(work)));
  while (!awaited->result) {
    awaited->done = Event(*scope);
    co_await WaitUntil(awaited->done, *clock, clock->Now() + kAskEvery);
    if (!awaited->result && gives_up()) co_return std::nullopt;
  }
  co_return std::move(awaited->result);
}

}  // namespace dynamo
