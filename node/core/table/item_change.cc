#include "node/core/table/item_change.h"

#include "node/core/table/expression/document.h"
#include "node/core/table/item/codec.h"
#include "node/core/table/item/number.h"

namespace dynamo::table {

// A reader may begin between the preparation and the finish, so the feed's copy always counts.
size_t BytesOf(const ItemChange& change) {
  const size_t copies = static_cast<size_t>(std::ranges::count(change.local, false, &IndexChange::deletes));
  return Encode(change).size() + (copies + 1) * change.item.size();
}

// A time in milliseconds lies beyond the year 9999.
uint64_t ExpiryOf(const Schema& schema, std::string_view item) {
  constexpr uint64_t kYear2026 = 1'767'225'600, kYear10000 = 253'402'300'800;
  const std::optional<Value> value =
      schema.ttl_attribute.empty() ? std::nullopt : AttributeOf(item, schema.ttl_attribute);
  const uint64_t seconds = value && value->type == Type::kNumber ? RoundedUp(value->payload).value_or(0) : 0;
  return seconds < kYear10000 && !IsTooLongAgo(seconds, kYear2026 * kMicrosOfSecond) ? seconds : 0;
}

Item Returned(const WriteItem& write, std::string_view before, std::string_view after) {
  using Returns = WriteItem::Returns;
  if (write.returns == Returns::kNone) return {};
  const std::string_view item = write.returns >= Returns::kAllNew ? after : before;
  if (write.returns == Returns::kAllOld || write.returns == Returns::kAllNew) return Item(item);
  // A removed element of a list leaves its place to the next one.
  std::vector<Path> targets = write.update.Targets();
  std::ranges::sort(targets);
  return Project(item, targets);
}

std::vector<Path> IndexedPaths(const Schema& schema) {
  if (schema.indexes.empty()) return {};
  Index all;
  all.projects_all = false;
  for (const Index& index : schema.indexes) {
    all.key.insert(all.key.end(), index.key.begin(), index.key.end());
    all.included.insert(all.included.end(), index.included.begin(), index.included.end());
  }
  return ProjectedPaths(schema, all);
}

Item NeededBy(const std::vector<IndexChange>& changes, std::string_view item) {
  std::vector<Path> needed;
  for (const IndexChange& change : changes) {
    if (!change.deletes && change.record.empty() && change.projection.empty()) return Item(item);
    needed.insert(needed.end(), change.projection.begin(), change.projection.end());
  }
  std::ranges::sort(needed);
  return Project(item, needed);
}

}  // namespace dynamo::table
