#include "node/adapter/rocksdb/rocksdb_directory.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string_view>
#include <system_error>
#include <utility>

namespace dynamo {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kMagic = "dynamo-data ";
constexpr std::string_view kCreating = " creating";

struct Found {
  bool marked = false;
  bool fresh = true;
};

tl::unexpected<Error> CannotUse(const std::string& path, int error) {
  return Fail(Errc::kStorage,
              fmt::format("cannot use the data directory {}: {}; the node needs a directory that it can read and write",
                          path, std::generic_category().message(error)));
}

std::string FormatPath(const std::string& path) { return path + "/FORMAT"; }

std::string FormatLine(bool creating, int format = DataDirectory::kFirstFormat) {
  return fmt::format("{}{}{}\n", kMagic, format, creating ? kCreating : "");
}

// The format version in the line, or 0.
int VersionIn(std::string_view line) {
  if (!line.starts_with(kMagic)) return 0;
  line.remove_prefix(kMagic.size());
  int version = 0;
  const auto [end, error] = std::from_chars(line.data(), line.data() + line.size(), version);
  return error == std::errc() ? version : 0;
}

Result<Found> ReadMark(const std::string& path) {
  std::ifstream file(FormatPath(path));
  if (!file) return CannotUse(FormatPath(path), errno);
  std::string line;
  std::getline(file, line, '\0');
  if (line == FormatLine(/*creating=*/false) || line == FormatLine(/*creating=*/false, DataDirectory::kFormatWithStubs))
    return Found{.marked = true, .fresh = false};
  if (line == FormatLine(/*creating=*/true)) return Found{.marked = true, .fresh = true};
  if (const int version = VersionIn(line); version > DataDirectory::kFormatWithStubs) {
    return Fail(Errc::kUnsupported,
                fmt::format("the data directory {} has format {}, but this version supports formats up to {}: use a "
                            "newer version",
                            path, version, DataDirectory::kFormatWithStubs));
  }
  return Fail(Errc::kCorrupt, fmt::format("{} is damaged or was not written by dynamo-node; nothing was "
                                          "changed",
                                          FormatPath(path)));
}

// Reads the state of the directory without changing anything.
Result<Found> InspectDirectory(const std::string& path) {
  std::error_code error;
  std::optional<std::string> foreign;
  for (fs::directory_iterator entry(path, error), end; !error && entry != end; entry.increment(error)) {
    const std::string name = entry->path().filename().string();
    if (name == "FORMAT") return ReadMark(path);
    // A new ext4 volume has lost+found; the other files may remain from an interrupted start.
    const bool expected = name == "lost+found" || name == "LOCK" || name == "FORMAT.new";
    if (!expected && !foreign) foreign = name;
  }
  if (error) return CannotUse(path, error.value());
  if (foreign) {
    return Fail(Errc::kInvalidArgument,
                fmt::format("the data directory {} contains other files ('{}'); nothing was changed: use an empty "
                            "directory or one created by dynamo-node",
                            path, *foreign));
  }
  return Found{};
}

std::string ReadAll(int file) {
  char text[32];
  const ssize_t size = ::pread(file, text, sizeof(text), 0);
  return {text, size > 0 ? static_cast<size_t>(size) : 0};
}

Result<int> Lock(const std::string& path) {
  const std::string name = path + "/LOCK";
  const int file = ::open(name.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644);
  if (file < 0) return CannotUse(path, errno);
  if (::flock(file, LOCK_EX | LOCK_NB) != 0) {
    const int error = errno;
    std::string owner = ReadAll(file);
    ::close(file);
    if (error != EWOULDBLOCK) return CannotUse(path, error);
    while (!owner.empty() && owner.back() == '\n') owner.pop_back();
    return Fail(Errc::kUnavailable,
                fmt::format("another dynamo-node is using the data directory {} (pid {})", path, owner));
  }
  const std::string pid = fmt::format("{}\n", ::getpid());
  if (::ftruncate(file, 0) != 0 || ::pwrite(file, pid.data(), pid.size(), 0) != static_cast<ssize_t>(pid.size())) {
    const int error = errno;
    ::close(file);
    return CannotUse(path, error);
  }
  return file;
}

Status WriteMark(const std::string& path, bool creating) {
  return WriteDurably(path, FormatPath(path), FormatLine(creating));
}

Status EnsureExists(const std::string& path) {
  std::error_code error;
  if (fs::exists(path, error) && !fs::is_directory(path, error)) {
    return Fail(Errc::kInvalidArgument, fmt::format("the data directory {} is not a directory", path));
  }
  const bool created = fs::create_directories(path, error);
  if (error) return CannotUse(path, error.value());
  return created ? SyncDirectory(fs::absolute(path).parent_path().string()) : Status();
}

}  // namespace

Status SyncDirectory(const std::string& path) {
  const int directory = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (directory < 0) return CannotUse(path, errno);
  const bool synced = ::fsync(directory) == 0;
  const int error = errno;
  ::close(directory);
  return synced ? Status() : CannotUse(path, error);
}

Status WriteDurably(const std::string& directory, const std::string& path, std::string_view content) {
  const std::string temporary = path + ".new";
  const int file = ::open(temporary.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
  if (file < 0) return CannotUse(directory, errno);
  const bool written =
      ::write(file, content.data(), content.size()) == static_cast<ssize_t>(content.size()) && ::fsync(file) == 0;
  const int error = errno;
  ::close(file);
  if (!written || ::rename(temporary.c_str(), path.c_str()) != 0) return CannotUse(directory, written ? errno : error);
  return SyncDirectory(directory);
}

Result<DataDirectory> DataDirectory::Open(const std::string& path) {
  if (Status exists = EnsureExists(path); !exists) return Fail(std::move(exists.error()));
  // Checked before the lock file is created in the directory, and again once no other process can change it.
  if (Result<Found> before = InspectDirectory(path); !before) return Fail(std::move(before.error()));
  Result<int> lock = Lock(path);
  if (!lock) return Fail(std::move(lock.error()));
  DataDirectory directory(path, /*fresh=*/true, *lock);
  Result<Found> found = InspectDirectory(path);
  if (!found) return Fail(std::move(found.error()));
  directory.fresh_ = found->fresh;
  if (!found->marked) {
    if (Status marked = WriteMark(path, /*creating=*/true); !marked) return Fail(std::move(marked.error()));
  }
  return directory;
}

DataDirectory::DataDirectory(DataDirectory&& other) noexcept
    : path_(std::move(other.path_)), fresh_(other.fresh_), lock_(std::exchange(other.lock_, -1)) {}

DataDirectory& DataDirectory::operator=(DataDirectory&& other) noexcept {
  std::swap(path_, other.path_);
  std::swap(fresh_, other.fresh_);
  std::swap(lock_, other.lock_);
  return *this;
}

DataDirectory::~DataDirectory() {
  if (lock_ >= 0) ::close(lock_);
}

Status DataDirectory::RaiseFormat() const {
  return WriteDurably(path_, FormatPath(path_), FormatLine(/*creating=*/false, kFormatWithStubs));
}

Status DataDirectory::MarkReady() {
  if (Status marked = WriteMark(path_, /*creating=*/false); !marked) return marked;
  fresh_ = false;
  return {};
}

}  // namespace dynamo
