// Commands that change or show what a client has set.
#include <fmt/format.h>

#include <algorithm>
#include <span>

#include "common/base/text.h"
#include "node/api/redis/commands/redis_commands.h"
#include "node/api/redis/redis_atomic_step.h"
#include "node/core/redis/call.h"
#include "node/core/redis/key_name.h"

namespace dynamo::redis_command {
namespace {

using redis::Reply;

constexpr size_t kClientNameBytesMax = 1024;

// As in Redis, the user "default" takes any password while it has none.
bool DefaultUserIsOpen(const RedisClient& client) {
  return client.env->auth == nullptr || (client.is_anonymous() && client.env->auth->TakesAsAnonymous("default"));
}

Async<Reply> LogIn(RedisClient* client, std::string name, std::string password) {
  ClientAuth* auth = client->env->auth;
  const Reply wrong = Reply::Error("WRONGPASS invalid username-password pair or user is disabled.");
  if (name == "default" && DefaultUserIsOpen(*client)) co_return Reply::Ok();
  if (auth == nullptr) co_return wrong;
  if (!client->peer.secured && !auth->allows_plaintext()) {
    co_return Reply::Error("ERR passwords are accepted over TLS only");
  }
  const auto user = co_await auth->Authenticate(
      client->env->scope, {ClientAuth::Api::kRedis, client->peer.address, std::move(name), std::move(password)});
  if (!user) co_return RedisErrorOf(user.error());
  if (!*user) co_return wrong;
  client->user = **user;
  co_return Reply::Ok();
}

Reply SetName(RedisClient* client, const std::string& name) {
  if (name.size() > kClientNameBytesMax) {
    return Reply::Error(fmt::format("ERR a client's name has {} bytes at most", kClientNameBytesMax));
  }
  if (std::ranges::any_of(name, [](unsigned char c) { return c <= ' '; })) {
    return Reply::Error("ERR Client names cannot contain spaces, newlines or special characters.");
  }
  client->name = name;
  return Reply::Ok();
}

Reply Greeting(const RedisClient& client) {
  Reply greeting = Reply::Map();
  greeting.AddBulk("server").AddBulk("redis").AddBulk("version").AddBulk(kRedisVersionText);
  greeting.AddBulk("proto").Add(Reply::Integer(client.protocol)).AddBulk("id").Add(Reply::Count(client.id));
  greeting.AddBulk("mode").AddBulk("standalone").AddBulk("role").AddBulk("master");
  greeting.AddBulk("modules").Add(Reply::Array());
  return greeting;
}

}  // namespace

std::variant<int, Reply> DatabaseNamed(std::string_view number) {
  const auto database = redis::ParseInteger(number);
  if (!database) return redis::NotAnInteger();
  if (!redis::IsDatabase(*database)) return NoSuchDatabase();
  return static_cast<int>(*database);
}

Async<Reply> Auth(RedisClient* client, redis::Command command) {
  if (command.size() > 3) co_return redis::SyntaxError();
  if (command.size() == 2 && DefaultUserIsOpen(*client)) {
    co_return Reply::Error(
        "ERR AUTH <password> called without any password configured for the default user. Are you sure your "
        "configuration is correct?");
  }
  co_return co_await LogIn(client, command.size() == 3 ? command[1] : "default", command.back());
}

Async<Reply> Hello(RedisClient* client, redis::Command command) {
  const auto protocol = command.size() > 1 ? redis::ParseInteger(command[1]) : client->protocol;
  if (!protocol) co_return Reply::Error("ERR Protocol version is not an integer or out of range");
  if (*protocol != 2 && *protocol != 3) co_return Reply::Error("NOPROTO unsupported protocol version");
  size_t login = 0, name = 0;
  for (size_t at = 2; at < command.size(); at += 2) {
    if (SameWord(command[at], "auth") && at + 2 < command.size()) {
      login = ++at;
    } else if (SameWord(command[at], "setname") && at + 1 < command.size()) {
      name = at + 1;
    } else {
      co_return Reply::Error(fmt::format("ERR Syntax error in HELLO option '{}'", command[at].substr(0, 128)));
    }
  }
  if (login != 0) {
    Reply logged_in = co_await LogIn(client, command[login], command[login + 1]);
    if (logged_in.is_error()) co_return logged_in;
  }
  if (!client->authenticated()) {
    co_return Reply::Error(
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH "
        "<user> <pass> option can be used to authenticate the client and select the RESP protocol version at "
        "the same time");
  }
  if (Reply named = name == 0 ? Reply::Ok() : SetName(client, command[name]); named.is_error()) co_return named;
  client->protocol = static_cast<int>(*protocol);
  co_return Greeting(*client);
}

Reply Select(RedisClient* client, const redis::Command& command) {
  auto database = DatabaseNamed(command[1]);
  if (auto* error = std::get_if<Reply>(&database)) return std::move(*error);
  client->database = std::get<int>(database);
  return Reply::Ok();
}

Reply Client(RedisClient* client, const redis::Command& command) {
  const auto is = [&](std::string_view name) { return SameWord(command[1], name); };
  if (is("id")) return Reply::Count(client->id);
  if (is("getname")) return client->name.empty() ? Reply::Null() : Reply::Bulk(client->name);
  if (is("setname")) return SetName(client, command[2]);
  if (is("setinfo") || is("no-evict") || is("no-touch")) return Reply::Ok();
  // Libraries require the numbers that Redis has. Those of buffers and times are not kept.
  constexpr std::string_view kUnknown =
      "age=0 idle=0 sub=0 psub=0 multi=-1 qbuf=0 qbuf-free=0 argv-mem=0 obl=0 oll=0 omem=0 tot-mem=0";
  return Reply::Verbatim(fmt::format("id={} addr={} name={} db={} resp={} {}\n", client->id, client->peer.address,
                                     client->name, client->database, client->protocol, kUnknown));
}

// The write was acknowledged with these copies, so there is nothing to wait for.
Reply Wait(const RedisClient& client, const redis::Command& command) {
  if (!redis::ParseInteger(command[1]) || !redis::ParseInteger(command[2])) return redis::NotAnInteger();
  return Reply::Count(client.copies == 0 ? 0 : client.copies - 1);
}

Async<Reply> Watch(RedisClient* client, redis::Command command) {
  constexpr size_t kOtherKeysMax = 255;
  std::optional<WatchedKey>& watched = client->watched;
  const auto fail = [client](Reply error) { return client->failed_watch.emplace(std::move(error)); };
  const std::span names = std::span(command).subspan(1);
  const RedisKeyspace::Key first = watched ? watched->key : RedisKeyspace::Key{client->database, names.front()};
  for (const std::string& name : names) {
    const RedisKeyspace::Key key{client->database, name};
    if (key == first) continue;
    if (!client->IsConsistent(first.database))
      co_return fail(Reply::Error("ERR only one key can be watched at a time here, see docs/redis.md"));
    if (auto refusal = RefuseTogether(*client, first, key)) co_return fail(*std::move(refusal));
  }
  for (const std::string& name : names) {
    const RedisKeyspace::Key key{client->database, name};
    if (watched && (key == first || watched->others.contains(key))) continue;
    if (watched && watched->others.size() == kOtherKeysMax)
      co_return fail(Reply::Error(fmt::format("ERR at most {} keys can be watched", kOtherKeysMax + 1)));
    Reply version = co_await client->keys.RunOne(key, {std::string(redis::kVersionCommand), ""});
    if (version.is_error()) co_return fail(std::move(version));
    if (watched) {
      watched->others[key] = std::move(version).TakeText();
    } else {
      watched = {first, std::move(version).TakeText()};
      client->failed_watch.reset();
    }
  }
  co_return Reply::Ok();
}

}  // namespace dynamo::redis_command
