#include "node/service/values/table/table_sizes.h"

#include "common/base/backoff.h"
#include "node/service/values/table/items.h"

namespace dynamo::table {
namespace {

constexpr Duration kEstimateValidFor = std::chrono::minutes(10);
// Test suites create and describe tables all the time.
constexpr WallMicros kCountedFromAge = 60'000'000;
constexpr uint64_t kCountedItemsMax = 10'000, kCountedBytesMax = 16 * kPageSizeMax;
constexpr size_t kEstimatesMax = 1u << 16;
constexpr Duration kCountAwaitedFor = std::chrono::minutes(1);

struct LeadersEstimate {
  uint64_t items = 0, bytes = 0;
  int64_t valid_for_us = 0;  // 0: a count is running.

  static auto Fields(auto& self) { return std::tie(self.items, self.bytes, self.valid_for_us); }
};

}  // namespace

TableSize TableSizes::Of(const TablePtr& table, uint64_t index_id) {
  if (shard_->CorrectedWallTime() < table->definition.created_us + kCountedFromAge) return {};
  return Current(&learned_, {table->schema().id, index_id}, &TableSizes::AskLeader).size;
}

consistent::Reply TableSizes::Answer(std::string_view question) {
  return Decode<Question>(question).map([this](Question decoded) {
    const Estimate estimate = Current(&counted_, decoded, &TableSizes::Count);
    const Duration valid_for = std::max(estimate.valid_until, shard_->Now()) - shard_->Now();
    return Encode(LeadersEstimate{estimate.size.items, estimate.size.bytes, valid_for.count()});
  });
}

TableSizes::Estimate TableSizes::Current(Estimates* estimates, Question question, Renewal renewal) {
  if (estimates->size() > kEstimatesMax) estimates->clear();
  Estimate& stored = (*estimates)[question];
  const Estimate estimate = stored;
  if (shard_->Now() >= stored.valid_until && !std::exchange(stored.is_renewed, true))
    shard_->env.scope->Spawn(Renew(estimates, question, renewal));
  return estimate;
}

Async<> TableSizes::Renew(Estimates* estimates, Question question, Renewal renewal) {
  const Result<Estimate> renewed = co_await (this->*renewal)(question);
  Estimate& stored = (*estimates)[question];
  stored = renewed.value_or(Estimate{stored.size});
}

Async<Result<TableSizes::Estimate>> TableSizes::AskLeader(Question question) {
  const consistent::Call call{{kTablesType, kCatalogPartition},
                              {},
                              consistent::ProcedureId::kTableSize,
                              Encode(question),
                              peer::GroupCall::LEADER_READ};
  const TimePoint until = shard_->Now() + kCountAwaitedFor;
  for (Backoff backoff(std::chrono::milliseconds(200), std::chrono::seconds(20)); shard_->Now() < until;) {
    const auto answer = (co_await catalog_->calls()->Run(call)).and_then(Decode<LeadersEstimate>);
    if (!answer) co_return Fail(answer.error());
    if (const Duration valid_for = std::min(Duration(answer->valid_for_us), kEstimateValidFor); valid_for > Duration(0))
      co_return Estimate{{answer->items, answer->bytes}, shard_->Now() + valid_for};
    co_await shard_->env.Sleep(backoff.Next());
  }
  co_return Fail(Errc::kUnavailable, "the leader of the catalog has not counted the table");
}

Async<Result<TableSizes::Estimate>> TableSizes::Count(Question question) {
  const Result<KeyLocks::Guard> turn = co_await turns_.Lock();
  if (!turn) co_return Fail(turn.error());
  const Result<TablePtr> table = co_await catalog_->FindById(question.table_id, kNoDeadline);
  if (!table) co_return Fail(table.error());
  const Result<TableSize> size = co_await Sample(*table, question.index_id, kNoDeadline);
  if (!size) co_return Fail(size.error());
  co_return Estimate{*size, shard_->Now() + kEstimateValidFor};
}

Async<Result<TableSize>> TableSizes::Sample(TablePtr table, uint64_t index_id, TimePoint deadline) {
  const Schema& schema = table->schema();
  const Index* const index = schema.IndexWithId(index_id);
  if (index == nullptr && index_id != 0) co_return Fail(NoSuchTable());
  const bool is_background = deadline == kNoDeadline;
  const TimePoint ends = is_background ? kNoDeadline : shard_->Now() + (deadline - shard_->Now()) / 2;
  PageRequest request{table->layout.Segment(schema, index), {.index_id = index_id, .only_counts = true}};
  for (TableSize counted;;) {
    request.limit = kCountedItemsMax + 1 - counted.items;
    const Result<ItemPage> page = co_await ReadPage(catalog_, table, request, catalog_->calls()->NewDeadline());
    if (!page) co_return Fail(page.error());
    const std::optional<Bytes>& through = page->selected.through;
    counted = {counted.items + page->selected.scanned, counted.bytes + page->selected.size};
    if (!through || counted.items > kCountedItemsMax || counted.bytes > kCountedBytesMax || shard_->Now() >= ends) {
      const uint64_t prefixes = through ? PrefixOfKey(*through) + 1 : kPrefixes;
      co_return TableSize{counted.items * kPrefixes / prefixes, counted.bytes * kPrefixes / prefixes};
    }
    request.range.KeepAfter(*through);
    if (is_background) co_await shard_->background_admission.Spend(page->selected.size);
  }
}

}  // namespace dynamo::table
