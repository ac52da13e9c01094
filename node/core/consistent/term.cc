#include "node/core/consistent/term.h"

#include "common/base/check.h"

namespace dynamo::consistent {

Term::Term(const Slot& opening, bool after_loss)
    : decided_(opening),
      last_version_(opening.head.last + (after_loss ? kVersionsLostMax : 0)),
      inherited_(after_loss ? last_version_ : opening.head.previous) {}

Slot Term::Next(Version last) const {
  DYNAMO_CHECK(last >= last_version_);  // Rule 8.
  const StepHead& before = decided_.head;
  return {decided_.term, {before.number + 1, before.previous, before.last, last}};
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
