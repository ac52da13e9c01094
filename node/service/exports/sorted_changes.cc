#include "node/service/exports/sorted_changes.h"

#include "node/core/version/object_key.h"

namespace dynamo {

ChangeOrder SortedChanges::OrderOf(const peer::BackupRecord& change) const {
  const Hash128 position = PositionOf({change.type(), change.bucket(), change.key()}, options_.ring_seed);
  return {position.high, change.key(), change.stamp() > options_.window_after};
}

void SortedChanges::Add(peer::BackupRecord change) {
  const auto [kept, is_new] = buffer_.try_emplace(OrderOf(change));
  if (change.stamp() <= kept->second.stamp()) return;
  if (is_new) buffered_bytes_ += 2 * sizeof(SortedChange) + 2 * change.key().size();
  buffered_bytes_ += change.object().size();
  buffered_bytes_ -= kept->second.object().size();
  kept->second = std::move(change);
}

SortedChanges::Run SortedChanges::TakeBuffer() {
  Run run;
  while (!buffer_.empty()) {
    auto first = buffer_.extract(buffer_.begin());
    run.loaded.push_back({std::move(first.key()), std::move(first.mapped())});
  }
  buffered_bytes_ = 0;
  return run;
}

Async<Status> SortedChanges::SpillIfFull() {
  if (buffered_bytes_ < options_.buffer_bytes) co_return Status{};
  runs_.push_back(TakeBuffer());
  Status stored = co_await MergeLast(1);
  const auto has_equal_runs = [this] {
    return runs_.size() >= kRunsMergedAtOnce && runs_[runs_.size() - kRunsMergedAtOnce].merges == runs_.back().merges;
  };
  while (stored && has_equal_runs()) stored = co_await MergeLast(kRunsMergedAtOnce);
  co_return stored;
}

Async<Status> SortedChanges::Finish() {
  runs_.push_back(TakeBuffer());
  while (runs_.size() > kRunsMergedAtOnce) {
    if (Status merged = co_await MergeLast(kRunsMergedAtOnce); !merged) co_return merged;
  }
  co_return Status{};
}

Async<Status> SortedChanges::LoadBlock(Run* run) {
  const StoredBlock block = run->blocks.front();
  run->blocks.pop_front();
  const std::string name = NameOf(block.file);
  const Result<Bytes> stored = co_await options_.storage->Get(name, block.offset, block.bytes);
  peer::BackupRecords records;
  const Status read = stored.and_then([&records](const Bytes& bytes) { return DecodeBackupBlock(bytes, &records); });
  // Another maker may have deleted the file. The next attempt writes it again.
  if (!read) co_return Fail(Errc::kUnavailable, name + ": " + read.error().message);
  for (peer::BackupRecord& record : *records.mutable_records()) {
    ChangeOrder order = OrderOf(record);
    run->loaded.push_back({std::move(order), std::move(record)});
  }
  co_await throttle_->Spend(block.bytes);
  co_return Status{};
}

Async<Result<std::optional<SortedChange>>> SortedChanges::TakeLowest(std::vector<Run>* runs) {
  const SortedChange* lowest = nullptr;
  for (Run& run : *runs) {
    if (run.loaded.empty() && !run.blocks.empty()) {
      if (Status read = co_await LoadBlock(&run); !read) co_return Fail(std::move(read.error()));
    }
    if (!run.loaded.empty() && (lowest == nullptr || run.loaded.front().order < lowest->order))
      lowest = &run.loaded.front();
  }
  if (lowest == nullptr) co_return std::nullopt;
  SortedChange last{lowest->order, {}};
  for (Run& run : *runs) {
    if (run.loaded.empty() || run.loaded.front().order != last.order) continue;
    peer::BackupRecord& record = run.loaded.front().record;
    if (record.stamp() > last.record.stamp()) last.record = std::move(record);
    run.loaded.pop_front();
  }
  co_return last;
}

Async<Status> SortedChanges::MergeLast(size_t count) {
  const auto first = runs_.end() - static_cast<ptrdiff_t>(count);
  std::vector<Run> sources(std::make_move_iterator(first), std::make_move_iterator(runs_.end()));
  runs_.erase(first, runs_.end());
  Run merged{.loaded = {}, .merges = sources.front().merges + 1};
  peer::BackupRecords block;
  size_t block_bytes = 0;
  Bytes file;
  for (bool more = true; more;) {
    Result<std::optional<SortedChange>> next = co_await TakeLowest(&sources);
    if (!next) co_return Fail(std::move(next.error()));
    more = next->has_value();
    if (more) {
      block_bytes += (*next)->bytes();
      *block.add_records() = std::move((*next)->record);
    }
    // One block of each run is in memory while they are merged.
    if (block_bytes >= options_.buffer_bytes / kRunsMergedAtOnce || (!more && block_bytes > 0)) {
      const Bytes stored = EncodeBackupBlock(std::exchange(block, {}));
      merged.blocks.push_back({files_, static_cast<uint32_t>(file.size()), static_cast<uint32_t>(stored.size())});
      file += stored;
      co_await throttle_->Spend(std::exchange(block_bytes, 0));
    }
    if (file.size() >= options_.buffer_bytes || (!more && !file.empty())) {
      if (Status put = co_await options_.storage->Put(NameOf(files_++), std::exchange(file, {})); !put) co_return put;
    }
  }
  runs_.push_back(std::move(merged));
  co_return Status{};
}

}  // namespace dynamo
