// Estimates the sizes of tables and indexes from their first items, since no write counts them.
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

 private:
  static constexpr size_t kWaitingMax = 256;
  struct Estimate {
    TableSize size;
    TimePoint valid_until = TimePoint::min();
  };

  Async<> Count(TablePtr table, uint64_t index_id);

  LocalShard* shard_;
  Catalog* catalog_;
  Mutex turns_;
  std::map<std::pair<uint64_t, uint64_t>, Estimate> estimates_;  // By the ids of table and index.
};

}  // namespace dynamo::table
