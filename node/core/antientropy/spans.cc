#include "node/core/antientropy/spans.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "node/core/version/object_key.h"

namespace dynamo {

uint64_t PointOf(std::string_view storage_key) { return PositionOfStorageKey(storage_key).high; }

KeyRange KeyRangeOf(Span span) {
  return {ToBytes(Hash128{span.first, 0}), span.last == UINT64_MAX ? Bytes() : ToBytes(Hash128{span.last + 1, 0})};
}

// The end of the ring has the point 0, before which comes the highest point.
Span SpanOfLeaves(PartitionId partition, uint32_t partitions, LeafIndex first, LeafIndex last) {
  const KeyRange keys = LeafKeyRange(partition, partitions, first, last);
  return {PointOf(keys.begin), PointOf(keys.end) - 1};
}

void Spans::Add(Span span) {
  auto next = lasts_.upper_bound(span.first);
  if (next != lasts_.begin() && (span.first == 0 || std::prev(next)->second >= span.first - 1)) --next;
  for (; next != lasts_.end() && (span.last == UINT64_MAX || next->first <= span.last + 1); next = lasts_.erase(next))
    span = {std::min(span.first, next->first), std::max(span.last, next->second)};
  lasts_[span.first] = span.last;
  while (lasts_.size() > kSpansMax) CloseNarrowestGap();
}

void Spans::CloseNarrowestGap() {
  const auto gap_after = [](auto span) { return std::next(span)->first - span->second; };
  auto narrowest = lasts_.begin();
  for (auto span = lasts_.begin(); std::next(span) != lasts_.end(); ++span) {
    if (gap_after(span) < gap_after(narrowest)) narrowest = span;
  }
  narrowest->second = std::next(narrowest)->second;
  lasts_.erase(std::next(narrowest));
}

void Spans::Remove(Span span) {
  for (const auto& [first, last] : std::exchange(lasts_, {})) {
    if (first < span.first) lasts_[first] = std::min(last, span.first - 1);
    if (last > span.last) lasts_[std::max(first, span.last + 1)] = last;
  }
}

std::optional<Span> Spans::FirstFrom(uint64_t from) const {
  const auto found = std::ranges::find_if(lasts_, [from](const auto& span) { return span.second >= from; });
  if (found == lasts_.end()) return std::nullopt;
  return Span{std::max(found->first, from), found->second};
}

}  // namespace dynamo
