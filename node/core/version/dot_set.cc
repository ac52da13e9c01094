#include "node/core/version/dot_set.h"

#include <algorithm>
#include <tuple>

#include "common/base/check.h"

namespace dynamo {
namespace {

constexpr size_t kRangeBytesMin = 10;  // Actor id and two one-byte numbers.

// The first range that ends at or after the dot, or of a later actor.
auto FindRange(auto& ranges, const Dot& dot) {
  return std::ranges::lower_bound(ranges, std::tie(dot.actor, dot.counter), {},
                                  [](const DotRange& range) { return std::tie(range.actor, range.last); });
}

}  // namespace

bool DotSet::Contains(const DotRange& range) const {
  const auto at = FindRange(ranges_, Dot{range.actor, range.last});
  return at != ranges_.end() && at->actor == range.actor && at->first <= range.first;
}

bool DotSet::Contains(const DotSet& other) const {
  return std::ranges::all_of(other.ranges_, [this](const DotRange& range) { return Contains(range); });
}

uint64_t DotSet::Last(ActorId actor) const {
  const auto after = FindRange(ranges_, Dot{actor, kCounterMax + 1});
  return after != ranges_.begin() && std::prev(after)->actor == actor ? std::prev(after)->last : 0;
}

void DotSet::Add(const DotRange& range) {
  DYNAMO_CHECK(range.actor != ActorId{} && range.first >= 1 && range.first <= range.last && range.last <= kCounterMax);
  DotRange added = range;
  // Ranges that overlap the new one, or touch it, become part of it.
  const auto begin = FindRange(ranges_, Dot{range.actor, range.first - 1});
  auto end = begin;
  for (; end != ranges_.end() && end->actor == range.actor && end->first <= range.last + 1; ++end) {
    added.first = std::min(added.first, end->first);
    added.last = std::max(added.last, end->last);
  }
  if (begin == end) {
    ranges_.insert(begin, added);
  } else {
    *begin = added;
    ranges_.erase(begin + 1, end);
  }
}

void DotSet::Join(const DotSet& other) {
  for (const DotRange& range : other.ranges_) Add(range);
}

void DotSet::Subtract(const DotSet& other) {
  if (ranges_.empty()) return;
  std::vector<DotRange> left;
  for (DotRange range : ranges_) {
    auto cut = FindRange(other.ranges_, Dot{range.actor, range.first});
    for (; cut != other.ranges_.end() && cut->actor == range.actor && cut->first <= range.last; ++cut) {
      if (range.first < cut->first) left.push_back({range.actor, range.first, cut->first - 1});
      range.first = cut->last + 1;
      if (range.first > range.last) break;
    }
    if (range.first <= range.last) left.push_back(range);
  }
  ranges_ = std::move(left);
}

void DotSet::EncodeTo(ByteWriter& out) const {
  out.Varint(ranges_.size());
  for (const DotRange& range : ranges_) {
    out.U64(range.actor.value);
    out.Varint(range.first);
    out.Varint(range.last - range.first);
  }
}

DotSet DotSet::DecodeFrom(ByteReader& in) {
  DotSet set;
  const size_t count = in.Count(kRangeBytesMin);
  set.ranges_.reserve(count);
  for (size_t i = 0; i < count && in.ok(); ++i) {
    DotRange range{{in.U64()}, in.Varint(), 0};
    const uint64_t more = in.Varint();
    if (range.actor == ActorId{} || range.first == 0 || range.first > kCounterMax || more > kCounterMax - range.first) {
      in.Invalidate();
      break;
    }
    range.last = range.first + more;
    if (!set.ranges_.empty()) {
      const DotRange& previous = set.ranges_.back();
      const bool follows =
          previous.actor < range.actor || (previous.actor == range.actor && previous.last + 1 < range.first);
      if (!follows) in.Invalidate();
    }
    set.ranges_.push_back(range);
  }
  return in.ok() ? set : DotSet();
}

}  // namespace dynamo
