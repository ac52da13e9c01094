// Client for the protocol of Redis, for a Redis server or for a node's port for clients of Redis.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "tools/dynamoctl/transfer/blocking_connection.h"

namespace dynamo::ctl {

// Where a Redis server is, and who asks.
struct RedisAddress {
  Url server;
  admin::Credentials tls;      // Only its authorities and its client certificate are used.
  std::string user, password;  // An empty user is the one that the server calls "default".
  std::optional<int> database;
};

// Parses redis://[[USER][:PASSWORD]@]HOST[:PORT][/DATABASE][?OPTION=VALUE&...], or rediss:// for TLS; valkey:// and
// valkeys:// are the same. The options are db, username and password. nullopt: another scheme. kInvalidArgument.
Result<std::optional<RedisAddress>> ParseRedisUrl(std::string_view text);

struct RedisReply {
  enum class Kind { kNull, kText, kError, kNumber, kArray };
  Kind kind = Kind::kNull;
  std::string text;  // Of a text or an error.
  int64_t number = 0;
  std::vector<RedisReply> items;

  friend bool operator==(const RedisReply&, const RedisReply&) = default;
};

using RedisCommand = std::vector<std::string>;

// Connects with the first command, and again after an error. Calls block.
class RedisClient {
 public:
  // The detail of an error after which the server has not replied.
  struct NoResponse {};

  explicit RedisClient(RedisAddress address);

  // Runs the commands in one of the server's databases, and returns a reply to each, which can be an error. Replies are
  // read once all commands are sent, so either these or those have to be small. Commands that a node
  // refuses because of the user's limit are sent again. Errors:
  //   kInvalidArgument  the server wants another password or refuses the database;
  //   kUnavailable      it was not reached, or asks to try a command again later; the others may have run;
  //   kTimeout          it gave no complete answer, or does not know whether a command took effect;
  //   kTooLarge         it ended the connection at a command that it cannot take; earlier ones may have run.
  Result<std::vector<RedisReply>> Run(int database, const std::vector<RedisCommand>& commands);
  // The same on the connection of the last call, since a new one would watch no key. kUnavailable: it has ended.
  Result<std::vector<RedisReply>> Continue(const std::vector<RedisCommand>& commands);

  // The server's reason if it refuses the database. The other errors are those of Run.
  Result<std::optional<std::string>> Select(int database);

  const RedisAddress& address() const { return address_; }
  // How often it has connected.
  uint64_t connections() const { return connections_; }

 private:
  using error_code = boost::system::error_code;

  Status Connect();
  Status CheckReply(const RedisReply& reply);
  Result<std::vector<RedisReply>> Exchange(const std::vector<RedisCommand>& commands);
  // Appends the replies, and leaves refusals by a limit to the caller.
  Status ExchangeOnce(std::span<const RedisCommand> commands, std::vector<RedisReply>* replies);
  error_code Read(RedisReply* reply, int depth = 0);
  error_code ReadLine(std::string* line);
  error_code ReadBytes(size_t size, std::string* bytes);
  tl::unexpected<Error> Failed(Errc code, std::string_view why);

  RedisAddress address_;
  std::unique_ptr<BlockingConnection> connection_;
  int database_ = 0;          // Of the connection.
  bool is_watching_ = false;  // Its last commands began with WATCH.
  uint64_t connections_ = 0;
};

}  // namespace dynamo::ctl
