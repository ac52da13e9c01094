// HTTP endpoints of the operator and of a trigger: /healthz, /readyz and /metrics.
//
// Every pod can reach this port. So the server reads no body, ignores ranges, and limits the size of a head, the number
// of connections and their time. The server of cpp-httplib 0.11 can limit none of these.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "common/base/metrics.h"
#include "common/base/result.h"

namespace dynamo {

class StatusServer {
 public:
  // Empty: the program is ready. Called on the server's thread.
  using WhyNotReady = std::function<std::string()>;

  // Port 0: any free port.
  static Result<std::unique_ptr<StatusServer>> Start(const std::string& address, int port, const Metrics* metrics,
                                                     WhyNotReady why_not_ready);
  ~StatusServer();

  int port() const;

 private:
  struct State;
  explicit StatusServer(std::unique_ptr<State> state);

  std::unique_ptr<State> state_;
};

}  // namespace dynamo
