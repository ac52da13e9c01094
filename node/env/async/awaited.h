// Results that a coroutine waits for, and may give up: of callbacks, of other shards, of work that may never end.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "node/env/clock.h"

namespace dynamo {

// Copies share the result, so a copy may get it after the one waiting coroutine has gone on.
template <class T>
class Awaited {
 public:
  explicit Awaited(Scope* scope) : state_(std::make_shared<State>(scope, Event(*scope))) {}

  // Sets the result. A copy is thus a callback.
  void operator()(T result) const {
    state_->result.emplace(std::move(result));
    state_->arrived.Set();
  }
  Async<> Wait() const { return state_->arrived.Wait(); }
  // False: the deadline came first. The caller may wait again.
  Async<bool> WaitUntil(Clock* clock, TimePoint deadline) const {
    if (!state_->result) state_->arrived = Event(*state_->scope);
    co_await dynamo::WaitUntil(state_->arrived, *clock, deadline);
    co_return state_->result.has_value();
  }
  // After the result has arrived.
  T Take() const { return std::move(*state_->result); }

 private:
  struct State {
    Scope* scope;
    Event arrived;
    std::optional<T> result = {};
  };
  std::shared_ptr<State> state_;
};

template <class T>
Async<> PassResult(Async<T> work, Awaited<T> to) {
  to(co_await std::move(work));
}

// Returns the result; nullopt as soon as `gives_up` says so, which is asked every second. The work then goes on: what
// it uses must outlive it, or belong to it.
template <class T>
Async<std::optional<T>> AwaitUnless(Scope* scope, Clock* clock, Async<T> work, std::function<bool()> gives_up) {
  const Awaited<T> result(scope);
  scope->Spawn(PassResult(std::move(work), result));
  while (!co_await result.WaitUntil(clock, clock->Now() + std::chrono::seconds(1))) {
    if (gives_up()) co_return std::nullopt;
  }
  co_return result.Take();
}

}  // namespace dynamo
