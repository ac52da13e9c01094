#include "node/service/sites/shared_trees.h"

#include <numeric>

#include "node/core/values/encoded_value.h"
#include "node/service/base/range_scan.h"
#include "node/service/base/sorted_reads.h"

namespace dynamo {

std::optional<uint64_t> FingerprintOf(std::string_view storage_key, std::string_view stored) {
  return DecodeValueHeader(stored) ? std::optional(HashOf(storage_key, DigestOf(stored).low).low) : std::nullopt;
}

uint64_t RootOf(const SharedLeaves& leaves) {
  return std::ranges::count(leaves, kUnknownLeaf) > 0 ? kUnknownLeaf : std::reduce(leaves.begin(), leaves.end());
}

SharedTrees::SharedTrees(LocalShard* shard)
    : shard_(shard),
      scheduled_(&shard->env, &shard->background_admission, Urgency::kScheduled,
                 shard->config->anti_entropy_bytes_per_second),
      awaited_(&shard->env, &shard->background_admission, Urgency::kAwaited, /*bytes_per_second=*/0),
      hashing_(shard->env.scope, shard->config->key_waiters_max),
      reading_(shard->env.scope, shard->config->key_waiters_max) {
  shard->peer_handlers.Add(shard->env.scope, this, &SharedTrees::OnTreeGet);
  shard->peer_handlers.Add(shard->env.scope, this, &SharedTrees::OnOffer);
}

void SharedTrees::OnObjectWritten(const PlacedKey& key) {
  if (trees_.empty() || shard_->sites().SharingOf(key.key.type) == nullptr) return;
  if (const auto tree = trees_.find(key.partition); tree != trees_.end())
    tree->second->hashed.reset(LeafOf(key.position, shard_->topology().partitions));
}

void SharedTrees::MakeRoom() {
  constexpr size_t kTreesMin = 16, kTypeBytes = kTreeLeaves * sizeof(uint64_t);
  size_t bytes = 0;
  for (const auto& [partition, tree] : trees_) bytes += tree->types.size() * kTypeBytes;
  while (trees_.size() > kTreesMin && bytes > shard_->config->site_queue_bytes_max / shard_->env.link->count()) {
    const auto oldest = std::ranges::min_element(
        trees_, {}, [](const auto& each) { return std::pair(each.second.use_count(), each.second->used); });
    if (oldest->second.use_count() > 1) break;
    bytes -= oldest->second->types.size() * kTypeBytes;
    trees_.erase(oldest);
  }
}

Async<SharedLeaves> SharedTrees::Leaves(SharedRange range, bool awaited, TimePoint until) {
  if (!trees_.contains(range.partition)) trees_[range.partition] = std::make_shared<Tree>();
  const std::shared_ptr<Tree> tree = trees_[range.partition];
  tree->used = shard_->Now();
  MakeRoom();
  SharedLeaves leaves(kTreeLeaves, kUnknownLeaf);
  // One partition is hashed at a time, to bound the memory. The lock is held for a few pages, because hashing a
  // partition may take longer than another site waits.
  for (LeafIndex leaf = 0; leaf < kTreeLeaves && shard_->Now() < until;) {
    const Result<KeyLocks::Guard> alone = co_await hashing_.Lock();
    if (!alone) break;
    LeafIndex first = leaf;
    while (first < kTreeLeaves && tree->hashed[first]) ++first;
    LeafIndex end = first;
    while (end < kTreeLeaves && !tree->hashed[end]) ++end;
    if (end > first) end = co_await HashRun(range.partition, tree.get(), first, end, &throttle(awaited));
    const auto type = tree->types.find(range.type);
    for (; leaf < end; ++leaf)
      leaves[leaf] = tree->damaged[leaf] ? kUnknownLeaf : type == tree->types.end() ? kEmptyLeaf : type->second[leaf];
  }
  co_return leaves;
}

Async<LeafIndex> SharedTrees::HashRun(PartitionId partition, Tree* tree, LeafIndex first, LeafIndex end,
                                      Throttle* limit) {
  constexpr size_t kObjectsPerPage = 4096, kPagesAtOnce = 8;
  const uint32_t partitions = shard_->topology().partitions;
  const auto set_state = [tree](LeafIndex leaf, bool hashed) {
    tree->hashed[leaf] = hashed;
    tree->damaged[leaf] = !hashed;
  };
  for (LeafIndex leaf = first; leaf < end; ++leaf) {
    set_state(leaf, true);
    for (auto& [type, leaves] : tree->types) leaves[leaf] = kEmptyLeaf;
  }
  RangeScan scan(shard_->env.storage, ColumnFamily::kObjects, partitions,
                 LeafKeyRange(partition, partitions, first, end - 1));
  LeafIndex current = first;
  for (size_t pages = 0; !scan.at_end(); ++pages) {
    const auto page = co_await scan.Next(kObjectsPerPage, shard_->config->background_page_bytes);
    if (!page || scan.unreadable() > 0) {
      for (LeafIndex leaf = first; leaf < end; ++leaf) set_state(leaf, false);
      co_return end;
    }
    for (const KeyValue& stored : *page) {
      const LeafIndex leaf = LeafOfStorageKey(stored.key, partitions);
      if (std::exchange(current, leaf) != leaf && pages >= kPagesAtOnce) {
        for (LeafIndex later = leaf; later < end; ++later) tree->hashed.reset(later);
        co_return leaf;
      }
      const Result<ObjectKey> key = ParseStorageKey(stored.key);
      if (!key || shard_->sites().SharingOf(key->type) == nullptr) continue;

      const std::optional<uint64_t> fingerprint = FingerprintOf(stored.key, stored.value);
      tree->types.try_emplace(key->type, kTreeLeaves).first->second[leaf] += fingerprint.value_or(0);
      if (!fingerprint) set_state(leaf, false);
    }
    co_await limit->Spend(BytesOf(*page));
  }
  co_return end;
}

// ---- As one owner

Async<Status> SharedTrees::SyncAsOwner(SharedRange range) {
  const Status synced = co_await shard_->store.SyncAll();
  co_return synced ? CheckOwnsShared(*shard_, range) : synced;
}

Async<Result<peer::SiteTree>> SharedTrees::OnTreeGet(peer::SiteTreeGet get) {
  const SharedRange range{get.range().partition(), get.type()};
  if (Status owns = CheckOwnsShared(*shard_, range); !owns) co_return Fail(std::move(owns.error()));
  const SharedLeaves leaves = co_await Leaves(range, get.awaited(), shard_->Now() + shard_->config->site_timeout / 4);
  peer::SiteTree tree;
  tree.mutable_leaves()->Add(leaves.begin(), leaves.end());
  co_return (co_await SyncAsOwner(range)).map([&tree] { return std::move(tree); });
}

Async<Result<peer::SiteLacks>> SharedTrees::OnOffer(peer::SiteOffer offer) {
  const SharedRange range{offer.range().partition(), offer.type()};
  std::vector<Bytes> keys;
  for (const peer::SiteOffer::Key& key : offer.keys())
    keys.push_back(StorageKeyOf({offer.type(), key.bucket(), key.key()}, shard_->topology().ring_seed));
  if (std::ranges::adjacent_find(keys, std::greater_equal<>()) != keys.end())
    co_return Fail(Errc::kInvalidArgument, "the offered keys are not in ring order");
  peer::SiteLacks lacks;
  const auto compare = [&](size_t place, const Result<std::optional<Bytes>>& stored) {
    const peer::SiteOffer::Key& offered = offer.keys(static_cast<int>(place));
    if (!stored || !*stored ||
        (FingerprintOf(keys[place], **stored) != offered.digest() && !IsBeyond(**stored, offered.head())))
      lacks.add_places(static_cast<uint32_t>(place));
  };
  Status read = co_await ReadSorted(shard_->objects.many(), keys, shard_->config->background_page_bytes, compare);
  if (read) read = co_await SyncAsOwner(range);
  co_return read.map([&lacks] { return std::move(lacks); });
}

// ---- For all owners

Async<Result<SharedTrees::Votes>> SharedTrees::CollectVotes(SharedRange range, peer::Request request) {
  const std::vector<NodeId> owners = PreferenceListOf(*shard_, range).owners;
  auto answers =
      co_await AskMembers(shard_, owners, std::move(request), shard_->Now() + shard_->config->site_timeout * 3 / 4);
  Votes votes{{}, MajorityAmong(owners.size())};
  std::string why;
  for (Result<peer::Response>& answer : answers) {
    if (!answer) why = answer.error().message;
    if (answer && (answer->has_site_lacks() || answer->site_tree().leaves_size() == kTreeLeaves))
      votes.answers.push_back(*std::move(answer));
  }
  if (votes.answers.size() >= votes.majority) co_return votes;
  co_return Fail(Errc::kUnavailable, fmt::format("too few owners of partition {} answer at site {}: {}",
                                                 range.partition, shard_->sites().name, why));
}

// Otherwise objects would cross the link only to be refused.
Status SharedTrees::CheckOwnersHaveSpace(const SharedRange& range) const {
  const std::vector<NodeId>& owners = PreferenceListOf(*shard_, range).owners;
  const auto has_space = [this](NodeId owner) { return shard_->TakesWrites(owner) && !shard_->HasFullDisk(owner); };
  if (std::cmp_greater_equal(std::ranges::count_if(owners, has_space), MajorityAmong(owners.size()))) return {};
  return Fail(Errc::kConflict, fmt::format("the disks of site {} are full, or take no writes", shard_->sites().name));
}

Async<Result<peer::SiteTree>> SharedTrees::AskOwners(peer::SiteTreeGet get) {
  const SharedRange range{get.range().partition(), get.type()};
  const Result<Votes> votes = co_await CollectVotes(range, AsRequest(get));
  if (!votes) co_return Fail(votes.error());
  SharedLeaves leaves(kTreeLeaves, kUnknownLeaf);
  for (LeafIndex leaf = 0; leaf < kTreeLeaves; ++leaf) {
    const auto hash_in = [leaf](const peer::Response& answer) {
      return answer.site_tree().leaves(static_cast<int>(leaf));
    };
    const auto agreed = std::ranges::find_if(votes->answers, [&](const peer::Response& answer) {
      return std::cmp_greater_equal(std::ranges::count(votes->answers, hash_in(answer), hash_in), votes->majority);
    });
    if (agreed != votes->answers.end()) leaves[leaf] = hash_in(*agreed);
  }
  peer::SiteTree tree;
  if (get.root() != kUnknownLeaf && get.root() == RootOf(leaves)) co_return tree;
  if (Status room = CheckOwnersHaveSpace(range); !room) co_return Fail(std::move(room.error()));
  tree.mutable_leaves()->Add(leaves.begin(), leaves.end());
  co_return tree;
}

Async<Result<peer::SiteLacks>> SharedTrees::AskOwners(peer::SiteOffer offer) {
  const SharedRange range{offer.range().partition(), offer.type()};
  const Result<Votes> votes = co_await CollectVotes(range, AsRequest(std::move(offer)));
  if (!votes) co_return Fail(votes.error());
  std::map<uint32_t, size_t> without;
  for (const peer::Response& answer : votes->answers) {
    for (const uint32_t place : answer.site_lacks().places()) ++without[place];
  }
  peer::SiteLacks lacks;
  for (const auto& [place, owners] : without) {
    if (votes->answers.size() < votes->majority + owners) lacks.add_places(place);
  }
  co_return (lacks.places().empty() ? Status() : CheckOwnersHaveSpace(range)).map([&lacks] {
    return std::move(lacks);
  });
}

}  // namespace dynamo
