#include "node/api/redis_api.h"

#include <array>
#include <boost/asio/buffer.hpp>
#include <utility>
#include <vector>

#include "node/api/body_budget.h"
#include "node/api/redis_session.h"
#include "node/api/resp_reader.h"
#include "node/core/redis/resp_writer.h"

namespace dynamo {
namespace {

constexpr size_t kReadBytes = 16u << 10;
// Commands that are answered together. The next ones are read after their replies were sent.
constexpr size_t kCommandsMax = 1024;
// Before a client is authenticated, as in Redis.
constexpr RespReader::Limits kUnauthenticated{.words_max = 10, .word_bytes_max = 16u << 10};

Async<bool> ReplyError(std::shared_ptr<Connection> connection, std::string text, ApiLimits limits) {
  Bytes reply;
  redis::RespWriter(&reply, /*version=*/2).Error(text);
  const bool sent = co_await connection->Write(std::move(reply), limits.transfer_timeout);
  if (sent) co_await connection->Linger(limits.transfer_timeout);
  co_return sent;
}

}  // namespace

Async<> ServeRedis(std::shared_ptr<Connection> connection, ApiEnv env, RedisMetrics* metrics) {
  if (env.tls != nullptr) {
    const TlsStart start = co_await connection->SecureIfAsked(env.tls, env.limits);
    if (start == TlsStart::kPlaintextRefused)
      co_await ReplyError(connection, "ERR this port accepts TLS only", env.limits);
    if (start != TlsStart::kReady) co_return;
  }
  RedisSession session(&env, metrics, connection);
  RespReader reader;
  std::array<char, kReadBytes> received;
  for (;;) {
    BodyReservation room(env.limits.bodies);
    std::vector<redis::Command> commands;
    while (commands.empty()) {
      for (;;) {
        auto next =
            reader.Next(session.authenticated() ? RespReader::Limits{.word_bytes_max = env.limits.object_bytes_max}
                                                : kUnauthenticated);
        if (!next) {
          co_await ReplyError(connection, "ERR " + next.error().message, env.limits);
          co_return;
        }
        if (!*next) break;
        if (!(*next)->empty()) commands.push_back(std::move(**next));
        if (commands.size() == kCommandsMax || !session.authenticated()) break;
      }
      if (!commands.empty()) break;
      if (reader.empty()) {
        connection->SetIdle(env.limits.idle_timeout);
      } else if (connection->idle()) {
        connection->SetDeadline(env.limits.transfer_timeout);
      }
      const auto [error, came] = co_await connection->stream().ReadSome(asio::buffer(received));
      if (error) co_return;
      reader.Append({received.data(), came});
      if (room.Add(came)) continue;
      co_await ReplyError(connection, std::string("TRYAGAIN ") + kTooManyBodies, env.limits);
      co_return;
    }
    if (connection->refused()) {
      co_await ReplyError(connection, std::string("ERR ") + kTooManyConnections, env.limits);
      co_return;
    }
    connection->ClearDeadline();
    BodyReservation memory(env.limits.answers);
    Bytes replies = co_await session.Answer(std::move(commands), &memory);
    if (env.handler->Leaving()) connection->EndSoon();
    const bool last = session.ended() || connection->ending();
    if (!co_await connection->Write(std::move(replies), env.limits.transfer_timeout) || last) co_return;
  }
}

}  // namespace dynamo
