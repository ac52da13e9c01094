// The texts of scripts by their SHA-1, as EVALSHA names them. They are stored in the cluster, since the next command
// may reach another node, and expire unless they are used.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/time.h"
#include "node/api/redis/redis_keyspace.h"

namespace dynamo {

// Of one shard, which keeps recent texts, and asks the cluster once a minute whether one was flushed. It goes on with
// its own text if the cluster's has expired or cannot be read: some libraries send a text once for each connection.
// Errors are replies. `sha`: in any letter case.
class RedisScripts {
 public:
  // SCRIPT LOAD: replies the SHA-1.
  Async<redis::Reply> Load(const ApiEnv* env, std::string text);
  // EVAL: as Load, but the script is kept for a shorter time, and no error of the store keeps it from running.
  // `stores`: false: only this shard remembers it.
  Async<> OnEval(const ApiEnv* env, std::string text, bool stores);
  // Replies the text, or NOSCRIPT.
  Async<redis::Reply> Find(const ApiEnv* env, std::string sha);
  static redis::Reply NoScript();
  // nullopt: the text is too long for a script, and its SHA-1 would hold the shard for longer than any script does.
  static std::optional<std::string> ShaOf(std::string_view text);
  // Replies 1 if the cluster has the script, or 0. While its owners are down, whether this shard has it.
  Async<redis::Reply> Exists(const ApiEnv* env, std::string sha);
  Async<redis::Reply> Flush(const ApiEnv* env);

 private:
  // For how long this shard has tried to store a text.
  enum class Stored : uint8_t { kNot, kAfterEval, kAfterUse };
  struct Known {
    std::string text;
    Stored stored = Stored::kNot;
    WallMicros kept_until = 0;  // If the cluster lacks the text before this time, it was flushed.
    TimePoint until = {};       // Of its use without asking the cluster.
  };

  // What Find replies if the stored text cannot be read.
  redis::Reply WithoutStore(const std::string& sha, redis::Reply error, TimePoint now);
  // What Find replies if the cluster has no such text.
  redis::Reply WithoutText(const ApiEnv* env, const std::string& sha);
  // The error reply; nullopt: it is a script. `text` outlives the call.
  static Async<std::optional<redis::Reply>> Compile(const ApiEnv* env, const std::string* text, std::string sha);
  // nullptr: it is not remembered.
  const Known* Recall(const std::string& sha, TimePoint now) const;
  void Remember(std::string sha, Known known, TimePoint now);

  std::map<std::string, Known> known_;
  size_t bytes_ = 0;
};

}  // namespace dynamo
