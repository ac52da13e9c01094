// Hints: objects stored for owners that were down (Dynamo section 4.6), when one hint replaces another, and where it
// goes.
#pragma once

#include <functional>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/hash.h"
#include "common/base/ids.h"
#include "node/core/topology/preference_list.h"

namespace dynamo {

struct Hint {
  Bytes storage_key;
  NodeId owner;
  Hash128 digest;
  Bytes object;

  // A reference has an object that was never written. It stands for whatever this node's replica of the key has when
  // the hint is delivered.
  bool is_reference() const { return digest == Hash128{}; }
};

// The effect of a new hint for `owner` on the existing hints for the same key. Concurrent hints are kept side by side
// and never joined, so that each can be deleted when its own delivery is acknowledged. Pointers are into `existing`.
struct HintAdmission {
  bool needed = true;  // False: an existing hint already covers it, and nothing changes.
  std::vector<const Hint*> superseded;
};
HintAdmission AdmitHint(NodeId owner, const Bytes& object, const std::vector<Hint>& existing);

// Returns the hints to delete after the hint with `digest` was delivered: only that hint, if it still exists, and
// never a later one.
std::vector<const Hint*> HintsDelivered(NodeId owner, const Hash128& digest, const std::vector<Hint>& existing);

// Whether a node that has deleted a delivered hint may still create versions of the key with the same actor id. An
// owner has its earlier versions in its replica; a fallback had them only in its hints.
inline bool KeepsActorAfterDelivery(bool owner) { return owner; }

// The nodes that a hint's key belongs to now.
struct HintedKey {
  PreferenceList list;
  std::vector<NodeId> pending;
  bool n_has_changed = false;  // N may have been lower when the hint was stored, so that fewer nodes got the write.
};

struct HintRoute {
  std::vector<ReplicaTarget> to;  // `fallback_for`: as a hint for that one.
  // Nodes that are down: another hint is kept for each. Nodes of `to` that fail get one, too.
  std::vector<NodeId> keep_for;

  bool deliverable() const { return !to.empty() || !keep_for.empty(); }
  friend bool operator==(const HintRoute&, const HintRoute&) = default;
};

// Where a hint for `owner` goes now; nowhere: it waits. Hints follow the topology: if `owner` no longer owns the key,
// all current and pending owners get it. `leaving`: this node if it leaves the cluster, else none. It gives a hint for
// a node that is down to fallbacks, as a sloppy write of all N copies without it would.
HintRoute RouteHint(NodeId owner, const HintedKey& key, const std::function<bool(NodeId)>& takes_writes,
                    NodeId leaving);

}  // namespace dynamo
