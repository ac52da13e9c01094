#include "tools/dynamoctl/output_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <ostream>
#include <system_error>

namespace dynamo::ctl {
namespace {

tl::unexpected<Error> CannotWrite(const std::string& name) {
  return Fail(Errc::kStorage, fmt::format("cannot write {}: {}", name, std::strerror(errno)));
}

}  // namespace

Status Flush(std::ostream& out, const std::string& name) {
  out.flush();
  if (out || errno == EPIPE) return {};
  return CannotWrite(name);
}

bool SyncPath(const std::string& path) {
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  const bool synced = file >= 0 && ::fsync(file) == 0;
  const int reason = errno;
  if (file >= 0) ::close(file);
  errno = reason;
  return synced;
}

bool IsStandardOutput(const std::string& path) {
  struct stat file = {}, output = {};
  return ::stat(path.c_str(), &file) == 0 && ::fstat(STDOUT_FILENO, &output) == 0 && file.st_dev == output.st_dev &&
         file.st_ino == output.st_ino;
}

OutputFile::OutputFile(const std::string& path) : path_(path) {
  std::error_code error;
  const auto kind = std::filesystem::status(path, error).type();
  direct_ = kind != std::filesystem::file_type::regular && kind != std::filesystem::file_type::not_found;
  // A pipe has no path to resolve.
  if (direct_) return;
  std::filesystem::path target = path;
  // What does not exist is not resolved otherwise.
  if (std::filesystem::is_symlink(target, error) && !std::filesystem::exists(target, error)) {
    target = target.parent_path() / std::filesystem::read_symlink(target, error);
  }
  target = std::filesystem::weakly_canonical(target, error);
  if (!error) path_ = target;
}

Status OutputFile::Open() {
  out_.open(incomplete_path(), std::ios::binary | std::ios::trunc);
  if (!out_) return CannotWrite(incomplete_path());
  return {};
}

Status OutputFile::Commit() {
  const std::string from = incomplete_path();
  out_.close();
  if (!out_) return CannotWrite(from);
  if (direct_) return {};
  if (!SyncPath(from) || std::rename(from.c_str(), path_.c_str()) != 0) return CannotWrite(path_);
  return {};
}

}  // namespace dynamo::ctl
