#include "node/api/net/connection.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <boost/asio/buffer.hpp>
#include <boost/asio/ip/v6_only.hpp>
#include <set>
#include <utility>
#include <vector>

#include "common/base/keep_alive.h"
#include "node/api/net/strangers.h"

namespace dynamo {
namespace {

constexpr std::chrono::seconds kSweepInterval{1};
constexpr std::chrono::milliseconds kLingerTime{5000};
constexpr size_t kLingerBytesMax = 256 << 20;  // Several times the largest object.

// OpenSSL allocates the announced length of a message, which may be 128 KiB, and a third more.
constexpr size_t kHandshakeMemory = 256u << 10;
// Otherwise the kernel takes megabytes for a client that does not read.
constexpr int kUnsentBytesMax = 128 << 10;
// A response, and the kernel's two buffers, which the client has filled.
constexpr size_t kUnreadResponsesMemory = BodyReservation::kUncountedBytesMax + (256u << 10);

// Detects a client that has disappeared within two minutes.
constexpr KeepAlive kKeepAlive{.idle = std::chrono::seconds(60),
                               .interval = std::chrono::seconds(15),
                               .probes = 4,
                               .unacknowledged = std::chrono::minutes(2)};

}  // namespace

void Connection::SetIdle(std::chrono::milliseconds timeout) {
  SetDeadline(ending_ ? std::min(timeout, last_request_timeout_) : timeout);
  idle_ = true;
}

void Connection::EndSoon() {
  ending_ = true;
  if (idle_) SetIdle(last_request_timeout_);
}

void Connection::SetSlot(ConnectionLimiter::Slot slot) {
  slot_ = slot;
  if (!refused()) return;
  unlink();  // It holds no slot that another could use.
  EndSoon();
}

void Connection::Evict() {
  limiter_->Return(slot_);
  SetSlot(ConnectionLimiter::Slot::kNone);
  Reset();
}

Async<bool> Connection::AwaitMemory(size_t bytes) {
  if (memory_.taken() >= bytes) co_return true;
  FreeMemory();
  // The client is not to blame for this time.
  const auto left = deadline_ - std::chrono::steady_clock::now();
  const bool had_deadline = deadline_ != std::chrono::steady_clock::time_point::max();
  ClearDeadline();
  const bool granted = co_await memory_.Await(stream_.get_executor(), bytes);
  if (had_deadline) SetDeadline(std::chrono::ceil<std::chrono::milliseconds>(left));
  co_return granted;
}

bool Connection::Stalls(std::chrono::steady_clock::time_point now, std::chrono::milliseconds timeout) {
  constexpr uint64_t kProgressBytesMin = 64u << 10;
  // A deadline that is set again to the same time is rounded.
  constexpr std::chrono::milliseconds kSameDeadline{500};
  const bool waits_for_client =
      idle_ ? memory_.taken() != 0 : deadline_ != std::chrono::steady_clock::time_point::max();
  if (!waits_for_client) {
    progress_.reset();
    return false;
  }
  const uint64_t bytes = stream_.BytesMoved();
  if (!progress_ || bytes >= progress_->bytes + kProgressBytesMin ||
      std::chrono::abs(deadline_ - progress_->deadline) > kSameDeadline)
    progress_ = {now, deadline_, bytes};
  return now - progress_->at >= timeout;
}

Async<bool> Connection::Secure(TlsReloader* tls, std::chrono::milliseconds timeout) {
  if (strangers_ != nullptr && !refused()) strangers_->MakeRoom(*limiter_, ConnectionLimiter::Need::kTls, this);
  if (limiter_ != nullptr) SetSlot(limiter_->AddTls(slot_));
  if (slot_ == ConnectionLimiter::Slot::kNone) co_return false;
  SetDeadline(timeout);
  if (!co_await AwaitMemory(kHandshakeMemory)) co_return false;
  const bool secured = co_await stream_.Secure(tls);
  FreeMemory();
  co_return secured;
}

Async<TlsStart> Connection::SecureIfAsked(TlsReloader* tls, ApiLimits limits) {
  SetIdle(limits.idle_timeout);
  const std::optional<unsigned char> first = co_await stream_.Peek();
  if (!first) co_return TlsStart::kEnded;
  if (*first == kTlsFirstByte)
    co_return co_await Secure(tls, limits.handshake_timeout) ? TlsStart::kReady : TlsStart::kEnded;
  if (!tls->required()) co_return TlsStart::kReady;
  tls->Refused({TlsReason::kPlaintext, "expected TLS"}, stream_.Client());
  co_return TlsStart::kPlaintextRefused;
}

Async<bool> Connection::Write(Bytes bytes, std::chrono::milliseconds timeout) {
  const size_t sent = stream_.SendNow(bytes);
  if (sent == bytes.size()) co_return true;
  co_return co_await WriteRest(bytes, sent, timeout);
}

Async<bool> Connection::WriteRest(std::string_view bytes, size_t sent, std::chrono::milliseconds timeout) {
  constexpr size_t kPieceBytes = 4u << 20;
  // Larger responses are counted by their sender. A small one waits only behind others that the client has not read.
  constexpr size_t kSmallBytes = BodyReservation::kUncountedBytesMax;
  BodyReservation unread(transfer_memory_);
  if (bytes.size() <= kSmallBytes && stream_.BytesQueued() > kSmallBytes && !unread.TryTake(kUnreadResponsesMemory)) {
    Reset();
    co_return false;
  }
  for (; sent < bytes.size(); sent += kPieceBytes) {
    SetDeadline(timeout);
    if ((co_await stream_.WriteAll(asio::buffer(bytes.substr(sent, kPieceBytes)))).error) co_return false;
  }
  co_return true;
}

void Connection::EndSending(std::chrono::milliseconds timeout) {
  stream_.SendCloseNotify();
  boost::system::error_code error;
  stream_.socket().shutdown(asio::socket_base::shutdown_send, error);
  SetDeadline(std::min(kLingerTime, timeout));
}

Async<> Connection::Linger(std::chrono::milliseconds timeout) {
  EndSending(timeout);
  boost::system::error_code error;
  std::array<char, 16 << 10> sink;
  for (size_t read = 0; !error && read < kLingerBytesMax;) {
    const IoResult came = co_await stream_.ReadSome(asio::buffer(sink));
    error = came.error;
    read += came.bytes;
  }
}

void Connection::SetLack(Lack lack, bool lacks) {
  std::optional<ClientRegister::Client>& registered = registered_.at(static_cast<size_t>(lack));
  if (lacks && !registered) {
    registered = register_->Enter(lack, {stream_.ClientAddress(), limiter_->api()});
  } else if (!lacks && registered) {
    register_->Leave(lack, *registered, std::chrono::steady_clock::now());
    registered.reset();
  }
}

void Connection::Register(Login login) {
  SetLack(Lack::kTls, !stream_.secured());
  if (login != Login::kNotAsked) SetLack(Lack::kLogin, login == Login::kAnonymous);
}

void Connection::Deregister() {
  for (const Lack lack : kLacks) SetLack(lack, false);
}

void Connection::Close() {
  stream_.SendCloseNotify();
  boost::system::error_code ignored;
  stream_.socket().shutdown(asio::ip::tcp::socket::shutdown_both, ignored);
  stream_.socket().close(ignored);
}

void Connection::Reset() {
  boost::system::error_code ignored;
  stream_.socket().set_option(asio::socket_base::linger(true, 0), ignored);
  stream_.socket().close(ignored);
}

struct ConnectionSet::State : std::enable_shared_from_this<ConnectionSet::State> {
  using Timer =
      asio::basic_waitable_timer<std::chrono::steady_clock, asio::wait_traits<std::chrono::steady_clock>, Executor>;

  State(Executor where, ApiLimits bounds, Figures figures, Serve how)
      : executor(where),
        limits(bounds),
        open(figures.open),
        refused(figures.refused),
        stalled(figures.stalled),
        serve(std::move(how)),
        sweep_timer(where) {}

  // Checks all deadlines once a second, which costs less than a timer for each request.
  void ScheduleSweep() {
    sweep_timer.expires_after(kSweepInterval);
    sweep_timer.async_wait([weak = weak_from_this()](boost::system::error_code error) {
      auto self = weak.lock();
      if (error || !self || self->closed) return;
      const auto now = std::chrono::steady_clock::now();
      const bool memory_is_short = self->MemoryIsShort();
      for (const auto& connection : self->connections) {
        if (connection->IsLate(now)) {
          connection->Close();
        } else if (memory_is_short && connection->Stalls(now, self->limits.stall_timeout)) {
          self->stalled->Add();
          connection->Reset();
        }
      }
      if (self->limits.connections != nullptr) {
        self->CloseIdle(self->limits.connections->ExcessOf(self->connections.size()));
      }
      self->ScheduleSweep();
    });
  }

  bool MemoryIsShort() const {
    return std::ranges::any_of(std::array{limits.transfer_memory, limits.request_memory, limits.response_memory},
                               [](BodyBudget* budget) { return budget != nullptr && budget->IsShort(); });
  }

  // Closes the connections that have been idle for longest, since the store needs their descriptors.
  void CloseIdle(size_t count) {
    if (count == 0) return;
    std::vector<std::pair<std::chrono::steady_clock::time_point, Connection*>> idle;
    for (const auto& connection : connections) {
      if (connection->idle()) idle.emplace_back(connection->deadline(), connection.get());
    }
    std::ranges::sort(idle);
    idle.resize(std::min(idle.size(), count));
    for (const auto& [deadline, connection] : idle) connection->Close();
  }

  ConnectionLimiter::Slot SlotFor(int descriptor) const {
    if (closed) return ConnectionLimiter::Slot::kNone;
    return limits.connections == nullptr ? ConnectionLimiter::Slot::kServed : limits.connections->Take(descriptor);
  }

  static Async<> Run(std::shared_ptr<State> self, std::shared_ptr<Connection> connection) {
    const bool had_a_slot = !connection->refused();
    co_await self->serve(connection);
    connection->Close();
    connection->FreeMemory();
    connection->Deregister();
    connection->unlink();
    if (had_a_slot && connection->refused()) self->refused->Add();  // Evicted, or no room for its TLS.
    if (self->limits.connections != nullptr) self->limits.connections->Return(connection->slot());
    self->connections.erase(connection);
    self->open->Set(static_cast<int64_t>(self->connections.size()));
    self->NotifyWhenEmpty();
  }

  void NotifyWhenEmpty() {
    if (drained && connections.empty()) std::exchange(drained, nullptr)();
  }

  Executor executor;
  ApiLimits limits;
  Gauge* open;
  Counter* refused;
  Counter* stalled;
  Serve serve;
  Timer sweep_timer;
  bool closed = false;
  bool draining = false;
  std::function<void()> drained;  // Called when the last connection has ended.
  std::set<std::shared_ptr<Connection>> connections;
};

ConnectionSet::ConnectionSet(Executor executor, ApiLimits limits, Figures figures, Serve serve)
    : state_(std::make_shared<State>(executor, limits, figures, std::move(serve))) {
  state_->ScheduleSweep();
}

ConnectionSet::~ConnectionSet() { CloseAll(); }

void ConnectionSet::Adopt(int descriptor, bool ipv6) {
  Connection::Socket socket(state_->executor);
  boost::system::error_code error;
  socket.assign(ipv6 ? asio::ip::tcp::v6() : asio::ip::tcp::v4(), descriptor, error);
  if (error) {
    ::close(descriptor);
    return;
  }
  Strangers* const strangers = state_->limits.strangers;
  if (strangers != nullptr) strangers->MakeRoom(*state_->limits.connections, ConnectionLimiter::Need::kConnection);
  const ConnectionLimiter::Slot place = state_->SlotFor(descriptor);
  if (place != ConnectionLimiter::Slot::kServed) state_->refused->Add();
  if (place == ConnectionLimiter::Slot::kNone) return;
  socket.set_option(asio::ip::tcp::no_delay(true), error);
  SetKeepAlive(descriptor, kKeepAlive);
  ::setsockopt(descriptor, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &kUnsentBytesMax, sizeof(kUnsentBytesMax));
  auto connection = std::make_shared<Connection>(std::move(socket), state_->limits);
  connection->SetIdle(state_->limits.idle_timeout);
  if (state_->draining) connection->EndSoon();
  if (strangers != nullptr) strangers->Add(connection.get());
  connection->SetSlot(place);
  state_->connections.insert(connection);
  state_->open->Set(static_cast<int64_t>(state_->connections.size()));
  Detach(state_->executor, State::Run(state_, std::move(connection)));
}

void ConnectionSet::Drain(std::function<void()> done) {
  state_->draining = true;
  state_->drained = std::move(done);
  for (const auto& connection : state_->connections) connection->EndSoon();
  state_->NotifyWhenEmpty();
}

void ConnectionSet::CloseAll() {
  state_->closed = true;
  state_->sweep_timer.cancel();
  for (const auto& connection : state_->connections) connection->Close();
}

size_t ConnectionSet::size() const { return state_->connections.size(); }

}  // namespace dynamo
