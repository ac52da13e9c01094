// Counts the commands of Redis clients by their names.
#pragma once

#include <map>
#include <string_view>

#include "common/base/metrics.h"
#include "common/base/time.h"

namespace dynamo {

// Of one shard. The metrics are the node's.
class RedisMetrics {
 public:
  // `metrics` outlives this.
  explicit RedisMetrics(Metrics* metrics) : metrics_(metrics) {}

  // `name`: as the table of commands has it.
  void OnCommand(std::string_view name, bool failed);
  void OnConnection();
  // How long a command of keys took.
  void OnLatency(bool reads, Duration latency);
  // A command or "command|subcommand" that the store lacks. Counts only names that Redis has, so that clients cannot
  // make new series.
  void OnUnsupported(std::string_view name);

  const Metrics& all() const { return *metrics_; }

 private:
  struct Results {
    Counter* ok = nullptr;
    Counter* error = nullptr;
  };

  Metrics* metrics_;
  Histogram *reads_ = nullptr, *writes_ = nullptr;  // Made when they are needed.
  std::map<std::string_view, Results> commands_;    // Those that clients have sent.
};

}  // namespace dynamo
