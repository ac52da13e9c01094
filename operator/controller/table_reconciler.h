// Brings tables to their DynamoTables, through the admin port of a node; see docs/dev/table-resources.md.
#pragma once

#include <string>
#include <vector>

#include "operator/cluster/table_plan.h"
#include "operator/controller/job_nodes.h"
#include "operator/controller/resource_reconciler.h"

namespace dynamo::op {

// Of a DynamoTable with deletionPolicy: Delete.
inline constexpr char kDeleteTableFinalizer[] = "dynamo.internal/delete-table";

class TableReconciler final : public ResourceReconciler {
 public:
  TableReconciler(kube::RestClient* client, Logger log, NodeAdminOptions nodes);

 private:
  NextPass Pass(Subject* subject) override;
  NextPass Converge(Subject* subject, const kube::Object& cluster, admin::Client* node, const ObservedTable& observed);
  NextPass DeleteTable(Subject* subject, admin::Client* node, const ObservedTable& observed);
  // The other resources that name the same table and are not being deleted, oldest first.
  kube::Answer<std::vector<kube::Object>> OthersOfTheTable(const kube::Object& resource);
  kube::Answer<bool> IsRestoring(const kube::Object& cluster);

  const NodeAdminOptions nodes_;
};

}  // namespace dynamo::op
