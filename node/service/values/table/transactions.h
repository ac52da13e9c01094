// The coordinator of transactions: two-phase commit out of ordinary calls. docs/dev/tables.md has the rules.
#pragma once

#include "node/service/values/table/catalog.h"

namespace dynamo::table {

// As TableHandler::Transact and TableHandler::GetTogether. The catalog outlives the calls.
Async<Result<Transacted>> RunTransaction(Catalog* catalog, std::vector<TableWrite> writes, Bytes token,
                                         TimePoint deadline);
Async<Result<std::vector<std::optional<Got>>>> ReadAtOneMoment(Catalog* catalog, std::vector<TableGet> gets,
                                                               size_t bytes_max, TimePoint deadline);

}  // namespace dynamo::table
