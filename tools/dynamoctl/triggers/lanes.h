// Delivers the records of one shard. A hash of the partition key chooses a record's *lane*, and each lane has a thread
// that sends one batch at a time. A lane that is stuck holds up the others only once its records fill the buffer.
#pragma once

#include <condition_variable>
#include <deque>

#include "common/base/metrics.h"
#include "tools/dynamoctl/streams/shard_reader.h"
#include "tools/dynamoctl/triggers/batch_delivery.h"
#include "tools/dynamoctl/triggers/event_filter.h"
#include "tools/dynamoctl/triggers/failed_records.h"
#include "tools/dynamoctl/triggers/receiver.h"
#include "tools/dynamoctl/triggers/request_turns.h"

namespace dynamo::ctl {

struct TriggerRules {
  ReceiverAddress receiver;
  EventFilter filter = {};
  RetryRules retries = {};
  size_t batch_size = 0;
  Duration batching_window{0};
  size_t lanes = 1;                      // Of each shard.
  size_t requests_at_a_time = SIZE_MAX;  // Of all shards.
};

// What the lanes of all shards share. It outlives them, as do the pointers.
struct TriggerContext {
  const TriggerRules* rules = nullptr;
  const TableAddress* state_table = nullptr;
  const Checkpoints* lease = nullptr;
  Problems* problems = nullptr;
  Counter *delivered = nullptr, *filtered = nullptr, *failed = nullptr;
  RequestTurns turns{rules->requests_at_a_time};
  std::atomic<size_t> shards = 0;  // That have lanes.
};

class ShardLanes final : public ShardSink {
 public:
  ShardLanes(TriggerContext* context, const StreamListing& stream, std::stop_token stop);
  ~ShardLanes() override;

  void AwaitRoom() override;
  void AwaitFinished() override;
  void Add(boost::json::array records) override;
  void Join() override;
  Progress progress() const override;

 private:
  struct Pending : EventRecord {
    uint64_t number = 0;   // In the shard.
    std::string previous;  // The sequence number of the record before it in the shard; empty: none was read.
    TimePoint added{};
    bool is_finished = false;

    size_t bytes() const { return sizeof(Pending) + json.size() + partition_key.size(); }
  };
  struct Lane {
    std::deque<Pending> records;  // The first one is not finished.
    size_t bytes = 0;
    std::condition_variable_any wake;
    std::thread thread;
  };
  // What one lane's thread uses.
  struct Sender {
    Receiver receiver;
    FailedRecords failed;
    Problems::Slot problem;
  };

  // These two need the mutex.
  bool IsFull() const;
  bool HasWholeBatch(const Lane& lane) const;

  void Run(Lane* lane);
  // Empty: after a stop.
  EventBatch AwaitBatch(Lane* lane);
  // These four return false after a stop.
  bool Deliver(EventBatch batch, Lane* lane, Sender* sender);
  bool AwaitTurnAndLease();
  bool AwaitLease() const;
  bool GiveUp(const EventBatch& records, const std::string& reason, Lane* lane, Sender* sender);
  void Finish(const EventBatch& records, Lane* lane);

  TriggerContext* context_;
  const TriggerRules& rules_;
  const std::string stream_arn_, partition_key_;
  const std::stop_token stop_;

  mutable std::mutex mutex_;
  std::condition_variable_any finished_;
  std::deque<Lane> lanes_;
  size_t bytes_ = 0;
  uint64_t read_ = 0;
  std::string last_read_;
  bool is_ending_ = false;  // No further record comes, so no batch waits for one.
};

}  // namespace dynamo::ctl
