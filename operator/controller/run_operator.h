// Runs the operator: wires the client, informers, controller and HTTP endpoints.
#pragma once

#include <functional>
#include <string>

#include "common/base/log.h"
#include "common/kube/controller.h"
#include "operator/controller/observer.h"

namespace dynamo::op {

struct RunOptions {
  std::string kubeconfig;             // Empty: as found by kube::FindKubeConfig.
  std::string watch_namespace;        // Empty: all namespaces.
  std::string listen_address = "::";  // Includes IPv4.
  int port = 8080;
  int workers = 4;
  bool leader_election = true;
  std::string lease_namespace;  // Empty: the namespace of the pod.
  std::string identity;         // Identity of this replica in the Lease; empty: random.
  OperatorOptions cluster;
};

// Blocks until the function given to `on_started` is called, or until leadership is lost. An error
// means that the operator could not start.
Result<kube::Manager::End> RunOperator(const RunOptions& options, const Logger& log,
                                       const std::function<void(std::function<void()> stop)>& on_started);

// Whether a change of a DynamoCluster requires a reconciliation. The operator's own updates of the
// status do not.
bool NeedsReconcile(const kube::ObjectRef& before, const kube::ObjectRef& after);

// The key of the schedule whose DynamoBackup has ended, or has changed its result since. Empty: there is none.
std::string ScheduleConcernedBy(const kube::ObjectRef& before, const kube::ObjectRef& after);

// The DNS domain of the Kubernetes cluster, as the resolv.conf of a pod names it (svc.DOMAIN and DOMAIN in its
// search list); cluster.local if it does not.
std::string ClusterDomainIn(const std::string& resolv_conf);

// A random UUID.
std::string RandomUuid();

}  // namespace dynamo::op
