// The keys of the Redis API's databases: runs commands on single keys, and goes through all.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "node/api/api_env.h"
#include "node/env/handler/redis_handler.h"

namespace dynamo {

class RedisKeyspace {
 public:
  // `env` outlives this.
  explicit RedisKeyspace(const ApiEnv* env) : env_(env) {}

  struct Key {
    int database = 0;
    std::string name;

    friend auto operator<=>(const Key&, const Key&) = default;
  };

  // Those of the type "redis", and the consistent ones once their bucket type exists.
  std::vector<int> Databases() const;
  // kInvalidArgument: too long.
  Status CheckName(std::string_view name) const;
  // The other arguments are those of CommandsRequest.
  Async<Result<CommandsReply>> Run(Key key, std::vector<redis::Command> commands, int protocol = 2,
                                   redis::Rights denied = 0, size_t reply_bytes_max = 0) const;
  // The reply to one command, or the error reply.
  Async<redis::Reply> RunOne(Key key, redis::Command command) const;

  // Names in the order of cursors, each once if it exists all the time.
  struct Names {
    std::vector<std::string> names;
    uint64_t next = 0;         // The cursor to go on with; 0: these are the last ones.
    bool no_majority = false;  // As in NamePage.
  };
  Async<Result<Names>> NamesFrom(int database, uint64_t cursor) const;
  // The client of a flush.
  struct Waiting {
    std::function<bool()> has_given_up = [] { return false; };
    WallMicros until = 0;  // It has still waited then.
  };
  // kQuorumUnmet: some keys have too few owners, or the listing may have missed some; all others are deleted.
  // Keys that are written after the client has given up stay. `waiting` outlives the call.
  Async<Status> Clear(int database, Waiting* waiting) const;
  // kUnavailable: the database is shared, and this site is drained or stale.
  Async<Status> CheckSiteTakesWrites(int database) const;
  // The replies to TYPE for keys that a listing has found. Also with R=1 they are of the last acknowledged write.
  Async<Result<std::vector<redis::Reply>>> TypesOf(int database, std::vector<std::string> names) const;

  // R is at least PR, and W at least PW.
  struct Quorums {
    uint32_t n = 0, r = 0, w = 0;
  };
  Async<Result<Quorums>> QuorumsOf(int database) const;

 private:
  // On the first few of `names`, at the same time.
  Async<std::vector<Result<CommandsReply>>> RunOnSome(int database, std::span<const std::string> names,
                                                      const std::vector<redis::Command>& commands) const;

  const ApiEnv* env_;
};

// Clients repeat a request after some codes, so these are only for errors without any effect.
redis::Reply RedisErrorOf(const Error& error);
// For commands that write nothing. A failure of the store gets the code IOERR: phpredis returns ERR as false, like a
// missing key, and after CLUSTERDOWN go-redis repeats the writes of the whole pipeline. Writes keep ERR, by which
// programs tell that they may have taken effect.
redis::Reply RedisErrorOfRead(const Error& error);
// Whether the reply is an error that says so.
bool ChangedNothing(const redis::Reply& reply);
// The same error for a command of which a part has taken effect: it has no code that invites a repetition.
redis::Reply AfterPartialEffect(const redis::Reply& error, std::string_view effect);

}  // namespace dynamo
