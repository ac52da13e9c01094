#include "node/adapter/rocksdb/compaction/bucket_sizes.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "common/base/bytes.h"
#include "node/core/version/ordered_bucket.h"

namespace dynamo {
namespace {

// For each bucket: the id, the bytes of its entries before compression, and the bytes of its blobs.
constexpr char kBucketSizesProperty[] = "dynamo.bucket_sizes";
// The properties of all tables stay in memory.
constexpr size_t kBucketsPerTableMax = 128;
// A name follows the position of an object, or kNamesPrefix and the prefix of a key index.
constexpr size_t kNameInKeyAt = 16;
// RocksDB counts the sequence number as a part of the key.
constexpr size_t kSequenceNumberBytes = 8;

// See RocksDB's db/blob/blob_index.h.
uint64_t BytesOfBlob(std::string_view reference) {
  ByteReader in(reference);
  in.U8();      // The type.
  in.Varint();  // The file.
  in.Varint();  // The offset.
  return in.Varint();
}

class BucketSizesCollector final : public rocksdb::TablePropertiesCollector {
 public:
  const char* Name() const override { return "BucketSizes"; }
  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }

  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& value, rocksdb::EntryType type,
                             rocksdb::SequenceNumber /*sequence*/, uint64_t /*file_size*/) override {
    const auto bucket = BucketWithIdIn(key.ToStringView().substr(std::min(key.size(), kNameInKeyAt)));
    if (!bucket) return rocksdb::Status::OK();
    Size& size = sizes_[IdOfBucket(*bucket)];
    size.entry_bytes += key.size() + kSequenceNumberBytes + value.size();
    if (type == rocksdb::kEntryBlobIndex) size.blob_bytes += BytesOfBlob(value.ToStringView());
    return rocksdb::Status::OK();
  }

  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    std::vector<std::pair<uint64_t, Size>> largest(sizes_.begin(), sizes_.end());
    std::ranges::sort(largest, std::greater(),
                      [](const auto& bucket) { return bucket.second.entry_bytes + bucket.second.blob_bytes; });
    Size others;
    for (; largest.size() > kBucketsPerTableMax; largest.pop_back()) {
      others.entry_bytes += largest.back().second.entry_bytes;
      others.blob_bytes += largest.back().second.blob_bytes;
    }
    if (others.entry_bytes > 0) largest.emplace_back(0, others);
    ByteWriter out(&(*properties)[kBucketSizesProperty]);
    for (const auto& [id, size] : largest) {
      out.U64(id);
      out.Varint(size.entry_bytes);
      out.Varint(size.blob_bytes);
    }
    return rocksdb::Status::OK();
  }

 private:
  struct Size {
    uint64_t entry_bytes = 0, blob_bytes = 0;
  };

  std::map<uint64_t, Size> sizes_;
};

class BucketSizesCollectors final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  const char* Name() const override { return "BucketSizesCollectors"; }
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context /*context*/) override {
    return new BucketSizesCollector();
  }
};

}  // namespace

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> NewBucketSizesCollectors() {
  return std::make_shared<BucketSizesCollectors>();
}

bool HasBucketSizes(const rocksdb::TableProperties& table) {
  return table.user_collected_properties.contains(kBucketSizesProperty);
}

rocksdb::Status AddBucketSizes(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family,
                               std::map<uint64_t, uint64_t>* bytes) {
  rocksdb::TablePropertiesCollection tables;
  rocksdb::Status status = db->GetPropertiesOfAllTables(family, &tables);
  for (const auto& [path, table] : tables) {
    const auto sizes = table->user_collected_properties.find(kBucketSizesProperty);
    if (sizes == table->user_collected_properties.end()) continue;
    const double compression = static_cast<double>(table->data_size + table->index_size + table->filter_size) /
                               static_cast<double>(table->raw_key_size + table->raw_value_size);
    for (ByteReader in(sizes->second); in.ok() && in.remaining() > 0;) {
      uint64_t& of_bucket = (*bytes)[in.U64()];
      of_bucket += static_cast<uint64_t>(static_cast<double>(in.Varint()) * compression);
      of_bucket += in.Varint();
    }
  }
  return status;
}

}  // namespace dynamo
