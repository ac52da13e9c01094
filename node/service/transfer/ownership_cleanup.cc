#include "node/service/transfer/ownership_cleanup.h"

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <utility>

#include "node/core/values/encoded_value.h"
#include "node/env/async/task_group.h"
#include "node/protocol/transfer_messages.h"
#include "node/service/replica/object_batches.h"
#include "node/service/replica/stubs/object_scan.h"

namespace dynamo {
namespace {

// Finds, at the latest, delayed writes that arrived after the last scan.
constexpr Duration kScanAgain{60'000'000};
constexpr Duration kCleanAgainAfter{2'000'000};
// While this node sends partitions, the clean-up of each is followed by a rest that is so many times as long.
constexpr int kRestsPerWork = 3;

uint64_t BytesWithRecords(const KeyValue& stored) {
  return stored.key.size() + (IsHeadOfRecords(stored.value) ? DigestStateOf(stored.value).bytes : stored.value.size());
}

// How many of the items are not in the last leaf, which may go on in the next page; all if there is no other leaf.
size_t InWholeLeaves(const std::vector<KeyValue>& items, uint32_t partitions) {
  size_t end = items.size();
  while (end > 0 && LeafOfStorageKey(items[end - 1].key, partitions) == LeafOfStorageKey(items.back().key, partitions))
    --end;
  return end == 0 ? items.size() : end;
}

}  // namespace

OwnershipCleanup::OwnershipCleanup(LocalShard* shard, const TransferSource* source)
    : shard_(shard),
      source_(source),
      throttle_(&shard->env, &shard->background_admission, Urgency::kAwaited, shard->config->transfer_bytes_per_second),
      job_(shard->env, [this] { return Turn(); }) {}

// Most changes concern few partitions, or none.
void OwnershipCleanup::OnTopology() {
  const Topology& topology = shard_->topology();
  ++changes_;
  left_.reset();
  const bool same_types = std::exchange(types_, topology.types) == topology.types;
  for (PartitionId partition = 0; partition < topology.partitions; ++partition) {
    if (shard_->ShardOf(partition) != shard_->env.link->self()) continue;
    Holders holders;
    for (const uint32_t n_val : NsInUse(topology)) {
      holders.push_back(shard_->OwnersOf(partition, n_val));
      holders.push_back(shard_->PendingOwnersOf(partition, n_val));
    }
    LastChange& last = last_changes_[partition];
    if (same_types && last.holders == holders) continue;
    last = {std::move(holders), changes_};
    Forget(partition);
  }
  scan_by_ = TimePoint::min();
  job_.Hurry();
}

void OwnershipCleanup::Forget(PartitionId partition) {
  scanned_.erase(partition);
  if (scanning_ == partition) scanning_.reset();
}

void OwnershipCleanup::OnObjectWritten(const PlacedKey& key) {
  if (cleaning_ == key.partition) written_.insert(key.position);
  if (!HasNone(key.partition) && scanning_ != key.partition) return;
  if (scanning_ == key.partition) scanned_types_.insert(key.key.type);
  if (!IsUnowned(key.partition, shard_->NOf(key.key))) return;
  Forget(key.partition);
}

Async<Result<Duration>> OwnershipCleanup::Turn() {
  // A stale volume must not send anything to other nodes.
  if (!shard_->serving) co_return Job::kUntilWoken;
  // Objects that wait for owners that are down are not read again before one of these is up.
  const auto is_up = [this](NodeId owner) { return shard_->TakesWrites(owner); };
  if (waits_for_.empty() || std::ranges::any_of(waits_for_, is_up) || shard_->Now() >= scan_by_) {
    const uint64_t changes = changes_;
    const std::optional<Left> left = co_await CleanUpAll();
    if (changes != changes_) co_return Job::kNoPause;
    left_ = left;
    if (drained() && on_drained_) on_drained_();
    scan_by_ = shard_->Now() + kScanAgain;
  }
  // Unreadable objects, and a storage that rejects deletions, need no early retry.
  const bool soon = !(left_ && left_->objects == 0) && !shard_->env.storage->refuses_writes();
  co_return soon ? kCleanAgainAfter : kScanAgain;
}

// Somebody waits for a transfer, and both need the same disks and processors. A full disk needs the clean-up more.
Async<> OwnershipCleanup::LetTransfersGoFirst(Duration worked) {
  const TimePoint latest = shard_->Now() + kRestsPerWork * worked;
  const auto rest_ends = [&] { return std::min(latest, source_->sending_until()); };
  while (!shard_->store.read_only() && shard_->Now() < rest_ends()) {
    co_await shard_->env.SleepUntil(rest_ends());
  }
}

Async<std::optional<OwnershipCleanup::Left>> OwnershipCleanup::CleanUpAll() {
  Left left;
  bool all = true;
  waits_for_.clear();
  for (PartitionId partition = 0; partition < shard_->topology().partitions; ++partition) {
    if (shard_->ShardOf(partition) != shard_->env.link->self()) continue;
    const TimePoint began = shard_->Now();
    if (!co_await CleanUpPartition(partition, &left)) all = false;
    co_await LetTransfersGoFirst(shard_->Now() - began);
  }
  co_return all ? std::optional(left) : std::nullopt;
}

bool OwnershipCleanup::IsUnowned(PartitionId partition, uint32_t n_val) {
  return !MayHold(*shard_, shard_->self, {partition, n_val});
}

Async<bool> OwnershipCleanup::CleanUpPartition(PartitionId partition, Left* left) {
  const std::set<uint32_t> n_vals = NsInUse(shard_->topology());
  const auto owned = [&](uint32_t n_val) { return !IsUnowned(partition, n_val); };
  ReapGenerations& generations = shard_->generations;
  const auto is_unowned = [&](const std::string& type) { return !owned(shard_->NOf({type, {}, {}})); };
  // A partition that has moved away is scanned all the same, which is quick and frees its space.
  if (std::ranges::any_of(n_vals, owned) && !std::ranges::all_of(n_vals, owned) &&
      !shard_->journal.MayStore(partition, is_unowned))
    scanned_.insert(partition);
  if (HasNone(partition) || std::ranges::all_of(n_vals, owned)) {
    generations.SetCleaning(partition, false);
    co_return true;
  }
  scanning_ = cleaning_ = partition;
  scanned_types_.clear();
  const uint64_t origin = shard_->journal.StateOf(partition).origin;
  written_.clear();
  const uint32_t partitions = shard_->topology().partitions;
  const KeyRange key_range = LeafKeyRange(partition, partitions, 0, kTreeLeaves - 1);
  ObjectScan scan(&shard_->objects, key_range, ObjectScan::Shows::kObjects);
  std::vector<KeyValue> read;
  ReapGeneration last_generation = 0;
  const uint64_t left_before = left->objects;
  uint64_t owned_bytes = 0;
  while (!scan.at_end()) {
    // Of the oldest page that `read` has a part of.
    const ReapGeneration now = generations.Of(partition);
    const ReapGeneration reap_generation = read.empty() ? now : last_generation;
    last_generation = now;
    auto page = co_await scan.Next(kProofKeysMax - read.size(),
                                   clients_wait_ ? kBytesAmongClients : shard_->config->transfer_chunk_bytes);
    if (!page) {
      cleaning_.reset();
      co_return false;
    }
    const uint64_t bytes = BytesOf(*page);
    std::ranges::move(*page, std::back_inserter(read));
    // Owners compare whole leaves.
    const size_t end = scan.at_end() ? read.size() : InWholeLeaves(read, partitions);
    Page taken = TakeUnowned(partition, std::span(read).first(end), reap_generation, left);
    owned_bytes += taken.owned_bytes;
    for (auto& [n_val, unowned] : taken.unowned) {
      left->objects += co_await CleanUp({partition, n_val}, std::move(unowned));
    }
    if (end > 0) written_.erase(written_.begin(), written_.upper_bound(PositionOfStorageKey(read[end - 1].key)));
    read.erase(read.begin(), read.begin() + static_cast<ptrdiff_t>(end));
    const TimePoint done = shard_->Now();
    co_await throttle_.Spend(bytes);
    clients_wait_ = shard_->Now() - done >= kGivesWay;
  }
  cleaning_.reset();
  left->leaves += scan.unreadable();
  if (scanning_ == partition && scan.unreadable() == 0) {
    scanned_.insert(partition);
    // A bulk load names its types before it stores their objects.
    const JournalState& state = shard_->journal.StateOf(partition);
    if (origin != 0 && origin == state.origin && state.types != scanned_types_)
      shard_->journal.Change(partition).types = scanned_types_;
  }
  generations.SetCleaning(partition, left->objects > left_before);
  // Also if nothing was found: the last process may have ended before the space was free.
  if (left->objects == left_before && scan.unreadable() == 0) {
    for (const ColumnFamily family : {ColumnFamily::kObjects, ColumnFamily::kElements}) {
      shard_->env.storage->ReleaseSpace(family, key_range.begin, key_range.end, owned_bytes);
    }
  }
  co_return true;
}

OwnershipCleanup::Page OwnershipCleanup::TakeUnowned(PartitionId partition, std::span<KeyValue> items,
                                                     ReapGeneration reap_generation, Left* left) {
  Page page;
  for (KeyValue& item : items) {
    const Result<KeyPtr> key = PlaceStorageKey(item.key, shard_->topology());
    const uint32_t n_val = key ? shard_->NOf((*key)->key) : 0;
    if (key && !IsUnowned(partition, n_val)) {
      page.owned_bytes += BytesWithRecords(item);
      scanned_types_.insert((*key)->key.type);
      continue;
    }
    scanning_.reset();
    shard_->generations.SetCleaning(partition, true);
    if (!key || !DecodeValueHeader(item.value)) {
      // No owner can confirm that it has the same object. It stays until it is repaired from the owners.
      ++left->objects;
      ++left->unreadable;
      if (key && corrupt_) corrupt_(item.key);
      continue;
    }
    const Hash128 digest = DigestOf(item.value);
    const LeafIndex leaf = LeafOfStorageKey(item.key, shard_->topology().partitions);
    page.unowned[n_val].push_back({*key, std::move(item.value), reap_generation, leaf, digest});
  }
  return page;
}

Async<uint64_t> OwnershipCleanup::CleanUp(ReplicaRange range, std::vector<Unowned> unowned) {
  const std::vector<NodeId> owners = shard_->PreferenceListOf(range.partition, range.n_val).owners;
  // Each owner gets what it lacks, even if another one is silent or rejects it.
  std::vector<Async<Result<std::set<uint32_t>>>> proofs;
  for (const NodeId owner : owners) {
    if (shard_->TakesWrites(owner)) {
      proofs.push_back(Prove(range, &unowned, owner));
    } else {
      waits_for_.insert(owner);
    }
  }
  bool all = proofs.size() == owners.size();
  std::vector<Result<std::set<uint32_t>>> answers;
  if (clients_wait_) {
    // The disks of the other owners are free meanwhile, and are a quorum.
    for (auto& proof : proofs) answers.push_back(co_await std::move(proof));
  } else {
    answers = co_await AwaitAll(shard_->env.scope, std::move(proofs));
  }
  std::set<uint32_t> kept;
  for (const auto& refused : answers) {
    if (refused) {
      kept.insert(refused->begin(), refused->end());
    } else {
      all = false;
    }
  }
  if (!all) co_return unowned.size();
  std::vector<ReadObject> proved;
  for (uint32_t index = 0; index < unowned.size(); ++index) {
    if (!kept.contains(index)) proved.push_back({unowned[index].key, std::move(unowned[index].object)});
  }
  const auto may = [this, range](const PlacedKey& key) {
    return !written_.contains(key.position) && IsUnowned(range.partition, range.n_val);
  };
  const std::vector<Removal> removed = co_await shard_->store.RemoveAll(std::move(proved), may);
  const auto dropped = static_cast<uint64_t>(std::ranges::count(removed, Removal::kRemoved));
  shard_->metrics->unowned_dropped.Add(dropped);
  co_return unowned.size() - dropped;
}

Async<Result<std::set<uint32_t>>> OwnershipCleanup::Prove(ReplicaRange range, const std::vector<Unowned>* unowned,
                                                          NodeId owner) {
  // If the owners change meanwhile, the scan starts again.
  const uint64_t change = last_changes_[range.partition].change;
  const auto lacking = co_await AskWhatLacks(range, *unowned, owner);
  if (!lacking) co_return Fail(NotProved(range, owner, lacking.error()));
  std::vector<SentObject> to_send;
  for (const uint32_t index : *lacking) {
    Result<SentObject> whole = co_await WholeOf((*unowned)[index]);
    if (!whole) co_return Fail(NotProved(range, owner, whole.error()));
    to_send.push_back(std::move(*whole));
  }
  const std::vector<Status> sent = co_await SendAll(shard_, owner, std::move(to_send));
  std::set<uint32_t> refused;
  for (size_t i = 0; i < sent.size(); ++i) {
    if (sent[i]) {
      shard_->metrics->unowned_handed_back.Add();
    } else if (sent[i].error().code == Errc::kCorrupt) {
      refused.insert((*lacking)[i]);  // The owner's own copy is corrupt and must be repaired first.
    } else {
      co_return Fail(NotProved(range, owner, sent[i].error()));
    }
  }
  if (change != last_changes_[range.partition].change) {
    co_return Fail(NotProved(range, owner, {Errc::kConflict, "the owners have changed"}));
  }
  if (!refused.empty()) waits_for_.insert(owner);
  co_return refused;
}

Error OwnershipCleanup::NotProved(ReplicaRange range, NodeId owner, Error error) {
  shard_->env.log.Debug("unowned_objects_kept partition={} n={} owner={} error={}", range.partition, range.n_val,
                        ToString(owner), error.message);
  waits_for_.insert(owner);
  return error;
}

Async<Result<std::vector<uint32_t>>> OwnershipCleanup::AskWhatLacks(ReplicaRange range,
                                                                    const std::vector<Unowned>& unowned, NodeId owner) {
  const auto asked = co_await AskWhichLeavesDiffer(range, unowned, owner);
  if (!asked || asked->empty()) co_return asked;
  peer::UnownedProof proof;
  ToProto(*shard_, range, proof.mutable_range());
  for (const uint32_t index : *asked) {
    peer::LeafKey* key = proof.add_keys();
    key->set_storage_key(unowned[index].key->storage_key);
    key->set_digest(ToBytes(unowned[index].digest));
  }
  const TimePoint deadline = shard_->Now() + shard_->config->transfer_timeout;
  const auto proved = co_await shard_->peers.Call<peer::UnownedProved>(owner, std::move(proof), deadline);
  if (!proved) co_return Fail(proved.error());
  auto lacking = LackingOf(*proved, asked->size());
  if (!lacking) co_return lacking;
  for (uint32_t& index : *lacking) index = (*asked)[index];
  co_return lacking;
}

Async<Result<std::vector<uint32_t>>> OwnershipCleanup::AskWhichLeavesDiffer(ReplicaRange range,
                                                                            const std::vector<Unowned>& unowned,
                                                                            NodeId owner) {
  std::map<LeafIndex, LeafHash> leaves;
  for (const Unowned& object : unowned) leaves[object.leaf].Add(object.key->storage_key, object.digest);
  std::set<LeafIndex> differ;
  // A single leaf is mostly a part of a large one, whose hash differs.
  if (leaves.size() > 1) {
    peer::UnownedProof proof;
    ToProto(*shard_, range, proof.mutable_range());
    std::vector<LeafIndex> asked;
    for (const auto& [leaf, hash] : leaves) {
      asked.push_back(leaf);
      proof.add_leaves(leaf);
      proof.mutable_leaf_hashes()->append(ToBytes(hash.value()));
    }
    const TimePoint deadline = shard_->Now() + shard_->config->transfer_timeout;
    const auto proved = co_await shard_->peers.Call<peer::UnownedProved>(owner, std::move(proof), deadline);
    if (!proved) co_return Fail(proved.error());
    const auto lacking = LackingOf(*proved, asked.size());
    if (!lacking) co_return lacking;
    for (const uint32_t index : *lacking) differ.insert(asked[index]);
  } else {
    for (const auto& [leaf, hash] : leaves) differ.insert(leaf);
  }
  std::vector<uint32_t> indices;
  for (uint32_t index = 0; index < unowned.size(); ++index) {
    if (differ.contains(unowned[index].leaf)) indices.push_back(index);
  }
  co_return indices;
}

Async<Result<SentObject>> OwnershipCleanup::WholeOf(Unowned unowned) {
  if (IsHeadOfRecords(unowned.object)) {
    unowned.reap_generation = shard_->generations.Of(unowned.key->partition);
    Result<Bytes> whole = co_await shard_->replica.Read(unowned.key);
    if (!whole) co_return Fail(whole.error());
    unowned.object = std::move(*whole);
  }
  co_await throttle_.Spend(unowned.object.size());
  co_return SentObject{std::move(unowned.key), std::move(unowned.object), unowned.reap_generation};
}

}  // namespace dynamo
