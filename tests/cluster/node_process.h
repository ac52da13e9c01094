// Runs one dynamo-node as a child process.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/lib/paths.h"

namespace dynamo::cluster {

struct NodeSettings {
  std::string directory;  // Contains the data directory and the log.
  std::string address;    // The listen address; the ports are the default ones.
  std::vector<std::string> arguments = {};
  std::string binary = InBuildTree("bin/dynamo-node");
  std::string network_namespace = {};         // A name for `ip netns`; empty: that of the test.
  std::vector<std::string> environment = {};  // NAME=VALUE, in addition to that of the test.
  uint64_t files_max = 0;                     // Limit of open files; 0: that of the test.
};

class NodeProcess {
 public:
  explicit NodeProcess(NodeSettings settings);
  NodeProcess(std::string directory, std::string address, std::vector<std::string> arguments);
  ~NodeProcess();
  NodeProcess(const NodeProcess&) = delete;
  NodeProcess& operator=(const NodeProcess&) = delete;

  void Start();
  // Applies from the next start.
  void set_binary(std::string binary) { settings_.binary = std::move(binary); }
  void set_arguments(std::vector<std::string> arguments) { settings_.arguments = std::move(arguments); }
  void set_files_max(uint64_t files_max) { settings_.files_max = files_max; }
  const std::vector<std::string>& arguments() const { return settings_.arguments; }
  // Sends SIGKILL and waits for the exit.
  void Kill();
  // Sends SIGTERM. Returns the exit code, or the negative signal number.
  int Terminate();
  // Waits for the process to exit by itself, and returns the exit code; -1000: timeout.
  int AwaitEnd(int seconds);
  // The exit code if the process has exited by itself since the last call.
  std::optional<int> TakeEnd();

  bool running() const { return pid_ > 0; }
  pid_t pid() const { return pid_; }
  const std::string& address() const { return settings_.address; }
  std::string data_directory() const { return settings_.directory + "/data"; }
  std::string http() const { return address() + ":8098"; }
  std::string admin() const { return address() + ":8091"; }
  std::string peer() const { return address() + ":8099"; }
  std::string Log() const;
  // The sum of the metrics of this name with these labels, each as name="value"; 0 if the node does not respond.
  uint64_t Sample(const std::string& name, std::initializer_list<std::string> labels = {}) const;

 private:
  NodeSettings settings_;
  pid_t pid_ = 0;
};

}  // namespace dynamo::cluster
