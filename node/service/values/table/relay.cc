#include "node/service/values/table/relay.h"

#include <map>

namespace dynamo::table {
namespace {

// So many delivered entries are deleted at once, and fewer within so many seconds.
constexpr size_t kEntriesDeletedAtOnce = 64, kSecondsBetweenDeletions = 5;
// Of the index entries of one batch, unless a single entry of the feed has more.
constexpr size_t kDeliveredBytesMax = 2u << 20;

}  // namespace

void Relay::DeleteSoon() {
  deletion_due_ = to_delete_ > 0;
  if (deletion_due_) job_.Wake();
}

void Relay::Review() {
  job_.Review();
  if (++reviews_ % kSecondsBetweenDeletions == 0) DeleteSoon();
  if (!job_.running()) oldest_us_ = 0;
}

Duration Relay::delay() const {
  if (oldest_us_ == 0) return Duration(0);
  return Duration(std::max(calls_->shard()->CorrectedWallTime(), oldest_us_) - oldest_us_);
}

Range Relay::FeedAfter(const Bytes& key) const {
  Range feed = Range{calls_->layout().Bucket(BucketKind::kFeeds)}.Within(partition_);
  feed.KeepAfter(key);
  if (!has_backlog_) feed.bytes_max = kSmallPageBytes;
  return feed;
}

Async<Result<Duration>> Relay::Turn() {
  const Range feed = FeedAfter(delivered_);
  Result<ValueRoom::Share> room = co_await calls_->shard()->memory.background.Await(
      std::max(feed.bytes_max, std::exchange(room_wanted_, 0)), calls_->shard()->Now() + kDelayMax);
  if (!room) co_return Fail(room.error());
  const Result<Records> page = co_await calls_->ReadRecords(feed, kNoDeadline);
  if (!page) co_return Fail(page.error());
  for (std::span<const Record> left = page->records; !left.empty();) {
    oldest_us_ = left.front().written_us;
    const Result<size_t> count = co_await DeliverSome(left, &*room);
    if (!count) co_return Fail(count.error());
    if (*count == 0) co_return Job::kNoPause;
    delivered_ = left[*count - 1].key;
    to_delete_ += *count;
    left = left.subspan(*count);
  }
  if (!page->through) oldest_us_ = 0;
  if (std::exchange(deletion_due_, false) || to_delete_ >= kEntriesDeletedAtOnce) {
    if (Status deleted = co_await DeleteDelivered(); !deleted) co_return Fail(std::move(deleted.error()));
  }
  has_backlog_ = page->through.has_value();
  co_return has_backlog_ ? Job::kNoPause : Job::kUntilWoken;
}

Async<Result<size_t>> Relay::DeliverSome(std::span<const Record> records, ValueRoom::Share* room) {
  std::map<PartitionId, Deliver> targets;
  size_t count = 0;
  for (size_t bytes = 0; count < records.size(); ++count) {
    const Record& record = records[count];
    Result<FeedEntry> entry = Decode<FeedEntry>(record.value);
    if (!entry) co_return Fail(std::move(entry.error()));
    for (const IndexChange& change : entry->changes)
      bytes += (change.record.empty() ? entry->item : change.record).size();
    if (count > 0 && bytes > kDeliveredBytesMax) break;
    if (!room->Grow(bytes)) {
      if (count == 0) room_wanted_ = bytes;
      break;
    }
    for (IndexChange& change : entry->changes) {
      std::vector<FeedEntry>& entries = targets[PartitionIn(change.bucket, change.key)].entries;
      if (entries.empty() || entries.back().key != record.key) entries.push_back({{}, {}, record.key});
      if (!change.deletes && change.record.empty()) entries.back().item = entry->item;
      entries.back().changes.push_back(std::move(change));
    }
  }
  std::vector<consistent::Call> calls;
  for (const auto& [target, deliver] : std::exchange(targets, {}))
    calls.push_back(CallOn({calls_->layout().Mark(target, partition_)}, deliver));
  const Status delivered = co_await calls_->RunAll(std::move(calls));
  if (!delivered) co_return Fail(delivered.error());
  co_return count;
}

Async<Status> Relay::DeleteDelivered() {
  if (deleted_ == delivered_) co_return Status{};
  Range range = FeedAfter(deleted_);
  range.KeepThrough(delivered_);
  const Purge purge{range.bucket};
  if (Status swept = co_await calls_->SweepRange(CallOnRange(std::move(range), purge)); !swept) co_return swept;
  deleted_ = delivered_;
  to_delete_ = 0;
  co_return Status{};
}

}  // namespace dynamo::table
