#include "node/api/redis/redis_scripts.h"

#include <chrono>

#include "node/core/redis/commands.h"
#include "node/core/redis/key_name.h"
#include "node/core/redis/lua/script.h"

namespace dynamo {
namespace {

constexpr size_t kKnownScriptBytesMax = 2u << 20, kKnownScriptBytes = 128;
constexpr std::chrono::minutes kScriptKnownFor{1};
constexpr size_t kShaDigits = 40;
constexpr int64_t kTtlOfNoKey = -2;
// Some applications put their values into the text of EVAL, which is then used once.
constexpr std::chrono::seconds kKeptAfterEval = std::chrono::hours(1) + kScriptKnownFor;
constexpr std::chrono::seconds kKeptAfterUse = std::chrono::hours(30 * 24);

RedisKeyspace::Key KeyOfScript(std::string sha) { return {redis::kScriptsDatabase, std::move(sha)}; }

redis::Command StoreScript(std::string text, std::chrono::seconds kept) {
  return {"set", "", std::move(text), "ex", std::to_string(kept.count())};
}

redis::Command RenewScript() { return {"expire", "", std::to_string(kKeptAfterUse.count())}; }

// Less the time that a command and the difference between two clocks may take.
WallMicros SureFor(const ApiEnv* env, std::chrono::seconds kept) {
  return env->redis->CorrectedWallTime() + Duration(kept - kScriptKnownFor).count();
}

bool OwnersAreDown(const Error& error) { return error.code == Errc::kQuorumUnmet || error.code == Errc::kTimeout; }

bool OwnersAreDown(const redis::Reply& of_read) { return of_read.is_error() && of_read.text().starts_with("IOERR "); }

}  // namespace

const RedisScripts::Known* RedisScripts::Recall(const std::string& sha, TimePoint now) const {
  const auto known = known_.find(sha);
  return known == known_.end() || known->second.until <= now ? nullptr : &known->second;
}

void RedisScripts::Remember(std::string sha, Known known, TimePoint now) {
  const size_t bytes = known.text.size() + kKnownScriptBytes;
  if (bytes > kKnownScriptBytesMax) return;
  if (bytes_ + bytes > kKnownScriptBytesMax) *this = {};
  known.until = now + kScriptKnownFor;
  if (known_.insert_or_assign(std::move(sha), std::move(known)).second) bytes_ += bytes;
}

Async<std::optional<redis::Reply>> RedisScripts::Compile(const ApiEnv* env, const std::string* text, std::string sha) {
  Clock* clock = env->clock;
  LongSteps& long_steps = env->redis->long_steps();
  // The runs of a script have its text as their kind. They may be long although the compilation is short.
  const Status turn = co_await long_steps.AwaitKind(env->scope, clock, HashOf(sha), clock->Now() + LongSteps::kWaitMax);
  if (!turn) co_return RedisErrorOf(turn.error());
  std::optional<redis::Reply> error;
  const Clock::ThreadTime thread_time = clock->thread_time();
  long_steps.Measure(*clock, thread_time, sha, [&] { error = redis::CheckScript(*text, thread_time); });
  co_return error;
}

std::optional<std::string> RedisScripts::ShaOf(std::string_view text) {
  return text.size() > redis::kScriptWorkMax ? std::nullopt : std::optional(redis::Sha1Hex(text));
}

Async<redis::Reply> RedisScripts::Load(const ApiEnv* env, std::string text) {
  // A text without a name does not compile.
  const std::string sha = ShaOf(text).value_or("");
  if (std::optional<redis::Reply> error = co_await Compile(env, &text, sha)) co_return *std::move(error);
  const RedisKeyspace keys(env);
  std::vector<redis::Command> store{StoreScript(text, kKeptAfterUse)};
  Result<CommandsReply> stored = co_await keys.Run(KeyOfScript(sha), std::move(store));
  // A drained or stale site still runs scripts on the keys of consistent databases.
  if (!stored && !OwnersAreDown(stored.error()) && co_await keys.CheckSiteTakesWrites(redis::kScriptsDatabase))
    co_return RedisErrorOf(stored.error());
  if (stored && stored->replies.front().is_error()) co_return std::move(stored->replies.front());
  Remember(sha, {std::move(text), Stored::kAfterUse, stored ? SureFor(env, kKeptAfterUse) : 0}, env->clock->Now());
  co_return redis::Reply::Bulk(sha);
}

Async<> RedisScripts::OnEval(const ApiEnv* env, std::string text, bool stores) {
  const std::string sha = ShaOf(text).value_or("");
  if (sha.empty()) co_return;
  if (const Known* known = Recall(sha, env->clock->Now())) {
    if (!stores || known->stored != Stored::kNot) co_return;
  } else if (co_await Compile(env, &text, sha)) {
    co_return;
  }
  std::vector<redis::Command> store{StoreScript(text, kKeptAfterEval),
                                    {"expire", "", std::to_string(kKeptAfterEval.count()), "gt"}};
  store.front().emplace_back("nx");
  // The first release stored texts without an expiry, also for SCRIPT LOAD.
  store.emplace_back(RenewScript()).emplace_back("nx");
  const RedisKeyspace keys(env);
  Known known{std::move(text), stores ? Stored::kAfterEval : Stored::kNot};
  if (stores) {
    const Result<CommandsReply> stored = co_await keys.Run(KeyOfScript(sha), std::move(store));
    if (stored) known.kept_until = SureFor(env, kKeptAfterEval);
  }
  Remember(sha, std::move(known), env->clock->Now());
}

redis::Reply RedisScripts::NoScript() { return redis::Reply::Error("NOSCRIPT No matching script. Please use EVAL."); }

Async<redis::Reply> RedisScripts::Find(const ApiEnv* env, std::string sha) {
  if (sha.size() != kShaDigits) co_return NoScript();
  sha = ToLower(sha);
  const RedisKeyspace keys(env);
  // The renewal comes first, since the text is not counted against the memory budget while this waits.
  if (const Known* known = Recall(sha, env->clock->Now()); known == nullptr) {
    redis::Reply left = co_await keys.RunOne(KeyOfScript(sha), {"ttl", ""});
    if (left.is_error() && !co_await keys.CheckSiteTakesWrites(redis::kScriptsDatabase)) co_return NoScript();
    if (left.is_error()) co_return WithoutStore(sha, std::move(left), env->clock->Now());
    if (left.number() == kTtlOfNoKey) {
      redis::Reply own = WithoutText(env, sha);
      // It was loaded while its owners were down.
      if (!own.is_error() && known_.at(sha).stored == Stored::kAfterUse && known_.at(sha).kept_until == 0)
        co_await Load(env, own.text());
      co_return own;
    }
    if (left.number() < kKeptAfterUse.count() / 2) co_await keys.RunOne(KeyOfScript(sha), RenewScript());
  } else if (known->stored == Stored::kAfterEval) {
    known_.at(sha).stored = Stored::kAfterUse;
    co_await keys.RunOne(KeyOfScript(sha), RenewScript());
  }
  if (const Known* known = Recall(sha, env->clock->Now())) co_return redis::Reply::Bulk(known->text);
  redis::Reply text = co_await keys.RunOne(KeyOfScript(sha), {"get", ""});
  if (text.is_error()) co_return WithoutStore(sha, std::move(text), env->clock->Now());
  if (text.kind() != redis::ReplyKind::kBulk || redis::Sha1Hex(text.text()) != sha) co_return WithoutText(env, sha);
  Remember(sha, {text.text(), Stored::kAfterUse, SureFor(env, kKeptAfterUse / 2)}, env->clock->Now());
  co_return text;
}

// The keys of a script have other owners than its text, and libraries send the text again only after NOSCRIPT.
redis::Reply RedisScripts::WithoutStore(const std::string& sha, redis::Reply error, TimePoint now) {
  if (!OwnersAreDown(error)) return error;
  const auto known = known_.find(sha);
  if (known == known_.end()) return NoScript();
  known->second.until = now + kScriptKnownFor;
  return redis::Reply::Bulk(known->second.text);
}

redis::Reply RedisScripts::WithoutText(const ApiEnv* env, const std::string& sha) {
  const auto known = known_.find(sha);
  if (known == known_.end()) return NoScript();
  if (env->redis->CorrectedWallTime() >= known->second.kept_until) {
    known->second.until = env->clock->Now() + kScriptKnownFor;
    return redis::Reply::Bulk(known->second.text);
  }
  bytes_ -= known->second.text.size() + kKnownScriptBytes;
  known_.erase(known);
  return NoScript();
}

Async<redis::Reply> RedisScripts::Exists(const ApiEnv* env, std::string sha) {
  if (sha.size() != kShaDigits) co_return redis::Reply::Flag(false);
  const RedisKeyspace keys(env);
  sha = ToLower(sha);
  redis::Reply exists = co_await keys.RunOne(KeyOfScript(sha), {"exists", ""});
  co_return OwnersAreDown(exists) ? redis::Reply::Flag(known_.contains(sha)) : std::move(exists);
}

Async<redis::Reply> RedisScripts::Flush(const ApiEnv* env) {
  const RedisKeyspace keys(env);
  if (const Status open = co_await keys.CheckSiteTakesWrites(redis::kScriptsDatabase); !open)
    co_return RedisErrorOf(open.error());
  RedisKeyspace::Waiting waiting;
  const Status cleared = co_await keys.Clear(redis::kScriptsDatabase, &waiting);
  *this = {};
  co_return cleared ? redis::Reply::Ok()
                    : AfterPartialEffect(RedisErrorOf(cleared.error()), "some of the scripts may be deleted");
}

}  // namespace dynamo
