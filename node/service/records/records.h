// How large values are stored: `objects` has only the head, and each element of a set, or field of a hash, is a record
// in `elements`. So a change of one element costs the same whatever the size of the value. The records also have a copy
// of the head, so that one scan reads a consistent state while others write.
//
// Keys of `elements`: the value's position and a zero byte for the head; the position, a one byte and the name for an
// element. Records without a head may be incomplete (env/sst_files_dropped.h): they count only if they match the head
// in `objects`.
#pragma once

#include <vector>

#include "node/core/values/encoded_value.h"
#include "node/env/storage.h"
#include "node/env/transport.h"
#include "node/service/base/placed_key.h"

namespace dynamo {

// Keys in `elements`.
Bytes HeadRecordKey(const PlacedKey& key);
Bytes RecordKey(const PlacedKey& key, std::string_view element);
Bytes EndOfRecords(const Hash128& position);

WriteOp PutObject(const PlacedKey& key, Bytes value);
WriteOp PutRecord(Bytes key, Bytes value);
WriteOp DeleteRecord(Bytes key);

// All records of the value, from one snapshot; first the head, if there is one.
Async<Result<std::vector<KeyValue>>> ScanRecords(Storage* storage, KeyPtr key);
// The whole state of a value that IsHeadOfRecords. kCorrupt: the records have no head, or do not match it.
Async<Result<Bytes>> ReadWithRecords(Storage* storage, KeyPtr key);
// Whether the records have a copy of this head.
Async<Result<bool>> HasRecordsOf(Storage* storage, KeyPtr key, Bytes head);

// A value that merges by version, divided for storage.
struct HeadAndRecords {
  SharedBytes stored;  // For `objects`: the whole value, or its head.
  WriteOps records;    // Sorted. The key may have other records.
};
HeadAndRecords SplitForStorage(const PlacedKey& key, SharedBytes object);
struct StoredPatch {
  Hash128 before;  // The digest of the state to which the patch applies.
  Object head;
  HeadAndRecords parts;
};
Result<StoredPatch> DecodeStoredPatch(const PlacedKey& key, std::string_view encoded);

// ---- The caller of these functions holds the key's lock until it has written the result.

// Leaves exactly these records, whatever records the key has.
Async<Result<WriteOps>> ReplaceRecords(Storage* storage, KeyPtr key, WriteOps records);
Async<Result<WriteOps>> RemoveRecords(Storage* storage, Hash128 position);
// Gives the records their copy of the head `stored` again. The first operation writes `objects`. kCorrupt: some records
// are lost. With `last_copy` the head then becomes that of the remaining records.
Async<Result<WriteOps>> RepairRecords(Storage* storage, KeyPtr key, Bytes stored, bool last_copy);

// For values that merge by content.
struct PreparedWrite {
  WriteOps ops;  // Empty: nothing changes.
  ValuePresence change;
};
// `stored`: what `objects` has. `incoming`: a state or an operation.
Async<Result<PreparedWrite>> PrepareMergeByContent(Storage* storage, KeyPtr key, Bytes stored, Bytes incoming);
// Replaces a value that cannot be read.
Async<Result<PreparedWrite>> PrepareOverwrite(Storage* storage, KeyPtr key, Bytes whole);

}  // namespace dynamo
