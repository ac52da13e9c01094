// Writes the objects of one Merkle tree to a backup, from a node that owns it. First it compares the range with the
// other owners that are up, so that the backup also has what only they have.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/service/antientropy/anti_entropy.h"
#include "node/service/background/throttle.h"
#include "node/service/backup/stored_backups.h"

namespace dynamo {

class RangeBackup {
 public:
  // All outlive it, and it outlives Run.
  RangeBackup(LocalShard* shard, AntiEntropy* anti_entropy, Throttle* throttle, peer::BackupTree request);

  // Deleted objects are left out. Those that fail their checksum are counted, and soon repaired. kNotOwner; kConflict:
  // a type has another N; kUnavailable: this node's topology is older than the asking node's; kStorage: this node does
  // not see the folder; others: of the storages.
  Async<Result<peer::BackedUpTree>> Run();

 private:
  Status MayWrite() const;
  Async<Status> Open();
  // The parent's index of this range. An error if it or one of its packs cannot be used.
  Async<Result<peer::BackupIndex>> ReadParent();
  Async<Status> WriteObjects();
  Async<> Add(KeyValue stored);
  void OnUnreadable(const Bytes& storage_key);
  Async<Status> Put(std::vector<BackupTreeWriter::File> files);

  LocalShard* shard_;
  AntiEntropy* anti_entropy_;
  Throttle* throttle_;
  peer::BackupTree request_;
  ReplicaRange range_;
  std::set<std::string> types_;
  BackupStoragePtr storage_;
  std::optional<BackupTreeWriter> writer_;
  peer::BackedUpTree result_;
  uint64_t bytes_read_ = 0;  // Not paid to the throttle yet.
};

}  // namespace dynamo
