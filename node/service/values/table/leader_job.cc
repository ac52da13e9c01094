#include "node/service/values/table/leader_job.h"

#include <fmt/format.h>

namespace dynamo::table {

LeaderJob::LeaderJob(const TableCalls* calls, FailureLog* failures, PartitionId partition, Job::Turn turn)
    : calls_(calls),
      partition_(partition),
      turn_(std::move(turn)),
      job_(calls->shard()->env, {{10 * kSoon, 10 * kSoon}, failures}, [this] { return TurnIfLeading(); }) {}

void LeaderJob::Review() {
  const std::optional<Ballot> term = calls_->TermLed(partition_);
  if (std::exchange(reviewed_, term) != term && term) Wake();
}

Async<Result<Duration>> LeaderJob::TurnIfLeading() {
  if (!calls_->TermLed(partition_)) co_return Job::kUntilWoken;
  Result<Duration> pause = co_await turn_();
  if (!pause) pause.error().message = fmt::format("partition {}: {}", partition_, pause.error().message);
  co_return pause;
}

Async<> KeepDeletingOld(LocalShard* shard, Duration age, Duration pause, const char* event,
                        std::function<Async<Status>()> work) {
  const auto offset = [shard] { return Duration(shard->CorrectedWallTime()) - shard->Now().time_since_epoch(); };
  Duration last_offset = offset();
  TimePoint trusted_from = shard->Now();
  ptrdiff_t wrong_clocks = 0;
  for (FailureLog failures{LogLevel::kWarn, event};;) {
    // A clock may jump and return within one pause.
    for (const TimePoint until = shard->Now() + pause; shard->Now() < until; last_offset = offset()) {
      co_await shard->env.SleepUntil(std::min(until, shard->Now() + std::chrono::seconds(1)));
      // While only two members ran, the slower one has stamped with its own time.
      const ptrdiff_t wrong = std::ranges::count_if(shard->topology().MemberIds(),
                                                    [shard](NodeId member) { return shard->HasWrongClock(member); });
      if (std::exchange(wrong_clocks, wrong) < wrong || std::chrono::abs(offset() - last_offset) > age / 10)
        trusted_from = shard->Now() + age;
    }
    if (shard->Now() < trusted_from || !shard->IsClockConfirmed()) continue;
    const Status done = co_await work();
    failures.Record(shard->env.log, shard->Now(), done);
  }
}

}  // namespace dynamo::table
