// The commands of the Redis clients, and what each reply tells.
#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "node/core/redis/lua/script.h"
#include "tests/sim/cluster/redis_races.h"
#include "tests/sim/cluster/redis_workload.h"

namespace dynamo::sim {
namespace {

constexpr int64_t kFieldsMax = 30;  // Of one command.
constexpr Duration kNameLasts = std::chrono::seconds(20);
constexpr std::chrono::milliseconds kLockLasts{2000};
constexpr char kYear2200[] = "7258118400000";  // No wrong clock reaches it.
constexpr char kCountScript[] = "return redis.call('incrby', KEYS[1], ARGV[1])";
constexpr char kDrainScript[] = "local all = redis.call('smembers', KEYS[1]) redis.call('del', KEYS[1]) return all";

std::chrono::milliseconds DrawLife(Rng* rng) { return std::chrono::milliseconds(rng->Between(1, 3000)); }

}  // namespace

// Some are longer than others.
std::string RedisWorkload::ValueOfField(const std::string& field) {
  return std::string(field.size() * field.back() % 100, 'v') + field;
}

std::string RedisWorkload::Passing(std::string_view name) {
  const std::string key = fmt::format("{}{}", name, cluster_->world().now().time_since_epoch() / kNameLasts);
  return histories_.try_emplace(key).first->first;
}

RedisWorkload::Step RedisWorkload::DrawStep(Rng* rng) {
  const std::string hash = rng->Chance(0.7) ? "cart" : "session", tags = rng->Chance(0.5) ? "tags" : "flags";
  const uint64_t draw = rng->Below(100);
  if (draw < 12) return Count(rng);
  if (draw < 28) return FillHash(rng, hash);
  if (draw < 37) return EmptyHash(rng, hash);
  if (draw < 42) return ReadField(rng, hash);
  if (draw < 52) return AddMember(tags);
  if (draw < 62) return Take("srem", tags, histories_.at(tags).Untaken());
  if (draw < 65) return Prolong(rng, rng->Chance(0.3) ? "visits" : rng->Chance(0.5) ? hash : tags);
  if (draw < 72) return Set(rng, Passing("cache"));
  if (draw < 74) return Read("get", Passing("cache"));
  if (draw < 75) return Delete(Passing("cache"));
  if (draw < 77) return Drain(Passing("cache"), {"getdel", Passing("cache")});
  const std::string basket = Passing("basket");
  if (draw < 79) return Read("smembers", basket);
  if (draw < 81) return Take("srem", basket, histories_.at(basket).Untaken());
  // What is added in the rest of the time must stay.
  const bool removes = cluster_->world().now().time_since_epoch() % kNameLasts < kNameLasts / 3;
  if (draw < 90 || !removes) return AddMember(basket);
  if (draw < 92) return Delete(basket);
  if (draw < 94) return Drain(basket, {"eval", kDrainScript, "1", basket});
  if (draw < 97) return Expire(rng, basket);
  return draw < 98 ? Prolong(rng, basket) : Rename(basket);
}

RedisWorkload::Step RedisWorkload::Count(Rng* rng) {
  const std::string key = rng->Chance(0.5) ? "visits" : "likes";
  const int64_t by = rng->Between(1, 9);
  redis::Command command{"incrby", key, std::to_string(by)};
  if (rng->Chance(0.3)) command = {"eval", kCountScript, "1", key, std::to_string(by)};
  return {std::move(command), [counter = &counters_.at(key), by](const RedisCall& call, const redis::Reply&) {
            counter->acknowledged += call.acknowledged() ? by : 0;
            counter->possible += call.failed() ? 0 : by;
          }};
}

RedisWorkload::Step RedisWorkload::FillHash(Rng* rng, const std::string& key) {
  RedisHistory* history = &histories_.at(key);
  redis::Command command{"hset", key};
  std::vector<std::string> fields(static_cast<size_t>(rng->Between(1, kFieldsMax)));
  for (std::string& field : fields) {
    field = NewItem();
    history->BeginAdd(field);
    command.insert(command.end(), {field, ValueOfField(field)});
  }
  return {std::move(command), [history, fields](const RedisCall& call, const redis::Reply&) {
            for (const std::string& field : fields) history->OnAdded(field, call);
          }};
}

RedisWorkload::Step RedisWorkload::EmptyHash(Rng* rng, const std::string& key) {
  const double part = rng->Chance(0.1) ? 0.9 : 0.1;
  std::vector<std::string> fields = histories_.at(key).Untaken();
  std::erase_if(fields, [&](const std::string&) { return !rng->Chance(part); });
  return Take("hdel", key, fields);
}

RedisWorkload::Step RedisWorkload::ReadField(Rng* rng, const std::string& key) {
  const std::vector<std::string> fields = histories_.at(key).Untaken();
  const std::string field = fields.empty() ? "none" : fields[rng->Below(fields.size())];
  const auto ended = [this, key, field](const RedisCall&, const redis::Reply& reply) {
    if (reply.kind() != redis::ReplyKind::kBulk || reply.text() == ValueOfField(field)) return;
    report_({"P3", key, fmt::format("{} is {}", field, reply.text())});
  };
  return {{"hget", key, field}, ended, /*writes=*/false};
}

RedisWorkload::Step RedisWorkload::AddMember(const std::string& key) {
  RedisHistory* history = &histories_.at(key);
  const std::string member = NewItem();
  history->BeginAdd(member);
  return {{"sadd", key, member},
          [history, member](const RedisCall& call, const redis::Reply&) { history->OnAdded(member, call); }};
}

RedisWorkload::Step RedisWorkload::Take(const char* command, const std::string& key,
                                        const std::vector<std::string>& items) {
  redis::Command words{command, key};
  words.insert(words.end(), items.begin(), items.end());
  if (items.empty()) words.emplace_back("none");
  return {std::move(words), [history = &histories_.at(key), items](const RedisCall& call, const redis::Reply& reply) {
            if (call.failed() || reply == redis::Reply::Count(0)) return;
            // Otherwise its node lacked some, and a removal takes only what it has seen.
            for (const std::string& item : items) history->OnTaken(item, reply == redis::Reply::Count(items.size()));
          }};
}

RedisWorkload::Step RedisWorkload::Set(Rng* rng, const std::string& key) {
  RedisHistory* history = &histories_.at(key);
  const std::string value = NewItem();
  history->BeginAdd(value);
  redis::Command command{"set", key, value};
  std::optional<std::chrono::milliseconds> lives;
  if (rng->Chance(0.3)) {
    lives = DrawLife(rng);
    command.insert(command.end(), {"px", std::to_string(lives->count())});
  } else if (rng->Chance(0.3)) {
    command.insert(command.end(), {"pxat", kYear2200});
  }
  return {std::move(command), [history, value, lives](const RedisCall& call, const redis::Reply&) {
            history->OnAdded(value, call, lives);
            history->OnCleared(call, /*certain=*/true, value);
          }};
}

RedisWorkload::Step RedisWorkload::Lock(const std::string& key, const std::string& token) {
  RedisHistory* history = &histories_.at(key);
  history->BeginAdd(token);
  return {{"set", key, token, "nx", "px", std::to_string(kLockLasts.count())},
          [history, token](RedisCall call, const redis::Reply& reply) {
            if (reply == redis::Reply::Null()) call.outcome = oracle::Outcome::kFailed;
            history->OnAdded(token, call, kLockLasts);
            history->OnCleared(call, /*certain=*/true, token);
          }};
}

RedisWorkload::Step RedisWorkload::Unlock(Rng* rng, const std::string& key, const std::string& token) {
  redis::Command command{"eval", kUnlockScript, "1", key, token};
  if (rng->Chance(0.5)) command = {"evalsha", redis::Sha1Hex(kUnlockScript), "1", key, token};
  return {std::move(command), [history = &histories_.at(key), token](const RedisCall& call, const redis::Reply& reply) {
            if (reply == redis::Reply::Flag(false)) return;
            if (call.acknowledged()) history->OnTaken(token, /*seen=*/true);
            history->OnCleared(call, /*certain=*/true);
          }};
}

std::vector<std::string> RedisWorkload::ItemsIn(const std::string& key, const redis::Reply& reply) {
  std::vector<std::string> items;
  if (reply.kind() == redis::ReplyKind::kBulk) items.push_back(reply.text());
  if (reply.view().has_items()) {
    for (const redis::ReplyView item : reply.items()) items.emplace_back(item.text);
  }
  const auto invented = std::erase_if(items, [&](const std::string& item) { return !histories_.at(key).Knows(item); });
  if (invented > 0) report_({"P3", key, "a reply has what was never written"});
  return items;
}

RedisWorkload::Step RedisWorkload::Read(const char* command, const std::string& key) {
  const auto ended = [this, key](const RedisCall&, const redis::Reply& reply) { ItemsIn(key, reply); };
  return {{command, key}, ended, /*writes=*/false};
}

RedisWorkload::Step RedisWorkload::Delete(const std::string& key) {
  return {{"del", key}, [history = &histories_.at(key)](const RedisCall& call, const redis::Reply& reply) {
            history->OnCleared(call, reply == redis::Reply::Count(1));
          }};
}

RedisWorkload::Step RedisWorkload::Drain(const std::string& key, redis::Command command) {
  return {std::move(command), [this, key](const RedisCall& call, const redis::Reply& reply) {
            const std::vector<std::string> items = ItemsIn(key, reply);
            for (const std::string& item : items) histories_.at(key).OnTaken(item, /*seen=*/true);
            histories_.at(key).OnCleared(call, !items.empty());
          }};
}

RedisWorkload::Step RedisWorkload::Expire(Rng* rng, const std::string& key) {
  const std::chrono::milliseconds lives = DrawLife(rng);
  return {{"pexpire", key, std::to_string(lives.count())},
          [history = &histories_.at(key), lives](const RedisCall& call, const redis::Reply&) {
            history->OnExpirySet(call, lives);
          }};
}

RedisWorkload::Step RedisWorkload::Prolong(Rng* rng, const std::string& key) {
  return {rng->Chance(0.7) ? redis::Command{"pexpireat", key, kYear2200} : redis::Command{"persist", key},
          [](const RedisCall&, const redis::Reply&) {}};
}

RedisWorkload::Step RedisWorkload::Rename(const std::string& key) {
  const std::string target = fmt::format("taken{}", sources_.size());
  sources_[target] = key;
  return {{"rename", key, target}, [this, key, target](RedisCall call, const redis::Reply& reply) {
            if (reply == redis::Reply::Error("ERR no such key")) call.outcome = oracle::Outcome::kFailed;
            if (call.acknowledged()) present_.insert(target);
            histories_.at(key).OnCleared(call, /*certain=*/false);
          }};
}

}  // namespace dynamo::sim
