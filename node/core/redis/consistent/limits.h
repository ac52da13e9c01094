// The limits of a consistent Redis database, beside those of core/consistent/view.h.
#pragma once

#include <cstddef>
#include <cstdint>

namespace dynamo::redis {

// Of a hash or set, and of all that one step reads. The leader decodes them, and must not seem silent meanwhile.
inline constexpr uint64_t kConsistentElementsMax = 150'000;
// The same with little memory, and for keys that are not divided into parts.
inline constexpr uint64_t kConsistentElementsMin = 50'000;
// Of all commands of a step, for the same reason. The largest set fits.
inline constexpr size_t kConsistentWordsMax = 160'000;
// Of the keys of a step. The sender, the leader and the step each hold several copies of a name.
inline constexpr size_t kConsistentNameBytesMax = 1u << 20;

// A restore or an import writes a hash or set as one object, in which each element takes further bytes.
inline constexpr uint64_t kWholeKeyBytesMax = (8u << 20) + (768u << 10);
inline constexpr uint64_t kWholeElementBytes = 12;

}  // namespace dynamo::redis
