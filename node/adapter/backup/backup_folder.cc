#include "node/adapter/backup/backup_folder.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <system_error>

#include "common/base/backup_file_name.h"
#include "common/base/error_phrases.h"

namespace dynamo {
namespace {

// Files that are being written. The name cannot be one of a backup's files.
constexpr const char* kUnfinished = "/unfinished~";
constexpr std::chrono::hours kAbandonedAfter(24);
constexpr int kTries = 3;

class Descriptor {
 public:
  explicit Descriptor(int number) : number_(number) {}
  ~Descriptor() {
    if (number_ >= 0) ::close(number_);
  }
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;
  int number() const { return number_; }

 private:
  int number_;
};

// These return an error number, or 0.

int WriteAndSync(int file, std::string_view content) {
  while (!content.empty()) {
    const ssize_t written = ::write(file, content.data(), content.size());
    if (written < 0 && errno != EINTR) return errno;
    if (written > 0) content.remove_prefix(static_cast<size_t>(written));
  }
  return ::fsync(file) == 0 ? 0 : errno;
}

int SyncFolder(const std::string& path) {
  const Descriptor directory(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (directory.number() < 0) return errno;
  // Some network file systems do not know it for directories.
  return ::fsync(directory.number()) == 0 || errno == EINVAL ? 0 : errno;
}

int ReadPart(int file, uint64_t offset, uint64_t bytes, Bytes* content) {
  struct stat status;
  if (::fstat(file, &status) != 0) return errno;
  const auto size = static_cast<uint64_t>(status.st_size);
  content->resize(offset < size ? std::min(bytes, size - offset) : 0);
  for (size_t done = 0; done < content->size();) {
    const ssize_t read =
        ::pread(file, content->data() + done, content->size() - done, static_cast<off_t>(offset + done));
    if (read < 0 && errno != EINTR) return errno;
    if (read == 0) content->resize(done);
    if (read > 0) done += static_cast<size_t>(read);
  }
  return 0;
}

// The file's server does not answer, or was restarted; or a directory was removed while it was used.
bool MayPassByItself(const Status& status) { return !status && status.error().code == Errc::kUnavailable; }

}  // namespace

Error BackupFolder::Failed(const char* tried, const std::string& name, int error) const {
  std::error_code ignored;
  if (!std::filesystem::is_directory(path_, ignored)) {
    return {Errc::kStorage, fmt::format("{} {}; mount the file system that all nodes share", phrase::kNoFolder, path_)};
  }
  const std::string what = fmt::format("cannot {} {}/{}", tried, path_, name);
  const std::string reason = std::generic_category().message(error);
  switch (error) {
    case ENOSPC:
    case EDQUOT:
    case EFBIG: return {Errc::kReadOnly, fmt::format("{}: {}; free some space, or raise the limit", what, reason)};
    case EACCES:
    case EPERM:
      return {Errc::kStorage, fmt::format("{}: {}; give the folder to the user with id {}, as whom this node runs",
                                          what, reason, ::geteuid())};
    case EROFS:
      return {Errc::kStorage,
              fmt::format("{}: {}; use a folder that is mounted for writing (under systemd: named in ReadWritePaths=)",
                          what, reason)};
    case ENOENT:
    case ESTALE:
    case ETIMEDOUT:
    case EAGAIN: return {Errc::kUnavailable, fmt::format("{}: {}", what, reason)};
    default: return {Errc::kStorage, fmt::format("{}: {}", what, reason)};
  }
}

Status BackupFolder::MakeParents(const std::string& name) const {
  for (size_t slash = name.find('/'); slash != std::string::npos; slash = name.find('/', slash + 1)) {
    const std::string directory = path_ + "/" + name.substr(0, slash);
    if (::mkdir(directory.c_str(), 0700) == 0) {
      if (const int error = SyncFolder(directory.substr(0, directory.rfind('/'))))
        return Fail(Failed("write", name, error));
    } else if (errno != EEXIST) {
      return Fail(Failed("write", name, errno));
    }
  }
  return {};
}

Status BackupFolder::PutOnce(const std::string& name, const Bytes& content) const {
  if (::mkdir((path_ + kUnfinished).c_str(), 0700) != 0 && errno != EEXIST) return Fail(Failed("write", name, errno));
  std::string temporary = path_ + kUnfinished + "/XXXXXX";
  const Descriptor file(::mkostemp(temporary.data(), O_CLOEXEC));
  if (file.number() < 0) return Fail(Failed("write", name, errno));
  const std::string target = path_ + "/" + name;
  int error = WriteAndSync(file.number(), content);
  Status made;
  if (error == 0) made = MakeParents(name);
  if (error == 0 && made && ::rename(temporary.c_str(), target.c_str()) != 0) error = errno;
  if (error != 0 || !made) {
    ::unlink(temporary.c_str());
    return made ? Fail(Failed("write", name, error)) : made;
  }
  if ((error = SyncFolder(target.substr(0, target.rfind('/')))) != 0) return Fail(Failed("write", name, error));
  return {};
}

Status BackupFolder::Put(const std::string& name, const Bytes& content) const {
  Status written = PutOnce(name, content);
  for (int i = 1; i < kTries && MayPassByItself(written); ++i) written = PutOnce(name, content);
  return written;
}

Result<Bytes> BackupFolder::Get(const std::string& name, uint64_t offset, uint64_t bytes) const {
  int error = 0;
  for (int i = 0; i < kTries; ++i) {
    const Descriptor file(::open((path_ + "/" + name).c_str(), O_RDONLY | O_CLOEXEC));
    Bytes content;
    error = file.number() < 0 ? errno : ReadPart(file.number(), offset, bytes, &content);
    if (error == 0) return content;
    if (error != ESTALE) break;
  }
  Error failed = Failed("read", name, error);
  if (error == ENOENT && failed.code == Errc::kUnavailable) failed.code = Errc::kNotFound;
  return Fail(std::move(failed));
}

Status BackupFolder::ListInto(const std::string& folder, std::vector<std::string>* names) const {
  std::error_code error;
  std::filesystem::directory_iterator entry(path_ + "/" + folder, error);
  for (; !error && entry != std::filesystem::directory_iterator(); entry.increment(error)) {
    const std::string name = folder + "/" + entry->path().filename().string();
    if (!CheckBackupFileName(name)) continue;
    std::error_code gone;
    if (!entry->is_directory(gone)) {
      names->push_back(name);
    } else if (Status listed = ListInto(name, names); !listed) {
      return listed;
    }
  }
  // Without files there is no directory.
  std::error_code ignored;
  if (error == std::errc::no_such_file_or_directory && std::filesystem::is_directory(path_, ignored)) return {};
  if (error) return Fail(Failed("list", folder, error.value()));
  return {};
}

Result<std::vector<std::string>> BackupFolder::List(const std::string& folder) const {
  std::vector<std::string> names;
  if (Status listed = ListInto(folder, &names); !listed) return Fail(std::move(listed.error()));
  std::sort(names.begin(), names.end());
  return names;
}

Status BackupFolder::Delete(const std::string& name) const {
  if (::unlink((path_ + "/" + name).c_str()) != 0) {
    const int error = errno;
    std::error_code ignored;
    if (error == ENOENT && std::filesystem::is_directory(path_, ignored)) return {};
    return Fail(Failed("delete", name, error));
  }
  bool emptied = false;
  for (std::string parent = name; parent.find('/') != std::string::npos;) {
    parent.resize(parent.rfind('/'));
    if (::rmdir((path_ + "/" + parent).c_str()) != 0) break;
    emptied = true;
  }
  if (emptied) RemoveAbandoned();
  return {};
}

// What a node was writing when it was killed.
void BackupFolder::RemoveAbandoned() const {
  const auto now = std::filesystem::file_time_type::clock::now();
  std::error_code error;
  std::filesystem::directory_iterator entry(path_ + kUnfinished, error);
  for (; !error && entry != std::filesystem::directory_iterator(); entry.increment(error)) {
    std::error_code gone;
    const auto written = entry->last_write_time(gone);
    if (!gone && now - written > kAbandonedAfter) std::filesystem::remove(entry->path(), gone);
  }
}

}  // namespace dynamo
