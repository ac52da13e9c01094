// Decides which keys a client holds during which of its requests.
//
// RENAME and COPY take several steps. Commands that share a key with them, such as the SET that refills the source,
// would otherwise overwrite what other clients have written between the steps.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "node/api/redis/redis_client.h"
#include "node/api/redis/redis_holds.h"

namespace dynamo {

// Neighbouring requests, from the end of the previous part on.
struct HeldPart {
  // The keys are taken one by one, and their holds must last until the end of the part.
  static constexpr size_t kKeysMax = 256;

  size_t end = 0;
  RedisHolds::Keys keys = {};
};

// Divides the requests only where no key is named on both sides, or at a barrier. A part holds the keys that it writes
// if it has a RENAME or COPY. The first part has the first step of the watched key, and holds that key if it is read
// in a later step.
std::vector<HeldPart> HeldPartsOf(std::span<const RedisRequest> requests, const std::optional<WatchedKey>& watched);

}  // namespace dynamo
