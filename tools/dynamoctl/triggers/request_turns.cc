#include "tools/dynamoctl/triggers/request_turns.h"

namespace dynamo::ctl {

bool RequestTurns::Take(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  const auto place = waiting_.emplace(waiting_.end());
  const bool has_turn = place->wait(lock, stop, [&] { return free_ > 0 && place == waiting_.begin(); });
  waiting_.erase(place);
  if (has_turn) --free_;
  WakeFirst();
  return has_turn;
}

void RequestTurns::GiveBack() {
  const std::lock_guard lock(mutex_);
  ++free_;
  WakeFirst();
}

void RequestTurns::WakeFirst() {
  if (free_ > 0 && !waiting_.empty()) waiting_.front().notify_one();
}

}  // namespace dynamo::ctl
