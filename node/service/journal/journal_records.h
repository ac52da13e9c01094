// What the journals store, and under which keys.
//
//   S partition                  the JournalState
//   C partition time             a JournalChunk
//   R partition Reapable time    a page of a reap list: names of objects
//   T shard half slot            a part of a shard's tail: the notes of one batch
//   T shard 0                    the last generation of that tail whose notes are all in chunks
//
// All are in ColumnFamily::kNames, above every key index.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "node/core/antientropy/journal_format.h"
#include "node/env/storage.h"
#include "node/service/records/key_properties.h"

namespace dynamo {

inline constexpr char kAboveKeyIndexes = '\xff';

enum class JournalRecord : char { kState = 'S', kChunk = 'C', kReapList = 'R', kTail = 'T' };
Bytes JournalPrefix(JournalRecord kind);
// `number`: of the partition, or for a tail of the shard.
Bytes JournalKey(JournalRecord kind, uint32_t number);
uint32_t NumberInJournalKey(std::string_view key);
Bytes ChunkKey(PartitionId partition, uint64_t time);
Bytes ReapListKey(PartitionId partition, Reapable list, uint64_t time);
// A nearly full disk takes these, because deletes need them.
WriteOp JournalPut(Bytes key, Bytes value);
WriteOp JournalDelete(Bytes key);

// One write of an object, on its way into the journal of its partition.
struct JournalNote {
  PartitionId partition = 0;
  Reapable reapable = Reapable::kNo;
  uint64_t object_bytes = 0;
  JournalEntry entry;
};
void AppendNote(const JournalNote& note, Bytes* notes);
JournalNote ReadNote(ByteReader& in);

// The names of a page of a reap list. kCorrupt: malformed.
Result<std::vector<JournalEntry>> ReadReapPage(std::string_view page);

// The state of a partition of which nothing is known in this life. `earlier`: of another life, or empty.
JournalState FirstJournalState(const JournalState& earlier, uint64_t life, uint64_t now, uint64_t origin);

// The notes of one partition that are in no chunk yet.
class OpenNotes {
 public:
  void Add(const JournalNote& note, uint64_t now);
  void List(std::string_view name, Reapable list);
  void DropEntries() { pieces_.clear(); }
  const StoredTypes& types() const { return types_; }
  bool has_listed() const { return !listed_[0].empty() || !listed_[1].empty(); }

  // Makes chunks and pages of reap lists of all notes, and moves the head. `next_time` returns ascending times.
  void Close(PartitionId partition, const std::function<uint64_t()>& next_time, JournalState* state, WriteOps* ops);

 private:
  struct Piece {
    uint64_t began = 0, ended = 0, object_bytes = 0;
    Bytes entries = {};
  };

  std::vector<Piece> pieces_;
  StoredTypes types_;
  std::array<std::vector<Bytes>, 2> listed_;  // For Reapable::kNow and kWhenOld.
};

}  // namespace dynamo
