// The file descriptors of this process: how many clients may have, and how many are in use.
#pragma once

#include <cstddef>
#include <memory>

#include "common/base/descriptor_limit.h"
#include "common/base/log.h"
#include "common/base/metrics.h"
#include "node/api_servers.h"
#include "node/env/async/scope.h"
#include "node/env/clock.h"
#include "node/resources/sizing.h"

namespace dynamo {

// The connections that one shard accepts on the site port, which others than sites may reach.
uint32_t SiteConnectionsMax(size_t shards);

// Call after the store is open, since its files reduce the descriptors left for clients.
std::unique_ptr<ConnectionLimiters> MakeConnectionLimiters(size_t shards, const Sizing& sizing, const Logger& log);

// Keeps adjusting the limiters to the number of descriptors that the store and peers use, and updating the
// metrics process_open_fds and process_max_fds.
void WatchDescriptors(Scope* scope, Clock* clock, ConnectionLimiters* limiters, size_t shards, Metrics* metrics);

}  // namespace dynamo
