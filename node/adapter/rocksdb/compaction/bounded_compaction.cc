#include "node/adapter/rocksdb/compaction/bounded_compaction.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "node/adapter/rocksdb/compaction/index_of_output.h"

namespace dynamo {
namespace {

using TableList = std::span<const rocksdb::SstFileMetaData>;

class CutAfterKeys final : public rocksdb::SstPartitioner {
 public:
  CutAfterKeys(std::vector<std::string> last_keys, uint64_t index_bytes_max)
      : last_keys_(std::move(last_keys)), index_bytes_max_(index_bytes_max) {}

  const char* Name() const override { return "CutAfterKeys"; }
  rocksdb::PartitionerResult ShouldPartition(const rocksdb::PartitionerRequest& request) override {
    if (IndexBytesOfOutput() >= index_bytes_max_) return rocksdb::kRequired;
    const auto next = std::ranges::lower_bound(last_keys_, request.prev_user_key->ToStringView());
    const bool passes_it = next != last_keys_.end() && *next < request.current_user_key->ToStringView();
    return passes_it ? rocksdb::kRequired : rocksdb::kNotRequired;
  }
  bool CanDoTrivialMove(const rocksdb::Slice& /*smallest*/, const rocksdb::Slice& /*largest*/) override { return true; }

 private:
  const std::vector<std::string> last_keys_;
  const uint64_t index_bytes_max_;
};

TableList TablesAt(const rocksdb::ColumnFamilyMetaData& files, int level) {
  return files.levels.at(static_cast<size_t>(level)).files;
}

uint64_t BytesOfTables(TableList tables) {
  uint64_t bytes = 0;
  for (const rocksdb::SstFileMetaData& table : tables) bytes += table.size;
  return bytes;
}

// The tables of a sorted level that a compaction of `tables` rewrites.
TableList Overlapped(TableList tables, TableList sorted) {
  const std::string& first = std::ranges::min_element(tables, {}, &rocksdb::SstFileMetaData::smallestkey)->smallestkey;
  const std::string& last = std::ranges::max_element(tables, {}, &rocksdb::SstFileMetaData::largestkey)->largestkey;
  return {std::ranges::lower_bound(sorted, first, {}, &rocksdb::SstFileMetaData::largestkey),
          std::ranges::upper_bound(sorted, last, {}, &rocksdb::SstFileMetaData::smallestkey)};
}

uint64_t BytesOfMerge(TableList tables, TableList sorted) {
  return BytesOfTables(tables) + BytesOfTables(Overlapped(tables, sorted));
}

// The next level that has tables, or the last one.
int LevelBelow(const rocksdb::ColumnFamilyMetaData& files, int level) {
  const int last = static_cast<int>(files.levels.size()) - 1;
  int below = level + 1;
  while (below < last && TablesAt(files, below).empty()) ++below;
  return below;
}

// The level into which RocksDB compacts level 0. Those above it are empty.
int BaseLevel(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family, const rocksdb::ColumnFamilyMetaData& files) {
  uint64_t base = files.levels.size();
  db->GetIntProperty(family, rocksdb::DB::Properties::kBaseLevel, &base);
  return std::min(static_cast<int>(base), LevelBelow(files, 0));
}

}  // namespace

void TableCuts::Set(std::vector<std::string> last_keys) {
  const std::lock_guard lock(mutex_);
  last_keys_ = std::move(last_keys);
}

std::unique_ptr<rocksdb::SstPartitioner> TableCuts::CreatePartitioner(
    const rocksdb::SstPartitioner::Context& /*context*/) const {
  const std::lock_guard lock(mutex_);
  return std::make_unique<CutAfterKeys>(last_keys_, index_bytes_max_);
}

uint64_t SpaceOfAutomaticCompaction(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family) {
  rocksdb::ColumnFamilyMetaData files;
  db->GetColumnFamilyMetaData(family, &files);
  const uint64_t of_level0 = BytesOfTables(TablesAt(files, 0));
  const uint64_t of_base = BytesOfTables(TablesAt(files, BaseLevel(db, family, files)));
  const uint64_t of_others = std::min(files.size, db->GetOptions(family).max_compaction_bytes);
  return std::max(of_level0 + of_base, of_others);
}

BoundedCompaction::BoundedCompaction(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family, TableCuts* cuts,
                                     NextRoom next_room)
    : db_(db), family_(family), cuts_(cuts), next_room_(std::move(next_room)) {}

rocksdb::ColumnFamilyMetaData BoundedCompaction::Files() const {
  rocksdb::ColumnFamilyMetaData files;
  db_->GetColumnFamilyMetaData(family_, &files);
  return files;
}

rocksdb::Status BoundedCompaction::Run() {
  rocksdb::Status status = EmptyLevel0();
  for (int level = 1; status.ok() && level < db_->NumberLevels(family_) - 1; ++level)
    status = EmptyLevel(level, LevelBelow(Files(), level));
  return status;
}

// Tables that are flushed meanwhile stay, or the lower levels would never get their turn.
rocksdb::Status BoundedCompaction::EmptyLevel0() {
  for (size_t left = TablesAt(Files(), 0).size(); left > 0;) {
    const std::optional<Room> room = next_room_();
    if (!room) return rocksdb::Status::Incomplete();
    const rocksdb::ColumnFamilyMetaData files = Files();
    const Tables newest_first = TablesAt(files, 0);
    left = std::min(left, newest_first.size());
    if (left == 0) break;
    size_t count = 1;
    while (count < left && BytesOfTables(newest_first.last(count + 1)) <= room->usual) ++count;
    const Tables oldest = newest_first.last(count);
    left -= count;

    const int base = BaseLevel(db_, family_, files);
    const Tables below = TablesAt(files, base);
    if (BytesOfMerge(oldest, below) <= room->usual) {
      if (rocksdb::Status merged = Merge(oldest, base); !merged.ok()) return merged;
      continue;
    }
    // RocksDB does not cut the tables of level 0, so the pieces go to the empty level above the base.
    if (base == 1 || BytesOfTables(oldest) > room->most) return rocksdb::Status::CompactionTooLarge();
    if (rocksdb::Status cut = Cut(oldest, base - 1, below); !cut.ok()) return cut;
    if (rocksdb::Status emptied = EmptyLevel(base - 1, base); !emptied.ok()) return emptied;
  }
  return rocksdb::Status::OK();
}

rocksdb::Status BoundedCompaction::EmptyLevel(int level, int target) {
  for (bool was_cut = false; !TablesAt(Files(), level).empty();) {
    const std::optional<Room> room = next_room_();
    if (!room) return rocksdb::Status::Incomplete();
    const rocksdb::ColumnFamilyMetaData files = Files();
    const Tables tables = TablesAt(files, level);
    const Tables below = TablesAt(files, target);
    if (tables.empty()) break;
    size_t count = 1;
    while (count < tables.size() && BytesOfMerge(tables.first(count + 1), below) <= room->usual) ++count;
    const Tables next = tables.first(count);

    const bool cuts = !was_cut && BytesOfMerge(next, below) > room->usual && Overlapped(next, below).size() > 1;
    const uint64_t bytes = cuts ? BytesOfTables(next) : BytesOfMerge(next, below);
    if (bytes > room->most) return rocksdb::Status::CompactionTooLarge();
    rocksdb::Status done = cuts ? Cut(next, level, below) : Merge(next, target);
    if (!done.ok()) return done;
    was_cut = cuts;
  }
  return rocksdb::Status::OK();
}

rocksdb::Status BoundedCompaction::Cut(Tables tables, int output_level, Tables below) {
  std::vector<std::string> last_keys;
  for (const rocksdb::SstFileMetaData& table : Overlapped(tables, below)) last_keys.push_back(table.largestkey);
  cuts_->Set(std::move(last_keys));
  rocksdb::Status status = Merge(tables, output_level);
  cuts_->Set({});
  return status;
}

// RocksDB adds the tables of the output level that these overlap.
rocksdb::Status BoundedCompaction::Merge(Tables tables, int output_level) {
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // That of the family.
  options.output_file_size_limit = db_->GetOptions(family_).target_file_size_base;
  options.max_subcompactions = 1;
  std::vector<std::string> names;
  for (const rocksdb::SstFileMetaData& table : tables) names.push_back(table.name);
  return db_->CompactFiles(options, family_, names, output_level);
}

}  // namespace dynamo
