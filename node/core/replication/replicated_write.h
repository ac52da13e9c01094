// One write on its way to the replicas of its key (Dynamo sections 4.5 and 4.6): a state machine without clock, network
// or disk. The coordinator reports each event to it and performs the actions that it returns, in their order.
//
// Start sends the write to all targets of the plan. This node's own write is a request like the others. Then:
//
//   event of a request      condition                                            action
//   ----------------------  ---------------------------------------------------  ------------------------------------
//   stored                  for a hint, or by a node that owns the key           count it
//   other epoch             newer than the request's                             SendAtEpoch
//   newer generation                                                             ResendCurrent
//   needs whole                                                                  ResendCurrent
//   ready, after these      before the deadline, if an owner still owns the key  Send, to the same node
//   not batched             likewise                                             Send, to the same node
//   timed out               the first time; no quorum yet, no fallback left      KeepHint, and Send to the same node
//   anything else           a fallback is left and may be asked (1)              Send, a hint to the fallback
//                           else, if another node failed                         KeepHint
//                           else: this node's disk would not take a hint either  nothing
//
//   event of the topology   condition                                            action for each new owner (2)
//   ----------------------  ---------------------------------------------------  ------------------------------------
//   changed                 it is this node                                      MergeHere
//                           it is up, before the deadline                        Send, which is not counted
//                           else                                                 KeepHint
//   not stored by it                                                             KeepHint
//
//   (1) Before the deadline, and for each owner kLateFallbacksMax times after the verdict. See also
//   DeferUnneededFallbacks. (2) A pending owner, or an owner that the plan did not include.
//
// Guarantees:
//  - Each request is counted once: when it is stored, or has failed. The fallback that replaces a failed node is
//    counted as asked before the failure. So the verdict is final, and "unreachable" means that no node is left to ask.
//  - With WriteOwners::all_owners_satisfy_quorum the write is also met once all owners have stored it.
//  - An owner that did not store the write gets it by a hint, on a fallback or here. The only exception is the last
//    line of the first table.
//  - All pending owners of an epoch are sent the write, or get a hint, before any replica is sent it at that epoch: a
//    replica that accepts a write of its own epoch relies on that.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/ids.h"
#include "node/core/replication/quorum.h"
#include "node/core/topology/preference_list.h"

namespace dynamo {

// The requirement that the plan cannot meet even if each of its nodes stores the write.
std::optional<QuorumShortfall> ShortfallOfPlan(const ReplicaPlan& plan, const WriteQuorum& quorum);

// Takes the fallbacks that the quorum does not need out of the targets. They are the next ones to be asked, and their
// owners are `without_fallback`.
void DeferUnneededFallbacks(const WriteQuorum& quorum, ReplicaPlan* plan);

// The nodes that must have a write by the topology of one epoch.
struct WriteOwners {
  uint64_t epoch = 0;
  std::vector<NodeId> owners;
  std::vector<NodeId> pending;  // The nodes that the partition is moving to.
  std::vector<NodeId> down;     // Those of them that cannot be reached.
  // N has fallen since the write was planned, and a new write would ask for no more nodes than the owners.
  bool all_owners_satisfy_quorum = false;
};

struct ReplicaReply {
  enum class Kind : uint8_t {
    kStored,
    kDurable,
    kOtherEpoch,       // By the owner's topology the write was not sent to all its owners, or to the wrong node.
    kNewerGeneration,  // Tombstones were removed since the object was read.
    kNeedsWhole,       // The change does not apply to the replica's state.
    kNotBatched,       // The write was one of many in a message, and was not stored.
    kLeaving,          // The fallback takes no hints.
    kTimedOut,
    kFailed,
  };
  Kind kind = Kind::kFailed;
  uint64_t current = 0;  // The replica's epoch or reap generation, if that is why it rejects the write.

  bool stored() const { return kind == Kind::kStored || kind == Kind::kDurable; }
};

class ReplicatedWrite {
 public:
  // Send the write, and report the outcome to OnReply.
  struct Send {
    ReplicaTarget to;
    uint64_t epoch = 0;
    bool counted = true;                // Toward the quorum.
    bool uses_client_deadline = false;  // Instead of the shorter replica timeout.
  };
  // Report to OnReady whether this node has adopted `epoch` in time.
  struct SendAtEpoch {
    Send request;
    uint64_t epoch = 0;
  };
  // Adopt the reap generation, read the object again, and report to OnReady whether it includes the write. Then send
  // that object instead.
  struct ResendCurrent {
    Send request;
    uint64_t reap_generation = 0;
  };
  // Store a hint for the owner on this node. It does not count toward the quorum.
  struct KeepHint {
    NodeId owner;
  };
  // Merge the write into this node's replica, as a new owner's.
  struct MergeHere {};
  // The verdict is known. Returned once.
  struct Decided {};
  using Action = std::variant<Send, SendAtEpoch, ResendCurrent, KeepHint, MergeHere, Decided>;
  using Actions = std::vector<Action>;

  ReplicatedWrite(NodeId self, const WriteQuorum& quorum)
      : self_(self), tally_(quorum), needs_durable_(quorum.dw > 0) {}

  // Must be called first, and once. `self` is a target of the plan; the coordinator performs that write itself and
  // reports it to OnReply.
  Actions Start(const ReplicaPlan& plan, WriteOwners now);
  Actions OnReply(const Send& request, const ReplicaReply& reply);
  Actions OnReady(const Send& request, bool ready);
  // Must be called before any other event if the epoch has changed.
  Actions OnTopology(WriteOwners now);
  // From now on a fallback is asked only if the quorum is out of reach without it.
  void DeferUnneededFallbacks() { defers_fallbacks_ = true; }
  // Before Start. Fallbacks decide the write only once the owners have answered or timed out, so that the write is on W
  // owners whenever so many answer. A read of R owners then finds it.
  void PreferOwners() { tally_.PreferPrimaries(); }
  // The client's deadline has passed.
  void OnDeadline() { past_deadline_ = true; }

  uint64_t epoch() const { return now_.epoch; }
  Verdict verdict() const { return by_all_owners_ ? *by_all_owners_ : tally_.verdict(); }
  // nullopt: the quorum is met, also if the verdict still waits for owners.
  std::optional<QuorumShortfall> shortfall() const {
    return by_all_owners_ == Verdict::kMet ? std::nullopt : tally_.shortfall();
  }

  // Once the client has its answer, a further copy is worth only a few attempts: with all hint stores full, each write
  // would otherwise be sent to every node.
  static constexpr int kLateFallbacksMax = 2;

 private:
  Send SendTo(const ReplicaTarget& target) const { return {.to = target, .epoch = now_.epoch}; }
  Actions Stored(const Send& request, bool durable);
  Actions Failed(const Send& request);
  // After the tally has counted the request. Returns whether that has decided the write.
  bool Decides(const ReplicaTarget& to, Verdict of_node, bool was_decided);
  std::optional<Verdict> VerdictOfAllOwners() const;
  bool IsFallbackUnneeded(const ReplicaTarget& failed) const;
  bool MayAskAnotherFor(NodeId owner);
  bool MayTakeLonger(NodeId node);
  void SendToNewOwner(NodeId owner, Actions* actions);
  bool decided() const { return verdict() != Verdict::kUndecided; }

  NodeId self_;
  WriteTally tally_;
  bool needs_durable_;
  std::vector<std::pair<NodeId, Verdict>> asked_owners_;
  std::optional<Verdict> by_all_owners_;  // Overrides the tally.
  WriteOwners now_;
  bool past_deadline_ = false;
  bool defers_fallbacks_ = false;
  std::vector<NodeId> planned_for_;  // The owners when the write was planned.
  std::vector<NodeId> fallbacks_;    // Not asked yet; the next one first.
  std::set<NodeId> new_owners_;      // Those that have been sent the write.
  std::set<NodeId> slow_;            // Asked a second time.
  std::map<NodeId, int> late_fallbacks_;
};

}  // namespace dynamo
