#include "node/env/long_steps.h"

#include <algorithm>
#include <optional>
#include <string_view>

namespace dynamo {

bool LongSteps::MustWait(const std::vector<redis::Command>& commands, TimePoint now) const {
  if (now >= rest_ends_) return false;
  const std::optional<std::string_view> kind = redis::KindOfLongStep(commands);
  return kind && (kinds_.size() >= kKindsMax || std::ranges::count(kinds_, HashOf(*kind)) > 0);
}

Async<Status> LongSteps::Await(Scope* scope, Clock* clock, const std::vector<redis::Command>* commands,
                               TimePoint deadline) const {
  while (MustWait(*commands, clock->Now())) {
    if (rest_ends_ >= deadline) {
      co_return Fail(Errc::kOverloaded,
                     "overload: long scripts and commands get half of a shard's time; try again later");
    }
    co_await SleepUntil(*scope, *clock, rest_ends_);
  }
  co_return Status{};
}

Result<redis::Results> LongSteps::Run(const Clock& clock, const std::vector<redis::Command>& commands,
                                      const redis::Terms& terms, redis::KeyState* key) {
  const std::optional<std::string_view> kind =
      terms.thread_time == nullptr ? std::nullopt : redis::KindOfLongStep(commands);
  if (!kind) return redis::Run(commands, terms, key);
  const Duration before = terms.thread_time();
  Result<redis::Results> results = redis::Run(commands, terms, key);
  const Duration taken = terms.thread_time() - before;
  if (taken < kLong) return results;
  const TimePoint now = clock.Now();
  if (now - taken >= rest_ends_) kinds_.clear();
  if (kinds_.size() < kKindsMax && std::ranges::count(kinds_, HashOf(*kind)) == 0) kinds_.push_back(HashOf(*kind));
  // The time of this step is no rest.
  rest_ends_ = std::max(now, rest_ends_ + taken) + taken;
  return results;
}

}  // namespace dynamo
