// The Redis commands that a session runs itself, other than those of transactions. Each has the number of words that
// the table (core/redis/commands.h) asks for, and the user has the rights.
#pragma once

#include <string_view>
#include <variant>

#include "node/api/redis/redis_client.h"
#include "node/env/async/async.h"

namespace dynamo::redis_command {

// The version whose commands clients may expect.
inline constexpr std::string_view kRedisVersionText = "7.2.0";

// Errors that Redis gives, too.
inline redis::Reply NoSuchDatabase() { return redis::Reply::Error("ERR DB index is out of range"); }

// The number of a database, or the error reply.
std::variant<int, redis::Reply> DatabaseNamed(std::string_view number);

// ---- redis_connection_commands.cc
Async<redis::Reply> Auth(RedisClient* client, redis::Command command);
Async<redis::Reply> Hello(RedisClient* client, redis::Command command);
redis::Reply Client(RedisClient* client, const redis::Command& command);
redis::Reply Select(RedisClient* client, const redis::Command& command);
redis::Reply Wait(const RedisClient& client, const redis::Command& command);
Async<redis::Reply> Watch(RedisClient* client, redis::Command command);

// ---- redis_server_commands.cc
redis::Reply Cluster(const RedisClient& client, const redis::Command& command);
redis::Reply Config(const RedisClient& client, const redis::Command& command);
redis::Reply ListCommands(const redis::Command& command, bool with_cluster);
Async<redis::Reply> Info(RedisClient* client, redis::Command command, KeyCounting counting);
bool InfoCountsKeys(const redis::Command& command);
Async<redis::Reply> Script(RedisClient* client, redis::Command command);

// ---- redis_slow_log.cc
redis::Reply SlowLog(const RedisClient& client, const redis::Command& command);

// ---- redis_keyspace_commands.cc
struct CopyOptions {
  int to_database = 0;
  bool replace = false;
};
// Or the error reply. `database`: the client's.
std::variant<CopyOptions, redis::Reply> OptionsOfCopy(const redis::Command& command, int database);
Async<redis::Reply> Copy(RedisClient* client, redis::Command command);
Async<redis::Reply> Rename(RedisClient* client, redis::Command command);
Async<redis::Reply> Scan(RedisClient* client, redis::Command command);
Async<redis::Reply> Keys(RedisClient* client, redis::Command command);
Async<redis::Reply> DbSize(RedisClient* client);
Async<redis::Reply> RandomKey(RedisClient* client);
// Whether the words from `at` on are none, SYNC or ASYNC.
bool HasOnlyModeOfFlush(const redis::Command& command, size_t at);
Async<redis::Reply> Flush(RedisClient* client, redis::Command command, std::vector<int> databases);

}  // namespace dynamo::redis_command
