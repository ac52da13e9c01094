#include "node/core/redis/commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <numeric>
#include <ranges>
#include <set>
#include <utility>

#include "common/base/text.h"
#include "node/core/redis/call.h"
#include "node/core/redis/lua/script.h"

namespace dynamo::redis {
namespace {

bool HasGetOption(const CommandType& type, const Command& command) {
  const auto is_get = [](const Bytes& word) { return SameWord(word, "get"); };
  return type.Has(CommandType::kReadsWithGet) && std::any_of(command.begin() + 3, command.end(), is_get);
}

// A step holds its shard. Its first command always runs, and scripts have a limit of their own.
constexpr uint64_t kStepWorkMax = 2 * kScriptWorkMax;
constexpr uint64_t kFieldWork = 8;

// The peak memory of a node for one step, as measured: for each field, and for each byte of a name or value.
constexpr uint64_t kMemoryOfAFieldRead = 250, kMemoryOfAFieldWritten = BytesForFields(1);
constexpr uint64_t kMemoryOfAFieldRewritten = 500, kMemoryPerByte = 6;

Status CheckMemory(uint64_t bytes, size_t bytes_max) {
  if (bytes <= bytes_max) return {};
  return Fail(Errc::kTooLarge,
              fmt::format("the commands of one key need more memory than the limit of {} bytes, which follows from "
                          "memory-budget-bytes, and have changed nothing: write less at a time, and read a large key "
                          "with HSCAN or SSCAN",
                          bytes_max));
}

uint64_t FieldsNamedBy(const CommandType& type, const Command& command) {
  using Needs = CommandType::Needs;
  if (type.needs == Needs::kNamed) return command.size() - 2;
  if (type.needs == Needs::kPairs) return (command.size() - 2) / 2;
  return type.needs == Needs::kOne ? 1 : 0;
}

uint64_t WorkOfDigits(uint64_t digits) {
  constexpr uint64_t kParsedMax = 5 * 1024, kSquarePerWorkUnit = 400;
  return digits >= kParsedMax ? 0 : digits * digits / kSquarePerWorkUnit;
}

uint64_t WorkOfMagnitude(long double number) {
  return std::isnormal(number) ? WorkOfDigits(static_cast<uint64_t>(std::abs(std::ilogb(number))) * 3 / 10) : 0;
}

// nullptr: it does not run on a key's state.
const CommandType* KeyCommandOf(const Command& command) {
  const CommandType* type = command.empty() ? nullptr : FindCommandType(command[0]);
  return type == nullptr || type->of_session() ? nullptr : type;
}

std::variant<std::vector<size_t>, Reply> CountedKeysOf(const Command& command) {
  const std::optional<int64_t> count = ParseInteger(command[2]);
  if (!count) return NotAnInteger();
  if (*count < 0) return Reply::Error("ERR Number of keys can't be negative");
  if (static_cast<size_t>(*count) > command.size() - 3) {
    return Reply::Error("ERR Number of keys can't be greater than number of args");
  }
  std::vector<size_t> keys(static_cast<size_t>(*count));
  std::iota(keys.begin(), keys.end(), 3);
  return keys;
}

}  // namespace

const CommandType* FindCommandType(std::string_view name) {
  const std::string lower = ToLower(name);
  const std::span<const CommandType> all = CommandTypes();
  const auto found = std::ranges::lower_bound(all, std::string_view(lower), {}, &CommandType::name);
  return found == all.end() || found->name != lower ? nullptr : &*found;
}

bool IsScript(const CommandType& type) { return type.Has(CommandType::kRunsScript) || type.Is(SessionCommand::kEval); }

const CommandType* TypeOf(std::string_view name, bool with_cluster) {
  const CommandType* type = FindCommandType(name);
  if (type == nullptr || type->Has(CommandType::kInternal)) return nullptr;
  return with_cluster || !type->of_cluster() ? type : nullptr;
}

Rights RightsNeededBy(const CommandType& type, const Command& command) {
  return type.rights | (HasGetOption(type, command) ? kMayGet : 0);
}

bool MayReturnValue(const CommandType& type, const Command& command) {
  return type.Has(CommandType::kLargeReply) || type.Is(SessionCommand::kEval) || HasGetOption(type, command);
}

std::variant<std::vector<size_t>, Reply> KeysOf(const CommandType& type, const Command& command) {
  using Keys = CommandType::Keys;
  switch (type.keys) {
    case Keys::kNone: return std::vector<size_t>();
    case Keys::kFirst: return std::vector<size_t>{1};
    case Keys::kFirstTwo: return std::vector<size_t>{1, 2};
    case Keys::kCounted: return CountedKeysOf(command);
    case Keys::kAll:
    case Keys::kPairs: break;
  }
  const bool pairs = type.keys == Keys::kPairs;
  if (pairs && command.size() % 2 == 0) return ArityError(type.name);
  std::vector<size_t> keys;
  for (size_t at = 1; at < command.size(); at += pairs ? 2 : 1) keys.push_back(at);
  return keys;
}

std::vector<Command> CommandsForEachKey(const CommandType& type, const Command& command,
                                        const std::vector<size_t>& keys) {
  std::vector<Command> each;
  std::set<std::string_view> further_sets;
  for (const size_t at : keys) {
    // A further copy of a set changes no union, intersection or difference.
    const bool is_further_set = type.needs == CommandType::Needs::kAll && !type.writes() && !each.empty();
    if (is_further_set && !further_sets.insert(command[at]).second) continue;
    Command& one = each.emplace_back(Command{command[0], command[at]});
    if (type.keys == CommandType::Keys::kPairs) one.push_back(command[at + 1]);
  }
  return each;
}

Reply Combine(const CommandType& type, std::vector<Reply> replies) {
  const auto error = std::ranges::find_if(replies, &Reply::is_error);
  if (error != replies.end()) return std::move(*error);
  return type.combine == nullptr ? std::move(replies.front()) : type.combine(std::move(replies));
}

Reply ArityError(std::string_view name) {
  return Reply::Error(fmt::format("ERR wrong number of arguments for '{}' command", ToLower(name)));
}

Reply UnknownCommand(std::string_view name) {
  // Tools go on after exactly this text, by which they know a server that is no Redis Cluster.
  if (const CommandType* type = TypeOf(name, /*with_cluster=*/true); type != nullptr && type->of_cluster()) {
    return Reply::Error("ERR This instance has cluster support disabled");
  }
  constexpr size_t kShownMax = 128;
  return Reply::Error(
      fmt::format("ERR unknown command '{}': not supported here, see docs/redis.md", name.substr(0, kShownMax)));
}

// The largest hash fits with the lengths of its fields, unless these are tiny.
size_t ReplyBytesMax(size_t value_bytes_max) { return std::max<size_t>(16u << 20, value_bytes_max * 3 / 2); }

std::optional<long double> Call::Float(std::string_view text) const {
  const std::optional<long double> number = ParseFloat(text);
  step.work += WorkOfDigits(text.size()) + (number ? WorkOfMagnitude(*number) : 0);
  return number;
}

std::string Call::TextOf(long double number) const {
  step.work += WorkOfMagnitude(number);
  return FloatText(number);
}

Reply Call::InvalidExpiry() const {
  return Reply::Error(fmt::format("ERR invalid expire time in '{}' command", ToLower(words[0])));
}

bool Step::MayAdd(uint64_t fields, uint64_t bytes) {
  added_fields += fields;
  added_bytes += bytes;
  const uint64_t needed = has_read_all ? kMemoryOfAFieldRewritten * (key->field_count() + fields) +
                                             kMemoryPerByte * (key->field_bytes() + bytes)
                                       : kMemoryOfAFieldWritten * added_fields + kMemoryPerByte * added_bytes;
  memory_bytes = std::max(memory_bytes, needed);
  return memory_bytes <= context.memory_bytes_max;
}

bool Step::MayReply(uint64_t bytes) {
  if (in_script || context.reply_bytes_max == 0 || reply_bytes + bytes <= context.reply_bytes_max) return true;
  reply_bytes += bytes;
  return false;
}

Reply RunOne(const CommandType& type, const Command& command, const ExecContext& context, Step* step) {
  using Needs = CommandType::Needs;
  step->has_read_all |= type.needs == Needs::kAll;
  const bool searches = (type.needs == Needs::kRandom && !step->key->is_part()) || type.needs == Needs::kPage;
  const bool walks = searches || (type.needs == Needs::kAll && !type.Has(CommandType::kInternal));
  if (walks) step->work += kFieldWork * step->key->fields().size();
  Call call{command, context, *step->key, *step};
  Reply reply = std::get<Reply (*)(Call&)>(type.run)(call);
  step->work += reply.bytes() / kReplyBytesPerWorkUnit;
  if (type.writes() && !reply.is_error())
    step->string_bytes = std::max<uint64_t>(step->string_bytes, step->key->value().size());
  if (!step->in_script || type.Has(CommandType::kRunsScript)) return reply;
  step->script_bytes += reply.bytes();
  for (const Bytes& word : command) step->script_bytes += word.size();
  return reply;
}

namespace {

// nullptr: the step cannot run it.
const CommandType* CommandOfStep(const Step& step, const Command& command) {
  if (step.keys == nullptr || command.empty()) return KeyCommandOf(command);
  const CommandType* type = FindCommandType(command[0]);
  return type != nullptr && RunsOnNamedKeys(*type, command) ? type : nullptr;
}

Result<Results> RunStep(const std::vector<Command>& commands, Step step) {
  const ExecContext& context = step.context;
  const KeyState* const key = step.key;
  const auto run = step.keys == nullptr ? RunOne : RunOnItsKeys;
  std::vector<Reply> replies;
  replies.reserve(commands.size());
  const size_t string_bytes = key->value().size();
  // The node has ended a script, which must change nothing.
  std::optional<Error> of_script;
  bool any_at_limit = false;
  for (const Command& command : commands) {
    // It may remove what the script should have used, and the other writes take effect only together with it.
    if (of_script && !IsRead(command) && !command.empty() && command[0] != kHoldCommand)
      return Fail(*std::move(of_script));
    if (step.work > kStepWorkMax) {
      return Fail(Errc::kTooLarge,
                  fmt::format("the commands of one key take more than {} units of work together, and have changed "
                              "nothing: send fewer in one transaction",
                              kStepWorkMax));
    }
    const CommandType* type = CommandOfStep(step, command);
    step.in_script = type != nullptr && IsScript(*type);
    replies.push_back(type == nullptr                ? UnknownCommand(command.empty() ? "" : command[0])
                      : !type->Takes(command.size()) ? ArityError(command[0])
                                                     : run(*type, command, context, &step));
    // A script can catch the error of a command.
    const bool met_limit = std::exchange(step.at_limit, false), at_limit = met_limit && replies.back().is_error();
    // The command may have changed only some of its keys.
    if (met_limit && !at_limit && step.keys != nullptr)
      return Fail(Errc::kTooLarge, "a command of a script with several keys exceeds a limit, which pcall cannot catch");
    any_at_limit |= at_limit;
    if (at_limit) {
      const std::string_view text = replies.back().text(), cause = text.substr(text.find(' ') + 1);
      if (step.keys != nullptr) return Fail(Errc::kTooLarge, std::string(cause));
      if (step.in_script)
        of_script = Error{Errc::kTooLarge, fmt::format("the commands of this key have changed nothing: {}", cause)};
    }
    // A string that is too long already can still be renewed, shortened and deleted.
    const uint64_t grown = key->value().size() > string_bytes ? kMemoryPerByte * key->value().size() : 0;
    Status fits = CheckMemory(std::max(step.memory_bytes, grown), context.memory_bytes_max);
    if (!fits) return Fail(std::move(fits.error()));
    step.reply_bytes += replies.back().bytes();
    if (replies.size() > 1 && step.reply_bytes > ReplyBytesMax(context.value_bytes_max)) {
      return Fail(Errc::kTooLarge,
                  fmt::format("the replies to the commands of one key exceed the limit of {} bytes together, which "
                              "follows from object-bytes-max; the commands have changed nothing",
                              ReplyBytesMax(context.value_bytes_max)));
    }
    if (type != nullptr && type->name == kUnchangedCommand && replies.back() != Reply::Ok()) break;
    if (context.reply_bytes_max != 0 && step.reply_bytes > context.reply_bytes_max) std::exchange(replies.back(), {});
  }
  if (of_script && key->changed()) return Fail(*std::move(of_script));
  replies.resize(commands.size());
  return Results{std::move(replies), std::move(step.unknown), step.reply_bytes, any_at_limit,
                 std::max(step.script_bytes, step.string_bytes)};
}

}  // namespace

Result<Results> Run(const std::vector<Command>& commands, const ExecContext& context, KeyState* key) {
  return RunStep(commands, {context, key});
}

Result<Results> Run(const std::vector<Command>& commands, const ExecContext& context, NamedKeys* keys) {
  KeyState none({}, context.now);
  return RunStep(commands, {context, &none, keys});
}

namespace {

template <class Commands>
std::optional<FieldsNeeded> FieldsNeededByAll(const Commands& commands) {
  using Needs = CommandType::Needs;
  FieldsNeeded needed;
  for (const Command& command : commands) {
    const CommandType* type = command.empty() ? nullptr : FindCommandType(command[0]);
    if (type == nullptr || !type->Takes(command.size())) continue;
    if (type->of_session()) return std::nullopt;
    // Later commands find none of the stored fields.
    if (type->name == "del" || type->name == "unlink") break;
    if (type->needs == Needs::kNone) continue;
    if (type->needs == Needs::kAll || (type->needs == Needs::kPage && needed.page)) return std::nullopt;
    if (type->needs == Needs::kPage) {
      needed.page = PageNeededBy(command);
    } else if (type->needs == Needs::kRandom) {
      needed.random += RandomFieldsNeededBy(command);
    } else {
      const size_t end = type->needs == Needs::kOne ? 3 : command.size();
      for (size_t at = 2; at < end; at += type->needs == Needs::kPairs ? 2 : 1) needed.names.push_back(command[at]);
    }
  }
  std::ranges::sort(needed.names);
  const auto repeated = std::ranges::unique(needed.names);
  needed.names.erase(repeated.begin(), repeated.end());
  return needed;
}

}  // namespace

std::optional<FieldsNeeded> FieldsNeededBy(const std::vector<Command>& commands) { return FieldsNeededByAll(commands); }

NeedsOfKeys FieldsNeededOfKeys(const std::vector<Command>& commands) {
  std::map<std::string_view, std::vector<const Command*>> commands_of;
  bool has_script = false;
  for (const Command& command : commands) {
    const CommandType* type = command.empty() ? nullptr : FindCommandType(command[0]);
    if (type == nullptr || !type->Takes(command.size())) continue;
    has_script |= IsScript(*type);
    const auto keys = KeysOf(*type, command);
    if (std::holds_alternative<Reply>(keys)) continue;
    for (const size_t at : std::get<std::vector<size_t>>(keys)) {
      std::vector<const Command*>& own = commands_of[command[at]];
      // RENAME and COPY replace their target, or leave it alone.
      if (type->keys != CommandType::Keys::kFirstTwo || at == 1) own.push_back(&command);
    }
  }
  NeedsOfKeys needs;
  const auto pointed_to = std::views::transform([](const Command* command) -> const Command& { return *command; });
  // A script may use each key of its transaction.
  for (const auto& [name, own] : commands_of)
    needs[name] = has_script ? std::nullopt : FieldsNeededByAll(own | pointed_to);
  return needs;
}

size_t BytesForManyFields(const std::vector<Command>& commands) {
  constexpr size_t kFewWords = 128;
  size_t words = 0;
  for (const Command& command : commands) {
    const bool restores = command.size() > 3 && SameWord(command[0], "restore");
    const size_t count = restores ? command::FieldsInDump(command[3]).value_or(0) : command.size();
    if (count > kFewWords) words += count;
  }
  return BytesForFields(words);
}

size_t BytesOfPadding(const std::vector<Command>& commands, size_t value_bytes_max) {
  size_t bytes = 0;
  for (const Command& command : commands) {
    if (command.size() != 4 || !SameWord(command[0], "setrange")) continue;
    const int64_t offset = ParseInteger(command[2]).value_or(0);
    if (offset > 0 && std::cmp_less(offset, value_bytes_max)) bytes = std::max(bytes, static_cast<size_t>(offset));
  }
  return bytes;
}

uint64_t MemoryToReadAtMost(uint64_t bytes) {
  // Shorter names are too few to matter.
  constexpr uint64_t kShortFieldBytes = 3;
  return kMemoryPerByte * bytes + kMemoryOfAFieldRead * (bytes / kShortFieldBytes);
}

Status CheckMemoryOfStep(const std::vector<Command>& commands, const FieldsSummary& whole, size_t bytes_max) {
  uint64_t bytes = kMemoryPerByte * whole.bytes;
  bool writes = false;
  for (const Command& command : commands) {
    const CommandType* type = KeyCommandOf(command);
    if (type == nullptr || !type->Takes(command.size())) continue;
    const uint64_t fields = FieldsNamedBy(*type, command);
    bytes += fields * (type->writes() ? kMemoryOfAFieldWritten : kMemoryOfAFieldRead);
    writes |= type->writes();
    if (!type->writes() && fields == 0) continue;
    for (const Bytes& word : command) bytes += kMemoryPerByte * word.size();
  }
  return CheckMemory(bytes + whole.count * (writes ? kMemoryOfAFieldRewritten : kMemoryOfAFieldRead), bytes_max);
}

bool IsRead(const Command& command) {
  const CommandType* type = KeyCommandOf(command);
  return type != nullptr && !type->writes();
}

Reply NotRun() { return Reply::Error("ERR not run: another command of the transaction has failed"); }

std::optional<std::string_view> KindOfLongStep(const std::vector<Command>& commands) {
  size_t values = 0;
  for (const Command& command : commands) {
    const CommandType* type = command.empty() ? nullptr : FindCommandType(command[0]);
    if (type == nullptr || !type->Takes(command.size())) continue;
    if (type->Is(SessionCommand::kEval)) return command[1];
    if (type->of_session()) continue;
    if (type->Has(CommandType::kRunsScript)) return command[2];
    if (type->Has(CommandType::kRepeats) || type->needs == CommandType::Needs::kPage) return type->name;
    if (MayReturnValue(*type, command) && ++values > 1) return type->name;
  }
  return std::nullopt;
}

bool PrecedesWrite(const Command& command) {
  const CommandType* type = KeyCommandOf(command);
  return type != nullptr && type->Has(CommandType::kPrecedesWrite);
}

// Of several commands the first could fail, and the next would then need what is there.
bool ReplacesAll(const std::vector<Command>& commands) {
  if (commands.size() != 1 || commands.front().empty()) return false;
  const Command& only = commands.front();
  const auto is = [&](std::string_view name) { return SameWord(only[0], name); };
  if (is("setex") || is("psetex") || is("mset")) return true;
  // The other options of SET ask for what is there.
  return is("set") && (only.size() == 3 || (only.size() == 5 && (SameWord(only[3], "ex") || SameWord(only[3], "px"))));
}

bool EndsValue(const std::vector<Command>& commands) {
  if (commands.empty() || commands.front().empty()) return false;
  const Bytes& name = commands.front()[0];
  return ReplacesAll(commands) || SameWord(name, "del") || SameWord(name, "unlink");
}

}  // namespace dynamo::redis
