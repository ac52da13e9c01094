#include "node/adapter/rocksdb/rocksdb_log_watch.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <memory>
#include <system_error>

#include "common/base/bytes.h"
#include "common/base/hash.h"
#include "common/base/small_file.h"

namespace dynamo {
namespace {

Bytes EncodeSynced(rocksdb::SequenceNumber sequence) {
  Bytes encoded;
  ByteWriter out(&encoded);
  out.U64(sequence);
  out.U64(Checksum64(encoded));
  return encoded;
}

// A file that is missing or damaged proves nothing, and counts as 0.
rocksdb::SequenceNumber ReadSynced(const std::string& path) {
  const Bytes encoded = ReadSmallFile(path).value_or(Bytes());
  const rocksdb::SequenceNumber sequence = ByteReader(encoded).U64();
  return encoded == EncodeSynced(sequence) ? sequence : 0;
}

}  // namespace

LogWatch::~LogWatch() {
  if (file_ >= 0) ::close(file_);
}

rocksdb::Status LogWatch::CountLost(rocksdb::DBOptions options,
                                    const std::vector<rocksdb::ColumnFamilyDescriptor>& families,
                                    const std::string& path, uint64_t* lost) const {
  // Only the log is needed, so most tables stay closed.
  options.max_open_files = 64;
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  rocksdb::DB* opened = nullptr;
  rocksdb::Status status = rocksdb::DB::OpenForReadOnly(options, path, families, &handles, &opened);
  if (!status.ok()) return status;
  const std::unique_ptr<rocksdb::DB> db(opened);
  for (rocksdb::ColumnFamilyHandle* handle : handles) db->DestroyColumnFamilyHandle(handle);
  const rocksdb::SequenceNumber synced = ReadSynced(Path());
  *lost = synced - std::min(synced, db->GetLatestSequenceNumber());
  return status;
}

Status LogWatch::Begin() {
  file_ = ::open(Path().c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644);
  if (file_ >= 0) return {};
  return Fail(Errc::kStorage, fmt::format("cannot open {}: {}", Path(), std::generic_category().message(errno)));
}

void LogWatch::OnSynced(rocksdb::SequenceNumber sequence) const {
  const Bytes encoded = EncodeSynced(sequence);
  // After a failure the file is behind, as after a power loss.
  [[maybe_unused]] const ssize_t written = ::pwrite(file_, encoded.data(), encoded.size(), 0);
}

void LogWatch::Touch() const {
  ::futimens(file_, nullptr);
  ::fsync(file_);
}

}  // namespace dynamo
