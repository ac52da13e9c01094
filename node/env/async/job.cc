#include "node/env/async/job.h"

#include "common/base/text.h"

namespace dynamo {
namespace {

Async<> RepeatForEver(Scope* scope, Clock* clock, Duration interval, std::function<void()> work) {
  for (;;) {
    work();
    co_await SleepUntil(*scope, *clock, clock->Now() + interval);
  }
}

}  // namespace

void Job::Wake(Duration delay) {
  woken_ = true;
  if (!std::exchange(running_, true)) scope_->Spawn(Run(delay));
}

void Job::Hurry() {
  retry_.backoff.Reset();
  hurried_.Set();
  Wake();
}

void Job::Every(Scope* scope, Clock* clock, Duration interval, std::function<void()> work) {
  scope->Spawn(RepeatForEver(scope, clock, interval, std::move(work)));
}

Async<> Job::Run(Duration pause) {
  co_await scope_->Yield();
  while (woken_ || pause != kUntilWoken) {
    if (pause > kNoPause && pause != kUntilWoken) co_await WaitUntil(hurried_, *clock_, clock_->Now() + pause);
    woken_ = false;
    hurried_ = Event(*scope_);
    pause = PauseAfter(co_await turn_());
  }
  running_ = false;
}

Duration Job::PauseAfter(const Result<Duration>& turn) {
  if (turn) {
    retry_.backoff.Reset();
    if (retry_.failures != nullptr) retry_.failures->Worked(log_);
    return *turn;
  }
  if (retry_.failures != nullptr) retry_.failures->Failed(log_, clock_->Now(), "error=" + Quoted(turn.error().message));
  return retry_.backoff.Next();
}

}  // namespace dynamo
