#include "node/adapter/rocksdb/rocksdb_drop_table.h"

#include <fmt/format.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/utilities/ldb_cmd.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <system_error>
#include <utility>

#include "node/adapter/rocksdb/rocksdb_status.h"
#include "node/env/tables_dropped.h"

namespace dynamo {
namespace {

// With more older data, copying from the other owners is faster than reading it here.
constexpr uint64_t kOlderBytesMax = uint64_t{16} << 30;
constexpr size_t kBatchBytes = 1 << 20;

rocksdb::ReadOptions ReadOnce() {
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  options.ignore_range_deletions = true;
  return options;
}

// The open database, while the keys of a damaged table are rewritten.
class Rewriting {
 public:
  static Result<std::unique_ptr<Rewriting>> Open(rocksdb::DBOptions options,
                                                 std::vector<rocksdb::ColumnFamilyDescriptor> families,
                                                 const std::string& path) {
    for (rocksdb::ColumnFamilyDescriptor& family : families) family.options.disable_auto_compactions = true;
    std::unique_ptr<Rewriting> opened(new Rewriting(options, std::move(families)));
    rocksdb::DB* db = nullptr;
    const rocksdb::Status status = rocksdb::DB::Open(options, path, opened->families_, &opened->handles_, &db);
    opened->db_.reset(db);
    if (!status.ok()) return Fail(ToError(status, "open the database"));
    return opened;
  }
  ~Rewriting() {
    for (rocksdb::ColumnFamilyHandle* handle : handles_) db_->DestroyColumnFamilyHandle(handle);
  }
  Rewriting(const Rewriting&) = delete;
  Rewriting& operator=(const Rewriting&) = delete;

  // False if the table is not in use, or can be read.
  bool Find(const std::string& name) {
    db_->GetLiveFilesMetaData(&tables_);
    const auto found = std::ranges::find_if(tables_, [&name](const auto& table) { return table.name == "/" + name; });
    if (found == tables_.end()) return false;
    damaged_ = *found;
    family_ = static_cast<size_t>(
        std::ranges::find(families_, damaged_.column_family_name, &rocksdb::ColumnFamilyDescriptor::name) -
        families_.begin());
    rocksdb::SstFileReader reader(OptionsOfFamily());
    if (reader.Open(PathOf(damaged_)).ok() && reader.VerifyChecksum(ReadOnce()).ok()) return false;
    return true;
  }

  // Rewrites or deletes all keys that the table may contain. Durable on return.
  Result<DroppedTable> Run() {
    dropped_.family = damaged_.column_family_name;
    if (dropped_.family == "meta") {
      return Fail(Errc::kUnsupported, "it contains the node's metadata: replace the member");
    }
    std::vector<rocksdb::LiveFileMetaData> older = Older();
    uint64_t bytes = 0;
    for (const rocksdb::LiveFileMetaData& table : older) bytes += table.size;
    if (bytes > kOlderBytesMax) {
      return Fail(Errc::kUnsupported, fmt::format("it covers {} bytes of older data: replace the member", bytes));
    }
    const auto rewrite = [this](const rocksdb::Slice& key) { return Rewrite(key, /*if_found=*/true); };
    if (Status readable = ForEachKey(damaged_, rewrite, &lost_); !readable) return Fail(std::move(readable.error()));
    for (const rocksdb::LiveFileMetaData& table : older) {
      // In ranges where the damaged table is unreadable, every key of an older table may have been in it.
      const auto look = [this](const rocksdb::Slice& key) { return Rewrite(key, lost_.Holds(key)); };
      Gap ignored;
      if (Status looked = ForEachKey(table, look, &ignored); !looked) return Fail(std::move(looked.error()));
    }
    if (damaged_.column_family_name == rocksdb::kDefaultColumnFamilyName) {
      if (Status marked = DeleteFirstRecords(); !marked) return Fail(std::move(marked.error()));
    }
    const auto meta = std::ranges::find(families_, "meta", &rocksdb::ColumnFamilyDescriptor::name) - families_.begin();
    batch_.Put(handles_[static_cast<size_t>(meta)], kTablesDroppedKey, "").PermitUncheckedError();
    if (Status written = HandDown(); !written) return Fail(std::move(written.error()));
    const rocksdb::Status flushed = db_->Flush(rocksdb::FlushOptions(), handles_);
    if (!flushed.ok()) return Fail(ToError(flushed, "rewrite its records"));
    return dropped_;
  }

 private:
  // The unreadable range: between the last key read forwards and the last key read backwards.
  struct Gap {
    std::optional<std::string> after, before;
    bool open = false;
    bool Holds(const rocksdb::Slice& key) const {
      return open && (!after || key.compare(*after) > 0) && (!before || key.compare(*before) < 0);
    }
  };
  using Visit = std::function<Status(const rocksdb::Slice& key)>;

  Rewriting(const rocksdb::DBOptions& options, std::vector<rocksdb::ColumnFamilyDescriptor> families)
      : options_(options), families_(std::move(families)) {}

  rocksdb::Options OptionsOfFamily() const { return {options_, families_[family_].options}; }
  static std::string PathOf(const rocksdb::LiveFileMetaData& table) { return table.db_path + table.name; }

  // Other tables of the family that may contain the same keys.
  std::vector<rocksdb::LiveFileMetaData> Overlapping() const {
    std::vector<rocksdb::LiveFileMetaData> overlapping;
    for (const rocksdb::LiveFileMetaData& table : tables_) {
      if (table.column_family_name == damaged_.column_family_name && table.name != damaged_.name &&
          table.smallestkey <= damaged_.largestkey && damaged_.smallestkey <= table.largestkey) {
        overlapping.push_back(table);
      }
    }
    return overlapping;
  }

  // Of these, the ones with older states.
  std::vector<rocksdb::LiveFileMetaData> Older() const {
    std::vector<rocksdb::LiveFileMetaData> older = Overlapping();
    std::erase_if(older, [this](const rocksdb::LiveFileMetaData& table) {
      const bool below = table.level > damaged_.level ||
                         (table.level == 0 && damaged_.level == 0 && table.smallest_seqno < damaged_.largest_seqno);
      return !below;
    });
    return older;
  }

  // See FirstRecordAt.
  Status DeleteFirstRecords() {
    std::vector<rocksdb::LiveFileMetaData> others;
    if (lost_.open) {
      incomplete_.insert(FirstRecordAt(lost_.after.value_or(damaged_.smallestkey)));
      others = Overlapping();
    }
    for (const rocksdb::LiveFileMetaData& table : others) {
      const auto look = [this](const rocksdb::Slice& key) {
        if (lost_.Holds(key)) incomplete_.insert(FirstRecordAt(key.ToStringView()));
        return Status();
      };
      Gap ignored;
      if (Status looked = ForEachKey(table, look, &ignored); !looked) return looked;
    }
    for (const std::string& first : incomplete_) batch_.Delete(handles_[family_], first).PermitUncheckedError();
    return {};
  }

  // Visits the table's keys within the damaged table's range, as far as blocks are readable. Misses the first key
  // after a bad block, because a backward iterator also reads the record before it.
  Status ForEachKey(const rocksdb::LiveFileMetaData& table, const Visit& visit, Gap* gap) {
    rocksdb::SstFileReader reader(OptionsOfFamily());
    const rocksdb::Status opened = reader.Open(PathOf(table));
    if (!opened.ok()) return Fail(ToError(opened, "open the table " + table.name));
    const std::unique_ptr<rocksdb::Iterator> at(reader.NewIterator(ReadOnce()));
    for (at->Seek(damaged_.smallestkey); at->Valid() && at->key().compare(damaged_.largestkey) <= 0; at->Next()) {
      gap->after = at->key().ToString();
      if (Status visited = visit(at->key()); !visited) return visited;
    }
    gap->open = !at->status().ok();
    if (!gap->open) return {};
    for (at->SeekForPrev(damaged_.largestkey); at->Valid() && gap->Holds(at->key()); at->Prev()) {
      gap->before = at->key().ToString();
      if (Status visited = visit(at->key()); !visited) return visited;
    }
    return {};
  }

  // Writes the key's current state again, so that it becomes the newest record.
  Status Rewrite(const rocksdb::Slice& key, bool if_found) {
    rocksdb::PinnableSlice value;
    const rocksdb::Status read = db_->Get(ReadOnce(), handles_[family_], key, &value);
    if (read.ok()) {
      if (!if_found) return {};
      batch_.Put(handles_[family_], key, value).PermitUncheckedError();
      ++dropped_.written_anew;
    } else {
      const bool unreadable = !read.IsNotFound();
      if (unreadable && read.ToString().find(damaged_.name) == std::string::npos) return Fail(ToError(read, "read"));
      batch_.Delete(handles_[family_], key).PermitUncheckedError();
      if (unreadable) {
        ++dropped_.erased;
        incomplete_.insert(FirstRecordAt(key.ToStringView()));
      }
    }
    return batch_.GetDataSize() < kBatchBytes ? Status() : HandDown();
  }

  Status HandDown() {
    const rocksdb::Status written = db_->Write(rocksdb::WriteOptions(), &batch_);
    batch_.Clear();
    return written.ok() ? Status() : Fail(ToError(written, "rewrite its records"));
  }

  const rocksdb::DBOptions options_;
  const std::vector<rocksdb::ColumnFamilyDescriptor> families_;
  std::unique_ptr<rocksdb::DB> db_;
  std::vector<rocksdb::ColumnFamilyHandle*> handles_;
  std::vector<rocksdb::LiveFileMetaData> tables_;
  rocksdb::LiveFileMetaData damaged_;
  size_t family_ = 0;
  Gap lost_;
  std::set<std::string> incomplete_;  // The first record at each position that may have lost one.
  rocksdb::WriteBatch batch_;
  DroppedTable dropped_;
};

// Uses RocksDB's ldb tool, because the library has no function for it.
Status RemoveFromManifest(const rocksdb::DBOptions& options,
                          const std::vector<rocksdb::ColumnFamilyDescriptor>& families, const std::string& path,
                          const std::string& table) {
  const std::string number = std::to_string(std::stoull(table));
  const std::unique_ptr<rocksdb::LDBCommand> command(rocksdb::LDBCommand::InitFromCmdLineArgs(
      {"unsafe_remove_sst_file", "--db=" + path, number}, rocksdb::Options(options, families.front().options),
      rocksdb::LDBOptions(), &families));
  if (command == nullptr) return Fail(Errc::kStorage, "RocksDB cannot remove a table");
  command->Run();
  rocksdb::LDBCommandExecuteResult result = command->GetExecuteState();
  return result.IsSucceed() ? Status() : Fail(Errc::kStorage, result.ToString());
}

}  // namespace

Result<DroppedTable> DropTable(const rocksdb::DBOptions& options,
                               const std::vector<rocksdb::ColumnFamilyDescriptor>& families, const std::string& path,
                               const std::string& table, const std::string& keep_in) {
  DroppedTable dropped;
  {
    Result<std::unique_ptr<Rewriting>> database = Rewriting::Open(options, families, path);
    if (!database) return Fail(std::move(database.error()));
    if (!(*database)->Find(table)) return dropped;
    Result<DroppedTable> rewritten = (*database)->Run();
    if (!rewritten) return rewritten;
    dropped = std::move(*rewritten);
  }
  std::error_code ignored;
  std::filesystem::create_directories(keep_in, ignored);
  std::filesystem::create_hard_link(path + "/" + table, keep_in + "/" + table, ignored);
  if (Status removed = RemoveFromManifest(options, families, path, table); !removed) return Fail(removed.error());
  return dropped;
}

}  // namespace dynamo
