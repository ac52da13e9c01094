#include "node/core/crdt/restored_crdt.h"

#include <algorithm>
#include <optional>

namespace dynamo {
namespace {

// The counter without what was added since the restore began. nullopt: it may have been deleted since, or an actor has
// added to it before and after.
std::optional<CrdtState> CounterBefore(const RestoreTerms& terms, const DotSet& backed_up, const CrdtHead& now) {
  CrdtState before;
  DotSet since;
  for (const CounterEntry& entry : now.counter) {
    const uint64_t seen = backed_up.Last(entry.actor);
    if (entry.last <= seen) {
      before.head.counter.push_back(entry);
    } else if (entry.first > std::max(terms.timestamp, seen)) {
      since.Add({entry.actor, 1, entry.last});
    } else if (entry.last > std::max(terms.timestamp, terms.renewed)) {
      return std::nullopt;
    } else {
      before.head.counter.push_back(entry);
    }
  }
  if (before.head.absent()) return std::nullopt;
  before.head.applied = now.applied;
  before.head.applied.Subtract(since);
  return before;
}

}  // namespace

RestoredCrdt RestoreCrdt(const CrdtState& there, const CrdtState& backed_up, const RestoreTerms& terms) {
  if (backed_up.head.absent()) return {RestoreOutcome::kNoValue, {}};
  if (there.head.applied.Last(terms.actor) > 0) return {RestoreOutcome::kDone, {}};
  // What the backup has is older than the restore, even if a clock was ahead.
  const DotSet& seen = backed_up.head.applied;
  const bool younger = std::ranges::any_of(there.head.applied.ranges(), [&](const DotRange& range) {
    return range.last > std::max(terms.timestamp, seen.Last(range.actor));
  });
  const std::optional<CrdtState> counter =
      younger && there.head.type == CrdtType::kCounter ? CounterBefore(terms, seen, there.head) : std::nullopt;
  const CrdtState& before = counter ? *counter : there;
  // An owner that survived alone may lack the last changes, which the backup has.
  const bool outdated = terms.same_cluster && backed_up.head.applied.Contains(before.head.applied);
  const bool gives_way = before.head.absent() || ((terms.replace || outdated) && ValueOf(before) != ValueOf(backed_up));
  if (!gives_way) return {RestoreOutcome::kKept, {}};
  if (younger && !counter) return {RestoreOutcome::kYounger, {}};

  CrdtChange removal;
  removal.type = there.head.type;
  removal.clear = true;
  RestoredCrdt restored{RestoreOutcome::kRestored,
                        CreateOperation(before.head, {}, removal, {}, terms.actor, /*floor=*/0, {}).value()};
  CrdtOperation& operation = restored.operation;
  if (there.head.type == CrdtType::kCounter) {
    CounterEntry entry{.actor = terms.actor, .first = 1, .last = 1, .sum = ValueOf(backed_up).counter};
    operation.counter.insert(std::ranges::lower_bound(operation.counter, entry.actor, {}, &CounterEntry::actor), entry);
    return restored;
  }
  uint64_t added = 0;
  for (const auto& [element, dots] : backed_up.elements) operation.elements.push_back({element, ++added, {}});
  operation.dots.last = added;
  return restored;
}

}  // namespace dynamo
