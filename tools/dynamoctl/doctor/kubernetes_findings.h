// The lines of docs/production.md that only the Kubernetes resources of a cluster can answer.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/admin/findings.h"
#include "common/base/result.h"

namespace dynamo::ctl {

struct KubernetesFindings {
  std::vector<admin::Finding> findings;
  std::vector<std::string> backup_urls;  // Of the cluster's schedules that are not suspended.
};

// `json`: objects and lists, one after the other, as `kubectl get --output json` prints them. They are the
// DynamoCluster, its pods, and any DynamoBackupSchedules and PodMonitors. kInvalidArgument: malformed, or not exactly
// one DynamoCluster.
Result<KubernetesFindings> ExamineResources(std::string_view json);

}  // namespace dynamo::ctl
