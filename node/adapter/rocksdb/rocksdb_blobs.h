// Large values are in blob files, and tables have only references to them. A compaction or a scan holds one block of
// each table that it merges, and a block is as large as its largest value.
#pragma once

#include <rocksdb/db.h>

#include <cstdint>
#include <optional>
#include <vector>

namespace dynamo {

// Makes flushes and compactions store the values of `bytes_min` or more in blob files.
void UseBlobFiles(uint64_t bytes_min, rocksdb::ColumnFamilyOptions* options);

// Rewrites the tables of level 0 that may have large values, one at a time, since their next compaction would hold a
// value of each. They come from release 0.2.0 or an earlier one, from a bulk write, or from a start with a larger
// budget. Goes on after a failure, and returns the first one.
rocksdb::Status MoveLargeValuesOutOfLevel0(rocksdb::DB* db, const std::vector<rocksdb::ColumnFamilyHandle*>& families);

struct FamilyFiles {
  uint64_t table_bytes = 0;
  uint64_t blob_bytes = 0;
  uint64_t garbage_bytes = 0;  // Of the blobs, those that no table refers to.
  uint64_t blob_files = 0;

  static FamilyFiles Of(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family);

  // A collection rewrites all tables, so it waits until what it saves is in proportion to them.
  bool NeedCollection() const;
};

// The options of a compaction that collects the garbage of the oldest blob files, by copying their live values.
// RocksDB's own collection is off: it copies a fixed fraction of the files in each compaction, however little garbage
// they have. nullopt: `free_bytes` is too little.
std::optional<rocksdb::CompactRangeOptions> CollectionOf(const rocksdb::ColumnFamilyMetaData& family,
                                                         uint64_t free_bytes);

}  // namespace dynamo
