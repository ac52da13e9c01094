#include "node/service/records/key_properties.h"

#include <algorithm>
#include <utility>

#include "common/base/prefix.h"
#include "node/core/consistent/receipt.h"
#include "node/core/crdt/crdt_codec.h"
#include "node/core/redis/hash_and_set_parts.h"
#include "node/core/redis/key_name.h"
#include "node/core/redis/key_outline.h"
#include "node/core/redis/key_state.h"
#include "node/core/table/layout.h"
#include "node/core/values/encoded_value.h"
#include "node/core/values/stub.h"
#include "node/core/version/allow_mult.h"
#include "node/protocol/protocol_versions.h"
#include "node/service/records/expiry_notes.h"

namespace dynamo {
namespace {

// The siblings of a Redis key merge, whatever the properties of its bucket are.
bool ShowsOnlyLatest(const ShardContext& shard, const ObjectKey& key) {
  return !redis::IsRedisKey(key) && shard.hides_siblings && shard.hides_siblings(key);
}

}  // namespace

bool MergesByContent(const ShardContext& shard, const ObjectKey& key) {
  const BucketType* type = shard.TypeOf(key);
  return type != nullptr && type->datatype;
}

// A later operation on a counter includes the earlier ones of its actor.
bool HintsSupersede(const ShardContext& shard, const ObjectKey& key) {
  return !MergesByContent(shard, key) || shard.TypeOf(key)->datatype == CrdtType::kCounter;
}

bool MayBePatched(const ObjectKey& key) { return redis::IsRedisKey(key); }

bool WritesReachAnOwner(const ShardContext& shard, const std::string& type, const std::string& bucket) {
  return MergesByContent(shard, {type, {}, {}}) || redis::DatabaseIn(type, bucket);
}

bool AllowMultOf(const BucketType& type) { return type.datatype || ConflictRule::DefaultOf(type.policy).allow_mult; }

Status CheckAllowMult(const ShardContext& shard, const ObjectKey& bucket, bool before, std::optional<bool> after) {
  const BucketType& type = *shard.TypeOf(bucket);
  if (after && *after != AllowMultOf(type)) {
    if (type.consistent())
      return Fail(Errc::kInvalidArgument, "Invalid bucket properties: a consistent type has no siblings");
    if (type.datatype)
      return Fail(Errc::kInvalidArgument, "Invalid bucket properties: allow_mult is fixed for types with a datatype");
  }
  if (!before || after != false || !redis::DatabaseIn(bucket.type, bucket.bucket)) return {};
  return Fail(Errc::kInvalidArgument, "Invalid bucket properties: a database of Redis needs allow_mult");
}

Status CheckOpenToClients(const ShardContext& shard, const ObjectKey& key) {
  if (IsOrdered(key) && key.type != kTablesType) return Fail(Errc::kInvalidArgument, "the bucket's name is reserved");
  if (key.type != kTablesType || (!HasTables(shard.topology()) && !IsOrdered(key))) return {};
  return Fail(Errc::kInvalidArgument, "the bucket type tables holds the tables of the DynamoDB API; use that API");
}

bool IsBackedUp(const ObjectKey& key) {
  const table::BucketKind kind = table::KindOf(key.bucket);
  return !IsOrdered(key) || kind == table::BucketKind::kCatalog || kind == table::BucketKind::kItems;
}

bool IsReadInRanges(const ObjectKey& key) {
  using enum table::BucketKind;
  const table::BucketKind kind = table::KindOf(key.bucket);
  return IsOrdered(key) && kind != kFences && kind != kMarks && kind != kPrepared;
}

bool IsReadWithNeighbours(const ObjectKey& key) {
  if (table::KindOf(key.bucket) == table::BucketKind::kPartsOfRedisKeys) return false;
  return !IsReadOnce(key) && !table::IsWholeCollection(key.bucket, key.key);
}

// The record of a replica has the bare prefix of its outbox as its key.
bool IsReadOnce(const ObjectKey& key) {
  const table::BucketKind kind = table::KindOf(key.bucket);
  return kind == table::BucketKind::kFeeds || (kind == table::BucketKind::kOutbox && key.key.size() > kPrefixBits / 8);
}

bool MayHaveStub(std::string_view storage_key) {
  const std::string_view name = storage_key.substr(std::min(storage_key.size(), kHash128Bytes));
  const std::optional<std::string_view> bucket = BucketWithIdIn(name);
  if (!bucket) return false;
  const table::BucketKind kind = table::KindOf(*bucket);
  if (!table::IsDroppable(kind) && kind != table::BucketKind::kStream) return false;
  return !table::IsWholeCollection(*bucket, name.substr(kNameOfBucketWithIdBytes));
}

bool MayExpire(const ObjectKey& key) {
  return table::KindOf(key.bucket) == table::BucketKind::kItems || redis::IsRedisKey(key);
}

std::optional<consistent::Range> EntriesOfFloor(const ObjectKey& key) {
  if (!IsOrdered(key) || key.key.size() != kPrefixBits / 8) return std::nullopt;
  const table::BucketKind kind = table::KindOf(key.bucket);
  if (table::IsDroppable(kind)) return consistent::Range{key.bucket}.Within(PartitionIn(key.bucket, key.key));
  if (kind != table::BucketKind::kStream && kind != table::BucketKind::kOutbox) return std::nullopt;
  return consistent::Range{key.bucket, key.key + '\0', EndOfPrefix(key.key)};
}

bool MayHideValue(const ShardContext& shard, const ObjectKey& key) {
  return redis::IsRedisKey(key) || ShowsOnlyLatest(shard, key);
}

bool ShowsValue(const ShardContext& shard, const ObjectKey& key, std::string_view stored) {
  Result<Object> object = redis::DecodeOutline(stored);
  if (!object) return HasValue(stored);
  if (!redis::IsRedisKey(key)) return !AsShown(shard, key, std::move(*object)).deleted();
  const WallMicros now = shard.CorrectedWallTime();
  return (redis::IsHead(stored) ? redis::KeyState(*object, /*some=*/{}, now) : redis::KeyState(*object, now)).exists();
}

Object AsShown(const ShardContext& shard, const ObjectKey& key, Object object) {
  if (object.siblings.size() <= 1) return object;
  return AsRead(std::move(object), {.allow_mult = !ShowsOnlyLatest(shard, key)});
}

Reapable ReapableOf(const ShardContext& shard, const ObjectKey& key, std::string_view stored) {
  if (DecodeStub(stored)) return Reapable::kNo;
  if (IsCrdt(stored)) return HasValue(stored) ? Reapable::kNo : Reapable::kNow;
  if (key.bucket == consistent::kReceiptBucket) {
    const NodeId sender = consistent::SenderOfReceipt({key.bucket, key.key});
    const BucketType* const type = shard.TypeOf(key);
    if (type != nullptr && type->consistent() && shard.topology().StatusOf(sender) == MembershipStatus::kMember)
      return Reapable::kNo;
  }
  const auto of_head = [](const Object& head) {
    return ObjectRemains{std::ranges::any_of(head.siblings, &Sibling::tombstone), head.vclock.size()};
  };
  const Result<ObjectRemains> remains =
      redis::IsHead(stored) ? redis::DecodeHead(stored).map(of_head) : DecodeObjectRemains(stored);
  // A damaged value may be readable again later.
  if (!remains || remains->vclock_entries > shard.config->reap_vclock_entries_max) return Reapable::kNow;
  return remains->has_tombstone ? Reapable::kWhenOld : Reapable::kNo;
}

Result<std::optional<DeadValue>> AsDeadValue(const ShardContext& shard, const PlacedKey& key, std::string_view stored,
                                             WallMicros now) {
  if (IsCrdt(stored)) {
    Result<CrdtHead> head = DecodeHead(stored);
    if (!head) return Fail(head.error());
    return head->absent() ? std::optional(DeadValue{{}, std::move(head->applied)}) : std::nullopt;
  }
  Result<Object> object = redis::DecodeStored(stored);
  if (!object) return Fail(object.error());
  if (!AsShown(shard, key.key, *object).deleted() && !HasExpired(key, stored, now)) return std::nullopt;
  return DeadValue{std::move(object->vclock), {}};
}

uint64_t TimeOfDeletion(const ObjectKey& key, const Object& deleted, WallMicros now) {
  return std::max(deleted.timestamp, redis::IsRedisKey(key) ? redis::KeyState(deleted, now).latest() : 0);
}

}  // namespace dynamo
