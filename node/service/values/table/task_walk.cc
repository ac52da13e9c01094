#include "node/service/values/table/task_walk.h"

#include "node/env/async/task_group.h"
#include "node/protocol/protocol_versions.h"

namespace dynamo::table {
namespace {

// A backfill appends no more than this to a feed before it waits for the relay, so that it makes no feed late.
constexpr size_t kPartsTurnBytes = 1u << 20;
constexpr Duration kFailedPartWaits = std::chrono::seconds(1);

}  // namespace

TaskWalk::TaskWalk(Catalog* catalog, Task task) : catalog_(catalog), calls_(catalog->calls()), task_(std::move(task)) {
  // Rules 11, 26 and 8.
  const bool closes = task_.kind == Task::Kind::kCloseStream || task_.kind == Task::Kind::kSplitStream;
  const bool purges_index = task_.kind == Task::Kind::kPurge && KindOf(task_.bucket) == BucketKind::kGlobalIndex;
  BeginStage(closes ? Stage::kLastFeeds : purges_index ? Stage::kFirstFeeds : Stage::kSweeps);
}

// A part of a backfill sends to all partitions, so a fixed number of parts would overload some clusters and leave
// others idle.
void TaskWalk::AdaptPartsAtOnce() {
  constexpr size_t kPartsPerMember = 4, kPartsMax = 512;
  constexpr Duration kQueueingMax = std::chrono::milliseconds(40), kQueueingAmongClients = std::chrono::milliseconds(5);
  const size_t completed = std::exchange(completed_parts_, 0);
  const int64_t calls = std::exchange(answered_calls_, 0);
  if (calls == 0) return;
  const Duration mean = std::exchange(time_of_calls_, {}) / calls;
  lowest_mean_ = std::min(lowest_mean_, mean);
  const bool is_congested =
      mean > (calls_->shard()->background_admission.HasClients() ? 2 * lowest_mean_ + kQueueingAmongClients
                                                                 : 3 * lowest_mean_ + kQueueingMax);
  was_congested_ |= is_congested;
  const size_t wanted = is_congested ? parts_at_once_ / 2
                                     : parts_at_once_ + (was_congested_ ? std::min<size_t>(completed, 1) : completed);
  parts_at_once_ =
      std::clamp(wanted, kPartsMin,
                 std::clamp(kPartsPerMember * calls_->shard()->view()->up.size(), TableCalls::kCallsAtOnce, kPartsMax));
}

void TaskWalk::OnAnswered(TimePoint asked) {
  ++answered_calls_;
  time_of_calls_ += calls_->shard()->Now() - asked;
}

void TaskWalk::BeginStage(Stage stage) {
  stage_ = stage;
  next_ = calls_->layout().partitions();
  if (stage == Stage::kSweeps) {
    for (const Bytes& key : task_.earlier_keys) parts_[PartitionIn(task_.bucket, key)].next_key = key;
    next_ = PartitionIn(task_.bucket, task_.next_key);
    parts_[next_++].next_key = std::max(task_.next_key, FirstKeyIn(task_.bucket, 0));
  } else if (stage == Stage::kFirstFeeds || task_.kind == Task::Kind::kBuildIndex ||
             task_.kind == Task::Kind::kSplitStream || task_.kind == Task::Kind::kCloseStream) {
    for (PartitionId partition = 0; partition < next_; ++partition)
      parts_[partition] = {.awaited = kVersionUnknown, .ended = true};
  }
}

bool TaskWalk::WritePositions(Task* task) const {
  if (stage_ != Stage::kSweeps) return false;
  std::vector<Bytes> keys;
  for (const auto& [partition, part] : parts_) keys.push_back(part.next_key);
  if (next_ < calls_->layout().partitions()) keys.push_back(FirstKeyIn(task_.bucket, next_));
  if (keys.empty()) return false;
  Bytes last = std::move(keys.back());
  keys.pop_back();
  const bool differs = last != task->next_key || keys != task->earlier_keys;
  task->next_key = std::move(last);
  task->earlier_keys = std::move(keys);
  return differs;
}

bool TaskWalk::Works(PartitionId partition, const std::set<PartitionId>& unfenced) const {
  return !unfenced.contains(partition) && calls_->HasMajority(partition);
}

bool TaskWalk::IsBlocked(const std::set<PartitionId>& unfenced) const {
  return next_ == calls_->layout().partitions() && !parts_.empty() &&
         std::ranges::none_of(parts_, [&](const auto& part) { return Works(part.first, unfenced); });
}

std::vector<PartitionId> TaskWalk::ChooseParts(const std::set<PartitionId>& unfenced) {
  size_t working = 0;
  for (const auto& [partition, part] : parts_) working += Works(partition, unfenced) && !part.failed ? 1 : 0;
  for (; working < parts_at_once_ && next_ < calls_->layout().partitions(); ++next_) {
    parts_[next_].next_key = FirstKeyIn(task_.bucket, next_);
    if (Works(next_, unfenced)) ++working;
  }
  std::vector<PartitionId> due;
  for (const auto& [partition, part] : parts_) {
    if (Works(partition, unfenced) && calls_->shard()->Now() >= part.try_at && due.size() < parts_at_once_)
      due.push_back(partition);
  }
  return due;
}

Async<Result<Duration>> TaskWalk::Turn(TablePtr table, std::set<PartitionId> unfenced) {
  LocalShard* const shard = calls_->shard();
  const std::vector<PartitionId> due = ChooseParts(unfenced);
  std::vector<Async<Result<bool>>> work;
  work.reserve(due.size());
  for (const PartitionId partition : due) work.push_back(Advance(table, partition, &parts_.at(partition)));

  const std::vector<Result<bool>> results = co_await AwaitAll(shard->env.scope, std::move(work));

  for (size_t i = 0; i < due.size(); ++i) {
    Part& part = parts_.at(due[i]);
    part.failed = !results[i];
    if (results[i] == true) part.backoff.Reset();

    if (results[i] != true) part.try_at = shard->Now() + (part.failed ? kFailedPartWaits : part.backoff.Next());
    if (part.ended && !part.awaited) parts_.erase(due[i]);
  }
  AdaptPartsAtOnce();
  if (parts_.empty() && next_ == calls_->layout().partitions() && stage_ != Stage::kLastFeeds)
    BeginStage(stage_ == Stage::kFirstFeeds ? Stage::kSweeps : Stage::kLastFeeds);
  if (!results.empty() && std::ranges::none_of(results, [](const Result<bool>& result) { return result.has_value(); }))
    co_return Fail(results.front().error());
  if (!due.empty() || done()) co_return Duration(0);
  TimePoint next = shard->Now() + kFailedPartWaits;
  for (const auto& [partition, part] : parts_) {
    if (part.try_at > shard->Now()) next = std::min(next, part.try_at);
  }
  co_return next - shard->Now();
}

Async<Result<bool>> TaskWalk::Advance(TablePtr table, PartitionId partition, Part* part) {
  const bool awaits = part->awaited.has_value();
  if (awaits) {
    const Result<bool> delivered = co_await LookAtFeed(partition, part);
    if (delivered == true) ++completed_parts_;
    if (delivered != true || part->ended) co_return delivered;
  }
  Result<bool> swept = co_await SweepSome(std::move(table), partition, part);
  if (swept && !awaits && !part->awaited) ++completed_parts_;
  // The leader gives way to its clients.
  co_return !swept && swept.error().code == Errc::kOverloaded ? false : swept;
}

// Rule F6.
Async<Result<bool>> TaskWalk::LookAtFeed(PartitionId partition, Part* part) {
  const Layout layout = calls_->layout();
  const KeyName end = layout.FeedEntry(partition, *part->awaited);
  const Range last{end.bucket,     FirstKeyIn(end.bucket, partition), end.key, /*backward=*/true,
                   /*keys_max=*/1, MemoryQuota::kUncountedBytes};
  const TimePoint asked = calls_->shard()->Now();
  const Result<FenceAndPage> read = co_await calls_->ReadWithFence(last, {.with_values = false});
  if (!read) co_return Fail(read.error());
  OnAnswered(asked);
  part->awaited = std::min(*part->awaited, read->page.next_version);
  const std::vector<Record>& records = read->page.records;
  if (!read->fence.HasDelivered(records.empty() ? Bytes() : records.front().key, end.key)) co_return false;
  part->awaited.reset();
  co_return true;
}

Async<Result<bool>> TaskWalk::SweepSome(TablePtr table, PartitionId partition, Part* part) {
  Range range = Range{task_.bucket, part->next_key}.Within(partition);
  // Most partitions of a small table are empty, which a read shows for less than a change.
  if (!part->has_keys) {
    const Range first{range.bucket,       range.begin,    range.end,
                      /*backward=*/false, /*keys_max=*/1, MemoryQuota::kUncountedBytes};
    const TimePoint asked = calls_->shard()->Now();
    const Result<Records> probe = co_await calls_->ReadRecords(first, kNoDeadline, {.with_values = false});
    if (!probe) co_return Fail(probe.error());
    OnAnswered(asked);
    part->has_keys = !probe->records.empty();
    part->ended = !part->has_keys;
  }
  range.bytes_max = kSmallPageBytes;
  Purge purge{range.bucket};
  if (table == nullptr && IsDroppable(KindOf(range.bucket)) &&
      CheckMembersSupport(*calls_->shard()->view(), kRelease040Version, "floors of tables")) {
    purge.drops = true;
    range.keys_max = 1;
  }
  for (size_t bytes = 0; !part->ended && bytes < kPartsTurnBytes;) {
    const consistent::Call call =
        table == nullptr ? CallOnRange(range, purge) : CallOnRange(range, Sweep{task_.index_id});
    Async<consistent::Reply> sweep =
        table == nullptr ? calls_->Run(call) : catalog_->RunFenced(table, &call, task_.index_id);
    const TimePoint asked = calls_->shard()->Now();
    const Result<Swept> swept = (co_await std::move(sweep)).and_then(Decode<Swept>);
    if (!swept) co_return Fail(swept.error());
    OnAnswered(asked);
    bytes += swept->bytes;
    if (task_.kind == Task::Kind::kBuildIndex) part->awaited = kVersionUnknown;
    part->ended = !swept->through;
    if (swept->through) range.KeepAfter(*swept->through);
    part->next_key = range.begin;
  }
  co_return true;
}

Async<Status> AwaitFeeds(Catalog* catalog, TimePoint deadline) {
  const LocalShard* const shard = catalog->calls()->shard();
  // The end of a stream waits for just that.
  Task task;
  task.kind = Task::Kind::kCloseStream;
  TaskWalk walk(catalog, std::move(task));
  while (!walk.done()) {
    const Result<Duration> pause = co_await walk.Turn(nullptr, {});
    if (walk.done()) break;
    if (shard->Now() >= deadline)
      co_return Fail(Errc::kTimeout, pause ? "not all changes have reached the indexes" : pause.error().message);
    co_await shard->env.Sleep(pause.value_or(kFailedPartWaits));
  }
  co_return Status{};
}

}  // namespace dynamo::table
