// Posts work from other threads to a shard that may be destroyed in the meantime.
#pragma once

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "node/env/async/async.h"

namespace dynamo {

// Shared between the shard, which creates and closes it, and the threads that post. While answers are expected,
// the shard's io_context does not run out of work.
class ShardMailbox : public std::enable_shared_from_this<ShardMailbox> {
 public:
  explicit ShardMailbox(Executor executor) : executor_(executor) {}

  // Call it on the shard's thread before passing work to another thread that answers with one Post.
  void KeepLoopAliveUntilPost() {
    if (expected_++ == 0) guard_.emplace(executor_);
  }

  // Runs `work` on the shard's thread unless the mailbox is closed. `bytes`: the memory that it holds. Thread-safe.
  template <class Work>
  void Post(Work work, size_t bytes = 0) {
    std::lock_guard lock(mutex_);
    if (closed_) return;
    posted_bytes_ += bytes;
    asio::post(executor_, [self = shared_from_this(), work = std::move(work), bytes]() mutable {
      if (self->closed_) return;
      if (bytes != 0) self->OnTaken(bytes);
      if (--self->expected_ == 0) self->guard_.reset();
      work();
    });
  }

  // Blocks another thread while the work that the shard has not begun holds more memory than `bytes_max`.
  void AwaitShard(size_t bytes_max) {
    std::unique_lock lock(mutex_);
    taken_.wait(lock, [&] { return closed_ || posted_bytes_ <= bytes_max; });
  }

  // Call it on the shard's thread. Posted work does not run after it.
  void Close() {
    std::lock_guard lock(mutex_);
    closed_ = true;
    guard_.reset();
    taken_.notify_all();
  }

 private:
  void OnTaken(size_t bytes) {
    std::lock_guard lock(mutex_);
    posted_bytes_ -= bytes;
    taken_.notify_all();
  }

  Executor executor_;
  std::mutex mutex_;
  std::condition_variable taken_;
  size_t posted_bytes_ = 0;  // Under mutex_.
  bool closed_ = false;      // Written by the shard's thread under mutex_, so that thread reads it without the lock.
  size_t expected_ = 0;      // Used on the shard's thread only, like the guard.
  std::optional<asio::executor_work_guard<Executor>> guard_;
};

}  // namespace dynamo
