// Topology changes that concern members: joining, leaving and replacement, and the partitions that move because of
// them. Without I/O; topology consensus decides on the result.
//
// A committed change sets the pending map, but no ownership changes yet. Then the partitions move one by one, in any
// order. The last one also ends the change: `pending` becomes `current`, and joining members become normal. Leaving
// members own nothing then, and are removed once they have delivered their hints and unowned objects. Only one change
// can be in progress.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "node/core/topology/topology.h"

namespace dynamo {

// All staged changes are applied as one. Without any, the ring is rebalanced.
// A join also raises the N of each consistent type that wants more copies than it has.
struct ChangeMembers {
  std::vector<Member> join;  // Their `state` is ignored.
  std::vector<NodeId> leave;
  std::map<NodeId, uint32_t> capacity;
};

// The largest odd N up to `wanted` for so many members.
inline uint32_t ConsistentNFor(size_t members, uint32_t wanted) {
  return members >= wanted ? wanted : static_cast<uint32_t>(members - 1) | 1;
}

// Replaces a member whose disk is lost; the old disk is rejected from then on. `with` gets exactly its tokens, and its
// capacity and zone unless it has its own. While another change is in progress, only a replacement that is still
// receiving data can itself be replaced.
struct ReplaceMember {
  NodeId lost;
  Member with;
};

// Cancels the change in progress: partitions that have moved move back, joining members leave, and leaving members
// stay. A change can be cancelled once, and a replacement not at all, because the old disk is lost.
struct CancelChange {};

// Completes the move of partitions whose new owners all have the data that the old owners had when the change began or
// have received since. `since` is Topology::change_since: the request has no effect on any other change.
struct FinishTransfer {
  uint64_t since = 0;
  std::vector<PartitionId> partitions;
};

// Completes the removal of a leaving member that owns no partitions and has delivered everything it stored for others.
struct FinishLeaving {
  NodeId node;
};

// Deletes a member that has left or was replaced. Also removes a leaving member that owns nothing and will not return,
// which gives up what it stored for others.
struct ForgetMember {
  NodeId node;
};

enum class Applied : uint8_t { kChanged, kUnchanged };

// Each of these functions makes its change in `next`. Errors:
//  kInvalidArgument  the request can never succeed;
//  kConflict         another change is in progress (the message names it), or not the expected one;
//  kAlreadyExists    the joining node is already a member.
Result<Applied> Apply(Topology& next, const ChangeMembers& change);
Result<Applied> Apply(Topology& next, const ReplaceMember& change);
Result<Applied> Apply(Topology& next, const CancelChange& change);
Result<Applied> Apply(Topology& next, const FinishTransfer& change);
Result<Applied> Apply(Topology& next, const FinishLeaving& change);
Result<Applied> Apply(Topology& next, const ForgetMember& change);

// kConflict: another change is in progress (the message names it).
Status CheckIdle(const Topology& topology);
// Starts to move partitions to `target`, except those whose owners stay the same for every N.
void BeginChange(Topology& next, TokenMap target);
// Ends the change in progress if nothing is left to do.
void EndChangeIfDone(Topology& next);

// Equal requests have equal fingerprints.
uint64_t FingerprintOf(const ChangeMembers& change);
uint64_t FingerprintOf(const ReplaceMember& change);
uint64_t FingerprintOf(const CancelChange& change);
uint64_t FingerprintOf(const ForgetMember& change);

// For messages: "the change 'join-3' of epoch 12". Empty: no change is in progress.
std::string NameOfChange(const Topology& topology);
// The operation id of the change. Also empty if it was dropped in favour of later ones.
std::string IdOfChange(const Topology& topology);

// Progress of the change in progress, in partitions with changed owners.
struct ChangeProgress {
  uint32_t moved = 0;
  uint32_t to_move = 0;  // In total, including `moved`.

  friend bool operator==(const ChangeProgress&, const ChangeProgress&) = default;
};
ChangeProgress ProgressOf(const Topology& topology);

}  // namespace dynamo
