// A value for each partition, for what every request looks up: a map would miss the processor's cache at each level.
#pragma once

#include <deque>

#include "common/base/check.h"
#include "node/core/ring/token_map.h"

namespace dynamo {

// All values begin as T{}. References stay valid.
template <class T>
class ByPartition {
 public:
  T Of(PartitionId partition) const { return partition < values_.size() ? values_[partition] : T{}; }
  T& operator[](PartitionId partition) {
    DYNAMO_CHECK(partition < kPartitionsMax);
    if (partition >= values_.size()) values_.resize(partition + 1);
    return values_[partition];
  }

 private:
  std::deque<T> values_;
};

}  // namespace dynamo
