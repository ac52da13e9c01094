// Renders the status of a DynamoCluster. It never claims more than was observed.
#pragma once

#include <string>

#include "operator/cluster/observed.h"
#include "operator/cluster/plan/planner.h"
#include "operator/cluster/spec/spec.h"
#include "operator/cluster/status.h"

namespace dynamo::op {

// The complete status after a reconciliation that ends with `action` (Wait or Settled). `now`: RFC
// 3339.
kube::Object Report(const ClusterSpec& spec, const ClusterStatus& status, const Observed& observed,
                    const Action& action, const std::string& now);

// The first status for a new metadata.generation. It reports Progressing, so that the conditions of
// the previous generation do not appear to be current.
kube::Object ReportNewGeneration(const ClusterStatus& status, int64_t generation, const std::string& now);

// The status of a resource that has been deleted, and that a finalizer still holds.
kube::Object ReportDeletion(kube::Conditions conditions, int64_t generation, const std::string& now);

// The status after an error that prevented the operator from observing or acting. `reason` is the
// reason of a condition.
kube::Object ReportTrouble(const ClusterStatus& status, int64_t generation, int64_t progress_deadline_ms,
                           const std::string& reason, const std::string& message, const std::string& now);

}  // namespace dynamo::op
