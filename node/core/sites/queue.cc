#include "node/core/sites/queue.h"

#include <algorithm>
#include <utility>

#include "node/core/values/encoded_value.h"

namespace dynamo {
namespace {

constexpr size_t kDeltaBytesAtOnce = 512u << 10;
// Patches are combined, but each operation waits for the key at its receivers.
constexpr size_t kOperationsAtOnce = 256;

// With the nodes of the containers.
size_t MemoryOf(const SiteQueue::Delta& delta) { return 144 + delta.message->capacity(); }
size_t MemoryOfKey(const SiteQueue::Entry& entry) { return 320 + 2 * entry.storage_key.size(); }

bool HasPatches(const SiteQueue::Entry& entry) {
  return !entry.deltas.empty() && MergeMethodOf(*entry.deltas.front().message) == MergeMethod::kAsPatch;
}

}  // namespace

void SiteQueue::Add(Entry entry) { Merge(std::move(entry), /*is_older=*/false); }

void SiteQueue::Merge(Entry entry, bool is_older) {
  for (const Delta& delta : entry.deltas) bytes_ += MemoryOf(delta);
  Key& key = keys_[entry.storage_key];
  if (!key.waiting) {
    bytes_ += MemoryOfKey(entry);
    key.waiting = std::move(entry);
    return Reorder(&key);
  }
  Entry& older = *key.waiting;
  if (is_older) std::swap(older, entry);
  older.since = std::min(older.since, entry.since);
  older.may_be_unwritten |= entry.may_be_unwritten;
  if (older.deltas.empty() || entry.deltas.empty()) {
    DropDeltas(&older);
    DropDeltas(&entry);
  } else if (SupersedesOperation(*entry.deltas.front().message, *older.deltas.back().message)) {
    entry.deltas.front().since = older.deltas.back().since;
    bytes_ -= MemoryOf(older.deltas.back());
    older.deltas.pop_back();
  }
  older.deltas.splice(older.deltas.end(), entry.deltas);
  Reorder(&key);
}

void SiteQueue::DropDeltas(Entry* entry) {
  for (const Delta& delta : std::exchange(entry->deltas, {})) bytes_ -= MemoryOf(delta);
}

void SiteQueue::Reorder(Key* key) {
  if (key->order != nullptr) std::exchange(key->order, nullptr)->erase(key->place);
  if (!key->waiting) return;
  key->order = key->on_the_way > 0 && (HasPatches(*key->waiting) || !key->sent.empty()) ? &held_ : &ready_;
  key->place = key->order->emplace(key->waiting->since, key);
}

std::optional<SiteQueue::Entry> SiteQueue::Take() {
  if (ready_.empty()) return std::nullopt;
  Key& key = *ready_.begin()->second;
  std::list<Delta> left = std::exchange(key.waiting->deltas, {});
  Entry entry = *key.waiting;
  entry.edition = key.edition;
  for (size_t bytes = 0;
       !left.empty() && bytes < kDeltaBytesAtOnce && (entry.deltas.size() < kOperationsAtOnce || HasPatches(entry));) {
    bytes += MemoryOf(left.front());
    bytes_ -= MemoryOf(left.front());
    // One stays, because an entry without any stands for the whole state.
    if (!entry.deltas.empty() && key.sent.Covers(entry.deltas.back().dot)) entry.deltas.pop_back();
    entry.deltas.splice(entry.deltas.end(), left, left.begin());
  }
  if (left.empty()) {
    bytes_ -= MemoryOfKey(entry);
    key.waiting.reset();
  } else {
    key.waiting->since = std::ranges::min(left, {}, &Delta::since).since;
    key.waiting->deltas = std::move(left);
    key.waiting->refusals = 0;
  }
  ++key.on_the_way;
  Reorder(&key);
  taken_.insert(entry.since);
  return entry;
}

void SiteQueue::OnLargeState(const Entry& taken, VersionVector vclock) {
  Key& key = keys_.at(taken.storage_key);
  key.sent = std::move(vclock);
  Reorder(&key);
}

void SiteQueue::Finish(const Entry& taken) {
  taken_.erase(taken_.find(taken.since));
  const auto key = keys_.find(taken.storage_key);
  --key->second.on_the_way;
  Reorder(&key->second);
  if (key->second.on_the_way == 0 && !key->second.waiting) keys_.erase(key);
}

void SiteQueue::PutBack(Entry taken) {
  if (IsOutdated(taken)) taken.deltas.clear();
  Finish(taken);
  Merge(std::move(taken), /*is_older=*/true);
}

void SiteQueue::OutdateDeltas(const KeyRange& range, const std::function<bool(const Bytes&)>& is_chosen) {
  for (auto each = keys_.lower_bound(range.begin); each != keys_.end() && range.Contains(each->first); ++each) {
    auto& [storage_key, key] = *each;
    if (!is_chosen(storage_key)) continue;
    ++key.edition;
    if (key.waiting) DropDeltas(&*key.waiting);
    Reorder(&key);
  }
}

std::vector<SiteQueue::Entry> SiteQueue::Clear() {
  std::vector<Entry> entries;
  for (auto& [name, key] : keys_) {
    if (key.waiting) entries.push_back(*std::exchange(key.waiting, std::nullopt));
    Reorder(&key);
  }
  std::erase_if(keys_, [](const auto& key) { return key.second.on_the_way == 0; });
  bytes_ = 0;
  return entries;
}

TimePoint SiteQueue::Oldest() const {
  TimePoint oldest = taken_.empty() ? kNoneMissing : *taken_.begin();
  for (const Order* order : {&ready_, &held_}) {
    if (!order->empty()) oldest = std::min(oldest, order->begin()->first);
  }
  return oldest;
}

}  // namespace dynamo
