#include "node/api/redis/redis_api.h"

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>

#include "node/api/redis/redis_session.h"
#include "node/api/usage/metered_env.h"
#include "node/core/redis/resp_writer.h"

namespace dynamo {
namespace {

constexpr size_t kReadBytes = 16u << 10;
// As in Redis, since pools do not test their connections. TCP's keep-alive finds clients that are gone.
constexpr std::chrono::hours kIdleWithoutEnd{100 * 365 * 24};
// An ending connection serves for so long after it was opened, since libraries begin with a handshake.
constexpr std::chrono::seconds kHandshakeTime{1};
// And for so long while commands follow without a pause: clients send a pipeline again as a whole if it was cut.
constexpr std::chrono::seconds kLastPipelineTime{3};

// Many clients send a whole pipeline before they read. So the node reads on once it has waited so long to write, up to
// a quarter of the room for commands. If it did so at once, the commands of a client that reads its replies would
// arrive faster than they run.
constexpr std::chrono::milliseconds kBlockedAfter{200};
// After so long the client is not just slow, and the node reads on until the room is exhausted.
constexpr std::chrono::seconds kNotReadingAfter{2};

struct RedisLink {
  RedisLink(std::shared_ptr<Connection> socket, ApiEnv api, RedisShard* shard)
      : connection(std::move(socket)),
        metered(std::move(api)),
        session(&env, shard,
                {connection->stream().Client(), connection->stream().secured(),
                 [this] { return connection->stream().PeerHasClosed(); },
                 std::bind_front(&usage::MeteredEnv::Admit, &metered),
                 [this] { return connection->stream().HasBytes(); }, OnServed()}),
        read_ended(*env.scope) {}

  std::function<void(bool)> OnServed() {
    if (env.limits.client_register == nullptr) return nullptr;
    if (env.auth == nullptr) return [this](bool) { connection->OnServed(Login::kNotAsked); };
    return [this](bool is_anonymous) { connection->OnServed(is_anonymous ? Login::kAnonymous : Login::kUser); };
  }

  std::shared_ptr<Connection> connection;
  usage::MeteredEnv metered;
  const ApiEnv& env = metered.env();
  RedisSession session;
  std::array<char, kReadBytes> received{};
  size_t ahead_bytes_max = 0;  // Of the session, while a write is blocked.
  TimerId blocked_timer = 0;
  bool reading_ahead = false;
  bool closed = false;  // The client sends no more.
  Event read_ended;
  TimePoint opened = env.clock->Now();
  std::optional<TimePoint> ending_since;
};

// Before they are sent, so that what has arrived is no answer to them.
bool AreLastReplies(RedisLink* link) {
  Connection& connection = *link->connection;
  if (link->env.handler->Leaving()) connection.EndSoon();
  if (!connection.ending()) return false;
  const TimePoint now = link->env.clock->Now();
  if (!link->ending_since) link->ending_since = now;
  if (now < link->opened + kHandshakeTime) return false;
  if (now >= *link->ending_since + kLastPipelineTime) return true;
  return link->session.idle() && !link->session.in_transaction() && !connection.stream().HasBytes();
}

Async<> ReadOnce(RedisLink* link) {
  const auto [error, came] = co_await link->connection->stream().ReadSome(asio::buffer(link->received));
  link->closed = bool(error);
  link->session.Receive({link->received.data(), came});
}

// Its last read ends after the write.
Async<> ReadAhead(std::shared_ptr<RedisLink> link) {
  while (link->session.held_bytes() < link->ahead_bytes_max && !link->closed) co_await ReadOnce(link.get());
  link->reading_ahead = false;
  link->read_ended.Set();
}

void ReadAheadLater(const std::shared_ptr<RedisLink>& writing, Duration wait, size_t bytes_max) {
  Clock& clock = *writing->env.clock;
  writing->blocked_timer = clock.At(clock.Now() + wait, [weak = std::weak_ptr(writing), bytes_max] {
    const auto link = weak.lock();
    if (link == nullptr) return;
    link->ahead_bytes_max = bytes_max;
    if (bytes_max != SIZE_MAX) ReadAheadLater(link, kNotReadingAfter - kBlockedAfter, SIZE_MAX);
    if (std::exchange(link->reading_ahead, true)) return;
    link->read_ended = Event(*link->env.scope);
    link->env.scope->Spawn(ReadAhead(link));
  });
}

Async<> AwaitBytes(RedisLink* link) { return link->reading_ahead ? link->read_ended.Wait() : ReadOnce(link); }

// False: the connection has ended.
Async<bool> SendReplies(std::shared_ptr<RedisLink> link, Bytes replies) {
  ClientStream& stream = link->connection->stream();
  const size_t sent = stream.SendNow(replies);
  if (sent == replies.size()) co_return true;
  const BodyBudget* budget = link->env.limits.request_memory;
  ReadAheadLater(link, kBlockedAfter, budget == nullptr ? SIZE_MAX : budget->bytes_max() / 4);
  const bool written = co_await link->connection->WriteRest(replies, sent, link->env.limits.transfer_timeout);
  link->env.clock->Cancel(link->blocked_timer);
  link->ahead_bytes_max = 0;
  co_return written;
}

// Drops what the client is still sending: to close a socket with unread bytes would lose the last replies.
Async<> EndAfterReplies(RedisLink* link) {
  // An idle client of a pool notices the end only at its next command, and must not hold up the node's stop.
  const bool sends = link->session.ended() || !link->session.idle() || link->connection->stream().HasBytes();
  link->connection->EndSending(sends ? link->env.limits.transfer_timeout : link->env.limits.last_request_timeout);
  while (!link->closed) co_await AwaitBytes(link);
}

// For Connection::AwaitMemory; 0: none. There are two sizes, so that a command that is arriving waits at most twice.
size_t MemoryOfMediumCommands(const RedisSession& session) {
  if (session.held_bytes() <= Connection::kUncountedBytesMax || session.holds_memory()) return 0;
  return session.held_bytes() <= kReadBytes ? Connection::kCopiesPerRequest * kReadBytes
                                            : Connection::kMediumRequestMemory;
}

Async<> RefuseConnection(std::shared_ptr<Connection> connection, std::string text, ApiLimits limits) {
  Bytes reply;
  redis::WriteResp(redis::Reply::Error(std::move(text)).view(), /*version=*/2, &reply);
  if (co_await connection->Write(std::move(reply), limits.transfer_timeout)) {
    co_await connection->Linger(limits.transfer_timeout);
  }
}

}  // namespace

Async<> ServeRedis(std::shared_ptr<Connection> connection, ApiEnv env, RedisShard* shard) {
  const ApiLimits limits = env.limits;
  const TlsStart start = env.tls == nullptr ? TlsStart::kReady : co_await connection->SecureIfAsked(env.tls, limits);
  if (start == TlsStart::kEnded) co_return;
  if (start == TlsStart::kPlaintextRefused) {
    co_return co_await RefuseConnection(connection, "ERR this port accepts TLS only", limits);
  }
  if (connection->refused()) {
    co_return co_await RefuseConnection(connection, std::string("ERR ") + kTooManyConnections, limits);
  }

  const auto link = std::make_shared<RedisLink>(connection, std::move(env), shard);
  RedisSession& session = link->session;
  connection->SetIdle(kIdleWithoutEnd);
  while (!link->closed) {
    if (!link->reading_ahead && session.NeedsRoomFor(kReadBytes)) {
      connection->ClearDeadline();
      connection->FreeMemory();
      co_await session.AwaitRoom(kReadBytes);
      connection->SetDeadline(limits.transfer_timeout);
    }
    co_await AwaitBytes(link.get());
    const auto deadline = connection->deadline();
    bool began = connection->idle();  // A command that has not arrived as a whole.
    if (const size_t bytes = MemoryOfMediumCommands(session); bytes != 0 && !co_await connection->AwaitMemory(bytes)) {
      co_return co_await RefuseConnection(connection, std::string("TRYAGAIN ") + kTooManyBodies, limits);
    }
    for (;;) {
      connection->ClearDeadline();
      Bytes replies = co_await session.Answer();
      if (connection->is_stranger() && session.authenticated()) connection->Trust();
      if (replies.empty() && session.ended()) co_return co_await EndAfterReplies(link.get());
      if (replies.empty()) break;
      began = true;
      const bool last = AreLastReplies(link.get());
      if (!co_await SendReplies(link, std::move(replies))) co_return;
      if (session.ended() || last) co_return co_await EndAfterReplies(link.get());
      if (!session.idle()) co_await link->env.scope->Yield();
    }
    if (MemoryOfMediumCommands(session) == 0) connection->FreeMemory();
    if (session.idle() && !session.holds_memory()) {
      connection->SetIdle(kIdleWithoutEnd);
    } else {
      const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
      connection->SetDeadline(began ? limits.transfer_timeout : left);
    }
  }
}

}  // namespace dynamo
