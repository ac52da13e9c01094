#include "node/api/net/strangers.h"

namespace dynamo {

void Strangers::MakeRoom(const ConnectionLimiter& limiter, ConnectionLimiter::Need need, const Connection* newcomer) {
  using Shortage = ConnectionLimiter::Shortage;
  for (auto next = oldest_first_.begin(); next != oldest_first_.end();) {
    const Shortage shortage = limiter.ShortageFor(need);
    if (shortage == Shortage::kNone) return;
    Connection& stranger = *next++;
    const bool helps = shortage == Shortage::kPool || stranger.limiter() == &limiter;
    if (helps && &stranger != newcomer) stranger.Evict();
  }
}

}  // namespace dynamo
