// The fixture of the tests of backups and restores as resources.
#pragma once

#include <gtest/gtest.h>

#include <string>

#include "operator/cluster/objects/objects.h"
#include "operator/cluster/spec/job.h"
#include "operator/cluster/spec/spec.h"
#include "tests/unit/operator/resource_world.h"

namespace dynamo::op {

inline constexpr uint64_t kNoonMs = 1'768'392'000'000;  // 2026-01-14T12:00:00Z

class JobTest : public ::testing::Test, protected ResourceWorld {
 protected:
  void Backup() { Pass("backups", "monday"); }
  void Restore() { Pass("restores", "back"); }
  std::string State(const char* plural = "backups", const char* name = "monday") {
    const kube::Object job = Get(plural, name);
    return kube::StringAt(job, "status.state") + " " + kube::StringAt(job, "status.node");
  }
  void SetClusterStatus(const kube::Object& fields) {
    api.Do("PATCH", PathOf("clusters", "demo") + "/status", {{"status", fields}});
  }
  void AddFirstRestore(const char* cluster_id) {
    Add("restores", "demo-initial", {},
        {{"labels", {{kManagedByLabel, kOperatorName}, {kClusterIdLabel, cluster_id}}}});
  }
};

}  // namespace dynamo::op
