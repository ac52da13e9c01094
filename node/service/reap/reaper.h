// Removes tombstones, and dead entries of long version vectors, where that is safe: the first owner of a partition
// leads rounds (core/reap/round.h) with all members, for the keys in its reap lists. See docs/dev/protocols.md.
//
// It pauses while a member is down or members change. Nothing else waits for it.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "node/core/reap/items.h"
#include "node/core/reap/round.h"
#include "node/env/async/job.h"
#include "node/service/background/throttle.h"
#include "node/service/base/replica_range.h"
#include "node/service/reap/reap_participant.h"

namespace dynamo {

// One for each shard. Its own search runs one round at a time; expired keys are removed by several.
class Reaper {
 public:
  // All outlive it.
  Reaper(LocalShard* shard, consistent::Groups* groups, PeerHandlers* handlers);

  // Called before this shard serves: asks other members for the reap generations that a new volume lacks.
  Async<Status> LearnGenerations();
  // Call it once the shard serves. Needs a topology, as all below.
  void Start();

  // Whether rounds are possible: all members take writes, and none joins or leaves.
  bool MayBegin() const;
  // Removes these items at all owners where they are the same. The first owner calls it. False: nothing was removed.
  Async<bool> RunRound(ReplicaRange tree, ReapItems items);
  // Which site can lead the rounds of a bucket type now. kClockAhead: none, and what seems expired here may be valid at
  // another site.
  enum class Lead : uint8_t { kThisSite, kOtherSite, kNone, kClockAhead };
  std::function<Lead(const std::string& type)> lead_of;
  // A time that the clocks of all other sites of a shared type have about reached.
  std::function<WallMicros(const std::string& type)> time_at_all_sites;
  // Leads the steps for items of one shared type. False: some of them stay.
  std::function<Async<bool>(SharedRange, ReapItems)> reap_at_all_sites;

  // A round as this site's part of such a step; see docs/dev/sites.md.
  struct SiteStep {
    bool only_proves = false;
    SiteProofs proofs;  // Each member must have `proved`, and stores `needed`.
  };
  struct Passed {
    std::vector<uint32_t> items;  // Empty: the round has failed.
    uint64_t proof = 0;
  };
  Async<Passed> RunStep(ReplicaRange tree, ReapItems items, SiteStep step);

  // `hash`: of the buckets' allow_mult. With another one, objects that were not written may read as deleted.
  void OnAllowMult(uint64_t hash) { allow_mult_ = hash; }

 private:
  Duration DrawPause();
  Async<Result<Duration>> Turn();
  Async<> ReapAll();
  bool Leads(PartitionId partition);
  // For JournalState::listed_for. The second one holds for a partition whose lists have dropped an object that another
  // allow_mult would show as deleted. Only such a partition is searched after a change of that property.
  uint64_t Settings() const;
  uint64_t SettingsWithAllowMult() const { return Settings() + allow_mult_ + (uint64_t{1} << 63); }
  void OnTombstoneBesideValue(PartitionId partition);
  // Adds to the partition's reap lists what no write has added.
  Async<> CompleteLists(PartitionId partition);

  // False: some objects cannot be read.
  Async<bool> ListStored(PartitionId partition, Span span);
  // Handles what is due in the list. An obstacle may persist, so the rest is then left to the next search.
  Async<> ReapListed(PartitionId partition, Reapable list);
  Async<> RecountIfEmpty(PartitionId partition);
  // `keys` ascend. Lists those again that stay. False: there was an obstacle.
  Async<bool> ReapKeys(ReplicaRange tree, std::vector<KeyPtr> keys);
  struct Found {
    ReapItems items;
    std::vector<KeyPtr> keys;  // Of the items.

    bool consistent = false;  // Some are of a consistent type.
  };
  // Reads the first keys, and removes them from `keys`. Lists those again that have to wait.
  Async<Result<Found>> Find(std::span<const KeyPtr>* keys);
  void Examine(const KeyPtr& key, const Bytes& stored, Found* found);
  // The other owners may lack the object, or may have removed it.
  void KeepListed(const PlacedKey& key, Reapable list);
  Async<Result<ReapAnswer>> Ask(NodeId node, ReapRequest request);
  SharedBytes Encode(const ReapRequest& request) const;
  Async<Result<ReapGeneration>> AskGeneration(PartitionId partition, NodeId* answered);

  LocalShard* shard_;
  consistent::Groups* groups_;
  Throttle throttle_;
  ReapParticipant participant_;
  uint64_t allow_mult_ = 0;
  PartitionId next_ = 0;                                          // Where the next search begins.
  std::map<std::pair<PartitionId, Reapable>, uint64_t> read_to_;  // The lists have no page before these times.
  int64_t listed_ = 0;                                            // This shard's part of the metric.
  Job job_{shard_->env, [this] { return Turn(); }};
};

}  // namespace dynamo
