// Carries out one write (or delete) at its coordinator. Dynamo sections 4.5 and 4.6.
//
// In the key's critical section it lets the mutation create the new version, sends that to the other replicas and
// writes it here. ReplicatedWrite decides what each node is sent; this class reports the events to it and performs its
// actions, also after the client has its answer. Pending owners, the nodes that the key's partition is moving to, get
// every write but do not count towards W.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "node/core/replication/replicated_write.h"
#include "node/env/handler/request_handler.h"
#include "node/service/quorum/write_task.h"
#include "node/service/replica/replica_calls.h"

namespace dynamo {

// Whether this node's disk has refused a write. For a write that needs an owner it is enough that the disk is full: if
// the other owners are full, too, fallbacks alone would acknowledge the write before this node has refused it.
bool MayLackSpaceHere(LocalShard* shard, const WriteTask& task);

class PutOperation : public std::enable_shared_from_this<PutOperation> {
 public:
  PutOperation(LocalShard* shard, WriteTask task);

  struct Outcome {
    // kUnavailable, kTooManySiblings, kTooLarge, kReadOnly, kOverloaded: nothing was changed anywhere.
    Status written;
    Participants participants;
    // The write has not begun and must be planned again: this node may no longer coordinate it, the number of owners
    // has changed, or Mutation::CheckStillCurrent has failed.
    bool replan = false;
  };
  // Resumes when the fate of the write is known, or when the deadline has passed.
  // Waits for *room*, the memory that the mutation reserves for the key's value, with `wait` if that is given.
  using WaitForRoom = std::function<Async<Result<MemoryQuota::Share>>(size_t bytes)>;
  static Async<Outcome> Execute(LocalShard* shard, WriteTask task, WaitForRoom wait = nullptr);

 private:
  using Send = ReplicatedWrite::Send;

  static Async<Result<Outcome>> Attempt(LocalShard* shard, WriteTask task);
  static Async<> Run(std::shared_ptr<PutOperation> op);
  Status Written() const;
  void QueueForSites(bool may_be_reaped) const;
  void Refuse(Error error);
  // Chooses the nodes and creates the new version.
  Status Begin();
  // Whether this node stores the write as an owner of a large set or hash, which has one record for each element. Its
  // hints then refer to its object.
  bool StoresRecordsAsOwner() const {
    return new_version_->state.summary.has_records && !replicas_.self_is_fallback_for && !failed_here_;
  }
  WriteOwners OwnersNow() const;
  ReplicaReply ReplyOfStored() const {
    return {task_.sync ? ReplicaReply::Kind::kDurable : ReplicaReply::Kind::kStored};
  }

  // ---- Events
  void Start() { PerformAll(write_.Start(replicas_.plan, OwnersNow())); }
  void OnReply(const Send& request, const ReplicaReply& reply);
  void OnResponse(const Send& request, const Result<peer::Response>& response);
  void OnReady(const Send& request, bool ready);
  // Reports what has changed since the last event.
  void Update();

  // ---- Actions
  void PerformAll(const ReplicatedWrite::Actions& actions);
  void Perform(const Send& request);
  void SendPatch(const Send& request);
  // False: it must be sent alone.
  bool SendInBatch(const Send& request);
  void Perform(const ReplicatedWrite::Decided& /*action*/) { decided_.Set(); }
  // The others take time.
  template <class Action>
  void Perform(const Action& action) {
    shard_->env.scope->Spawn(Do(shared_from_this(), action));
  }
  static Async<> Do(std::shared_ptr<PutOperation> op, ReplicatedWrite::SendAtEpoch action);
  static Async<> Do(std::shared_ptr<PutOperation> op, ReplicatedWrite::ResendCurrent action);
  static Async<> Do(std::shared_ptr<PutOperation> op, ReplicatedWrite::KeepHint action);
  static Async<> Do(std::shared_ptr<PutOperation> op, ReplicatedWrite::MergeHere action);
  // Once the partition has another *reap generation*, which rises whenever its tombstones are removed, the message
  // would be rejected. Replaces it by the stored object. False: this node does not store the write.
  static Async<bool> RefreshMessage(std::shared_ptr<PutOperation> op);

  LocalShard* shard_;
  WriteTask task_;
  ReplicatedWrite write_;
  Event decided_;
  PlanWithRole replicas_;
  std::optional<NewVersion> new_version_;
  SharedBytes message_;  // To all replicas.
  SharedBytes delta_;    // The first message, if that is the operation of a CRDT or a patch.
  // How often the partition's tombstones had been removed when the message's state was read. Replicas that have removed
  // tombstones since then reject the message, which could bring a deleted value back.
  ReapGeneration reap_generation_ = 0;
  SharedBytes owners_body_;        // The request to owners at this epoch.
  std::vector<NodeId> stored_by_;  // Before the verdict.
  std::optional<Error> refused_;
  std::optional<Error> no_space_;  // Of a replica that has refused the write for that reason.
  bool sends_unbatched_ = false;   // No batch has stored it: it was refused, or was alone in its batch.
  bool replan_ = false;
  bool failed_here_ = false;
  bool written_here_ = false;
};

}  // namespace dynamo
