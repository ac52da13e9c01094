#include "node/core/version/restored_object.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace dynamo {
namespace {

using SiblingPointers = std::vector<const Sibling*>;

SiblingPointers ValuesIn(const Object& object) {
  SiblingPointers values;
  for (const Sibling& sibling : object.siblings) {
    if (!sibling.tombstone) values.push_back(&sibling);
  }
  return values;
}

bool AreEqual(const SiblingPointers& a, const SiblingPointers& b) {
  const auto same = [](const Sibling* one, const Sibling* other) { return one->content == other->content; };
  return std::is_permutation(a.begin(), a.end(), b.begin(), b.end(), same);
}

bool IsWrittenBy(ActorId actor, const Object& object) {
  const auto by_timestamp = object.RegisterValue();
  return object.vclock.Get(actor) > 0 || (by_timestamp != object.siblings.end() && by_timestamp->dot.actor == actor);
}

bool IsYounger(const Object& object, const RestoreTerms& terms) {
  return object.timestamp > terms.timestamp || std::ranges::any_of(object.siblings, [&](const Sibling& sibling) {
           return object.vclock.Covers(sibling.dot) && sibling.last_modified_us > terms.wall_us;
         });
}

}  // namespace

RestoredObject RestoreObject(const Object& there, const Object& backed_up, const ConflictRule& rule,
                             const RestoreTerms& terms) {
  const Object wanted = AsRead(backed_up, rule);
  const SiblingPointers values = ValuesIn(wanted);
  if (values.empty()) return {RestoreOutcome::kNoValue, {}};
  if (IsWrittenBy(terms.actor, there)) return {RestoreOutcome::kDone, {}};
  const Object shown = AsRead(there, rule);
  const SiblingPointers existing = ValuesIn(shown);
  // An owner that survived alone may lack the last writes, which the backup has.
  const bool outdated = terms.same_cluster && Dominates(HeaderOf(backed_up), HeaderOf(there));
  const bool gives_way = existing.empty() || terms.replace || outdated;
  if (!gives_way || AreEqual(existing, values)) return {RestoreOutcome::kKept, {}};
  if (IsYounger(there, terms)) return {RestoreOutcome::kYounger, {}};

  CausalContext context = ContextOf(there);
  // Old copies may still arrive with hints. They must not stand beside the restored values.
  if (terms.same_cluster) context.vclock.Join(backed_up.vclock);
  uint64_t timestamp = 0;
  if (rule.sets_register() && values.size() == 1) {
    // The lowest that wins, so that a client's write that is under way is later.
    timestamp = std::max(std::min(LatestTimestamp(wanted, {}), terms.timestamp), LatestTimestamp(there, {}) + 1);
  }
  RestoredObject restored{RestoreOutcome::kRestored, there};
  for (const Sibling* value : values) {
    Write write{terms.actor, false, value->content, value->last_modified_us, timestamp};
    restored.object = ApplyWrite(restored.object, context, std::move(write));
  }
  return restored;
}

}  // namespace dynamo
