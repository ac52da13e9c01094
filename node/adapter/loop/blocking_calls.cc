#include "node/adapter/loop/blocking_calls.h"

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <deque>
#include <mutex>
#include <optional>
#include <thread>

namespace dynamo {

// Shared with the threads.
struct BlockingCalls::State {
  std::mutex mutex;
  std::optional<Executor> executor;  // None once BlockingCalls is destroyed.
  std::deque<Work> waiting;
  size_t threads = 0;
};

BlockingCalls::BlockingCalls(Executor executor) : state_(std::make_shared<State>()) { state_->executor = executor; }

BlockingCalls::~BlockingCalls() {
  std::deque<Work> never;  // Destroyed after the lock is released.
  const std::lock_guard lock(state_->mutex);
  state_->executor.reset();
  never.swap(state_->waiting);
}

void BlockingCalls::Add(Work work) {
  const std::lock_guard lock(state_->mutex);
  state_->waiting.push_back(std::move(work));
  if (state_->threads >= kThreadsMax) return;
  std::thread([state = state_] { RunAll(state); }).detach();
  ++state_->threads;
}

// Runs calls until none is waiting.
void BlockingCalls::RunAll(const std::shared_ptr<State>& state) {
  std::unique_lock lock(state->mutex);
  while (!state->waiting.empty()) {
    Work work = std::move(state->waiting.front());
    state->waiting.pop_front();
    lock.unlock();
    Done done = work();
    work = nullptr;
    lock.lock();
    // BlockingCalls' destructor needs this lock, so the executor's context still exists.
    if (state->executor) asio::post(*state->executor, std::move(done));
  }
  --state->threads;
}

void BlockingCalls::LookUp(std::string host, uint16_t port, std::function<void(Result<Endpoints>)> done) {
  Run<Result<Endpoints>>(
      [host = std::move(host), port]() -> Result<Endpoints> {
        asio::io_context here;
        boost::system::error_code error;
        const auto found = asio::ip::tcp::resolver(here).resolve(host, std::to_string(port), error);
        if (error) return Fail(Errc::kUnavailable, error.message());
        return Endpoints(found.begin(), found.end());
      },
      std::move(done));
}

}  // namespace dynamo
