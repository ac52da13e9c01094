#include "node/api/redis/redis_keyspace.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "common/base/error_phrases.h"
#include "node/core/redis/key_name.h"
#include "node/core/replication/error_details.h"
#include "node/core/replication/quorum.h"
#include "node/env/async/task_group.h"
#include "node/protocol/error_text.h"

namespace dynamo {
namespace {

constexpr size_t kCommandsAtOnce = 64;

std::string HowToCreate(const Error& unknown_type) {
  const auto* unknown = unknown_type.As<UnknownBucketType>();
  return fmt::format(": create it with dynamoctl type create {} --policy consistent",
                     unknown != nullptr ? std::string_view(unknown->name) : redis::kBucketType);
}

}  // namespace

std::vector<int> RedisKeyspace::Databases() const {
  std::vector<int> databases = redis::DatabasesOf(redis::kBucketType);
  if (env_->redis->IsConsistent(redis::kConsistentBucketType))
    std::ranges::copy(redis::DatabasesOf(redis::kConsistentBucketType), std::back_inserter(databases));
  return databases;
}

Status RedisKeyspace::CheckName(std::string_view name) const {
  const size_t most = env_->limits.key_bytes_max;
  if (name.size() <= most) return {};
  return Fail(Errc::kInvalidArgument, fmt::format("a key has {} bytes; the limit is {}", name.size(), most));
}

Async<Result<CommandsReply>> RedisKeyspace::Run(Key key, std::vector<redis::Command> commands, int protocol,
                                                redis::Rights denied, size_t reply_bytes_max) const {
  CommandsRequest request;
  request.key = redis::ObjectOf(key.database, key.name);
  request.commands = std::move(commands);
  request.protocol = protocol;
  request.denied = denied;
  request.reply_bytes_max = reply_bytes_max;
  return env_->redis->Execute(std::move(request));
}

Async<redis::Reply> RedisKeyspace::RunOne(Key key, redis::Command command) const {
  const auto error_of = redis::IsRead(command) ? RedisErrorOfRead : RedisErrorOf;
  std::vector<redis::Command> commands;
  commands.push_back(std::move(command));
  Result<CommandsReply> done = co_await Run(std::move(key), std::move(commands));
  co_return done ? std::move(done->replies.front()) : error_of(done.error());
}

Async<Result<RedisKeyspace::Names>> RedisKeyspace::NamesFrom(int database, uint64_t cursor) const {
  const auto page = co_await env_->listings->List({std::string(redis::TypeOfDatabase(database)),
                                                   redis::BucketOf(database), redis::NameBefore(cursor), std::nullopt});
  if (!page) co_return Fail(page.error());
  if (page->no_majority && env_->redis->IsConsistent(redis::TypeOfDatabase(database)))
    co_return Fail(Errc::kUnavailable,
                   std::string(phrase::kNoMajority) + " of some keys answers, so the listing may lack keys");
  Names names;
  names.no_majority = page->no_majority;
  size_t count = page->names.size();
  if (page->more) {
    const uint64_t last = redis::CursorAt(count == 0 ? page->through : page->names.back());
    // The next page begins with those that have the same cursor as the last one, unless that would be this page again.
    const bool goes_on = count == 0 ? last > cursor : last > redis::CursorAt(page->names.front());
    names.next = goes_on ? last : last + 1;
    while (goes_on && count > 0 && redis::CursorAt(page->names[count - 1]) == last) --count;
  }
  for (size_t i = 0; i < count; ++i) {
    if (redis::HasPositionOfItsKey(page->names[i])) names.names.emplace_back(redis::KeyIn(page->names[i]));
  }
  co_return names;
}

Async<std::vector<Result<CommandsReply>>> RedisKeyspace::RunOnSome(int database, std::span<const std::string> names,
                                                                   const std::vector<redis::Command>& commands) const {
  std::vector<Async<Result<CommandsReply>>> calls;
  for (const std::string& name : names.first(std::min(names.size(), kCommandsAtOnce)))
    calls.push_back(Run({database, name}, commands));
  return AwaitAll(env_->scope, std::move(calls));
}

Async<Status> RedisKeyspace::CheckSiteTakesWrites(int database) const {
  const auto properties = co_await env_->handler->GetProperties(std::string(redis::TypeOfDatabase(database)), "");
  if (!properties || properties->site_state.empty() || properties->site_state == "seeding") co_return Status{};
  co_return Fail({Errc::kUnavailable, fmt::format("this site is {}: flush at another site", properties->site_state),
                  Effect::kNone});
}

Async<Status> RedisKeyspace::Clear(int database, Waiting* waiting) const {
  constexpr int kAttemptsPerBusyKey = 4;
  std::vector<redis::Command> del{{"del", ""}};
  uint64_t cursor = 0;
  bool no_majority = false;
  Status of_keys;
  do {
    const Result<Names> page = co_await NamesFrom(database, cursor);
    if (!page) co_return Fail(page.error());
    // Keys that were busy or locked are appended, until one has failed for good.
    std::vector<std::string> names = page->names;
    std::map<std::string, int> attempts;
    for (size_t next = 0; next < names.size();) {
      if (waiting->has_given_up()) {
        del = {{std::string(redis::kDeleteOlderCommand), "", std::to_string(waiting->until)}};
      } else {
        waiting->until = env_->redis->CorrectedWallTime();
      }
      for (const auto& done : co_await RunOnSome(database, std::span(names).subspan(next), del)) {
        const std::string name = names[next++];
        if (done) continue;
        const Errc code = done.error().code;
        if (code == Errc::kOverloaded && of_keys && ++attempts[name] < kAttemptsPerBusyKey) {
          names.push_back(name);
          continue;
        }
        // Other errors, such as timeouts, would come again for each part, and slowly.
        if (code != Errc::kQuorumUnmet && code != Errc::kUnavailable && code != Errc::kOverloaded)
          co_return Fail(done.error());
        if (of_keys) of_keys = Fail(done.error().WithCode(Errc::kQuorumUnmet));
      }
    }
    cursor = page->next;
    no_majority |= page->no_majority;
  } while (cursor != 0);
  if (!of_keys || !no_majority) co_return of_keys;
  // With R=1 each command trusts one owner.
  if (const auto quorums = co_await QuorumsOf(database); quorums && quorums->r <= 1) co_return Status{};
  co_return Fail(Errc::kQuorumUnmet,
                 "most owners of some keys have not answered or have full disks, so the listing may lack keys");
}

Async<Result<RedisKeyspace::Quorums>> RedisKeyspace::QuorumsOf(int database) const {
  const auto properties =
      co_await env_->handler->GetProperties(std::string(redis::TypeOfDatabase(database)), redis::BucketOf(database));
  if (!properties) co_return Fail(properties.error());
  const uint32_t n = properties->n_val;
  const auto larger = [n](QuorumValue a, QuorumValue b) { return std::max(Resolve({}, a, n), Resolve({}, b, n)); };
  co_return Quorums{n, larger(properties->r, properties->pr), larger(properties->w, properties->pw)};
}

Async<Result<std::vector<redis::Reply>>> RedisKeyspace::TypesOf(int database, std::vector<std::string> names) const {
  // The second command gives the step the quorum of a write.
  const std::vector<redis::Command> type{{"type", ""}, {std::string(redis::kMarkCommand), ""}};
  std::vector<redis::Reply> replies;
  for (size_t begin = 0; begin < names.size(); begin += kCommandsAtOnce) {
    for (auto& done : co_await RunOnSome(database, std::span(names).subspan(begin), type)) {
      if (!done) co_return Fail(done.error());
      replies.push_back(std::move(done->replies.front()));
    }
  }
  co_return replies;
}

redis::Reply RedisErrorOf(const Error& error) {
  const auto with = [&error](std::string_view code, std::string_view advice = "") {
    return redis::Reply::Error(fmt::format("{} {}{}", code, FullText(error), advice));
  };
  switch (error.code) {
    case Errc::kOverloaded: return with("TRYAGAIN");
    case Errc::kUnavailable: return with("CLUSTERDOWN");
    case Errc::kReadOnly: return with("OOM");
    case Errc::kNotFound: return with("ERR", HowToCreate(error));
    default: return with("ERR");
  }
}

redis::Reply RedisErrorOfRead(const Error& error) {
  switch (error.code) {
    case Errc::kTimeout:
    case Errc::kQuorumUnmet:
    case Errc::kCorrupt:
    case Errc::kStorage: return redis::Reply::Error("IO" + RedisErrorOf(error).text());
    default: return RedisErrorOf(error);
  }
}

bool ChangedNothing(const redis::Reply& reply) {
  return reply.is_error() && reply.text().ends_with(TextOf(Effect::kNone));
}

redis::Reply AfterPartialEffect(const redis::Reply& error, std::string_view effect) {
  std::string_view text = error.text();
  if (ChangedNothing(error)) text.remove_suffix(TextOf(Effect::kNone).size());
  return redis::Reply::Error(fmt::format("ERR {}: {}", effect, text.substr(text.find(' ') + 1)));
}

}  // namespace dynamo
