// Stores and deletes the hints of one shard, each under the lock of its key. Dynamo section 4.6.
#pragma once

#include <functional>
#include <set>
#include <utility>
#include <vector>

#include "node/service/replica/replica.h"

namespace dynamo {

// A hint whose owner has the object on stable storage.
struct DeliveredHint {
  KeyPtr key;
  NodeId owner;
  Hash128 digest;
};

class HintWriter {
 public:
  explicit HintWriter(LocalShard* shard) : shard_(shard) {}

  // Arguments and errors as for Replica::Merge. kOverloaded: the hints have reached their size limit.
  Async<Status> KeepHint(KeyPtr key, NodeId owner, Bytes object, ReapGeneration reap_generation, bool sync);
  // Keeps a hint that refers to the stored object (Hint::is_reference), for all writes that have had the key's lock.
  // Resumes at once if another call for the same hint waits for that lock.
  Async<Status> KeepReference(KeyPtr key, NodeId owner);
  // For hints whose failure is not part of a response.
  void LogHintNotKept(const PlacedKey& key, NodeId owner, const Error& error);

  // Deletes exactly this hint.
  Async<Status> DropHint(KeyPtr key, NodeId owner, Hash128 digest);
  // The same for hints of one partition, in the order in which they are stored.
  Async<std::vector<Removal>> DropHints(std::vector<DeliveredHint> hints);
  // Deletes the reference, unless it has had another renewal (HintStore::RenewalOf).
  Async<Result<Removal>> DropReference(KeyPtr key, NodeId owner, uint64_t renewal);

  // The owner's hint for a state that the caller writes under the key's lock. `as_object`: this node stores the state
  // as its object, too. The caller calls OnWritten afterwards.
  Async<Result<HintChange>> Prepare(KeyPtr key, NodeId owner, const NewState* state, bool as_object);
  void OnWritten(const PlacedKey& key, const HintChange& change);

  // Called after hints were stored or deleted. `misplaced`: a node with an older topology has sent a hint for a node
  // that neither owns the key nor is about to.
  void OnHintsChanged(std::function<void(bool misplaced)> listener) { hints_changed_ = std::move(listener); }

 private:
  // The hints that a change of this one concerns. There may be one for each operation on a set: only this one then.
  Async<Result<std::vector<Hint>>> HintsToChange(KeyPtr key, NodeId owner, Hash128 digest, bool adds);
  Async<Status> Write(KeyPtr key, Result<HintChange> change);

  LocalShard* shard_;
  std::set<std::pair<Hash128, NodeId>> references_waiting_;
  FailureLog hint_failures_{LogLevel::kWarn, "hint_not_kept"};
  std::function<void(bool)> hints_changed_;
};

}  // namespace dynamo
