// Stores what another site has sent at the owners of its keys. What arrives is never sent on (rule 1).
#pragma once

#include "node/service/replica/batched_merge.h"
#include "node/service/sites/calls.h"

namespace dynamo {

class SiteReceiver {
 public:
  struct Arrival {
    KeyPtr key;  // Of this shard.
    peer::SiteObject object;
    uint32_t place = 0;  // In its message.
  };
  // Called if the site needs a later proof of a partition than this node has.
  using Suspect = std::function<void(const std::string& site, PartitionId partition, uint64_t needed)>;

  SiteReceiver(LocalShard* shard, Suspect suspect) : shard_(shard), suspect_(std::move(suspect)) {}

  // Rule 2. Returns the objects that are not on a majority of N disks, or that a pending owner may miss.
  Async<Result<peer::SiteLacks>> Store(std::string site, std::vector<Arrival> arrivals);

 private:
  struct Delivery {
    SentObject sent;
    uint32_t place = 0;
    std::vector<NodeId> owners, pending;
    std::map<NodeId, Error> failed = {};
  };

  Status Admit(const std::string& site, const Arrival& arrival) const;
  Async<> SendTo(NodeId node, std::vector<Delivery*> deliveries);
  Async<> Deliver(std::vector<Delivery> deliveries, peer::SiteLacks* lacks);
  Async<Status> KeepHints(const Delivery* delivery);

  LocalShard* shard_;
  Suspect suspect_;
  // Many operations on one key come in turns, so that clients find room among the key's waiting writers.
  Mutex turns_{shard_->env.scope, shard_->config->key_waiters_max};
};

}  // namespace dynamo
