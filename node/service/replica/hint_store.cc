#include "node/service/replica/hint_store.h"

#include <algorithm>
#include <utility>

#include "node/core/values/encoded_value.h"
#include "node/core/version/object.h"
#include "node/service/base/range_scan.h"

namespace dynamo {
namespace {

constexpr size_t kHintPositionBytes = 16;
constexpr size_t kSuffixBytes = 24;  // Owner and digest.
constexpr size_t kLoadItems = 1024;
constexpr size_t kHintPageBytes = 4u << 20;

// The position comes first, without a length, so that entries are in ring order. The length of the rest keeps the
// prefix of one key from matching the entries of another.
Bytes EntryPrefix(std::string_view storage_key) {
  Bytes prefix;
  ByteWriter out(&prefix);
  out.Raw(storage_key.substr(0, kHintPositionBytes));
  out.U32(static_cast<uint32_t>(storage_key.size() - kHintPositionBytes));
  out.Raw(storage_key.substr(kHintPositionBytes));
  return prefix;
}

int64_t EntryBytes(const Hint& hint) {
  return static_cast<int64_t>(hint.storage_key.size() + 4 + kSuffixBytes + hint.object.size());
}

void AppendRemoval(const Hint& hint, HintChange* change) {
  change->ops.push_back(
      {WriteOp::Kind::kDelete, ColumnFamily::kHints, HintEntryKey(hint.storage_key, hint.owner, hint.digest), {}});
  change->deltas.push_back({hint.owner, -1, -EntryBytes(hint), hint.is_reference()});
}

}  // namespace

Bytes HintEntryKey(std::string_view storage_key, NodeId owner, const Hash128& digest) {
  Bytes key = EntryPrefix(storage_key);
  ByteWriter out(&key);
  out.U64(owner.value);
  out.Hash(digest);
  return key;
}

Result<Hint> ParseHintEntry(KeyValue entry) {
  ByteReader in(entry.key);
  Hint hint;
  hint.storage_key = in.Raw(kHintPositionBytes);
  hint.storage_key += in.Raw(in.U32());
  hint.owner = NodeId{in.U64()};
  hint.digest = in.Hash();
  if (!in.at_end()) return Fail(Errc::kCorrupt, "a stored hint has a malformed key: " + ToHex(entry.key));
  hint.object = std::move(entry.value);
  return hint;
}

Async<Status> HintStore::Load() {
  Uncount();
  const auto any = co_await shard_->env.storage->Scan(ColumnFamily::kHints, {}, {}, 1, kHintPageBytes);
  if (!any && any.error().code != Errc::kCorrupt) co_return Fail(any.error());
  const bool none = any && any->empty();
  for (PartitionId partition = 0; partition < shard_->topology().partitions; ++partition) {
    if (shard_->ShardOf(partition) != shard_->env.link->self()) continue;
    if (!none) {
      Status loaded = co_await LoadPartition(partition);
      if (!loaded) co_return loaded;
    }
    // The last process may have ended before the space was free.
    ReleaseSpace(partition);
  }
  co_return Status{};
}

Async<Status> HintStore::LoadPartition(PartitionId partition) {
  Bytes after;
  do {
    auto page = co_await ReadPage(partition, after, kLoadItems, kHintPageBytes);
    if (!page) co_return Fail(std::move(page.error()));
    if (page->unreadable > 0 && damaged_.insert(partition).second) {
      shard_->env.log.Error("hints_not_readable partition={}", partition);
    }
    for (const Hint& hint : page->hints) {
      Count(PositionOfStorageKey(hint.storage_key), {hint.owner, 1, EntryBytes(hint), hint.is_reference()});
    }
    after = std::move(page->last);
  } while (!after.empty());
  co_return Status{};
}

Async<Result<std::vector<Hint>>> HintStore::ReadAll(Bytes storage_key) {
  std::vector<Hint> hints;
  Bytes begin = EntryPrefix(storage_key);
  const Bytes end = EndOfPrefix(begin);
  for (bool more = Has(PositionOfStorageKey(storage_key)); more;) {
    auto found = co_await shard_->env.storage->Scan(ColumnFamily::kHints, begin, end, kLoadItems, kHintPageBytes);
    if (!found) co_return Fail(std::move(found.error()));
    more = IsFull(*found, kLoadItems, kHintPageBytes);
    if (more) begin = found->back().key + '\0';
    for (KeyValue& entry : *found) {
      Result<Hint> hint = ParseHintEntry(std::move(entry));
      if (!hint) co_return Fail(std::move(hint.error()));
      if (!hint->is_reference()) hints.push_back(std::move(*hint));
    }
  }
  co_return hints;
}

Async<Result<std::vector<Hint>>> HintStore::ReadOne(Bytes storage_key, NodeId owner, Hash128 digest) {
  const Bytes key = HintEntryKey(storage_key, owner, digest);
  auto found = co_await shard_->env.storage->Get(ColumnFamily::kHints, key);
  if (!found) co_return Fail(std::move(found.error()));
  std::vector<Hint> hints;
  if (*found) hints.push_back({std::move(storage_key), owner, digest, std::move(**found)});
  co_return hints;
}

Async<Result<HintStore::Page>> HintStore::ReadPage(PartitionId partition, Bytes after, size_t max_items,
                                                   size_t max_bytes) {
  const uint32_t partitions = shard_->topology().partitions;
  KeyRange range = LeafKeyRange(partition, partitions, 0, kTreeLeaves - 1);
  if (!after.empty()) range.begin = after + '\0';
  RangeScan scan(shard_->env.storage, ColumnFamily::kHints, partitions, std::move(range));
  auto found = co_await scan.Next(max_items, max_bytes);
  if (!found) co_return Fail(std::move(found.error()));
  Page page;
  page.unreadable = scan.unreadable();
  if (!found->empty()) page.last = found->back().key;
  for (KeyValue& entry : *found) {
    Result<Hint> hint = ParseHintEntry(std::move(entry));
    if (!hint) co_return Fail(std::move(hint.error()));
    page.hints.push_back(std::move(*hint));
  }
  co_return page;
}

void HintStore::ReleaseSpace(PartitionId partition) {
  if (HasIn(partition)) return;
  const KeyRange range = LeafKeyRange(partition, shard_->topology().partitions, 0, kTreeLeaves - 1);
  shard_->env.storage->ReleaseSpace(ColumnFamily::kHints, range.begin, range.end, /*live_bytes=*/0);
}

Result<HintChange> HintStore::Add(const PlacedKey& key, NodeId owner, const Bytes& object,
                                  const std::vector<Hint>& existing) {
  const Hint added{key.storage_key, owner, DigestOf(object), object};
  HintChange change;
  const HintAdmission admission = AdmitHint(owner, object, existing);
  if (!admission.needed) return change;
  for (const Hint* hint : admission.superseded) AppendRemoval(*hint, &change);
  // Each shard has space for the largest object, however many shards there are.
  const ServiceConfig& config = *shard_->config;
  const uint64_t share = std::max<uint64_t>(config.hint_bytes_max / shard_->env.link->count(),
                                            std::min<uint64_t>(config.hint_bytes_max, config.stored_bytes_max()));
  // The same batch removes the hints that this one replaces.
  int64_t growth = EntryBytes(added);
  for (const HintChange::Delta& removed : change.deltas) growth += removed.bytes;
  if (growth > 0 && bytes_ + static_cast<uint64_t>(growth) > share) {
    shard_->metrics->hints_refused.Add();
    return Fail(Errc::kOverloaded, "hint_bytes_max is reached: no more hints until owners are back");
  }
  change.ops.push_back(
      {WriteOp::Kind::kPut, ColumnFamily::kHints, HintEntryKey(key.storage_key, owner, added.digest), object});
  change.deltas.push_back({owner, 1, EntryBytes(added), added.is_reference()});
  return change;
}

HintChange HintStore::Remove(NodeId owner, const Hash128& digest, const std::vector<Hint>& existing) {
  HintChange change;
  for (const Hint* hint : HintsDelivered(owner, digest, existing)) AppendRemoval(*hint, &change);
  return change;
}

// A release without references delivers the object, which changes nothing.
Result<HintChange> HintStore::AddReference(const PlacedKey& key, NodeId owner) {
  const auto known = references_.find({key.position, owner});
  if (known == references_.end()) return Add(key, owner, EncodeObject(Object()), /*existing=*/{});
  known->second = ++renewals_;
  return HintChange();
}

uint64_t HintStore::RenewalOf(const Hash128& position, NodeId owner) const {
  const auto known = references_.find({position, owner});
  return known == references_.end() ? 0 : known->second;
}

void HintStore::Applied(const PlacedKey& key, const HintChange& change) {
  for (const HintChange::Delta& delta : change.deltas) {
    if (delta.hints > 0) shard_->metrics->hints_stored.Add();
    Count(key.position, delta);
  }
}

bool HintStore::AnyMisplaced(const PlacedKey& key, const HintChange& change) const {
  return std::ranges::any_of(change.deltas, [&](const HintChange::Delta& delta) {
    return delta.hints > 0 && !shard_->IsOwner(delta.owner, key) && !shard_->IsPendingOwner(delta.owner, key);
  });
}

bool HintStore::IsUnlisted(const Hash128& position) const {
  return unlisted_.contains(PartitionOf(position, shard_->topology().partitions));
}

void HintStore::Uncount() {
  for (const auto& [owner, count] : owners_) shard_->metrics->hints_pending.Add(-static_cast<int64_t>(count.hints));
  shard_->metrics->hints_pending_bytes.Add(-static_cast<int64_t>(bytes_));
  owners_.clear();
  partitions_.clear();
  damaged_.clear();
  unlisted_.clear();
  keys_.clear();
  references_.clear();
  bytes_ = 0;
}

void HintStore::Count(const Hash128& position, const HintChange::Delta& delta) {
  const PartitionId partition = PartitionOf(position, shard_->topology().partitions);
  HintCount& count = owners_.try_emplace(delta.owner, HintCount{delta.owner, 0, 0}).first->second;
  count.hints += static_cast<uint64_t>(delta.hints);
  count.bytes += static_cast<uint64_t>(delta.bytes);
  if (count.hints == 0) owners_.erase(delta.owner);
  if ((partitions_[partition] += static_cast<uint64_t>(delta.hints)) == 0) {
    partitions_.erase(partition);
    unlisted_.erase(partition);
  }
  if (!delta.reference) {
    if (const auto listed = keys_.find(position); listed != keys_.end()) {
      if ((listed->second += static_cast<uint64_t>(delta.hints)) == 0) keys_.erase(listed);
    } else if (delta.hints > 0 && keys_.size() < shard_->config->hinted_keys_max) {
      keys_.emplace(position, delta.hints);
    } else if (delta.hints > 0) {
      unlisted_.insert(partition);
    }
  } else if (delta.hints > 0) {
    references_[{position, delta.owner}] = ++renewals_;
  } else {
    references_.erase({position, delta.owner});
  }
  bytes_ += static_cast<uint64_t>(delta.bytes);
  shard_->metrics->hints_pending.Add(delta.hints);
  shard_->metrics->hints_pending_bytes.Add(delta.bytes);
}

std::vector<HintCount> HintStore::Counts() const {
  std::vector<HintCount> counts;
  counts.reserve(owners_.size());
  for (const auto& [owner, count] : owners_) counts.push_back(count);
  return counts;
}

std::vector<NodeId> HintStore::OwnersWithHints() const {
  std::vector<NodeId> owners;
  owners.reserve(owners_.size());
  for (const auto& [owner, count] : owners_) owners.push_back(owner);
  return owners;
}

std::vector<PartitionId> HintStore::PartitionsWithHints() const {
  std::vector<PartitionId> partitions;
  partitions.reserve(partitions_.size());
  for (const auto& [partition, hints] : partitions_) partitions.push_back(partition);
  return partitions;
}

}  // namespace dynamo
