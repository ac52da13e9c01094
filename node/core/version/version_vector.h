// Dots and version vectors (Dynamo section 4.4), as in Preguica, Baquero, Almeida, Fonte, Goncalves: "Dotted Version
// Vectors: Logical Clocks for Optimistic Replication".
#pragma once

#include <compare>
#include <cstdint>
#include <vector>

#include "common/base/bytes.h"

namespace dynamo {

// Identifies a writer of versions. Drawn at random at every process start and each time a node becomes an owner of a
// partition (see service/replica/actor_ids.h); never reused. Zero means "none".
struct ActorId {
  uint64_t value = 0;

  friend auto operator<=>(const ActorId&, const ActorId&) = default;
};

// One write. A vector that contains (actor, counter) also claims all earlier dots of that actor for the key.
struct Dot {
  ActorId actor;
  uint64_t counter = 0;

  friend auto operator<=>(const Dot&, const Dot&) = default;
};

// Decoding rejects larger counters, so that malicious input cannot cause an overflow. No key is written that often.
inline constexpr uint64_t kCounterMax = (uint64_t{1} << 63) - 1;

inline bool IsAssigned(const Dot& dot) {
  return dot.actor != ActorId{} && dot.counter >= 1 && dot.counter <= kCounterMax;
}

// The highest counter seen of each actor. Sorted by actor and without zero counters, so that equal vectors have equal
// encodings.
class VersionVector {
 public:
  // Zero for an unknown actor.
  uint64_t Get(ActorId actor) const;
  bool Covers(const Dot& dot) const { return Get(dot.actor) >= dot.counter; }
  // Raises the actor's counter to at least that of the dot. The actor must not be zero, nor the counter above
  // kCounterMax.
  void Add(const Dot& dot);
  // Makes this the smallest vector that covers both.
  void Join(const VersionVector& other);
  // Whether this vector covers every dot of `other`. Equal vectors dominate each other.
  bool Dominates(const VersionVector& other) const;

  bool empty() const { return entries_.empty(); }
  size_t size() const { return entries_.size(); }
  const std::vector<Dot>& entries() const { return entries_; }

  void EncodeTo(ByteWriter& out) const;
  // Invalidates `in` unless the encoding is canonical: sorted, without duplicates or zero actors, and with counters in
  // [1, kCounterMax].
  static VersionVector DecodeFrom(ByteReader& in);

  friend bool operator==(const VersionVector&, const VersionVector&) = default;

 private:
  std::vector<Dot> entries_;
};

}  // namespace dynamo
