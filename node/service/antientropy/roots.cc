#include "node/service/antientropy/roots.h"

#include <map>

#include "node/core/antientropy/hash_tree.h"
#include "node/core/topology/ns_in_use.h"
#include "node/core/values/encoded_value.h"
#include "node/service/base/replica_range.h"
#include "node/service/replica/stubs/object_scan.h"

namespace dynamo {
namespace {

using TreesByN = std::map<uint32_t, HashTree>;

void AddToItsTree(const SliceReader& reader, const KeyValue& stored, TreesByN* trees) {
  const Result<ObjectKey> key = ParseStorageKey(stored.key);
  if (!key) return;
  const auto tree = trees->find(reader.shard->NOf(*key));
  if (tree == trees->end()) return;
  const LeafIndex leaf = LeafOfStorageKey(stored.key, reader.shard->topology().partitions);
  if (IsIntact(stored.value)) {
    tree->second.Add(leaf, stored.key, DigestOf(stored.value));
  } else {
    tree->second.Add(leaf, stored.key, HashOf(stored.value));
    reader.on_corrupt(stored.key);
  }
}

}  // namespace

Async<Result<std::vector<TreeRoot>>> ReadRoots(SliceReader reader, PartitionId partition, TimePoint deadline) {
  constexpr size_t kPageObjects = 4096;
  LocalShard* const shard = reader.shard;
  TreesByN trees;
  for (const uint32_t n_val : NsInUse(shard->topology())) {
    if (Owns(*shard, {partition, n_val})) trees.try_emplace(n_val);
  }

  const uint32_t partitions = shard->topology().partitions;
  const KeyRange whole = LeafKeyRange(partition, partitions, 0, kTreeLeaves - 1);
  ObjectScan scan(&shard->objects, whole, ObjectScan::Shows::kDigests);
  while (!scan.at_end()) {
    if (shard->Now() >= deadline) co_return Fail(Errc::kTimeout, "the partition was not read in time");
    const auto page = co_await scan.Next(kPageObjects, shard->config->background_page_bytes);
    if (!page) co_return Fail(page.error());
    for (const KeyValue& stored : *page) AddToItsTree(reader, stored, &trees);
    co_await reader.throttle->Spend(BytesOf(*page));
  }

  std::vector<TreeRoot> roots;
  for (auto& [n_val, tree] : trees) {
    for (const LeafIndex leaf : scan.unreadable_leaves()) tree.AddUnreadable(leaf, shard->self);
    roots.push_back({n_val, tree.Root()});
  }
  co_return roots;
}

}  // namespace dynamo
