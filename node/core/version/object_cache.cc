#include "node/core/version/object_cache.h"

#include <algorithm>
#include <bit>
#include <limits>
#include <utility>

namespace dynamo {
namespace {

// One object takes at most this part of the memory.
constexpr size_t kObjectsMin = 16;

size_t MemoryOf(const Bytes& object) {
  constexpr size_t kAllocations = 64;
  return object.capacity() + kAllocations;
}

}  // namespace

ObjectCache::ObjectCache(size_t entries, size_t bytes_max) : bytes_max_(bytes_max) {
  if (entries < kWays) return;
  entries_.resize(std::bit_ceil(entries));
  mask_ = entries_.size() / kWays - 1;
}

std::optional<size_t> ObjectCache::Find(const Hash128& position) const {
  if (entries_.empty()) return std::nullopt;
  const size_t set = SetOf(position);
  for (size_t i = set; i < set + kWays; ++i) {
    if (Holds(entries_[i], position)) return i;
  }
  return std::nullopt;
}

const ObjectSummary* ObjectCache::FindWide(const Hash128& position) const {
  const auto found = std::ranges::find(wide_, position, &std::pair<Hash128, ObjectSummary>::first);
  return found == wide_.end() ? nullptr : &found->second;
}

void ObjectCache::ForgetWide(const Hash128& position) {
  std::erase_if(wide_, [&](const auto& wide) { return wide.first == position; });
}

std::optional<ObjectSummary> ObjectCache::Lookup(const Hash128& position) const {
  if (const std::optional<size_t> found = Find(position)) return Unpack(entries_[*found]);
  const ObjectSummary* wide = FindWide(position);
  return wide == nullptr ? std::nullopt : std::optional(*wide);
}

std::optional<ObjectCache::DigestAndSize> ObjectCache::Peek(const Hash128& position) const {
  if (const std::optional<size_t> found = Find(position))
    return DigestAndSize{entries_[*found].digest, entries_[*found].bytes};
  const ObjectSummary* wide = FindWide(position);
  return wide == nullptr ? std::nullopt : std::optional(DigestAndSize{wide->digest, wide->bytes});
}

bool ObjectCache::IsFullFor(const Bytes& object) const { return bytes_ + MemoryOf(object) > bytes_max_; }

std::optional<ObjectCache::Found> ObjectCache::Read(const Hash128& position) {
  const std::optional<size_t> found = Find(position);
  if (!found) return std::nullopt;
  Entry& entry = entries_[*found];
  if (entry.object == nullptr && entry.digest != Hash128{}) return std::nullopt;
  entry.used = true;
  return Found{entry.digest, entry.object};
}

void ObjectCache::Store(const Hash128& position, const ObjectSummary& state, EncodedObject object) {
  if (entries_.empty()) return;
  std::optional<Entry> packed = Pack(position, state);
  if (!packed) {
    Forget(position);
    const bool large_value = !state.header.merges_by_content && !state.has_records && state.bytes >= kWideBytesMin;
    if (!state.large_siblings && !large_value) return;
    if (wide_.size() == kWideMax) wide_.erase(wide_.begin());
    wide_.emplace_back(position, state);
    return;
  }
  ForgetWide(position);
  Entry& younger = entries_[SetOf(position)];
  Entry& older = entries_[SetOf(position) + 1];
  const bool pushes = !Holds(younger, position) && younger.kind != Kind::kFree;
  if (pushes || Holds(older, position)) {
    DropObject(older);
    older = std::exchange(younger, Entry());
  }
  DropObject(younger);
  younger = std::move(*packed);
  if (object == nullptr || MemoryOf(*object) > bytes_max_ / kObjectsMin) return;
  bytes_ += MemoryOf(*object);
  younger.object = std::move(object);
  MakeRoom();
}

void ObjectCache::Forget(const Hash128& position) {
  ForgetWide(position);
  const std::optional<size_t> found = Find(position);
  if (!found) return;
  DropObject(entries_[*found]);
  entries_[*found].kind = Kind::kFree;
}

void ObjectCache::SetBytesMax(size_t bytes_max) {
  bytes_max_ = bytes_max;
  MakeRoom();
}

void ObjectCache::DropObject(Entry& entry) {
  if (entry.object == nullptr) return;
  bytes_ -= MemoryOf(*entry.object);
  entry.object = nullptr;
}

// The clock algorithm: drops objects that were not read since the hand last passed.
void ObjectCache::MakeRoom() {
  while (bytes_ > bytes_max_) {
    Entry& entry = entries_[hand_];
    hand_ = (hand_ + 1) % entries_.size();
    if (!std::exchange(entry.used, false)) DropObject(entry);
  }
}

std::optional<ObjectCache::Entry> ObjectCache::Pack(const Hash128& position, const ObjectSummary& state) {
  Entry entry;
  entry.position = position;
  entry.digest = state.digest;
  entry.bytes = state.bytes;
  entry.has_records = state.has_records;
  entry.large_siblings = state.large_siblings;
  const ObjectHeader& header = state.header;
  if (header.merges_by_content) return std::nullopt;
  entry.has_value = header.has_value;
  if (header.timestamp != 0) {
    if (!header.vclock.empty()) return std::nullopt;
    entry.kind = Kind::kLww;
    entry.actors = {header.lww_dot.actor.value, header.lww_dot.counter, header.timestamp, 0};
    return entry;
  }
  entry.kind = Kind::kSiblings;
  if (header.vclock.size() > kActorsMax) return std::nullopt;
  size_t i = 0;
  for (const Dot& dot : header.vclock.entries()) {
    if (dot.counter > std::numeric_limits<uint32_t>::max()) return std::nullopt;
    entry.actors[i] = dot.actor.value;
    entry.counters[i++] = static_cast<uint32_t>(dot.counter);
  }
  return entry;
}

ObjectSummary ObjectCache::Unpack(const Entry& entry) {
  ObjectSummary state;
  state.digest = entry.digest;
  state.bytes = entry.bytes;
  state.has_records = entry.has_records;
  state.large_siblings = entry.large_siblings;
  state.header.has_value = entry.has_value;
  if (entry.kind == Kind::kLww) {
    state.header.lww_dot = {{entry.actors[0]}, entry.actors[1]};
    state.header.timestamp = entry.actors[2];
    return state;
  }
  for (size_t i = 0; i < kActorsMax && entry.counters[i] != 0; ++i) {
    state.header.vclock.Add({{entry.actors[i]}, entry.counters[i]});
  }
  return state;
}

}  // namespace dynamo
