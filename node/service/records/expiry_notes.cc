#include "node/service/records/expiry_notes.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "node/core/redis/hash_and_set_parts.h"
#include "node/core/redis/key_name.h"
#include "node/core/redis/key_outline.h"
#include "node/core/redis/key_state.h"
#include "node/core/table/layout.h"
#include "node/core/version/object.h"
#include "node/service/base/range_scan.h"

namespace dynamo {
namespace {

constexpr uint64_t kSecondUs = 1'000'000, kSecondMs = 1'000;
constexpr uint64_t kStepMin = 16;             // Seconds, as in the notes.
constexpr uint64_t kStepOfItemsMax = 65'536;  // Below a day.
// In seconds. A clock that shows a time before 2026 is wrong, and does not tell how long a key has to live.
constexpr uint64_t kRightTimeMin = 1'767'225'600;

constexpr size_t kPageNotes = 256, kPageOfNotesBytes = 1u << 20;

// A *mark* is a place among the notes as a number: the second, then the first bits of the object's position.
constexpr size_t kMarkPositionBytes = 3;
constexpr uint64_t kMarkSecondMax = (uint64_t{1} << (64 - 8 * kMarkPositionBytes)) - 1;

uint64_t MarkAt(uint64_t second) { return std::min(second, kMarkSecondMax) << (8 * kMarkPositionBytes); }

Bytes NoteAtMark(uint64_t mark) {
  Bytes note(kMarkPositionBytes, '\0');
  ByteWriter(&note).U64(mark);
  return note;
}

uint64_t MarkOfNote(Bytes note) {
  note.resize(kMarkPositionBytes + sizeof(uint64_t), '\0');
  if (ByteReader(note).U64() >= kMarkSecondMax) return MarkAt(kMarkSecondMax);
  return ByteReader(std::string_view(note).substr(kMarkPositionBytes)).U64();
}

struct StoredKey {
  redis::KeyState state;
  bool has_siblings = false;  // One of which is a value.
};

// nullopt: no Redis key.
std::optional<StoredKey> StoredKeyOf(const PlacedKey& key, std::string_view object, WallMicros now) {
  if (!redis::IsRedisKey(key.key)) return std::nullopt;
  const Result<Object> decoded = redis::DecodeOutline(object);
  if (!decoded) return std::nullopt;
  return StoredKey{redis::IsHead(object) ? redis::KeyState(*decoded, /*some=*/{}, now) : redis::KeyState(*decoded, now),
                   decoded->siblings.size() > 1 && !decoded->deleted()};
}

// In seconds; 0: never. The key is in an ordered bucket.
uint64_t ExpiryOfItem(const PlacedKey& key, std::string_view object) {
  if (table::KindOf(key.key.bucket) != table::BucketKind::kItems) return 0;
  return FirstValueIn(object).and_then(table::DecodeStoredItem).value_or(table::StoredItem()).expiry_seconds;
}

// 0: never.
uint64_t DueSecondOf(const PlacedKey& key, std::string_view object, WallMicros now) {
  if (IsOrdered(key.key)) return ExpiryOfItem(key, object);
  // To decode large siblings takes longer than to store them.
  if (redis::IsRedisKey(key.key) && redis::HasLargeSiblings(object)) return now / kSecondUs;
  const std::optional<StoredKey> stored = StoredKeyOf(key, object, /*now=*/0);
  if (!stored) return 0;
  return stored->has_siblings ? now / kSecondUs : stored->state.expires_at() / kSecondMs;
}

}  // namespace

NotesPlace NotesOfIndex(const Bytes& index_prefix) { return {ColumnFamily::kNames, index_prefix + '\0'}; }

NotesPlace NotesOfEarlierReleases() { return {ColumnFamily::kMeta, "expiry/"}; }

std::optional<WriteOp> ExpiryNote(const Bytes& index_prefix, const PlacedKey& key, std::string_view object,
                                  WallMicros now) {
  const uint64_t expiry = DueSecondOf(key, object, now);
  if (expiry == 0) return std::nullopt;
  const uint64_t left = now / kSecondUs < kRightTimeMin ? 0 : expiry - std::min(expiry, now / kSecondUs);
  const uint64_t step =
      std::clamp(std::bit_floor(left / 8), kStepMin, IsOrdered(key.key) ? kStepOfItemsMax : UINT64_MAX);
  NotesPlace place = NotesOfIndex(index_prefix);
  ByteWriter(&place.prefix).U64((expiry / step + 1) * step);
  return WriteOp{WriteOp::Kind::kPut, place.family, place.prefix + key.storage_key, {}};
}

bool IsNeedlessFor(std::string_view note, const PlacedKey& key, std::string_view object, WallMicros now) {
  const uint64_t due = DueSecondOf(key, object, now);
  return due == 0 || ByteReader(note).U64() <= due;
}

WallMicros TimeOfExpiryNote(std::string_view note) { return ByteReader(note).U64() * kSecondUs; }

std::string_view KeyOfExpiryNote(std::string_view note) { return note.substr(std::min(note.size(), sizeof(uint64_t))); }

// Writes make notes only at multiples of kStepMin.
bool IsClaimed(std::string_view note) { return ByteReader(note).U64() % kStepMin != 0; }

NotesScan::NotesScan(Storage* storage, NotesPlace place, std::optional<WallMicros> due_at, WallMicros due_before)
    : storage_(storage), place_(std::move(place)), end_mark_(MarkAt(due_at ? *due_at / kSecondUs : kMarkSecondMax)) {
  if (due_before != 0) begin_ = NoteAtMark(std::min(MarkAt(due_before / kSecondUs), end_mark_));
  end_ = due_at ? place_.prefix + NoteAtMark(end_mark_) : EndOfPrefix(place_.prefix);
}

Async<Result<std::vector<Bytes>>> NotesScan::Next() {
  for (size_t items = kPageNotes; !at_end_;) {
    const auto page = co_await storage_->Scan(place_.family, place_.prefix + begin_, end_, items, kPageOfNotesBytes);
    if (page) {
      std::vector<Bytes> notes;
      for (const KeyValue& item : *page) notes.push_back(item.key.substr(place_.prefix.size()));
      if (!notes.empty()) begin_ = notes.back() + '\0';
      co_return notes;
    }
    if (page.error().code != Errc::kCorrupt) co_return Fail(page.error());
    // The notes before the damage come in ever smaller pages.
    items /= 2;
    if (items > 0) continue;
    const Status skipped = co_await SkipDamage();
    if (!skipped) co_return Fail(skipped.error());
    items = kPageNotes;
  }
  co_return std::vector<Bytes>();
}

// Steps double until a read succeeds; then the last one is halved until the end of the damage is found.
Async<Status> NotesScan::SkipDamage() {
  uint64_t damaged = std::min(MarkOfNote(begin_), end_mark_), readable = end_mark_;
  for (uint64_t step = 1; readable - damaged > 1;) {
    step = std::min(step, (readable - damaged) / 2);
    const Result<bool> reads = co_await IsReadableFrom(damaged + step);
    if (!reads) co_return Fail(reads.error());
    (*reads ? readable : damaged) = damaged + step;
    step *= 2;
  }
  begin_ = NoteAtMark(readable);
  at_end_ = readable == end_mark_;
  co_return Status{};
}

Async<Result<bool>> NotesScan::IsReadableFrom(uint64_t mark) {
  const auto one = co_await storage_->Scan(place_.family, place_.prefix + NoteAtMark(mark), end_, 1, kPageOfNotesBytes);
  if (!one && one.error().code != Errc::kCorrupt) co_return Fail(one.error());
  co_return one.has_value();
}

WriteOp NotesScan::Deletion(std::string_view note) const {
  return {WriteOp::Kind::kDelete, place_.family, Bytes(place_.prefix).append(note), {}};
}

WriteOp NotesScan::Claim(std::string_view note) const {
  Bytes claimed = place_.prefix;
  ByteWriter(&claimed).U64(ByteReader(note).U64() + 1);
  return {WriteOp::Kind::kPut, place_.family, claimed.append(KeyOfExpiryNote(note)), {}, /*uses_reserve=*/true};
}

std::optional<DueWork> WorkDueFor(const PlacedKey& key, std::string_view object, WallMicros now) {
  if (IsOrdered(key.key)) {
    const uint64_t expiry = ExpiryOfItem(key, object);
    return expiry != 0 && expiry <= now / kSecondUs ? std::optional(DueWork()) : std::nullopt;
  }
  const std::optional<StoredKey> stored = StoredKeyOf(key, object, now);
  if (!stored || !(stored->has_siblings || stored->state.hides_value())) return std::nullopt;
  return DueWork{stored->has_siblings, stored->state.latest()};
}

bool HasExpired(const PlacedKey& key, std::string_view object, WallMicros now) {
  // An expired item is a value until it is deleted, so that its indexes see the deletion.
  if (IsOrdered(key.key)) return false;
  const std::optional<DueWork> work = WorkDueFor(key, object, now);
  return work && !work->has_siblings;
}

}  // namespace dynamo
