// Carries out one write (or delete) at its coordinator. Dynamo sections 4.5 and 4.6.
//
// In the key's critical section it reads the object, creates the new version, sends that to the other replicas and
// writes it here. ReplicatedWrite decides what each node is sent; this class reports the events to it and performs its
// actions, also after the client has its answer.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "node/core/replication/replicated_write.h"
#include "node/env/handler/request_handler.h"
#include "node/service/quorum/new_version.h"
#include "node/service/quorum/write_task.h"
#include "node/service/replica/data_path.h"

namespace dynamo {

// Whether this node's disk has refused a write. For a write that needs an owner it is enough that the disk is full: if
// the other owners are full, too, fallbacks alone would acknowledge the write before this node has refused it.
bool MayLackSpaceHere(const DataPath& parts, const WriteTask& plan);

class PutOperation : public std::enable_shared_from_this<PutOperation> {
 public:
  PutOperation(DataPath parts, WriteTask plan);

  struct Outcome {
    // kUnavailable, kTooManySiblings, kTooLarge, kReadOnly, kOverloaded: nothing was changed anywhere.
    Result<std::shared_ptr<const NewVersion>> written;
    Participants participants;
    // The plan, if it was not carried out: this node may no longer coordinate the write, the number of owners has
    // changed, or this node was paused after it has read for commands. Nothing was changed; the caller plans again.
    std::optional<WriteTask> replan;
  };
  // Resumes when the fate of the write is known, or when the deadline has passed.
  static Async<Outcome> Execute(DataPath parts, WriteTask plan);

 private:
  using Send = ReplicatedWrite::Send;

  static Async<> Run(std::shared_ptr<PutOperation> op);
  Result<std::shared_ptr<const NewVersion>> Written() const;
  void Refuse(Error error);
  // Chooses the nodes and creates the new version.
  Status Begin(const StateBefore& before);
  // Replaces the patch by the whole object if that is large no more.
  Async<Status> SendWholeIfNeeded();
  // Whether this node stores the write as an owner of a large hash or set. Its hints then refer to its replica.
  bool OwnsLarge() const { return new_version_->replica.has_records && !replicas_.self_for && !failed_here_; }
  WriteOwners OwnersNow() const;
  ReplicaReply ReplyOfStored() const {
    return {plan_.sync ? ReplicaReply::Kind::kDurable : ReplicaReply::Kind::kStored};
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
    parts_.shard->env.scope->Spawn(Do(shared_from_this(), action));
  }
  static Async<> Do(std::shared_ptr<PutOperation> op, ReplicatedWrite::SendAtEpoch action);
  static Async<> Do(std::shared_ptr<PutOperation> op, ReplicatedWrite::ResendCurrent action);
  static Async<> Do(std::shared_ptr<PutOperation> op, ReplicatedWrite::KeepHint action);
  static Async<> Do(std::shared_ptr<PutOperation> op, ReplicatedWrite::MergeHere action);
  // Once the partition has another reap generation, the message would be rejected. Replaces it by the stored object.
  // False: this node does not store the write.
  static Async<bool> RefreshMessage(std::shared_ptr<PutOperation> op);

  DataPath parts_;
  WriteTask plan_;
  ReplicatedWrite write_;
  Event decided_;
  ChosenReplicas replicas_;
  std::shared_ptr<NewVersion> new_version_;
  SharedBytes message_;                 // To all replicas.
  ReapGeneration reap_generation_ = 0;  // Before the state was read that the message is based on.
  SharedBytes owners_body_;             // The request to owners at this epoch.
  std::vector<NodeId> stored_by_;       // Before the verdict.
  std::optional<Error> refused_;
  std::optional<Error> no_space_;  // Of a replica that has refused the write for that reason.
  bool alone_ = false;             // No batch has stored it: it was refused, or had no company.
  bool replan_ = false;
  bool failed_here_ = false;
};

}  // namespace dynamo
