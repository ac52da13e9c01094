#include "tests/sim/cluster/seeds.h"

#include <sys/mman.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <utility>
#include <vector>

namespace dynamo::sim {
namespace {

// A loop that never suspends stops virtual time, so no limit of the run ends it. A seed takes seconds.
constexpr itimerval kProcessorTimeOfSeedMax{.it_interval = {}, .it_value = {.tv_sec = 600, .tv_usec = 0}};

// The share of one process: every jobs-th seed. `at` names the running seed, for the report of a crash.
Totals RunShare(const SeedsOptions& options, const RunOptions& run, int job, uint64_t* at) {
  Totals totals;
  const uint64_t step = options.every * static_cast<uint64_t>(options.jobs);
  for (uint64_t seed = options.first + static_cast<uint64_t>(job) * options.every; seed <= options.last; seed += step) {
    *at = seed;
    setitimer(ITIMER_VIRTUAL, &kProcessorTimeOfSeedMax, nullptr);  // Its signal ends the process.
    RunResult result = RunSeed(seed, run);
    if (options.twice_every > 0 && seed % options.twice_every == 0) {
      ++totals.repeated;
      if (RunSeed(seed, run).trace_hash != result.trace_hash) {
        result.violations.push_back({"P8", "", "the same seed ran differently the second time"});
      }
    }
    totals.Add(result);
    if (options.verbose || !result.violations.empty()) Print(result);
    if (options.until_violation && totals.violated > 0) break;
  }
  constexpr itimerval kOff{};
  setitimer(ITIMER_VIRTUAL, &kOff, nullptr);
  return totals;
}

}  // namespace

void Print(const RunResult& result) {
  std::printf("seed %llu: %s\n", static_cast<unsigned long long>(result.seed), SummaryOf(result).c_str());
  for (const oracle::Violation& violation : result.violations) {
    std::printf("  VIOLATION %s %s: %s\n", violation.property.c_str(), violation.key.c_str(), violation.what.c_str());
  }
  std::fflush(stdout);
}

// One forked process per job. Each returns its totals as the bytes of a plain struct.
Totals RunSeeds(const SeedsOptions& options, const RunOptions& run) {
  uint64_t here = 0;
  if (options.jobs == 1) return RunShare(options, run, 0, &here);
  const size_t shared_bytes = static_cast<size_t>(options.jobs) * sizeof(uint64_t);
  void* const shared = mmap(nullptr, shared_bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (shared == MAP_FAILED) std::abort();
  auto* const at = static_cast<uint64_t*>(shared);
  std::vector<std::pair<pid_t, int>> children;
  for (int job = 0; job < options.jobs; ++job) {
    int ends[2];
    if (pipe(ends) != 0) std::abort();
    const pid_t child = fork();
    if (child == 0) {
      close(ends[0]);
      const Totals totals = RunShare(options, run, job, &at[job]);
      const ssize_t written = write(ends[1], &totals, sizeof totals);
      // Not _exit: the leak checker runs at exit.
      std::exit(written == static_cast<ssize_t>(sizeof totals) ? 0 : 1);
    }
    close(ends[1]);
    children.emplace_back(child, ends[0]);
  }
  Totals all;
  for (size_t job = 0; job < children.size(); ++job) {
    const auto [child, end] = children[job];
    Totals totals;
    const bool reported = read(end, &totals, sizeof totals) == static_cast<ssize_t>(sizeof totals);
    if (reported) all.Add(totals);
    close(end);
    int status = 0;
    waitpid(child, &status, 0);
    if (!reported || status != 0) {
      ++all.died;
      const bool spun = WIFSIGNALED(status) && WTERMSIG(status) == SIGVTALRM;
      std::printf("VIOLATION the process %s in seed %llu\n", spun ? "ran without end" : "died",
                  static_cast<unsigned long long>(at[job]));
    }
  }
  munmap(shared, shared_bytes);
  return all;
}

}  // namespace dynamo::sim
