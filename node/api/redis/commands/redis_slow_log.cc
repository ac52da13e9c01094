// SLOWLOG: the slow requests of this node for Redis keys.
#include <fmt/format.h>

#include <algorithm>

#include "node/api/redis/commands/redis_commands.h"
#include "node/api/usage/meter.h"
#include "node/core/redis/key_name.h"

namespace dynamo::redis_command {
namespace {

using redis::Reply;

// The log has neither values nor the client's address, so the phases and the user take their places.
Reply EntryOf(const usage::SlowRequest& request) {
  Reply words = Reply::Array();
  words.AddBulk(request.operation);
  if (request.target.key) words.AddBulk(*request.target.key);
  words.AddBulk(fmt::format("(database {}; {})", request.target.part, request.phases.Text()));
  Reply entry = Reply::Array();
  entry.Add(Reply::Integer(static_cast<int64_t>(request.number)));
  entry.Add(Reply::Integer(static_cast<int64_t>(request.ended / 1'000'000)));
  entry.Add(Reply::Integer(request.cost.latency.count()));
  entry.Add(words);
  entry.AddBulk("").AddBulk(request.user);
  return entry;
}

bool MaySee(const RedisClient& client, const usage::Target& target) {
  const std::optional<int> database =
      target.kind == usage::kType ? redis::DatabaseNamed(target.name, target.part) : std::nullopt;
  return database && (client.DeniedIn(*database) & redis::kMayList) == 0;
}

}  // namespace

Reply SlowLog(const RedisClient& client, const redis::Command& command) {
  usage::SlowLog none;
  usage::SlowLog& log = client.env->meter != nullptr ? *client.env->meter->slow_log() : none;
  const std::string reader = client.user ? client.user->name : "";
  if (SameWord(command[1], "reset")) {
    log.ClearFor(reader);
    return Reply::Ok();
  }
  std::vector<usage::SlowRequest> requests = log.UnclearedBy(reader);
  std::erase_if(requests, [&client](const usage::SlowRequest& request) { return !MaySee(client, request.target); });
  if (SameWord(command[1], "len")) return Reply::Integer(std::ssize(requests));
  if (command.size() > 3) return redis::ArityError("slowlog|get");
  const int64_t count = command.size() == 2 ? 10 : IntegerIn<int64_t>(command[2]).value_or(-2);
  if (count < -1) return Reply::Error("ERR count should be greater than or equal to -1");
  requests.resize(std::min(requests.size(), static_cast<size_t>(count)));
  Reply entries = Reply::Array();
  for (const usage::SlowRequest& request : requests) entries.Add(EntryOf(request));
  return entries;
}

}  // namespace dynamo::redis_command
