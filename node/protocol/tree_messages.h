// Merkle trees and the keys under their leaves, encoded and decoded. Data from a peer is bounded and well-formed once
// it has passed here.
#pragma once

#include <vector>

#include "common/base/result.h"
#include "node/core/antientropy/leaf_range.h"
#include "node/core/antientropy/tree_diff.h"
#include "node/protocol/peer.pb.h"

namespace dynamo {

// The most keys in one LeafKeys.
inline constexpr size_t kLeafKeysMax = 1024;

// Keys under one leaf, ascending.
struct LeafPage {
  std::vector<LeafEntry> entries;
  bool more = false;
};

// The nodes asked for. kInvalidArgument: no such nodes, or not in ascending order.
Result<std::vector<uint32_t>> NodesAskedFor(const peer::TreeGet& get);

void ToProto(const std::vector<Hash128>& hashes, peer::TreeNodes* out);
// kCorrupt: not exactly `count` hashes.
Result<std::vector<Hash128>> HashesOf(const peer::TreeNodes& nodes, size_t count);

// The range that a request asks for: after `after`, within the leaf. kInvalidArgument: no such partition or leaf, or
// `after` lies outside of it.
Result<KeyRange> RangeAskedFor(const peer::LeafGet& get, uint32_t partitions);

void ToProto(const LeafPage& page, peer::LeafKeys* out);
// kCorrupt: too many keys, not ascending within `range`, a malformed key or digest, or no progress.
Result<LeafPage> PageOf(const peer::LeafKeys& keys, const KeyRange& range);

}  // namespace dynamo
