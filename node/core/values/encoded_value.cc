#include "node/core/values/encoded_value.h"

#include "node/core/crdt/crdt_codec.h"
#include "node/core/redis/large_key.h"

namespace dynamo {

Result<ObjectHeader> DecodeValueHeader(std::string_view encoded) {
  if (redis::IsHead(encoded)) return redis::DecodeHead(encoded).map(HeaderOf);
  if (!IsCrdt(encoded)) return DecodeObjectHeader(encoded);
  return CheckCrdt(encoded).map([](bool has_value) {
    ObjectHeader header;
    header.merges = true;
    header.has_value = has_value;
    return header;
  });
}

bool HasValue(std::string_view encoded) {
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
  const std::optional<Bytes> head = redis::HeadOf(encoded);
  return head ? HashOf(*head) : DigestOfObject(encoded);
}

}  // namespace dynamo
