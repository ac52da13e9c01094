// One reader of the feeds of all partitions, as the node that runs its rounds knows it: the log, or a running backup.
// Two nodes may run rounds of the same reader at once. docs/dev/recovery.md has the rules.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/service/backup/backup_node.h"
#include "node/service/values/table/table_calls.h"

namespace dynamo {

// The time of most members, or else this node's.
inline WallMicros TimeOfCuts(const ShardContext& shard) {
  const WallMicros median = shard.MedianWallTime();
  return median != 0 ? median : shard.CorrectedWallTime();
}

class FeedReader {
 public:
  // `node` outlives it. Without a round for the time of `lease`, the partitions drop the reader.
  FeedReader(const BackupNode* node, uint64_t id, Duration lease);

  uint64_t id() const { return id_; }
  // Adds the reader to the partitions that this object has not added it to. An error names one that is left.
  Async<Status> Begin();
  bool has_begun() const { return begun_.size() == passed_.size(); }  // In all partitions.
  // Errors likewise.
  Async<Status> End();

  // The first half of a round.
  struct Seals {
    table::TableCalls::Seals of_partitions;
    peer::LogRound round;  // With the reader, the time and the clock.
    uint64_t backlog_bytes = 0;
    std::optional<PartitionId> dropped_by = {};  // Changes are lost, and the reader is of no further use.
  };
  // All clocks are at least `least` afterwards, and at least the highest clock of the earlier rounds.
  Async<Seals> Seal(table::Stamp least = 0);

  // The second half: adds the segments and files to the round. `request`: without the reader and the segments.
  // Partitions that fail are left out, and the error is that of one of them. `seals` outlives the call.
  Async<Status> Copy(Seals* seals, peer::CopyChanges request);

  // The lowest closed stamp of all partitions, if the round is stored.
  table::Stamp ClosedAfter(const peer::LogRound& round) const;
  // Rule R8: only then do the next seals move the cursors.
  void OnStored(const peer::LogRound& round);

 private:
  table::Seal SealFor(table::Seal::Action action, table::Stamp least) const;
  NodeId CopierOf(PartitionId partition) const;
  Async<Result<peer::ChangesCopied>> CopyAt(NodeId member, peer::CopyChanges request);

  const BackupNode* node_;
  table::TableCalls* calls_;
  uint64_t id_;
  Duration lease_;
  std::set<PartitionId> begun_;
  std::vector<std::optional<table::FeedMark>> passed_;  // By partition, as the next.
  std::vector<table::Stamp> closed_;
  table::Stamp highest_ = 0;
};

}  // namespace dynamo
