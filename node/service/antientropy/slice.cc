#include "node/service/antientropy/slice.h"

#include <algorithm>
#include <utility>

#include "node/core/values/encoded_value.h"
#include "node/core/values/stub.h"
#include "node/service/replica/stubs/object_scan.h"

namespace dynamo {
namespace {

void AddToSlice(const SliceReader& reader, const SliceWanted& wanted, const KeyValue& stored, Slice* slice) {
  JournalEntry entry{NameIn(stored.key)};
  if (!wanted.excluded.empty() && wanted.excluded.contains(std::string(TypeOfName(entry.name)))) return;
  if (IsIntact(stored.value)) {
    entry.digest = ShortDigest(DigestOf(stored.value));
  } else {
    reader.on_corrupt(stored.key);
  }
  const uint64_t salt = entry.digest == JournalEntry::kNoDigest ? reader.shard->self.value : 0;
  slice->items.push_back({PointOf(stored.key), entry.fingerprint() + salt});
  if (wanted.with_entries) AppendEntry(entry, &slice->entries);
}

}  // namespace

uint64_t Slice::SumOf(Span span) const {
  uint64_t sum = 0;
  auto item = std::ranges::lower_bound(items, span.first, {}, &Item::point);
  for (; item != items.end() && item->point <= span.last; ++item) sum += item->fingerprint;
  return sum;
}

Async<Result<Slice>> ReadSlice(SliceReader reader, SliceWanted wanted) {
  constexpr size_t kObjectsPerPage = 4096, kEntryBytesMax = 512u << 10;
  LocalShard* const shard = reader.shard;
  const uint32_t partitions = shard->topology().partitions;
  ObjectScan scan(&shard->objects, KeyRangeOf(wanted.span), ObjectScan::Shows::kDigests);
  Slice slice;
  slice.last = wanted.span.last;
  const auto is_wanted = [&wanted](const std::string& type) { return !wanted.excluded.contains(type); };
  if (!wanted.excluded.empty() && !shard->journal.MayStore(PartitionOf({wanted.span.first, 0}, partitions), is_wanted))
    co_return slice;
  // What a page has beyond the slice is read again for the next one.
  const size_t page_bytes = std::min<uint64_t>(shard->config->background_page_bytes, wanted.bytes_max);
  uint64_t bytes = 0, point = 0;
  for (bool full = false, ended = false; !ended && !scan.at_end();) {
    const auto page = co_await scan.Next(std::min(kObjectsPerPage, wanted.keys_max + 1), page_bytes);
    if (!page) co_return Fail(page.error());
    for (const KeyValue& stored : *page) {
      // The objects of one point stay together.
      ended = std::exchange(point, PointOf(stored.key)) != PointOf(stored.key) && full;
      if (ended) break;
      AddToSlice(reader, wanted, stored, &slice);
      bytes += stored.key.size() + DecodeStub(stored.value).value_or(Stub{{}, stored.value.size()}).object_bytes;
      full |=
          slice.items.size() >= wanted.keys_max || bytes >= wanted.bytes_max || slice.entries.size() >= kEntryBytesMax;
    }
    if (ended) slice.last = point - 1;
    if (wanted.until == TimePoint::max()) {
      co_await reader.throttle->Spend(BytesOf(*page));
    } else {
      co_await reader.throttle->SpendForPeer(BytesOf(*page), wanted.until);
    }
    full |= shard->Now() >= wanted.until;
  }
  slice.unreadable = scan.unreadable_leaves();
  std::erase_if(slice.unreadable, [&](LeafIndex leaf) { return leaf > LeafOf({slice.last, 0}, partitions); });
  if (!slice.unreadable.empty()) {
    shard->env.log.Error("leaf_not_readable partition={} leaf={} leaves={}", PartitionOf({slice.last, 0}, partitions),
                         slice.unreadable.front(), slice.unreadable.size());
  }
  co_return slice;
}

}  // namespace dynamo
