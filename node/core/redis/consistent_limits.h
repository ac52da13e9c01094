// The limits of one request to a consistent Redis database, beside those of core/consistent/view.h.
#pragma once

#include <cstddef>
#include <cstdint>

namespace dynamo::redis {

// Of its hashes and sets. The leader decodes all of them, and must not seem silent meanwhile.
inline constexpr uint64_t kConsistentElementsMax = 50'000;
// Of all its commands, for the same reason. A whole hash fits, with further commands.
inline constexpr size_t kConsistentWordsMax = 160'000;
// Of its keys. The sender, the leader and the step each hold several copies of a name.
inline constexpr size_t kConsistentNameBytesMax = 1u << 20;

}  // namespace dynamo::redis
