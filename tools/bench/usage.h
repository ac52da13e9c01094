// What this process and the measured servers use of the host: CPU time, memory, thread switches and disk reads.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "common/base/result.h"

namespace dynamo::bench {

// User and system time of this process so far.
double OwnCpuSeconds();

// The kernel's counters at one moment, summed over some processes.
struct Usage {
  struct Thread {
    bool compacts = false;  // RocksDB runs flushes and compactions on the thread.
    double cpu_seconds = 0;
    double switches = 0;  // Voluntary: the thread had to wait.
  };
  std::map<pid_t, Thread> threads;
  double cpu_seconds = 0;  // Includes the threads that have ended.
  double resident_bytes = 0;
  // Fetched from block devices, not from the page cache. nullopt: a process belongs to another user.
  std::optional<double> disk_read_bytes;
  // Read requests that the host's disks have completed, for any process: Linux counts only bytes for each process.
  // nullopt: no disk is visible.
  std::optional<double> disk_reads;
};

// kNotFound: a process does not exist.
Result<Usage> UsageOf(const std::vector<pid_t>& processes);

// For one operation, except the memory.
struct ServerCosts {
  double cpu_us = 0;
  double compaction_cpu_us = 0;  // The part of cpu_us that flushes and compactions took.
  double thread_switches = 0;    // Without those of threads that have ended.
  std::optional<double> disk_reads, disk_read_bytes;
  double memory_bytes = 0;
};

ServerCosts CostsBetween(const Usage& before, const Usage& after, uint64_t operations);

}  // namespace dynamo::bench
