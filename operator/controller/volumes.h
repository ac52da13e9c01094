// Reads persistent volume claims and the expansion support of their storage classes.
#pragma once

#include <string>

#include "common/kube/live_reader.h"
#include "operator/cluster/observed.h"
#include "operator/cluster/spec/spec.h"

namespace dynamo::op {

// Reads the claim into `node`. `cluster_uid`: UID of the DynamoCluster that may own the claim.
void ReadVolume(const kube::Object& claim, const std::string& cluster_uid, NodeView* node);

// Reads the storage classes of claims that are smaller than the spec requests. Missing permissions
// are reported in `classes_forbidden`.
kube::Answer<void> ReadStorageClasses(const kube::LiveReader& reader, const ClusterSpec& spec, Observed* observed);

// Those that exist and belong to the cluster.
kube::Answer<std::vector<GuardSecret>> ReadGuardSecrets(const kube::LiveReader& reader, const ClusterSpec& spec);

}  // namespace dynamo::op
