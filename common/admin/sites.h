// The JSON of the admin API that concerns sites.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace dynamo::admin {

// GET /sites
struct Sites {
  // A global table that has a replica at a site.
  struct Table {
    // "replicating", "comparing", "waiting", "seeding", "leaving", "stale" or "stale here".
    std::string name, state, message;
    std::optional<uint64_t> lag_ms;

    void Visit(auto& v) { v("name", name), v("state", state), v("message", message), v("lagMs", lag_ms); }
    friend bool operator==(const Table&, const Table&) = default;
  };

  struct Site {
    std::string name, address, cluster_id;
    // "replicating", "comparing", "seeding", "lists differ", "unreachable", "refused" or "stale".
    std::string state, message;
    std::optional<uint64_t> lag_ms;  // Rounded up. None: unknown.
    uint32_t partitions_to_compare = 0, protocol_version = 0;
    bool has_seeded_this = false;
    std::vector<std::string> types, warnings;
    std::vector<Table> tables = {};

    void Visit(auto& v) {
      v("name", name), v("address", address), v("clusterID", cluster_id), v("state", state), v("message", message);
      v("lagMs", lag_ms), v("partitionsToCompare", partitions_to_compare), v("protocolVersion", protocol_version);
      v("hasSeededThis", has_seeded_this), v("types", types), v("warnings", warnings), v("tables", tables);
    }
    friend bool operator==(const Site&, const Site&) = default;
  };

  std::string name;  // Empty: the cluster is no site.
  bool drained = false, stale = false;
  uint32_t partitions = 0;
  std::vector<Site> sites;
  std::vector<std::string> removed;  // SITE or SITE/TYPE.
  // The other sites of a bucket type.
  std::vector<std::string> SharersOf(const std::string& type) const;

  void Visit(auto& v) {
    v("name", name), v("drained", drained), v("stale", stale), v("partitions", partitions), v("sites", sites),
        v("removed", removed);
  }
  friend bool operator==(const Sites&, const Sites&) = default;
};

// PUT /operations/{id}: {"type": "add-site", ...}, "share-bucket-type", "remove-site", "drain-site" or "resume-site"
struct SiteOperation {
  std::string site = {}, address = {}, bucket_type = {};
  std::vector<std::string> sites = {};

  void Visit(auto& v) { v("site", site), v("address", address), v("bucketType", bucket_type), v("sites", sites); }
  friend bool operator==(const SiteOperation&, const SiteOperation&) = default;
};

// "0", "40 ms", "12 s", "2 h" or "unknown", rounded up.
std::string LagText(std::optional<uint64_t> lag_ms);
// "replicating, lag 40 ms", and the message.
std::string ReplicaText(const Sites::Table& table);

}  // namespace dynamo::admin
