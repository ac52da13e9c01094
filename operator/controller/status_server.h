// HTTP endpoints of the operator: /healthz, /readyz and /metrics.
//
// Every pod can reach this port. So the server reads no body, ignores ranges, and limits the size of a head, the number
// of connections and their time. The server of cpp-httplib 0.11 can limit none of these.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "common/base/metrics.h"
#include "common/base/result.h"

namespace dynamo::op {

class StatusServer {
 public:
  // `ready`: the informers have synced. Called on the server's thread. Port 0: any free port.
  static Result<std::unique_ptr<StatusServer>> Start(const std::string& address, int port, const Metrics* metrics,
                                                     std::function<bool()> ready);
  ~StatusServer();

  int port() const;

 private:
  struct State;
  explicit StatusServer(std::unique_ptr<State> state);

  std::unique_ptr<State> state_;
};

// Checks all endpoints of the operator at `url`. kUnavailable: the message names the one that
// fails.
Status CheckPages(const std::string& url);

}  // namespace dynamo::op
