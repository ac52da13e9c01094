// Estimates the sizes of tables and indexes from their first items, since no write counts them. Only the leader of the
// catalog counts, because a count asks up to all partitions. All shards ask that leader.
#pragma once

#include <map>

#include "node/service/values/table/catalog.h"

namespace dynamo::table {

class TableSizes {
 public:
  // Both outlive it.
  TableSizes(LocalShard* shard, Catalog* catalog)
      : shard_(shard), catalog_(catalog), turns_(shard->env.scope, kWaitingMax) {}

  // As TableHandler::SizeOf.
  TableSize Of(const TablePtr& table, uint64_t index_id);
  // The procedure at the catalog's leader. It reads no object, and begins a count if one is due.
  consistent::Reply Answer(std::string_view question);
  // Counts at this node, as TableHandler::EstimateSize. Without a deadline, the count is background work.
  Async<Result<TableSize>> Sample(TablePtr table, uint64_t index_id, TimePoint deadline);

 private:
  static constexpr size_t kWaitingMax = 256;

  struct Question {
    uint64_t table_id = 0, index_id = 0;

    static auto Fields(auto& self) { return std::tie(self.table_id, self.index_id); }
    friend auto operator<=>(const Question&, const Question&) = default;
  };
  struct Estimate {
    TableSize size;
    TimePoint valid_until = TimePoint::min();
    bool is_renewed = false;  // At present.
  };
  using Estimates = std::map<Question, Estimate>;
  using Renewal = Async<Result<Estimate>> (TableSizes::*)(Question);

  // The estimate as it is. `renewal` replaces an outdated one in the background.
  Estimate Current(Estimates* estimates, Question question, Renewal renewal);
  Async<> Renew(Estimates* estimates, Question question, Renewal renewal);
  Async<Result<Estimate>> AskLeader(Question question);
  Async<Result<Estimate>> Count(Question question);

  LocalShard* shard_;
  Catalog* catalog_;
  Mutex turns_;
  Estimates learned_, counted_;
};

}  // namespace dynamo::table
