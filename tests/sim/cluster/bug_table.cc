#include "tests/sim/cluster/bug_table.h"

#include <fmt/format.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include "tests/sim/cluster/shrink.h"

namespace dynamo::sim {
namespace {

constexpr uint64_t kSeedsMax = 500;
constexpr int kShrinkRuns = 60;

struct BugRow {
  std::string_view name;
  Plant plant;
  std::string_view found_by;  // "seeds", and what they have.
};

std::vector<BugRow> BugRows() {
  std::vector<BugRow> rows;
  for (const PlantedBug& bug : PlantedBugs()) {
    if (bug.found_by.starts_with("seeds")) rows.push_back({bug.name, {bug.name, PortBug::kNone}, bug.found_by});
  }
  for (const PortBugName& bug : kPortBugs) rows.push_back({bug.name, {kNoBug, bug.bug}, "seeds"});
  return rows;
}

// The seed fails with the bug and passes without it.
bool Shows(uint64_t seed, RunOptions options) {
  if (RunSeed(seed, options).violations.empty()) return false;
  options.plant = {};
  return RunSeed(seed, options).violations.empty();
}

// Returns whether the bug was found.
bool PrintBugRow(const BugRow& row) {
  RunOptions options;
  options.plant = row.plant;
  const auto says = [&row](std::string_view words) { return row.found_by.find(words) != std::string_view::npos; };
  options.reduction.ring_always = says("that change the ring");
  options.reduction.data_always = says("counters and sets");
  options.reduction.redis_always = says("Redis commands");
  options.reduction.backups_always = says("backups");
  options.reduction.storm = says("storms");
  options.reduction.sites = says("with sites");
  options.reduction.log_always = says("with the log");
  options.reduction.no_log = !options.reduction.log_always;
  options.reduction.tables = says("with tables") || options.reduction.log_always;
  for (uint64_t seed = 1; seed <= kSeedsMax; ++seed) {
    if (!Shows(seed, options)) continue;
    const auto shrunk = Shrink(seed, options, options.reduction.storm || options.reduction.sites ? 0 : kShrinkRuns);
    if (!shrunk) break;
    std::printf("%-28s %5llu  %-8s %6zu  (%zu faults, %zu operations)\n", row.name.data(),
                static_cast<unsigned long long>(seed), shrunk->result.violations[0].property.c_str(), shrunk->length(),
                shrunk->faults, shrunk->operations);
    std::fflush(stdout);
    return true;
  }
  std::printf("%-28s NOT FOUND in %llu seeds\n", row.name.data(), static_cast<unsigned long long>(kSeedsMax));
  std::fflush(stdout);
  return false;
}

}  // namespace

std::optional<Plant> FindPlantedBug(std::string_view name) {
  if (name == "none") return Plant{};
  for (const PlantedBug& known : PlantedBugs()) {
    if (known.name == name) return Plant{known.name, PortBug::kNone};
  }
  for (const PortBugName& known : kPortBugs) {
    if (known.name == name) return Plant{kNoBug, known.bug};
  }
  return std::nullopt;
}

bool PrintBugTable(int jobs) {
  std::printf("%-28s %5s  %-8s %6s\n", "bug", "seeds", "property", "length");
  std::fflush(stdout);
  const std::vector<BugRow> rows = BugRows();
  std::vector<pid_t> children;
  for (int job = 0; job < jobs; ++job) {
    const pid_t child = fork();
    if (child < 0) std::abort();
    if (child > 0) {
      children.push_back(child);
      continue;
    }
    bool all = true;
    for (size_t i = static_cast<size_t>(job); i < rows.size(); i += static_cast<size_t>(jobs)) {
      all = PrintBugRow(rows[i]) && all;
    }
    std::exit(all ? 0 : 1);
  }
  bool all = true;
  for (const pid_t child : children) {
    int status = 0;
    waitpid(child, &status, 0);
    all = all && status == 0;
  }
  std::printf("%zu planted bugs, %s\n", rows.size(), all ? "all found" : "NOT all found");
  return all;
}

}  // namespace dynamo::sim
