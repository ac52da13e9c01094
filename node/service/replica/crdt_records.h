// How counters and sets are stored.
//
// Counters and small sets are one value in `objects`, with all their elements. Of a larger set, `objects` has only the
// head, and each element is a record in `elements`: adding one costs the same whatever the size of the set. The records
// also have a copy of the head, so that one scan reads a consistent state while others write.
//
// Keys of `elements`: the object's position, a zero byte: the head. The position, a one byte, the element: its dots.
//
// Records without a head may not be all (env/tables_dropped.h): they count only if they are those of the head in
// `objects`.
#pragma once

#include <optional>
#include <vector>

#include "common/base/hash.h"
#include "common/base/result.h"
#include "node/core/crdt/crdt_state.h"
#include "node/env/async/async.h"
#include "node/env/storage.h"
#include "node/service/base/placed_key.h"

namespace dynamo {

struct StoredCrdt {
  CrdtState state;
  bool all = true;       // `state` has all elements, not only those asked for.
  bool records = false;  // The elements are records of their own.
  // Deletes records without a head: `objects` has lost it with a damaged table.
  WriteOps left_over;
};

// Keys in `elements`.
Bytes HeadRecordKey(const PlacedKey& key);
Bytes RecordKey(const PlacedKey& key, std::string_view element);
Bytes EndOfRecords(const Hash128& position);
// All records of the object, from one snapshot; first the head, if there is one.
Async<Result<std::vector<KeyValue>>> ScanRecords(Storage* storage, KeyPtr key);

// Whether the value in `objects` is only the head of a set or of a large Redis key (field_records.h).
bool IsHeadOfRecords(std::string_view stored);

// The whole state, encoded, of a value that IsHeadOfRecords. kCorrupt: the elements are not those of the head, or the
// records have none.
Async<Result<Bytes>> ReadWithRecords(Storage* storage, KeyPtr key);

// Gives the records of `stored`, a value that IsHeadOfRecords, their head again. The caller holds the key's lock, and
// writes the result. kCorrupt: some records are lost. `last_copy`: then the head becomes that of those that are left.
// The first operation writes it to `objects`.
Async<Result<WriteOps>> RepairRecords(Storage* storage, KeyPtr key, Bytes stored, bool last_copy);

// Reads what `stored`, the value in `objects`, stands for; empty: a state of this type without any operation. `only`:
// the elements to read; nullopt: all. The caller holds the key's lock. kInvalidArgument: it has
// another type.
Async<Result<StoredCrdt>> ReadStoredCrdt(Storage* storage, KeyPtr key, Bytes stored, CrdtType type,
                                         std::optional<std::vector<Bytes>> only);

// The elements that Apply needs of a stored state; nullopt: all.
std::optional<std::vector<Bytes>> ElementsToRead(const CrdtOperation& operation);

// Replaces one state by another. `after` has the same elements as `before`, except for those that changed.
WriteOps ReplaceCrdt(const PlacedKey& key, const StoredCrdt& before, const CrdtState& after);

// Deletes the records of a set, or of one that cannot be read.
Async<Result<WriteOps>> RemoveRecords(Storage* storage, Hash128 position);

}  // namespace dynamo
