#include "node/service/backup/changes_copier.h"

#include <fmt/format.h>

#include <deque>
#include <set>

#include "node/core/table/seals.h"
#include "node/env/async/task_group.h"
#include "node/service/backup/stored_backups.h"

namespace dynamo {
namespace {

constexpr size_t kFeedPagesAtOnce = 16;
// A page waits for a step, which may write a megabyte. So the pages of few partitions are large.
constexpr size_t kFeedBytesAtOnce = kFeedPagesAtOnce * table::kSmallPageBytes;
constexpr size_t kChangesFileBytes = 4u << 20;  // Compressed.

// Collects changes in blocks, and the blocks in one file after another.
class ChangesWriter {
 public:
  ChangesWriter(BackupStoragePtr storage, std::string name) : storage_(std::move(storage)), name_(std::move(name)) {}

  void Add(table::Logged logged, Bytes value) {
    file_.set_lowest(tables_.empty() ? logged.stamp : std::min(file_.lowest(), logged.stamp));
    file_.set_highest(std::max(file_.highest(), logged.stamp));
    tables_.insert(table::KindOf(logged.bucket) == table::BucketKind::kItems ? table::IdOf(logged.bucket) : 0);
    peer::BackupRecord& record = *block_.add_records();
    record.set_type(kTablesType);
    record.set_bucket(std::move(logged.bucket));
    record.set_key(std::move(logged.key));
    record.set_object(std::move(value));
    record.set_stamp(logged.stamp);
    block_bytes_ += record.ByteSizeLong();
    if (block_bytes_ >= BackupSizes().block_bytes) EndBlock();
  }
  bool is_full() const { return content_.size() >= kChangesFileBytes; }

  // Stores the file unless it is empty, and lists it in `copied`, which outlives the call.
  Async<Status> EndFile(peer::ChangesCopied* copied) {
    EndBlock();
    if (content_.empty()) co_return Status{};
    peer::ChangesFile& file = *copied->add_files() = std::exchange(file_, {});
    file.set_name(fmt::format("{}-{}", name_, copied->files_size()));
    file.set_bytes(content_.size());
    for (const uint64_t table : std::exchange(tables_, {})) file.add_tables(table);
    co_return co_await storage_->Put(file.name(), std::exchange(content_, {}));
  }

 private:
  void EndBlock() {
    if (block_bytes_ == 0) return;
    block_bytes_ = 0;
    content_ += EncodeBackupBlock(std::exchange(block_, {}));
  }

  BackupStoragePtr storage_;
  std::string name_;
  peer::BackupRecords block_;
  size_t block_bytes_ = 0;
  Bytes content_;
  peer::ChangesFile file_;
  std::set<uint64_t> tables_;
};

// Reads one segment page by page.
class SegmentReader {
 public:
  SegmentReader(const table::Layout& layout, uint64_t reader, const peer::FeedSegment& wanted)
      : reader_(reader), wanted_(wanted), copied_(wanted), logged_bytes_(wanted.logged_bytes()) {
    left_ = {.bucket = layout.Bucket(table::BucketKind::kFeeds)};
    left_.KeepAfter(table::EndOfVersion(layout, wanted.partition(), wanted.after()));
    left_.KeepThrough(table::EndOfVersion(layout, wanted.partition(), wanted.through()));
    copied_.set_through(wanted.after());
    copied_.clear_closed();
  }

  table::Range NextPage(size_t bytes_max) const {
    table::Range page = left_;
    page.bytes_max = std::min(page.bytes_max, bytes_max);
    return page;
  }
  // Ends with the last version of which all entries were read.
  const peer::FeedSegment& copied() const { return copied_; }
  bool is_done() const { return copied_.through() == wanted_.through(); }

  Status AddPage(table::FenceAndPage read, ChangesWriter* writer) {
    // Rule R7.
    const Bytes cursor = read.fence.CursorOf(reader_);
    if (cursor.empty() || cursor >= left_.begin || table::IsAcrossLoss(wanted_.after(), read.page.next_version))
      return Fail(Errc::kUnavailable, "the feed no longer has the changes of this round");
    for (const table::Record& record : read.page.records) {
      Result<table::FeedEntry> entry = table::Decode<table::FeedEntry>(record.value);
      if (!entry) return Fail(std::move(entry.error()));
      if (!entry->logged) continue;
      if (const uint64_t before = table::VersionOfEntry(record.key) - 1; before > copied_.through()) EndAt(before);
      logged_bytes_ += record.value.size();
      writer->Add(*std::move(entry->logged), std::move(entry->item));
    }
    if (read.page.through) {
      left_.KeepAfter(*read.page.through);
      if (!left_.empty()) return {};
    }
    EndAt(wanted_.through());
    copied_.set_closed(wanted_.closed());
    return {};
  }

 private:
  void EndAt(uint64_t version) {
    copied_.set_through(version);
    copied_.set_logged_bytes(logged_bytes_);
  }

  uint64_t reader_;
  peer::FeedSegment wanted_, copied_;
  uint64_t logged_bytes_;
  table::Range left_;
};

std::vector<PartitionId> PartitionsOf(const std::deque<SegmentReader*>& segments) {
  std::vector<PartitionId> partitions;
  partitions.reserve(segments.size());
  for (const SegmentReader* segment : segments) partitions.push_back(segment->copied().partition());
  return partitions;
}

}  // namespace

Async<Result<peer::ChangesCopied>> ChangesCopier::Copy(peer::CopyChanges request) {
  LocalShard& shard = *calls_->shard();
  if (Status serving = shard.CheckServing(); !serving) co_return Fail(std::move(serving.error()));
  const TimePoint began = shard.Now(), until = began + kCopiesFor;
  const Result<BackupStoragePtr> storage = shard.env.backups->Open(request.url());
  if (!storage) co_return Fail(storage.error());
  if (Status same = co_await CheckSameFolder(*storage, request.proof()); !same) co_return Fail(std::move(same.error()));
  // A file that grows, and the pages.
  const Result<Headroom::Reservation> memory =
      co_await shard.memory.AwaitHeadroom(Headroom::Rank::kRequests, 2 * kChangesFileBytes, until);
  if (!memory) co_return Fail(memory.error());

  std::vector<SegmentReader> segments;
  for (const peer::FeedSegment& segment : request.segments()) {
    if (segment.partition() < calls_->layout().partitions() && segment.after() < segment.through())
      segments.emplace_back(calls_->layout(), request.reader(), segment);
  }
  std::deque<SegmentReader*> waiting;
  for (SegmentReader& segment : segments) waiting.push_back(&segment);
  peer::ChangesCopied copied;
  ChangesWriter writer(*storage, request.name());
  do {
    std::vector<Async<Result<table::FenceAndPage>>> reads;
    const size_t pages = std::min(kFeedPagesAtOnce, waiting.size());
    while (reads.size() < pages)
      reads.push_back(calls_->ReadWithFence(waiting[reads.size()]->NextPage(kFeedBytesAtOnce / pages)));
    uint64_t bytes = 0;
    for (Result<table::FenceAndPage>& page : co_await AwaitAll(shard.env.scope, std::move(reads))) {
      SegmentReader* const segment = waiting.front();
      waiting.pop_front();
      if (page) bytes += table::BytesOfValues(page->page.records);
      const Status added = page ? segment->AddPage(*std::move(page), &writer) : Fail(page.error());
      if (!added) {
        copied.set_error(fmt::format("partition {}: {}", segment->copied().partition(), added.error().message));
      } else if (!segment->is_done()) {
        waiting.push_back(segment);
      }
    }
    calls_->OnLogProgress(bytes, PartitionsOf(waiting), shard.Now() - began);
    if (shard.Now() >= until) waiting.clear();
    if (!writer.is_full() && !waiting.empty()) continue;
    if (Status put = co_await writer.EndFile(&copied); !put) co_return Fail(std::move(put.error()));
  } while (!waiting.empty());
  calls_->OnLogCopied(shard.Now() - began);
  for (const SegmentReader& segment : segments) {
    if (segment.copied().through() > segment.copied().after()) *copied.add_segments() = segment.copied();
  }
  co_return copied;
}

}  // namespace dynamo
