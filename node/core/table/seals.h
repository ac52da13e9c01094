// The readers of a feed that keep each change: the log, and running backups. docs/dev/recovery.md has the rules.
#pragma once

#include "node/core/consistent/view.h"
#include "node/core/table/calls.h"

namespace dynamo::table {

// Whether entries may have been lost between two versions of a partition: versions jump at each accepted loss.
constexpr bool IsAcrossLoss(consistent::Version earlier, consistent::Version later) {
  return later - earlier >= consistent::Version{1} << 31;
}

// The last key that an entry of this version can have.
inline Bytes EndOfVersion(const Layout& layout, uint32_t partition, consistent::Version version) {
  return layout.FeedEntry(partition, version, UINT64_MAX).key;
}
inline consistent::Version VersionOfEntry(std::string_view key) { return PositionInShard(key).version; }

// The bytes that wait for the slowest of these readers.
uint64_t BacklogOf(const Fence& fence, const consistent::PartitionCounters& counters);

// Rule R9. Drops the readers whose lease has ended, that lack entries after a loss, or for which more than
// `backlog_max` bytes wait. Returns whether there were any.
bool DropFailedReaders(const consistent::View& view, uint64_t backlog_max, Fence* fence);

// Changes the fence and the view's clock. The caller stores the fence.
Sealed ApplySeal(const Seal& seal, const Layout& layout, uint32_t partition, uint64_t backlog_max,
                 consistent::View* view, Fence* fence);

}  // namespace dynamo::table
