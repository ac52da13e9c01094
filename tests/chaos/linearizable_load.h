// Runs the program of tests/chaos/linearizable beside the faults of a run.
#pragma once

#include <cstdio>
#include <memory>

#include "common/base/result.h"
#include "tests/chaos/run_chaos.h"
#include "tests/cluster/real_cluster.h"

namespace dynamo::chaos {

class LinearizableLoad {
 public:
  // Creates the program's bucket types first. Errors are those of admin::Client, and kInternal.
  Status Start(cluster::RealCluster* cluster, const RunSettings& settings);
  // Waits for the program's check. False: it has failed. True also without a Start.
  bool Finish() { return input_ == nullptr || ::pclose(input_.release()) == 0; }

 private:
  std::unique_ptr<FILE, int (*)(FILE*)> input_{nullptr, ::pclose};
};

}  // namespace dynamo::chaos
