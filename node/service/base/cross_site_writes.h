// Where the writes of one shard meet the replication between sites, which is in a higher layer.
#pragma once

#include <functional>
#include <list>
#include <map>

#include "node/core/reap/items.h"
#include "node/core/sites/queue.h"
#include "node/service/base/placed_key.h"

namespace dynamo {

struct CrossSiteWrites {
  // For a write of a shared type that was coordinated here, before it is acknowledged.
  std::function<void(const PlacedKey&, SiteQueue::Entry)> queue;
  // Other replicas may have such a write, but this node has failed to store it.
  std::function<void(const PlacedKey&)> open_gap;
  // This member has answered a round of several sites. Only owners learn the items.
  std::function<void(PartitionId, const ReapItems&)> on_reap_check;
  uint32_t undecided = 0;  // Writes that are yet to be queued.
  bool closed = false;     // The node stops.
  // Rule 8 of docs/dev/sites.md covers a write from its beginning, not only once it is queued.
  struct Unqueued {
    KeyPtr key;
    bool may_be_reaped = false;
  };
  std::list<Unqueued> unqueued;
  // When each member has last sent a write here.
  std::map<NodeId, TimePoint> last_from;
};

}  // namespace dynamo
