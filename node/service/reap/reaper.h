// Removes tombstones, and dead entries of long version vectors, where that is safe: the first owner of a partition
// leads rounds (core/reap/round.h) with all members. See docs/dev/protocols.md.
//
// It pauses while a member is down or members change. Nothing else waits for it.
#pragma once

#include <map>
#include <optional>
#include <set>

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
  // Whether rounds are possible: all members are up, and none joins or leaves.
  bool MayBegin() const;
  // Removes these items at all owners where they are the same. The first owner calls it. False: nothing was removed.
  Async<bool> RunRound(ReplicaRange tree, ReapItems items);
  // Which site can lead the rounds of a bucket type now. kClockAhead: none, and what seems expired here may be valid at
  // another site.
  enum class Lead : uint8_t { kThisSite, kOtherSite, kNone, kClockAhead };
  std::function<Lead(const std::string& type)> lead_of;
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

  void OnObjectWritten(PartitionId partition) {
    quiet_.erase(quiet_.lower_bound({partition, 0}), quiet_.lower_bound({partition + 1, 0}));
  }
  // Objects that were not written may read as deleted now.
  void SearchAgain() { quiet_.clear(); }

 private:
  Duration DrawPause();
  Async<Result<Duration>> Turn();
  Async<> ReapAll();
  // Runs rounds until the tree has nothing left that is worth reaping.
  Async<> ReapTree(ReplicaRange tree);
  struct Found {
    ReapItems items;
    std::optional<Bytes> next;  // Where the search continues; nullopt: at the end.
    bool young = false;         // Some are too young and left for later.
    bool consistent = false;    // Some are of a consistent type.
  };
  Async<Result<Found>> Find(ReplicaRange tree, Bytes begin);
  Async<Result<ReapAnswer>> Ask(NodeId node, ReapRequest request);
  SharedBytes Encode(const ReapRequest& request) const;
  Async<Result<ReapGeneration>> AskGeneration(PartitionId partition, NodeId* answered);

  LocalShard* shard_;
  consistent::Groups* groups_;
  Throttle throttle_;
  ReapParticipant participant_;
  // Trees that have nothing to reap and were not written to since.
  std::set<ReplicaRange> quiet_;
  TopologyVersion quiet_at_;             // With another topology, trees may have other objects.
  PartitionId next_ = 0;                 // Where the next search begins.
  std::map<ReplicaRange, Bytes> go_on_;  // Where the next search in a tree begins; empty: at its start.
  Job job_{shard_->env, [this] { return Turn(); }};
};

}  // namespace dynamo
