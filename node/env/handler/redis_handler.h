// The interface through which the Redis API runs commands. Each shard has an instance; every shard of every node
// accepts every key.
#pragma once

#include <functional>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "node/core/redis/commands.h"
#include "node/core/redis/slot_map.h"
#include "node/core/version/object_key.h"
#include "node/env/async/async.h"
#include "node/env/handler/long_steps.h"
#include "node/env/handler/request_handler.h"

namespace dynamo {

// Commands of one key, which run in order and take effect together.
struct CommandsRequest {
  ObjectKey key;  // See core/redis/key_name.h.
  std::vector<redis::Command> commands;
  int protocol = 2;  // Of the replies.
  WriteOptions options;
  redis::Rights denied = 0;  // To the commands of scripts.
  // The commands change nothing, and have no replies, if these would have more bytes together. 0: no limit.
  size_t reply_bytes_max = 0;
  // Only with consistent keys: the commands name their keys, which are these objects in the bucket of `key`. Without
  // RedisHandler::HasTransactions they share a slot. With it, SELECT among the commands leads to other databases.
  std::vector<Bytes> named_keys = {};
  // kGivesWay: the commands fail with kOverloaded rather than wait for a lock while they hold others.
  enum class OnConflict : uint8_t { kWaits, kGivesWay };
  OnConflict on_conflict = OnConflict::kWaits;
  uint64_t seed = 0;  // Set by the service: chooses the random fields of a consistent key.
};

// Of the words of the commands that may write. nullopt: there is none.
inline std::optional<size_t> WrittenBytesOf(const CommandsRequest& request) {
  std::optional<size_t> bytes;
  for (const redis::Command& command : request.commands) {
    const redis::CommandType* const type = redis::FindCommandType(command.front());
    if (type == nullptr || !type->writes()) continue;
    for (const auto& word : command) bytes = bytes.value_or(0) + word.size();
  }
  return bytes;
}

struct CommandsReply {
  std::vector<redis::Reply> replies;
  uint32_t copies = 0;                    // The nodes that have stored the write by now.
  std::vector<std::string> unknown = {};  // Commands that scripts have called, and that there are not.
  int protocol = 2;                       // Of the request. Between nodes replies travel in it.
  // Not 0: the replies would have so many bytes, which is above `reply_bytes_max`. There are none, and nothing changed.
  size_t withheld_bytes = 0;
  bool at_limit = false;  // These two are as in redis::Results.
  uint64_t value_bytes = 0;
};

// Returns the current map. Fails as Execute does on a node that is no member.
using SlotMapSource = std::function<Result<redis::SlotMap>()>;

class RedisHandler {
 public:
  virtual ~RedisHandler() = default;

  // The key's first owner that is up runs what may write, so that a key behaves as in one Redis while the nodes agree
  // on who is up. The errors are those of RequestHandler; kQuorumUnmet and kTimeout: a write may still take effect.
  virtual Async<Result<CommandsReply>> Execute(CommandsRequest request) = 0;
  // Whether this node knows a consistent bucket type of that name. The leader of a key then runs all commands.
  virtual bool IsConsistent(std::string_view type) const = 0;
  // Whether commands can be atomic over all keys of a consistent type. They are not while a member runs release 0.3.0.
  virtual bool HasTransactions(std::string_view type) const = 0;
  // Whether this node knows a bucket type of that name.
  virtual bool HasType(std::string_view type) const = 0;
  // Creates one of the two types of databases as a consistent type, unless it exists. kUnavailable: that has failed.
  virtual Async<Status> CreateType(std::string type) = 0;
  // The time by which commands judge expiry: the wall clock, or that of the other members if this node's is wrong.
  virtual WallMicros CorrectedWallTime() const = 0;
  // The error that all commands of keys get, if this node was removed from its cluster.
  virtual Status CheckNotRemoved() const = 0;
  // Of the shard. Scripts without a key and compilations count there, too.
  virtual LongSteps& long_steps() = 0;
};

}  // namespace dynamo
