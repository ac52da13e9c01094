// Stored objects: encoding a decoded object returns the same bytes, and its header matches.
#include "node/core/version/object.h"

#include "node/core/values/encoded_value.h"
#include "tests/fuzz/codec.h"

// The input is the body, of either version; see codec.h.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dynamo;
  for (const uint8_t version : {1, 2}) {
    const Bytes encoded = WithChecksum(AsBytes(data, size), version);
    const auto object = DecodeCanonical(encoded, DecodeObject, EncodeObject);
    const auto header = DecodeValueHeader(encoded);
    DYNAMO_CHECK(object.has_value() == header.has_value());
    if (!object) continue;
    DYNAMO_CHECK(HeaderOf(*object) == *header);
    DYNAMO_CHECK(Join(*object, *object) == *object);
  }
  return 0;
}
