// Async<T>, the coroutine type of all I/O. It starts when it is awaited or spawned, and stays on one thread.
//
// Rules (STYLE.md): pass parameters by value; no lambda with captures is a coroutine; re-read state after
// each co_await, because it may have changed.
//
// A request passes some twenty coroutines, of which few wait. Here one that does not wait costs a call and an
// allocation; asio::awaitable returns to a loop for each, and keeps only two frames for reuse.
#pragma once

#include <boost/asio/io_context.hpp>
#include <coroutine>
#include <exception>
#include <optional>
#include <utility>

namespace dynamo {

namespace asio = boost::asio;

// The concrete executor instead of any_io_executor: each shard has an io_context in production and in the
// simulator, and type erasure would cost time at every resumption.
using Executor = asio::io_context::executor_type;

template <class T = void>
class Async;

namespace internal {

struct Promise {
  struct Final : std::suspend_always {
    template <class P>
    std::coroutine_handle<> await_suspend(std::coroutine_handle<P> ended) const noexcept {
      return ended.promise().Finish();
    }
  };
  std::suspend_always initial_suspend() const noexcept { return {}; }
  Final final_suspend() const noexcept { return {}; }
  void unhandled_exception() {
    if (detached) std::terminate();
    failure = std::current_exception();
  }
  // Returns the coroutine that continues.
  std::coroutine_handle<> Finish() const noexcept {
    if (caller != nullptr) return caller->frame;
    if (detached) frame.destroy();
    return std::noop_coroutine();
  }

  std::coroutine_handle<> frame;
  Promise* caller = nullptr;  // Set once the caller is suspended, too.
  bool detached = false;      // It has no caller, and destroys its own frame.
  std::exception_ptr failure;
};

template <class T>
struct PromiseOf : Promise {
  Async<T> get_return_object() {
    frame = std::coroutine_handle<PromiseOf>::from_promise(*this);
    return Async<T>(this);
  }
  template <class Value = T>
  void return_value(Value&& value) {
    result.emplace(std::forward<Value>(value));
  }
  T Take() { return std::move(*result); }

  std::optional<T> result;
};

template <>
struct PromiseOf<void> : Promise {
  Async<> get_return_object();
  void return_void() const {}
  void Take() const {}
};

}  // namespace internal

// Owns the frame until it is awaited. An exception is thrown again in the caller.
template <class T>
class [[nodiscard]] Async {
 public:
  using promise_type = internal::PromiseOf<T>;

  explicit Async(promise_type* promise) : promise_(promise) {}
  Async(Async&& other) noexcept : promise_(std::exchange(other.promise_, nullptr)) {}
  Async& operator=(Async&&) = delete;
  ~Async() {
    if (promise_ != nullptr) promise_->frame.destroy();
  }

  struct Awaiter;
  Awaiter operator co_await() && { return {std::move(*this)}; }

 private:
  friend class Resumption;
  promise_type* promise_;
};

template <class T>
struct Async<T>::Awaiter {
  // Runs the coroutine as a plain call: the caller is suspended only if it is.
  bool await_ready() const {
    called.promise_->frame.resume();
    return called.promise_->frame.done();
  }
  template <class P>
  void await_suspend(std::coroutine_handle<P> caller) const noexcept {
    called.promise_->caller = &caller.promise();
  }
  T await_resume() {
    const Async ended = std::move(called);
    if (ended.promise_->failure) std::rethrow_exception(ended.promise_->failure);
    return ended.promise_->Take();
  }

  Async called;
};

inline Async<> internal::PromiseOf<void>::get_return_object() {
  frame = std::coroutine_handle<PromiseOf>::from_promise(*this);
  return Async<>(this);
}

// Owns a suspended coroutine and all its callers: it resumes them or destroys them. Do neither before they are all
// suspended, which they are in the next handler of the event loop.
class Resumption {
 public:
  Resumption() = default;
  explicit Resumption(internal::Promise* suspended) : suspended_(suspended) {}
  // Starts `work` without a caller. An exception that leaves it is a bug and ends the process.
  explicit Resumption(Async<> work) : suspended_(std::exchange(work.promise_, nullptr)) { suspended_->detached = true; }
  Resumption(Resumption&& other) noexcept : suspended_(std::exchange(other.suspended_, nullptr)) {}
  Resumption& operator=(Resumption&& other) noexcept {
    std::swap(suspended_, other.suspended_);
    return *this;
  }
  ~Resumption() {
    if (suspended_ == nullptr) return;
    while (suspended_->caller != nullptr) suspended_ = suspended_->caller;
    suspended_->frame.destroy();
  }

  explicit operator bool() const { return suspended_ != nullptr; }
  void operator()() { std::exchange(suspended_, nullptr)->frame.resume(); }

 private:
  internal::Promise* suspended_ = nullptr;
};

// `co_await Suspension{keep}` passes the Resumption of the calling coroutine to `keep`.
template <class Keep>
struct [[nodiscard]] Suspension {
  bool await_ready() const noexcept { return false; }
  template <class P>
  void await_suspend(std::coroutine_handle<P> suspended) {
    keep(Resumption(&suspended.promise()));
  }
  void await_resume() const noexcept {}

  Keep keep;
};

// Runs `work` without a caller: at once if this is a handler of the executor, otherwise in one.
void Detach(Executor executor, Async<> work);

}  // namespace dynamo
