#include "node/service/values/redis/commands_procedure.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/core/consistent/stored_redis_key.h"
#include "node/core/redis/call.h"
#include "node/core/redis/consistent/gathered_key.h"
#include "node/core/redis/consistent/limits.h"
#include "node/core/redis/key_name.h"
#include "node/core/table/item/codec.h"
#include "node/core/table/locked_keys.h"
#include "node/protocol/messages.h"
#include "node/service/consistent/group_messages.h"
#include "node/service/values/forward/forward_codec.h"
#include "node/service/values/object/redis_objects.h"

namespace dynamo {
namespace {

// The arguments and the reply are those of a forwarded request, each after one of these bytes. The terms of a piece
// come between, and so do its versions and its times.
enum class CommandsKind : uint8_t { kOfOneKey = 1, kOfNamedKeys = 2, kOfPiece = 3 };
enum class OutcomeKind : uint8_t { kUnchanged = 1, kChanged = 2, kOfUnchangedPiece = 4, kOfChangedPiece = 5 };

struct CommandsArguments {
  CommandsKind kind = CommandsKind::kOfOneKey;
  PieceTerms piece = {.waits = true};
  std::string_view forwarded = {};
};

Result<CommandsArguments> DecodeCommandsArguments(std::string_view encoded) {
  ByteReader in(encoded);
  CommandsArguments arguments{static_cast<CommandsKind>(in.U8())};
  if (arguments.kind == CommandsKind::kOfPiece) table::ReadField(in, &arguments.piece);
  arguments.forwarded = in.Raw(in.remaining());
  if (!in.ok()) return Fail(Errc::kInvalidArgument, "the commands are malformed");
  return arguments;
}

Result<CommandsRequest> RequestIn(const CommandsArguments& arguments) {
  const Result<peer::Request> message = ParseRequest(arguments.forwarded);
  return message ? DecodeForward(message->forward_commands()) : Fail(message.error());
}

// Which fields the commands need of each divided key. The request outlives it.
class NeededFields {
 public:
  NeededFields(const CommandsRequest* request, CommandsKind kind) : request_(request), kind_(kind) {}

  std::optional<redis::FieldsNeeded> Of(const consistent::KeyName& name) {
    if (kind_ == CommandsKind::kOfOneKey) return redis::FieldsNeededBy(request_->commands);
    if (!by_key_) by_key_ = redis::FieldsNeededOfKeys(request_->commands);
    const auto found = by_key_->find(redis::KeyIn(name.key));
    return found == by_key_->end() ? redis::FieldsNeeded() : found->second;
  }

 private:
  const CommandsRequest* request_;
  CommandsKind kind_;
  std::optional<redis::NeedsOfKeys> by_key_;
};

std::vector<consistent::KeyName> FurtherKeysOfCommands(const LocalShard* shard, const consistent::GroupId& group,
                                                       const peer::GroupCall& call,
                                                       const consistent::Objects& objects) {
  if (!HasTransactions(*shard, group.type)) return {};
  const uint32_t partitions = shard->topology().partitions;
  std::vector<consistent::KeyName> further{table::Layout(partitions).Fence(group.partition)};
  std::vector<std::pair<consistent::KeyName, redis::Directory>> divided;
  for (consistent::KeyName& name : consistent::KeysOf(call)) {
    if (auto directory = redis::DirectoryOf(objects.at(name)))
      divided.emplace_back(std::move(name), *std::move(directory));
  }
  if (divided.empty()) return further;
  const Result<CommandsArguments> arguments = DecodeCommandsArguments(call.arguments());
  const Result<CommandsRequest> request = arguments.and_then(RequestIn);
  if (!request) return further;
  NeededFields needed(&*request, arguments->kind);
  for (const auto& [name, directory] : divided) {
    const redis::ChosenParts chosen = redis::ChooseParts(directory, needed.Of(name), request->seed);
    std::ranges::move(consistent::NamesOfParts(name, directory, chosen.places, partitions),
                      std::back_inserter(further));
  }
  return further;
}

// The leader would notice these only after it has built the elements.
Status CheckSizeOfCommands(const CommandsRequest& request) {
  size_t words = 0;
  for (const redis::Command& command : request.commands) {
    const bool restores = command.size() > 3 && SameWord(command[0], "restore");
    const uint64_t restored = restores ? redis::command::FieldsInDump(command[3]).value_or(0) : 0;
    if (restored > redis::kConsistentElementsMax) return Fail(redis::TooManyElements(redis::kConsistentElementsMax));
    words += command.size() + restored;
  }
  if (words > redis::kConsistentWordsMax) {
    return Fail({Errc::kTooLarge,
                 fmt::format("the commands of one key can have at most {} words in a consistent database",
                             redis::kConsistentWordsMax),
                 Effect::kNone});
  }
  size_t name_bytes = 0;
  for (const Bytes& name : request.named_keys) name_bytes += redis::KeyIn(name).size();
  if (name_bytes <= redis::kConsistentNameBytesMax) return {};
  return Fail(
      Errc::kTooLarge,
      fmt::format("the names of the keys of one request can have at most {} bytes together in a consistent database",
                  redis::kConsistentNameBytesMax));
}

// Scripts and the API's own commands have no type here.
bool MayShowValues(const redis::Command& command) {
  const redis::CommandType* type = command.empty() ? nullptr : redis::TypeOf(command.front());
  return type == nullptr || type->of_session() || !type->Takes(command.size()) || redis::MayReturnValue(*type, command);
}

uint64_t BytesAsOneObject(const redis::KeyState& key) {
  return key.field_bytes() + redis::kWholeElementBytes * key.field_count();
}

// One run of the procedure.
class CommandsRun {
 public:
  CommandsRun(RedisKeys* shared, const std::string& type, const CommandsArguments& arguments, consistent::View* view)
      : shared_(shared),
        shard_(shared->shard),
        view_(view),
        arguments_(arguments),
        now_(arguments.piece.now != 0 ? arguments.piece.now : view->now()),
        divides_(HasTransactions(*shard_, type)) {}

  consistent::Reply Run() {
    const std::optional<table::Lock>& lock = arguments_.piece.lock;
    Result<table::LockedKeys> locks = table::LockedKeys::In(view_, table::Layout(shard_->topology().partitions));
    if (!locks) return Fail(std::move(locks.error()));
    if (locks->AreHeld(lock ? lock->transaction.attempt : 0) || (lock && !locks->HasRoomFor(*lock))) {
      if (arguments_.piece.waits) view_->Wait();
      return Bytes(kNotAdmitted);
    }

    const Result<CommandsRequest> request = RequestIn(arguments_);
    if (!request) return Fail(request.error());
    if (arguments_.kind == CommandsKind::kOfPiece && request->commands.empty() && !lock) return Encoded({});
    if (shared_->MustRest(request->commands) || !PassHolds(*request)) return Bytes(kNotAdmitted);
    const Result<std::optional<CommandsReply>> reply = RunCommands(*request);
    if (!reply) return Fail(reply.error());
    if (!*reply) {
      view_->TakeWrites();
      return Bytes(kNotAdmitted);
    }
    Bytes encoded = Encoded(**reply);
    if (!lock) return encoded;
    if (Status prepared = locks->Prepare(*lock); !prepared) return Fail(std::move(prepared.error()));
    if (arguments_.piece.begins) locks->StoreStatusOf(lock->transaction);
    return encoded;
  }

 private:
  // Begins or ends a hold if the commands say so.
  bool PassHolds(const CommandsRequest& request) const {
    if (std::ranges::all_of(request.commands, redis::IsRead)) return true;
    KeyHolds& holds = shared_->holds;
    const auto position_of = [&](const consistent::KeyName& name) {
      return PositionOf({request.key.type, name.bucket, name.key}, shard_->topology().ring_seed);
    };
    const Hash128 first = position_of(view_->names().front());
    if (holds.TakeRelease(first, request.commands)) return true;
    const auto admits = [&](const consistent::KeyName& name) {
      return holds.Admits(position_of(name), request.commands);
    };
    if (!holds.empty() && !std::ranges::all_of(view_->names(), admits)) return false;
    holds.OnStep(first, request.commands);
    return true;
  }

  // nullopt: the leader has not read a part that they need.
  Result<std::optional<CommandsReply>> RunCommands(const CommandsRequest& request) {
    redis::ExecContext context = ContextOfConsistent(shared_, request, now_);
    context.reap_generation = shard_->generations.Of(view_->partition());
    const uint64_t elements_max = std::exchange(context.fields_max, UINT64_MAX);
    const uint64_t elements = ChooseParts(request);
    // An import can bring a larger key, which stays usable by itself.
    if (elements > elements_max && keys_.size() > 1) return Fail(redis::TooManyElements(elements_max));
    if (!ReadKeys()) return std::nullopt;

    Result<redis::Results> ran = RunOnKeys(request, context);
    if (!ran) return Fail(std::move(ran.error()));
    if (request.reply_bytes_max != 0 && ran->bytes > request.reply_bytes_max)
      return CommandsReply{.replies = {}, .withheld_bytes = ran->bytes};
    if (Status fits = CheckGrowth(elements, elements_max); !fits) return Fail(std::move(fits.error()));
    using enum consistent::StoredRedisKey::Large;
    for (Key& key : keys_) {
      NoteExpiry(key.named->state);
      if (key.named->state.changed()) key.stored.Write(key.named->state, now_, divides_ ? kDivided : kWhole);
    }
    return CommandsReply{.replies = std::move(ran->replies),
                         .unknown = std::move(ran->unknown),
                         .protocol = request.protocol,
                         .at_limit = ran->at_limit,
                         .value_bytes = ran->value_bytes};
  }

  // Returns the number of elements to read.
  uint64_t ChooseParts(const CommandsRequest& request) {
    NeededFields needed(&request, arguments_.kind);
    uint64_t elements = 0;
    keys_.reserve(view_->names().size());
    for (const consistent::KeyName& name : view_->names()) {
      for (const Sibling& sibling : view_->Get(keys_.size()).siblings)
        last_write_time_ = std::max(last_write_time_, sibling.last_modified_us);
      consistent::StoredRedisKey stored(view_, keys_.size(), shard_->topology().partitions);
      if (stored.is_divided()) stored.Choose(needed.Of(name), request.seed);
      elements += stored.ElementsToRead();
      keys_.push_back({std::move(stored)});
    }
    return elements;
  }

  bool ReadKeys() {
    for (auto name = view_->names().begin(); Key & key : keys_) {
      std::optional<redis::NamedKey> read = key.stored.Read(now_);
      if (!read) return false;
      key.named = &named_.try_emplace(Bytes(redis::KeyIn((name++)->key)), *std::move(read)).first->second;
      key.named->state.BeginWrite({now_, consistent::kActorOfChanges}, redis::MetadataFormat::kLives);
      key.elements_before = key.named->state.field_count();
      key.bytes_before = BytesAsOneObject(key.named->state);
      NoteExpiry(key.named->state);
    }
    return true;
  }

  void NoteExpiry(const redis::KeyState& state) {
    if (!state.exists() || state.expires_at() == 0) return;
    if (first_expiry_ms_ == 0 || state.expires_at() < first_expiry_ms_) first_expiry_ms_ = state.expires_at();
  }

  Result<redis::Results> RunOnKeys(const CommandsRequest& request, redis::ExecContext context) {
    redis::NamedKey& first = *keys_.front().named;
    context.object = first.object;
    context.some = &first.some;
    if (arguments_.kind != CommandsKind::kOfOneKey) return RunOnNamedKeys(shared_, request.commands, context, &named_);
    return shared_->long_steps.Run(*shard_->env.clock, request.commands, context, &first.state);
  }

  // What exceeds a limit already may shrink.
  Status CheckGrowth(uint64_t elements_read, uint64_t elements_max) const {
    uint64_t elements = 0;
    for (const Key& key : keys_) {
      const redis::KeyState& state = key.named->state;
      elements += state.fields().size();
      if (state.field_count() > std::max(elements_max, key.elements_before))
        return Fail(redis::TooManyElements(elements_max));
      if (BytesAsOneObject(state) <= std::max(redis::kWholeKeyBytesMax, key.bytes_before)) continue;
      return Fail(Errc::kTooLarge,
                  fmt::format("a hash or set can have at most {} bytes in a consistent database, with {} bytes for "
                              "each element",
                              redis::kWholeKeyBytesMax, redis::kWholeElementBytes));
    }
    if (elements > std::max(elements_max, elements_read)) return Fail(redis::TooManyElements(elements_max));
    return {};
  }

  // Versions rise within a group. A key that has come and gone leaves a tombstone or, after that, a higher reap
  // generation.
  uint64_t VersionsOfKeys() const {
    consistent::Version highest = 0;
    uint64_t generation = 0;
    for (size_t place = 0; place < view_->names().size(); ++place) {
      const Object& object = view_->Get(place);
      highest = std::max(highest, object.timestamp);
      if (object.never_written()) generation = 1 + shard_->generations.Of(view_->partition());
    }
    return HashOf(table::Encode(highest, generation)).low;
  }

  Bytes Encoded(const Result<CommandsReply>& reply) const {
    using enum OutcomeKind;
    const bool is_piece = arguments_.kind == CommandsKind::kOfPiece;
    const OutcomeKind changed = is_piece ? kOfChangedPiece : kChanged;
    const OutcomeKind unchanged = is_piece ? kOfUnchangedPiece : kUnchanged;
    Bytes encoded;
    ByteWriter out(&encoded);
    out.U8(std::to_underlying(view_->has_writes() ? changed : unchanged));
    if (is_piece) {
      out.U64(VersionsOfKeys());
      out.Varint(view_->now());
      out.Varint(last_write_time_);
      out.Varint(first_expiry_ms_);
    }
    out.Raw(*EncodeForwardReply(reply));
    return encoded;
  }

  struct Key {
    consistent::StoredRedisKey stored;
    redis::NamedKey* named = nullptr;
    uint64_t elements_before = 0, bytes_before = 0;
  };

  RedisKeys* shared_;
  LocalShard* shard_;
  consistent::View* view_;
  const CommandsArguments& arguments_;
  const WallMicros now_;
  const bool divides_;
  std::vector<Key> keys_;  // By their place in the call.
  redis::NamedKeys named_;
  WallMicros last_write_time_ = 0;
  uint64_t first_expiry_ms_ = 0;
};

}  // namespace

Error NeverAdmitted() {
  return {Errc::kOverloaded,
          "overload: the key is busy with long scripts, or locked by transactions that are many or wait for nodes that "
          "are down; try again later",
          Effect::kNone};
}

Result<consistent::Call> CallOfCommands(const ShardContext& shard, PartitionId partition,
                                        const CommandsRequest& request, const PieceTerms* piece) {
  if (Status small = CheckSizeOfCommands(request); !small) return Fail(std::move(small.error()));
  Status fits = redis::CheckMemoryOfStep(request.commands, /*whole=*/{}, shard.config->step_memory_bytes_max);
  if (!fits) return Fail(std::move(fits.error()));
  consistent::Call call{{request.key.type, partition}, {}, consistent::ProcedureId::kRedis};
  if (request.named_keys.empty()) call.keys.push_back({request.key.bucket, request.key.key});
  for (const Bytes& named : request.named_keys) call.keys.push_back({request.key.bucket, named});
  using enum CommandsKind;
  const CommandsKind of_request = request.named_keys.empty() ? kOfOneKey : kOfNamedKeys;
  ByteWriter out(&call.arguments);
  out.U8(std::to_underlying(piece != nullptr ? kOfPiece : of_request));
  if (piece != nullptr) table::WriteField(*piece, out);
  out.Raw(*EncodeForward(request, {}));
  call.returns_values = std::ranges::any_of(request.commands, MayShowValues);
  return call;
}

Result<CommandsOutcome> OutcomeOfCommands(const CommandsRequest& request, std::string_view encoded) {
  using enum OutcomeKind;
  ByteReader in(encoded);
  const auto kind = static_cast<OutcomeKind>(in.U8());
  CommandsOutcome outcome{.reply = {}, .has_written = kind == kChanged || kind == kOfChangedPiece};
  if (kind == kOfUnchangedPiece || kind == kOfChangedPiece) {
    outcome.versions = in.U64();
    outcome.leader_time = in.Varint();
    outcome.last_write_time = in.Varint();
    outcome.first_expiry_ms = in.Varint();
  }
  Result<peer::Response> response = ParseResponse(in.Raw(in.remaining()));
  if (!response) return Fail(std::move(response.error()));
  Result<CommandsReply> reply = DecodeForwardReply(request, *std::move(response));
  if (!reply) return Fail(std::move(reply.error()));
  outcome.reply = *std::move(reply);
  return outcome;
}

redis::ExecContext ContextOfConsistent(RedisKeys* shared, const CommandsRequest& request, WallMicros now) {
  const LocalShard& shard = *shared->shard;
  const size_t value_bytes_max = std::min(shard.config->object_bytes_max, consistent::kValueBytesMax);
  redis::ExecContext context{now, request.protocol, value_bytes_max, request.denied};
  context.thread_time = shard.env.clock->thread_time();
  context.scripts = &shared->scripts;
  context.memory_bytes_max = shard.config->step_memory_bytes_max;
  context.reply_bytes_max = request.reply_bytes_max;
  const uint64_t by_memory = HasTransactions(shard, request.key.type) ? shard.config->elements_max : 0;
  context.fields_max = std::clamp(by_memory, redis::kConsistentElementsMin, redis::kConsistentElementsMax);
  return context;
}

Result<redis::Results> RunOnNamedKeys(RedisKeys* shared, const std::vector<redis::Command>& commands,
                                      const redis::ExecContext& context, redis::NamedKeys* keys) {
  const std::optional<std::string_view> kind = redis::KindOfLongStep(commands);
  Result<redis::Results> results;
  shared->long_steps.Measure(*shared->shard->env.clock, kind ? context.thread_time : nullptr, kind.value_or(""),
                             [&] { results = redis::Run(commands, context, keys); });
  return results;
}

void AddCommandsProcedure(RedisKeys* shared, std::function<void(const consistent::GroupId&)> on_locked,
                          consistent::Groups* groups) {
  const auto procedure = [shared, on_locked = std::move(on_locked)](const std::string& type, std::string_view encoded,
                                                                    consistent::View* view) -> consistent::Reply {
    const Result<CommandsArguments> arguments = DecodeCommandsArguments(encoded);
    if (!arguments || view->names().empty()) return Fail(Errc::kInvalidArgument, "the commands are malformed");
    if (arguments->piece.lock) on_locked({type, view->partition()});
    return CommandsRun(shared, type, *arguments, view).Run();
  };
  groups->AddProcedure(consistent::ProcedureId::kRedis, procedure);
  groups->AddFurtherKeys(consistent::ProcedureId::kRedis, std::bind_front(FurtherKeysOfCommands, shared->shard));
}

}  // namespace dynamo
