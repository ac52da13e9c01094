// Commands of keys that run together. Those of one key run in order, as one step. The keys follow each other in the
// order of their last commands; only the keys of one command, as of MGET, run at the same time.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "node/api/redis_client.h"
#include "node/api/redis_time_allowance.h"
#include "node/env/async.h"

namespace dynamo {

class RedisBatch {
 public:
  // `client` outlives this.
  explicit RedisBatch(RedisClient* client) : client_(client) {}

  // The request has keys, and outlives this. It loses its words, and gets its reply from Run.
  void Add(RedisRequest* request);

  // Runs the commands of the watched key, unless it has changed. Then, and after an error, nothing may run any more,
  // and this is the reply to the transaction.
  Async<std::optional<redis::Reply>> RunUnlessChanged(WatchedKey watched);

  // Runs all others, as far as `time` admits them. `*failed`: a step of the transaction has failed in a way in which
  // none fails in Redis. No later step writes then, since it may remove what that step should have copied or returned.
  Async<> Run(RedisTimeAllowance* time, bool* failed);
  // The reply of those. It is short, since each remaining command gets it.
  static redis::Reply NotRun() {
    return redis::Reply::Error("ERR not run: another command of the transaction has failed");
  }

 private:
  // The commands of one key.
  struct Group {
    RedisKeyspace::Key key;
    std::vector<redis::Command> commands = {};  // They are moved out when they run.
    size_t count = 0;
    size_t last = 0;  // The number of the last request that has a command here.
    std::vector<redis::Reply> replies = {};
    size_t reserved_bytes = 0;  // Of the budget, for the replies, before the commands have run.
    bool writes = false, returns_values = false, has_script = false;
    std::optional<Errc> failure = std::nullopt;
    bool repeats = false;  // The replies can be many times as long as the key's value.
  };
  // Where the reply for one key of a request is.
  struct Part {
    size_t group = 0, at = 0;
  };
  struct Added {
    RedisRequest* request = nullptr;
    std::vector<Part> parts = {};
  };

  void AddPart(std::string key, redis::Command command);
  Async<Result<CommandsReply>> Send(Group* group);
  Async<Result<CommandsReply>> SendWithRoomForReplies(Group* group, redis::Rights denied);
  // Returns the bytes of the replies.
  size_t Take(Group* group, Result<CommandsReply> reply);
  // Send and Take: a reply for which there is no memory is dropped before those of other keys have come.
  Async<size_t> RunGroup(Group* group);
  Async<> RunAtOnce(std::vector<Group*> groups);
  redis::Reply ReplyTo(const Added& added);

  RedisClient* client_;
  std::vector<Added> requests_;
  std::vector<Group> groups_;
  std::map<RedisKeyspace::Key, size_t> group_of_;
};

}  // namespace dynamo
