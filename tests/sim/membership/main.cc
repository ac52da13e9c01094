// membership_scale: prints traffic, convergence and failure detection for several
// cluster sizes; exits with 1 if a bound is exceeded.
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdio>
#include <string>
#include <vector>

#include "tests/lib/test_form.h"
#include "tests/sim/membership/scale.h"

namespace dynamo::sim {
namespace {

// Cluster sizes for each form of a test run (tests/run).
std::vector<int> MembersOfForm() {
  switch (FormOfThisRun()) {
    case TestForm::kSmoke: return {10};
    case TestForm::kLong: return {10, 100, 1000};
    default: return {10, 100};
  }
}

struct Row {
  const char* name;
  double ScaleResults::* value;
  const char* format;
};
constexpr Row kRows[] = {
    {"rounds until one hash: all start at once", &ScaleResults::start_rounds, "{:.1f}"},
    {"rounds until one ring and hash: the cluster is created", &ScaleResults::create_rounds, "{:.1f}"},
    {"rounds until one hash: a member restarts at another address", &ScaleResults::return_rounds, "{:.1f}"},
    {"rounds until one ring and hash: one member receives a new epoch", &ScaleResults::ring_rounds, "{:.1f}"},
    {"bytes per second sent per member: idle", &ScaleResults::quiet_bytes, "{:.0f}"},
    {"... while all start", &ScaleResults::start_bytes, "{:.0f}"},
    {"... while a new epoch spreads", &ScaleResults::ring_bytes, "{:.0f}"},
    {"... under loss", &ScaleResults::loss_bytes, "{:.0f}"},
    {"false suspicions per member and minute, under loss", &ScaleResults::suspected_rate, "{:.3f}"},
    {"share of live members declared dead, under loss", &ScaleResults::dead_share, "{:.6f}"},
    {"share of live members marked down, under loss", &ScaleResults::down_share, "{:.6f}"},
    {"a host is lost: seconds until the first member suspects it", &ScaleResults::suspect_seconds, "{:.2f}"},
    {"... until all members mark it down", &ScaleResults::all_down_seconds, "{:.2f}"},
    {"... until all members declare it dead", &ScaleResults::all_dead_seconds, "{:.2f}"},
    {"a write of 1 KiB: messages between nodes", &ScaleResults::write_messages, "{:.1f}"},
    {"... their bytes", &ScaleResults::write_bytes, "{:.0f}"},
    {"a read of it: messages between nodes", &ScaleResults::read_messages, "{:.1f}"},
    {"... their bytes", &ScaleResults::read_bytes, "{:.0f}"},
};

void PrintTable(const std::vector<ScaleResults>& all) {
  std::string head = "| members |", rule = "| --- |", bound = "| bound on rounds |";
  for (const ScaleResults& results : all) {
    head += fmt::format(" {} |", results.members);
    rule += " ---: |";
    bound += fmt::format(" {:.1f} |", RoundsMax(results.members));
  }
  std::printf("%s\n%s\n%s\n", head.c_str(), rule.c_str(), bound.c_str());
  for (const Row& row : kRows) {
    std::string line = fmt::format("| {} |", row.name);
    for (const ScaleResults& results : all) {
      line += fmt::format(fmt::runtime(fmt::format(" {} |", row.format)), results.*row.value);
    }
    std::printf("%s\n", line.c_str());
  }
}

int Main(int argc, char** argv) {
  ScaleOptions options;
  std::vector<int> members = MembersOfForm();
  CLI::App app("Simulates gossip and failure detection for several cluster sizes");
  app.add_option("--members", members, "Cluster sizes to simulate")->delimiter(',')->check(CLI::Range(4, 4000));
  app.add_option("--seed", options.seed, "Seed of the simulation");
  app.add_option("--loss", options.loss, "Share of lost messages while loss is simulated")->check(CLI::Range(0.0, 0.5));
  CLI11_PARSE(app, argc, argv);

  std::vector<ScaleResults> all;
  std::vector<std::string> broken;
  for (const int count : members) {
    options.members = count;
    const auto began = std::chrono::steady_clock::now();
    all.push_back(MeasureScale(options));
    const std::chrono::duration<double> took = std::chrono::steady_clock::now() - began;
    std::fprintf(stderr, "%d members: %.1f s\n", count, took.count());
    for (std::string& bound : BrokenBounds(all.back())) broken.push_back(std::move(bound));
  }
  PrintTable(all);
  for (const std::string& bound : broken) std::printf("BROKEN: %s\n", bound.c_str());
  return broken.empty() ? 0 : 1;
}

}  // namespace
}  // namespace dynamo::sim

int main(int argc, char** argv) { return dynamo::sim::Main(argc, argv); }
