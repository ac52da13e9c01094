// Scans the objects of one partition in the order of the ring, as RangeScan does, and knows their stubs.
#pragma once

#include <vector>

#include "node/service/base/range_scan.h"
#include "node/service/replica/stubs/object_reader.h"

namespace dynamo {

class ObjectScan {
 public:
  enum class Shows : uint8_t {
    // Also stubs, for which only DigestOf and IsIntact hold. Their copies exist, and are not read.
    kDigests,
    // No stubs. Each takes a lookup in the key index.
    kObjects,
    // As kObjects, and an empty value for each stub whose copy went with a damaged file.
    kAlsoLostObjects,
  };

  // The pointers outlive it. `snapshot`: nullptr for the present state.
  ObjectScan(const ObjectReader* reader, KeyRange range, Shows shows, StorageScanner* snapshot = nullptr);

  // As in RangeScan. An object whose copy is damaged comes as a value that fails its checksum.
  Async<Result<std::vector<KeyValue>>> Next(size_t max_items, size_t max_bytes);
  bool at_end() const { return scan_.at_end(); }
  const Bytes& next_begin() const { return scan_.next_begin(); }
  uint32_t unreadable() const { return scan_.unreadable(); }
  const std::vector<LeafIndex>& unreadable_leaves() const { return scan_.unreadable_leaves(); }

 private:
  Async<Result<std::vector<KeyValue>>> WithObjects(std::vector<KeyValue> page, bool has_pairs, size_t max_bytes);

  const ObjectReader* reader_;
  StorageScanner* source_;
  Shows shows_;
  RangeScan scan_;
};

}  // namespace dynamo
