// dynamo-node: runs one node of a cluster until SIGTERM or SIGINT.
#include <fmt/ranges.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "common/base/environment.h"
#include "common/base/net.h"
#include "common/base/small_file.h"
#include "common/base/stop_signals.h"
#include "node/adapter/host/allocator.h"
#include "node/adapter/host/service_manager.h"
#include "node/adapter/host/stderr_log.h"
#include "node/config/config.h"
#include "node/local_folder.h"
#include "node/node.h"
#include "node/resources/descriptors.h"

namespace {

using namespace dynamo;

constexpr int kExitRefused = 2;          // The node could not start; nothing was changed.
constexpr int kRestartSignal = SIGUSR1;  // From a shard to the main thread.

std::vector<std::string> VariableNames() {
  std::vector<std::string> names;
  for (char** variable = environ; *variable != nullptr; ++variable) {
    const std::string_view text = *variable;
    names.emplace_back(text.substr(0, text.find('=')));
  }
  return names;
}

bool Exists(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::exists(path, ignored);
}

int Refuse(const Error& error) {
  std::fprintf(stderr, "dynamo-node: %s\n", error.message.c_str());
  return kExitRefused;
}

// Returns when a signal has stopped the node.
Status RunNode(const NodeConfig& config, const Logger& log, const sigset_t& stop, const sigset_t& awaited) {
  const std::string service_manager = EnvironmentVariable("NOTIFY_SOCKET").value_or("");
  for (;;) {
    const auto node = Node::Start(config, log, [] { kill(getpid(), kRestartSignal); });
    if (!node) return Fail(node.error());
    NotifyServiceManager(service_manager, "READY=1");
    int signal = 0;
    sigwait(&awaited, &signal);
    if (signal == kRestartSignal) {
      log.Info("node_restarting name={}", config.name);
      (*node)->Drain();
      continue;
    }
    log.Info("node_stopping signal={}", signal);
    NotifyServiceManager(service_manager, "STOPPING=1");
    // A second signal ends the process at once.
    pthread_sigmask(SIG_UNBLOCK, &stop, nullptr);
    (*node)->Drain();
    return {};
  }
}

// Tests read the first line for the port, and as the sign that the node is ready.
void PrintAddresses(const NodeConfig& config, const Node::Ports& ports, const LocalFolder& folder) {
  const std::string data = folder.is_temporary() ? "ends with this process" : "is in " + folder.path().string();
  fmt::print("Tables at {}://{}\n", config.tls_client.mode == TlsMode::kRequired ? "https" : "http",
             ToString(HostPort{config.listen_address, ports.dynamodb}));
  fmt::print("Console at http://{}/console\n", ToString(HostPort{kLoopbackAddress, ports.admin}));
  fmt::print("All keys and regions share the tables. The data {}.\n", data);
  std::fflush(stdout);
}

// Returns when a signal has stopped the node. No other node could take its clients, so it is not drained.
Status RunLocalNode(NodeConfig config, const Logger& log, const sigset_t& stop) {
  const auto folder =
      config.data_dir.empty() ? LocalFolder::MakeTemporary() : LocalFolder::OpenIn(config.data_dir, log);
  if (!folder) return Fail(folder.error());
  config.data_dir = (*folder)->data();
  config.backups.local_folder = (*folder)->backups();
  config.local->is_temporary = (*folder)->is_temporary();
  const auto node = Node::Start(config, log);
  if (!node) return Fail(node.error());
  PrintAddresses(config, (*node)->ports(), **folder);
  int signal = 0;
  sigwait(&stop, &signal);
  return {};
}

}  // namespace

int main(int argc, char** argv) {
  umask(S_IRWXG | S_IRWXO);  // Only this user may read the stored data.
  const sigset_t stop = HoldStopSignals();
  sigset_t awaited = stop;
  sigaddset(&awaited, kRestartSignal);
  pthread_sigmask(SIG_BLOCK, &awaited, nullptr);
  auto loaded = LoadConfig({{argv + 1, argv + argc},
                            EnvironmentVariable,
                            [](const std::string& path) { return ReadSmallFile(path); },
                            Exists,
                            VariableNames()});
  if (!loaded) return Refuse(loaded.error());
  if (!loaded->print.empty()) {
    std::fputs(loaded->print.c_str(), stdout);
    return 0;
  }
  RaiseDescriptorLimit();
  ReturnFreedMemoryInTheBackground();
  const Logger log = MakeStderrLog(loaded->config.log_level);
  if (!loaded->unknown_variables.empty()) {
    log.Warn("settings_unknown variables={} doing=\"ignored; dynamo-node --help-all lists all settings\"",
             fmt::format("{}", fmt::join(loaded->unknown_variables, ",")));
  }
  if (!loaded->empty_variables.empty()) {
    log.Warn("settings_empty variables={} doing=\"ignored; an empty variable counts as not set\"",
             fmt::format("{}", fmt::join(loaded->empty_variables, ",")));
  }
  if (loaded->config.redis_cluster && loaded->config.redis_port == 0)
    log.Warn("setting_unused setting=redis-cluster doing=\"ignored; set redis-port as well\"");
  const Status ran =
      loaded->config.local ? RunLocalNode(loaded->config, log, stop) : RunNode(loaded->config, log, stop, awaited);
  if (!ran) return Refuse(ran.error());
#ifdef DYNAMO_REPORTS_AT_EXIT
  return 0;  // Exit handlers check for leaks, or write a profile.
#endif
  // A thread may still wait for a DNS server (node/adapter/loop/blocking_calls.h), and exit handlers would destroy
  // objects that it uses.
  std::fflush(nullptr);
  std::_Exit(0);
}
