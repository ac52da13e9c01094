#include "node/protocol/transfer_messages.h"

#include <algorithm>
#include <utility>

#include "node/core/values/encoded_value.h"
#include "node/core/version/object_key.h"

namespace dynamo {
namespace {

auto BadChunk(std::string_view what) {
  return Fail(Errc::kCorrupt, "transfer chunk from a peer: " + std::string(what));
}
auto BadProof(std::string_view what) { return Fail(Errc::kInvalidArgument, "unowned proof: " + std::string(what)); }

// Covers everything in the chunk.
Hash128 ChecksumOf(const peer::TransferChunk& chunk) {
  Bytes all;
  ByteWriter writer(&all);
  for (const peer::TransferObject& object : chunk.objects()) {
    writer.Hash(HashOf(object.storage_key()));
    writer.Hash(HashOf(object.object()));
  }
  writer.U8(chunk.more() ? 1 : 0);
  writer.Raw(chunk.last());
  return HashOf(all);
}

}  // namespace

Result<KeyRange> RangeAskedFor(const peer::TransferGet& get, uint32_t partitions) {
  const bool leaves = get.first_leaf() <= get.last_leaf() && get.last_leaf() < kTreeLeaves;
  if (get.range().partition() >= partitions || !leaves) {
    return Fail(Errc::kInvalidArgument, "transfer: no such partition or leaves");
  }
  KeyRange range = LeafKeyRange(get.range().partition(), partitions, get.first_leaf(), get.last_leaf());
  if (get.after().empty()) return range;
  if (!range.Contains(get.after())) return Fail(Errc::kInvalidArgument, "transfer: `after` is outside of the leaves");
  range.begin = get.after() + '\0';
  return range;
}

size_t BytesAskedFor(const peer::TransferGet& get) { return std::clamp<size_t>(get.max_bytes(), 1, kChunkBytesMax); }

void ToProto(Chunk chunk, peer::TransferChunk* out) {
  for (ChunkObject& object : chunk.objects) {
    peer::TransferObject* added = out->add_objects();
    added->set_storage_key(std::move(object.storage_key));
    added->set_object(std::move(object.object));
  }
  out->set_more(chunk.more);
  out->set_last(std::move(chunk.last));
  out->set_checksum(ToBytes(ChecksumOf(*out)));
}

Result<Chunk> ChunkOf(peer::TransferChunk chunk, const KeyRange& range) {
  if (chunk.checksum().size() != kHash128Bytes || chunk.checksum() != ToBytes(ChecksumOf(chunk))) {
    return BadChunk("wrong checksum");
  }
  if (static_cast<size_t>(chunk.objects_size()) > kChunkObjectsMax) return BadChunk("too many objects");
  if (chunk.more() && !range.Contains(chunk.last())) return BadChunk("`last` is outside of the leaves");
  Chunk out{{}, chunk.more(), chunk.last()};
  out.objects.reserve(static_cast<size_t>(chunk.objects_size()));
  for (peer::TransferObject& object : *chunk.mutable_objects()) {
    const bool ordered = out.objects.empty() || out.objects.back().storage_key < object.storage_key();
    const bool within = range.Contains(object.storage_key()) && (!chunk.more() || object.storage_key() <= chunk.last());
    if (!ordered || !within) return BadChunk("keys out of order or range");
    if (!ParseStorageKey(object.storage_key())) return BadChunk("malformed key");
    if (!DecodeValueHeader(object.object())) return BadChunk("an object fails its checksum");
    out.objects.push_back({std::move(*object.mutable_storage_key()), std::move(*object.mutable_object())});
  }
  return out;
}

Result<std::vector<LeafEntry>> EntriesToProve(const peer::UnownedProof& proof, uint32_t partitions) {
  if (proof.range().partition() >= partitions) return BadProof("no such partition");
  if (proof.keys().empty() || static_cast<size_t>(proof.keys_size()) > kProofKeysMax) {
    return BadProof("no keys, or too many");
  }
  const KeyRange range = LeafKeyRange(proof.range().partition(), partitions, 0, kTreeLeaves - 1);
  std::vector<LeafEntry> entries;
  for (const peer::LeafKey& key : proof.keys()) {
    const bool ordered = entries.empty() || entries.back().storage_key < key.storage_key();
    if (!ordered || !range.Contains(key.storage_key())) return BadProof("keys out of order or range");
    if (!ParseStorageKey(key.storage_key())) return BadProof("malformed key");
    if (key.digest().size() != kHash128Bytes) return BadProof("malformed digest");
    entries.push_back({key.storage_key(), ByteReader(key.digest()).Hash(), false});
  }
  return entries;
}

Result<LeafHashes> LeavesToProve(const peer::UnownedProof& proof) {
  if (proof.leaves().empty()) return BadProof("no leaves");
  LeafHashes leaves;
  ByteReader hashes(proof.leaf_hashes());
  for (const LeafIndex leaf : proof.leaves()) {
    const bool ordered = leaves.empty() || leaves.back().first < leaf;
    if (!ordered || leaf >= kTreeLeaves) return BadProof("leaves out of order or range");
    leaves.emplace_back(leaf, hashes.Hash());
  }
  if (!hashes.at_end()) return BadProof("as many hashes as leaves are needed");
  return leaves;
}

Result<std::vector<uint32_t>> LackingOf(const peer::UnownedProved& proved, size_t count) {
  std::vector<uint32_t> lacking;
  for (const uint32_t index : proved.lacking()) {
    const bool ordered = lacking.empty() || lacking.back() < index;
    if (!ordered || index >= count)
      return Fail(Errc::kCorrupt, "unowned proof from a peer: indices out of order or range");
    lacking.push_back(index);
  }
  return lacking;
}

}  // namespace dynamo
