// Reads the blocks of RocksDB's tables, and refuses the reads that the calling thread cannot afford. RocksDB itself can
// limit a lookup to its block cache, but not to the page cache or to small blocks.
#pragma once

#include <rocksdb/env.h>

#include <cstddef>
#include <cstdint>
#include <string>

namespace dynamo {

// Applies to all reads of tables by this thread while the object lives.
class TableReadLimit {
 public:
  struct Terms {
    bool may_wait = true;               // False: only from the page cache, and not at all without RWF_NOWAIT.
    bool reads_ahead = false;           // Makes the kernel fetch a block that is refused. That may take time.
    size_t block_bytes_max = SIZE_MAX;  // As stored, that is, compressed.
    size_t bytes_max = SIZE_MAX;        // Of all blocks together.
    bool reads_blobs = true;            // A blob counts as a block. False: as a large one, whatever its size.
  };
  enum class Refusal : uint8_t { kNone, kNotNow, kLargeBlock };

  explicit TableReadLimit(Terms terms);
  ~TableReadLimit();
  TableReadLimit(const TableReadLimit&) = delete;
  TableReadLimit& operator=(const TableReadLimit&) = delete;

  // After a refusal the status that RocksDB returns means nothing: neither "not found" nor damage.
  Refusal refusal() const { return refusal_; }
  // Includes a block that the page cache lacked, since some kernels begin to read that block.
  size_t bytes() const { return bytes_; }

 private:
  friend class TableFile;

  Terms terms_;
  Refusal refusal_ = Refusal::kNone;
  size_t bytes_ = 0;
};

// The name of the file that this thread has last opened or read, if that is a blob file; else empty. RocksDB's errors
// do not name a blob file whose checksum is wrong.
std::string LastBlobFileOfThread();

// RocksDB's default environment, with tables that obey a TableReadLimit. It lives as long as the process.
rocksdb::Env* EnvWithReadLimits();

}  // namespace dynamo
