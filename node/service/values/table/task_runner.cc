#include "node/service/values/table/task_runner.h"

#include <fmt/format.h>

#include "common/base/check.h"
#include "node/core/table/tasks.h"
#include "node/env/async/task_group.h"
#include "node/service/values/table/lock_resolver.h"

namespace dynamo::table {

TaskRunner::TaskRunner(TableCalls* calls, Catalog* catalog)
    : calls_(calls),
      catalog_(catalog),
      shard_(calls->shard()),
      tasks_metric_(shard_->env.metrics->gauge(
          "dynamo_table_tasks", "Number of index builds, TTL changes and deletions of tables that this node runs.")),
      fences_job_(calls, &fence_failures_, kCatalogPartition, [this] { return RaiseFences(); }),
      walks_job_(calls, &walk_failures_, kCatalogPartition, [this] { return WalkAll(); }) {}

void TaskRunner::OnTasksAdded() {
  fences_job_.Wake();
  walks_job_.Wake();
}

void TaskRunner::Review() {
  fences_job_.Review();
  walks_job_.Review();
  if (!fences_job_.running() && !walks_job_.running()) tasks_metric_.Set(0);
}

// ---- Fences

Async<Result<Duration>> TaskRunner::RaiseFences() {
  Result<Tasks> tasks = co_await catalog_->Tasks(kNoDeadline);
  if (!tasks) co_return Fail(std::move(tasks.error()));
  std::erase_if(unfenced_, [&tasks](const auto& task) { return !tasks->contains(task.first); });
  std::erase_if(*tasks, [](const auto& task) { return task.second.fenced; });
  std::set<PartitionId> partitions;
  for (PartitionId partition = 0; partition < calls_->layout().partitions(); ++partition) {
    const auto needs = [&](const auto& task) {
      return !unfenced_.contains(task.first) || unfenced_.at(task.first).contains(partition);
    };
    if (std::ranges::any_of(*tasks, needs)) partitions.insert(partition);
  }
  const std::map<PartitionId, Error> failed = co_await RaiseIn(std::move(partitions), &*tasks);
  for (auto& [key, task] : *tasks) {
    const auto [left, is_new] = unfenced_.try_emplace(key);
    for (const auto& [partition, error] : failed) {
      if (is_new) left->second.insert(partition);
    }
    std::erase_if(left->second, [&failed](PartitionId partition) { return !failed.contains(partition); });
    task.fenced = left->second.empty();
  }
  if (!tasks->empty()) walks_job_.Wake();
  for (const auto& [key, task] : *tasks) {
    if (!task.fenced || !task.ends_with_fences()) continue;
    const Status done = co_await Finish(key, task);
    // A change whose outcome is unknown may have taken effect.
    walks_job_.Wake();
    if (!done) co_return Fail(done.error());
  }
  if (failed.empty()) co_return Job::kUntilWoken;
  const auto& [partition, error] = *failed.begin();
  co_return Fail(error.code, fmt::format("the fence of partition {}: {}", partition, error.message));
}

Async<std::map<PartitionId, Error>> TaskRunner::RaiseIn(std::set<PartitionId> partitions, const Tasks* tasks) {
  RaiseFence raise;
  for (const auto& [key, task] : *tasks) raise.tables.push_back({task.table_id, task.revision});
  std::map<PartitionId, Error> failed;
  std::vector<PartitionId> asked;
  std::vector<consistent::Call> raises;
  for (const PartitionId partition : partitions) {
    if (calls_->HasMajority(partition)) {
      asked.push_back(partition);
      raises.push_back(CallOn({calls_->layout().Fence(partition)}, raise));
    } else {
      failed[partition] = {Errc::kUnavailable, "no majority of its owners is up"};
    }
  }
  std::vector<consistent::Reply> replies = co_await calls_->RunEach(std::move(raises));
  std::vector<Async<Status>> waits;
  waits.reserve(replies.size());
  for (consistent::Reply& reply : replies) waits.push_back(AwaitOlderLocks(std::move(reply)));
  const std::vector<Status> ended = co_await AwaitAll(shard_->env.scope, std::move(waits));
  for (size_t i = 0; i < asked.size(); ++i) {
    if (!ended[i]) failed[asked[i]] = ended[i].error();
  }
  co_return failed;
}

// Rule 20.
Async<Status> TaskRunner::AwaitOlderLocks(consistent::Reply raised) {
  const Result<Raised> decoded = raised.and_then(Decode<Raised>);
  if (!decoded) co_return Fail(decoded.error());
  co_return co_await AwaitUnlocked(calls_, decoded->older);
}

// ---- Walks

bool TaskRunner::IsBlocked(const Bytes& key, const Task& task) const {
  const auto left = unfenced_.find(key);
  const bool lacks_fences = !task.fenced && left != unfenced_.end() && !left->second.empty();
  if (task.ends_with_fences())
    return lacks_fences &&
           !std::ranges::all_of(left->second, [this](PartitionId partition) { return calls_->HasMajority(partition); });
  const auto walk = walks_.find(key);
  if (walk == walks_.end() || (!task.fenced && !lacks_fences)) return false;
  return walk->second.IsBlocked(lacks_fences ? left->second : std::set<PartitionId>());
}

Async<Result<Duration>> TaskRunner::WalkAll() {
  constexpr Duration kBlockedTasksWait = std::chrono::seconds(1);
  const Result<Tasks> tasks = co_await catalog_->Tasks(kNoDeadline);
  if (!tasks) co_return Fail(tasks.error());
  tasks_metric_.Set(std::ssize(*tasks));
  std::erase_if(walks_, [&tasks](const auto& walk) { return !tasks->contains(walk.first); });
  Duration pause = tasks->empty() ? Job::kUntilWoken : kBlockedTasksWait;
  std::optional<Error> failure;
  for (const auto& [key, task] : *tasks) {
    if (IsBlocked(key, task)) continue;
    // A former leader may still change a task. And a new task does not wait long for this pause.
    pause = std::min(pause, 4 * LeaderJob::kSoon);
    if (task.ends_with_fences() || !calls_->TermLed(kCatalogPartition)) continue;
    if (!task.fenced && !unfenced_.contains(key)) {
      fences_job_.Wake();
      pause = std::min(pause, LeaderJob::kSoon);
      continue;
    }
    const Result<Duration> walked = co_await WalkOne(key, task);
    if (!walked) failure = walked.error();
    pause = std::min(pause, walked.value_or(pause));
  }
  if (failure && pause != Job::kNoPause) co_return Fail(*std::move(failure));
  co_return pause;
}

Async<Result<Duration>> TaskRunner::WalkOne(Bytes key, Task task) {
  std::set<PartitionId> unfenced = task.fenced ? std::set<PartitionId>() : unfenced_.at(key);
  const bool has_got_fences = unfenced.empty() && !std::exchange(task.fenced, true);
  const Result<TablePtr> table = co_await TableOf(task);
  if (!table) co_return Fail(table.error());
  const bool is_wanted = *table != nullptr || task.kind == Task::Kind::kPurge || task.kind == Task::Kind::kCloseStream;
  TaskWalk& walk = walks_.try_emplace(key, catalog_, task).first->second;
  Result<Duration> pause = 4 * LeaderJob::kSoon;
  if (is_wanted) pause = co_await walk.Turn(*table, std::move(unfenced));
  if (task.fenced && (!is_wanted || walk.done()))
    co_return (co_await Finish(std::move(key), std::move(task))).map([] { return Job::kNoPause; });
  if (walk.WritePositions(&task) || has_got_fences) {
    if (Status saved = co_await Save(std::move(key), SaveTask{std::move(task)}); !saved)
      co_return Fail(std::move(saved.error()));
  }
  co_return pause;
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
