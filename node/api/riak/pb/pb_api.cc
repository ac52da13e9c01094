#include "node/api/riak/pb/pb_api.h"

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <utility>

#include "common/base/largest_value.h"
#include "node/api/net/body_budget.h"
#include "node/api/riak/riak_values.h"
#include "node/core/version/context.h"

namespace dynamo {
namespace {

// The read buffer doubles as bytes arrive. It is never allocated by the announced length alone.
constexpr size_t kBufferMin = 4u << 10, kReadStep = 256u << 10;
// Maximum size of messages without a value: names, properties, a context.
constexpr size_t kOtherBytesMax = ContextSigner::kContextBytesMax + (64u << 10);
// Maximum size of metadata in a message with a value.
constexpr size_t kMessageOverhead = 1u << 20;
// Maximum size of messages of a client that is not authenticated yet, or whose user has no grants.
constexpr size_t kUnauthenticatedBytesMax = 64u << 10;
constexpr char kAuthenticateFirst[] = "Security is enabled, please authenticate first";

class PbReader {
 public:
  explicit PbReader(Connection* connection) : connection_(connection) {}

  // Reads until at least `size` bytes are available; false: the connection has ended or the memory budget is
  // exhausted. Does not extend the deadline, so that a client cannot hold a connection by sending slowly.
  Async<bool> Need(size_t size, BodyReservation* room) {
    while (!Has(size)) {
      if (begin_ == end_) begin_ = end_ = 0;
      if (buffer_.size() - end_ < std::min(size - (end_ - begin_), Step())) MakeRoom(size);
      const auto [error, came] = co_await connection_->stream().ReadSome(asio::buffer(buffer_) + end_);
      end_ += came;
      if (error || !room->Add(came)) co_return false;
    }
    co_return true;
  }
  bool Has(size_t size) const { return end_ - begin_ >= size; }
  std::string_view Take(size_t size) {
    const std::string_view out(buffer_.data() + begin_, size);
    begin_ += size;
    return out;
  }
  bool empty() const { return begin_ == end_; }
  // Releases the memory of a large message.
  void Shrink() {
    if (empty() && buffer_.size() > kBufferMin) Bytes().swap(buffer_);
  }

 private:
  size_t Step() const { return std::clamp(end_ - begin_, kBufferMin, kReadStep); }
  void MakeRoom(size_t size) {
    buffer_.erase(0, begin_);
    end_ -= begin_;
    begin_ = 0;
    const size_t wanted = std::max(std::min(size, end_ + Step()), kBufferMin);
    if (buffer_.size() < wanted) buffer_.resize(std::max(wanted, std::min(size, 2 * buffer_.size())));
  }

  Connection* connection_;
  Bytes buffer_;
  size_t begin_ = 0, end_ = 0;
};

// See PbSession::Send.
Async<bool> SendPart(std::shared_ptr<Connection> connection, Bytes frame, ApiLimits limits) {
  if (frame.empty()) co_return !connection->stream().Disconnected();
  const bool sent = co_await connection->Write(std::move(frame), limits.transfer_timeout);
  connection->ClearDeadline();  // The next part may take time.
  co_return sent;
}

// Sends an error after which the boundaries of further messages are unknown.
Async<> RespondAndClose(std::shared_ptr<Connection> connection, std::string why, ApiLimits limits) {
  if (co_await connection->Write(EncodePbError(why), limits.transfer_timeout))
    co_await connection->Linger(limits.transfer_timeout);
}

// Idle connections have no timeout, since some clients fail when one is closed. TCP keep-alive detects clients
// that are gone.
constexpr std::chrono::milliseconds kNever = std::chrono::hours(24 * 365);

// Handles STARTTLS and the authentication of a connection. If there are no users, any credentials are accepted.
class PbSecurity {
 public:
  // kServe: the message is a request. kHandled: it was answered here. kEnd: close the connection.
  enum class Next { kServe, kHandled, kEnd };

  // `session` outlives this.
  PbSecurity(std::shared_ptr<Connection> connection, ApiEnv env, PbSession* session)
      : connection_(std::move(connection)), env_(std::move(env)), session_(session) {}

  // Call it for each message if there are TLS or users. `pipelined`: bytes after this message were already
  // received. `body` is consumed only if the message is answered here.
  Async<Next> Take(PbCode code, Bytes* body, bool pipelined) {
    const bool secured = connection_->stream().secured();
    if (code == PbCode::kStartTls && env_.tls != nullptr) {
      if (!secured) co_return co_await Start(pipelined);
      co_return co_await Respond(EncodePbError("TLS is already active"));
    }
    if (!secured && !PlaintextMay(code)) co_return co_await RequireTls();
    if (code == PbCode::kAuthReq) {
      if (env_.auth != nullptr) co_return co_await Authenticate(std::move(*body));
      if (secured) co_return co_await Respond(EncodePbFrame(PbCode::kAuthResp, ""));
    } else if (code != PbCode::kStartTls && !session_->IsAdmitted()) {
      co_return co_await Respond(EncodePbError(kAuthenticateFirst));
    }
    connection_->OnServed(ShownLogin());
    co_return Next::kServe;
  }

 private:
  Login ShownLogin() const {
    if (env_.auth == nullptr) return Login::kNotAsked;
    return session_->IsAnonymous() ? Login::kAnonymous : Login::kUser;
  }

  bool PlaintextMay(PbCode code) const {
    if (env_.tls != nullptr && env_.tls->required()) return false;
    if (env_.auth != nullptr && env_.auth->allows_plaintext()) return true;
    if (!ServesAnonymous(env_.auth)) return false;
    // Passwords are not accepted in plaintext.
    return code != PbCode::kAuthReq;
  }

  Async<Next> RequireTls() {
    if (env_.tls != nullptr && !std::exchange(refused_, true)) {
      env_.tls->Refused({TlsReason::kPlaintext, "expected STARTTLS"}, connection_->stream().Client());
    }
    co_return co_await Respond(EncodePbError("Security is enabled, please STARTTLS first"));
  }

  Async<Next> Authenticate(Bytes body) {
    riak::AuthReq request;
    if (auto parsed = ParsePb(body, &request); !parsed) {
      co_return co_await Respond(EncodePbError(RiakErrorText(parsed.error())));
    }
    if (session_->IsAnonymous() && env_.auth->TakesAsAnonymous(request.user()))
      co_return co_await Respond(EncodePbFrame(PbCode::kAuthResp, ""));
    connection_->ClearDeadline();
    const auto user = co_await env_.auth->Authenticate(
        env_.scope, {ClientAuth::Api::kPb, connection_->stream().ClientAddress(), request.user(), request.password()});
    if (!user) co_return co_await Respond(EncodePbError(RiakErrorText(user.error())));
    if (!*user) co_return co_await Respond(EncodePbError("Authentication failed"));
    session_->SetUser(**user);
    co_return co_await Respond(EncodePbFrame(PbCode::kAuthResp, ""));
  }

  Async<Next> Start(bool pipelined) {
    // Bytes received in plaintext must not be processed as if they were sent within TLS.
    if (pipelined) {
      env_.tls->Refused({TlsReason::kProtocol, "bytes right after STARTTLS"}, connection_->stream().Client());
      co_return Next::kEnd;
    }
    if (co_await Respond(EncodePbFrame(PbCode::kStartTls, "")) == Next::kEnd) co_return Next::kEnd;
    co_return co_await connection_->Secure(env_.tls, env_.limits.handshake_timeout) ? Next::kHandled : Next::kEnd;
  }

  Async<Next> Respond(Bytes answer) {
    co_return co_await connection_->Write(std::move(answer), env_.limits.transfer_timeout) ? Next::kHandled
                                                                                           : Next::kEnd;
  }

  std::shared_ptr<Connection> connection_;
  ApiEnv env_;
  PbSession* session_;
  bool refused_ = false;
};

}  // namespace

Async<> ServePb(std::shared_ptr<Connection> connection, ApiEnv env) {
  PbSession session(
      env, [connection, limits = env.limits](Bytes frame) { return SendPart(connection, std::move(frame), limits); },
      connection->stream().ClientAddress());
  PbReader reader(connection.get());
  PbSecurity security(connection, env, &session);
  for (;;) {
    connection->FreeMemory();
    const bool unauthenticated = !session.IsAdmitted();
    if (!unauthenticated) connection->Trust();
    if (reader.empty()) connection->SetIdle(unauthenticated ? env.limits.idle_timeout : kNever);
    BodyReservation room(env.limits.request_memory);
    if (!reader.Has(1) && !co_await reader.Need(1, &room)) co_return;
    connection->SetDeadline(env.limits.transfer_timeout);
    if (!reader.Has(kPbLengthBytes) && !co_await reader.Need(kPbLengthBytes, &room)) co_return;
    const size_t bytes_max =
        unauthenticated ? kUnauthenticatedBytesMax : env.limits.object_bytes_max + kMessageOverhead;
    const std::string_view length_bytes = reader.Take(kPbLengthBytes);
    const Result<size_t> length = ParsePbLength(length_bytes, bytes_max);
    if (!length) {
      std::string why = unauthenticated ? kAuthenticateFirst : length.error().message;
      if (!unauthenticated && length.error().code == Errc::kTooLarge)
        why += BudgetAdvice(ByteReader(length_bytes).U32(), env.limits.object_bytes_of_setting + kMessageOverhead);
      co_return co_await RespondAndClose(std::move(connection), why, env.limits);
    }
    if (*length > kUnauthenticatedBytesMax && !session.MayUseSharedMemory()) {
      co_return co_await RespondAndClose(std::move(connection), "a user without grants may send messages of 64 KiB",
                                         env.limits);
    }
    if (connection->refused())
      co_return co_await RespondAndClose(std::move(connection), kTooManyConnections, env.limits);
    if (*length > BodyReservation::kUncountedBytesMax) {
      connection->ClearDeadline();
      co_await room.Await(connection->stream().get_executor(), *length);
      connection->SetDeadline(env.limits.transfer_timeout);
    } else if (*length > Connection::kUncountedBytesMax &&
               !co_await connection->AwaitMemory(Connection::kCopiesPerRequest * *length)) {
      co_return co_await RespondAndClose(std::move(connection), kTooManyBodies, env.limits);
    }
    if (room.refused() || (!reader.Has(*length) && !co_await reader.Need(*length, &room))) {
      if (room.refused()) co_await RespondAndClose(std::move(connection), kTooManyBodies, env.limits);
      co_return;
    }
    const auto code = static_cast<uint8_t>(reader.Take(1)[0]);
    Bytes body(reader.Take(*length - 1));
    reader.Shrink();
    const auto request = static_cast<PbCode>(code);
    if (request != PbCode::kPutReq && request != PbCode::kDtUpdateReq && body.size() > kOtherBytesMax) {
      co_return co_await RespondAndClose(std::move(connection), "message is too large", env.limits);
    }
    if (env.tls != nullptr || env.auth != nullptr) {
      const PbSecurity::Next next = co_await security.Take(request, &body, !reader.empty());
      if (next == PbSecurity::Next::kEnd) co_return;
      if (next == PbSecurity::Next::kHandled) continue;
    }
    connection->ClearDeadline();
    Bytes answer = co_await session.Answer(code, std::move(body));
    BodyReservation response_memory(env.limits.response_memory);
    const bool reads =
        request == PbCode::kGetReq || request == PbCode::kDtFetchReq || request == PbCode::kListBucketsReq;
    if (!response_memory.TakeForResponse(answer.size()) && reads) answer = EncodePbError(kTooManyBodies);
    if (env.handler->Leaving()) connection->EndSoon();
    // The protocol cannot mark the last response; the client only sees that the connection closes.
    const bool last = connection->ending();
    if (!co_await connection->Write(std::move(answer), env.limits.transfer_timeout) || last) co_return;
  }
}

}  // namespace dynamo
