// Divides the entries of a feed among the calls to their targets (rule 7). A target must take whatever its source has
// acknowledged, so no call may reach the limit of a consistent bucket type: a large entry goes in several batches.
#pragma once

#include <map>
#include <span>

#include "node/core/table/calls.h"

namespace dynamo::table {

// Of the first change that is not delivered.
struct FeedPlace {
  size_t record = 0, change = 0;
};

struct Deliveries {
  // Of what the targets write together, unless the batch has a single change.
  static constexpr size_t kBytesMax = 2u << 20;

  std::map<uint32_t, Deliver> of_targets;  // By partition.
  size_t bytes = 0;
  FeedPlace next;
};

// An upper bound for what the targets of the entry write.
size_t BytesAtTarget(const FeedEntry& entry);

// The batch that begins at `from`, which is within the records. The batch has at most `bytes_max`, or one change.
// kCorrupt: a record is malformed.
Result<Deliveries> NextDeliveries(std::span<const Record> records, FeedPlace from, size_t bytes_max);

}  // namespace dynamo::table
