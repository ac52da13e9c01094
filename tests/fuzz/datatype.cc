// Counters and sets: the encodings are canonical, and the join of two valid ones is valid.
#include "node/core/crdt/crdt_codec.h"
#include "tests/fuzz/codec.h"

// The input: a length byte, the first body of that length, the second body; see codec.h.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dynamo;
  constexpr uint8_t kVersion = 3;
  ByteReader in(AsBytes(data, size));
  const Bytes a = WithChecksum(in.Raw(in.U8()), kVersion);
  const Bytes b = WithChecksum(in.Raw(in.remaining()), kVersion);
  for (const Bytes& encoded : {a, b}) {
    static_cast<void>(DecodeCanonical(encoded, DecodeState, EncodeState));
    static_cast<void>(DecodeCanonical(encoded, DecodeOperation, EncodeOperation));
    if (CrdtPartOf(encoded) == CrdtPart::kHead) static_cast<void>(DecodeCanonical(encoded, DecodeHead, EncodeHead));
  }
  static_cast<void>(DecodeCanonical(AsBytes(data, size), DecodeElementDots, EncodeElementDots));

  const auto joined = JoinEncodedCrdts(a, b);
  if (!joined) return 0;
  DYNAMO_CHECK(DecodeState(*joined).has_value());
  DYNAMO_CHECK(*joined == *JoinEncodedCrdts(b, a));
  // Operations of a broken peer may have dots that the state has already.
  if (CrdtPartOf(a) != CrdtPartOf(b)) return 0;
  DYNAMO_CHECK(*joined == *JoinEncodedCrdts(*joined, a));
  DYNAMO_CHECK(*joined == *JoinEncodedCrdts(*joined, b));
  DYNAMO_CHECK(HasSeen(SeenOf(*joined), SeenOf(a)));
  return 0;
}
