// Lists of keys and buckets that may not fit in memory.
#pragma once

#include <cstdint>
#include <cstdio>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "tools/dynamoctl/object_client.h"

namespace dynamo::ctl {

// For a listing that is kPerhapsInPart.
inline constexpr char kListedInPart[] =
    "the listing may be incomplete: for some keys, most owners did not respond or have full disks";

// Names in the order in which they were added, in an unnamed temporary file.
class NameList {
 public:
  NameList();

  void Add(std::string_view name);
  uint64_t size() const { return size_; }
  void MarkAsPerhapsInPart() { perhaps_in_part_ = true; }
  bool perhaps_in_part() const { return perhaps_in_part_; }
  // Calls `use` for all names, until it fails. kStorage: the file cannot be written or read.
  Status ForEach(const std::function<Status(const std::string&)>& use);

 private:
  struct Close {
    void operator()(std::FILE* file) const { std::fclose(file); }
  };
  // Remembers why the file could not be written or read.
  void Check(bool good);

  std::unique_ptr<std::FILE, Close> file_;
  uint64_t size_ = 0;
  bool perhaps_in_part_ = false;
  int error_ = 0;  // The errno of the first failure.
};

// The keys of a bucket, or the buckets of a type if `bucket` is empty. All are read before the first is used: a node
// ends a listing whose client reads slowly, and a part of the names could be taken for all. `on_name`: called for each.
Result<NameList> ListNames(ObjectClient& client, const std::string& type, const std::string& bucket,
                           const std::function<void()>& on_name);

}  // namespace dynamo::ctl
