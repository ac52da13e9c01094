// Sums over many seeds, for the report.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/sim/cluster/run.h"

namespace dynamo::sim {

// Trivially copyable: sent between processes as bytes.
struct Totals {
  uint64_t seeds = 0, violated = 0, repeated = 0, died = 0;
  // Seeds that count (see WhyNotCounted), and their time.
  uint64_t counted = 0;
  int64_t counted_us = 0;
  uint64_t events = 0;
  int64_t simulated_us = 0;
  // Keys whose owners still differed after all hints were delivered, and which the final reads repaired.
  uint64_t keys = 0, keys_repaired_by_reads = 0;
  int64_t converged_max_us = 0;  // Longest time from Heal until all owners were equal.
  uint64_t cluster_seeds = 0;    // Seeds that may draw every kind of fault.
  uint64_t ring_seeds = 0;       // Seeds in which the ring changes.
  int64_t ring_max_us = 0;       // Longest time from Heal until the ring was at rest.
  OperationCounts operations;
  CutCounts cuts;
  FaultCounts faults;
  NetworkCounts network;

  void Add(const RunResult& result);
  void Add(const Totals& other);
  std::string Report(double wall_seconds) const;
  // Why the run proves too little, one line each: violations, too few seeds that count, owners that differed for
  // too long, kinds of faults that never struck.
  std::vector<std::string> Shortcomings() const;
};

// As JSON. `command`: the command line.
std::string ToJson(const Totals& totals, const std::string& command, uint64_t first, uint64_t last, uint64_t every,
                   double wall_seconds);

// A summary of one seed on one line.
std::string SummaryOf(const RunResult& result);

}  // namespace dynamo::sim
