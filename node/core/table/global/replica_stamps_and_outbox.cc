#include "node/core/table/global/replica_stamps_and_outbox.h"

#include "common/base/check.h"
#include "node/core/table/item/codec.h"

namespace dynamo::table {
namespace {

// Each replica has its own microseconds, because the hashes of the items would divide a tie of two transactions.
WallMicros OwnTimeFrom(WallMicros earliest, const ReplicaTerms& terms) {
  constexpr WallMicros kTurns = 8;
  const auto turn = static_cast<WallMicros>(
      std::ranges::count_if(terms.others, [&terms](ReplicaId other) { return other < terms.id; }));
  return earliest + (kTurns + turn - earliest % kTurns) % kTurns;
}

}  // namespace

Status CheckServes(ReplicaPhase phase) {
  if (phase == ReplicaPhase::kActive) return {};
  if (phase != ReplicaPhase::kStale) return Fail(Errc::kNotFound, "Requested resource not found");
  return Fail({Errc::kUnavailable,
               "this site's replica of the table is stale, because it has lost changes: use another site, delete this "
               "replica, and add it again",
               Effect::kNone});
}

Status OwnReplica::Read(ReplicaId id) {
  const std::vector<KeyName>& names = view_->names();
  const auto is_record = [](const KeyName& name) { return KindOf(name.bucket) == BucketKind::kOutbox; };
  key_ = static_cast<size_t>(std::ranges::find_if(names, is_record) - names.begin());
  if (key_ == names.size()) return Fail(MalformedRecord());
  id_ = id;
  return DecodeReplicaRecord(view_->ValueAt(key_), view_->Get(key_).timestamp, view_->version())
      .map([this](std::optional<ReplicaRecord> record) { record_ = std::move(record); });
}

void OwnReplica::Save() {
  if (!record_) return;
  if (Bytes value = Encode(*record_); value != view_->ValueAt(key_)) view_->Put(view_->names()[key_], std::move(value));
}

// A replica that was seeded has a record in each partition.
bool OwnReplica::IsStale(const ReplicaTerms& terms) const {
  if (terms.phase == ReplicaPhase::kStale) return true;
  return record_ ? record_->stale : terms.phase != ReplicaPhase::kJoining && !terms.sources.empty();
}

Result<std::optional<ItemVersion>> OwnReplica::StampOf(size_t item) const {
  const Result<StoredItem> stored = DecodeStoredItem(view_->ValueAt(item));
  if (!stored || key_ + item >= view_->names().size()) return Fail(MalformedRecord());
  if (!stored->item.empty())
    return ItemVersion{view_->Get(item).siblings.front().last_modified_us, HashOfItem(stored->item)};
  const std::string_view delete_marker = view_->ValueAt(key_ + item);
  if (delete_marker.empty()) return std::nullopt;
  return Decode<DeleteMarker>(delete_marker).map([](const DeleteMarker& found) {
    return std::optional(ItemVersion{found.time, found.hash, /*deleted=*/true});
  });
}

Result<Replicated> OwnReplica::StampOfWrite(const ReplicaTerms& terms, size_t item, bool expires) const {
  const Result<std::optional<ItemVersion>> old = StampOf(item);
  if (!old) return Fail(old.error());
  if (expires && *old) return Replicated{(*old)->time, (*old)->hash};
  const WallMicros earlier = *old ? (*old)->time : record_ ? record_->purged : 0;
  const WallMicros time = OwnTimeFrom(std::max(view_->now(), earlier + 1), terms);
  const bool may_overflow = std::max(view_->now(), earlier) > ItemVersion::kTimeMax;
  DYNAMO_CHECK(time > earlier || may_overflow);  // Rule G1.
  return Replicated{time, ItemVersion::kHashOfDeletion, *old && (*old)->deleted};
}

void OwnReplica::OnChange(const ItemChange& change, Origin origin) {
  if (!record_) return;
  const bool deletes = change.item.empty();
  // Rule G10. An item that arrives is no change for a history point either, because the progress goes back with it.
  if (origin == Origin::kHere || deletes) {
    record_->CountChange(context_->leader_epoch);
    AddToOutbox(change);
  }
  if (origin == Origin::kHere) record_->last_own = record_->end;
  KeyName delete_marker = context_->layout.DeleteMarker(id_, change.key);
  if (deletes) {
    record_->last_delete_marker = record_->end;
    view_->Put(std::move(delete_marker),
               Encode(DeleteMarker{change.replicated->time, change.replicated->hash, record_->end}));
  } else if (change.replicated->replaces_delete_marker) {
    view_->PutTombstone(std::move(delete_marker));
  }
}

void OwnReplica::AddToOutbox(const ItemChange& change) {
  const OutboxEntry entry{change.key, change.item.size()};
  record_->end += entry.length();
  view_->Put(context_->layout.OutboxEntry(id_, PartitionIn(change.bucket, change.key), record_->end), Encode(entry));
  // Rule G8. The later half stays for the receivers that keep up.
  if (const uint64_t most = context_->outbox_bytes_max; record_->end - record_->floor > most)
    record_->floor = record_->end - most / 2;
  DYNAMO_CHECK(record_->end - record_->floor <= context_->outbox_bytes_max);
  context_->replica_news = {id_, record_->end};
}

}  // namespace dynamo::table
