#include "node/service/base/range_scan.h"

#include <algorithm>
#include <utility>

#include "node/core/ring/token_map.h"
#include "node/core/version/object_key.h"

namespace dynamo {

bool IsFull(const std::vector<KeyValue>& items, size_t max_items, size_t max_bytes) {
  return items.size() >= max_items || BytesOf(items) >= max_bytes;
}

Bytes RangeScan::EndOfStep() const {
  const Hash128 position = PositionOfStorageKey(range_.begin);
  const LeafIndex first = LeafOf(position, partitions_);
  const LeafIndex last = std::min(first + step_, kTreeLeaves) - 1;
  Bytes end = LeafKeyRange(PartitionOf(position, partitions_), partitions_, first, last).end;
  const bool beyond = !range_.end.empty() && (end.empty() || range_.end < end);
  return beyond ? range_.end : end;
}

void RangeScan::GoOnFrom(Bytes begin) {
  at_end_ = begin == range_.end;
  range_.begin = std::move(begin);
}

Async<Result<std::vector<KeyValue>>> RangeScan::Next(size_t max_items, size_t max_bytes) {
  while (!at_end_) {
    Bytes end = EndOfStep();
    auto page = co_await storage_->Scan(family_, range_.begin, end, max_items, max_bytes);
    if (!page && page.error().code == Errc::kCorrupt) {
      if (step_ == 1) {
        unreadable_.push_back(LeafOfStorageKey(range_.begin, partitions_));
        GoOnFrom(std::move(end));
      }
      step_ = std::max<LeafIndex>(step_ / 2, 1);
      continue;
    }
    if (!page) co_return Fail(std::move(page.error()));
    step_ = std::min(2 * step_, kTreeLeaves);
    const bool full = !page->empty() && IsFull(*page, max_items, max_bytes);
    GoOnFrom(full ? page->back().key + '\0' : std::move(end));
    if (!page->empty()) co_return page;
  }
  co_return std::vector<KeyValue>{};
}

}  // namespace dynamo
