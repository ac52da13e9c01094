// Requests to change the topology, and the function that applies them for topology consensus (node/core/paxos).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "common/base/result.h"
#include "node/core/topology/disaster_recovery.h"
#include "node/core/topology/member_change.h"
#include "node/core/topology/site_change_and_pairing.h"
#include "node/core/topology/topology.h"
#include "node/core/topology/type_change.h"

namespace dynamo {

struct TopologyChange {
  // 1 to TopologyOperation::kIdBytesMax bytes. Empty for changes by the nodes themselves (FinishTransfer,
  // FinishLeaving, FinishDeletion, NoteOfSites), which are idempotent.
  std::string operation_id;
  // Apply the change only if no administrator has changed the topology since this epoch. For CancelChange: only if the
  // change was already in progress at this epoch.
  std::optional<uint64_t> epoch;
  std::variant<CreateBucketType, ChangeMembers, ReplaceMember, CancelChange, ForgetMember, FinishTransfer,
               FinishLeaving, AcceptLoss, ForceTopology, ChangeBucketType, ChangeSites, NoteOfSites, DeleteBucketType,
               FinishDeletion>
      what;
};

struct ChangedTopology {
  uint64_t epoch = 0;  // The epoch with the requested state.
  // The topology to propose; none if `epoch` is already decided.
  std::optional<Topology> next;
};

// Applies a change to the current topology. A remembered operation, or a state that already exists, needs no change.
// Errors:
//  kInvalidArgument  the request can never succeed, or its id was used for another request;
//  kConflict         the topology has changed since the requested epoch, or another change of members is in progress;
//  kNotFound         there is no such bucket type;
//  kAlreadyExists    the member exists, or a type of that name with another durability;
//  kUnsupported      a type of that name exists with another N, policy or datatype.
Result<ChangedTopology> ApplyChange(const Topology& current, const TopologyChange& change);

}  // namespace dynamo
