#include "node/service/values/redis/key_holds.h"

#include <algorithm>
#include <string_view>

#include "node/service/quorum/quorum_errors.h"

namespace dynamo {
namespace {

bool StepEndsWith(const std::vector<redis::Command>& step, std::string_view name) {
  return !step.empty() && step.back().size() == 3 && step.back().front() == name;
}

}  // namespace

bool KeyHolds::Admits(const Hash128& key, const std::vector<redis::Command>& step) const {
  const auto hold = holds_.find(key);
  if (hold == holds_.end() || clock_->Now() >= hold->second.until || step.empty()) return true;
  return StepEndsWith(step, redis::kHoldCommand) && step.back().back() == hold->second.token;
}

bool KeyHolds::BeginsHold(const Hash128& key, const std::vector<redis::Command>& step) const {
  if (!StepEndsWith(step, redis::kHoldCommand)) return false;
  const auto hold = holds_.find(key);
  return hold == holds_.end() || hold->second.token != step.back().back();
}

bool KeyHolds::NeedsTurn(const Hash128& key, const std::vector<redis::Command>& step) const {
  return !Admits(key, step) || BeginsHold(key, step);
}

Async<Result<KeyLocks::Guard>> KeyHolds::AwaitTurn(Hash128 key, const std::vector<redis::Command>* step,
                                                   TimePoint deadline) {
  Result<KeyLocks::Guard> turn;
  if (BeginsHold(key, *step)) turn = co_await turns_.Acquire(key);
  while (turn && clock_->Now() < deadline && !Admits(key, *step)) {
    Hold& hold = holds_.at(key);
    const auto ended = std::make_shared<Event>(*scope_);
    hold.waiting.push_back(ended);
    co_await WaitUntil(*ended, *clock_, std::min(deadline, hold.until));
  }
  if (clock_->Now() < deadline) co_return turn;
  co_return Fail(TimeoutBeforeWrite("other clients renamed the key until the deadline"));
}

void KeyHolds::OnStep(const Hash128& key, const std::vector<redis::Command>& step) {
  if (StepEndsWith(step, redis::kHoldCommand)) {
    const TimePoint now = clock_->Now();
    std::erase_if(holds_, [now](const auto& hold) { return hold.second.until <= now; });
    holds_.try_emplace(key, Hold{step.back().back(), now + lasts_});
  }
}

bool KeyHolds::TakeRelease(const Hash128& key, const std::vector<redis::Command>& step) {
  if (step.size() != 1 || !StepEndsWith(step, redis::kReleaseCommand)) return false;
  const auto found = holds_.find(key);
  if (found == holds_.end() || found->second.token != step.back().back()) return true;
  const auto hold = holds_.extract(found);
  for (const std::shared_ptr<Event>& ended : hold.mapped().waiting) ended->Set();
  return true;
}

}  // namespace dynamo
