// Finds objects of a cluster that its spec no longer requests.
#pragma once

#include <string>
#include <vector>

#include "common/kube/live_reader.h"
#include "operator/cluster/observed.h"
#include "operator/cluster/spec/spec.h"

namespace dynamo::op {

bool IsOwnedBy(const kube::Object& object, const ClusterSpec& spec);
// The cluster owns the object, or the operator created it for an earlier DynamoCluster of the same
// name and no other owner has adopted it.
bool BelongsTo(const kube::Object& object, const ClusterSpec& spec);

struct Leftover {
  kube::Resource resource;
  std::string name, uid;
};

// Only objects that the cluster owns, since a user may keep an edited copy, and that are not being deleted yet. A
// Certificate stays while pods mount its Secret.
kube::Answer<std::vector<Leftover>> FindLeftovers(const kube::LiveReader& reader, const ClusterSpec& spec,
                                                  const Observed& observed);

}  // namespace dynamo::op
