// Converts declared losses from and to the admin API, and describes which partitions of a change wait for
// nodes that are down.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/admin/types.h"
#include "common/base/result.h"
#include "node/api/admin/admin_member_changes.h"

namespace dynamo {

Result<DeclaredLoss> LossFromAdmin(const admin::LossOperation& operation, const KnownNodes& known);

// Whether `type` is "force-topology" or "accept-loss".
bool IsLossOperation(std::string_view type);

// kInvalidArgument: a malformed cluster id, or the name or id of a non-member.
Result<TopologyChange> FromAdmin(const admin::LossOperation& operation, const std::string& type, const std::string& id,
                                 const KnownNodes& known);

std::vector<admin::Loss> LossesOf(const Topology& topology);

// The waiting partitions, grouped by the nodes that they wait for. A node counts as down if this node sees it as
// dead.
std::vector<admin::Operation::Wait> WaitsIn(const KnownNodes& known);
// Text that names the nodes, and the command that accepts the loss of their data.
std::string DescribeWait(const admin::Operation::Wait& wait, const Topology& topology);

}  // namespace dynamo
