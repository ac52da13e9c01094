// dynamo-chaos: runs five nodes and clients, and injects faults of hosts, disks, clocks and the network.
//
// It needs its own network, mount and process namespaces, which tests/chaos/run creates. The exit code is 1 if a
// property of the store is violated, or if the host does not support the basic faults.
#include <fmt/format.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <filesystem>
#include <fstream>
#include <iostream>

#include "tests/chaos/command.h"
#include "tests/chaos/run_chaos.h"

namespace dynamo::chaos {
namespace {

struct Options {
  std::string binaries;
  uint64_t seed = 20071014;  // The first day of SOSP 2007.
  std::string form = "normal";
  std::optional<int> seconds;
  std::string summary, parent = std::filesystem::temp_directory_path();
  std::set<std::string> only;
  std::string linearizable;
  bool ordinary_types = false;
  std::string calm_until;
  Budget budget;
};

std::chrono::seconds LengthOf(const Options& options) {
  if (options.seconds) return std::chrono::seconds(*options.seconds);
  if (options.form == "smoke") return std::chrono::seconds(60);
  return std::chrono::minutes(options.form == "long" ? 60 : 6);
}

// Stops the nodes and unmounts their disks. Keeps the disk images and logs of a failed run.
void CleanUp(const std::string& directory, bool failed) {
  (void)Execute(fmt::format("umount {}/node*/data", directory));
  if (failed) {
    std::cerr << "disk images and logs of the nodes: " << directory << '\n';
  } else {
    std::filesystem::remove_all(directory);
  }
}

int Main(const Options& options, const std::string& command) {
  std::string directory = options.parent + "/dynamo-chaos-XXXXXX";
  if (::mkdtemp(directory.data()) == nullptr) {
    std::cerr << "cannot create a directory in " << options.parent << '\n';
    return 1;
  }
  const Tools tools(options.binaries);
  Machine machine = Inspect(tools, directory);
  std::cout << Describe(machine) << std::flush;
  if (const std::string why = WhyNoRun(machine); !why.empty()) {
    std::cerr << "dynamo-chaos: " << why << '\n';
    CleanUp(directory, /*failed=*/false);
    return 1;
  }
  if (!options.only.empty()) {
    std::erase_if(machine.kinds, [&](Kind kind) { return !options.only.contains(std::string(Name(kind))); });
  }
  // A node that has voted does not start with a damaged log.
  if (!options.linearizable.empty()) machine.kinds.erase(Kind::kWalFlip);
  const uint64_t seed = options.seed;
  const auto length = LengthOf(options);
  std::cout << fmt::format("seed {}, {} s of chaos", seed, length.count()) << std::endl;

  auto report = RunChaos({.seed = seed,
                          .length = length,
                          .directory = directory,
                          .tools = tools,
                          .linearizable = options.linearizable,
                          .ordinary_types = options.ordinary_types,
                          .calm_until = options.calm_until,
                          .budget = options.budget},
                         machine);
  const bool failed = !report || !report->violations.empty() || !report->Shortcomings().empty();
  CleanUp(directory, failed);
  if (!report) {
    std::cerr << "dynamo-chaos: " << report.error().message << " (seed " << seed << ")\n";
    return 1;
  }
  report->command = fmt::format("{} --seed {}", command, seed);
  std::cout << report->Text() << std::flush;
  if (!options.summary.empty()) std::ofstream(options.summary) << report->Json();
  return failed ? 1 : 0;
}

}  // namespace
}  // namespace dynamo::chaos

int main(int argc, char** argv) {
  using namespace dynamo::chaos;
  // The first process of a process namespace has no default action for signals. All others end with it.
  for (const int signal : {SIGINT, SIGTERM, SIGHUP}) ::signal(signal, [](int) { ::_exit(130); });
  Options options;
  CLI::App app("Injects faults into a cluster of real processes, and checks the consistency of all reads and writes.",
               "dynamo-chaos");
  app.add_option("BINARIES", options.binaries, "Directory of dynamo-node and the test programs")->required();
  app.add_option("--seed", options.seed, "Seed of the random faults and client requests")->capture_default_str();
  app.add_option("--form", options.form, "Duration: smoke (60 s), normal (6 minutes) or long (60 minutes)")
      ->envname("DYNAMO_TEST_FORM")
      ->check(CLI::IsMember({"smoke", "normal", "long"}));
  app.add_option("--seconds", options.seconds, "Duration in seconds, instead of --form");
  app.add_option("--only", options.only, "Inject only these kinds of faults: KIND,...")->delimiter(',');
  app.add_option("--linearizable", options.linearizable,
                 "Also run this build of tests/chaos/linearizable, tests/chaos/bank.py or tests/chaos/carts.py");
  app.add_flag("--ordinary-types", options.ordinary_types, "Give that program ordinary bucket types");
  app.add_option("--calm-until", options.calm_until, "Begin the faults only when this file exists");
  app.add_option("--wrong-clocks-max", options.budget.wrong_clocks_max, "Clocks that may be wrong at once")
      ->check(CLI::PositiveNumber);
  app.add_option("--summary", options.summary, "Write the report as JSON to this file");
  app.add_option("--folder", options.parent, "Directory for the disk images");
  CLI11_PARSE(app, argc, argv);
  const std::string length = options.seconds ? fmt::format(" --seconds {}", *options.seconds) : "";
  return Main(options, fmt::format("DYNAMO_TEST_FORM={} tests/chaos/run BINARIES{}", options.form, length));
}
