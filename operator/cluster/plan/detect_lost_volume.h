// Detects lost volumes in one observed state. Pure detection: plan_replace_start.cc decides when a node is
// replaced.
#pragma once

#include <string>
#include <vector>

#include "operator/cluster/observed.h"
#include "operator/cluster/status.h"

namespace dynamo::op {

struct LostVolume {
  enum class Kind {
    kEmptied,           // The pod has a new claim, with a new and empty node on it.
    kKubeNodeGone,      // The recorded volume is bound to a Kubernetes node that no longer exists.
    kKubeNodeNotReady,  // The recorded volume is bound to a Kubernetes node that is not ready and may come back.
    kSameVolume,        // The pod has the recorded volume, but it is empty and may not be mounted.
    kUnrecorded,        // The node is empty, and the volume of its member was never recorded.
  };
  Kind kind = Kind::kEmptied;
  Suspicion seen;  // `since`: empty, or when the Kubernetes node became unavailable.
};

// The node is still a member with a place in the ring. True if `ring` is null, since nothing
// contradicts the status then.
bool StillHoldsPlace(const admin::Topology* ring, const std::string& node_id);

// Sorted by certainty, the most certain first. A node that does not respond, that is starting, or
// whose volume is not bound yet has lost nothing.
std::vector<LostVolume> FindLostVolumes(const ClusterStatus& status, const Observed& observed);

// The node's volume is lost. False if its Kubernetes node may come back.
bool IsLost(const std::string& node_id, const ClusterStatus& status, const Observed& observed);
// The pod of another node whose volume is lost; empty: there is none.
std::string OtherLostNode(const std::string& node_id, const ClusterStatus& status, const Observed& observed);

// The volume belongs to no member: the status records another one for each member.
bool BelongsToNoMember(const std::string& volume_uid, const ClusterStatus& status, const Observed& observed);

// The volume of a new node was lost with its Kubernetes node before the Dynamo node ever responded.
// It held no data, and the pod would wait forever for it.
bool IsStranded(const NodeView& node, const ClusterStatus& status, const Observed& observed);

}  // namespace dynamo::op
