#include "node/service/base/placed_key.h"

#include <utility>

namespace dynamo {

KeyPtr PlaceOnRing(ObjectKey key, const Topology& topology) {
  auto placed = std::make_shared<PlacedKey>();
  placed->storage_key = StorageKeyOf(key, topology.ring_seed);
  placed->key = std::move(key);
  placed->position = PositionOfStorageKey(placed->storage_key);
  placed->partition = PartitionOf(placed->position, topology.partitions);
  return placed;
}

Result<KeyPtr> PlaceStorageKey(Bytes storage_key, const Topology& topology) {
  Result<ObjectKey> key = ParseStorageKey(storage_key);
  if (!key) return Fail(std::move(key.error()));
  auto placed = std::make_shared<PlacedKey>();
  placed->key = std::move(*key);
  placed->position = PositionOfStorageKey(storage_key);
  placed->partition = PartitionOf(placed->position, topology.partitions);
  placed->storage_key = std::move(storage_key);
  return KeyPtr(std::move(placed));
}

Result<KeyPtr> PlaceName(std::string_view name, const Topology& topology) {
  return PlaceStorageKey(ToBytes(PositionOfName(name, topology.ring_seed)).append(name), topology);
}

bool HasValidPosition(const PlacedKey& key, const Topology& topology) {
  return StorageKeyOf(key.key, topology.ring_seed) == key.storage_key;
}

ObjectKey FromProto(const peer::Key& key) { return {key.type(), key.bucket(), key.key()}; }

void ToProto(const ObjectKey& key, peer::Key* out) {
  out->set_type(key.type);
  out->set_bucket(key.bucket);
  out->set_key(key.key);
}

Status CheckName(const ObjectKey& key) {
  // Far below the 32-bit lengths of a storage key, because RocksDB works best with short keys.
  constexpr size_t kNameBytesMax = 64 * 1024;
  if (key.type.empty()) return Fail(Errc::kInvalidArgument, "Type cannot be zero-length");
  if (key.bucket.empty()) return Fail(Errc::kInvalidArgument, "Bucket cannot be zero-length");
  if (key.key.empty()) return Fail(Errc::kInvalidArgument, "Key cannot be zero-length");
  if (key.type.size() + key.bucket.size() + key.key.size() <= kNameBytesMax) return {};
  return Fail(Errc::kInvalidArgument, "type, bucket and key together exceed 65536 bytes");
}

}  // namespace dynamo
