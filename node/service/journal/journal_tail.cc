#include "node/service/journal/journal_tail.h"

#include <map>
#include <utility>

#include "common/base/prefix.h"
#include "node/service/base/range_scan.h"

namespace dynamo {
namespace {

// Sorts before both halves, so that one scan meets it before the notes.
constexpr char kClosedMark = 0;

// The value of a slot is a list of pieces. Each begins with the start and the generation, as the closed mark does.
Bytes StampOfTail(const ShardContext& shard, uint64_t generation) {
  Bytes stamp;
  ByteWriter out(&stamp);
  out.Varint(shard.config->boot_number);
  out.Varint(generation);
  return stamp;
}

// False: malformed.
bool ReadSlotOfTail(std::string_view slot, uint64_t boot, uint64_t closed,
                    const std::function<void(const JournalNote&)>& found) {
  ByteReader pieces(slot);
  while (pieces.remaining() > 0) {
    const bool is_of_boot = pieces.Varint() == boot, is_open = pieces.Varint() > closed;
    ByteReader notes(pieces.String());
    while (is_of_boot && is_open && notes.remaining() > 0) {
      const JournalNote note = ReadNote(notes);
      if (!notes.ok()) return false;
      found(note);
    }
  }
  return pieces.ok();
}

}  // namespace

WriteOp JournalTail::Append(const ShardContext& shard, std::string_view notes) {
  const uint64_t batch = shard.env.storage->open_batch();
  if (std::exchange(batch_, batch) != batch || slots_ == 0) ++slots_;
  bytes_ += notes.size();
  WriteOp op = JournalPut(JournalKey(JournalRecord::kTail, shard.env.link->self()), StampOfTail(shard, generation_));
  op.kind = WriteOp::Kind::kAppend;
  ByteWriter key(&op.key);
  key.U8(static_cast<uint8_t>(1 + generation_ % 2));
  key.U32(slots_);
  ByteWriter(&op.value).String(notes);
  return op;
}

void JournalTail::EndGeneration() {
  if (slots_ == 0 || has_ended()) return;
  ++generation_;
  slots_ = 0;
  bytes_ = 0;
}

WriteOp JournalTail::CloseOp(const ShardContext& shard) const {
  return JournalPut(JournalKey(JournalRecord::kTail, shard.env.link->self()) + kClosedMark,
                    StampOfTail(shard, generation_ - 1));
}

Async<Status> ReadJournalTails(Storage* storage, uint64_t boot, std::function<void(const JournalNote&)> found) {
  constexpr size_t kSlotsPerPage = 4096, kPageBytes = 1u << 20;
  const Bytes prefix = JournalPrefix(JournalRecord::kTail);
  std::map<ShardIndex, uint64_t> closed;
  for (Bytes begin = prefix;;) {
    const auto page =
        co_await storage->Scan(ColumnFamily::kNames, begin, EndOfPrefix(prefix), kSlotsPerPage, kPageBytes);
    if (!page) co_return Fail(page.error());
    for (const auto& [key, value] : *page) {
      const ShardIndex shard = NumberInJournalKey(key);
      if (key == JournalKey(JournalRecord::kTail, shard) + kClosedMark) {
        ByteReader mark(value);
        if (mark.Varint() == boot) closed[shard] = mark.Varint();
      } else if (!ReadSlotOfTail(value, boot, closed[shard], found)) {
        co_return Fail(Errc::kCorrupt, "the tail of a journal is malformed");
      }
    }
    if (!IsFull(*page, kSlotsPerPage, kPageBytes)) co_return Status{};
    begin = page->back().key + '\0';
  }
}

}  // namespace dynamo
