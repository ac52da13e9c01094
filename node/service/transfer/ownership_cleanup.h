// Cleans up unowned objects: those that this node stores and no longer owns. Each goes to all owners that lack it, and
// is deleted here once every owner has it on stable storage. Dynamo section 6.2; see docs/dev/protocols.md.
//
// This node accepts no writes for keys that it does not own, so the number of its unowned objects only decreases.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "node/core/antientropy/hash_tree.h"
#include "node/env/async/job.h"
#include "node/service/background/throttle.h"
#include "node/service/replica/batched_merge.h"
#include "node/service/transfer/transfer_source.h"

namespace dynamo {

// One for each shard.
class OwnershipCleanup {
 public:
  // All outlive it.
  OwnershipCleanup(LocalShard* shard, const TransferSource* source);

  // Call it once the shard serves. Needs a topology, as all below.
  void Start() { job_.Wake(); }
  // Ownership may have changed.
  void OnTopology();

  void OnObjectWritten(const PlacedKey& key);
  // A scan or the journal has shown that the partition has no unowned object, and none was stored in it since.
  bool HasNone(PartitionId partition) const { return scanned_.contains(partition); }

  // The number of unowned objects. nullopt: the scan under the present topology has not finished, or some leaves are
  // unreadable.
  std::optional<uint64_t> left() const {
    return left_ && left_->leaves == 0 ? std::optional(left_->objects) : std::nullopt;
  }
  // The scan has finished, and there are no unowned objects, apart from those that this node cannot read and no other
  // node can get from it.
  bool drained() const { return left_ && left_->objects == left_->unreadable; }
  // Called after each scan that ends like that.
  void OnDrained(std::function<void()> listener) { on_drained_ = std::move(listener); }
  // Called for an unowned object that fails its checksum: it can be deleted once it is repaired.
  void OnCorrupt(std::function<void(const Bytes& storage_key)> listener) { corrupt_ = std::move(listener); }

 private:
  struct Unowned {
    KeyPtr key;
    Bytes object;
    ReapGeneration reap_generation = 0;
    LeafIndex leaf = 0;
    Hash128 digest;
  };

  struct Page {
    std::map<uint32_t, std::vector<Unowned>> unowned;  // By N.
    uint64_t owned_bytes = 0;
  };

  struct Left {
    uint64_t objects = 0;
    uint64_t unreadable = 0;  // Of these: they fail their checksum.
    uint64_t leaves = 0;      // Unreadable leaves of Merkle trees: their objects cannot be listed.
  };

  void Forget(PartitionId partition);
  Async<Result<Duration>> Turn();
  Async<> LetTransfersGoFirst(Duration worked);
  // nullopt: not all partitions could be scanned.
  Async<std::optional<Left>> CleanUpAll();
  Async<bool> CleanUpPartition(PartitionId partition, Left* left);
  // Takes the values of unowned objects out of `items`, and adds those that are unreadable to `left`.
  Page TakeUnowned(PartitionId partition, std::span<KeyValue> items, ReapGeneration reap_generation, Left* left);
  Async<uint64_t> CleanUp(ReplicaRange range, std::vector<Unowned> unowned);
  // Afterwards the owner has the objects on stable storage. Returns the indices of those that it rejected.
  Async<Result<std::set<uint32_t>>> Prove(ReplicaRange range, const std::vector<Unowned>* unowned, NodeId owner);
  Error NotProved(ReplicaRange range, NodeId owner, Error error);
  // Indices of what the owner may lack: first by whole leaves, whose hashes it has at hand, then by single objects.
  Async<Result<std::vector<uint32_t>>> AskWhatLacks(ReplicaRange range, const std::vector<Unowned>& unowned,
                                                    NodeId owner);
  Async<Result<std::vector<uint32_t>>> AskWhichLeavesDiffer(ReplicaRange range, const std::vector<Unowned>& unowned,
                                                            NodeId owner);
  Async<Result<SentObject>> WholeOf(Unowned unowned);
  bool IsUnowned(PartitionId partition, uint32_t n_val);

  LocalShard* shard_;
  const TransferSource* source_;
  Throttle throttle_;
  bool clients_wait_ = true;  // Until a page need not give way to them.
  Job job_;
  TimePoint scan_by_;     // Also if the owners that objects wait for stay down.
  uint64_t changes_ = 0;  // Of the topology.
  // Of one partition, for each N: the owners, then the pending owners.
  using Holders = std::vector<std::vector<NodeId>>;
  struct LastChange {
    Holders holders;
    uint64_t change = 0;  // The value of changes_ then.
  };
  std::map<PartitionId, LastChange> last_changes_;
  std::map<std::string, BucketType> types_;
  std::optional<Left> left_;
  std::set<NodeId> waits_for_;  // Owners that still lack some objects.
  std::set<PartitionId> scanned_;
  std::optional<PartitionId> scanning_;  // Being scanned, without an unowned object so far.
  StoredTypes scanned_types_;  // Of the objects that this scan has met, and of those that were written meanwhile.
  // Objects of the partition being cleaned up that were written since they were read, perhaps.
  std::optional<PartitionId> cleaning_;
  std::set<Hash128> written_;
  std::function<void()> on_drained_;
  std::function<void(const Bytes&)> corrupt_;
};

}  // namespace dynamo
