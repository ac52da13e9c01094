// This owner's promise and slot for one group, in memory and on its disk (rules 1 to 4, 7).
//
// Messages are handled one at a time, in order, but do not wait for each other's syncs. The objects of the slot stay
// in memory only until they are merged.
//
// The *slot* is no position in a log: it holds the last step that this owner has accepted, and the step before it. To
// *merge* a decided step is to write its objects to the store.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "node/env/async/key_locks.h"
#include "node/service/consistent/group_context.h"
#include "node/service/consistent/group_messages.h"

namespace dynamo::consistent {

struct StoredVotes {
  Ballot promise;
  Slot slot;
};
// Of the groups of this shard.
Async<Result<std::map<GroupId, StoredVotes>>> LoadVotes(LocalShard* shard);

class Acceptor;

// The steps and merges of several groups, for one write. Call Write before suspending.
class StagedSteps {
 public:
  bool empty() const { return changes_.empty(); }
  // Resumes once the write is visible, before the sync. After an error no acceptor has changed.
  static Async<Status> Write(LocalShard* shard, StagedSteps staged);

 private:
  friend class Acceptor;
  struct Change {
    Acceptor* acceptor = nullptr;
    KeyLocks::Guard turn;
    std::optional<Proposal> stored;  // nullopt: the slot's step is merged.
  };

  LocalStore::Batch batch_;
  std::vector<Change> changes_;
};

// `at`: the leader's topology version. An owner at another version does nothing (rule 10). Errors are those of the
// storage, and kOverloaded if too many messages wait.
class Acceptor {
 public:
  // `group` outlives it.
  Acceptor(GroupContext* group, const StoredVotes& stored);

  const Ballot& promise() const { return promise_; }
  const Slot& slot() const { return slot_; }
  // The objects of the slot were damaged when they were last read. This owner then cannot help to open a term.
  bool damaged() const { return damaged_; }

  // The answer has the slot. The promise is on stable storage.
  Async<Answer> Prepare(Ballot term, TopologyVersion at);
  // The step is on stable storage if the owner agrees.
  Async<Answer> Accept(Proposal proposal, TopologyVersion at);
  // As Accept, but resumes before the sync.
  Async<Answer> Store(Proposal proposal, TopologyVersion at);
  peer::GroupAnswer Confirm(const Ballot& term, const TopologyVersion& at);
  // See ReadNewer and ListVersions.
  Async<Answer> Fetch(peer::GroupFetch fetch, TopologyVersion at);
  // Merges the step of the slot. kNotFound: the slot has another step.
  Async<Status> OnDecided(Slot decided);
  // As Store for the next step, and as OnDecided. False: nothing was done, since this is another case or needs a wait.
  bool TryStore(const Proposal& proposal, const TopologyVersion& at, StagedSteps* staged);
  bool TryMerge(const Slot& decided, StagedSteps* staged);
  // Whether the step that the slot has now is merged by the deadline. After a start, only the next step tells.
  Async<bool> AwaitMerge(TimePoint deadline);
  // The slot with the objects of both its steps.
  Async<Result<Proposal>> Read();

 private:
  friend class StagedSteps;
  static constexpr size_t kWaitingMax = 64;

  bool IsAt(const TopologyVersion& version) const { return shard_->topology().version == version; }
  peer::GroupAnswer OtherTopology() const;
  peer::GroupAnswer Refusal() const;
  void Follow(const Ballot& term, size_t bytes);
  bool Holds(const Slot& decided) const;
  // These need the turn.
  void AddSlot(const Proposal& proposal, WriteOps* ops) const;
  void OnStored(const Proposal& proposal);
  void OnMerged();
  Async<Result<Proposal>> ReadSlot();
  Async<Result<ObjectList>> ReadWrites(uint64_t number);
  Async<Result<ObjectList>> Unmerged();

  GroupContext* group_;
  LocalShard* shard_;
  Mutex turns_;
  Ballot promise_;
  Slot slot_;
  TimePoint large_opening_until_;  // Until then, another node may need the time to open its term.
  bool damaged_ = false;
  bool merged_ = !slot_.term;
  std::vector<std::shared_ptr<Event>> awaiting_merge_;
  ObjectList unmerged_;  // The writes of the slot's step, or none once they are merged. nullptr: only on the disk.
};

}  // namespace dynamo::consistent
