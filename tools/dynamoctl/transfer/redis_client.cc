#include "tools/dynamoctl/transfer/redis_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <charconv>
#include <chrono>
#include <thread>
#include <utility>

#include "common/base/backoff.h"
#include "common/base/error_phrases.h"
#include "common/base/text.h"
#include "tools/dynamoctl/retries.h"

namespace dynamo::ctl {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

constexpr uint16_t kUsualPort = 6379;
// A server can be busy for long with a command of another client.
constexpr std::chrono::seconds kSilenceMax{70};
constexpr int kDepthMax = 8;

std::optional<int64_t> NumberIn(std::string_view text) {
  int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(number) : std::nullopt;
}

std::string Encode(std::span<const RedisCommand> commands) {
  std::string all;
  for (const RedisCommand& command : commands) {
    all += fmt::format("*{}\r\n", command.size());
    for (const std::string& word : command) all.append(fmt::format("${}\r\n", word.size())).append(word).append("\r\n");
  }
  return all;
}

bool IsRefusedByLimit(const RedisReply& reply) {
  return reply.kind == RedisReply::Kind::kError && phrase::IsAboveLimit(reply.text);
}

// The number of commands before those at the end that a limit has refused. A refused EXEC stands for its transaction.
size_t CountAnswered(std::span<const RedisCommand> commands, std::span<const RedisReply> replies) {
  size_t answered = replies.size();
  while (answered > 0 && IsRefusedByLimit(replies[answered - 1])) {
    if (commands[--answered].front() != "EXEC") continue;
    while (answered > 0 && commands[answered].front() != "MULTI") --answered;
  }
  return answered;
}

error_code ProtocolError() { return boost::system::errc::make_error_code(boost::system::errc::protocol_error); }

// An option that is passed over could be one that asks for TLS or for another server.
Status ApplyUrlOptions(std::string_view options, RedisAddress* address) {
  while (!options.empty()) {
    const std::string_view option = options.substr(0, options.find('&'));
    options.remove_prefix(std::min(options.size(), option.size() + 1));
    const std::string_view name = option.substr(0, option.find('='));
    std::string value = PercentDecode(option.substr(std::min(option.size(), name.size() + 1)), /*plus_is_space=*/false);
    if (name == "db") {
      const auto number = NumberIn(value);
      if (!number || *number < 0 || *number > INT32_MAX || address->database.value_or(*number) != *number) {
        return Fail(Errc::kInvalidArgument, "the Redis URL must specify a single database, by number");
      }
      address->database = static_cast<int>(*number);
    } else if (name == "username") {
      address->user = std::move(value);
    } else if (name == "password") {
      address->password = std::move(value);
    } else {
      return Fail(Errc::kInvalidArgument,
                  fmt::format("unknown option '{}' in the Redis URL: expected db, username or password", name));
    }
  }
  return {};
}

// The "@" that ends the user and the password. A password can contain "?" and "@", and so can the value of an option.
size_t EndOfLogin(std::string_view rest) {
  for (const std::string_view option : {"?db=", "?username=", "?password="}) rest = rest.substr(0, rest.find(option));
  return rest.rfind('@');
}

}  // namespace

Result<std::optional<RedisAddress>> ParseRedisUrl(std::string_view text) {
  const size_t scheme = text.find("://");
  const std::string_view name = text.substr(0, std::min(scheme, text.size()));
  const bool tls = SameWord(name, "rediss") || SameWord(name, "valkeys");
  if (scheme == std::string_view::npos || !(tls || SameWord(name, "redis") || SameWord(name, "valkey"))) {
    return std::nullopt;
  }
  const auto wrong = [&] {
    return Fail(Errc::kInvalidArgument,
                fmt::format("invalid Redis URL: expected {}://[[USER][:PASSWORD]@]HOST[:PORT][/DATABASE]", name));
  };
  RedisAddress address;
  std::string_view rest = text.substr(scheme + 3);
  if (const size_t at = EndOfLogin(rest); at != std::string_view::npos) {
    const std::string_view who = rest.substr(0, at);
    const size_t colon = who.find(':');
    address.user = PercentDecode(who.substr(0, colon), /*plus_is_space=*/false);
    if (colon != std::string_view::npos)
      address.password = PercentDecode(who.substr(colon + 1), /*plus_is_space=*/false);
    rest = rest.substr(at + 1);
  }
  const size_t question = std::min(rest.find('?'), rest.size());
  const std::string_view options = rest.substr(std::min(question + 1, rest.size()));
  rest = rest.substr(0, question);
  if (const size_t slash = rest.find('/'); slash != std::string_view::npos) {
    const std::string_view database = rest.substr(slash + 1);
    const auto number = NumberIn(database);
    if (!database.empty() && (!number || *number < 0 || *number > INT32_MAX)) return wrong();
    if (number) address.database = static_cast<int>(*number);
    rest = rest.substr(0, slash);
  }
  address.server = {tls, "", kUsualPort, ""};
  if (const auto both = ParseHostPort(rest)) {
    address.server.host = both->host;
    address.server.port = both->port;
  } else if (const auto host = ParseHost(rest)) {
    address.server.host = *host;
  } else {
    return wrong();
  }
  if (Status applied = ApplyUrlOptions(options, &address); !applied) return Fail(applied.error());
  return address;
}

RedisClient::RedisClient(RedisAddress address) : address_(std::move(address)) {}

tl::unexpected<Error> RedisClient::Failed(Errc code, std::string_view why) {
  connection_->Close();
  std::string message =
      fmt::format("no response from the Redis port {}: {}; check the address, and that the server is running",
                  ToString(HostPort{address_.server.host, address_.server.port}), why);
  return Fail({code, std::move(message), Effect::kUnstated, NoResponse{}});
}

error_code RedisClient::ReadLine(std::string* line) {
  auto& received = connection_->received();
  for (;;) {
    const auto bytes = received.cdata();
    const std::string_view text(static_cast<const char*>(bytes.data()), bytes.size());
    if (const size_t end = text.find("\r\n"); end != std::string_view::npos) {
      *line = text.substr(0, end);
      received.consume(end + 2);
      return {};
    }
    if (const error_code error = connection_->ReadMore()) return error;
  }
}

error_code RedisClient::ReadBytes(size_t size, std::string* bytes) {
  auto& received = connection_->received();
  while (bytes->size() < size) {
    if (received.size() == 0) {
      if (const error_code error = connection_->ReadMore()) return error;
    }
    const auto some = received.cdata();
    const size_t taken = std::min(size - bytes->size(), some.size());
    bytes->append(static_cast<const char*>(some.data()), taken);
    received.consume(taken);
  }
  return {};
}

error_code RedisClient::Read(RedisReply* reply, int depth) {
  std::string line;
  if (const error_code error = ReadLine(&line)) return error;
  const char kind = line.empty() ? '\0' : line.front();
  line.erase(0, 1);
  if (kind == '+' || kind == '-') {
    reply->kind = kind == '+' ? RedisReply::Kind::kText : RedisReply::Kind::kError;
    reply->text = std::move(line);
    return {};
  }
  const auto number = NumberIn(line);
  if (!number || depth == kDepthMax) return ProtocolError();
  if (kind == ':') {
    reply->kind = RedisReply::Kind::kNumber;
    reply->number = *number;
    return {};
  }
  if (*number < 0) return {};
  if (kind == '$') {
    reply->kind = RedisReply::Kind::kText;
    if (const error_code error = ReadBytes(static_cast<size_t>(*number), &reply->text)) return error;
    return ReadLine(&line);
  }
  if (kind != '*') return ProtocolError();
  reply->kind = RedisReply::Kind::kArray;
  for (int64_t left = *number; left > 0; --left) {
    if (const error_code error = Read(&reply->items.emplace_back(), depth + 1)) return error;
  }
  return {};
}

// Fails for an error that is no answer to its command, also within the reply to EXEC.
Status RedisClient::CheckReply(const RedisReply& reply) {
  for (const RedisReply& item : reply.items) {
    if (Status checked = CheckReply(item); !checked) return checked;
  }
  if (reply.kind != RedisReply::Kind::kError) return {};
  static constexpr std::pair<std::string_view, Errc> kMeanings[] = {
      {"TRYAGAIN ", Errc::kUnavailable},
      {"THROTTLED ", Errc::kUnavailable},
      {"CLUSTERDOWN ", Errc::kUnavailable},
      {"MASTERDOWN ", Errc::kUnavailable},
      {"LOADING ", Errc::kUnavailable},
      {"BUSY ", Errc::kUnavailable},
      {"ERR max number of clients", Errc::kUnavailable},
      {"ERR timeout", Errc::kTimeout},
      {"ERR no answer from ", Errc::kTimeout},
      {"ERR {", Errc::kTimeout},  // A node names a missing quorum by a term of Riak.
      {"IOERR timeout", Errc::kTimeout},
      {"IOERR {", Errc::kTimeout},
      {"ERR Protocol error", Errc::kTooLarge},
      {"NOAUTH ", Errc::kInvalidArgument}};
  for (const auto& [begin, code] : kMeanings) {
    if (!reply.text.starts_with(begin)) continue;
    connection_->Close();
    return Fail(code, fmt::format("{}: {}", address_.server.host, reply.text));
  }
  return {};
}

Status RedisClient::ExchangeOnce(std::span<const RedisCommand> commands, std::vector<RedisReply>* replies) {
  // A server that ends the connection within a command has sent its reason before.
  const error_code unsent = connection_->Write(Encode(commands));
  for (size_t i = 0; i < commands.size(); ++i) {
    RedisReply& reply = replies->emplace_back();
    if (const error_code error = Read(&reply)) return Failed(Errc::kTimeout, (unsent ? unsent : error).message());
    if (Status checked = IsRefusedByLimit(reply) ? Status() : CheckReply(reply); !checked) return checked;
  }
  if (unsent) return Failed(Errc::kTimeout, unsent.message());
  return {};
}

Result<std::vector<RedisReply>> RedisClient::Exchange(const std::vector<RedisCommand>& commands) {
  // A refused EXEC ends a WATCH, and must not be repeated without it.
  const bool may_repeat = !is_watching_;
  std::vector<RedisReply> replies;
  Backoff backoff(std::chrono::milliseconds(20), std::chrono::seconds(1));
  auto last = std::chrono::steady_clock::now() + kAboveLimitMax;
  while (replies.size() < commands.size()) {
    const size_t before = replies.size();
    if (Status sent = ExchangeOnce(std::span(commands).subspan(before), &replies); !sent) return Fail(sent.error());
    const size_t answered = CountAnswered(commands, replies);
    const auto now = std::chrono::steady_clock::now();
    if (answered > before) last = now + kAboveLimitMax;
    if (answered == commands.size() || !may_repeat || now > last) break;
    replies.resize(answered);
    // After a WATCH that has failed, a node refuses the next EXEC.
    if (std::vector<RedisReply> unwatched; commands[answered].front() == "WATCH") {
      if (Status sent = ExchangeOnce(std::vector(1, RedisCommand{"UNWATCH"}), &unwatched); !sent)
        return Fail(sent.error());
    }
    std::this_thread::sleep_for(backoff.Next());
  }
  for (const RedisReply& reply : replies) {
    if (Status checked = CheckReply(reply); !checked) return Fail(checked.error());
  }
  is_watching_ = !commands.empty() && commands.front().front() == "WATCH";
  return replies;
}

Status RedisClient::Connect() {
  if (connection_ == nullptr) {
    auto made = BlockingConnection::Make(address_.server, kSilenceMax, address_.tls);
    if (!made) return Fail(made.error());
    connection_ = std::move(*made);
  }
  if (connection_->Connected()) return {};
  if (const error_code error = connection_->Connect()) return Failed(Errc::kUnavailable, error.message());
  ++connections_;
  database_ = 0;
  is_watching_ = false;
  if (address_.password.empty() && (address_.user.empty() || address_.user == "default")) return {};
  RedisCommand login{"AUTH", address_.password};
  if (!address_.user.empty()) login.insert(login.begin() + 1, address_.user);
  const auto done = Exchange({login});
  if (!done) return Fail(done.error());
  if (done->front().kind != RedisReply::Kind::kError) return {};
  connection_->Close();
  return Fail(Errc::kInvalidArgument,
              fmt::format("{} refuses the {}: {}", address_.server.host,
                          address_.password.empty() ? "user without a password" : "password", done->front().text));
}

Result<std::optional<std::string>> RedisClient::Select(int database) {
  if (Status ready = Connect(); !ready) return Fail(ready.error());
  if (database == database_) return std::nullopt;
  const auto done = Exchange({{"SELECT", std::to_string(database)}});
  if (!done) return Fail(done.error());
  if (done->front().kind == RedisReply::Kind::kError) {
    if (database != 0) return done->front().text;
    // A new connection is in database 0, also for a user who may not select it.
    connection_->Close();
    if (Status ready = Connect(); !ready) return Fail(ready.error());
  }
  database_ = database;
  return std::nullopt;
}

Result<std::vector<RedisReply>> RedisClient::Run(int database, const std::vector<RedisCommand>& commands) {
  if (commands.empty()) return std::vector<RedisReply>();
  const auto refusal = Select(database);
  if (!refusal) return Fail(refusal.error());
  if (*refusal) {
    return Fail(Errc::kInvalidArgument, fmt::format("{}: database {}: {}", address_.server.host, database, **refusal));
  }
  return Exchange(commands);
}

Result<std::vector<RedisReply>> RedisClient::Continue(const std::vector<RedisCommand>& commands) {
  if (connection_ == nullptr || !connection_->Connected())
    return Fail(Errc::kUnavailable, fmt::format("{} has closed the connection", address_.server.host));
  return Exchange(commands);
}

}  // namespace dynamo::ctl
