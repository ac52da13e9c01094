// Compresses backups and the requests between sites, with zstd.
#pragma once

#include <string_view>

#include "common/base/bytes.h"
#include "common/base/result.h"

namespace dynamo {

Bytes Compressed(std::string_view plain);
// The size that `packed` claims; greater than any size if it is damaged.
uint64_t DecompressedSize(std::string_view packed);
// kCorrupt: damaged, or longer than `bytes_max`.
Result<Bytes> Decompressed(std::string_view packed, size_t bytes_max);

}  // namespace dynamo
