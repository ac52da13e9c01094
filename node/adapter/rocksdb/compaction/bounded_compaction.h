// Compacts a family in steps that each need little free space. RocksDB's own compactions keep their input until they
// end, and one of level 0 reads the whole next level, because hashed keys make each new table overlap all others.
//
// A table that overlaps too much is first cut at the ends of the tables below it. Each piece then meets one table.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/sst_partitioner.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace dynamo {

// The partitioner of all families. It ends a table whose index is large, and at the keys that it has been given.
// Thread-safe.
class TableCuts final : public rocksdb::SstPartitionerFactory {
 public:
  explicit TableCuts(uint64_t index_bytes_max = UINT64_MAX) : index_bytes_max_(index_bytes_max) {}

  // Compactions that begin from now on end a table after each of these ascending keys.
  void Set(std::vector<std::string> last_keys);

  const char* Name() const override { return "TableCuts"; }
  std::unique_ptr<rocksdb::SstPartitioner> CreatePartitioner(
      const rocksdb::SstPartitioner::Context& context) const override;

 private:
  const uint64_t index_bytes_max_;
  mutable std::mutex mutex_;
  std::vector<std::string> last_keys_;
};

// The most space that the next of RocksDB's own compactions of the family may take.
uint64_t SpaceOfAutomaticCompaction(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family);

class BoundedCompaction {
 public:
  // In bytes of a step's input.
  struct Room {
    uint64_t usual = 0;
    uint64_t most = 0;  // For a step that cannot be divided.
  };
  // Called before each step. nullopt ends the compaction.
  using NextRoom = std::function<std::optional<Room>()>;

  // The pointers outlive it. `cuts` is the family's partitioner.
  BoundedCompaction(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family, TableCuts* cuts, NextRoom next_room);

  // Merges all tables that exist now into the last level. Automatic compactions must be off. CompactionTooLarge: a step
  // does not fit. Incomplete: `next_room` has ended it.
  rocksdb::Status Run();

 private:
  using Tables = std::span<const rocksdb::SstFileMetaData>;

  rocksdb::ColumnFamilyMetaData Files() const;
  rocksdb::Status EmptyLevel0();
  rocksdb::Status EmptyLevel(int level, int target);
  rocksdb::Status Cut(Tables tables, int output_level, Tables below);
  rocksdb::Status Merge(Tables tables, int output_level);

  rocksdb::DB* const db_;
  rocksdb::ColumnFamilyHandle* const family_;
  TableCuts* const cuts_;
  const NextRoom next_room_;
};

}  // namespace dynamo
