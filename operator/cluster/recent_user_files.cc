#include "operator/cluster/recent_user_files.h"

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "common/base/hash.h"

namespace dynamo::op {
namespace {

// A kubelet takes up to two minutes, and a pass that waits for nodes is repeated after three seconds.
constexpr size_t kRecentFilesMax = 64;

uint64_t ChecksumOfUser(const UserEntry& user) {
  return Checksum64(user.name + '\n' + user.password_hash + '\n' + kube::json::serialize(user.grants) +
                    kube::json::serialize(user.access_keys) + kube::json::serialize(user.limits) +
                    kube::json::serialize(user.service_accounts) + user.session_secret);
}

}  // namespace

void RecentUserFiles::Note(const std::string& cluster, int64_t file, const std::vector<const UserEntry*>& awaited) {
  if (awaited.empty()) return Forget(cluster);
  const std::lock_guard lock(mutex_);
  std::deque<File>& files = files_[cluster];
  std::erase_if(files, [file](const File& earlier) { return earlier.hash == file; });
  if (files.size() == kRecentFilesMax) files.pop_front();
  std::vector<uint64_t>& users = files.emplace_back(File{file, {}}).users;
  for (const UserEntry* user : awaited) users.push_back(ChecksumOfUser(*user));
  std::ranges::sort(users);
}

void RecentUserFiles::Forget(const std::string& cluster) {
  const std::lock_guard lock(mutex_);
  files_.erase(cluster);
}

bool RecentUserFiles::Has(const std::string& cluster, int64_t file, const UserEntry& user) const {
  const std::lock_guard lock(mutex_);
  const auto files = files_.find(cluster);
  if (files == files_.end()) return false;
  const auto found = std::ranges::find(files->second, file, &File::hash);
  return found != files->second.end() && std::ranges::binary_search(found->users, ChecksumOfUser(user));
}

}  // namespace dynamo::op
