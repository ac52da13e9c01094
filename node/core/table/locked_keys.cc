#include "node/core/table/locked_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>
#include <vector>

#include "node/core/table/calls.h"
#include "node/core/table/item/codec.h"

namespace dynamo::table {
namespace {

constexpr size_t kKeyHashBytes = sizeof(uint64_t);
// A Finish reads the prepared write together with the largest fence, and nothing may refuse it.
constexpr size_t kLockBytes = 128;
constexpr size_t kPreparedBytesMax =
    consistent::kCallBytesMax - LockedKeys::kKeysMax * kKeyHashBytes - Fence::kLocksMax * kLockBytes;

// Two keys with one hash would share their locks, which is harmless.
std::vector<uint64_t> SortedHashesOf(const std::vector<KeyName>& names) {
  std::vector<uint64_t> hashes;
  hashes.reserve(names.size());
  for (const KeyName& name : names) hashes.push_back(HashOf(name.key, HashOf(name.bucket).low).low);
  std::ranges::sort(hashes);
  return hashes;
}

bool Holds(const Lock& lock, uint64_t hash) {
  const auto hash_at = [&lock](size_t place) {
    return ByteReader(std::string_view(lock.keys).substr(place * kKeyHashBytes)).U64();
  };
  return std::ranges::binary_search(std::views::iota(size_t{0}, lock.keys.size() / kKeyHashBytes), hash, {}, hash_at);
}

bool IsSameLock(const Lock& one, const Lock& other) {
  return one.transaction.attempt == other.transaction.attempt && one.item == other.item;
}

}  // namespace

Result<LockedKeys> LockedKeys::In(consistent::View* view, const Layout& layout) {
  LockedKeys locks(view, layout);
  const Object* const stored = view->Find(layout.Fence(view->partition()));
  if (stored == nullptr || stored->siblings.empty()) return locks;
  Result<Fence> fence = DecodeFence(stored->siblings.front().content.value);
  if (!fence) return Fail(std::move(fence.error()));
  locks.fence_ = *std::move(fence);
  return locks;
}

bool LockedKeys::AreHeld(uint64_t attempt) const {
  if (fence_.locks.empty()) return false;
  const std::vector<uint64_t> hashes = SortedHashesOf(view_->names());
  return std::ranges::any_of(fence_.locks, [&](const Lock& lock) {
    if (lock.transaction.attempt == attempt || (lock.shared && !view_->is_change())) return false;
    return std::ranges::any_of(hashes, [&lock](uint64_t hash) { return Holds(lock, hash); });
  });
}

bool LockedKeys::HasRoomFor(const Lock& lock) const {
  // Without the fence, the locks in it are unknown.
  if (view_->Find(layout_.Fence(view_->partition())) == nullptr) return false;
  size_t locks = 1, keys = view_->names().size();
  for (const Lock& other : fence_.locks) {
    if (IsSameLock(lock, other)) continue;
    ++locks;
    keys += other.keys.size() / kKeyHashBytes;
  }
  return locks <= Fence::kLocksMax && keys <= kKeysMax;
}

void LockedKeys::StoreStatusOf(const TransactionId& transaction) {
  view_->Put(layout_.StatusOf(transaction.token), Encode(TransactionStatus{transaction.attempt}));
}

Status LockedKeys::Prepare(Lock lock) {
  Bytes prepared;
  bool only_deletes = true;
  for (const auto& [name, object] : view_->TakeWrites()) {
    consistent::AppendObject(name, EncodeObject(object), &prepared);
    only_deletes &= object.deleted();
  }
  if (prepared.size() > kPreparedBytesMax) {
    return Fail(Errc::kTooLarge, fmt::format("the request writes {} bytes; the limit of a transaction is {} for a key",
                                             prepared.size(), kPreparedBytesMax));
  }
  if (only_deletes) view_->CountAsDeletion();
  lock.shared = prepared.empty();
  ByteWriter keys(&lock.keys);
  for (const uint64_t hash : SortedHashesOf(view_->names())) keys.U64(hash);
  const PartitionId partition = view_->partition();
  if (!lock.shared) view_->Put(layout_.Prepared(partition, lock.transaction.attempt, lock.item), std::move(prepared));
  std::erase_if(fence_.locks, [&lock](const Lock& other) { return IsSameLock(lock, other); });
  fence_.locks.push_back(std::move(lock));
  view_->Put(layout_.Fence(partition), Encode(fence_));
  return {};
}

Status StorePrepared(std::string_view prepared, consistent::View* view) {
  Result<std::vector<consistent::ListedObject>> objects = consistent::ReadObjects(prepared);
  if (!objects) return Fail(std::move(objects.error()));
  for (consistent::ListedObject& listed : *objects) {
    Result<Object> object = DecodeObject(listed.object);
    if (!object || object->siblings.size() != 1) return Fail(MalformedRecord());
    view->Put(std::move(listed.name), std::move(object->siblings.front()));
  }
  return {};
}

}  // namespace dynamo::table
