// Scripts that use one key, or none. A script with a key is one command: it runs in the key's critical section, and all
// that it has changed is written together. What a failed script has changed stays, as in Redis.
#include <fmt/format.h>

#include <algorithm>

#include "node/core/redis/call.h"
#include "node/core/redis/lua/script.h"

namespace dynamo::redis::command {
namespace {

constexpr size_t kUnknownNamesMax = 8, kUnknownNameBytesMax = 32;

const char* NameOfRight(Rights missing) {
  return (missing & kMayGet) != 0 ? "riak_kv.get" : (missing & kMayPut) != 0 ? "riak_kv.put" : "riak_kv.delete";
}

// The error reply; nullopt: the script may call the command.
std::optional<Reply> RefuseInScript(const Call& script, const CommandType& type, const Command& command,
                                    bool read_only) {
  if (type.of_session()) return Reply::Error(fmt::format("ERR '{}' is not allowed from scripts", type.name));
  if (!type.Takes(command.size())) return Reply::Error("ERR Wrong number of args calling command from script");
  if (type.keys == CommandType::Keys::kNone) return std::nullopt;
  if (script.words[0] == kKeylessScriptCommand) {
    return Reply::Error(fmt::format("ERR '{}' needs a key, and this script has none: see docs/redis.md", type.name));
  }
  auto keys = KeysOf(type, command);
  if (auto* error = std::get_if<Reply>(&keys)) return std::move(*error);
  if (std::get<std::vector<size_t>>(keys).size() > 1 || command[1] != script.words[1]) {
    return Reply::Error("ERR a script may use KEYS[1] only, see docs/redis.md");
  }
  if (type.writes() && (read_only || script.words[0] == kReadOnlyScriptCommand)) {
    return Reply::Error("ERR Write commands are not allowed from read-only scripts.");
  }
  const auto missing = static_cast<Rights>(RightsNeededBy(type, command) & script.context.denied);
  if (missing == 0) return std::nullopt;
  return Reply::Error(fmt::format("NOPERM the script calls '{}', and the user does not have '{}' in this database",
                                  type.name, NameOfRight(missing)));
}

// New fields are encoded, sent and stored after the script, where nothing ends the work. They do not count as its work,
// since each script must still run that the first release with Redis commands has allowed.
constexpr size_t kNewFieldsMax = 170'000;

// `new_fields`: those that the script's commands have named, less as many as they have removed since.
Reply RunInScript(Call& script, const Command& command, int protocol, bool read_only, size_t* new_fields) {
  const CommandType* type = TypeOf(command[0]);
  if (type == nullptr) {
    std::vector<std::string>& unknown = script.step.unknown;
    if (unknown.size() < kUnknownNamesMax) unknown.push_back(command[0].substr(0, kUnknownNameBytesMax));
    return UnknownCommand(command[0]);
  }
  if (std::optional<Reply> refused = RefuseInScript(script, *type, command, read_only)) return *std::move(refused);
  if (type->writes() && *new_fields > kNewFieldsMax + script.words.size()) {
    script.step.at_limit = true;
    return Reply::Error(
        fmt::format("ERR the script has added too many fields or members: the limit is {}, and one for each argument",
                    kNewFieldsMax));
  }
  ExecContext context = script.context;
  context.protocol = protocol;
  std::vector<Reply> replies;
  const size_t before = script.key.fields().size();
  replies.push_back(RunOne(*type, command, context, &script.step));
  const size_t after = script.key.fields().size();
  if (after > before) *new_fields += std::min(after - before, command.size());
  if (after < before) *new_fields -= std::min(before - after, *new_fields);
  return Combine(*type, std::move(replies));
}

}  // namespace

Reply Script(Call& call) {
  const std::span<const Bytes> words(call.words);
  ScriptCall script;
  script.text = words[2];
  script.keys = words.subspan(1, words[0] == kKeylessScriptCommand ? 0 : 1);
  script.arguments = words.subspan(3);
  script.protocol = call.context.protocol;
  size_t new_fields = 0;
  script.command = [&call, &new_fields](const Command& command, int protocol, bool read_only) {
    return RunInScript(call, command, protocol, read_only, &new_fields);
  };
  script.work = &call.step.work;
  script.at_limit = &call.step.at_limit;
  script.thread_time = call.context.thread_time;
  return RunScript(script);
}

Reply Ping(Call& call) {
  if (call.words.size() > 2) return ArityError(call.words[0]);
  return call.words.size() == 2 ? Echo(call) : Reply::Status("PONG");
}

Reply Echo(Call& call) { return Reply::Bulk(call.words[1]); }

Reply Time(Call& call) {
  constexpr WallMicros kMicroseconds = 1'000'000;
  const WallMicros now = call.context.now;
  return Reply::Array().AddBulk(std::to_string(now / kMicroseconds)).AddBulk(std::to_string(now % kMicroseconds));
}

}  // namespace dynamo::redis::command
