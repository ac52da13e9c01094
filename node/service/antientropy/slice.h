// Reads the first objects of a span, for one step of a walk.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "node/core/antientropy/journal_format.h"
#include "node/service/background/throttle.h"
#include "node/service/replica/local_shard.h"

namespace dynamo {

using TypeNames = std::set<std::string>;

// What the comparisons of one shard use to read this node's objects. The pointers outlive it.
struct SliceReader {
  LocalShard* shard = nullptr;
  Throttle* throttle = nullptr;
  std::function<void(const Bytes& storage_key)> on_corrupt;
};

struct SliceWanted {
  Span span;  // Within one partition.
  TypeNames excluded;
  bool with_entries = false;
  // The slice ends soon after one of these limits. With a time, a peer waits for it.
  size_t keys_max = 0;
  uint64_t bytes_max = 0;
  TimePoint until = TimePoint::max();
};

struct Slice {
  struct Item {
    uint64_t point = 0, fingerprint = 0;
  };

  uint64_t last = 0;        // The slice has all objects of the span up to this point.
  std::vector<Item> items;  // In ring order. The fingerprint of a damaged object matches none of another node.
  Bytes entries;
  std::vector<LeafIndex> unreadable;

  // The sum of the fingerprints in the span: a node of the slice's Merkle tree.
  uint64_t SumOf(Span span) const;
};

// Never kCorrupt.
Async<Result<Slice>> ReadSlice(SliceReader reader, SliceWanted wanted);

}  // namespace dynamo
