#include "node/service/replica/shown_value.h"

#include <utility>

#include "node/core/redis/key_name.h"
#include "node/core/redis/key_outline.h"
#include "node/core/redis/key_state.h"
#include "node/core/redis/large_key.h"
#include "node/core/values/encoded_value.h"
#include "node/core/version/allow_mult.h"

namespace dynamo {
namespace {

// The siblings of a Redis key merge, whatever the properties of its bucket are.
bool ShowsOnlyLatest(const ShardContext& shard, const ObjectKey& key) {
  return !redis::IsRedisKey(key) && shard.hides_siblings && shard.hides_siblings(key);
}

}  // namespace

bool MayHideValue(const ShardContext& shard, const ObjectKey& key) {
  return redis::IsRedisKey(key) || ShowsOnlyLatest(shard, key);
}

bool ShowsValue(const ShardContext& shard, const ObjectKey& key, std::string_view stored) {
  Result<Object> object = redis::DecodeOutline(stored);
  if (!object) return HasValue(stored);
  if (!redis::IsRedisKey(key)) return !AsShown(shard, key, std::move(*object)).deleted();
  const WallMicros now = shard.TrueTime();
  return (redis::IsHead(stored) ? redis::KeyState(*object, /*some=*/{}, now) : redis::KeyState(*object, now)).exists();
}

Object AsShown(const ShardContext& shard, const ObjectKey& key, Object object) {
  if (object.siblings.size() <= 1) return object;
  return AsRead(std::move(object), /*allow_mult=*/!ShowsOnlyLatest(shard, key));
}

}  // namespace dynamo
