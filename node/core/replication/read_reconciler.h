// Decides the result of a read from the replicas' answers (Dynamo sections 4.5 and 4.7).
//
// One replica returns the whole object, the others return digests. R equal answers complete the read. If answers
// differ, the whole objects are requested and joined, and replicas whose state is older than the join are repaired.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/hash.h"
#include "common/base/ids.h"
#include "common/base/result.h"
#include "node/core/replication/quorum.h"

namespace dynamo {

// The answer of one replica for a key.
struct ReplicaAnswer {
  NodeId node;
  bool primary = false;
  // False for a "not found" from a fallback or from a replica that is being rebuilt: it proves nothing and does not
  // count. An object from such a node does count.
  bool authoritative = true;
  Hash128 digest;               // Zero: not found.
  std::optional<Bytes> object;  // The encoded object, if the whole object was requested. Empty: not found.
  Bytes seen = {};              // With a digest: the operations of a counter or set, the vector of a large hash.
};

// An answer counts toward R (PR if from a primary, and node_confirms) if
//  - it has an object that joined() contains, that is, the whole object with this digest has arrived. Until then the
//    object must be fetched and the read stays awaited, so that a read never ignores an object known to exist;
//  - or it is a counter, a set or a large hash of which joined() has all changes. They change too often for equal
//    digests;
//  - or it is "not found", authoritative and from a primary, and notfound_ok is set. Without notfound_ok such answers
//    do not count, but once all N owners have given one, the result is "not found", unless a fallback had the object.
// Without notfound_ok the read waits for every node that may have the object. If none has it, the result is "not found"
// if a majority of the owners, and at least R, PR and node_confirms of them, answered so; else the quorum is out of
// reach. basic_quorum, which matters only without notfound_ok, decides as soon as that majority has answered.
//
// The coordinator asks as many nodes as may be needed, and a further one only to replace a failed one: call OnAsked for
// it before OnFailed for the failed one. So the verdict is reached as soon as the result is known.
class ReadReconciler {
 public:
  ReadReconciler(const ReadQuorum& quorum, bool notfound_ok, bool basic_quorum);

  // A node that is asked again after a failure starts afresh.
  void OnAsked(NodeId node, bool primary);
  // A later answer of the same node (the whole object after a digest) replaces the earlier one. If the object is
  // included, its digest is computed instead of using the reported one. kCorrupt: the object cannot be decoded, and
  // the answer counts as a failure.
  Status OnAnswer(ReplicaAnswer answer);
  // The node will not answer, or not return the requested whole object. An answer that still needs its whole object is
  // withdrawn; any other answer stays.
  void OnFailed(NodeId node);

  // Fails everything that is outstanding, at the deadline. Afterwards the verdict is not kUndecided.
  void GiveUp();

  // kMet is final, and joined() then includes every answer so far. kUnreachable: too few nodes can still answer. (The
  // late answer of a node that was given up may still change that.)
  Verdict verdict() const;
  // Returns the first of R, PR and node_confirms that is out of reach, else the first that is not met; nullopt if the
  // verdict is kMet or depends only on whole objects.
  std::optional<QuorumShortfall> shortfall() const;

  // Returns the nodes to ask for whole objects now: one for each digest without a whole object, a primary if possible.
  // A digest is returned once, and again only if the node returned for it failed. Best called once the request for the
  // first whole object has succeeded, failed or timed out.
  std::vector<NodeId> TakeNodesToFetch();

  // The join of all whole objects so far; empty if none was found.
  const Bytes& joined() const { return joined_; }
  // Returns the nodes that answered with another state than the join and must be sent joined(). Owners that answered
  // "not found" are included if an object was found; fallbacks are not.
  std::vector<NodeId> Behind() const;
  bool answered(NodeId node) const;
  // The node has answered, and joined() contains its state.
  bool Includes(NodeId node) const;

 private:
  struct Replica {
    bool primary = false;
    bool awaited = false;  // Its first answer is outstanding.
    bool answered = false;
    bool fetching = false;  // Its whole object is outstanding.
    bool authoritative = false;
    Hash128 digest;
    Bytes seen;

    bool found() const { return answered && digest != Hash128{}; }
    bool owner_without() const { return answered && primary && authoritative && digest == Hash128{}; }
    // Its answer is a state that read repair considers.
    bool has_say() const { return answered && (primary || digest != Hash128{}); }
  };
  // How many answers count now, and how many may count in the end.
  struct Tally {
    uint32_t counted = 0, counted_primary = 0;
    uint32_t reach = 0, reach_primary = 0;
    uint32_t to_fetch = 0;
    uint32_t awaited = 0;
    uint32_t owners_without = 0, owners_awaited = 0;
  };
  Tally Count() const;
  bool Met(const Tally& tally) const;
  bool IsQuorumImpossible(const Tally& tally) const;
  bool MajorityFoundNothing(const Tally& tally) const;
  // How many owners must answer "not found" if no node has the object.
  uint32_t OwnersToSayNotFound() const;
  bool IsJoined(const Hash128& digest) const { return joined_digests_.contains(digest); }
  void Withdraw(Replica& replica);
  void Settle();
  Status Absorb(Bytes object, Hash128* digest);
  void AddSeenDigests();

  ReadQuorum quorum_;
  bool notfound_ok_;
  bool basic_quorum_;
  bool met_ = false;
  bool object_exists_ = false;  // A node had the object, even if it then failed to return it.
  std::map<NodeId, Replica> replicas_;
  std::set<Hash128> joined_digests_;  // Digests of states that joined() contains.
  Bytes joined_;
};

}  // namespace dynamo
