#include "tests/cluster/node_process.h"

#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>
#include <thread>
#include <utility>

#include "common/admin/client.h"
#include "common/base/check.h"

namespace dynamo::cluster {
namespace {

int ExitCode(int status) { return WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status); }

// Arguments for execve, which requires a null pointer at the end.
std::vector<char*> Pointers(std::vector<std::string>& words) {
  std::vector<char*> pointers;
  pointers.reserve(words.size() + 1);
  for (std::string& word : words) pointers.push_back(word.data());
  pointers.push_back(nullptr);
  return pointers;
}

}  // namespace

NodeProcess::NodeProcess(NodeSettings settings) : settings_(std::move(settings)) {
  std::filesystem::create_directories(settings_.directory);
}

NodeProcess::NodeProcess(std::string directory, std::string address, std::vector<std::string> arguments)
    : NodeProcess(NodeSettings{
          .directory = std::move(directory), .address = std::move(address), .arguments = std::move(arguments)}) {}

NodeProcess::~NodeProcess() { Kill(); }

void NodeProcess::Start() {
  DYNAMO_CHECK(!running());
  std::vector<std::string> command{settings_.binary, "--data-dir", data_directory(), "--listen-address", address(),
                                   "--shards",       "2",          "--name",         "node-" + address()};
  command.insert(command.end(), settings_.arguments.begin(), settings_.arguments.end());
  std::vector<char*> argv = Pointers(command);
  std::vector<std::string> environment = settings_.environment;
  if (!settings_.network_namespace.empty()) environment.emplace_back("DYNAMO_INSECURE=true");
  for (char** variable = environ; *variable != nullptr; ++variable) environment.emplace_back(*variable);
  std::vector<char*> envp = Pointers(environment);
  const std::string log = settings_.directory + "/log";
  const std::string network = "/run/netns/" + settings_.network_namespace;
  pid_ = ::fork();
  DYNAMO_CHECK(pid_ >= 0);
  if (pid_ > 0) return;
  // The node is killed if the test dies.
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  const int out = ::open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND, 0644);
  ::dup2(out, STDOUT_FILENO);
  ::dup2(out, STDERR_FILENO);
  if (!settings_.network_namespace.empty()) {
    const int place = ::open(network.c_str(), O_RDONLY | O_CLOEXEC);
    if (::setns(place, CLONE_NEWNET) != 0) ::_exit(126);
  }
  const rlimit files{settings_.files_max, settings_.files_max};
  if (files.rlim_max > 0 && ::setrlimit(RLIMIT_NOFILE, &files) != 0) ::_exit(126);
  ::execve(argv[0], argv.data(), envp.data());
  ::_exit(127);
}

void NodeProcess::Kill() {
  if (!running()) return;
  ::kill(pid_, SIGKILL);
  ::waitpid(pid_, nullptr, 0);
  pid_ = 0;
}

int NodeProcess::Terminate() {
  ::kill(pid_, SIGTERM);
  return AwaitEnd(30);
}

int NodeProcess::AwaitEnd(int seconds) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(seconds);
  while (std::chrono::steady_clock::now() < deadline) {
    if (const auto code = TakeEnd()) return *code;
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
  return -1000;
}

std::optional<int> NodeProcess::TakeEnd() {
  int status = 0;
  if (!running() || ::waitpid(pid_, &status, WNOHANG) != pid_) return std::nullopt;
  pid_ = 0;
  return ExitCode(status);
}

std::string NodeProcess::Log() const {
  std::ifstream file(settings_.directory + "/log");
  return {std::istreambuf_iterator<char>(file), {}};
}

uint64_t NodeProcess::Sample(const std::string& name, std::initializer_list<std::string> labels) const {
  const auto text = admin::Client(admin(), std::chrono::seconds(5)).GetMetrics();
  if (!text) return 0;
  uint64_t sum = 0;
  std::istringstream lines(*text);
  for (std::string line; std::getline(lines, line);) {
    if (!line.starts_with(name + "{") && !line.starts_with(name + " ")) continue;
    const bool all = std::all_of(labels.begin(), labels.end(),
                                 [&](const std::string& label) { return line.find(label) != std::string::npos; });
    if (all) sum += std::stoull(line.substr(line.rfind(' ') + 1));
  }
  return sum;
}

}  // namespace dynamo::cluster
