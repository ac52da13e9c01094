// The tail of a shard's journals: the notes that a crash would take from memory (rule J2).
//
// Each batch of the storage has the notes of its objects as one more entry. These entries are never deleted: the
// *generations* of the tail take turns in two halves, and overwrite each other.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "node/service/journal/journal_records.h"

namespace dynamo {

class JournalTail {
 public:
  // The operation that stores these notes, for the batch that is open.
  WriteOp Append(const ShardContext& shard, std::string_view notes);
  // The generation should end, since its notes are in memory, and its entries are read at the next start.
  bool is_long() const { return slots_ >= kSlotsMax || bytes_ >= kBytesMax; }

  // Ends the generation, unless it is empty or the one before it is not closed yet.
  void EndGeneration();
  // A generation has ended, and is not closed.
  bool has_ended() const { return closed_ + 1 < generation_; }
  // Closes that generation, if it is written with the chunks of all its notes. OnClosed follows its success.
  WriteOp CloseOp(const ShardContext& shard) const;
  void OnClosed() { closed_ = generation_ - 1; }

 private:
  static constexpr size_t kSlotsMax = 4096, kBytesMax = 1u << 20;

  uint64_t generation_ = 1, closed_ = 0;
  uint32_t slots_ = 0;  // That this generation has used.
  uint64_t batch_ = 0;  // Of the last of them.
  size_t bytes_ = 0;
};

// Calls `found` for each note of the start `boot` whose generation is not closed. kCorrupt: notes may be missing.
Async<Status> ReadJournalTails(Storage* storage, uint64_t boot, std::function<void(const JournalNote&)> found);

}  // namespace dynamo
