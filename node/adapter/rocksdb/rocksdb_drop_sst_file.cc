#include "node/adapter/rocksdb/rocksdb_drop_sst_file.h"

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
#include "node/env/sst_files_dropped.h"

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

tl::unexpected<Error> MetadataIsLost() {
  return Fail(Errc::kUnsupported, "it contains the node's metadata: replace the member");
}

Status CheckFewEnough(const std::vector<rocksdb::LiveFileMetaData>& sst_files) {
  uint64_t bytes = 0;
  for (const rocksdb::LiveFileMetaData& sst_file : sst_files) bytes += sst_file.size;
  if (bytes <= kOlderBytesMax) return {};
  return Fail(Errc::kUnsupported, fmt::format("it covers {} bytes of other tables: replace the member", bytes));
}

// How an SST file's reference to a value in that blob file begins: the type 1 and the number as a varint (RocksDB's
// db/blob/blob_index.h). The reader of a single SST file shows a reference as the value.
std::string StartOfReferencesTo(uint64_t blob_file) {
  std::string start(1, '\1');
  for (; blob_file >= 0x80; blob_file >>= 7) start += static_cast<char>(blob_file | 0x80);
  return start + static_cast<char>(blob_file);
}

// The open database, while the keys of a damaged SST file are rewritten.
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

  // False if the SST file is not in use, or can be read.
  bool Find(const std::string& name) {
    db_->GetLiveFilesMetaData(&sst_files_);
    const auto found =
        std::ranges::find_if(sst_files_, [&name](const auto& sst_file) { return sst_file.name == "/" + name; });
    if (found == sst_files_.end()) return false;
    damaged_ = *found;
    family_ = IndexOf(damaged_.column_family_name);
    rocksdb::SstFileReader reader(OptionsOfFamily());
    if (reader.Open(PathOf(damaged_)).ok() && reader.VerifyChecksum(ReadOnce()).ok()) return false;
    return true;
  }

  // Rewrites or deletes all keys that the SST file may contain. Durable on return.
  Result<DroppedSstFile> Run() {
    dropped_.family = damaged_.column_family_name;
    if (dropped_.family == "meta") return MetadataIsLost();
    const std::vector<rocksdb::LiveFileMetaData> older = Older();
    if (const Status few = CheckFewEnough(older); !few) return Fail(few.error());
    const auto rewrite = [this](const rocksdb::Slice& key) { return Rewrite(key, /*if_found=*/true); };
    if (Status readable = ForEachKey(damaged_, rewrite, &lost_); !readable) return Fail(std::move(readable.error()));
    for (const rocksdb::LiveFileMetaData& sst_file : older) {
      // In ranges where the damaged SST file is unreadable, every key of an older SST file may have been in it.
      const auto look = [this](const rocksdb::Slice& key) { return Rewrite(key, lost_.Holds(key)); };
      Gap ignored;
      if (Status looked = ForEachKey(sst_file, look, &ignored); !looked) return Fail(std::move(looked.error()));
    }
    return Finish();
  }

  // Deletes the keys whose values in a blob file cannot be read. Durable on return.
  Result<DroppedSstFile> DeleteUnreadableValues(const std::string& blob_file) {
    db_->GetLiveFilesMetaData(&sst_files_);
    const uint64_t number = std::stoull(blob_file);
    const std::string family = FamilyOfBlobFile(number);
    std::erase_if(sst_files_, [&](const rocksdb::LiveFileMetaData& sst_file) {
      return sst_file.column_family_name != family || sst_file.oldest_blob_file_number == 0 ||
             sst_file.oldest_blob_file_number > number;
    });
    if (const Status few = CheckFewEnough(sst_files_); !few) return Fail(few.error());
    family_ = IndexOf(family);
    for (const rocksdb::LiveFileMetaData& sst_file : sst_files_) {
      if (Status looked = DeleteUnreadableValuesOf(sst_file, number); !looked) return Fail(std::move(looked.error()));
    }
    if (dropped_.erased == 0) return dropped_;
    dropped_.family = family;
    return Finish();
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
  static std::string PathOf(const rocksdb::LiveFileMetaData& sst_file) { return sst_file.db_path + sst_file.name; }

  size_t IndexOf(const std::string& family) const {
    return static_cast<size_t>(std::ranges::find(families_, family, &rocksdb::ColumnFamilyDescriptor::name) -
                               families_.begin());
  }

  // Empty: the file is not in use.
  std::string FamilyOfBlobFile(uint64_t number) const {
    std::vector<rocksdb::ColumnFamilyMetaData> families;
    db_->GetAllColumnFamilyMetaData(&families);
    for (const rocksdb::ColumnFamilyMetaData& family : families) {
      if (std::ranges::count(family.blob_files, number, &rocksdb::BlobMetaData::blob_file_number) != 0)
        return family.name;
    }
    return {};
  }

  Status DeleteUnreadableValuesOf(const rocksdb::LiveFileMetaData& sst_file, uint64_t blob_file) {
    rocksdb::SstFileReader reader(OptionsOfFamily());
    const rocksdb::Status opened = reader.Open(PathOf(sst_file));
    if (!opened.ok()) return Fail(ToError(opened, "open the table " + sst_file.name));
    const std::string reference = StartOfReferencesTo(blob_file);
    const std::unique_ptr<rocksdb::Iterator> at(reader.NewIterator(ReadOnce()));
    for (at->SeekToFirst(); at->Valid(); at->Next()) {
      if (!at->value().starts_with(reference)) continue;
      if (Status looked = Rewrite(at->key(), /*if_found=*/false); !looked) return looked;
    }
    return at->status().ok() ? Status() : Fail(ToError(at->status(), "read the table " + sst_file.name));
  }

  Result<DroppedSstFile> Finish() {
    if (dropped_.family == rocksdb::kDefaultColumnFamilyName) {
      if (Status marked = DeleteFirstRecords(); !marked) return Fail(std::move(marked.error()));
    }
    if (Status written = HandDown(); !written) return Fail(std::move(written.error()));
    const rocksdb::Status flushed = db_->Flush(rocksdb::FlushOptions(), handles_);
    if (!flushed.ok()) return Fail(ToError(flushed, "rewrite its records"));
    return dropped_;
  }

  // Other SST files of the family that may contain the same keys.
  std::vector<rocksdb::LiveFileMetaData> Overlapping() const {
    std::vector<rocksdb::LiveFileMetaData> overlapping;
    for (const rocksdb::LiveFileMetaData& sst_file : sst_files_) {
      if (sst_file.column_family_name == damaged_.column_family_name && sst_file.name != damaged_.name &&
          sst_file.smallestkey <= damaged_.largestkey && damaged_.smallestkey <= sst_file.largestkey) {
        overlapping.push_back(sst_file);
      }
    }
    return overlapping;
  }

  // Of these, the ones with older states.
  std::vector<rocksdb::LiveFileMetaData> Older() const {
    std::vector<rocksdb::LiveFileMetaData> older = Overlapping();
    std::erase_if(older, [this](const rocksdb::LiveFileMetaData& sst_file) {
      const bool below = sst_file.level > damaged_.level || (sst_file.level == 0 && damaged_.level == 0 &&
                                                             sst_file.smallest_seqno < damaged_.largest_seqno);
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
    for (const rocksdb::LiveFileMetaData& sst_file : others) {
      const auto look = [this](const rocksdb::Slice& key) {
        if (lost_.Holds(key)) incomplete_.insert(FirstRecordAt(key.ToStringView()));
        return Status();
      };
      Gap ignored;
      if (Status looked = ForEachKey(sst_file, look, &ignored); !looked) return looked;
    }
    for (const std::string& first : incomplete_) batch_.Delete(handles_[family_], first).PermitUncheckedError();
    return {};
  }

  // Visits the SST file's keys within the damaged SST file's range, as far as blocks are readable. Misses the first key
  // after a bad block, because a backward iterator also reads the record before it.
  Status ForEachKey(const rocksdb::LiveFileMetaData& sst_file, const Visit& visit, Gap* gap) {
    rocksdb::SstFileReader reader(OptionsOfFamily());
    const rocksdb::Status opened = reader.Open(PathOf(sst_file));
    if (!opened.ok()) return Fail(ToError(opened, "open the table " + sst_file.name));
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
      if (unreadable) {
        const std::string file = DamagedFileOf(read);
        if ("/" + file != damaged_.name && !file.ends_with(".blob")) return Fail(ToError(read, "read"));
        if (family_ == IndexOf("meta")) return MetadataIsLost();
        ++dropped_.erased;
        const std::string& first = *incomplete_.insert(FirstRecordAt(key.ToStringView())).first;
        // Also in this batch, since a repetition after a crash would find the key deleted.
        if (family_ == IndexOf(rocksdb::kDefaultColumnFamilyName))
          batch_.Delete(handles_[family_], first).PermitUncheckedError();
      }
      batch_.Delete(handles_[family_], key).PermitUncheckedError();
    }
    return batch_.GetDataSize() < kBatchBytes ? Status() : HandDown();
  }

  // The mark is in each batch, since a repetition after a crash would find no unreadable value.
  Status HandDown() {
    batch_.Put(handles_[IndexOf("meta")], kSstFilesDroppedKey, "").PermitUncheckedError();
    const rocksdb::Status written = db_->Write(rocksdb::WriteOptions(), &batch_);
    batch_.Clear();
    return written.ok() ? Status() : Fail(ToError(written, "rewrite its records"));
  }

  const rocksdb::DBOptions options_;
  const std::vector<rocksdb::ColumnFamilyDescriptor> families_;
  std::unique_ptr<rocksdb::DB> db_;
  std::vector<rocksdb::ColumnFamilyHandle*> handles_;
  std::vector<rocksdb::LiveFileMetaData> sst_files_;
  rocksdb::LiveFileMetaData damaged_;
  size_t family_ = 0;
  Gap lost_;
  std::set<std::string> incomplete_;  // The first record at each position that may have lost one.
  rocksdb::WriteBatch batch_;
  DroppedSstFile dropped_;
};

// Uses RocksDB's ldb tool, because the library has no function for it.
Status RemoveFromManifest(const rocksdb::DBOptions& options,
                          const std::vector<rocksdb::ColumnFamilyDescriptor>& families, const std::string& path,
                          const std::string& sst_file) {
  const std::string number = std::to_string(std::stoull(sst_file));
  const std::unique_ptr<rocksdb::LDBCommand> command(rocksdb::LDBCommand::InitFromCmdLineArgs(
      {"unsafe_remove_sst_file", "--db=" + path, number}, rocksdb::Options(options, families.front().options),
      rocksdb::LDBOptions(), &families));
  if (command == nullptr) return Fail(Errc::kStorage, "RocksDB cannot remove a table");
  command->Run();
  rocksdb::LDBCommandExecuteResult result = command->GetExecuteState();
  return result.IsSucceed() ? Status() : Fail(Errc::kStorage, result.ToString());
}

}  // namespace

Result<DroppedSstFile> DropSstFile(const rocksdb::DBOptions& options,
                                   const std::vector<rocksdb::ColumnFamilyDescriptor>& families,
                                   const std::string& path, const std::string& sst_file, const std::string& keep_in) {
  DroppedSstFile dropped;
  {
    Result<std::unique_ptr<Rewriting>> database = Rewriting::Open(options, families, path);
    if (!database) return Fail(std::move(database.error()));
    if (sst_file.ends_with(".blob")) return (*database)->DeleteUnreadableValues(sst_file);
    if (!(*database)->Find(sst_file)) return dropped;
    Result<DroppedSstFile> rewritten = (*database)->Run();
    if (!rewritten) return rewritten;
    dropped = std::move(*rewritten);
  }
  std::error_code ignored;
  std::filesystem::create_directories(keep_in, ignored);
  std::filesystem::create_hard_link(path + "/" + sst_file, keep_in + "/" + sst_file, ignored);
  if (Status removed = RemoveFromManifest(options, families, path, sst_file); !removed) return Fail(removed.error());
  return dropped;
}

}  // namespace dynamo
