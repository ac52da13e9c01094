#include "node/service/values/table/task_runner.h"

#include "common/base/check.h"
#include "node/core/table/tasks.h"
#include "node/env/async/task_group.h"
#include "node/service/values/table/lock_resolver.h"

namespace dynamo::table {
namespace {

// A backfill appends no more than this before it waits for the relays, so that it makes no feed late.
constexpr size_t kBytesOfATurn = 4u << 20;
constexpr consistent::Version kVersionUnknown = UINT64_MAX;

}  // namespace

TaskRunner::TaskRunner(TableCalls* calls, Catalog* catalog)
    : calls_(calls),
      catalog_(catalog),
      shard_(calls->shard()),
      throttle_(&shard_->env, &shard_->background_admission, Urgency::kAwaited, /*bytes_per_second=*/0),
      tasks_metric_(shard_->env.metrics->gauge(
          "dynamo_table_tasks", "Number of index builds, TTL changes and deletions of tables that this node runs.")),
      fences_job_(calls, &failures_, kCatalogPartition, [this] { return RaiseFences(); }),
      walks_job_(calls, &failures_, kCatalogPartition, [this] { return WalkAll(); }) {}

void TaskRunner::OnTasksAdded() {
  fences_job_.Wake();
  walks_job_.Wake();
}

void TaskRunner::Review() {
  fences_job_.Review();
  walks_job_.Review();
  if (!fences_job_.running() && !walks_job_.running()) tasks_metric_.Set(0);
}

Async<Result<Duration>> TaskRunner::RaiseFences() {
  Result<std::map<Bytes, Task>> tasks = co_await catalog_->Tasks(kNoDeadline);
  if (!tasks) co_return Fail(std::move(tasks.error()));
  std::erase_if(*tasks, [](const auto& task) { return task.second.fenced; });
  if (tasks->empty()) co_return Job::kUntilWoken;
  const Layout layout = calls_->layout();
  std::vector<consistent::Call> raises;
  for (PartitionId partition = 0; partition < layout.partitions(); ++partition)
    raises.push_back(CallOn({layout.Fence(partition)}, RaiseFence{tasks->rbegin()->second.revision}));
  const Result<std::vector<Bytes>> replies = co_await calls_->Collect(std::move(raises));
  if (!replies) co_return Fail(replies.error());
  // Rule 20.
  for (const Bytes& reply : *replies) {
    const Result<Raised> raised = Decode<Raised>(reply);
    if (!raised) co_return Fail(raised.error());
    if (Status ended = co_await AwaitUnlocked(calls_, raised->older); !ended) co_return Fail(std::move(ended.error()));
  }
  for (auto& [key, task] : *tasks) {
    task.fenced = true;
    const Status done = co_await (task.ends_with_fences() ? Finish(key, task) : Save(key, SaveTask{task}));
    // A change whose outcome is unknown may have taken effect.
    walks_job_.Wake();
    if (!done) co_return Fail(done.error());
  }
  co_return Job::kUntilWoken;
}

Async<Result<Duration>> TaskRunner::WalkAll() {
  const Result<std::map<Bytes, Task>> tasks = co_await catalog_->Tasks(kNoDeadline);
  if (!tasks) co_return Fail(tasks.error());
  tasks_metric_.Set(std::ssize(*tasks));
  std::erase_if(walks_, [&tasks](const auto& walk) { return !tasks->contains(walk.first); });
  // A former leader may still mark a task as fenced.
  Duration pause = tasks->empty() ? Job::kUntilWoken : LeaderJob::kSoon;
  std::optional<Error> failure;
  for (const auto& [key, task] : *tasks) {
    if (!task.fenced || !calls_->TermLed(kCatalogPartition)) continue;
    const Result<Duration> walked = co_await WalkOne(key, task, &walks_[key]);
    if (!walked) failure = walked.error();
    pause = std::min(pause, walked.value_or(pause));
  }
  if (failure && pause != Job::kNoPause) co_return Fail(*std::move(failure));
  co_return pause;
}

Async<Result<Duration>> TaskRunner::WalkOne(Bytes key, Task task, Walk* walk) {
  const Result<TablePtr> table = co_await TableOf(task);
  if (!table) co_return Fail(table.error());
  if (task.kind == Task::Kind::kCloseStream) {
    // Rule 11.
    if (std::exchange(walk->stage, Walk::Stage::kEnded) == Walk::Stage::kNew) AwaitAllFeeds(walk);
  } else if (*table == nullptr && task.kind != Task::Kind::kPurge) {
    *walk = {Walk::Stage::kEnded, {}};
  }
  if (walk->stage == Walk::Stage::kNew) {
    walk->stage = Walk::Stage::kWalking;
    // Rule 8.
    if (KindOf(task.bucket) == BucketKind::kGlobalIndex) AwaitAllFeeds(walk);
  }
  const size_t awaited = walk->feeds.size();
  Status done = co_await LookAtFeeds(walk);
  if (!done) co_return Fail(std::move(done.error()));
  if (!walk->feeds.empty()) co_return walk->feeds.size() < awaited ? Job::kNoPause : LeaderJob::kSoon;
  if (walk->stage == Walk::Stage::kEnded) {
    done = co_await Finish(std::move(key), std::move(task));
  } else {
    done = co_await SweepSome(*table, &task, walk);
    if (done && walk->stage != Walk::Stage::kEnded) done = co_await Save(std::move(key), SaveTask{std::move(task)});
  }
  co_return done.map([] { return Job::kNoPause; });
}

// Most partitions of a small table are empty, which a read shows for less than a change.
Async<Status> TaskRunner::SweepSome(TablePtr table, Task* task, Walk* walk) {
  DYNAMO_CHECK(task->fenced && walk->feeds.empty());  // Rules 3 and 8.
  const bool builds = task->kind == Task::Kind::kBuildIndex;
  const PartitionId first = PartitionIn(task->bucket, task->next_key);
  const auto end = std::min<PartitionId>(first + TableCalls::kCallsAtOnce, calls_->layout().partitions());
  std::vector<Range> parts;
  for (PartitionId partition = first; partition < end; ++partition)
    parts.push_back(Range{task->bucket, task->next_key}.Within(partition));
  const std::vector<Result<Records>> probes = co_await Probe(parts);
  size_t bytes = 0;
  for (PartitionId partition = first; partition < end; ++partition) {
    const Result<Records>& probe = probes[partition - first];
    if (!probe) co_return Fail(probe.error());
    Range& part = parts[partition - first];
    part.bytes_max = kSmallPageBytes;
    for (bool more = !probe->records.empty(); more;) {
      task->next_key = part.begin;
      if (bytes >= kBytesOfATurn) co_return Status{};
      if (builds) walk->feeds[partition] = kVersionUnknown;
      const consistent::Call call =
          table == nullptr ? CallOnRange(part, Purge{part.bucket}) : CallOnRange(part, Sweep{task->index_id});
      Async<consistent::Reply> sweep =
          table == nullptr ? calls_->Run(call) : catalog_->RunFenced(table, &call, task->index_id);
      const Result<Swept> swept = (co_await std::move(sweep)).and_then(Decode<Swept>);
      if (!swept) co_return Fail(swept.error());
      bytes += swept->bytes;
      co_await throttle_.Spend(swept->bytes);
      more = swept->through.has_value();
      if (more) part.KeepAfter(*swept->through);
    }
  }
  // So few entries are no burden.
  if (bytes < kSmallPageBytes) walk->feeds.clear();
  task->next_key = FirstKeyIn(task->bucket, end);
  if (end < calls_->layout().partitions()) co_return Status{};
  walk->stage = Walk::Stage::kEnded;
  if (builds) AwaitAllFeeds(walk);
  co_return Status{};
}

void TaskRunner::AwaitAllFeeds(Walk* walk) const {
  for (PartitionId partition = 0; partition < calls_->layout().partitions(); ++partition)
    walk->feeds[partition] = kVersionUnknown;
}

Async<Status> TaskRunner::LookAtFeeds(Walk* walk) {
  const Layout layout = calls_->layout();
  for (auto feed = walk->feeds.begin(); feed != walk->feeds.end();) {
    std::vector<Range> ranges;
    for (auto asked = feed; asked != walk->feeds.end() && ranges.size() < TableCalls::kCallsAtOnce; ++asked) {
      const KeyName end = layout.FeedEntry(asked->first, asked->second);
      ranges.push_back(Range{end.bucket, {}, end.key}.Within(asked->first));
    }
    const std::vector<Result<Records>> probes = co_await Probe(std::move(ranges));
    for (const Result<Records>& probe : probes) {
      if (!probe) co_return Fail(probe.error());
      feed->second = std::min(feed->second, probe->next_version);
      feed = probe->records.empty() ? walk->feeds.erase(feed) : std::next(feed);
    }
  }
  co_return Status{};
}

Async<std::vector<Result<Records>>> TaskRunner::Probe(std::vector<Range> ranges) {
  std::vector<Async<Result<Records>>> reads;
  for (Range& range : ranges) {
    range.keys_max = 1;
    range.bytes_max = ValueRoom::kUncountedBytes;
    reads.push_back(calls_->ReadRecords(std::move(range), kNoDeadline, {.with_values = false}));
  }
  return AwaitAll(shard_->env.scope, std::move(reads));
}

Async<Result<TablePtr>> TaskRunner::TableOf(Task task) {
  if (task.kind == Task::Kind::kPurge || task.kind == Task::Kind::kCloseStream) co_return nullptr;
  Result<TablePtr> table = co_await catalog_->Load(task.table, kNoDeadline);
  if (table ? !IsWanted(task, (*table)->definition) : table.error().code == Errc::kNotFound) co_return nullptr;
  co_return table;
}

Async<Status> TaskRunner::Finish(Bytes key, Task task) {
  DYNAMO_CHECK(task.fenced);  // Rule 3.
  const Result<TablePtr> table = co_await TableOf(task);
  if (!table) co_return Fail(table.error());
  if (*table != nullptr) {
    SwapDefinition swap{(*table)->version, AfterTask(task, (*table)->definition)};
    if (auto swapped = co_await catalog_->Swap(task.table, std::move(swap), kNoDeadline); !swapped)
      co_return Fail(std::move(swapped.error()));
  }
  if (task.kind == Task::Kind::kCloseStream) {
    consistent::Call close =
        CallOn({calls_->layout().StreamEntryOf(task.table + '/' + task.stream_label)}, EndStream());
    if (auto closed = co_await calls_->Run(std::move(close)); !closed) co_return Fail(std::move(closed.error()));
  }
  co_return co_await Save(std::move(key), SaveTask());
}

Async<Status> TaskRunner::Save(Bytes key, SaveTask save) {
  return calls_->RunAll({CallOn({{calls_->layout().Bucket(BucketKind::kTasks), std::move(key)}}, save)});
}

}  // namespace dynamo::table
