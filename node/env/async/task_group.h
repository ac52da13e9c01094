// Coroutines that run at the same time, and are waited for together.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "node/env/async/scope.h"

namespace dynamo {

// Used by one coroutine. The tasks may outlive it.
class TaskGroup {
 public:
  explicit TaskGroup(Scope* scope) : state_(std::make_shared<State>(scope)) {}

  void Spawn(Async<> task) {
    ++state_->running;
    state_->scope->Spawn(Run(state_, std::move(task)));
  }
  // Resumes when fewer than `limit` tasks are running.
  Async<> WaitBelow(size_t limit) { return WaitBelow(state_, limit); }
  Async<> WaitAll() { return WaitBelow(state_, 1); }

 private:
  struct State {
    explicit State(Scope* given) : scope(given), ended(*given) {}
    Scope* scope;
    size_t running = 0;
    Event ended;  // Since the last look.
  };

  static Async<> Run(std::shared_ptr<State> state, Async<> task) {
    co_await std::move(task);
    --state->running;
    state->ended.Set();
  }
  static Async<> WaitBelow(std::shared_ptr<State> state, size_t limit) {
    while (state->running >= limit) {
      state->ended = Event(*state->scope);
      co_await state->ended.Wait();
    }
  }

  std::shared_ptr<State> state_;
};

namespace internal {

template <class T>
Async<> KeepResult(std::shared_ptr<std::vector<std::optional<T>>> results, size_t index, Async<T> work) {
  (*results)[index] = co_await std::move(work);
}

}  // namespace internal

// Runs all at the same time. Returns the results in the order of `work`.
template <class T>
Async<std::vector<T>> AwaitAll(Scope* scope, std::vector<Async<T>> work) {
  const auto kept = std::make_shared<std::vector<std::optional<T>>>(work.size());
  TaskGroup tasks(scope);
  for (size_t i = 0; i < work.size(); ++i) tasks.Spawn(internal::KeepResult<T>(kept, i, std::move(work[i])));
  co_await tasks.WaitAll();
  std::vector<T> results;
  results.reserve(kept->size());
  for (std::optional<T>& result : *kept) results.push_back(std::move(*result));
  co_return results;
}

}  // namespace dynamo
