// How counters and sets are stored: counters and small sets as one value, larger sets as records (records.h).
#pragma once

#include <optional>
#include <vector>

#include "node/core/crdt/crdt_state.h"
#include "node/service/records/records.h"

namespace dynamo {

struct StoredCrdt {
  CrdtState state;
  bool all = true;       // `state` has all elements, not only those asked for.
  bool records = false;  // The elements are records of their own.
  // Deletes records without a head: `objects` has lost it with a damaged table.
  WriteOps left_over;
};

// As ReadWithRecords and RepairRecords.
Result<Bytes> WholeSetOf(const std::vector<KeyValue>& records, const PlacedKey& key);
Result<WriteOps> RepairElements(const std::vector<KeyValue>& records, const PlacedKey& key, const Bytes& stored,
                                bool last_copy);

// Reads what `stored`, the value in `objects`, stands for; empty: a state of this type without any operation. `only`:
// the elements to read; nullopt: all. The caller holds the key's lock. kInvalidArgument: it has
// another type.
Async<Result<StoredCrdt>> ReadStoredCrdt(Storage* storage, KeyPtr key, Bytes stored, CrdtType type,
                                         std::optional<std::vector<Bytes>> only);

// The elements that Apply needs of a stored state; nullopt: all.
std::optional<std::vector<Bytes>> ElementsToRead(const CrdtOperation& operation);

// Replaces one state by another. `after` has the same elements as `before`, except for those that changed.
WriteOps ReplaceCrdt(const PlacedKey& key, const StoredCrdt& before, const CrdtState& after);

}  // namespace dynamo
