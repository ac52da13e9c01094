// What one client of the Redis API has set, and what it may do.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/api/api_env.h"
#include "node/api/auth/client_auth.h"
#include "node/api/redis/redis_close_watch.h"
#include "node/api/redis/redis_holds.h"
#include "node/api/redis/redis_key_counts.h"
#include "node/api/redis/redis_keyspace.h"
#include "node/api/redis/redis_metrics.h"
#include "node/api/redis/redis_reply_budget.h"
#include "node/api/redis/redis_scripts.h"
#include "node/api/usage/client_request.h"
#include "node/core/redis/commands.h"

namespace dynamo {

// What the Redis clients of one shard share.
struct RedisShard {
  // `all` outlives this.
  RedisShard(Metrics* all, TimePoint now) : metrics(all), started(now) {}

  RedisMetrics metrics;
  RedisScripts scripts;
  RedisKeyCounts key_counts;
  size_t keys_at_once = 0;   // That commands of several keys are running.
  size_t running_steps = 0;  // Of all clients.
  TimePoint started;
  // The latest replies with the slot map, by subcommand.
  struct MapReply {
    redis::Reply reply;
    TimePoint until;
  };
  std::map<std::string_view, MapReply> map_replies;
  // The latest of these replies as a client got it, by the version of RESP and by whether the items are maps.
  struct WrittenMap {
    redis::Reply reply;
    Bytes resp;
  };
  std::map<std::pair<int, redis::ReplyKind>, WrittenMap> written_maps;
};

// The other end of a connection.
struct RedisPeer {
  std::string address;
  bool secured = false;                                   // By TLS.
  std::function<bool()> has_gone = [] { return false; };  // Whether it has closed the connection.
  // As usage::MeteredEnv::Admit.
  std::function<Status(const User*, usage::ClientRequest)> admit = [](const User*, usage::ClientRequest) {
    return Status();
  };
  std::function<bool()> has_sent_more = [] { return false; };  // Than the session has received.
  // As Connection::OnServed, for a client that is anonymous or not. Empty: no ClientRegister needs to know.
  std::function<void(bool)> on_served = {};
};

// Whether INFO may count the keys. For a user above a limit, it shows the last counts.
enum class KeyCounting : uint8_t { kAllowed, kAboveLimit };

// With which of its neighbours in a pipeline a command may form a step.
enum class Joins : uint8_t { kNothing, kItsKey, kAnyKey };

// A command of a client on its way to the reply.
struct RedisRequest {
  const redis::CommandType* type = nullptr;  // nullptr: there is no such command.
  redis::Command words;
  int database = 0;
  std::vector<size_t> keys = {};  // Indices of words.
  std::optional<redis::Reply> reply = std::nullopt;
  bool fails_alone = false;     // As in Redis, its error comes with EXEC, and does not discard the transaction.
  bool step_too_large = false;  // The step of its first key has passed a limit, and has changed nothing.
  // The text of an EVAL that is stored in its turn among the SCRIPT commands of its transaction.
  std::optional<Bytes> script_to_remember = std::nullopt;
  KeyCounting key_counting = KeyCounting::kAllowed;
  Joins joins = Joins::kAnyKey;
};

// The key that a client watches, and its version then.
struct WatchedKey {
  RedisKeyspace::Key key;
  Bytes version;                                    // Empty: the client has read another one since.
  std::map<RedisKeyspace::Key, Bytes> others = {};  // Further consistent keys, with their versions.
};

struct RedisClient {
  // `api` and `shared` outlive this.
  RedisClient(const ApiEnv* api, RedisShard* shared, RedisPeer other_end);

  // Whether the commands of Redis Cluster exist.
  bool with_cluster() const { return env->slot_map != nullptr; }
  // Whether commands of several keys can be one step there. A database that does not exist yet will be consistent.
  bool IsConsistent(int in_database) const;
  // Whether the client may do everything without a login, since the node has no users or is closing.
  bool is_anonymous() const { return !user && ServesAnonymous(env->auth); }
  // Call it for a command that is refused to clients without a login.
  void OnServed() const {
    if (peer.on_served) peer.on_served(is_anonymous());
  }
  // Whether the client may send other commands than AUTH.
  bool authenticated() const;
  // The error reply; nullopt: the client has logged in as a user with a grant, or need not.
  std::optional<redis::Reply> RefuseSharedMemory() const;
  // The error reply, which is counted as a denial; nullopt: the user has these rights.
  std::optional<redis::Reply> Refuse(redis::Rights needed, int in_database) const;
  redis::Rights DeniedIn(int in_database) const;
  AuditedChange AuditChange(std::string operation, std::string fields) const;
  // 0: the command has changed nothing, so that an earlier write stays the last one.
  void OnWrite(uint32_t stored_copies) { copies = stored_copies == 0 ? copies : stored_copies; }
  void Unwatch() {
    watched.reset();
    failed_watch.reset();
  }
  // As for a new connection.
  void Reset();

  const ApiEnv* env;
  RedisShard* shard;
  RedisPeer peer;
  RedisCloseWatch close;
  RedisKeyspace keys;
  RedisHolds holds;
  RedisReplyBudget replies;
  uint64_t id;
  int protocol = 2;
  int database = 0;
  std::string name;
  std::optional<UserIdentity> user;
  std::optional<WatchedKey> watched;
  // The error of a WATCH. Some libraries ignore it, so EXEC must not run without the guard.
  std::optional<redis::Reply> failed_watch;
  uint32_t copies = 0;  // Of the last write.
  // A listing of this client had no majority, as in NamePage, and no INFO has told it yet.
  bool listed_in_part = false;
  bool ended = false;  // No further command is answered.
};

}  // namespace dynamo
