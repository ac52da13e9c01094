// Redis commands in a consistent bucket type, for the keys of one shard. The leader of the keys' partition runs all
// commands of a request in one step. A hash or set is one object, whatever its size.
//
// Expiry is a write: a command that finds an expired value deletes it, so that a later leader with a slower clock
// cannot show the value again.
#pragma once

#include "node/env/handler/redis_handler.h"
#include "node/service/consistent/groups.h"

namespace dynamo {

class ConsistentCommands {
 public:
  // Both outlive it.
  ConsistentCommands(LocalShard* shard, consistent::Groups* groups);

  // Errors as Groups::Run.
  Async<Result<CommandsReply>> Execute(KeyPtr key, CommandsRequest request, TimePoint deadline);

 private:
  LocalShard* shard_;
  consistent::Groups* groups_;
};

}  // namespace dynamo
