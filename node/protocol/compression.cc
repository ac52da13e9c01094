#include "node/protocol/compression.h"

#include <zstd.h>

#include <algorithm>

#include "common/base/check.h"

namespace dynamo {

Bytes Compressed(std::string_view plain) {
  constexpr int kLevel = 1;
  Bytes packed(ZSTD_compressBound(plain.size()), '\0');
  const size_t size = ZSTD_compress(packed.data(), packed.size(), plain.data(), plain.size(), kLevel);
  DYNAMO_CHECK(ZSTD_isError(size) == 0);
  packed.resize(size);
  return packed;
}

uint64_t DecompressedSize(std::string_view packed) { return ZSTD_getFrameContentSize(packed.data(), packed.size()); }

Result<Bytes> Decompressed(std::string_view packed, size_t bytes_max) {
  // zstd stores at most 128 KiB in 4 bytes. Its errors are greater than any size.
  const uint64_t size = DecompressedSize(packed);
  if (size > std::min(bytes_max, packed.size() << 15)) {
    return Fail(Errc::kCorrupt, "damaged: its uncompressed size is impossible");
  }
  Bytes plain(size, '\0');
  const size_t written = ZSTD_decompress(plain.data(), plain.size(), packed.data(), packed.size());
  if (written != size) return Fail(Errc::kCorrupt, "damaged: it cannot be decompressed");
  return plain;
}

}  // namespace dynamo
