// Finds the Kubernetes nodes that volumes are bound to.
#pragma once

#include <string>

#include "common/kube/live_reader.h"
#include "operator/cluster/observed.h"
#include "operator/cluster/spec/spec.h"
#include "operator/cluster/status.h"

namespace dynamo::op {

// The only Kubernetes node that can mount a persistent volume, by its label kubernetes.io/hostname,
// or "LABEL=VALUE" if the volume's driver uses another label. Empty: several nodes can mount the
// volume.
std::string KubeNodeOf(const kube::Object& volume);

// Finds a Kubernetes node by the result of KubeNodeOf. It is gone only if the API server has no
// such Node. `id`: its machine ID, if known; a node of the same name with another ID does not
// match.
kube::Answer<KubeNodeView> FindKubeNode(const kube::LiveReader& reader, const std::string& name,
                                        const std::string& id = "");

// The Kubernetes node that the pod is scheduled to exists, whether ready or not. `id` as above.
kube::Answer<bool> RunsOnKubeNode(const kube::LiveReader& reader, const kube::Object& pod, const std::string& id = "");

// Machine ID of the Kubernetes node that last ran a pod with this volume; empty: unknown.
std::string KubeNodeIdOf(const ClusterStatus& status, const std::string& node, const std::string& volume_uid);

// Fills in the Kubernetes nodes of volumes whose Dynamo nodes do not respond, and the machine IDs
// for all others. Missing permissions are reported in `kube_nodes_forbidden` if a node does not
// respond.
kube::Answer<void> ReadKubeNodes(const kube::LiveReader& reader, const ClusterSpec& spec, const ClusterStatus& status,
                                 Observed* observed);

}  // namespace dynamo::op
