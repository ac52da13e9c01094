// The reap generation of each partition of one shard. It rises when the partition's tombstones are removed. An object
// that was read at an older generation is rejected, because it could bring a deleted value back.
//
// A generation takes effect once it is on stable storage, and never decreases. It costs nothing while it stays the
// same.
#pragma once

#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "common/base/scoped_count.h"
#include "node/core/reap/generation.h"
#include "node/core/reap/site_proof.h"
#include "node/core/ring/by_partition.h"
#include "node/env/async/key_locks.h"
#include "node/service/base/shard_context.h"
#include "node/service/replica/hint_store.h"

namespace dynamo {

class ReapGenerations {
 public:
  // All outlive it.
  ReapGenerations(ShardContext* shard, const HintStore* hints);

  // Needs a topology, and loaded hints.
  Async<Status> Load();
  // Partitions without a generation on this volume: the volume is new, or the partitions are new to this shard. Other
  // members must be asked for theirs before anything is stored here.
  std::vector<PartitionId> Unknown() const;
  // Stores the first generations of unknown partitions, on stable storage.
  Async<Status> SetFirst(std::map<PartitionId, ReapGeneration> generations);
  // Neither objects nor hints of the partition are stored here.
  Async<Result<bool>> HoldsNothing(PartitionId partition);

  // The generation to mark reads with.
  ReapGeneration Of(PartitionId partition) const { return states_.Of(partition).generation; }
  // Whether the holder of the key's lock may write an object that was read at this generation. kConflict: it is older
  // than this node's, and nothing of the object may be stored.
  Status Admit(PartitionId partition, ReapGeneration reap_generation) const;
  // Without the reason.
  bool Admits(PartitionId partition, ReapGeneration reap_generation) const {
    return reap_generation >= LeastOf(partition);
  }
  // Adopts the generation if it is the next one, and resumes when it is in effect. kUnavailable: it is later than the
  // next one, which means that this node's volume is stale.
  Async<Status> Raise(PartitionId partition, ReapGeneration to);
  // While a generation is being adopted, even a new read is too old for Admit. Resumes when that has ended.
  Async<Status> FinishRaising(PartitionId partition) { return Raise(partition, LeastOf(partition)); }

  // While the result exists, no generation is adopted: for a write that may become visible later than those after it.
  Async<Result<KeyLocks::Guard>> KeepStill(PartitionId partition) { return raising_.Acquire(Hash128{partition, 0}); }

  // When the present generation was adopted, this node had neither hints nor unowned objects of the partition.
  bool clean(PartitionId partition) const { return states_.Of(partition).clean; }
  bool HasHints(PartitionId partition) const;
  // The clean-up has found unowned objects that are still here. A round that began now would fail, and its new
  // generation would make the owners reject these objects on their way to them, round after round.
  bool cleaning(PartitionId partition) const { return states_.Of(partition).cleaning; }
  void SetCleaning(PartitionId partition, bool cleaning) { states_[partition].cleaning = cleaning; }
  // While a restore runs, this member lets no round of tombstone removal end: what the restore has found deleted must
  // stay so. A restore that is not heard of until `until` is over.
  void Hold(uint64_t restore, TimePoint until);
  void Release(uint64_t restore) { held_until_.erase(restore); }
  // `except`: a restore that does not count.
  bool held(uint64_t except = 0) const;

  // Like a generation, a proof takes effect once it is on stable storage, and never decreases.
  SiteProof ProofOf(PartitionId partition, const std::string& site) const;
  SiteProofs ProofsOf(PartitionId partition) const;
  Async<Status> RaiseProofs(PartitionId partition, SiteProofs at_least);
  // Identifies this start of the process: its wall-clock time in microseconds.
  uint64_t run() const { return run_; }
  void OnStaleVolume(std::function<void()> listener) { stale_volume_ = std::move(listener); }

  // `known`: true if the partition has no unowned objects here. It saves a scan.
  void SetWithoutUnowned(std::function<bool(PartitionId)> known) { without_unowned_ = std::move(known); }

  // Counts a write that may have been admitted and is not visible yet.
  using Writing = ScopedCount;
  // Held from before Admit until the write of a hint, or of an object, is visible.
  Writing WritingHint(PartitionId partition) { return Writing(&states_[partition].hints_being_written); }
  Writing WritingObject(PartitionId partition) { return Writing(&states_[partition].objects_being_written); }

 private:
  struct State {
    ReapGeneration generation = 0;
    ReapGeneration refuses_below = 0;  // Equal to it, or the next one while that is being adopted.
    bool known = false;
    bool clean = false;
    bool cleaning = false;
    uint32_t hints_being_written = 0, objects_being_written = 0;
  };

  ReapGeneration LeastOf(PartitionId partition) const { return states_.Of(partition).refuses_below; }
  void Set(PartitionId partition, ReapGeneration generation);
  Async<Status> RaiseAlone(PartitionId partition, ReapGeneration to);
  // Whether this node stores objects of the partition that it does not own.
  Async<Result<bool>> HasUnowned(PartitionId partition);
  bool OwnsAll(PartitionId partition);

  ShardContext* shard_;
  const HintStore* hints_;
  KeyLocks raising_;
  uint64_t run_;
  ByPartition<State> states_;
  std::map<PartitionId, SiteProofs> proofs_;
  std::map<uint64_t, TimePoint> held_until_;  // By restore.
  std::function<void()> stale_volume_;
  std::function<bool(PartitionId)> without_unowned_;
};

}  // namespace dynamo
