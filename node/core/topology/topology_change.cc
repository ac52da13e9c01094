#include "node/core/topology/topology_change.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace dynamo {
namespace {

// Changes made by the nodes themselves have no id and are not remembered.
bool IsOfNodes(const TopologyChange& change) {
  return std::holds_alternative<FinishTransfer>(change.what) || std::holds_alternative<FinishLeaving>(change.what) ||
         std::holds_alternative<FinishDeletion>(change.what) || std::holds_alternative<NoteOfSites>(change.what);
}
uint64_t FingerprintOf(const FinishTransfer&) { return 0; }
uint64_t FingerprintOf(const FinishLeaving&) { return 0; }
uint64_t FingerprintOf(const FinishDeletion&) { return 0; }
uint64_t FingerprintOf(const NoteOfSites&) { return 0; }

Status CheckId(const TopologyChange& change) {
  if (IsOfNodes(change) && change.operation_id.empty()) return {};
  const size_t size = change.operation_id.size();
  if (!IsOfNodes(change) && size > 0 && size <= TopologyOperation::kIdBytesMax) return {};
  return Fail(Errc::kInvalidArgument,
              fmt::format("an operation id must have 1 to {} bytes", TopologyOperation::kIdBytesMax));
}

// Tools derive the id of a creation from its properties, so the id returns after a deletion of the type.
bool IsUndone(const Topology& current, const TopologyOperation& earlier, const TopologyChange& change) {
  const auto* create = std::get_if<CreateBucketType>(&change.what);
  const auto type = create == nullptr ? current.types.end() : current.types.find(create->name);
  return type != current.types.end() && earlier.epoch < std::max(type->second.deleted_at, type->second.life_since);
}

void Remember(Topology& next, TopologyOperation operation) {
  std::erase_if(next.operations, [&](const TopologyOperation& earlier) { return earlier.id == operation.id; });
  if (next.operations.size() >= TopologyOperation::kRemembered) next.operations.erase(next.operations.begin());
  next.operations.push_back(std::move(operation));
}

// Adds the operation id to a loss recorded by this change.
void Sign(Topology& next, const std::string& operation_id) {
  if (next.losses.empty() || !next.losses.back().operation_id.empty()) return;
  next.losses.back().operation_id = operation_id;
  next.losses.back().version = next.version;
}

// Whether no administrator has changed the topology since the requested epoch. Epochs created by the nodes, such as
// moved partitions, do not matter.
bool StillHolds(const Topology& current, const TopologyChange& change) {
  const uint64_t seen = *change.epoch;
  if (seen > current.version.epoch) return false;
  // A cancellation only requires that the change was already in progress at that epoch.
  const bool cancels = std::holds_alternative<CancelChange>(change.what) && !current.pending.empty();
  if (cancels) return seen >= current.change_since;
  return std::ranges::all_of(current.operations,
                             [seen](const TopologyOperation& operation) { return operation.epoch <= seen; });
}

}  // namespace

Result<ChangedTopology> ApplyChange(const Topology& current, const TopologyChange& change) {
  if (Status id = CheckId(change); !id) return Fail(std::move(id.error()));
  const uint64_t fingerprint = std::visit([](const auto& what) { return FingerprintOf(what); }, change.what);
  const auto before = std::ranges::find(current.operations, change.operation_id, &TopologyOperation::id);
  if (before != current.operations.end() && !IsUndone(current, *before, change)) {
    if (before->fingerprint == fingerprint) return ChangedTopology{before->epoch, std::nullopt};
    return Fail(Errc::kInvalidArgument,
                fmt::format("operation id '{}' was used for another change: use a new id", change.operation_id));
  }
  if (change.epoch && !StillHolds(current, change)) {
    return Fail(Errc::kConflict,
                fmt::format("the topology is at epoch {}, not {}: it has been changed in the meantime; check it "
                            "and repeat the request",
                            current.version.epoch, *change.epoch));
  }
  ChangedTopology changed;
  changed.epoch = current.version.epoch;
  Topology next = current;
  auto applied = std::visit([&next](const auto& what) { return Apply(next, what); }, change.what);
  if (!applied) return Fail(std::move(applied.error()));
  if (*applied == Applied::kUnchanged) return changed;
  if (Status fits = CheckConsistentTypes(next); !fits) return Fail(std::move(fits.error()));
  changed.epoch = ++next.version.epoch;
  if (!IsOfNodes(change)) Remember(next, {change.operation_id, fingerprint, changed.epoch});
  Sign(next, change.operation_id);
  changed.next = std::move(next);
  return changed;
}

}  // namespace dynamo
