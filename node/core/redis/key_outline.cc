#include "node/core/redis/key_outline.h"

#include <algorithm>
#include <optional>

#include "node/core/redis/hash_and_set_parts.h"
#include "node/core/redis/key_value.h"

namespace dynamo::redis {

Result<Object> DecodeOutline(std::string_view stored) {
  if (stored.size() <= kBytesOfOneValueMax || IsHead(stored)) return DecodeStored(stored);
  Result<Object> outline = DecodeWithoutValues(stored);
  // A hash or set ends with its last field, and a value that is not the sum of its increments replaces them.
  const auto needs_value = [](const Sibling& sibling) {
    const std::optional<KeyMetadata> metadata = MetadataOf(sibling);
    return metadata && (metadata->kind != Kind::kString || !metadata->sums.empty());
  };
  if (outline && std::ranges::any_of(outline->siblings, needs_value)) return DecodeObject(stored);
  return outline;
}

}  // namespace dynamo::redis
