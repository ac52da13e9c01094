#include "node/service/records/divided_keys.h"

#include <utility>
#include <vector>

#include "node/core/consistent/stored_redis_key.h"
#include "node/core/redis/key_name.h"
#include "node/core/table/layout.h"

namespace dynamo {

bool IsDivided(const ObjectKey& key, std::string_view stored) {
  if (!redis::IsRedisKey(key) || !stored.contains(redis::kDirectoryMark)) return false;
  const Result<Object> object = DecodeObject(stored);
  return object && redis::DirectoryOf(*object);
}

Async<Result<Bytes>> ReadDivided(StorageScanner* snapshot, ObjectKey key, Bytes stored, uint32_t partitions,
                                 uint64_t ring_seed) {
  Result<Object> object = DecodeObject(stored);
  const std::optional<redis::Directory> directory = object ? redis::DirectoryOf(*object) : std::nullopt;
  if (!directory) co_return stored;
  std::vector<Bytes> parts;
  for (const consistent::KeyName& part : consistent::NamesOfAllParts({key.bucket, key.key}, *directory, partitions)) {
    const Bytes storage_key = StorageKeyOf({key.type, part.bucket, part.key}, ring_seed);
    const auto found = co_await snapshot->Scan(ColumnFamily::kObjects, storage_key, storage_key + '\0', 1, 1);
    if (!found) co_return Fail(found.error());
    Result<Bytes> value = found->empty() ? Bytes() : table::ValueOfObject(found->front().value);
    if (!value) co_return value;
    parts.push_back(*std::move(value));
  }
  co_return EncodeObject(consistent::WholeKeyOf(*std::move(object), *directory, {parts.begin(), parts.end()}));
}

}  // namespace dynamo
