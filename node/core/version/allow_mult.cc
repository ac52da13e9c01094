#include "node/core/version/allow_mult.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace dynamo {
namespace {

uint64_t TimeOf(const Object& object, const Sibling& sibling) {
  return object.vclock.Covers(sibling.dot) ? sibling.last_modified_us : object.timestamp;
}

Object WithLatestValue(Object object) {
  const auto latest = std::ranges::max_element(object.siblings, {}, [&object](const Sibling& sibling) {
    return std::tuple(TimeOf(object, sibling), sibling.dot);
  });
  std::iter_swap(object.siblings.begin(), latest);
  object.siblings.resize(1);
  return object;
}

// An overwrite removes only the siblings that its coordinator has. It hides the earlier ones that were still on their
// way there. A tombstone hides none, so the key index and reaping need not know the rule.
Object WithoutOverwritten(Object object) {
  const auto overwrite = object.RegisterValue();
  if (overwrite == object.siblings.end() || overwrite->tombstone) return object;
  std::erase_if(object.siblings,
                [&object](const Sibling& sibling) { return TimeOf(object, sibling) < object.timestamp; });
  return object;
}

}  // namespace

uint64_t LatestTimestamp(const Object& state, const CausalContext& context) {
  uint64_t latest = std::max(state.timestamp, context.timestamp);
  for (const Sibling& sibling : state.siblings) {
    // Decoding does not check the times of siblings.
    if (sibling.last_modified_us < kCounterMax) latest = std::max(latest, sibling.last_modified_us);
  }
  return latest;
}

Object ApplyWrite(const Object& state, CausalContext context, Write write, const ConflictRule& rule) {
  if (rule.overwrites_by_timestamp()) return ApplyWrite(state, context, std::move(write));
  if (rule.by_clock()) write.now_us = std::exchange(write.timestamp, 0);
  if (!rule.allow_mult) {
    context.vclock.Join(state.vclock);
    context.timestamp = std::max(context.timestamp, state.timestamp);
  }
  return ApplyWrite(state, context, std::move(write));
}

Object AsRead(Object object, const ConflictRule& rule) {
  if (object.siblings.size() <= 1) return object;
  if (rule.siblings_on_conflict) return WithoutOverwritten(std::move(object));
  if (rule.allow_mult) return object;
  return WithLatestValue(std::move(object));
}

}  // namespace dynamo
