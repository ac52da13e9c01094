// A stub is what `objects` has of an object whose bytes are in the key index (docs/dev/storage.md). It never leaves its
// node, and no decoder of objects accepts it.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "common/base/bytes.h"
#include "common/base/hash.h"

namespace dynamo {

struct Stub {
  Hash128 digest;
  size_t object_bytes = 0;
};

// `object` is no head, counter or set.
Bytes StubOf(std::string_view object);
// nullopt: it is something else, or damaged.
std::optional<Stub> DecodeStub(std::string_view stored);

}  // namespace dynamo
