#include "node/service/replica/shown_value.h"

#include <utility>

#include "node/core/redis/key_state.h"
#include "node/core/redis/large_key.h"
#include "node/core/version/allow_mult.h"

namespace dynamo {
namespace {

bool IsInRedisBucket(const ObjectKey& key) { return key.bucket.starts_with(kPositionInKeyMark); }

// The siblings of a Redis key merge, whatever the properties of its bucket are.
bool ShowsOnlyLatest(const ShardContext& shard, const ObjectKey& key) {
  return !IsInRedisBucket(key) && shard.hides_siblings && shard.hides_siblings(key);
}

}  // namespace

bool MayHideValue(const ShardContext& shard, const ObjectKey& key) {
  return IsInRedisBucket(key) || ShowsOnlyLatest(shard, key);
}

bool ShowsValue(const ShardContext& shard, const ObjectKey& key, std::string_view stored) {
  Result<Object> object = redis::DecodeStored(stored);
  if (!object) return HasValue(stored);
  if (!IsInRedisBucket(key)) return !AsShown(shard, key, std::move(*object)).deleted();
  const WallMicros now = shard.env.clock->WallNow() - static_cast<WallMicros>(shard.ClockOff().count());
  return (redis::IsHead(stored) ? redis::KeyState(*object, /*some=*/{}, now) : redis::KeyState(*object, now)).exists();
}

Object AsShown(const ShardContext& shard, const ObjectKey& key, Object object) {
  if (object.siblings.size() <= 1) return object;
  return AsRead(std::move(object), /*allow_mult=*/!ShowsOnlyLatest(shard, key));
}

}  // namespace dynamo
