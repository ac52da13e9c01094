// Closes a running cluster without a failed request. Each step is one rollout:
// 1. The nodes get certificates, the token and users, and still serve anonymous and plaintext clients, which they list.
//    Once all have restarted, the Secrets get the login and the address with TLS.
// 2. The nodes require TLS of each other (plan_peer_mode.cc).
// 3. After spec.clientGracePeriod without an anonymous client, they require logins. Likewise TLS, if that is wanted.
#pragma once

#include <optional>

#include "common/kube/conditions.h"
#include "operator/cluster/plan/planner.h"

namespace dynamo::op {

// What the pods of a cluster with this status get; never more than is wanted.
Security ReachedSecurity(const ClusterSpec& spec, const ClusterStatus& status);
bool IsClosing(const ClusterSpec& spec, const ClusterStatus& status);

// The changes that wait for nothing: those of a cluster that has no clients yet, and those to less security.
std::optional<Action> RecordSecurity(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed);
// nullopt: the cluster has what its spec wants, or must wait for its nodes or clients.
std::optional<Action> BeginSecurityStep(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed);

// The status, reason and message of the condition Secure.
kube::Condition SecureOf(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed);

}  // namespace dynamo::op
