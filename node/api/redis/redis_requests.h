// Checks the commands of a Redis client, and runs them: one, some of a pipeline, or a transaction.
#pragma once

#include <optional>
#include <vector>

#include "node/api/redis/redis_client.h"
#include "node/env/async/async.h"

namespace dynamo {

// Looks the command up, and checks its words and the user's rights. If it must not run, it has its error reply.
RedisRequest CheckRedisRequest(const RedisClient& client, redis::Command words, int database);
// The error reply; nullopt: the user has all rights that the request needs, other than for the commands of a script.
std::optional<redis::Reply> RefuseRedisRequest(const RedisClient& client, const RedisRequest& request);

// Whether it reads or changes keys, but not as a step of one of them, as RENAME and KEYS do.
bool IsBarrier(const RedisRequest& request);
// Whether it runs on the state of its keys, and so can be one step with other commands of these keys.
bool RunsOnKeys(const RedisRequest& request);

// Gives each request its reply. None of them is MULTI, EXEC, DISCARD or RESET. The commands of one key are one step,
// unless a command such as RENAME or FLUSHDB stands between them. The step of the watched key is the first. No step
// writes after one that has failed. In a consistent database, the commands of all keys are one step.
//
// Returns the reply to the whole transaction if the watched key has changed, or something else has kept it from
// beginning, as when there is no memory for its keys. `requests` outlives the call.
Async<std::optional<redis::Reply>> RunRedisRequests(RedisClient* client, std::vector<RedisRequest>* requests,
                                                    std::optional<WatchedKey> watched);

}  // namespace dynamo
