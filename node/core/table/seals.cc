#include "node/core/table/seals.h"

#include "common/base/check.h"

namespace dynamo::table {
namespace {

uint64_t BacklogOfReader(const FeedCursor& cursor, const consistent::PartitionCounters& counters) {
  return cursor.lease ? counters.logged_bytes - std::min(counters.logged_bytes, cursor.lease->logged_bytes) : 0;
}

// Rule R6: a transaction that holds a lock may still be finished with the lock's stamp.
Stamp ClosedStamp(const Fence& fence, Stamp clock) {
  Stamp closed = clock;
  for (const Lock& lock : fence.locks) closed = std::min(closed, lock.stamp.value_or(1) - 1);
  return closed;
}

// A partition without new entries keeps its fence, so that an idle cluster stores no objects and pulls none.
bool MayStay(const FeedCursor& cursor, const Seal& seal, WallMicros until_us, const Fence& fence) {
  // Far fewer than IsAcrossLoss takes for a loss.
  constexpr consistent::Version kVersionsBehindMax = 1u << 20;
  // Of several readers, only the cursors show whether the slowest one advances (rule F8).
  if (std::ranges::count_if(fence.cursors, [](const FeedCursor& each) { return each.lease.has_value(); }) > 1)
    return false;
  if (AreApart(cursor.lease->until_us, until_us, seal.lease_us / 4)) return false;
  if (!seal.passed) return true;
  // The entries of a backfill are not logged, and only the relay's cursor shows them.
  return seal.passed->logged_bytes == cursor.lease->logged_bytes &&
         fence.CursorOf(FeedCursor::kRelay) <= cursor.through &&
         seal.passed->version < VersionOfEntry(cursor.through) + kVersionsBehindMax;
}

}  // namespace

uint64_t BacklogOf(const Fence& fence, const consistent::PartitionCounters& counters) {
  uint64_t most = 0;
  for (const FeedCursor& cursor : fence.cursors) most = std::max(most, BacklogOfReader(cursor, counters));
  return most;
}

bool DropFailedReaders(const consistent::View& view, uint64_t backlog_max, Fence* fence) {
  return std::erase_if(fence->cursors, [&](const FeedCursor& cursor) {
           return cursor.lease && (cursor.lease->until_us < view.median_time() ||
                                   IsAcrossLoss(VersionOfEntry(cursor.through), view.version()) ||
                                   BacklogOfReader(cursor, view.counters()) > backlog_max);
         }) > 0;
}

Sealed ApplySeal(const Seal& seal, const Layout& layout, uint32_t partition, uint64_t backlog_max,
                 consistent::View* view, Fence* fence) {
  const Stamp clock_before = view->counters().clock;
  view->RaiseClock(std::max({Stamp{1}, seal.least, view->median_time()}));
  const FeedMark end{view->version(), view->counters().logged_bytes};
  const auto is_own = [&seal](const FeedCursor& cursor) { return cursor.lease && cursor.reader == seal.reader; };
  std::vector<FeedCursor>& cursors = fence->cursors;
  if (seal.action == Seal::Action::kEnd) std::erase_if(cursors, is_own);
  if (seal.action == Seal::Action::kBegin && seal.reader != FeedCursor::kRelay && std::ranges::none_of(cursors, is_own))
    cursors.push_back({seal.reader, EndOfVersion(layout, partition, end.version), FeedLease{end.logged_bytes}});
  const WallMicros until_us = std::max(view->median_time(), view->now()) + seal.lease_us;
  if (const auto own = std::ranges::find_if(cursors, is_own);
      own != cursors.end() && !MayStay(*own, seal, until_us, *fence)) {
    own->lease->until_us = until_us;
    if (seal.passed && seal.passed->version > VersionOfEntry(own->through)) {
      own->through = EndOfVersion(layout, partition, seal.passed->version);
      own->lease->logged_bytes = seal.passed->logged_bytes;
    }
  }
  DropFailedReaders(*view, backlog_max, fence);

  Sealed sealed{std::nullopt, end, view->counters().clock, ClosedStamp(*fence, view->counters().clock)};
  DYNAMO_CHECK(sealed.clock != 0 && sealed.clock >= clock_before);  // Rule R1.
  DYNAMO_CHECK(sealed.closed <= sealed.clock);                      // Rule R6.
  DYNAMO_CHECK(sealed.clock >= seal.least);                         // Rule R13.
  if (const auto own = std::ranges::find_if(cursors, is_own); own != cursors.end())
    sealed.cursor = {VersionOfEntry(own->through), own->lease->logged_bytes};
  return sealed;
}

}  // namespace dynamo::table
