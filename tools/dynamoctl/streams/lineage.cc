#include "tools/dynamoctl/streams/lineage.h"

#include <algorithm>
#include <array>
#include <set>

namespace dynamo::ctl {
namespace {

constexpr std::array<std::string_view, 5> kKindsOfPositions{"oldest", "latest", "at ", "after ", "ended"};

bool HasEnded(const ShardPositions::value_type& shard) { return shard.second.kind == ShardPosition::Kind::kEnded; }

}  // namespace

std::string ShardPositionText(const ShardPosition& position) {
  return std::string(kKindsOfPositions.at(static_cast<size_t>(position.kind))) + position.sequence;
}

std::optional<ShardPosition> ParseShardPosition(std::string_view text) {
  for (size_t kind = 0; kind < kKindsOfPositions.size(); ++kind) {
    const std::string_view word = kKindsOfPositions.at(kind);
    if (!text.starts_with(word)) continue;
    const std::string_view sequence = text.substr(word.size());
    const bool needs_sequence = word.ends_with(' ');
    if (sequence.empty() == needs_sequence || sequence.find_first_not_of("0123456789") != sequence.npos) break;
    return ShardPosition{static_cast<ShardPosition::Kind>(kind), std::string(sequence)};
  }
  return std::nullopt;
}

ShardPositions FirstPositions(const std::vector<ListedShard>& shards, StartingPosition start) {
  using enum ShardPosition::Kind;
  ShardPositions positions;
  for (const ListedShard& shard : shards) {
    if (start == StartingPosition::kTrimHorizon) {
      positions[shard.id] = {kOldest};
    } else {
      positions[shard.id] = {shard.is_closed ? kEnded : kLatest};
    }
  }
  return positions;
}

std::vector<std::string> FollowListing(const std::vector<ListedShard>& shards, ShardPositions* positions) {
  if (shards.empty()) return {};
  std::set<std::string> parents;
  for (const ListedShard& shard : shards) {
    const bool is_new = positions->try_emplace(shard.id, ShardPosition::Kind::kAt, shard.first_sequence).second;
    if (is_new && !shard.parent.empty()) parents.insert(shard.parent);
  }
  std::erase_if(parents, [positions](const std::string& parent) { return positions->contains(parent); });
  // Ids begin with the time of creation. A listing of AWS may lack a later shard for a moment.
  const std::string& oldest = std::ranges::min_element(shards, {}, &ListedShard::id)->id;
  std::erase_if(*positions, [&oldest](const auto& shard) { return HasEnded(shard) && shard.first < oldest; });
  return {parents.begin(), parents.end()};
}

std::vector<std::string> ReadableShards(const std::vector<ListedShard>& shards, const ShardPositions& positions) {
  std::set<std::string> waiting;
  for (const ListedShard& shard : shards) {
    const auto parent = positions.find(shard.parent);
    if (parent != positions.end() && !HasEnded(*parent)) waiting.insert(shard.id);
  }
  std::vector<std::string> readable;
  for (const auto& shard : positions) {
    if (!HasEnded(shard) && !waiting.contains(shard.first)) readable.push_back(shard.first);
  }
  return readable;
}

bool HaveAllEnded(const ShardPositions& positions) { return std::ranges::all_of(positions, HasEnded); }

}  // namespace dynamo::ctl
