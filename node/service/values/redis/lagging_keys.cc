#include "node/service/values/redis/lagging_keys.h"

namespace dynamo {

void LaggingKeys::Add(const Hash128& position, TimePoint now) {
  while (!until_.empty() && (until_.size() >= kKeysMax || !Has(oldest_first_.front(), now))) {
    until_.erase(oldest_first_.front());
    oldest_first_.pop_front();
  }
  if (until_.emplace(position, now + kKept).second) oldest_first_.push_back(position);
}

bool LaggingKeys::Has(const Hash128& position, TimePoint now) const {
  const auto found = until_.find(position);
  return found != until_.end() && now < found->second;
}

}  // namespace dynamo
