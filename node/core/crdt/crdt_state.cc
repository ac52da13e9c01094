#include "node/core/crdt/crdt_state.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <tuple>
#include <utility>

#include "common/base/bytes.h"

namespace dynamo {
namespace {

constexpr uint64_t kDotBytes = 10;  // An estimate, so that an element's size does not depend on who added it.

Hash128 HashOfElement(std::string_view element, const ElementDots& dots) {
  Bytes encoded;
  ByteWriter out(&encoded);
  out.String(element);
  for (const Dot& dot : dots) {
    out.U64(dot.actor.value);
    out.Varint(dot.counter);
  }
  return HashOf(encoded);
}

// A sum does not depend on the order, and a changed element costs one subtraction and one addition.
void AddElement(std::string_view element, const ElementDots& dots, CrdtHead* head) {
  if (dots.empty()) return;
  const Hash128 hash = HashOfElement(element, dots);
  ++head->elements;
  head->bytes += ElementBytes(element, dots);
  head->sum.high += hash.high;
  head->sum.low += hash.low;
}

void SubtractElement(std::string_view element, const ElementDots& dots, CrdtHead* head) {
  if (dots.empty()) return;
  const Hash128 hash = HashOfElement(element, dots);
  --head->elements;
  head->bytes -= ElementBytes(element, dots);
  head->sum.high -= hash.high;
  head->sum.low -= hash.low;
}

void InsertDot(const Dot& dot, ElementDots* dots) {
  const auto at = std::ranges::lower_bound(*dots, dot);
  if (at == dots->end() || *at != dot) dots->insert(at, dot);
}

CounterEntry JoinEntries(CounterEntry a, const CounterEntry& b) {
  if (a.first != b.first) return a.first > b.first ? a : b;
  std::tie(a.last, a.sum) = std::max(std::tuple(a.last, a.sum), std::tuple(b.last, b.sum));
  std::tie(a.removed, a.removed_sum) =
      std::max(std::tuple(a.removed, a.removed_sum), std::tuple(b.removed, b.removed_sum));
  return a;
}

void JoinCounters(const std::vector<CounterEntry>& from, std::vector<CounterEntry>* into) {
  for (const CounterEntry& entry : from) {
    const auto at = std::ranges::lower_bound(*into, entry.actor, {}, &CounterEntry::actor);
    if (at != into->end() && at->actor == entry.actor) {
      *at = JoinEntries(*at, entry);
    } else {
      into->insert(at, entry);
    }
  }
}

// Sums of single actors may exceed 64 bits together, and still give a small total.
__int128 TotalOf(const std::vector<CounterEntry>& counter) {
  __int128 total = 0;
  for (const CounterEntry& entry : counter) total += static_cast<__int128>(entry.sum) - entry.removed_sum;
  return total;
}

// `dead`: whether the other side knows that a dot is superseded.
template <class Dead>
ElementDots JoinDots(const ElementDots& a, const Dead& dead_in_b, const ElementDots& b, const Dead& dead_in_a) {
  ElementDots joined;
  for (const Dot& dot : a) {
    if (std::ranges::binary_search(b, dot) || !dead_in_b(dot)) joined.push_back(dot);
  }
  for (const Dot& dot : b) {
    if (!std::ranges::binary_search(a, dot) && !dead_in_a(dot)) InsertDot(dot, &joined);
  }
  return joined;
}

Status CheckLimits(const CrdtChange& change, const CrdtLimits& limits) {
  if (change.add.size() + change.remove.size() > limits.changes_max) {
    return Fail(Errc::kInvalidArgument, fmt::format("{} changes in one request; the limit is {}",
                                                    change.add.size() + change.remove.size(), limits.changes_max));
  }
  for (const auto* elements : {&change.add, &change.remove}) {
    for (const Bytes& element : *elements) {
      if (element.size() <= limits.element_bytes_max) continue;
      return Fail(Errc::kInvalidArgument,
                  fmt::format("an element has {} bytes; the limit is {}", element.size(), limits.element_bytes_max));
    }
  }
  return {};
}

Status CheckType(CrdtType type, const CrdtChange& change) {
  if (change.type != type) {
    return Fail(Errc::kInvalidArgument, fmt::format("the bucket type holds a {}, but the operation is for a {}",
                                                    CrdtTypeName(type), CrdtTypeName(change.type)));
  }
  if (change.clear && (change.increment != 0 || !change.add.empty() || !change.remove.empty())) {
    return Fail(Errc::kInvalidArgument, "a delete cannot have other changes");
  }
  const bool counter = type == CrdtType::kCounter;
  if (counter ? !change.add.empty() || !change.remove.empty() : change.increment != 0) {
    return Fail(Errc::kInvalidArgument, fmt::format("a {} does not have this operation", CrdtTypeName(type)));
  }
  if (type == CrdtType::kGrowOnlySet && !change.remove.empty()) {
    return Fail(Errc::kInvalidArgument, "elements of a gset cannot be removed");
  }
  return {};
}

Status Increment(const CrdtHead& head, int64_t by, int64_t counter_max, ActorId actor, CrdtOperation* operation) {
  CounterEntry entry{.actor = actor, .first = operation->dots.last};
  const auto own = std::ranges::lower_bound(head.counter, actor, {}, &CounterEntry::actor);
  if (own != head.counter.end() && own->actor == actor) entry = *own;
  const __int128 total = TotalOf(head.counter) + by;
  if (total > counter_max || total < -static_cast<__int128>(counter_max) ||
      __builtin_add_overflow(entry.sum, by, &entry.sum)) {
    return Fail(Errc::kInvalidArgument,
                fmt::format("the counter would overflow: its limits are -{0} and {0}", counter_max));
  }
  entry.last = operation->dots.last;
  // With this actor's removed part alone, a replica without the delete would show a sum that never was.
  for (const CounterEntry& other : head.counter) {
    if (other.removed == 0) continue;
    operation->counter.push_back(
        {other.actor, other.first, other.removed, other.removed_sum, other.removed, other.removed_sum});
  }
  JoinCounters({entry}, &operation->counter);
  return {};
}

void Clear(const CrdtHead& head, const std::optional<DotSet>& seen, CrdtOperation* operation) {
  if (head.type != CrdtType::kCounter) {
    operation->cleared = seen ? *seen : head.applied;
    if (!seen) operation->cleared.Join(head.superseded);
    return;
  }
  operation->counter = head.counter;
  for (CounterEntry& entry : operation->counter) entry.removed = entry.last, entry.removed_sum = entry.sum;
}

// The elements of a change, each once.
std::map<std::string_view, bool> ElementsOf(const CrdtChange& change) {
  std::map<std::string_view, bool> added;
  for (const Bytes& element : change.remove) added[element] = false;
  for (const Bytes& element : change.add) added[element] = true;
  return added;
}

}  // namespace

bool CrdtHead::absent() const {
  if (type != CrdtType::kCounter) return elements == 0;
  return std::ranges::all_of(counter, [](const CounterEntry& entry) { return entry.removed == entry.last; });
}

uint64_t ElementBytes(std::string_view element, const ElementDots& dots) {
  return element.size() + kDotBytes * dots.size();
}

void Summarize(const CrdtElements& elements, CrdtHead* head) {
  head->elements = head->bytes = 0;
  head->sum = {};
  for (const auto& [element, dots] : elements) AddElement(element, dots, head);
}

Result<CrdtOperation> CreateOperation(const CrdtHead& head, const CrdtElements& elements, const CrdtChange& change,
                                      const std::optional<DotSet>& seen, ActorId actor, uint64_t floor,
                                      const CrdtLimits& limits) {
  if (Status ok = CheckType(head.type, change); !ok) return Fail(std::move(ok.error()));
  if (Status ok = CheckLimits(change, limits); !ok) return Fail(std::move(ok.error()));
  const bool removes = !change.remove.empty() || change.clear;
  if (removes && seen && !head.applied.Contains(*seen)) {
    return Fail(Errc::kConflict, "this replica has not seen all that the context has");
  }
  const std::map<std::string_view, bool> changed = ElementsOf(change);
  const auto additions =
      static_cast<uint64_t>(std::ranges::count(changed, true, [](const auto& c) { return c.second; }));

  CrdtOperation operation{.type = head.type, .dots = {}, .counter = {}, .elements = {}, .cleared = {}};
  const uint64_t before = head.applied.Last(actor);
  // Operations on a counter include the actor's earlier ones.
  const uint64_t first = head.type == CrdtType::kCounter ? 1 : before + 1;
  operation.dots = {actor, first, std::max(before, floor) + std::max<uint64_t>(additions, 1)};
  if (change.clear) {
    Clear(head, seen, &operation);
    return operation;
  }
  if (head.type == CrdtType::kCounter) {
    if (Status ok = Increment(head, change.increment, limits.counter_max, actor, &operation); !ok) {
      return Fail(std::move(ok.error()));
    }
    return operation;
  }
  uint64_t next = operation.dots.last - additions;
  uint64_t growth = 0, created = 0;
  for (const auto& [element, added] : changed) {
    ElementChange one{Bytes(element), added ? ++next : 0, {}};
    if (const auto stored = elements.find(one.element); stored != elements.end()) {
      // An addition also supersedes additions that the client has not seen: the element is there either way.
      for (const Dot& dot : stored->second) {
        if (added || !seen || seen->Contains(dot)) one.superseded.push_back(dot);
      }
    } else if (added) {
      growth += ElementBytes(element, {Dot{actor, next}});
      ++created;
    }
    operation.elements.push_back(std::move(one));
  }
  if (growth > 0 && head.bytes + growth > limits.bytes_max) {
    return Fail(
        Errc::kTooLarge,
        fmt::format(
            "the set would be {} bytes; the limit is {} (object-bytes-max, which a small memory-budget-bytes lowers)",
            head.bytes + growth, limits.bytes_max));
  }
  if (created > 0 && head.elements + created > limits.elements_max) {
    return Fail(Errc::kTooLarge,
                fmt::format("the set would have {} elements; the limit is {}, which follows from memory-budget-bytes",
                            head.elements + created, limits.elements_max));
  }
  return operation;
}

bool Apply(const CrdtOperation& operation, CrdtHead* head, CrdtElements* elements) {
  if (head->applied.Contains(operation.dots)) return false;
  JoinCounters(operation.counter, &head->counter);
  const auto replace = [&](CrdtElements::iterator at, ElementDots dots) {
    SubtractElement(at->first, at->second, head);
    AddElement(at->first, dots, head);
    at->second = std::move(dots);
    return at->second.empty() ? elements->erase(at) : std::next(at);
  };

  if (!operation.cleared.empty()) {
    for (auto at = elements->begin(); at != elements->end();) {
      ElementDots left = at->second;
      std::erase_if(left, [&](const Dot& dot) { return operation.cleared.Contains(dot); });
      at = replace(at, std::move(left));
    }
    head->superseded.Join(operation.cleared);
  }
  for (const ElementChange& change : operation.elements) {
    const auto at = elements->try_emplace(change.element).first;
    ElementDots dots = at->second;
    for (const Dot& dot : change.superseded) {
      std::erase(dots, dot);
      if (!head->applied.Contains(dot)) head->superseded.Add(dot);
    }
    const Dot added{operation.dots.actor, change.added};
    if (change.added != 0 && !head->superseded.Contains(added)) InsertDot(added, &dots);
    replace(at, std::move(dots));
  }
  head->applied.Add(operation.dots);
  head->superseded.Subtract(head->applied);
  return true;
}

CrdtState Join(CrdtState a, const CrdtState& b) {
  const auto dead_in = [](const CrdtHead& head) {
    return [&head](const Dot& dot) { return head.applied.Contains(dot) || head.superseded.Contains(dot); };
  };
  const auto dead_in_a = dead_in(a.head);
  const auto dead_in_b = dead_in(b.head);
  CrdtState joined;
  joined.head.type = a.head.type;
  static const ElementDots kNone;
  for (const auto& [element, dots] : a.elements) {
    const auto other = b.elements.find(element);
    ElementDots both = JoinDots(dots, dead_in_b, other == b.elements.end() ? kNone : other->second, dead_in_a);
    if (!both.empty()) joined.elements.emplace_hint(joined.elements.end(), element, std::move(both));
  }
  for (const auto& [element, dots] : b.elements) {
    if (a.elements.contains(element)) continue;
    ElementDots only = JoinDots(kNone, dead_in_b, dots, dead_in_a);
    if (!only.empty()) joined.elements.emplace(element, std::move(only));
  }
  joined.head.applied = a.head.applied;
  joined.head.applied.Join(b.head.applied);
  joined.head.superseded = a.head.superseded;
  joined.head.superseded.Join(b.head.superseded);
  joined.head.superseded.Subtract(joined.head.applied);
  joined.head.counter = std::move(a.head.counter);
  JoinCounters(b.head.counter, &joined.head.counter);
  Summarize(joined.elements, &joined.head);
  return joined;
}

CrdtValue ValueOf(const CrdtState& state) {
  CrdtValue value{.type = state.head.type, .counter = 0, .elements = {}};
  constexpr __int128 kMin = std::numeric_limits<int64_t>::min(), kMax = std::numeric_limits<int64_t>::max();
  value.counter = static_cast<int64_t>(std::clamp(TotalOf(state.head.counter), kMin, kMax));
  value.elements.reserve(state.elements.size());
  for (const auto& [element, dots] : state.elements) value.elements.push_back(element);
  return value;
}

}  // namespace dynamo
