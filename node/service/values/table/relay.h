// Delivers the feed of one partition to the global indexes and streams, each entry once and in order (rules 6 and 7).
#pragma once

#include <map>

#include "node/service/values/table/leader_job.h"

namespace dynamo::table {

class Relay {
 public:
  // With a longer delay, the partition refuses writes that would append to the feed.
  static constexpr Duration kDelayMax = std::chrono::minutes(1);

  // The pointers outlive it.
  Relay(TableCalls* calls, FailureLog* failures, PartitionId partition)
      : calls_(calls), partition_(partition), job_(calls, failures, partition, [this] { return Turn(); }) {}

  void OnAppended() { job_.Wake(); }
  // A task waits until the delivered entries are deleted.
  void DeleteSoon();
  // Call it once a second.
  void Review();
  // The age of the oldest entry that this node is delivering; 0: there is none.
  Duration delay() const;

 private:
  Async<Result<Duration>> Turn();
  std::vector<consistent::Call> CallsOf(std::map<PartitionId, Deliver> of_targets) const;
  Async<Status> DeleteDelivered();
  Range FeedAfter(const Bytes& key) const;

  TableCalls* calls_;
  PartitionId partition_;
  LeaderJob job_;
  Bytes delivered_, deleted_;  // The last such keys. Only in memory: a new leader begins with the oldest entry.
  size_t to_delete_ = 0, room_wanted_ = 0;
  uint32_t reviews_ = partition_;  // The partitions take turns.
  bool deletion_due_ = false, has_backlog_ = false;
  WallMicros oldest_us_ = 0;
};

}  // namespace dynamo::table
