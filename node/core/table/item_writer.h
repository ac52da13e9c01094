// Plans and stores the changes of items in one call, with their index entries, stream records and entries of the feed.
//
// The *feed* is the partition's ordered log of changes. The *relay*, a job of the leader, reads it and sends the
// changes of global indexes and streams to their partitions. One such call is a *delivery*.
#pragma once

#include "node/core/table/item_change.h"
#include "node/core/table/procedures.h"

namespace dynamo::table {

struct PlannedWrite {
  Written written;
  std::optional<ItemChange> change = {};  // nullopt: nothing is stored.
  bool differs = false;                   // The item has other attributes afterwards.
};

// Whether a full disk takes the change into its *reserve*, the space that it keeps for deletions.
bool FitsIntoReserve(const ItemChange& change);

class ItemWriter {
 public:
  // All outlive it. The fence is that of the partition of the call's first key.
  ItemWriter(consistent::View* view, ProcedureContext* context, const Schema& schema, Fence& fence)
      : view_(view), context_(context), layout_(context->layout), schema_(schema), fence_(fence) {}

  // The result has a change unless its outcome is kIndexesBehind. `updated`: the item to which the client's update was
  // applied, or empty; nullopt: the keys of indexes are not checked. Errors as CheckIndexKeys and
  // CheckTargetsHaveSpace.
  Result<PlannedWrite> Plan(const KeyName& name, const StoredItem& old, Item next,
                            std::optional<std::string_view> updated, bool expires) const;
  // A delivery is never refused, so its source asks for the space. kReadOnly.
  Status CheckTargetsHaveSpace(const std::vector<IndexChange>& changes, bool deletes) const;

  void Store(ItemChange change, Stamp stamp);
  // The changes are of this partition.
  void Apply(const std::vector<IndexChange>& changes, std::string_view item);
  // Adds the changes to the feed.
  void Append(std::vector<IndexChange> changes, std::string_view item);
  // As Append, with all of the change.
  void Log(const KeyName& name, std::string_view value, Stamp stamp, std::vector<IndexChange> relayed = {});
  // Numbers the call's feed entries, records or tasks.
  uint64_t NextCount() { return appended_++; }

  uint32_t partition() const { return PartitionIn(view_->names().front().bucket, view_->names().front().key); }
  Revision fenced() const { return fence_.RevisionOf(schema_.id); }

 private:
  void PlanIndexes(const StoredItem& before, const StoredItem& after, ItemChange* planned, Written* written) const;
  void PlanRecord(std::string_view old, bool expires, ItemChange* change) const;
  bool IsLate(const std::vector<IndexChange>& changes) const;
  void AppendEntry(Bytes entry);

  consistent::View* view_;
  ProcedureContext* context_;
  Layout layout_;
  const Schema& schema_;
  Fence& fence_;
  uint64_t appended_ = 0;
};

}  // namespace dynamo::table
