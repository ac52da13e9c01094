// The hints that members hold from before a backup or restore began. A write may have been acknowledged on the strength
// of hints alone, and then no owner shows it yet.
#pragma once

#include <map>
#include <set>
#include <string>

#include "node/service/backup/backup_node.h"

namespace dynamo {

class EarlierHints {
 public:
  // `node` outlives it.
  explicit EarlierHints(const BackupNode* node) : node_(node) {}

  // Waits until the owners that take writes have these hints, and the absent members are too few to be the only ones
  // that store a write, or until the job is cancelled. False: not within five minutes.
  Async<bool> AwaitDelivery(BackupProgressPtr progress);
  // Asks the members again, and says whether the owners that take writes have these hints.
  Async<bool> AreDelivered();
  // The owners that such hints still waited for when the members were last asked.
  std::set<NodeId> Owners() const;
  // The names of the members that are down. For a restore also of those owners, where an earlier write would arrive
  // afterwards.
  std::set<std::string> Absent(const BackupJob& job) const;

 private:
  bool HasDelivered(const MemberReport& report);

  const BackupNode* node_;
  std::map<NodeId, std::set<NodeId>> owners_;  // By the member that holds the hints.
};

}  // namespace dynamo
