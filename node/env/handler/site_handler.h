// The interface through which the admin API asks about other sites. Each node has one instance, on shard 0.
#pragma once

#include "node/env/handler/admin_handler.h"

namespace dynamo {

struct SiteStatus {
  // The first that applies.
  enum class State : uint8_t { kStale, kRefused, kUnreachable, kListsDiffer, kSeeding, kComparing, kReplicating };

  // A global table that has a replica there.
  struct Table {
    enum class State : uint8_t { kStaleHere, kStale, kLeaving, kSeeding, kWaiting, kComparing, kReplicating };

    std::string name;
    State state = State::kReplicating;
    std::optional<Duration> lag = {};
    std::string why = {};
  };

  std::string name;
  State state = State::kReplicating;
  // What this site had acknowledged so long before it was asked is on a majority of N disks there. nullopt: unknown.
  std::optional<Duration> lag = {};
  bool has_seeded_this = false;  // It knows its own lag toward this site.
  uint32_t gaps = 0;             // Partitions that are yet to be compared.
  uint32_t protocol_version = 0;
  std::string why = {};
  std::vector<std::string> warnings = {};
  std::vector<Table> tables = {};
};

class SiteHandler {
 public:
  virtual ~SiteHandler() = default;

  // Asks all members. kUnavailable: this node does not serve.
  virtual Async<Result<std::vector<SiteStatus>>> Report() = 0;
  // Gives the request the ring of the site at the address, and lists that site. kInvalidArgument: this node has no site
  // port. kConflict: the site refuses. kUnavailable, kTimeout.
  virtual Async<Result<CreateCluster>> MakeLike(std::string address, CreateCluster request) = 0;
};

}  // namespace dynamo
