#include "tools/dynamoctl/triggers/batch_delivery.h"

namespace dynamo::ctl {

void BatchDelivery::Push(EventBatch part) {
  if (!part.empty()) parts_.push_back(std::move(part));
}

EventBatch BatchDelivery::Pop() {
  EventBatch part = std::move(parts_.back());
  parts_.pop_back();
  retries_ = 0;
  pauses_.Reset();
  return part;
}

EventBatch BatchDelivery::TakeExpired(WallMicros now) {
  if (rules_.record_age_seconds_max == RetryRules::kNoLimit) return {};
  // The time of a record is rounded down to a second.
  const WallMicros age_max = (static_cast<WallMicros>(rules_.record_age_seconds_max) + 1) * 1'000'000;
  const auto is_young = [&](const EventRecord* record) { return record->created_us + age_max >= now; };
  const auto expired = std::ranges::find_if(next(), is_young) - next().begin();
  if (expired == 0) return {};
  EventBatch part = Pop();
  Push({part.begin() + expired, part.end()});
  part.resize(static_cast<size_t>(expired));
  return part;
}

BatchDelivery::Step BatchDelivery::OnVerdict(const Verdict& verdict) {
  switch (verdict.outcome) {
    case Verdict::Outcome::kDelivered: return {.delivered = Pop()};
    case Verdict::Outcome::kBusy: return {.pause = pauses_.Next()};
    case Verdict::Outcome::kTooLarge: return Bisect() ? Step() : OnFailure({});
    case Verdict::Outcome::kFailed: break;
  }
  return OnFailure(verdict.named);
}

bool BatchDelivery::Bisect() {
  if (next().size() == 1) return false;
  const EventBatch part = Pop();
  const auto middle = part.begin() + std::ssize(part) / 2;
  Push({middle, part.end()});
  Push({part.begin(), middle});
  return true;
}

BatchDelivery::Step BatchDelivery::OnFailure(std::vector<size_t> named) {
  Step step;
  // The attempts count for the first record that fails.
  if (const size_t first = named.empty() ? 0 : named.front(); first > 0) {
    step.delivered = Pop();
    Push({step.delivered.begin() + static_cast<ptrdiff_t>(first), step.delivered.end()});
    step.delivered.resize(first);
    for (size_t& place : named) place -= first;
  }
  if (rules_.bisects && Bisect()) return step;
  if (rules_.retry_attempts_max == RetryRules::kNoLimit || retries_ < rules_.retry_attempts_max) {
    retries_ = std::min(retries_, INT32_MAX - 1) + 1;
    step.pause = pauses_.Next();
    return step;
  }
  // A handler may stop at its first failure, so the records that it does not name are sent again.
  const EventBatch part = Pop();
  EventBatch others;
  for (size_t place = 0; place < part.size(); ++place) {
    const bool has_failed = named.empty() || std::ranges::binary_search(named, place);
    (has_failed ? step.given_up : others).push_back(part[place]);
  }
  Push(std::move(others));
  return step;
}

}  // namespace dynamo::ctl
