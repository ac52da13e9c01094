#include "node/service/antientropy/tree_exchange.h"

#include <algorithm>
#include <utility>

#include "node/core/values/encoded_value.h"
#include "node/protocol/tree_messages.h"

namespace dynamo {
namespace {

// Hashes spread keys evenly, so that no valid leaf has more.
constexpr size_t kKeysOfLeafMax = 1u << 17;
// How often a peer may ask to repeat the request while it hashes its tree: for an hour.
constexpr int kAskedMax = 120;

}  // namespace

TimePoint TreeExchange::TreeDeadline() const { return shard_->Now() + shard_->config->anti_entropy_timeout; }

TimePoint TreeExchange::ObjectDeadline(size_t bytes) const {
  return shard_->DeadlineAfter(shard_->config->transfer_timeout, bytes);
}

void TreeExchange::Name(peer::RangeId* out) const { ToProto(*shard_, tree_, out); }

Async<Result<ExchangeResult>> TreeExchange::Run(LeafIndex first) {
  const auto leaves = co_await DifferingLeaves();
  if (!leaves) co_return Fail(leaves.error());
  for (const LeafIndex leaf : *leaves) {
    if (leaf < first) continue;
    // Between leaves only, so that each exchange gets further.
    if (bytes_ >= shard_->config->anti_entropy_bytes_max) {
      result_.next = leaf;
      break;
    }
    ++result_.leaves_differing;
    const Status repaired = co_await RepairLeaf(leaf);
    if (!repaired) co_return Fail(repaired.error());
  }
  co_return result_;
}

Async<Result<std::vector<LeafIndex>>> TreeExchange::DifferingLeaves() {
  const Status fresh = co_await trees_->Refresh(tree_, urgency_);
  if (!fresh) co_return Fail(fresh.error());
  std::vector<uint32_t> nodes{0};
  for (uint32_t level = 0; level < kTreeLevels; ++level) {
    if (level > 0) nodes = ChildrenOf(nodes);
    const auto theirs = co_await AskNodes(level, nodes);
    if (!theirs) co_return Fail(theirs.error());
    // Clients may have written while the peer hashed its tree.
    const Status still_fresh = level == 0 ? co_await trees_->Refresh(tree_, urgency_) : Status{};
    if (!still_fresh) co_return Fail(still_fresh.error());
    if (level == kTreeLevels - 1) {
      for (size_t at = 0; at < nodes.size(); ++at) their_leaves_[nodes[at]] = (*theirs)[at];
    }
    nodes = DifferingNodes(nodes, trees_->Nodes(tree_, level, nodes), *theirs);
    if (nodes.empty()) break;
  }
  co_return nodes;
}

Async<Result<std::vector<Hash128>>> TreeExchange::AskNodes(uint32_t level, std::vector<uint32_t> nodes) {
  peer::TreeGet get;
  get.set_level(level);
  get.mutable_nodes()->Add(nodes.begin(), nodes.end());
  get.set_awaited(urgency_ == Urgency::kAwaited);
  for (int asked = 0; asked < kAskedMax; ++asked) {
    Name(get.mutable_range());
    const auto theirs = co_await shard_->peers.Call<peer::TreeNodes>(peer_, get, TreeDeadline());
    if (!theirs) co_return Fail(theirs.error());
    if (theirs->since() == 0) co_return HashesOf(*theirs, nodes.size());
    get.set_since(theirs->since());
  }
  co_return Fail(Errc::kTimeout, "timed out waiting for the peer's Merkle tree");
}

Async<Result<std::vector<LeafEntry>>> TreeExchange::AskLeaf(LeafIndex leaf) {
  std::vector<LeafEntry> entries;
  for (bool more = true; more;) {
    peer::LeafGet get;
    Name(get.mutable_range());
    get.set_leaf(leaf);
    get.set_awaited(urgency_ == Urgency::kAwaited);
    if (!entries.empty()) get.set_after(entries.back().storage_key);
    const auto range = RangeAskedFor(get, shard_->topology().partitions);
    if (!range) co_return Fail(range.error());
    const auto keys = co_await shard_->peers.Call<peer::LeafKeys>(peer_, std::move(get), TreeDeadline());
    if (!keys) co_return Fail(keys.error());
    auto page = PageOf(*keys, *range);
    if (!page) co_return Fail(Errc::kInternal, page.error().message);
    std::move(page->entries.begin(), page->entries.end(), std::back_inserter(entries));
    if (entries.size() > kKeysOfLeafMax) co_return Fail(Errc::kTooLarge, "a peer's leaf has too many keys");
    more = page->more;
  }
  co_return entries;
}

Async<Result<std::vector<LeafEntry>>> TreeExchange::OwnLeaf(LeafIndex leaf, std::vector<LeafEntry> theirs) {
  KeyRange range = LeafKeyRange(tree_.partition, shard_->topology().partitions, leaf, leaf);
  std::vector<LeafEntry> entries;
  for (bool more = true; more;) {
    auto page = co_await trees_->List(tree_, range, urgency_);
    if (!page && page.error().code != Errc::kCorrupt) co_return Fail(page.error());
    if (!page) {
      for (LeafEntry& entry : theirs) {
        Result<KeyPtr> key = PlaceStorageKey(entry.storage_key, shard_->topology());
        if (!key) co_return Fail(key.error());
        const Result<Bytes> state = co_await shard_->replica.Read(*key);
        entry.corrupt = !state || (!state->empty() && !DecodeValueHeader(*state));
        entry.digest = entry.corrupt ? Hash128{} : DigestOf(*state);
      }
      co_return theirs;
    }
    std::move(page->entries.begin(), page->entries.end(), std::back_inserter(entries));
    more = page->more;
    if (more) range.begin = entries.back().storage_key + '\0';
  }
  co_return entries;
}

Async<Status> TreeExchange::RepairLeaf(LeafIndex leaf) {
  // One damaged block can cover a thousand leaves, so no request is sent whose answer the hashes tell.
  const Hash128 their_hash = their_leaves_.at(leaf);
  if (their_hash == Hash128{} && IsUnreadable(trees_->Nodes(tree_, kTreeLevels - 1, std::vector{leaf}).front()))
    co_return Status{};
  Result<std::vector<LeafEntry>> theirs = Fail(Errc::kCorrupt, "the peer cannot read the leaf");
  if (!IsUnreadable(their_hash)) theirs = co_await AskLeaf(leaf);
  // A leaf that the peer cannot list is repaired by the peer.
  if (!theirs && theirs.error().code == Errc::kCorrupt) {
    ++result_.keys_failed;
    result_.unreadable.insert(leaf);
    co_return Status{};
  }
  if (!theirs) co_return Fail(theirs.error());
  const auto mine = co_await OwnLeaf(leaf, *theirs);
  if (!mine) co_return Fail(mine.error());
  const KeyDifferences differences = CompareLeaves(*mine, *theirs);
  CountCorrupt(leaf, differences.corrupt, *theirs);
  for (const auto* keys : {&differences.only_mine, &differences.only_theirs, &differences.both}) {
    for (const Bytes& key : *keys) {
      const bool repaired = co_await RepairKey(key, /*fetch=*/keys != &differences.only_mine);
      ++(repaired ? result_.keys_repaired : result_.keys_failed);
      if (silent_) co_return Fail(*silent_);
    }
  }
  co_return Status{};
}

void TreeExchange::CountCorrupt(LeafIndex leaf, const std::vector<Bytes>& keys, const std::vector<LeafEntry>& theirs) {
  result_.keys_failed += keys.size();
  for (const Bytes& key : keys) {
    const auto their = std::ranges::lower_bound(theirs, key, {}, &LeafEntry::storage_key);
    if (their == theirs.end() || their->storage_key != key) continue;
    if (their->corrupt) {
      result_.unreadable.insert(leaf);
    } else {
      ++result_.keys_missed;
    }
  }
}

// The peer may have sent a key of another tree.
bool TreeExchange::BelongsHere(const PlacedKey& key) const {
  return shard_->NOf(key.key) == tree_.n_val && HasValidPosition(key, shard_->topology());
}

Async<bool> TreeExchange::RepairKey(Bytes storage_key, bool fetch) {
  const Result<KeyPtr> key = PlaceStorageKey(std::move(storage_key), shard_->topology());
  if (!key || !BelongsHere(**key)) {
    result_.keys_missed += fetch ? 1 : 0;
    co_return false;
  }
  Bytes theirs;
  if (fetch) {
    Result<Bytes> fetched = co_await FetchAndMerge(*key);
    if (!fetched && fetched.error().code == Errc::kCorrupt) {
      result_.unreadable.insert(LeafOf((*key)->position, shard_->topology().partitions));
      co_return false;
    }
    if (!fetched) {
      ++result_.keys_missed;
      co_return false;
    }
    theirs = std::move(*fetched);
  }
  const ReapGeneration reap_generation = shard_->generations.Of((*key)->partition);
  Result<Bytes> mine = co_await shard_->replica.Read(*key);
  if (!mine || mine->empty() || !DecodeValueHeader(*mine)) co_return false;
  if (DigestOf(*mine) == DigestOf(theirs)) co_return true;
  co_return co_await Send(*key, std::move(*mine), reap_generation);
}

// The other requests would fail in the same way.
void TreeExchange::OnFailure(const Error& error) {
  if (error.code == Errc::kReadOnly) peer_is_full_ = true;
  if (error.code == Errc::kTimeout || error.code == Errc::kUnavailable) silent_ = error;
}

// Empty: the peer no longer has the object.
Async<Result<Bytes>> TreeExchange::FetchAndMerge(KeyPtr key) {
  auto state = co_await shard_->peers.Call<peer::ReplicaState>(
      peer_, ReplicaGetBody(*shard_, *key, /*digest_only=*/false), ObjectDeadline(shard_->config->stored_bytes_max()));
  if (!state) {
    OnFailure(state.error());
    co_return Fail(state.error());
  }
  const ReapGeneration reap_generation = state->reap_generation();
  Bytes object = std::move(*state->mutable_object());
  bytes_ += object.size();
  co_await throttle_->Spend(object.size());
  if (!trees_->MayHold(tree_)) co_return Fail(Errc::kNotOwner, "this node no longer owns the partition");
  if (object.empty()) co_return object;
  const auto merged = co_await MergeFetched(shard_, peer_, std::move(key), object, reap_generation);
  if (!merged) co_return Fail(Errc::kStorage, "not merged here: " + merged.error().message);
  co_return object;
}

Async<bool> TreeExchange::Send(KeyPtr key, Bytes object, ReapGeneration reap_generation) {
  if (peer_is_full_) co_return false;
  bytes_ += object.size();
  co_await throttle_->Spend(object.size());
  SharedBytes body = ReplicaPutBody(*shard_, *key, {object, reap_generation}, NodeId{}, /*sync=*/false);
  const auto stored =
      co_await shard_->peers.Call<peer::ReplicaStored>(peer_, std::move(body), ObjectDeadline(object.size()));
  if (!stored) OnFailure(stored.error());
  co_return stored.has_value();
}

}  // namespace dynamo
