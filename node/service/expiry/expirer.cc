#include "node/service/expiry/expirer.h"

#include <utility>
#include <vector>

#include "node/env/task_group.h"

namespace dynamo {
namespace {

constexpr Duration kInterval{5'000'000};
constexpr size_t kReapAtOnce = 16'384, kRoundKeysMax = 1'024, kRoundsAtOnce = 8;
// Rounds hold each name several times, so a longer one counts as several keys.
constexpr size_t kNameBytesOfAKey = 128;
// Owners that hold different states for so long are not waited for.
constexpr WallMicros kSameWithin = 300'000'000;
// The leader removes the notes of others with their keys. After this time they look themselves.
constexpr WallMicros kLeaderTakes = 60'000'000;

}  // namespace

Async<> Expirer::Run() {
  const ShardContext& shard = *parts_.shard;
  for (bool moved = false;;) {
    co_await SleepUntil(*shard.env.scope, *shard.env.clock, shard.Now() + kInterval);
    if (!moved) moved = co_await MoveEarlierNotes();
    // A full disk does not take them at their new place.
    if (!moved) co_await RemoveDue(NotesOfEarlierReleases());
    co_await RemoveDue(NotesOfDirectory(parts_.replica->names().prefix()));
    co_await ReapExpired();
  }
}

// All shards have their notes in one place. Those that name no key belong to the first one.
bool Expirer::IsHere(const Result<KeyPtr>& key) const {
  const ShardContext& shard = *parts_.shard;
  return (key ? shard.ShardOf((*key)->partition) : 0) == shard.env.link->self();
}

// Whether all that can be read are in the directory of names now.
Async<bool> Expirer::MoveEarlierNotes() {
  ShardContext& shard = *parts_.shard;
  const NotesPlace to = NotesOfDirectory(parts_.replica->names().prefix());
  for (NotesScan scan(shard.env.storage, NotesOfEarlierReleases(), std::nullopt);;) {
    const Result<std::vector<Bytes>> page = co_await scan.Next();
    if (!page || page->empty()) co_return page.has_value();
    WriteOps moves;
    uint64_t bytes = 0;
    for (const Bytes& note : *page) {
      bytes += note.size();
      if (!IsHere(PlaceStorageKey(Bytes(KeyOfExpiryNote(note)), shard.topology()))) continue;
      moves.push_back({WriteOp::Kind::kPut, to.family, to.prefix + note, {}});
      moves.push_back(scan.Deletion(note));
    }
    if (!moves.empty() && !co_await shard.env.storage->Write(std::move(moves))) co_return false;
    co_await shard.admission.Spend(bytes);
  }
}

Async<> Expirer::RemoveDue(NotesPlace place) {
  const ShardContext& shard = *parts_.shard;
  Storage* storage = shard.env.storage;
  for (NotesScan scan(storage, std::move(place), shard.env.clock->WallNow());;) {
    const Result<std::vector<Bytes>> page = co_await scan.Next();
    if (!page || page->empty()) co_return;
    WriteOps notes, malformed;
    std::vector<Async<bool>> work;
    for (const Bytes& note : *page) {
      const auto key = PlaceStorageKey(Bytes(KeyOfExpiryNote(note)), shard.topology());
      if (!IsHere(key)) continue;
      (key ? notes : malformed).push_back(scan.Deletion(note));
      if (key) work.push_back(Settle(this, *key, TimeOfExpiryNote(note)));
    }
    const std::vector<bool> settled = co_await AwaitAll(shard.env.scope, std::move(work));
    size_t kept = 0;
    for (size_t i = 0; i < settled.size(); ++i) {
      if (settled[i]) std::swap(notes[kept++], notes[i]);
    }
    notes.resize(kept);
    notes.insert(notes.end(), malformed.begin(), malformed.end());
    if (!notes.empty() && !co_await storage->Write(std::move(notes))) co_return;
    if (expired_keys_ >= kReapAtOnce) co_await ReapExpired();
  }
}

// Whether the note has served: the key is gone, or was renewed and has another note.
Async<bool> Expirer::Settle(Expirer* self, KeyPtr key, WallMicros due) {
  const ShardContext& shard = *self->parts_.shard;
  const WallMicros now = shard.TrueTime();
  const bool leads = self->coordinator_->RunsCommandsOf(*key);
  if (!leads && now < due + kLeaderTakes) co_return false;
  Result<Bytes> stored = co_await self->parts_.replica->ReadForDigest(key);
  // A clock that is ahead would delete keys that live.
  if (!stored || !shard.IsClockConfirmed() || !shard.CheckClock()) co_return false;
  const std::optional<DueWork> work = WorkDueFor(*key, *stored, now);
  if (!work) co_return true;
  if (!leads) co_return false;
  // What is left of several siblings at an owner that misses the removal could show a value. And the round moves all
  // clocks past the expiry, so that no later write counts as earlier.
  if (!work->has_siblings && self->reaper_->MayBegin() && now < due + kSameWithin &&
      self->parts_.replica->Observe(work->latest)) {
    const TreeName tree{key->partition, shard.NOf(key->key)};
    if (self->expired_[tree].emplace(key->storage_key, DigestOf(*stored)).second)
      self->expired_keys_ += 1 + key->storage_key.size() / kNameBytesOfAKey;
    co_return false;
  }
  // The removals of a page of notes take turns in the room of commands.
  Bytes().swap(*stored);
  const Origin origin{shard.Now() + shard.config->request_timeout, /*forwarded=*/true};
  CommandsRequest removal;  // A request without commands removes what has expired, and merges siblings.
  removal.key = key->key;
  co_return (co_await self->coordinator_->Execute(key, std::move(removal), origin)).has_value();
}

// The notes go with their keys, or are settled next time.
Async<> Expirer::ReapExpired() {
  expired_keys_ = 0;
  std::vector<Async<bool>> rounds;
  for (const auto& [tree, keys] : std::exchange(expired_, {})) {
    ReapItems items;
    for (const auto& [key, digest] : keys) {
      items.objects.push_back({key, digest});
      if (items.objects.size() < kRoundKeysMax && key != keys.rbegin()->first) continue;
      rounds.push_back(reaper_->RunRound(tree, std::exchange(items, {})));
      if (rounds.size() < kRoundsAtOnce) continue;
      co_await AwaitAll(parts_.shard->env.scope, std::exchange(rounds, {}));
    }
  }
  co_await AwaitAll(parts_.shard->env.scope, std::move(rounds));
}

}  // namespace dynamo
