// One read at its coordinator, which need not be a replica. Dynamo sections 4.5 and 4.7.
//
// Callbacks feed it while the coordinator waits for one event. They keep it alive after the client has its answer, so
// that replicas that answer late are repaired, too, as long as the objects of all such reads take little memory.
//
// No repair reaches a node whose disk is full. If only such nodes make up R, the read waits for another owner as long
// as a replica may take, and is answered without one after that.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "node/core/replication/read_reconciler.h"
#include "node/env/handler/request_handler.h"
#include "node/service/replica/replica_calls.h"

namespace dynamo {

struct GetPlan {
  KeyPtr key;
  ReadQuorum quorum;
  bool notfound_ok = true;
  bool basic_quorum = false;
  TimePoint deadline;
  PlanWithRole replicas;
  ReadLimits limits = {};  // The read ends as soon as another node keeps its object back; see ReadState.
  // Of a key that MayBePatched: so many owners are awaited for a replica's timeout, if that is more than R. Then R
  // decides.
  uint32_t owners_awaited = 0;
  bool only_repairs = false;  // No client waits, which could repeat the read with a higher limit.
};

// What the replicas have.
struct ReadState {
  Bytes joined;  // Encoded; empty: not found.
  Participants participants;
  NodeId large_at = {};       // Nothing was read: this owner has a large value.
  size_t withheld_bytes = 0;  // Not 0: nothing was read; that value, or an object above the limit, has this size.
};

class GetOperation : public std::enable_shared_from_this<GetOperation> {
 public:
  GetOperation(LocalShard* shard, GetPlan plan);
  GetOperation(const GetOperation&) = delete;
  GetOperation& operator=(const GetOperation&) = delete;

  // Resumes when the result is known, or when the deadline has passed.
  static Async<Result<ReadState>> Execute(LocalShard* shard, GetPlan plan);

 private:
  static constexpr size_t kLargeBytes = 64u << 10, kUnhedgedBytes = 1u << 20;
  // kFirst: the whole object, from the data node. It may take until the client's deadline, since a hedge follows.
  // kWhole: the same from another node. kFetch: the object of a digest that no whole object covers yet.
  enum class Ask : uint8_t { kDigest, kFirst, kWhole, kFetch };
  struct Asked {
    NodeId fallback_for;
    int outstanding = 0;
    bool answered = false;
    bool whole = false;
    bool replaced = false;   // By a fallback.
    bool read_only = false;  // It refuses writes.
    bool damaged = false;    // It cannot read its copy.
    bool has_nothing = false;
    bool may_have_lost = false;  // See LostObjects.
    size_t bytes = 0;            // Size of its object, as reported with the digest.
  };

  void Start();
  Result<ReadState> Finish();
  // An object read at this reap generation is too old to be used.
  bool IsFromBeforeReaping(ReapGeneration reap_generation) const;
  // The node that is asked for the whole object first. `owners`: those that are up.
  NodeId DataNode(const std::vector<NodeId>& owners) const;
  void AskReplica(NodeId node, Ask ask);
  void AskSelf();
  static Async<> ReadSelf(std::shared_ptr<GetOperation> self);
  // Ends the read if this node's copy of that size is above its limit.
  bool WithholdsOwn(size_t bytes);
  // Lifts the limit for an object that only the repair needs, if there is memory for it.
  bool MakeRoomForRepair(const peer::ReplicaState& withheld);
  void OnReply(NodeId node, Ask ask, Result<peer::Response> response);
  void OnAnswer(NodeId node, bool whole, ReplicaAnswer answer);
  void OnFailure(NodeId node, Ask ask, Errc code);
  void Advance();
  // Whether the quorum is met, but an owner that takes writes may still show a later state.
  bool AwaitsWritableOwner() const;
  // Two answers stand for an owner only once that is late: a fallback's hint of a patched key, which may be older than
  // what W owners have acknowledged, and the "not found" of an owner that may have lost the object.
  bool AwaitsReliableOwners() const;
  bool IsAfterLoss() const;
  // The quorum is met only with the answers of owners that may have lost the latest state.
  bool RestsOnLostObjects() const;
  // Whether an owner has a damaged copy, and no owner is known to have a whole one or has failed for another reason.
  // The answer is final once nothing is outstanding.
  bool MayBeDamagedOnAllOwners() const;
  // Limits the wait for such an owner.
  void ArmPatience();
  void Decide();
  void ArmHedge(TimePoint at);
  void Hedge();
  void Repair();
  // Once the client has its answer: counts the object while replicas are awaited, or does without their answers.
  void Linger();
  // It compares no further answers.
  bool IsAbandoned() const { return large_at_ || above_limit_ || dropped_; }
  bool IsPrimary(NodeId node) const { return !asked_.at(node).fallback_for; }

  LocalShard* shard_;
  GetPlan plan_;
  ReadReconciler reconciler_;
  Event decided_;
  std::map<NodeId, Asked> asked_;
  std::vector<NodeId> took_part_;  // Answered before the verdict.
  SharedBytes digest_body_, whole_body_;
  ReapGeneration reap_generation_ = 0;  // The lowest of all joined objects.
  int outstanding_ = 0;
  bool whole_is_late_ = false;  // The first whole object is late.
  bool awaited_ = false;        // The first whole object is also one to fetch.
  NodeId data_node_;            // While it has not answered with the first whole object.
  bool fetches_ = false;        // The first whole object has arrived, failed or is late: others may be fetched.
  TimerId hedge_ = 0;
  NodeId large_at_;
  size_t withheld_bytes_ = 0;
  bool above_limit_ = false;
  NodeId large_at_read_only_;  // Becomes `large_at_` unless another owner does.
  int fetching_ = 0;           // Outstanding requests of the kind kFetch.
  TimerId patience_ = 0;
  bool out_of_patience_ = false;
  bool dropped_ = false;  // Its object is gone.
  std::optional<MemoryShare::Hold> lingering_, room_for_repair_;
};

}  // namespace dynamo
