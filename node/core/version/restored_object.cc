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

// The values are moved and not copied, because concurrent siblings can take a good part of a node's memory.
RestoredObject RestoreObject(Object there, Object backed_up, const ConflictRule& rule, const RestoreTerms& terms) {
  const bool is_done = IsWrittenBy(terms.actor, there);
  const bool is_younger = IsYounger(there, terms);
  // An owner that survived alone may lack the last writes, which the backup has.
  const bool is_outdated = terms.same_cluster && Dominates(HeaderOf(backed_up), HeaderOf(there));
  const uint64_t latest_there = LatestTimestamp(there, {});
  Object restored{there.vclock, there.timestamp, {}};
  CausalContext context = ContextOf(there);
  // Old copies may still arrive with hints. They must not stand beside the restored values.
  if (terms.same_cluster) context.vclock.Join(backed_up.vclock);

  Object wanted = AsRead(std::move(backed_up), rule);
  const SiblingPointers values = ValuesIn(wanted);
  if (values.empty()) return {RestoreOutcome::kNoValue, {}};
  if (is_done) return {RestoreOutcome::kDone, {}};
  const Object shown = AsRead(std::move(there), rule);
  const SiblingPointers existing = ValuesIn(shown);
  const bool gives_way = existing.empty() || terms.replace || is_outdated;
  if (!gives_way || AreEqual(existing, values)) return {RestoreOutcome::kKept, {}};
  if (is_younger) return {RestoreOutcome::kYounger, {}};

  uint64_t timestamp = 0;
  if (rule.overwrites_by_timestamp() && values.size() == 1) {
    // The lowest that wins, so that a client's write that is under way is later.
    timestamp = std::max(std::min(LatestTimestamp(wanted, {}), terms.timestamp), latest_there + 1);
  }
  for (Sibling& value : wanted.siblings) {
    if (value.tombstone) continue;
    Write write{terms.actor, false, std::move(value.content), value.last_modified_us, timestamp};
    restored = ApplyWrite(restored, context, std::move(write));
  }
  return {RestoreOutcome::kRestored, std::move(restored)};
}

}  // namespace dynamo
