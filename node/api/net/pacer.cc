#include "node/api/net/pacer.h"

#include <algorithm>
#include <boost/asio/basic_waitable_timer.hpp>
#include <utility>

#include "node/api/net/await_io.h"

namespace dynamo {

Async<bool> Pacer::AwaitTurn(Executor executor) {
  using Steady = std::chrono::steady_clock;
  const Steady::time_point now = Steady::now(), turn = std::max(now, next_);
  if (turn - now > wait_max_) co_return false;
  next_ = turn + interval_;
  if (turn == now) co_return true;
  asio::basic_waitable_timer<Steady, asio::wait_traits<Steady>, Executor> timer(executor, turn);
  static_cast<void>(co_await AwaitIo([&timer](IoHandler done) { timer.async_wait(std::move(done)); }));
  co_return true;
}

}  // namespace dynamo
