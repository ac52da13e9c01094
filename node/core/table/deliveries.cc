#include "node/core/table/deliveries.h"

#include "node/core/table/item/codec.h"
#include "node/core/table/item_change.h"

namespace dynamo::table {
namespace {

size_t BytesOfChange(const FeedEntry& entry, const IndexChange& change) {
  constexpr size_t kObjectBytes = 128;
  const size_t value = !change.record.empty() ? change.record.size() : change.deletes ? 0 : entry.item.size();
  return kObjectBytes + value + Encode(change.key, change.projection).size();
}

// The mark of a target that has the entry only up to this change. It sorts between the keys of the earlier entries,
// which have the same length, and the entry's own key. A relay that divides the entry otherwise, or not at all, repeats
// some changes of indexes, which is harmless. A stream's record is the last change, so it always has the entry's key.
Bytes KeyOfPart(Bytes key, size_t last_change) {
  for (auto byte = key.rbegin(); byte != key.rend() && (*byte)-- == 0;) ++byte;
  ByteWriter(&key).U32(static_cast<uint32_t>(last_change));
  return key;
}

}  // namespace

size_t BytesAtTarget(const FeedEntry& entry) {
  size_t bytes = 0;
  for (const IndexChange& change : entry.changes) bytes += BytesOfChange(entry, change);
  return bytes;
}

Result<Deliveries> NextDeliveries(std::span<const Record> records, FeedPlace from, size_t bytes_max) {
  Deliveries batch{.of_targets = {}, .next = from};
  for (FeedPlace& at = batch.next; at.record < records.size(); at = {at.record + 1, 0}) {
    const Bytes& key = records[at.record].key;
    Result<FeedEntry> entry = Decode<FeedEntry>(records[at.record].value);
    if (!entry) return Fail(std::move(entry.error()));
    if (entry->logged && !entry->changes.empty()) entry->item = NeededBy(entry->changes, entry->item);
    std::map<uint32_t, FeedEntry> parts;
    for (; at.change < entry->changes.size(); ++at.change) {
      IndexChange& change = entry->changes[at.change];
      const size_t bytes = batch.bytes + BytesOfChange(*entry, change);
      if (batch.bytes > 0 && bytes > bytes_max) break;
      batch.bytes = bytes;
      FeedEntry& part = parts[PartitionIn(change.bucket, change.key)];
      if (!change.deletes && change.record.empty()) part.item = entry->item;
      part.changes.push_back(std::move(change));
    }
    const bool is_whole = at.change >= entry->changes.size();
    for (auto& [target, part] : parts) {
      part.key = is_whole ? key : KeyOfPart(key, at.change - 1);
      batch.of_targets[target].entries.push_back(std::move(part));
    }
    if (!is_whole) break;
  }
  return batch;
}

}  // namespace dynamo::table
