#include "node/service/quorum/forwarded_requests.h"

#include <algorithm>
#include <utility>

namespace dynamo {

ForwardedRequests::Arrival ForwardedRequests::Begin(const RequestId& id, TimePoint now, TimePoint keep_until,
                                                    Responder respond) {
  if (Repeat(id, respond)) return Arrival::kDuplicate;
  Purge(now);
  if (requests_.size() >= requests_max_) return Arrival::kFull;
  Entry& entry = requests_[id];
  entry.keep_until = keep_until;
  entry.end = awake_ + (keep_until - now) + kStretchMax;
  entry.waiting.push_back(std::move(respond));
  by_end_.insert({entry.end, id});
  return Arrival::kNew;
}

bool ForwardedRequests::Repeat(const RequestId& id, const Responder& respond) {
  const auto known = requests_.find(id);
  if (known == requests_.end()) return false;
  Entry& entry = known->second;
  if (entry.answer != nullptr) {
    respond(entry.answer);
  } else if (entry.waiting.size() < kWaitingMax && !entry.waiting.empty()) {
    entry.waiting.push_back(respond);
  }
  return true;
}

void ForwardedRequests::Finish(const RequestId& id, SharedBytes answer) {
  const auto known = requests_.find(id);
  if (known == requests_.end()) return;
  const std::vector<Responder> waiting = std::exchange(known->second.waiting, {});
  if (answer->size() <= kAnswerBytesMax) known->second.answer = answer;
  answered_.push_back(id);
  for (const Responder& respond : waiting) respond(answer);
}

void ForwardedRequests::Purge(TimePoint now) {
  awake_ += std::min(now - last_, kStretchMax);
  last_ = now;
  while (!by_end_.empty() && by_end_.begin()->first < awake_) Forget(by_end_.begin()->second);
  // New requests take precedence over answered ones, which are kept only for late duplicates.
  while (!answered_.empty() && (requests_.size() >= requests_max_ || !requests_.contains(answered_.front()))) {
    Forget(answered_.front());
    answered_.pop_front();
  }
  while (!by_end_.empty() && requests_.size() >= requests_max_ && requests_[by_end_.begin()->second].keep_until < now)
    Forget(by_end_.begin()->second);
}

void ForwardedRequests::Forget(RequestId id) {
  const auto known = requests_.find(id);
  if (known == requests_.end()) return;
  by_end_.erase({known->second.end, id});
  requests_.erase(known);
}

}  // namespace dynamo
