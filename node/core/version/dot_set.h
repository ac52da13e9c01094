// A set of dots in which ranges may be missing. A version vector claims all earlier dots of an actor; this set claims
// only what it contains, so that operations may arrive in any order.
#pragma once

#include <compare>
#include <cstdint>
#include <vector>

#include "common/base/bytes.h"
#include "node/core/version/version_vector.h"

namespace dynamo {

// The dots of one actor from `first` to `last`.
struct DotRange {
  ActorId actor;
  uint64_t first = 0;  // At least 1.
  uint64_t last = 0;

  friend auto operator<=>(const DotRange&, const DotRange&) = default;
};

// Sorted ranges that neither overlap nor touch, so that equal sets have equal encodings.
class DotSet {
 public:
  bool Contains(const Dot& dot) const { return Contains(DotRange{dot.actor, dot.counter, dot.counter}); }
  bool Contains(const DotRange& range) const;
  bool Contains(const DotSet& other) const;
  // The highest counter of the actor; zero if there is none.
  uint64_t Last(ActorId actor) const;

  void Add(const DotRange& range);
  void Add(const Dot& dot) { Add(DotRange{dot.actor, dot.counter, dot.counter}); }
  void Join(const DotSet& other);
  void Subtract(const DotSet& other);

  bool empty() const { return ranges_.empty(); }
  const std::vector<DotRange>& ranges() const { return ranges_; }

  void EncodeTo(ByteWriter& out) const;
  // Invalidates `in` unless the encoding is canonical.
  static DotSet DecodeFrom(ByteReader& in);

  friend bool operator==(const DotSet&, const DotSet&) = default;

 private:
  std::vector<DotRange> ranges_;
};

}  // namespace dynamo
