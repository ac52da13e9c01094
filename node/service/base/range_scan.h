// Scans the key range of one partition page by page. Corrupt data does not end the scan: leaves
// of the Merkle tree that the storage cannot read are skipped and counted.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "common/base/prefix.h"
#include "node/core/antientropy/leaf_range.h"
#include "node/env/storage.h"

namespace dynamo {

// Whether Storage::Scan stopped at a limit, and not at the end of the range.
bool IsFull(const std::vector<KeyValue>& items, size_t max_items, size_t max_bytes);

class RangeScan {
 public:
  // `storage` outlives this object. The keys must begin with their position, as those of
  // objects and hints do.
  RangeScan(StorageScanner* storage, ColumnFamily family, uint32_t partitions, KeyRange range)
      : storage_(storage), family_(family), partitions_(partitions), range_(std::move(range)) {}

  // Returns the next items as Storage::Scan does, and none only at the end. Never kCorrupt.
  Async<Result<std::vector<KeyValue>>> Next(size_t max_items, size_t max_bytes);
  bool at_end() const { return at_end_; }
  // First key of the next page, unless the scan is at the end.
  const Bytes& next_begin() const { return range_.begin; }
  // The next page begins here, within the last one.
  void GoBackTo(Bytes key) { GoOnFrom(std::move(key)); }
  // Number of skipped leaves. If it is not 0, the result is incomplete.
  uint32_t unreadable() const { return static_cast<uint32_t>(unreadable_.size()); }
  const std::vector<LeafIndex>& unreadable_leaves() const { return unreadable_; }

 private:
  // The end of the next `step_` leaves.
  Bytes EndOfStep() const;
  void GoOnFrom(Bytes begin);

  StorageScanner* storage_;
  ColumnFamily family_;
  uint32_t partitions_;
  KeyRange range_;                // Still to scan.
  LeafIndex step_ = kTreeLeaves;  // Leaves per read: halved to isolate a corrupt leaf, then doubled again.
  bool at_end_ = false;
  std::vector<LeafIndex> unreadable_;
};

}  // namespace dynamo
