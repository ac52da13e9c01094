// A listening socket that hands accepted connections to the shards.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "common/base/log.h"
#include "common/base/result.h"
#include "node/env/async/async.h"

namespace dynamo {

class Listener {
 public:
  // Receives the descriptor of an accepted connection and owns it.
  using Deliver = std::function<void(int descriptor, bool ipv6)>;

  // Listens at a numeric address; port 0 picks a free port. "::" accepts IPv4 too, and IPv4 only if the kernel has
  // no IPv6. kUnavailable: the port is in use or the address is not of this host; the message names both.
  static Result<std::unique_ptr<Listener>> Open(Executor executor, const std::string& address, uint16_t port,
                                                Logger log = {});
  ~Listener();

  uint16_t port() const;
  void Start(Deliver deliver);
  // Closes the socket. Connections that the kernel has accepted so far are still delivered, since clients may
  // already have sent requests.
  void Stop();

 private:
  struct State;
  explicit Listener(std::shared_ptr<State> state);
  std::shared_ptr<State> state_;
};

}  // namespace dynamo
