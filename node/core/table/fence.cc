#include "node/core/table/fence.h"

#include "node/core/table/item/codec.h"

namespace dynamo::table {

std::vector<Lock> Fence::ExclusiveLocks(uint64_t Lock::* member, uint64_t value) const {
  std::vector<Lock> found;
  for (const Lock& lock : locks) {
    if (!lock.shared && lock.*member == value) found.push_back(lock);
  }
  return found;
}

Revision Fence::RevisionOf(uint64_t table) const {
  const auto own = std::ranges::find(tables, table, &TableRevision::table);
  return own == tables.end() ? revision : std::max(revision, own->revision);
}

bool Fence::Raise(const TableRevision& raised) {
  if (raised.revision <= RevisionOf(raised.table)) return false;
  std::erase_if(tables, [&raised](const TableRevision& each) { return each.table == raised.table; });
  tables.push_back(raised);
  return true;
}

void Fence::DropOldTables(WallMicros now) {
  while (!tables.empty() && (tables.size() > kTablesMax || AreApart(tables.front().raised_us, now, kTableKeptMicros))) {
    revision = std::max(revision, tables.front().revision);
    tables.erase(tables.begin());
  }
}

Bytes Fence::CursorOf(uint64_t reader) const {
  const auto cursor = std::ranges::find(cursors, reader, &FeedCursor::reader);
  return cursor == cursors.end() ? Bytes() : cursor->through;
}

void Fence::MoveCursor(const FeedCursor& moved) {
  const auto cursor = std::ranges::find(cursors, moved.reader, &FeedCursor::reader);
  if (cursor == cursors.end()) return cursors.push_back(moved);
  cursor->through = std::max(cursor->through, moved.through);
}

Bytes Fence::Floor() const {
  Bytes floor = CursorOf(FeedCursor::kRelay);
  for (const FeedCursor& cursor : cursors) floor = std::min(floor, cursor.through);
  return floor;
}

const ParkedTarget* Fence::Parked(uint32_t target) const {
  const auto found = std::ranges::find(parked, target, &ParkedTarget::target);
  return found == parked.end() ? nullptr : &*found;
}

bool Fence::HasDelivered(const Bytes& last, const Bytes& end) const {
  const bool waits = std::ranges::any_of(parked, [&end](const ParkedTarget& target) { return target.first < end; });
  return last <= CursorOf(FeedCursor::kRelay) && !waits;
}

Result<Fence> DecodeFence(std::string_view value) { return value.empty() ? Fence() : Decode<Fence>(value); }

}  // namespace dynamo::table
