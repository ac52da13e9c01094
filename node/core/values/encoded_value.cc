#include "node/core/values/encoded_value.h"

#include "node/core/datatype/data_codec.h"
#include "node/core/redis/large_key.h"

namespace dynamo {

Result<ObjectHeader> DecodeValueHeader(std::string_view encoded) {
  if (redis::IsHead(encoded)) return redis::DecodeHead(encoded).map(HeaderOf);
  if (!IsData(encoded)) return DecodeObjectHeader(encoded);
  return CheckData(encoded).map([](bool has_value) {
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

bool Includes(std::string_view encoded, const Dot& write, bool of_register) {
  if (IsData(encoded)) {
    const Result<DataHead> head = DecodeHead(encoded);
    return head && head->applied.Contains(write);
  }
  const Result<ObjectHeader> header = DecodeValueHeader(encoded);
  return header && Includes(*header, write, of_register);
}

Result<Bytes> JoinEncoded(std::string_view a, std::string_view b) {
  return IsData(a) && IsData(b) ? JoinEncodedData(a, b) : JoinEncodedObjects(a, b);
}

Hash128 DigestOf(std::string_view encoded) {
  if (IsData(encoded)) return DigestOfData(encoded);
  const std::optional<Bytes> head = redis::HeadOf(encoded);
  return head ? HashOf(*head) : DigestOfObject(encoded);
}

}  // namespace dynamo
