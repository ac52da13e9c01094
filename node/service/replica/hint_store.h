// Hints: objects kept for owners that were down. Dynamo section 4.6.
//
// The key of an entry is the object's storage key (which begins with its position, so that hints are in ring order),
// the owner, and the object's digest. An acknowledged delivery therefore deletes exactly the object that was sent and
// never a later one. Hints never expire. At the size limit new hints are rejected, unless they replace as many bytes.
//
// A reference (Hint::is_reference) is stored once for a key and an owner. Later writes only renew it, in memory.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "node/core/replication/hint.h"
#include "node/env/handler/admin_handler.h"
#include "node/env/storage.h"
#include "node/service/base/shard_context.h"

namespace dynamo {

// A change that is prepared but not written yet. The caller holds the key's lock from before until Applied, and writes
// the operations in between.
struct HintChange {
  WriteOps ops;
  struct Delta {
    NodeId owner;
    int64_t hints = 0;
    int64_t bytes = 0;
    bool reference = false;
  };
  std::vector<Delta> deltas;
};

// The hints of one shard's partitions. Memory holds the counts and which keys have hints, so that checks need no read.
class HintStore {
 public:
  explicit HintStore(ShardContext* shard) : shard_(shard) {}

  // Counts the hints on disk. Needs a topology. May be called again after a failure.
  Async<Status> Load();

  // Without references, which add nothing to the replica. Also true for each key of a partition with more hinted keys
  // than memory lists.
  bool Has(const Hash128& position) const {
    return keys_.contains(position) || (!unlisted_.empty() && IsUnlisted(position));
  }
  // All hints of a key, for any owner. Likewise.
  Async<Result<std::vector<Hint>>> ReadAll(Bytes storage_key);
  // The hint with this digest, if it exists.
  Async<Result<std::vector<Hint>>> ReadOne(Bytes storage_key, NodeId owner, Hash128 digest);
  // At most max_items and max_bytes of hints, in ring order after `after` (empty: from the start of the partition).
  // `last` is the next call's `after`; empty at the end. Unreadable hints are skipped.
  struct Page {
    std::vector<Hint> hints;
    Bytes last;
    uint32_t unreadable = 0;  // Leaves of the Merkle tree.
  };
  Async<Result<Page>> ReadPage(PartitionId partition, Bytes after, size_t max_items, size_t max_bytes);
  // Gives back the space of the partition's delivered hints, unless others are left.
  void ReleaseSpace(PartitionId partition);

  // `existing`: the result of ReadAll. The change also removes older hints for the same owner that the new one covers.
  // It is empty if an existing hint covers the new one. kOverloaded: the size limit is reached.
  Result<HintChange> Add(const PlacedKey& key, NodeId owner, const Bytes& object, const std::vector<Hint>& existing);
  // Empty if the hint is no longer among `existing`.
  HintChange Remove(NodeId owner, const Hash128& digest, const std::vector<Hint>& existing);
  // Empty if the reference exists, which is then renewed. kOverloaded as for Add.
  Result<HintChange> AddReference(const PlacedKey& key, NodeId owner);
  // A number that changes with each renewal. 0: there is no such reference.
  uint64_t RenewalOf(const Hash128& position, NodeId owner) const;
  void Applied(const PlacedKey& key, const HintChange& change);
  // Whether the change adds a hint for a node that neither owns the key nor is about to.
  bool AnyMisplaced(const PlacedKey& key, const HintChange& change) const;

  std::vector<HintCount> Counts() const;
  std::vector<NodeId> OwnersWithHints() const;
  std::vector<PartitionId> PartitionsWithHints() const;
  // Also true if some hints of the partition could not be read when they were counted.
  bool HasIn(PartitionId partition) const { return partitions_.contains(partition) || damaged_.contains(partition); }
  bool empty() const { return owners_.empty(); }

 private:
  bool IsUnlisted(const Hash128& position) const;
  void Uncount();
  void Count(const Hash128& position, const HintChange::Delta& delta);
  Async<Status> LoadPartition(PartitionId partition);

  ShardContext* shard_;
  uint64_t bytes_ = 0;
  std::map<NodeId, HintCount> owners_;
  std::map<PartitionId, uint64_t> partitions_;
  std::set<PartitionId> damaged_, unlisted_;
  std::unordered_map<Hash128, uint64_t> keys_;                 // tidy: lookup only
  std::map<std::pair<Hash128, NodeId>, uint64_t> references_;  // Their last renewals.
  uint64_t renewals_ = 0;
};

// The family's key of a hint, and back. kCorrupt if malformed.
Bytes HintEntryKey(std::string_view storage_key, NodeId owner, const Hash128& digest);
Result<Hint> ParseHintEntry(KeyValue entry);

}  // namespace dynamo
