#include "node/core/consistent/slot.h"

#include <tuple>

namespace dynamo::consistent {
namespace {

// A slot has the first format until its clock starts.
constexpr uint8_t kSlotFormat = 1, kSlotFormatWithTally = 2;

}  // namespace

bool IsEarlier(const Slot& a, const Slot& b) {
  return std::tie(a.term, a.head.number) < std::tie(b.term, b.head.number);
}

Acceptance Judge(const Ballot& promise, const Slot& held, const Slot& offered) {
  if (offered.term < promise) return Acceptance::kRefuse;
  if (IsEarlier(offered, held)) return Acceptance::kRefuse;
  if (held.Holds(offered.term, offered.head.number)) return Acceptance::kRepeated;
  return offered.Holds(held.term, held.head.number + 1) ? Acceptance::kNext : Acceptance::kNeedsPrevious;
}

bool MayReap(const Slot& slot, Version tombstone) { return tombstone <= slot.head.settled; }

void WriteSlot(const Slot& slot, ByteWriter& out) {
  const auto& [term, head] = slot;
  const bool has_tally = head.counters != PartitionCounters();
  out.U8(has_tally ? kSlotFormatWithTally : kSlotFormat);
  for (const uint64_t number : {term.round, term.boot, term.node.value}) out.Varint(number);
  for (const uint64_t number : {head.number, head.settled, head.previous, head.last}) out.Varint(number);
  if (!has_tally) return;
  for (const uint64_t number : {head.counters.clock, head.counters.logged_bytes}) out.Varint(number);
}

Slot ReadSlot(ByteReader& in) {
  const uint8_t format = in.U8();
  if (format != kSlotFormat && format != kSlotFormatWithTally) in.Invalidate();
  const Ballot term{in.Varint(), in.Varint(), NodeId{in.Varint()}};
  StepHead head{in.Varint(), in.Varint(), in.Varint(), in.Varint()};
  if (format == kSlotFormatWithTally) head.counters = {in.Varint(), in.Varint()};
  if (head.settled > head.previous || head.previous > head.last || head.last > kCounterMax / 2) in.Invalidate();
  return {term, head};
}

Bytes EncodeSlot(const Slot& slot) {
  constexpr size_t kUsualBytes = 48;
  Bytes encoded;
  encoded.reserve(kUsualBytes);
  ByteWriter out(&encoded);
  WriteSlot(slot, out);
  return encoded;
}

Result<Slot> DecodeSlot(std::string_view encoded) {
  ByteReader in(encoded);
  const Slot slot = ReadSlot(in);
  if (!in.at_end()) return Fail(Errc::kCorrupt, "the slot of a consistent partition is malformed");
  return slot;
}

}  // namespace dynamo::consistent
