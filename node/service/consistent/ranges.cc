#include "node/service/consistent/ranges.h"

#include <algorithm>
#include <map>
#include <span>
#include <utility>

#include "node/env/async/task_group.h"
#include "node/service/base/range_scan.h"

namespace dynamo::consistent {
namespace {

// An owner that has missed deletes lists keys that a page lacks, so a listing is longer than a short page.
constexpr uint32_t kListedKeysMin = 128;

struct IndexEntries {
  std::vector<KeyValue> entries;  // With the keys of the bucket.
  bool more = false;
};

// The names of a bucket begin with its prefix.
struct BucketScan {
  Bytes prefix;
  std::optional<NamesScan> names = {};  // nullopt: the range is empty.

  IndexEntries EntriesIn(std::vector<KeyValue> found) const {
    const bool more = !found.empty() && IsFull(found, names->max_items, names->max_bytes);
    for (KeyValue& entry : found) entry.key.erase(0, prefix.size());
    return {std::move(found), more};
  }
};

Result<BucketScan> ScanOfRange(const GroupContext& group, Range range) {
  const LocalShard& shard = *group.shard;
  const ObjectKey bucket{group.id.type, range.bucket, {}};
  if (!IsOrdered(bucket) || uint32_t{1} << PartitionBitsOf(range.bucket) != shard.topology().partitions)
    return Fail(Errc::kInvalidArgument, "only an ordered bucket has ranges");
  if (!shard.key_index.complete(group.id.partition))
    return Fail(Errc::kStorage, "an owner of the partition is still building its key index");
  range = range.Within(group.id.partition);
  BucketScan scan{shard.key_index.KeyOfBucket(bucket.type, bucket.bucket)};
  if (range.empty()) return scan;
  scan.names = {scan.prefix + range.begin, range.end.empty() ? EndOfPrefix(scan.prefix) : scan.prefix + range.end,
                range.backward, range.keys_max, range.bytes_max};
  return scan;
}

Async<Result<IndexEntries>> ReadIndexEntries(GroupContext* group, Range range) {
  const Result<BucketScan> scan = ScanOfRange(*group, std::move(range));
  if (!scan) co_return Fail(scan.error());
  if (!scan->names) co_return IndexEntries();
  Result<std::vector<KeyValue>> found = co_await group->shard->env.storage->ScanNames(*scan->names);
  if (!found) co_return Fail(found.error().WithCode(Errc::kStorage));
  co_return scan->EntriesIn(*std::move(found));
}

std::optional<IndexEntries> TryReadIndexEntries(GroupContext* group, const Range& range, EmptyNames* known_empty) {
  const Result<BucketScan> scan = ScanOfRange(*group, range);
  if (!scan) return std::nullopt;
  if (!scan->names) return IndexEntries();
  const NamesScan& names = *scan->names;
  if (known_empty != nullptr && known_empty->begin <= names.begin && names.end <= known_empty->end)
    return IndexEntries();
  Storage* const storage = group->shard->env.storage;
  std::optional<std::vector<KeyValue>> found = storage->TryScanNames(names);
  if (!found) return std::nullopt;
  if (const Bytes end = EndOfPrefix(scan->prefix); known_empty != nullptr && found->empty() && names.end < end) {
    const auto next = storage->TryScanNames({names.end, end, /*backward=*/false, /*max_items=*/1, /*max_bytes=*/1});
    if (next) *known_empty = {names.end, next->empty() ? end : next->front().key};
  }
  return scan->EntriesIn(*std::move(found));
}

void AddToPage(Bytes key, Object object, Page* page) {
  if (!object.never_written() && !object.deleted())
    page->values.emplace_back(std::move(key), std::move(object.siblings.front()));
}

// `entry` outlives the call. After a failure it has no value.
Async<> ReadSmallCopy(Storage* storage, KeyPtr key, KeyValue* entry) {
  Result<std::optional<Bytes>> found = co_await storage->GetSmall(ColumnFamily::kObjects, key->storage_key);
  entry->value = found && *found ? **std::move(found) : Bytes();
}

// The same without a wait.
void TryReadSmallCopy(GroupContext* group, const Bytes& bucket, KeyValue* entry) {
  const KeyPtr key = group->Place({bucket, entry->key}).value();
  auto found = group->shard->env.storage->TryGet(ColumnFamily::kObjects, key->storage_key);
  entry->value = found && *found && **found ? ***std::move(found) : Bytes();
}

// Gives the first entries their small objects, for which the disk then works in parallel.
Async<> ReadSmallCopies(GroupContext* group, Bytes bucket, std::span<KeyValue> entries) {
  constexpr size_t kAtOnce = 16;
  TaskGroup reads(group->shard->env.scope);
  for (KeyValue& entry : entries.first(std::min(entries.size(), kAtOnce))) {
    if (KeyIndex::LacksSmallCopy(entry.value))
      reads.Spawn(ReadSmallCopy(group->shard->env.storage, group->Place({bucket, entry.key}).value(), &entry));
  }
  co_await reads.WaitAll();
}

}  // namespace

Async<Result<Page>> LoadPage(GroupContext* group, Range range, LoadedObjects* loaded) {
  const size_t bytes_max = loaded->bytes + range.bytes_max;
  if (Status room = MakeRoom(bytes_max, loaded); !room) co_return Fail(std::move(room.error()));
  Result<IndexEntries> read = co_await ReadIndexEntries(group, range);
  if (!read) co_return Fail(std::move(read.error()));
  Page page;
  page.values.reserve(read->entries.size());
  for (KeyValue& entry : read->entries) {
    if (KeyIndex::LacksSmallCopy(entry.value))
      co_await ReadSmallCopies(group, range.bucket, {&entry, &read->entries.back() + 1});
    Result<Object> object = DecodeObject(entry.value);
    if (object) {
      loaded->bytes += entry.value.size();
    } else {
      const KeyName name{range.bucket, entry.key};
      object = co_await LoadObject(group, group->Place(name).value(), loaded);
      if (!object) co_return Fail(std::move(object.error()));
    }
    const bool is_last = &entry == &read->entries.back();
    if (is_last ? read->more : loaded->bytes >= bytes_max) page.through = entry.key;
    AddToPage(std::move(entry.key), *std::move(object), &page);
    if (page.through) break;
  }
  co_return page;
}

std::optional<Page> TryLoadPage(GroupContext* group, const Range& range, EmptyNames* known_empty) {
  if (range.bytes_max > MemoryQuota::kSmallBytes) return std::nullopt;
  std::optional<IndexEntries> read = TryReadIndexEntries(group, range, known_empty);
  if (!read) return std::nullopt;
  Page page;
  page.values.reserve(read->entries.size());
  size_t bytes = 0;
  for (KeyValue& entry : read->entries) {
    if (KeyIndex::LacksSmallCopy(entry.value)) TryReadSmallCopy(group, range.bucket, &entry);
    // It fails for an entry without a copy.
    Result<Object> object = DecodeObject(entry.value);
    if (!object) return std::nullopt;
    bytes += entry.value.size();
    const bool is_last = &entry == &read->entries.back();
    if (is_last ? read->more : bytes >= range.bytes_max) page.through = entry.key;
    AddToPage(std::move(entry.key), *std::move(object), &page);
    if (page.through) break;
  }
  return page;
}

Async<Result<peer::GroupListing>> ListVersions(GroupContext* group, Range range) {
  range.keys_max = std::max(range.keys_max, kListedKeysMin);
  Result<IndexEntries> read = co_await ReadIndexEntries(group, std::move(range));
  if (!read) co_return Fail(std::move(read.error()));
  peer::GroupListing listing;
  listing.set_more(read->more);
  for (KeyValue& entry : read->entries) {
    peer::GroupKey* const listed = listing.add_keys();
    listed->set_key(std::move(entry.key));
    listed->set_version(KeyIndex::TimestampIn(entry.value));
  }
  co_return listing;
}

ComparedListings Compare(Range range, const std::vector<peer::GroupListing>& listings) {
  ComparedListings compared;
  std::map<Bytes, std::vector<Version>> versions;
  for (const peer::GroupListing& listing : listings) {
    for (const peer::GroupKey& listed : listing.keys()) versions[listed.key()].push_back(listed.version());
    if (!listing.more() || listing.keys().empty() || !range.Contains(listing.keys().rbegin()->key())) continue;
    compared.through = listing.keys().rbegin()->key();
    range.KeepThrough(*compared.through);
  }
  for (const auto& [key, all] : versions) {
    const bool same = all.front() != 0 && std::ranges::count(all, all.front()) == std::ssize(listings);
    if (!same && range.Contains(key)) compared.differing.push_back(key);
  }
  return compared;
}

}  // namespace dynamo::consistent
