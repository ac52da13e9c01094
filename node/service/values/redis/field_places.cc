#include "node/service/values/redis/field_places.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <iterator>
#include <string_view>

#include "node/core/redis/hash_and_set_parts.h"
#include "node/service/base/range_scan.h"
#include "node/service/records/records.h"

namespace dynamo {
namespace {

// A draw reads no more than a small key has.
constexpr size_t kSpanFields = redis::kFieldsOfOneValueMax, kSpanBytes = redis::kBytesOfOneValueMax;
constexpr size_t kFieldsAtOnce = 8192, kFieldBytesAtOnce = 1u << 20;
// The spans of about ten million fields.
constexpr size_t kSpanMemoryBytesMax = 4u << 20, kCursorMemoryBytesMax = 1u << 20, kMapEntryBytes = 128;

// Of a key with `count` fields. A draw takes as long as 256 fields do in a pass over all, but the pass also pays for
// removed fields that no compaction has dropped. So it must gain much before it replaces draws that are quick enough.
uint64_t SingleDrawsMax(uint64_t count) {
  constexpr uint64_t kQuickDraws = 128;
  return std::max(FieldPlaces::kDrawsOfAnyKey, std::clamp(kQuickDraws, count / 256, count / 32));
}

std::string_view NameInRecord(std::string_view record_key) { return record_key.substr(kHash128Bytes + 1); }

// The shortest text after `before` that is not after `name`.
Bytes Separator(std::string_view before, std::string_view name) {
  const auto common = static_cast<size_t>(std::ranges::mismatch(before, name).in2 - name.begin());
  return Bytes(name.substr(0, common + 1));
}

Status AddField(const KeyValue& record, redis::Fields* fields) {
  Result<redis::Field> field = redis::DecodeRecord(record.value);
  if (!field) return Fail(std::move(field.error()));
  fields->emplace(NameInRecord(record.key), std::move(*field));
  return {};
}

Error TooManyDraws(uint64_t found, uint64_t wanted) {
  return {Errc::kTooLarge,
          fmt::format("only {} of {} random fields were found in the time of a request: ask for fewer", found, wanted)};
}

}  // namespace

Async<Result<bool>> FieldPlaces::Read(KeyPtr key, uint64_t count, const redis::FieldsNeeded* needed,
                                      redis::SomeFields* some) {
  if (needed->random > 0 && !DrawsFew(*needed, count)) co_return false;
  if (needed->random > SingleDrawsMax(count)) {
    Result<bool> drawn = co_await DrawInOnePass(key, count, needed, some);
    if (!drawn || !*drawn) co_return drawn;
  } else if (needed->random > 0) {
    Spans spans = TakeSpans(key->position, count);
    Result<bool> drawn = co_await Draw(key, &spans, needed, some);
    if (drawn ? *drawn : drawn.error().code == Errc::kTooLarge) KeepSpans(key->position, std::move(spans));
    if (!drawn || !*drawn) co_return drawn;
  }
  if (!needed->page) co_return true;
  const Status read = co_await ReadPage(key, count, *needed->page, some);
  if (!read) co_return Fail(read.error());
  co_return true;
}

// ---- Random fields

bool FieldPlaces::DrawsFew(const redis::FieldsNeeded& needed, uint64_t count) {
  return 2 * (needed.random + needed.names.size()) <= count;
}

void FieldPlaces::Spans::Divide(size_t at, uint64_t count, Bytes from) {
  bytes += sizeof(Span) + from.size();
  const uint64_t rest = std::exchange(all[at].places, count) - count;
  all.insert(all.begin() + static_cast<ptrdiff_t>(at) + 1, {std::move(from), rest});
}

FieldPlaces::Spans FieldPlaces::TakeSpans(const Hash128& position, uint64_t count) {
  auto known = spans_.extract(position);
  if (known) span_bytes_ -= known.mapped().bytes;
  if (known && known.mapped().places >= count) return std::move(known.mapped());
  return {{{"", count}}, count, kMapEntryBytes + sizeof(Span)};
}

void FieldPlaces::KeepSpans(const Hash128& position, Spans spans) {
  if (spans.bytes > kSpanMemoryBytesMax) return;
  // Positions are hashes, so any key gives way.
  while (span_bytes_ + spans.bytes > kSpanMemoryBytesMax) {
    const auto next = spans_.lower_bound({shard_->env.random->rng().Next(), 0});
    span_bytes_ -= spans_.extract(next == spans_.end() ? spans_.begin() : next).mapped().bytes;
  }
  span_bytes_ += spans.bytes;
  spans_.emplace(position, std::move(spans));
}

void FieldPlaces::OnWrite(const PlacedKey& key, const WriteOps& ops) {
  const auto known = spans_.find(key.position);
  if (known == spans_.end()) return;
  Spans& spans = known->second;
  const Bytes head = HeadRecordKey(key);
  for (const WriteOp& op : ops) {
    if (op.family != ColumnFamily::kElements) continue;
    if (op.key == head && op.kind == WriteOp::Kind::kDelete) {
      span_bytes_ -= spans_.extract(known).mapped().bytes;
      return;
    }
    if (op.key == head || op.kind == WriteOp::Kind::kDelete) continue;
    // The record may be new.
    ++std::prev(std::ranges::upper_bound(spans.all, NameInRecord(op.key), std::less(), &Span::from))->places;
    ++spans.places;
  }
}

Async<Result<std::optional<KeyValue>>> FieldPlaces::DrawOne(KeyPtr key, Spans* spans) {
  uint64_t place = shard_->env.random->rng().Below(spans->places);
  size_t at = 0;
  for (; place >= spans->all[at].places; ++at) place -= spans->all[at].places;
  const bool is_last = at + 1 == spans->all.size();
  const Bytes end = is_last ? EndOfRecords(key->position) : RecordKey(*key, spans->all[at + 1].from);
  Bytes last;                      // The name of the last record that was passed.
  uint64_t passed = 0, bytes = 0;  // Of the span `at`.
  for (Bytes begin = RecordKey(*key, spans->all[at].from);; begin = RecordKey(*key, last) + '\0') {
    const size_t items = std::min<uint64_t>(place + 1, kFieldsAtOnce);
    auto page = co_await shard_->env.storage->Scan(ColumnFamily::kElements, begin, end, items, kFieldBytesAtOnce);
    if (!page) co_return Fail(std::move(page.error()));
    for (KeyValue& record : *page) {
      if (passed >= kSpanFields || bytes >= kSpanBytes) {
        spans->Divide(at++, std::exchange(passed, 0), Separator(last, NameInRecord(record.key)));
        bytes = 0;
      }
      if (place-- == 0) co_return std::move(record);
      last = NameInRecord(record.key);
      ++passed;
      bytes += record.key.size() + record.value.size();
    }
    if (!IsFull(*page, items, kFieldBytesAtOnce)) break;
  }
  spans->SetPlaces(at, passed);
  co_return std::nullopt;
}

// Each draw that finds nothing takes a place away, and at least half of the others find a field that is still needed.
Async<Result<bool>> FieldPlaces::Draw(KeyPtr key, Spans* spans, const redis::FieldsNeeded* needed,
                                      redis::SomeFields* some) {
  const uint64_t fields_min = 2 * (needed->random + needed->names.size());
  const TimePoint deadline = EndOfDraws();
  for (uint64_t missing = needed->random; missing > 0;) {
    if (some->drawn.size() >= kDrawsOfAnyKey && shard_->Now() >= deadline)
      co_return Fail(TooManyDraws(needed->random - missing, needed->random));
    // Records are lost.
    if (spans->places < fields_min) co_return false;
    const auto record = co_await DrawOne(key, spans);
    if (!record) co_return Fail(record.error());
    if (!*record) continue;
    some->drawn.emplace_back(NameInRecord((*record)->key));
    if (some->fields.contains(some->drawn.back())) continue;
    if (Status added = AddField(**record, &some->fields); !added) co_return Fail(std::move(added.error()));
    --missing;
  }
  co_return true;
}

Async<Result<bool>> FieldPlaces::DrawInOnePass(KeyPtr key, uint64_t count, const redis::FieldsNeeded* needed,
                                               redis::SomeFields* some) {
  const TimePoint deadline = EndOfDraws();
  std::vector<std::pair<uint64_t, size_t>> draws;  // The place, and the number of the draw.
  std::vector<bool> taken(count);
  // Any of them may be a field that a command names.
  for (uint64_t missing = needed->random + needed->names.size(); missing > 0;) {
    const uint64_t place = shard_->env.random->rng().Below(count);
    draws.emplace_back(place, draws.size());
    if (!taken[place]) --missing;
    taken[place] = true;
  }
  std::ranges::sort(draws);
  some->drawn.resize(draws.size());
  auto next = draws.begin();
  uint64_t place = 0;
  for (Bytes begin = RecordKey(*key, "");;) {
    const auto page = co_await shard_->env.storage->Scan(ColumnFamily::kElements, begin, EndOfRecords(key->position),
                                                         kFieldsAtOnce, kFieldBytesAtOnce);
    if (!page) co_return Fail(page.error());
    for (const KeyValue& record : *page) {
      if (!taken[place++]) continue;
      if (Status added = AddField(record, &some->fields); !added) co_return Fail(std::move(added.error()));
      for (; next != draws.end() && next->first < place; ++next) some->drawn[next->second] = NameInRecord(record.key);
      if (next == draws.end()) co_return true;
    }
    // Records are lost.
    if (!IsFull(*page, kFieldsAtOnce, kFieldBytesAtOnce)) co_return false;
    if (shard_->Now() >= deadline) co_return Fail(TooManyDraws(needed->random * place / count, needed->random));
    begin = page->back().key + '\0';
  }
}

// ---- Pages

Async<Result<FieldPlaces::Place>> FieldPlaces::FindCursor(KeyPtr key, uint64_t cursor) {
  if (cursor == 0) co_return Place();
  if (const auto given = given_.all.find({key->position, cursor}); given != given_.all.end()) {
    Place place = given->second.place;
    if (--given->second.users == 0) {
      given_.bytes -= kMapEntryBytes + place.name.size();
      given_.all.erase(given);
    }
    used_.Keep(key->position, place);
    co_return place;
  }
  if (const auto used = used_.all.find({key->position, cursor}); used != used_.all.end()) co_return used->second.place;
  // The second cursor of a scan is near the beginning, and may be from another node.
  size_t items = kSpanFields;
  for (Bytes begin = RecordKey(*key, "");; items = std::min(2 * items, kFieldsAtOnce)) {
    const auto page = co_await shard_->env.storage->Scan(ColumnFamily::kElements, begin, EndOfRecords(key->position),
                                                         items, kFieldBytesAtOnce);
    if (!page) co_return Fail(page.error());
    for (const KeyValue& record : *page) {
      if (redis::CursorOfField(NameInRecord(record.key)) != cursor) continue;
      Place place{Bytes(NameInRecord(record.key))};
      used_.Keep(key->position, place);
      co_return place;
    }
    if (!IsFull(*page, items, kFieldBytesAtOnce)) co_return Place();
    begin = page->back().key + '\0';
  }
}

Async<Status> FieldPlaces::PreparePage(KeyPtr key, redis::FieldsNeeded::Page* page, MemoryQuota* room,
                                       TimePoint deadline) {
  const auto is_known = [&] {
    const std::pair id(key->position, page->cursor);
    return page->cursor == 0 || given_.all.contains(id) || used_.all.contains(id);
  };
  if (is_known()) co_return Status{};
  const Result<KeyLocks::Guard> turn = co_await searches_.Acquire(key->position);
  if (!turn) co_return Fail(turn.error());
  if (is_known()) co_return Status{};
  // A search that has begun goes on, so that the client finds its cursor known when it asks again.
  if (shard_->Now() >= deadline) co_return Fail(Errc::kTimeout, "other cursors of the key were searched for");
  const Result<MemoryQuota::Share> share = co_await room->Await(kFieldBytesAtOnce, deadline);
  if (!share) co_return Fail(share.error());
  // Read meets an error again.
  const Result<Place> place = co_await FindCursor(std::move(key), page->cursor);
  if (place && place->name.empty()) page->cursor = 0;
  co_return Status{};
}

void FieldPlaces::Cursors::Keep(const Hash128& position, const Place& place) {
  const size_t more = kMapEntryBytes + place.name.size();
  if (more > kCursorMemoryBytesMax) return;
  // Most are of scans that have gone on, or were given up.
  if (bytes + more > kCursorMemoryBytesMax) *this = {};
  const auto [cursor, is_new] = all.try_emplace({position, redis::CursorOfField(place.name)}, Cursor{place});
  // Scans share a cursor, also with those that were given up when the key was smaller.
  Place& shared = cursor->second.place;
  shared.count_at_start = std::max(shared.count_at_start, place.count_at_start);
  shared.returned = std::max(shared.returned, place.returned);
  ++cursor->second.users;
  if (is_new) bytes += more;
}

Async<Status> FieldPlaces::ReadPage(KeyPtr key, uint64_t count, redis::FieldsNeeded::Page wanted,
                                    redis::SomeFields* some) {
  Result<Place> from = co_await FindCursor(key, wanted.cursor);
  if (!from) co_return Fail(std::move(from.error()));
  Storage* storage = shard_->env.storage;
  const Bytes end = EndOfRecords(key->position);
  if (from->returned == 0) from->count_at_start = count;
  const uint64_t surplus = from->returned - std::min(from->returned, from->count_at_start);
  const size_t items = std::min<uint64_t>(std::max(wanted.count, surplus), kFieldsAtOnce);
  const auto page =
      co_await storage->Scan(ColumnFamily::kElements, RecordKey(*key, from->name), end, items, kFieldBytesAtOnce);
  if (!page) co_return Fail(page.error());
  for (const KeyValue& record : *page) {
    if (Status added = AddField(record, &some->fields); !added) co_return added;
  }
  some->page = {std::move(from->name), std::nullopt};
  if (!IsFull(*page, items, kFieldBytesAtOnce)) co_return Status{};
  // The cursor names a field that the client has not seen, since clients often remove those that they have seen.
  const auto next =
      co_await storage->Scan(ColumnFamily::kElements, page->back().key + '\0', end, /*max_items=*/1, kFieldBytesAtOnce);
  if (!next) co_return Fail(next.error());
  if (next->empty()) co_return Status{};
  some->page->next = NameInRecord(next->front().key);
  given_.Keep(key->position, {*some->page->next, from->count_at_start, from->returned + page->size()});
  co_return Status{};
}

}  // namespace dynamo
