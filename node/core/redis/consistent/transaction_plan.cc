#include "node/core/redis/consistent/transaction_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "common/base/text.h"
#include "node/core/redis/call.h"
#include "node/core/redis/consistent/gathered_key.h"
#include "node/core/redis/key_name.h"
#include "node/core/version/ordered_bucket.h"

namespace dynamo::redis {
namespace {

// The limits of scripts begin anew after each.
constexpr size_t kCopiesBesideScriptsMax = 16;

// Adds the bytes of the value to `copied_bytes`.
Result<Reply> CopyBetween(NamedKeys* source, NamedKeys* target, const Command& copy,
                          const TransactionPlan::RunCommands& run, uint64_t* copied_bytes) {
  Result<Results> dumped = run({{"dump", copy[1]}}, source);
  if (!dumped) return Fail(std::move(dumped.error()));
  Reply& dump = dumped->replies.front();
  if (dump.is_error()) return std::move(dump);
  if (dump == Reply::Null()) return Reply::Flag(false);
  *copied_bytes += dump.bytes();
  const std::string expiry = std::to_string(source->at(copy[1]).state.expires_at());
  std::vector<Command> restore{{"restore", copy[2], expiry, std::move(dump).TakeText(), "absttl"}};
  if (SameWord(copy.back(), "replace")) restore.front().emplace_back("replace");
  Result<Results> restored = run(restore, target);
  if (!restored) return Fail(std::move(restored.error()));
  Reply& done = restored->replies.front();
  if (done.is_error() && !done.text().starts_with("BUSYKEY")) return std::move(done);
  return Reply::Flag(!done.is_error());
}

}  // namespace

std::optional<int> TargetDatabaseOf(const Command& command) {
  if (command.size() < 5 || !SameWord(command[0], "copy") || !SameWord(command[3], "db")) return std::nullopt;
  const std::optional<int64_t> number = ParseInteger(command[4]);
  return number ? std::optional(static_cast<int>(*number)) : std::nullopt;
}

bool NeedsSeveralValues(const Command& command) {
  const CommandType* const type = FindCommandType(command.front());
  if (type == nullptr) return false;
  return IsScript(*type) || type->keys == CommandType::Keys::kFirstTwo || type->Has(CommandType::kOneKeyHere);
}

uint32_t PartitionOfObjectKey(std::string_view object_key, uint32_t partitions) {
  return PartitionOfPrefix(PrefixOfKey(object_key), partitions);
}

TransactionPlan::TransactionPlan(const std::vector<Command>* commands, int database, uint32_t partitions,
                                 size_t piece_keys_max)
    : commands_(commands), partitions_(partitions), is_gathered_(std::ranges::any_of(*commands, NeedsSeveralValues)) {
  for (const Command& command : *commands) PlanCommand(command, &database);
  CutPieces(piece_keys_max);
  for (size_t i = 0; i < commands->size(); ++i) AddCommands((*commands)[i], &planned_[i]);
  if (is_gathered_) AddReadsOfValues();
}

TransactionPlan::Key TransactionPlan::KeyOf(int database, std::string_view name) const {
  Bytes object = ObjectOf(database, name).key;
  const uint32_t partition = PartitionOfObjectKey(object, partitions_);
  return {partition, database, std::move(object)};
}

void TransactionPlan::PlanCommand(const Command& command, int* database) {
  const CommandType* const type = FindCommandType(command.front());
  Planned& planned = planned_.emplace_back(type, *database);
  if (type == nullptr || !type->Takes(command.size())) {
    planned.reply = UnknownCommand(command.front());
    return;
  }
  if (type->Is(SessionCommand::kSelect)) {
    *database = static_cast<int>(ParseInteger(command[1]).value_or(*database));
    planned.reply = Reply::Ok();
    return;
  }
  auto keys = KeysOf(*type, command);
  if (auto* const error = std::get_if<Reply>(&keys)) {
    planned.reply = std::move(*error);
    return;
  }
  planned.keys = std::move(std::get<std::vector<size_t>>(keys));
  has_script_ |= IsScript(*type);
  for (const size_t at : planned.keys) {
    const bool is_target = type->keys == CommandType::Keys::kFirstTwo && at == 2;
    const bool only_exists = is_target || type->name == "msetnx" || type->name == kUnchangedCommand;
    const int of_key = is_target ? TargetDatabaseOf(command).value_or(*database) : *database;
    keys_[KeyOf(of_key, command[at])].needs_value |= !only_exists;
  }
}

void TransactionPlan::CutPieces(size_t keys_max) {
  for (auto& [key, use] : keys_) {
    const bool fits = !pieces_.empty() && pieces_.back().partition == key.partition &&
                      pieces_.back().database == key.database && pieces_.back().keys.size() < keys_max;
    if (!fits) pieces_.push_back({key.partition, key.database});
    pieces_.back().keys.push_back(key.object);
    use.piece = pieces_.size() - 1;
  }
}

// The first argument of the command is its only key.
TransactionPlan::Place TransactionPlan::AddToPiece(int database, Command command) {
  const size_t piece = keys_.at(KeyOf(database, command[1])).piece;
  pieces_[piece].commands.push_back(std::move(command));
  return {piece, pieces_[piece].commands.size() - 1};
}

void TransactionPlan::AddCommands(const Command& command, Planned* planned) {
  if (planned->reply) return;
  if (planned->type->name == kUnchangedCommand) {
    ++pieces_[AddToPiece(planned->database, command).piece].guards;
    planned->reply = Reply::Ok();
    return;
  }
  if (is_gathered_) return;
  if (planned->type->keys == CommandType::Keys::kFirst) {
    planned->places.push_back(AddToPiece(planned->database, command));
    return;
  }
  for (Command& one : CommandsForEachKey(*planned->type, command, planned->keys))
    planned->places.push_back(AddToPiece(planned->database, std::move(one)));
}

void TransactionPlan::AddReadsOfValues() {
  for (auto& [key, use] : keys_) {
    // A script may use each key of its transaction.
    use.needs_value |= has_script_;
    std::vector<Command>& commands = pieces_[use.piece].commands;
    use.read_at = commands.size();
    const Bytes name(KeyIn(key.object));
    commands.push_back({"pexpiretime", name});
    if (use.needs_value) commands.push_back({"dump", name});
  }
}

std::vector<Reply> TransactionPlan::Join(Replies replies) const {
  std::vector<Reply> joined;
  joined.reserve(planned_.size());
  for (const Planned& planned : planned_) {
    if (planned.reply) {
      joined.push_back(*planned.reply);
      continue;
    }
    std::vector<Reply> each;
    for (const auto [piece, at] : planned.places) {
      Reply& one = replies[piece][at];
      // MGET of one key has returned an array.
      const bool is_wrapped =
          planned.type->combine == command::AllInOrder && one.view().has_items() && one.number() > 0;
      each.push_back(is_wrapped ? Reply(one.view().TakeItem()) : std::move(one));
      one = {};
    }
    joined.push_back(Combine(*planned.type, std::move(each)));
  }
  return joined;
}

Result<Results> TransactionPlan::RunGathered(Replies replies, const ExecContext& context, const RunCommands& run) {
  std::vector<GatheredKey> gathered;
  gathered.reserve(keys_.size());
  Databases databases;
  uint64_t elements = 0;
  for (const auto& [key, use] : keys_) {
    std::vector<Reply>& read = replies[use.piece];
    const std::optional<Bytes> dump =
        use.needs_value ? std::optional(std::move(read[use.read_at + 1]).TakeText()) : std::nullopt;
    elements += dump ? command::FieldsInDump(*dump).value_or(0) : 0;
    // A string counts as a field here.
    if (elements > context.fields_max + keys_.size()) return Fail(TooManyElements(context.fields_max));
    Result<GatheredKey> value = GatheredKey::Of(read[use.read_at].number(), dump, context);
    if (!value) return Fail(std::move(value.error()));
    databases[key.database].emplace(KeyIn(key.object), gathered.emplace_back(*std::move(value)).Open());
  }

  Result<Results> results = RunInDatabases(&databases, run, ReplyBytesMax(context.value_bytes_max));
  if (!results) return results;
  for (Piece& piece : pieces_) {
    piece.commands.clear();
    piece.guards = 0;
  }
  for (auto value = gathered.begin(); const auto& [key, use] : keys_) {
    const Bytes name(KeyIn(key.object));
    (value++)->AddChanges(name, databases.at(key.database).at(name).state, &pieces_[use.piece].commands);
  }
  return results;
}

Result<Results> TransactionPlan::RunInDatabases(Databases* databases, const RunCommands& run,
                                                uint64_t copied_bytes_max) const {
  Results all;
  for (const Planned& planned : planned_) all.replies.push_back(planned.reply.value_or(Reply()));
  size_t begin = 0, copies = 0;
  uint64_t copied_bytes = 0;
  for (size_t i = 0; i < planned_.size(); ++i) {
    const Command& command = (*commands_)[i];
    const std::optional<int> target = planned_[i].reply ? std::nullopt : TargetDatabaseOf(command);
    if (!target) continue;
    if (copied_bytes + all.bytes > copied_bytes_max || (has_script_ && ++copies > kCopiesBesideScriptsMax)) {
      return Fail(
          Errc::kTooLarge,
          fmt::format("a transaction can copy at most {} bytes into other databases, and beside scripts {} keys",
                      copied_bytes_max, kCopiesBesideScriptsMax));
    }
    if (Status ran = RunEachDatabase(begin, i, databases, run, &all); !ran) return Fail(std::move(ran.error()));
    Result<Reply> copied =
        CopyBetween(&databases->at(planned_[i].database), &databases->at(*target), command, run, &copied_bytes);
    if (!copied) return Fail(std::move(copied.error()));
    all.replies[i] = *std::move(copied);
    begin = i + 1;
  }
  if (Status ran = RunEachDatabase(begin, planned_.size(), databases, run, &all); !ran)
    return Fail(std::move(ran.error()));
  return all;
}

// None of these commands has keys of two databases.
Status TransactionPlan::RunEachDatabase(size_t begin, size_t end, Databases* databases, const RunCommands& run,
                                        Results* all) const {
  for (auto& [database, keys] : *databases) {
    std::vector<size_t> places;
    std::vector<Command> commands;
    for (size_t i = begin; i < end; ++i) {
      if (planned_[i].reply || planned_[i].database != database) continue;
      places.push_back(i);
      commands.push_back((*commands_)[i]);
    }
    if (commands.empty()) continue;
    Result<Results> results = run(commands, &keys);
    if (!results) return Fail(std::move(results.error()));
    for (size_t i = 0; i < places.size(); ++i) all->replies[places[i]] = std::move(results->replies[i]);
    all->unknown.insert(all->unknown.end(), results->unknown.begin(), results->unknown.end());
    all->bytes += results->bytes;
    all->value_bytes += results->value_bytes;
  }
  return {};
}

}  // namespace dynamo::redis
