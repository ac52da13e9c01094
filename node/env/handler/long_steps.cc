#include "node/env/handler/long_steps.h"

#include <algorithm>
#include <optional>

namespace dynamo {

bool LongSteps::Holds(const Hash128& kind, TimePoint now) const {
  if (now >= rest_ends_) return false;
  return std::ranges::count(kinds_, kind) > 0 || (kinds_.size() >= kKindsMax && !short_.contains(kind));
}

bool LongSteps::MayBeLong(const std::vector<redis::Command>& commands) const {
  const std::optional<std::string_view> kind = redis::KindOfLongStep(commands);
  if (!kind) return false;
  const Hash128 hash = HashOf(*kind);
  const bool is_script = redis::TypeOf(*kind) == nullptr;
  return !short_.contains(hash) && (is_script || std::ranges::count(kinds_, hash) > 0);
}

bool LongSteps::MustWait(const std::vector<redis::Command>& commands, TimePoint now) const {
  if (now >= rest_ends_) return false;
  const std::optional<std::string_view> kind = redis::KindOfLongStep(commands);
  return kind && Holds(HashOf(*kind), now);
}

Async<Status> LongSteps::Await(Scope* scope, Clock* clock, const std::vector<redis::Command>* commands,
                               TimePoint deadline) const {
  const std::optional<std::string_view> kind = redis::KindOfLongStep(*commands);
  if (!kind) co_return Status{};
  co_return co_await AwaitKind(scope, clock, HashOf(*kind), deadline);
}

Async<Status> LongSteps::AwaitKind(Scope* scope, Clock* clock, Hash128 kind, TimePoint deadline) const {
  while (Holds(kind, clock->Now())) {
    if (rest_ends_ >= deadline) {
      co_return Fail(Errc::kOverloaded,
                     "overload: long scripts and commands get half of a shard's time; try again later");
    }
    // A quarter of a millisecond at most, which puts the timers in order.
    constexpr int kTimeLeftPerMicrosecond = 20'000;
    const Duration later = std::min<Duration>(deadline - rest_ends_, kWaitMax) / kTimeLeftPerMicrosecond;
    co_await SleepUntil(*scope, *clock, rest_ends_ + later, Phase::kQueue);
  }
  co_return Status{};
}

Result<redis::Results> LongSteps::Run(const Clock& clock, const std::vector<redis::Command>& commands,
                                      const redis::ExecContext& context, redis::KeyState* key) {
  const std::optional<std::string_view> kind = redis::KindOfLongStep(commands);
  if (!kind) return redis::Run(commands, context, key);
  Result<redis::Results> results;
  const size_t fields = key->fields().size();
  Measure(clock, context.thread_time, *kind, [&] { results = redis::Run(commands, context, key); });
  // New fields are encoded and stored after the step. That takes its time out of the rest, and earns as much.
  constexpr Duration kOfANewField{4};
  const auto added = static_cast<int64_t>(std::max(key->fields().size(), fields) - fields);
  if (added > 0 && results && Holds(HashOf(*kind), clock.Now())) rest_ends_ += 2 * added * kOfANewField;
  return results;
}

void LongSteps::Measure(const Clock& clock, Clock::ThreadTime thread_time, std::string_view kind,
                        const std::function<void()>& step) {
  if (thread_time == nullptr) return step();
  const TimePoint began = clock.Now();
  const Duration before = thread_time();
  step();
  const Duration used = thread_time() - before;
  const Hash128 hash = HashOf(kind);
  if (used < kLong) {
    constexpr size_t kShortKindsMax = 256;
    if (short_.size() >= kShortKindsMax) short_.clear();
    short_.insert(hash);
    return;
  }
  // The others may have become long, too.
  if (short_.erase(hash) > 0 && began < rest_ends_) short_.clear();
  // With a part of a core the step holds the shard for longer. A process that was paused need not rest.
  constexpr int kSlowdownMax = 10;
  const TimePoint now = clock.Now();
  const Duration taken = std::clamp<Duration>(now - began, used, kSlowdownMax * used);
  if (began >= rest_ends_) kinds_.clear();
  if (kinds_.size() < kKindsMax && std::ranges::count(kinds_, hash) == 0) kinds_.push_back(hash);
  // What was left of a rest when the step began is still owed.
  rest_ends_ = now + std::max<Duration>(rest_ends_ - began, Duration(0)) + taken;
}

}  // namespace dynamo
