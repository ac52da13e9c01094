// Notes in each table of RocksDB how much of it the buckets with an id take. Their objects are in the order of the
// ring, so no range of keys tells that.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/table_properties.h>

#include <cstdint>
#include <map>
#include <memory>

namespace dynamo {

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> NewBucketSizesCollectors();

// False for a table that release 0.3.0 has written.
bool HasBucketSizes(const rocksdb::TableProperties& table);

// Adds the bytes on disk, by id. It reads no file. The id 0 stands for the buckets that have little of a table.
rocksdb::Status AddBucketSizes(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family,
                               std::map<uint64_t, uint64_t>* bytes);

}  // namespace dynamo
