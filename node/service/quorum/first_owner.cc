#include "node/service/quorum/first_owner.h"

#include <algorithm>
#include <vector>

#include "node/core/replication/quorum.h"

namespace dynamo {

NodeId FirstUsableOwner(const ShardContext& shard, const ReplicaPlan& plan) {
  NodeId first_full, first_wrong_clock;
  for (const ReplicaTarget& target : plan.targets) {
    if (target.fallback_for) continue;
    // What is known of its disk and clock may be old.
    if (!shard.IsUp(target.node)) return target.node;
    if (shard.HasWrongClock(target.node)) {
      if (!first_wrong_clock) first_wrong_clock = target.node;
      continue;
    }
    if (!shard.HasFullDisk(target.node)) return target.node;
    if (!first_full) first_full = target.node;
  }
  return first_full ? first_full : first_wrong_clock;
}

NodeId FirstOwnerInCluster(const ShardContext& shard, const PreferenceList& list) {
  const auto may_run = [&](NodeId node) {
    return shard.TakesWrites(node) || shard.view()->reached_by_others.contains(node);
  };
  return FirstUsableOwner(shard, PlanReplicas(list, /*sloppy=*/false, may_run));
}

uint32_t ReadQuorumBeforeWrite(ShardContext& shard, const PlacedKey& key, uint32_t w,
                               const BucketProperties& properties) {
  const std::vector<NodeId>& owners = shard.PreferenceListOf(key).owners;
  const auto n = static_cast<uint32_t>(owners.size());
  const auto up = std::ranges::count_if(owners, [&](NodeId node) { return shard.IsUp(node); });
  const uint32_t overlapping = n - std::min(w, n) + 1;
  return std::max(Resolve({}, properties.r, n), std::min(overlapping, static_cast<uint32_t>(up)));
}

TimePoint HeardAfterPauseAt(ShardContext& shard) { return shard.pauses.LastEnd(shard.Now()) + PauseWatch::kUntilHeard; }

Status CheckNotPausedSince(ShardContext& shard, TimePoint read_at) {
  if (read_at >= shard.pauses.LastEnd(shard.Now())) return {};
  return Fail(Errc::kUnavailable, "this node was paused after it has read the key");
}

NodeId AnotherOwnerOf(ShardContext& shard, const PlacedKey& key, NodeId except) {
  for (const NodeId owner : shard.PreferenceListOf(key).owners) {
    if (owner != shard.self && owner != except && shard.TakesWrites(owner)) return owner;
  }
  return {};
}

std::vector<NodeId> MembersBesideOwners(ShardContext& shard, const PlacedKey& key) {
  constexpr size_t kMembersMax = 4;
  std::vector<NodeId> members;
  for (const NodeId member : shard.PreferenceListOf(key).fallbacks) {
    if (members.size() < kMembersMax && member != shard.self && shard.IsUp(member)) members.push_back(member);
  }
  return members;
}

bool IsCutOffFromOwners(ShardContext& shard, const PlacedKey& key) {
  const auto& beyond = shard.view()->reached_by_others;
  if (beyond.empty() || shard.TypeOf(key.key) == nullptr || !shard.IsOwner(shard.self, key)) return false;
  const std::vector<NodeId>& owners = shard.PreferenceListOf(key).owners;
  const auto cut = std::ranges::count_if(owners, [&](NodeId node) { return beyond.contains(node); });
  return 2 * static_cast<size_t>(cut) > owners.size();
}

}  // namespace dynamo
