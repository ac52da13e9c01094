#include "node/resources/descriptors.h"

#include <sys/stat.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <iterator>

#include "node/env/async/job.h"

namespace dynamo {
namespace {

constexpr char kOpenDescriptors[] = "/proc/self/fd";
constexpr Duration kInterval{10'000'000};

uint64_t DescriptorsInUse() {
  // Since Linux 6.2, the size of the directory is the number of descriptors; before, it was 0.
  struct stat directory{};
  if (::stat(kOpenDescriptors, &directory) == 0 && directory.st_size > 0)
    return static_cast<uint64_t>(directory.st_size);
  std::error_code error;
  return static_cast<uint64_t>(std::distance(std::filesystem::directory_iterator(kOpenDescriptors, error), {}));
}

}  // namespace

uint32_t SiteConnectionsMax(size_t shards) {
  return static_cast<uint32_t>(std::clamp<uint64_t>(DescriptorLimit() / 16 / shards, 16, 4096));
}

std::unique_ptr<ConnectionLimiters> MakeConnectionLimiters(size_t shards, const Sizing& sizing, const Logger& log) {
  const uint64_t limit = DescriptorLimit(), others = DescriptorsInUse();
  // Allocated once and never moved, since connections point to the limiters.
  std::unique_ptr<ConnectionLimiters> limiters(
      new ConnectionLimiters{{"admin", BoundsOfAdmins(limit, others, sizing.admins_max), log},
                             {sizing.client_connection_bytes, kConnectionBytes, kBytesOfTls}});
  for (const ClientProtocol& protocol : ClientProtocols()) {
    limiters->clients.emplace_back(std::string(protocol.name), BoundsOfClients(limit, others, 0, shards), log,
                                   &limiters->of_clients);
  }
  return limiters;
}

void WatchDescriptors(Scope* scope, Clock* clock, ConnectionLimiters* limiters, size_t shards, Metrics* metrics) {
  const uint64_t limit = DescriptorLimit();
  metrics->gauge("process_max_fds", "Maximum number of open file descriptors.").Set(static_cast<int64_t>(limit));
  Gauge& open = metrics->gauge("process_open_fds", "Number of open file descriptors.");
  Job::Every(scope, clock, kInterval, [&open, limiters, limit, shards] {
    uint64_t clients = 0;
    for (const ConnectionLimiter& api : limiters->clients) clients += api.open();
    const uint64_t in_use = DescriptorsInUse(), others = in_use - std::min(in_use, clients);
    open.Set(static_cast<int64_t>(in_use));
    for (ConnectionLimiter& api : limiters->clients) {
      api.Bound(BoundsOfClients(limit, others, clients - std::min<uint64_t>(clients, api.open()), shards));
    }
  });
}

}  // namespace dynamo
