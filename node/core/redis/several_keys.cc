// Commands that name their keys, in a step that has several. Each runs by the functions for single keys.
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/text.h"
#include "node/core/redis/call.h"

namespace dynamo::redis {
namespace {

// A field takes as long to copy as a string of this size and more.
constexpr uint64_t kCopiedFieldBytes = 200;
constexpr uint64_t kAddedFieldsMax = 100'000;

uint64_t BytesOfValue(const KeyState& key) { return key.value().size() + key.field_bytes(); }

// `command` has one key, which is its first argument.
Reply RunOnNamedKey(const CommandType& type, const Command& command, ExecContext context, Step* step) {
  const auto named = step->keys->find(command[1]);
  if (named == step->keys->end()) return Reply::Error("ERR the command has a key that its step lacks");
  // One command can fill or return many keys.
  if (const uint64_t limit = ReplyBytesMax(context.value_bytes_max); step->bytes_of_keys > limit) {
    return step->PastLimit(
        fmt::format("ERR the commands read, write or copy more than {} bytes together; a copied element counts as {}",
                    limit, kCopiedFieldBytes));
  }
  if (step->added_fields >= kAddedFieldsMax)
    return step->PastLimit(fmt::format("ERR the commands write {} elements or more together", kAddedFieldsMax));
  context.object = named->second.object;
  context.some = &named->second.some;
  step->draws_used = named->second.draws_used;
  KeyState* const outer = std::exchange(step->key, &named->second.state);
  const uint64_t before = BytesOfValue(*step->key);
  Reply reply = RunOne(type, command, context, step);
  step->bytes_of_keys += std::max(BytesOfValue(*step->key), before) - before + reply.bytes();
  step->key = outer;
  named->second.draws_used = step->draws_used;
  return reply;
}

Reply RunByName(const Command& command, const ExecContext& context, Step* step) {
  return RunOnNamedKey(*TypeOf(command[0]), command, context, step);
}

Reply RunForEachKey(const CommandType& type, const Command& command, const std::vector<size_t>& keys,
                    const ExecContext& context, Step* step) {
  const auto exists = [&](size_t at) { return RunByName({"exists", command[at]}, context, step) == Reply::Flag(true); };
  const bool only_new = type.name == "msetnx";
  if (only_new && std::ranges::any_of(keys, exists)) return Reply::Flag(false);
  std::vector<Reply> replies;
  for (const Command& one : CommandsForEachKey(type, command, keys))
    replies.push_back(RunOnNamedKey(only_new ? *TypeOf("mset") : type, one, context, step));
  Reply reply = Combine(type, std::move(replies));
  return only_new && !reply.is_error() ? Reply::Flag(true) : std::move(reply);
}

Reply CopyOrRename(const CommandType& type, const Command& command, const ExecContext& context, Step* step) {
  const bool copies = type.Is(SessionCommand::kCopy), always = type.name == "rename";
  const Bytes &from = command[1], &to = command[2];
  if (copies && from == to) return SameKeys();
  Reply dump = RunByName({"dump", from}, context, step);
  if (dump.is_error()) return dump;
  if (dump == Reply::Null()) return copies ? Reply::Flag(false) : NoSuchKey();
  if (from == to) return always ? Reply::Ok() : Reply::Flag(false);
  KeyState& source = step->keys->at(from).state;
  Command restore{"restore", to, std::to_string(source.expires_at()), std::move(dump).TakeText(), "absttl"};
  if (always || command.size() > 3) restore.emplace_back("replace");
  Reply restored = RunByName(restore, context, step);
  if (restored.is_error()) return restored.text().starts_with("BUSYKEY") ? Reply::Flag(false) : std::move(restored);
  step->bytes_of_keys += kCopiedFieldBytes * source.field_count();
  if (!copies) source.Remove();
  return always ? Reply::Ok() : Reply::Flag(true);
}

}  // namespace

bool RunsOnNamedKeys(const CommandType& type, const Command& command) {
  if (!type.Is(SessionCommand::kCopy))
    return !type.of_session() || type.Is(SessionCommand::kRename) || type.Is(SessionCommand::kEval);
  return command.size() == 3 || (command.size() == 4 && SameWord(command[3], "replace"));
}

Reply RunOnItsKeys(const CommandType& type, const Command& command, const ExecContext& context, Step* step) {
  using Keys = CommandType::Keys;
  auto keys = KeysOf(type, command);
  if (auto* error = std::get_if<Reply>(&keys)) return std::move(*error);
  const auto& places = std::get<std::vector<size_t>>(keys);
  if (type.keys == Keys::kNone) return RunOne(type, command, context, step);
  if (type.keys == Keys::kFirst) return RunOnNamedKey(type, command, context, step);
  if (type.keys == Keys::kFirstTwo) return CopyOrRename(type, command, context, step);
  if (type.keys != Keys::kCounted) return RunForEachKey(type, command, places, context, step);
  const std::span<const Bytes> words(command);
  return RunScriptOn({words[1], words.subspan(3, places.size()), words.subspan(3 + places.size()), !type.writes()},
                     context, step);
}

}  // namespace dynamo::redis
