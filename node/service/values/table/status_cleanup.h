// Deletes the statuses of ended transactions in the partitions that this shard leads (rule 19 of docs/dev/tables.md).
#pragma once

#include "node/service/values/table/table_calls.h"

namespace dynamo::table {

// Runs once a minute, until the shard stops. `calls` outlives it.
Async<> KeepDeletingStatuses(TableCalls* calls);

}  // namespace dynamo::table
