// What one member tells about itself, so that any member can make the findings of the cluster (findings.h).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/admin/types.h"
#include "common/admin/unsecured_clients.h"

namespace dynamo {

struct Checkup {
  // These do not change while the node runs.
  struct Setup {
    uint64_t memory_budget_bytes = 0, descriptors_max = 0;
    uint32_t shards = 0;
    bool has_anti_entropy = false, peers_need_tls = false, clients_need_tls = false, is_closing = false;

    void Visit(auto& v) {
      v("memoryBudgetBytes", memory_budget_bytes), v("descriptorsMax", descriptors_max), v("shards", shards);
      v("antiEntropy", has_anti_entropy), v("peersNeedTLS", peers_need_tls), v("clientsNeedTLS", clients_need_tls);
      v("closing", is_closing);
    }
  };
  // Of one kind, in the last five minutes.
  struct Requests {
    std::string name;  // As in admin::Statistics.
    uint64_t all = 0, failed = 0;
    uint32_t percentile_99_us = 0;  // The lowest of the intervals with requests; 0: less than a minute had any.

    void Visit(auto& v) { v("name", name), v("all", all), v("failed", failed), v("percentile99Us", percentile_99_us); }
  };

  // Fills in all that the figures have.
  static Checkup Of(const admin::Statistics& figures);

  std::string state;  // As in admin::Identity, like the next member.
  std::vector<std::string> unreached = {};
  Setup setup = {};
  uint32_t cores = 0;
  bool has_users = false, admins_need_credentials = false;
  admin::Disk disk = {};
  admin::Hints hints = {};
  bool hints_wait = false;  // The node has had hints for ten minutes.
  std::vector<Requests> requests = {};
  uint64_t shed = 0;            // In the last five minutes.
  std::string backup_url = {};  // Of its latest backup.
  admin::UnsecuredClients clients = {};

  void Visit(auto& v) {
    v("state", state), v("unreached", unreached), v("setup", setup), v("cores", cores), v("users", has_users);
    v("adminCredentials", admins_need_credentials), v("disk", disk), v("hints", hints), v("hintsWait", hints_wait);
    v("requests", requests), v("shed", shed), v("backupURL", backup_url), v("clients", clients);
  }
};

}  // namespace dynamo
