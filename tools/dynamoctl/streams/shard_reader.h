// Reads one shard on a thread of its own, and passes the records to a sink.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <thread>

#include "common/base/backoff.h"
#include "tools/dynamoctl/streams/problems.h"
#include "tools/dynamoctl/streams/stream_client.h"

namespace dynamo::ctl {

// What becomes of the records of one shard. It may work on them in threads of its own.
class ShardSink {
 public:
  struct Progress {
    std::string finished;      // The sequence number up to which all records are done with. Empty: none is.
    WallMicros oldest_us = 0;  // Of the first record that is not. 0: there is none.
  };

  virtual ~ShardSink() = default;

  // These two also return after a stop.
  virtual void AwaitRoom() = 0;
  virtual void AwaitFinished() = 0;
  // In their order. While it runs after a long page, no other shard parses one.
  virtual void Add(boost::json::array records) = 0;
  // After a stop: returns once the progress no longer changes.
  virtual void Join() = 0;
  // Thread-safe.
  virtual Progress progress() const = 0;
};

struct PollPauses {
  Duration after_records;  // Unless the page was large.
  Duration idle;           // The pause grows to this while pages are empty.
};

class ShardReader {
 public:
  // kTrimmed, kNotFound: the sink has finished all before the records, or the shard, that are gone.
  enum class State : uint8_t { kReading, kEnded, kTrimmed, kNotFound, kStopped };

  // What the readers of all shards share. It outlives them.
  struct Common {
    TableAddress table;
    PollPauses pauses;
    Problems* problems = nullptr;
    std::mutex long_answers = {};  // A parsed page takes many times its size.
  };
  // Gets the token that tells the sink to stop.
  using MakeSink = std::function<std::unique_ptr<ShardSink>(std::stop_token)>;

  // `behind_since_us`: holds until a page shows the age of the records.
  ShardReader(Common* common, std::string arn, std::string shard, ShardPosition from, WallMicros behind_since_us,
              const MakeSink& make_sink);
  ~ShardReader();
  ShardReader(const ShardReader&) = delete;
  ShardReader& operator=(const ShardReader&) = delete;

  void RequestStop() { stop_.request_stop(); }
  // After RequestStop.
  void Join();

  State state() const { return state_; }
  // From which no record is skipped.
  ShardPosition position() const;
  // The time of the oldest record that is not finished, also if it may not have been read.
  WallMicros behind_since() const;

 private:
  State Run();
  // Takes one page, and returns the pause before the next one. nullopt: the shard has ended.
  Result<std::optional<Duration>> Poll();
  Status Open();

  Common* common_;
  const std::string arn_, shard_;
  StreamClient client_;
  std::stop_source stop_;
  std::unique_ptr<ShardSink> sink_;

  ShardPosition read_;    // For the next iterator.
  std::string iterator_;  // Empty: there is none.
  Backoff idle_;
  int empty_pages_ = 0;  // In a row.

  mutable std::mutex mutex_;
  ShardPosition began_;  // Guarded by the mutex.
  std::atomic<WallMicros> read_until_us_;
  std::atomic<State> state_ = State::kReading;
  std::thread thread_;
};

}  // namespace dynamo::ctl
