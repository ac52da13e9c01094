#include "node/service/values/redis/field_reader.h"

#include <algorithm>
#include <utility>

#include "node/service/records/field_records.h"

namespace dynamo {
namespace {

// The size of a field is known only once it is read, and any one may have nearly all bytes of its key. So a read takes
// a fixed part of the room, or more if that is what its fields have on average.
size_t RoomToRead(const redis::FieldsNeeded& needed, const redis::FieldsSummary& all, size_t room_bytes) {
  constexpr size_t kPartsOfRoom = 4;
  const uint64_t fields = needed.names.size() + needed.random + (needed.page ? 1 : 0);
  if (fields == 0 || all.count == 0) return 0;
  const uint64_t usual = std::min(fields, all.count) * (all.bytes / all.count);
  return std::min<uint64_t>(all.bytes, std::max<uint64_t>(usual, room_bytes / kPartsOfRoom));
}

}  // namespace

FieldReader::FieldReader(LocalShard* shard) : shard_(shard), places_(shard) {
  shard->store.OnWriting([this](const PlacedKey& key, const WriteOps& ops) { places_.OnWrite(key, ops); });
}

Async<Result<std::optional<FieldReader::SomeFields>>> FieldReader::Read(KeyPtr key, redis::FieldsNeeded needed,
                                                                        TimePoint deadline) {
  if (needed.page) {
    Status prepared = co_await PreparePage(key, &*needed.page, deadline);
    if (!prepared) co_return Fail(std::move(prepared.error()));
  }
  // Named fields wait for writers only after one has come between.
  for (bool locks = !needed.only_named();; locks = true) {
    Result<KeyLocks::Guard> guard;
    if (locks) guard = co_await shard_->store.Lock(key);
    if (!guard) co_return Fail(std::move(guard.error()));
    if (locks && shard_->Now() >= deadline) co_return Fail(Errc::kTimeout, "the key was busy until the deadline");
    Result<Bytes> head = co_await shard_->store.Get(key);
    if (!head || !redis::IsHead(*head)) co_return std::nullopt;
    auto fields = co_await ReadNeeded(key, *head, &needed, deadline);
    if (fields && *fields) co_return SomeFields{std::move(*head), std::move(**fields)};
    if (!fields && IsOutOfMemory(fields.error())) co_return Fail(std::move(fields.error()));
    if (!fields || locks) co_return std::nullopt;
  }
}

Async<Result<std::optional<redis::SomeFields>>> FieldReader::ReadNeeded(KeyPtr key, Bytes head,
                                                                        const redis::FieldsNeeded* needed,
                                                                        TimePoint deadline) {
  const Result<Object> object = redis::DecodeHead(head);
  if (!object) co_return Fail(object.error());
  const redis::FieldsSummary all = redis::SummaryOf(*object).value_or(redis::FieldsSummary());
  const Result<MemoryQuota::Share> room =
      co_await shard_->memory.disk.Await(RoomToRead(*needed, all, shard_->memory.disk.bytes_max()), deadline);
  if (!room) co_return Fail(room.error());
  auto named = co_await ReadFields(&shard_->env, key, head, needed->names);
  if (!named) co_return Fail(std::move(named.error()));
  if (!*named) co_return std::nullopt;
  redis::SomeFields some{std::move(**named)};
  if (needed->only_named()) co_return some;
  const Result<bool> read = co_await places_.Read(key, all.count, needed, &some);
  if (!read) co_return Fail(read.error());
  co_return *read ? std::optional(std::move(some)) : std::nullopt;
}

}  // namespace dynamo
