// Writes the objects of one Merkle tree to a backup, from a node that owns it. First it compares the range with the
// other owners that are up, so that the backup also has what only they have. A consistent bucket type is written by
// the leader of its group, from a snapshot.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/service/antientropy/anti_entropy.h"
#include "node/service/background/throttle.h"
#include "node/service/backup/stored_backups.h"
#include "node/service/consistent/groups.h"

namespace dynamo {

class RangeBackup {
 public:
  // All outlive it, and it outlives Run.
  RangeBackup(LocalShard* shard, AntiEntropy* anti_entropy, consistent::Groups* groups, Throttle* throttle,
              peer::BackupPart request);

  // Deleted objects are left out. Those that fail their checksum are counted, and soon repaired. kNotOwner; kConflict:
  // a type has another N; kUnavailable: this node's topology is older than the asking node's; kStorage: this node does
  // not see the folder; others: of the storages.
  Async<Result<peer::BackedUpPart>> Run();

 private:
  Status MayWrite() const;
  Async<Status> Open();
  // An error if the index or one of its packs cannot be used.
  Async<Result<peer::BackupIndex>> ReadParent(std::string name);
  // Makes the writer that of the section that has this position. A section ends with the section of the parent backup
  // that it follows, so that both use the same packs, or when its index is long.
  Async<Status> ChoosePart(Hash128 position);
  Async<Status> EndPart();
  // Makes sure that the scans of WriteObjects find all acknowledged writes.
  Async<Status> CatchUp();
  Async<> CompareWithOwners();
  Async<Status> WriteObjects();
  Async<Status> Add(KeyValue stored);
  // The backup goes on without the object.
  Status OnUnreadable(const Bytes& storage_key);
  Async<Status> Put(std::vector<BackupPartWriter::File> files);

  LocalShard* shard_;
  AntiEntropy* anti_entropy_;
  consistent::Groups* groups_;
  Throttle* throttle_;
  peer::BackupPart request_;
  ReplicaRange range_;
  std::set<std::string> types_;
  BackupStoragePtr storage_;
  std::unique_ptr<StorageScanner> snapshot_;  // nullptr: the types are not consistent.
  std::deque<std::string> parents_;           // The indexes that are not read yet.
  peer::BackupIndex parent_;
  std::optional<BackupPartWriter> writer_;  // Of the present section.
  size_t objects_of_part_ = 0;
  peer::BackedUpPart result_;
  uint64_t bytes_read_ = 0;  // Not paid to the throttle yet.
};

}  // namespace dynamo
