#include "node/core/crdt/crdt_codec.h"

#include <algorithm>
#include <utility>

namespace dynamo {
namespace {

constexpr uint8_t kCrdtFormat = 3;
constexpr size_t kCrdtChecksumAt = 1;
constexpr size_t kCrdtBodyAt = 9;
constexpr size_t kCounterEntryBytesMin = 13;
constexpr size_t kElementBytesMin = 2;
constexpr size_t kDotBytesMin = 9;
constexpr size_t kChangeBytesMin = 3;

constexpr uint8_t kElementFormat = 0;

uint64_t ZigZag(int64_t value) { return (static_cast<uint64_t>(value) << 1) ^ static_cast<uint64_t>(value >> 63); }
int64_t UnZigZag(uint64_t value) { return static_cast<int64_t>((value >> 1) ^ (~(value & 1) + 1)); }

void WriteDots(const ElementDots& dots, ByteWriter& out) {
  out.Varint(dots.size());
  for (const Dot& dot : dots) {
    out.U64(dot.actor.value);
    out.Varint(dot.counter);
  }
}

ElementDots ReadDots(ByteReader& in) {
  ElementDots dots;
  for (size_t left = in.Count(kDotBytesMin); left > 0 && in.ok(); --left) {
    const Dot dot{{in.U64()}, in.Varint()};
    if (!IsAssigned(dot) || (!dots.empty() && dot <= dots.back())) in.Invalidate();
    dots.push_back(dot);
  }
  return dots;
}

void WriteCounter(const std::vector<CounterEntry>& counter, ByteWriter& out) {
  out.Varint(counter.size());
  for (const CounterEntry& entry : counter) {
    out.U64(entry.actor.value);
    out.Varint(entry.first);
    out.Varint(entry.last);
    out.Varint(ZigZag(entry.sum));
    out.Varint(entry.removed);
    out.Varint(ZigZag(entry.removed_sum));
  }
}

std::vector<CounterEntry> ReadCounter(ByteReader& in) {
  std::vector<CounterEntry> counter;
  for (size_t left = in.Count(kCounterEntryBytesMin); left > 0 && in.ok(); --left) {
    CounterEntry entry{.actor = {in.U64()}, .first = in.Varint(), .last = in.Varint(), .sum = UnZigZag(in.Varint())};
    entry.removed = in.Varint();
    entry.removed_sum = UnZigZag(in.Varint());
    const bool sound =
        IsAssigned({entry.actor, entry.last}) && entry.first >= 1 && entry.first <= entry.last &&
        (entry.removed == 0 ? entry.removed_sum == 0 : entry.removed >= entry.first && entry.removed <= entry.last);
    if (!sound || (!counter.empty() && entry.actor <= counter.back().actor)) in.Invalidate();
    counter.push_back(entry);
  }
  return counter;
}

auto MalformedCrdt(const char* what) {
  return Fail(Errc::kCorrupt, std::string("decode counter or set: malformed ") + what);
}

CrdtType ReadType(ByteReader& in) {
  const uint8_t type = in.U8();
  if (type < static_cast<uint8_t>(CrdtType::kCounter) || type > static_cast<uint8_t>(CrdtType::kGrowOnlySet)) {
    in.Invalidate();
  }
  return static_cast<CrdtType>(type);
}

Bytes HeadBytes(const CrdtHead& head) {
  Bytes bytes;
  ByteWriter out(&bytes);
  out.U8(static_cast<uint8_t>(head.type));
  head.applied.EncodeTo(out);
  head.superseded.EncodeTo(out);
  if (head.type == CrdtType::kCounter) {
    WriteCounter(head.counter, out);
  } else {
    out.Varint(head.elements);
    out.Varint(head.bytes);
    out.Hash(head.sum);
  }
  return bytes;
}

Result<CrdtHead> ReadHead(std::string_view bytes) {
  ByteReader in(bytes);
  CrdtHead head;
  head.type = ReadType(in);
  head.applied = DotSet::DecodeFrom(in);
  head.superseded = DotSet::DecodeFrom(in);
  if (head.type == CrdtType::kCounter) {
    head.counter = ReadCounter(in);
  } else {
    head.elements = in.Varint();
    head.bytes = in.Varint();
    head.sum = in.Hash();
  }
  DotSet late = head.superseded;
  late.Subtract(head.applied);
  if (!in.at_end() || late != head.superseded) return MalformedCrdt("head");
  return head;
}

Bytes Frame(CrdtPart part, std::string_view content) {
  Bytes out;
  out.reserve(kCrdtBodyAt + 1 + content.size());
  ByteWriter writer(&out);
  writer.U8(kCrdtFormat);
  writer.U64(0);
  writer.U8(static_cast<uint8_t>(part));
  writer.Raw(content);
  Bytes checksum;
  ByteWriter(&checksum).U64(Checksum64(std::string_view(out).substr(kCrdtBodyAt)));
  out.replace(kCrdtChecksumAt, checksum.size(), checksum);
  return out;
}

struct Framed {
  CrdtPart part;
  std::string_view content;
};

Result<Framed> Unframe(std::string_view encoded) {
  ByteReader in(encoded);
  if (in.U8() != kCrdtFormat) return Fail(Errc::kCorrupt, "decode counter or set: unknown version");
  const uint64_t checksum = in.U64();
  const uint8_t part = in.U8();
  if (!in.ok() || checksum != Checksum64(encoded.substr(kCrdtBodyAt))) {
    return Fail(Errc::kCorrupt, "decode counter or set: wrong checksum");
  }
  if (part < static_cast<uint8_t>(CrdtPart::kState) || part > static_cast<uint8_t>(CrdtPart::kOperation)) {
    return Fail(Errc::kCorrupt, "decode counter or set: unknown part");
  }
  return Framed{static_cast<CrdtPart>(part), encoded.substr(kCrdtBodyAt + 1)};
}

// The encoded head of a state or a stored head, at the start of the content.
std::string_view HeadIn(const Framed& framed) {
  ByteReader in(framed.content);
  return in.String();
}

// Applies an operation to an encoded state.
Result<Bytes> ApplyEncoded(std::string_view state, std::string_view operation) {
  Result<CrdtState> decoded = DecodeState(state);
  if (!decoded) return Fail(std::move(decoded.error()));
  const Result<CrdtOperation> change = DecodeOperation(operation);
  if (!change) return Fail(change.error());
  if (change->type != decoded->head.type) return MalformedCrdt("operation: it is of another type than the state");
  if (!Apply(*change, &decoded->head, &decoded->elements)) return Bytes(state);
  return EncodeState(*decoded);
}

}  // namespace

bool IsCrdt(std::string_view encoded) { return !encoded.empty() && encoded[0] == static_cast<char>(kCrdtFormat); }

Bytes EncodeState(const CrdtState& state) {
  Bytes content;
  ByteWriter out(&content);
  out.String(HeadBytes(state.head));
  out.Varint(state.elements.size());
  for (const auto& [element, dots] : state.elements) {
    out.String(element);
    WriteDots(dots, out);
  }
  return Frame(CrdtPart::kState, content);
}

Bytes EncodeHead(const CrdtHead& head) {
  Bytes content;
  ByteWriter(&content).String(HeadBytes(head));
  return Frame(CrdtPart::kHead, content);
}

Bytes EncodeOperation(const CrdtOperation& operation) {
  Bytes content;
  ByteWriter out(&content);
  out.U8(static_cast<uint8_t>(operation.type));
  out.U64(operation.dots.actor.value);
  out.Varint(operation.dots.first);
  out.Varint(operation.dots.last - operation.dots.first);
  WriteCounter(operation.counter, out);
  out.Varint(operation.elements.size());
  for (const ElementChange& change : operation.elements) {
    out.String(change.element);
    out.Varint(change.added);
    WriteDots(change.superseded, out);
  }
  operation.cleared.EncodeTo(out);
  return Frame(CrdtPart::kOperation, content);
}

Result<CrdtPart> CrdtPartOf(std::string_view encoded) {
  return Unframe(encoded).map([](const Framed& framed) { return framed.part; });
}

Result<bool> CheckCrdt(std::string_view encoded) {
  const Result<CrdtPart> part = CrdtPartOf(encoded);
  if (!part) return Fail(part.error());
  if (*part != CrdtPart::kOperation)
    return DecodeHead(encoded).map([](const CrdtHead& head) { return !head.absent(); });
  return DecodeOperation(encoded).map([](const CrdtOperation&) { return true; });
}

Result<CrdtState> DecodeState(std::string_view encoded) {
  const Result<Framed> framed = Unframe(encoded);
  if (!framed) return Fail(framed.error());
  if (framed->part != CrdtPart::kState) return MalformedCrdt("state");
  ByteReader in(framed->content);
  Result<CrdtHead> head = ReadHead(in.String());
  if (!head) return Fail(std::move(head.error()));
  CrdtState state{std::move(*head), {}};
  for (size_t left = in.Count(kElementBytesMin); left > 0 && in.ok(); --left) {
    Bytes element(in.String());
    ElementDots dots = ReadDots(in);
    const bool applied = std::ranges::all_of(dots, [&](const Dot& dot) { return state.head.applied.Contains(dot); });
    const bool follows = state.elements.empty() || element > state.elements.rbegin()->first;
    if (dots.empty() || !applied || !follows) in.Invalidate();
    state.elements.emplace_hint(state.elements.end(), std::move(element), std::move(dots));
  }
  if (!in.at_end()) return MalformedCrdt("elements");
  CrdtHead counted = state.head;
  Summarize(state.elements, &counted);
  if (counted != state.head) return MalformedCrdt("state: its elements are not those of its head");
  return state;
}

Result<CrdtHead> DecodeHead(std::string_view encoded) {
  const Result<Framed> framed = Unframe(encoded);
  if (!framed) return Fail(framed.error());
  if (framed->part == CrdtPart::kOperation) return MalformedCrdt("head");
  ByteReader in(framed->content);
  const std::string_view head = in.String();
  if (framed->part == CrdtPart::kHead && !in.at_end()) return MalformedCrdt("head");
  return ReadHead(head);
}

Result<CrdtOperation> DecodeOperation(std::string_view encoded) {
  const Result<Framed> framed = Unframe(encoded);
  if (!framed) return Fail(framed.error());
  if (framed->part != CrdtPart::kOperation) return MalformedCrdt("operation");
  ByteReader in(framed->content);
  CrdtOperation operation;
  operation.type = ReadType(in);
  operation.dots = {{in.U64()}, in.Varint(), 0};
  const uint64_t more = in.Varint();
  const Dot first{operation.dots.actor, operation.dots.first};
  if (!IsAssigned(first) || more > kCounterMax - first.counter) return MalformedCrdt("operation");
  operation.dots.last = first.counter + more;
  operation.counter = ReadCounter(in);
  for (size_t left = in.Count(kChangeBytesMin); left > 0 && in.ok(); --left) {
    ElementChange change{Bytes(in.String()), in.Varint(), ReadDots(in)};
    const bool own = change.added == 0 || (change.added >= first.counter && change.added <= operation.dots.last);
    if (!own || (!operation.elements.empty() && change.element <= operation.elements.back().element)) in.Invalidate();
    operation.elements.push_back(std::move(change));
  }
  operation.cleared = DotSet::DecodeFrom(in);
  const bool counter = operation.type == CrdtType::kCounter;
  const bool of_type = counter ? operation.elements.empty() && operation.cleared.empty() : operation.counter.empty();
  if (!in.at_end() || !of_type) return MalformedCrdt("operation");
  return operation;
}

Bytes EncodeElementDots(const ElementDots& dots) {
  Bytes encoded;
  ByteWriter out(&encoded);
  out.U8(kElementFormat);
  WriteDots(dots, out);
  return encoded;
}

Result<ElementDots> DecodeElementDots(std::string_view encoded) {
  ByteReader in(encoded);
  if (in.U8() != kElementFormat) in.Invalidate();
  ElementDots dots = ReadDots(in);
  if (!in.at_end() || dots.empty()) return MalformedCrdt("element");
  return dots;
}

Bytes SeenOf(std::string_view encoded) {
  Bytes seen;
  ByteWriter out(&seen);
  if (const Result<CrdtHead> head = DecodeHead(encoded)) head->applied.EncodeTo(out);
  return seen;
}

bool HasSeen(std::string_view seen, std::string_view other) {
  ByteReader in(seen);
  ByteReader in_other(other);
  const DotSet all = DotSet::DecodeFrom(in);
  const DotSet some = DotSet::DecodeFrom(in_other);
  return in.at_end() && in_other.at_end() && all.Contains(some);
}

bool IncludesOperation(std::string_view operation, std::string_view other) {
  const Result<CrdtOperation> newer = DecodeOperation(operation);
  const Result<CrdtOperation> older = DecodeOperation(other);
  return newer && older && newer->dots.actor == older->dots.actor && newer->dots.first <= older->dots.first &&
         newer->dots.last >= older->dots.last;
}

Result<Bytes> JoinEncodedCrdts(std::string_view a, std::string_view b) {
  const Result<CrdtPart> part_a = CrdtPartOf(a);
  if (!part_a) return Fail(part_a.error());
  const Result<CrdtPart> part_b = CrdtPartOf(b);
  if (!part_b) return Fail(part_b.error());
  if (*part_a == CrdtPart::kState && *part_b == CrdtPart::kOperation) return ApplyEncoded(a, b);
  if (*part_a == CrdtPart::kOperation && *part_b == CrdtPart::kState) return ApplyEncoded(b, a);
  Result<CrdtState> of_a = DecodeState(a);
  if (!of_a) return Fail(std::move(of_a.error()));
  const Result<CrdtState> of_b = DecodeState(b);
  if (!of_b) return Fail(of_b.error());
  if (of_a->head.type != of_b->head.type) return MalformedCrdt("state: it is of another type than the other");
  return EncodeState(Join(std::move(*of_a), *of_b));
}

Hash128 DigestOfCrdt(std::string_view encoded) {
  const Result<Framed> framed = Unframe(encoded);
  if (!framed) return HashOf(encoded);
  if (framed->part == CrdtPart::kOperation) {
    const Result<CrdtOperation> operation = DecodeOperation(encoded);
    return operation ? Hash128{operation->dots.actor.value, operation->dots.last} : HashOf(encoded);
  }
  return HashOf(HeadIn(*framed));
}

}  // namespace dynamo
