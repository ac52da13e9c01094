// Writes the records of one shard into the target of a move, a page at a time.
#pragma once

#include "tools/dynamoctl/moves/live_table.h"
#include "tools/dynamoctl/streams/shard_reader.h"

namespace dynamo::ctl {

class ReplaySink final : public ShardSink {
 public:
  // What the sinks of one table share. It outlives them.
  struct Context {
    LiveTable *source, *target;
    WriteTerms terms;
    std::function<void(Error)> on_failure;  // The sink finishes no further record, so the move must stop.
    std::atomic<uint64_t> replayed = 0;
  };

  ReplaySink(Context* context, std::stop_token stop);

  void Add(boost::json::array records) override;
  // After a failure, these two wait for the stop.
  void AwaitRoom() override;
  void AwaitFinished() override { AwaitRoom(); }
  void Join() override {}
  Progress progress() const override;

 private:
  Status Replay(boost::json::array records);

  Context* context_;
  const std::stop_token stop_;
  WriteTerms terms_;
  mutable std::mutex mutex_;
  Progress progress_;  // Guarded by the mutex.
  bool has_failed_ = false;
};

}  // namespace dynamo::ctl
