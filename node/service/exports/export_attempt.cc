#include "node/service/exports/export_attempt.h"

#include <fmt/format.h>

#include "node/core/table/layout.h"
#include "node/service/backup/restored_tables.h"
#include "node/service/backup/stored_log.h"

namespace dynamo {
namespace {

// The sorted changes, a file of the log, an index, a window, and a data file, which grows by copying.
constexpr size_t kBuffersPerExport = 6;
constexpr size_t kBytesBetweenPauses = 64u << 10;

// In ring order.
std::vector<std::string> IndexesOfTables(const peer::BackupManifest& manifest) {
  std::multimap<uint32_t, std::string> by_partition;
  for (const peer::BackedUpPart& part : manifest.parts()) {
    if (part.consistent_type() == kTablesType && !part.index().empty())
      by_partition.emplace(part.partition(), part.index());
  }
  std::vector<std::string> names;
  for (auto& [partition, name] : by_partition) names.push_back(std::move(name));
  return names;
}

}  // namespace

ExportAttempt::ExportAttempt(LocalShard* shard, BackupStoragePtr log, BackupStoragePtr destination, TableExport* state,
                             BackupProgressPtr progress)
    : shard_(shard),
      log_(std::move(log)),
      state_(state),
      place_(state->place.value_or(PlaceOfExport())),
      progress_(std::move(progress)),
      throttle_(&shard->env, &shard->background_admission, Urgency::kAwaited, shard->config->backup_bytes_per_second),
      files_(std::move(destination), state, buffer_bytes_) {}

Async<Status> ExportAttempt::Run() {
  const Result<Headroom::Reservation> memory = co_await shard_->memory.AwaitHeadroom(
      Headroom::Rank::kScans, kBuffersPerExport * buffer_bytes_, shard_->Now() + std::chrono::minutes(1));
  if (!memory) co_return Fail(memory.error());
  if (Status begun = co_await files_.Begin(); !begun) co_return begun;
  if (Status read = co_await ReadManifest(); !read) co_return read;
  if (Status sorted = co_await SortChanges(); !sorted) co_return sorted;
  for (std::string& index : IndexesOfTables(manifest_)) {
    if (!next_change_ && state_->order.is_incremental()) break;
    if (Status joined = co_await JoinWithIndex(std::move(index)); !joined) co_return joined;
  }
  while (next_change_) {
    if (const Result<uint64_t> filled = co_await FillWindow(UINT64_MAX); !filled) co_return Fail(filled.error());
    if (Status written = co_await WriteWindow(); !written) co_return written;
  }
  if (Status wanted = co_await Pause(0); !wanted) co_return wanted;
  state_->ended_us = shard_->CorrectedWallTime();
  co_return co_await files_.Finish();
}

bool ExportAttempt::IsOfTable(const peer::BackupRecord& record) const {
  return table::KindOf(record.bucket()) == table::BucketKind::kItems &&
         table::IdOf(record.bucket()) == state_->order.table_id;
}

Async<Status> ExportAttempt::Pause(size_t bytes) {
  if (progress_->cancelled) co_return Fail(Errc::kUnavailable, "cancelled");
  const Result<size_t> written = co_await files_.Flush();
  if (!written) co_return Fail(written.error());
  co_await throttle_.Spend(std::max(bytes, *written));
  co_await shard_->env.scope->Yield();
  co_return Status{};
}

// ---- Changes

Async<Status> ExportAttempt::ReadManifest() {
  PlaceInLog cut{log_, {}, state_->order.time_us, place_.stamp};
  if (!cut.base.ParseFromString(place_.base)) co_return Fail(Errc::kCorrupt, "the record of the export is damaged");
  auto manifest = co_await ReadBackupFile<peer::BackupManifest>(log_, ManifestOf(cut.base.id()));
  if (!manifest) co_return Fail(std::move(manifest.error()));
  manifest_ = *std::move(manifest);
  if (!HasAllItems(manifest_)) co_return Fail(Errc::kCorrupt, "the base of the log lacks items that were damaged");
  co_return co_await ExtendCut(shard_, std::move(cut), &manifest_);
}

Async<Status> ExportAttempt::SortChanges() {
  const std::string folder = fmt::format("{}/{:016x}", FolderOfRuns(state_->id), shard_->env.random->Secret());
  changes_.emplace(SortedChanges::Options{log_, folder, manifest_.ring_seed(), place_.from_stamp, buffer_bytes_},
                   &throttle_);
  for (const peer::ChangesFile& file : manifest_.cut().files()) {
    if (file.lowest() > place_.stamp || std::ranges::count(file.tables(), state_->order.table_id) == 0) continue;
    if (Status sorted = co_await SortChangesOf(file); !sorted) co_return sorted;
  }
  if (Status finished = co_await changes_->Finish(); !finished) co_return finished;
  co_return (co_await changes_->Next()).map([this](std::optional<SortedChange> first) {
    next_change_ = std::move(first);
  });
}

Async<Status> ExportAttempt::SortChangesOf(peer::ChangesFile file) {
  ChangesInFile stored;
  if (Status read = co_await stored.Read(log_, file.name(), file.bytes()); !read) co_return read;
  for (size_t number = 0; number < stored.blocks(); ++number) {
    Result<peer::BackupRecords> block = stored.Block(number);
    if (!block) co_return Fail(std::move(block.error()));
    const size_t bytes = block->ByteSizeLong();
    for (peer::BackupRecord& change : *block->mutable_records()) {
      const bool is_in_cut = change.stamp() >= file.lowest() && change.stamp() <= place_.stamp;
      if (is_in_cut && IsOfTable(change)) changes_->Add(std::move(change));
    }
    if (Status spilled = co_await changes_->SpillIfFull(); !spilled) co_return spilled;
    if (Status wanted = co_await Pause(bytes); !wanted) co_return wanted;
  }
  co_return Status{};
}

Async<Result<uint64_t>> ExportAttempt::FillWindow(uint64_t through) {
  size_t bytes = 0;
  while (next_change_ && next_change_->order.position <= through) {
    bytes += next_change_->bytes();
    if (bytes >= buffer_bytes_) through = next_change_->order.position;
    auto& [order, record] = *next_change_;
    Images& images = window_[{order.position, std::move(order.key)}];
    (order.is_in_window ? images.after : images.before) = std::move(*record.mutable_object());
    images.stamp = std::max(images.stamp, record.stamp());
    Result<std::optional<SortedChange>> next = co_await changes_->Next();
    if (!next) co_return Fail(std::move(next.error()));
    next_change_ = *std::move(next);
  }
  co_return through;
}

bool ExportAttempt::IsInWindow(uint64_t position) const {
  const auto found = window_.lower_bound({position, ""});
  return found != window_.end() && found->first.first == position;
}

// ---- The base

Async<Status> ExportAttempt::JoinWithIndex(std::string name) {
  const Result<peer::BackupIndex> index = co_await ReadBackupFile<peer::BackupIndex>(log_, name);
  if (!index) co_return Fail(index.error());
  if (const auto fits = EntriesByBlock(*index); !fits)
    co_return Fail(Errc::kCorrupt, name + ": " + fits.error().message);
  for (int entry = 0; entry < index->positions_size();) {
    const Result<uint64_t> through = co_await FillWindow(*index->positions().rbegin());
    if (!through) co_return Fail(through.error());
    std::vector<std::vector<uint32_t>> entries(static_cast<size_t>(index->blocks_size()));
    for (; entry < index->positions_size() && index->positions(entry) <= *through; ++entry) {
      if (!state_->order.is_incremental() || IsInWindow(index->positions(entry)))
        entries[index->block_of(entry)].push_back(static_cast<uint32_t>(entry));
    }
    if (Status joined = co_await JoinWithBlocks(&*index, &entries); !joined) co_return joined;
    if (Status written = co_await WriteWindow(); !written) co_return written;
  }
  co_return Status{};
}

Async<Status> ExportAttempt::JoinWithBlocks(const peer::BackupIndex* index,
                                            const std::vector<std::vector<uint32_t>>* entries) {
  for (int block = 0; block < index->blocks_size();) {
    if (entries->at(static_cast<size_t>(block)).empty()) {
      ++block;
      continue;
    }
    const BlockRange range = RangeFrom(*index, *entries, block);
    const std::string& pack = index->packs(static_cast<int>(index->blocks(block).pack())).name();
    const Result<Bytes> stored = co_await log_->Get(pack, index->blocks(block).offset(), range.bytes);
    if (!stored) co_return Fail(stored.error().code, pack + ": " + stored.error().message);
    for (; block < range.end; ++block) {
      const std::vector<uint32_t>& wanted = entries->at(static_cast<size_t>(block));
      const auto records = RecordsInRange(*stored, *index, range, block, wanted);
      if (!records) co_return Fail(records.error().code, pack + ": " + records.error().message);
      for (size_t i = 0; i < wanted.size(); ++i) {
        Status joined = JoinWithRecord(index->positions(static_cast<int>(wanted[i])), (*records)[i]);
        if (!joined) co_return joined;
      }
      if (Status goes_on = co_await Pause(index->blocks(block).records_bytes()); !goes_on) co_return goes_on;
    }
  }
  co_return Status{};
}

// Writes the item at once, since all its changes are in the window.
Status ExportAttempt::JoinWithRecord(uint64_t position, const peer::BackupRecord& record) {
  if (!IsOfTable(record)) return {};
  const Result<Bytes> value = table::ValueOfObject(record.object());
  const Result<table::StoredItem> stored = value.and_then(table::DecodeStoredItem);
  if (!stored) return Fail(stored.error());
  auto changed = window_.extract({position, record.key()});
  Write(changed ? std::move(changed.mapped()) : Images(), stored->item);
  return {};
}

void ExportAttempt::Write(const Images& images, std::string_view of_base) {
  const std::string_view before = images.before ? std::string_view(*images.before) : of_base;
  if (!state_->order.is_incremental()) {
    const std::string_view item = images.after ? std::string_view(*images.after) : before;
    if (!item.empty()) files_.AddItem(item);
  } else if (images.after && !(before.empty() && images.after->empty())) {
    files_.AddChange(before, *images.after, images.stamp);
  }
}

// The base lacks the items that are left.
Async<Status> ExportAttempt::WriteWindow() {
  size_t bytes = 0;
  while (!window_.empty()) {
    const auto changed = window_.extract(window_.begin());
    const Images& images = changed.mapped();
    Write(images, /*of_base=*/{});
    bytes += (images.before ? images.before->size() : 0) + (images.after ? images.after->size() : 0);
    if (bytes < kBytesBetweenPauses && !window_.empty()) continue;
    if (Status wanted = co_await Pause(std::exchange(bytes, 0)); !wanted) co_return wanted;
  }
  co_return Status{};
}

}  // namespace dynamo
