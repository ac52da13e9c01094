// Parts of the ring. A *point* is the high half of a position, and a span has all keys whose points lie in it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>

#include "node/core/antientropy/leaf_range.h"

namespace dynamo {

struct Span {
  uint64_t first = 0, last = 0;  // Both belong to the span.

  bool Contains(const Span& other) const { return first <= other.first && other.last <= last; }
  friend bool operator==(const Span&, const Span&) = default;
};

uint64_t PointOf(std::string_view storage_key);
KeyRange KeyRangeOf(Span span);
Span SpanOfLeaves(PartitionId partition, uint32_t partitions, LeafIndex first = 0, LeafIndex last = kTreeLeaves - 1);

// A set of points that needs little space: beyond kSpansMax spans, it also takes the narrowest gaps between them.
class Spans {
 public:
  static constexpr size_t kSpansMax = 64;

  void Add(Span span);
  void Remove(Span span);
  // The first span of the points from `from` on; nullopt: there are none.
  std::optional<Span> FirstFrom(uint64_t from) const;

  bool empty() const { return lasts_.empty(); }
  // The last point of each span, by its first point.
  const std::map<uint64_t, uint64_t>& lasts() const { return lasts_; }

  friend bool operator==(const Spans&, const Spans&) = default;

 private:
  void CloseNarrowestGap();

  std::map<uint64_t, uint64_t> lasts_;
};

}  // namespace dynamo
