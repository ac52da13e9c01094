// Runs blocking calls on separate threads, without ever waiting for these threads.
//
// getaddrinfo cannot be cancelled, and takes 20 s and more if no name server answers. Neither other
// look-ups nor the end of the process wait for it.
#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "node/env/async/async.h"

namespace dynamo {

// Used on the shard's thread. Destroy it before the executor's context.
class BlockingCalls {
 public:
  static constexpr size_t kThreadsMax = 8;  // Further calls wait for a free thread.

  explicit BlockingCalls(Executor executor);
  // Drops the calls that have not started. Running calls finish in the background; their results are discarded.
  ~BlockingCalls();
  BlockingCalls(const BlockingCalls&) = delete;
  BlockingCalls& operator=(const BlockingCalls&) = delete;

  // Calls `done` on the executor with the result of `call`, which must own everything it uses.
  template <class T>
  void Run(std::function<T()> call, std::function<void(T)> done) {
    Add([call = std::move(call), done = std::move(done)]() mutable -> Done {
      return [done = std::move(done), value = std::make_shared<T>(call())] { done(std::move(*value)); };
    });
  }

  // Resolves a name to all of its addresses. kUnavailable.
  using Endpoints = std::vector<asio::ip::tcp::endpoint>;
  void LookUp(std::string host, uint16_t port, std::function<void(Result<Endpoints>)> done);

 private:
  using Done = std::function<void()>;
  using Work = std::function<Done()>;
  struct State;
  void Add(Work work);
  static void RunAll(const std::shared_ptr<State>& state);

  std::shared_ptr<State> state_;
};

}  // namespace dynamo
