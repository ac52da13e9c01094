// The shards of a stream (rules 25 to 27 of docs/dev/tables.md).
//
// A stream begins with one *generation* of shards, and each split adds another. The shards of a generation divide the
// prefixes of the items evenly, so each has one parent. All shards of a stream are numbered, the oldest first.
#pragma once

#include <cstdint>
#include <optional>

#include "node/core/table/definition.h"

namespace dynamo::table {

// A split is asked for at most so many shards. It makes fewer than twice as many, so a stream has at most 7 splits.
inline constexpr uint32_t kWantedShardsMax = 128;

struct ShardPlace {
  uint32_t generation = 0;
  uint32_t number = 0;  // Within the generation.
};

// Of all generations, or of those before this one.
uint32_t CountShards(const Stream& stream);
uint32_t CountShardsBefore(const Stream& stream, uint32_t generation);
// Of the last generation.
uint32_t CountNewestShards(const Stream& stream);

// These three need a shard that exists.
ShardPlace PlaceOfShard(const Stream& stream, uint32_t shard);
std::optional<uint32_t> ParentOfShard(const Stream& stream, uint32_t shard);
// No further record arrives (rule 26).
bool IsShardClosed(const StreamEntry& entry, uint32_t shard);

// Readers see only the first so many shards (rule 27).
uint32_t CountListedShards(const StreamEntry& entry);

// The shard that gets the record of an item with this prefix, from a partition with this fence (rule 25).
uint32_t ShardOfRecord(const Stream& stream, uint32_t prefix, Revision fence);

// Adds a split, unless the stream has at least the wanted shards. Returns whether it has added one.
bool SplitStream(uint32_t wanted, WallMicros now, Stream* stream);

// The stream without its splits, but with about as many shards. It is the model of a new stream.
Stream WithoutSplits(Stream stream);

}  // namespace dynamo::table
