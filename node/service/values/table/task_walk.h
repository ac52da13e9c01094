// Does the work of one task in all partitions, many at a time (rules T2 and T3 of docs/dev/tables.md). The calls carry
// no items: the leader of each partition reads and writes them, at its own pace. A partition that does not answer
// delays no other one.
#pragma once

#include <map>
#include <set>

#include "common/base/backoff.h"
#include "node/service/values/table/catalog.h"

namespace dynamo::table {

class TaskWalk {
 public:
  // `catalog` outlives it. Goes on where the task has stopped.
  TaskWalk(Catalog* catalog, Task task);

  // Does a part of the work, and returns the pause until more can be done. `table`: nullptr for a purge. `unfenced`:
  // the partitions whose fence is not known to be raised. An error: nothing was done.
  Async<Result<Duration>> Turn(TablePtr table, std::set<PartitionId> unfenced);
  bool done() const { return stage_ == Stage::kLastFeeds && parts_.empty(); }
  // All that is left needs a fence or a majority that is missing.
  bool IsBlocked(const std::set<PartitionId>& unfenced) const;
  // Returns whether that differs from what the task had.
  bool WritePositions(Task* task) const;

 private:
  // Most tasks skip the first or the last stage.
  enum class Stage : uint8_t { kFirstFeeds, kSweeps, kLastFeeds };
  static constexpr consistent::Version kVersionUnknown = UINT64_MAX;

  // A partition that is begun and not done in this stage.
  struct Part {
    Bytes next_key = {};
    // The part waits until the partition has delivered its feed up to this version. The first look sets the version.
    std::optional<consistent::Version> awaited = {};
    bool has_keys = false;  // A read has shown it.
    bool ended = false;
    bool failed = false;  // In its last turn.
    TimePoint try_at{};
    Backoff backoff{std::chrono::milliseconds(10), std::chrono::seconds(2)};
  };

  void AdaptPartsAtOnce();
  void OnAnswered(TimePoint asked);
  void BeginStage(Stage stage);
  bool Works(PartitionId partition, const std::set<PartitionId>& unfenced) const;
  // The parts that are due, with new ones.
  std::vector<PartitionId> ChooseParts(const std::set<PartitionId>& unfenced);
  // These return whether the part has got further. It outlives the calls.
  Async<Result<bool>> Advance(TablePtr table, PartitionId partition, Part* part);
  Async<Result<bool>> LookAtFeed(PartitionId partition, Part* part);
  Async<Result<bool>> SweepSome(TablePtr table, PartitionId partition, Part* part);

  static constexpr size_t kPartsMin = 2;

  Catalog* catalog_;
  TableCalls* calls_;
  const Task task_;
  Stage stage_ = Stage::kFirstFeeds;
  std::map<PartitionId, Part> parts_;
  PartitionId next_ = 0;  // This and all later partitions are not begun.

  size_t parts_at_once_ = kPartsMin;
  bool was_congested_ = false;
  size_t completed_parts_ = 0;  // In this turn: their work has reached its targets.
  int64_t answered_calls_ = 0;  // In this turn.
  Duration time_of_calls_{0}, lowest_mean_ = std::chrono::hours(1);
};

// Returns when all partitions have delivered the changes that are in their feeds now, or with the last error at the
// deadline.
Async<Status> AwaitFeeds(Catalog* catalog, TimePoint deadline);

}  // namespace dynamo::table
