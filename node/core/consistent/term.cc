#include "node/core/consistent/term.h"

#include <algorithm>

#include "common/base/check.h"

namespace dynamo::consistent {
namespace {

// A group may lose all its slots, while other groups and clients keep its versions. So each loss begins an *era* of
// versions, whose number is the loss's epoch. Later terms of the same loss must not use up further eras.
Version VersionAfterLoss(Version surviving, uint64_t loss_epoch) {
  constexpr uint64_t kEraMax = uint64_t{1} << 20;
  constexpr Version kGapWithinEra = Version{1} << 32;
  const Version first = std::min(loss_epoch, kEraMax) * Term::kVersionsLostMax;
  if (surviving >= first && surviving - first < Term::kVersionsLostMax) return surviving + kGapWithinEra;
  return std::max(first, surviving + Term::kVersionsLostMax);
}

}  // namespace

Term::Term(const Slot& opening, uint64_t loss_epoch)
    : decided_(opening),
      last_version_(loss_epoch != 0 ? VersionAfterLoss(opening.head.last, loss_epoch) : opening.head.last),
      inherited_(loss_epoch != 0 ? last_version_ : opening.head.previous) {}

Slot Term::Next(Version last, PartitionCounters counters) const {
  DYNAMO_CHECK(last >= last_version_);  // Rule 8.
  const StepHead& before = decided_.head;
  return {decided_.term, {before.number + 1, before.previous, before.last, last, counters}};
}

void Term::OnDecided(const Slot& step) {
  DYNAMO_CHECK(step.Holds(decided_.term, decided_.head.number + 1));  // Rule 2.
  decided_ = step;
  last_version_ = step.head.last;
}

bool Term::Trusts(const Hash128& position, Version stored) const {
  return stored > inherited_ || fetched_.contains(position);
}

void Term::OnFetched(const Hash128& position) {
  if (fetched_.size() >= kFetchedMax) fetched_.clear();
  fetched_.insert(position);
}

void Term::OnCaughtUp() {
  caught_up_ = true;
  fetched_.clear();
}

}  // namespace dynamo::consistent
