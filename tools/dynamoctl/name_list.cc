#include "tools/dynamoctl/name_list.h"

#include <fmt/format.h>
#include <sys/mman.h>

#include <cerrno>
#include <cstring>

namespace dynamo::ctl {

NameList::NameList() : file_(std::tmpfile()) {
  // A container may have no directory for temporary files; then the names are in memory.
  if (!file_) {
    const int memory = ::memfd_create("names", MFD_CLOEXEC);
    if (memory >= 0) file_.reset(::fdopen(memory, "w+b"));
  }
  Check(file_ != nullptr);
}

void NameList::Add(std::string_view name) {
  const auto bytes = static_cast<uint32_t>(name.size());
  if (error_ == 0) {
    Check(std::fwrite(&bytes, sizeof bytes, 1, file_.get()) == 1 &&
          std::fwrite(name.data(), 1, name.size(), file_.get()) == name.size());
  }
  ++size_;
}

void NameList::Check(bool good) {
  if (!good && error_ == 0) error_ = errno == 0 ? EIO : errno;
}

Status NameList::ForEach(const std::function<Status(const std::string&)>& use) {
  if (error_ == 0) Check(std::fflush(file_.get()) == 0 && std::fseek(file_.get(), 0, SEEK_SET) == 0);
  std::string name;
  for (uint64_t i = 0; i < size_ && error_ == 0; ++i) {
    uint32_t bytes = 0;
    Check(std::fread(&bytes, sizeof bytes, 1, file_.get()) == 1);
    name.resize(bytes);
    Check(std::fread(name.data(), 1, bytes, file_.get()) == bytes);
    if (error_ != 0) break;
    if (Status used = use(name); !used) return used;
  }
  if (error_ == 0) return {};
  return Fail(Errc::kStorage, fmt::format("cannot write the list of names to a temporary file in {}: {}", P_tmpdir,
                                          std::strerror(error_)));
}

Result<NameList> ListNames(ObjectClient& client, const std::string& type, const std::string& bucket,
                           const std::function<void()>& on_name) {
  NameList names;
  const auto listed = client.List(type, bucket, [&](std::string_view name) {
    names.Add(name);
    on_name();
  });
  if (!listed) return Fail(listed.error());
  if (*listed == ObjectClient::Listed::kPerhapsInPart) names.MarkAsPerhapsInPart();
  return names;
}

}  // namespace dynamo::ctl
