#include "node/service/values/redis/step_memory.h"

#include <optional>
#include <utility>

#include "node/core/redis/hash_and_set_parts.h"
#include "node/service/quorum/reads.h"
#include "node/service/records/expiry_notes.h"
#include "node/service/values/redis/field_places.h"

namespace dynamo {
namespace {

size_t BytesOfWords(const ShardContext& shard, const std::vector<redis::Command>& commands) {
  return redis::BytesForManyFields(commands) + redis::BytesOfPadding(commands, shard.config->object_bytes_max);
}

}  // namespace

std::optional<size_t> KnownBytesOfStep(LocalShard* shard, const PlacedKey& key,
                                       const std::vector<redis::Command>& commands) {
  if (!shard->IsOwner(shard->self, key)) return BytesOfWords(*shard, commands);
  const std::optional<ObjectSummary> own = shard->replica.CachedHeader(key);
  return own && !own->has_records ? std::optional(BytesOfWords(*shard, commands) + own->bytes) : std::nullopt;
}

Async<Result<size_t>> BytesOfStep(LocalShard* shard, KeyPtr key, const std::vector<redis::Command>* commands) {
  constexpr size_t kRoomOfAFieldRead = 64;
  const size_t of_words = BytesOfWords(*shard, *commands);
  const std::optional<ObjectSummary> own = co_await shard->replica.ReadHeader(key);
  if (own && !own->has_records) co_return of_words + own->bytes;
  const std::optional<redis::FieldsNeeded> needed = redis::FieldsNeededBy(*commands);
  if (own && needed && needed->random == 0) co_return of_words;
  const Result<Bytes> stored = co_await shard->store.Get(key);
  if (!stored) co_return of_words;
  // The key has a hint, which is read as well.
  if (!redis::IsHead(*stored)) co_return of_words + 2 * stored->size();
  std::optional<redis::FieldsSummary> all = redis::SummaryOfStored(*stored);
  if (!all || HasExpired(*key, *stored, shard->CorrectedWallTime())) co_return of_words;
  if (needed && needed->random <= FieldPlaces::kDrawsOfAnyKey &&
      (needed->random == 0 || FieldPlaces::DrawsFew(*needed, all->count)))
    co_return of_words;
  if (needed && FieldPlaces::DrawsFew(*needed, all->count)) {
    all->bytes = all->bytes / all->count * needed->random;
    all->count = static_cast<decltype(all->count)>(needed->random);
  }
  Status fits = redis::CheckMemoryOfStep(*commands, *all, shard->config->step_memory_bytes_max);
  if (!fits) co_return Fail(std::move(fits.error()));
  co_return of_words + kDecodedFieldsFactor * all->bytes + kRoomOfAFieldRead * all->count;
}

size_t RoomForFields(const redis::FieldsNeeded& needed) {
  constexpr size_t kPageBytes = 1u << 20;
  return redis::BytesForFields(needed.names.size() + needed.random) + (needed.page ? kPageBytes : 0);
}

size_t BytesOf(const redis::SomeFields& some) {
  size_t bytes = 0;
  for (const auto& [name, field] : some.fields) bytes += name.size() + field.value.size();
  return bytes;
}

Async<bool> HasExpiredFields(LocalShard* shard, KeyPtr key, WallMicros now) {
  if (!shard->IsOwner(shard->self, *key)) co_return false;
  const std::optional<ObjectSummary> own = co_await shard->replica.ReadHeader(key);
  if (!own || !own->has_records) co_return false;
  const Result<Bytes> head = co_await shard->store.Get(key);
  co_return head.has_value() && HasExpired(*key, *head, now);
}

}  // namespace dynamo
