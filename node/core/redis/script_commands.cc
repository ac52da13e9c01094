// Scripts. A script with keys is one command: it runs in the critical section of its keys, and all
// that it has changed is written together. What a script has changed before its own error stays, as in Redis. A script
// that the node ends changes nothing.
#include <fmt/format.h>

#include <algorithm>

#include "node/core/redis/call.h"
#include "node/core/redis/lua/script.h"

namespace dynamo::redis {
namespace {

constexpr size_t kWordsBeforeArguments = 3;  // Of kScriptCommand.
constexpr size_t kUnknownNamesMax = 8, kUnknownNameBytesMax = 32;

const char* NameOfRight(Rights missing) {
  return (missing & kMayGet) != 0 ? "riak_kv.get" : (missing & kMayPut) != 0 ? "riak_kv.put" : "riak_kv.delete";
}

struct RunningScript {
  const ScriptWords& words;
  const ExecContext& context;
  Step& step;
};

// The error reply; nullopt: the script may call the command.
std::optional<Reply> RefuseInScript(const RunningScript& script, const CommandType& type, const Command& command,
                                    bool read_only) {
  const bool named = script.step.keys != nullptr;
  if (named ? !RunsOnNamedKeys(type, command) || type.Is(SessionCommand::kEval) : type.of_session())
    return Reply::Error(fmt::format("ERR '{}' is not allowed from scripts", type.name));
  if (!type.Takes(command.size())) return Reply::Error("ERR Wrong number of args calling command from script");
  if (type.keys == CommandType::Keys::kNone) return std::nullopt;
  if (script.words.keys.empty()) {
    return Reply::Error(fmt::format("ERR '{}' needs a key, and this script has none: see docs/redis.md", type.name));
  }
  auto keys = KeysOf(type, command);
  if (auto* error = std::get_if<Reply>(&keys)) return std::move(*error);
  const auto& places = std::get<std::vector<size_t>>(keys);
  const auto is_its_key = [&](size_t at) {
    return named ? script.step.keys->contains(command[at]) : command[at] == script.words.keys.front();
  };
  if ((!named && places.size() > 1) || !std::ranges::all_of(places, is_its_key)) {
    return Reply::Error(fmt::format("ERR a script may use {}, see docs/redis.md",
                                    named ? "its KEYS only" : "KEYS[1] only if it has one key: pass each key in KEYS"));
  }
  const Rights of_target = type.Is(SessionCommand::kCopy) ? kMayPut : 0;
  if ((type.writes() || of_target != 0) && (read_only || script.words.read_only)) {
    return Reply::Error("ERR Write commands are not allowed from read-only scripts.");
  }
  const auto missing = static_cast<Rights>((RightsNeededBy(type, command) | of_target) & script.context.denied);
  if (missing == 0) return std::nullopt;
  return Reply::Error(fmt::format("NOPERM the script calls '{}', and the user does not have '{}' in this database",
                                  type.name, NameOfRight(missing)));
}

// New fields are encoded, sent and stored after the script, where nothing ends the work. They do not count as its work,
// since each script must still run that the first release with Redis commands has allowed.
constexpr size_t kNewFieldsMax = 170'000;

// `new_fields`: those that the script's commands have named, less as many as they have removed since.
Reply RunInScript(const RunningScript& script, const Command& command, int protocol, bool read_only,
                  size_t* new_fields) {
  const CommandType* type = TypeOf(command[0]);
  if (type == nullptr) {
    std::vector<std::string>& unknown = script.step.unknown;
    if (unknown.size() < kUnknownNamesMax) unknown.push_back(command[0].substr(0, kUnknownNameBytesMax));
    return UnknownCommand(command[0]);
  }
  if (std::optional<Reply> refused = RefuseInScript(script, *type, command, read_only)) return *std::move(refused);
  if (type->writes() && *new_fields > kNewFieldsMax + kWordsBeforeArguments + script.words.arguments.size()) {
    script.step.at_limit = true;
    return Reply::Error(
        fmt::format("ERR the script has added too many fields or members: the limit is {}, and one for each argument",
                    kNewFieldsMax));
  }
  ExecContext context = script.context;
  context.protocol = protocol;
  if (script.step.keys != nullptr) return RunOnItsKeys(*type, command, context, &script.step);
  std::vector<Reply> replies;
  const size_t before = script.step.key->fields().size();
  replies.push_back(RunOne(*type, command, context, &script.step));
  const size_t after = script.step.key->fields().size();
  if (after > before) *new_fields += std::min(after - before, command.size());
  if (after < before) *new_fields -= std::min(before - after, *new_fields);
  return Combine(*type, std::move(replies));
}

}  // namespace

Reply RunScriptOn(const ScriptWords& words, const ExecContext& context, Step* step) {
  ScriptCall script;
  script.text = words.text;
  script.keys = words.keys;
  script.arguments = words.arguments;
  script.protocol = context.protocol;
  size_t new_fields = 0;
  const RunningScript running{words, context, *step};
  script.command = [&running, &new_fields](const Command& command, int protocol, bool read_only) {
    return RunInScript(running, command, protocol, read_only, &new_fields);
  };
  script.work = &step->work;
  script.at_limit = &step->at_limit;
  script.thread_time = context.thread_time;
  script.compiled = context.scripts;
  return RunScript(script);
}

namespace command {

Reply Script(Call& call) {
  const std::span<const Bytes> words(call.words);
  const auto keys = words.subspan(1, words[0] == kKeylessScriptCommand ? 0 : 1);
  return RunScriptOn({words[2], keys, words.subspan(kWordsBeforeArguments), words[0] == kReadOnlyScriptCommand},
                     call.context, &call.step);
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

}  // namespace command
}  // namespace dynamo::redis
