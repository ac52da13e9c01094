#include "node/core/table/item_writer.h"

#include "node/core/table/expression/document.h"
#include "node/core/table/item/codec.h"
#include "node/core/table/seals.h"
#include "node/core/table/stream_shards.h"

namespace dynamo::table {
namespace {

// Full disks take the stream record of a deletion up to this size.
constexpr size_t kSmallRecordBytes = 4096;

}  // namespace

bool FitsIntoReserve(const ItemChange& change) {
  const auto is_small = [](const IndexChange& relayed) { return relayed.record.size() <= kSmallRecordBytes; };
  return change.item.empty() && std::ranges::all_of(change.relayed, is_small);
}

Result<PlannedWrite> ItemWriter::Plan(const KeyName& name, const StoredItem& old, Item next,
                                      std::optional<std::string_view> updated, bool expires) const {
  const std::vector<Path> indexed = IndexedPaths(schema_);
  const Item old_indexed = Project(old.item, indexed), new_indexed = Project(next, indexed);
  if (Status valid = updated ? CheckIndexKeys(schema_, Project(*updated, indexed), new_indexed) : Status(); !valid)
    return Fail(std::move(valid.error()));

  const StoredItem before{0, old.size, old_indexed}, after{ExpiryOf(schema_, next), ItemSize(next), new_indexed};
  PlannedWrite planned{{.units = WriteUnits(std::max(old.size, after.size))}, {}, /*differs=*/next != old.item};
  ItemChange& change = planned.change.emplace(name.bucket, name.key, std::move(next), after.expiry_seconds);
  if (!planned.differs) return planned;
  PlanIndexes(before, after, &change, &planned.written);
  PlanRecord(old.item, expires, &change);
  if (IsLate(change.relayed)) return PlannedWrite{{Written::Outcome::kIndexesBehind}};
  if (Status room = CheckTargetsHaveSpace(change.relayed, /*deletes=*/change.item.empty()); !room)
    return Fail(std::move(room.error()));
  return planned;
}

// `before` and `after` have only the indexed attributes.
void ItemWriter::PlanIndexes(const StoredItem& before, const StoredItem& after, ItemChange* planned,
                             Written* written) const {
  for (const Index& index : schema_.indexes) {
    // Rule 4. An active index does not depend on the fence, which may have been lost with its partition.
    if (index.state == State::kDeleting || (index.state == State::kCreating && fenced() < index.since)) continue;
    uint32_t units = 0;
    for (IndexChange& change : IndexChanges(layout_, schema_, index, before, after)) {
      units += change.write_units;
      (index.global ? planned->relayed : planned->local).push_back(std::move(change));
    }
    if (units > 0) written->indexes.push_back({index.name, index.global, units});
  }
}

// Rule 10.
void ItemWriter::PlanRecord(std::string_view old, bool expires, ItemChange* change) const {
  using Event = StreamRecord::Event;
  const std::optional<Stream>& stream = schema_.stream;
  if (!stream || (stream->state != State::kActive && fenced() < stream->since) || fenced() >= stream->until) return;
  const Event event = old.empty()            ? Event::kInsert
                      : expires              ? Event::kExpire
                      : change->item.empty() ? Event::kRemove
                                             : Event::kModify;
  const StreamRecord record{event, Project(old.empty() ? change->item : old, KeyPaths(schema_, nullptr)),
                            stream->has_new_images ? change->item : "", Item(stream->has_old_images ? old : "")};
  const KeyName shard = layout_.Shard(stream->id, ShardOfRecord(*stream, PrefixOfKey(change->key), fenced()));
  change->relayed.push_back({.bucket = shard.bucket, .key = shard.key, .record = Encode(record)});
}

// Rule F5. A target is *parked* if it is so late that its changes were set aside from the feed.
bool ItemWriter::IsLate(const std::vector<IndexChange>& changes) const {
  return std::ranges::any_of(changes, [this](const IndexChange& change) {
    const ParkedTarget* const parked = fence_.Parked(PartitionIn(change.bucket, change.key));
    return context_->feed_delay > Duration(ParkedTarget::kLateMicros) ||
           (parked != nullptr && AreApart(parked->parked_us, view_->now(), ParkedTarget::kLateMicros));
  });
}

// A deletion may add a small record.
Status ItemWriter::CheckTargetsHaveSpace(const std::vector<IndexChange>& changes, bool deletes) const {
  for (const IndexChange& change : changes) {
    if (change.deletes || (deletes && change.record.size() <= kSmallRecordBytes) || !context_->is_full) continue;
    if (context_->is_full(PartitionIn(change.bucket, change.key)))
      return Fail(Errc::kReadOnly, "the disks of too many owners of the table's stream or global index are full");
  }
  return {};
}

void ItemWriter::Store(ItemChange change, Stamp stamp) {
  Apply(change.local, change.item);
  KeyName name{std::move(change.bucket), std::move(change.key)};
  // The log of tables, for point-in-time recovery, copies the changes from the feed.
  if (fence_.Logs()) {
    Log(name, change.item, stamp, std::move(change.relayed));
  } else {
    Append(std::move(change.relayed), change.item);
  }
  if (change.item.empty()) return view_->PutTombstone(std::move(name));
  view_->Put(std::move(name), EncodeStoredItem(change.item, change.expiry_seconds),
             change.replicated ? change.replicated->time : view_->now());
}

void ItemWriter::Apply(const std::vector<IndexChange>& changes, std::string_view item) {
  for (const IndexChange& change : changes) {
    KeyName name{change.bucket, change.key};
    if (!change.record.empty()) {
      view_->Put({change.bucket, KeyInShard(change.key, {view_->version(), NextCount()})}, change.record);
    } else if (change.deletes) {
      view_->PutTombstone(std::move(name));
    } else {
      view_->Put(std::move(name), EncodeStoredItem(ProjectOrAll(item, change.projection)));
    }
  }
}

void ItemWriter::Append(std::vector<IndexChange> changes, std::string_view item) {
  if (changes.empty()) return;
  Item needed = NeededBy(changes, item);
  AppendEntry(Encode(FeedEntry{std::move(needed), std::move(changes)}));
}

// A transaction that was prepared before the clocks began has no stamp, and must still win against the snapshot.
void ItemWriter::Log(const KeyName& name, std::string_view value, Stamp stamp, std::vector<IndexChange> relayed) {
  Bytes entry =
      Encode(FeedEntry{Item(value), std::move(relayed), {}, Logged{std::max<Stamp>(stamp, 1), name.bucket, name.key}});
  view_->CountLogged(entry.size());
  AppendEntry(std::move(entry));
  if (DropFailedReaders(*view_, context_->backlog_max, &fence_)) view_->Put(layout_.Fence(partition()), Encode(fence_));
}

void ItemWriter::AppendEntry(Bytes entry) {
  context_->added_to_feed = true;
  view_->Put(layout_.FeedEntry(partition(), view_->version(), NextCount()), std::move(entry));
}

}  // namespace dynamo::table
