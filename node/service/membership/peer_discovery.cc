#include "node/service/membership/peer_discovery.h"

#include <utility>

namespace dynamo {

Async<Result<Duration>> PeerDiscovery::Turn() {
  Duration pause = context_->config.seed_retry_min;
  // Seeds also help while a member is down: after many changes of addresses, two parts of the cluster may look for
  // each other at the old ones.
  if (context_->up_peers().empty() || (context_->misses_member() && IsSelected())) {
    co_await TryAddresses();
    pause = backoff_.Next();
  } else {
    backoff_.Reset();
  }
  if (!introduced_ && !context_->up_peers().empty()) {
    introduced_ = true;
    gossip_->WithSeveralMembers(/*introduce=*/true);
  }
  co_return context_->Jittered(pause);
}

// Only a few members resolve the seeds at a time, since that may load a shared service such as the Kubernetes API.
bool PeerDiscovery::IsSelected() {
  constexpr uint64_t kSelected = 3;
  return context_->env.random->rng().Below(context_->up_peers().size()) < kSelected;
}

// Tries the stored addresses first, because resolving the seeds may take a while.
Async<> PeerDiscovery::TryAddresses() {
  gossip_->WithAddresses(addresses_->stored());
  if (seeds_ != nullptr) {
    auto resolved = co_await seeds_->Resolve();
    if (resolved) {
      gossip_->WithAddresses(std::move(*resolved));
    } else {
      context_->env.log.Warn("seeds_not_resolved error={}", resolved.error().message);
    }
  }
  // Enough for a round trip to a live node.
  co_await context_->env.Sleep(context_->config.seed_retry_min / 2);
}

}  // namespace dynamo
