// The questions of CopiesGet and the answers of Copies. They are packed by hand, because a Protocol Buffers message for
// each key would cost more than a read from memory.
#pragma once

#include <cstdint>
#include <string_view>

#include "common/base/bytes.h"
#include "node/core/reap/generation.h"
#include "node/core/version/object_cache.h"

namespace dynamo {

// Together they limit the size of an answer.
inline constexpr size_t kCopiesMax = 64;
inline constexpr size_t kCopyBytesMax = 64u << 10;

struct CopyQuestion {
  std::string_view name;  // The storage key without its position, which the owner computes itself.
  ReapGeneration reap_generation = 0;
  size_t bytes_max = 0;  // Of the object to return. 0: only the digest.
};

// What an owner stores under a key.
struct OwnerCopy {
  enum class Kind : uint8_t {
    kUnknown = 0,  // Proves nothing.
    kOnDisk = 1,   // The owner would have to wait for its disk.
    kKnown = 2,
  };
  Kind kind = Kind::kUnknown;
  Hash128 digest = {};             // Zero: the owner has no object.
  EncodedObject object = nullptr;  // nullptr: there is none, or only the digest was asked for.
};

void AppendCopyQuestion(const CopyQuestion& question, Bytes* out);
void AppendOwnerCopy(const OwnerCopy& copy, Bytes* out);
// Malformed bytes invalidate the reader. A malformed copy is kUnknown.
CopyQuestion ReadCopyQuestion(ByteReader& in);
OwnerCopy ReadOwnerCopy(ByteReader& in);

}  // namespace dynamo
