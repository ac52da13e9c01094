#include "node/service/records/discarded_records.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "node/core/ring/token_map.h"
#include "node/service/base/range_scan.h"
#include "node/service/records/headless_records.h"
#include "node/service/records/records.h"

namespace dynamo {
namespace {

constexpr std::string_view kDiscardedPrefix = "discarded/";
constexpr size_t kDiscardPageItems = 1024, kDiscardPageBytes = 256u << 10;
constexpr uint64_t kDiscardedPageBytes = 64u << 10;  // What it counts for the pace of background work.
constexpr Duration kMergeAwaited{30'000'000};

Bytes NoteOfDiscarded(const Hash128& position) { return Bytes(kDiscardedPrefix) + ToBytes(position); }

Async<Result<std::vector<KeyValue>>> PageToDiscard(Storage* storage, const Hash128& position, Bytes begin) {
  return storage->Scan(ColumnFamily::kElements, std::move(begin), EndOfRecords(position), kDiscardPageItems,
                       kDiscardPageBytes);
}

bool IsLastToDiscard(const std::vector<KeyValue>& page) { return !IsFull(page, kDiscardPageItems, kDiscardPageBytes); }

WriteOps DeletionsOfRecords(const std::vector<KeyValue>& page) {
  WriteOps ops;
  for (const KeyValue& record : page) ops.push_back({WriteOp::Kind::kDelete, ColumnFamily::kElements, record.key, {}});
  return ops;
}

}  // namespace

Async<> DiscardedRecords::Resume() {
  const Bytes end = EndOfPrefix(Bytes(kDiscardedPrefix));
  for (Bytes begin(kDiscardedPrefix);;) {
    const auto notes =
        co_await shard_->env.storage->Scan(ColumnFamily::kMeta, begin, end, kDiscardPageItems, kDiscardPageBytes);
    if (!notes) {
      co_await shard_->env.Sleep(kAgainAfter);
      continue;
    }
    for (const KeyValue& note : *notes) {
      const Hash128 position = ByteReader(std::string_view(note.key).substr(kDiscardedPrefix.size())).Hash();
      const PartitionId partition = PartitionOf(position, shard_->topology().partitions);
      if (shard_->ShardOf(partition) == shard_->env.link->self() && !left_.contains(position)) Add(position);
    }
    if (IsLastToDiscard(*notes)) co_return;
    begin = notes->back().key + '\0';
  }
}

Async<Result<WriteOps>> DiscardedRecords::Replace(KeyPtr key, WriteOps records, bool large_siblings) {
  Storage* storage = shard_->env.storage;
  if (!records.empty()) {
    while (left_.contains(key->position)) {
      const Status deleted = co_await DeletePage(key->position);
      if (!deleted) co_return Fail(deleted.error());
    }
    co_return co_await ReplaceRecords(storage, key, std::move(records));
  }
  const Result<KeyLocks::Guard> turn = co_await first_pages_.Lock();
  if (!turn) co_return Fail(turn.error());
  const auto page = co_await PageToDiscard(storage, key->position, HeadRecordKey(*key));
  if (!page) co_return Fail(page.error());
  if (IsLastToDiscard(*page)) co_return DeletionsOfRecords(*page);
  if (large_siblings) {
    shard_->env.scope->Spawn(AddAfterMerge(key->position));
  } else {
    Add(key->position);
  }
  WriteOps ops;
  ops.push_back({WriteOp::Kind::kDelete, ColumnFamily::kElements, HeadRecordKey(*key), {}});
  ops.push_back({WriteOp::Kind::kPut, ColumnFamily::kMeta, NoteOfDiscarded(key->position), {}});
  co_return ops;
}

void DiscardedRecords::Add(const Hash128& position) {
  left_[position].clear();
  job_.Wake();
}

Async<> DiscardedRecords::AddAfterMerge(Hash128 position) {
  co_await shard_->env.Sleep(kMergeAwaited);
  if (!left_.contains(position)) Add(position);
}

Async<Result<Duration>> DiscardedRecords::DeleteNextPage() {
  if (left_.empty()) co_return Job::kUntilWoken;
  const auto next = left_.upper_bound(last_);
  last_ = (next == left_.end() ? left_.begin() : next)->first;
  Result<KeyLocks::Guard> guard = co_await locks_->Acquire(last_);
  Status deleted = guard ? Status{} : Fail(guard.error());
  if (guard && left_.contains(last_)) deleted = co_await DeletePage(last_);
  // The next start drops the damaged table, and finds the note.
  if (!deleted && deleted.error().code == Errc::kCorrupt) left_.erase(last_);
  if (guard) guard->Release();
  co_await shard_->background_admission.Spend(kDiscardedPageBytes);
  co_return deleted.map([] { return Job::kNoPause; });
}

Async<Status> DiscardedRecords::DeletePage(Hash128 position) {
  Storage* storage = shard_->env.storage;
  // The write may have failed. Or new records came before the note was read, or by a release that knows no notes.
  const Result<bool> in_use = left_.at(position).empty() ? co_await MayHaveHead(storage, position) : false;
  if (!in_use) co_return Fail(in_use.error());
  Result<std::vector<KeyValue>> page;
  if (!*in_use) page = co_await PageToDiscard(storage, position, std::max(left_.at(position), ToBytes(position)));
  if (!page) co_return Fail(page.error());
  WriteOps ops = DeletionsOfRecords(*page);
  const bool last = IsLastToDiscard(*page);
  if (last) ops.push_back({WriteOp::Kind::kDelete, ColumnFamily::kMeta, NoteOfDiscarded(position), {}});
  const auto written = co_await storage->Write(std::move(ops));
  if (!written) co_return Fail(written.error());
  if (last) {
    left_.erase(position);
  } else {
    left_.at(position) = page->back().key + '\0';
  }
  co_return Status{};
}

}  // namespace dynamo
