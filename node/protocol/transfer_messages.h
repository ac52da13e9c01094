// Messages for the transfer of partitions, encoded and decoded. Data from a peer is bounded and well-formed once it has
// passed here.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "node/core/antientropy/hash_tree.h"
#include "node/core/antientropy/leaf_range.h"
#include "node/protocol/peer.pb.h"

namespace dynamo {

// Limits of one response: bytes, except for its first object, and objects.
inline constexpr size_t kChunkBytesMax = 4u << 20;
inline constexpr size_t kChunkObjectsMax = 4096;
// The most keys in one UnownedProof.
inline constexpr size_t kProofKeysMax = 1024;

struct ChunkObject {
  Bytes storage_key;
  Bytes object;  // Encoded.

  friend bool operator==(const ChunkObject&, const ChunkObject&) = default;
};

// Some of the objects under a tree's leaves, keys ascending.
struct Chunk {
  std::vector<ChunkObject> objects;
  bool more = false;
  Bytes last;  // The key after which the next chunk begins.

  friend bool operator==(const Chunk&, const Chunk&) = default;
};

// The range that a request asks for: after `after`, within the leaves. kInvalidArgument: no such partition or leaves,
// or `after` lies outside of them.
Result<KeyRange> RangeAskedFor(const peer::TransferGet& get, uint32_t partitions);
// From 1 to kChunkBytesMax.
size_t BytesAskedFor(const peer::TransferGet& get);

void ToProto(Chunk chunk, peer::TransferChunk* out);
// kCorrupt: wrong checksum, too many objects, keys not ascending within `range`, a malformed key, an object that fails
// its checksum, or no progress.
Result<Chunk> ChunkOf(peer::TransferChunk chunk, const KeyRange& range);

// The entries asked about. kInvalidArgument: none, too many, not ascending within the tree's partition, or malformed.
Result<std::vector<LeafEntry>> EntriesToProve(const peer::UnownedProof& proof, uint32_t partitions);
// Or the leaves, with their hashes. kInvalidArgument: none, not ascending, no such leaf, or malformed.
using LeafHashes = std::vector<std::pair<LeafIndex, Hash128>>;
Result<LeafHashes> LeavesToProve(const peer::UnownedProof& proof);
// The indices, below `count`, of entries that the peer lacks. kCorrupt: not ascending, or out of range.
Result<std::vector<uint32_t>> LackingOf(const peer::UnownedProved& proved, size_t count);

}  // namespace dynamo
