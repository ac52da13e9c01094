#include "node/local_folder.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <string_view>
#include <system_error>

#include "common/base/text.h"

namespace dynamo {
namespace {

constexpr std::string_view kTemporaryPrefix = "dynamo-local-temporary.";

tl::unexpected<Error> CannotMake(const std::filesystem::path& path, std::error_code error) {
  return Fail(Errc::kStorage, fmt::format("cannot create the folder {}: {}", path.string(), error.message()));
}

// Returns the descriptor that holds the lock, or -1.
int LockFolder(const std::filesystem::path& path) {
  const int folder = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  if (folder < 0 || ::flock(folder, LOCK_EX | LOCK_NB) == 0) return folder;
  ::close(folder);
  return -1;
}

// A node locks its folder before it puts anything there, so an empty folder may be that of a node that starts.
void RemoveAbandoned(const std::filesystem::path& parent) {
  std::error_code error;
  for (std::filesystem::directory_iterator entry(parent, error), end; !error && entry != end; entry.increment(error)) {
    std::error_code ignored;
    if (!entry->path().filename().string().starts_with(kTemporaryPrefix)) continue;
    if (std::filesystem::is_empty(entry->path(), ignored)) continue;
    const int lock = LockFolder(entry->path());
    if (lock < 0) continue;
    std::filesystem::remove_all(entry->path(), ignored);
    ::close(lock);
  }
}

Result<std::unique_ptr<LocalFolder>> WithBackups(std::unique_ptr<LocalFolder> folder) {
  std::error_code error;
  std::filesystem::create_directories(folder->backups(), error);
  if (error) return CannotMake(folder->path(), error);
  return folder;
}

}  // namespace

Result<std::unique_ptr<LocalFolder>> LocalFolder::OpenIn(const std::filesystem::path& parent, const Logger& log) {
  std::error_code error;
  if (std::filesystem::exists(parent / "FORMAT", error) && std::filesystem::exists(parent / "store", error)) {
    return Fail(Errc::kInvalidArgument,
                fmt::format("{} is the data directory of a member of a cluster; nothing was changed: omit --local, or "
                            "name another directory",
                            parent.string()));
  }
  if (const auto theirs = parent / "shared-local-instance.db"; std::filesystem::exists(theirs, error)) {
    log.Warn("file_unused file={} doing=\"the tables of DynamoDB Local are not read; dynamoctl import copies them\"",
             Quoted(theirs.string()));
  }
  const std::filesystem::path path = std::filesystem::absolute(parent / "dynamo-local", error).lexically_normal();
  if (error) return CannotMake(parent, error);
  return WithBackups(std::unique_ptr<LocalFolder>(new LocalFolder(path, /*lock=*/-1)));
}

Result<std::unique_ptr<LocalFolder>> LocalFolder::MakeTemporary() {
  std::error_code error;
  const std::filesystem::path parent = std::filesystem::temp_directory_path(error);
  if (error) return Fail(Errc::kStorage, "TMPDIR names no directory for temporary files: " + error.message());
  RemoveAbandoned(parent);
  std::string path = parent / fmt::format("{}XXXXXX", kTemporaryPrefix);
  const int lock = ::mkdtemp(path.data()) != nullptr ? LockFolder(path) : -1;
  if (lock < 0) return CannotMake(path, {errno, std::generic_category()});
  return WithBackups(std::unique_ptr<LocalFolder>(new LocalFolder(path, lock)));
}

LocalFolder::~LocalFolder() {
  if (!is_temporary()) return;
  std::error_code ignored;
  std::filesystem::remove_all(path_, ignored);
  ::close(lock_);
}

}  // namespace dynamo
