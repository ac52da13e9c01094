// One comparison of a Merkle tree with that of an owner of release 0.2.0, which cannot walk: roots, then levels, then
// the keys under the leaves that differ, then objects both ways.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "node/service/antientropy/key_repair.h"
#include "node/service/antientropy/merkle_trees.h"
#include "node/service/background/throttle.h"
#include "node/service/replica/replica_calls.h"

namespace dynamo {

struct ExchangeResult : Differences {
  // The byte limit of one exchange was reached: where the next one continues.
  std::optional<LeafIndex> next;
};

// Objects are only merged, on the same path as any write to a replica. An exchange is therefore harmless, whatever has
// changed since the trees were hashed.
class TreeExchange {
 public:
  // All outlive it, and it outlives Run.
  TreeExchange(LocalShard* shard, MerkleTrees* trees, Throttle* throttle, Urgency urgency, ReplicaRange tree,
               NodeId peer)
      : shard_(shard), trees_(trees), throttle_(throttle), urgency_(urgency), tree_(tree), peer_(peer) {}

  // Repairs the leaves from `first` on. Errors: the peer's or the transport's; kCorrupt: malformed response.
  Async<Result<ExchangeResult>> Run(LeafIndex first);
  // Only the first step of Run: the leaves that differ, ascending.
  Async<Result<std::vector<LeafIndex>>> DifferingLeaves();

 private:
  TimePoint TreeDeadline() const;
  // For one object. It is generous, because no client waits.
  TimePoint ObjectDeadline(size_t bytes) const;
  void Name(peer::RangeId* out) const;
  Async<Result<std::vector<Hash128>>> AskNodes(uint32_t level, std::vector<uint32_t> nodes);
  Async<Status> RepairLeaf(LeafIndex leaf);
  Async<Result<std::vector<LeafEntry>>> AskLeaf(LeafIndex leaf);
  // The same of this node. If its storage cannot list the leaf, only of the keys that the peer has.
  Async<Result<std::vector<LeafEntry>>> OwnLeaf(LeafIndex leaf, std::vector<LeafEntry> theirs);
  // Counts objects that one side cannot read.
  void CountCorrupt(LeafIndex leaf, const std::vector<Bytes>& keys, const std::vector<LeafEntry>& theirs);
  // False: one side could not read or write it. `fetch`: the peer has the key.
  Async<bool> RepairKey(Bytes storage_key, bool fetch);
  bool BelongsHere(const PlacedKey& key) const;
  void OnFailure(const Error& error);
  // Fetches the peer's object and merges it here. kCorrupt: the peer cannot read it.
  Async<Result<Bytes>> FetchAndMerge(KeyPtr key);
  // False: the peer rejected it.
  Async<bool> Send(KeyPtr key, Bytes object, ReapGeneration reap_generation);

  LocalShard* shard_;
  MerkleTrees* trees_;
  Throttle* throttle_;  // Of objects that are sent or fetched.
  Urgency urgency_;
  ReplicaRange tree_;
  NodeId peer_;
  std::map<LeafIndex, Hash128> their_leaves_;  // Of all that DifferingLeaves has returned.
  uint64_t bytes_ = 0;
  bool peer_is_full_ = false;    // It rejects writes: the rest is only fetched.
  std::optional<Error> silent_;  // It stopped responding: the rest is left to the next exchange.
  ExchangeResult result_;
};

}  // namespace dynamo
