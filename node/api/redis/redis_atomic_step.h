// In a consistent bucket type, commands of several keys take effect together: one such command, a transaction with the
// keys that it watches, or a part of a pipeline.
#pragma once

#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "node/api/redis/redis_client.h"

namespace dynamo {

// Whether the keys can be in one step. If not, this is the error reply.
std::optional<redis::Reply> RefuseTogether(const RedisClient& client, const RedisKeyspace::Key& one,
                                           const RedisKeyspace::Key& other);
// A listing, a flush, or COPY into another database. The commands before and after it are separate steps.
bool EndsAtomicStep(const RedisRequest& request);

// How some requests and their watched keys have to run.
struct RedisAtomicity {
  bool applies = false;  // They have several keys, and run in RedisAtomicSteps.
  // They can neither do that nor run key by key, since they have a script, a MSETNX or a WATCH of several keys.
  std::optional<redis::Reply> refusal = {};
};
// `watched` may be nullptr, here and below.
RedisAtomicity AtomicityOf(const RedisClient& client, std::span<const RedisRequest> requests,
                           const WatchedKey* watched);

class RedisAtomicStep {
 public:
  // All outlive it. No request ends a step, and the scripts are resolved.
  RedisAtomicStep(RedisClient* client, std::span<RedisRequest> requests, const WatchedKey* watched);

  // Gives the requests that have keys their replies. Returns the reply to the whole transaction if a watched key has
  // changed, or the step has failed.
  Async<std::optional<redis::Reply>> Run();
  // For a part of a pipeline. False: nothing has changed, and the requests are as before, to run one after the other.
  Async<bool> TryToRun();

 private:
  enum class Words : uint8_t { kMoved, kCopied };
  void AddCommands(Words words);
  // Returns the place of the command in the step.
  size_t Add(int database, redis::Command command);
  // `reply_bytes_max`: beyond it the step fails with kTooLarge.
  Async<Result<CommandsReply>> Send(size_t reply_bytes_max);
  std::optional<redis::Reply> Take(Result<CommandsReply> done);

  RedisClient* client_;
  std::span<RedisRequest> requests_;
  const WatchedKey* watched_;
  CommandsRequest step_;
  std::optional<int> database_;  // Of the last command.
  std::vector<size_t> guards_;   // Places in the step.
  std::vector<std::pair<RedisRequest*, size_t>> members_;
  bool only_reads_ = true;
};

}  // namespace dynamo
