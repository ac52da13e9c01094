// What replication may ask about a key without knowing which kind of value the key holds.
#pragma once

#include <optional>
#include <string_view>

#include "node/core/consistent/range.h"
#include "node/core/version/dot_set.h"
#include "node/env/handler/request_handler.h"
#include "node/service/base/shard_context.h"

namespace dynamo {

// Whether the values merge by content (MergeMethod). Their hints are then single operations. An owner's replica has all
// of these operations, and a fallback has only some.
inline bool MergesByContent(const BucketProperties& bucket) { return bucket.datatype.has_value(); }
bool MergesByContent(const ShardContext& shard, const ObjectKey& key);
// Whether a new hint may make earlier hints of the key unnecessary, so that the key has few hints.
bool HintsSupersede(const ShardContext& shard, const ObjectKey& key);
// Whether the key may become so large that writes send patches, which only owners get.
bool MayBePatched(const ObjectKey& key);
// Whether each write of a key in this bucket is stored by at least one owner.
bool WritesReachAnOwner(const ShardContext& shard, const std::string& type, const std::string& bucket);
// Whether buckets of the type keep siblings, unless their allow_mult says otherwise.
bool AllowMultOf(const BucketType& type);
// kInvalidArgument: the values of the bucket do not allow this change of allow_mult.
Status CheckAllowMult(const ShardContext& shard, const ObjectKey& bucket, bool before, std::optional<bool> after);
// kInvalidArgument: the key belongs to the tables, which only their own API may read and write, or is a part or a lock
// of Redis keys.
Status CheckOpenToClients(const ShardContext& shard, const ObjectKey& key);
// Of tables a backup has only the definitions and the items. A restore builds the rest again.
bool IsBackedUp(const ObjectKey& key);
// Whether a call may read the key as a part of a range. Its entry in the key index then follows each change.
bool IsReadInRanges(const ObjectKey& key);
// For a key in an ordered bucket. False: only a walk through the whole bucket reads it together with other keys.
bool IsReadWithNeighbours(const ObjectKey& key);
// Whether `objects` may have only a stub under this storage key.
bool MayHaveStub(std::string_view storage_key);
// Whether the key's objects may have notes of expiry.
bool MayExpire(const ObjectKey& key);
// For a key in an ordered bucket. At most one owner reads the value before it is deleted, so no copy of it pays.
bool IsReadOnce(const ObjectKey& key);
// The keys that owners delete once the object is a tombstone. nullopt: the object is not the floor of an outbox, of a
// stream's shard, or of a partition of a table or an index.
std::optional<consistent::Range> EntriesOfFloor(const ObjectKey& key);

// ---- Listings and reaping go by what a read shows, not by what is stored: a key may have expired, and without
// allow_mult a tombstone hides the earlier values beside it.

// Whether an object in the key's bucket may have a value that reads do not show.
bool MayHideValue(const ShardContext& shard, const ObjectKey& key);

// `stored`: what `objects` has under the key. True if it cannot be decoded, because a value may be lost.
bool ShowsValue(const ShardContext& shard, const ObjectKey& key, std::string_view stored);

// The object with the siblings that a read shows.
Object AsShown(const ShardContext& shard, const ObjectKey& key, Object object);

// Whether a round of reaping may find something to remove in a stored value, whatever the properties of its bucket are.
enum class Reapable : uint8_t { kNo, kNow, kWhenOld };
Reapable ReapableOf(const ShardContext& shard, const ObjectKey& key, std::string_view stored);

// The dots of a stored value that was deleted or has expired at `now`. nullopt: a read shows the value.
struct DeadValue {
  VersionVector versions;
  DotSet operations;
};
Result<std::optional<DeadValue>> AsDeadValue(const ShardContext& shard, const PlacedKey& key, std::string_view stored,
                                             WallMicros now);
// The latest timestamp in a deleted object.
uint64_t TimeOfDeletion(const ObjectKey& key, const Object& deleted, WallMicros now);

}  // namespace dynamo
