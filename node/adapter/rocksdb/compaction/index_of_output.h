// RocksDB keeps the index of a table in memory until the table ends, and ends it by its compressed size. So the index
// of long keys, or of values that compress well, has no bound of its own.
#pragma once

#include <cstdint>

namespace dynamo {

// Of the table that this thread is writing. The policy that ends blocks counts it, and TableCuts ends the table.
// RocksDB passes nothing from one to the other.
inline uint64_t& IndexBytesOfOutput() {
  thread_local uint64_t bytes = 0;
  return bytes;
}

}  // namespace dynamo
