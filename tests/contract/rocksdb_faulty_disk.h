// A disk for RocksDB that can fail, fill up, and lose unsynced data at a power loss.
#pragma once

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include <atomic>
#include <cerrno>
#include <filesystem>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <span>
#include <string>
#include <system_error>
#include <utility>

#include "common/base/rng.h"
#include "node/adapter/rocksdb/rocksdb_table_reads.h"

namespace dynamo {

// Passes operations on to the real file system unless a fault is set. Thread-safe.
class FaultyDisk : public rocksdb::FileSystemWrapper {
 public:
  using IOStatus = rocksdb::IOStatus;

  FaultyDisk() : FileSystemWrapper(EnvWithReadLimits()->GetFileSystem()) {}
  const char* Name() const override { return "FaultyDisk"; }

  std::atomic<bool> fail_syncs{false};
  // Syncs of files wait while it is set. Notify all after clearing it.
  std::atomic<bool> stall_syncs{false};
  std::atomic<bool> fail_directory_syncs{false};
  std::atomic<bool> fail_appends{false};
  std::atomic<bool> fail_reads{false};
  std::atomic<bool> full{false};
  // Only tables find no space.
  std::atomic<bool> full_for_tables{false};
  // With `full`: a quota is exceeded, while the file system has free space.
  std::atomic<bool> quota{false};
  // The free space that it reports unless `full` is set.
  std::atomic<uint64_t> free_bytes{uint64_t{1} << 40};
  // Number of queries for the free space.
  std::atomic<int> space_checks{0};
  // Number of file syncs, including failed ones.
  std::atomic<int> syncs{0};
  // Number of successful reads of tables that have overlapped with another one, both of more than a megabyte.
  std::atomic<int> overlapping_large_reads{0};

  // From now on the disk cannot read the sector of this file that has the byte at `offset`.
  void SpoilSector(const std::string& path, uint64_t offset) {
    std::lock_guard lock(mutex_);
    bad_sectors_[path].insert(offset / kSectorBytes);
  }

  // Discards all further changes: those that the process makes between the power loss and its end.
  void Freeze() { frozen_ = true; }

  // Call it once the database is closed. Each file keeps a random part of the data written after its last sync;
  // files created after the last sync of their directory are removed.
  void LosePower(Rng* rng) {
    std::lock_guard lock(mutex_);
    for (const auto& [path, file] : files_) {
      if (!std::filesystem::exists(path)) continue;
      if (!file.in_directory) {
        std::filesystem::remove(path);
      } else {
        std::filesystem::resize_file(path, file.synced + rng->Below(file.written - file.synced + 1));
      }
    }
    files_.clear();
    frozen_ = false;
  }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file, rocksdb::IODebugContext* debug) override {
    if (frozen_) return Gone();
    if (full) return NoSpace();
    IOStatus opened = target()->NewWritableFile(path, options, file, debug);
    if (!opened.ok()) return opened;
    std::lock_guard lock(mutex_);
    files_[path] = {};
    *file = std::make_unique<File>(this, path, std::move(*file));
    return opened;
  }

  IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                               rocksdb::IODebugContext* debug) override {
    IOStatus opened = target()->NewRandomAccessFile(path, options, file, debug);
    if (opened.ok()) *file = std::make_unique<Reader>(this, path, std::move(*file));
    return opened;
  }

  IOStatus NewSequentialFile(const std::string& path, const rocksdb::FileOptions& options,
                             std::unique_ptr<rocksdb::FSSequentialFile>* file,
                             rocksdb::IODebugContext* debug) override {
    IOStatus opened = target()->NewSequentialFile(path, options, file, debug);
    if (opened.ok()) *file = std::make_unique<SequentialReader>(this, path, std::move(*file));
    return opened;
  }

  IOStatus NewDirectory(const std::string& path, const rocksdb::IOOptions& options,
                        std::unique_ptr<rocksdb::FSDirectory>* directory, rocksdb::IODebugContext* debug) override {
    IOStatus opened = target()->NewDirectory(path, options, directory, debug);
    if (opened.ok()) *directory = std::make_unique<Directory>(this, path, std::move(*directory));
    return opened;
  }

  IOStatus RenameFile(const std::string& from, const std::string& to, const rocksdb::IOOptions& options,
                      rocksdb::IODebugContext* debug) override {
    if (frozen_) return Gone();
    IOStatus renamed = target()->RenameFile(from, to, options, debug);
    std::lock_guard lock(mutex_);
    if (auto moved = files_.extract(from); renamed.ok() && moved) {
      moved.key() = to;
      files_.erase(to);
      files_.insert(std::move(moved));
    }
    return renamed;
  }

  IOStatus LinkFile(const std::string& from, const std::string& to, const rocksdb::IOOptions& options,
                    rocksdb::IODebugContext* debug) override {
    if (frozen_) return Gone();
    IOStatus linked = target()->LinkFile(from, to, options, debug);
    std::lock_guard lock(mutex_);
    if (const auto file = files_.find(from); linked.ok() && file != files_.end()) {
      files_[to] = {file->second.written, file->second.synced, /*in_directory=*/false};
    }
    return linked;
  }

  IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                      rocksdb::IODebugContext* debug) override {
    if (frozen_) return Gone();
    {
      std::lock_guard lock(mutex_);
      files_.erase(path);
    }
    return target()->DeleteFile(path, options, debug);
  }

  IOStatus GetFreeSpace(const std::string&, const rocksdb::IOOptions&, uint64_t* bytes,
                        rocksdb::IODebugContext*) override {
    ++space_checks;
    *bytes = full && !quota ? 0 : free_bytes.load();
    return IOStatus::OK();
  }

 private:
  struct FileState {
    uint64_t written = 0;
    uint64_t synced = 0;
    bool in_directory = false;  // Its directory entry is durable.
  };

  static constexpr uint64_t kSectorBytes = 4096;

  std::atomic<int> large_reads_{0};  // That have succeeded.

  bool HasBadSector(const std::string& path, uint64_t offset, size_t size) {
    std::lock_guard lock(mutex_);
    const auto sectors = bad_sectors_.find(path);
    if (sectors == bad_sectors_.end()) return false;
    const auto first = sectors->second.lower_bound(offset / kSectorBytes);
    return first != sectors->second.end() && *first * kSectorBytes < offset + size;
  }
  // As RocksDB's POSIX file system reports EIO.
  static IOStatus Unreadable(const std::string& tried, const std::string& path) {
    return IOStatus::IOError(tried + ": " + path, std::generic_category().message(EIO));
  }
  static IOStatus Gone() { return IOStatus::IOError("the power is gone"); }
  IOStatus NoSpace() const {
    if (quota) return IOStatus::IOError("injected", std::generic_category().message(EDQUOT));
    IOStatus status = IOStatus::NoSpace("injected");
    status.SetRetryable(true);  // As RocksDB's POSIX file system does.
    return status;
  }

  class File : public rocksdb::FSWritableFileOwnerWrapper {
   public:
    File(FaultyDisk* disk, std::string path, std::unique_ptr<rocksdb::FSWritableFile> file)
        : FSWritableFileOwnerWrapper(std::move(file)), disk_(disk), path_(std::move(path)) {}

    IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                    rocksdb::IODebugContext* debug) override {
      if (disk_->frozen_) return Gone();
      if (disk_->full || (disk_->full_for_tables && path_.ends_with(".sst"))) return disk_->NoSpace();
      if (disk_->fail_appends) return IOStatus::IOError("injected append failure");
      IOStatus appended = target()->Append(data, options, debug);
      if (appended.ok()) disk_->Change(path_, [&](FileState& state) { state.written += data.size(); });
      return appended;
    }
    IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options, const rocksdb::DataVerificationInfo&,
                    rocksdb::IODebugContext* debug) override {
      return Append(data, options, debug);
    }
    IOStatus Sync(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
      ++disk_->syncs;
      disk_->stall_syncs.wait(true);
      if (disk_->frozen_) return Gone();
      if (disk_->fail_syncs) return IOStatus::IOError("injected sync failure");
      uint64_t covered = 0;
      disk_->Change(path_, [&](FileState& state) { covered = state.written; });
      IOStatus synced = target()->Sync(options, debug);
      if (synced.ok()) disk_->Change(path_, [&](FileState& state) { state.synced = std::max(state.synced, covered); });
      return synced;
    }
    IOStatus Fsync(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
      return Sync(options, debug);
    }
    // Only a hint to start writing; guarantees nothing.
    IOStatus RangeSync(uint64_t, uint64_t, const rocksdb::IOOptions&, rocksdb::IODebugContext*) override {
      return IOStatus::OK();
    }

   private:
    FaultyDisk* disk_;
    std::string path_;
  };

  class Reader : public rocksdb::FSRandomAccessFileOwnerWrapper {
   public:
    Reader(FaultyDisk* disk, std::string path, std::unique_ptr<rocksdb::FSRandomAccessFile> file)
        : FSRandomAccessFileOwnerWrapper(std::move(file)), disk_(disk), path_(std::move(path)) {}

    IOStatus Read(uint64_t offset, size_t size, const rocksdb::IOOptions& options, rocksdb::Slice* result,
                  char* scratch, rocksdb::IODebugContext* debug) const override {
      if (disk_->fail_reads) return IOStatus::IOError("injected read failure");
      if (disk_->HasBadSector(path_, offset, size)) return Unreadable("While pread offset", path_);
      const int before = disk_->large_reads_;
      IOStatus read = target()->Read(offset, size, options, result, scratch, debug);
      if (read.ok() && size > (1u << 20) && disk_->large_reads_++ != before) ++disk_->overlapping_large_reads;
      return read;
    }
    // By Read, one after the other. The wrapper would ask the real file.
    IOStatus MultiRead(rocksdb::FSReadRequest* requests, size_t count, const rocksdb::IOOptions& options,
                       rocksdb::IODebugContext* debug) override {
      for (rocksdb::FSReadRequest& one : std::span(requests, count)) {
        one.status = Read(one.offset, one.len, options, &one.result, one.scratch, debug);
      }
      return IOStatus::OK();
    }

   private:
    FaultyDisk* disk_;
    std::string path_;
  };

  class SequentialReader : public rocksdb::FSSequentialFileOwnerWrapper {
   public:
    SequentialReader(FaultyDisk* disk, std::string path, std::unique_ptr<rocksdb::FSSequentialFile> file)
        : FSSequentialFileOwnerWrapper(std::move(file)), disk_(disk), path_(std::move(path)) {}

    IOStatus Read(size_t size, const rocksdb::IOOptions& options, rocksdb::Slice* result, char* scratch,
                  rocksdb::IODebugContext* debug) override {
      if (disk_->HasBadSector(path_, at_, size)) return Unreadable("While reading file sequentially", path_);
      IOStatus read = target()->Read(size, options, result, scratch, debug);
      at_ += result->size();
      return read;
    }

   private:
    FaultyDisk* disk_;
    std::string path_;
    uint64_t at_ = 0;
  };

  class Directory : public rocksdb::FSDirectoryWrapper {
   public:
    Directory(FaultyDisk* disk, std::string path, std::unique_ptr<rocksdb::FSDirectory> directory)
        : FSDirectoryWrapper(std::move(directory)), disk_(disk), path_(std::move(path)) {}

    IOStatus Fsync(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
      IOStatus synced = disk_->SyncDirectory(path_);
      return synced.ok() ? FSDirectoryWrapper::Fsync(options, debug) : synced;
    }
    IOStatus FsyncWithDirOptions(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug,
                                 const rocksdb::DirFsyncOptions& why) override {
      IOStatus synced = disk_->SyncDirectory(path_);
      return synced.ok() ? FSDirectoryWrapper::FsyncWithDirOptions(options, debug, why) : synced;
    }

   private:
    FaultyDisk* disk_;
    std::string path_;
  };

  template <class Edit>
  void Change(const std::string& path, Edit edit) {
    std::lock_guard lock(mutex_);
    // Ignores files that were deleted while open.
    if (const auto found = files_.find(path); found != files_.end()) edit(found->second);
  }

  IOStatus SyncDirectory(const std::string& path) {
    if (frozen_) return Gone();
    if (fail_directory_syncs) return IOStatus::IOError("injected directory sync failure");
    std::lock_guard lock(mutex_);
    for (auto& [name, file] : files_) {
      const auto directory = std::filesystem::path(name).parent_path();
      if (directory.lexically_normal() == (std::filesystem::path(path) / "").lexically_normal().parent_path()) {
        file.in_directory = true;
      }
    }
    return IOStatus::OK();
  }

  std::atomic<bool> frozen_{false};
  std::mutex mutex_;
  std::map<std::string, FileState> files_;  // Written since the last loss of power. Guarded by mutex_, as the next.
  std::map<std::string, std::set<uint64_t>> bad_sectors_;
};

}  // namespace dynamo
