#include "node/service/antientropy/pull.h"

#include <algorithm>
#include <utility>

#include "node/core/values/encoded_value.h"
#include "node/service/antientropy/walk.h"
#include "node/service/base/range_scan.h"
#include "node/service/base/sorted_reads.h"

namespace dynamo {
namespace {

// The types of which one of the two nodes holds no replica in the partition.
TypeNames TypesNotShared(ShardContext& shard, PartitionId partition, NodeId peer) {
  TypeNames names;
  for (const auto& [name, type] : shard.topology().types) {
    const ReplicaRange range{partition, PlacedBy(type)};
    if (!MayHold(shard, shard.self, range) || !MayHold(shard, peer, range)) names.insert(name);
  }
  return names;
}

}  // namespace

bool Owes(LocalShard* shard, PartitionId partition, NodeId peer) {
  const std::map<NodeId, JournalCursor>& cursors = shard->journal.StateOf(partition).cursors;
  const auto cursor = cursors.find(peer);
  if (cursor == cursors.end()) return false;
  const TypeNames& excluded = cursor->second.excluded;
  return !cursor->second.owed.empty() ||
         (!excluded.empty() && !std::ranges::includes(TypesNotShared(*shard, partition, peer), excluded));
}

void ToProto(PartitionId partition, const JournalPosition& position, peer::JournalPlace* out) {
  out->set_partition(partition);
  out->set_time(position.time);
  out->set_checksum(position.checksum);
}

Async<Result<KeyLocks::Guard>> Pull::AwaitTurn() { return turns_->Acquire({partition_, comparison_->peer.value}); }

std::optional<JournalCursor> Pull::CurrentCursor() {
  comparison_->excluded = TypesNotShared(*shard_, partition_, comparison_->peer);
  const std::map<NodeId, JournalCursor>& cursors = shard_->journal.StateOf(partition_).cursors;
  const auto stored = cursors.find(comparison_->peer);
  if (stored == cursors.end()) return std::nullopt;
  JournalCursor cursor = stored->second;
  if (!std::ranges::includes(comparison_->excluded, cursor.excluded))
    cursor.owed.Add(SpanOfLeaves(partition_, shard_->topology().partitions));
  cursor.excluded = comparison_->excluded;
  return cursor;
}

Status Pull::StoreCursor(JournalCursor cursor, uint64_t origin) {
  const JournalState& state = shard_->journal.StateOf(partition_);
  if (state.origin != origin || origin == 0)
    return Fail(Errc::kUnavailable, "this node has removed or loaded objects of the partition meanwhile");
  // Rule J5.
  const Spans missing = std::exchange(comparison_->missing, {});
  for (const auto& [first, last] : missing.lasts()) cursor.owed.Add({first, last});
  const auto stored = state.cursors.find(comparison_->peer);
  if (stored != state.cursors.end() && stored->second == cursor) return {};
  std::map<NodeId, JournalCursor>& cursors = shard_->journal.Change(partition_).cursors;
  cursors[comparison_->peer] = std::move(cursor);
  std::erase_if(cursors, [this](const auto& each) {
    return shard_->topology().StatusOf(each.first) != MembershipStatus::kMember;
  });
  return {};
}

Async<Status> Pull::ReadJournal() {
  for (std::optional<uint64_t> head;;) {
    const Result<KeyLocks::Guard> turn = co_await AwaitTurn();
    if (!turn) co_return Fail(turn.error());
    const uint64_t origin = shard_->journal.StateOf(partition_).origin;
    JournalCursor cursor = CurrentCursor().value_or(JournalCursor());
    cursor.excluded = comparison_->excluded;
    auto get = comparison_->NewRequest<peer::JournalGet>();
    ToProto(partition_, cursor.position, get.mutable_cursor());
    get.set_awaited(comparison_->urgency == Urgency::kAwaited);
    get.set_closes(get.awaited() && !head);
    const auto page =
        co_await shard_->peers.Call<peer::JournalPage>(comparison_->peer, std::move(get), comparison_->Deadline());
    if (!page) co_return Fail(page.error());
    if (page->head().time() == 0) co_return Fail(Errc::kNotFound, "the peer has no journal of the partition now");
    if (page->chunks().empty()) {
      // Rule J7: the walk begins after the peer has named this head.
      if (std::exchange(cursor.position, PositionIn(page->head())) != PositionIn(page->head()))
        cursor.owed.Add(SpanOfLeaves(partition_, shard_->topology().partitions));
      co_return StoreCursor(std::move(cursor), origin);
    }
    if (!head) head = page->head().time();
    const Result<JournalPosition> reached = co_await Take(&*page, cursor.position);
    if (!reached) co_return Fail(reached.error());
    cursor.position = *reached;
    Status stored = StoreCursor(std::move(cursor), origin);
    if (!stored || reached->time >= *head) co_return stored;
  }
}

Async<Result<JournalPosition>> Pull::Take(const peer::JournalPage* page, JournalPosition from) {
  LastDigests entries;
  uint64_t began = UINT64_MAX;
  for (const Bytes& encoded : page->chunks()) {
    const Result<JournalChunk> chunk = DecodeChunk(encoded);
    const auto some = chunk.and_then([](const JournalChunk& decoded) { return ReadEntries(decoded.entries); });
    if (!some || chunk->previous != from) co_return Fail(Errc::kInternal, "a peer's journal is malformed");
    for (const JournalEntry& entry : *some) {
      if (comparison_->excluded.empty() || !comparison_->excluded.contains(std::string(TypeOfName(entry.name))))
        entries[entry.name] = entry.digest;
    }
    began = std::min(began, chunk->began);
    from = chunk->position();
  }
  const auto own_time = [now = shard_->journal.Now(), page](uint64_t time) {
    return now - std::min(now, page->now() - std::min(page->now(), time));
  };
  co_await PassOverOwn(own_time(began), own_time(from.time), &entries);
  co_return (co_await FetchDiffering(&entries)).map([from] { return from; });
}

// It only saves reads, so a failure ends it without a word.
Async<> Pull::PassOverOwn(uint64_t began, uint64_t ended, LastDigests* entries) {
  // The owners of a key store a write within this time, unless one of them is in trouble.
  constexpr uint64_t kApartMicros = 1'000'000;
  constexpr int kPagesMax = 16;
  if (entries->empty()) co_return;
  static_cast<void>(co_await shard_->journal.Close(partition_));
  Bytes begin = ChunkKey(partition_, began - std::min(began, kApartMicros));
  const Bytes end = ChunkKey(partition_, ended + kApartMicros + Journal::kCloseAfterMax.count());
  for (int pages = 0; pages < kPagesMax && !entries->empty(); ++pages) {
    const auto page = co_await shard_->env.storage->ScanNames(
        {begin, end, /*backward=*/false, Journal::kChunksPerPage, Journal::kPageBytes});
    if (!page) co_return;
    for (const KeyValue& stored : *page) {
      const Result<JournalChunk> chunk = DecodeChunk(stored.value);
      // Rule J6.
      if (!chunk || chunk->origin != shard_->journal.StateOf(partition_).origin) continue;
      for (ByteReader in(chunk->entries); in.remaining() > 0;) {
        const JournalEntry own = ReadEntry(in);
        const auto theirs = entries->find(own.name);
        if (theirs != entries->end() && theirs->second == own.digest && own.digest != JournalEntry::kNoDigest)
          entries->erase(theirs);
      }
    }
    co_await comparison_->reader.throttle->Spend(BytesOf(*page));
    if (!IsFull(*page, Journal::kChunksPerPage, Journal::kPageBytes)) co_return;
    begin = page->back().key + '\0';
  }
}

Async<Status> Pull::FetchDiffering(const LastDigests* entries) {
  constexpr size_t kKeysAtOnce = 1024;
  std::vector<std::pair<KeyPtr, uint64_t>> theirs;
  for (const auto& [name, digest] : *entries) {
    Result<KeyPtr> key = PlaceName(name, shard_->topology());
    if (!key || (*key)->partition != partition_) continue;
    const auto cached = shard_->store.cache().Peek((*key)->position);
    if (!cached || ShortDigest(cached->digest) != digest) theirs.emplace_back(*std::move(key), digest);
  }
  std::ranges::sort(theirs, {}, [](const auto& entry) -> const Bytes& { return entry.first->storage_key; });
  for (size_t first = 0; first < theirs.size(); first += kKeysAtOnce) {
    std::vector<Bytes> keys;
    for (size_t i = first; i < std::min(first + kKeysAtOnce, theirs.size()); ++i)
      keys.push_back(theirs[i].first->storage_key);
    std::vector<WantedKey> wanted;
    uint64_t bytes = 0;
    const auto compare = [&](size_t index, const Result<std::optional<Bytes>>& own) {
      const auto& [key, digest] = theirs[first + index];
      if (!own || !*own) return wanted.push_back({key});
      bytes += key->storage_key.size() + (*own)->size();
      const uint64_t own_digest = ShortDigest(DigestOf(**own));
      if (own_digest == digest) return;
      wanted.push_back({key, own_digest});
      if (Result<ObjectHeader> header = DecodeValueHeader(**own)) wanted.back().own_header = *std::move(header);
    };
    Status done =
        co_await ReadSorted(shard_->objects.many(), std::move(keys), shard_->config->background_page_bytes, compare);
    co_await comparison_->reader.throttle->Spend(bytes);
    if (done) done = co_await FetchKeys(comparison_, std::move(wanted));
    if (!done) co_return done;
  }
  co_return Status{};
}

Async<Status> Pull::WalkOwed() {
  for (uint64_t from = 0;;) {
    const Result<KeyLocks::Guard> turn = co_await AwaitTurn();
    if (!turn) co_return Fail(turn.error());
    const uint64_t origin = shard_->journal.StateOf(partition_).origin;
    std::optional<JournalCursor> cursor = CurrentCursor();
    if (!cursor) co_return Fail(Errc::kUnavailable, "this node has removed objects of the partition meanwhile");
    const std::optional<Span> span = cursor->owed.FirstFrom(from);
    if (!span) co_return Status{};
    const Result<uint64_t> last = co_await WalkSlice(comparison_, *span);
    if (!last) co_return Fail(last.error());
    cursor->owed.Remove({span->first, *last});
    Status stored = StoreCursor(*std::move(cursor), origin);
    if (!stored || *last == UINT64_MAX) co_return stored;
    from = *last + 1;
  }
}

Async<Result<peer::JournalPage>> AnswerPull(LocalShard* shard, Throttle* throttle, peer::JournalGet get) {
  const PartitionId partition = get.range().partition();
  Journal& journal = shard->journal;
  peer::JournalPage page;
  // Rule J8.
  if (get.closes() && !co_await journal.Close(partition)) co_return page;
  const JournalPosition head = journal.StoredHead(partition);
  ToProto(partition, head, page.mutable_head());
  JournalPosition at = PositionIn(get.cursor());
  if (at == head) co_return page;
  // Rule J3. Otherwise a crash would cost the peer a walk.
  if (Status synced = co_await journal.Sync(); !synced) co_return Fail(std::move(synced.error()));
  Result<std::vector<Bytes>> chunks = co_await journal.ReadChunks(partition, &at, head.time);
  if (!chunks) co_return Fail(std::move(chunks.error()));
  for (Bytes& chunk : *chunks) page.add_chunks(std::move(chunk));
  co_await throttle->SpendForPeer(page.ByteSizeLong(), shard->Now() + shard->config->anti_entropy_timeout / 4);
  page.set_now(journal.Now());
  co_return page;
}

}  // namespace dynamo
