#include "node/core/version/object.h"

#include <algorithm>
#include <tuple>

#include "common/base/check.h"

namespace dynamo {
namespace {

// Registers are totally ordered. A context covers all values with its timestamp, so a replaced value is the latest.
bool IsRegisterAtLeast(const Object& a, const Object& b) {
  if (a.timestamp != b.timestamp) return a.timestamp > b.timestamp;
  const auto of_a = a.RegisterValue(), of_b = b.RegisterValue();
  if (of_a == a.siblings.end() || of_b == b.siblings.end()) return of_a == a.siblings.end();
  return *of_a >= *of_b;
}

// Each dot changes from unseen to a value to superseded, never back: the join takes the later of the two states. Two
// values for one dot are impossible unless an actor id was reused; then the greater value wins, so that replicas
// converge.
Object JoinSiblings(Object a, const Object& b) {
  std::vector<Sibling> kept;
  kept.reserve(a.siblings.size() + b.siblings.size());
  auto of_a = a.siblings.begin();
  auto of_b = b.siblings.begin();
  while (of_a != a.siblings.end() || of_b != b.siblings.end()) {
    const bool only_a = of_b == b.siblings.end() || (of_a != a.siblings.end() && of_a->dot < of_b->dot);
    const bool only_b = !only_a && (of_a == a.siblings.end() || of_b->dot < of_a->dot);
    if (only_a) {
      if (!b.vclock.Covers(of_a->dot)) kept.push_back(std::move(*of_a));
      ++of_a;
    } else if (only_b) {
      if (!a.vclock.Covers(of_b->dot)) kept.push_back(*of_b);
      ++of_b;
    } else {
      if (*of_a < *of_b) {
        kept.push_back(*of_b);
      } else {
        kept.push_back(std::move(*of_a));
      }
      ++of_a, ++of_b;
    }
  }
  a.siblings = std::move(kept);
  a.vclock.Join(b.vclock);
  a.timestamp = std::max(a.timestamp, b.timestamp);
  return a;
}

// Whether no sibling of `a`, its register aside, is superseded, or has a greater value, in `b`.
bool KeepsAllSiblings(const Object& a, const Object& b) {
  return std::ranges::all_of(a.siblings, [&b](const Sibling& mine) {
    if (!b.vclock.Covers(mine.dot)) return true;
    const auto other = std::ranges::lower_bound(b.siblings, mine.dot, {}, &Sibling::dot);
    return other != b.siblings.end() && other->dot == mine.dot && *other <= mine;
  });
}

// The order of registers. A replaced value is the latest with its timestamp.
std::tuple<uint64_t, bool, Dot> RegisterOf(const ObjectHeader& header) {
  return {header.timestamp, header.lww_dot == Dot{}, header.lww_dot};
}

Sibling MakeSibling(const Dot& dot, Write write) {
  if (write.tombstone && !write.tombstone_has_content) write.content = {};
  return {dot, write.tombstone, write.now_us, std::move(write.content)};
}

}  // namespace

std::vector<Sibling>::const_iterator Object::RegisterValue() const {
  if (timestamp == 0) return siblings.end();
  return std::ranges::find_if(siblings, [this](const Sibling& sibling) { return !vclock.Covers(sibling.dot); });
}

bool Object::deleted() const { return !never_written() && std::ranges::all_of(siblings, &Sibling::tombstone); }

CausalContext ContextOf(const Object& object) { return {object.vclock, object.timestamp}; }

Object Join(Object a, Object b) {
  Object& earlier = IsRegisterAtLeast(a, b) ? b : a;
  if (const auto value = earlier.RegisterValue(); value != earlier.siblings.end()) earlier.siblings.erase(value);
  return JoinSiblings(std::move(a), b);
}

bool Dominates(const Object& a, const Object& b) {
  return IsRegisterAtLeast(a, b) && a.vclock.Dominates(b.vclock) && KeepsAllSiblings(a, b);
}

Object ApplyWrite(const Object& state, const CausalContext& context, Write write) {
  Object next;
  next.vclock = state.vclock;
  next.vclock.Join(context.vclock);
  const Dot dot{write.actor, std::max(next.vclock.Get(write.actor), write.highest_reaped_counter) + 1};
  if (write.timestamp != 0) {
    DYNAMO_CHECK(write.timestamp > std::max(state.timestamp, context.timestamp) && write.timestamp <= kCounterMax);
    next.timestamp = write.timestamp;
    // Without a dot of its own, this write would leave the version vector as it is, but not the siblings.
    if (!next.vclock.empty()) next.vclock.Add(dot);
    // A node's timestamps only increase, so a timestamp makes the dot as unique as a counter.
    const Dot by_timestamp{write.actor, write.timestamp};
    next.siblings.push_back(MakeSibling(by_timestamp, std::move(write)));
    return next;
  }
  next.vclock.Add(dot);
  next.timestamp = std::max(state.timestamp, context.timestamp);
  const auto by_timestamp = state.RegisterValue();
  for (auto at = state.siblings.begin(); at != state.siblings.end(); ++at) {
    const bool seen = at == by_timestamp ? context.timestamp >= state.timestamp : context.vclock.Covers(at->dot);
    if (!seen) next.siblings.push_back(*at);
  }
  const auto at = std::ranges::lower_bound(next.siblings, dot, {}, &Sibling::dot);
  next.siblings.insert(at, MakeSibling(dot, std::move(write)));
  return next;
}

ObjectHeader HeaderOf(const Object& object) {
  const auto by_timestamp = object.RegisterValue();
  ObjectHeader header;
  header.vclock = object.vclock;
  header.timestamp = object.timestamp;
  if (by_timestamp != object.siblings.end()) header.lww_dot = by_timestamp->dot;
  header.has_value = !std::ranges::all_of(object.siblings, &Sibling::tombstone);
  return header;
}

bool Dominates(const ObjectHeader& a, const ObjectHeader& b) {
  if (b.never_written()) return true;
  if (a.merges_by_content || b.merges_by_content) return false;
  return RegisterOf(a) >= RegisterOf(b) && a.vclock.Dominates(b.vclock);
}

bool Includes(const ObjectHeader& state, const Dot& write, bool by_timestamp) {
  return by_timestamp ? RegisterOf(state) >= std::tuple(write.counter, false, write) : state.vclock.Covers(write);
}

}  // namespace dynamo
