// The thread and io_context of one shard.
#pragma once

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>
#include <functional>
#include <future>
#include <string>
#include <thread>
#include <type_traits>
#include <utility>
#include <vector>

#include "node/env/async/async.h"

namespace dynamo {

// Each wake-up handles everything that is ready and then runs the end-of-wake-up hooks. The thread sleeps only if
// the hooks made nothing ready. Requests that arrive together are thus answered by one write to each peer and one
// batch to the disk. With the hooks in the order "flush frames to peers, commit the batch", a put's messages to
// other replicas are sent before its own write, and the coroutines that the commit resumes run in the round that
// follows at once.
class ShardLoop {
 public:
  ShardLoop();
  ~ShardLoop();
  ShardLoop(const ShardLoop&) = delete;
  ShardLoop& operator=(const ShardLoop&) = delete;

  asio::io_context& io() { return io_; }
  Executor executor() { return io_.get_executor(); }

  // Call it before Start. Hooks run in the order of registration and hold up the shard while they do.
  void AtEndOfWakeUp(std::function<void()> hook) { hooks_.push_back(std::move(hook)); }

  // `name` is shown by top and gdb: at most 15 characters.
  void Start(const std::string& name);

  // Runs `work` on the loop's thread, in the order of the calls. Thread-safe.
  template <class Work>
  void Post(Work work) {
    asio::post(io_, std::move(work));
  }

  // Runs `work` on the loop's thread and returns its result. Call it from another thread, between Start and Stop.
  template <class Work>
  auto Call(Work work) -> std::invoke_result_t<Work> {
    std::packaged_task<std::invoke_result_t<Work>()> task(std::move(work));
    auto result = task.get_future();
    Post(std::move(task));
    return result.get();
  }

  // Ends the loop's thread after its current wake-up. Call it from another thread. Work that is ready but not
  // handled remains for Drain.
  void Stop();

  // Runs wake-ups on the calling thread until nothing is ready. Call it after Stop, to destroy objects in order
  // once all threads have ended.
  void Drain();

 private:
  // Maximum number of handlers per wake-up, so that constant arrivals do not delay the hooks.
  static constexpr int kHandlersMax = 1024;

  void Run();
  int RunReady();
  void RunHooks();

  asio::io_context io_{1};
  asio::executor_work_guard<Executor> work_;
  std::vector<std::function<void()>> hooks_;
  std::thread thread_;
};

}  // namespace dynamo
