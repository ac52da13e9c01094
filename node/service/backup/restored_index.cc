#include "node/service/backup/restored_index.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/env/async/task_group.h"
#include "node/service/backup/restored_keys.h"
#include "node/service/backup/restored_tables.h"
#include "node/service/backup/stored_backups.h"

namespace dynamo {
namespace {

constexpr Duration kWorksFor = std::chrono::seconds(10);
// Reads and messages are small: owners that get more at once than they write in time seem to be down.
constexpr size_t kReadsAtOnce = 2;
constexpr uint64_t kRecordsBytes = BlockRange::kBytesMax;
constexpr size_t kMessageBytes = 1u << 20;  // At least one object.
constexpr int kMessageRecords = 1000;
constexpr Duration kOwnerTimeout = std::chrono::seconds(30);
constexpr Duration kTryOwnersFor = std::chrono::seconds(20);
constexpr Duration kTryOwnerAgain{500'000};

struct Work {
  LocalShard* shard;
  peer::RestorePart part;
  RestoreAsOwner as_owner;
  BackupStoragePtr storage;
  peer::BackupIndex index;
  std::vector<std::vector<uint32_t>> entries;  // By block; only those that are wanted.
  peer::RestoreCounts counts;
  std::optional<Error> again;  // Why all must be repeated.
};
using WorkPtr = std::shared_ptr<Work>;

// ---- Owners

NodeId FirstUp(const ShardContext& shard, const std::vector<NodeId>& owners, size_t from) {
  for (size_t i = 0; i < owners.size(); ++i) {
    const NodeId node = owners[(from + i) % owners.size()];
    if (shard.IsUp(node)) return node;
  }
  return {};
}

struct Sending {
  NodeId owner;  // 0: none of the objects' owners is up.
  peer::RestoreObjects objects;
  size_t bytes = 0;
};

// In each attempt the objects go to another of their owners.
std::vector<Sending> MessagesFor(const Work& work, std::vector<peer::BackupRecord> records, size_t attempt) {
  ShardContext& shard = *work.shard;
  std::vector<Sending> messages;
  std::map<NodeId, size_t> last_of;  // Indices of messages.
  for (peer::BackupRecord& record : records) {
    const KeyPtr key = PlaceOnRing({record.type(), record.bucket(), record.key()}, shard.topology());
    const bool stays_here = IsOversized(shard, record.object()) && shard.IsOwner(shard.self, *key);
    const NodeId owner = stays_here ? shard.self : FirstUp(shard, shard.PreferenceListOf(*key).owners, attempt);
    const size_t bytes = record.ByteSizeLong();
    const auto [last, is_first] = last_of.try_emplace(owner, messages.size());
    const auto full = [&](const Sending& message) {
      return message.bytes + bytes > kMessageBytes || message.objects.records_size() >= kMessageRecords;
    };
    if (is_first || full(messages[last->second])) {
      last->second = messages.size();
      messages.push_back({owner, {}, 0});
      *messages.back().objects.mutable_run() = work.part.run();
    }
    Sending& message = messages[last->second];
    *message.objects.add_records() = std::move(record);
    message.bytes += bytes;
  }
  return messages;
}

Async<Result<peer::RestoreCounts>> AskOwner(const Work& work, NodeId owner, peer::RestoreObjects objects) {
  if (owner == work.shard->self) return work.as_owner(std::move(objects));
  return work.shard->peers.Call<peer::RestoreCounts>(owner, std::move(objects), work.shard->Now() + kOwnerTimeout);
}

// Appends to `left` what must be sent again.
Async<> SendToOwner(WorkPtr work, Sending message, std::vector<peer::BackupRecord>* left, Error* error) {
  if (message.owner) {
    const bool is_oversized = IsOversized(*work->shard, message.objects.records(0).object());
    peer::RestoreObjects sent = is_oversized ? std::exchange(message.objects, {}) : message.objects;
    const auto counts = co_await AskOwner(*work, message.owner, std::move(sent));
    if (counts) co_return AddCounts(*counts, &work->counts);
    *error = counts.error();
    if (is_oversized) work->again = counts.error();
  }
  for (peer::BackupRecord& record : *message.objects.mutable_records()) left->push_back(std::move(record));
}

Async<> SendAll(WorkPtr work, std::vector<peer::BackupRecord> records) {
  const ShardContext& shard = *work->shard;
  const TimePoint until = shard.Now() + kTryOwnersFor;
  Error error{Errc::kUnavailable, "no owner is up"};
  for (size_t attempt = 0; !work->again; ++attempt) {
    TaskGroup sending(shard.env.scope);
    std::vector<peer::BackupRecord> left;
    for (Sending& message : MessagesFor(*work, std::exchange(records, {}), attempt)) {
      sending.Spawn(SendToOwner(work, std::move(message), &left, &error));
    }
    co_await sending.WaitAll();
    if (left.empty()) co_return;
    if (shard.Now() >= until) {
      work->again = std::move(error);
      co_return;
    }
    records = std::move(left);
    co_await shard.env.Sleep(kTryOwnerAgain);
  }
}

// ---- Blocks

bool IsWanted(const peer::RestorePart& part, const peer::BackupRecord& record) {
  if (record.type() == kTablesType && PartitionBitsOf(record.bucket()) != 0)
    return RestoredTableOf(part.run(), record.bucket()) != nullptr;
  if (std::ranges::count(part.run().deleted_types(), record.type()) > 0) return false;
  return (part.type().empty() || part.type() == record.type()) &&
         (part.bucket().empty() || part.bucket() == record.bucket()) &&
         (part.key().empty() || part.key() == record.key());
}

void OnDamage(Work* work, const std::string& file, const Error& error, size_t objects) {
  work->counts.set_failed(work->counts.failed() + objects);
  if (work->counts.failure().empty()) work->counts.set_failure(file + ": " + error.message);
}

Async<std::vector<peer::BackupRecord>> ReadBlocks(WorkPtr work, BlockRange range) {
  std::vector<peer::BackupRecord> all;
  const peer::BackupBlock& first = work->index.blocks(range.first);
  const std::string& pack = work->index.packs(static_cast<int>(first.pack())).name();
  // As stored, as decompressed, and as parsed.
  const uint64_t memory = range.bytes + 2 * range.records_bytes;
  const LocalShard& shard = *work->shard;
  Result<Headroom::Reservation> copies =
      co_await shard.memory.AwaitHeadroom(Headroom::Rank::kScans, memory, shard.Now() + kTryOwnersFor);
  const Result<Bytes> stored =
      copies ? co_await work->storage->Get(pack, first.offset(), range.bytes) : Fail(copies.error());
  if (!stored && stored.error().code != Errc::kNotFound && stored.error().code != Errc::kTooLarge) {
    work->again = Error{stored.error().code, pack + ": " + stored.error().message};
    co_return all;
  }
  for (int i = range.first; i < range.end; ++i) {
    const std::vector<uint32_t>& entries = work->entries[static_cast<size_t>(i)];
    auto records = stored ? RecordsInRange(*stored, work->index, range, i, entries) : Fail(stored.error());
    if (!records) {
      OnDamage(work.get(), pack, records.error(), entries.size());
      continue;
    }
    std::ranges::move(*records, std::back_inserter(all));
  }
  co_return all;
}

Async<> RestoreBlocks(WorkPtr work, BlockRange range) {
  std::vector<peer::BackupRecord> wanted = co_await ReadBlocks(work, range);
  std::erase_if(wanted, [&work](const peer::BackupRecord& record) { return !IsWanted(work->part, record); });
  co_await SendAll(work, std::move(wanted));
}

// ---- The index

Async<Status> ReadIndex(WorkPtr work) {
  Result<BackupStoragePtr> storage = work->shard->env.backups->Open(work->part.url());
  if (!storage) co_return Fail(std::move(storage.error()));
  work->storage = std::move(*storage);
  const std::string& name = work->part.index();
  Result<peer::BackupIndex> index = co_await ReadBackupFile<peer::BackupIndex>(work->storage, name);
  // Members of an older release do not know the message: they answer with kUnsupported.
  if (!index) {
    if (index.error().code == Errc::kUnsupported) index.error().code = Errc::kCorrupt;
    co_return Fail(std::move(index.error()));
  }
  work->index = std::move(*index);
  Result<std::vector<std::vector<uint32_t>>> entries = EntriesByBlock(work->index);
  if (!entries) co_return Fail(entries.error().code, name + ": " + entries.error().message);
  work->entries = std::move(*entries);
  if (work->part.key().empty()) co_return Status{};
  for (std::vector<uint32_t>& block : work->entries) {
    std::erase_if(
        block, [&](uint32_t entry) { return work->index.positions(static_cast<int>(entry)) != work->part.position(); });
  }
  co_return Status{};
}

// ---- Changes

// Of the blocks from `*next` on that fill a message, only the last wanted change of each item.
Result<std::vector<peer::BackupRecord>> TakeChanges(const peer::RestorePart& part, const ChangesInFile& file,
                                                    size_t* next) {
  std::map<std::pair<Bytes, Bytes>, peer::BackupRecord> last;
  for (size_t bytes = 0; *next < file.blocks() && bytes < kRecordsBytes; ++*next) {
    Result<peer::BackupRecords> block = file.Block(*next);
    if (!block) return Fail(Errc::kCorrupt, std::move(block.error().message));
    bytes += block->ByteSizeLong();
    for (peer::BackupRecord& record : *block->mutable_records()) {
      if (record.stamp() < part.changes().lowest() || record.stamp() > part.changes().highest() ||
          !IsWanted(part, record))
        continue;
      peer::BackupRecord& kept = last[{record.bucket(), record.key()}];
      if (record.stamp() > kept.stamp()) kept = std::move(record);
    }
  }
  std::vector<peer::BackupRecord> records;
  records.reserve(last.size());
  for (auto& [name, record] : last) records.push_back(std::move(record));
  return records;
}

Async<Result<peer::RestoreCounts>> RestoreChanges(WorkPtr work) {
  const LocalShard& shard = *work->shard;
  const peer::ChangesFile& wanted = work->part.changes();
  const Result<BackupStoragePtr> storage = shard.env.backups->Open(work->part.url());
  if (!storage) co_return Fail(storage.error());
  const Result<Headroom::Reservation> copies = co_await shard.memory.AwaitHeadroom(
      Headroom::Rank::kScans, wanted.bytes() + 2 * kRecordsBytes, shard.Now() + kTryOwnersFor);
  if (!copies) co_return Fail(copies.error());
  ChangesInFile file;
  if (Status read = co_await file.Read(*storage, wanted.name(), wanted.bytes()); !read)
    co_return Fail(std::move(read.error()));
  size_t next = work->part.first_block();
  for (const TimePoint until = shard.Now() + kWorksFor; next < file.blocks() && shard.Now() < until;) {
    Result<std::vector<peer::BackupRecord>> records = TakeChanges(work->part, file, &next);
    if (!records) co_return Fail(std::move(records.error()));
    co_await SendAll(work, *std::move(records));
    if (work->again) co_return Fail(*work->again);
    co_await shard.env.scope->Yield();
  }
  if (next < file.blocks()) work->counts.set_next_block(static_cast<uint32_t>(next));
  co_return work->counts;
}

}  // namespace

Async<Result<std::vector<peer::BackupRecord>>> ReadBucketOfIndex(LocalShard* shard, std::string url, std::string index,
                                                                 Bytes bucket) {
  const auto work = std::make_shared<Work>();
  work->shard = shard;
  work->part.set_url(std::move(url));
  work->part.set_index(std::move(index));
  if (Status read = co_await ReadIndex(work); !read) co_return Fail(std::move(read.error()));
  std::vector<peer::BackupRecord> found;
  for (BlockRange range; range.end < work->index.blocks_size();) {
    range = RangeFrom(work->index, work->entries, range.end);
    const std::vector<peer::BackupRecord> records = co_await ReadBlocks(work, range);
    if (work->again) co_return Fail(*work->again);
    if (work->counts.failed() > 0) co_return Fail(Errc::kCorrupt, work->counts.failure());
    std::ranges::copy_if(records, std::back_inserter(found),
                         [&bucket](const auto& record) { return record.bucket() == bucket; });
  }
  co_return found;
}

void AddCounts(const peer::RestoreCounts& some, peer::RestoreCounts* all) {
  all->set_restored(all->restored() + some.restored());
  all->set_kept(all->kept() + some.kept());
  all->set_expired(all->expired() + some.expired());
  all->set_younger(all->younger() + some.younger());
  all->set_failed(all->failed() + some.failed());
  all->set_bytes(all->bytes() + some.bytes());
  if (all->failure().empty()) all->set_failure(some.failure());
}

Async<Result<peer::RestoreCounts>> RestoreIndex(LocalShard* shard, peer::RestorePart part, RestoreAsOwner as_owner) {
  const auto work = std::make_shared<Work>();
  work->shard = shard;
  work->part = std::move(part);
  work->as_owner = std::move(as_owner);
  if (work->part.has_changes()) co_return co_await RestoreChanges(work);
  const Status read = co_await ReadIndex(work);
  if (!read) co_return Fail(read.error());

  const TimePoint until = shard->Now() + kWorksFor;
  TaskGroup reading(shard->env.scope);
  auto next = static_cast<int>(std::min<int64_t>(work->part.first_block(), work->index.blocks_size()));
  while (next < work->index.blocks_size() && shard->Now() < until && !work->again) {
    if (work->entries[static_cast<size_t>(next)].empty()) {
      ++next;
      continue;
    }
    const BlockRange range = RangeFrom(work->index, work->entries, next);
    reading.Spawn(RestoreBlocks(work, range));
    next = range.end;
    co_await reading.WaitBelow(kReadsAtOnce);
  }
  co_await reading.WaitAll();
  if (work->again) co_return Fail(*work->again);
  if (next < work->index.blocks_size()) work->counts.set_next_block(static_cast<uint32_t>(next));
  co_return work->counts;
}

}  // namespace dynamo
