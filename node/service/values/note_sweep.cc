#include "node/service/values/note_sweep.h"

#include <algorithm>
#include <map>
#include <utility>

#include "common/base/prefix.h"

namespace dynamo {

Async<Result<Duration>> NoteSweep::Turn() {
  // The Expirer soon reads earlier notes anyway.
  constexpr WallMicros kSweptFrom = 3'600'000'000;
  constexpr int kRestAfterSweepInVain = 50;
  const uint64_t replaced = shard_->key_index.replaced_key_bytes();
  if (replaced == replaced_before_) co_return kInterval;
  Storage* const storage = shard_->env.storage;
  const uint64_t shards = shard_->env.link->count();
  const NotesPlace place = NotesOfIndex(shard_->key_index.prefix());
  NotesScan scan(storage, place, /*due_at=*/std::nullopt, shard_->CorrectedWallTime() + kSweptFrom);
  const Bytes begin = scan.next_begin(), end = EndOfPrefix(place.prefix);
  const Result<uint64_t> bytes = co_await storage->EstimateBytes(place.family, begin, end);
  if (!bytes) co_return Fail(bytes.error());
  if (*bytes == 0 || 2 * shards * (replaced - replaced_before_) < *bytes) co_return kInterval;

  const TimePoint began = shard_->Now();
  Swept swept;
  for (;;) {
    Result<std::vector<Bytes>> page = co_await scan.Next();
    if (!page) co_return Fail(std::move(page.error()));
    if (page->empty()) break;
    if (Status done = co_await SweepPage(&scan, *std::move(page), &swept); !done)
      co_return Fail(std::move(done.error()));
  }
  replaced_before_ = replaced;
  if (swept.deleted_bytes > 0)
    storage->ReleaseSpace(place.family, begin, end, shards * (swept.read_bytes - swept.deleted_bytes));
  const bool was_in_vain = 4 * swept.deleted_bytes < swept.read_bytes;
  co_return was_in_vain ? std::max(kInterval, kRestAfterSweepInVain * (shard_->Now() - began)) : kInterval;
}

// Keys are locked only after the reads that wait for the disk. A key that is being written keeps its note.
Async<Status> NoteSweep::SweepPage(const NotesScan* scan, std::vector<Bytes> notes, Swept* swept) {
  std::vector<std::pair<Bytes, KeyPtr>> needless;
  uint64_t bytes = 0;
  for (Bytes& note : notes) {
    bytes += note.size();
    Result<KeyPtr> key = PlaceStorageKey(Bytes(KeyOfExpiryNote(note)), shard_->topology());
    if (!key || shard_->ShardOf((*key)->partition) != shard_->env.link->self()) continue;
    swept->read_bytes += note.size();
    const ReadValue object = co_await shard_->objects.GetSmall((*key)->storage_key);
    if (object && *object) bytes += (*object)->size();
    if (IsNeedless(note, **key, object)) needless.emplace_back(std::move(note), *std::move(key));
  }
  std::map<Hash128, KeyLocks::Guard> locked;
  WriteOps deletions;
  for (const auto& [note, key] : needless) {
    if (auto guard = shard_->store.locks().TryAcquire(key->position)) locked.emplace(key->position, *std::move(guard));
    if (!locked.contains(key->position)) continue;
    // A write since the first read may have stored this note again.
    const ReadValue object = co_await shard_->objects.GetSmall(key->storage_key);
    if (!IsNeedless(note, *key, object)) continue;
    deletions.push_back(scan->Deletion(note));
    swept->deleted_bytes += note.size();
  }
  if (!deletions.empty()) {
    if (const auto written = co_await shard_->env.storage->Write(std::move(deletions)); !written)
      co_return Fail(written.error());
  }
  locked.clear();
  co_await shard_->background_admission.Spend(bytes);
  co_return Status{};
}

bool NoteSweep::IsNeedless(std::string_view note, const PlacedKey& key, const ReadValue& object) const {
  if (!object) return false;
  return !*object || (IsIntact(**object) && IsNeedlessFor(note, key, **object, shard_->CorrectedWallTime()));
}

}  // namespace dynamo
