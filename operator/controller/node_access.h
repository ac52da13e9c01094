// What the operator and clients need from Kubernetes to reach the node of a pod.
#pragma once

#include <string>
#include <string_view>

#include "common/kube/live_reader.h"
#include "operator/cluster/observed.h"
#include "operator/cluster/spec/spec.h"

namespace dynamo::op {

// Value of an environment variable of the pod's container `node`; empty: there is none.
std::string VariableOf(const kube::Object& pod, std::string_view name);

ClientAccess ClientAccessOf(const kube::Object& pod);
ClientAccess ClientAccessOfTemplate(const kube::Object& stateful_set);

// From the pods and racks of `observed`, and the Secrets that they mount. While no address suits all pods, it is the
// one that most of them take.
kube::Answer<ClientsView> ReadClients(const kube::LiveReader& reader, const ClusterSpec& spec,
                                      const Observed& observed);

// The token in the Secret of this name; empty: there is none.
kube::Answer<std::string> ReadAdminToken(const kube::LiveReader& reader, const std::string& namespace_,
                                         const std::string& secret);

}  // namespace dynamo::op
