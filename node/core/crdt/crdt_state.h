// The replicated state of a counter or set, and the operations that change it.
//
// A coordinator turns a client's change into an operation, and replicas apply it: in any order, more than once, or
// late. The state is a function of the set of operations applied, whatever their order. So two replicas that have
// applied the same operations store the same bytes, and the set alone tells which replica has more.
//
//  - Each operation has a range of dots. A set element is there while one of the dots that added it is alive. An
//    operation that adds the element again, or removes it, names the dots that it supersedes. Those whose own operation
//    is still on its way are remembered in `superseded`, so that it adds nothing when it comes. What that operation
//    supersedes itself stays until then: a replica without it may still show an element that was removed.
//  - Each actor has its own entry in a counter, with the sum of its increments. Removing a counter notes these sums, so
//    that concurrent increments survive alone. Later increments repeat the notes, so that a replica has removed all
//    entries or none.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "common/base/bytes.h"
#include "common/base/hash.h"
#include "common/base/result.h"
#include "node/core/crdt/crdt_type.h"
#include "node/core/version/dot_set.h"

namespace dynamo {

// What one actor has added to a counter. A later `last` comes with the sum of all its increments so far. Once the
// counter is reaped, the sum begins again at zero: a later `first` replaces the entry.
struct CounterEntry {
  ActorId actor;
  uint64_t first = 0;
  uint64_t last = 0;
  int64_t sum = 0;
  uint64_t removed = 0;  // The `last` up to which a delete removed it; zero: never.
  int64_t removed_sum = 0;

  friend bool operator==(const CounterEntry&, const CounterEntry&) = default;
};

// The dots that keep an element in the set, sorted. Never empty where it is stored.
using ElementDots = std::vector<Dot>;
using CrdtElements = std::map<Bytes, ElementDots>;

// Everything except the elements of a set, which are stored one by one if there are many.
struct CrdtHead {
  CrdtType type = CrdtType::kCounter;
  DotSet applied;                     // The operations that this state includes.
  DotSet superseded;                  // Dots that are dead although their operation is not applied yet.
  std::vector<CounterEntry> counter;  // Sorted by actor.
  uint64_t elements = 0;              // How many there are,
  uint64_t bytes = 0;                 // the size of all together,
  Hash128 sum;                        // and the sum of their hashes.

  // There is no value: it was deleted, or the set is empty.
  bool absent() const;

  friend bool operator==(const CrdtHead&, const CrdtHead&) = default;
};

struct CrdtState {
  CrdtHead head;
  CrdtElements elements;

  friend bool operator==(const CrdtState&, const CrdtState&) = default;
};

struct ElementChange {
  Bytes element;
  uint64_t added = 0;  // The counter of the dot that adds it; zero: it is only removed.
  ElementDots superseded;

  friend bool operator==(const ElementChange&, const ElementChange&) = default;
};

struct CrdtOperation {
  CrdtType type = CrdtType::kCounter;
  // From the actor's last operation on the key to this one. On counters, from its first: each includes those before.
  DotRange dots;
  std::vector<CounterEntry> counter;    // The entries that it changes, sorted by actor.
  std::vector<ElementChange> elements;  // Sorted by element.
  DotSet cleared;                       // A delete of a set supersedes all of these dots.

  friend bool operator==(const CrdtOperation&, const CrdtOperation&) = default;
};

struct CrdtLimits {
  size_t changes_max = 10'000;  // In one request.
  size_t element_bytes_max = 64 * 1024;
  uint64_t bytes_max = 50'000'000;     // Of all elements. Concurrent additions may exceed it.
  uint64_t elements_max = UINT64_MAX;  // Likewise.
  int64_t counter_max = int64_t{1} << 62;
};

// The operation that makes `change` on top of the head. `elements` has those of the change that are stored. `actor`
// must not have written the key anywhere else, and what it adds gets dots above `floor`. With `seen`, the context of a
// read, only those elements are removed that the client has seen; a counter is always removed as it is here.
//  kInvalidArgument  a change that the type does not have, or that exceeds a limit of CrdtLimits; a delete with others
//  kTooLarge         the set would exceed `bytes_max` or `elements_max`
//  kConflict         this replica lacks operations that the client has seen: it must get them first
Result<CrdtOperation> CreateOperation(const CrdtHead& head, const CrdtElements& elements, const CrdtChange& change,
                                      const std::optional<DotSet>& seen, ActorId actor, uint64_t floor,
                                      const CrdtLimits& limits);

// Whether the operation concerns elements that it does not name, so that Apply needs all.
inline bool NeedsAllElements(const CrdtOperation& operation) { return !operation.cleared.empty(); }

// Applies the operation unless that has happened before. `elements` has those stored elements that the operation names,
// or all; elements that are no longer there are erased from it. Returns whether anything changed.
bool Apply(const CrdtOperation& operation, CrdtHead* head, CrdtElements* elements);

// The state that includes the operations of both. Commutative, associative and idempotent.
CrdtState Join(CrdtState a, const CrdtState& b);

CrdtValue ValueOf(const CrdtState& state);

// An element's share of CrdtHead::bytes and, as a hash, of CrdtHead::sum.
uint64_t ElementBytes(std::string_view element, const ElementDots& dots);
// Computes the head's `elements`, `bytes` and `sum`.
void Summarize(const CrdtElements& elements, CrdtHead* head);

}  // namespace dynamo
