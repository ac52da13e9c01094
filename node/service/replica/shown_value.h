// Whether a read shows a value of a stored object. Listings and reaping go by this, and not by what is stored: a Redis
// key may have expired, and without allow_mult a tombstone hides the earlier values beside it.
#pragma once

#include <string_view>

#include "node/core/version/object.h"
#include "node/service/base/shard_context.h"

namespace dynamo {

// Whether an object in the key's bucket may have a value that reads do not show.
bool MayHideValue(const ShardContext& shard, const ObjectKey& key);

// `stored`: what `objects` has under the key. True if it cannot be decoded, because a value may be lost.
bool ShowsValue(const ShardContext& shard, const ObjectKey& key, std::string_view stored);

// The object with the siblings that a read shows.
Object AsShown(const ShardContext& shard, const ObjectKey& key, Object object);

}  // namespace dynamo
