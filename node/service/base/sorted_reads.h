// Reads many keys, page by page, since each read from disk costs a change of threads.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "node/env/storage.h"

namespace dynamo {

// Called for each key, in order, with its index. kCorrupt: the value cannot be read.
using OnValue = std::function<void(size_t index, Result<std::optional<Bytes>> value)>;

// `keys` ascend. `page_bytes`: of values that are in memory at a time, or one larger value. Any error but kCorrupt ends
// it.
Async<Status> ReadSorted(Storage* storage, ColumnFamily family, std::vector<Bytes> keys, size_t page_bytes,
                         OnValue found);

}  // namespace dynamo
