#include "node/adapter/rocksdb/rocksdb_storage.h"

#include <rocksdb/db.h>
#include <rocksdb/perf_context.h>
#include <rocksdb/snapshot.h>

#include <algorithm>
#include <boost/asio/steady_timer.hpp>
#include <span>
#include <utility>

#include "common/base/check.h"
#include "node/adapter/host/allocator.h"
#include "node/adapter/loop/asio_clock.h"
#include "node/adapter/rocksdb/compaction/bucket_sizes.h"
#include "node/adapter/rocksdb/rocksdb_erasure.h"
#include "node/adapter/rocksdb/rocksdb_read_memory.h"
#include "node/adapter/rocksdb/rocksdb_status.h"
#include "node/adapter/rocksdb/rocksdb_tables.h"
#include "node/env/space_need.h"

namespace dynamo {
namespace {

// The size of a value is known only once it is read. So readers wait while the shard has not taken so many bytes.
constexpr size_t kReadAheadBytesMax = 8u << 20;

ReadValue NotSmall() { return Fail(Errc::kTooLarge, "the value is in a large block"); }

size_t BytesOfAnswer(const ReadValue& found) { return found && *found ? (*found)->size() : 0; }
bool IsLargeValue(const ReadValue& found) { return BytesOfAnswer(found) > kReadAheadBytesMax / 8; }

size_t BytesOfAnswer(const Result<std::vector<ReadValue>>& all) {
  size_t bytes = 0;
  if (!all) return 0;
  for (const ReadValue& found : *all) bytes += BytesOfAnswer(found);
  return bytes;
}
// The callers of other reads limit their size.
template <class Answer>
size_t BytesOfAnswer(const Answer& /*answer*/) {
  return 0;
}

// Records a damaged table, so that the next start drops it. An object is repaired by writing it again. But the records
// of a large value are scanned, which reads the damaged block until the table is gone: that cannot wait for a start.
Error ReadError(RocksdbStore& store, const rocksdb::Status& status, const char* tried, ColumnFamily family) {
  Error error = ToError(status, tried + store.family(family)->GetName());
  if (IsDamage(status)) {
    if (store.damage().Note(status) && family == ColumnFamily::kElements) store.health().Stop(error.message);
    error.code = Errc::kCorrupt;
  }
  return error;
}

ReadValue ValueOrError(RocksdbStore& store, ColumnFamily family, const rocksdb::Status& status,
                       const rocksdb::Slice& value) {
  if (status.ok()) return ReadMemory::MayKeep(value.size()) ? value.ToString() : Bytes();
  if (status.IsNotFound()) return std::nullopt;
  return Fail(ReadError(store, status, "read ", family));
}

// nullopt: the limit has refused a block.
std::optional<ReadValue> Lookup(RocksdbStore& store, ColumnFamily family, const Bytes& key, const TableReadLimit& limit,
                                const rocksdb::Snapshot* snapshot = nullptr) {
  rocksdb::ReadOptions options;
  options.snapshot = snapshot;
  options.ignore_range_deletions = true;  // The store has none.
  rocksdb::PinnableSlice value;
  Bytes prefixed;
  const rocksdb::Status status =
      store.db().Get(options, store.family(family), WithFamilyPrefix(family, key, &prefixed), &value);
  if (limit.refusal() != TableReadLimit::Refusal::kNone) return std::nullopt;
  return ValueOrError(store, family, status, value);
}

// The first pass makes the kernel fetch the blocks of all keys in parallel, and the second waits for them.
std::vector<ReadValue> LookUpSmall(RocksdbStore& store, const std::vector<KeyInFamily>& keys) {
  std::vector<std::optional<ReadValue>> found(keys.size());
  size_t bytes = 0;
  for (const bool waits : {keys.size() == 1, true}) {
    // Small blocks may hold large values that compress well.
    for (size_t i = 0; i < keys.size() && bytes <= keys.size() * kSmallReadBytes; ++i) {
      if (found[i]) continue;
      TableReadLimit limit({.may_wait = waits, .reads_ahead = true, .block_bytes_max = kSmallReadBytes});
      found[i] = Lookup(store, keys[i].family, keys[i].key, limit);
      if (limit.refusal() == TableReadLimit::Refusal::kLargeBlock) found[i] = NotSmall();
      if (found[i]) bytes += BytesOfAnswer(*found[i]);
    }
  }
  std::vector<ReadValue> values;
  values.reserve(keys.size());
  for (std::optional<ReadValue>& one : found) values.push_back(one ? *std::move(one) : NotSmall());
  return values;
}

// Two passes, as in LookUpSmall.
std::vector<ReadValue> LookUpTogether(RocksdbStore& store, const std::vector<KeyInFamily>& keys,
                                      const rocksdb::Snapshot* snapshot) {
  std::vector<ReadValue> values(keys.size());
  std::vector<size_t> on_disk;
  for (size_t i = 0; i < keys.size(); ++i) {
    TableReadLimit limit({.may_wait = false, .reads_ahead = true, .block_bytes_max = kSmallReadBytes});
    if (std::optional<ReadValue> found = Lookup(store, keys[i].family, keys[i].key, limit, snapshot)) {
      values[i] = *std::move(found);
    } else {
      on_disk.push_back(i);
    }
  }
  for (const size_t i : on_disk) {
    TableReadLimit none({});
    values[i] = *Lookup(store, keys[i].family, keys[i].key, none, snapshot);
  }
  return values;
}

Hash128 HashOfKey(ColumnFamily family, const Bytes& key) { return HashOf(key, static_cast<uint64_t>(family)); }

// How many of the first keys lie in so few blocks that they may all be in memory. LZ4 expands a block 255 times at
// most. zstd has no such bound, but the large values of its tables are in blob files.
size_t CountOfNeighbours(RocksdbStore& store, ColumnFamily family, std::span<const rocksdb::Slice> keys) {
  constexpr uint64_t kCompressedBytesMax = 32u << 10;
  size_t count = keys.size();
  for (; count > 1; count /= 2) {
    const rocksdb::Range range(keys.front(), keys[count - 1]);
    uint64_t bytes = 0;
    const bool known = store.db().GetApproximateSizes(store.family(family), &range, 1, &bytes).ok();
    if (known && bytes <= kCompressedBytesMax) break;
  }
  return count;
}

// A MultiGet reads a block once for all its keys, but holds the blocks of all keys at once.
std::vector<ReadValue> LookUpMany(RocksdbStore& store, ColumnFamily family, const std::vector<Bytes>& keys,
                                  size_t max_bytes) {
  constexpr size_t kBatchMax = 32, kBatchedValuesBytesMax = 1u << 20;
  rocksdb::ReadOptions options;
  options.fill_cache = false;  // As for a scan.
  std::vector<Bytes> prefixed(keys.size());
  std::vector<rocksdb::Slice> stored(keys.size());
  for (size_t i = 0; i < keys.size(); ++i) stored[i] = WithFamilyPrefix(family, keys[i], &prefixed[i]);
  std::vector<ReadValue> found;
  size_t bytes = 0, batch = kBatchMax;
  const auto wants_more = [&] { return found.size() < keys.size() && (found.empty() || bytes < max_bytes); };
  while (wants_more()) {
    const auto next = std::span(stored).subspan(found.size(), std::min(batch, keys.size() - found.size()));
    const size_t count = CountOfNeighbours(store, family, next);
    // For values in memtables, which it copies. The keys beyond the limit fail.
    options.value_size_soft_limit = count > 1 ? kBatchedValuesBytesMax : UINT64_MAX;
    std::vector<rocksdb::PinnableSlice> values(count);
    std::vector<rocksdb::Status> statuses(count);
    // Tables do not tell the size of the blobs that they refer to.
    TableReadLimit limit({.reads_blobs = count == 1});
    store.db().MultiGet(options, store.family(family), count, next.data(), values.data(), statuses.data(),
                        /*sorted_input=*/true);
    // After an error RocksDB gives it to other keys of the batch, too, or leaves them unread.
    const auto failed = [](const rocksdb::Status& status) { return !status.ok() && !status.IsNotFound(); };
    if (count > 1 && (limit.refusal() != TableReadLimit::Refusal::kNone || std::ranges::any_of(statuses, failed))) {
      batch = 1;
      continue;
    }
    for (size_t i = 0; i < count && wants_more(); ++i) {
      bytes += values[i].size();
      found.push_back(ValueOrError(store, family, statuses[i], values[i]));
    }
    if (batch > 1) batch = std::min(2 * count, kBatchMax);
  }
  return found;
}

struct ScanRange {
  ColumnFamily family = ColumnFamily::kObjects;
  Bytes begin;
  Bytes end;
  size_t max_items = 0;
  size_t max_bytes = 0;
  std::shared_ptr<rocksdb::ManagedSnapshot> snapshot = nullptr;
  bool for_client = false;
  bool backward = false;
  uint64_t deletions_max = 0;  // Between two keys; the scan fails at more. 0: any number.
};

ScanRange RangeOfNames(const NamesScan& scan) {
  ScanRange range{ColumnFamily::kNames, scan.begin, scan.end, scan.max_items, scan.max_bytes};
  range.for_client = true;
  range.backward = scan.backward;
  return range;
}

rocksdb::Status Iterate(RocksdbStore& store, const ScanRange& range, std::vector<KeyValue>* found) {
  rocksdb::ReadOptions options;
  options.max_skippable_internal_keys = range.deletions_max;
  const size_t prefix_bytes = range.family == ColumnFamily::kNames ? kNamesPrefix.size() : 0;
  Bytes prefixed_begin, prefixed_end;
  rocksdb::Slice end;
  if (!range.end.empty()) {
    end = WithFamilyPrefix(range.family, range.end, &prefixed_end);
  } else if (range.family == ColumnFamily::kElements) {
    end = kNamesPrefix;
  }
  if (!end.empty()) options.iterate_upper_bound = &end;
  if (range.snapshot != nullptr) options.snapshot = range.snapshot->snapshot();
  const rocksdb::Slice begin = WithFamilyPrefix(range.family, range.begin, &prefixed_begin);
  if (range.backward) options.iterate_lower_bound = &begin;
  // Background scans must not evict the blocks that requests use.
  options.fill_cache = range.for_client;
  // The store has no range deletions, and with this check RocksDB 7 can lose a read error at the end of a table:
  // the scan would end early and report success.
  options.ignore_range_deletions = true;
  const std::unique_ptr<rocksdb::Iterator> at(store.db().NewIterator(options, store.family(range.family)));
  size_t bytes = 0;
  for (range.backward ? at->SeekToLast() : at->Seek(begin); at->Valid(); range.backward ? at->Prev() : at->Next()) {
    rocksdb::Slice key = at->key();
    key.remove_prefix(prefix_bytes);
    const size_t records = range.family == ColumnFamily::kElements ? found->size() : 0;
    if (!ReadMemory::MayKeep(bytes + key.size() + at->value().size(), records)) break;
    found->push_back({key.ToString(), at->value().ToString()});
    bytes += found->back().key.size() + found->back().value.size();
    if (found->size() >= range.max_items || bytes >= range.max_bytes) break;
  }
  // Valid() is false at the end of the range and after an error.
  return at->status();
}

Result<std::vector<KeyValue>> ScanNow(RocksdbStore& store, const ScanRange& range) {
  std::vector<KeyValue> found;
  const rocksdb::Status status = Iterate(store, range, &found);
  if (!status.ok()) return Fail(ReadError(store, status, "scan ", range.family));
  return found;
}

// As ScanNow, and tells the compactor if the scan was slow: a busy set, hash or table leaves many deletions between few
// records, and each step of a scan may compare the versions of a long name that several tables have.
Result<std::vector<KeyValue>> ScanAndReport(RocksdbStore& store, const ScanRange& range) {
  constexpr uint64_t kQuickDeletions = 512;
  constexpr Duration kLongScan = std::chrono::milliseconds(100);
  constexpr std::chrono::nanoseconds kOfAByte{20};
  const uint64_t& passed = rocksdb::get_perf_context()->internal_delete_skipped_count;
  const uint64_t passed_before = passed;
  const Duration began = ProcessorTimeOfThread();
  Result<std::vector<KeyValue>> found = ScanNow(store, range);
  if (!found) return found;
  const Duration took = ProcessorTimeOfThread() - began;
  const size_t bytes = BytesOf(*found);
  if (passed - passed_before <= kQuickDeletions + 2 * found->size() && took <= kLongScan + bytes * kOfAByte)
    return found;
  Bytes begin = range.begin, end = range.end.empty() ? Bytes(kNamesPrefix) : range.end;
  if (!found->empty() && (found->size() >= range.max_items || bytes >= range.max_bytes))
    (range.backward ? begin : end) = found->back().key;
  const Bytes prefix(range.family == ColumnFamily::kNames ? kNamesPrefix : "");
  store.compactor().OnSlowScan({store.family(range.family), prefix + begin, prefix + end}, took);
  return found;
}

// Requests scan the records and the hints of a key.
Headroom::Rank RankOfScans(ColumnFamily family) {
  return family == ColumnFamily::kObjects ? Headroom::Rank::kScans : Headroom::Rank::kReads;
}

// A batch keeps its memory when it is cleared, and doubles it when it grows.
constexpr size_t kBatchBytesKept = 4u << 20;

size_t BytesInBatch(const WriteOps& ops) {
  constexpr size_t kBytesBesideEach = 32;
  size_t bytes = 0;
  for (const WriteOp& op : ops) bytes += op.key.size() + op.value.size() + kBytesBesideEach;
  return bytes;
}

// An estimate, for which it decodes only short values.
uint64_t CountDeletedObjects(const WriteOps& ops) {
  constexpr size_t kTombstoneBytesMax = 128;
  return static_cast<uint64_t>(std::ranges::count_if(ops, [](const WriteOp& op) {
    return op.family == ColumnFamily::kObjects && op.value.size() <= kTombstoneBytesMax && DeletesData(op);
  }));
}

// An empty `end` is the end of the family.
std::pair<Bytes, Bytes> StoredRange(ColumnFamily family, const Bytes& begin, const Bytes& end) {
  const Bytes prefix(family == ColumnFamily::kNames ? kNamesPrefix : "");
  return {prefix + begin, prefix + (end.empty() ? Bytes(kNamesPrefix) : end)};
}

rocksdb::Status AppendOne(rocksdb::WriteBatch& batch, rocksdb::ColumnFamilyHandle* family, const WriteOp& op) {
  Bytes prefixed;
  const Bytes& key = WithFamilyPrefix(op.family, op.key, &prefixed);
  switch (op.kind) {
    case WriteOp::Kind::kAppend:
    case WriteOp::Kind::kPut: return batch.Put(family, key, op.value);
    case WriteOp::Kind::kDelete: return batch.Delete(family, key);
  }
  return rocksdb::Status::InvalidArgument("unknown kind of operation");
}

}  // namespace

RocksdbStorage::RocksdbStorage(Scope* scope, RocksdbStore* store)
    : scope_(scope),
      store_(store),
      mailbox_(std::make_shared<ShardMailbox>(scope->executor())),
      large_values_(store->readers().get_executor()) {}

RocksdbStorage::~RocksdbStorage() { mailbox_->Close(); }

std::optional<ReadValue> RocksdbStorage::TryGet(ColumnFamily family, const Bytes& key) {
  if (!refused_.empty() && refused_.contains(HashOfKey(family, key))) return std::nullopt;
  const size_t bytes_max = store_->settings().shard_read_bytes_max;
  TableReadLimit limit({.may_wait = false,
                        .block_bytes_max = kSmallReadBytes,
                        .bytes_max = bytes_max - std::min(read_bytes_, bytes_max)});
  Headroom::Reservation reservation;
  const ReadMemory memory(&store_->settings().headroom, Headroom::Rank::kReads, store_->settings().value_bytes_max,
                          &reservation);
  std::optional<ReadValue> found = Lookup(*store_, family, key, limit);
  if (memory.refusal()) {
    refused_.emplace(HashOfKey(family, key), TableReadLimit::Refusal::kLargeBlock);
    return std::nullopt;
  }
  if (found && IsLargeValue(*found)) reservations_.push_back(std::move(reservation));
  // A small block may hold a large value that compresses well.
  if (limit.bytes() != 0) read_bytes_ += std::max(limit.bytes(), found ? BytesOfAnswer(*found) : 0);
  if (limit.bytes() != 0 && found && IsLargeValue(*found)) lane_of_misses_ = Lane::kLargeValues;
  if (!found) refused_.emplace(HashOfKey(family, key), limit.refusal());
  return found;
}

// Runs read(store) on a reader thread and resumes with what it returns.
template <class T, class Read>
Async<Result<T>> RocksdbStorage::OnReaders(Read read, Lane lane) {
  // Shared, because the coroutine's frame may be destroyed while the reader runs.
  auto answer = std::make_shared<Result<T>>();
  const Tenant tenant = scope_->trace().tenant;
  const auto post = [&](Scope::Ticket ticket) {
    mailbox_->KeepLoopAliveUntilPost();
    auto work = [this, ticket, answer, read = std::move(read), store = store_, mailbox = mailbox_]() mutable {
      UseArenaOfReaders();
      mailbox->AwaitShard(kReadAheadBytesMax);
      *answer = read(*store);
      const size_t bytes = BytesOfAnswer(*answer);
      mailbox->Post([this, ticket] { scope_->Resume(ticket); }, bytes);
    };
    if (lane == Lane::kAny) {
      store_->fair_reads().Post(store_->readers(), tenant, std::move(work));
    } else {
      fair_large_reads_.Post(large_values_, tenant, std::move(work));
    }
  };
  co_await scope_->Suspend(std::cref(post), Phase::kDisk);
  co_return std::move(*answer);
}

template <class T, class Read>
Async<Result<T>> RocksdbStorage::ReadInMemory(Read read, Headroom::Rank rank, Lane lane) {
  // No client waits for a scan, and a backup fails with it.
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(rank == Headroom::Rank::kScans ? 120 : 5);
  // A refused read may have done much work.
  constexpr std::chrono::milliseconds kPauseMax{200};
  const auto shared =
      std::make_shared<std::pair<Read, Headroom::Reservation>>(std::move(read), Headroom::Reservation());
  for (auto pause = Headroom::kAskAgainAfter;; pause = std::min(2 * pause, kPauseMax)) {
    Result<T> answer = co_await OnReaders<T>(
        [shared, rank](RocksdbStore& store) {
          const ReadMemory memory(&store.settings().headroom, rank, store.settings().value_bytes_max, &shared->second);
          Result<T> found = shared->first(store);
          return memory.refusal() ? Result<T>(Fail(*memory.refusal())) : std::move(found);
        },
        lane);
    reservations_.push_back(std::move(shared->second));
    if (answer || answer.error().code != Errc::kOverloaded || std::chrono::steady_clock::now() >= until)
      co_return answer;
    co_await Pause(pause);
  }
}

Async<> RocksdbStorage::Pause(std::chrono::milliseconds time) {
  co_await scope_->Suspend(
      [&](Scope::Ticket ticket) {
        mailbox_->KeepLoopAliveUntilPost();
        const auto timer = std::make_shared<asio::steady_timer>(store_->readers(), time);
        timer->async_wait([this, ticket, timer, mailbox = mailbox_](const boost::system::error_code& /*error*/) {
          mailbox->Post([this, ticket] { scope_->Resume(ticket); });
        });
      },
      Phase::kQueue);
}

Async<ReadValue> RocksdbStorage::Get(ColumnFamily family, Bytes key) {
  ReadValue small = co_await GetSmall(family, key);
  if (small || small.error().code != Errc::kTooLarge) co_return small;
  // The disk works on all values that wait for their turn.
  if (++large_reads_ > 1) {
    asio::post(store_->readers(), [store = store_, family, key] {
      UseArenaOfReaders();
      TableReadLimit only_ahead({.reads_ahead = true, .block_bytes_max = 0});
      Lookup(*store, family, key, only_ahead);
    });
  }
  const auto read = [family, key = std::move(key)](RocksdbStore& store) {
    TableReadLimit none({});
    return *Lookup(store, family, key, none);
  };
  ReadValue large = co_await ReadInMemory<std::optional<Bytes>>(read, Headroom::Rank::kReads, Lane::kLargeValues);
  --large_reads_;
  co_return large;
}

// The keys that TryGet could not read, which share one change of threads.
struct RocksdbStorage::Misses {
  static constexpr size_t kKeysMax = 16;
  std::vector<KeyInFamily> keys;
  std::vector<Scope::Ticket> waiters;
  std::vector<ReadValue> found;
};

Async<ReadValue> RocksdbStorage::GetSmall(ColumnFamily family, Bytes key) {
  if (std::optional<ReadValue> known = TryGet(family, key)) co_return std::move(*known);
  if (refused_.at(HashOfKey(family, key)) == TableReadLimit::Refusal::kLargeBlock) co_return NotSmall();
  std::shared_ptr<Misses>& open = misses_[scope_->trace().tenant];
  const bool is_first = open == nullptr || open->keys.size() == Misses::kKeysMax;
  if (is_first) open = std::make_shared<Misses>();
  const std::shared_ptr<Misses> misses = open;
  if (is_first) scope_->Spawn(ReadTogether(misses));
  const size_t place = misses->keys.size();
  misses->keys.push_back({family, std::move(key)});
  co_await scope_->Suspend([&](Scope::Ticket ticket) { misses->waiters.push_back(ticket); }, Phase::kDisk);
  co_return std::move(misses->found[place]);
}

Async<> RocksdbStorage::ReadTogether(std::shared_ptr<Misses> misses) {
  // Each waiter measures its own time.
  scope_->trace().times = nullptr;
  co_await scope_->Yield();
  std::erase_if(misses_, [&misses](const auto& open) { return open.second == misses; });
  misses->found = *co_await OnReaders<std::vector<ReadValue>>(
      [keys = std::move(misses->keys)](RocksdbStore& store) { return LookUpSmall(store, keys); }, lane_of_misses_);
  lane_of_misses_ = std::ranges::any_of(misses->found, IsLargeValue) ? Lane::kLargeValues : Lane::kAny;
  for (const Scope::Ticket ticket : misses->waiters) scope_->Resume(ticket);
}

Async<std::vector<ReadValue>> RocksdbStorage::GetMany(ColumnFamily family, std::vector<Bytes> keys, size_t max_bytes) {
  Result<std::vector<ReadValue>> found = co_await ReadInMemory<std::vector<ReadValue>>(
      [family, keys = std::move(keys), max_bytes](RocksdbStore& store) {
        return LookUpMany(store, family, keys, max_bytes);
      },
      Headroom::Rank::kReads);
  co_return found ? *std::move(found) : std::vector<ReadValue>{Fail(std::move(found.error()))};
}

Async<Result<std::vector<KeyValue>>> RocksdbStorage::Scan(ColumnFamily family, Bytes begin, Bytes end, size_t max_items,
                                                          size_t max_bytes) {
  ScanRange range{family, std::move(begin), std::move(end), max_items, max_bytes};
  co_return co_await ReadInMemory<std::vector<KeyValue>>(
      [range = std::move(range)](RocksdbStore& store) {
        return range.family == ColumnFamily::kElements ? ScanAndReport(store, range) : ScanNow(store, range);
      },
      RankOfScans(family));
}

Async<Result<std::vector<ReadValue>>> RocksdbStorage::GetTogether(std::vector<KeyInFamily> keys) {
  return ReadInMemory<std::vector<ReadValue>>(
      [keys = std::move(keys)](RocksdbStore& store) {
        rocksdb::ManagedSnapshot snapshot(&store.db());
        return LookUpTogether(store, keys, snapshot.snapshot());
      },
      Headroom::Rank::kReads);
}

std::optional<std::vector<KeyValue>> RocksdbStorage::TryScanNames(const NamesScan& scan) {
  // A seek takes about as long as to copy these bytes.
  constexpr size_t kSeekBytes = 8u << 10, kFoundBytesMax = 2 * kSmallReadBytes, kDeletionsMax = 64;
  const size_t bytes_max = store_->settings().shard_read_bytes_max;
  if (scanned_bytes_ >= bytes_max) return std::nullopt;
  ScanRange range = RangeOfNames(scan);
  range.max_bytes = std::min(scan.max_bytes, kFoundBytesMax);
  range.deletions_max = kDeletionsMax;
  TableReadLimit limit(
      {.may_wait = false, .block_bytes_max = kSmallReadBytes, .bytes_max = bytes_max - scanned_bytes_});
  std::vector<KeyValue> found;
  const rocksdb::Status status = Iterate(*store_, range, &found);
  const size_t bytes = BytesOf(found);
  scanned_bytes_ += kSeekBytes + limit.bytes() + bytes;
  if (!status.ok() || limit.refusal() != TableReadLimit::Refusal::kNone) return std::nullopt;
  const bool is_cut_short = bytes >= range.max_bytes && bytes < scan.max_bytes && found.size() < scan.max_items;
  return is_cut_short ? std::nullopt : std::optional(std::move(found));
}

Async<Result<std::vector<KeyValue>>> RocksdbStorage::ScanNames(NamesScan scan) {
  if (std::optional<std::vector<KeyValue>> found = TryScanNames(scan)) co_return *std::move(found);
  co_return co_await OnReaders<std::vector<KeyValue>>(
      [range = RangeOfNames(scan)](RocksdbStore& store) { return ScanAndReport(store, range); });
}

class RocksdbStorage::Snapshot final : public StorageScanner {
 public:
  explicit Snapshot(RocksdbStorage* storage)
      : storage_(storage), snapshot_(std::make_shared<rocksdb::ManagedSnapshot>(&storage->store_->db())) {}

  Async<Result<std::vector<KeyValue>>> Scan(ColumnFamily family, Bytes begin, Bytes end, size_t max_items,
                                            size_t max_bytes) override {
    ScanRange range{family, std::move(begin), std::move(end), max_items, max_bytes, snapshot_};
    return storage_->ReadInMemory<std::vector<KeyValue>>(
        [range = std::move(range)](RocksdbStore& store) { return ScanNow(store, range); }, RankOfScans(family));
  }

  Async<Result<std::vector<ReadValue>>> GetTogether(std::vector<KeyInFamily> keys) override {
    return storage_->ReadInMemory<std::vector<ReadValue>>(
        [keys = std::move(keys), snapshot = snapshot_](RocksdbStore& store) {
          return LookUpTogether(store, keys, snapshot->snapshot());
        },
        Headroom::Rank::kReads);
  }

 private:
  RocksdbStorage* storage_;
  std::shared_ptr<rocksdb::ManagedSnapshot> snapshot_;  // A reader may outlive this.
};

std::unique_ptr<StorageScanner> RocksdbStorage::OpenSnapshot(ColumnFamily /*family*/, const Bytes& /*begin*/,
                                                             const Bytes& /*end*/) {
  return std::make_unique<Snapshot>(this);
}

Async<Status> RocksdbStorage::EraseAtNextStart(std::vector<KeyValue> kept) {
  return OnReaders<void>(
      [kept = std::move(kept)](RocksdbStore& store) { return OrderErasure(store.settings().directory, kept); });
}

class RocksdbStorage::Bulk final : public BulkWrite {
 public:
  explicit Bulk(RocksdbStorage* storage)
      : storage_(storage), tables_(std::make_shared<RocksdbTables>(storage->store_)) {}

  Async<Status> Add(WriteOps ops) override {
    co_return co_await storage_->OnReaders<void>(
        [tables = tables_, ops = std::move(ops)](RocksdbStore&) { return tables->Add(ops); });
  }
  Async<Status> Finish() override {
    using Stored = RocksdbTables::Stored;
    const Result<Stored> stored =
        co_await storage_->OnReaders<Stored>([tables = tables_](RocksdbStore&) { return tables->Ingest(); });
    if (!stored) co_return Fail(stored.error());
    if (*stored == Stored::kAsTables) co_return Status{};
    // The sync of a later write covers the whole log.
    const Result<WriteSequence> later = co_await storage_->Write({});
    if (!later) co_return Fail(later.error());
    co_return co_await storage_->Sync(*later);
  }

 private:
  RocksdbStorage* storage_;
  std::shared_ptr<RocksdbTables> tables_;  // A reader may outlive this.
};

std::unique_ptr<BulkWrite> RocksdbStorage::NewBulkWrite() { return std::make_unique<Bulk>(this); }

Async<Status> RocksdbStorage::RaiseFormat() {
  return OnReaders<void>([](RocksdbStore& store) { return store.RaiseFormat(); });
}

// Tables count as they are compressed, and blob files not at all.
Async<Result<uint64_t>> RocksdbStorage::EstimateBytes(ColumnFamily family, Bytes begin, Bytes end) {
  return OnReaders<uint64_t>([family, keys = StoredRange(family, begin, end)](RocksdbStore& store) -> Result<uint64_t> {
    const rocksdb::Range range(keys.first, keys.second);
    uint64_t bytes = 0;
    const rocksdb::Status status = store.db().GetApproximateSizes(store.family(family), &range, 1, &bytes);
    if (!status.ok()) return Fail(ToError(status, "estimate the size of a range"));
    return bytes;
  });
}

Async<Result<std::map<uint64_t, uint64_t>>> RocksdbStorage::EstimateBytesOfBuckets() {
  using BytesById = std::map<uint64_t, uint64_t>;
  return OnReaders<BytesById>([](RocksdbStore& store) -> Result<BytesById> {
    BytesById bytes;
    for (const ColumnFamily family : {ColumnFamily::kObjects, ColumnFamily::kNames}) {
      const rocksdb::Status status = AddBucketSizes(&store.db(), store.family(family), &bytes);
      if (!status.ok()) return Fail(ToError(status, "estimate the sizes of buckets"));
    }
    return bytes;
  });
}

void RocksdbStorage::ReleaseSpace(ColumnFamily family, const Bytes& begin, const Bytes& end, uint64_t live_bytes) {
  auto [first, last] = StoredRange(family, begin, end);
  store_->compactor().Request({store_->family(family), std::move(first), std::move(last), live_bytes});
}

// Limit of the writes queued in memory while RocksDB accepts none. A large write leaves room for small ones.
size_t RocksdbStorage::HeldBytesMax(size_t write_bytes) const {
  constexpr uint64_t kLeast = 4u << 20;
  const size_t bytes_max = std::max(kLeast, store_->settings().memory.write_buffer_bytes);
  return write_bytes > kSmallReadBytes ? bytes_max : std::max(bytes_max, queued_with_large_write_) + bytes_max / 8;
}

// The reserve is the space that a full disk keeps for deletions.
ReserveLevel RocksdbStorage::reserve_level() const {
  if (!disk_full()) return ReserveLevel::kAmple;
  return store_->health().out_of_space() ? ReserveLevel::kUsedUp : store_->syncer().reserve_level();
}

bool RocksdbStorage::HasSpaceFor(const WriteOps& ops) const {
  if (!store_->health().low_on_space()) return true;
  if (store_->health().out_of_space()) return false;
  const SpaceNeed need = SpaceNeedOf(ops);
  return need == SpaceNeed::kNone || (need == SpaceNeed::kTombstones && reserve_level() != ReserveLevel::kUsedUp);
}

Status RocksdbStorage::Append(const WriteOps& ops) {
  // Checked here, because RocksDB itself notices slightly later.
  if (store_->health().stopped()) return Fail(Errc::kStorage, "cannot write: the disk has failed");
  if (store_->health().stalled()) return Fail(Errc::kStorage, "cannot write: the disk has stalled");
  if (!HasSpaceFor(ops)) {
    return Fail(Errc::kReadOnly, "cannot write: the disk is full; free some space, then writes resume automatically");
  }
  if (disk_full() && std::ranges::any_of(ops, DeletesData)) store_->scarce_space().OnDeletion();
  const size_t bytes = BytesInBatch(ops);
  if (waits_ && operations_.GetDataSize() > HeldBytesMax(bytes)) {
    return Fail(Errc::kOverloaded, "cannot write: the disk is too slow, too many writes are queued");
  }
  // With room for the writes that join it.
  if (bytes > kBatchBytesKept && operations_.Count() == 0) operations_ = rocksdb::WriteBatch(bytes + kBatchBytesKept);
  operations_.SetSavePoint();
  for (const WriteOp& op : ops) {
    if (op.kind == WriteOp::Kind::kAppend) continue;
    const rocksdb::Status added = AppendOne(operations_, store_->family(op.family), op);
    if (added.ok()) continue;
    operations_.RollbackToSavePoint();
    return Fail(ToError(added, "queue a write"));
  }
  operations_.PopSavePoint();
  if (const uint64_t deleted = CountDeletedObjects(ops); deleted > 0) store_->idle_compaction().OnDeleted(deleted);
  for (const WriteOp& op : ops) {
    if (op.kind == WriteOp::Kind::kAppend) KeepAppended(op);
  }
  if (bytes > kSmallReadBytes) queued_with_large_write_ = operations_.GetDataSize();
  return {};
}

void RocksdbStorage::KeepAppended(const WriteOp& op) {
  const auto same = std::ranges::find_if(
      appended_, [&op](const WriteOp& earlier) { return earlier.family == op.family && earlier.key == op.key; });
  if (same == appended_.end()) return appended_.push_back(op);
  same->value += op.value;
}

Async<Result<WriteSequence>> RocksdbStorage::Write(WriteOps ops) {
  if (Status queued = Append(ops); !queued) co_return Fail(std::move(queued.error()));
  ops.clear();
  const WriteSequence sequence = ++last_;
  const std::shared_ptr<Batch> batch = batch_;
  co_await scope_->Suspend([&](Scope::Ticket ticket) { batch->waiters.push_back(ticket); }, Phase::kDisk);
  if (batch->failure) co_return Fail(*batch->failure);
  co_return sequence;
}

Async<Status> RocksdbStorage::Sync(WriteSequence sequence) {
  DYNAMO_CHECK(sequence <= committed_);
  if (sequence <= synced_ || store_->settings().is_temporary) co_return Status();
  co_await scope_->Suspend([&](Scope::Ticket ticket) { sync_waits_.push_back({ticket, sequence}); }, Phase::kDisk);
  co_return Status();
}

bool RocksdbStorage::Commit() {
  read_bytes_ = scanned_bytes_ = 0;
  refused_.clear();
  const bool wrote = WritePending();
  reservations_.clear();
  StartSync();
  return wrote;
}

// Does not block: a blocked write would stop the shard's thread, and with it reads and answers to pings.
bool RocksdbStorage::WriteOperations(rocksdb::Status* status) {
  rocksdb::WriteOptions options;
  options.no_slowdown = true;
  options.disableWAL = store_->settings().is_temporary;
  *status = store_->db().Write(options, &operations_);
  if (!status->IsIncomplete()) return true;
  if (!store_->HoldsWriters()) {
    // Writes are only delayed, or were unblocked in the meantime.
    options.no_slowdown = false;
    *status = store_->db().Write(options, &operations_);
    return true;
  }
  waits_ = true;
  mailbox_->KeepLoopAliveUntilPost();
  store_->health().OnceWritersGo([this, mailbox = mailbox_] { mailbox->Post([this] { waits_ = false; }); });
  // Writes may have been unblocked before the callback was registered.
  if (!store_->HoldsWriters()) store_->health().LetWritersGo();
  return false;
}

bool RocksdbStorage::WritePending() {
  if (batch_->waiters.empty() || waits_) return false;
  rocksdb::Status status;
  // If the batch has to wait, the longer values follow these.
  for (const WriteOp& op : appended_) {
    if (status.ok()) status = AppendOne(operations_, store_->family(op.family), op);
  }
  if (operations_.Count() > 0) {
    if (status.ok() && !WriteOperations(&status)) return false;
    if (operations_.GetDataSize() > kBatchBytesKept) operations_ = rocksdb::WriteBatch();
    operations_.Clear();
    queued_with_large_write_ = 0;
    store_->syncer().ScheduleIntervalSync();
  }
  const std::shared_ptr<Batch> batch = std::exchange(batch_, std::make_shared<Batch>());
  committed_ = last_;
  appended_.clear();
  if (!status.ok()) batch->failure = ToError(status, "write");
  if (IsOutOfSpace(status)) store_->health().MarkOutOfSpace(status.ToString());
  for (const Scope::Ticket ticket : batch->waiters) scope_->Resume(ticket);
  return true;
}

void RocksdbStorage::StartSync() {
  const bool wanted = std::any_of(sync_waits_.begin(), sync_waits_.end(),
                                  [this](const SyncWait& wait) { return wait.sequence > requested_; });
  if (!wanted) return;
  requested_ = committed_;
  mailbox_->KeepLoopAliveUntilPost();
  store_->syncer().Request(
      [this, through = committed_, mailbox = mailbox_] { mailbox->Post([this, through] { OnSynced(through); }); });
}

void RocksdbStorage::OnSynced(WriteSequence through) {
  synced_ = std::max(synced_, through);
  std::erase_if(sync_waits_, [this](const SyncWait& wait) {
    if (wait.sequence > synced_) return false;
    scope_->Resume(wait.ticket);
    return true;
  });
}

}  // namespace dynamo
