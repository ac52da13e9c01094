// The keys that one client holds, so that writes of other clients wait (service/values/redis/key_holds.h). A client
// takes all its keys before it writes any, in their order, so that no two clients wait for each other.
#pragma once

#include <set>
#include <vector>

#include "node/api/redis/redis_keyspace.h"

namespace dynamo {

class RedisHolds {
 public:
  using Keys = std::set<RedisKeyspace::Key>;

  // `env` outlives this.
  explicit RedisHolds(const ApiEnv* env) : env_(env), keyspace_(env) {}

  // No key is held yet, and none is after an error. kOverloaded, or the error of a write.
  Async<Status> Take(Keys keys);
  // Returns the keys that were held.
  Async<Keys> Release();
  // As RedisKeyspace::Run, but a write does not wait for this client's hold.
  Async<Result<CommandsReply>> Run(RedisKeyspace::Key key, std::vector<redis::Command> commands, int protocol = 2,
                                   redis::Rights denied = 0, size_t reply_bytes_max = 0);

  // Whether a held key was written, or compared with its watched version, since Take.
  bool used() const { return used_; }

 private:
  Async<Result<CommandsReply>> RunHolding(RedisKeyspace::Key key, std::vector<redis::Command> commands, int protocol,
                                          redis::Rights denied, size_t reply_bytes_max);

  const ApiEnv* env_;
  RedisKeyspace keyspace_;
  Keys held_;
  Bytes token_;
  bool used_ = false;
};

}  // namespace dynamo
