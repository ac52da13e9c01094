#include "tests/sim/cluster/bug_table.h"

#include <fmt/format.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string>
#include <vector>

namespace dynamo::sim {
namespace {

constexpr uint64_t kSeedsMax = 500;

struct BugRow {
  std::string_view name;
  Plant plant;
  std::string_view found_by;  // "seeds", and what they have.
  uint64_t noted_seed = 0;
};

std::vector<BugRow> BugRows() {
  std::vector<BugRow> rows;
  for (const PlantedBug& bug : PlantedBugs()) {
    if (bug.found_by.starts_with("seeds"))
      rows.push_back({bug.name, {bug.name, PortBug::kNone}, bug.found_by, bug.seed});
  }
  for (const PortBugName& bug : kPortBugs) rows.push_back({bug.name, {kNoBug, bug.bug}, "seeds"});
  return rows;
}

struct Finding {
  uint64_t seed = 0;
  std::string property;
};

// nullopt unless the seed fails with the bug and passes without it.
std::optional<Finding> TrySeed(uint64_t seed, RunOptions options) {
  const RunResult planted = RunSeed(seed, options);
  if (planted.violations.empty()) return std::nullopt;
  options.plant = {};
  if (!RunSeed(seed, options).violations.empty()) return std::nullopt;
  return Finding{seed, planted.violations.front().property};
}

RunOptions OptionsOfRow(const BugRow& row) {
  RunOptions options;
  options.plant = row.plant;
  const auto says = [&row](std::string_view words) { return row.found_by.find(words) != std::string_view::npos; };
  options.reduction.ring_always = says("that change the ring");
  options.reduction.data_always = says("counters and sets");
  options.reduction.redis_always = says("Redis commands");
  options.reduction.redis_transactions = says("Redis transactions");
  options.reduction.backups_always = says("backups");
  options.reduction.storm = says("storms");
  options.reduction.sites = says("with sites");
  options.reduction.log_always = says("with the log");
  options.reduction.no_log = !options.reduction.log_always;
  options.reduction.tables = says("with tables") || options.reduction.log_always;
  return options;
}

// Returns whether the bug was found.
bool PrintBugRow(const BugRow& row) {
  const RunOptions options = OptionsOfRow(row);
  std::optional<Finding> found;
  if (row.noted_seed != 0) found = TrySeed(row.noted_seed, options);
  for (uint64_t seed = 1; !found && seed <= kSeedsMax; ++seed) found = TrySeed(seed, options);
  if (found) {
    fmt::print("{:36} {:5}  {:8} {}\n", row.name, found->seed, found->property, options.reduction.ToString());
  } else {
    fmt::print("{:36} NOT FOUND in {} seeds\n", row.name, kSeedsMax);
  }
  std::fflush(stdout);
  return found.has_value();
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
  fmt::print("{:36} {:>5}  {:8} {}\n", "bug", "seed", "property", "options");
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
