#include "node/core/antientropy/journal_format.h"

namespace dynamo {
namespace {

constexpr uint8_t kJournalFormat = 1;

auto MalformedJournal() { return Fail(Errc::kCorrupt, "a journal is malformed, or of a later release"); }

void WritePosition(const JournalPosition& position, ByteWriter& out) {
  out.U64(position.time);
  out.U64(position.checksum);
}

JournalPosition ReadPosition(ByteReader& in) { return {in.U64(), in.U64()}; }

void WriteCursor(const JournalCursor& cursor, ByteWriter& out) {
  WritePosition(cursor.position, out);
  out.Varint(cursor.owed.lasts().size());
  for (const auto& [first, last] : cursor.owed.lasts()) out.Hash({first, last});
  out.Varint(cursor.excluded.size());
  for (const std::string& type : cursor.excluded) out.String(type);
}

JournalCursor ReadCursor(ByteReader& in) {
  JournalCursor cursor;
  cursor.position = ReadPosition(in);
  for (size_t left = in.Count(kHash128Bytes); left > 0; --left) {
    const Span span{in.U64(), in.U64()};
    span.first <= span.last ? cursor.owed.Add(span) : in.Invalidate();
  }
  for (size_t left = in.Count(1); left > 0; --left) cursor.excluded.emplace(in.String());
  return cursor;
}

}  // namespace

void AppendEntry(const JournalEntry& entry, Bytes* entries) {
  ByteWriter out(entries);
  out.String(entry.name);
  out.U64(entry.digest);
}

JournalEntry ReadEntry(ByteReader& in) { return {in.String(), in.U64()}; }

Result<std::vector<JournalEntry>> ReadEntries(std::string_view entries) {
  std::vector<JournalEntry> all;
  ByteReader in(entries);
  while (in.remaining() > 0) all.push_back(ReadEntry(in));
  if (!in.ok()) return MalformedJournal();
  return all;
}

Bytes EncodeChunk(const JournalChunk& chunk) {
  Bytes encoded;
  ByteWriter out(&encoded);
  out.U8(kJournalFormat);
  out.U64(chunk.origin);
  WritePosition(chunk.previous, out);
  for (const uint64_t number : {chunk.began, chunk.time, chunk.object_bytes}) out.Varint(number);
  out.Raw(chunk.entries);
  return encoded;
}

Result<JournalChunk> DecodeChunk(std::string_view encoded) {
  ByteReader in(encoded);
  if (in.U8() != kJournalFormat) return MalformedJournal();
  const JournalChunk chunk{in.U64(),    ReadPosition(in),       in.Varint(),        in.Varint(),
                           in.Varint(), in.Raw(in.remaining()), Checksum64(encoded)};
  if (!in.ok() || chunk.time <= chunk.previous.time) return MalformedJournal();
  return chunk;
}

Bytes EncodeJournalState(const JournalState& state) {
  Bytes encoded;
  ByteWriter out(&encoded);
  out.U8(kJournalFormat);
  WritePosition(state.head, out);
  for (const uint64_t number : {state.life, state.origin, state.trimmed, state.chunk_bytes, state.object_bytes,
                                state.rescanned, state.listed, state.last_listed, state.receipts_listed_at})
    out.Varint(number);
  out.U8(state.listed_for.has_value());
  if (state.listed_for) out.Varint(*state.listed_for);
  out.Varint(state.cursors.size());
  for (const auto& [owner, cursor] : state.cursors) {
    out.U64(owner.value);
    WriteCursor(cursor, out);
  }
  out.Varint(state.site_cursors.size());
  for (const auto& [name, cursor] : state.site_cursors) {
    out.String(name.first);
    out.String(name.second);
    WritePosition(cursor.position, out);
    for (const uint64_t number : {cursor.premises, cursor.lineage, cursor.since}) out.U64(number);
  }
  out.U8(state.types.has_value());
  if (!state.types) return encoded;
  out.Varint(state.types->size());
  for (const std::string& type : *state.types) out.String(type);
  return encoded;
}

Result<JournalState> DecodeJournalState(std::string_view encoded) {
  ByteReader in(encoded);
  if (in.U8() != kJournalFormat) return MalformedJournal();
  JournalState state;
  state.head = ReadPosition(in);
  for (uint64_t* number : {&state.life, &state.origin, &state.trimmed, &state.chunk_bytes, &state.object_bytes,
                           &state.rescanned, &state.listed, &state.last_listed, &state.receipts_listed_at})
    *number = in.Varint();
  if (in.U8() != 0) state.listed_for = in.Varint();
  for (size_t left = in.Count(kHash128Bytes); left > 0; --left) {
    const NodeId owner{in.U64()};
    state.cursors[owner] = ReadCursor(in);
  }
  for (size_t left = in.Count(kHash128Bytes); left > 0; --left) {
    const std::pair<std::string, std::string> name{in.String(), in.String()};
    state.site_cursors[name] = {ReadPosition(in), in.U64(), in.U64(), in.U64()};
  }
  if (in.U8() != 0) state.types.emplace();
  for (size_t left = state.types ? in.Count(1) : 0; left > 0; --left) state.types->emplace(in.String());
  if (!in.at_end()) return MalformedJournal();
  return state;
}

}  // namespace dynamo
