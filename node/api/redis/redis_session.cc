#include "node/api/redis/redis_session.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>

#include "common/base/text.h"
#include "node/api/redis/commands/redis_commands.h"
#include "node/api/redis/redis_atomic_step.h"
#include "node/api/redis/redis_batch.h"
#include "node/api/redis/redis_requests.h"
#include "node/core/redis/key_name.h"
#include "node/core/redis/resp_writer.h"
#include "node/protocol/error_text.h"

namespace dynamo {
namespace {

// Of one call of Answer. Then the replies are sent, and other clients get their turn.
constexpr size_t kCommandsAtATime = 1024;
// Commands that are answered from memory do not suspend. After so long other clients get their turn.
constexpr Duration kTurn{2'000};
// After so long the replies are sent. That shows whether the client has gone, and keeps it from taking the node for
// dead.
constexpr Duration kAnswerTime{100'000};
// Of one step of a pipeline: its replies are built at once.
constexpr ptrdiff_t kValuesPerStepMax = 8;
// Of the words of such a step: the shard serves no other client while it runs, and its words are kept twice.
constexpr size_t kStepWordBytesMax = 128u << 10;
// A step of several partitions takes five rounds between the nodes, and writes each key twice. That pays only if it has
// many keys, and if few other clients keep the nodes busy: the single steps of many clients share their rounds.
constexpr size_t kOtherKeysPerStepMin = 7, kRunningStepsMax = 2;
constexpr size_t kCommandsPerStepMax = 512;
// After such a step has met a lock or a failure, so that the pipelines of a busy key do not keep locking it.
constexpr Duration kPauseOfOtherKeys = std::chrono::seconds(10);
// Each reads a page of names and their values, and may still be too quick for RedisTimeAllowance.
constexpr ptrdiff_t kListingsPerTransactionMax = 100;
// A map of 4,096 partitions has 370 KB.
constexpr ptrdiff_t kMapsPerTransactionMax = 16;
// After so many other clients get their turn.
constexpr size_t kEmptyCommandsAtATime = 10'000;
// Of a reply. Short items of so many bytes take some milliseconds to write.
constexpr size_t kItemBytesAtATime = 512u << 10;
// Of a pipeline. A client that shares its connection among threads may never pause.
constexpr Duration kRefusalLasts = std::chrono::seconds(2);
// Before a client is authenticated, as in Redis.
constexpr RespReader::Limits kUnauthenticated{.words_max = 10, .word_bytes_max = 16u << 10};

bool HasOneKey(const RedisRequest& request) { return RunsOnKeys(request) && request.keys.size() == 1; }

bool ListsADatabase(const RedisRequest& request) {
  using enum redis::SessionCommand;
  const auto is = [&](redis::SessionCommand command) { return request.type->Is(command); };
  return !request.reply && (is(kDbSize) || is(kKeys) || is(kScan) || is(kRandomKey) || is(kFlushDb) || is(kFlushAll));
}

bool ShowsSlotMap(const RedisRequest& request) {
  return !request.reply && request.type->Is(redis::SessionCommand::kCluster) && !SameWord(request.words[1], "keyslot");
}

// Grants are checked before a transaction runs, and so are those of the user before the login.
bool NeedsGrantsAfterLogin(const std::vector<RedisRequest>& requests) {
  bool after_login = false;
  for (const RedisRequest& request : requests) {
    using enum redis::SessionCommand;
    if (after_login && (request.type->rights != 0 || request.type->Is(kScript) || ShowsSlotMap(request))) return true;
    const auto is_auth = [](const Bytes& word) { return SameWord(word, "auth"); };
    if (request.type->Is(kAuth) || (request.type->Is(kHello) && std::ranges::any_of(request.words, is_auth)))
      after_login = true;
  }
  return false;
}

// Whether the request of a pipeline takes effect together with these. A script, or a command that reads all fields,
// may take the whole work of a step.
bool JoinsStep(const std::vector<RedisRequest>& step, const RedisRequest& request) {
  const RedisRequest& last = step.back();
  if (!HasOneKey(request) || request.words[request.keys[0]] != last.words[last.keys[0]]) return false;
  if (last.type->of_session() || request.type->of_session()) return false;
  if (last.type->needs == redis::CommandType::Needs::kAll && last.type->Has(redis::CommandType::kLargeReply))
    return false;
  // Of a large key, the fields are drawn before the step adds any.
  const auto may_add = [](const RedisRequest& one) {
    return one.type->writes() && one.type->needs != redis::CommandType::Needs::kRandom;
  };
  if (request.type->needs == redis::CommandType::Needs::kRandom && std::ranges::any_of(step, may_add)) return false;
  const auto returns_value = [](const RedisRequest& one) { return one.type->Has(redis::CommandType::kLargeReply); };
  return !returns_value(request) || std::ranges::count_if(step, returns_value) < kValuesPerStepMax;
}

bool UsesTheStore(const RedisRequest& request) {
  const redis::CommandType* const type = request.type;
  if (type == nullptr) return false;
  if (type->Is(redis::SessionCommand::kInfo)) return redis_command::InfoCountsKeys(request.words);
  return !request.keys.empty() || type->rights != 0 || type->Is(redis::SessionCommand::kEval) ||
         type->Is(redis::SessionCommand::kScript);
}

size_t BytesOfWords(const RedisRequest& request) {
  size_t bytes = 0;
  for (const Bytes& word : request.words) bytes += sizeof(Bytes) + word.size();
  return bytes;
}

size_t BytesOfRequest(const RedisRequest& request) {
  constexpr size_t kBytesForItsStep = 256;
  return sizeof(request) + kBytesForItsStep + BytesOfWords(request);
}

bool HasManyItems(redis::ReplyView reply) { return reply.has_items() && reply.text.size() > kItemBytesAtATime; }

bool ReturnsSlotMap(const RedisRequest& request, redis::ReplyView reply) {
  return reply.has_items() && reply.number > 0 && request.type != nullptr &&
         request.type->Is(redis::SessionCommand::kCluster);
}

// To encode a map of many partitions takes milliseconds, and all clients ask for it at once after a failure.
void WriteSlotMap(const RedisClient& client, const redis::Reply& map, Bytes* out) {
  RedisShard::WrittenMap& last = client.shard->written_maps[{client.protocol, map.view().TakeItem().kind}];
  if (last.reply != map) {
    last = {map, {}};
    redis::WriteResp(map.view(), client.protocol, &last.resp);
  }
  out->append(last.resp);
}

// Cluster clients read a new map after CLUSTERDOWN, and so leave a node that is cut off from the others. They also
// repeat the command, so a write that may take effect keeps its error.
redis::Reply ForClusterClients(const RedisClient& client, redis::Reply reply) {
  constexpr std::string_view kFailedRead = "IOERR";
  if (!reply.is_error() || !reply.text().starts_with(kFailedRead) || !client.with_cluster()) return reply;
  if (!redis_command::Cluster(client, {"cluster", "myid"}).is_error()) return reply;
  return redis::Reply::Error("CLUSTERDOWN" + reply.text().substr(kFailedRead.size()));
}

// As WriteResp. The reply and `out` outlive the call.
Async<> WriteInTurns(Scope* scope, redis::ReplyView reply, int version, Bytes* out) {
  redis::WriteRespHead(reply, version, out);
  for (size_t turn_ends = out->size() + kItemBytesAtATime; reply.number > 0;) {
    const redis::ReplyView item = reply.TakeItem();
    if (HasManyItems(item)) {
      co_await WriteInTurns(scope, item, version, out);
    } else {
      redis::WriteResp(item, version, out);
    }
    if (out->size() < turn_ends) continue;
    co_await scope->Yield();
    turn_ends = out->size() + kItemBytesAtATime;
  }
}

}  // namespace

RedisSession::RedisSession(const ApiEnv* env, RedisShard* shard, RedisPeer peer)
    : client_(env, shard, std::move(peer)), room_(env->limits.request_memory) {
  shard->metrics.OnConnection();
}

// ---- Memory

bool RedisSession::Reserve() {
  const size_t arriving = std::max(reader_.bytes(), awaited_bytes_);
  return room_.Resize(arriving + running_bytes_ + unsent_bytes_ + (transaction_ ? transaction_->bytes : 0));
}

bool RedisSession::NeedsRoomFor(size_t next_bytes) const {
  const BodyBudget* budget = client_.env->limits.request_memory;
  if (budget == nullptr || overflow_ || holds_memory() ||
      room_.bytes() + next_bytes <= BodyReservation::kUncountedBytesMax)
    return false;
  const size_t bytes = room_.bytes() + reader_.missing_bytes();
  return bytes > BodyReservation::kUncountedBytesMax && bytes + next_bytes <= budget->bytes_max() &&
         !client_.RefuseSharedMemory() && (client_.DeniedIn(client_.database) & redis::kMayPut) == 0;
}

Async<> RedisSession::AwaitRoom(size_t next_bytes) {
  const size_t more = reader_.missing_bytes() + next_bytes;
  if (!co_await room_.Await(client_.env->scope->executor(), room_.bytes() + more)) {
    overflow_ = redis::Reply::Error(std::string("TRYAGAIN ") + kTooManyBodies);
    co_return;
  }
  awaited_bytes_ = reader_.bytes() + more;
  Reserve();
}

redis::Reply RedisSession::NoRoom(std::string_view what) const {
  const size_t limit = client_.env->limits.request_memory->bytes_max();
  // Sent again, it can succeed only if other clients had the memory.
  if (room_.bytes() <= limit) return redis::Reply::Error(std::string("TRYAGAIN ") + kTooManyBodies);
  return redis::Reply::Error(
      fmt::format("ERR {} the limit of {} bytes, which follows from memory-budget-bytes", what, limit));
}

void RedisSession::Admit(RedisRequest* request) {
  const size_t bytes = BytesOfRequest(*request);
  running_bytes_ += bytes;
  // Queue counts the commands of a transaction.
  if (bytes <= BodyReservation::kUncountedBytesMax || !reader_.was_typed() || transaction_ || request->reply ||
      Reserve())
    return;
  // A WATCH keeps an argument, for OnRefused.
  *request = {.type = request->type, .words = {request->words.front(), ""}, .reply = NoRoom("the command exceeds")};
  running_bytes_ -= bytes;
  Reserve();
}

void RedisSession::CheckLimits(RedisRequest* request) {
  if (request->reply) return;
  std::span<const RedisRequest> commands(request, 1);
  if (transaction_ && request->type->Is(redis::SessionCommand::kExec)) {
    commands = transaction_->requests;
  } else if (transaction_) {
    return;
  }
  const auto count = static_cast<size_t>(std::ranges::count_if(commands, UsesTheStore));
  if (count == 0) return;
  const bool writes =
      std::ranges::any_of(commands, [](const RedisRequest& one) { return one.type != nullptr && one.type->writes(); });
  using enum usage::ClientRequest::Follows;
  const auto user = client_.user ? client_.env->auth->UserOf(*client_.user) : nullptr;
  if (follows_ == kRefused && client_.env->clock->Now() >= refusal_ends_) follows_ = kNothing;
  const Status admitted = client_.peer.admit(user.get(), {writes, count, follows_});
  // Clients send INFO when they connect, and give up if it fails.
  if (request->type->Is(redis::SessionCommand::kInfo)) {
    if (!admitted) request->key_counting = KeyCounting::kAboveLimit;
    return;
  }
  if (admitted) {
    const bool has_limits = user && (user->limits.requests_per_second != 0 || user->limits.bytes_per_second != 0);
    follows_ = has_limits ? kAdmitted : kNothing;
    return;
  }
  const bool is_first = std::exchange(follows_, kRefused) != kRefused;
  if (is_first) refusal_ends_ = client_.env->clock->Now() + kRefusalLasts;
  // After a first reply of TRYAGAIN, go-redis repeats the whole pipeline, of which a part that arrives late may have
  // run.
  redis::Reply refusal = is_first && (!idle() || client_.peer.has_sent_more())
                             ? redis::Reply::Error("THROTTLED " + FullText(admitted.error()))
                             : RedisErrorOf(admitted.error());
  *request = {.type = request->type, .words = {request->words.front(), ""}, .reply = std::move(refusal)};
}

void RedisSession::OnAllAnswered() {
  using enum usage::ClientRequest::Follows;
  client_.close.Reset();
  if (follows_ == kNothing || client_.peer.has_sent_more()) return;
  follows_ = client_.watched ? kAdmitted : kNothing;
}

void RedisSession::Receive(std::string_view bytes) {
  if (!bytes.empty()) client_.close.Reset();
  if (overflow_ || ended()) return;
  if (room_.bytes() + bytes.size() > BodyReservation::kUncountedBytesMax) overflow_ = client_.RefuseSharedMemory();
  if (overflow_) return;
  reader_.Append(bytes);
  if (Reserve()) return;
  // The transaction gives way, so that its client can read why.
  if (transaction_ && transaction_->bytes > 0) {
    transaction_->refusal = NoRoom("the transaction exceeds");
    transaction_->Abort();
    if (Reserve()) return;
  }
  overflow_ = NoRoom("the commands that wait for their turn exceed");
}

// ---- Commands

std::optional<RedisRequest> RedisSession::Next(bool* interrupted) {
  const auto last = [](redis::Reply error) { return RedisRequest{.words = {}, .reply = std::move(error)}; };
  *interrupted = false;
  for (size_t skipped = 0; skipped < kEmptyCommandsAtATime; ++skipped) {
    const RespReader::Limits usual{.word_bytes_max = client_.env->limits.object_bytes_max,
                                   .word_bytes_of_setting = client_.env->limits.object_bytes_of_setting};
    auto next = reader_.Next(client_.authenticated() ? usual : kUnauthenticated);
    if (!next) return last(redis::Reply::Error("ERR " + next.error().message));
    if (!*next) return overflow_ ? std::optional(last(*overflow_)) : std::nullopt;
    awaited_bytes_ = 0;
    redis::Command& words = **next;
    if (words.empty()) continue;
    // A web page can have a browser send a request whose body is commands.
    if (SameWord(words[0], "post") || SameWord(words[0], "host:")) {
      return last(redis::Reply::Error("ERR this port speaks the protocol of Redis, not HTTP"));
    }
    return CheckRedisRequest(client_, std::move(words), transaction_ ? transaction_->database : client_.database);
  }
  *interrupted = true;
  return std::nullopt;
}

Async<Bytes> RedisSession::Answer() {
  client_.replies.Reset();
  unsent_bytes_ = 0;
  Bytes out;
  Step step;
  const TimePoint began = client_.env->clock->Now();
  TimePoint turn_ends = began + kTurn;
  for (size_t taken = 0; taken < kCommandsAtATime && out.size() < RedisReplyBudget::kBytesAtATime && !ended();
       ++taken) {
    const bool was_postponed = !postponed_.empty();
    const bool alone = was_postponed && postponed_.front().joins == Joins::kNothing;
    // Each may take the work of a whole step, and need not suspend.
    if (alone || (taken > 0 && client_.env->clock->Now() >= turn_ends)) {
      co_await client_.env->scope->Yield();
      turn_ends = client_.env->clock->Now() + kTurn;
    }
    if (!out.empty() && turn_ends >= began + kAnswerTime) break;
    bool interrupted = false;
    std::optional<RedisRequest> request =
        was_postponed ? std::optional(std::move(postponed_.front())) : Next(&interrupted);
    while (interrupted) {
      co_await client_.env->scope->Yield();
      request = Next(&interrupted);
    }
    if (!request) break;
    // Cluster clients read a new map after a broken connection, but not after an error.
    if (client_.with_cluster() && !request->keys.empty() && !client_.env->redis->CheckNotRemoved()) {
      client_.ended = true;
      break;
    }
    if (transaction_ || !idle()) client_.close.Begin();
    if (was_postponed) {
      postponed_.pop_front();
    } else {
      Admit(&*request);
      CheckLimits(&*request);
      if (NeedsNewType(*request)) co_await CreateTypeFor(&*request);
    }
    if (!step.requests.empty() && !Join(*request, &step)) {
      const size_t later = postponed_.size();
      co_await Run(std::exchange(step, {}), &out);
      // Long replies are sent first, since they take the room for the next one.
      if (postponed_.size() > later || out.size() >= RedisReplyBudget::kBytesAtATime) {
        postponed_.insert(std::prev(postponed_.end(), static_cast<ptrdiff_t>(later)), *std::move(request));
        continue;
      }
    }
    const redis::CommandType* type = request->type;
    client_.ended = request->words.empty();
    if (transaction_ && !ended() && (type == nullptr || !type->Has(redis::CommandType::kNotQueued))) {
      running_bytes_ = 0;
      redis::WriteResp(Queue(*std::move(request)).view(), client_.protocol, &out);
      continue;
    }
    if (request->reply && type != nullptr) OnRefused(*request);
    if (!request->reply && type->of_session()) request->reply = co_await Control(type);
    step.word_bytes += BytesOfWords(*request);
    step.requests.push_back(*std::move(request));
    if (alone || !HasOneKey(step.requests.back())) co_await Run(std::exchange(step, {}), &out);
  }
  if (!step.requests.empty()) co_await Run(std::move(step), &out);
  if (idle()) OnAllAnswered();
  running_bytes_ = 0;
  for (const RedisRequest& request : postponed_) running_bytes_ += BytesOfRequest(request);
  // Short replies are never refused, and so not counted as replies. Many of them keep the room of their commands.
  const size_t uncounted = out.size() - std::min(out.size(), client_.replies.bytes());
  if (uncounted > 2 * RedisReplyBudget::kBytesAtATime) unsent_bytes_ = uncounted;
  // The connection stays until the client has sent its rest.
  if (ended()) {
    std::exchange(reader_, {});
    transaction_.reset();
    awaited_bytes_ = 0;
  }
  Reserve();
  if (out.empty() && !postponed_.empty() && !ended()) co_return co_await Answer();
  co_return out;
}

bool RedisSession::NeedsNewType(const RedisRequest& request) const {
  // Monitors send INFO.
  if (request.reply || !UsesTheStore(request) || request.type->Is(redis::SessionCommand::kInfo)) return false;
  // The type also has the scripts of the further databases.
  const bool uses_type = request.database < redis::kFirstConsistentDatabase || request.type->of_session();
  return uses_type && !client_.env->redis->HasType(redis::kBucketType);
}

Async<> RedisSession::CreateTypeFor(RedisRequest* request) {
  const Status created = co_await client_.env->redis->CreateType(std::string(redis::kBucketType));
  // A script without keys runs without the store.
  if (created || (request->keys.empty() && request->type->Is(redis::SessionCommand::kEval))) co_return;
  request->reply = RedisErrorOf(created.error());
}

bool RedisSession::MayJoinOtherKeys(const RedisRequest& request) const {
  if (request.joins != Joins::kAnyKey || !HasOneKey(request) || request.type->of_session()) return false;
  if (client_.watched || client_.shard->running_steps >= kRunningStepsMax) return false;
  if (request.type->needs == redis::CommandType::Needs::kRandom || !client_.IsConsistent(request.database))
    return false;
  return client_.env->clock->Now() >= joins_other_keys_from_ &&
         client_.env->redis->HasTransactions(redis::TypeOfDatabase(request.database));
}

bool RedisSession::Join(const RedisRequest& request, Step* step) const {
  if (request.joins == Joins::kNothing || step->word_bytes + BytesOfWords(request) > kStepWordBytesMax) return false;
  if (step->other_keys == 0 && JoinsStep(step->requests, request)) return true;
  const RedisRequest& last = step->requests.back();
  if (step->requests.size() >= kCommandsPerStepMax || !MayJoinOtherKeys(last) || !MayJoinOtherKeys(request))
    return false;
  if (step->other_keys == 0 || request.words[1] != last.words[1]) ++step->other_keys;
  return true;
}

void RedisSession::Postpone(std::vector<RedisRequest> requests, Joins joins) {
  for (RedisRequest& request : requests) request.joins = joins;
  postponed_.insert(postponed_.begin(), std::make_move_iterator(requests.begin()),
                    std::make_move_iterator(requests.end()));
}

// All take effect at one instant, so no client sees a later command before an earlier one.
Async<bool> RedisSession::RunOnOtherKeys(Step* step) {
  if (step->other_keys >= kOtherKeysPerStepMin) {
    RedisAtomicStep atomic(&client_, step->requests, /*watched=*/nullptr);
    if (co_await atomic.TryToRun()) co_return true;
    joins_other_keys_from_ = client_.env->clock->Now() + kPauseOfOtherKeys;
  }
  Postpone(std::move(step->requests), Joins::kItsKey);
  co_return false;
}

Async<bool> RedisSession::RunOnOneKey(std::vector<RedisRequest>* requests) {
  std::vector<redis::Command> joined;
  if (requests->size() > 1) {
    joined.reserve(requests->size());
    for (const RedisRequest& request : *requests) joined.push_back(request.words);
  }
  // What is refused here is alone in its step, and has its reply.
  co_await RunRedisRequests(&client_, requests, std::nullopt);
  if (joined.empty() || !requests->front().step_too_large) co_return true;
  requests->clear();
  for (redis::Command& words : joined)
    requests->push_back(CheckRedisRequest(client_, std::move(words), client_.database));
  Postpone(std::move(*requests), Joins::kNothing);
  co_return false;
}

Async<> RedisSession::Run(Step step, Bytes* out) {
  const TimePoint began = client_.env->clock->Now();
  std::vector<RedisRequest>& requests = step.requests;
  bool has_run = true;
  ++client_.shard->running_steps;
  if (RedisBatch alone(&client_); requests.size() == 1 && alone.IsPlain(requests.front())) {
    co_await alone.RunPlain(&requests.front());
  } else if (step.other_keys > 0) {
    has_run = co_await RunOnOtherKeys(&step);
  } else {
    has_run = co_await RunOnOneKey(&requests);
  }
  --client_.shard->running_steps;
  client_.replies.ForgetRefusal();
  if (!has_run) co_return;
  for (RedisRequest& request : requests) {
    Count(request, began);
    redis::Reply reply = std::exchange(*request.reply, {});
    if (request.type != nullptr && !request.type->writes()) reply = ForClusterClients(client_, std::move(reply));
    if (ReturnsSlotMap(request, reply.view())) {
      WriteSlotMap(client_, reply, out);
    } else if (HasManyItems(reply.view())) {
      // Growing would copy the text. Pages that stay unused take no memory.
      out->reserve(out->size() + 2 * reply.bytes());
      co_await WriteInTurns(client_.env->scope, reply.view(), client_.protocol, out);
    } else {
      redis::WriteResp(reply.view(), client_.protocol, out);
    }
  }
  // The room was also for what the replies were made of, such as sets and the text of a script. More replies than these
  // are sent before the next command runs.
  if (client_.replies.bytes() > out->size() && out->size() < RedisReplyBudget::kBytesAtATime) {
    client_.replies.Reset();
    if (!client_.replies.Take(out->size())) client_.replies.ForgetRefusal();
  }
}

void RedisSession::Count(const RedisRequest& request, TimePoint began) {
  if (request.type == nullptr) return;
  RedisMetrics& metrics = client_.shard->metrics;
  metrics.OnCommand(request.type->name, request.reply->is_error());
  if (!request.keys.empty()) metrics.OnLatency(!request.type->writes(), client_.env->clock->Now() - began);
}

// ---- Transactions

redis::Reply RedisSession::Queue(RedisRequest request) {
  Transaction& transaction = *transaction_;
  if (request.reply && !request.fails_alone) {
    transaction.Abort();
    if (request.type != nullptr) client_.shard->metrics.OnCommand(request.type->name, /*failed=*/true);
    return *std::move(request.reply);
  }
  if (request.type->Is(redis::SessionCommand::kSelect)) {
    const auto database = redis_command::DatabaseNamed(request.words[1]);
    if (const int* number = std::get_if<int>(&database)) transaction.database = *number;
  }
  if (!transaction.aborted) {
    transaction.bytes += BytesOfRequest(request);
    transaction.requests.push_back(std::move(request));
    if (!Reserve()) transaction.refusal = NoRoom("the transaction exceeds");
    if (!transaction.refusal && room_.bytes() > BodyReservation::kUncountedBytesMax)
      transaction.refusal = client_.RefuseSharedMemory();
  }
  if (!transaction.refusal) return redis::Reply::Status("QUEUED");
  transaction.Abort();
  return *transaction.refusal;
}

void RedisSession::OnRefused(const RedisRequest& request) {
  using enum redis::SessionCommand;
  const redis::CommandType& type = *request.type;
  if (type.Is(kWatch) && request.words.size() > 1) client_.failed_watch = request.reply;
  // Libraries take the transaction for ended whatever EXEC replies, and AUTH is only queued while it is open.
  const bool ends = type.Is(kExec) || (type.Is(kDiscard) && !client_.authenticated());
  if (!transaction_) return;
  if (!ends) return transaction_->Abort();
  transaction_.reset();
  client_.Unwatch();
}

Async<std::optional<redis::Reply>> RedisSession::Control(const redis::CommandType* type) {
  using redis::Reply;
  switch (std::get<redis::SessionCommand>(type->run)) {
    case redis::SessionCommand::kMulti:
      if (transaction_) co_return Reply::Error("ERR MULTI calls can not be nested");
      transaction_ = Transaction{.requests = {}, .database = client_.database, .refusal = {}};
      co_return Reply::Ok();
    case redis::SessionCommand::kExec:
      if (!transaction_) co_return Reply::Error("ERR EXEC without MULTI");
      co_return co_await Exec(*std::exchange(transaction_, std::nullopt));
    case redis::SessionCommand::kDiscard:
      if (!transaction_) co_return Reply::Error("ERR DISCARD without MULTI");
      transaction_.reset();
      client_.Unwatch();
      co_return Reply::Ok();
    case redis::SessionCommand::kWatch:
      if (transaction_) co_return Reply::Error("ERR WATCH inside MULTI is not allowed");
      co_return std::nullopt;
    case redis::SessionCommand::kReset:
      transaction_.reset();
      client_.Reset();
      co_return Reply::Status("RESET");
    default: co_return std::nullopt;
  }
}

Async<redis::Reply> RedisSession::Exec(Transaction transaction) {
  std::optional<WatchedKey> watched = std::exchange(client_.watched, std::nullopt);
  const std::optional<redis::Reply> failed_watch = std::exchange(client_.failed_watch, std::nullopt);
  if (transaction.aborted) {
    const std::string cause = transaction.refusal ? ": " + transaction.refusal->text() : " previous errors.";
    co_return redis::Reply::Error("EXECABORT Transaction discarded because of" + cause);
  }
  if (failed_watch) {
    co_return redis::Reply::Error("EXECABORT Transaction discarded because WATCH has failed: " + failed_watch->text());
  }
  if (std::ranges::count_if(transaction.requests, ListsADatabase) > kListingsPerTransactionMax) {
    co_return redis::Reply::Error(
        fmt::format("EXECABORT Transaction discarded: the limit is {} of DBSIZE, KEYS, SCAN, RANDOMKEY, "
                    "FLUSHDB and FLUSHALL together",
                    kListingsPerTransactionMax));
  }
  if (std::ranges::count_if(transaction.requests, ShowsSlotMap) > kMapsPerTransactionMax) {
    co_return redis::Reply::Error(fmt::format(
        "EXECABORT Transaction discarded: the limit is {} commands that show the slot map", kMapsPerTransactionMax));
  }
  if (client_.env->auth != nullptr && NeedsGrantsAfterLogin(transaction.requests)) {
    co_return redis::Reply::Error(
        "EXECABORT Transaction discarded: a command needs a grant after a login; log in before MULTI");
  }
  // The user's grants may have changed since the commands were queued.
  for (const RedisRequest& request : transaction.requests) {
    if (const auto refusal = RefuseRedisRequest(client_, request)) {
      co_return redis::Reply::Error("EXECABORT Transaction discarded because of: " + refusal->text());
    }
  }
  running_bytes_ += transaction.bytes;
  const TimePoint began = client_.env->clock->Now();
  if (auto refusal = co_await RunRedisRequests(&client_, &transaction.requests, std::move(watched))) {
    co_return *std::move(refusal);
  }
  size_t bytes = 0;
  for (const RedisRequest& request : transaction.requests) bytes += request.reply->bytes();
  redis::Reply replies = redis::Reply::Array();
  replies.Reserve(transaction.requests.size(), bytes);
  for (RedisRequest& request : transaction.requests) {
    Count(request, began);
    replies.Add(std::exchange(*request.reply, {}));
  }
  co_return replies;
}

}  // namespace dynamo
