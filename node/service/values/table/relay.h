// Delivers the feed of one partition to the global indexes and streams, each change once and in order. The changes of
// a target that does not answer are parked in a queue of its own, so that no other target waits (rules F1 to F6).
//
// Once a read has reached the end of the feed, the relay takes the later entries of that term from the decided steps.
#pragma once

#include <map>

#include "node/core/table/deliveries.h"
#include "node/service/values/table/leader_job.h"

namespace dynamo::table {

class Relay {
 public:
  // With a longer delay of its cursor, the partition refuses writes that would append to the feed.
  static constexpr Duration kDelayMax{ParkedTarget::kLateMicros};

  // The pointers outlive it. `tail_bytes` counts the entries that all relays of the shard keep in memory.
  Relay(TableCalls* calls, FailureLog* failures, size_t* tail_bytes, PartitionId partition)
      : calls_(calls),
        all_tail_bytes_(tail_bytes),
        partition_(partition),
        job_(calls, failures, partition, [this] { return Turn(); }) {}

  // A call that has run may be a part of the next step.
  void OnAppended() { has_appended_ = true; }
  void OnStepDecided(std::string_view writes);
  // A task waits until the fence shows what is delivered.
  void StoreCursorSoon();
  // Call it once a second.
  void Review();
  // The age of the oldest entry that this node is delivering; 0: there is none.
  Duration cursor_delay() const { return AgeOf(oldest_us_); }
  // The same, with the parked changes.
  Duration delay() const;
  size_t parked_targets() const { return parked_.size(); }

 private:
  struct Parked {
    WallMicros since_us = 0;
    TimePoint try_at{};
    Backoff backoff{std::chrono::milliseconds(500), std::chrono::seconds(8)};
  };

  Duration AgeOf(WallMicros written_us) const;
  // False: the step has more than entries that fit into the tail.
  bool AddToTail(std::string_view writes);
  std::vector<Record> TakeTail();
  Async<Result<Duration>> Turn();
  // Rule F3.
  Async<Result<Records>> ReadFeed(Range feed);
  Range FeedAfter(const Bytes& key) const;
  void Adopt(const Fence& fence);
  // Whether so few entries come that the tail holds those of a lazy delivery's wait.
  bool MayBeLazy() const;
  void ReportPace(const std::vector<Record>& passed);
  // `through`: the last entry that the batch completes, or an earlier one.
  Async<Status> DeliverOrPark(std::map<uint32_t, Deliver> of_targets, Bytes through);
  Async<Status> StoreCursor();

  // Delivers the queues of the targets that may answer, until one fails.
  Async<> DrainQueues();
  // False: the queue may have more.
  Async<Result<bool>> DrainPage(PartitionId target);

  TableCalls* calls_;
  size_t* all_tail_bytes_;
  PartitionId partition_;
  LeaderJob job_;
  Bytes delivered_;  // The last such key. A new leader begins at the stored cursor.
  std::map<PartitionId, Parked> parked_;
  size_t unstored_ = 0, room_wanted_ = 0;  // Entries after the stored cursor; bytes.
  uint32_t reviews_ = partition_;          // The partitions take turns.
  bool store_due_ = false, has_backlog_ = false;
  WallMicros oldest_us_ = 0;
  size_t bytes_of_this_second_ = 0, bytes_of_last_second_ = 0;  // Of the entries that it has taken.

  // Rule 6. In this term, all entries after `delivered_` are in the tail, unless that has a gap.
  std::optional<Ballot> followed_term_;
  std::vector<Record> tail_;
  size_t tail_bytes_ = 0;
  bool has_appended_ = false, tail_has_gap_ = false;
};

}  // namespace dynamo::table
