// A key with its position on the ring and its partition, computed once per request.
#pragma once

#include <memory>

#include "common/base/bytes.h"
#include "common/base/hash.h"
#include "node/core/topology/topology.h"
#include "node/core/values/key_text.h"
#include "node/core/version/object_key.h"
#include "node/protocol/peer.pb.h"

namespace dynamo {

// A key with its place on the ring.
struct PlacedKey {
  ObjectKey key;
  Bytes storage_key;  // The key in RocksDB.
  Hash128 position;   // The hash of the key: its position on the ring.

  PartitionId partition = 0;
};
// Coroutines and callbacks share a key with its ring position and partition.
using KeyPtr = std::shared_ptr<const PlacedKey>;

KeyPtr PlaceOnRing(ObjectKey key, const Topology& topology);
// Takes the position from the storage key instead of hashing again. kCorrupt if malformed.
Result<KeyPtr> PlaceStorageKey(Bytes storage_key, const Topology& topology);

// `name`: a storage key without its position. kCorrupt if malformed.
Result<KeyPtr> PlaceName(std::string_view name, const Topology& topology);

// Whether the position in the storage key is the one of its object key on this ring. Verifies
// storage keys that peers send.
bool HasValidPosition(const PlacedKey& key, const Topology& topology);

ObjectKey FromProto(const peer::Key& key);
void ToProto(const ObjectKey& key, peer::Key* out);

// kInvalidArgument: a part of the name is empty, or the name is too long.
Status CheckName(const ObjectKey& key);

}  // namespace dynamo
