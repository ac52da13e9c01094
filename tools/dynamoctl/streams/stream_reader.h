// Reads the streams of one table, at a node or on AWS: all shards by their lineage, from a checkpoint, while it holds
// the lease. Each record reaches a sink at least once, and after a restart those since the last checkpoint do so again.
#pragma once

#include <set>

#include "tools/dynamoctl/streams/checkpoints.h"
#include "tools/dynamoctl/streams/shard_reader.h"

namespace dynamo::ctl {

// Called by the thread of StreamReader::Run.
class StreamConsumer {
 public:
  virtual ~StreamConsumer() = default;

  virtual std::unique_ptr<ShardSink> NewSink(const StreamListing& stream, std::stop_token stop) = 0;
  // Changes of the table will reach no sink. The reader goes on after them, unless this fails.
  virtual Status OnGap(const std::string& cause) = 0;
};

Error NoStartingPosition();

class StreamReader {
 public:
  struct Options {
    TableAddress table;
    std::string source;                     // As in Checkpoint.
    std::optional<StartingPosition> start;  // Only the first start needs it.
  };

  // The pointers outlive it.
  StreamReader(Options options, Checkpoints* checkpoints, StreamConsumer* consumer, Problems* problems);

  // Returns after a stop. Repeats whatever fails, except a refusal of the first start, and the consumer's OnGap.
  Status Run(const std::stop_token& stop);
  // In place of Run, for a caller that holds the lease and has stored the checkpoint, which follows the reading.
  // Succeeds once the stream is disabled and all of its records are finished. kConflict: a stop, or the lease is lost.
  Status ReadToEnd(Checkpoint* checkpoint, const std::stop_token& stop);

  // These three are thread-safe.
  // Empty: it reads.
  std::string WhyIdle() const;
  // The age of the oldest record that is not finished.
  Duration lag() const;
  WallMicros last_gap_us() const { return gap_us_; }

 private:
  enum class Goal : uint8_t { kAllStreams, kEndOfStream, kReached };

  // Returns after a stop, at the goal, or once the lease is lost.
  Status ReadWhileHolding(const std::stop_token& stop);
  // Chooses the stream and the first positions.
  Status Begin();
  // One turn. Its errors are those of the consumer.
  Status Follow();
  Status TakeEndedReaders();
  Status TakeListing(const StreamListing& listing);
  // The present stream has ended, or is gone.
  Status TakeNextStream();
  Status NoteGap(const std::string& cause);
  void StartReaders(const StreamListing& listing);
  void ForgetEndedShards();
  void StopReaders();
  void CollectPositions();
  // False: the lease is lost.
  bool StoreIfDue();
  void SetIdle(std::string why);

  const Options options_;
  Checkpoints* checkpoints_;
  StreamConsumer* consumer_;
  ShardReader::Common common_;
  StreamClient client_;
  Problems::Slot listing_problem_, checkpoint_problem_;

  Goal goal_ = Goal::kAllStreams;
  Checkpoint checkpoint_, stored_;
  TimePoint stored_at_{}, list_at_{};
  std::set<std::string> not_found_;  // The next listing tells whether these shards have expired.
  std::atomic<WallMicros> gap_us_ = 0;

  mutable std::mutex mutex_;  // Guards these three against other threads.
  std::map<std::string, std::unique_ptr<ShardReader>> readers_;
  std::optional<WallMicros> ended_behind_us_;  // Of the shards that have ended since the last listing.
  std::string why_idle_ = "it is starting";
};

}  // namespace dynamo::ctl
