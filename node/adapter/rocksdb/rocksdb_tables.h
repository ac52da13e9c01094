// Tables that the database takes over as they are: BulkWrite for RocksDB.
#pragma once

#include <rocksdb/sst_file_writer.h>

#include <array>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "node/adapter/rocksdb/rocksdb_store.h"
#include "node/env/storage.h"

namespace dynamo {

// Used by one thread at a time, which may wait for the disk.
class RocksdbTables {
 public:
  // `store` outlives it.
  explicit RocksdbTables(RocksdbStore* store) : store_(store) {}
  // Deletes the files, unless the database has taken them over.
  ~RocksdbTables();
  RocksdbTables(const RocksdbTables&) = delete;
  RocksdbTables& operator=(const RocksdbTables&) = delete;

  Status Add(const WriteOps& ops);
  // Makes all operations visible at once. If keys between theirs are written all the time, they go through the log,
  // which the caller has to sync.
  enum class Stored : uint8_t { kAsTables, kInLog };
  Result<Stored> Ingest();

 private:
  struct Table {
    std::string path;
    std::unique_ptr<rocksdb::SstFileWriter> writer;
    std::vector<Bytes> deleted;  // A reader of the table does not show these keys.
  };

  rocksdb::Status Append(const WriteOp& op);
  // InvalidArgument: keys in memory lie between those of a table.
  rocksdb::Status TakeOver();
  rocksdb::Status WriteToLog();
  rocksdb::Status ReadInto(const Table& table, rocksdb::ColumnFamilyHandle* family, rocksdb::WriteBatch* batch) const;

  RocksdbStore* store_;
  std::map<uint32_t, Table> tables_;              // By RocksDB's number of the family.
  std::array<WriteOps, kColumnFamilies> others_;  // Of other families than the objects, not sorted yet.
  bool has_large_value_ = false;
};

}  // namespace dynamo
