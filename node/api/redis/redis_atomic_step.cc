#include "node/api/redis/redis_atomic_step.h"

#include <algorithm>
#include <set>
#include <string>

#include "node/api/redis/commands/redis_commands.h"
#include "node/api/redis/redis_requests.h"
#include "node/core/redis/key_name.h"

namespace dynamo {
namespace {

// The replies of reads can be dropped afterwards, so they need no room beforehand up to this size.
constexpr size_t kReadBytesWithoutRoom = 1u << 20;
// Longer replies to a pipeline are better sent as they come.
constexpr size_t kPipelineReplyBytes = 1u << 20;

// nullopt: it is no COPY, or a malformed one.
std::optional<redis_command::CopyOptions> CopyIn(const RedisRequest& request) {
  if (!request.type->Is(redis::SessionCommand::kCopy)) return std::nullopt;
  const auto options = redis_command::OptionsOfCopy(request.words, request.database);
  const auto* const copy = std::get_if<redis_command::CopyOptions>(&options);
  return copy != nullptr ? std::optional(*copy) : std::nullopt;
}

// As redis::RunsOnNamedKeys and redis::TargetDatabaseOf expect it.
redis::Command PlainCopy(const RedisRequest& request, const redis_command::CopyOptions& options) {
  redis::Command copy{"copy", request.words[1], request.words[2]};
  if (options.to_database != request.database) copy.insert(copy.end(), {"db", std::to_string(options.to_database)});
  if (options.replace) copy.emplace_back("replace");
  return copy;
}

template <class Visit>
void VisitKeys(std::span<const RedisRequest> requests, const WatchedKey* watched, const Visit& visit) {
  if (watched != nullptr) {
    visit(watched->key);
    for (const auto& [key, version] : watched->others) visit(key);
  }
  for (const RedisRequest& request : requests) {
    if (request.reply || EndsAtomicStep(request)) continue;
    if (const auto copy = CopyIn(request)) {
      visit(RedisKeyspace::Key{request.database, request.words[1]});
      visit(RedisKeyspace::Key{copy->to_database, request.words[2]});
      continue;
    }
    for (const size_t at : request.keys) visit(RedisKeyspace::Key{request.database, request.words[at]});
  }
}

}  // namespace

std::optional<redis::Reply> RefuseTogether(const RedisClient& client, const RedisKeyspace::Key& one,
                                           const RedisKeyspace::Key& other) {
  const std::string_view type = redis::TypeOfDatabase(one.database);
  if (type != redis::TypeOfDatabase(other.database))
    return redis::Reply::Error("CROSSSLOT The keys are of the databases 0 to 15 and of the databases 100 to 115");
  if (!client.IsConsistent(one.database))
    return redis::Reply::Error("ERR only a consistent database takes several keys here, see docs/redis.md");
  if (client.env->redis->HasTransactions(type)) return std::nullopt;
  if (one.database == other.database && redis::SlotOf(one.name) == redis::SlotOf(other.name)) return std::nullopt;
  return redis::Reply::Error("CROSSSLOT Keys in request don't hash to the same slot");
}

bool EndsAtomicStep(const RedisRequest& request) {
  if (!IsBarrier(request)) return false;
  if (const auto copy = CopyIn(request))
    return redis::TypeOfDatabase(copy->to_database) != redis::TypeOfDatabase(request.database);
  return !redis::RunsOnNamedKeys(*request.type, request.words);
}

RedisAtomicity AtomicityOf(const RedisClient& client, std::span<const RedisRequest> requests,
                           const WatchedKey* watched) {
  const bool watches_several = watched != nullptr && !watched->others.empty();
  const auto is_consistent = [&client](const RedisRequest& one) { return client.IsConsistent(one.database); };
  if (!watches_several && std::ranges::none_of(requests, is_consistent)) return {};

  std::optional<RedisKeyspace::Key> first;
  std::optional<redis::Reply> refusal;
  bool has_several = false;
  VisitKeys(requests, watched, [&](const RedisKeyspace::Key& key) {
    if (!first) return static_cast<void>(first = key);
    has_several = has_several || key != *first;
    if (!refusal && has_several) refusal = RefuseTogether(client, *first, key);
  });
  const auto names_several = [](const RedisRequest& one) { return !one.reply && one.keys.size() > 1; };
  const bool is_needed =
      has_several || (first && client.IsConsistent(first->database) && std::ranges::any_of(requests, names_several));
  if (!refusal) return {.applies = is_needed};
  const auto needs_one_step = [&](const RedisRequest& one) {
    return names_several(one) && one.type->Has(redis::CommandType::kOneKeyHere);
  };
  if (watches_several || std::ranges::any_of(requests, needs_one_step)) return {.refusal = std::move(refusal)};
  return {};
}

RedisAtomicStep::RedisAtomicStep(RedisClient* client, std::span<RedisRequest> requests, const WatchedKey* watched)
    : client_(client), requests_(requests), watched_(watched) {
  std::set<Bytes> names;
  VisitKeys(requests, watched, [&](const RedisKeyspace::Key& key) {
    ObjectKey object = redis::ObjectOf(key.database, key.name);
    if (names.empty()) {
      step_.key = object;
      database_ = key.database;
    }
    names.insert(std::move(object.key));
  });
  step_.named_keys.assign(names.begin(), names.end());
  step_.protocol = client->protocol;
}

size_t RedisAtomicStep::Add(int database, redis::Command command) {
  if (std::exchange(database_, database) != database) step_.commands.push_back({"select", std::to_string(database)});
  only_reads_ = only_reads_ && redis::IsRead(command);
  step_.commands.push_back(std::move(command));
  return step_.commands.size() - 1;
}

void RedisAtomicStep::AddCommands(Words words) {
  const auto add_guard = [this](const RedisKeyspace::Key& key, const Bytes& version) {
    guards_.push_back(Add(key.database, {std::string(redis::kUnchangedCommand), key.name, version}));
  };
  if (watched_ != nullptr) {
    add_guard(watched_->key, watched_->version);
    for (const auto& [key, version] : watched_->others) add_guard(key, version);
  }
  for (RedisRequest& request : requests_) {
    if (request.reply || request.keys.empty()) continue;
    if (request.type->Is(redis::SessionCommand::kEval)) step_.denied |= client_->DeniedIn(request.database);
    if (const auto copy = CopyIn(request)) request.words = PlainCopy(request, *copy);
    redis::Command command = words == Words::kMoved ? std::move(request.words) : request.words;
    members_.emplace_back(&request, Add(request.database, std::move(command)));
  }
}

Async<std::optional<redis::Reply>> RedisAtomicStep::Run() {
  AddCommands(Words::kMoved);
  if (step_.commands.empty()) co_return std::nullopt;
  co_return Take(co_await Send(/*reply_bytes_max=*/SIZE_MAX));
}

Async<bool> RedisAtomicStep::TryToRun() {
  AddCommands(Words::kCopied);
  step_.on_conflict = CommandsRequest::OnConflict::kGivesWay;
  Result<CommandsReply> done = co_await Send(kPipelineReplyBytes);
  if (!done && (only_reads_ || done.error().effect == Effect::kNone)) co_return false;
  Take(std::move(done));
  co_return true;
}

// Writes take effect only if there is memory for their replies.
Async<Result<CommandsReply>> RedisAtomicStep::Send(size_t reply_bytes_max) {
  const auto no_room = [](const Error& error) { return Fail({error.code, error.message, Effect::kNone}); };
  for (size_t reserved = 0;;) {
    step_.reply_bytes_max = reserved + (only_reads_ ? kReadBytesWithoutRoom : BodyReservation::kUncountedBytesMax);
    Result<CommandsReply> reply = co_await client_->env->redis->Execute(step_);
    if (!reply) co_return reply;
    size_t bytes = reply->withheld_bytes;
    for (const redis::Reply& one : reply->replies) bytes += one.bytes();
    if (reply->withheld_bytes > reply_bytes_max) co_return no_room({Errc::kTooLarge, "the replies are too long"});
    const Status room = client_->replies.Take(bytes - std::min(bytes, reserved));
    // Replies to writes are always sent, since the client must learn the result.
    if (!room && (only_reads_ || reply->withheld_bytes != 0)) co_return no_room(room.error());
    if (reply->withheld_bytes == 0) co_return reply;
    reserved = bytes;
  }
}

std::optional<redis::Reply> RedisAtomicStep::Take(Result<CommandsReply> done) {
  if (!done) {
    redis::Reply error = (only_reads_ ? RedisErrorOfRead : RedisErrorOf)(done.error());
    for (const auto& [request, place] : members_) request->reply = error;
    return error;
  }
  const auto has_failed = [&done](size_t guard) { return done->replies[guard] != redis::Reply::Ok(); };
  if (std::ranges::any_of(guards_, has_failed)) return redis::Reply::NullArray();
  client_->OnWrite(done->copies);
  for (const std::string& name : done->unknown) client_->shard->metrics.OnUnsupported(name);
  for (const auto& [request, place] : members_) request->reply = std::move(done->replies[place]);
  return std::nullopt;
}

}  // namespace dynamo
