// The client connections of one API on one shard (one thread of the node). ConnectionLimiter limits their number. Each
// connection is closed when its deadline passes, so that slow and silent clients do not hold resources.
#pragma once

#include <algorithm>
#include <array>
#include <boost/asio/basic_waitable_timer.hpp>
#include <boost/intrusive/list_hook.hpp>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>

#include "common/base/bytes.h"
#include "common/base/metrics.h"
#include "node/api/net/body_budget.h"
#include "node/api/net/client_register.h"
#include "node/api/net/client_stream.h"
#include "node/api/net/connection_limits.h"
#include "node/api/net/limits.h"
#include "node/env/async/async.h"

namespace dynamo {

enum class TlsStart : uint8_t {
  kReady,             // With TLS, or without it where that is allowed.
  kPlaintextRefused,  // Only an error response may follow.
  kEnded,
};

// What a request that is served has shown.
enum class Login : uint8_t {
  kNotAsked,  // The node has no users, or the request needs none.
  kAnonymous,
  kUser,
};

struct HttpLogin;

// The base is its place among the Strangers.
class Connection : public boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>> {
 public:
  using Socket = ClientStream::Socket;

  // The limit of connections allows each so many bytes of a request. More need AwaitMemory, or a BodyReservation.
  static constexpr size_t kUncountedBytesMax = 4u << 10;
  // A request is in memory so many times on its way to the disk and the other owners.
  static constexpr size_t kCopiesPerRequest = 4;
  // Enough for any request that a BodyReservation does not count.
  static constexpr size_t kMediumRequestMemory = kCopiesPerRequest * BodyReservation::kUncountedBytesMax;

  explicit Connection(Socket socket, const ApiLimits& limits = {})
      : stream_(std::move(socket)),
        last_request_timeout_(limits.last_request_timeout),
        transfer_memory_(limits.transfer_memory),
        limiter_(limits.connections),
        strangers_(limits.strangers),
        register_(limits.client_register) {}

  ClientStream& stream() { return stream_; }
  // Of the last HTTP request that had the right password; nullptr: there was none.
  std::shared_ptr<const HttpLogin>& http_login() { return http_login_; }
  // Also enters the client into the ClientRegister, if there is one and the client lacks something.
  void OnServed(Login login) {
    if (login != Login::kNotAsked) Trust();
    if (register_ != nullptr) Register(login);
  }
  // Takes it out again, when the connection has ended.
  void Deregister();
  // The client has shown credentials, so the connection is never evicted.
  void Trust() { unlink(); }
  bool is_stranger() const { return is_linked(); }
  // Closes the connection, and gives its slot back at once.
  void Evict();
  const ConnectionLimiter* limiter() const { return limiter_; }
  // Closes the connection at that time, unless the deadline is changed before.
  void SetDeadline(std::chrono::milliseconds from_now) {
    deadline_ = std::chrono::steady_clock::now() + (refused() ? std::min(from_now, kRefusalTime) : from_now);
    idle_ = false;
  }
  // Sets the deadline for the next request; it is shorter if the connection is ending.
  void SetIdle(std::chrono::milliseconds timeout);
  // While a request runs, only the deadline of the request applies.
  void ClearDeadline() {
    deadline_ = std::chrono::steady_clock::time_point::max();
    idle_ = false;
  }
  // Closes the connection after the current request, or after one that arrives within `last_request_timeout`.
  void EndSoon();
  // Whether the current response is the last one.
  bool ending() const { return ending_; }
  // With a slot that is not served, the next request is answered with kTooManyConnections.
  void SetSlot(ConnectionLimiter::Slot slot);
  ConnectionLimiter::Slot slot() const { return slot_; }
  bool refused() const { return slot_ == ConnectionLimiter::Slot::kRefused || slot_ == ConnectionLimiter::Slot::kNone; }
  bool IsLate(std::chrono::steady_clock::time_point now) const { return now >= deadline_; }
  bool idle() const { return idle_; }
  std::chrono::steady_clock::time_point deadline() const { return deadline_; }
  // Waits for all the memory of a TLS handshake, a long header or a medium request, and holds it until FreeMemory. A
  // smaller part is given back first, since connections that each hold a part would wait for each other. False: reject
  // the request with kTooManyBodies.
  Async<bool> AwaitMemory(size_t bytes);
  void FreeMemory() { memory_.Free(); }
  // Call it once a second while memory is short. Whether the node has waited for the client for `timeout`.
  bool Stalls(std::chrono::steady_clock::time_point now, std::chrono::milliseconds timeout);

  // Runs the TLS handshake. `tls` outlives this.
  Async<bool> Secure(TlsReloader* tls, std::chrono::milliseconds timeout);
  // Decides by the first byte whether the client uses TLS, and then runs the handshake. `tls` outlives this.
  Async<TlsStart> SecureIfAsked(TlsReloader* tls, ApiLimits limits);
  // Sends all of it. The client has `timeout` to take each 4 MiB. False: the connection has ended.
  Async<bool> Write(Bytes bytes, std::chrono::milliseconds timeout);
  // The same after ClientStream::SendNow has sent the first of them. `bytes` outlive the call.
  Async<bool> WriteRest(std::string_view bytes, size_t sent, std::chrono::milliseconds timeout);
  // After an error response, discards what the client is still sending, for at most `timeout`. Closing a
  // socket with unread bytes would reset the connection before the client reads the response.
  Async<> Linger(std::chrono::milliseconds timeout);
  // The first half of Linger: tells the client that nothing follows, and sets the deadline for discarding.
  void EndSending(std::chrono::milliseconds timeout);
  void Close();
  // Closes it, and frees what the kernel holds for it.
  void Reset();

 private:
  struct Progress {
    std::chrono::steady_clock::time_point at, deadline;
    uint64_t bytes = 0;
  };

  static constexpr std::chrono::milliseconds kRefusalTime{5000};

  void Register(Login login);
  void SetLack(Lack lack, bool lacks);

  ClientStream stream_;
  std::chrono::milliseconds last_request_timeout_;
  BodyBudget* transfer_memory_;
  ConnectionLimiter* limiter_;
  Strangers* strangers_;
  ConnectionLimiter::Slot slot_ = ConnectionLimiter::Slot::kServed;
  ClientRegister* register_;
  std::array<std::optional<ClientRegister::Client>, kLacks.size()> registered_;  // By Lack.
  BodyReservation memory_{transfer_memory_};
  std::optional<Progress> progress_;  // When Stalls has last seen some.
  std::shared_ptr<const HttpLogin> http_login_;
  bool idle_ = false;
  bool ending_ = false;
  std::chrono::steady_clock::time_point deadline_ = std::chrono::steady_clock::time_point::max();
};

// Runs `serve` for each connection and closes the connection when it returns. Make all calls on the
// thread of the shard.
class ConnectionSet {
 public:
  using Serve = std::function<Async<>(std::shared_ptr<Connection>)>;

  // All outlive the connections.
  struct Figures {
    Gauge* open;
    Counter* refused;
    Counter* stalled;  // Closed while memory was short.
  };

  ConnectionSet(Executor executor, ApiLimits limits, Figures figures, Serve serve);
  ~ConnectionSet();
  ConnectionSet(const ConnectionSet&) = delete;
  ConnectionSet& operator=(const ConnectionSet&) = delete;

  // Serves an accepted socket and owns its descriptor. Above the limit, the client gets an error response,
  // or is disconnected at once if many clients are being rejected.
  void Adopt(int descriptor, bool ipv6);
  // Closes each connection after its last response, and calls `done` once when none is left.
  void Drain(std::function<void()> done);
  // Closes all connections; running requests end with a socket error.
  void CloseAll();
  size_t size() const;

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace dynamo
