#include "node/core/redis/hash_and_set_parts.h"

#include <algorithm>

#include "node/core/redis/key_metadata.h"
#include "node/core/version/content_codec.h"

namespace dynamo::redis {
namespace {

constexpr uint8_t kObjectVersion = 1, kHeadVersion = 4, kPatchVersion = 5, kObjectWithRemainsVersion = 6;
constexpr uint8_t kValueSibling = 0, kPlainTombstone = 1;
constexpr size_t kBodyAt = 9;
constexpr size_t kChangeBytesMin = 2, kDotBytesMin = 9;

bool HasVersion(std::string_view encoded, uint8_t version) {
  return !encoded.empty() && static_cast<uint8_t>(encoded.front()) == version;
}

Bytes WithVersion(uint8_t version, std::string_view body) {
  Bytes encoded;
  encoded.reserve(kBodyAt + body.size());
  ByteWriter out(&encoded);
  out.U8(version);
  out.U64(Checksum64(body));
  out.Raw(body);
  return encoded;
}

// An encoded object of one sibling that was written by a Redis command.
struct Frame {
  std::string_view before;  // The value, with its length.
  std::string_view value;
  std::string_view after;
  KeyMetadata metadata;

  Bytes Encode(uint8_t version, std::string_view new_value) const {
    Bytes body;
    body.reserve(before.size() + new_value.size() + after.size() + sizeof(uint64_t));
    ByteWriter out(&body);
    out.Raw(before);
    out.String(new_value);
    out.Raw(after);
    return WithVersion(version, body);
  }
};

void SkipDot(ByteReader& in) {
  in.U64();
  in.Varint();
}

// Reads what is between the checksum and the siblings. 0: the object has a register.
uint64_t ReadSiblingCount(ByteReader& in) {
  if (in.U8() != static_cast<uint8_t>(ConflictPolicy::kSiblings)) return 0;
  for (size_t left = in.Count(kDotBytesMin); left > 0 && in.ok(); --left) SkipDot(in);
  return in.Varint();
}

// Reads on after a sibling's value. nullopt: it is no hash or set.
std::optional<KeyMetadata> ReadMetadataOfFields(ByteReader& in) {
  for (int text = 0; text < 3; ++text) in.String();
  if (in.Varint() != 1 || in.String() != kMetadataName) return std::nullopt;
  std::optional<KeyMetadata> metadata = DecodeMetadata(in.String());
  return in.ok() && metadata && metadata->kind != Kind::kString ? std::move(metadata) : std::nullopt;
}

std::optional<Frame> FrameOf(std::string_view encoded) {
  ByteReader in(encoded);
  const auto rest = [&] { return encoded.substr(encoded.size() - in.remaining()); };
  in.Raw(kBodyAt);
  const std::string_view body = rest();
  if (ReadSiblingCount(in) != 1) return std::nullopt;
  SkipDot(in);
  if (in.U8() != kValueSibling) return std::nullopt;
  in.Varint();
  Frame frame;
  frame.before = body.substr(0, body.size() - in.remaining());
  frame.value = in.String();
  frame.after = rest();
  std::optional<KeyMetadata> metadata = ReadMetadataOfFields(in);
  const auto same_writer = [](const Stamp& a, const Stamp& b) { return a.writer >= b.writer; };
  if (!metadata || std::ranges::adjacent_find(metadata->seen, same_writer) != metadata->seen.end()) return std::nullopt;
  frame.metadata = std::move(*metadata);
  return frame;
}

std::optional<Frame> FrameOfLarge(std::string_view object, FieldsSummary* summary) {
  if (!HasVersion(object, kObjectVersion) || object.size() <= kFieldsOfOneValueMax) return std::nullopt;
  std::optional<Frame> frame = FrameOf(object);
  const auto add = [&](std::string_view name, std::string_view value, const Stamp& written) {
    summary->Add(name, value, written);
  };
  if (!frame || !VisitFields(frame->value, frame->metadata.seen, add) || !IsLarge(*summary)) return std::nullopt;
  return frame;
}

auto NoHead() { return Fail(Errc::kCorrupt, "decode object: no head of a hash or set"); }

Result<Bytes> Join(std::string_view head, const Records& records, bool all) {
  const std::optional<Frame> frame = IsHead(head) ? FrameOf(head) : std::nullopt;
  if (!frame) return NoHead();
  Bytes value;
  ByteWriter out(&value);
  out.Varint(records.size());
  FieldsSummary summary;
  const std::vector<Stamp>& seen = frame->metadata.seen;
  for (const auto& [name, record] : records) {
    ByteReader in(record);
    const ActorId writer{in.U64()};
    const Stamp written{in.Varint(), writer};
    const std::string_view text = in.Raw(in.remaining());
    const auto place = std::ranges::lower_bound(seen, writer, {}, &Stamp::writer);
    if (!in.ok() || place == seen.end() || place->writer != writer) {
      return Fail(Errc::kCorrupt, "a field of a hash or set is malformed");
    }
    summary.Add(name, text, written);
    out.String(name);
    out.String(text);
    out.Varint(static_cast<uint64_t>(place - seen.begin()));
    out.Varint(written.time);
  }
  if (all && EncodeSummary(summary) != frame->value) {
    return Fail(Errc::kCorrupt, "the fields of a hash or set are not those of its head");
  }
  return frame->Encode(kObjectVersion, value);
}

}  // namespace

bool IsLarge(const FieldsSummary& fields) {
  return fields.count > kFieldsOfOneValueMax || fields.bytes > kBytesOfOneValueMax;
}

bool IsHead(std::string_view encoded) { return HasVersion(encoded, kHeadVersion); }
bool IsPatch(std::string_view encoded) { return HasVersion(encoded, kPatchVersion); }

std::optional<Bytes> HeadOf(std::string_view object) {
  FieldsSummary summary;
  const std::optional<Frame> frame = FrameOfLarge(object, &summary);
  return frame ? std::optional(frame->Encode(kHeadVersion, EncodeSummary(summary))) : std::nullopt;
}

bool HasLargeSiblings(std::string_view object) {
  if (object.size() <= kBytesOfOneValueMax) return false;
  if (!HasVersion(object, kObjectVersion) && !HasVersion(object, kObjectWithRemainsVersion)) return false;
  ByteReader in(object.substr(kBodyAt));
  const uint64_t siblings = ReadSiblingCount(in);
  for (uint64_t at = 0; siblings > 1 && at < siblings && in.ok(); ++at) {
    SkipDot(in);
    const uint8_t kind = in.U8();
    in.Varint();
    if (kind == kPlainTombstone) continue;
    ByteReader content = in;
    if (kind == kValueSibling && content.String().size() > kBytesOfOneValueMax && ReadMetadataOfFields(content))
      return true;
    SkipContent(in);
  }
  return false;
}

Bytes EncodeHead(const Object& head) {
  Bytes encoded = EncodeObject(head);
  encoded.front() = static_cast<char>(kHeadVersion);
  return encoded;
}

Result<Object> DecodeHead(std::string_view encoded) {
  if (!IsHead(encoded)) return NoHead();
  Bytes object(encoded);
  object.front() = static_cast<char>(kObjectVersion);
  Result<Object> head = DecodeObject(object);
  if (head && !SummaryOf(*head)) return NoHead();
  return head;
}

Result<Object> DecodeStored(std::string_view encoded) {
  return IsHead(encoded) ? DecodeHead(encoded) : DecodeObject(encoded);
}

std::optional<FieldsSummary> SummaryOf(const Object& head) {
  if (head.siblings.size() != 1) return std::nullopt;
  ByteReader in(head.siblings.front().content.value);
  FieldsSummary summary;
  summary.count = in.Varint();
  summary.bytes = in.Varint();
  summary.sum = in.Hash();
  return in.at_end() ? std::optional(summary) : std::nullopt;
}

std::optional<FieldsSummary> SummaryOfStored(std::string_view encoded) {
  const Result<Object> head = DecodeHead(encoded);
  return head ? SummaryOf(*head) : std::nullopt;
}

Bytes EncodeSummary(const FieldsSummary& summary) {
  Bytes encoded;
  ByteWriter out(&encoded);
  out.Varint(summary.count);
  out.Varint(summary.bytes);
  out.Hash(summary.sum);
  return encoded;
}

// ---- Records

Bytes EncodeRecord(const Field& field) {
  Bytes record;
  ByteWriter out(&record);
  out.U64(field.written.writer.value);
  out.Varint(field.written.time);
  out.Raw(field.value);
  return record;
}

Result<Field> DecodeRecord(std::string_view record) {
  ByteReader in(record);
  Field field;
  field.written.writer = {in.U64()};
  field.written.time = in.Varint();
  field.value = in.Raw(in.remaining());
  if (!in.ok()) return Fail(Errc::kCorrupt, "a field of a hash or set is malformed");
  return field;
}

std::vector<std::pair<Bytes, Bytes>> RecordsOf(std::string_view object) {
  std::vector<std::pair<Bytes, Bytes>> records;
  const std::optional<Frame> frame = FrameOf(object);
  if (!frame) return records;
  VisitFields(frame->value, frame->metadata.seen,
              [&](std::string_view name, std::string_view value, const Stamp& written) {
                records.emplace_back(name, EncodeRecord({written, Bytes(value)}));
              });
  return records;
}

Result<Bytes> Assemble(std::string_view head, const Records& records) { return Join(head, records, /*all=*/true); }

Result<Bytes> AssembleRest(std::string_view head, const Records& records) { return Join(head, records, /*all=*/false); }

// ---- Patches

std::vector<RecordChange> ChangesBetween(const Fields& before, const Fields& after) {
  std::vector<RecordChange> changes;
  for (const auto& [name, field] : after) {
    const auto had = before.find(name);
    if (had == before.end() || had->second != field) changes.push_back({name, EncodeRecord(field)});
  }
  for (const auto& [name, field] : before) {
    if (!after.contains(name)) changes.push_back({name, std::nullopt});
  }
  return changes;
}

bool Append(Patch next, Patch* patch) {
  if (next.before != DigestOfObject(patch->head)) return false;
  patch->head = std::move(next.head);
  std::ranges::move(next.changes, std::back_inserter(patch->changes));
  return true;
}

Bytes EncodePatch(const Patch& patch) {
  Bytes body;
  ByteWriter out(&body);
  out.Hash(patch.before);
  out.String(patch.head);
  out.Varint(patch.changes.size());
  for (const RecordChange& change : patch.changes) {
    out.String(change.name);
    out.U8(change.record ? 1 : 0);
    if (change.record) out.String(*change.record);
  }
  return WithVersion(kPatchVersion, body);
}

Result<Patch> DecodePatch(std::string_view encoded) {
  ByteReader in(encoded);
  Patch patch;
  const bool is_patch = in.U8() == kPatchVersion;
  const uint64_t checksum = in.U64();
  const bool intact = is_patch && in.ok() && checksum == Checksum64(encoded.substr(kBodyAt));
  patch.before = in.Hash();
  patch.head = in.String();
  for (size_t left = in.Count(kChangeBytesMin); left > 0 && in.ok(); --left) {
    RecordChange change{Bytes(in.String()), std::nullopt};
    const uint8_t present = in.U8();
    if (present > 1) in.Invalidate();
    if (present == 1) change.record = in.String();
    patch.changes.push_back(std::move(change));
  }
  if (!intact || !in.at_end() || !IsHead(patch.head)) return Fail(Errc::kCorrupt, "decode patch: malformed");
  return patch;
}

}  // namespace dynamo::redis
