// Sends one partition of a global table to one other replica, from the partition's leader (rules G7 to G9).
//
// Batches of the outbox do not wait for the answers to earlier ones. A batch with a page of a backfill travels alone.
// SendProgress has the states.
#pragma once

#include <deque>

#include "node/core/table/global/send_progress.h"
#include "node/service/global/global_context.h"
#include "node/service/values/table/leader_job.h"

namespace dynamo::table {

// What the senders of one partition have in common.
struct Outbox {
  ReplicaId self = 0;
  PartitionId partition = 0;
  std::optional<Ballot> term = {};  // In which the senders have begun. nullopt: they rest.
  uint64_t end = 0;                 // No entry of this term follows it.
  uint64_t appends = 0;             // Counts the calls that have raised `end`.
  // Gets the record after each change that a sender has made.
  std::function<void(const ReplicaRecord&)> on_record = {};
};

class BatchSender {
 public:
  // Both outlive it.
  BatchSender(GlobalContext* context, Outbox* outbox, const ListedReplica& receiver);

  // In each term, before all other calls.
  void Begin(const std::optional<ReplicationProgress>& cursor);
  // Precedes the rise of the outbox's end.
  void OnAppended();
  // Sends a batch even if it is empty, to hear the receiver's progress.
  void Probe();
  // Call it once a second.
  void Review();
  // The receiver is no longer listed.
  void Retire() { retired_ = true; }
  // It may be destroyed.
  bool idle() const { return !job_.running() && progress_.in_flight() == 0 && !awaits_backfill_; }

  // The receiver's last answer.
  const std::optional<ReplicationProgress>& answered() const { return progress_.answered(); }
  // What clients of the partition have written here before this time has arrived.
  TimePoint through() const { return through_; }
  // The receiver has accepted a batch that was sent after the last Probe.
  bool is_confirmed() const { return accepted_ > probed_after_; }
  const std::string& error() const { return progress_.error(); }
  // The receiver's clock has at least this time.
  WallMicros ClockOfReceiver() const;

 private:
  struct Sample {
    TimePoint time;
    uint64_t last_own = 0;
  };
  // The entries of the outbox that a batch has.
  struct Listed {
    size_t bytes = 0;                     // Of their keys and items.
    std::optional<TimePoint> written_at;  // The last one.
  };
  // What is known of a batch while it travels.
  struct Sent {
    uint64_t number = 0;
    ReplicationProgress progress;
    size_t entries = 0;
    bool has_page = false, has_hash = false;
    Listed listed;
    uint64_t table = 0;
  };

  bool is_leader() const;
  bool is_cursor_due() const { return store_at_ && shard_->Now() >= *store_at_; }
  Async<Result<Duration>> Turn();
  Async<Status> StoreCursor(TablePtr table);
  Status OnCursorNotStored(const Error& error);
  void PrepareBackfill();
  Async<Result<Duration>> SendNext(TablePtr table);
  // Adds the keys that follow the known progress to the call, and returns the size of their items. Both outlive the
  // call.
  Async<Result<Listed>> ListOutbox(TablePtr table, ReadBatch* read, std::vector<KeyName>* keys);
  void ReportPace(const Sent& sent) const;
  Async<> AwaitTurnToBackfill();
  Async<> AwaitAnswer(Async<Result<Arrived>> answer, Sent sent, MemoryQuota::Share room);
  void OnAnswer(const Sent& sent, const Arrived& arrived);
  void OnAccepted(const Sent& sent, const Arrived& arrived);
  void OnRefused(Arrived::Outcome outcome);
  void AddSample(Sample sample);

  GlobalContext* context_;
  LocalShard* shard_;
  Outbox* outbox_;
  const ReplicaId receiver_;
  const std::string site_;
  const GlobalContext::Counters counters_;

  SendProgress progress_;
  std::optional<std::pair<TimePoint, WallMicros>> clock_;                  // When the last answer came, and its time.
  uint64_t sent_ = 0, last_answer_ = 0, accepted_ = 0, probed_after_ = 0;  // The numbers of batches.
  bool retired_ = false;
  TimePoint probe_at_{};
  std::optional<TimePoint> store_at_;  // The last answer is not the stored cursor.
  size_t room_wanted_ = 0;

  bool may_backfill_ = false, hashes_ = true, awaits_backfill_ = false;
  std::optional<MemoryQuota::Share> backfill_room_;
  size_t unpaid_backfill_bytes_ = 0;

  std::deque<Sample> samples_;  // Of the reads that the receiver has not reached.
  TimePoint through_ = kSinceEver;
  LeaderJob job_;
};

}  // namespace dynamo::table
