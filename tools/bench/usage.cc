#include "tools/bench/usage.h"

#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <string>
#include <string_view>

namespace dynamo::bench {
namespace {

namespace fs = std::filesystem;

double SecondsOn(clockid_t clock) {
  timespec time{};
  clock_gettime(clock, &time);
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_nsec) * 1e-9;
}

// The number after the word `label`, or without a label the first one of the file.
std::optional<double> NumberIn(const fs::path& path, std::string_view label = {}) {
  std::ifstream file(path);
  for (std::string word; file && word != label;) file >> word;
  double number = 0;
  return file >> number ? std::optional(number) : std::nullopt;
}

std::vector<fs::path> EntriesOf(const fs::path& directory) {
  std::vector<fs::path> entries;
  std::error_code error;
  for (fs::directory_iterator at(directory, error), end; !error && at != end; at.increment(error)) {
    entries.push_back(at->path());
  }
  return entries;
}

std::optional<double> DiskReadsOfHost() {
  std::optional<double> reads;
  for (const fs::path& disk : EntriesOf("/sys/block")) {
    // Loop, RAID and mapped devices have no such link. They pass reads on to a disk, which counts them again.
    if (std::error_code error; !fs::exists(disk / "device", error)) continue;
    reads = reads.value_or(0) + NumberIn(disk / "stat").value_or(0);
  }
  return reads;
}

void AddThreads(const fs::path& process, Usage* usage) {
  for (const fs::path& task : EntriesOf(process / "task")) {
    std::string name;
    std::ifstream(task / "comm") >> name;
    const std::optional<double> ns = NumberIn(task / "schedstat");
    const std::optional<double> switches = NumberIn(task / "status", "voluntary_ctxt_switches:");
    if (!switches) continue;  // The thread has just ended.
    usage->threads[std::stoi(task.filename())] = {ns && name.starts_with("rocksdb:"), ns.value_or(0) * 1e-9, *switches};
  }
}

}  // namespace

double OwnCpuSeconds() { return SecondsOn(CLOCK_PROCESS_CPUTIME_ID); }

Result<Usage> UsageOf(const std::vector<pid_t>& processes) {
  Usage usage;
  usage.disk_reads = DiskReadsOfHost();
  usage.disk_read_bytes = 0;
  for (const pid_t process : processes) {
    const fs::path folder = fmt::format("/proc/{}", process);
    const std::optional<double> resident_kib = NumberIn(folder / "status", "VmRSS:");
    // The times in /proc/PID/stat count in steps of 10 ms, which is too coarse for short runs of many nodes.
    clockid_t clock{};
    if (!resident_kib || clock_getcpuclockid(process, &clock) != 0) {
      return Fail(Errc::kNotFound, fmt::format("process {} does not exist", process));
    }
    usage.cpu_seconds += SecondsOn(clock);
    usage.resident_bytes += *resident_kib * 1024;
    AddThreads(folder, &usage);
    const std::optional<double> bytes = NumberIn(folder / "io", "read_bytes:");
    if (bytes && usage.disk_read_bytes) {
      *usage.disk_read_bytes += *bytes;
    } else {
      usage.disk_read_bytes.reset();
    }
  }
  return usage;
}

ServerCosts CostsBetween(const Usage& before, const Usage& after, uint64_t operations) {
  const auto count = static_cast<double>(operations);
  const auto share = [count](std::optional<double> from, std::optional<double> to) {
    return from && to ? std::optional((*to - *from) / count) : std::nullopt;
  };
  ServerCosts costs;
  costs.cpu_us = 1e6 * (after.cpu_seconds - before.cpu_seconds) / count;
  costs.disk_reads = share(before.disk_reads, after.disk_reads);
  costs.disk_read_bytes = share(before.disk_read_bytes, after.disk_read_bytes);
  costs.memory_bytes = after.resident_bytes;
  bool compacted = false;
  double other_us = 0;
  for (const auto& [id, thread] : after.threads) {
    const auto known = before.threads.find(id);
    const Usage::Thread earlier = known == before.threads.end() ? Usage::Thread{} : known->second;
    costs.thread_switches += (thread.switches - earlier.switches) / count;
    const double us = 1e6 * (thread.cpu_seconds - earlier.cpu_seconds) / count;
    if (thread.compacts) {
      compacted = compacted || us > 0;
    } else {
      other_us += us;
    }
  }
  // By subtraction, because parts of a compaction run on threads that end with it.
  if (compacted) costs.compaction_cpu_us = std::max(0.0, costs.cpu_us - other_us);
  return costs;
}

}  // namespace dynamo::bench
