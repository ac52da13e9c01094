#include "node/core/reap/prune.h"

#include <algorithm>
#include <utility>

namespace dynamo {
namespace {

// Siblings are sorted by dot. The value of the register comes last, and needs no entry.
bool HasSiblingOf(const Object& object, ActorId actor) {
  const auto at = std::ranges::lower_bound(object.siblings, Dot{actor, 0}, {}, &Sibling::dot);
  return at != object.siblings.end() && at->dot.actor == actor && object.vclock.Covers(at->dot);
}

}  // namespace

VersionVector DeadEntriesOf(const Object& object) {
  VersionVector dead;
  for (const Dot& entry : object.vclock.entries()) {
    if (!HasSiblingOf(object, entry.actor)) dead.Add(entry);
  }
  return dead;
}

bool HasDead(const Object& object, const Dot& entry) {
  return object.vclock.Get(entry.actor) == entry.counter && !HasSiblingOf(object, entry.actor);
}

Object PruneVector(Object object, const VersionVector& entries) {
  VersionVector left;
  for (const Dot& entry : object.vclock.entries()) {
    // An actor that still has a sibling keeps its entry, because a vector also claims every earlier dot.
    if (!entries.Covers(entry) || HasSiblingOf(object, entry.actor)) left.Add(entry);
  }
  object.vclock = std::move(left);
  return object;
}

bool IsWorthReaping(const Object& object, const ReapLimits& limits) {
  if (!object.deleted()) {
    return object.vclock.size() > limits.vclock_entries_max && !DeadEntriesOf(object).empty();
  }
  return std::none_of(object.siblings.begin(), object.siblings.end(), [&](const Sibling& sibling) {
    return sibling.last_modified_us > limits.written_by && sibling.last_modified_us <= limits.now;
  });
}

}  // namespace dynamo
