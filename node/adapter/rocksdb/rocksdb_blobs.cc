#include "node/adapter/rocksdb/rocksdb_blobs.h"

#include <rocksdb/table_properties.h>

#include <algorithm>
#include <memory>
#include <string>

#include "common/base/bytes.h"

namespace dynamo {
namespace {

constexpr char kLargestValueProperty[] = "dynamo.largest_value";  // 8 bytes, big-endian.
constexpr uint64_t kBlobFileBytes = 128u << 20;

class LargestValues final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  const char* Name() const override { return "LargestValues"; }
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context /*context*/) override {
    return new OfTable;
  }

 private:
  class OfTable final : public rocksdb::TablePropertiesCollector {
   public:
    const char* Name() const override { return "LargestValue"; }
    rocksdb::Status AddUserKey(const rocksdb::Slice& /*key*/, const rocksdb::Slice& value, rocksdb::EntryType /*type*/,
                               rocksdb::SequenceNumber /*sequence*/, uint64_t /*file_size*/) override {
      bytes_ = std::max(bytes_, value.size());
      return rocksdb::Status::OK();
    }
    rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
      ByteWriter(&(*properties)[kLargestValueProperty]).U64(bytes_);
      return rocksdb::Status::OK();
    }
    rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }

   private:
    size_t bytes_ = 0;
  };
};

uint64_t LargestValueOf(const rocksdb::TableProperties& table) {
  const auto found = table.user_collected_properties.find(kLargestValueProperty);
  return found == table.user_collected_properties.end() ? table.raw_value_size : ByteReader(found->second).U64();
}

// The oldest one first.
std::vector<std::string> TablesToRewrite(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family) {
  rocksdb::ColumnFamilyMetaData files;
  db->GetColumnFamilyMetaData(family, &files);
  rocksdb::TablePropertiesCollection properties;
  db->GetPropertiesOfAllTables(family, &properties).PermitUncheckedError();
  const uint64_t bytes_min = db->GetOptions(family).min_blob_size;
  std::vector<std::string> tables;
  for (const rocksdb::SstFileMetaData& table : files.levels.front().files) {
    const auto found = properties.find(table.db_path + table.name);
    if (found != properties.end() && LargestValueOf(*found->second) >= bytes_min) tables.push_back(table.name);
  }
  std::ranges::reverse(tables);
  return tables;
}

}  // namespace

void UseBlobFiles(uint64_t bytes_min, rocksdb::ColumnFamilyOptions* options) {
  options->enable_blob_files = true;
  options->min_blob_size = bytes_min;
  options->blob_file_size = kBlobFileBytes;
  options->blob_compression_type = options->compression;
  options->table_properties_collector_factories.push_back(std::make_shared<LargestValues>());
}

rocksdb::Status MoveLargeValuesOutOfLevel0(rocksdb::DB* db, const std::vector<rocksdb::ColumnFamilyHandle*>& families) {
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // That of the family.
  rocksdb::Status first;
  for (rocksdb::ColumnFamilyHandle* family : families) {
    for (const std::string& table : TablesToRewrite(db, family)) {
      // With any other output level, RocksDB would add the older tables.
      const rocksdb::Status rewritten = db->CompactFiles(options, family, {table}, /*output_level=*/0);
      if (first.ok()) first = rewritten;
    }
  }
  return first;
}

FamilyFiles FamilyFiles::Of(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family) {
  using Properties = rocksdb::DB::Properties;
  FamilyFiles files;
  db->GetIntProperty(family, Properties::kLiveSstFilesSize, &files.table_bytes);
  db->GetIntProperty(family, Properties::kLiveBlobFileSize, &files.blob_bytes);
  db->GetIntProperty(family, Properties::kLiveBlobFileGarbageSize, &files.garbage_bytes);
  db->GetIntProperty(family, Properties::kNumBlobFiles, &files.blob_files);
  return files;
}

bool FamilyFiles::NeedCollection() const {
  constexpr uint64_t kGarbageBytesMin = 1u << 20;
  // Each flush with a large value makes a file, and each file takes a descriptor.
  constexpr uint64_t kFewFiles = 256, kBytesForAFile = 32u << 20;
  const uint64_t bytes = table_bytes + blob_bytes;
  return garbage_bytes >= std::max(kGarbageBytesMin, bytes / 3) || blob_files > kFewFiles + bytes / kBytesForAFile;
}

std::optional<rocksdb::CompactRangeOptions> CollectionOf(const rocksdb::ColumnFamilyMetaData& family,
                                                         uint64_t free_bytes) {
  // Few tables are rewritten in one compaction, which keeps those of level 0 waiting.
  constexpr uint64_t kCopiedBytesOfFewTables = uint64_t{1} << 30;
  const uint64_t copied_max = std::min(std::max(kCopiedBytesOfFewTables, family.size), free_bytes / 2);
  size_t files = 0;
  for (uint64_t copied = 0; files < family.blob_files.size(); ++files) {
    copied += family.blob_files[files].total_blob_bytes - family.blob_files[files].garbage_blob_bytes;
    if (copied > copied_max) break;
  }
  if (files == 0) return std::nullopt;
  rocksdb::CompactRangeOptions options;
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  options.blob_garbage_collection_policy = rocksdb::BlobGarbageCollectionPolicy::kForce;
  // RocksDB multiplies it by the number of files, and rounds down.
  options.blob_garbage_collection_age_cutoff =
      std::min(1.0, (static_cast<double>(files) + 0.5) / static_cast<double>(family.blob_files.size()));
  options.max_subcompactions = 1;  // See LastBlobFileOfThread.
  return options;
}

}  // namespace dynamo
