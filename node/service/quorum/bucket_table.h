// Properties that clients set for single buckets and for types. Gossip spreads them to all nodes; the latest change of
// each wins.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "common/base/ids.h"
#include "node/core/topology/topology.h"
#include "node/core/version/hybrid_clock.h"
#include "node/env/handler/request_handler.h"
#include "node/service/membership/gossiped_state.h"

namespace dynamo {

struct BucketOverride {
  BucketPropertiesChange set;
  uint64_t timestamp = 0;
  NodeId by;  // Breaks ties between equal timestamps.
};
// By type and bucket. An empty bucket is the type itself, whose properties are the defaults of its buckets.
using BucketMap = std::map<std::pair<std::string, std::string>, BucketOverride>;

// Of where and how allow_mult is set. 0: nowhere.
uint64_t HashOfAllowMult(const BucketMap& overrides);
// Riak's defaults, the type's N and conflict policy, and the properties set for the type, then those for the bucket.
BucketProperties PropertiesOf(const BucketType& type, const BucketMap& overrides, const std::string& type_name,
                              const std::string& bucket);
// Whether objects in the bucket may have siblings of which reads show only the latest. Under last-writer-wins they have
// none, unless the bucket once had other properties. `buckets_max`: of the table.
bool HidesSiblings(const BucketType& type, const BucketMap& overrides, size_t buckets_max, const ObjectKey& key);
// Whether no property is set.
bool IsEmpty(const BucketPropertiesChange& change);
// Applies what `change` sets.
void Apply(const BucketPropertiesChange& change, BucketProperties* properties);

class BucketTable : public GossipedState {
 public:
  explicit BucketTable(size_t buckets_max, Duration clock_ahead_max = HybridClock::kAheadMax)
      : buckets_max_(buckets_max), clock_(0, clock_ahead_max) {}

  // Called with every new map, which is immutable.
  void OnChange(std::function<void(std::shared_ptr<const BucketMap>)> listener) { listener_ = std::move(listener); }

  // kTooLarge: `buckets_max` buckets have properties of their own already.
  Status Set(const std::string& type, const std::string& bucket, const BucketPropertiesChange& change, NodeId by,
             WallMicros now);

  // What the other members need to merge the last change of this bucket.
  Bytes Encode(const std::string& type, const std::string& bucket) const;

  Hash128 hash() const override { return hash_; }
  Bytes Encode() const override;
  Status Merge(std::string_view encoded, WallMicros now) override;

 private:
  void Publish(BucketMap map);

  size_t buckets_max_;
  std::shared_ptr<const BucketMap> map_ = std::make_shared<BucketMap>();
  Hash128 hash_;
  HybridClock clock_;
  std::function<void(std::shared_ptr<const BucketMap>)> listener_;
};

}  // namespace dynamo
