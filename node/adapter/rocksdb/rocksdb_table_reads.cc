#include "node/adapter/rocksdb/rocksdb_table_reads.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <rocksdb/file_system.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <memory>
#include <string>
#include <system_error>
#include <utility>

#include "common/base/check.h"
#include "node/adapter/rocksdb/rocksdb_read_memory.h"

namespace dynamo {
namespace {

// RocksDB passes nothing of a lookup's caller to the file system.
thread_local TableReadLimit* limit_of_thread = nullptr;
thread_local uint64_t blob_file_of_thread = 0;

// 0: it is another kind of file.
uint64_t NumberOfBlobFile(const std::string& path) {
  uint64_t number = 0;
  if (path.ends_with(".blob")) std::from_chars(path.data() + path.rfind('/') + 1, path.data() + path.size(), number);
  return number;
}

// IsDamage and DamagedSstFiles read the system's message and the path from the text.
rocksdb::IOStatus TableError(int error, std::string_view tried, const std::string& path) {
  const std::string what = fmt::format("cannot {} {}", tried, path), why = std::generic_category().message(error);
  return error == ENOENT ? rocksdb::IOStatus::PathNotFound(what, why) : rocksdb::IOStatus::IOError(what, why);
}

}  // namespace

TableReadLimit::TableReadLimit(Terms terms) : terms_(terms) {
  DYNAMO_CHECK(limit_of_thread == nullptr);
  limit_of_thread = this;
}

TableReadLimit::~TableReadLimit() { limit_of_thread = nullptr; }

std::string LastBlobFileOfThread() {
  return blob_file_of_thread == 0 ? "" : fmt::format("{:06}.blob", blob_file_of_thread);
}

// Replaces RocksDB's file, which hides its descriptor. A wrapper would need a second descriptor for each table.
class TableFile final : public rocksdb::FSRandomAccessFile {
 public:
  TableFile(std::string path, int descriptor) : path_(std::move(path)), descriptor_(descriptor) {}
  ~TableFile() override { close(descriptor_); }

  rocksdb::IOStatus Read(uint64_t offset, size_t size, const rocksdb::IOOptions& /*options*/, rocksdb::Slice* result,
                         char* scratch, rocksdb::IODebugContext* /*debug*/) const override {
    using Refusal = TableReadLimit::Refusal;
    *result = {scratch, 0};
    blob_file_of_thread = blob_file_;
    TableReadLimit* limit = limit_of_thread;
    const auto read_in_memory = [&] {
      return ReadMemory::MayRead(size, blob_file_ != 0) ? ReadWaiting(offset, size, result, scratch)
                                                        : rocksdb::IOStatus::Busy();
    };
    if (limit == nullptr) return read_in_memory();
    const auto refuse = [limit](Refusal why) {
      limit->refusal_ = why;
      return rocksdb::IOStatus::Busy();
    };
    if (limit->refusal_ != Refusal::kNone) return refuse(limit->refusal_);
    if (size > limit->terms_.block_bytes_max || (blob_file_ != 0 && !limit->terms_.reads_blobs)) {
      if (limit->terms_.reads_ahead) Advise(offset, size, POSIX_FADV_WILLNEED);
      return refuse(Refusal::kLargeBlock);
    }
    if (size > limit->terms_.bytes_max - limit->bytes_) return refuse(Refusal::kNotNow);
    limit->bytes_ += size;
    if (limit->terms_.may_wait) return read_in_memory();
    // A read that waits finds out whether an error or a short read is real.
    const iovec buffer{scratch, size};
    if (std::cmp_not_equal(preadv2(descriptor_, &buffer, 1, static_cast<off_t>(offset), RWF_NOWAIT), size)) {
      if (limit->terms_.reads_ahead) Advise(offset, size, POSIX_FADV_WILLNEED);
      return refuse(Refusal::kNotNow);
    }
    *result = {scratch, size};
    return rocksdb::IOStatus::OK();
  }

  rocksdb::IOStatus Prefetch(uint64_t offset, size_t size, const rocksdb::IOOptions& /*options*/,
                             rocksdb::IODebugContext* /*debug*/) override {
    if (limit_of_thread == nullptr) Advise(offset, size, POSIX_FADV_WILLNEED);
    return rocksdb::IOStatus::OK();
  }

  void Hint(AccessPattern pattern) override {
    Advise(0, 0, pattern == kRandom ? POSIX_FADV_RANDOM : POSIX_FADV_NORMAL);
  }

 private:
  void Advise(uint64_t offset, size_t size, int advice) const {
    posix_fadvise(descriptor_, static_cast<off_t>(offset), static_cast<off_t>(size), advice);
  }

  // The result is shorter than `size` at the end of the file.
  rocksdb::IOStatus ReadWaiting(uint64_t offset, size_t size, rocksdb::Slice* result, char* scratch) const {
    size_t done = 0;
    while (done < size) {
      const ssize_t read = pread(descriptor_, scratch + done, size - done, static_cast<off_t>(offset + done));
      if (read == 0) break;
      if (read < 0 && errno != EINTR) return TableError(errno, "read", path_);
      if (read > 0) done += static_cast<size_t>(read);
    }
    *result = {scratch, done};
    return rocksdb::IOStatus::OK();
  }

  std::string path_;
  int descriptor_;
  uint64_t blob_file_ = NumberOfBlobFile(path_);
};

namespace {

class TableFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  TableFileSystem() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}
  const char* Name() const override { return "TableFileSystem"; }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& /*options*/,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* /*debug*/) override {
    blob_file_of_thread = NumberOfBlobFile(path);
    for (;;) {
      const int descriptor = open(path.c_str(), O_RDONLY | O_CLOEXEC);
      if (descriptor < 0 && errno == EINTR) continue;
      if (descriptor < 0) return TableError(errno, "open", path);
      *file = std::make_unique<TableFile>(path, descriptor);
      return rocksdb::IOStatus::OK();
    }
  }
};

}  // namespace

rocksdb::Env* EnvWithReadLimits() {
  static rocksdb::Env* const kEnv = rocksdb::NewCompositeEnv(std::make_shared<TableFileSystem>()).release();
  return kEnv;
}

}  // namespace dynamo
