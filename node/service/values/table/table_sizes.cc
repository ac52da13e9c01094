#include "node/service/values/table/table_sizes.h"

#include "node/service/values/table/items.h"

namespace dynamo::table {
namespace {

constexpr Duration kEstimateValidFor = std::chrono::minutes(10);
// Test suites create and describe tables all the time.
constexpr WallMicros kCountedFromAge = 60'000'000;
constexpr uint64_t kCountedItemsMax = 10'000, kCountedBytesMax = 16 * kPageSizeMax;
constexpr size_t kEstimatesMax = 1u << 16;

}  // namespace

TableSize TableSizes::Of(const TablePtr& table, uint64_t index_id) {
  if (shard_->CorrectedWallTime() < table->definition.created_us + kCountedFromAge) return {};
  if (estimates_.size() > kEstimatesMax) estimates_.clear();
  Estimate& estimate = estimates_[{table->schema().id, index_id}];
  if (shard_->Now() >= estimate.valid_until) {
    estimate.valid_until = shard_->Now() + kEstimateValidFor;
    shard_->env.scope->Spawn(Count(table, index_id));
  }
  return estimate.size;
}

Async<> TableSizes::Count(TablePtr table, uint64_t index_id) {
  const Result<KeyLocks::Guard> turn = co_await turns_.Lock();
  const Schema& schema = table->schema();
  PageRequest request{table->layout.Segment(schema, schema.IndexWithId(index_id)),
                      {.index_id = index_id, .only_counts = true}};
  TableSize counted;
  while (turn) {
    request.limit = kCountedItemsMax + 1 - counted.items;
    const Result<ItemPage> page = co_await ReadPage(catalog_, table, request, catalog_->calls()->NewDeadline());
    if (!page) break;
    const std::optional<Bytes>& through = page->selected.through;
    counted = {counted.items + page->selected.scanned, counted.bytes + page->selected.size};
    if (!through || counted.items > kCountedItemsMax || counted.bytes > kCountedBytesMax) {
      const uint64_t prefixes = through ? PrefixOfKey(*through) + 1 : kPrefixes;
      estimates_[{schema.id, index_id}].size = {counted.items * kPrefixes / prefixes,
                                                counted.bytes * kPrefixes / prefixes};
      co_return;
    }
    request.range.KeepAfter(*through);
    co_await shard_->background_admission.Spend(page->selected.size);
  }
  estimates_[{schema.id, index_id}].valid_until = TimePoint::min();
}

}  // namespace dynamo::table
