// In a consistent bucket type, commands whose keys share a hash slot run as one step: a command of several keys, or a
// whole transaction with the keys that it watches.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "node/api/redis/redis_client.h"

namespace dynamo {

// The error of Redis Cluster.
redis::Reply CrossSlotError();
bool ShareASlot(const RedisKeyspace::Key& one, const RedisKeyspace::Key& other);

class RedisSlotStep {
 public:
  // All outlive it. `watched` may be nullptr.
  RedisSlotStep(RedisClient* client, std::vector<RedisRequest>* requests, const WatchedKey* watched);

  // Whether one step can run all requests that read or change keys, and is needed for them.
  bool applies() const { return possible_ && needed_; }
  // Whether the requests have a script, a MSETNX or a WATCH of several keys, which cannot run key by key.
  bool is_required() const { return required_; }

  // Gives these requests their replies. Their scripts are resolved. Returns the reply to the whole transaction if a
  // watched key has changed, or the step has failed.
  Async<std::optional<redis::Reply>> Run();

 private:
  Async<Result<CommandsReply>> Send(CommandsRequest request);

  RedisClient* client_;
  std::vector<RedisRequest>* requests_;
  const WatchedKey* watched_;
  std::set<RedisKeyspace::Key> keys_;
  bool possible_ = false, needed_ = false, required_ = false;
};

}  // namespace dynamo
