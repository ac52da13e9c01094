// Reads many keys, page by page, since each read from disk costs a change of threads.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "node/env/storage.h"

namespace dynamo {

// nullopt: the key is absent. kCorrupt: the value cannot be read.
using ReadValue = Result<std::optional<Bytes>>;

// The values of the first keys, at least one: as many as fit into `page_bytes`. Never kCorrupt.
Async<Result<std::vector<ReadValue>>> ReadSome(Storage* storage, ColumnFamily family, std::vector<Bytes> keys,
                                               size_t page_bytes);

// Called for each key, in order, with its index.
using OnValue = std::function<void(size_t index, ReadValue value)>;

// `keys` ascend. `page_bytes`: of values that are in memory at a time, or one larger value. Any error but kCorrupt ends
// it.
Async<Status> ReadSorted(Storage* storage, ColumnFamily family, std::vector<Bytes> keys, size_t page_bytes,
                         OnValue found);

}  // namespace dynamo
