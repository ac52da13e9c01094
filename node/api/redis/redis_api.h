// The Redis API: commands on top of the handler. Each database is a bucket; see core/redis/key_name.h.
#pragma once

#include <memory>

#include "node/api/api_env.h"
#include "node/api/net/connection.h"
#include "node/api/redis/redis_client.h"
#include "node/env/async/async.h"

namespace dynamo {

// Serves one connection until it ends. Clients may pipeline commands; the replies keep their order.
// `shard` outlives the connection.
Async<> ServeRedis(std::shared_ptr<Connection> connection, ApiEnv env, RedisShard* shard);

}  // namespace dynamo
