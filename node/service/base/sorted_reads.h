// Reads many keys, page by page, since each read from disk costs a change of threads.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "node/env/storage.h"

namespace dynamo {

// As Storage::GetMany, for one family.
using GetMany = std::function<Async<std::vector<ReadValue>>(std::vector<Bytes> keys, size_t max_bytes)>;

// Of the values as they are stored. `storage` outlives the result.
inline GetMany StoredIn(Storage* storage, ColumnFamily family) {
  return std::bind_front(&Storage::GetMany, storage, family);
}

// The values of the first keys, at least one: as many as fit into `page_bytes`. Never kCorrupt.
Async<Result<std::vector<ReadValue>>> ReadSome(GetMany get, std::vector<Bytes> keys, size_t page_bytes);

// Called for each key, in order, with its index.
using OnValue = std::function<void(size_t index, ReadValue value)>;

// `keys` ascend. `page_bytes`: of values that are in memory at a time, or one larger value. Any error but kCorrupt ends
// it.
Async<Status> ReadSorted(GetMany get, std::vector<Bytes> keys, size_t page_bytes, OnValue found);

}  // namespace dynamo
