// The cluster that a resource names, and the nodes that can run a job for it.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "common/kube/live_reader.h"
#include "operator/cluster/spec/job.h"
#include "operator/controller/node_requests.h"

namespace dynamo::op {

struct JobNodes {
  kube::Object cluster;           // Empty: there is none.
  std::string unavailable;        // Why the cluster cannot run a job now; empty: it can.
  std::string storage_pending;    // A pod that is about to restart lacks what spec.backup names; empty: none does.
  std::vector<NodeView> ready;    // The first of each rack, then the second: a few in a row are in different zones.
  std::vector<NodeView> unready;  // Those that have an address: they may still run a job.
  std::set<std::string> pods;     // Also those that are not ready.
};

// Empty: there is no such DynamoCluster. `name` may be any text.
kube::Answer<kube::Object> FindCluster(const kube::LiveReader& reader, const std::string& namespace_,
                                       const std::string& name);
std::string NoSuchCluster(const std::string& name);

// The reason of a restore or a bucket type that waits, since it would change a paused cluster.
inline constexpr char kClusterPaused[] = "ClusterPaused";
// Its message; empty: the DynamoCluster is not paused.
std::string WhyPaused(const kube::Object& cluster);

// The DynamoRestores of all clusters of the namespace that wait or run, also deleted ones until they are cancelled.
kube::Answer<std::vector<Job>> UnendedRestores(const kube::LiveReader& reader, const std::string& namespace_);

kube::Answer<JobNodes> FindJobNodes(const kube::LiveReader& reader, const std::string& namespace_,
                                    const std::string& cluster);

// The best connected of the ready nodes, of which there is one at least.
const NodeView& NodeToAsk(const NodeAdminOptions& options, const JobNodes& nodes);

// kTimeout: the node does not answer. kUnavailable: it does, and the storage does not.
Result<admin::Backups> ListBackups(const NodeAdminOptions& options, const NodeView& node, const std::string& url);

}  // namespace dynamo::op
