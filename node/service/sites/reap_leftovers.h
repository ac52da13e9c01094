// Offers the other sites what a round of reaping has left at this one (rule 21 of docs/dev/sites.md). They may have
// removed it, and the cursors have passed it.
#pragma once

#include "node/core/reap/items.h"
#include "node/service/sites/gap_closer.h"

namespace dynamo {

class ReapLeftovers {
 public:
  // The pointers outlive it.
  ReapLeftovers(LocalShard* shard, SiteSenders* senders) : shard_(shard), senders_(senders) {}

  // The items of a step `prove`. From then on, any site may remove them.
  void Add(const ReapItems& items);
  // The key of a pruned vector stays, because this site may have kept other entries of it.
  void OnRemoved(const ReapItems& items);

 private:
  Async<Result<Duration>> OfferDue();

  LocalShard* shard_;
  SiteSenders* senders_;
  std::map<Bytes, TimePoint> due_;  // By storage key.
  Job job_{shard_->env, [this] { return OfferDue(); }};
};

}  // namespace dynamo
