// The hashes by which sites compare a shared bucket type. Leaves are those of the Merkle trees, but the hashes do not
// depend on N. One scan hashes all shared types of a partition. In memory only.
#pragma once

#include <bitset>

#include "node/core/antientropy/leaf_range.h"
#include "node/service/background/throttle.h"
#include "node/service/sites/calls.h"

namespace dynamo {

// A leaf is the sum of its fingerprints, and the root that of its leaves.
using SharedLeaves = std::vector<uint64_t>;
inline constexpr uint64_t kEmptyLeaf = 0, kUnknownLeaf = UINT64_MAX;
// nullopt: the object is damaged.
std::optional<uint64_t> FingerprintOf(std::string_view storage_key, std::string_view stored);
// kUnknownLeaf if any leaf is.
uint64_t RootOf(const SharedLeaves& leaves);

class SharedTrees {
 public:
  explicit SharedTrees(LocalShard* shard);

  void OnObjectWritten(const PlacedKey& key);
  void OnTypesChanged() { trees_.clear(); }

  // With all writes that were visible before. Leaves that are damaged, or not hashed by `until`, are unknown.
  Async<SharedLeaves> Leaves(SharedRange range, bool awaited, TimePoint until = TimePoint::max());
  Throttle& throttle(bool awaited) { return awaited ? awaited_ : scheduled_; }

  // The size of a page is known only once it is read. So the comparisons of a shard read in turns.
  Async<Result<KeyLocks::Guard>> AwaitTurnToRead() { return reading_.Lock(); }

  // What a majority of the owners has synced, for another site. kUnavailable: too few owners answer.
  Async<Result<peer::SiteTree>> AskOwners(peer::SiteTreeGet get);
  Async<Result<peer::SiteLacks>> AskOwners(peer::SiteOffer offer);

 private:
  struct Tree {
    std::bitset<kTreeLeaves> hashed, damaged;
    std::map<std::string, SharedLeaves> types;  // Those that have objects.
    TimePoint used;
  };
  struct Votes {
    std::vector<peer::Response> answers;
    size_t majority = 0;
  };

  // Drops the trees that were not used for the longest time, if all take more memory than a queue may.
  void MakeRoom();
  // Stops after a few pages. Returns the first leaf that it has not hashed.
  Async<LeafIndex> HashRun(PartitionId partition, Tree* tree, LeafIndex first, LeafIndex end, Throttle* limit);
  Async<Result<Votes>> CollectVotes(SharedRange range, peer::Request request);
  Async<Result<peer::SiteTree>> OnTreeGet(peer::SiteTreeGet get);
  Async<Result<peer::SiteLacks>> OnOffer(peer::SiteOffer offer);
  Async<Status> SyncAsOwner(SharedRange range);
  Status CheckOwnersHaveSpace(const SharedRange& range) const;

  LocalShard* shard_;
  Throttle scheduled_, awaited_;
  Mutex hashing_, reading_;
  std::map<PartitionId, std::shared_ptr<Tree>> trees_;
};

}  // namespace dynamo
