// Runs the nodes, the load and the faults, and checks the result.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "common/base/result.h"
#include "tests/chaos/plan.h"
#include "tests/chaos/preflight.h"
#include "tests/chaos/report.h"

namespace dynamo::chaos {

struct RunSettings {
  uint64_t seed = 1;
  std::chrono::milliseconds length{0};
  std::string directory;  // For disk images and logs; must be empty.
  Tools tools;
  std::string linearizable = {};  // The program of tests/chaos/linearizable; empty: it does not run.
  bool ordinary_types = false;    // For that program, whose check must then fail.
  std::string calm_until = {};    // The faults begin when this file exists. Empty: at once.
  Budget budget = {};
};

// Prints each fault as it happens. An error is a problem of the host or the test; errors of the store are in the
// report.
Result<Report> RunChaos(const RunSettings& settings, const Machine& machine);

}  // namespace dynamo::chaos
