#pragma once

#include "node/env/async/async.h"
#include "node/env/async/job.h"
#include "node/env/seed_source.h"
#include "node/service/membership/gossip.h"
#include "node/service/membership/membership_context.h"
#include "node/service/membership/peer_addresses.h"

namespace dynamo {

// Starts gossip with nodes at their stored addresses and with seeds (Dynamo section 4.8.2), while no member or not
// every member is up.
class PeerDiscovery {
 public:
  // All arguments outlive this object. `seeds` may be nullptr.
  PeerDiscovery(MembershipContext* context, const PeerAddresses* addresses, Gossip* gossip, SeedSource* seeds)
      : context_(context), addresses_(addresses), gossip_(gossip), seeds_(seeds) {}

  // Runs until the shard's Scope ends.
  void Start() { job_.Wake(); }

 private:
  Async<Result<Duration>> Turn();
  bool IsSelected();
  Async<> TryAddresses();

  MembershipContext* context_;
  const PeerAddresses* addresses_;
  Gossip* gossip_;
  SeedSource* seeds_;
  bool introduced_ = false;  // To several members since the start.
  Backoff backoff_{2 * context_->config.seed_retry_min, context_->config.seed_retry_max};
  Job job_{context_->env, [this] { return Turn(); }};
};

}  // namespace dynamo
