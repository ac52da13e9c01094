// The encoding of objects. See object.h for its layout.
#include <algorithm>
#include <functional>
#include <utility>

#include "common/base/hash.h"
#include "node/core/version/content_codec.h"
#include "node/core/version/object.h"

namespace dynamo {
namespace {

// Version bytes.
constexpr uint8_t kOneHalf = 1;  // Siblings or a register.
constexpr uint8_t kBothHalves = 2;
// The same, if a tombstone has content.
constexpr uint8_t kOneHalfWithRemains = 6, kBothHalvesWithRemains = 7;
// What a sibling is.
constexpr uint8_t kValueSibling = 0, kPlainTombstone = 1, kTombstoneWithContent = 2;
constexpr size_t kChecksumAt = 1;
constexpr size_t kBodyAt = 9;
constexpr size_t kSiblingBytesMin = 11;    // Actor, counter, tombstone flag, time.
constexpr size_t kNeverWrittenBytes = 12;  // The encodings of all other objects are longer.
constexpr size_t kDescriptionBytes = 256;  // An estimate, to allocate only once.

// A sibling inside an encoding. `rest` is everything after the dot.
struct SiblingView {
  Dot dot;
  bool tombstone = false;
  bool remains = false;  // A tombstone with content.
  std::string_view rest;
};

// A complete, validated encoding, with the values still in place.
struct ObjectView {
  ObjectHeader header;
  std::vector<SiblingView> siblings;
};

bool HasRemains(const Sibling& sibling) { return sibling.tombstone && sibling.content != Content(); }

void WriteSibling(const Sibling& sibling, ByteWriter& out) {
  out.U64(sibling.dot.actor.value);
  out.Varint(sibling.dot.counter);
  const uint8_t kind = !sibling.tombstone    ? kValueSibling
                       : HasRemains(sibling) ? kTombstoneWithContent
                                             : kPlainTombstone;
  out.U8(kind);
  out.Varint(sibling.last_modified_us);
  if (kind != kPlainTombstone) WriteContent(sibling.content, out);
}

Content ReadContentWithoutValue(ByteReader& in, std::string_view encoded) {
  in.String();
  Bytes content;
  ByteWriter(&content).String("");
  content.append(encoded.substr(encoded.size() - in.remaining()));
  ByteReader rest(content);
  return ReadContent(rest);
}

enum class SiblingValues : uint8_t { kCopied, kLeftOut };

Sibling ReadSibling(const SiblingView& view, SiblingValues values) {
  ByteReader in(view.rest);
  Sibling sibling;
  sibling.dot = view.dot;
  sibling.tombstone = in.U8() != kValueSibling;
  sibling.last_modified_us = in.Varint();
  if (view.tombstone && !view.remains) return sibling;
  sibling.content = values == SiblingValues::kCopied ? ReadContent(in) : ReadContentWithoutValue(in, view.rest);
  return sibling;
}

SiblingView ViewSibling(ByteReader& in, std::string_view encoded) {
  SiblingView view;
  view.dot = {{in.U64()}, in.Varint()};
  const size_t begin = encoded.size() - in.remaining();
  const uint8_t kind = in.U8();
  view.tombstone = kind != kValueSibling;
  view.remains = kind == kTombstoneWithContent;
  in.Varint();
  if (kind > kTombstoneWithContent || (view.remains && ReadContent(in) == Content())) in.Invalidate();
  if (kind == kValueSibling) SkipContent(in);
  if (in.ok()) view.rest = encoded.substr(begin, encoded.size() - in.remaining() - begin);
  return view;
}

// Checks the invariants of Object that the format does not ensure.
bool Holds(const ObjectView& view) {
  const auto& siblings = view.siblings;
  const VersionVector& vclock = view.header.vclock;
  const uint64_t timestamp = view.header.timestamp;
  const auto register_values =
      std::ranges::count_if(siblings, [&vclock](const Dot& dot) { return !vclock.Covers(dot); }, &SiblingView::dot);
  if (register_values > (timestamp == 0 ? 0 : 1)) return false;
  // Only a sibling replaces the value of a register.
  if (timestamp != 0 && register_values == 0 && vclock.empty()) return false;
  const auto in_order = [](const SiblingView& a, const SiblingView& b) { return a.dot < b.dot; };
  return timestamp <= kCounterMax && std::ranges::all_of(siblings, IsAssigned, &SiblingView::dot) &&
         std::ranges::adjacent_find(siblings, std::not_fn(in_order)) == siblings.end();
}

// The fields before the siblings.
ObjectHeader ReadHeader(bool both_halves, ByteReader& in) {
  const auto half = both_halves ? ConflictPolicy() : static_cast<ConflictPolicy>(in.U8());
  const bool has_vclock = both_halves || half == ConflictPolicy::kSiblings;
  const bool has_register = both_halves || half == ConflictPolicy::kLastWriterWins;
  ObjectHeader header;
  if (has_vclock) header.vclock = VersionVector::DecodeFrom(in);
  if (has_register) header.timestamp = in.Varint();
  if (!has_vclock && !has_register) in.Invalidate();
  // Half of an object that is empty is left out.
  if ((has_register && header.timestamp == 0) || (both_halves && header.vclock.empty())) in.Invalidate();
  return header;
}

Result<ObjectView> View(std::string_view encoded) {
  ByteReader in(encoded);
  const uint8_t version = in.U8();
  const bool remains = version == kOneHalfWithRemains || version == kBothHalvesWithRemains;
  if (version != kOneHalf && version != kBothHalves && !remains)
    return Fail(Errc::kCorrupt, "decode object: unknown version");
  if (in.U64() != Checksum64(encoded.substr(std::min(kBodyAt, encoded.size())))) {
    return Fail(Errc::kCorrupt, "decode object: wrong checksum");
  }
  ObjectView view;
  view.header = ReadHeader(version == kBothHalves || version == kBothHalvesWithRemains, in);
  const size_t count = in.Count(kSiblingBytesMin);
  view.siblings.reserve(count);
  for (size_t i = 0; i < count && in.ok(); ++i) view.siblings.push_back(ViewSibling(in, encoded));
  if (!in.at_end() || !Holds(view) || remains != std::ranges::any_of(view.siblings, &SiblingView::remains))
    return Fail(Errc::kCorrupt, "decode object: malformed");
  for (const SiblingView& sibling : view.siblings) {
    if (!view.header.vclock.Covers(sibling.dot)) view.header.lww_dot = sibling.dot;
    if (!sibling.tombstone) view.header.has_value = true;
  }
  return view;
}

template <SiblingValues kValues = SiblingValues::kCopied>
Object Materialize(ObjectView view) {
  Object object;
  object.vclock = std::move(view.header.vclock);
  object.timestamp = view.header.timestamp;
  object.siblings.reserve(view.siblings.size());
  for (const SiblingView& sibling : view.siblings) object.siblings.push_back(ReadSibling(sibling, kValues));
  return object;
}

// Like Dominates for objects, but may return false if values of the same dot differ.
bool SurelyDominates(const ObjectView& a, const ObjectView& b) {
  if (!Dominates(a.header, b.header)) return false;
  return std::ranges::all_of(a.siblings, [&b](const SiblingView& mine) {
    const auto other = std::ranges::lower_bound(b.siblings, mine.dot, {}, &SiblingView::dot);
    const bool in_both = other != b.siblings.end() && other->dot == mine.dot;
    return in_both ? other->rest == mine.rest : !b.header.vclock.Covers(mine.dot);
  });
}

}  // namespace

Bytes EncodeObject(const Object& object) {
  Bytes out;
  size_t size = kBodyAt;
  for (const Sibling& sibling : object.siblings) size += sibling.content.value.size() + kDescriptionBytes;
  out.reserve(size);
  const bool has_register = object.timestamp != 0;
  const bool both_halves = has_register && !object.vclock.empty();
  ByteWriter writer(&out);
  if (std::ranges::any_of(object.siblings, HasRemains)) {
    writer.U8(both_halves ? kBothHalvesWithRemains : kOneHalfWithRemains);
  } else {
    writer.U8(both_halves ? kBothHalves : kOneHalf);
  }
  writer.U64(0);
  if (!both_halves) {
    writer.U8(static_cast<uint8_t>(has_register ? ConflictPolicy::kLastWriterWins : ConflictPolicy::kSiblings));
  }
  if (both_halves || !has_register) object.vclock.EncodeTo(writer);
  if (has_register) writer.Varint(object.timestamp);
  writer.Varint(object.siblings.size());
  for (const Sibling& sibling : object.siblings) WriteSibling(sibling, writer);
  Bytes checksum;
  ByteWriter(&checksum).U64(Checksum64(std::string_view(out).substr(kBodyAt)));
  out.replace(kChecksumAt, checksum.size(), checksum);
  return out;
}

Result<Object> DecodeObject(std::string_view encoded) { return View(encoded).map(Materialize<>); }

Result<Object> DecodeWithoutValues(std::string_view encoded) {
  return View(encoded).map(Materialize<SiblingValues::kLeftOut>);
}

Result<std::string_view> FirstValueIn(std::string_view encoded) {
  return View(encoded).map([](const ObjectView& view) {
    if (view.siblings.empty()) return std::string_view();
    ByteReader in(view.siblings.front().rest);
    in.U8();
    in.Varint();
    return in.String();
  });
}

Result<ObjectHeader> DecodeObjectHeader(std::string_view encoded) {
  return View(encoded).map([](ObjectView view) { return std::move(view.header); });
}

Result<ObjectRemains> DecodeObjectRemains(std::string_view encoded) {
  return View(encoded).map([](const ObjectView& view) {
    return ObjectRemains{std::ranges::any_of(view.siblings, &SiblingView::tombstone), view.header.vclock.size()};
  });
}

Result<Bytes> JoinEncodedObjects(std::string_view a, std::string_view b) {
  Result<ObjectView> of_a = View(a);
  if (!of_a) return Fail(std::move(of_a).error());
  Result<ObjectView> of_b = View(b);
  if (!of_b) return Fail(std::move(of_b).error());
  if (SurelyDominates(*of_a, *of_b)) return Bytes(a);
  if (SurelyDominates(*of_b, *of_a)) return Bytes(b);
  return EncodeObject(Join(Materialize(*std::move(of_a)), Materialize(*std::move(of_b))));
}

Hash128 DigestOfObject(std::string_view encoded) {
  return encoded.size() <= kNeverWrittenBytes ? Hash128{} : HashOf(encoded);
}

}  // namespace dynamo
