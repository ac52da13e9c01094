#include "node/core/table/exchange.h"

namespace dynamo::table {
namespace {

// Clients are refused only much later, so that a backfill throttles none.
constexpr Duration kFeedDelayOfArrivalsMax = std::chrono::seconds(10);
// A key may double in size by its encoding.
constexpr size_t kBackfillBytesMax = 4 * (kPartitionKeyBytesMax + kSortKeyBytesMax);

// A delete marker that an item replaces during the backfill is then met in at least one of the two.
constexpr char kFirstOfBackfill = static_cast<char>(BucketKind::kDeleteMarkers),
               kLastOfBackfill = static_cast<char>(BucketKind::kItems);

uint64_t HashOfEntries(const std::vector<BatchEntry>& entries) {
  uint64_t hash = 0;
  for (const BatchEntry& entry : entries) hash = HashOf(Encode(entry.key, entry.time, entry.stamp().hash), hash).low;
  return hash;
}

tl::unexpected<Error> Malformed(std::string_view what) {
  return Fail(Errc::kInvalidArgument, "the other site has sent a malformed " + std::string(what));
}

bool IsWellFormed(const ReplicationProgress& progress) {
  return progress.complete_through.value_or(0) <= progress.through && progress.backfill.size() <= kBackfillBytesMax &&
         (progress.backfill.empty() || progress.backfill.front() == kFirstOfBackfill ||
          progress.backfill.front() == kLastOfBackfill);
}

}  // namespace

// ---- The list

void Exchange::AdoptTerms() {
  if (fence_.Raise({schema_.id, terms_.revision, view_->now()})) {
    fence_.DropOldTables(view_->now());
    view_->Put(view_->names().front(), Encode(fence_));
  }
  if (!record_) {
    const auto is_older = [this](const Lock& lock) { return lock.table == schema_.id && lock.replica != terms_.id; };
    if (std::ranges::any_of(fence_.locks, is_older)) return;  // Rule G3.
    record_ = ReplicaRecord{.seeded = terms_.sources.empty(), .stale = replica_->IsStale(terms_)};
  }
  record_->stale = replica_->IsStale(terms_);
  if (record_->revision >= terms_.revision) return;
  record_->revision = terms_.revision;
  record_->list = terms_.list;
  std::erase_if(record_->others,
                [this](const auto& other) { return std::ranges::count(terms_.others, other.id) == 0; });
  for (const ReplicaId other : terms_.others) {
    if (record_->Find(other) == nullptr) record_->others.push_back({other});
  }
  record_->CountChange(context_->leader_epoch);
  record_->Trim();
  NoteSeeded();
}

// Rule G15.
void Exchange::NoteSeeded() {
  const auto has_backfilled = [](const ReplicaRecord::Other& other) {
    return other.progress && other.progress->complete_through;
  };
  const auto is_awaited = [&](const ReplicaRecord::Other& other) {
    return !has_backfilled(other) && std::ranges::count(terms_.sources, other.id) > 0;
  };
  record_->seeded |=
      std::ranges::any_of(record_->others, has_backfilled) && std::ranges::none_of(record_->others, is_awaited);
}

// Rule G17.
void Exchange::CheckHistoryPoint(const std::optional<ReplicationProgress>& progress) {
  record_->stale |= progress && !record_->Knows(progress->history_point);
}

Result<std::optional<ReplicaRecord>> Exchange::Serve(const Adopt& /*adopt*/) {
  view_->UseReserve();
  AdoptTerms();
  return record_;
}

// ---- Sending

Result<BatchRead> Exchange::Serve(const ReadBatch& read) {
  if (replica_->key() != 1 + read.ends.size()) return Fail(MalformedRecord());
  const ReplicaRecord::Other* const other = record_ ? record_->Find(read.receiver) : nullptr;
  if (other == nullptr) return Fail(Errc::kUnavailable, "the partition does not list the other replica yet");
  CheckHistoryPoint(read.known);
  if (replica_->IsStale(terms_)) return Fail(Errc::kUnavailable, "this site's replica is stale");

  Batch batch{read.known, ProgressAfter(read.known), other->progress, other->needed, record_->purged};
  ReplicationProgress& progress = batch.progress;
  const bool was_whole = progress.complete_through == progress.through, may_backfill = record_->MayBackfill();
  const bool goes_on = read.known && read.known->through == progress.through;
  Status added;
  if (goes_on && (may_backfill || progress.complete_through)) added = AddOutbox(read, &batch);  // Rule G20.
  if (added && goes_on && may_backfill && read.known->list == progress.list && !progress.backfill.empty() &&
      view_->page() != nullptr)
    added = AddPage(read.hashes_page, &batch);
  if (!added) return Fail(std::move(added.error()));
  if (was_whole || (progress.backfill.empty() && progress.through >= progress.whole_at))
    progress.complete_through = progress.through;
  return BatchRead{std::move(batch), record_->end, record_->last_own, may_backfill};
}

ReplicationProgress Exchange::ProgressAfter(const std::optional<ReplicationProgress>& known) const {
  ReplicationProgress progress = known.value_or(ReplicationProgress());
  if (!known || known->through < record_->floor) {  // Rule G8.
    progress.through = record_->end;
    progress.has_all_own = record_->last_own == 0 && !terms_.sources.empty();
    progress.backfill = kFirstOfBackfill;
  }
  if (progress.list != record_->list) progress.backfill = kFirstOfBackfill;  // Rule G14.
  progress.list = record_->list;
  progress.history_point = record_->history_point();
  return progress;
}

Status Exchange::AddOutbox(const ReadBatch& read, Batch* batch) const {
  size_t bytes = 0;
  for (size_t item = 1; item <= read.ends.size() && bytes <= read.bytes_max; ++item) {
    const Result<std::optional<ItemVersion>> stamp = replica_->StampOf(item);
    if (!stamp) return Fail(stamp.error());
    batch->progress.through = read.ends[item - 1];
    const Bytes& key = view_->names()[item].key;
    if (!*stamp || std::ranges::count(batch->entries, key, &BatchEntry::key) > 0) continue;
    BatchEntry& entry = batch->entries.emplace_back(key, (*stamp)->time, (*stamp)->deleted ? (*stamp)->hash : 0);
    entry.item = DecodeStoredItem(view_->ValueAt(item))->item;
    bytes += key.size() + entry.item.size();
  }
  return {};
}

Result<std::vector<BatchEntry>> Exchange::EntriesOfPage(const ReplicationProgress& progress) const {
  std::vector<BatchEntry> entries;
  for (const auto& [key, value] : view_->page()->values) {
    if (progress.backfill.front() == kFirstOfBackfill) {
      const Result<DeleteMarker> delete_marker = Decode<DeleteMarker>(value.content.value);
      if (!delete_marker) return Fail(delete_marker.error());
      entries.push_back({key, delete_marker->time, delete_marker->hash});
    } else {
      const Result<StoredItem> stored = DecodeStoredItem(value.content.value);
      if (!stored) return Fail(stored.error());
      entries.push_back({key, value.last_modified_us, 0, Item(stored->item)});
    }
  }
  return entries;
}

Status Exchange::AddPage(bool only_hash, Batch* batch) const {
  ReplicationProgress& progress = batch->progress;
  Result<std::vector<BatchEntry>> entries = EntriesOfPage(progress);
  if (!entries) return Fail(std::move(entries.error()));
  const std::optional<Bytes>& through = view_->page()->through;
  if (only_hash && !entries->empty()) {
    batch->page = {HashOfEntries(*entries), 0, through};
    for (const BatchEntry& entry : *entries) batch->page->bytes += entry.key.size() + entry.item.size();
  } else {
    std::ranges::move(*entries, std::back_inserter(batch->entries));
  }
  if (through) {
    progress.backfill = progress.backfill.front() + *through + '\0';
  } else if (progress.backfill.front() == kFirstOfBackfill) {
    progress.backfill = kLastOfBackfill;
  } else {
    progress.backfill.clear();
    progress.whole_at = record_->end;  // Rule G21.
  }
  return {};
}

Result<ReplicaRecord> Exchange::Serve(const Acknowledge& acknowledge) {
  view_->UseReserve();
  const std::optional<ReplicationProgress>& cursor = acknowledge.cursor;
  if (acknowledge.leader_epoch != context_->leader_epoch)
    return Fail(Errc::kUnavailable, "another node leads the partition");
  if (!record_) return Fail(Errc::kUnavailable, "the partition has lost its record");
  ReplicaRecord::Other* const other = record_->Find(acknowledge.receiver);
  if (other != nullptr) CheckHistoryPoint(cursor);
  if (other == nullptr || record_->stale) return *record_;
  if (cursor && (!IsWellFormed(*cursor) || cursor->through > record_->end)) return Malformed("mark");
  other->cursor = cursor;
  record_->Trim();
  return *record_;
}

// ---- Receiving

Result<Arrived> Exchange::Serve(Arrive arrive) {
  if (replica_->key() != 1 + arrive.batch.entries.size()) return Fail(MalformedRecord());
  if (Status valid = CheckWellFormed(arrive.batch); !valid) return Fail(std::move(valid.error()));
  AdoptTerms();
  const Result<Arrived::Outcome> outcome = Admit(arrive);
  if (!outcome) return Fail(outcome.error());
  ReplicaRecord::Other* const sender = record_ ? record_->Find(arrive.sender) : nullptr;
  Result<uint64_t> stored = 0;
  if (sender != nullptr && *outcome == Arrived::Outcome::kAccepted) {
    stored = StoreEntries(std::move(arrive.batch.entries));
    if (!stored) return Fail(std::move(stored.error()));
    sender->progress = std::move(arrive.batch.progress);
    record_->purged = std::max(record_->purged, arrive.batch.purged);
    NoteSeeded();
  } else {
    view_->UseReserve();
  }
  if (record_)
    context_->replica_news = {terms_.id, record_->end, arrive.batch.opens_term ? arrive.sender : 0, record_->stale};
  return Arrived{*outcome, *stored, sender != nullptr ? sender->progress : std::nullopt, view_->now()};
}

// The keys of indexes are not checked, because an index may reach one site first.
Status Exchange::CheckWellFormed(const Batch& batch) const {
  const bool lacks_page =
      batch.page && (view_->page() == nullptr || !batch.continues || batch.continues->backfill.empty());
  if (!IsWellFormed(batch.progress) || batch.purged > ItemVersion::kTimeMax || lacks_page) return Malformed("batch");
  for (size_t i = 0; i < batch.entries.size(); ++i) {
    const BatchEntry& entry = batch.entries[i];
    if (entry.time > ItemVersion::kTimeMax || MeasureItem(entry.item).value_or(SIZE_MAX) > kItemSizeMax)
      return Malformed("item");
    const Item key = entry.item.empty() ? KeyAttributesOf(schema_.key, entry.key).value_or(Item()) : Item();
    const KeyName& name = view_->names()[1 + i];
    if (name.key != entry.key ||
        context_->layout.NameOf(schema_, nullptr, entry.item.empty() ? key : entry.item) != name)
      return Malformed("key");
  }
  return {};
}

Result<Arrived::Outcome> Exchange::Admit(const Arrive& arrive) {
  using enum Arrived::Outcome;
  const Batch& batch = arrive.batch;
  const ReplicaRecord::Other* const sender = record_ ? record_->Find(arrive.sender) : nullptr;
  if (sender == nullptr) return kOtherList;
  CheckHistoryPoint(batch.proof);
  record_->stale |= batch.needed > ProofIn(sender->progress);  // Rule G18.
  if (record_->stale) return kStale;
  if (batch.progress.list != record_->list) return kOtherList;     // Rule G13.
  if (ProofIn(batch.proof) < sender->needed) return kOld;          // Rule G12.
  if (batch.continues != sender->progress) return kOtherProgress;  // Rule G7.
  if (batch.page) {
    const Result<std::vector<BatchEntry>> own = EntriesOfPage(*batch.continues);
    if (!own) return Fail(own.error());
    if (view_->page()->through || HashOfEntries(*own) != batch.page->hash) return kOtherPage;
  }
  const Result<bool> locked = AnyIsLocked(batch);
  if (!locked) return Fail(locked.error());
  if (*locked) return kLocked;
  const bool has_copies = schema_.stream || std::ranges::any_of(schema_.indexes, &Index::global);
  return has_copies && !batch.entries.empty() && context_->feed_delay > kFeedDelayOfArrivalsMax ? kBusy : kAccepted;
}

// Rule G5.
Result<bool> Exchange::Wins(size_t item, const BatchEntry& entry) const {
  return replica_->StampOf(item).map(
      [&entry](const std::optional<ItemVersion>& there) { return entry.stamp() > there; });
}

// Rule G6. No further transaction locks these items, so that the repeated batch gets its turn.
Result<bool> Exchange::AnyIsLocked(const Batch& batch) const {
  bool any = false;
  for (size_t item = 1; item <= batch.entries.size() && !fence_.locks.empty(); ++item) {
    const uint64_t locked = LockedItem(view_->names()[item]);
    if (std::ranges::count(fence_.locks, locked, &Lock::item) == 0) continue;
    const Result<bool> wins = Wins(item, batch.entries[item - 1]);
    if (!wins) return wins;
    if (*wins && context_->waiters != nullptr) context_->waiters->Add(locked, 0);
    any |= *wins;
  }
  return any;
}

Result<uint64_t> Exchange::StoreEntries(std::vector<BatchEntry> entries) {
  uint64_t stored = 0;
  bool fits_into_reserve = true;
  for (size_t item = 1; item <= entries.size(); ++item) {
    BatchEntry& entry = entries[item - 1];
    const Result<bool> wins = Wins(item, entry);
    if (!wins) return Fail(wins.error());
    if (!*wins) continue;
    const KeyName& name = view_->names()[item];
    Result<PlannedWrite> planned = writer_->Plan(name, *DecodeStoredItem(view_->ValueAt(item)), std::move(entry.item),
                                                 /*updated=*/std::nullopt, /*expires=*/false);
    if (!planned) return Fail(std::move(planned.error()));
    if (!planned->change)
      return Fail(Errc::kOverloaded, "overload: the table's global indexes or its stream are behind");
    ItemChange& change = *planned->change;
    change.replicated = {entry.time, entry.hash,
                         /*replaces_delete_marker=*/!view_->ValueAt(replica_->key() + item).empty()};
    fits_into_reserve &= FitsIntoReserve(change);
    replica_->OnChange(change, OwnReplica::Origin::kOtherSite);
    writer_->Store(std::move(change), view_->NextStamp());
    if (context_->waiters != nullptr) context_->waiters->Remove(LockedItem(name), 0);
    ++stored;
  }
  if (fits_into_reserve) view_->CountAsDeletion();
  return stored;
}

// ---- Delete markers

// Rule G11. A delete marker with a time in the future of any site would raise the stamps of all new items.
Result<DeleteMarkersPurged> Exchange::Serve(const PurgeDeleteMarkers& purge) {
  view_->UseReserve();
  if (!record_ || replica_->IsStale(terms_)) return DeleteMarkersPurged();
  const uint64_t bound = std::min(purge.position, record_->ProvedByAll());
  DeleteMarkersPurged purged{.position = bound, .through = view_->page()->through};
  for (const auto& [key, value] : view_->page()->values) {
    const Result<DeleteMarker> delete_marker = Decode<DeleteMarker>(value.content.value);
    if (!delete_marker) return Fail(delete_marker.error());
    purged.bytes += OutboxEntry{key}.length();
    const bool is_early = delete_marker->time > std::min(view_->now(), purge.slowest_clock);
    purged.has_early |= delete_marker->position <= bound && is_early;
    if (delete_marker->position > bound || is_early) continue;
    view_->PutTombstone(context_->layout.DeleteMarker(terms_.id, key));
    record_->CountChange(context_->leader_epoch);
    record_->purged = std::max(record_->purged, delete_marker->time);
    for (ReplicaRecord::Other& other : record_->others) other.needed = std::max(other.needed, delete_marker->position);
  }
  return purged;
}

}  // namespace dynamo::table
