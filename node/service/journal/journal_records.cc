#include "node/service/journal/journal_records.h"

#include <algorithm>
#include <utility>

namespace dynamo {
namespace {

constexpr size_t kJournalChunkBytes = 64u << 10, kReapPageBytes = 8u << 10;
constexpr uint8_t kReapPageFormat = 1;

size_t IndexOfList(Reapable list) { return list == Reapable::kNow ? 0 : 1; }

}  // namespace

Bytes JournalPrefix(JournalRecord kind) { return {kAboveKeyIndexes, static_cast<char>(kind)}; }

Bytes JournalKey(JournalRecord kind, uint32_t number) {
  Bytes key = JournalPrefix(kind);
  ByteWriter(&key).U32(number);
  return key;
}

uint32_t NumberInJournalKey(std::string_view key) {
  return ByteReader(key.substr(JournalPrefix(JournalRecord::kState).size())).U32();
}

Bytes ChunkKey(PartitionId partition, uint64_t time) {
  Bytes key = JournalKey(JournalRecord::kChunk, partition);
  ByteWriter(&key).U64(time);
  return key;
}

Bytes ReapListKey(PartitionId partition, Reapable list, uint64_t time) {
  Bytes key = JournalKey(JournalRecord::kReapList, partition) + static_cast<char>(list);
  ByteWriter(&key).U64(time);
  return key;
}

WriteOp JournalPut(Bytes key, Bytes value) {
  return {WriteOp::Kind::kPut, ColumnFamily::kNames, std::move(key), std::move(value), /*uses_reserve=*/true};
}

WriteOp JournalDelete(Bytes key) { return {WriteOp::Kind::kDelete, ColumnFamily::kNames, std::move(key), {}}; }

void AppendNote(const JournalNote& note, Bytes* notes) {
  ByteWriter out(notes);
  out.Varint(note.partition);
  out.U8(static_cast<uint8_t>(note.reapable));
  out.Varint(note.object_bytes);
  AppendEntry(note.entry, notes);
}

JournalNote ReadNote(ByteReader& in) {
  const JournalNote note{static_cast<PartitionId>(in.Varint()), Reapable{in.U8()}, in.Varint(), ReadEntry(in)};
  if (note.partition >= kPartitionsMax || note.reapable > Reapable::kWhenOld) in.Invalidate();
  return note;
}

Result<std::vector<JournalEntry>> ReadReapPage(std::string_view page) {
  ByteReader in(page);
  if (in.U8() != kReapPageFormat) in.Invalidate();
  std::vector<JournalEntry> names;
  while (in.remaining() > 0) names.push_back({in.String()});
  if (!in.ok()) return Fail(Errc::kCorrupt, "a reap list is malformed, or of a later release");
  return names;
}

JournalState FirstJournalState(const JournalState& earlier, uint64_t life, uint64_t now, uint64_t origin) {
  // Only a volume that has always had journals is known to hold nothing that they have not seen.
  const bool is_new = life == 1 && earlier.life == 0;
  JournalState state;
  state.life = life;
  state.origin = origin;
  state.head = {std::max(now, earlier.head.time + 1), origin};
  state.chunk_bytes = earlier.chunk_bytes;
  state.listed = earlier.listed;
  state.last_listed = earlier.last_listed;
  if (is_new) state.rescanned = now;
  if (is_new) state.listed_for = 0;
  if (is_new) state.types.emplace();
  return state;
}

void OpenNotes::Add(const JournalNote& note, uint64_t now) {
  if (pieces_.empty() || pieces_.back().entries.size() >= kJournalChunkBytes) pieces_.push_back({now});
  Piece& piece = pieces_.back();
  piece.ended = now;
  piece.object_bytes += note.object_bytes;
  AppendEntry(note.entry, &piece.entries);
  if (const std::string_view type = TypeOfName(note.entry.name); !types_.contains(type)) types_.emplace(type);
  if (note.reapable != Reapable::kNo) List(note.entry.name, note.reapable);
}

void OpenNotes::List(std::string_view name, Reapable list) { listed_[IndexOfList(list)].emplace_back(name); }

void OpenNotes::Close(PartitionId partition, const std::function<uint64_t()>& next_time, JournalState* state,
                      WriteOps* ops) {
  if (state->types) state->types->merge(types_);
  types_.clear();
  for (const Piece& piece : std::exchange(pieces_, {})) {
    const uint64_t time = std::max(piece.ended, state->head.time + 1);
    Bytes chunk = EncodeChunk({state->origin, state->head, piece.began, time, piece.object_bytes, piece.entries});
    state->head = {time, Checksum64(chunk)};
    state->chunk_bytes += chunk.size();
    state->object_bytes += piece.object_bytes;
    ops->push_back(JournalPut(ChunkKey(partition, time), std::move(chunk)));
  }
  for (const Reapable list : {Reapable::kNow, Reapable::kWhenOld}) {
    std::vector<Bytes> names = std::exchange(listed_[IndexOfList(list)], {});
    std::ranges::sort(names);
    names.erase(std::ranges::unique(names).begin(), names.end());
    state->listed += names.size();
    for (auto name = names.begin(); name != names.end();) {
      Bytes page(1, kReapPageFormat);
      while (name != names.end() && page.size() < kReapPageBytes) ByteWriter(&page).String(*name++);
      state->last_listed = next_time();
      ops->push_back(JournalPut(ReapListKey(partition, list, state->last_listed), std::move(page)));
    }
  }
}

}  // namespace dynamo
