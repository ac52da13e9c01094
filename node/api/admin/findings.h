// The one list of what can be wrong with a cluster, with the remedies. Pure functions of what the members have told.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/admin/findings.h"
#include "common/admin/sites.h"
#include "common/base/result.h"
#include "node/api/admin/checkup.h"

namespace dynamo {

struct ExaminedCluster {
  struct Member {
    admin::Member member;
    Result<Checkup> checkup;
  };
  std::vector<Member> members;  // Those of the topology, also lost ones.
  admin::Topology topology = {};
  std::vector<uint32_t> without_majority = {};
  admin::Operation change = {};
  admin::Sites sites = {};
  // The remedies are for the place where the examining node runs. nullopt: not in a pod; empty: in an unknown
  // namespace.
  std::optional<std::string> pod_namespace = {};
  admin::BackupLog log = {};
  bool has_tables_without_log = false;  // Only for the checklist.

  bool in_pods() const { return pod_namespace.has_value(); }
};

// What keeps the cluster from serving well now.
std::vector<admin::Finding> FindingsOfHealth(const ExaminedCluster& cluster);
// Where its set-up departs from docs/production.md.
std::vector<admin::Finding> FindingsOfChecklist(const ExaminedCluster& cluster);

}  // namespace dynamo
