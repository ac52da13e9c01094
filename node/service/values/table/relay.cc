#include "node/service/values/table/relay.h"

namespace dynamo::table {
namespace {

// The cursor is stored after so many entries, and after fewer within so many seconds.
constexpr size_t kEntriesBetweenCursors = 64, kSecondsBetweenCursors = 5;
constexpr Duration kParkedAfter = std::chrono::seconds(2);
// A relay whose entries take longer counts as behind, although one page holds them all.
constexpr Duration kBehindAfter = std::chrono::milliseconds(300);
constexpr size_t kAllTailBytesMax = 1u << 20;

bool IsOnlyForTheLog(std::string_view encoded) {
  const Result<FeedEntry> entry = Decode<FeedEntry>(encoded);
  return entry && entry->changes.empty();
}

}  // namespace

void Relay::OnStepDecided(std::string_view writes) {
  if (!std::exchange(has_appended_, false)) return;
  job_.Wake();
  if (!tail_has_gap_ && AddToTail(writes)) return;
  TakeTail();
  tail_has_gap_ = true;
}

bool Relay::AddToTail(std::string_view writes) {
  Result<std::vector<consistent::ListedObject>> objects = consistent::ReadObjects(writes);
  if (!objects) return false;
  for (consistent::ListedObject& listed : *objects) {
    // The relay of a former leader may park changes.
    if (KindOf(listed.name.bucket) == BucketKind::kParked) return false;
    if (KindOf(listed.name.bucket) != BucketKind::kFeeds || !listed.header.has_value) continue;
    Result<Object> entry = DecodeObject(listed.object);
    if (!entry) return false;
    Sibling& value = entry->siblings.front();
    // An entry for the log alone only moves the cursor. Kept whole, those of a busy table would crowd out all others.
    if (IsOnlyForTheLog(value.content.value)) Encode(FeedEntry()).swap(value.content.value);
    const size_t bytes = sizeof(Record) + listed.name.key.size() + value.content.value.size();
    if (tail_bytes_ + bytes > kSmallPageBytes || *all_tail_bytes_ + bytes > kAllTailBytesMax) return false;
    tail_.push_back(
        {std::move(listed.name.key), std::move(value.content.value), entry->timestamp, value.last_modified_us});
    tail_bytes_ += bytes;
    *all_tail_bytes_ += bytes;
  }
  return true;
}

std::vector<Record> Relay::TakeTail() {
  *all_tail_bytes_ -= std::exchange(tail_bytes_, 0);
  return std::exchange(tail_, {});
}

void Relay::StoreCursorSoon() {
  store_due_ = unstored_ > 0;
  if (store_due_) job_.Wake();
}

void Relay::Review() {
  job_.Review();
  bytes_of_last_second_ = std::exchange(bytes_of_this_second_, 0);
  if (++reviews_ % kSecondsBetweenCursors == 0) StoreCursorSoon();
  if (!job_.running()) oldest_us_ = 0;
  if (!job_.running() && !calls_->TermLed(partition_)) {
    parked_.clear();
    TakeTail();
  }
  const TimePoint now = calls_->shard()->Now();
  const auto is_due = [&](const auto& target) {
    return now >= target.second.try_at && calls_->HasMajority(target.first);
  };
  if (std::ranges::any_of(parked_, is_due)) job_.Wake();
}

Duration Relay::AgeOf(WallMicros written_us) const {
  return Duration(written_us == 0 ? 0 : std::max(calls_->shard()->CorrectedWallTime(), written_us) - written_us);
}

Duration Relay::delay() const {
  Duration longest = cursor_delay();
  for (const auto& [target, parked] : parked_) longest = std::max(longest, AgeOf(parked.since_us));
  return longest;
}

Range Relay::FeedAfter(const Bytes& key) const {
  Range feed = Range{calls_->layout().Bucket(BucketKind::kFeeds)}.Within(partition_);
  feed.KeepAfter(key);
  if (!has_backlog_) feed.bytes_max = kSmallPageBytes;
  return feed;
}

void Relay::Adopt(const Fence& fence) {
  delivered_ = std::max(delivered_, fence.CursorOf(FeedCursor::kRelay));
  std::erase_if(parked_, [&fence](const auto& target) { return fence.Parked(target.first) == nullptr; });
  for (const ParkedTarget& target : fence.parked) parked_[target.target].since_us = target.parked_us;
}

Async<Result<Records>> Relay::ReadFeed(Range feed) {
  Result<FenceAndPage> read = co_await calls_->ReadWithFence(feed);
  if (!read) co_return Fail(std::move(read.error()));
  Adopt(read->fence);
  co_return std::move(read->page);
}

Async<Result<Duration>> Relay::Turn() {
  const Range feed = FeedAfter(delivered_);
  // Most relays of a shard may be waiting for lazy deliveries, so each takes room only for what it expects.
  const bool expects_tail =
      followed_term_ && followed_term_ == calls_->TermLed(partition_) && !tail_has_gap_ && parked_.empty();
  const size_t bytes = std::max(expects_tail ? tail_bytes_ : feed.bytes_max, std::exchange(room_wanted_, 0));
  Result<MemoryQuota::Share> room =
      co_await calls_->shard()->memory.background.Await(bytes, calls_->shard()->Now() + kDelayMax);
  if (!room) co_return Fail(room.error());
  // A turn that ends early leaves no followed term, so the next one reads.
  const std::optional<Ballot> term = calls_->TermLed(partition_);
  const bool is_same_term = std::exchange(followed_term_, std::nullopt) == term && term;
  const bool tail_is_whole = !std::exchange(tail_has_gap_, false);
  Result<Records> page = Records{TakeTail(), std::nullopt};
  if (!is_same_term || !tail_is_whole || !parked_.empty()) {
    page->records.clear();
    page = co_await ReadFeed(feed);
    if (!page) co_return Fail(std::move(page.error()));
  }
  std::vector<Record>& records = page->records;
  std::erase_if(records, [this](const Record& record) { return record.key <= delivered_; });
  bytes_of_this_second_ += BytesOfValues(records);
  for (FeedPlace next; next.record < records.size();) {
    oldest_us_ = records[next.record].written_us;
    Result<Deliveries> batch = NextDeliveries(records, next, Deliveries::kBytesMax);
    if (batch && !room->Grow(batch->bytes)) batch = NextDeliveries(records, next, room->bytes());
    if (!batch) co_return Fail(batch.error());
    if (!room->Grow(batch->bytes)) {
      room_wanted_ = batch->bytes;
      co_return Job::kNoPause;
    }
    Bytes through = batch->next.record > 0 ? records[batch->next.record - 1].key : delivered_;
    const Status delivered = co_await DeliverOrPark(std::move(batch->of_targets), through);
    if (!delivered) co_return Fail(delivered.error());
    unstored_ += batch->next.record - next.record;
    next = batch->next;
    delivered_ = std::move(through);
  }
  has_backlog_ = page->through.has_value();
  ReportPace(records);
  records.clear();
  if (!has_backlog_) oldest_us_ = 0;
  if (std::exchange(store_due_, false) || unstored_ >= kEntriesBetweenCursors) {
    if (Status stored = co_await StoreCursor(); !stored) co_return Fail(std::move(stored.error()));
  }
  if (!parked_.empty()) co_await DrainQueues();
  if (!has_backlog_) followed_term_ = term;
  co_return has_backlog_ ? Job::kNoPause : Job::kUntilWoken;
}

bool Relay::MayBeLazy() const {
  constexpr size_t kBytesPerSecondMax = 128u << 10;
  return !has_backlog_ && std::max(bytes_of_this_second_, bytes_of_last_second_) <= kBytesPerSecondMax;
}

void Relay::ReportPace(const std::vector<Record>& passed) {
  const bool is_late = !passed.empty() && AgeOf(passed.front().written_us) > kBehindAfter;
  if (!has_backlog_ && !is_late) return calls_->consumers().OnRelayCaughtUp(partition_);
  calls_->consumers().Relay(partition_).OnBehind(BytesOfValues(passed), calls_->shard()->Now());
}

Async<Status> Relay::DeliverOrPark(std::map<uint32_t, Deliver> of_targets, Bytes through) {
  Advance advance{{FeedCursor::kRelay, std::move(through)}};
  std::vector<consistent::Call> calls;
  std::vector<PartitionId> asked;
  for (auto& [target, deliver] : of_targets) {
    if (parked_.contains(target) || !calls_->HasMajority(target)) {
      advance.parkings.push_back({target, std::move(deliver)});
    } else {
      calls.push_back(CallOn({calls_->layout().Mark(target, partition_)}, deliver));
      calls.back().is_lazy = MayBeLazy();
      asked.push_back(target);
    }
  }
  const std::vector<consistent::Reply> replies = co_await calls_->DeliverEach(std::move(calls), kParkedAfter);
  for (size_t i = 0; i < replies.size(); ++i) {
    if (!replies[i]) advance.parkings.push_back({asked[i], std::move(of_targets[asked[i]])});
  }
  if (advance.parkings.empty()) co_return Status{};
  // Rule F2: nothing more is delivered unless this step is decided.
  const consistent::Reply parked = co_await calls_->Run(CallOn({calls_->layout().Fence(partition_)}, advance));
  if (!parked) co_return Fail(parked.error());
  for (const Parking& parking : advance.parkings)
    parked_.try_emplace(parking.target, Parked{calls_->shard()->CorrectedWallTime()});
  co_return Status{};
}

Async<Status> Relay::StoreCursor() {
  const Advance advance{{FeedCursor::kRelay, delivered_}};
  const consistent::Reply stored = co_await calls_->Run(CallOn({calls_->layout().Fence(partition_)}, advance));
  if (!stored) co_return Fail(stored.error());
  unstored_ = 0;
  co_return Status{};
}

// ---- Queues

Async<> Relay::DrainQueues() {
  // More than the feed can add to a queue in one turn.
  constexpr int kPagesPerTurn = 16;
  LocalShard* const shard = calls_->shard();
  std::vector<PartitionId> due;
  for (const auto& [target, parked] : parked_) {
    if (shard->Now() >= parked.try_at && calls_->HasMajority(target)) due.push_back(target);
  }
  for (const PartitionId target : due) {
    Result<bool> emptied = false;
    for (int pages = 0; pages < kPagesPerTurn && emptied == false; ++pages) emptied = co_await DrainPage(target);
    // The next turn reads which targets are still parked.
    job_.Wake();
    if (emptied) continue;
    Parked& parked = parked_[target];
    parked.try_at = shard->Now() + parked.backoff.Next();
    shard->env.log.Debug("table_target_parked partition={} target={} error={}", partition_, target,
                         emptied.error().message);
    break;
  }
}

Async<Result<bool>> Relay::DrainPage(PartitionId target) {
  const Layout layout = calls_->layout();
  Range queue = RangeWithPrefix(layout.Queue(partition_, target));
  const Result<Records> page = co_await calls_->ReadRecords(queue, kNoDeadline);
  if (!page) co_return Fail(page.error());
  Deliver deliver;
  Unpark unpark{target};
  size_t bytes = 0;
  for (const Record& record : page->records) {
    Result<FeedEntry> entry = Decode<FeedEntry>(record.value);
    if (!entry) co_return Fail(std::move(entry.error()));
    // Each entry has been within the limit of one delivery.
    bytes += BytesAtTarget(*entry);
    if (bytes > Deliveries::kBytesMax && !deliver.entries.empty()) break;
    deliver.entries.push_back(*std::move(entry));
    unpark.delivered.push_back(record.key);
  }
  if (!deliver.entries.empty()) {
    consistent::Call call = CallOn({layout.Mark(target, partition_)}, std::exchange(deliver, {}));
    call.deadline = calls_->shard()->DeadlineAfter(kParkedAfter, call.arguments.size());
    if (consistent::Reply delivered = co_await calls_->Run(std::move(call)); !delivered)
      co_return Fail(std::move(delivered.error()));
  }
  const bool is_all = !page->through && unpark.delivered.size() == page->records.size();
  co_return (co_await calls_->Run(CallOnFenceAndRange(layout, std::move(queue), unpark))).map([is_all](const Bytes&) {
    return is_all;
  });
}

}  // namespace dynamo::table
