// What the value of a Redis key needs beyond its bytes: an entry in the metadata of its object.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/core/redis/fields.h"

namespace dynamo::redis {

inline constexpr std::string_view kMetadataName = "dynamo-redis";

// Of a name and a text in the metadata of an object.
inline bool IsMetadataEntry(const std::pair<std::string, std::string>& entry) { return entry.first == kMetadataName; }

enum class Kind : uint8_t { kString = 0, kHash = 1, kSet = 2 };

// The first byte of the entry. The first format has no tombstones, and is left in old keys and in imported ones.
enum class MetadataFormat : uint8_t { kFirst = 1, kLives = 2 };

struct Increments {
  uint64_t times = 0;
  int64_t sum = 0;

  friend auto operator<=>(const Increments&, const Increments&) = default;
};

// What one actor has added to a number.
struct Sum {
  ActorId actor;
  WallMicros first = 0, last = 0;  // Of its increments. A later sum of the actor replaces this one.
  Increments added;
  Increments removed;  // Those of them that a removal has seen.

  bool counts() const { return added.times > removed.times; }

  friend bool operator==(const Sum&, const Sum&) = default;
};

// Of concurrent expiries the greater one wins.
struct Expiry {
  WallMicros set = 0;
  uint64_t at_ms = 0;  // Since 1970, by the wall clock; 0: never.

  friend auto operator<=>(const Expiry&, const Expiry&) = default;
};

// All times but Expiry::at_ms are those of the hybrid clock.
struct KeyMetadata {
  Stamp removed;          // The latest DEL, SET or expiry: it removes what siblings have written before it.
  WallMicros born = 0;    // When the key got a value after it had none.
  WallMicros latest = 0;  // No time here is later.
  Expiry expiry;
  Kind kind = Kind::kString;
  bool was_set = false;         // `removed` is a SET, whose string is the value or the number that sums add to.
  bool freed = false;           // Of a tombstone: the value has expired, unless a sibling has renewed it.
  int64_t number = 0;           // What was set, while sums count.
  std::vector<Sum> sums;        // Sorted by actor.
  std::vector<Stamp> seen;      // Each writer's latest change of a field, sorted by writer.
  std::vector<Stamp> removals;  // Likewise, its latest removal of a field.
  MetadataFormat format = MetadataFormat::kLives;

  friend bool operator==(const KeyMetadata&, const KeyMetadata&) = default;
};

Bytes EncodeMetadata(const KeyMetadata& metadata);
// nullopt: it is of another client. The first format lacks the times of increments: they are `written_at`.
std::optional<KeyMetadata> DecodeMetadata(std::string_view encoded, WallMicros written_at = 0);

}  // namespace dynamo::redis
