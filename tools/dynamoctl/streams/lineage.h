// Decides which shards of a stream are read, and from where. A child is read only after its parent has ended.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace dynamo::ctl {

struct ListedShard {
  std::string id, parent;  // The parent is empty for the first shards of a stream.
  std::string first_sequence;
  bool is_closed = false;
};

struct ShardPosition {
  // kOldest takes whatever is left. With kAt and kAfter, a trimmed record is a loss.
  enum class Kind : uint8_t { kOldest, kLatest, kAt, kAfter, kEnded };

  Kind kind = Kind::kOldest;
  std::string sequence = {};  // Of kAt and kAfter. It may have 40 digits.

  friend bool operator==(const ShardPosition&, const ShardPosition&) = default;
};
// By the ids of the shards.
using ShardPositions = std::map<std::string, ShardPosition>;

// "after 1234"
std::string ShardPositionText(const ShardPosition& position);
std::optional<ShardPosition> ParseShardPosition(std::string_view text);

enum class StartingPosition : uint8_t { kTrimHorizon, kLatest };
ShardPositions FirstPositions(const std::vector<ListedShard>& shards, StartingPosition start);

// Adds the new shards, and forgets the ended ones that have expired. Returns the shards that have come and gone unseen.
std::vector<std::string> FollowListing(const std::vector<ListedShard>& shards, ShardPositions* positions);
// Those that have not ended, and wait for no parent.
std::vector<std::string> ReadableShards(const std::vector<ListedShard>& shards, const ShardPositions& positions);
bool HaveAllEnded(const ShardPositions& positions);

}  // namespace dynamo::ctl
