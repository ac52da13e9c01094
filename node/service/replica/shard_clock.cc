#include "node/service/replica/shard_clock.h"

#include <algorithm>
#include <string>

#include "node/env/synced_write.h"
#include "node/service/base/range_scan.h"

namespace dynamo {
namespace {

constexpr const char* kPrefix = "hlc/";
constexpr size_t kShardsMax = 4096;

}  // namespace

Async<Status> ShardClock::Load() {
  const auto found =
      co_await shard_->env.storage->Scan(ColumnFamily::kMeta, kPrefix, EndOfPrefix(kPrefix), kShardsMax, 1u << 20);
  if (!found) co_return Fail(found.error());
  uint64_t highest = 0;
  for (const KeyValue& entry : *found) {
    ByteReader in(entry.value);
    const uint64_t mark = in.U64();
    if (!in.at_end()) co_return Fail(Errc::kCorrupt, "the clock's mark under " + entry.key + " is malformed");
    highest = std::max(highest, mark);
  }
  clock_ = HybridClock(highest, shard_->config->membership.clock_ahead_max);
  co_return Status{};
}

Result<uint64_t> ShardClock::Next(WallMicros now, uint64_t at_least) {
  if (at_least >= kCounterMax) return Fail(Errc::kUnavailable, "the stored timestamp of the key is invalid");
  if (Status right = shard_->CheckClock(); !right) return Fail(std::move(right.error()));
  SetBackIfAhead(now);
  return clock_.Next(now, at_least);
}

bool ShardClock::Observe(uint64_t timestamp) {
  const WallMicros now = shard_->env.clock->WallNow();
  SetBackIfAhead(now);
  return clock_.Observe(timestamp, now);
}

void ShardClock::SetBackIfAhead(WallMicros now) {
  if (!clock_.IsFarAheadOf(now) || !shard_->IsClockCompared() || !shard_->CheckClock()) return;
  const uint64_t before = clock_.last();
  clock_.SetBack(now);
  shard_->env.log.Warn("clock_set_back shard={} seconds={}", shard_->env.link->self(), (before - now) / 1'000'000);
}

Async<Status> ShardClock::ObserveDurably(uint64_t timestamp) {
  if (!Observe(timestamp)) co_return Fail(Errc::kInvalidArgument, "the time is far ahead of this node's clock");
  WriteOps ops;
  const std::optional<uint64_t> mark = AddHighWaterMarkIfDue(&ops);
  if (!mark) co_return Status{};
  const Status synced = co_await WriteAndSync(shard_->env.storage, std::move(ops));
  if (synced) OnMarkWritten(*mark);
  co_return synced;
}

std::optional<uint64_t> ShardClock::AddHighWaterMarkIfDue(WriteOps* ops) const {
  const std::optional<uint64_t> mark = clock_.MarkToWrite();
  if (!mark) return mark;
  ops->push_back({WriteOp::Kind::kPut, ColumnFamily::kMeta, kPrefix + std::to_string(shard_->env.link->self()), {}});
  ByteWriter(&ops->back().value).U64(*mark);
  return mark;
}

}  // namespace dynamo
