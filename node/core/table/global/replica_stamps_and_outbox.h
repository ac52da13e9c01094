// The replica's record during one call: stamps the changes of items, and keeps their delete markers and the outbox.
#pragma once

#include "node/core/table/item_change.h"
#include "node/core/table/procedures.h"
#include "node/core/table/replica_record.h"

namespace dynamo::table {

// Whether clients may use a replica. kNotFound: it is being created or deleted. kUnavailable: it is stale.
Status CheckServes(ReplicaPhase phase);

// `item`: the place of an item among the keys of the call.
class OwnReplica {
 public:
  enum class Origin : uint8_t { kHere, kOtherSite };

  // Both outlive it.
  OwnReplica(consistent::View* view, ProcedureContext* context) : view_(view), context_(context) {}

  // Precedes all other calls. kCorrupt: the call does not name the record, or the record is malformed.
  Status Read(ReplicaId id);
  // Writes the record if the call has changed it.
  void Save();

  // The place of the record among the keys.
  size_t key() const { return key_; }
  // nullopt: the partition has not begun to exchange.
  std::optional<ReplicaRecord>& record() { return record_; }
  bool IsStale(const ReplicaTerms& terms) const;

  // Of the item or its delete marker. nullopt: there is neither. kCorrupt: malformed.
  Result<std::optional<ItemVersion>> StampOf(size_t item) const;
  // Rules G1 and G4.
  Result<Replicated> StampOfWrite(const ReplicaTerms& terms, size_t item, bool expires) const;
  // The caller stores the change, which is replicated.
  void OnChange(const ItemChange& change, Origin origin);

 private:
  void AddToOutbox(const ItemChange& change);

  consistent::View* view_;
  ProcedureContext* context_;
  ReplicaId id_ = 0;
  size_t key_ = 0;
  std::optional<ReplicaRecord> record_;
};

}  // namespace dynamo::table
