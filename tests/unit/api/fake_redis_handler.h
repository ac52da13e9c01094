// Runs Redis commands on objects in memory.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "node/core/redis/key_name.h"
#include "node/env/handler/redis_handler.h"
#include "tests/unit/core/redis/redis_testing.h"

namespace dynamo {

class FakeRedisHandler : public RedisHandler {
 public:
  Async<Result<CommandsReply>> Execute(CommandsRequest request) override {
    const std::string name(redis::KeyIn(request.key.key));
    const bool of_scripts = request.key.bucket == redis::BucketOf(redis::kScriptsDatabase);
    const std::string& first = request.commands.at(0).at(0);
    const std::string what = first == redis::kHoldCommand      ? "hold"
                             : first == redis::kReleaseCommand ? "release"
                                                               : std::to_string(request.commands.size());
    if (!of_scripts) steps.push_back(name + ":" + what);
    if (Status allowed = before_step ? before_step(name) : Status(); !allowed) co_return Fail(allowed.error());
    redis::KeyCopy after = CopyOf(request.key);
    Result<redis::Results> results = after.Run(request.commands, request.protocol, request.denied);
    if (!results) co_return Fail(results.error());
    if (request.reply_bytes_max != 0 && results->bytes > request.reply_bytes_max)
      co_return CommandsReply{.replies = {}, .withheld_bytes = results->bytes};
    const uint32_t copies = after.object.vclock == CopyOf(request.key).object.vclock ? 0 : 3;
    CopyOf(request.key) = std::move(after);
    co_return CommandsReply{.replies = std::move(results->replies),
                            .copies = copies,
                            .unknown = std::move(results->unknown),
                            .at_limit = results->at_limit};
  }
  bool IsConsistent(std::string_view type) const override { return type == "seats"; }
  bool HasTransactions(std::string_view /*type*/) const override { return false; }
  bool HasType(std::string_view /*type*/) const override { return true; }
  Async<Status> CreateType(std::string /*type*/) override { co_return Status{}; }
  WallMicros CorrectedWallTime() const override { return true_time; }
  Status CheckNotRemoved() const override { return membership; }
  LongSteps& long_steps() override { return long_steps_; }

  redis::KeyCopy& CopyOf(const ObjectKey& key) {
    return copies_.try_emplace(key, redis::KeyCopy{.actor = {1}, .value_bytes_max = 1u << 20}).first->second;
  }

  std::vector<std::string> steps;  // The key, and the number of commands, "hold" or "release".
  std::function<Status(const std::string& key)> before_step;
  Status membership;
  WallMicros true_time = redis::KeyCopy::kStart;

 private:
  std::map<ObjectKey, redis::KeyCopy> copies_;
  LongSteps long_steps_;
};

}  // namespace dynamo
