// Converts changes of the members from the admin API to changes of the topology, and their results back.
#pragma once

#include <string>
#include <vector>

#include "common/admin/types.h"
#include "common/base/result.h"
#include "node/core/topology/topology_plan.h"
#include "node/env/handler/admin_handler.h"

namespace dynamo {

// Whether `type` is "join", "leave", "cancel", "cancel-leave", "replace", "capacity", "rebalance", "forget" or
// "change".
bool IsMemberOperation(std::string_view type);

// The topology and the known nodes, by which names are resolved.
struct KnownNodes {
  const Topology* topology = nullptr;
  std::vector<NodeInfo> nodes;
};

// kInvalidArgument: an unknown or ambiguous name or id. kConflict: the member to replace is alive, as seen by
// this node.
Result<TopologyChange> FromAdmin(const admin::MemberOperation& operation, const std::string& type,
                                 const std::string& id, const KnownNodes& known);
Result<StagedChanges> StagedFromAdmin(const admin::MemberOperation& operation, const KnownNodes& known);
admin::Plan ToAdmin(const TopologyPlan& plan);

// Whether the members, named as in "n1,n2", can stop or be lost together. Safe: every partition keeps a majority of
// live owners, and the members store no hints or unowned objects, which may be the only copies. Unknown: a member did
// not report what it stores. kInvalidArgument: no such member.
Result<admin::Safety> SafetyWithout(const std::string& without, const KnownNodes& known,
                                    const std::vector<MemberReport>& reports);
// A partition is listed once for each N. Removes the entries that show neither a new combination of counts nor a new
// weakness of their partition, so that the size does not grow with the number of bucket types.
void Condense(admin::Safety* safety);

// Finds a member by id or name, and a former member by id. kInvalidArgument: not found.
Result<NodeId> FindMember(const std::string& text, const KnownNodes& known);

// Fills in the state of an operation from the topology; false: the topology has no record of it.
bool Describe(const KnownNodes& known, admin::Operation* operation);
// Fills in the progress of the data copies of the running change.
void DescribeCopies(const Topology& topology, const std::vector<MemberReport>& reports, admin::Operation* operation);

}  // namespace dynamo
