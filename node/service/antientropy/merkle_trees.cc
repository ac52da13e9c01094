#include "node/service/antientropy/merkle_trees.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "node/core/values/encoded_value.h"
#include "node/service/base/range_scan.h"

namespace dynamo {
namespace {

constexpr uint32_t kRefreshersMax = 64;
constexpr size_t kScanItems = 4096;

}  // namespace

// A scan that goes from leaf to leaf. A leaf's mark may be removed only if it is not newer than the first page that
// read any object of that leaf, also one of another N.
struct MerkleTrees::Progress {
  HashTree* tree;
  LeafIndex leaf;
  LeafHash hash;
  HashTree::MarkCount began;

  void AdvanceTo(LeafIndex next, HashTree::MarkCount page_began) {
    for (; leaf < next; ++leaf) {
      tree->SetLeaf(leaf, hash.value(), began);

      hash = LeafHash();
      began = page_began;
    }
  }
};

MerkleTrees::MerkleTrees(ShardContext* shard, Throttle* scheduled, Throttle* awaited)
    : shard_(shard), scheduled_(scheduled), awaited_(awaited), refreshing_(shard->env.scope, kRefreshersMax) {}

std::vector<ReplicaRange> MerkleTrees::Owned() const {
  const std::set<uint32_t> n_vals = NsInUse(shard_->topology());
  std::vector<ReplicaRange> owned;
  for (PartitionId partition = 0; partition < shard_->topology().partitions; ++partition) {
    if (shard_->ShardOf(partition) != shard_->env.link->self()) continue;
    for (const uint32_t n_val : n_vals) {
      if (Owns({partition, n_val})) owned.push_back({partition, n_val});
    }
  }
  return owned;
}

bool MerkleTrees::Owns(ReplicaRange tree) const {
  return shard_->PreferenceListOf(tree.partition, tree.n_val).Owns(shard_->self);
}

void MerkleTrees::OnTopology() {
  const std::set<uint32_t> n_vals = NsInUse(shard_->topology());
  std::erase_if(trees_,
                [&](const auto& entry) { return !n_vals.contains(entry.first.n_val) || !MayHold(entry.first); });
  if (std::exchange(types_, shard_->topology().types) == shard_->topology().types) return;
  // Objects may belong to other trees now. Trees stay, because one may be in a comparison, and a new tree would look
  // as if nothing were stored.
  for (const auto& [name, tree] : trees_) tree->MarkAll();
}

void MerkleTrees::OnObjectWritten(const PlacedKey& key) {
  // A tree that does not exist yet begins with all leaves marked.
  const auto found = trees_.find({key.partition, shard_->NOf(key.key)});
  if (found != trees_.end()) found->second->Mark(LeafOf(key.position, shard_->topology().partitions));
}

void MerkleTrees::MarkAll(ReplicaRange tree) {
  if (trees_.contains(tree)) Find(tree)->MarkAll();
}

// No tree is dropped for another one, because a new tree would look to a comparison as if nothing were stored.
Status MerkleTrees::CheckRoomFor(ReplicaRange tree) const {
  const size_t trees_max = shard_->config->merkle_trees_max;
  if (trees_.size() < trees_max || trees_.contains(tree)) return {};
  return Fail(Errc::kTooLarge, fmt::format("a shard of this node has the memory for {} Merkle trees, and its "
                                           "partitions need {}: raise memory-budget-bytes in that ratio, or add nodes",
                                           trees_max, std::max(Owned().size(), trees_max + 1)));
}

MerkleTrees::TreePtr MerkleTrees::Find(ReplicaRange tree) {
  TreePtr& found = trees_[tree];
  if (found == nullptr) found = std::make_shared<HashTree>();
  return found;
}

bool MerkleTrees::HasUnreadable(ReplicaRange tree) {
  if (!trees_.contains(tree)) return false;
  const TreePtr found = Find(tree);
  for (LeafIndex leaf = 0; leaf < kTreeLeaves; ++leaf) {
    if (IsUnreadable(found->NodeAt(kTreeLevels - 1, leaf))) return true;
  }
  return false;
}

std::shared_ptr<void> MerkleTrees::Hurry(ReplicaRange tree, Urgency urgency) {
  if (urgency == Urgency::kScheduled) return nullptr;
  const auto entry = awaited_trees_.insert(tree);
  return {nullptr, [this, entry](void*) { awaited_trees_.erase(entry); }};
}

Async<Status> MerkleTrees::Refresh(ReplicaRange name, Urgency urgency, LeafIndex first, LeafIndex last) {
  if (Status room = CheckRoomFor(name); !room) co_return room;
  const std::shared_ptr<void> hurry = Hurry(name, urgency);
  const HashTree::MarkCount since = Now(name);  // Leaves that others hash meanwhile are not read again.
  // Of two scans of one leaf, the earlier could finish last.
  Result<KeyLocks::Guard> alone = co_await refreshing_.Acquire(Hash128{name.partition, name.n_val});
  if (!alone) co_return Fail(Errc::kOverloaded, "overload: too many requests wait for one Merkle tree");
  const TreePtr tree = Find(name);
  while (const auto run = tree->NextMarked(first, since)) {
    if (run->first > last) break;
    const LeafIndex end = std::min(run->second, last);
    Status scanned = co_await ScanRun(name, tree, run->first, end);
    if (!scanned && scanned.error().code == Errc::kCorrupt) {
      scanned = co_await ScanOneByOne(name, tree, run->first, end);
    }
    if (!scanned) co_return scanned;
    first = end + 1;
  }
  co_return Status{};
}

Async<Status> MerkleTrees::ScanRun(ReplicaRange name, TreePtr tree, LeafIndex first, LeafIndex last) {
  const uint32_t partitions = shard_->topology().partitions;
  KeyRange range = LeafKeyRange(name.partition, partitions, first, last);
  HashTree::MarkCount page_began = tree->Now();
  Progress progress{tree.get(), first, {}, page_began};
  std::vector<LeafIndex> to_read_again;
  for (bool more = true; more;) {
    page_began = tree->Now();
    auto page = co_await shard_->env.storage->Scan(ColumnFamily::kObjects, range.begin, range.end, kScanItems,
                                                   shard_->config->background_page_bytes);
    if (!page) co_return Fail(std::move(page.error()));
    for (const KeyValue& stored : *page) {
      const LeafIndex leaf = LeafOfStorageKey(stored.key, partitions);
      // Also for an object of another tree: this page has read the leaf, and no later one will.
      progress.AdvanceTo(leaf, page_began);
      const std::optional<LeafEntry> entry = EntryOf(name, stored);
      if (!entry) continue;
      if (entry->corrupt) to_read_again.push_back(leaf);
      // Objects that fail their checksum have a hash, too, which differs from that of every peer.
      progress.hash.Add(stored.key, entry->corrupt ? HashOf(stored.value) : entry->digest);
    }
    more = IsFull(*page, kScanItems, shard_->config->background_page_bytes);
    if (more) range.begin = page->back().key + '\0';
    co_await LimitOf(name)->Spend(BytesOf(*page));
  }
  progress.AdvanceTo(last + 1, page_began);
  // A read may have failed just once, and no write would mark the leaf again.
  for (const LeafIndex leaf : to_read_again) tree->Mark(leaf);
  co_return Status{};
}

// The storage cannot read something in this run of leaves: finds the leaf.
Async<Status> MerkleTrees::ScanOneByOne(ReplicaRange name, TreePtr tree, LeafIndex first, LeafIndex last) {
  for (LeafIndex leaf = first; leaf <= last; ++leaf) {
    const HashTree::MarkCount began = tree->Now();
    const Status scanned = co_await ScanRun(name, tree, leaf, leaf);
    if (scanned) continue;
    if (scanned.error().code != Errc::kCorrupt) co_return scanned;
    // A damaged block covers neighbouring leaves. The log names the first one.
    const auto was_unreadable = [&](LeafIndex at) { return IsUnreadable(tree->NodeAt(kTreeLevels - 1, at)); };
    if (!was_unreadable(leaf) && (leaf == 0 || !was_unreadable(leaf - 1))) {
      shard_->env.log.Error("leaf_not_readable partition={} leaf={} error={}", name.partition, leaf,
                            scanned.error().message);
    }
    tree->SetLeaf(leaf, UnreadableLeaf(shard_->self), began);
    // It is tried again until it can be read.
    tree->Mark(leaf);
  }
  co_return Status{};
}

std::optional<LeafEntry> MerkleTrees::EntryOf(ReplicaRange tree, const KeyValue& stored) const {
  const Result<ObjectKey> key = ParseStorageKey(stored.key);
  if (!key || shard_->NOf(*key) != tree.n_val) return std::nullopt;
  if (!DecodeValueHeader(stored.value)) {
    if (corrupt_) corrupt_(stored.key);
    return LeafEntry{stored.key, {}, /*corrupt=*/true};
  }
  return LeafEntry{stored.key, DigestOf(stored.value), false};
}

Async<Result<LeafPage>> MerkleTrees::List(ReplicaRange tree, KeyRange range, Urgency urgency) {
  Throttle* const limit = urgency == Urgency::kAwaited ? awaited_ : scheduled_;
  LeafPage page;
  // A page may hold only objects of another N.
  do {
    auto stored = co_await shard_->env.storage->Scan(ColumnFamily::kObjects, range.begin, range.end, kLeafKeysMax,
                                                     shard_->config->background_page_bytes);
    if (!stored) co_return Fail(std::move(stored.error()));
    for (const KeyValue& item : *stored) {
      if (std::optional<LeafEntry> entry = EntryOf(tree, item)) page.entries.push_back(std::move(*entry));
    }
    page.more = IsFull(*stored, kLeafKeysMax, shard_->config->background_page_bytes);
    if (page.more) range.begin = stored->back().key + '\0';
    co_await limit->Spend(BytesOf(*stored));
  } while (page.more && page.entries.empty());
  co_return page;
}

}  // namespace dynamo
