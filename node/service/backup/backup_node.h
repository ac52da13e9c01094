// What the jobs of backups on shard 0 work with.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "node/env/handler/admin_handler.h"
#include "node/env/handler/backup_handler.h"
#include "node/service/backup/backup_source.h"
#include "node/service/base/peers.h"
#include "node/service/base/shard_context.h"

namespace dynamo {

class ChangesCopier;
namespace table {
class Tables;
}

// All outlive the jobs.
struct BackupNode {
  ShardContext* shard = nullptr;  // Shard 0, as its peers.
  Peers* peers = nullptr;
  std::vector<BackupSource*> sources;                         // By shard.
  std::function<Bytes()> bucket_properties;                   // As nodes gossip them.
  std::function<Async<std::vector<MemberReport>>()> reports;  // As AdminHandler::Reports.
  table::Tables* tables = nullptr;                            // Of shard 0, as the next.
  ChangesCopier* copier = nullptr;
};

// Of a running job; readers see each change.
using BackupProgressPtr = std::shared_ptr<BackupProgress>;

inline constexpr size_t kBackupGapsMax = 100;
// Leaves out what exceeds kBackupGapsMax, and says so.
inline void AddWarning(BackupProgress* progress, std::string gap) {
  if (progress->gaps.size() < kBackupGapsMax) progress->gaps.push_back(std::move(gap));
  if (progress->gaps.size() == kBackupGapsMax) progress->gaps.back() = "more, which are not listed";
}

// For messages; the id of a node that is no member.
inline std::string MemberNameOf(const ShardContext& shard, NodeId node) {
  const Member* member = shard.topology().Find(node);
  return member == nullptr ? ToString(node) : member->name;
}

// An error if the job was cancelled before all its parts were done.
inline Status CheckCancelled(const BackupProgress& progress) {
  const bool complete = progress.parts > 0 && progress.parts_done >= progress.parts;
  if (!progress.cancelled || complete) return {};
  return Fail(Errc::kUnavailable, "cancelled");
}

}  // namespace dynamo
