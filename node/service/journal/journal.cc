#include "node/service/journal/journal.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "node/core/values/encoded_value.h"
#include "node/service/base/range_scan.h"
#include "node/service/journal/journal_recovery.h"

namespace dynamo {
namespace {

// Chunks that the disk has refused wait in memory, up to so many bytes.
constexpr size_t kUnwrittenBytesMax = 4u << 20;
// The estimate of a partition's size leaves larger objects out.
constexpr size_t kCountedObjectBytesMax = 64u << 10;
constexpr size_t kTrimmedChunksAtOnce = 1024;

}  // namespace

Journal::Journal(ShardContext* shard)
    : shard_(shard), storing_(shard->env.scope, 4 * kPartitionsMax), job_(shard->env, [this] { return Turn(); }) {}

Async<Status> Journal::Load() {
  Result<std::map<PartitionId, JournalState>> states = co_await LoadJournalStates(shard_->env.storage);
  if (!states && states.error().code != Errc::kCorrupt) co_return Fail(std::move(states.error()));
  loaded_ = shard_->Now();
  time_at_load_ = shard_->env.clock->WallNow();
  std::map<PartitionId, JournalState> stored;
  if (states) stored.swap(*states);
  for (const auto& [partition, state] : stored) time_at_load_ = std::max(time_at_load_, state.latest() + 1);
  parts_.assign(shard_->topology().partitions, {});
  changed_.clear();
  const uint64_t life = shard_->config->journal_life;
  for (PartitionId partition = 0; partition < parts_.size(); ++partition) {
    if (shard_->ShardOf(partition) != shard_->env.link->self()) continue;
    Part& part = parts_[partition];
    part.state = std::move(stored[partition]);
    if (part.state.life != life) Change(partition) = FirstJournalState(part.state, life, Now(), /*origin=*/0);
    if (part.state.listed_for && (!states || !shard_->config->reaps())) Change(partition).listed_for.reset();
    if (part.state.origin == 0) Begin(partition);
    part.stored_head = part.state.head;
  }
  co_return Status{};
}

Duration Journal::CloseAfter() const {
  const Duration interval = shard_->config->anti_entropy_interval;
  return interval > Duration::zero() ? std::min(kCloseAfterMax, interval / 2) : kCloseAfterMax;
}

Journal::Part& Journal::Touch(PartitionId partition) {
  DYNAMO_CHECK(shard_->ShardOf(partition) == shard_->env.link->self());
  Part& part = parts_.at(partition);
  if (!std::exchange(part.changed, true)) changed_.push_back(partition);
  return part;
}

JournalState& Journal::Change(PartitionId partition) { return Touch(partition).state; }

bool Journal::MayStore(PartitionId partition, const std::function<bool(const std::string&)>& matches) const {
  const Part& part = parts_.at(partition);
  return !part.state.types || std::ranges::any_of(*part.state.types, matches) ||
         std::ranges::any_of(part.open.types(), matches);
}

uint64_t Journal::NextTime() { return last_time_ = std::max(last_time_ + 1, Now()); }

JournalPosition Journal::StoredHead(PartitionId partition) const {
  const Part& part = parts_.at(partition);
  return part.state.origin == 0 ? JournalPosition() : part.stored_head;
}

Async<Result<std::vector<Bytes>>> Journal::ReadChunks(PartitionId partition, JournalPosition* at, uint64_t through) {
  std::vector<Bytes> chunks;
  if (at->time == 0 || at->time >= through) co_return chunks;
  auto stored =
      co_await shard_->env.storage->ScanNames({ChunkKey(partition, at->time + 1), ChunkKey(partition, through + 1),
                                               /*backward=*/false, kChunksPerPage, kPageBytes});
  if (!stored && stored.error().code != Errc::kCorrupt) co_return Fail(std::move(stored.error()));
  for (size_t i = 0; stored && i < stored->size(); ++i) {
    const Result<JournalChunk> chunk = DecodeChunk((*stored)[i].value);
    if (!chunk || chunk->previous != *at) break;
    *at = chunk->position();
    chunks.push_back(std::move((*stored)[i].value));
  }
  co_return chunks;
}

// ---- Writes of objects

void Journal::Note(const PlacedKey& key, const WriteOps& ops, Bytes* notes) const {
  const auto put = std::find_if(ops.rbegin(), ops.rend(), [&key](const WriteOp& op) {
    return op.family == ColumnFamily::kObjects && op.key == key.storage_key;
  });
  if (put == ops.rend() || put->kind != WriteOp::Kind::kPut) return;
  AppendNote({key.partition,
              shard_->config->reaps() ? ReapableOf(*shard_, key.key, put->value) : Reapable::kNo,
              put->key.size() + std::min(put->value.size(), kCountedObjectBytesMax),
              {NameIn(key.storage_key), ShortDigest(DigestOf(put->value))}},
             notes);
}

void Journal::AddToTail(const Bytes& notes, WriteOps* ops) {
  if (notes.empty()) return;
  ops->push_back(tail_.Append(*shard_, notes));
  if (tail_.is_long() && !std::exchange(hurried_, true)) job_.Hurry();
}

void Journal::OnWritten(const Bytes& notes, const Error* failure) {
  // These two are refusals. After any other failure the objects may be visible.
  if (failure != nullptr && (failure->code == Errc::kReadOnly || failure->code == Errc::kOverloaded)) return;
  const uint64_t now = Now();
  for (ByteReader in(notes); in.remaining() > 0;) {
    JournalNote note = ReadNote(in);
    if (failure != nullptr) note.entry.digest = JournalEntry::kNoDigest;
    Touch(note.partition).open.Add(note, now);
  }
}

void Journal::NoteAgain(const PlacedKey& key) {
  Touch(key.partition)
      .open.Add({key.partition, Reapable::kNo, key.storage_key.size(), {NameIn(key.storage_key)}}, Now());
}

void Journal::List(const PlacedKey& key, Reapable list) {
  Touch(key.partition).open.List(NameIn(key.storage_key), list);
}

// ---- Writes that a journal cannot describe

void Journal::BeginAgain(Part* part) {
  part->open.DropEntries();
  part->passed.clear();
  part->state.origin = shard_->env.random->Secret() | 1;
  part->stored_head = part->state.head = {std::max(Now(), part->state.head.time + 1), part->state.origin};
}

void Journal::OnLosing(PartitionId partition, WriteOps* ops) {
  Part& part = Touch(partition);
  part.state.cursors.clear();
  // The journal of a bulk load begins when that load is over.
  if (part.state.origin != 0) BeginAgain(&part);
  ops->push_back(JournalPut(JournalKey(JournalRecord::kState, partition), EncodeJournalState(part.state)));
}

Async<Status> Journal::End(PartitionId partition, StoredTypes types) {
  JournalState& state = Change(partition);
  state.origin = 0;
  state.listed_for.reset();
  if (state.types) state.types->merge(types);
  if (Status stored = co_await Store(partition); !stored) co_return stored;
  co_return co_await Sync();
}

void Journal::Begin(PartitionId partition) { BeginAgain(&Touch(partition)); }

// ---- Storing

Async<Result<Duration>> Journal::Turn() {
  hurried_ = false;
  if (!co_await Store(std::nullopt)) co_return CloseAfter();
  for (PartitionId partition = 0; partition < parts_.size() && !hurried_; ++partition) {
    if (parts_[partition].state.chunk_bytes > 0) co_await Trim(partition);
  }
  co_return CloseAfter();
}

Async<Status> Journal::CloseAllAndSync() {
  if (Status stored = co_await Store(std::nullopt); !stored) co_return stored;
  co_return co_await Sync();
}

Async<Status> Journal::Store(std::optional<PartitionId> only) {
  const Result<KeyLocks::Guard> alone = co_await storing_.Lock();
  if (!alone) co_return Fail(alone.error());
  if (!only) tail_.EndGeneration();
  // Writes resume in their order, so all notes of the generation are open afterwards.
  const bool closes_tail = !only && tail_.has_ended() && co_await shard_->env.storage->Write({});

  std::vector<PartitionId> partitions;
  if (!only || !unwritten_.empty()) {
    partitions = std::exchange(changed_, {});
  } else if (std::erase(changed_, *only) > 0) {
    partitions = {*only};
  }
  WriteOps states;
  std::vector<std::pair<uint64_t, JournalPosition>> heads;
  for (const PartitionId partition : partitions) {
    Part& part = parts_[partition];
    part.changed = false;
    part.open.Close(partition, [this] { return NextTime(); }, &part.state, &unwritten_);
    states.push_back(JournalPut(JournalKey(JournalRecord::kState, partition), EncodeJournalState(part.state)));
    heads.emplace_back(part.state.origin, part.state.head);
  }
  if (closes_tail) states.push_back(tail_.CloseOp(*shard_));
  if (states.empty()) co_return Status{};
  states.insert(states.end(), unwritten_.begin(), unwritten_.end());
  const Result<WriteSequence> written = co_await shard_->env.storage->Write(std::move(states));
  if (!written) {
    for (const PartitionId partition : partitions) Touch(partition);
    GiveUpUnwritten();
    co_return Fail(written.error());
  }
  last_sequence_ = *written;
  unwritten_.clear();
  if (closes_tail) tail_.OnClosed();
  for (size_t i = 0; i < partitions.size(); ++i) {
    Part& part = parts_[partitions[i]];
    if (part.state.origin == heads[i].first) part.stored_head = heads[i].second;
  }
  co_return Status{};
}

void Journal::GiveUpUnwritten() {
  size_t bytes = 0;
  for (const WriteOp& op : unwritten_) bytes += op.key.size() + op.value.size();
  if (bytes <= kUnwrittenBytesMax) return;
  unwritten_.clear();
  for (const PartitionId partition : changed_) {
    Part& part = parts_[partition];
    part.state.listed_for.reset();
    if (part.state.origin != 0) BeginAgain(&part);
  }
}

// ---- Trimming

uint64_t Journal::PassedByAll(PartitionId partition) {
  const PreferenceList& list = shard_->PreferenceListOf(partition, shard_->topology().LargestN());
  const std::map<NodeId, uint64_t>& passed = parts_[partition].passed;
  uint64_t through = passed_by_sites ? passed_by_sites(partition) : UINT64_MAX;
  for (const NodeId owner : list.owners) {
    if (owner != shard_->self && list.Owns(shard_->self))
      through = std::min(through, passed.contains(owner) ? passed.at(owner) : 0);
  }
  return through;
}

bool Journal::IsTooLong(const Part& part) const {
  return part.state.chunk_bytes > shard_->config->journal_bytes_min &&
         part.state.object_bytes > part.partition_bytes / 2;
}

Async<> Journal::Trim(PartitionId partition) {
  // This node's own pulls pass over the entries that its recent chunks have, too.
  constexpr Duration kKeptMax = std::chrono::minutes(10);
  const Duration kept = std::min(2 * shard_->config->anti_entropy_interval, kKeptMax) + 2 * kCloseAfterMax;
  Part& part = parts_[partition];
  const uint64_t old = std::min(Now() - std::min<uint64_t>(Now(), kept.count()), part.stored_head.time);
  const uint64_t passed = std::min(old, PassedByAll(partition));
  Storage* const storage = shard_->env.storage;
  if (part.oldest <= old && IsTooLong(part)) {
    const KeyRange keys = LeafKeyRange(partition, shard_->topology().partitions, 0, kTreeLeaves - 1);
    part.partition_bytes = (co_await storage->EstimateBytes(ColumnFamily::kObjects, keys.begin, keys.end)).value_or(0);
  }
  const auto may_go = [&](uint64_t time) { return time <= passed || (time <= old && IsTooLong(part)); };
  while (part.state.chunk_bytes > 0 && may_go(part.oldest) && !hurried_) {
    const auto page =
        co_await storage->ScanNames({ChunkKey(partition, part.state.trimmed + 1), ChunkKey(partition, UINT64_MAX),
                                     /*backward=*/false, kTrimmedChunksAtOnce, shard_->config->background_page_bytes});
    if (!page || storage->refuses_writes()) co_return;
    const Result<KeyLocks::Guard> alone = co_await storing_.Lock();
    if (!alone) co_return;
    JournalState& state = Change(partition);
    if (page->empty() && state.head.time <= old) state.chunk_bytes = state.object_bytes = 0;
    for (const auto& [key, value] : *page) {
      part.oldest = ByteReader(std::string_view(key).substr(key.size() - sizeof(uint64_t))).U64();
      if (!may_go(part.oldest)) break;
      state.trimmed = part.oldest;
      state.chunk_bytes -= std::min<uint64_t>(state.chunk_bytes, value.size());
      state.object_bytes -= std::min(state.object_bytes, DecodeChunk(value).value_or(JournalChunk()).object_bytes);
      unwritten_.push_back(JournalDelete(key));
    }
    if (!IsFull(*page, kTrimmedChunksAtOnce, shard_->config->background_page_bytes)) co_return;
  }
}

}  // namespace dynamo
