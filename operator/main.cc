// dynamo-operator: reconciles DynamoClusters until SIGTERM or SIGINT.
#include <malloc.h>
#include <signal.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <iostream>
#include <map>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include "common/base/log.h"
#include "common/base/stop_signals.h"
#include "common/kube/conditions.h"
#include "common/kube/kube_clock.h"
#include "operator/cluster/objects/render_list.h"
#include "operator/controller/check_pages.h"
#include "operator/controller/run_operator.h"

namespace {

using namespace dynamo;

constexpr int kExitRefused = 2;

// Writes one line to stderr. Control characters from server messages become spaces.
void WriteLine(LogLevel level, std::string_view line) {
  const auto* named = std::ranges::find(kLogLevels, level, &std::pair<LogLevel, std::string_view>::first);
  std::string text = fmt::format("time={} level={} event=", kube::MicroTime(kube::SystemClock().Wall()), named->second);
  for (const char c : kube::BoundedMessage(line)) text += static_cast<unsigned char>(c) < 0x20 ? ' ' : c;
  text += '\n';
  std::fwrite(text.data(), 1, text.size(), stderr);
}

// The endpoints of a Service may become ready a moment after its pod.
Status CheckWithRetry(const std::string& url) {
  kube::SystemClock clock;
  Status well = op::CheckPages(url);
  for (int i = 0; i < 20 && !well; ++i) {
    clock.Sleep(std::chrono::seconds(1));
    well = op::CheckPages(url);
  }
  return well;
}

void AddOptions(CLI::App& app, op::RunOptions& options, LogLevel& level, std::string& check, bool& render) {
  app.add_flag(
      "--render", render,
      "Read a DynamoCluster as JSON from standard input and print the objects that the operator creates for it.");
  app.add_option(
      "--check", check,
      "Check the endpoints of the operator at this URL for up to 20 seconds; the exit code is 0 if all respond.");
  app.set_version_flag("--version", DYNAMO_VERSION);
  app.add_option("--kubeconfig", options.kubeconfig,
                 "Kubeconfig file. Default: the service account of the pod, $KUBECONFIG or ~/.kube/config.");
  app.add_option("--namespace", options.watch_namespace,
                 "Namespace whose DynamoClusters are managed. Default: all namespaces.")
      ->envname("DYNAMO_OPERATOR_NAMESPACE");
  app.add_option("--listen-address", options.listen_address,
                 "IP address for /healthz, /readyz and /metrics; :: includes IPv4.")
      ->capture_default_str();
  app.add_option("--port", options.port, "Port for /healthz, /readyz and /metrics.")
      ->capture_default_str()
      ->check(CLI::Range(1, 65535));
  app.add_option(
      "--monitoring-namespace", options.cluster.monitoring_namespace,
      "Namespace of Prometheus. The network policies of clusters let its pods reach the nodes' admin port, as "
      "those of the operator's namespace.");
  app.add_option(
         "--workers", options.workers,
         "Number of clusters that are reconciled in parallel. If all namespaces are watched, each gets at most half.")
      ->capture_default_str()
      ->check(CLI::Range(1, 64));
  app.add_option("--leader-elect", options.leader_election,
                 "Elect a leader among several replicas of the operator, with a Lease.")
      ->capture_default_str();
  app.add_option("--lease-namespace", options.lease_namespace,
                 "Namespace of the Lease. Default: the namespace of the pod.");
  app.add_option("--identity", options.identity, "Identity of this replica in the Lease. Default: random.")
      ->envname("POD_NAME");
  app.add_option("--image", options.cluster.default_image,
                 "Image repository of the nodes for clusters without spec.image. The tag is spec.version.")
      ->envname("DYNAMO_NODE_IMAGE")
      ->capture_default_str();
  std::map<std::string, LogLevel> levels;
  for (const auto& [value, name] : kLogLevels) levels.emplace(name, value);
  app.add_option("--log-level", level, "Log level: debug, info, warn or error.")
      ->transform(CLI::CheckedTransformer(levels, CLI::ignore_case));
}

}  // namespace

int main(int argc, char** argv) {
  // Each of the many workers would otherwise keep the memory of its largest pass.
  mallopt(M_ARENA_MAX, 1);  // NOLINT(concurrency-mt-unsafe): no thread runs yet.
  const sigset_t stop_signals = HoldStopSignals();
  CLI::App app("Kubernetes operator for Dynamo clusters.", "dynamo-operator");
  op::RunOptions options;
  LogLevel level = LogLevel::kInfo;
  std::string check;
  bool render = false;
  AddOptions(app, options, level, check, render);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    const int code = app.exit(error);
    return code == 0 ? 0 : kExitRefused;
  }
  if (render) {
    const std::string input{std::istreambuf_iterator<char>(std::cin), {}};
    const auto list = op::RenderList(input, options.cluster.default_image);
    std::fputs(list ? list->c_str() : ("dynamo-operator: " + list.error().message + "\n").c_str(),
               list ? stdout : stderr);
    return list ? 0 : kExitRefused;
  }
  if (!check.empty()) {
    const Status well = CheckWithRetry(check);
    std::printf("%s\n", well ? "ok" : well.error().message.c_str());
    return well ? 0 : 1;
  }
  const Logger log(level, WriteLine);
  const auto end = op::RunOperator(options, log, [&](std::function<void()> stop) {
    std::thread([stop = std::move(stop), stop_signals] {
      int signal = 0;
      sigwait(&stop_signals, &signal);
      stop();
    }).detach();
  });
  if (end) return 0;
  std::fprintf(stderr, "dynamo-operator: %s\n", end.error().message.c_str());
  return kExitRefused;
}
