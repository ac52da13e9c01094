#include "node/service/values/expirer.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "node/core/redis/commands.h"
#include "node/core/redis/hash_and_set_parts.h"
#include "node/core/table/layout.h"
#include "node/core/values/encoded_value.h"
#include "node/env/async/task_group.h"
#include "node/service/base/memory_quota.h"

namespace dynamo {
namespace {

constexpr size_t kReapAtOnce = 16'384, kRoundKeysMax = 1'024, kRoundsAtOnce = 8;
// Each owner reads the values of a round again, and deletes the first records of large keys with them.
constexpr size_t kReapBytesAtOnce = 16u << 20;
constexpr size_t kExpiryReadsAtOnce = 8;
// Rounds hold each name several times, so a longer one counts as several keys.
constexpr size_t kKeyNameBytes = 128;
// Owners that hold different states for so long are not waited for.
constexpr WallMicros kSameWithin = 300'000'000;
// The leader removes the notes of others with their keys. After this time they look themselves.
constexpr WallMicros kLeaderTakes = 60'000'000;
// A key that is still there so long after its note was left by a round.
constexpr WallMicros kRoundTakes = 15'000'000;

// A note that waits is read again after so long for each such note, which takes about a thousandth of that time.
constexpr Duration kPauseForANote = std::chrono::milliseconds(5), kPauseForNotesMax = std::chrono::hours(1);

size_t BytesOfRemoval(std::string_view stored) {
  const std::optional<redis::FieldsSummary> fields = redis::SummaryOfStored(stored);
  return fields ? fields->bytes + redis::BytesForFields(fields->count) : stored.size();
}

}  // namespace

Async<Result<Duration>> Expirer::Turn() {
  if (!notes_moved_) notes_moved_ = co_await MoveEarlierNotes();
  // A full disk does not take them at their new place.
  const WallMicros now = shard_->CorrectedWallTime();
  if (!notes_moved_) co_await RemoveDue(NotesScan(shard_->env.storage, NotesOfEarlierReleases(), now));
  if (shard_->Now() >= all_read_at_ + std::min(kPauseForANote * static_cast<int64_t>(waiting_), kPauseForNotesMax)) {
    all_read_at_ = shard_->Now();
    waiting_ = read_through_ = 0;
  }
  co_await RemoveDue(
      NotesScan(shard_->env.storage, NotesOfIndex(shard_->key_index.prefix()), now, std::exchange(read_through_, now)));
  co_await ReapExpired();
  co_return kInterval;
}

// All shards have their notes in one place. Those that name no key belong to the first one.
bool Expirer::IsHere(const Result<KeyPtr>& key) const {
  return (key ? shard_->ShardOf((*key)->partition) : 0) == shard_->env.link->self();
}

// Whether all that can be read are in the key index now.
Async<bool> Expirer::MoveEarlierNotes() {
  const NotesPlace to = NotesOfIndex(shard_->key_index.prefix());
  for (NotesScan scan(shard_->env.storage, NotesOfEarlierReleases(), std::nullopt);;) {
    const Result<std::vector<Bytes>> page = co_await scan.Next();
    if (!page || page->empty()) co_return page.has_value();
    WriteOps moves;
    uint64_t bytes = 0;
    for (const Bytes& note : *page) {
      bytes += note.size();
      if (!IsHere(PlaceStorageKey(Bytes(KeyOfExpiryNote(note)), shard_->topology()))) continue;
      moves.push_back({WriteOp::Kind::kPut, to.family, to.prefix + note, {}});
      moves.push_back(scan.Deletion(note));
    }
    if (!moves.empty() && !co_await shard_->env.storage->Write(std::move(moves))) co_return false;
    co_await shard_->background_admission.Spend(bytes);
  }
}

Async<> Expirer::RemoveDue(NotesScan scan) {
  Storage* storage = shard_->env.storage;
  for (;;) {
    const Result<std::vector<Bytes>> page = co_await scan.Next();
    if (!page || page->empty()) co_return;
    WriteOps served;
    std::vector<DueKey> keys;
    for (const Bytes& note : *page) {
      const auto key = PlaceStorageKey(Bytes(KeyOfExpiryNote(note)), shard_->topology());
      if (!IsHere(key)) continue;
      // An item that is written after its time may get this note again, between the look at the item and the deletion.
      const bool claims = key && IsOrdered((*key)->key) && !IsClaimed(note);
      if (claims) served.push_back(scan.Claim(note));
      if (key && !claims) {
        keys.push_back({*key, TimeOfExpiryNote(note), scan.Deletion(note)});
      } else {
        served.push_back(scan.Deletion(note));
      }
    }
    co_await ExamineAll(keys);
    // They take turns in the room of commands.
    TaskGroup writes(shard_->env.scope);
    for (DueKey& key : keys) {
      if (key.verdict == Verdict::kNeedsWrite) writes.Spawn(RemoveAsClient(&key));
    }
    co_await writes.WaitAll();
    for (DueKey& key : keys) {
      if (key.verdict == Verdict::kServed) served.push_back(std::move(key.deletion));
      if (key.verdict == Verdict::kWaits) ++waiting_;
    }
    if (!served.empty() && !co_await storage->Write(std::move(served))) co_return;
  }
}

// The size of a value is known only once it is read. So more keys are read at a time only while their values are small.
Async<> Expirer::ExamineAll(std::span<DueKey> keys) {
  for (size_t width = 1; !keys.empty();) {
    std::vector<Async<size_t>> reads;
    for (DueKey& key : keys.first(std::min(width, keys.size()))) reads.push_back(Examine(&key));
    keys = keys.subspan(reads.size());
    const std::vector<size_t> bytes = co_await AwaitAll(shard_->env.scope, std::move(reads));
    width = std::ranges::max(bytes) > MemoryQuota::kSmallBytes ? 1 : std::min(width + 1, kExpiryReadsAtOnce);
    if (expired_keys_ >= kReapAtOnce) co_await ReapExpired();
  }
}

Async<size_t> Expirer::Examine(DueKey* due_key) {
  const KeyPtr key = due_key->key;
  const WallMicros now = shard_->CorrectedWallTime();
  // The first owner of an item may be behind, and then leaves its group to another one.
  const bool leads = commands_->RunsCommandsOf(*key) || tables_->Leads(*key);
  if (!leads && now < due_key->due + kLeaderTakes) co_return 0;
  due_key->verdict = Verdict::kWaits;
  // A clock that is ahead would delete keys that live.
  if (!shard_->IsClockConfirmed() || !shard_->CheckClock()) co_return 0;
  const Result<Bytes> stored = co_await shard_->replica.ReadForDigest(key);
  if (!stored) co_return 0;
  const std::optional<DueWork> work = WorkDueFor(*key, *stored, now);
  if (!work) due_key->verdict = Verdict::kServed;
  // Such an item stays, but its note waits, because all clocks may be wrong.
  if (IsOrdered(key->key) && table::IsTooLongAgo(due_key->due / 1'000'000, now)) co_return stored->size();
  // The first owner may lack the key, or may have removed it without this one. So may another site, and rounds then
  // leave the key until that site has fetched it again.
  const bool is_left = !shard_->sites().name.empty() && now >= due_key->due + kRoundTakes;
  if (work && (!leads || is_left) && shard_->IsOwner(shard_->self, *key)) shard_->journal.NoteAgain(*key);
  if (!work || !leads) co_return stored->size();
  const Reaper::Lead lead = reaper_->lead_of(key->key.type);
  if (lead == Reaper::Lead::kClockAhead) {
    if (HasExpired(*key, *stored, reaper_->time_at_all_sites(key->key.type))) due_key->verdict = Verdict::kNeedsWrite;
    co_return stored->size();
  }
  if (lead == Reaper::Lead::kOtherSite && now < due_key->due + kSameWithin) co_return stored->size();
  // What is left of several siblings at an owner that misses the removal could show a value. And the round moves all
  // clocks past the expiry, so that no later write counts as earlier.
  const ReplicaRange tree{key->partition, shard_->NOf(key->key)};
  if (work->has_siblings || shard_->TypeOf(key->key)->consistent() || !reaper_->MayBegin() ||
      lead == Reaper::Lead::kNone || now >= due_key->due + kSameWithin || !shard_->hybrid_clock.Observe(work->latest)) {
    due_key->verdict = Verdict::kNeedsWrite;
    co_return stored->size();
  }
  due_key->verdict = Verdict::kStays;
  if (expired_[tree].emplace(key->storage_key, Expired{DigestOf(*stored), BytesOfRemoval(*stored)}).second)
    expired_keys_ += 1 + key->storage_key.size() / kKeyNameBytes;
  co_return stored->size();
}

Async<> Expirer::RemoveAsClient(DueKey* key) {
  // The note stays until this node's copy is no longer due.
  if (IsOrdered(key->key->key)) co_return co_await tables_->Expire(key->key);
  const Origin origin{shard_->Now() + shard_->config->request_timeout, /*forwarded=*/true};
  CommandsRequest removal;  // A request without commands removes what has expired, and merges siblings.
  removal.key = key->key->key;
  const bool removed = (co_await commands_->Execute(key->key, std::move(removal), origin)).has_value();
  key->verdict = removed ? Verdict::kServed : Verdict::kWaits;
}

// The notes go with their keys, or are settled next time.
Async<> Expirer::ReapExpired() {
  expired_keys_ = 0;
  size_t bytes = 0;
  std::vector<Async<bool>> rounds;
  for (const auto& [tree, keys] : std::exchange(expired_, {})) {
    ReapItems items;
    for (const auto& [key, expired] : keys) {
      items.objects.push_back({key, expired.digest});
      bytes += expired.bytes;
      const bool full = bytes >= kReapBytesAtOnce;
      if (!full && items.objects.size() < kRoundKeysMax && key != keys.rbegin()->first) continue;
      rounds.push_back(reaper_->RunRound(tree, std::exchange(items, {})));
      if (!full && rounds.size() < kRoundsAtOnce) continue;
      bytes = 0;
      co_await AwaitAll(shard_->env.scope, std::exchange(rounds, {}));
    }
  }
  co_await AwaitAll(shard_->env.scope, std::move(rounds));
}

}  // namespace dynamo
