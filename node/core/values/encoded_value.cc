#include "node/core/values/encoded_value.h"

#include <algorithm>

#include "node/core/crdt/crdt_codec.h"
#include "node/core/redis/hash_and_set_parts.h"
#include "node/core/values/stub.h"

namespace dynamo {
namespace {

uint64_t HighestNumberOf(const ObjectHeader& header) {
  uint64_t highest = header.timestamp;
  for (const Dot& dot : header.vclock.entries()) highest = std::max(highest, dot.counter);
  return highest;
}

uint64_t HighestNumberOf(const DotSet& dots) {
  uint64_t highest = 0;
  for (const DotRange& range : dots.ranges()) highest = std::max(highest, range.last);
  return highest;
}

Result<uint64_t> HighestNumberIn(std::string_view encoded) {
  const auto highest = [](const auto& part) { return HighestNumberOf(part); };
  if (redis::IsPatch(encoded))
    return redis::DecodePatch(encoded)
        .and_then([](const redis::Patch& patch) { return DecodeValueHeader(patch.head); })
        .map(highest);
  if (!IsCrdt(encoded)) return DecodeObjectHeader(encoded).map(highest);
  if (CrdtPartOf(encoded) == CrdtPart::kOperation)
    return DecodeOperation(encoded).map([](const CrdtOperation& operation) { return operation.dots.last; });
  return DecodeHead(encoded).map([](const CrdtHead& head) { return HighestNumberOf(head.applied); });
}

}  // namespace

Bytes EncodeVector(const VersionVector& vector) {
  Bytes encoded;
  ByteWriter out(&encoded);
  vector.EncodeTo(out);
  return encoded;
}

Result<ObjectHeader> DecodeValueHeader(std::string_view encoded) {
  if (redis::IsHead(encoded)) return redis::DecodeHead(encoded).map(HeaderOf);
  if (!IsCrdt(encoded)) return DecodeObjectHeader(encoded);
  return CheckCrdt(encoded).map([](bool has_value) {
    ObjectHeader header;
    header.merges_by_content = true;
    header.has_value = has_value;
    return header;
  });
}

bool IsIntact(std::string_view stored) { return DecodeStub(stored) || DecodeValueHeader(stored); }

bool HasValue(std::string_view encoded) {
  if (DecodeStub(encoded)) return true;
  const Result<ObjectHeader> header = DecodeValueHeader(encoded);
  return header ? header->has_value : !encoded.empty();
}

bool Includes(std::string_view encoded, const Dot& write, bool by_timestamp) {
  if (IsCrdt(encoded)) {
    const Result<CrdtHead> head = DecodeHead(encoded);
    return head && head->applied.Contains(write);
  }
  const Result<ObjectHeader> header = DecodeValueHeader(encoded);
  return header && Includes(*header, write, by_timestamp);
}

Result<Bytes> JoinEncoded(std::string_view a, std::string_view b) {
  return IsCrdt(a) && IsCrdt(b) ? JoinEncodedCrdts(a, b) : JoinEncodedObjects(a, b);
}

Hash128 DigestOf(std::string_view encoded) {
  if (IsCrdt(encoded)) return DigestOfCrdt(encoded);
  if (const std::optional<Stub> stub = DecodeStub(encoded)) return stub->digest;
  const std::optional<Bytes> head = redis::HeadOf(encoded);
  return head ? HashOf(*head) : DigestOfObject(encoded);
}

MergeMethod MergeMethodOf(std::string_view encoded) {
  if (IsCrdt(encoded)) return MergeMethod::kByContent;
  return redis::IsPatch(encoded) ? MergeMethod::kAsPatch : MergeMethod::kByVersionVector;
}

Status CheckForeignValue(std::string_view encoded) {
  const Result<uint64_t> highest =
      IsHeadOfRecords(encoded) ? Fail(Errc::kCorrupt, "a value lacks its records") : HighestNumberIn(encoded);
  if (!highest) return Fail(highest.error());
  return *highest <= kCounterMax / 2 ? Status() : Fail(Errc::kCorrupt, "the version of a value is out of range");
}

bool SupersedesOperation(const Bytes& later, const Bytes& earlier) {
  return IsCrdt(later) && IsCrdt(earlier) && IncludesOperation(later, earlier);
}

bool IsHeadOfRecords(std::string_view stored) {
  return IsCrdt(stored) ? CrdtPartOf(stored) == CrdtPart::kHead : redis::IsHead(stored);
}

bool IsHeadOfHashOrSet(std::string_view stored) { return redis::IsHead(stored); }

bool BecomesPatchableHead(std::string_view whole) { return redis::HeadOf(whole).has_value(); }

bool HasLargeSiblings(std::string_view whole) { return redis::HasLargeSiblings(whole); }

Result<Object> DecodeObjectOrHead(std::string_view stored) { return redis::DecodeStored(stored); }

Bytes EmptyPatchOf(const Bytes& head) { return redis::EncodePatch({DigestOf(head), head, {}}); }

CombinedPatch CombinePatches(const std::vector<std::string_view>& patches) {
  Result<redis::Patch> all = redis::DecodePatch(patches.front());
  if (!all) return {Bytes(patches.front())};
  size_t count = 1;
  for (; count < patches.size(); ++count) {
    Result<redis::Patch> next = redis::DecodePatch(patches[count]);
    if (!next || !redis::Append(*std::move(next), &*all)) break;
  }
  return {redis::EncodePatch(*all), count};
}

StateDigest DigestStateOf(const Bytes& stored) {
  StateDigest state{DigestOf(stored), stored.size(), {}};
  if (redis::IsHead(stored)) {
    const Result<Object> object = redis::DecodeHead(stored);
    const auto fields = object ? redis::SummaryOf(*object) : std::nullopt;
    state.bytes += fields ? fields->bytes : 0;
    if (object) state.seen = EncodeVector(object->vclock);
  } else if (redis::HasLargeSiblings(stored)) {
    if (const Result<ObjectHeader> header = DecodeValueHeader(stored)) state.seen = EncodeVector(header->vclock);
  }
  if (!IsCrdt(stored)) return state;
  const Result<CrdtHead> head = DecodeHead(stored);
  state.bytes += head ? head->bytes : 0;
  state.seen = SeenOf(stored);
  return state;
}

ObjectSummary SummaryOfObject(ObjectHeader header, const Bytes& stored) {
  const StateDigest state = DigestStateOf(stored);
  return {std::move(header), state.digest, static_cast<uint32_t>(state.bytes), redis::IsHead(stored),
          redis::HasLargeSiblings(stored)};
}

bool ChangesInSteps(std::string_view whole) {
  return IsCrdt(whole) || BecomesPatchableHead(whole) || HasLargeSiblings(whole);
}

bool IsBeyond(const Bytes& stored, const Bytes& head) {
  if (!IsHeadOfRecords(stored) || !IsHeadOfRecords(head)) return false;
  const Bytes seen = DigestStateOf(stored).seen;
  return seen != DigestStateOf(head).seen && HasAllChanges(seen, head);
}

bool HasAllChanges(const Bytes& seen, const Bytes& whole) {
  if (IsCrdt(whole)) return HasSeen(seen, SeenOf(whole));
  const Result<ObjectHeader> header = DecodeValueHeader(whole);
  ByteReader in(seen);
  const VersionVector theirs = VersionVector::DecodeFrom(in);
  return header && in.at_end() && theirs.Dominates(header->vclock);
}

}  // namespace dynamo
