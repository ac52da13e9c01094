// Converts between the types of the node and those of the admin API.
#pragma once

#include <optional>
#include <vector>

#include "common/admin/types.h"
#include "common/base/result.h"
#include "node/env/handler/admin_handler.h"

namespace dynamo {

admin::Identity ToAdmin(const NodeIdentity& identity);
admin::Topology ToAdmin(const Topology& topology);
// `topology` may be nullptr.
admin::Members ToAdmin(NodeId self, const std::vector<NodeInfo>& nodes, const Topology* topology);
admin::Hints ToAdmin(const std::vector<HintCount>& hints);
admin::Location ToAdmin(const KeyLocation& location, const Topology* topology);
admin::Repair ToAdmin(const RepairProgress& progress);
admin::Roots ToAdmin(NodeId self, PartitionId partition, const std::vector<TreeRoot>& roots);
// kInvalidArgument: not the number of a partition.
Result<std::optional<PartitionId>> PartitionFromAdmin(const admin::RepairOperation& operation);
// kInvalidArgument: a malformed cluster id.
Result<CreateCluster> FromAdmin(const admin::CreateOperation& operation, const std::string& id);
// kInvalidArgument: an unknown policy, durability or datatype.
Result<TopologyChange> FromAdmin(const admin::CreateTypeOperation& operation, const std::string& id);
// kUnsupported: a change of a property other than N.
Result<TopologyChange> FromAdmin(const admin::ChangeTypeOperation& operation, const std::string& id);

}  // namespace dynamo
