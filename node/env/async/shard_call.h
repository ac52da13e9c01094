// Calls to another shard that the caller can await.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "node/env/shard_env.h"

namespace dynamo {

// A shard responds by the deadline of its work. After this time on top it counts as hanging.
inline constexpr Duration kShardGrace{500'000};

// Creates the coroutine. Called on the other shard's thread, so that the frame is created and destroyed there.
template <class T>
using ShardWork = std::function<Async<T>()>;

namespace internal {

// Accessed on the calling shard only; the other shard just returns the pointer.
template <class T>
struct ShardAnswer {
  explicit ShardAnswer(Scope& scope) : done(scope) {}
  Event done;
  std::optional<T> value;
};

template <class T>
Async<> RunAndPostBack(ShardLink* link, ShardIndex back, std::shared_ptr<ShardAnswer<T>> answer, ShardWork<T> work) {
  auto value = std::make_shared<T>(co_await work());
  link->Post(back, [answer = std::move(answer), value = std::move(value)] {
    answer->value = std::move(*value);
    answer->done.Set();
  });
}

}  // namespace internal

// Runs `work` on the shard whose ports are `there` and returns its result here. T is a Result; it is kTimeout if
// the other shard has not answered by `deadline`. `there` is only accessed on its own thread.
template <class T>
Async<T> CallShard(const ShardEnv& here, const ShardEnv& there, ShardIndex index, TimePoint deadline,
                   ShardWork<T> work) {
  auto answer = std::make_shared<internal::ShardAnswer<T>>(*here.scope);
  here.link->Post(index, [answer, back = here.link->self(), env = &there, work = std::move(work)]() mutable {
    env->scope->Spawn(internal::RunAndPostBack<T>(env->link, back, std::move(answer), std::move(work)));
  });
  if (!co_await WaitUntil(answer->done, *here.clock, deadline)) {
    co_return Fail({Errc::kTimeout, "another shard of this node did not answer", Effect::kPossible});
  }
  co_return std::move(*answer->value);
}

}  // namespace dynamo
