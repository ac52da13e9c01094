// Coordinates Redis commands over several partitions of a consistent bucket type, by the statuses and locks of the
// transactions of tables. docs/dev/redis.md has the rules.
#pragma once

#include "node/env/handler/redis_handler.h"
#include "node/service/values/redis/commands_mutation.h"
#include "node/service/values/table/table_calls.h"

namespace dynamo {

// The request has named keys. Conflicts with other transactions are waited for until the deadline. After kTimeout all
// writes take effect, or none; after all other errors none does. `copies` is only 0 or not. The pointers outlive the
// call.
Async<Result<CommandsReply>> RunRedisTransaction(RedisKeys* shared, table::TableCalls* calls, CommandsRequest request,
                                                 TimePoint deadline);

}  // namespace dynamo
