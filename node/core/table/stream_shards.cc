#include "node/core/table/stream_shards.h"

#include "common/base/check.h"
#include "node/core/version/ordered_bucket.h"

namespace dynamo::table {
namespace {

uint32_t ShardsOfGeneration(const Stream& stream, uint32_t generation) {
  return generation == 0 ? stream.shards : stream.splits.at(generation - 1).shards;
}

uint32_t NewestGeneration(const Stream& stream) { return static_cast<uint32_t>(stream.splits.size()); }

// The splits end in their order.
uint32_t FirstOpenGeneration(const Stream& stream) {
  return static_cast<uint32_t>(std::ranges::count(stream.splits, State::kActive, &Split::state));
}

}  // namespace

uint32_t CountShardsBefore(const Stream& stream, uint32_t generation) {
  uint32_t shards = 0;
  for (uint32_t earlier = 0; earlier < generation; ++earlier) shards += ShardsOfGeneration(stream, earlier);
  return shards;
}

uint32_t CountShards(const Stream& stream) { return CountShardsBefore(stream, NewestGeneration(stream) + 1); }

uint32_t CountNewestShards(const Stream& stream) { return ShardsOfGeneration(stream, NewestGeneration(stream)); }

ShardPlace PlaceOfShard(const Stream& stream, uint32_t shard) {
  DYNAMO_CHECK(shard < CountShards(stream));
  ShardPlace place{0, shard};
  while (place.number >= ShardsOfGeneration(stream, place.generation)) {
    place.number -= ShardsOfGeneration(stream, place.generation);
    ++place.generation;
  }
  return place;
}

std::optional<uint32_t> ParentOfShard(const Stream& stream, uint32_t shard) {
  const auto [generation, number] = PlaceOfShard(stream, shard);
  if (generation == 0) return std::nullopt;
  const uint32_t children = ShardsOfGeneration(stream, generation) / ShardsOfGeneration(stream, generation - 1);
  return CountShardsBefore(stream, generation - 1) + number / children;
}

bool IsShardClosed(const StreamEntry& entry, uint32_t shard) {
  return entry.closed_us != 0 || shard < CountShardsBefore(entry.stream, FirstOpenGeneration(entry.stream));
}

uint32_t CountListedShards(const StreamEntry& entry) {
  if (entry.closed_us != 0) return CountShards(entry.stream);
  return CountShardsBefore(entry.stream, FirstOpenGeneration(entry.stream) + 1);
}

// A split that has ended does not depend on the fence, which may have been lost with its partition.
uint32_t ShardOfRecord(const Stream& stream, uint32_t prefix, Revision fence) {
  const auto has_begun = [fence](const Split& split) { return split.state == State::kActive || fence >= split.since; };
  const auto generation = static_cast<uint32_t>(std::ranges::count_if(stream.splits, has_begun));
  return CountShardsBefore(stream, generation) + prefix * ShardsOfGeneration(stream, generation) / kPrefixes;
}

bool SplitStream(uint32_t wanted, WallMicros now, Stream* stream) {
  constexpr WallMicros kMillisecond = 1000;
  const uint32_t present = CountNewestShards(*stream);
  const uint32_t children = (std::min(wanted, kWantedShardsMax) + present - 1) / present;
  if (children < 2) return false;
  // The ids of shards begin with this time, and must ascend.
  const WallMicros before = stream->splits.empty() ? stream->created_us : stream->splits.back().created_us;
  stream->splits.push_back({present * children, std::max(now, before + kMillisecond)});
  return true;
}

Stream WithoutSplits(Stream stream) {
  if (!stream.splits.empty()) stream.shards = std::min(CountNewestShards(stream), Stream::kShardsMax);
  stream.splits.clear();
  return stream;
}

}  // namespace dynamo::table
