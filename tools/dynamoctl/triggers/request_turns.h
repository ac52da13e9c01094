// Limits the requests that the lanes of all shards have under way. Lanes get their turns in the order of asking.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <list>
#include <mutex>
#include <stop_token>

namespace dynamo::ctl {

// Thread-safe.
class RequestTurns {
 public:
  explicit RequestTurns(size_t at_a_time) : free_(at_a_time) {}

  // False: after a stop, without a turn.
  bool Take(const std::stop_token& stop);
  void GiveBack();

 private:
  // Needs the mutex.
  void WakeFirst();

  std::mutex mutex_;
  size_t free_;
  std::list<std::condition_variable_any> waiting_;
};

}  // namespace dynamo::ctl
