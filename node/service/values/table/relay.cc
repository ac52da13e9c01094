#include "node/service/values/table/relay.h"

#include "node/core/table/deliveries.h"

namespace dynamo::table {
namespace {

// So many delivered entries are deleted at once, and fewer within so many seconds.
constexpr size_t kEntriesDeletedAtOnce = 64, kSecondsBetweenDeletions = 5;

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
  for (FeedPlace next; next.record < page->records.size();) {
    oldest_us_ = page->records[next.record].written_us;
    Result<Deliveries> batch = NextDeliveries(page->records, next, Deliveries::kBytesMax);
    if (batch && !room->Grow(batch->bytes)) batch = NextDeliveries(page->records, next, room->bytes());
    if (!batch) co_return Fail(batch.error());
    if (!room->Grow(batch->bytes)) {
      room_wanted_ = batch->bytes;
      co_return Job::kNoPause;
    }
    const Status delivered = co_await calls_->RunAll(CallsOf(std::move(batch->of_targets)));
    if (!delivered) co_return Fail(delivered.error());
    to_delete_ += batch->next.record - next.record;
    next = batch->next;
    if (next.record > 0) delivered_ = page->records[next.record - 1].key;
  }
  if (!page->through) oldest_us_ = 0;
  if (std::exchange(deletion_due_, false) || to_delete_ >= kEntriesDeletedAtOnce) {
    if (Status deleted = co_await DeleteDelivered(); !deleted) co_return Fail(std::move(deleted.error()));
  }
  has_backlog_ = page->through.has_value();
  co_return has_backlog_ ? Job::kNoPause : Job::kUntilWoken;
}

std::vector<consistent::Call> Relay::CallsOf(std::map<PartitionId, Deliver> of_targets) const {
  std::vector<consistent::Call> calls;
  for (auto& [target, deliver] : of_targets)
    calls.push_back(CallOn({calls_->layout().Mark(target, partition_)}, std::exchange(deliver, {})));
  return calls;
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
