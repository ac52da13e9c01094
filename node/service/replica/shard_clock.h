// The hybrid logical clock of one shard, which stamps last-writer-wins values. Its high-water mark is on the disk.
#pragma once

#include <cstdint>

#include "node/core/version/hybrid_clock.h"
#include "node/service/base/shard_context.h"

namespace dynamo {

class ShardClock {
 public:
  explicit ShardClock(ShardContext* shard) : shard_(shard) {}

  // Continues after the highest mark of all shards, because the number of shards may have changed. kCorrupt.
  Async<Status> Load();

  // A timestamp later than all timestamps known here and than `at_least`. kUnavailable: this node's clock is wrong.
  Result<uint64_t> Next(WallMicros now, uint64_t at_least);
  // Makes later timestamps exceed this one. False: it is too far in the future and has no effect.
  bool Observe(uint64_t timestamp);
  // kInvalidArgument: the timestamp is too far in the future.
  Async<Status> ObserveDurably(uint64_t timestamp);
  // Sets back a clock that followed another node's wrong clock, once other members confirm `now`.
  void SetBackIfAhead(WallMicros now);

  uint64_t last() const { return clock_.last(); }
  // The last timestamp, or the time if that is later; also if this node's clock is wrong.
  uint64_t Latest() const { return std::max<uint64_t>(last(), shard_->CorrectedWallTime()); }

  // Adds the mark to the write of a timestamp, if the mark is due. Returns it for OnMarkWritten.
  std::optional<uint64_t> AddHighWaterMarkIfDue(WriteOps* ops) const;
  void OnMarkWritten(uint64_t mark) { clock_.OnMarkWritten(mark); }

 private:
  ShardContext* shard_;
  HybridClock clock_{0};
};

}  // namespace dynamo
